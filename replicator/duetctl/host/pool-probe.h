/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-probe.h: tests whether the pools of this host can store data.
 */
#ifndef DUET_DUETCTL_POOL_PROBE_H
#define DUET_DUETCTL_POOL_PROBE_H

#include "base/lists.h"
#include "conf/conf.h"
#include "duetctl/decide/pool.h"

/* Probes all POOLS at the same time.  Returns after at most
 * POOL_WAIT_MS, with one of PROBES for each name.  PAIR may be NULL.
 */
void pool_probe_all (const struct volume_conf *pair, struct strings pools,
                     struct pool_probe *probes);

#endif /* DUET_DUETCTL_POOL_PROBE_H */
