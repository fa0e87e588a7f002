/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-engine-sync.c: when the peer's writes are made durable, by which
 * thread, and what is reported to the core.  This file includes engine/sync.c,
 * and has stubs for the store, the jobs and the core.
 */
#include "engine/sync.c"
#include "check-suite.h"

#include <check.h>

enum { LINK = 7 };

static struct engine *engine;
static int syncs;     /* calls of store_sync */
static int fail_sync; /* number of the call that fails, from 1 */
static bool synced;   /* no write is waiting for a sync */
static void (*job) (void *owner, void *job);
static uint64_t reported_seq;
static int reported_error, reported_count;
static uint64_t write_during_sync; /* frame to write during the next sync */
static bool other_job_waits;

/* Reports frame SEQ as written.  DURABLE is true if the frame needs a sync.
 * MORE is true if the next frame has already arrived.
 */
static void
write_frame (uint64_t seq, bool durable, bool more)
{
  struct engine_batch batch = { .link = LINK, .seq = seq, .sync = durable };

  synced = synced && !durable;
  engine_sync_batch (engine, &batch, more);
}

int
store_sync (struct store *store)
{
  ck_assert_ptr_null (store);
  if (++syncs == fail_sync) {
    errno = EIO;
    return -1;
  }
  synced = true;
  if (write_during_sync != 0) {
    uint64_t seq = write_during_sync;

    write_during_sync = 0;
    write_frame (seq, true, false);
  }
  return 0;
}

void *
job_new (size_t size)
{
  ck_assert_uint_eq (size, 0);
  return NULL;
}

void
jobs_add (struct jobs *jobs, void (*run) (void *, void *), void *of_job)
{
  ck_assert_ptr_null (jobs);
  ck_assert_ptr_null (of_job);
  ck_assert (job == NULL);
  job = run;
}

bool
jobs_are_waiting (struct jobs *jobs)
{
  ck_assert_ptr_null (jobs);
  return other_job_waits;
}

void
engine_step_locked (struct engine *e, struct core_event *event)
{
  ck_assert_ptr_eq (e, engine);
  ck_assert_int_eq (event->type, EV_APPLIED);
  ck_assert_uint_eq (event->link, LINK);
  ck_assert_uint_gt (event->seq, reported_seq);
  reported_seq = event->seq;
  reported_error = event->error;
  reported_count++;
}

void
engine_unlock_and_send (struct engine *e)
{
  pthread_mutex_unlock (&e->lock);
}

static void
run_job (void)
{
  void (*run) (void *, void *) = job;

  ck_assert (run != NULL);
  job = NULL;
  run (engine, NULL);
}

static void
setup (void)
{
  engine = calloc (1, sizeof *engine);
  ck_assert_ptr_nonnull (engine);
  pthread_mutex_init (&engine->lock, NULL);
  pthread_cond_init (&engine->applied, NULL);
  synced = true;
}

static void
teardown (void)
{
  free (engine);
}

START_TEST (the_receiver_syncs_if_no_frame_is_waiting)
{
  write_frame (3, true, false);
  ck_assert (job == NULL);
  ck_assert_int_eq (syncs, 1);
  ck_assert_uint_eq (reported_seq, 3);
  ck_assert_int_eq (reported_error, 0);
}
END_TEST

START_TEST (a_job_syncs_if_more_frames_are_waiting)
{
  write_frame (1, true, true);
  ck_assert_int_eq (syncs, 0);
  ck_assert_int_eq (reported_count, 0);
  run_job ();
  ck_assert_int_eq (syncs, 1);
  ck_assert_uint_eq (reported_seq, 1);
  ck_assert (!engine->syncing.running);
}
END_TEST

/* A frame that is written during the job's fdatasync needs another one. */
START_TEST (a_write_during_a_sync_gets_another_sync)
{
  write_frame (1, true, true);
  write_during_sync = 5;
  run_job ();
  ck_assert_int_eq (syncs, 2);
  ck_assert (synced);
  ck_assert_int_eq (reported_count, 2);
  ck_assert_uint_eq (reported_seq, 5);
}
END_TEST

/* At a limit of tasks, the queue has one thread.  A steady load must not keep
 * it from writing the metadata.
 */
START_TEST (the_job_makes_way_for_a_waiting_one)
{
  write_frame (1, true, true);
  write_during_sync = 5;
  other_job_waits = true;
  run_job ();
  ck_assert_uint_eq (reported_seq, 1);
  write_frame (6, false, false);
  ck_assert_uint_eq (reported_seq, 1);
  run_job ();
  ck_assert (synced);
  ck_assert_uint_eq (reported_seq, 6);
  ck_assert (job == NULL && !engine->syncing.running);
}
END_TEST

/* Frames are reported to the core in order.  A frame that needs no sync waits
 * until the earlier frames are durable.
 */
START_TEST (frames_are_reported_in_order)
{
  write_frame (1, true, true);
  write_frame (2, false, false);
  ck_assert_int_eq (reported_count, 0);
  run_job ();
  ck_assert_int_eq (syncs, 1);
  ck_assert_uint_eq (reported_seq, 2);
}
END_TEST

START_TEST (a_failure_is_reported_and_not_tried_again)
{
  fail_sync = 1;
  write_frame (1, true, _i != 0);
  if (_i != 0)
    run_job ();
  ck_assert_int_eq (syncs, 1);
  ck_assert_int_eq (reported_count, 1);
  ck_assert_int_eq (reported_error, EIO);
  ck_assert (!engine->syncing.running);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("engine-sync");
  TCase *tcase = tcase_create ("engine-sync");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_test (tcase, the_receiver_syncs_if_no_frame_is_waiting);
  tcase_add_test (tcase, a_job_syncs_if_more_frames_are_waiting);
  tcase_add_test (tcase, a_write_during_a_sync_gets_another_sync);
  tcase_add_test (tcase, the_job_makes_way_for_a_waiting_one);
  tcase_add_test (tcase, frames_are_reported_in_order);
  tcase_add_loop_test (tcase, a_failure_is_reported_and_not_tried_again, 0, 2);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
