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
#include "core/commands/link-pause.h"

enum link_phase {
  LINK_NONE,
  LINK_DRAINING,
  LINK_HELLO,
  LINK_DECIDED,
  LINK_DROPPING,
};

/* State that is reset when the link is lost.  Each group of fields belongs to
 * the file that its comment names.
 */
struct this_link {
  /* data-receive.c: bytes that this copy still needs, and their maximum on this
   * link.  The source reports them with the data.  Both are 0 if the source did
   * not report them, for example because it runs the first version of duet.
   */
  uint64_t missing_bytes, missing_max_bytes;
  bool map_sent; /* the region map was sent to the source */
  bool map_due;  /* backup: send the region map after the fdatasync */

  /* disk.c: send NACK or HANDOVER when DATA_FAILED is durable. */
  bool notice_pending;
  uint8_t notice_type;
  /* disk.c: errno of a write that only the backup had room for, or 0. */
  int full_error;

  /* link-pause.c: this backup's progress in resigning, which means giving up
   * its right to take over.
   */
  enum resign_phase resigning;
  bool resign_asked; /* admin.c: the backup was asked to resign */

  /* write-counter.c */
  bool counting; /* both nodes update their write counters */
  /* This copy, or the peer's copy, was restored to an older state. */
  bool behind, peer_behind;

  /* snapshot.c */
  bool listed; /* the peer knows this node's snapshots */
  /* The store is running a snapshot command that the peer sent. */
  bool snapshot_busy;

  /* rollback.c: the peer's rollback and size limit, once received. */
  bool rollback_received;
  uint64_t rollback, limit;
};

void link_enter (struct core *core, enum link_phase next);
struct core_action *link_send (struct core *core, enum wire_type type);
void link_drop_now (struct core *core, enum reason reason);
/* Sends WIRE_BYE with the code WHY, and drops the link. */
void link_bye (struct core *core, uint64_t why, enum reason reason);
void link_error (struct core *core, enum reason reason);
void link_fill_hello (struct core *core);
void link_up (struct core *core, uint32_t number);
void link_down (struct core *core);
void link_loss_handled (struct core *core);

#endif /* DUET_CORE_LINK_H */
