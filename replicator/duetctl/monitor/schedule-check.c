/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedule-check.c: finds late schedules.  The snapshots themselves show when a
 * schedule has last succeeded, on whichever host.  So a timer that does not
 * run, or a backup that hangs in its folder, is found too.
 */
#include <sys/stat.h>

#include "duetctl/backup/schedule.h"
#include "duetctl/history/history.h"
#include "monitor.h"

enum { DAY_S = 24 * 3600 };

/* Returns since when the setting LINE can have been followed on this host. */
static uint64_t
valid_since_s (const struct conf_line *line, uint64_t now_s)
{
  struct timespec up = {};
  struct stat file = {};

  clock_gettime (CLOCK_BOOTTIME, &up);
  stat (line->path, &file);
  uint64_t boot_s = now_s - least (now_s, (uint64_t) up.tv_sec);

  return (uint64_t) file.st_mtime > boot_s ? (uint64_t) file.st_mtime : boot_s;
}

static bool
is_late (const struct volume *volume, enum schedule_kind kind, uint64_t now_s)
{
  const struct conf_line *line = conf_find (volume->conf, schedules_key (kind));
  struct retain_rules rules = schedules_parse (line != NULL ? line->value
                                                            : NULL);

  if (!rules.exists)
    return false;
  AUTO (snapshot_list, list) = schedule_ask_snapshots (volume);

  return list.exists &&
    schedule_is_late (kind, &rules, list.items, valid_since_s (line, now_s),
                      now_s);
}

static void
check_late (struct findings *findings, const struct volumes *volumes,
            const struct volume_row *rows, enum schedule_kind kind)
{
  const char *here = history_this_host ();
  char host[CONF_HOST] = "";
  CLEANUP_FREE char *names = NULL;

  for (size_t i = 0; i < volumes->count; i++)
    if (rows[i].status.state.is_in_charge &&
        is_late (&volumes->list[i], kind, (uint64_t) time (NULL))) {
      format_append (&names, "%s%s", names != NULL ? ", " : "", rows[i].name);
      if (kind == SCHEDULE_BACKUPS)
        schedules_folder (volumes->list[i].conf, host);
    }
  if (names != NULL && kind == SCHEDULE_SNAPSHOTS)
    findings_note (findings, FINDING_SNAPSHOTS_LATE, here, names);
  else if (names != NULL)
    findings_note (findings, FINDING_BACKUPS_LATE, here, names,
                   host[0] != '\0' ? host : here);
}

static void
check_gave_way (struct findings *findings, const struct volume_row *rows,
                size_t count)
{
  CLEANUP_FREE char *names = NULL;

  for (size_t i = 0; i < count; i++)
    if (rows[i].status.snapshots.gave_way_s + DAY_S > (uint64_t) time (NULL))
      format_append (&names, "%s%s", names != NULL ? ", " : "", rows[i].name);
  if (names != NULL)
    findings_note (findings, FINDING_GAVE_WAY, history_this_host (), names);
}

void
schedule_check (struct world_sources *sources, const struct volumes *volumes)
{
  const struct schedule_failures failures = sources->backups;
  const struct volume_row *rows = sources->volumes.at;
  struct findings *findings = &sources->findings;

  vector_foreach (one, failures)
    if (one->volume[0] == '\0')
      findings_note (findings, FINDING_BACKUP_FOLDER, history_this_host (),
                     one->text);
    else
      findings_note (findings, FINDING_BACKUP_FAILED, one->volume, one->text);
  check_late (findings, volumes, rows, SCHEDULE_SNAPSHOTS);
  /* A failure says more. */
  if (failures.count == 0)
    check_late (findings, volumes, rows, SCHEDULE_BACKUPS);
  check_gave_way (findings, rows, volumes->count);
}
