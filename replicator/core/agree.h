/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * agree.h: what the two nodes agree on by message.
 */
#ifndef DUET_CORE_AGREE_H
#define DUET_CORE_AGREE_H

#include "pause.h"
#include "core.h"

struct conn;

/* What single files note of this link, each its own: void when it is lost. */
struct this_link {
  /* target.c.  What this copy lacks, now and at most since the link is
   * there, as the source says with the data; 0: it has not, as the first
   * release.
   */
  uint64_t missing_bytes, missing_max_bytes;
  bool marks_sent; /* TARGET, and at a switch told again */
  bool marks_due;  /* SYNC, backup: when the store is synced */

  /* disk.c: NACK or HANDOVER, when FAILED is durable */
  bool notice_pending;
  uint8_t notice_type;

  enum resign_phase resigning; /* pause.c */
  bool resign_asked;           /* admin.c: primary: the peer */

  /* peer-copy.c */
  bool counting;            /* both nodes count */
  bool behind, peer_behind; /* whose copy is older than it was */

  /* snapshot.c */
  bool listed;       /* the peer knows this node's snapshots */
  bool snapshot_out; /* this node's store is at one, on the peer's word */

  /* rollback.c: what the peer has noted, if that was heard */
  bool rollback_received;
  uint64_t rollback, limit;
};

/* The last switchover that this node has requested. */
struct switchover {
  uint64_t client, session; /* for whom; 0: for nobody in particular */
  uint64_t next_ms;         /* no client causes another one before */
};

void link_decide (struct core *core);
void link_create_alone (struct core *core);
void link_changed (struct core *core, enum gen_kind kind);
void link_ask_switch (struct core *core, const struct conn *conn, uint64_t how);
bool link_can (const struct core *core, enum wire_ability ability);
void on_hello (struct core *core, const struct wire_hello *hello,
               const struct wire_frame *frame);
void on_adopt (struct core *core, const struct core_event *event);
void on_adopted (struct core *core);
void on_switch_request (struct core *core, uint64_t how);
void on_switch_grant (struct core *core, uint64_t counted);
void on_switch_deny (struct core *core, uint64_t why);
void on_peer_failed (struct core *core);

#endif /* DUET_CORE_AGREE_H */
