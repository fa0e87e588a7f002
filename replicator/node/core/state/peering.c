/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * peering.c: tracks the peer's state, and the relation that the nodes
 * negotiated for the present link.  Only this file changes core->peer and
 * core->peering.
 *
 * The relation (see peering.h) starts as REL_NONE.  The handshake changes it to
 * one of REL_CREATE, REL_SOURCE, REL_TARGET, REL_SYNC and REL_DIVERGED.  The
 * first three become REL_SYNC when the creation of the volume or the resync has
 * finished ("joined"):
 *
 *   none --the handshake--> create, source, target --joined--> sync
 *                       \-> sync, diverged
 *
 * The phases of a switchover, first at the node that asks for the primary role,
 * then at the node that grants it:
 *
 *   none --> asked --granted, or denied--> none
 *   none --> granting --running requests end--> granted
 *        --this node records the peer's new generation--> none
 *
 * core->peering is reset when the link is lost.
 */
#include "core/internal.h"
#include "peering.h"

static struct peering *
own (struct core *core)
{
  return (struct peering *) &core->peering;
}

static struct peer *
peer_of (struct core *core)
{
  return (struct peer *) &core->peer;
}

/* --------------------------------------------------------------- the peer */

/* Called when a new link is up. Forgets the result of the last handshake. */
void
peering_connected (struct core *core)
{
  peer_of (core)->identified = false;
  peer_of (core)->refused = REASON_NONE;
}

/* Records that the handshake has finished, so the peer's identity is known. */
void
peering_identified (struct core *core)
{
  struct peer *peer = peer_of (core);

  assert (core->phase == LINK_DECIDED && core->peering.hello_received);
  peer->identified = true;
  peer->failed = peer->replaced = false;
}

/* Records why the link was refused.  NONE clears the reason. */
void
peering_refused (struct core *core, enum reason reason)
{
  peer_of (core)->refused = reason;
}

void
peering_peer_failed (struct core *core)
{
  peer_of (core)->failed = true;
}

void
peering_replaced (struct core *core)
{
  peer_of (core)->replaced = true;
}

void
peering_peer_grown (struct core *core, uint64_t size)
{
  assert (size >= core->peer.hello.record.size);
  peer_of (core)->hello.record.size = size;
}

/* --------------------------------------------------- what was agreed on */

/* Stores the peer's handshake message HELLO. FRAME is its frame header. */
void
peering_hello (struct core *core, const struct wire_hello *hello,
               const struct wire_frame *frame)
{
  assert (!core->peering.hello_received);
  own (core)->hello_received = true;
  own (core)->settings = (uint32_t) frame->arg & peering_settings (core);
  own (core)->version = frame->offset;
  peer_of (core)->hello = *hello;
  peer_of (core)->hello.record.idle = (uint32_t) frame->seq;
  own (core)->fencing = frame->length;
  peer_of (core)->hello.record.doubt = wire_decode_doubt (frame->length,
                                                          &hello->record);
}

/* Returns this node's enum wire_setting. */
uint32_t
peering_settings (const struct core *core)
{
  if (core->config.clients == CLIENTS_ANY)
    return 0;
  return WIRE_CLIENTS_ONE |
    (core->config.primary == PRIMARY_HOLDER ? WIRE_PRIMARY_HOLDER : 0u);
}

/* Do both nodes have SETTING? */
bool
peering_shares (const struct core *core, enum wire_setting setting)
{
  return (core->peering.settings & (uint32_t) setting) != 0;
}

void
peering_judged (struct core *core, enum freshness freshness)
{
  own (core)->freshness = freshness;
}

/* Records the result of the handshake. */
void
peering_decided (struct core *core, enum relation relation)
{
  assert (core->phase == LINK_DECIDED);
  assert (core->peering.relation == REL_NONE);
  own (core)->relation = relation;
}

/* Records that the peer has yet to adopt this node's new generation. */
void
peering_await_adoption (struct core *core)
{
  own (core)->peer_joined = false;
}

/* Records that both copies are up to date in the present generation. */
void
peering_joined (struct core *core)
{
  assert (core->phase == LINK_DECIDED && core->record.both);
  own (core)->relation = REL_SYNC;
  own (core)->peer_joined = true;
}

/* Moves the switchover to phase NEXT, which must end by DEADLINE_MS. */
void
peering_switch (struct core *core, enum switch_phase next, uint64_t deadline_ms)
{
  struct peering *peering = own (core);

  assert (next == SWITCH_NONE || peering->relation == REL_SYNC);
  assert (next == SWITCH_NONE || peering->switching == SWITCH_NONE ||
          (peering->switching == SWITCH_GRANTING && next == SWITCH_GRANTED));
  peering->switching = next;
  peering->switch_deadline_ms = deadline_ms;
}

void
peering_extend_switch (struct core *core, uint64_t deadline_ms)
{
  assert (core->peering.switching != SWITCH_NONE);
  own (core)->switch_deadline_ms = deadline_ms;
}

/* Records whether the peer has granted a switchover that etcd still has to
 * approve (arbiter=etcd).
 */
void
peering_switch_granted (struct core *core, bool granted)
{
  own (core)->switch_granted = granted;
}

/* A peer that is being stopped can accept a connection and never answer it.
 * Like a refused connection, that does not turn a planned end into a failure.
 */
void
peering_lost (struct core *core, enum reason reason)
{
  bool is_unanswered = !core->peering.hello_received &&
    (reason == REASON_LINK_LOST || reason == REASON_PEER_SLOW_TO_ANSWER);

  if (!is_unanswered || !reason_is_planned (core->peer.lost))
    peer_of (core)->lost = reason;
  *own (core) = (struct peering){ .relation = REL_NONE };
}

/* Returns why the two linked copies are not in sync.  Returns NONE if they are
 * in sync, or if the volume is being created.
 */
enum reason
peering_out_of_sync (const struct core *core)
{
  switch (core->peering.relation) {
  case REL_SOURCE: return REASON_SWITCH_RESYNC_THERE;
  case REL_TARGET: return REASON_SWITCH_RESYNC_HERE;
  case REL_DIVERGED: return REASON_DIVERGED;
  default: return REASON_NONE;
  }
}
