/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-fetch.c: while the nodes are in sync, fetches the snapshots that
 * only the peer has.  Both nodes do this, independently of their roles.
 * snapshot/receive.c stores the snapshots.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "internal.h"

enum {
  FIRST_DELAY_MS = 1000,
  LONGEST_DELAY_MS = 300000,
};

static const char barrier_name[] = "barrier";

struct fetch_job {
  struct engine *engine;
  uint32_t link;
  struct snapshot_peer peer;
  struct snapshot_info list[SNAPSHOTS_MAX];
  unsigned answers;            /* in this attempt */
  struct snapshot_label label; /* the missing snapshot; id 0: none */
};

static int
ask (void *opaque, const uint8_t *request, const uint8_t **answer,
     size_t *length)
{
  struct fetch_job *job = opaque;

  job->answers++;
  return engine_ask_difference (job->engine, job->link, request, answer,
                                length);
}

/* For the core, a barrier is the creation of a snapshot.  Its label has no
 * time, which tells it from a user's snapshot of the same name.
 */
bool
engine_is_barrier (const struct snapshot_label *label)
{
  return label->made_ms == 0 && strcmp (label->name, barrier_name) == 0;
}

/* The core can create the snapshot on one node alone, but only after the link
 * was lost.  The next request then fails.
 */
static int
barrier (void *opaque, uint64_t id)
{
  struct fetch_job *job = opaque;
  struct engine *engine = job->engine;
  const struct core_command command = { .kind = ADMIN_SNAPSHOT,
                                        .snapshot = WIRE_SNAPSHOT_MAKE,
                                        .id = id };
  struct snapshot_label label = { .id = id };
  char error[ENGINE_REASON];

  memcpy (label.name, barrier_name, sizeof barrier_name);
  pthread_mutex_lock (&engine->lock);
  engine_note_label_locked (engine, &label);
  bool is_linked = core_difference_link (engine->core) == job->link;

  pthread_mutex_unlock (&engine->lock);
  if (is_linked && engine_admin (engine, &command, error, sizeof error) == 0)
    return 0;
  errno = EAGAIN;
  return -1;
}

static void
began (void *opaque, const struct snapshot_label *label)
{
  struct fetch_job *job = opaque;
  struct engine_fetch *fetch = &job->engine->snapshots.fetch;

  job->label = *label;
  pthread_mutex_lock (&job->engine->lock);
  memcpy (fetch->name, label->name, SNAPSHOT_NAME);
  pthread_mutex_unlock (&job->engine->lock);
}

/* Prepares the next attempt.  Returns false if none is possible now.  While a
 * snapshot command runs, the lists of the two nodes differ for a moment.
 */
static bool
prepare_locked (struct fetch_job *job)
{
  struct engine *engine = job->engine;
  const struct engine_snapshot_list *peer = &engine->snapshots.peer;

  job->link = core_difference_link (engine->core);
  if (job->link == 0 || !engine->snapshots.peer_list_known ||
      !core_may_send_missed (engine->core))
    return false;
  job->answers = 0;
  job->label.id = 0;
  job->peer = (struct snapshot_peer){
    .list = job->list,
    .newest = peer->count > 0 ? peer->list[peer->count - 1].label.id : 0,
    .barrier_id = engine_random_locked (engine) | 1,
    .opaque = job,
    .ask = ask,
    .barrier = barrier,
    .began = began,
  };
  for (uint32_t i = 0; i < peer->count; i++)
    if (!engine_is_overruled (&peer->list[i].label) &&
        !engine_is_deleted_locked (engine, peer->list[i].label.id))
      job->list[job->peer.count++] = peer->list[i];
  return true;
}

/* Records the result of an attempt, which is 0 or an errno.  An attempt that
 * has cost more than one answer is repeated less and less often.
 */
static void
note_result_locked (const struct fetch_job *job, int error)
{
  struct engine *engine = job->engine;
  struct engine_fetch *fetch = &engine->snapshots.fetch;
  bool is_passing = error == ESTALE || error == ENODATA || error == ENOTCONN ||
    error == EAGAIN;

  fetch->name[0] = '\0';
  engine_forget_difference_locked (engine);
  if (error != 0 && !is_passing && error != fetch->error)
    engine_log (engine, "a snapshot cannot be fetched from the peer now: %s",
                engine_fetch_error (error));
  fetch->error = is_passing ? 0 : error;
  if (error == 0)
    fetch->delay_ms = 0;
  else if (is_passing || job->answers <= 1 || fetch->delay_ms == 0)
    fetch->delay_ms = FIRST_DELAY_MS;
  else if (fetch->delay_ms < LONGEST_DELAY_MS)
    fetch->delay_ms *= 2;
  fetch->due_ms = error == ENOTCONN ? 0 : clock_ms () + fetch->delay_ms;
  if (error == 0 && job->label.id != 0)
    engine_log (engine, "the snapshot \"%s\" was fetched from the peer",
                job->label.name);
}

const char *
engine_fetch_error (int error)
{
  return fileio_is_full (error)
    ? "the disk of this node's snapshots would be nearly full; make space"
    : error == EREMOTEIO ? "the peer cannot read it; check the peer's disk"
                         : strerror (error);
}

static void
run_fetch (void *opaque, void *data)
{
  struct engine *engine = opaque;
  struct engine_fetch *fetch = &engine->snapshots.fetch;
  struct fetch_job *job = data;
  int r = 1;

  job->engine = engine;
  pthread_mutex_lock (&engine->lock);
  while (r == 1 && prepare_locked (job)) {
    pthread_mutex_unlock (&engine->lock);
    r = snapshots_receive (engine->snapshots.store, &job->peer);
    int error = r == -1 ? errno : 0;

    if (r != 0)
      engine_poll_snapshots (engine, false);
    pthread_mutex_lock (&engine->lock);
    note_result_locked (job, error);
  }
  bool pauses = core_difference_link (engine->core) == 0 || fetch->error != 0;

  pthread_mutex_unlock (&engine->lock);
  if (pauses)
    snapshots_pause_receiving (engine->snapshots.store);
  pthread_mutex_lock (&engine->lock);
  fetch->running = false;
  if (fetch->again)
    engine_fetch_locked (engine);
  pthread_mutex_unlock (&engine->lock);
}

void
engine_fetch_locked (struct engine *engine)
{
  struct engine_fetch *fetch = &engine->snapshots.fetch;

  /* The job may be waiting for an answer that can no longer arrive. */
  pthread_cond_broadcast (&engine->snapshots.transfer.wake);
  fetch->again = fetch->running;
  if (fetch->running || engine->stopping || clock_ms () < fetch->due_ms)
    return;
  fetch->running = true;
  jobs_add (engine->snapshot_jobs, run_fetch,
            job_new (sizeof (struct fetch_job)));
}
