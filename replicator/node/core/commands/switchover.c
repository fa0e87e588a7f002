/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * switchover.c: the planned change of the primary (GEN_SWITCH).  Only this file
 * changes core->switchover.
 *
 * The backup requests the role.  The primary flushes while it still serves.  It
 * then finishes its running requests, flushes again, ends its clients'
 * connections, and grants the request.  Then the backup creates a generation,
 * which the former primary adopts (adoption.c).
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/internal.h"
#include "core/pair/new-generation.h"
#include "core/resync/verify.h"
#include "core/state/conns.h"
#include "core/state/etcd-key.h"
#include "core/state/generation-change.h"
#include "core/state/heartbeat.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "resize.h"
#include "snapshot.h"
#include "switchover.h"

/* Is this backup ready to become primary? */
bool
switchover_may_request (const struct core *core)
{
  return !core->disk.failed && !core->stopping &&
    core->change.kind == GEN_NONE && core->peering.switching == SWITCH_NONE &&
    core->pause.resigning == RESIGN_NONE && etcd_key_allows_switch (core);
}

/* CONN is the connection that causes the request, or NULL. */
void
switchover_request (struct core *core, const struct conn *conn, uint64_t how)
{
  bool is_proxied = conn != NULL && conn->open.proxied;

  if (core->peering.switching != SWITCH_NONE)
    return;
  peering_switch (core, SWITCH_ASKED, core->now_ms + flush_timeout_ms (core));
  *(struct switchover *) &core->switchover = (struct switchover){
    .client = is_proxied ? conn->open.client : 0,
    .session = is_proxied ? conn->open.session : 0,
    /* Automatic requests are repeated, and must not keep a client out. */
    .next_ms = how & WIRE_SWITCH_FOLLOW ? core->switchover.next_ms
                                        : core->now_ms + CORE_RETRY_MS,
  };
  link_send (core, WIRE_SWITCH_REQUEST)->frame.arg = how;
}

/* Returns the reason to send when denying the peer's request. */
static uint64_t
why_denied (const struct core *core)
{
  if (snapshot_runs (core) && core->peering.switching == SWITCH_NONE)
    return WIRE_DENY_SNAPSHOT;
  if (core_is_primary (core) && core->resync.phase == SYNC_OFF &&
      core->peering.peer_joined && core->peering.switching == SWITCH_NONE &&
      conns_any_plain (core))
    return WIRE_DENY_PLAIN;
  return WIRE_DENY_BUSY;
}

/* Handles the peer's request for the primary role.  Returns true if the request
 * is denied only until a snapshot command has ended.
 */
bool
switchover_on_request (struct core *core, uint64_t how)
{
  bool mine = core_is_primary (core);
  bool possible = core->peering.relation == REL_SYNC &&
    core->change.kind == GEN_NONE && record_is_saved (core) &&
    !core->disk.failed && !core->stopping &&
    (mine || core->record.primary == 0);

  if (core->phase != LINK_DECIDED) {
    link_error (core, REASON_BAD_SWITCH_REQUEST);
    return false;
  }
  /* If both nodes request to be the first primary, the lower id wins. */
  if (possible && core->peering.switching == SWITCH_ASKED &&
      core->record.node > core->peer.hello.record.node)
    peering_switch (core, SWITCH_NONE, 0);
  if (!possible || core->peering.switching != SWITCH_NONE ||
      core->pause.resign_asked || snapshot_runs (core) ||
      (mine &&
       (core->resync.phase != SYNC_OFF || !core->peering.peer_joined ||
        resize_runs (core) ||
        (conns_any_plain (core) && !(how & WIRE_SWITCH_END_PLAIN))))) {
    uint64_t why = why_denied (core);

    link_send (core, WIRE_SWITCH_DENY)->frame.arg = why;
    return why == WIRE_DENY_SNAPSHOT;
  }
  peering_switch (core, SWITCH_GRANTING,
                  core->now_ms + flush_timeout_ms (core));
  flush_prepare_switch (core);
  return false;
}

/* Grants the switchover when all requests have ended and are durable.  A verify
 * that has found a difference first repairs it.
 */
void
switchover_advance (struct core *core)
{
  if (core->peering.switching == SWITCH_GRANTING &&
      core->resync.phase == SYNC_OFF && !client_requests_any_running (core) &&
      !verify_runs (core) && flush_covers_all (core)) {
    assert (core->unacked.count == 0); /* so both copies are equal */
    client_requests_end_conns (core, true, ESHUTDOWN);
    peering_switch (core, SWITCH_GRANTED, core->peering.switch_deadline_ms);
    etcd_key_switch_granted (core);
    struct wire_frame *grant = &link_send (core, WIRE_SWITCH_GRANT)->frame;

    grant->arg = write_counter_granted (core);
    grant->seq = core_uses_flush (core) ? core_write_verifier (core) : 0;
  }
}

/* Denies the request that this primary was about to grant. */
void
switchover_cancel (struct core *core)
{
  assert (core->peering.switching == SWITCH_GRANTING);
  peering_switch (core, SWITCH_NONE, 0);
  link_send (core, WIRE_SWITCH_DENY)->frame.arg = WIRE_DENY_BUSY;
}

void
switchover_on_grant (struct core *core, const struct wire_frame *grant)
{
  struct switchover *switchover = (struct switchover *) &core->switchover;

  if (core->phase != LINK_DECIDED || core->peering.relation != REL_SYNC ||
      core->peering.switching == SWITCH_GRANTING ||
      core->peering.switching == SWITCH_GRANTED) {
    link_error (core, REASON_BAD_GRANT);
    return;
  }
  if (core->peering.switching == SWITCH_NONE || core->disk.failed ||
      core->change.kind != GEN_NONE) {
    link_drop_now (core, REASON_SWITCH_TOO_LATE);
    return;
  }
  /* If this node became the primary, clients could write past the end of the
   * peer's smaller copy.
   */
  if (core->peer.hello.record.size < core->size) {
    link_drop_now (core, REASON_SMALLER_THERE);
    return;
  }
  generation_change_bind_link (core);
  peering_await_adoption (core);
  write_counter_grant_received (core, grant->arg != 0);
  switchover->granted_link = core->link;
  switchover->flushed_verifier = grant->seq;
  heartbeat_await_answer (core);
  peering_switch (core, SWITCH_NONE, 0);
  lease_resigned (core);
  if (core_uses_etcd (core)) {
    peering_switch_granted (core, true);
    return;
  }
  new_generation_begin (core, GEN_SWITCH, core->switchover.client,
                        core->switchover.session);
}

/* While the link of the grant lasts, the peer cannot have served again. */
uint64_t
core_flushed_verifier (const struct core *core)
{
  return core->phase == LINK_DECIDED && core_is_primary (core) &&
      core->link == core->switchover.granted_link
    ? core->switchover.flushed_verifier
    : 0;
}

void
switchover_on_deny (struct core *core)
{
  /* End the switchover only if this node's request is still open.  If both
   * nodes asked at once, this node may be granting the peer's request by now,
   * and that switchover must continue.
   */
  if (core->peering.switching == SWITCH_ASKED)
    peering_switch (core, SWITCH_NONE, 0);
}

/* A slow disk of either node works, so the time limit begins again.  The first
 * flush keeps its limit, because a denial at that step costs the clients
 * nothing.
 */
void
switchover_note_progress (struct core *core)
{
  if (core->peering.switching != SWITCH_NONE && !flush_prepares_switch (core))
    peering_extend_switch (core, core->now_ms + flush_timeout_ms (core));
}

/* Ends a switchover that takes too long. */
void
switchover_tick (struct core *core)
{
  if (core->now_ms < switchover_deadline (core))
    return;
  if (core->peering.switching == SWITCH_ASKED)
    peering_switch (core, SWITCH_NONE, 0);
  else if (flush_prepares_switch (core))
    switchover_cancel (core);
  else
    link_drop_now (core, REASON_SWITCH_NOT_COMPLETED);
}

/* The first flush gets half of the time.  If it is slower, the primary denies
 * the request, and neither the clients nor the link notice anything.
 */
uint64_t
switchover_deadline (const struct core *core)
{
  if (flush_prepares_switch (core))
    return core->peering.switch_deadline_ms - flush_timeout_ms (core) / 2;
  return core->peering.switching != SWITCH_NONE
    ? core->peering.switch_deadline_ms
    : UINT64_MAX;
}

/* Called on the backup when a switchover command was given on the primary.  The
 * backup requests the primary role as if the command had been given here.
 */
void
switchover_on_offer (struct core *core, uint64_t how)
{
  if (core->phase != LINK_DECIDED || core->peering.relation != REL_SYNC ||
      core_is_primary (core) || core->record.primary == 0) {
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_OFFER);
    return;
  }
  if (switchover_may_request (core))
    switchover_request (core, NULL, how);
  else
    link_send (core, WIRE_SWITCH_DENY)->frame.arg = WIRE_DENY_BUSY;
}
