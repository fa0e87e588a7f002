/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rooms.h: the hosts of one room can fail together, so they should not have
 * both copies of a volume, or most votes of etcd.  A host without a room counts
 * as a room of its own.  The functions are pure; tests/unit/check-rooms.c has
 * their cases.
 */
#ifndef DUET_DUETCTL_ROOMS_H
#define DUET_DUETCTL_ROOMS_H

#include "place.h"

/* Do these two of HOSTS have the same room?  Each may be NO_HOST. */
bool rooms_are_same (const struct world_host *hosts, int first, int second);
/* Returns how many of the hosts with a bit in AMONG fail with HOST's room. */
int rooms_count (const struct world_host *hosts, unsigned among, int host);

/* Are both copies of VOLUME in one room? */
bool rooms_has_both (const struct place_view *view,
                     const struct place_volume *volume);
/* Would this move bring the copies of VOLUME from two rooms into one? */
bool rooms_joins (const struct place_view *view,
                  const struct place_volume *volume, int from, int to);
/* Should the copies of VOLUME move apart without a command? */
bool rooms_must_separate (const struct place_view *view,
                          const struct place_volume *volume);

/* Returns a bit for each host without a room, if another host with copies has
 * one.
 */
unsigned rooms_find_unnamed (const struct place_view *view);
/* VOTERS has a bit for each host with a member of etcd.  Returns one whose room
 * has several of them, and leaves no quorum if it fails.  Or returns NO_HOST.
 */
int rooms_find_deciding (const struct place_view *view, unsigned voters);

#endif /* DUET_DUETCTL_ROOMS_H */
