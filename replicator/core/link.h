/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link.h: the link to the peer.
 *
 * Link phases:
 *
 *   NONE --up--> DRAINING --drained, hello sent--> HELLO
 *     ^                                              | peer's hello
 *     |                                              v
 *     +--down-- DROPPING <--drop, silence, refusal-- DECIDED
 *
 * DRAINING, HELLO  no request starts, no generation changes (rule: from
 *                  hello to decision no T1/T2 and no write)
 * DECIDED          the handshake is finished; see enum relation
 * DROPPING         the link counts as lost, but its store operations may
 *                  still run: nothing new begins until EV_LINK_DOWN
 */
#ifndef DUET_CORE_LINK_H
#define DUET_CORE_LINK_H

#include "core.h"

enum link_phase {
  LINK_NONE,
  LINK_DRAINING,
  LINK_HELLO,
  LINK_DECIDED,
  LINK_DROPPING,
};

void link_enter (struct core *core, enum link_phase next);
struct core_action *link_send (struct core *core, enum wire_type type);
void link_drop_now (struct core *core, enum reason reason);
void link_bye (struct core *core, uint64_t why, enum reason reason);
void on_link_up (struct core *core, const struct core_event *event);
void on_link_down (struct core *core, const struct core_event *event);
void on_connect_failed (struct core *core, const struct core_event *event);
void on_frame (struct core *core, const struct core_event *event);
void link_tick (struct core *core);
void link_advance (struct core *core);
uint64_t link_deadline (const struct core *core);
void link_error (struct core *core, enum reason reason);
void link_fill_hello (struct core *core);

#endif /* DUET_CORE_LINK_H */
