/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * heartbeat.h: signs of life of the peer.  Everybody reads core->heartbeat.
 */
#ifndef DUET_HEARTBEAT_H
#define DUET_HEARTBEAT_H

#include "core.h"

struct heartbeat {
  uint64_t received_ms, sent_ms; /* the last frame */
  uint64_t progress_ms; /* last acknowledgement, or first frame without one */
  bool late;            /* and that was longer than dead_ms ago */
  uint64_t answer_ms;   /* what the peer has to answer is due then */
  uint64_t base_rtt_ms; /* round trip without the queue, about */
  uint64_t back_ms;     /* the way to the peer works again since then */
  /* The newest ping that was sent, and the newest that was answered. */
  uint64_t ping_token, pong_token;
  uint64_t ping_ms, rtt_ms; /* when the newest was sent; how long one took */
};

void heartbeat_start (struct core *core);
void heartbeat_sent (struct core *core);
void heartbeat_received (struct core *core);
/* The peer has acknowledged something, or begins to have something to
 * acknowledge.
 */
void heartbeat_progress (struct core *core);
/* The peer has to answer within dead_ms from now. */
void heartbeat_await_answer (struct core *core);
bool heartbeat_misses_answer (const struct core *core);
void heartbeat_note_path (struct core *core, const struct core_path *path);
/* Returns the number of the ping. */
uint64_t heartbeat_ping (struct core *core);
void on_ping (struct core *core, uint64_t token);
void on_pong (struct core *core, uint64_t token);
void heartbeat_tick (struct core *core);
void heartbeat_advance (struct core *core);
uint64_t heartbeat_deadline (const struct core *core);

#endif /* DUET_HEARTBEAT_H */
