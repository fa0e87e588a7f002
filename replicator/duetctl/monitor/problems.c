/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * problems.c: finds the current problems of this host's volumes and pools.
 */
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/free-space.h"
#include "base/fileio.h"
#include "base/json-values.h"
#include "base/textfile.h"
#include "conf/mirrors.h"
#include "duetctl/duetctl.h"
#include "duetctl/host/thin-status.h"
#include "duetctl/host/task.h"
#include "monitor.h"

enum {
  TEXT_MAX = 900, /* a line of a mail has at most 998 bytes */
  KEY_MAX = 1024,
  SYSTEMCTL_MS = 10000,
  /* A pool counts as nearly full until it is this far below full=. */
  FULL_MARGIN_PERCENT = 2,
};

struct search {
  const struct settings *settings;
  const json_t *alerts; /* of the previous run */
  json_t *problems;
};

struct kind {
  const char *name;
  bool urgent;
};

static const struct kind degraded = { "degraded", false };
static const struct kind down = { "node down", false };
static const struct kind diverged = { "diverged", true };
static const struct kind different = { "copies differ", true };
static const struct kind unverified = { "not verified", false };
static const struct kind lost = { "snapshots lost", false };
static const struct kind no_arbiter = { "etcd down", false };
static const struct kind mirror_late = { "mirror is late", false };
static const struct kind at_risk = { "states at risk", false };
static const struct kind full = { "nearly full", false };
static const struct kind misconfigured = { "configuration error", false };

/* Only a running node can tell whether these problems still exist. */
static const struct kind *const of_node[] = { &degraded,  &diverged,
                                              &different, &unverified,
                                              &lost,      &no_arbiter };

/* Paths and messages can contain any bytes.  A mail needs one line of UTF-8. */
static char *
make_line (char *text)
{
  textfile_make_printable (text);
  for (char *at = text; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  return text;
}

static const char *
key_of (const struct kind *kind, const char *subject, char key[KEY_MAX])
{
  snprintf (key, KEY_MAX, "%s: %.*s", kind->name, TEXT_MAX, subject);
  return make_line (key);
}

static void __attribute__ ((format (printf, 4, 5)))
add (struct search *search, const struct kind *kind, const char *subject,
     const char *format, ...)
{
  char key[KEY_MAX], text[TEXT_MAX];
  va_list arguments;

  va_start (arguments, format);
  vsnprintf (text, sizeof text, format, arguments);
  va_end (arguments);
  json_object_set_new (search->problems, key_of (kind, subject, key),
                       json_pack ("{s:s, s:s, s:b}", "kind", kind->name, "text",
                                  make_line (text), "urgent", kind->urgent));
}

static const json_t *
find_alert (const struct search *search, const struct kind *kind,
            const char *subject)
{
  char key[KEY_MAX];

  return json_object_get (search->alerts, key_of (kind, subject, key));
}

/* If this run cannot check for a problem, the previous result still applies. */
static void
keep (struct search *search, const struct kind *kind, const char *subject)
{
  const json_t *alert = find_alert (search, kind, subject);

  if (alert_is_found (alert))
    add (search, kind, subject, "%s", format_get_text (alert, "text"));
}

/* ------------------------------------------------------ the monthly verify */

/* Returns 0 if PATH does not exist. */
static uint64_t
modified_s (const char *path)
{
  struct stat file;

  return stat (path, &file) == 0 ? (uint64_t) file.st_mtime : 0;
}

/* This empty file is touched if the monthly verify cannot compare VOLUME. */
static const char *
failure_path (const struct volume *volume, char path[PATH_MAX])
{
  snprintf (path, PATH_MAX, MONITOR_FOLDER "/%s.unverified", volume->name);
  return path;
}

uint64_t
problems_compared_s (const struct volume *volume, const json_t *status)
{
  uint64_t compared_s = format_get_number (json_object_get (status, "compared"),
                                           "time");

  return compared_s != 0 ? compared_s : modified_s (volume->conf->path);
}

void
problems_record_verify (const struct volume *volume, bool failed)
{
  char path[PATH_MAX];

  failure_path (volume, path);
  if (!failed)
    fileio_remove (path);
  else if (fileio_make_folder (MONITOR_FOLDER, 0700) == -1 ||
           fileio_replace (path, "", 0600, FILEIO_OWN_GROUP) == -1)
    complain ("%s: %s", path, strerror (errno));
}

/* ----------------------------------------------------------------- volumes */

bool
problems_is_disabled (const struct volume *volume)
{
  char unit[CONF_VOLUME + sizeof "duet@.service"];
  const char *words[] = { "systemctl", "is-enabled", unit, NULL };
  char *control = volume_control (volume->name, volume->conf);
  bool stopped = control != NULL && access (control, F_OK) == -1;

  free (control);
  snprintf (unit, sizeof unit, "duet@%s.service", volume->name);
  return stopped && run_limited (words, RUN_SILENT, SYSTEMCTL_MS) == 1;
}

/* PROBLEM is what duetctl list shows, or NULL. */
static void
check_copies (struct search *search, const struct volume *volume,
              const char *problem, const json_t *status)
{
  const char *name = volume->name;
  uint64_t bytes = format_get_number (json_object_get (status, "compared"),
                                      "different_bytes");
  bool in_sync = node_commands_status_is (status, "insync");
  char size[SIZE_TEXT], path[PATH_MAX];

  if (node_commands_status_is (status, "diverged") ||
      json_is_object (json_object_get (status, "diverged")))
    add (search, &diverged, name, "%s", format_get_text (status, "reason"));
  else if (problem != NULL && (bytes == 0 || !in_sync))
    add (search, &degraded, name, "%s", problem);
  /* A node sees that the copies have diverged only while it has a link. */
  if (!json_is_true (
        json_object_get (json_object_get (status, "peer"), "connected")))
    keep (search, &diverged, name);
  if (bytes > 0)
    add (search, &different, name,
         "%s differ between the copies; see \"verify\" in duetctl(1)",
         format_size (bytes, size));
  if (json_is_true (json_object_get (status, "serving")) &&
      modified_s (failure_path (volume, path)) >
        problems_compared_s (volume, status))
    add (search, &unverified, name,
         "the monthly verify could not compare the copies: journalctl -u "
         "duet-verify shows why.  Then run: duetctl verify %s",
         name);
}

static void
check_arbiter (struct search *search, const char *name, const json_t *status)
{
  const json_t *arbiter = json_object_get (status, "arbiter");
  const char *why = json_string_value (json_object_get (arbiter, "reason"));

  if (why == NULL && json_is_true (json_object_get (arbiter, "reached")) &&
      json_is_false (json_object_get (arbiter, "writable")))
    why = "it refuses writes";
  if (why != NULL)
    add (search, &no_arbiter, name,
         "without etcd, the volume stops if a node or the link fails.  Check "
         "etcd: %s",
         why);
}

/* ENTRY is the volume's object in the result of volumes_json. */
static void
check_node (struct search *search, const struct volume *volume,
            const json_t *entry)
{
  const char *problem = json_string_value (json_object_get (entry, "problem"));
  uint64_t snapshots = format_get_number (json_object_get (entry, "snapshots"),
                                          "lost");
  json_t *status = json_is_string (json_object_get (entry, "state"))
    ? ask_quietly (format_get_text (entry, "control"),
                   json_pack ("{s:s}", "command", "status"))
    : NULL;

  if (status != NULL) {
    check_copies (search, volume, problem, status);
    check_arbiter (search, volume->name, status);
  }
  else if (!problems_is_disabled (volume)) {
    add (search, &down, volume->name, "%s",
         problem != NULL ? problem : "does not answer");
    for (size_t i = 0; i < sizeof of_node / sizeof of_node[0]; i++)
      keep (search, of_node[i], volume->name);
  }
  if (snapshots > 0)
    add (search, &lost, volume->name,
         "lost snapshots: %" PRIu64 "; see: duetctl snapshot list %s",
         snapshots, volume->name);
  json_decref (status);
}

/* ------------------------------------------------------------------- pools */

static void
add_full (struct search *search, const char *subject,
          const struct free_space *space)
{
  char left[SIZE_TEXT];

  format_size (space->free_bytes, left);
  switch (space->fullest) {
  case FREE_SPACE_FILE_SYSTEM:
    add (search, &full, subject,
         "%u %% of the file system are used, and %s are free.  Delete "
         "snapshots or volumes, or enlarge it",
         space->used_percent, left);
    break;
  case FREE_SPACE_THIN_DATA:
    add (search, &full, subject,
         "%u %% of the thin pool %s are used, and %s are free.  Enlarge the "
         "thin pool with lvextend, or delete snapshots or volumes and run "
         "fstrim",
         space->used_percent, space->thin_pool, left);
    break;
  case FREE_SPACE_THIN_METADATA:
    add (search, &full, subject,
         "%u %% of the metadata of the thin pool %s are used.  Enlarge the "
         "metadata with lvextend --poolmetadatasize",
         space->used_percent, space->thin_pool);
    break;
  }
}

/* Checks the space for FILE, which may be a block device.  Changes FILE. */
static void
check_pool (struct search *search, char *file)
{
  unsigned limit = search->settings->full_percent;
  struct free_space space;
  const char *subject;
  struct stat found;

  if (file == NULL)
    return;
  subject = stat (file, &found) == 0 && S_ISBLK (found.st_mode)
    ? file
    : dirname (file);
  if (!free_space_of_path (subject, &space) || space.used_percent == 0)
    return;
  if (alert_is_found (find_alert (search, &full, subject)))
    limit -= FULL_MARGIN_PERCENT;
  if (space.used_percent >= limit)
    add_full (search, subject, &space);
}

static void
check_pools (struct search *search, const struct volume *volume)
{
  char *data = volume_file (volume->name, volume->conf);
  char *snapshots = volume_snapshots (volume->name, volume->conf);

  check_pool (search, data);
  check_pool (search, snapshots);
  free (data);
  free (snapshots);
}

/* --------------------------------------------------------------- the host */

static void
check_mirrors (struct search *search)
{
  json_t *all = mirrors_list (), *entry;
  char subject[KEY_MAX];
  size_t i;

  json_array_foreach (all, i, entry) {
    snprintf (subject, sizeof subject, "%s at %s",
              format_get_text (entry, "volume"),
              format_get_text (entry, "mirror"));
    if (is_true (entry, "late"))
      add (search, &mirror_late, subject, "%s",
           format_get_text (entry, "text"));
    if (is_true (entry, "warning"))
      add (search, &at_risk, subject, "%s", format_get_text (entry, "text"));
  }
  json_decref (all);
}

static void
check_volumes (struct search *search, const struct volumes *volumes)
{
  json_t *list = volumes_json (volumes, -1);
  char host[CONF_HOST];

  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];

    /* The nodes are in sync, but a guest cannot start on the other host. */
    if (task_exists (volume->name, TASK_RENAME))
      add (search, &degraded, volume->name, "%s: duetctl finish %s",
           task_describe (TASK_RENAME), volume->name);
    if (volume->conf == NULL)
      add (search, &misconfigured, volume->name, "%s", volume->error);
    else if (conf_this_node (volume->conf, host) != -1) {
      check_node (search, volume, json_array_get (list, i));
      check_pools (search, volume);
    }
  }
  json_decref (list);
}

json_t *
problems_find (const struct settings *settings, const json_t *alerts)
{
  struct search search = { settings, alerts, json_object () };
  struct volumes volumes;
  char error[CONF_ERROR];

  thin_status_renew ();
  if (settings->error[0] != '\0')
    add (&search, &misconfigured, "monitor.rc", "%s", settings->error);
  if (volumes_read (&volumes, error))
    check_volumes (&search, &volumes);
  else
    add (&search, &misconfigured, conf_folder (), "%s", error);
  volumes_free (&volumes);
  check_mirrors (&search);
  return search.problems;
}
