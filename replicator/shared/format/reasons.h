/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reasons.h: why a node is in its state, or refuses something.  The code
 * carries the identifier; reason-table.h has the sentence that users see.
 */
#ifndef DUET_CORE_REASONS_H
#define DUET_CORE_REASONS_H

#define REASON(name, what)       REASON_##name,
#define ADVICE(name, what, todo) REASON (name, what)
enum reason {
  REASON_NONE,
#include "reason-table.h"
  REASON_COUNT
};
#undef REASON
#undef ADVICE

/* NULL for REASON_NONE. */
const char *reason_text (enum reason reason);
/* Returns the identifier for programs, such as "NO_PRIMARY".  Unlike the
 * sentence, it is the same in all releases.  NULL for REASON_NONE.
 */
const char *reason_name (enum reason reason);
/* Returns the reason with whose sentence TEXT begins, or REASON_NONE. */
enum reason reason_of_text (const char *text);
/* Has a command ended the link for this reason, and not a failure? */
bool reason_is_planned (enum reason reason);

#endif /* DUET_CORE_REASONS_H */
