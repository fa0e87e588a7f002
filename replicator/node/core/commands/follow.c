/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * follow.c: with primary=holder, the node on the holder's host becomes primary,
 * so that reads do not cross the network.  Only this file changes core->follow.
 *
 * If the nodes have been in sync for primary-delay= and the holder is on the
 * backup's host, the backup requests an ordinary switchover (switchover.c).  It
 * marks the request as automatic, and repeats it at the same interval until the
 * primary agrees.  These rules prevent flapping:
 *
 *   Only the holder counts.  A reader or the destination of a migration is not
 *   the holder.
 *
 *   An operator's switchover is final until the holder changes or the link is
 *   lost.  The node that ran the command enforces that, in either role.
 *
 *   If an automatic switchover has failed, or if a client that could not reach
 *   the primary has caused a switchover, the primary backs off.
 *
 * A command that has begun delays the switchover.  A command that arrives
 * during the switchover waits for it (admin.c).
 */
#include "core/internal.h"
#include "core/pair/etcd.h"
#include "core/state/etcd-key.h"
#include "core/state/holder.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/role.h"
#include "core/state/writer.h"
#include "follow.h"
#include "resize.h"
#include "snapshot.h"
#include "switchover.h"

/* Times, in multiples of primary-delay=. */
enum {
  /* A second client may be the destination of a migration, which is about to
   * become the holder.  It may also be a reader that stays for hours.
   */
  SECOND_CLIENT_DELAYS = 5,
  BACKOFF_MIN_DELAYS = 15,
  BACKOFF_MAX_DELAYS = 128 * BACKOFF_MIN_DELAYS,
};

static struct follow *
own (struct core *core)
{
  return (struct follow *) &core->follow;
}

static uint64_t
delays_ms (const struct core *core, uint64_t count)
{
  return count * core->config.primary_delay_ms;
}

/* Are the nodes in sync, and do both have primary=holder? */
static bool
is_enabled (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    peering_shares (core, WIRE_PRIMARY_HOLDER);
}

/* Must the primary stay, because of a running or a finished command? */
static bool
command_objects (const struct core *core)
{
  return core->follow.chosen == core->record.primary || core->reply.due ||
    snapshot_runs (core) || resize_runs (core) || core->rollback != 0 ||
    core->verify.view.active;
}

/* Records that the operator wants this node as the primary, or else its peer.
 */
void
follow_operator_chose (struct core *core, bool this_node)
{
  own (core)->chosen = this_node ? core->record.node : core->record.peer;
}

/* Did a command that began at BEGAN_MS coincide with a switchover, or with a
 * request for one?  The time in which the proxies reconnect counts, too.
 */
bool
follow_coincides (const struct core *core, uint64_t began_ms)
{
  return core->follow.running || began_ms < core->follow.recent_ms;
}

/* ---------------------------------------------------------------- primary */

/* A client may wait at a new primary until the holder has been silent (writer.c
 * and grant.c).  Each switchover would begin that wait again.
 */
static uint64_t
first_backoff_ms (const struct core *core)
{
  uint64_t usual_ms = delays_ms (core, BACKOFF_MIN_DELAYS);
  uint64_t wait_ms = 2 * writer_silence_ms (core);

  return usual_ms > wait_ms ? usual_ms : wait_ms;
}

/* If the previous back-off has ended only recently, this one is twice as long.
 */
static void
back_off (struct core *core)
{
  struct follow *follow = own (core);

  if (core->now_ms >= follow->backoff_end_ms + follow->backoff_ms)
    follow->backoff_ms = first_backoff_ms (core);
  else if (follow->backoff_ms < delays_ms (core, BACKOFF_MAX_DELAYS))
    follow->backoff_ms *= 2;
  follow->backoff_end_ms = core->now_ms + follow->backoff_ms;
}

static bool
has_second_client (const struct core *core)
{
  const struct conn *conn = core->conns.list;

  for (; conn < core->conns.list + CORE_CONNS_MAX; conn++)
    if (conn->state == CONN_OPEN && !conn->open.idle &&
        conn->open.client != core->record.holder.client)
      return true;
  return false;
}

/* The primary checks the holder, too.  The backup's record may be outdated, and
 * both nodes may run on one host.
 */
static bool
may_grant (const struct core *core)
{
  uint64_t count = has_second_client (core) ? SECOND_CLIENT_DELAYS : 1;

  return is_enabled (core) && core_is_primary (core) &&
    core->record.holder.client != 0 && !holder_is_here (core) &&
    core->now_ms >= core->follow.since_ms + delays_ms (core, count) &&
    core->now_ms >= core->follow.backoff_end_ms && !command_objects (core);
}

/* Handles the backup's request for an automatic switchover. */
void
follow_on_request (struct core *core)
{
  struct follow *follow = own (core);

  /* The backup has repeated a request that is still being granted. */
  if (core->peering.switching >= SWITCH_GRANTING && follow->granted)
    return;
  if (may_grant (core))
    switchover_on_request (core, 0);
  else
    link_send (core, WIRE_SWITCH_DENY)->frame.arg = WIRE_DENY_BUSY;
  follow->running = true;
  follow->granted = core->peering.switching == SWITCH_GRANTING;
  follow->cancel_ms = core->now_ms + flush_timeout_ms (core) / 2;
}

static bool
is_granting (const struct core *core)
{
  return core->follow.running && core->follow.granted &&
    core->peering.switching == SWITCH_GRANTING;
}

/* A switchover that times out drops the link.  So the primary cancels an
 * automatic switchover early if the running requests are slow.
 */
static void
cancel_if_slow (struct core *core)
{
  if (!is_granting (core) || core->now_ms < core->follow.cancel_ms)
    return;
  switchover_cancel (core);
  own (core)->granted = false;
  back_off (core);
}

/* ----------------------------------------------------------------- backup */

static bool
wants_role (const struct core *core)
{
  return is_enabled (core) && !core_is_primary (core) &&
    holder_is_here (core) && !command_objects (core) &&
    !role_is_changing (core) && switchover_may_request (core);
}

/* A switchover that etcd does not approve drops the link.  So the backup first
 * reads the key.
 */
static void
request_if_due (struct core *core)
{
  struct follow *follow = own (core);

  if (core->now_ms < follow->next_ms || !wants_role (core))
    return;
  if (core_uses_etcd (core) && follow->read == 0)
    follow->read = etcd_read_soon (core);
  if (!etcd_read_done (core, follow->read))
    return;
  follow->read = 0;
  follow->next_ms = core->now_ms + delays_ms (core, 1);
  follow->running = true;
  follow->granted = false;
  switchover_request (core, NULL, WIRE_SWITCH_FOLLOW);
}

/* ------------------------------------------------------------- both nodes */

static void
note_end (struct core *core)
{
  struct follow *follow = own (core);

  if (!follow->running || (is_enabled (core) && role_is_changing (core)))
    return;
  if (follow->granted && !is_enabled (core))
    back_off (core);
  follow->running = false;
  follow->recent_ms = core->now_ms + 2 * core->config.dead_ms;
}

/* Starts the delay again if the holder has changed or the link was lost. */
static void
note_holder (struct core *core)
{
  struct follow *follow = own (core);

  if (follow->client != core->record.holder.client) {
    follow->client = core->record.holder.client;
    follow->backoff_ms = follow->backoff_end_ms = 0;
  }
  else if (follow->since_ms != 0 && is_enabled (core))
    return;
  follow->since_ms = is_enabled (core) ? core->now_ms : 0;
  follow->next_ms = core->now_ms + delays_ms (core, 1);
  follow->chosen = follow->read = 0;
}

/* An operator's switchover may come just before the automatic one.  Commands
 * then wait for it in the same way.
 */
static void
note_primary (struct core *core)
{
  struct follow *follow = own (core);
  bool switched = follow->primary != core->record.primary && is_enabled (core);

  follow->primary = core->record.primary;
  if (!switched || follow->running)
    return;
  follow->running = true;
  follow->granted = false;
  if (core_is_primary (core) && core->switchover.client != 0)
    back_off (core);
}

void
follow_advance (struct core *core)
{
  if (core->config.primary != PRIMARY_HOLDER)
    return;
  cancel_if_slow (core);
  note_end (core);
  note_holder (core);
  note_primary (core);
  request_if_due (core);
}

uint64_t
follow_deadline (const struct core *core)
{
  if (is_granting (core))
    return core->follow.cancel_ms;
  return core->now_ms < core->follow.next_ms && wants_role (core)
    ? core->follow.next_ms
    : UINT64_MAX;
}
