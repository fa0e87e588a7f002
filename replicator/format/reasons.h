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

#endif /* DUET_CORE_REASONS_H */
