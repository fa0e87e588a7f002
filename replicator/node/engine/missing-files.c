/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * missing-files.c: notices that files of this node were deleted or replaced,
 * and has them saved from the open descriptors.  The core decides whether the
 * copy counts meanwhile.
 *
 * The check compares inode numbers, in the job that polls the store.  So an
 * idle node writes nothing, and a disk that hangs blocks only that job.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "internal.h"
#include "base/process.h"
#include "store/rescue.h"

enum {
  CHECK_MS = 3000,
  /* A failed attempt is repeated after this plus PAUSES times its duration. */
  RETRY_MS = 2000,
  PAUSES = 4,
  REPORT_MS = 60000, /* how long the status reports a saved file */
  STOP_POLL_MS = 1000,
};

/* If a disk has failed and was mounted again, a restart is the cure. */
static bool
has_new_mount (struct engine *engine)
{
  pthread_mutex_lock (&engine->lock);
  bool has_failed = core_disk_is_broken (engine->core);

  pthread_mutex_unlock (&engine->lock);
  return has_failed && store_is_mounted_over (engine->store);
}

/* While files are being saved, the check of the snapshots would wait. */
static const char *
find_missing (struct engine *engine, bool is_saving, bool *is_copy)
{
  *is_copy = false;
  if (has_new_mount (engine))
    return NULL;
  const char *path = store_missing_file (engine->store);

  *is_copy = path != NULL;
  return path != NULL || is_saving
    ? path
    : snapshots_missing_files (engine->snapshots.store);
}

static const char *
explain (int error)
{
  switch (error) {
  case EXDEV: return "its file system is no longer mounted there: mount it";
  case EBUSY: return "another node uses the file at that path: stop that node";
  case ENOSPC:
  case EDQUOT: return "there is no space for a second copy: make space";
  case EROFS:
  case EACCES:
    return "the node cannot write to its folder: run duetctl monitor, or "
           "create the folder";
  default: return strerror (error);
  }
}

bool
engine_describe_missing_locked (const struct engine *engine,
                                char text[ENGINE_REASON])
{
  const struct engine_missing *missing = &engine->missing;

  if (missing->path != NULL && missing->error != 0)
    snprintf (text, ENGINE_REASON,
              "%s was deleted or replaced, and a restart of this node would "
              "lose it.  It cannot be saved yet: %s",
              missing->path, explain (missing->error));
  else if (missing->path != NULL)
    snprintf (text, ENGINE_REASON,
              "%s was deleted or replaced, and is being saved from the open "
              "file: do not restart this node or its machine",
              missing->path);
  else if (missing->saved != NULL &&
           engine_now_ms () < missing->saved_ms + REPORT_MS)
    snprintf (text, ENGINE_REASON,
              "%s was deleted or replaced, and is back: find the program that "
              "did it.  A file that had taken its place ends in .replaced-TIME",
              missing->saved);
  else
    return false;
  return true;
}

static void
log_missing_locked (struct engine *engine)
{
  char text[ENGINE_REASON];

  if (engine_describe_missing_locked (engine, text))
    engine_log (engine, "%s", text);
}

static void
run_rescue (void *opaque, void *job)
{
  struct engine *engine = opaque;
  struct engine_missing *missing = &engine->missing;
  uint64_t began_ms = engine_now_ms ();
  int error = store_rescue (engine->store) == -1 ? errno : 0;

  (void) job;
  if (snapshots_rescue (engine->snapshots.store) == -1 && error == 0)
    error = errno;
  pthread_mutex_lock (&engine->lock);
  uint64_t now_ms = engine_now_ms ();
  bool is_new_error = error != 0 && error != missing->error;

  missing->is_saving = false;
  missing->error = error;
  missing->retry_ms = error != 0
    ? now_ms + RETRY_MS + PAUSES * (now_ms - began_ms)
    : 0;
  if (is_new_error)
    log_missing_locked (engine);
  engine_recall_copy_locked (engine);
  pthread_cond_broadcast (&missing->ended);
  pthread_mutex_unlock (&engine->lock);
}

static void
report_locked (struct engine *engine, const char *path)
{
  bool is_new = engine->missing.path == NULL;

  engine->missing.path = path;
  if (is_new)
    log_missing_locked (engine);
}

static void
begin_rescue_locked (struct engine *engine)
{
  engine->missing.is_saving = true;
  engine_publish_permit_locked (engine);
  jobs_add (engine->missing.jobs, run_rescue, job_new (0));
}

static void
note_found_locked (struct engine *engine, uint64_t now_ms)
{
  struct engine_missing *missing = &engine->missing;
  const char *path = missing->path;

  missing->since_ms = missing->retry_ms = 0;
  missing->error = 0;
  missing->path = NULL;
  if (path == NULL)
    return;
  missing->saved = path;
  missing->saved_ms = now_ms;
  log_missing_locked (engine);
}

/* A file counts as missing at the second check, when rm -r has probably ended.
 */
static void
note_missing_locked (struct engine *engine, const char *path, uint64_t now_ms)
{
  struct engine_missing *missing = &engine->missing;

  if (missing->since_ms == 0) {
    missing->since_ms = now_ms;
    return;
  }
  report_locked (engine, path);
  if (!missing->is_saving && now_ms >= missing->retry_ms)
    begin_rescue_locked (engine);
}

void
engine_poll_missing (struct engine *engine)
{
  struct engine_missing *missing = &engine->missing;
  uint64_t now_ms = engine_now_ms ();
  bool is_copy;

  if (now_ms < missing->check_ms)
    return;
  pthread_mutex_lock (&engine->lock);
  bool was_saving = missing->is_saving;

  pthread_mutex_unlock (&engine->lock);
  const char *path = find_missing (engine, was_saving, &is_copy);

  pthread_mutex_lock (&engine->lock);
  if (path != NULL)
    note_missing_locked (engine, path, now_ms);
  else if (!was_saving)
    note_found_locked (engine, now_ms);
  missing->check_ms = missing->since_ms == 0 ? now_ms + CHECK_MS : 0;
  missing->is_copy = is_copy;
  if (is_copy)
    engine_step_locked (
      engine,
      &(struct core_event){ .type = EV_STORE_MISSING,
                            .version = now_ms - missing->since_ms });
  engine_unlock_and_send (engine);
}

/* systemd would kill the node after TimeoutStopSec=. */
static void
wait_for_rescue_locked (struct engine *engine)
{
  uint64_t seen = rescue_progress ();

  while (engine->missing.is_saving) {
    struct timespec at = engine_monotonic_after (STOP_POLL_MS);

    pthread_cond_timedwait (&engine->missing.ended, &engine->lock, &at);
    pthread_mutex_unlock (&engine->lock);
    jobs_retry_all ();
    if (seen != rescue_progress ())
      process_report_busy ();
    seen = rescue_progress ();
    pthread_mutex_lock (&engine->lock);
  }
}

void
engine_rescue_at_stop (struct engine *engine)
{
  bool is_copy;

  pthread_mutex_lock (&engine->lock);
  wait_for_rescue_locked (engine);
  pthread_mutex_unlock (&engine->lock);
  const char *path = find_missing (engine, false, &is_copy);

  pthread_mutex_lock (&engine->lock);
  if (path != NULL) {
    report_locked (engine, path);
    begin_rescue_locked (engine);
    wait_for_rescue_locked (engine);
  }
  if (path == NULL || engine->missing.error == 0)
    note_found_locked (engine, engine_now_ms ());
  pthread_mutex_unlock (&engine->lock);
}
