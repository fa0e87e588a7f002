/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-missed.c: resends snapshot commands that the peer refused, or missed
 * while it was away.  There are two such commands.  "Delete" removes a
 * snapshot.  "Release" frees a snapshot's data, but keeps its list of changed
 * ranges.
 *
 * The store remembers these commands.  The peer's list of snapshots shows which
 * commands the peer has carried out, and those are forgotten.  The core sends
 * the others again, one at a time.  The peer's list is used only if it arrived
 * on the present link, and only while no snapshot command is in progress: the
 * peer may have created a snapshot that it has not listed yet.
 */
#include <string.h>

#include "base/clock.h"
#include "internal.h"

/* The pause between retries doubles.  An attempt can be lost with its link, or
 * meet a disk that is still full.  But the peer also refuses a deletion while a
 * client reads the snapshot, which may take hours.
 */
enum { RETRY_FIRST_MS = 2000, RETRY_LONGEST_MS = 60000 };

/* Returns the operation that this node has carried out on snapshot ID. */
static enum wire_snapshot
missed_operation_locked (const struct engine_snapshots *all, uint64_t id)
{
  return engine_listed_snapshot (&all->local, id) == NULL
    ? WIRE_SNAPSHOT_DELETE
    : WIRE_SNAPSHOT_RELEASE;
}

/* Does the peer still have to delete snapshot ID, or to free its data? */
static bool
is_due_locked (const struct engine_snapshots *all, uint64_t id)
{
  const struct snapshot_info *peer = engine_listed_snapshot (&all->peer, id);

  return peer != NULL &&
    (missed_operation_locked (all, id) == WIRE_SNAPSHOT_DELETE ||
     peer->state == SNAPSHOT_KEPT);
}

bool
engine_has_unsent_missed_locked (const struct engine *engine)
{
  const struct engine_snapshots *all = &engine->snapshots;

  for (uint32_t i = 0; i < all->missed_count; i++)
    if (all->missed[i].sent_ms == 0 && is_due_locked (all, all->missed[i].id))
      return true;
  return false;
}

static void
offer_locked (struct engine *engine, uint32_t i, enum wire_snapshot what)
{
  struct engine_missed *missed = &engine->snapshots.missed[i];
  struct core_event event = { .type = EV_SNAPSHOT_MISSED,
                              .seq = missed->id,
                              .version = what };
  uint64_t now_ms = clock_ms ();

  if ((missed->sent_ms != 0 && now_ms - missed->sent_ms < missed->pause_ms) ||
      !core_may_send_missed (engine->core))
    return;
  missed->pause_ms = missed->sent_ms == 0 ? RETRY_FIRST_MS
                                          : 2 * missed->pause_ms;
  if (missed->pause_ms > RETRY_LONGEST_MS)
    missed->pause_ms = RETRY_LONGEST_MS;
  missed->sent_ms = now_ms;
  engine_step_locked (engine, &event);
}

void
engine_send_missed (struct engine *engine, bool send)
{
  struct engine_snapshots *all = &engine->snapshots;
  uint64_t done[SNAPSHOTS_MISSED];
  uint32_t count = 0;

  pthread_mutex_lock (&engine->lock);
  bool discarded = core_must_forget_missed (engine->core);
  bool known = all->peer_list_known && core_may_send_missed (engine->core);

  for (uint32_t i = 0; i < all->missed_count; i++)
    if (discarded || (known && !is_due_locked (all, all->missed[i].id)))
      done[count++] = all->missed[i].id;
    else if (known && send)
      offer_locked (engine, i,
                    missed_operation_locked (all, all->missed[i].id));
  engine_unlock_and_send (engine);
  if (count == 0)
    return;
  snapshots_forget_missed (engine->snapshots.store, done, count);
  count = snapshots_missed (engine->snapshots.store, done);
  pthread_mutex_lock (&engine->lock);
  engine_note_missed_locked (engine, done, count);
  pthread_mutex_unlock (&engine->lock);
}

void
engine_note_missed_locked (struct engine *engine, const uint64_t *ids,
                           uint32_t count)
{
  struct engine_snapshots *all = &engine->snapshots;
  struct engine_missed before[SNAPSHOTS_MISSED];
  uint32_t before_count = all->missed_count;

  memcpy (before, all->missed, before_count * sizeof before[0]);
  for (uint32_t i = 0; i < count; i++) {
    all->missed[i] = (struct engine_missed){ .id = ids[i] };
    for (uint32_t j = 0; j < before_count; j++)
      if (before[j].id == ids[i])
        all->missed[i] = before[j];
  }
  all->missed_count = count;
}
