/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * discard.c: divides a large trim or zero request into steps, if snapshots need
 * the old data.  One step runs at a time.  So other writes wait for one step at
 * most, and the space of a step is freed before the next one is copied.
 *
 * Each step is an ordinary request, which both nodes carry out completely.  So
 * the copies stay equal, whatever file system or release the peer has.  The
 * time of a step includes the peer's, and decides the size of the next step.
 *
 * Zeroing runs all its steps.  A trim may leave data, and has two time limits:
 * one for the request, and one for all trims together, because mkfs sends many
 * requests.  Data that a snapshot needs would only move to the snapshot's file,
 * so it takes no more space if it stays in the volume.
 */
#include <time.h>

#include "base/clock.h"
#include "internal.h"
#include "store/store.h"

enum {
  MS = 1000,
  /* Pieces to save in one step.  A request that fits into the smallest step
   * costs as much as a write of 2 MiB, and is never divided.
   */
  SMALLEST = 32,
  LARGEST = PIECE_FILE_BATCH,
  /* After this pause, the next step is the smallest again. */
  FORGET_US = 1000 * MS,
  /* A trim begins no step that would probably end later than this. */
  REQUEST_US = 3500 * MS,
  /* Trims may copy for BURST_US.  After that, they rest for RESTS times as long
   * as they have copied.
   */
  BURST_US = 2000 * MS,
  RESTS = 3,
  /* A step does not count as copying if it is faster than this: 1 GB/s. */
  CHEAP_US_PER_PIECE = 64,
  /* Fewest saved pieces in a row for which a trim without time takes a step. */
  SAVED_RUN = 64,
};

struct job {
  struct snapshots *snapshots;
  const struct snapshot_discard *request;
  uint64_t offset, end; /* the rest of the request */
  uint64_t deadline_us; /* UINT64_MAX for zeroing */
  bool needs_content;   /* false if the snapshots record only the changes */
};

/* ------------------------------------------------------------- the range */

/* Moves left->first to the next piece that a node may have to save. */
static bool
next_to_save (const struct job *job, struct piece_range *left)
{
  if (!job->request->peer_saves_more)
    return copy_on_write_next (job->snapshots, left, true);
  uint64_t data = store_next_data (job->snapshots->store,
                                   left->first * SNAPSHOT_PIECE);

  if (data >= job->end || left->first >= left->end)
    return false;
  left->first = data / SNAPSHOT_PIECE;
  return true;
}

/* Returns the end of a step that saves at most COUNT pieces. */
static uint64_t
step_end (const struct job *job, uint32_t count)
{
  struct piece_range left = { job->offset / SNAPSHOT_PIECE,
                              pieces_in (job->end) };

  if (left.end - left.first <= count)
    return job->end;
  for (; next_to_save (job, &left); left.first++)
    if (count-- == 0)
      return left.first * SNAPSHOT_PIECE;
  return job->end;
}

static int
run_step (struct job *job, uint64_t end)
{
  uint64_t offset = job->offset;

  job->offset = end;
  return job->request->run (job->request->opaque, offset, end - offset);
}

/* -------------------------------------------------------------- the pace */

/* Returns true if JOB has time for a step.  "lock" is held. */
static bool
has_time_locked (const struct job *job)
{
  const struct discard_pace *pace = &job->snapshots->pace;
  uint64_t now_us = clock_us ();

  return !job->request->may_leave_data ||
    (now_us + 2 * pace->last_us < job->deadline_us &&
     (!job->needs_content ||
      pace->rested_us < now_us + (uint64_t) RESTS * BURST_US));
}

/* Zeroing requests take turns.  Otherwise, the thread that has ended a step
 * would begin the next one, and a request could wait for any number of later
 * ones.  "lock" is held.
 */
static void
wait_for_turn_locked (struct snapshots *snapshots)
{
  uint64_t turn = snapshots->zero_steps_queued++;

  while (snapshots->pace.is_running || snapshots->zero_steps_begun != turn)
    pthread_cond_wait (&snapshots->stepped, &snapshots->lock);
  snapshots->zero_steps_begun++;
}

/* Waits until no other step runs.  Returns the size of this step in pieces, or
 * 0 if JOB has no time for it.
 */
static uint32_t
begin_step (const struct job *job)
{
  struct snapshots *snapshots = job->snapshots;
  struct discard_pace *pace = &snapshots->pace;
  const struct timespec until = {
    .tv_sec = (time_t) (job->deadline_us / 1000000),
    .tv_nsec = (long) (job->deadline_us % 1000000) * 1000,
  };
  uint32_t pieces = 0;

  pthread_mutex_lock (&snapshots->lock);
  if (!job->request->may_leave_data)
    wait_for_turn_locked (snapshots);
  while (pace->is_running && has_time_locked (job))
    pthread_cond_clockwait (&snapshots->stepped, &snapshots->lock,
                            CLOCK_MONOTONIC, &until);
  if (!pace->is_running &&
      (pace->pieces == 0 || clock_us () > pace->ended_us + FORGET_US))
    *pace = (struct discard_pace){ .pieces = SMALLEST,
                                   .fastest_us = UINT64_MAX,
                                   .rested_us = pace->rested_us };
  if (!pace->is_running && has_time_locked (job)) {
    pace->is_running = true;
    pieces = pace->pieces;
  }
  pthread_mutex_unlock (&snapshots->lock);
  return pieces;
}

/* The fastest step shows what the fdatasyncs cost.  Steps grow until their data
 * takes a noticeable part of the time.
 */
static void
adapt (struct discard_pace *pace, uint64_t took_us)
{
  pace->fastest_us = least (pace->fastest_us, took_us);
  if (took_us < pace->fastest_us * 3 / 2 + 40 * MS && pace->pieces < LARGEST)
    pace->pieces *= 2;
  if (took_us > pace->fastest_us * 3 + 100 * MS && pace->pieces > SMALLEST)
    pace->pieces /= 2;
}

static void
end_step (const struct job *job, uint64_t began_us)
{
  struct snapshots *snapshots = job->snapshots;
  struct discard_pace *pace = &snapshots->pace;
  uint64_t now_us = clock_us (), took_us = now_us - began_us;

  pthread_mutex_lock (&snapshots->lock);
  if (job->request->may_leave_data && job->needs_content &&
      took_us > (uint64_t) pace->pieces * CHEAP_US_PER_PIECE)
    pace->rested_us = (pace->rested_us > began_us ? pace->rested_us
                                                  : began_us) +
      (RESTS + 1) * least (took_us, REQUEST_US);
  /* The last step of a request may have had only a few pieces. */
  if (job->offset < job->end)
    adapt (pace, took_us);
  pace->last_us = took_us;
  pace->ended_us = now_us;
  pace->is_running = false;
  pthread_cond_broadcast (&snapshots->stepped);
  pthread_mutex_unlock (&snapshots->lock);
}

/* ----------------------------------------------------------- the request */

/* Trims the long runs that the snapshots have already.  That frees space, and
 * needs no copy.
 */
static int
trim_saved (struct job *job)
{
  struct piece_range left = { pieces_in (job->offset),
                              job->end / SNAPSHOT_PIECE };
  uint64_t last_us = 0, now_us;

  while (left.first < left.end &&
         (now_us = clock_us ()) + last_us < job->deadline_us) {
    struct piece_range missing;

    if (!copy_on_write_find (job->snapshots, left, &missing))
      missing = (struct piece_range){ left.end, left.end };
    if (missing.first - left.first >= SAVED_RUN) {
      job->offset = left.first * SNAPSHOT_PIECE;
      if (run_step (job, missing.first * SNAPSHOT_PIECE) == -1)
        return -1;
      last_us = clock_us () - now_us;
    }
    left.first = missing.end;
  }
  return 0;
}

static bool
needs_content (struct snapshots *snapshots)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t head = chain_head_before (chain, chain->count);
  bool needs = head < chain->count && chain_wants_content (chain, head);

  pthread_mutex_unlock (&snapshots->lock);
  return needs;
}

int
snapshots_discard (struct snapshots *snapshots,
                   const struct snapshot_discard *request)
{
  struct job job = {
    .snapshots = snapshots,
    .request = request,
    .offset = request->range.offset,
    .end = request->range.offset + request->range.length,
    .deadline_us = request->may_leave_data ? clock_us () + REQUEST_US
                                           : UINT64_MAX,
  };
  int error = 0;

  if ((!snapshots_any (snapshots) && !request->peer_saves_more) ||
      step_end (&job, SMALLEST) == job.end)
    return run_step (&job, job.end);
  job.needs_content = request->peer_saves_more || needs_content (snapshots);
  if (request->must_be_fast && job.needs_content)
    return result_of (EOPNOTSUPP);
  while (error == 0 && job.offset < job.end) {
    uint32_t pieces = begin_step (&job);
    uint64_t began_us = clock_us ();

    if (pieces == 0)
      return request->peer_saves_more ? 0 : trim_saved (&job);
    error = run_step (&job, step_end (&job, pieces)) == 0 ? 0 : errno;
    end_step (&job, began_us);
  }
  return result_of (error);
}
