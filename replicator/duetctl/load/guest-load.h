/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guest-load.h: the load of this host's guests, for the page and the hints.
 */
#ifndef DUET_DUETCTL_GUEST_LOAD_H
#define DUET_DUETCTL_GUEST_LOAD_H

#include "health/rows.h"

/* Asks the proxies of the VOLUMES, because a node does not see all reads.  ROWS
 * has all nodes of this host.  Their clients count too,
 * if these are on no host of PAIR, or have no proxy.
 *
 * Returns the load since an earlier call.  The caller clears it.
 */
struct guest_load guest_load_measure (const struct volume_conf *pair,
                                      const struct volumes *volumes,
                                      const struct volume_rows *rows);

#endif /* DUET_DUETCTL_GUEST_LOAD_H */
