/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * limiter.h: limits how often a line is written to the log.
 *
 * A client or the peer may repeat an action very often, which would flood the
 * log.  Lines that differ only in their numbers count as one kind, and each
 * kind is limited separately.  The first LIMITER_BURST lines of a kind are
 * written.  After that, one line is written per interval, with the number of
 * lines that were left out.  Only one thread at a time may use a limiter.
 */
#ifndef DUET_LIMITER_H
#define DUET_LIMITER_H

#include <stdint.h>

enum {
  LIMITER_KINDS = 64,
  LIMITER_BURST = 20, /* lines of a kind that may be written at once */
  /* After a burst, one line is allowed per interval. */
  LIMITER_PAUSE_MS = 30000,
};

struct limiter {
  struct {
    /* A leaky bucket for the lines with the hash "kind".  "lines" falls by one
     * each LIMITER_PAUSE_MS, counted from "from_ms".
     */
    uint64_t kind, from_ms;
    uint32_t lines, left_out;
  } kinds[LIMITER_KINDS];
};

/* Counts LINE, and returns true if it may be written.  Sets *LEFT_OUT to the
 * number of lines of this kind that were left out since the last one that was
 * written.
 */
bool limiter_admit (struct limiter *limiter, const char *line, uint64_t now_ms,
                    uint32_t *left_out);

#endif /* DUET_LIMITER_H */
