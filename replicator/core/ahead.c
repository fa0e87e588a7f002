/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ahead.c: when clients' writes wait for the target of a resync.
 *
 * A primary that serves alone acknowledges a write when it is durable here.  If
 * it sent each write to the target at once, clients would still be limited by
 * the link, because its queue would fill up.  So in the first pass, while much
 * is left, and whenever the queue is long, a write only sets dirty bits.  Its
 * blocks are sent later, once, however often they were written.
 *
 * Frames that were sent before such a write are older than its dirty bits, so
 * their acknowledgement clears none of them.  For the same reason, a comparison
 * that began before the write says nothing about its blocks.
 *
 * Clients that write faster than the link would keep the resync from ending.
 * When the resync has sent 1.5 times the bytes that it began with, writes wait
 * for the queue, as they do when both nodes are in sync.  The queue is kept
 * short, because the target can join only when it is empty.
 */
#include "ahead.h"
#include "flush.h"
#include "internal.h"
#include "lease.h"
#include "source.h"

enum {
  AHEAD_MS = 50, /* the queue's delay, besides the way's */
  MUCH_PART = 8, /* much: more than that part of what the resync began with */
};

/* A longer queue is too long, for a target. */
static uint64_t
late_ms (const struct core *core)
{
  return AHEAD_MS + 2 * core->heartbeat.base_rtt_ms;
}

/* Does the peer have no part in what clients are answered? */
static bool
is_alone (const struct core *core)
{
  return core->peering.relation == REL_SOURCE &&
    core->resync.phase == SYNC_COPY && !core->record.both &&
    !core_by_flush (core);
}

/* How many bytes of clients may be on their way.  A lease ends unless pings,
 * which stand in the same queue, are answered in time: on a slow line it must
 * be short.
 */
uint64_t
ahead_queue_max (const struct core *core)
{
  enum { LEAST = 256 * 1024, PART = 4 };
  uint64_t most_ms = UINT64_MAX, most;

  if (core_by_etcd (core))
    most_ms = core->config.lease_ms / PART;
  if (is_alone (core) && late_ms (core) < most_ms)
    most_ms = late_ms (core);
  if (most_ms == UINT64_MAX || core->speed.flow_rate == 0)
    return CORE_SENT_BYTES_MAX;
  most = core->speed.flow_rate * most_ms;
  if (most > CORE_SENT_BYTES_MAX)
    return CORE_SENT_BYTES_MAX;
  return most > LEAST ? most : LEAST;
}

uint64_t
ahead_queue_ms (const struct core *core)
{
  return core->unacked.count > 0 && sync_waits_for_peer (core)
    ? core->now_ms - core->unacked.frames[core->unacked.head].sent_ms
    : 0;
}

/* Do clients go their own way, whatever is in the queue? */
bool
ahead_may (const struct core *core)
{
  return is_alone (core) &&
    core->resync.done_bytes / 3 <= core->resync.total_bytes / 2;
}

/* Shall this write be marked instead of sent? */
bool
ahead_runs (const struct core *core)
{
  if (!ahead_may (core))
    return false;
  if (core->resync.done_bytes < core->resync.total_bytes &&
      marks_dirty_bytes (core->marks) > core->resync.total_bytes / MUCH_PART)
    return true;
  return core->unacked.count > 0 &&
    core->now_ms - core->unacked.frames[core->unacked.head].sent_ms >
    late_ms (core);
}

void
ahead_mark (struct core *core, uint64_t offset, uint64_t length)
{
  marks_dirty (core->marks, offset, length);
  core->stream.ahead_seq = core->stream.tx_seq;
  chunks_wrote (core, offset, length);
}

/* May the chunk at OFFSET be compared?  Not while a frame is on its way there
 * that is older than what was marked: the target may hash before it writes
 * that, and what was equal is not then.
 */
bool
ahead_is_acked (const struct core *core, uint64_t offset)
{
  uint32_t i;

  if (core->stream.acked_seq >= core->stream.ahead_seq)
    return true;
  for (i = 0; i < core->unacked.count; i++) {
    const struct sent *s = &core->unacked
                              .frames[(core->unacked.head + i) % CORE_SENT_MAX];

    if (s->seq > core->stream.ahead_seq)
      return true;
    if (s->offset < offset + MARKS_CHUNK && offset < s->offset + s->length)
      return false;
  }
  return true;
}

/* The target has what SENT says; clean what is no older here. */
void
ahead_clean (struct core *core, const struct sent *sent)
{
  uint64_t end = sent->offset + sent->length, later, at, next;

  if (sent->chunk == NO_SLOT && sent->seq <= core->stream.ahead_seq)
    return;
  later = sent->chunk == NO_SLOT ? 0 : core->chunks[sent->chunk].later;
  if (later == 0) {
    marks_clean (core->marks, sent->offset, sent->length);
    return;
  }
  for (at = sent->offset; at < end; at = next) {
    next = end - at < MARKS_BLOCK ? end : at + MARKS_BLOCK;
    if ((later >> at % MARKS_CHUNK / MARKS_BLOCK & 1) == 0)
      marks_clean (core->marks, at, next - at);
  }
}
