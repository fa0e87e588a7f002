/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-progress.c: the phase and progress of a resync, on its source.  Only
 * this file changes core->resync.  resync-source.c has the rules.
 *
 *   off --> marks --> copy --> drain --> join --> off
 *
 * In the "marks" phase, the source receives the peer's region map.
 * resync-progress.h describes the other phases.  If the peer already has all
 * acknowledged writes, the resync is called a reconcile, and ends after the
 * copy phase.  If the link is lost, the resync ends in any phase.
 */
#include "core/internal.h"
#include "core/structures/bitmaps.h"
#include "resync-progress.h"

static struct resync *
own (struct core *core)
{
  return (struct resync *) &core->resync;
}

static void
enter (struct core *core, enum resync_phase next)
{
  assert (core->phase == LINK_DECIDED);
  assert ((int) next == (int) core->resync.phase + 1);
  own (core)->phase = next;
}

void
resync_progress_begin (struct core *core)
{
  enter (core, SYNC_MARKS);
  *own (core) = (struct resync){
    .phase = SYNC_MARKS,
    .started_ms = core->now_ms,
  };
}

void
resync_progress_page (struct core *core)
{
  assert (core->resync.phase == SYNC_MARKS);
  own (core)->bitmaps_page++;
}

void
resync_progress_copy (struct core *core)
{
  enter (core, SYNC_COPY);
  resync_progress_measure (core);
}

void
resync_progress_measure (struct core *core)
{
  assert (core->resync.phase == SYNC_COPY);
  own (core)->total_bytes = bitmaps_dirty_bytes (core->bitmaps);
}

void
resync_progress_seek (struct core *core, uint64_t chunk)
{
  own (core)->cursor = chunk;
}

void
resync_progress_sent (struct core *core, uint64_t bytes)
{
  own (core)->done_bytes += bytes;
}

void
resync_progress_client_acked (struct core *core, uint64_t bytes)
{
  own (core)->client_bytes += bytes;
}

void
resync_progress_drain (struct core *core)
{
  enter (core, SYNC_DRAIN);
  own (core)->drain_seq = core->stream.tx_seq;
}

void
resync_progress_join (struct core *core)
{
  enter (core, SYNC_JOIN);
}

void
resync_progress_end (struct core *core)
{
  own (core)->phase = SYNC_OFF;
}
