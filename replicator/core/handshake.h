/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handshake.h: handshake, adoption of generations, and switchover.
 */
#ifndef DUET_CORE_HANDSHAKE_H
#define DUET_CORE_HANDSHAKE_H

#include "link-pause.h"
#include "core.h"

struct conn;

/* State that is reset when the link is lost.  Each group of fields belongs to
 * the file that its comment names.
 */
struct this_link {
  /* data-receive.c: bytes that this copy still needs, and their maximum on this
   * link.  The source reports them with the data.  0: not reported, for example
   * by the first release.
   */
  uint64_t missing_bytes, missing_max_bytes;
  bool marks_sent; /* the region map was sent to the source */
  bool marks_due;  /* backup: send the region map after the fdatasync */

  /* disk.c: send NACK or HANDOVER when DATA_FAILED is durable. */
  bool notice_pending;
  uint8_t notice_type;

  enum resign_phase resigning; /* link-pause.c */
  bool resign_asked;           /* admin.c: the backup was asked to resign */

  /* write-counter.c */
  bool counting;            /* both nodes update their write counters */
  bool behind, peer_behind; /* the copy was restored to an older state */

  /* snapshot.c */
  bool listed;       /* the peer knows this node's snapshots */
  bool snapshot_out; /* the store runs a snapshot command of the peer */

  /* rollback.c: the peer's rollback and size limit, once received. */
  bool rollback_received;
  uint64_t rollback, limit;
};

/* The last switchover that this node has requested. */
struct switchover {
  uint64_t client, session; /* the session that caused it; 0: none */
  uint64_t next_ms; /* earliest time for a client to cause the next one */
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

#endif /* DUET_CORE_HANDSHAKE_H */
