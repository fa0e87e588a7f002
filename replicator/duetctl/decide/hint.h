/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * hint.h: when a rebalance is worth a hint.  The functions are pure.
 */
#ifndef DUET_DUETCTL_HINT_H
#define DUET_DUETCTL_HINT_H

#include "place.h"

/* A guest has read so many BYTES from other hosts in MS. */
bool hint_is_remote_and_busy (uint64_t ms, uint64_t bytes);
/* Returns a bit for each host with a pool that is empty beside a full one. */
unsigned hint_find_empty_hosts (const struct place_view *view);

#endif /* DUET_DUETCTL_HINT_H */
