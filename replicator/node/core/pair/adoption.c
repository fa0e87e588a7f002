/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * adoption.c: sends new generations to the peer, and adopts those of the peer.
 *
 * A node sends a generation only after it is durable on that node.
 */
#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/resync/resync-source.h"
#include "core/state/etcd-key.h"
#include "core/state/generation-change.h"
#include "core/state/heartbeat.h"
#include "core/state/holder.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "active-regions.h"
#include "adoption.h"
#include "data-receive.h"
#include "etcd.h"

/* Sends the present generation to the peer. */
void
adoption_send (struct core *core, enum gen_kind kind)
{
  holder_replicate (core);
  link_fill_hello (core);
  link_send (core, WIRE_ADOPT)->frame.arg = kind;
  write_counter_adopt_sent (core);
  peering_await_adoption (core);
  heartbeat_await_answer (core);
}

static bool
may_adopt (const struct core *core, uint64_t kind)
{
  switch (kind) {
  case GEN_CREATE:
    return core->peering.relation == REL_CREATE &&
      (core->record.data == DATA_BLANK ||
       core->peer.hello.record.data == DATA_BLANK);
  case GEN_JOIN:
    return core->peering.relation == REL_TARGET &&
      core->record.data == DATA_SYNCING;
  case GEN_SWITCH:
    return core->peering.relation == REL_SYNC &&
      core->peering.switching == SWITCH_GRANTED;
  default: return false;
  }
}

void
adoption_on_adopt (struct core *core, const struct core_event *event)
{
  uint64_t kind = event->frame->arg;

  /* If the disk has failed, ignore the frame, because adopting the generation
   * would mark this copy as up to date.  No reply is needed: disk.c reports the
   * failure to the peer.
   */
  if (core->disk.failed)
    return;
  if (core->phase != LINK_DECIDED || core->change.kind != GEN_NONE ||
      !may_adopt (core, kind) ||
      event->hello->record.node != core->peer.hello.record.node ||
      event->hello->record.history_count == 0 || !event->hello->record.both) {
    link_error (core, REASON_BAD_GENERATION);
    return;
  }
  record_adopt (core, &event->hello->record);
  generation_change_await (core, (enum gen_kind) kind, true);
  generation_change_bind_link (core);
  data_receive_follow (core, gen_current (&core->record));
}

void
adoption_on_adopted (struct core *core)
{
  if (core->phase != LINK_DECIDED || core->peering.peer_joined ||
      !core->record.both ||
      (core->peering.relation != REL_SYNC &&
       core->peering.relation != REL_CREATE)) {
    link_error (core, REASON_BAD_ADOPTION);
    return;
  }
  peering_joined (core);
  write_counter_adopted (core);
}

/* Called when a new generation is durable on this node.  If both copies are up
 * to date in that generation, sends the generation to the peer, or confirms its
 * adoption.
 */
static void
announce_generation (struct core *core, enum gen_kind kind)
{
  bool same_link = core->phase == LINK_DECIDED &&
    core->change.link == core->link;

  if (kind == GEN_SOLO || kind == GEN_TAKEOVER || kind == GEN_FORCE ||
      !same_link)
    return;
  if (core->change.adopts) {
    peering_joined (core);
    peering_switch (core, SWITCH_NONE, 0);
    if (kind == GEN_SWITCH)
      active_regions_switched (core);
    data_receive_ended (core);
    etcd_key_forget (core);
    if (core_uses_etcd (core))
      etcd_read_soon (core);
    write_counter_joined (core);
    link_send (core, WIRE_ADOPTED);
    return;
  }
  if (kind == GEN_CREATE && !core->record.both) {
    /* Only this node has the data of the new volume.  Drop the link to force a
     * new handshake, which makes the peer the target of a resync.
     */
    link_drop_now (core, REASON_CREATED_FROM_DATA);
    return;
  }
  if (kind == GEN_JOIN)
    resync_source_joined (core);
  peering_switch (core, SWITCH_NONE, 0);
  adoption_send (core, kind);
}

/* If a new generation has become durable, completes the change and returns
 * true.
 */
bool
adoption_advance (struct core *core)
{
  enum gen_kind kind = generation_change_finish (core);

  if (kind == GEN_NONE)
    return false;
  if (kind == GEN_SOLO || kind == GEN_TAKEOVER || kind == GEN_FORCE)
    client_requests_solo (core);
  announce_generation (core, kind);
  return true;
}
