/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task.c: the task files of incomplete commands.  They lie beside VOLUME.conf,
 * and contain JSON.  duet-finish.service runs duetctl finish at each boot, and
 * again until no task is left.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clock.h"
#include "task.h"
#include "duetctl/output/waiting.h"
#include "files.h"

enum { FIRST_MS = 600000, SECOND_MS = 30000, POLL_MS = 50 };

/* duet-finish.service has a condition for each ending but ".placing", which is
 * left to duet-cluster.timer.
 */
static const struct {
  const char *ending, *description;
} kinds[TASK_KINDS] = {
  [TASK_RENAME] = { ".renaming", "an incomplete rename is not yet undone" },
  [TASK_POOL] = { ".pooling", "the pools may differ between the nodes" },
  [TASK_DELETE] = { ".deleting", "not yet deleted on both nodes" },
  [TASK_CREATE] = { ".creating", "not yet created on both nodes" },
  [TASK_PLACE] = { ".placing",
                   "its node is not yet started or stopped for its new hosts" },
  [TASK_ROLLBACK] = { ".restoring", "a rollback is not yet complete" },
  [TASK_APPLY] = { ".applying", "not yet applied on both nodes" },
  [TASK_WITNESS] = { ".installing",
                     "a new witness is not yet used or removed" },
  [TASK_MIRROR] = { ".mirroring", "the mirror is not yet set up everywhere" },
  [TASK_PROMOTE] = { ".promoting", "a promotion is not yet done or undone" },
};

const char *
task_describe (enum task_kind kind)
{
  return kinds[kind].description;
}

#define task_path(volume, kind) \
  files_text ("%s/%s%s", conf_folder (), volume, kinds[kind].ending)

bool
task_read (const char *volume, enum task_kind kind, struct schema_ref task)
{
  CLEANUP_FREE char *text = files_load_text (task_path (volume, kind));

  if (text != NULL && text[strspn (text, " \t\r\n")] == '{' &&
      schema_read (task, text))
    return true;
  return schema_read (task, task_exists (volume, kind) ? "{}" : NULL);
}

bool
task_write (const char *volume, enum task_kind kind, struct schema_ref task)
{
  CLEANUP_FREE char *text = schema_dump_lines (task, 1);

  return files_save_text (task_path (volume, kind), text != NULL ? text : "{}",
                          0640);
}

bool
task_exists (const char *volume, enum task_kind kind)
{
  return files_exists (task_path (volume, kind));
}

void
task_end (const char *volume, enum task_kind kind)
{
  files_delete (task_path (volume, kind));
}

struct strings
task_list (enum task_kind kind)
{
  AUTO (strings, paths) = files_glob (task_path ("*", kind));
  struct strings names = {};

  vector_foreach (path, paths) {
    char *name = files_text ("%s", basename (*path));

    *strrchr (name, '.') = '\0';
    if (conf_is_volume (name))
      lists_add_text (&names, "%s", name);
  }
  return names;
}

bool
task_has_port (unsigned port)
{
  AUTO (strings, names) = task_list (TASK_DELETE);

  vector_foreach (name, names) {
    AUTO (task_deletion, task) = task_content_deletion (*name);

    if (lists_has_number (task.ports, port))
      return true;
  }
  return false;
}

int
task_lock (const char *volume, bool first)
{
  uint64_t until_ms = clock_ms () + (first ? FIRST_MS : SECOND_MS);
  const char *path = TASK_LOCK_PATH (volume);
  int fd = open (path, O_RDWR | O_CREAT | O_CLOEXEC, 0600), locked;

  if (fd == -1)
    return fail_with (-1, "%s: %s", path, strerror (errno));
  if (strcmp (volume, PAIR_NAME) == 0)
    until_ms = UINT64_MAX;
  while ((locked = flock (fd, LOCK_EX | LOCK_NB)) == -1 &&
         errno == EWOULDBLOCK && clock_ms () < until_ms && !run_timed_out ()) {
    waiting_set_detail ("another command has %s", path);
    run_sleep_ms (POLL_MS);
  }
  if (locked == 0)
    return fd;
  if (errno == EWOULDBLOCK)
    complain ("%s: another duetctl is still working on this volume: fuser %s "
              "shows it.",
              volume, path);
  else
    complain ("%s: %s", path, strerror (errno));
  close (fd);
  return -1;
}

bool
task_is_locked (const char *volume)
{
  CLEANUP_CLOSE int fd = open (TASK_LOCK_PATH (volume), O_RDONLY | O_CLOEXEC);

  return fd != -1 && flock (fd, LOCK_SH | LOCK_NB) == -1;
}

/* ----------------------------------------------------------- duetctl finish */

enum { START_MS = 10000 };

static bool finishing;

void
task_begin_finishing (void)
{
  finishing = true;
}

bool
task_is_finishing (void)
{
  return finishing;
}

void
task_finish_later (void)
{
  const char *words[] = { "systemctl", "start", "--no-block",
                          "duet-finish.service", NULL };

  run_set_timeout (0);
  if (!finishing)
    run_limited (words, RUN_SILENT, START_MS);
}
