/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-client-writes.c: keeps the dirty bits correct while the source of a
 * resync is ahead of its target: a client's write is deferred, and only sets
 * dirty bits.  resync-speed.c decides when.
 *
 * Frames that were sent before such a write are older than its dirty bits, so
 * their acknowledgement clears none of them.  For the same reason, a comparison
 * that began before the write says nothing about its blocks.
 */
#include "resync-client-writes.h"
#include "internal.h"

void
ahead_mark (struct core *core, uint64_t offset, uint64_t length)
{
  marks_dirty (core->marks, offset, length);
  core->stream.ahead_seq = core->stream.tx_seq;
  chunks_wrote (core, offset, length);
}

/* May the chunk at OFFSET be compared?  Not while a frame for it is in flight
 * that is older than a deferred write.  The target could hash the chunk first,
 * and then overwrite an equal block with the old data.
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

/* SENT is acknowledged.  Clears its dirty bits, except those of later writes.
 */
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
