/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * switchover.h: the planned change of the primary.
 */
#ifndef DUET_CORE_SWITCHOVER_H
#define DUET_CORE_SWITCHOVER_H

#include "core.h"

struct conn;

/* The last switchover that this node has requested. */
struct switchover {
  uint64_t client, session; /* the session that caused it; 0: none */
  uint64_t next_ms; /* earliest time for a client to cause another switchover */
  /* The link on which the peer has granted it, and the peer's write verifier at
   * that time.  Older releases send 0.
   */
  uint32_t granted_link;
  uint64_t flushed_verifier;
};

bool switchover_may_request (const struct core *core);
void switchover_request (struct core *core, const struct conn *conn,
                         uint64_t how);
bool switchover_on_request (struct core *core, uint64_t how);
void switchover_advance (struct core *core);
void switchover_cancel (struct core *core);
void switchover_on_grant (struct core *core, const struct wire_frame *grant);
void switchover_on_deny (struct core *core);
void switchover_note_progress (struct core *core);
void switchover_tick (struct core *core);
uint64_t switchover_deadline (const struct core *core);
void switchover_on_offer (struct core *core, uint64_t how);

#endif /* DUET_CORE_SWITCHOVER_H */
