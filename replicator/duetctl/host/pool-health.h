/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-health.h: checks the pools of this host, and says which ones work.
 * In all functions, CONF is pair.conf or a volume's configuration, or NULL.
 */
#ifndef DUET_DUETCTL_POOL_HEALTH_H
#define DUET_DUETCTL_POOL_HEALTH_H

#include "health/findings.h"
#include "pool-probe.h"

/* Like pool_probe_all, and stores the states.  Returns false after printing an
 * error.
 */
bool pool_health_check (const struct volume_conf *conf, struct strings pools,
                        struct pool_probe *probes);
/* Has "duetctl pool replace" stopped the nodes, and not seen the new disk? */
bool pool_health_awaits_disk (const char *pool);
/* Must duetctl leave the files of POOL alone?  This function does not wait for
 * the disk.  WHY may be NULL, and gets a message for the user.
 */
bool pool_health_is_down (const struct volume_conf *conf, const char *pool,
                          char *why);
/* The same with PROBES that the run has read already. */
bool pool_health_was_down (struct pool_results probes,
                           const struct volume_conf *conf, const char *pool,
                           char *why);
/* Adds one finding for each pool that has failed, or is being replaced. */
void pool_health_add_findings (struct findings *findings,
                               struct pool_results probes,
                               const struct volume_conf *conf);

#endif /* DUET_DUETCTL_POOL_HEALTH_H */
