/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * restore.c: "duetctl restore" lists the scheduled backups, or creates a volume
 * from one.  It needs only their folder, so it works on a new pair or cluster.
 */
#include "conf/schedules.h"
#include "duetctl/backup/archive.h"
#include "duetctl/backup/schedule.h"
#include "duetctl/commands.h"
#include "duetctl/output/table.h"

struct found {
  const char *name, *volume, *id, *file;
  uint64_t time, size_bytes, file_bytes;
  bool is_full, is_whole;
  const struct archive *archive;
  const struct archive_backup *backup;
};

VECTOR (founds, struct found);
SCHEMA_DECLARE (founds);

#define SELF found
static SCHEMA_STRUCT (found, OBJECT, FIELD (name, "backup"),
                      FIELD (volume, "volume"), FIELD (id, "volume_id"),
                      FIELD (time, "time"), FIELD (file, "file"),
                      FIELD (is_full, "full", .always = true),
                      FIELD (is_whole, "complete", .always = true),
                      FIELD (size_bytes, "size_bytes", .always = true),
                      FIELD (file_bytes, "file_bytes", .always = true));
#undef SELF
SCHEMA_VECTOR (founds, LIST, found);

/* Returns the folder, which the caller frees, or NULL after printing an error.
 */
static char *
find_target (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  char host[CONF_HOST];
  const char *folder = schedules_folder (pair, host);

  if (is_given (line, OPTION_FROM))
    return format_text ("%s", line->options[OPTION_FROM]);
  if (folder == NULL)
    return fail_with (NULL,
                      "restore: pair.conf has no backup-folder=.  Give the "
                      "folder with --from=FOLDER.");
  if (host[0] != '\0' && !schedule_is_folder_host (pair, host))
    return fail_with (NULL,
                      "the backups are on %s.  Run the command there, or give "
                      "--from=FOLDER.",
                      host);
  return format_text ("%s", folder);
}

/* Adds the backups that WANTED names: VOLUME, VOLUME@TIME, or NULL for all. */
static void
add_backups (struct founds *list, const struct archive *archive,
             const char *wanted)
{
  vector_foreach (backup, archive->backups) {
    const char *name = files_text ("%s@%s", archive->name,
                                   UTC_OF (backup->time));

    if (wanted != NULL && strcmp (wanted, archive->name) != 0 &&
        strcmp (wanted, name) != 0)
      continue;
    struct archive_facts facts = archive_read_facts (archive, backup);

    vector_add (list,
                (struct found){
                  lists_copy_text (name), lists_copy_text (archive->name),
                  lists_copy_text (archive->id),
                  archive_path (archive, backup, ARCHIVE_IMAGE), backup->time,
                  facts.size_bytes, facts.file_bytes, backup->is_full,
                  archive_chain_start (archive, backup) != NULL, archive,
                  backup });
  }
}

static void
show (struct founds list)
{
  AUTO (table, table) = table_new ("BACKUP,LOCAL TIME,SIZE,STORED,KIND,ID");

  vector_foreach (one, list) {
    const char *kind = one->is_full ? "full" : "increment";

    table_add_row (&table,
                   WORDS (one->name,
                          format_time (one->time, (char[SIZE_TEXT]){ "" }),
                          SIZE_OF (one->size_bytes), SIZE_OF (one->file_bytes),
                          one->is_whole ? kind : "lacks a file", one->id));
  }
  table_print (stdout, table, "llrrll", 0);
}

static int
restore (const struct command_line *line, const struct found *found)
{
  struct command_line creation = *line;
  const char *name = line->words[1];

  if (!names_check_new (name))
    return EXIT_USAGE;
  if (is_volume (name))
    return fail_with (EXIT_REFUSED,
                      "%s exists, and a restore overwrites no volume.  Give "
                      "another name, or rename that volume first.",
                      name);
  if (!archive_check_backup (found->archive, found->backup))
    return fail_with (EXIT_REFUSED,
                      "%s was not restored.  Choose another backup.  To save "
                      "what is left of this one: duetctl create %s "
                      "--format=qcow2 --from=%s",
                      found->name, name, found->file);
  printf ("%s: restoring %s\n", name, found->name);
  creation.words[0] = name;
  creation.words[1] = NULL;
  creation.options[OPTION_FROM] = found->file;
  creation.options[OPTION_FORMAT] = "qcow2";
  return run_create (&creation);
}

int
run_restore (const struct command_line *line)
{
  CLEANUP_FREE char *target = find_target (line);
  const char *wanted = line->words[0];
  AUTO (archives, archives) = {};
  AUTO (founds, list) = {};

  if (target == NULL || !archive_find_all (&archives, target))
    return EXIT_REFUSED;
  vector_foreach (archive, archives)
    add_backups (&list, archive, wanted);
  if (list.count == 0 && wanted != NULL)
    return fail_with (EXIT_REFUSED,
                      "%s has no backup %s.  duetctl restore lists all.",
                      target, wanted);
  if (line->words[1] != NULL &&
      list.at[0].archive != list.at[list.count - 1].archive)
    return fail_with (EXIT_REFUSED,
                      "several volumes have had the name %s.  Give the whole "
                      "name of a backup: duetctl restore %s lists them.",
                      wanted, wanted);
  if (line->words[1] != NULL)
    return restore (line, &list.at[list.count - 1]);
  if (!commands_needs_text (line, true, AS (founds, &list)))
    return EXIT_OK;
  if (list.count > 0)
    show (list);
  else
    printf ("%s has no backups.  Is its share or disk mounted?\n", target);
  return EXIT_OK;
}
