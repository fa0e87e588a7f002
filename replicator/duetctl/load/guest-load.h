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
 * Returns a new object for the time since an earlier call.  It has
 * "read_bytes_per_second" and "write_bytes_per_second".  Its "volumes" has both
 * keys for each of the busiest volumes, by name.
 */
json_t *guest_load_measure (const struct volume_conf *pair,
                            const struct volumes *volumes,
                            const struct volume_rows *rows);
struct guest_load guest_load_measure_typed (const struct volume_conf *pair,
                                            const struct volumes *volumes,
                                            const struct volume_rows *rows);

#endif /* DUET_DUETCTL_GUEST_LOAD_H */
