/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reboot.c: with clients=one and arbiter=client, keeps a copy that may be old
 * from serving after a boot.
 *
 * While a machine is off, "duetctl take --fence" may let its peer go on alone.
 * Nothing on the machine shows that, even if its node was solo.  So the node
 * serves again only
 *
 *   - when a handshake has shown that the peer has not gone on;
 *   - or after take --fence or promote --force on this host;
 *   - or if the holder's proxy vouches for the copy.  Its machine has stayed
 *     up, so it was not fenced, and it would know a newer generation;
 *   - or if the peer had durably recorded that its own copy is outdated.
 *
 * record.current_boot has the result, so a restart of the process neither
 * begins nor ends the wait.  Each new generation of this node also ends it.
 */
#include "core/internal.h"
#include "reboot.h"
#include "record.h"

static bool
applies (const struct core *core)
{
  return core->config.clients == CLIENTS_ONE && !core_uses_etcd (core) &&
    !core->config.alone;
}

bool
reboot_awaits_peer (const struct core *core)
{
  uint64_t boot = core->record.current_boot;

  return boot != core->config.cache_id && boot != 0 && boot != GEN_ANY_BOOT &&
    core->record.peer != 0 && core->record.data == DATA_CURRENT;
}

/* Must this client be refused, because it cannot end the wait? */
bool
reboot_refuses (const struct core *core, const struct core_open *open)
{
  bool vouches = open->vouches && open->shown.epoch != 0 &&
    open->client == core->record.holder.client;

  return reboot_awaits_peer (core) && !open->fence && !vouches &&
    core->config.takeover != TAKEOVER_ANY;
}

/* If the node has had other settings, only cache_id can show a boot. */
void
reboot_start (struct core *core)
{
  const struct gen_record *record = &core->record;

  if (!applies (core))
    record_current_boot (core, 0);
  else if (record->current_boot == 0)
    record_current_boot (
      core, record->cache_id != 0 ? record->cache_id : core->config.cache_id);
}

void
reboot_confirm (struct core *core)
{
  if (reboot_awaits_peer (core))
    record_current_boot (core, core->config.cache_id);
}

/* Called when the peer has durably recorded that its copy must not serve. */
void
reboot_on_peer_outdated (struct core *core)
{
  if (applies (core) && !core->record.both)
    record_current_boot (core, GEN_ANY_BOOT);
}

void
reboot_on_handshake (struct core *core, enum gen_verdict verdict)
{
  const struct gen_record *me = &core->record, *peer = &core->peer.hello.record;
  bool is_stranger = verdict == GEN_REFUSE_VOLUME ||
    verdict == GEN_REFUSE_NODE || verdict == GEN_REFUSE_SELF;
  bool is_current = verdict <= GEN_SOURCE || gen_fork (peer, me) == 0 ||
    (me->overrules && !peer->overrules);
  bool is_peer_outdated = peer->outdated || peer->data == DATA_SYNCING ||
    (peer->data == DATA_FAILED && peer->both);

  if (!applies (core) || is_stranger)
    return;
  if (is_current && is_peer_outdated && !me->both)
    record_current_boot (core, GEN_ANY_BOOT);
  else if (is_current || me->current_boot == GEN_ANY_BOOT)
    record_current_boot (core, core->config.cache_id);
}

void
reboot_advance (struct core *core)
{
  if (!applies (core) || core->phase != LINK_DECIDED)
    return;
  /* A target has recorded its state before it sends its region map. */
  if (core->peering.relation == REL_SOURCE && core->resync.phase != SYNC_OFF &&
      core->resync.phase != SYNC_MARKS)
    reboot_on_peer_outdated (core);
  else if (core->peering.relation == REL_SYNC)
    record_current_boot (core, core->config.cache_id);
}
