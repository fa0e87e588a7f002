/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link.c: owns the phase of the link to the peer, and core->this_link.  Any
 * protocol may send a frame or drop the link here.
 *
 * Dropping the link resets only this file's state and core->peering.  The
 * protocols still have state of that link, until link-events.c resets it.
 * core_step arranges this before it calls the next protocol.  So a function
 * that has dropped the link must start no new work.
 */
#include "core/internal.h"
#include "action.h"
#include "heartbeat.h"
#include "link.h"
#include "peering.h"

static struct this_link *
own (struct core *core)
{
  return (struct this_link *) &core->this_link;
}

/* Enter the next phase (link.h). */
void
link_enter (struct core *core, enum link_phase next)
{
  static const uint8_t after[] = {
    [LINK_NONE] = 1 << LINK_DRAINING,
    [LINK_DRAINING] = 1 << LINK_HELLO | 1 << LINK_DROPPING | 1 << LINK_NONE,
    [LINK_HELLO] = 1 << LINK_DECIDED | 1 << LINK_DROPPING | 1 << LINK_NONE,
    [LINK_DECIDED] = 1 << LINK_DROPPING | 1 << LINK_NONE,
    [LINK_DROPPING] = 1 << LINK_NONE,
  };

  assert ((after[core->phase] & 1 << next) != 0);
  *(enum link_phase *) &core->phase = next; /* see OWNED */
}

void
link_up (struct core *core, uint32_t number)
{
  assert (core->phase == LINK_NONE);
  *(uint32_t *) &core->link = number; /* see OWNED */
  link_enter (core, LINK_DRAINING);
}

struct core_action *
link_send (struct core *core, enum wire_type type)
{
  struct core_action *action = action_emit (core, ACT_SEND);

  assert (core->phase == LINK_HELLO || core->phase == LINK_DECIDED ||
          type == WIRE_HELLO_FRAME || type == WIRE_BYE);
  action->slot = NO_SLOT;
  action->frame.type = (uint8_t) type;
  action->frame.gen = gen_current (&core->record);
  heartbeat_sent (core, type);
  return action;
}

void
link_fill_hello (struct core *core)
{
  core->hello = (struct wire_hello){
    .record = core->record,
    .boot = core->config.boot,
    .features = (core_uses_etcd (core) ? WIRE_ETCD : 0u) |
      (core->pause.here ? WIRE_PAUSED : 0u) |
      (core_uses_flush (core) ? WIRE_CACHED : 0u),
    .lease_ms = core->config.lease_ms,
    .grace_ms = core->config.grace_ms,
  };
}

/* ----------------------------------------------------- reports of the peer */

/* Records how many bytes are left to resync, as reported by the source. */
void
link_note_missing (struct core *core, uint64_t bytes)
{
  struct this_link *link = own (core);

  if (core->peering.relation != REL_TARGET || bytes == 0)
    return;
  link->missing_bytes = bytes;
  if (link->missing_max_bytes < bytes)
    link->missing_max_bytes = bytes;
}

/* Records the peer's rollback: the snapshot ID and the size LIMIT. */
void
link_note_rollback (struct core *core, uint64_t id, uint64_t limit)
{
  own (core)->rollback_received = true;
  own (core)->rollback = id;
  own (core)->limit = limit;
}

/* Assumes that the peer has this node's rollback state, even if it reported an
 * error.  Otherwise the state would be sent endlessly.
 */
void
link_assume_rollback (struct core *core)
{
  own (core)->rollback = core->rollback;
  own (core)->limit = core->limit;
}

/* ----------------------------------------------------- loss of the link */

static void
lose (struct core *core, enum reason reason)
{
  peering_lost (core, reason);
  *own (core) = (struct this_link){ 0 };
  *(bool *) &core->link_lost = true; /* see OWNED */
}

void
link_drop_now (struct core *core, enum reason reason)
{
  if (core->phase == LINK_NONE || core->phase == LINK_DROPPING)
    return;
  action_emit (core, ACT_DROP_LINK)->reason = reason;
  lose (core, reason);
  link_enter (core, LINK_DROPPING);
}

void
link_bye (struct core *core, uint64_t why, enum reason reason)
{
  if (core->phase == LINK_NONE || core->phase == LINK_DROPPING)
    return;
  link_send (core, WIRE_BYE)->frame.arg = why;
  link_drop_now (core, reason);
}

/* Drops the link because the peer has violated the protocol. */
void
link_error (struct core *core, enum reason reason)
{
  link_bye (core, WIRE_BYE_PROTOCOL, reason);
}

/* Called when the connection is closed and its store operations have ended. */
void
link_down (struct core *core)
{
  if (core->phase != LINK_DROPPING)
    lose (core, REASON_LINK_LOST);
  link_enter (core, LINK_NONE);
}

/* Called when core_step begins to reset the state of the lost link. */
void
link_loss_handled (struct core *core)
{
  *(bool *) &core->link_lost = false; /* see OWNED */
}
