/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-ack.c: handles the peer's acknowledgements of data frames.  They
 * complete clients' writes and the chunks of a resync, and clear dirty bits.
 */
#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/resync/resync-speed.h"
#include "core/resync/resync-writes.h"
#include "core/state/chunk.h"
#include "core/state/heartbeat.h"
#include "core/state/link.h"
#include "core/state/resync-progress.h"
#include "core/state/role.h"
#include "data-ack.h"
#include "data-send.h"

/* Handles WIRE_RECEIVED: the peer has written all frames up to SEQ, but has not
 * flushed them.  That is enough to complete a client's write, because its
 * region bit stays set until a flush.  Resync chunks must still wait for
 * WIRE_ACK.
 */
void
data_ack_on_received (struct core *core, uint64_t seq)
{
  struct sent sent;

  if (!role_is_source (core) || !core_uses_flush (core) ||
      seq > core->stream.tx_seq) {
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_RECEIVED);
    return;
  }
  heartbeat_progress (core);
  while (data_send_next_received (core, seq, &sent))
    if (sent.chunk == NO_SLOT) {
      resync_speed_flow_acked (core, sent.cost);
      client_requests_acked (core, sent.request, sent.seq);
    }
  data_send_remove_received (core);
}

void
data_ack_on_durable (struct core *core, uint64_t seq)
{
  struct sent sent;
  bool seen;

  if (!role_is_source (core) || seq > core->stream.tx_seq ||
      seq < core->stream.acked_seq) {
    link_bye (core, WIRE_BYE_PROTOCOL, REASON_BAD_ACK);
    return;
  }
  while (data_send_next_acked (core, seq, &sent, &seen)) {
    if (sent.chunk != NO_SLOT || !seen)
      resync_speed_flow_acked (core, sent.cost);
    resync_writes_clear_acked (core, &sent);
    if (sent.chunk != NO_SLOT) {
      if (chunk_acked (core, sent.chunk))
        resync_speed_chunk_acked (core, &core->chunks[sent.chunk]);
    }
    else if (!seen) {
      resync_progress_client_acked (core, sent.cost);
      client_requests_acked (core, sent.request, sent.seq);
    }
  }
  heartbeat_progress (core);
}
