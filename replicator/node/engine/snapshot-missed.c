/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-missed.c: resends snapshot commands that the peer refused, or missed
 * while it was away.  There are two such commands.  "Delete" removes a
 * snapshot.  "Release" frees a snapshot's data, but keeps its list of changed
 * ranges.
 *
 * The store remembers these commands.  The peer's list of snapshots shows which
 * commands the peer has carried out, and those are confirmed.  The core sends
 * the others again, one at a time.  The peer's list is used only if it arrived
 * on the present link, and only while no snapshot command is in progress: the
 * peer may have created a snapshot that it has not listed yet.
 *
 * A command that the peer has missed stays valid if this copy is discarded,
 * because it was acknowledged, and a snapshot is the same on both nodes.
 *
 * A confirmed command is sent again if the peer lists the snapshot again: the
 * peer was then restored from a backup.  But if this copy is discarded for the
 * restored one, the operator wants the old state.  The confirmed commands are
 * then forgotten.
 */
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

/* Reads the store's list again after it has changed. */
static void
reload (struct engine *engine)
{
  struct snapshot_missed list[SNAPSHOTS_MISSED];

  pthread_mutex_lock (&engine->snapshots.polling);
  uint32_t count = snapshots_missed (engine->snapshots.store, list);

  pthread_mutex_lock (&engine->lock);
  engine_note_missed_locked (engine, list, count);
  pthread_mutex_unlock (&engine->lock);
  pthread_mutex_unlock (&engine->snapshots.polling);
}

void
engine_note_discard_locked (struct engine *engine)
{
  struct engine_snapshots *all = &engine->snapshots;
  bool has_confirmed = false;

  for (uint32_t i = 0; i < all->missed_count; i++)
    has_confirmed |= all->missed[i].is_confirmed;
  all->forgets_confirmed = has_confirmed &&
    (all->forgets_confirmed || core_must_forget_missed (engine->core));
}

/* If the store fails, its entries stay, and the next poll tries again. */
void
engine_send_missed (struct engine *engine, bool send)
{
  struct engine_snapshots *all = &engine->snapshots;
  uint64_t done[SNAPSHOTS_MISSED];
  uint32_t count = 0;

  pthread_mutex_lock (&engine->lock);
  engine_note_discard_locked (engine);
  bool forgets = all->forgets_confirmed;
  bool known = all->peer_list_known && core_may_send_missed (engine->core);

  for (uint32_t i = 0; i < all->missed_count && known && !forgets; i++) {
    struct engine_missed *missed = &all->missed[i];

    if (is_due_locked (all, missed->id)) {
      if (send)
        offer_locked (engine, i, missed_operation_locked (all, missed->id));
      continue;
    }
    missed->sent_ms = 0;
    if (!missed->is_confirmed)
      done[count++] = missed->id;
  }
  engine_unlock_and_send (engine);
  if (forgets
        ? snapshots_forget_confirmed (all->store) == 0
        : count > 0 && snapshots_confirm_missed (all->store, done, count) == 0)
    reload (engine);
}

void
engine_note_missed_locked (struct engine *engine,
                           const struct snapshot_missed *list, uint32_t count)
{
  struct engine_snapshots *all = &engine->snapshots;

  /* An entry keeps its position.  If not, it is only sent again earlier. */
  for (uint32_t i = 0; i < count; i++) {
    if (i >= all->missed_count || all->missed[i].id != list[i].id)
      all->missed[i] = (struct engine_missed){ .id = list[i].id };
    all->missed[i].is_confirmed = list[i].is_confirmed;
  }
  all->missed_count = count;
}
