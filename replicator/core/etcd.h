/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd.h: arbiter=etcd: who may make a generation.
 */
#ifndef DUET_CORE_ETCD_H
#define DUET_CORE_ETCD_H

#include "core.h"

/* What the volume's key holds, as this node sees its own generation. */
enum key_state {
  KEY_UNREAD,
  KEY_MINE,
  KEY_ABSENT,
  KEY_OLDER,       /* one of my past generations: etcd was set back */
  KEY_OWN_CHILD,   /* made by me, and I do not remember, as after a restore:
                      a name is durable here before etcd hears of it */
  KEY_PEER_SWITCH, /* a switch that I have granted, and was not told of */
  KEY_AHEAD,       /* one that I do not know: the peer went on */
  KEY_FOREIGN,     /* nothing of this volume */
};

/* Which compare-and-swap is out. */
enum etcd_swap {
  SWAP_NONE, /* it is a read */
  SWAP_ATTEMPT,
  SWAP_CANCEL,  /* what the key held before an attempt */
  SWAP_PUBLISH, /* the present generation, for a key without it */
};

struct etcd {
  uint64_t start_ms; /* when this node was started */
  uint64_t ticket;   /* of the newest question */
  bool out;          /* it has no answer yet */
  enum etcd_swap swap;
  bool reached; /* etcd has answered the last request */
  uint64_t next_ms, wait_ms, probe_ms;
  uint64_t read_done; /* ticket of the newest read that ended */
  enum key_state key;
  uint64_t revision;     /* by the newest answer */
  struct gen_id granted; /* in which this process has granted a switch last */
  enum gen_kind wanted;
  bool queried;     /* etcd was asked for its sake, and answered or not */
  bool allowed;     /* the key lets it come true */
  uint64_t attempt; /* to reach the peer, which must fail */
  uint64_t version; /* of the superblock with the attempt's name */
  bool sent;        /* perhaps etcd was asked for it */
  bool agreed; /* the peer was there, or has reported that it cannot serve */
  struct arbiter_value value; /* scratch for ACT_KEY_CAS */
};

void etcd_init (struct core *core);
void etcd_start (struct core *core);
void on_arbiter (struct core *core, const struct core_event *event);
void etcd_advance (struct core *core);
uint64_t etcd_deadline (const struct core *core);
void etcd_switch_granted (struct core *core);
void etcd_forget_key (struct core *core);
bool etcd_undecided (const struct core *core);
uint64_t etcd_read_soon (struct core *core);
bool etcd_read_done (const struct core *core, uint64_t number);
bool etcd_lets_switch (const struct core *core);
bool etcd_refuses (const struct core *core);
bool etcd_confirms (const struct core *core);
bool etcd_is_ahead (const struct core *core);
enum reason etcd_reason (const struct core *core);
void etcd_check (const struct core *core);

#endif /* DUET_CORE_ETCD_H */
