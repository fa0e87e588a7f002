/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-check.c: checks this host.  health/node-findings.c judges each node.
 * This file adds what no node can know: units, tasks, pools, and the monthly
 * verify.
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
#include "health/node-findings.h"
#include "monitor.h"

enum {
  SYSTEMCTL_MS = 10000,
  /* A pool counts as nearly full until it is this far below full=. */
  FULL_MARGIN_PERCENT = 2,
};

struct search {
  const struct settings *settings;
  const struct findings *previous; /* of the previous run, or NULL */
  struct findings *findings;
  struct pool_results probes;
  /* The volumes on which a command ran before their nodes were asked. */
  struct strings was_locked;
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
host_check_compared_s (const struct volume *volume, uint64_t time_s)
{
  return time_s != 0 ? time_s : modified_s (volume->conf->path);
}

static void
touch (const char *path)
{
  if (fileio_make_folder (MONITOR_FOLDER, 0700) == -1 ||
      fileio_replace (path, "", 0600, FILEIO_OWN_GROUP) == -1)
    complain ("%s: %s", path, strerror (errno));
}

void
host_check_record_verify (const struct volume *volume, bool failed)
{
  if (failed)
    touch (failure_path (volume));
  else
    fileio_remove (failure_path (volume));
}

/* This empty file is touched if the monthly verify has read the only copy. */
#define one_copy_path(volume) \
  files_text (MONITOR_FOLDER "/%s.checked", (volume)->name)

uint64_t
host_check_one_copy_s (const struct volume *volume)
{
  return modified_s (one_copy_path (volume));
}

void
host_check_record_one_copy (const struct volume *volume)
{
  touch (one_copy_path (volume));
}

static void
check_verify (struct findings *findings, const struct volume *volume,
              const struct node_status *status)
{
  if (status->state.is_in_charge &&
      modified_s (failure_path (volume)) >
        host_check_compared_s (volume, status->compared.time_s))
    findings_note (findings, FINDING_UNVERIFIED, volume->name);
}

/* ------------------------------------------------------------------- pools */

static void
add_full (struct findings *findings, const char *subject,
          const struct free_space *space)
{
  const char *used = FINDINGS_NUMBER (space->used_percent);
  const char *left = SIZE_OF (space->free_bytes);

  switch (space->fullest) {
  case FREE_SPACE_FILE_SYSTEM:
    findings_note (findings, FINDING_FILE_SYSTEM_FULL, subject, used, left);
    break;
  case FREE_SPACE_THIN_DATA:
    findings_note (findings, FINDING_THIN_POOL_FULL, subject, used,
                   space->thin_pool, left);
    break;
  case FREE_SPACE_THIN_METADATA:
    findings_note (findings, FINDING_THIN_METADATA_FULL, subject, used,
                   space->thin_pool);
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
  if (search->previous != NULL &&
      findings_find (search->previous, PROBLEM_FULL, subject) != NULL)
    limit -= FULL_MARGIN_PERCENT;
  if (stat (subject, &found) == -1)
    findings_note (search->findings, FINDING_BAD_FOLDER, subject,
                   strerror (errno));
  else if (free_space_of_path (subject, &space) && space.used_percent >= limit)
    add_full (search->findings, subject, &space);
  free (file);
}

/* Returns false if POOL is down.  Other causes are problems of their own. */
static bool
check_mounted (struct search *search, const struct volume_conf *conf,
               const char *pool)
{
  char folder[POOL_PATH], why[POOL_WHY];

  if (!pools_is_missing (conf, pool, why))
    return !pool_health_was_down (search->probes, conf, pool, NULL);
  findings_note (search->findings, FINDING_POOL_MISSING,
                 pools_data_folder (conf, pool, folder), why);
  return false;
}

/* Names the disk of VOLUME: its pool, or else the place of its own file.
 * The caller frees the name.
 */
static char *
name_disk (const struct volume *volume)
{
  const struct volume_conf *conf = volume->conf;
  char host[CONF_HOST];
  int me = conf_this_node (conf, host);

  if (conf_find (conf, "file") == NULL)
    return format_text ("pool %s on %s", pools_of_volume (conf),
                        me != -1 ? conf->nodes[me].name : host);
  char *file = files_text ("%s", conf_value (conf, "file"));

  return format_text ("%s",
                      strncmp (file, "/dev/", 5) == 0 ? file : dirname (file));
}

/* Adds up the checksum errors of each disk. */
static void
check_checksums (struct findings *findings, const struct volumes *volumes,
                 const struct volume_row *rows)
{
  AUTO (counts, errors) = {};
  AUTO (pairs, names) = {};

  for (size_t i = 0; i < volumes->count; i++) {
    if (rows[i].status.checksums.errors == 0)
      continue;
    CLEANUP_FREE char *disk = name_disk (&volumes->list[i]);
    const char *others = lists_get (names, disk);
    CLEANUP_FREE char *all = others != NULL
      ? format_text ("%s, %s", others, rows[i].name)
      : format_text ("%s", rows[i].name);

    *lists_count (&errors, disk, 0) += rows[i].status.checksums.errors;
    lists_set (&names, disk, all);
  }
  vector_foreach (disk, errors)
    findings_note (findings, FINDING_WRONG_DATA, disk->key,
                   FINDINGS_NUMBER (disk->value), lists_get (names, disk->key));
}

/* ----------------------------------------------------------------- volumes */

bool
host_check_is_disabled (const struct volume *volume)
{
  const char *unit = NODE_UNIT (volume->name);
  const char *words[] = { "systemctl", "is-enabled", unit, NULL };
  CLEANUP_FREE char *control = volume_control (volume->name, volume->conf);
  bool stopped = control != NULL && access (control, F_OK) == -1;

  return stopped && run_limited (words, RUN_SILENT, SYSTEMCTL_MS) == 1;
}

/* Does a running command explain that VOLUME lacks a copy?  The mail ignores
 * that: it has its own delay, and must report a command that hangs.
 */
static bool
is_worked_on (const struct search *search, const struct volume *volume,
              const struct findings *findings)
{
  return search->previous == NULL &&
    (findings_find (findings, PROBLEM_DOWN, NULL) != NULL ||
     findings_find (findings, PROBLEM_DEGRADED, NULL) != NULL) &&
    (lists_has_text (search->was_locked, volume->name) ||
     task_is_locked (volume->name));
}

/* A running node needs these files only at its next start. */
static void
check_key_files (struct search *search, const struct volume_conf *conf)
{
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    if (conf_is_key_file (line) && access (line->value, F_OK) == -1 &&
        errno == ENOENT)
      findings_note (search->findings, FINDING_KEY_FILE_MISSING, line->value,
                     line->path, FINDINGS_NUMBER (line->line));
  }
}

/* No command explains these, and the clients may use the other host's node. */
static void
keep_harm (struct findings *findings)
{
  static const char *const kinds[] = { PROBLEM_STALLED, PROBLEM_UNSTORED,
                                       PROBLEM_UNREADABLE, PROBLEM_DIFFERENT };
  struct findings kept = { NULL };

  for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
    if (findings_find (findings, kinds[i], NULL) != NULL)
      findings_add (&kept, findings_find (findings, kinds[i], NULL), "");
  findings_free (findings);
  *findings = kept;
}

static void
check_volume (struct search *search, const struct volume *volume,
              struct volume_row *row)
{
  struct findings *own = &row->facts.findings;
  bool is_busy = is_worked_on (search, volume, own);
  char host[CONF_HOST];

  row->is_disabled = !is_busy &&
    findings_find (own, PROBLEM_DOWN, NULL) != NULL &&
    host_check_is_disabled (volume);
  if (is_busy)
    keep_harm (own);
  else {
    /* A state that should be brief causes a mail if it lasts. */
    if (search->previous != NULL && own->first == NULL &&
        row->facts.problem != NULL)
      findings_note (own, FINDING_DEGRADED, row->facts.problem);
    check_verify (own, volume, &row->status);
  }
  /* A host of 0.8 would mail that a disabled node is down. */
  findings_foreach (one, own)
    if (!row->is_disabled || strcmp (one->kind, PROBLEM_DOWN) != 0)
      findings_add (search->findings, one, volume->name);
  if (is_busy || row->is_disabled || volume->conf == NULL ||
      conf_this_node (volume->conf, host) == -1)
    return;
  check_key_files (search, volume->conf);
  if (check_mounted (search, volume->conf, pools_of_volume (volume->conf))) {
    check_pool (search, volume_file (volume->name, volume->conf));
    check_pool (search, volume_snapshots (volume->name, volume->conf));
  }
}

/* ---------------------------------------------------------------- the host */

/* Finds the commands that are not complete on both hosts.  A running command
 * can take hours, and is no problem.  A cluster's timer continues TASK_PLACE,
 * and reports if that fails.
 */
static void
check_tasks (struct search *search)
{
  for (enum task_kind kind = 0; kind < TASK_KINDS; kind++) {
    AUTO (strings, names) = kind != TASK_PLACE ? task_list (kind)
                                               : (struct strings){};

    vector_foreach (one, names) {
      const char *name = *one;

      if (!lists_has_text (search->was_locked, name) && !task_is_locked (name))
        findings_note (search->findings, FINDING_TASK, name,
                       task_describe (kind));
    }
  }
}

static void
check_record (struct search *search)
{
  const struct record *record = record_stored ();

  if (record_retires_this_host ())
    findings_note (search->findings, FINDING_RETIRED, RECORD_RETIRED);
  for (size_t i = 0; i < record->retired_count && !task_is_locked (PAIR_NAME);
       i++)
    if (!record_retires_this_host () &&
        (record->retired[i].may_log_in ||
         (record->key != 0 &&
          record->retired[i].secrets[SECRET_LINK] == record->key) ||
         (record->witness != 0 &&
          record->retired[i].secrets[SECRET_WITNESS] == record->witness)))
      findings_note (search->findings, FINDING_RETIRED_HAS_KEY,
                     record->retired[i].name);
}

/* Finds the enabled nodes that have lost their configuration file. */
static void
check_units (struct search *search)
{
  CLEANUP_GLOB glob_t links = { 0 };

  glob (NODES_UNIT_LINK ("*"), 0, NULL, &links);
  for (size_t i = 0; i < links.gl_pathc; i++) {
    char *name = files_text ("%s", strchr (links.gl_pathv[i], '@') + 1);

    *strrchr (name, '.') = '\0';
    if (!is_volume (name) && !task_is_locked (name))
      findings_note (search->findings, FINDING_UNIT_WITHOUT_FILE, name,
                     conf_folder ());
  }
}

void
host_check (struct world_sources *sources, const struct settings *settings,
            const struct volumes *volumes, const struct findings *previous)
{
  AUTO (mirror_rows, mirrors) = mirrors_rows ();
  CLEANUP_VECTOR struct strings locked = {};

  for (size_t i = 0; i < volumes->count; i++)
    if (task_is_locked (volumes->list[i].name))
      vector_add (&locked, volumes->list[i].name);
  struct search search = { settings, previous, &sources->findings,
                           sources->probes, locked };

  sources->is_checked_now = true;
  sources->volumes = rows_ask (volumes, sources->probes, -1);
  proxy_stalls_add (&sources->volumes);
  thin_status_renew ();
  if (settings->error[0] != '\0')
    findings_note (search.findings, FINDING_BAD_SETTINGS, "monitor.rc",
                   settings->error);
  for (size_t i = 0; i < volumes->count; i++)
    check_volume (&search, &volumes->list[i], &sources->volumes.at[i]);
  check_checksums (search.findings, volumes, sources->volumes.at);
  schedule_check (sources, volumes);
  check_tasks (&search);
  check_record (&search);
  open_logins_add (search.findings);
  /* The units belong to the default folder. */
  if (getenv ("DUET_CONF_DIR") == NULL) {
    check_units (&search);
    check_mounted (&search, NULL, POOL_DEFAULT);
    pool_health_add_findings (search.findings, sources->probes, sources->pair);
  }
  node_findings_add_mirrors (search.findings, mirrors);
}
