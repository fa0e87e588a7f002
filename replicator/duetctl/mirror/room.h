/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * room.h: the hosts and the room for the volumes of a return.
 */
#ifndef DUET_DUETCTL_MIRROR_ROOM_H
#define DUET_DUETCTL_MIRROR_ROOM_H

#include "entry.h"
#include "mirror.h"

/* In a cluster, lets all hosts follow the record and report their room. */
bool room_refresh (void);
/* Checks that each host has room for its copies of the ENTRIES of a catalog.
 * Their arrivals have the pool and the needed bytes.  In a cluster, the arrival
 * of each new volume gets its hosts.
 */
bool room_check (const struct entry_list *entries, const char *via);

#endif /* DUET_DUETCTL_MIRROR_ROOM_H */
