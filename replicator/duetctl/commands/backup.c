/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * backup.c: "duetctl backup", and the runs of the schedules.
 */
#include "base/clock.h"
#include "duetctl/backup/save.h"
#include "duetctl/backup/schedule.h"
#include "duetctl/commands.h"
#include "duetctl/commands/answers.h"

struct nbd_reader_backup_options
backup_options (const struct command_line *line)
{
  struct nbd_reader_backup_options options = {
    .name = line->words[0],
    .file = line->words[1],
    .since = line->options[OPTION_SINCE],
    .from_count = line->from_count,
    .rate = line->rate,
  };

  memcpy (options.from, line->from, sizeof options.from);
  return options;
}

int
run_backup (const struct command_line *line)
{
  char took[SIZE_TEXT];
  uint64_t began_us = clock_us ();
  CLEANUP_FREE char *only = line->volume == NULL && line->socket == NULL
    ? volume_only_name ()
    : NULL;
  struct save_job job = { .options = backup_options (line),
                          .volume = only != NULL ? only : line->volume };
  int status = nbd_reader_find_nodes (&job.options, line->socket, job.volume);

  if (status != EXIT_OK)
    return status;
  bool is_made = save_snapshot (&job);

  if (is_made)
    printf ("%s: %s of %s copied in %s\n", job.options.file,
            SIZE_OF (job.copied), SIZE_OF (job.size),
            format_duration (clock_us () - began_us, took));
  nbd_reader_free_nodes (&job.options);
  return is_made ? EXIT_OK : EXIT_REFUSED;
}

int
run_schedule (const struct command_line *line)
{
  CLEANUP_VOLUMES struct volumes volumes = {};

  if (!volumes_list (&volumes))
    return EXIT_REFUSED;
  return (strcmp (line->command->name, "backup") == 0
            ? schedule_run_backups (&volumes)
            : schedule_run_snapshots (&volumes))
    ? EXIT_OK
    : EXIT_REFUSED;
}

int
answer_due (struct request *)
{
  CLEANUP_VOLUMES struct volumes volumes = {};

  if (!volumes_list (&volumes))
    return EXIT_REFUSED;
  AUTO (schedule_dues, all) = schedule_list_own (&volumes, SCHEDULE_SNAPSHOTS);
  CLEANUP_VECTOR struct schedule_dues backups = schedule_list_own (
    &volumes, SCHEDULE_BACKUPS);

  vector_foreach (one, backups)
    vector_add (&all, *one);
  return answers_reply (AS (schedule_dues, &all));
}
