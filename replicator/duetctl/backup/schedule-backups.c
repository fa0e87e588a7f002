/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedule-backups.c: makes the backups that are due.  A run that was killed
 * leaves a snapshot and unfinished files, which the next one deletes.
 */
#include "archive.h"
#include "base/clock.h"
#include "duetctl/host/world-store.h"
#include "save.h"
#include "schedule.h"

/* After a failure, attempts take at most a fifth of the time. */
enum { PAUSE_S = 15 * 60, PAUSE_FACTOR = 4 };

struct run {
  struct schedule_failures before, now;
};

/* A volume whose archive is locked. */
struct member {
  const char *name;
  struct retain_rules rules;
  struct archive archive;
};

VECTOR (members, struct member);

/* ----------------------------------------------------------------- failures */

/* The world belongs to the default folder. */
static bool
has_world (void)
{
  return getenv ("DUET_CONF_DIR") == NULL;
}

static struct schedule_failures
load_failures (void)
{
  struct schedule_failures failures = {};

  if (has_world ())
    world_file_load (WORLD_BACKUPS, AS (schedule_failures, &failures));
  return failures;
}

/* Takes the collected messages.  Only a new failure is logged. */
static void
note_failure (struct run *run, const char *volume, uint64_t pause_s)
{
  CLEANUP_FREE char *text = complain_take ();
  const struct schedule_failure *old = vector_find (run->before, volume,
                                                    volume);

  if (vector_find (run->now, volume, volume) != NULL)
    return;
  if (old == NULL || strcmp (old->text, text) != 0)
    fprintf (stderr, "duetctl: %s%s%s\n", volume, *volume != 0 ? ": " : "",
             text);
  vector_add (&run->now,
              (struct schedule_failure){ lists_copy_text (volume),
                                         lists_copy_text (text),
                                         (uint64_t) time (NULL), pause_s });
}

/* If the pause after a failure of VOLUME still lasts, keeps that failure. */
static bool
is_paused (struct run *run, const char *volume)
{
  const struct schedule_failure *old = vector_find (run->before, volume,
                                                    volume);

  if (old == NULL || (uint64_t) time (NULL) - old->time_s >= old->pause_s)
    return false;
  vector_add (&run->now,
              (struct schedule_failure){ lists_copy_text (volume),
                                         lists_copy_text (old->text),
                                         old->time_s, old->pause_s });
  return true;
}

/* --------------------------------------------------------------- one volume */

static struct snapshot_list
ask_snapshots (const char *volume)
{
  struct snapshot_list list = {};

  ask_volume_current (volume, REQUEST ("snapshots"), AS (snapshot_list, &list));
  return list;
}

/* Returns the snapshot of BACKUP, if it is intact.  BACKUP may be NULL. */
static const struct snapshot_item *
find_snapshot (struct snapshot_items items, const struct archive_backup *backup)
{
  const struct snapshot_item *found = NULL;

  if (backup != NULL)
    found = vector_find (items, name,
                         SCHEDULE_NAME (SCHEDULE_BACKUPS, backup->time));
  return found != NULL && strcmp (found->state, "lost") != 0 ? found : NULL;
}

/* Releases the snapshot of the last backup, and deletes the others.  If the
 * folder lacks that backup, a released one still shows when it was made.
 */
static bool
tidy_snapshots (const struct member *member)
{
  AUTO (snapshot_list, list) = ask_snapshots (member->name);
  const struct snapshot_item *last = find_snapshot (
    list.items, archive_last (&member->archive));

  if (last != NULL && strcmp (last->state, "kept") == 0 &&
      !schedule_drop (member->name, "release", last->id))
    return false;
  vector_foreach (one, list.items)
    if (one != last && schedule_time_of (SCHEDULE_BACKUPS, one) != 0 &&
        (last != NULL || strcmp (one->state, "released") != 0))
      schedule_drop (member->name, "delete", one->id);
  return list.exists;
}

/* The list is old, and another host may have made the backup meanwhile. */
static bool
is_still_due (const struct member *member)
{
  AUTO (snapshot_list, list) = ask_snapshots (member->name);

  return schedule_is_due (SCHEDULE_BACKUPS, &member->rules, list.items,
                          (uint64_t) time (NULL));
}

/* Returns the folder for the backups of VOLUME, which the caller frees, or NULL
 * after printing an error.
 */
static char *
find_folder (const char *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  const char *folder = schedules_folder (conf, (char[CONF_HOST]){ "" });

  if (folder == NULL)
    return fail_with (
      NULL,
      "backups= is set, but they have no folder.  Mount a share "
      "or a disk, and run: duetctl set backup-folder=FOLDER");
  return archive_check_target (folder, conf) ? format_text ("%s", folder)
                                             : NULL;
}

static bool
check_no_clone (const char *volume)
{
  return names_template (volume) == NULL ||
    fail_with (false,
               "it is a linked clone, so a backup would lack the data of its "
               "template.  Use vzdump, and run: duetctl set %s backups=none",
               volume);
}

/* Adds the volume of DUE to MEMBERS, if its backup can begin. */
static void
admit (struct run *run, struct members *members, const struct schedule_due *due)
{
  struct member member = { due->name, schedules_parse (due->rules), {} };
  CLEANUP_FREE char *folder = find_folder (due->name);

  if (folder == NULL) {
    note_failure (run, "", 0);
    return;
  }
  if (is_paused (run, due->name))
    return;
  /* Only the node knows which volume has this name at present. */
  AUTO (node_status, status) = find_node_status (due->name);

  if (status.volume_id == NULL || status.volume_id[0] == '\0')
    return;
  bool is_open = check_no_clone (due->name) &&
    archive_open (&member.archive, folder, due->name, status.volume_id);

  /* Shorter rules may have to make the room for this backup. */
  if (!is_open ||
      (member.archive.lock != NULL &&
       (!tidy_snapshots (&member) ||
        !archive_expire (&member.archive, &member.rules))))
    note_failure (run, due->name, 0);
  else if (member.archive.lock != NULL && is_still_due (&member)) {
    vector_add (members, member);
    return;
  }
  archive_close (&member.archive);
}

/* Saves the snapshot at TIME as an increment on BASE, unless that is NULL. */
static bool
save_backup (struct member *member, uint64_t time,
             const struct archive_backup *base)
{
  struct archive_backup next = archive_next (&member->archive, time,
                                             base == NULL);
  CLEANUP_FREE char *file = archive_path (&member->archive, &next, ARCHIVE_NEW);
  CLEANUP_FREE char *base_file = base != NULL
    ? archive_path (&member->archive, base, ARCHIVE_IMAGE)
    : NULL;
  const char *since = SCHEDULE_NAME (SCHEDULE_BACKUPS,
                                     base != NULL ? base->time : 0);
  struct save_job job = {
    .options = { .name = SCHEDULE_NAME (SCHEDULE_BACKUPS, time),
                 .file = file,
                 .since = base != NULL ? since : NULL },
    .volume = member->name,
    .base = base_file,
    .is_unattended = true,
  };
  bool is_saved = nbd_reader_find_nodes (&job.options, NULL, member->name) ==
      EXIT_OK &&
    save_snapshot (&job);

  nbd_reader_free_nodes (&job.options);
  if (is_saved && archive_commit (&member->archive, &next, job.size))
    return true;
  archive_drop_unfinished (&member->archive);
  return false;
}

/* If an increment fails, its chain may be damaged, so a new one begins. */
static bool
back_up (struct member *member, uint64_t time)
{
  AUTO (snapshot_list, list) = ask_snapshots (member->name);
  const struct archive_backup *base = archive_find_base (&member->archive,
                                                         time);
  bool is_saved = find_snapshot (list.items, base) != NULL &&
    save_backup (member, time, base);

  free (complain_take ());
  is_saved = is_saved || save_backup (member, time, NULL);
  return tidy_snapshots (member) && is_saved &&
    archive_expire (&member->archive, &member->rules);
}

/* -------------------------------------------------------------- all volumes */

static void
back_up_group (struct run *run, struct schedule_dues group)
{
  CLEANUP_VECTOR struct members members = {};
  CLEANUP_VECTOR struct schedule_dues admitted = {};

  vector_foreach (due, group) {
    free (complain_take ());
    admit (run, &members, due);
    if (members.count > admitted.count)
      vector_add (&admitted, *due);
  }
  uint64_t now_s = (uint64_t) time (NULL);
  bool has_snapshot = members.count > 0 &&
    schedule_create (admitted, SCHEDULE_NAME (SCHEDULE_BACKUPS, now_s));
  CLEANUP_FREE char *why = complain_take ();

  vector_foreach (member, members) {
    uint64_t began_ms = clock_ms ();

    if (!has_snapshot) {
      complain ("%s", why);
      note_failure (run, member->name, 0);
    }
    else if (!back_up (member, now_s))
      note_failure (run, member->name,
                    PAUSE_S + PAUSE_FACTOR * (clock_ms () - began_ms) / 1000);
    archive_close (&member->archive);
  }
}

bool
schedule_run_backups (const struct volumes *volumes)
{
  AUTO (schedule_dues, dues) = schedule_list (volumes, SCHEDULE_BACKUPS);
  struct run run = { .before = load_failures () };

  complain_collect (true);
  for (size_t i = 0; i < dues.count; i++) {
    CLEANUP_VECTOR struct schedule_dues group = schedule_group (dues, i);

    back_up_group (&run, group);
  }
  complain_collect (false);
  bool is_done = run.now.count == 0;

  if (has_world () &&
      !schema_equal (AS (schedule_failures, &run.before),
                     AS (schedule_failures, &run.now)))
    is_done &= world_store (WORLD_BACKUPS, AS (schedule_failures, &run.now));
  schedule_failures_clear (&run.before);
  schedule_failures_clear (&run.now);
  return is_done;
}
