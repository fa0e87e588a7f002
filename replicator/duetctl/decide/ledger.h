/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ledger.h: what one pool holds on each host, once all copies that are on their
 * way have arrived.  place.c and rebalance.c judge each host by these sums.
 * The functions are pure.
 */
#ifndef DUET_DUETCTL_LEDGER_H
#define DUET_DUETCTL_LEDGER_H

#include "place.h"

/* A rebuild of these largest volumes is tried one by one.  The other volumes
 * count as if they could be divided among the hosts.
 */
enum { LEDGER_LARGE = 32 };

/* Both hosts are the same if the volume has one copy. */
struct ledger_volume {
  const struct place_volume *volume;
  int64_t bytes;
  int hosts[2];
};

struct ledger {
  int host_count;
  struct ledger_sums {
    int64_t free_bytes; /* negative if more is promised than there is */
    int64_t total_bytes;
    int64_t planned_bytes; /* the queue will bring them */
    double growth;         /* what the guests can still add */
    unsigned copies;
    bool takes_copies;
  } hosts[HOSTS_MAX];
  struct ledger_volume large[LEDGER_LARGE]; /* the largest one first */
  size_t large_count;
  int64_t small_bytes[HOSTS_MAX][HOSTS_MAX]; /* by the hosts of both copies */
};

#define ledger_size(volume) ((int64_t) place_size (volume))

/* Sums up the volumes of VIEW in POOL, without EXCEPT, which may be NULL. */
void ledger_open (struct ledger *ledger, const struct place_view *view,
                  unsigned pool, const struct place_volume *except);
/* Gives HOST a copy of the VOLUME that ledger_open has left out. */
void ledger_add (struct ledger *ledger, const struct place_view *view,
                 const struct place_volume *volume, int host, int64_t bytes);
/* Moves the copy with the index COPY to the host TO, also in VOLUME.  There it
 * takes BYTES.
 */
void ledger_move (struct ledger *ledger, struct place_volume *volume, int copy,
                  int to, uint64_t bytes);

/* Returns the free bytes of HOST, or 0. */
int64_t ledger_room (const struct ledger *ledger, int host);
/* Returns how many bytes HOST lacks for a copy of VOLUME, or 0 if it fits. */
int64_t ledger_lack (const struct ledger *ledger,
                     const struct place_volume *volume, int host);
/* The host with the highest weight is the best one for a further copy. */
double ledger_weigh (const struct ledger *ledger, int host);
/* Returns the used share of the pool, from 0 to 1. */
double ledger_fill (const struct ledger *ledger, int host);
/* Returns how many bytes could not be rebuilt after the loss of HOST. */
int64_t ledger_shortage (const struct ledger *ledger, int host);
/* Returns by how much any of these copies can grow before there is a shortage.
 * A shortage is negative.  Returns INT64_MAX if HOST shares no volume.
 */
int64_t ledger_margin (const struct ledger *ledger, int host);
/* Returns a bit for each host that has a shortage. */
unsigned ledger_find_shortages (const struct ledger *ledger);

#endif /* DUET_DUETCTL_LEDGER_H */
