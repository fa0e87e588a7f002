/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * metrics.h: writes numbers as text for Prometheus, in the format of
 * OpenMetrics 1.0 or in the older one of Prometheus.
 *
 * Write each family before its samples:
 *
 *   metrics_family (m, METRICS_COUNTER, "x_bytes_total", "Bytes.");
 *   metrics_number (m, 5, "kind", "read", NULL);
 *
 * Names are static text with letters, digits and _.  Labels are pairs of name
 * and value, followed by NULL, at most METRICS_LABELS of them.  A value may be
 * any text.
 */
#ifndef DUET_METRICS_H
#define DUET_METRICS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/latency.h"

enum { METRICS_LABELS = 8 };

enum metrics_type {
  METRICS_GAUGE,
  METRICS_COUNTER,   /* its name ends in _total */
  METRICS_HISTOGRAM, /* its name has no suffix */
  METRICS_INFO,      /* its name ends in _info */
};

struct metrics;

/* Begins a text.  Returns NULL if there is no memory. */
struct metrics *metrics_new (bool openmetrics);

/* Begins a family of samples.  HELP is one line without a backslash. */
void metrics_family (struct metrics *metrics, enum metrics_type type,
                     const char *name, const char *help);

/* Writes a sample of the last family. */
void metrics_number (struct metrics *metrics, uint64_t value, ...)
  __attribute__ ((sentinel));
void metrics_seconds (struct metrics *metrics, uint64_t us, ...)
  __attribute__ ((sentinel));
/* Writes a histogram of durations.  The limits of its buckets are powers of
 * two, from 16 us to 16.8 s.
 */
void metrics_durations (struct metrics *metrics,
                        const struct latency_counts *counts, ...)
  __attribute__ ((sentinel));
/* Writes a histogram of numbers.  The limits of its buckets are 1, 2, 4, 8, 15,
 * 31 ... 1023.
 */
void metrics_numbers (struct metrics *metrics,
                      const struct latency_counts *counts, ...)
  __attribute__ ((sentinel));

/* Writes the memory, processor time and start of this process. */
void metrics_process (struct metrics *metrics);

/* Ends the text and frees METRICS.  The caller frees the text.  Returns NULL if
 * there was no memory.
 */
char *metrics_end (struct metrics *metrics, size_t *length);

/* Returns the Content-Type of the text. */
const char *metrics_content_type (bool openmetrics);

/* Writes a family with one sample and no labels. */
void metrics_gauge (struct metrics *metrics, const char *name, const char *help,
                    uint64_t value);
void metrics_counter (struct metrics *metrics, const char *name,
                      const char *help, uint64_t value);

#endif /* DUET_METRICS_H */
