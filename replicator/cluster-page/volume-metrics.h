/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-metrics.h: the requests, the space and the mirrors of each volume.
 * The names of the metrics must not change; docs/metrics.md lists them.
 */
#ifndef DUET_VOLUME_METRICS_H
#define DUET_VOLUME_METRICS_H

#include "health/rows.h"
#include "http/metrics.h"

/* ROWS are the list of an overview.  Asks the proxies of this host. */
void volume_metrics_write (struct metrics *m, const struct volume_rows *rows);

#endif /* DUET_VOLUME_METRICS_H */
