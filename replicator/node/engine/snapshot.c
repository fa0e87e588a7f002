/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.c: carries out the core's snapshot actions in the store.  This file
 * also keeps the snapshots' names, and a list of each node's snapshots.  The
 * peer's list comes from its SNAPSHOTS frames.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "format/little-endian.h"
#include "internal.h"
#include "base/fileio.h"

/* --------------------------------------------------------------- labels */

/* The format is in docs/dev/protocol.md. */
static void
encode (const struct snapshot_info *info, uint8_t *to)
{
  memset (to, 0, WIRE_SNAPSHOT_LABEL);
  put_u64 (to, info->label.id);
  put_u64 (to + 8, info->label.made_ms);
  put_u64 (to + 16, info->size);
  put_u32 (to + 24, info->state);
  put_u32 (to + 28, (uint32_t) (info->is_void ? ESTALE : info->error));
  memcpy (to + 32, info->label.name, SNAPSHOT_NAME);
}

static bool
decode (const uint8_t *from, struct snapshot_info *info)
{
  *info = (struct snapshot_info){
    .label = { .id = get_u64 (from), .made_ms = get_u64 (from + 8) },
    .size = get_u64 (from + 16),
    .state = (enum snapshot_state) get_u32 (from + 24),
    .error = (int) get_u32 (from + 28),
  };
  info->is_void = info->state != SNAPSHOT_LOST && info->error == ESTALE;
  if (info->is_void)
    info->error = 0;
  memcpy (info->label.name, from + 32, SNAPSHOT_NAME);
  return info->label.id != 0 && info->state < SNAPSHOT_DELETED &&
    memchr (info->label.name, '\0', SNAPSHOT_NAME) != NULL &&
    snapshot_is_name (info->label.name);
}

void
engine_note_label_locked (struct engine *engine,
                          const struct snapshot_label *label)
{
  struct engine_snapshots *all = &engine->snapshots;

  all->labels[all->labels_noted++ % ENGINE_LABELS] = *label;
}

static struct snapshot_label
find_label_locked (const struct engine *engine, uint64_t id)
{
  for (unsigned i = 0; i < ENGINE_LABELS; i++)
    if (engine->snapshots.labels[i].id == id)
      return engine->snapshots.labels[i];
  return (struct snapshot_label){ .id = id };
}

size_t
engine_snapshot_payload (const struct engine *engine,
                         const struct core_action *action)
{
  return action->frame.type == WIRE_SNAPSHOT
    ? WIRE_SNAPSHOT_LABEL
    : engine->snapshots.local.count * (size_t) WIRE_SNAPSHOT_LABEL;
}

void
engine_fill_snapshot_locked (const struct engine *engine,
                             const struct core_action *action, uint8_t *payload)
{
  const struct engine_snapshot_list *local = &engine->snapshots.local;
  struct snapshot_info info = { 0 };

  if (action->frame.type == WIRE_SNAPSHOT) {
    info.label = find_label_locked (engine, action->frame.arg);
    encode (&info, payload);
    return;
  }
  for (uint32_t i = 0; i < local->count; i++)
    encode (&local->list[i], payload + i * (size_t) WIRE_SNAPSHOT_LABEL);
}

static void
run_send_missed (void *engine, void *job)
{
  (void) job;
  engine_send_missed (engine, true);
}

void
engine_receive_snapshots_locked (struct engine *engine,
                                 const struct wire_frame *frame,
                                 const uint8_t *payload)
{
  struct engine_snapshot_list *peer = &engine->snapshots.peer;
  struct snapshot_info info;

  if (frame->type == WIRE_SNAPSHOT) {
    engine->snapshots.peer_creates = frame->offset == WIRE_SNAPSHOT_MAKE
      ? frame->arg
      : 0;
    if (decode (payload, &info))
      engine_note_label_locked (engine, &info.label);
    return;
  }
  /* A short resync could end before the job sees that the copy is outdated. */
  engine_note_discard_locked (engine);
  if (engine->snapshots.missed_count > 0)
    jobs_add (engine->jobs, run_send_missed, job_new (0));
  if (frame->type == WIRE_SNAPSHOT_DONE)
    return;
  engine->snapshots.peer_list_known = true;
  peer->count = 0;
  for (uint32_t i = 0; i < frame->payload_length / WIRE_SNAPSHOT_LABEL; i++)
    if (decode (payload + i * (size_t) WIRE_SNAPSHOT_LABEL, &info))
      peer->list[peer->count++] = info;
  if (engine_listed_snapshot (peer, engine->snapshots.peer_creates) != NULL)
    engine->snapshots.peer_creates = 0;
  engine_schedule_void_check_locked (engine);
  engine_fetch_locked (engine);
}

/* ------------------------------------------------------------- the list */

static void
run_reclaim (void *opaque, void *job)
{
  struct engine_snapshots *all = &((struct engine *) opaque)->snapshots;
  unsigned requests;

  (void) job;
  do {
    requests = atomic_load (&all->reclaims);
    while (!atomic_load (&all->ending) && snapshots_reclaim (all->store))
      continue;
  } while (atomic_fetch_sub (&all->reclaims, requests) > requests);
}

/* Only one job frees space, so that the other threads can transfer snapshots.
 */
static void
queue_reclaim (struct engine *engine)
{
  if (atomic_fetch_add (&engine->snapshots.reclaims, 1) == 0)
    jobs_add (engine->snapshot_jobs, run_reclaim, job_new (0));
}

static void
log_lost (struct engine *engine, const struct engine_snapshot_list *now)
{
  const struct snapshot_info *newest = NULL;
  uint32_t lost = 0, lost_before = 0, i;

  for (i = 0; i < now->count; i++)
    if (now->list[i].state == SNAPSHOT_LOST) {
      lost++;
      newest = &now->list[i];
    }
  for (i = 0; i < engine->snapshots.local.count; i++)
    lost_before += engine->snapshots.local.list[i].state == SNAPSHOT_LOST;
  if (newest != NULL && lost > lost_before)
    engine_log (
      engine,
      "the snapshot \"%s\" and all that are older are lost: %s; the volume is "
      "not affected",
      newest->label.name, fileio_error (newest->error, engine->config.file));
}

/* Reads this node's snapshots into LIST, and returns their total disk usage. */
static uint64_t
read_list (const struct engine *engine, struct engine_snapshot_list *list)
{
  uint64_t disk_bytes = 0;

  list->count = snapshots_list (engine->snapshots.store, list->list);
  for (uint32_t i = 0; i < list->count; i++)
    disk_bytes += list->list[i].disk_bytes;
  return disk_bytes;
}

/* Compares what the peer gets of two lists. */
static bool
is_same_list (const struct engine_snapshot_list *a,
              const struct engine_snapshot_list *b)
{
  uint8_t label_a[WIRE_SNAPSHOT_LABEL], label_b[WIRE_SNAPSHOT_LABEL];
  bool is_same = a->count == b->count;

  for (uint32_t i = 0; i < a->count && is_same; i++) {
    encode (&a->list[i], label_a);
    encode (&b->list[i], label_b);
    is_same = memcmp (label_a, label_b, sizeof label_a) == 0;
  }
  return is_same;
}

/* If this node's snapshots have changed, log those that were lost, and report
 * the change to the core.
 */
void
engine_poll_snapshots (struct engine *engine, bool send)
{
  struct core_event changed = { .type = EV_SNAPSHOTS };
  struct engine_snapshot_list *now = calloc (1, sizeof *now);
  struct engine_snapshot_list *local = &engine->snapshots.local;
  struct snapshot_missed missed[SNAPSHOTS_MISSED];
  uint64_t disk_bytes, free_bytes, rollback, limit;
  uint32_t missed_count, damaged_count;
  bool nearly_full;

  if (now == NULL)
    return;
  engine_check_void_lists (engine);
  if (snapshots_give_way (engine->snapshots.store))
    engine_log (engine,
                "the snapshots of a move or a mirror were given up, because "
                "the disk is nearly full");
  pthread_mutex_lock (&engine->snapshots.polling);
  disk_bytes = read_list (engine, now);
  missed_count = snapshots_missed (engine->snapshots.store, missed);
  damaged_count = snapshots_count_damaged (engine->snapshots.store);
  rollback = snapshots_rollback (engine->snapshots.store);
  limit = snapshots_limit (engine->snapshots.store);
  nearly_full = snapshots_nearly_full (engine->snapshots.store, &free_bytes);
  pthread_mutex_lock (&engine->lock);
  engine->snapshots.disk_bytes = disk_bytes;
  engine->snapshots.free_bytes = free_bytes;
  if (nearly_full && !engine->snapshots.nearly_full)
    engine_log (engine, "%s", engine_snapshots_full_text (engine));
  engine->snapshots.nearly_full = nearly_full;
  uint64_t gave_way_s = snapshots_scheduled_gave_way_s (
    engine->snapshots.store);

  if (gave_way_s != engine->snapshots.gave_way_s)
    engine_log (engine,
                "the oldest scheduled snapshots were deleted, because the disk "
                "is nearly full");
  engine->snapshots.gave_way_s = gave_way_s;
  if (damaged_count > engine->snapshots.damaged_count)
    engine_log (engine,
                "old content could not be read, so snapshots of this node are "
                "damaged: duetctl snapshot list shows the ranges");
  engine->snapshots.damaged_count = damaged_count;
  if (damaged_count > 0)
    engine_fetch_locked (engine);
  engine_note_missed_locked (engine, missed, missed_count);
  if (rollback != engine->snapshots.rollback ||
      limit != engine->snapshots.limit || !is_same_list (now, local)) {
    log_lost (engine, now);
    *local = *now;
    engine->snapshots.rollback = changed.seq = rollback;
    engine->snapshots.limit = changed.bytes = limit;
    engine_step_locked (engine, &changed);
  }
  pthread_mutex_unlock (&engine->snapshots.polling);
  engine_unlock_and_send (engine);
  engine_send_missed (engine, send);
  if (snapshots_may_reclaim (engine->snapshots.store))
    queue_reclaim (engine);
  free (now);
}

/* ----------------------------------------------------------- carrying out */

/* Deletes a snapshot.  A deletion requested on this node is recorded even if
 * the snapshot does not exist here, because a disconnected peer may have it.
 */
static int
delete_one (struct engine *engine, const struct core_action *action)
{
  struct snapshots *snapshots = engine->snapshots.store;
  int r = snapshots_delete (snapshots, action->seq);

  if (r == 0 || errno != ENOENT || action->slot == SNAPSHOT_FOR_PEER)
    return r;
  pthread_mutex_lock (&engine->lock);
  const struct snapshot_label *found = engine_snapshot_by_id_locked (
    engine, action->seq);
  struct snapshot_label label = found != NULL
    ? *found
    : find_label_locked (engine, action->seq);

  pthread_mutex_unlock (&engine->lock);
  return snapshots_delete_at_peer (snapshots, &label);
}

/* Releases a snapshot's data.  If the request comes from the peer, it succeeds
 * even if this node has already lost the snapshot.
 */
static int
release_one (struct engine *engine, const struct core_action *action)
{
  int r = snapshots_release (engine->snapshots.store, action->seq);

  return r == -1 && errno == ENODATA && action->slot == SNAPSHOT_FOR_PEER ? 0
                                                                          : r;
}

static int
carry_out (struct engine *engine, const struct core_action *action)
{
  struct snapshots *snapshots = engine->snapshots.store;
  struct snapshot_label label;

  if (action->slot == SNAPSHOT_OVERRULED)
    return engine_keep_overruled (engine, action->seq);
  switch ((enum wire_snapshot) action->version) {
  case WIRE_SNAPSHOT_DELETE: return delete_one (engine, action);
  case WIRE_SNAPSHOT_RELEASE: return release_one (engine, action);
  case WIRE_SNAPSHOT_ROLLBACK:
    return snapshots_set_rollback (snapshots, action->seq, action->length);
  default: break;
  }
  pthread_mutex_lock (&engine->lock);
  label = find_label_locked (engine, action->seq);
  pthread_mutex_unlock (&engine->lock);
  return engine_is_barrier (&label) ? snapshots_barrier (snapshots, label.id)
                                    : snapshots_make (snapshots, &label);
}

void
engine_run_snapshot (struct engine *engine, const struct core_action *action)
{
  struct core_event done = {
    .type = EV_SNAPSHOT,
    .slot = action->slot,
    .link = action->link,
    .seq = action->seq,
  };

  if (carry_out (engine, action) == -1) {
    done.error = errno;
    if (errno != EEXIST && errno != ENOENT && errno != EBUSY &&
        errno != ETXTBSY)
      engine_log (engine, "a snapshot could not be made or deleted: %s",
                  fileio_error (done.error, engine->config.file));
  }
  /* Poll first, so that the peer gets the new list of snapshots before the
   * result of the operation.
   */
  engine_poll_snapshots (engine, false);
  engine_step (engine, &done);
}

static void
run_action (void *engine, void *action)
{
  engine_run_snapshot (engine, action);
}

bool
engine_snapshot_is_ordered (uint64_t what)
{
  return what == WIRE_SNAPSHOT_MAKE || what == WIRE_SNAPSHOT_ROLLBACK;
}

void
engine_snapshot_locked (struct engine *engine, const struct core_action *action)
{
  struct core_action *job;

  job = job_new (sizeof *job);
  *job = *action;
  jobs_add (engine->jobs, run_action, job);
}

void
engine_start_snapshots (struct engine *engine)
{
  const char *why = engine->snapshots.why;

  if (why[0] != '\0')
    engine_log (engine, "%s", why);
  struct snapshot_missed missed[SNAPSHOTS_MISSED];
  uint32_t missed_count = snapshots_missed (engine->snapshots.store, missed);

  engine_note_missed_locked (engine, missed, missed_count);
  read_list (engine, &engine->snapshots.local);
  engine->snapshots.rollback = engine->config.core.rollback;
  engine->snapshots.limit = engine->config.core.limit;
  queue_reclaim (engine);
}
