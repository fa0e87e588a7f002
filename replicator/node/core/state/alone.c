/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * alone.c: owns this node's reasons to serve without its peer, and its search
 * for the peer after a restart (core->alone).  serve-alone.c acts on them.
 *
 * After a restart, a solo node searches for its peer before it serves.  The
 * node's metadata says that its copy is the newest.  But if its machine was
 * restored to an earlier state, the peer may have newer writes, and nothing on
 * this node shows that.  So the node serves only when
 *
 *   - it has reached the peer, and the handshake has shown which copy is newer;
 *   - or the peer's machine reports that no node listens there, or, with
 *     arbiter=etcd, the key has this node's generation;
 *   - or the peer has been silent for dead_ms.
 *
 * The node waits even if a connecting client reports that it was last served in
 * this node's generation.  The peer may have been resynced after that
 * generation without the client's knowledge.
 *
 * If the peer's copy is newer, this node does not serve, even if the peer
 * cannot resync it now.  If both copies are kept because this one was restored,
 * the search lasts until one is discarded, or the peer is gone again.
 */
#include "core/internal.h"
#include "alone.h"
#include "etcd-key.h"
#include "holder.h"
#include "reconnect.h"
#include "write-counter.h"

static struct alone *
own (struct core *core)
{
  return (struct alone *) &core->alone;
}

/* --------------------------------------------- a node that was solo before */

/* Is this the only up-to-date copy? */
bool
alone_is_solo (const struct core *core)
{
  const struct gen_record *record = &core->record;

  return record->data == DATA_CURRENT && !record->both && !record->outdated;
}

/* If this node was solo when it stopped, starts the period in which it looks
 * for its peer before serving. With arbiter=etcd, the period is extended by the
 * time for two requests to etcd.
 */
void
alone_start (struct core *core)
{
  if (alone_is_solo (core) && !core->config.alone && core->record.peer != 0)
    own (core)->search_until_ms = core->now_ms + core->config.dead_ms +
      (core_uses_etcd (core) ? 2 * CORE_ARBITER_MS : 0);
}

bool
alone_searching (const struct core *core)
{
  return core->alone.search_until_ms != 0;
}

/* Called when the peer's machine reports that no node listens there.  With
 * arbiter=client, a restarted solo node then stops waiting for its peer and may
 * serve.  With arbiter=etcd, it keeps waiting for etcd to confirm its
 * generation.
 */
void
alone_peer_absent (struct core *core)
{
  if (!core_uses_etcd (core))
    own (core)->search_until_ms = 0;
}

/* Has the handshake shown that this copy has lost writes which the peer has? */
static bool
is_restored (const struct core *core)
{
  struct freshness_copy me = write_counter_describe (core, true);
  struct freshness_copy peer = write_counter_describe (core, false);

  return core->peering.relation == REL_DIVERGED &&
    core->peering.freshness == FRESHNESS_KEEP_BOTH &&
    !core->record.doubt.changed && freshness_is_doubtful (&me, &peer);
}

void
alone_advance (struct core *core)
{
  if (!alone_searching (core))
    return;
  if (core->phase == LINK_DECIDED)
    own (core)->is_restored = !core_uses_etcd (core) && is_restored (core);
  if (core->alone.is_restored && core->phase == LINK_DECIDED)
    own (core)->search_until_ms = core->now_ms + core->config.dead_ms;
  else if ((core->peer.identified && !core->alone.is_restored) ||
           core->peer.failed || etcd_key_confirms (core) ||
           core->now_ms >= core->alone.search_until_ms)
    own (core)->search_until_ms = 0;
}

uint64_t
alone_deadline (const struct core *core)
{
  return alone_searching (core) ? core->alone.search_until_ms : UINT64_MAX;
}

/* ------------------------------- an up-to-date node that loses its peer */

/* Records that the peer has declared itself unable to serve, which allows this
 * node to serve alone.
 */
void
alone_peer_resigned (struct core *core)
{
  own (core)->consent = true;
}

/* Clears the reasons to go solo. Called when the peer is back, or when this
 * node has created a generation of its own.
 */
void
alone_reset (struct core *core)
{
  own (core)->consent = own (core)->for_plain = false;
}

/* Called when a new link is up.  If this node was about to go solo to keep
 * serving clients without a proxy, that is no longer necessary.  However, if
 * the peer reported that it cannot serve, that report (core->alone.consent)
 * stays valid.
 */
void
alone_link_up (struct core *core)
{
  own (core)->for_plain = false;
}

/* Decides whether this primary should go solo for clients without a proxy.
 * Such a client cannot report which generation last served it.  But an open
 * connection is proof enough that this node served the client in the present
 * generation, because a change of role would have closed the connection.  So
 * this node may go solo if such a client is still connected.
 */
void
alone_link_lost (struct core *core)
{
  assert (core->record.both);
  own (core)->for_plain = !core_uses_etcd (core) && core_is_primary (core) &&
    !core->change.proxied && core->record.data == DATA_CURRENT &&
    !core->disk.failed && holder_plain_may_promote (core);
}

/* Called when all operations of the lost link have ended. Before this node goes
 * solo for clients without a proxy, it tries once more to reach the peer.  If
 * the handshake has failed, the lost link was that attempt.
 */
void
alone_link_down (struct core *core)
{
  if (core->alone.for_plain && !core->alone.consent)
    own (core)->attempt = reconnect_ask_unless_failed (core);
}
