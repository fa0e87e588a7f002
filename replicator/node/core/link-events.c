/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link-events.c: tells the protocols that the link has come up or is lost.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/commands/link-pause.h"
#include "core/commands/resize.h"
#include "core/commands/snapshot.h"
#include "core/pair/data-receive.h"
#include "core/pair/data-send.h"
#include "core/pair/peer-bits.h"
#include "core/resync/resync-source.h"
#include "core/state/alone.h"
#include "core/state/disk.h"
#include "core/state/drain.h"
#include "core/state/heartbeat.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/reconnect.h"
#include "core/state/write-counter.h"
#include "internal.h"
#include "link-events.h"

/* If the link has just been lost or dropped, resets all state that depends on
 * it.  Operations on the data file that were started for the link may still run
 * until EV_LINK_DOWN (invariant I8 in docs/dev/architecture.md).
 */
void
link_events_react (struct core *core)
{
  if (!core->link_lost)
    return;
  link_loss_handled (core);
  data_send_link_lost (core);
  data_receive_link_lost (core);
  peer_bits_link_lost (core);
  disk_link_lost (core);
  drain_link_lost (core);
  link_pause_link_lost (core);
  write_counter_link_lost (core);
  lease_reset (core);
  resync_source_reset (core);
  flush_link_lost (core);
  resize_link_lost (core);
  snapshot_link_lost (core);
  holder_link_lost (core);
  if (core->record.both) {
    client_requests_end_conns (core, false, ESHUTDOWN);
    alone_link_lost (core);
  }
  client_requests_link_lost (core);
}

/* Returns the delay before the next connection attempt.  The delay is long if
 * the peer refused the link, did not answer or failed.  An early attempt would
 * end in the same way, and each attempt makes clients wait.  The delay is short
 * if the link was LOST during the handshake, because the peer was running a
 * moment ago and may be serving.
 */
static uint64_t
delay_ms (const struct core *core, bool lost)
{
  if (core->pause.there)
    return CORE_PAUSED_MS;
  if (!core->peer.identified && lost)
    return CORE_ATTEMPT_MS;
  return !core->peer.identified || core->peer.refused != REASON_NONE ||
      core->alone.consent
    ? CORE_RETRY_MS
    : 0;
}

void
link_events_on_down (struct core *core, const struct core_event *event)
{
  bool lost = core->phase != LINK_DROPPING;

  if (core->phase == LINK_NONE || event->link != core->link)
    return;
  link_down (core);
  link_events_react (core);
  /* If the peer closed the connection, it holds no lease: either it gave up the
   * lease before closing, or its process has died.
   */
  if (event->peer_closed)
    lease_resigned (core);
  reconnect_in (core, delay_ms (core, lost));
  if (!core->peer.identified && !lost)
    reconnect_failed (core);
  alone_link_down (core);
}

void
link_events_on_connect_failed (struct core *core,
                               const struct core_event *event)
{
  if (!core->reconnect.running)
    return;
  if (event->replaced)
    peering_replaced (core);
  if (event->absent)
    alone_peer_absent (core);
  link_pause_set_peer (core, false);
  reconnect_later (core);
}

void
link_events_on_up (struct core *core, const struct core_event *event)
{
  link_up (core, event->link);
  reconnect_succeeded (core);
  peering_connected (core);
  alone_link_up (core);
  heartbeat_start (core);
  lease_reset (core);
  data_send_link_up (core);
  data_receive_link_up (core);
  flush_link_up (core);
  if (core->disk.failed || core->stopping)
    link_bye (core, core->disk.failed ? WIRE_BYE_STORE : WIRE_BYE_STOP,
              REASON_NOT_TAKING_PART);
  else if (resize_is_long (core))
    link_bye (core, WIRE_BYE_DEADLINE, REASON_GROWING_HERE);
  else if (disk_hangs (core))
    link_bye (core, WIRE_BYE_DEADLINE, REASON_DISK_LATE_HERE);
}
