/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * problems.c: collects the problems of this host, for "duetctl list" and for
 * the mail.  health/problems.c judges each node.  This file adds what no node
 * can know: units, tasks, pools, and the monthly verify.
 */
#include <libgen.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/fileio.h"
#include "base/free-space.h"
#include "health/mirrors.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/proxy-stalls.h"
#include "duetctl/host/task.h"
#include "duetctl/host/thin-status.h"
#include "duetctl/record/record.h"
#include "monitor.h"
#include "duetctl/cluster/cluster.h"
#include "health/cluster-view.h"

enum {
  SYSTEMCTL_MS = 10000,
  /* A pool counts as nearly full until it is this far below full=. */
  FULL_MARGIN_PERCENT = 2,
};

struct search {
  const struct settings *settings;
  const json_t *previous; /* the result of the previous run, or NULL */
  json_t *problems;
  /* For each volume: did a command run on it before its node was asked? */
  const json_t *was_locked;
};

/* ------------------------------------------------------ the monthly verify */

/* Returns 0 if PATH does not exist. */
static uint64_t
modified_s (const char *path)
{
  struct stat file;

  return stat (path, &file) == 0 ? (uint64_t) file.st_mtime : 0;
}

/* This empty file is touched if the monthly verify cannot compare VOLUME. */
#define failure_path(volume) \
  files_text (MONITOR_FOLDER "/%s.unverified", (volume)->name)

uint64_t
problems_compared_s (const struct volume *volume, const json_t *status)
{
  uint64_t compared_s = node_details_comparison (status).time_s;

  return compared_s != 0 ? compared_s : modified_s (volume->conf->path);
}

void
problems_record_verify (const struct volume *volume, bool failed)
{
  const char *path = failure_path (volume);

  if (!failed)
    fileio_remove (path);
  else if (fileio_make_folder (MONITOR_FOLDER, 0700) == -1 ||
           fileio_replace (path, "", 0600, FILEIO_OWN_GROUP) == -1)
    complain ("%s: %s", path, strerror (errno));
}

static void
check_verify (json_t *problems, const struct volume *volume,
              const json_t *entry)
{
  if (node_state_of (entry).is_in_charge &&
      modified_s (failure_path (volume)) > problems_compared_s (volume, entry))
    problems_add (
      problems, PROBLEM_UNVERIFIED, "",
      "the monthly verify could not compare the copies: journalctl -u "
      "duet-verify shows why.  Then run: duetctl verify %s",
      volume->name);
}

/* ------------------------------------------------------------------- pools */

static void
add_full (json_t *problems, const char *subject, const struct free_space *space)
{
  char left[SIZE_TEXT];

  format_size (space->free_bytes, left);
  switch (space->fullest) {
  case FREE_SPACE_FILE_SYSTEM:
    problems_add (problems, PROBLEM_FULL, subject,
                  "%u %% of the file system are used, and %s are free.  Delete "
                  "snapshots or volumes, or enlarge it",
                  space->used_percent, left);
    break;
  case FREE_SPACE_THIN_DATA:
    problems_add (
      problems, PROBLEM_FULL, subject,
      "%u %% of the thin pool %s are used, and %s are free.  Enlarge the "
      "thin pool with lvextend, or delete snapshots or volumes and run "
      "fstrim",
      space->used_percent, space->thin_pool, left);
    break;
  case FREE_SPACE_THIN_METADATA:
    problems_add (
      problems, PROBLEM_FULL, subject,
      "%u %% of the metadata of the thin pool %s are used.  Enlarge the "
      "metadata with lvextend --poolmetadatasize",
      space->used_percent, space->thin_pool);
    break;
  }
}

/* Checks the space for FILE, which may be a block device.  Frees FILE. */
static void
check_pool (struct search *search, char *file)
{
  unsigned limit = search->settings->full_percent;
  struct free_space space;
  const char *subject;
  struct stat found;

  if (file == NULL)
    abort ();
  subject = stat (file, &found) == 0 && S_ISBLK (found.st_mode)
    ? file
    : dirname (file);
  if (problems_find (search->previous, PROBLEM_FULL, subject) != NULL)
    limit -= FULL_MARGIN_PERCENT;
  if (stat (subject, &found) == -1)
    problems_add (search->problems, PROBLEM_UNREADABLE, subject,
                  "%s.  Check that the disk works and is mounted",
                  strerror (errno));
  else if (free_space_of_path (subject, &space) && space.used_percent >= limit)
    add_full (search->problems, subject, &space);
  free (file);
}

/* Returns false if POOL is down.  Other causes are problems of their own. */
static bool
check_mounted (struct search *search, const struct volume_conf *conf,
               const char *pool)
{
  char folder[POOL_PATH], why[POOL_WHY];

  if (!pools_is_missing (conf, pool, why))
    return !pool_health_is_down (conf, pool, NULL);
  problems_add (search->problems, PROBLEM_UNREADABLE,
                pools_data_folder (conf, pool, folder), "%s", why);
  return false;
}

/* ----------------------------------------------------------------- volumes */

bool
problems_is_disabled (const struct volume *volume)
{
  const char *unit = NODE_UNIT (volume->name);
  const char *words[] = { "systemctl", "is-enabled", unit, NULL };
  CLEANUP_FREE char *control = volume_control (volume->name, volume->conf);
  bool stopped = control != NULL && access (control, F_OK) == -1;

  return stopped && run_limited (words, RUN_SILENT, SYSTEMCTL_MS) == 1;
}

/* Returns an object that maps the names of VOLUMES to task_is_locked. */
static json_t *
find_locked (const struct volumes *volumes)
{
  json_t *locked = json_object ();

  for (size_t i = 0; i < volumes->count; i++)
    json_object_set_new (locked, volumes->list[i].name,
                         json_boolean (task_is_locked (volumes->list[i].name)));
  return locked;
}

/* Does the administrator expect the PROBLEMS of VOLUME?  The mail ignores
 * running commands: it has its own delay, and must report one that hangs.
 */
static bool
is_expected (const struct search *search, const struct volume *volume,
             const json_t *problems)
{
  bool is_down = problems_find (problems, PROBLEM_DOWN, NULL) != NULL;

  if (!is_down && problems_find (problems, PROBLEM_DEGRADED, NULL) == NULL)
    return false;
  if (search->previous == NULL &&
      (is_true (search->was_locked, volume->name) ||
       task_is_locked (volume->name)))
    return true;
  return is_down && problems_is_disabled (volume);
}

/* Adds PROBLEM to those of the host.  NAME is the volume that has it. */
static void
add_to_host (struct search *search, const char *name, const json_t *problem)
{
  const char *subject = listed_problem (problem).subject;

  problems_add (search->problems, listed_problem (problem).kind,
                subject[0] != '\0' ? subject : name, "%s",
                listed_problem (problem).text);
}

/* Can this run tell whether the volume with ENTRY has a problem of KIND? */
static bool
can_check (const json_t *entry, const char *kind)
{
  if (strcmp (kind, PROBLEM_CONF) == 0 || strcmp (kind, PROBLEM_STOPPED) == 0 ||
      strcmp (kind, PROBLEM_UNFINISHED) == 0)
    return true;
  if (strcmp (kind, PROBLEM_DIVERGED) == 0 || strcmp (kind, PROBLEM_PATH) == 0)
    return node_state_of (entry).is_connected;
  return listed_volume (entry).has_state;
}

/* A problem that cannot be checked now is not resolved. */
static void
keep_unchecked (struct search *search, const char *name, const json_t *entry)
{
  list_foreach (problem, search->previous)
    if (strcmp (listed_problem (problem).subject, name) == 0 &&
        !can_check (entry, listed_problem (problem).kind))
      add_to_host (search, name, problem);
}

/* A running node needs these files only at its next start. */
static void
check_key_files (struct search *search, const struct volume_conf *conf)
{
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    if (conf_is_key_file (line) && access (line->value, F_OK) == -1 &&
        errno == ENOENT)
      problems_add (search->problems, PROBLEM_CONF, line->value,
                    "this key file is missing, so the nodes cannot start "
                    "again.  Copy it from the other host, or correct %s:%u",
                    line->path, line->line);
  }
}

/* ENTRY is the volume's object in the result of volumes_json. */
static void
check_volume (struct search *search, const struct volume *volume, json_t *entry)
{
  json_t *problems = listed_volume (entry).problems;
  char host[CONF_HOST];

  if (is_expected (search, volume, problems)) {
    /* The clients of this host may still use the other host's node. */
    json_auto_t *stall = json_deep_copy (
      problems_find (problems, PROBLEM_STALLED, NULL));

    json_array_clear (problems);
    if (json_array_append (problems, stall) == 0)
      add_to_host (search, volume->name, stall);
    return;
  }
  /* A state that should be brief causes a mail if it lasts. */
  if (search->previous != NULL && json_array_size (problems) == 0 &&
      listed_volume (entry).problem != NULL)
    problems_add (problems, PROBLEM_DEGRADED, "", "%s",
                  listed_volume (entry).problem);
  /* "degraded" may have been reported while this node still served. */
  if (search->previous != NULL && node_state_of (entry).state == STATE_FAILED)
    problems_add (
      problems, PROBLEM_DOWN, "",
      "it has failed.  Check that the other host serves the volume");
  check_verify (problems, volume, entry);
  list_foreach (problem, problems)
    add_to_host (search, volume->name, problem);
  if (json_array_size (problems) > 0)
    keep_unchecked (search, volume->name, entry);
  if (volume->conf == NULL || conf_this_node (volume->conf, host) == -1)
    return;
  check_key_files (search, volume->conf);
  if (check_mounted (search, volume->conf, pools_of_volume (volume->conf))) {
    check_pool (search, volume_file (volume->name, volume->conf));
    check_pool (search, volume_snapshots (volume->name, volume->conf));
  }
}

/* ---------------------------------------------------------------- the host */

/* Finds the commands that are not complete on both hosts.  A running command
 * can take hours, and causes no mail.  A cluster's timer continues TASK_PLACE,
 * and reports if that fails.
 */
static void
check_tasks (struct search *search)
{
  for (enum task_kind kind = 0; kind < TASK_KINDS; kind++) {
    json_auto_t *names = kind != TASK_PLACE ? task_list (kind) : NULL;

    list_foreach (one, names) {
      const char *name = json_string_value (one);

      if (search->previous == NULL || !task_is_locked (name))
        problems_add (search->problems, PROBLEM_UNFINISHED, name,
                      "%s: duetctl finish %s", task_describe (kind), name);
    }
  }
}

static void
check_record (struct search *search)
{
  const struct record *record = record_stored ();

  if (record_retires_this_host ())
    problems_add (search->problems, PROBLEM_RETIRED, PAIR_NAME, RECORD_RETIRED);
  for (size_t i = 0; i < record->retired_count && !task_is_locked (PAIR_NAME);
       i++)
    if (!record_retires_this_host () &&
        (record->retired[i].may_log_in ||
         (record->key != 0 &&
          record->retired[i].secrets[SECRET_LINK] == record->key) ||
         (record->witness != 0 &&
          record->retired[i].secrets[SECRET_WITNESS] == record->witness)))
      problems_add (search->problems, PROBLEM_UNFINISHED, PAIR_NAME,
                    "the retired host %s still has a login or a key.  Run the "
                    "setup again",
                    record->retired[i].name);
}

static void
check_cluster (struct search *search)
{
  json_auto_t *view = cluster_view_load ();

  if (!cluster_exists () || record_retires_this_host ())
    return;
  size_t own = json_array_size (search->problems);

  cluster_view_add_problems (search->problems, view);
  list_foreach (problem, search->problems)
    if (problem_i >= own)
      json_object_set_new (problem, "from_view", json_true ());
}

/* Finds the enabled nodes that have lost their configuration file. */
static void
check_units (struct search *search)
{
  json_auto_t *links = files_glob (NODES_UNIT_LINK ("*"));

  list_foreach (link, links) {
    char *name = files_text ("%s", strchr (json_string_value (link), '@') + 1);

    *strrchr (name, '.') = '\0';
    if (is_volume (name) || task_is_locked (name))
      continue;
    problems_add (search->problems, PROBLEM_CONF, name,
                  "%s/%s.conf is missing, but its node is enabled.  Copy the "
                  "file from the other host, or run: systemctl disable duet@%s",
                  conf_folder (), name, name);
    keep_unchecked (search, name, NULL);
  }
}

json_t *
problems_of_host (const struct settings *settings,
                  const struct volumes *volumes, json_t **list,
                  const json_t *previous)
{
  json_auto_t *mirrors = mirrors_list (), *locked = find_locked (volumes);
  struct search search = { settings, previous, json_array (), locked };

  *list = volumes_json (volumes, -1);
  if (*list == NULL)
    abort ();
  proxy_stalls_add (*list);
  thin_status_renew ();
  if (settings->error[0] != '\0')
    problems_add (search.problems, PROBLEM_CONF, "monitor.rc", "%s",
                  settings->error);
  for (size_t i = 0; i < volumes->count; i++)
    check_volume (&search, &volumes->list[i], json_array_get (*list, i));
  check_tasks (&search);
  check_record (&search);
  open_logins_add (search.problems);
  check_cluster (&search);
  /* The units belong to the default folder. */
  if (getenv ("DUET_CONF_DIR") == NULL) {
    CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

    check_units (&search);
    check_mounted (&search, NULL, POOL_DEFAULT);
    pool_health_add_problems (search.problems, pair);
  }
  problems_add_mirrors (search.problems, mirrors);
  return search.problems;
}
