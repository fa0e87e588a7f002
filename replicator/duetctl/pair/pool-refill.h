/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-refill.h: starts the nodes of a new disk, and follows their resyncs.
 */
#ifndef DUET_DUETCTL_POOL_REFILL_H
#define DUET_DUETCTL_POOL_REFILL_H

#include "duetctl/host/host.h"

/* Starts the enabled nodes of VOLUMES.  Returns false after printing an error.
 */
bool pool_refill_start (const struct volumes *volumes);
/* Shows the progress until each copy in POOL is in sync, with its snapshots.
 * A volume in LOST may stay without.  Returns the exit status, or
 * POOL_REFILL_NO_ROOM.
 */
enum { POOL_REFILL_NO_ROOM = -2 };
int pool_refill_await (const struct volume_conf *pair, const char *pool,
                       struct strings lost);

#endif /* DUET_DUETCTL_POOL_REFILL_H */
