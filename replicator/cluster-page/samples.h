/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * samples.h: the load and the room of each host in the last hour, for the
 * charts.  They are kept in memory.  Any thread may call these functions.
 */
#ifndef DUET_CLUSTER_PAGE_SAMPLES_H
#define DUET_CLUSTER_PAGE_SAMPLES_H

#include "conf/volumes.h"

/* Takes a sample from the hosts' reports, if one is due. */
void samples_poll (const struct volume_conf *pair);
/* Returns a new list, the oldest sample first.  Each has its "time_s", and
 * "hosts".  By name, these have the keys of the "load" without "volumes", and
 * "used_bytes".
 */
json_t *samples_list (void);

#endif /* DUET_CLUSTER_PAGE_SAMPLES_H */
