/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lease.c: with arbiter=etcd, determines how long a primary with a backup may
 * serve without an answer from its backup, and how long a backup waits before
 * it takes over.
 *
 * The primary counts lease_ms from the moment at which it sent a ping that was
 * answered.  The backup counts grace_ms, which is longer, from the moment at
 * which it answered.  So the primary has stopped before the backup serves,
 * whatever happens to the frames in between (invariants I2 and I3 in
 * docs/dev/architecture.md).
 *
 * The backup need not wait if the primary has resigned: by a BYE, a hello on a
 * new link, a granted switchover, or by closing the connection.  A node resigns
 * before it closes a link.  This rule assumes that a TCP reset always comes
 * from the peer's machine, never from a firewall or another device in between.
 *
 * Time is CLOCK_BOOTTIME.  A virtual machine that was paused must have its
 * clock set forward when it continues.
 */
#include "core/internal.h"
#include "heartbeat.h"
#include "lease.h"

static struct lease *
own (struct core *core)
{
  return (struct lease *) &core->lease;
}

/* ----------------------------------------------------- the primary's side */

/* A new link begins: answers to earlier pings do not extend the lease. */
void
lease_reset (struct core *core)
{
  own (core)->ends_ms = 0;
  own (core)->closing = false;
  own (core)->first_ping = core->heartbeat.ping_token + 1;
}

void
lease_pinged (struct core *core)
{
  own (core)->pinged_ms[core->heartbeat.ping_token % CORE_PINGS] = core->now_ms;
}

/* Extends this node's lease when the peer answers the ping numbered TOKEN. */
void
lease_answered (struct core *core, uint64_t token)
{
  uint64_t ends_ms;

  if (!core_uses_etcd (core) || core->lease.closing ||
      token < core->lease.first_ping ||
      core->heartbeat.ping_token - token >= CORE_PINGS)
    return;
  ends_ms = core_add_time (core->lease.pinged_ms[token % CORE_PINGS],
                           core->config.lease_ms);
  if (ends_ms > core->lease.ends_ms)
    own (core)->ends_ms = ends_ms;
}

/* The link is about to be closed.  The peer takes a closed link as proof that
 * this node has given up its lease, so the lease must end first.
 */
void
lease_on_link_closing (struct core *core, const struct core_event *event)
{
  if (core->phase == LINK_NONE || event->link != core->link)
    return;
  own (core)->ends_ms = 0;
  own (core)->closing = true;
}

/* ------------------------------------------------------ the backup's side */

/* Called when this node answers a ping. The answer extends the peer's lease. */
void
lease_grant (struct core *core)
{
  own (core)->granted_ms = core->now_ms;
  own (core)->peer_resigned = false;
}

/* Records that the peer has given up its lease before it expired. */
void
lease_resigned (struct core *core)
{
  own (core)->peer_resigned = true;
}

/* Returns when the peer's lease has certainly expired.  If this copy is
 * outdated, the full grace time applies even if the peer gave up its lease.
 */
uint64_t
lease_free_ms (const struct core *core)
{
  return core->lease.peer_resigned && !core->record.outdated
    ? 0
    : core_add_time (core->lease.granted_ms, core->config.grace_ms);
}

/* ------------------------------------------------------------------- both */

/* Has this node taken over, but not served yet? */
static bool
took_over (const struct core *core)
{
  return core->record.history_count > 0 && !core->record.both &&
    core->record.history[0].kind == GEN_TAKEOVER && !core->record.answered;
}

/* Is this node resyncing the peer, or have the copies diverged?  If so, the
 * peer's lease ended at the handshake.  This node still answers the peer's
 * pings, but these give the peer no right to serve.
 */
static bool
peer_has_no_lease (const struct core *core)
{
  return core->phase == LINK_DECIDED &&
    (core->peering.relation == REL_SOURCE ||
     core->peering.relation == REL_DIVERGED);
}

/* Do the leases allow this node to serve?  A primary with a backup needs a
 * valid lease of its own.  After a takeover, the former primary's lease must
 * have ended.  A solo node needs no lease of its own, because no other node can
 * create the next generation.
 */
bool
lease_holds (const struct core *core)
{
  if (!core_uses_etcd (core))
    return true;
  if (core->record.both)
    return core->now_ms < core->lease.ends_ms;
  return !took_over (core) || peer_has_no_lease (core) ||
    core->now_ms >= lease_free_ms (core);
}

/* Like lease_holds, but also true if the lease has lapsed only because the link
 * slept.  The next request renews such a lease.
 */
bool
lease_is_available (const struct core *core)
{
  return lease_holds (core) ||
    (core->record.both && heartbeat_is_resting (core));
}

uint64_t
lease_left_ms (const struct core *core)
{
  return core->now_ms < core->lease.ends_ms ? core->lease.ends_ms - core->now_ms
                                            : 0;
}

uint64_t
lease_wait_ms (const struct core *core)
{
  uint64_t free_ms = lease_free_ms (core);

  return core_uses_etcd (core) && core->now_ms < free_ms
    ? free_ms - core->now_ms
    : 0;
}

/* Returns when lease_holds changes. */
uint64_t
lease_change_ms (const struct core *core)
{
  if (core->record.both && lease_left_ms (core) > 0)
    return core->lease.ends_ms;
  return core_uses_etcd (core) && took_over (core) &&
      !peer_has_no_lease (core) && lease_free_ms (core) > core->now_ms
    ? lease_free_ms (core)
    : UINT64_MAX;
}

/* Reads that bypass the core rely on this deadline.  There are none while the
 * link sleeps.
 */
uint64_t
lease_deadline (const struct core *core)
{
  return core_is_asleep (core) ? UINT64_MAX : lease_change_ms (core);
}

void
lease_check (const struct core *core)
{
  uint64_t newest_ms = 0;
  unsigned i;

  assert (core_uses_etcd (core) || core->lease.ends_ms == 0);
  if (core->phase != LINK_DECIDED)
    assert (core->lease.ends_ms == 0);
  for (i = 0; i < CORE_PINGS; i++)
    if (core->lease.pinged_ms[i] > newest_ms)
      newest_ms = core->lease.pinged_ms[i];
  assert (newest_ms <= core->now_ms);
  if (core->lease.ends_ms != 0)
    assert (core->lease.ends_ms <=
            core_add_time (newest_ms, core->config.lease_ms));
  assert (core->lease.granted_ms <= core->now_ms);
}
