/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk-return.c: waits until a full disk has room, a slow one has finished its
 * work, or missing files are saved.  The core decides what the node does
 * meanwhile.
 *
 * Each return of a failed copy costs a resync, and a disk that hangs again also
 * stalls the clients.  So if the copy fails again soon, the node waits longer
 * before the next return.
 */
#include <poll.h>

#include "internal.h"

enum {
  METADATA_RETRY_MS = 250,
  FIRST_DELAY_MS = 1000,
  LONGEST_FULL_MS = 60000,
  LONGEST_SLOW_MS = 16 * 60000,
  /* After this many longest delays without a failure, the delay is reset. */
  STABLE_DELAYS = 5,
};

bool
engine_wait_for_metadata_room (struct engine *engine, int error)
{
  struct core_event full = { .type = EV_METADATA_FULL, .error = error };
  bool stopping;

  if (!store_metadata_lacks_room (engine->store, error))
    return false;
  if (snapshots_make_room (engine->snapshots.store))
    return true;
  pthread_mutex_lock (&engine->lock);
  stopping = engine->stopping;
  engine_step_locked (engine, &full);
  engine_unlock_and_send (engine);
  if (!stopping)
    poll (NULL, 0, METADATA_RETRY_MS);
  return !stopping;
}

/* Has the delay after the failure passed? */
static bool
is_due (struct engine_return *back, uint64_t longest_ms, uint64_t now_ms)
{
  if (back->due_ms == 0) {
    back->delay_ms = back->delay_ms == 0 ||
        now_ms > back->resumed_ms + STABLE_DELAYS * longest_ms
      ? FIRST_DELAY_MS
      : 2 * back->delay_ms;
    if (back->delay_ms > longest_ms)
      back->delay_ms = longest_ms;
    back->due_ms = now_ms + back->delay_ms;
  }
  return now_ms >= back->due_ms;
}

void
engine_poll_return (struct engine *engine)
{
  static const char *const messages[] = {
    [SETBACK_FULL] = "the disk has space again: " ENGINE_CHANGED,
    [SETBACK_SLOW] = "the disk answers again: this copy is resynced",
    [SETBACK_MISSING] = "the files are back: this copy is resynced",
  };
  struct core_event event = { .type = EV_STORE_BACK };
  uint64_t now_ms = engine_now_ms ();

  pthread_mutex_lock (&engine->lock);
  enum core_setback setback = engine->sync_jobs == 0
    ? core_awaits_store (engine->core)
    : SETBACK_NONE;

  pthread_mutex_unlock (&engine->lock);
  if (setback == SETBACK_NONE || engine->missing.is_copy ||
      !is_due (&engine->back,
               setback == SETBACK_SLOW ? LONGEST_SLOW_MS : LONGEST_FULL_MS,
               now_ms))
    return;
  if (setback == SETBACK_FULL && !store_resume (engine->store))
    return;
  pthread_mutex_lock (&engine->lock);
  if (core_awaits_store (engine->core) == setback) {
    engine->back.due_ms = 0;
    engine->back.resumed_ms = now_ms;
    engine_log (engine, "%s", messages[setback]);
    engine_step_locked (engine, &event);
  }
  engine_unlock_and_send (engine);
}
