/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-metrics.h: the metrics of a pair or a cluster as a whole.  Their names
 * must not change; docs/metrics.md lists them.
 */
#ifndef DUET_WORLD_METRICS_H
#define DUET_WORLD_METRICS_H

#include "health/verdict.h"
#include "http/metrics.h"

void world_metrics_write (struct metrics *m, const struct world *world,
                          const struct verdict *verdict);

#endif /* DUET_WORLD_METRICS_H */
