/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spans.c: see spans.h.
 */
#include "spans.h"

enum { SPANS_MAX = 64 };

uint64_t
spans_free_name (struct spans used, uint64_t time)
{
  vector_foreach (span, used)
    if (span->first <= time && time <= span->last)
      return spans_free_name (used, span->last + 1);
  return time;
}

void
spans_use_name (struct spans *used, uint64_t time, uint64_t gap_s)
{
  vector_foreach (span, *used)
    if (span->last < time && time <= span->last + gap_s) {
      span->last = time;
      return;
    }
  while (used->count >= SPANS_MAX)
    vector_remove (used, 0);
  vector_add (used, (struct span){ time, time });
}
