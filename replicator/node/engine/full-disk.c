/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * full-disk.c: waits until a full disk has room again.  The core decides
 * what the node does meanwhile.
 *
 * Each return of a failed copy costs a comparison of all data.  So if the disk
 * is full again soon, the node waits longer before the next return.
 */
#include <poll.h>

#include "internal.h"

enum {
  METADATA_RETRY_MS = 250,
  FIRST_DELAY_MS = 1000,
  LONGEST_DELAY_MS = 60000,
  STABLE_MS =
    300000, /* after this time without a failure, the delay is reset */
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
is_due (struct engine_full *full, uint64_t now_ms)
{
  if (full->due_ms == 0) {
    full->delay_ms = full->delay_ms == 0 ||
        now_ms > full->resumed_ms + STABLE_MS
      ? FIRST_DELAY_MS
      : 2 * full->delay_ms;
    if (full->delay_ms > LONGEST_DELAY_MS)
      full->delay_ms = LONGEST_DELAY_MS;
    full->due_ms = now_ms + full->delay_ms;
  }
  return now_ms >= full->due_ms;
}

void
engine_poll_room (struct engine *engine)
{
  struct core_event room = { .type = EV_STORE_ROOM };
  uint64_t now_ms = engine_now_ms ();
  bool awaits;

  pthread_mutex_lock (&engine->lock);
  awaits = core_awaits_room (engine->core) && engine->sync_jobs == 0;
  pthread_mutex_unlock (&engine->lock);
  if (!awaits || !is_due (&engine->full, now_ms) ||
      !store_resume (engine->store))
    return;
  pthread_mutex_lock (&engine->lock);
  if (core_awaits_room (engine->core)) {
    engine->full.due_ms = 0;
    engine->full.resumed_ms = now_ms;
    engine_log (engine, "the disk has room again: " ENGINE_CHANGED);
    engine_step_locked (engine, &room);
  }
  engine_unlock_and_send (engine);
}
