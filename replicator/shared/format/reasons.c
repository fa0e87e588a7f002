/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reasons.c: the sentence and the name of each reason.
 */
#include <assert.h>
#include <string.h>

#include "reasons.h"

#define REASON(name, what)       [REASON_##name] = (what),
#define ADVICE(name, what, todo) REASON (name, what ": " todo)
static const char *const texts[REASON_COUNT] = {
#include "reason-table.h"
};

#undef REASON
#define REASON(name, what) [REASON_##name] = #name,
static const char *const names[REASON_COUNT] = {
#include "reason-table.h"
};

/* The length of the part that says what happened, with its colon. */
#undef REASON
#undef ADVICE
#define REASON(name, what)       [REASON_##name] = sizeof (what) - 1,
#define ADVICE(name, what, todo) REASON (name, what ":")
static const size_t cause_lengths[REASON_COUNT] = {
#include "reason-table.h"
};

const char *
reason_text (enum reason reason)
{
  assert ((unsigned) reason < REASON_COUNT);
  return texts[reason];
}

const char *
reason_name (enum reason reason)
{
  assert ((unsigned) reason < REASON_COUNT);
  return names[reason];
}

enum reason
reason_of_text (const char *text)
{
  enum reason found = REASON_NONE;
  size_t longest = 0;

  for (enum reason reason = REASON_NONE + 1; reason < REASON_COUNT; reason++) {
    size_t length = strlen (texts[reason]);

    /* Another release may give other advice. */
    if (strncmp (text, texts[reason], length) != 0)
      length = cause_lengths[reason];
    if (length > longest && strncmp (text, texts[reason], length) == 0) {
      found = reason;
      longest = length;
    }
  }
  return found;
}

bool
reason_is_planned (enum reason reason)
{
  return reason == REASON_PEER_STOPPED || reason == REASON_PAUSED_HERE ||
    reason == REASON_PAUSED_THERE || reason == REASON_PEER_RESIGNED;
}
