/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirrors.c: compares the report of each mirror with the volumes that it should
 * have.  duetctl/mirror/catalog.c writes the reports.  A report may come from
 * another site, so any key may be missing, and its text is not trusted.  Its
 * times are those of the mirror's clock; the pair adds its own as "received".
 */
#include <errno.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/id-text.h"
#include "base/values.h"
#include "mirror-files.h"
#include "mirrors.h"
#include "conf/volumes.h"

enum {
  /* A mirror is late if it has missed a whole round, plus this time or one more
   * interval, whichever is shorter.
   */
  SLACK_S = 300,
  SKEW_S = 300, /* clocks may differ by this time */
  /* A round that has not reported for this time has stopped. */
  RUNNING_S = 180,
  TEXT_MAX = 1024,
  VOLUMES_MAX = 256, /* in one report */
};

#define SELF mirror_row
static SCHEMA_STRUCT (mirror_row, OBJECT,
                      FIELD (mirror, "mirror", .always = true),
                      FIELD (volume, "volume", .always = true),
                      FIELD (time, "time", .or_null = true),
                      FIELD (age_s, "age_s", .always = true),
                      FIELD (interval_s, "interval_s", .always = true),
                      FIELD (left_bytes, "left_bytes", .always = true),
                      FIELD (is_late, "late", .always = true),
                      FIELD (is_slow, "too_slow", .always = true),
                      FIELD (has_warning, "warning", .always = true),
                      FIELD (text, "text", .always = true));
#undef SELF

SCHEMA_VECTOR (mirror_rows, LIST, mirror_row);

/* The files of one mirror. */
struct files {
  const char *name;
  struct mirror_settings settings;
  struct mirror_report report;
  bool is_mirror;       /* this machine has the states */
  char error[TEXT_MAX]; /* why a file cannot be read, or "" */
};

/* One volume in a report, at the present time. */
struct view {
  struct mirror_volume volume;
  const char *error; /* of the last connection */
  uint64_t interval_s, age_s, left_bytes;
  bool has_state, is_late, is_slow;
  const char *warning, *mirror;
};

static uint64_t
seconds_between (uint64_t earlier, uint64_t later)
{
  return later > earlier ? later - earlier : 0;
}

/* The age must be right even if the clocks of the sites differ.  So it has one
 * part on the mirror's clock, and one on this machine's.
 */
static struct view
view_of (const struct files *files, struct mirror_report report,
         struct mirror_volume volume)
{
  struct view view = {
    volume,
    report.error,
    .interval_s = files->settings.has_interval ? files->settings.interval_s
                                               : report.interval_s,
    .has_state = volume.made != 0,
    .warning = report.warning != NULL ? report.warning : volume.warning,
    .mirror = files->name,
  };
  uint64_t now = (uint64_t) time (NULL), sent = report.time;
  uint64_t received = report.received != 0 ? report.received : sent;
  uint64_t made = view.has_state ? volume.made : volume.added;
  uint64_t slack_s = view.interval_s < SLACK_S ? view.interval_s : SLACK_S;

  view.age_s = seconds_between (made, sent) + seconds_between (received, now);
  if (seconds_between (received, now) < RUNNING_S)
    view.left_bytes = volume.left_bytes;
  view.is_slow = volume.took_s > view.interval_s;
  if (volume.is_deleted)
    return view;
  view.is_late = view.age_s > 2 * view.interval_s + slack_s &&
    (view.has_state || view.left_bytes == 0);
  if (view.warning[0] == '\0' &&
      (made > sent + SKEW_S || received > now + SKEW_S ||
       sent > received + SKEW_S || received > sent + SKEW_S))
    view.warning = "a clock is wrong: check the date at both sites";
  return view;
}

static void
print_time (FILE *out, uint64_t seconds)
{
  if (seconds < 120)
    fprintf (out, "%" PRIu64 " s", seconds);
  else if (seconds < 2 * 3600)
    fprintf (out, "%" PRIu64 " min", seconds / 60);
  else if (seconds < 48 * 3600)
    fprintf (out, "%" PRIu64 " h", seconds / 3600);
  else
    fprintf (out, "%" PRIu64 " days", seconds / (24 * 3600));
}

/* Returns the reason why the volume has no newer state, or "". */
static const char *
reason_of (const struct view *view, char text[TEXT_MAX])
{
  if (view->volume.is_deleted)
    return "the source has deleted the volume";
  if (view->volume.is_promoted)
    return "promoted at the mirror; see \"Return\" in docs/mirror.md";
  if (view->volume.error[0] != '\0')
    return view->volume.error;
  if (view->left_bytes > 0 || view->age_s <= view->interval_s)
    return "";
  if (view->error[0] != '\0' || !view->is_late)
    return view->error;
  snprintf (text, TEXT_MAX,
            "no round succeeds: duetctl mirror sync %.100s shows why, on the "
            "side that connects",
            view->mirror);
  return text;
}

static char *
describe (const struct view *view)
{
  char text[TEXT_MAX] = "", size[VALUES_TEXT];
  FILE *out = fmemopen (text, sizeof text - 1, "w");
  const char *reason = reason_of (view, (char[TEXT_MAX]){ "" });

  if (out == NULL)
    return lists_copy_text ("");
  if (view->has_state)
    print_time (out, view->age_s);
  fprintf (out, "%s%s", view->has_state ? " old" : "no restore point yet",
           view->is_late ? ", late" : "");
  if (view->left_bytes > 0)
    fprintf (out, "; %s left",
             values_human_size (view->left_bytes, false, size));
  if (view->left_bytes > 0 && view->volume.left_s > 0) {
    fprintf (out, ", about ");
    print_time (out, view->volume.left_s);
  }
  if (view->is_slow) {
    fprintf (out, "; the line is too slow for the interval: a round takes ");
    print_time (out, view->volume.took_s);
  }
  if (reason[0] != '\0')
    fprintf (out, "; %s", reason);
  if (view->warning[0] != '\0')
    fprintf (out, "; %s", view->warning);
  fclose (out);
  return lists_copy_text (text);
}

/* ------------------------------------------------------------------ files */

static const char *
path_of (const struct files *files, const char *file, char path[PATH_MAX])
{
  snprintf (path, PATH_MAX, MIRRORS_FOLDER "/%s/%s", files->name, file);
  return path;
}

static bool
has_file (const struct files *files, const char *file)
{
  return access (path_of (files, file, (char[PATH_MAX]){ "" }), F_OK) == 0 ||
    errno != ENOENT;
}

#define load(to, files, file) \
  schema_read_file (to, path_of (files, file, (char[PATH_MAX]){ "" }))

/* Sets files->error, because FILE has no valid content. */
static void
note_unreadable (struct files *files, const char *file)
{
  char path[PATH_MAX];
  int error = access (path_of (files, file, path), R_OK) == 0 ? 0 : errno;

  snprintf (files->error, sizeof files->error,
            "%.400s cannot be read: %s.  Run duetctl mirror add %.100s again",
            path, error != 0 ? strerror (error) : "it is damaged", files->name);
}

/* Returns false if the mirror was removed. */
static bool
read_files (struct files *files)
{
  bool has_report = has_file (files, MIRRORS_REPORT);

  if (!has_report && !has_file (files, MIRRORS_SETTINGS))
    return false;
  files->is_mirror = has_file (files, MIRRORS_CATALOG);
  load (AS (mirror_report, &files->report), files, MIRRORS_REPORT);
  load (AS (mirror_settings, &files->settings), files, MIRRORS_SETTINGS);
  if (!files->report.has_volumes && (has_report || files->is_mirror))
    note_unreadable (files, MIRRORS_REPORT);
  if (!files->settings.has_interval)
    note_unreadable (files, MIRRORS_SETTINGS);
  return true;
}

/* Returns 0 if PATH does not exist. */
static uint64_t
time_of_change (const char *path)
{
  struct stat file;

  return path != NULL && stat (path, &file) == 0 ? (uint64_t) file.st_ctime : 0;
}

/* ------------------------------------------------------------------- rows */

bool
mirrors_can_cover (const struct volume_conf *conf)
{
  return conf == NULL ||
    ((conf->key != 0 || conf_this_node (conf, (char[CONF_HOST]){ "" }) != -1) &&
     conf_find (conf, "proxy-snapshots-only") == NULL);
}

/* Should the mirror have the volume NAME of this host? */
static bool
is_expected (const struct files *files, const char *name)
{
  if (files->is_mirror || !files->settings.has_interval ||
      (files->settings.selects &&
       !lists_has_text (files->settings.volumes, name)))
    return false;
  char error[CONF_ERROR], *path = conf_path (name);
  struct volume_conf *conf = path != NULL ? conf_read (path, error) : NULL;
  bool expected = mirrors_can_cover (conf);

  conf_free (conf);
  free (path);
  return expected;
}

static struct mirror_row
reported_row (const struct files *files, struct mirror_report report,
              struct mirror_volume volume)
{
  struct view view = view_of (files, report, volume);

  return (struct mirror_row){
    .mirror = lists_copy_text (files->name),
    .volume = lists_copy_text (volume.name),
    .text = describe (&view),
    .time = volume.made,
    .age_s = view.age_s,
    .interval_s = view.interval_s,
    .left_bytes = view.left_bytes,
    .is_late = view.is_late,
    .is_slow = view.is_slow,
    .has_warning = view.warning[0] != '\0',
  };
}

/* The report lacks the volume NAME.  Its age counts from the last change of its
 * configuration, or of the mirror's settings.
 */
static struct mirror_row
missing_row (const struct files *files, const char *name)
{
  char *path = conf_path (name), settings[PATH_MAX];
  uint64_t created = time_of_change (path);
  uint64_t set_up = time_of_change (
    path_of (files, MIRRORS_SETTINGS, settings));
  struct mirror_volume volume = { .name = name, .error = "", .warning = "" };
  const struct mirror_report report = { .time = (uint64_t) time (NULL),
                                        .error = files->report.error };

  volume.added = created > set_up ? created : set_up;
  free (path);
  return reported_row (files, report, volume);
}

static struct mirror_row
error_row (const struct files *files, const char *name)
{
  struct mirror_row row = missing_row (files, name);

  row.is_late = true;
  lists_set_text (&row.text, files->error);
  return row;
}

/* Adds a row if the last monthly verify has had a problem. */
static void
add_verify (struct mirror_rows *rows, const struct files *files)
{
  char text[TEXT_MAX];
  AUTO (mirror_verified, last) = {};

  load (AS (mirror_verified, &last), files, MIRRORS_VERIFIED);
  if (last.problem == NULL)
    return;
  struct mirror_row row = missing_row (files, "*");

  snprintf (text, sizeof text,
            "the monthly verify %.100s: journalctl -u duet-verify shows more.  "
            "Fix the cause, and run here: duetctl mirror verify %.100s",
            last.problem, files->name);
  row.is_late = false;
  row.has_warning = true;
  lists_set_text (&row.text, text);
  vector_add (rows, row);
}

static void
add_all (struct mirror_rows *rows, const struct files *files)
{
  AUTO (strings, reported) = {};
  struct volumes volumes = { .count = 0 };
  char error[CONF_ERROR];

  if (files->error[0] != '\0')
    vector_add (rows, error_row (files, "*"));
  add_verify (rows, files);
  vector_foreach (volume, files->report.volumes) {
    if (volume - files->report.volumes.at == VOLUMES_MAX)
      break;
    vector_add (rows, reported_row (files, files->report, *volume));
    if (!volume->is_deleted)
      lists_add_text (&reported, "%s", volume->name);
  }
  if (files->error[0] != '\0' || !volumes_read (&volumes, error))
    return;
  for (size_t i = 0; i < volumes.count; i++)
    if (!lists_has_text (reported, volumes.list[i].name) &&
        is_expected (files, volumes.list[i].name))
      vector_add (rows, missing_row (files, volumes.list[i].name));
  volumes_free (&volumes);
}

/* Adds the row of the volume with this ID or of the copy NAME, if it has one.
 * A report that repeats a volume must not inflate the node's status.
 */
static void
add_one (struct mirror_rows *rows, const struct files *files, const char *id,
         const char *name)
{
  const struct mirror_volume *found = files->is_mirror
    ? vector_find (files->report.volumes, copy, name)
    : vector_find (files->report.volumes, id, id);

  if (files->error[0] != '\0')
    vector_add (rows, error_row (files, name));
  else if ((found == NULL || found->is_deleted) && is_expected (files, name))
    vector_add (rows, missing_row (files, name));
  else if (found != NULL)
    vector_add (rows, reported_row (files, files->report, *found));
}

/* If NAME is NULL, lists all volumes. */
static struct mirror_rows
list_matching (const char *id, const char *name)
{
  struct mirror_rows rows = {};
  glob_t found = { 0 };

  if (glob (MIRRORS_FOLDER "/*/", GLOB_ERR, NULL, &found) == GLOB_ABORTED &&
      errno != ENOENT && geteuid () == 0) {
    const struct files all = { "*", .report.error = "",
                               .error = MIRRORS_FOLDER " cannot be read" };

    vector_add (&rows, error_row (&all, "*"));
  }
  for (size_t i = 0; i < found.gl_pathc; i++) {
    struct files files = { .name = basename (found.gl_pathv[i]) };

    if (!read_files (&files))
      continue;
    if (name == NULL)
      add_all (&rows, &files);
    else
      add_one (&rows, &files, id, name);
    mirror_settings_clear (&files.settings);
    mirror_report_clear (&files.report);
  }
  globfree (&found);
  return rows;
}

struct mirror_rows
mirrors_rows (void)
{
  return list_matching (NULL, NULL);
}

struct mirror_rows
mirrors_of_volume (uint64_t id, const char *name)
{
  return name != NULL
    ? list_matching (id_text (id, (char[ID_TEXT]){ "" }), name)
    : (struct mirror_rows){};
}
