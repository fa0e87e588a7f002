/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * heartbeat.h: the timers of the link.
 */
#ifndef DUET_CORE_HEARTBEAT_H
#define DUET_CORE_HEARTBEAT_H

#include "core.h"

struct heartbeat {
  uint64_t received_ms, sent_ms; /* times of the last frames */
  uint64_t progress_ms;          /* when heartbeat_progress was last called */
  bool late;                     /* no acknowledgement has come for dead_ms */
  uint64_t answer_ms;            /* deadline for an answer of the peer */
  uint64_t base_rtt_ms; /* estimated round trip time without queueing */
  uint64_t back_ms;     /* when the network recovered from an interruption */
  /* The newest ping that was sent, and the newest that was answered. */
  uint64_t ping_token, pong_token;
  uint64_t ping_ms, rtt_ms; /* time of the newest ping; last round trip */
  /* When this node last had work, and when a client last sent a request. */
  uint64_t work_ms, request_ms;
  bool is_asleep;         /* both nodes are idle, and no answer is awaited */
  bool has_reported_idle; /* in this node's last ping or pong */
  bool is_ping_urgent;
  uint64_t waking_until_ms; /* the first pong after a sleep is due by then */
};

void heartbeat_start (struct core *core);
void heartbeat_sent (struct core *core, enum wire_type type);
void heartbeat_received (struct core *core, enum wire_type type);
/* Restarts the timeout for acknowledgements.  Called when an acknowledgement
 * arrives, and when a frame is sent while no other frame is in flight.
 */
void heartbeat_progress (struct core *core);
void heartbeat_note_path (struct core *core, const struct core_path *path);

uint64_t heartbeat_next_ping (struct core *core);
void heartbeat_answered (struct core *core, uint64_t token);

/* Keeps the link awake for dead_ms. */
void heartbeat_note_work (struct core *core);
void heartbeat_note_request (struct core *core);
void heartbeat_note_report (struct core *core, bool is_idle);
void heartbeat_sleep (struct core *core);
void heartbeat_wake (struct core *core);
uint64_t heartbeat_sleep_ends_ms (const struct core *core);
/* Is the link asleep, or has it only just woken? */
bool heartbeat_is_resting (const struct core *core);

/* Sets the deadline for the peer's answer to dead_ms from now. */
void heartbeat_await_answer (struct core *core);
uint64_t heartbeat_alive_ms (const struct core *core);
uint64_t heartbeat_stalled_at (const struct core *core, uint64_t factor);
void heartbeat_advance (struct core *core);

#endif /* DUET_CORE_HEARTBEAT_H */
