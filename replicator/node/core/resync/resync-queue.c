/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-queue.c: computes a node's place in the resync queue of its host, the
 * speed of its resync, and the size of its working set.  resync-queue.h has the
 * rules.
 */
#include <string.h>

#include "resync-queue.h"

/* The limit must not make a resync count as stalled. */
enum { RATE_MIN = 2 * QUEUE_STALLED_BYTES };

/* The entries of the host, as one node sees them. */
struct host {
  const struct queue_entry *entries;
  uint32_t count, own;
  uint64_t now_ms;
};

static bool
has (const struct queue_entry *entry, uint32_t flag)
{
  return (entry->flags & flag) != 0;
}

static void
set (struct queue_entry *entry, uint32_t flag, bool value)
{
  entry->flags = value ? entry->flags | flag : entry->flags & ~flag;
}

/* Another node may have read the clock later, so MS may be in the future. */
static bool
is_within (const struct host *host, uint64_t ms, uint64_t span_ms)
{
  return ms != 0 &&
    (ms > host->now_ms ? ms - host->now_ms : host->now_ms - ms) < span_ms;
}

static bool
is_other_node (const struct host *host, uint32_t i)
{
  return i != host->own && host->entries[i].version == QUEUE_VERSION;
}

static bool
is_other_resync (const struct host *host, uint32_t i)
{
  const struct queue_entry *entry = &host->entries[i];

  return is_other_node (host, i) && has (entry, QUEUE_SENDS | QUEUE_VERIFIES) &&
    is_within (host, entry->updated_ms, QUEUE_EXPIRES_MS);
}

/* Is entry I another node's resync that takes a place in the queue? */
static bool
is_queued (const struct host *host, uint32_t i)
{
  return is_other_resync (host, i) && !has (&host->entries[i], QUEUE_STALLED);
}

static bool
is_running (const struct host *host, uint32_t i)
{
  return is_queued (host, i) && !has (&host->entries[i], QUEUE_WAITS);
}

/* --------------------------------------------------------------- order */

static unsigned
group_of (const struct queue_entry *entry)
{
  enum { SHORT = 0, RECONCILE = 2, LONG = 4, VERIFY = 6 };
  unsigned idle = has (entry, QUEUE_IN_USE) ? 0 : 1;

  if (has (entry, QUEUE_VERIFIES))
    return VERIFY;
  if (entry->left_bytes <= QUEUE_SHORT_BYTES)
    return SHORT + idle;
  return (has (entry, QUEUE_RECONCILES) ? RECONCILE : LONG) + idle;
}

static bool
is_ahead (const struct host *host, uint32_t i, const struct queue_entry *own)
{
  const struct queue_entry *other = &host->entries[i];

  if (group_of (other) != group_of (own))
    return group_of (other) < group_of (own);
  if (other->left_bytes != own->left_bytes)
    return other->left_bytes < own->left_bytes;
  return i < host->own;
}

static uint32_t
position_of (const struct host *host, const struct queue_entry *own)
{
  uint32_t position = 1, creeping = 0;

  for (uint32_t i = 0; i < host->count; i++) {
    if (!is_other_resync (host, i) || !is_ahead (host, i, own))
      continue;
    if (has (&host->entries[i], QUEUE_CREEPS))
      position += ++creeping > QUEUE_RUNNING;
    else
      position += is_queued (host, i);
  }
  return position;
}

/* A verify beside a resync would distort the measured capacity of the link. */
static bool
awaits_resync (const struct host *host, const struct queue_entry *own)
{
  for (uint32_t i = 0; i < host->count && has (own, QUEUE_VERIFIES); i++)
    if (is_queued (host, i) && has (&host->entries[i], QUEUE_SENDS))
      return true;
  return false;
}

/* -------------------------------------------------------- measurements */

static uint64_t
rate_between (struct queue_sample from, struct queue_sample to)
{
  return to.ms > from.ms
    ? (to.work_bytes - from.work_bytes) * 1000 / (to.ms - from.ms)
    : 0;
}

/* Measures the resync since the last update, under the budget of that time. */
static void
measure (struct resync_queue *queue, struct queue_sample now)
{
  struct queue_entry *entry = &queue->entry;

  if (queue->position == 0 || queue->budget.waits) {
    queue->sample_count = queue->unlimited_count = 0;
    queue->since = now;
    set (entry, QUEUE_STALLED | QUEUE_CREEPS, false);
  }
  else
    queue->unlimited_count = queue->budget.rate == 0
      ? queue->unlimited_count + 1
      : 0;
  memmove (&queue->samples[1], &queue->samples[0],
           (QUEUE_SAMPLES - 1) * sizeof now);
  queue->samples[0] = now;
  if (queue->sample_count < QUEUE_SAMPLES)
    queue->sample_count++;
  entry->rate = rate_between (queue->samples[queue->sample_count - 1], now);
  set (entry, QUEUE_MEASURED, queue->sample_count == QUEUE_SAMPLES);
  set (entry, QUEUE_UNLIMITED, queue->unlimited_count >= QUEUE_SAMPLES - 1);
  if (now.ms - queue->since.ms >= 1000) {
    uint64_t rate = rate_between (queue->since, now);

    set (entry, QUEUE_STALLED, rate < QUEUE_STALLED_BYTES);
    set (entry, QUEUE_CREEPS, rate < QUEUE_STALLED_BYTES && rate > 0);
    queue->since = now;
  }
}

/* Returns the speed of all running resyncs, if none of them is limited.
 * Otherwise returns the last such speed that this or another node knows.
 */
static uint64_t
capacity_of (const struct host *host, const struct queue_entry *own)
{
  bool runs = !has (own, QUEUE_WAITS | QUEUE_STALLED);
  bool unlimited = !runs || has (own, QUEUE_UNLIMITED);
  uint64_t sum = runs ? own->rate : 0, known = own->capacity;

  for (uint32_t i = 0; i < host->count; i++) {
    const struct queue_entry *other = &host->entries[i];

    if (!is_running (host, i))
      continue;
    sum += other->rate;
    unlimited &= has (other, QUEUE_UNLIMITED);
    if (known == 0 || (!runs && other->capacity != 0))
      known = other->capacity;
  }
  return unlimited && sum > 0 ? sum : known;
}

/* --------------------------------------------------------------- speed */

static bool
has_active_clients (const struct host *host)
{
  for (uint32_t i = 0; i < host->count; i++)
    if (is_other_node (host, i) &&
        is_within (host, host->entries[i].request_ms, QUEUE_ACTIVE_MS))
      return true;
  return false;
}

/* Returns an equal share of the allowed speed, plus what the other resyncs
 * leave unused of their shares.
 */
static uint64_t
share_of (const struct host *host, uint64_t capacity)
{
  uint64_t running = 1, share, rate;

  for (uint32_t i = 0; i < host->count; i++)
    running += is_running (host, i);
  rate = share = capacity / 100 * QUEUE_PERCENT / running;
  for (uint32_t i = 0; i < host->count; i++) {
    const struct queue_entry *other = &host->entries[i];

    if (is_running (host, i) && has (other, QUEUE_MEASURED) &&
        other->rate < share)
      rate += share - other->rate;
  }
  return rate > RATE_MIN ? rate : RATE_MIN;
}

/* Computes the place and the speed of this node's resync. */
static void
schedule (struct resync_queue *queue, const struct queue_input *input,
          const struct host *host)
{
  struct queue_entry *entry = &queue->entry;
  struct core_budget *budget = &queue->budget;
  uint64_t capacity;
  bool is_rising;

  measure (queue, (struct queue_sample){ input->now_ms, input->work_bytes });
  set (entry, QUEUE_SENDS, input->work != WORK_VERIFY);
  set (entry, QUEUE_RECONCILES, input->work == WORK_RECONCILE);
  set (entry, QUEUE_VERIFIES, input->work == WORK_VERIFY);
  set (entry, QUEUE_IN_USE, input->in_use);
  entry->left_bytes = input->left_bytes;
  queue->position = position_of (host, entry);
  *budget = (struct core_budget){
    .waits = queue->position > QUEUE_RUNNING || awaits_resync (host, entry),
    .yields = has_active_clients (host),
  };
  set (entry, QUEUE_WAITS, budget->waits);
  capacity = capacity_of (host, entry);
  is_rising = has (entry, QUEUE_UNLIMITED) &&
    capacity * 100 > entry->capacity * (100 + QUEUE_RISE_PERCENT);
  entry->capacity = capacity;
  if (budget->yields && capacity != 0 && !is_rising &&
      input->now_ms % QUEUE_PERIOD_MS >= QUEUE_PROBE_MS)
    budget->rate = share_of (host, capacity);
}

/* ------------------------------------------------------------ the disk */

static bool
disk_answers (const struct host *host, uint64_t disk)
{
  for (uint32_t i = 0; i < host->count; i++) {
    const struct queue_entry *other = &host->entries[i];

    if (is_other_node (host, i) && other->disk == disk &&
        has (other, QUEUE_DISK_ANSWERS) &&
        is_within (host, other->updated_ms, QUEUE_EXPIRES_MS))
      return true;
  }
  return false;
}

static uint64_t
capped_working_set (uint64_t bytes)
{
  return bytes < CORE_WORKING_SET_BYTES ? bytes : CORE_WORKING_SET_BYTES;
}

static uint64_t
working_set_share (const struct host *host, uint64_t disk)
{
  const uint64_t total = (uint64_t) QUEUE_WORKING_SETS_MIB << 20;
  uint64_t nodes = 1, used = 0;

  for (uint32_t i = 0; i < host->count; i++) {
    const struct queue_entry *other = &host->entries[i];

    if (is_other_node (host, i) && other->disk == disk &&
        other->working_set_bytes != 0 &&
        is_within (host, other->updated_ms,
                   UINT64_C (3) * QUEUE_IDLE_POLL_MS)) {
      nodes++;
      used += capped_working_set (other->working_set_bytes);
    }
  }
  return used + total / nodes < total ? total - used : total / nodes;
}

uint64_t
resync_queue_update (struct resync_queue *queue,
                     const struct queue_input *input,
                     const struct queue_entry *entries, uint32_t count,
                     uint32_t own)
{
  const struct host host = { entries, count, own, input->now_ms };
  struct queue_entry *entry = &queue->entry;

  if (input->work == WORK_NONE)
    *queue = (struct resync_queue){ .entry.request_ms = entry->request_ms };
  else
    schedule (queue, input, &host);
  entry->version = QUEUE_VERSION;
  entry->updated_ms = input->now_ms;
  if (input->had_request)
    entry->request_ms = input->now_ms;
  entry->disk = input->disk;
  set (entry, QUEUE_DISK_ANSWERS,
       is_within (&host, input->answered_ms, QUEUE_EXPIRES_MS));
  queue->disk_answers = disk_answers (&host, input->disk);
  entry->working_set_bytes = capped_working_set (input->marked_bytes);
  queue->budget.working_set_bytes = working_set_share (&host, input->disk);
  return queue->position != 0 && queue->position <= 2 * QUEUE_RUNNING
    ? QUEUE_POLL_MS
    : QUEUE_SLOW_POLL_MS;
}
