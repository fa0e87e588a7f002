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
 * DRAINING, HELLO  no request starts and no generation is created, so that
 *                  this node's state (core->record), which the hello carries,
 *                  stays valid until the nodes have decided which copy is newer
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

/* What the peer has reported on the present link.  It is reset when the link is
 * lost.
 */
struct this_link {
  /* Bytes that this copy still needs, and their maximum on this link.  The
   * source reports them with the data.  Both are 0 if the source did not report
   * them, for example because it runs the first version of duet.
   */
  uint64_t missing_bytes, missing_max_bytes;
  /* The peer's rollback and size limit, once received. */
  bool rollback_received;
  uint64_t rollback, limit;
};

void link_enter (struct core *core, enum link_phase next);
void link_up (struct core *core, uint32_t number);
struct core_action *link_send (struct core *core, enum wire_type type);
void link_fill_hello (struct core *core);

void link_note_missing (struct core *core, uint64_t bytes);
void link_note_rollback (struct core *core, uint64_t id, uint64_t limit);
void link_assume_rollback (struct core *core);

void link_drop_now (struct core *core, enum reason reason);
/* Sends WIRE_BYE with the code WHY, and drops the link. */
void link_bye (struct core *core, uint64_t why, enum reason reason);
void link_error (struct core *core, enum reason reason);
void link_down (struct core *core);
void link_loss_handled (struct core *core);

#endif /* DUET_CORE_LINK_H */
