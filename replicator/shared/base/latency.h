/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * latency.h: a histogram of durations with a fixed relative error.  Any thread
 * may add values, without a lock.
 *
 * The limits of the buckets are powers of two, and each interval between them
 * is divided into eight equal parts, as in HdrHistogram by Gil Tene.  So a
 * figure is at most 12.5 % above the true value.
 */
#ifndef DUET_LATENCY_H
#define DUET_LATENCY_H

#include <stdatomic.h>
#include <stdint.h>

enum { LATENCY_BUCKETS = 8 * 40 };

struct latency {
  _Atomic uint64_t buckets[LATENCY_BUCKETS];
  _Atomic uint64_t max_us;
  _Atomic uint64_t sum_us;
};

/* The successful requests of one kind. */
struct latency_totals {
  struct latency latency;
  _Atomic uint64_t count, bytes;
};

void latency_add_request (struct latency_totals *totals, uint64_t bytes,
                          uint64_t us);

/* The content of a histogram at one moment.  COUNT is the sum of the buckets.
 */
struct latency_counts {
  uint64_t buckets[LATENCY_BUCKETS];
  uint64_t count, max_us, sum_us;
};

void latency_add (struct latency *latency, uint64_t us);
/* Returns the upper limit, in us, of the bucket that contains the quantile, for
 * example PER_MILLE = 990 for the 99th percentile.  The result is at most the
 * maximum, and 0 if the histogram is empty.
 */
uint64_t latency_quantile (const struct latency *latency, unsigned per_mille);

void latency_read (const struct latency *latency,
                   struct latency_counts *counts);
/* Like latency_quantile, for a copy of the counters. */
uint64_t latency_counts_quantile (const struct latency_counts *counts,
                                  unsigned per_mille);
/* Counts the durations up to US.  The result is exact if a bucket ends at US,
 * for example at each number up to 15 and just below each power of two.
 */
uint64_t latency_counts_upto (const struct latency_counts *counts, uint64_t us);
/* Subtracts BEFORE, an earlier copy of the same histogram, from COUNTS.  The
 * rest was added since then.  The new maximum is the upper limit of a bucket.
 */
void latency_counts_since (struct latency_counts *counts,
                           const struct latency_counts *before);

#endif /* DUET_LATENCY_H */
