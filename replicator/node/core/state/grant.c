/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * grant.c: with write-back=yes, the holder's proxy may answer a write before
 * this node has it.  Such writes are its backlog (proxy/core/backlog.h).
 *
 * A session gets that grant when it is accepted, and only while nothing else
 * looks at the volume.  Another client, a snapshot and a resize wait until the
 * grant is recalled:
 *
 *   the node ends the session --> the next one has no grant, and reports a
 *   backlog --> the proxy stores it --> the next session reports none
 *
 * None of this is stored or replicated.  So a new primary assumes a backlog
 * until the holder has reported.  Nothing waits for a holder that has been
 * silent for so long that it would lose the volume (writer.c).
 */
#include "core/internal.h"
#include "conns.h"
#include "grant.h"
#include "holder.h"
#include "writer.h"

static struct grant *
own (struct core *core)
{
  return (struct grant *) &core->grant;
}

static bool
is_holders (const struct core *core, const struct core_open *open)
{
  return open->client == core->record.holder.client;
}

/* Could this client see that the backlog is missing, or replace its holder? */
static bool
is_other_user (const struct core *core, const struct core_open *open)
{
  return !is_holders (core, open) && !holder_is_passive (open);
}

/* Does anything need all writes that the holder's proxy has answered? */
static bool
is_recalled (const struct core *core)
{
  const struct conn *conn = core->conns.list;

  if (core->snapshot.phase != SNAPSHOT_OFF &&
      core->snapshot.op == WIRE_SNAPSHOT_MAKE)
    return true;
  if (core->reply.due && core->admin.command.kind == ADMIN_RESIZE)
    return true;
  for (uint32_t left = core->conns.used; left > 0; conn++) {
    left -= conn->state != CONN_FREE;
    if ((conn->state == CONN_OPENING || conn->state == CONN_OPEN) &&
        is_other_user (core, &conn->open))
      return true;
  }
  return false;
}

static bool
may_have_backlog (const struct core *core)
{
  if (core->grant.client == core->record.holder.client
        ? core->grant.session == 0
        : !core->config.write_back)
    return false;
  return core_is_primary (core) && holder_is_enforced (core) &&
    !holder_is_free (core);
}

/* Must the caller wait for writes that only the holder's proxy may have? */
bool
grant_is_pending (const struct core *core)
{
  return may_have_backlog (core) && writer_may_run (core);
}

/* Must this client wait for them?  After "take --fence", none can arrive. */
bool
grant_delays (const struct core *core, const struct core_open *open)
{
  return is_other_user (core, open) && !open->fence && grant_is_pending (core);
}

/* ----------------------------------------------------------------- events */

/* A further connection of a session repeats what the first one has reported.
 * So only a newer session can report the end of a backlog.
 */
static void
note (struct core *core, const struct core_open *open, bool has_backlog)
{
  if (has_backlog || open->client != core->grant.client ||
      open->session > core->grant.session)
    *own (core) = (struct grant){ open->client,
                                  has_backlog ? open->session : 0 };
}

/* Called when a client has become the holder. */
void
grant_on_holder (struct core *core, const struct core_open *open)
{
  note (core, open, open->backlog);
}

/* Called when a connection is accepted.  Returns true if it gets the grant. */
bool
grant_on_accept (struct core *core, const struct core_open *open)
{
  if (!is_holders (core, open))
    return false;

  bool is_granted = core->config.write_back && open->writing &&
    holder_is_enforced (core) && !is_recalled (core);

  note (core, open, is_granted || open->backlog);
  return is_granted;
}

void
grant_advance (struct core *core)
{
  if (!core_is_primary (core))
    *own (core) = (struct grant){ 0 };
  if (core->grant.session == 0 || !is_recalled (core))
    return;
  for (uint32_t i = 0; i < CORE_CONNS_MAX; i++)
    if (core->conns.list[i].is_granted)
      conns_end (core, i);
}

uint64_t
grant_deadline (const struct core *core)
{
  return may_have_backlog (core) && core->now_ms < core->writer.until_ms &&
      is_recalled (core)
    ? core->writer.until_ms
    : UINT64_MAX;
}
