/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-metrics.h: the requests, the space and the mirrors of each volume.
 * The names of the metrics must not change; docs/metrics.md lists them.
 */
#ifndef DUET_VOLUME_METRICS_H
#define DUET_VOLUME_METRICS_H

#include <jansson.h>

#include "http/metrics.h"

/* LIST is from cluster_view_list.  Asks the proxies of this host. */
void volume_metrics_write (struct metrics *m, const json_t *list);

#endif /* DUET_VOLUME_METRICS_H */
