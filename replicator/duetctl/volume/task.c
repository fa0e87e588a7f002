/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task.c: the task files of incomplete commands.  They are called
 * VOLUME.creating, VOLUME.deleting and pair.applying, lie beside VOLUME.conf,
 * and contain JSON.  duetctl finish completes these commands.
 * duet-finish.service runs it at each boot, and again until nothing is left to
 * do.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clock.h"
#include "delete.h"
#include "duetctl/apply/apply.h"
#include "duetctl/run.h"
#include "task.h"
#include "duetctl/duetctl.h"
#include "base/fileio.h"

enum { FIRST_MS = 600000, SECOND_MS = 30000, POLL_MS = 50 };

static const char *const endings[TASK_KINDS] = {
  [TASK_DELETE] = ".deleting",
  [TASK_CREATE] = ".creating",
  [TASK_APPLY] = ".applying",
};

/* The caller frees the result. */
static char *
task_path (const char *volume, enum task_kind kind)
{
  char *path;

  return asprintf (&path, "%s/%s%s", conf_folder (), volume, endings[kind]) !=
      -1
    ? path
    : NULL;
}

json_t *
task_read (const char *volume, enum task_kind kind)
{
  char *path = task_path (volume, kind);
  json_t *task = NULL;

  if (path != NULL && access (path, F_OK) == 0) {
    task = json_load_file (path, 0, NULL);
    if (!json_is_object (task)) {
      json_decref (task);
      task = json_object ();
    }
  }
  free (path);
  return task;
}

bool
task_exists (const char *volume, enum task_kind kind)
{
  char *path = task_path (volume, kind);
  bool exists = path != NULL && access (path, F_OK) == 0;

  free (path);
  return exists;
}

bool
task_write (const char *volume, enum task_kind kind, const json_t *task)
{
  char *path = task_path (volume, kind);
  char *text = json_dumps (task, JSON_INDENT (1));
  bool written = path != NULL && text != NULL &&
    fileio_replace (path, text, 0640, FILEIO_OWN_GROUP) == 0;

  if (!written)
    complain ("%s: %s", path != NULL ? path : volume, strerror (errno));
  free (text);
  free (path);
  return written;
}

void
task_end (const char *volume, enum task_kind kind)
{
  char *path = task_path (volume, kind);

  char *new;

  if (path != NULL && unlink (path) == 0)
    fileio_sync_folder (path);
  /* Remove the temporary file too, in case task_write was interrupted. */
  if (path != NULL && asprintf (&new, "%s.new", path) != -1) {
    unlink (new);
    free (new);
  }
  free (path);
}

bool
task_next (DIR *folder, char volume[CONF_VOLUME], enum task_kind *kind)
{
  const struct dirent *entry;

  while ((entry = readdir (folder)) != NULL)
    for (int i = 0; i < TASK_KINDS; i++) {
      size_t length = strlen (entry->d_name), cut = strlen (endings[i]);

      if (length <= cut || length - cut >= CONF_VOLUME ||
          strcmp (entry->d_name + length - cut, endings[i]) != 0)
        continue;
      snprintf (volume, CONF_VOLUME, "%.*s", (int) (length - cut),
                entry->d_name);
      *kind = (enum task_kind) i;
      if (conf_is_volume (volume))
        return true;
    }
  return false;
}

bool
task_has_port (unsigned port)
{
  DIR *folder = opendir (conf_folder ());
  char volume[CONF_VOLUME];
  enum task_kind kind;
  bool has = false;

  while (folder != NULL && !has && task_next (folder, volume, &kind)) {
    json_t *task = kind == TASK_DELETE ? task_read (volume, kind) : NULL;
    const json_t *one;
    size_t i;

    json_array_foreach (json_object_get (task, "ports"), i, one)
      has = has || json_integer_value (one) == (json_int_t) port;
    json_decref (task);
  }
  if (folder != NULL)
    closedir (folder);
  return has;
}

int
task_lock (const char *volume, bool first)
{
  uint64_t until_ms = clock_ms () + (first ? FIRST_MS : SECOND_MS);
  char *path;
  int fd = -1, locked = -1;

  if (strcmp (volume, PAIR_NAME) == 0)
    until_ms = UINT64_MAX;
  if (asprintf (&path, "/run/duetctl-%s.lock", volume) == -1)
    return -1;
  fd = open (path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  while (fd != -1 && (locked = flock (fd, LOCK_EX | LOCK_NB)) == -1 &&
         errno == EWOULDBLOCK && clock_ms () < until_ms && !run_timed_out ())
    duetctl_sleep_ms (POLL_MS);
  if (locked == -1) {
    if (fd != -1 && errno == EWOULDBLOCK)
      complain ("%s: another duetctl is still working on this volume: fuser %s "
                "shows it.",
                volume, path);
    else
      complain ("%s: %s", path, strerror (errno));
    if (fd != -1)
      close (fd);
    fd = -1;
  }
  free (path);
  return fd;
}

/* ----------------------------------------------------------- duetctl finish */

enum { START_MS = 10000 };

static bool finishing;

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

/* Repeats an interrupted create, with the options saved in its task file. */
static int
finish_create (const char *name)
{
  json_t *task = task_read (name, TASK_CREATE);
  struct volume_request request = {
    .name = name,
    .size = json_string_value (json_object_get (task, "size")),
    .from = json_string_value (json_object_get (task, "from")),
    .format = json_string_value (json_object_get (task, "format")),
    .pool = json_string_value (json_object_get (task, "pool")),
    .peer_via = json_string_value (json_object_get (task, "peer_via")),
    .keep = json_is_true (json_object_get (task, "keep")),
    .number = (long) json_integer_value (json_object_get (task, "number")),
  };
  int status = EXIT_OK;

  /* A task with --second is not repeated here: the node on which the user began
   * the command repeats it on both nodes.
   */
  if (request.size != NULL && !json_is_true (json_object_get (task, "second")))
    status = create_volume (&request);
  json_decref (task);
  return status;
}

static int
finish_delete (const char *name)
{
  int lock = task_lock (name, true), status;

  if (lock == -1)
    return EXIT_REFUSED;
  status = delete_resume (name, true);
  close (lock);
  return status;
}

int
task_finish_volumes (const char *volume)
{
  DIR *folder = opendir (conf_folder ());
  char name[CONF_VOLUME];
  enum task_kind kind;
  int status = EXIT_OK;

  finishing = true;
  while (folder != NULL && task_next (folder, name, &kind)) {
    int one;

    if (volume != NULL && strcmp (volume, name) != 0)
      continue;
    one = kind == TASK_APPLY ? apply_resume ()
      : kind == TASK_CREATE  ? finish_create (name)
                             : finish_delete (name);
    if (one == EXIT_OK && task_exists (name, kind))
      one = EXIT_UNREACHABLE;
    if (one != EXIT_OK)
      status = one == PEER_LOST ? EXIT_UNREACHABLE : one;
  }
  if (folder != NULL)
    closedir (folder);
  return status;
}
