/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * open.h: connections of clients.  Everybody reads core->conns.
 */
#ifndef DUET_CORE_OPEN_H
#define DUET_CORE_OPEN_H

#include "core.h"

enum conn_state { CONN_FREE, CONN_OPENING, CONN_OPEN, CONN_ENDED };

struct conn {
  enum conn_state state;
  struct core_open open;
  uint32_t requests;    /* in the core */
  uint64_t deadline_ms; /* OPENING: refuse then */
  uint64_t attempt;     /* fresh attempt that must fail, 0: none */
  uint64_t ping;        /* round trip that must succeed, 0: none */
  uint64_t read;        /* of etcd's key that must succeed, 0: none */
  uint64_t newest;      /* session that made this one too old, 0: none */
  bool asked_switch;
  /* holder.c, with clients=one: */
  bool has_turn;  /* it has a turn */
  uint64_t turn;  /* this one */
  uint64_t known; /* number of the holder that must be known before; 0: none */
};

struct conns {
  struct conn list[CORE_CONNS_MAX];
  uint32_t used, opening;
};

void on_open (struct core *core, const struct core_event *event);
void open_refuse (struct core *core, uint32_t slot, enum reason reason);
void open_advance (struct core *core);
/* For holder.c, which has fields of its own there. */
struct conn *open_conn (struct core *core, uint32_t slot);
void open_end (struct core *core, uint32_t slot);
void on_close (struct core *core, uint32_t slot);
void open_count_request (struct core *core, uint32_t slot, bool begins);
uint64_t open_deadline (const struct core *core);

#endif /* DUET_CORE_OPEN_H */
