/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list-metrics.h: the metrics of all volumes.  Their names must not change;
 * docs/metrics.md lists them.
 */
#ifndef DUET_LIST_METRICS_H
#define DUET_LIST_METRICS_H

#include "http/metrics.h"
#include "rows.h"

/* ROWS are the list of an overview. */
void list_metrics_of_volumes (struct metrics *m,
                              const struct volume_rows *rows);

#endif /* DUET_LIST_METRICS_H */
