/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * speed.h: how fast a resync goes, and its transitions.  Everybody reads it as
 * core->speed.
 */
#ifndef DUET_SPEED_H
#define DUET_SPEED_H

#include "pace.h"
#include "throttle.h"
#include "core.h"

struct speed {
  struct pace pace;         /* while clients' writes wait for the peer */
  struct throttle throttle; /* while they do not */
  /* What the peer acknowledges without a pause. */
  uint64_t flow_since_ms, flow_bytes;
  uint64_t flow_rate; /* bytes per ms; 0: not known */
  /* resync-rate= */
  int64_t tokens; /* bytes; below 0: wait */
  uint64_t refilled_ms;
};

/* Once, at the start of the node. */
void speed_new (struct core *core);
/* A resync begins. */
void speed_begin (struct core *core);

/* How many chunks may be on their way?  0: none is to begin now. */
uint32_t speed_window (const struct core *core);
void speed_refill (struct core *core);
/* Has the resync sent as much as resync-rate= allows? */
bool speed_is_capped (const struct core *core);
uint64_t speed_deadline (const struct core *core);

/* Bytes of a chunk are sent. */
void speed_sent (struct core *core, uint64_t bytes);
/* The chunk is equal on both nodes, or its last acknowledgement is here. */
void speed_chunk_equal (struct core *core);
void speed_chunk_acked (struct core *core, const struct chunk *chunk);
/* A client's write is sent; and it is durable here, which took so long. */
void speed_client_sent (struct core *core);
void speed_client_wrote (struct core *core, uint64_t took_us);

/* Something is sent, and nothing was on its way. */
void speed_flow_begin (struct core *core);
void speed_flow_acked (struct core *core, uint64_t bytes);

#endif /* DUET_SPEED_H */
