/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-speed.c: decides how fast a resync sends its chunks.  Only this file
 * changes core->speed.  resync-writes.c decides when clients wait.
 *
 * The window is the number of chunks that may be in flight.
 *
 *   - In the first stage of a resync, clients' writes do not wait for the link.
 *     They compete with the resync only for this node's disk.  So the window
 *     follows the latency of these writes (resync-window-disk.h).
 *   - Otherwise, or if resync-rate= is set, the window follows the delay of the
 *     send queue (resync-window-link.h).
 *
 * resync-rate= also limits the bytes per second.
 *
 * The host's resync queue (resync-queue.h) can make a resync, a reconcile or a
 * verify wait, or limit its work per second.  In a resync, the work of a chunk
 * is its payload, but at least WORK_MIN_BYTES, because an equal or empty chunk
 * also uses the disks.  Between two members, the disks are the limit, so the
 * whole chunk counts.  While clients of other volumes are active, both windows
 * apply.
 *
 * Both windows trade some speed of the resync for a much lower latency of
 * clients.  To see what a rule gains, switch it off and run the model in
 * tests/unit/pair-model.h.
 */
#include "core/internal.h"
#include "core/state/chunk.h"
#include "core/state/role.h"
#include "core/structures/resync-window-disk.h"
#include "core/structures/resync-window-link.h"
#include "resync-queue.h"
#include "resync-speed.h"

enum {
  RATE_MS = 1000, /* longest interval that one token refill covers */
  RATE_TICK_MS = 10,
  WORK_MIN_BYTES = BITMAPS_CHUNK / 8,
  BUDGET_EXPIRES_MS = 2000,
  /* The budget's bucket is small, so that chunks are not sent in bursts. */
  BUDGET_BURST_MS = 4,
  FLOW_VALID_MS = 5000,
};

static struct speed *
own (struct core *core)
{
  return (struct speed *) &core->speed;
}

void
resync_speed_new (struct core *core)
{
  resync_window_disk_new (&own (core)->disk, core->now_ms);
}

void
resync_speed_begin (struct core *core)
{
  struct speed *speed = own (core);

  resync_window_link_start (&speed->link, core->now_ms);
  resync_window_disk_start (&speed->disk);
  speed->tokens = 0;
  speed->refilled_ms = core->now_ms;
  speed->budget.expires_ms = 0;
  speed->budget.tokens = 0;
  speed->budget.window = 0;
}

/* Returns a window that is wide enough for RATE, and for measuring a higher
 * one.  If the peer's fdatasync is slow, the link's window is too narrow,
 * because it takes the wait for an fdatasync for a queue.
 */
static uint32_t
window_for (struct core *core, uint64_t rate)
{
  enum { FACTOR = 4 };
  uint64_t ack_ms = baseline_update (&own (core)->link.baseline_ms,
                                     core->now_ms, BASELINE_NONE);
  uint64_t chunks = ack_ms != BASELINE_NONE
    ? FACTOR * ack_ms * (rate / 1000) / BITMAPS_CHUNK + 1
    : 0;

  return chunks < CORE_CHUNKS_MAX ? (uint32_t) chunks : CORE_CHUNKS_MAX;
}

/* While the queue measures the capacity, the window follows the speed that the
 * resync has just reached.  Otherwise the queue would measure the window.
 */
static void
widen_window (struct core *core)
{
  struct budget *budget = &own (core)->budget;
  uint64_t work_bytes = budget->work_bytes - budget->granted_work_bytes;
  uint64_t passed_ms = core->now_ms - budget->granted_ms;
  uint32_t window;

  if (passed_ms == 0 || core->now_ms >= budget->expires_ms)
    return;
  window = window_for (core,
                       work_bytes * 1000 / passed_ms * QUEUE_PERCENT / 100);
  if (window > budget->window)
    budget->window = window;
}

void
resync_speed_on_budget (struct core *core, const struct core_budget *granted)
{
  struct speed *speed = own (core);

  if (!role_is_source (core) && !core->verify.view.active)
    return;
  if (granted->rate != 0)
    speed->budget.window = window_for (core, granted->rate);
  else
    widen_window (core);
  speed->budget.granted = *granted;
  speed->budget.granted_ms = core->now_ms;
  speed->budget.granted_work_bytes = speed->budget.work_bytes;
  speed->budget.expires_ms = core->now_ms + BUDGET_EXPIRES_MS;
  if (granted->yields)
    resync_window_link_client (&speed->link, core->now_ms);
}

/* ----------------------------------------------------------- decisions */

/* Returns the budget in force.  An expired budget sets no limit. */
static struct core_budget
budget_of (const struct core *core)
{
  return core->now_ms < core->speed.budget.expires_ms
    ? core->speed.budget.granted
    : (struct core_budget){ .waits = false };
}

static bool
is_budget_spent (const struct core *core)
{
  return budget_of (core).rate != 0 && core->speed.budget.tokens < 0;
}

uint32_t
resync_speed_window (const struct core *core, bool first_stage)
{
  uint32_t link = core->speed.link.chunks, disk;

  if (budget_of (core).yields && link < core->speed.budget.window)
    link = core->speed.budget.window;
  if (!first_stage || core->config.resync_rate != 0)
    return link;
  disk = resync_window_disk_chunks (&core->speed.disk, core->now_ms);
  return budget_of (core).yields && link < disk ? link : disk;
}

static void
refill_budget (struct core *core, uint64_t passed_ms)
{
  struct budget *budget = &own (core)->budget;
  int64_t per_ms = (int64_t) (budget_of (core).rate / 1000);

  budget->tokens += per_ms * (int64_t) passed_ms;
  if (per_ms == 0 || budget->tokens > per_ms * BUDGET_BURST_MS)
    budget->tokens = per_ms * BUDGET_BURST_MS;
}

void
resync_speed_refill (struct core *core)
{
  struct speed *speed = own (core);
  uint64_t rate = core->config.resync_rate;
  uint64_t passed = core->now_ms - speed->refilled_ms;

  speed->refilled_ms = core->now_ms;
  if (passed > RATE_MS)
    passed = RATE_MS;
  refill_budget (core, passed);
  speed->tokens += (int64_t) (rate * passed / 1000);
  /* The token bucket holds at most 100 ms worth of data. */
  if (speed->tokens > (int64_t) (rate / 10 + 1))
    speed->tokens = (int64_t) (rate / 10 + 1);
}

static bool
is_rate_spent (const struct core *core)
{
  return core->config.resync_rate != 0 && core->speed.tokens <= 0;
}

bool
resync_speed_is_held_by_host (const struct core *core)
{
  return budget_of (core).waits || is_budget_spent (core);
}

bool
resync_speed_is_capped (const struct core *core)
{
  return is_rate_spent (core) || resync_speed_is_held_by_host (core);
}

uint64_t
resync_speed_host_deadline (const struct core *core)
{
  if (budget_of (core).waits)
    return core->speed.budget.expires_ms;
  if (is_budget_spent (core))
    return core->now_ms + 1 +
      (uint64_t) -core->speed.budget.tokens * 1000 / budget_of (core).rate;
  return UINT64_MAX;
}

uint64_t
resync_speed_deadline (const struct core *core)
{
  if (core->resync.phase != SYNC_COPY)
    return UINT64_MAX;
  if (resync_speed_is_held_by_host (core))
    return resync_speed_host_deadline (core);
  if (is_rate_spent (core))
    return core->now_ms + RATE_TICK_MS;
  return core->speed.disk.paused_until_ms > core->now_ms
    ? core->speed.disk.paused_until_ms
    : UINT64_MAX;
}

/* -------------------------------------------------------- measurements */

void
resync_speed_sent (struct core *core, uint64_t bytes)
{
  own (core)->tokens -= (int64_t) bytes;
}

/* Charges a whole chunk, because its work is known only after it is read. */
void
resync_speed_chunk_begun (struct core *core)
{
  own (core)->budget.tokens -= BITMAPS_CHUNK;
}

static void
chunk_done (struct core *core, uint64_t work_bytes)
{
  own (core)->budget.work_bytes += work_bytes;
  resync_window_disk_chunk_done (&own (core)->disk, core->now_ms,
                                 core->heartbeat.base_rtt_ms);
}

void
resync_speed_chunk_sent (struct core *core, uint32_t slot, uint64_t data_bytes)
{
  struct budget *budget = &own (core)->budget;
  uint64_t work = data_bytes > WORK_MIN_BYTES ? data_bytes : WORK_MIN_BYTES;

  if (core->peering.relation == REL_SYNC)
    work = BITMAPS_CHUNK;
  budget->tokens += BITMAPS_CHUNK - (int64_t) work;
  budget->chunk_work_bytes[slot] = work;
  if (core->chunks[slot].state == CHUNK_FREE)
    chunk_done (core, work);
}

void
resync_speed_chunk_acked (struct core *core, const struct chunk *chunk)
{
  /* While the budget is the limit, the window is not tested and must not grow.
   * It would fill the link's queue when the limit is lifted.
   */
  if (!is_budget_spent (core))
    resync_window_link_acked (&own (core)->link, core->now_ms,
                              core->now_ms - chunk->since_ms,
                              chunk->client_bytes);
  chunk_done (core, core->speed.budget.chunk_work_bytes[chunk - core->chunks]);
}

void
resync_speed_chunk_verified (struct core *core)
{
  own (core)->budget.work_bytes += BITMAPS_CHUNK;
}

uint64_t
core_resync_work (const struct core *core)
{
  return core->speed.budget.work_bytes;
}

void
resync_speed_client_sent (struct core *core)
{
  resync_window_link_client (&own (core)->link, core->now_ms);
}

void
resync_speed_client_wrote (struct core *core, uint64_t took_us)
{
  resync_window_disk_wrote (&own (core)->disk, core->now_ms, took_us,
                            chunk_any_busy (core));
}

void
resync_speed_flow_begin (struct core *core)
{
  struct speed *speed = own (core);

  if (core->now_ms - speed->flow_since_ms >= FLOW_VALID_MS)
    speed->flow_busy_ms = speed->flow_bytes = 0;
  speed->flow_since_ms = core->now_ms;
}

void
resync_speed_flow_acked (struct core *core, uint64_t bytes)
{
  enum { SAMPLE_MS = 200 };
  struct speed *speed = own (core);

  speed->flow_bytes += bytes;
  speed->flow_busy_ms += core->now_ms - speed->flow_since_ms;
  speed->flow_since_ms = core->now_ms;
  if (speed->flow_busy_ms < SAMPLE_MS)
    return;
  speed->flow_rate = speed->flow_bytes / speed->flow_busy_ms + 1;
  speed->flow_measured_ms = core->now_ms;
  speed->flow_busy_ms = speed->flow_bytes = 0;
}

bool
resync_speed_flow_is_known (const struct core *core)
{
  return core->speed.flow_rate != 0 &&
    core->now_ms - core->speed.flow_measured_ms < FLOW_VALID_MS;
}
