/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-flush.h: what the simulator keeps for durability=flush, and its
 * rules (sim-flush.c).  A part of sim.h.
 */
#ifndef DUET_SIM_FLUSH_H
#define DUET_SIM_FLUSH_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/core/flushed.h"
#include "proxy/core/unflushed.h"

enum {
  FLUSH_SLOTS = 12, /* as many as a client has requests out */
  FLUSH_AGAIN = 6,  /* kept writes on their way at once */
};

/* A proxy's part. */
struct keeper {
  struct unflushed *unflushed; /* NULL: durability=write */
  uint64_t mark[FLUSH_SLOTS];  /* what a flush that is out covers */
  uint64_t boot;               /* of the live session's node */
  struct {
    uint32_t op;
    uint64_t number;
  } again[FLUSH_AGAIN]; /* sent again, not answered */
  uint32_t again_count;
  struct flushed flushed;
  uint64_t again_ms; /* when one of these was last sent, or answered */
};

/* The order numbers of all events of one kind, newest first. */
struct order_list {
  uint32_t order;
  const struct order_list *older;
};

/* A run's: order numbers of what may cost unflushed writes. */
struct flush_run {
  uint64_t bytes, ms;              /* the nodes' flush_bytes and flush_ms */
  const struct order_list *deaths; /* clients forget what they wrote */
  const struct order_list *losses; /* no member's process lives on */
  const struct order_list *turns;  /* a client begins to send again */
  bool broken;                     /* a disk did not take what was sent again */
};

struct sim;
struct node;
struct slot;
struct client;

bool flush_mode (const struct sim *sim);
void flush_begins (struct sim *sim, const struct node *node, struct slot *slot);
bool flush_peer_same (const struct sim *sim, const struct node *node,
                      const struct slot *slot);
bool flush_counts_on (const struct sim *sim, const struct node *node,
                      const struct slot *slot, int n);
bool flush_peer_lost (const struct sim *sim, const struct node *node);
void flush_check_answer (struct sim *sim, const struct node *node,
                         const struct slot *slot);
void flush_check_change (struct sim *sim, const struct node *node, bool linked);
void flush_note_start (struct sim *sim, struct node *node);
void flush_note_action (struct sim *sim, struct node *node,
                        const struct core_action *action);
void flush_note_step (struct node *node);
void flush_note_again (struct sim *sim);
void flush_note_death (struct sim *sim);
void flush_note_dropped (struct sim *sim, const struct node *node);
void flush_note_end (struct sim *sim, const struct node *node);
bool flush_all_durable (const struct sim *sim);
void flush_check_history (struct sim *sim);

/* sim-flush-hosts.c */
void flush_check_hosts (struct sim *sim);

/* sim-client.c: gives up the unflushed writes of a turn that has ended. */
void proxy_give_up (struct sim *sim, struct client *client);
/* sim-client.c: is there room for a write of so many cells? */
bool proxy_has_room (struct client *client, uint32_t count);
/* sim-check-sync.c */
void check_joined (struct sim *sim, const struct node *node);

#endif /* DUET_SIM_FLUSH_H */
