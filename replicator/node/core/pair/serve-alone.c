/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * serve-alone.c: decides when a node goes solo by itself.
 *
 * An up-to-date node that loses its peer goes solo on its own initiative
 *
 *   - if the peer has reported that it cannot serve;
 *   - or if a client without a proxy is still connected to this primary, and an
 *     attempt to reach the peer has failed.
 *
 * In all other cases the node waits until a client selects it by connecting
 * (client-accept.c), or until etcd allows it to serve (etcd.c).
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/internal.h"
#include "core/state/alone.h"
#include "core/state/reboot.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/role.h"
#include "core/state/write-counter.h"
#include "new-generation.h"
#include "serve-alone.h"

static bool
may_go_solo (const struct core *core)
{
  return !core_uses_etcd (core) && core->phase == LINK_NONE &&
    role_is_drained (core) && core->record.data == DATA_CURRENT &&
    core->record.both && !core->record.outdated && !core->disk.failed &&
    !core->stopping && flush_is_synced (core) && !record_needs_peer (core);
}

/* Makes this node serve alone if the peer reported that it cannot serve.  Also
 * does so if the peer is unreachable and a client without a proxy is still
 * connected.
 */
void
serve_alone_advance (struct core *core)
{
  if (!may_go_solo (core))
    return;
  if (core->alone.consent) {
    new_generation_begin (
      core, core_is_primary (core) ? GEN_SOLO : GEN_TAKEOVER, 0, 0);
    record_confirm (core);
    reboot_on_peer_outdated (core);
  }
  else if (core->alone.for_plain &&
           reconnect_has_failed (core, core->alone.attempt))
    new_generation_begin (core, GEN_SOLO, 0, 0);
}

/* A failed copy counts too: it would recover once the peer's is promoted. */
static bool
has_lost_fork (const struct core *core)
{
  const struct gen_record *record = &core->record;

  return !record->both && !record->outdated && record->data != DATA_SYNCING &&
    gen_loses_fork (record, &core->peer.hello.record);
}

/* Called when the link is dropped right after the handshake, without a resync.
 * If this node is solo and its copy is older than the peer's, marks the copy as
 * outdated, so that it is not served.  With arbiter=etcd the mark is not
 * needed: the node finds the newer generation in etcd, and then refuses to
 * serve.
 */
void
serve_alone_outdate_if_older (struct core *core, enum gen_verdict verdict)
{
  const struct gen_record *peer = &core->peer.hello.record;
  struct gen_id mine = gen_current (&core->record);
  bool is_older = verdict == GEN_TARGET ||
    (verdict == GEN_REFUSE_STALE && gen_knows (peer, mine) &&
     !gen_id_equal (gen_current (peer), mine));
  bool has_lost = verdict == GEN_REFUSE_STALE && has_lost_fork (core);

  if (core_uses_etcd (core) ||
      !(has_lost || (is_older && alone_is_solo (core))))
    return;
  record_outdate (core);
  /* A solo generation that the peer does not know is no sign of a restore. */
  if (gen_knows (peer, mine))
    write_counter_set_behind (core);
  client_requests_end_conns (core, true, ESHUTDOWN);
}
