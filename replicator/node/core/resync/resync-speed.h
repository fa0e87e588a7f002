/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-speed.h: all limits for the speed of a resync.  resync-speed.c
 * explains them.
 */
#ifndef DUET_CORE_RESYNC_SPEED_H
#define DUET_CORE_RESYNC_SPEED_H

#include "core.h"
#include "core/structures/resync-window-disk.h"
#include "core/structures/resync-window-link.h"

struct chunk;

/* The budget of the host's resync queue, and its token bucket in bytes of work.
 */
struct budget {
  struct core_budget granted;
  uint64_t expires_ms;
  int64_t tokens;
  uint32_t window; /* chunks in flight for the granted or measured rate */
  uint64_t chunk_work_bytes[CORE_CHUNKS_MAX];
  uint64_t work_bytes; /* of all finished chunks */
  /* The time and "work_bytes" at the last EV_BUDGET. */
  uint64_t granted_ms, granted_work_bytes;
};

struct speed {
  struct link_window link;
  struct disk_window disk;
  /* The throughput of the link is measured while its queue is not empty.  A
   * sample can span idle times, because a short queue is often empty.
   */
  uint64_t flow_since_ms; /* flow_busy_ms counts up to this time */
  uint64_t flow_busy_ms, flow_bytes;
  uint64_t flow_rate;        /* bytes per ms; 0: unknown */
  uint64_t flow_measured_ms; /* when flow_rate was set */
  /* The token bucket of resync-rate=, in bytes. */
  int64_t tokens;
  uint64_t refilled_ms;
  struct budget budget;
};

/* Called once, when the node starts. */
void resync_speed_new (struct core *core);
/* Resets the windows and the rate limit for a new resync. */
void resync_speed_begin (struct core *core);
/* Handles EV_BUDGET. */
void resync_speed_on_budget (struct core *core,
                             const struct core_budget *granted);

/* Returns how many chunks may be in flight, which can be 0.  FIRST_STAGE is
 * true while clients' writes may be deferred.
 */
uint32_t resync_speed_window (const struct core *core, bool first_stage);
void resync_speed_refill (struct core *core);
/* Has the resync sent as much as resync-rate= or the host's budget allows? */
bool resync_speed_is_capped (const struct core *core);
uint64_t resync_speed_deadline (const struct core *core);
/* The same two for the host's budget alone, which also applies to a verify. */
bool resync_speed_is_held_by_host (const struct core *core);
uint64_t resync_speed_host_deadline (const struct core *core);

/* Charges BYTES of resync data against resync-rate=. */
void resync_speed_sent (struct core *core, uint64_t bytes);
/* Called when work on a chunk begins. */
void resync_speed_chunk_begun (struct core *core);
/* Called when the frames of a chunk are queued, with DATA_BYTES of payload.
 * If the chunk is equal on both nodes, it is already free.
 */
void resync_speed_chunk_sent (struct core *core, uint32_t slot,
                              uint64_t data_bytes);
/* Called when the last frame of CHUNK is acknowledged. */
void resync_speed_chunk_acked (struct core *core, const struct chunk *chunk);
/* Called when a verify has compared a chunk. */
void resync_speed_chunk_verified (struct core *core);
/* Called when a client's write is sent. */
void resync_speed_client_sent (struct core *core);
/* Called when a client's write has become durable on this node after TOOK_US.
 */
void resync_speed_client_wrote (struct core *core, uint64_t took_us);

/* Called when a frame is sent while no other frame is in flight. */
void resync_speed_flow_begin (struct core *core);
/* Called once for each frame with BYTES of data, when it leaves the queue. */
void resync_speed_flow_acked (struct core *core, uint64_t bytes);
/* Is flow_rate recent?  Other volumes may have filled the link since. */
bool resync_speed_flow_is_known (const struct core *core);

#endif /* DUET_CORE_RESYNC_SPEED_H */
