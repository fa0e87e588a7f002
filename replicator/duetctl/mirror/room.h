/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * room.h: the hosts and the room for the volumes of a return.
 */
#ifndef DUET_DUETCTL_MIRROR_ROOM_H
#define DUET_DUETCTL_MIRROR_ROOM_H

#include "mirror.h"

/* In a cluster, lets all hosts follow the record and report their room. */
bool room_refresh (void);
/* Checks that each host has room for its copies of the ENTRIES of a catalog.
 * Each has "copy" (its name), "pool", "needed_bytes", and "found" if the volume
 * exists.  In a cluster, each new one gets "hosts", for "duetctl create --to".
 */
bool room_check (json_t *entries, const char *via);

#endif /* DUET_DUETCTL_MIRROR_ROOM_H */
