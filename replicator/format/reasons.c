/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reasons.c: the sentence for each reason.
 */
#include <assert.h>
#include <stddef.h>

#include "reasons.h"

#define REASON(name, what)       [REASON_##name] = (what),
#define ADVICE(name, what, todo) REASON (name, what ": " todo)
static const char *const texts[REASON_COUNT] = {
#include "reason-table.h"
};

const char *
reason_text (enum reason reason)
{
  assert ((unsigned) reason < REASON_COUNT);
  return texts[reason];
}
