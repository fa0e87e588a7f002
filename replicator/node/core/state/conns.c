/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conns.c: the table of the clients' connections (core->conns).
 * client-accept.c decides whether a client is accepted.
 */
#include <errno.h>

#include "core/internal.h"
#include "action.h"
#include "client-sessions.h"
#include "conns.h"
#include "generation-change.h"

static struct conns *
own (struct core *core)
{
  return (struct conns *) &core->conns;
}

/* Adds the client that has connected in SLOT.  It waits until conns_accept or
 * conns_refuse is called, at the latest at DEADLINE_MS.
 */
struct conn *
conns_add (struct core *core, uint32_t slot, const struct core_open *open,
           uint64_t deadline_ms)
{
  struct conn *conn = &own (core)->list[slot];

  assert (slot < CORE_CONNS_MAX && conn->state == CONN_FREE);
  *conn = (struct conn){
    .state = CONN_OPENING,
    .open = *open,
    .began_ms = core->now_ms,
    .deadline_ms = deadline_ms,
  };
  own (core)->used++;
  own (core)->opening++;
  return conn;
}

static struct core_action *
answer (struct core *core, uint32_t slot, enum reason reason)
{
  struct core_action *action = action_emit (core, ACT_OPEN_DONE);

  assert (core->conns.list[slot].state == CONN_OPENING);
  action->slot = slot;
  action->reason = reason;
  action->version = core->conns.list[slot].newest;
  own (core)->opening--;
  return action;
}

/* Accepts the client that waits in SLOT. */
void
conns_accept (struct core *core, uint32_t slot, enum export_rival rival)
{
  struct conn *conn = &own (core)->list[slot];
  struct core_action *action = answer (core, slot, REASON_NONE);

  action->frame.gen = gen_current (&core->record);
  action->first = rival;
  action->granted = conn->is_granted;
  if (conn->open.proxied)
    action->seq = conn->turn;
  conn->state = CONN_OPEN;
  if (conn->open.proxied) {
    generation_change_proxied (core);
    client_sessions_served (core, &conn->open);
  }
}

/* Refuses the client that waits in SLOT. */
void
conns_refuse (struct core *core, uint32_t slot, enum reason reason)
{
  answer (core, slot, reason)->error = ESHUTDOWN;
  own (core)->list[slot].state = CONN_FREE;
  own (core)->used--;
}

/* Returns a non-const pointer, because client-accept.c and holder.c note in a
 * connection what its client waits for.
 */
struct conn *
conns_get (struct core *core, uint32_t slot)
{
  return &own (core)->list[slot];
}

/* Ends a connection: its requests get ESHUTDOWN from now on. */
void
conns_end (struct core *core, uint32_t slot)
{
  struct conn *conn = &own (core)->list[slot];

  if (conn->state != CONN_OPEN)
    return;
  struct core_action *action = action_emit (core, ACT_CONN_ENDED);

  conn->state = CONN_ENDED;
  action->slot = slot;
  action->granted = conn->is_granted && conn->requests == 0;
}

void
conns_on_close (struct core *core, uint32_t slot)
{
  struct conn *conn = &own (core)->list[slot];

  assert (conn->state == CONN_OPEN || conn->state == CONN_ENDED);
  assert (conn->requests == 0);
  client_sessions_closed (core, &conn->open);
  conn->state = CONN_FREE;
  own (core)->used--;
}

/* Increments the connection's request count if BEGINS is true, and decrements
 * it otherwise.
 */
void
conns_count_request (struct core *core, uint32_t slot, bool is_write,
                     bool begins)
{
  struct conn *conn = &own (core)->list[slot];

  if (begins) {
    assert (conn->state == CONN_OPEN);
    conn->requests++;
    conn->writes += is_write;
  }
  else {
    assert (conn->requests > 0);
    conn->requests--;
    conn->writes -= is_write;
  }
}

/* Is a client without a proxy connected? */
bool
conns_any_plain (const struct core *core)
{
  uint32_t i;

  for (i = 0; i < CORE_CONNS_MAX && core->conns.used > 0; i++)
    if (core->conns.list[i].state == CONN_OPEN &&
        !core->conns.list[i].open.proxied)
      return true;
  return false;
}
