/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * archive.c: a backup exists from the moment when its image gets its name.  It
 * is complete, durable and read back by then, and has its facts.
 */
#include "archive.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/fileio.h"

/* Shares of Windows allow no colon. */
#define TIME_FORMAT "%Y%m%dT%H%M%SZ"

#define SELF archive_facts
SCHEMA_STRUCT (archive_facts, OBJECT, FIELD_EXISTS (exists),
               FIELD (size_bytes, "size_bytes"),
               FIELD (file_bytes, "file_bytes"), FIELD_ID (checksum, "xxh3"));
#undef SELF

static bool
refuse (const char *path)
{
  return fail_with (false, "%s: %s.", path, strerror (errno));
}

/* -------------------------------------------------------------------- names */

char *
archive_path (const struct archive *archive,
              const struct archive_backup *backup, const char *ending)
{
  char time[SIZE_TEXT] = "";
  struct tm utc;

  if (gmtime_r (&(time_t){ (time_t) backup->time }, &utc) != NULL)
    strftime (time, sizeof time, TIME_FORMAT, &utc);
  return format_text ("%s/%06" PRIu64 "-%s-%s%s", archive->folder,
                      backup->number, time,
                      backup->is_full ? "full" : "increment", ending);
}

/* Returns the ending of NAME, or NULL if that is no file of a BACKUP. */
static const char *
parse_name (const struct archive *archive, const char *name,
            struct archive_backup *backup)
{
  struct tm utc = {};
  char *rest;

  backup->number = strtoull (name, &rest, 10);
  rest = strptime (rest, "-" TIME_FORMAT "-", &utc);
  if (rest == NULL)
    return NULL;
  backup->time = (uint64_t) timegm (&utc);
  backup->is_full = rest[0] == 'f';
  CLEANUP_FREE char *path = archive_path (archive, backup, "");
  size_t length = strlen (basename (path));

  return strncmp (name, basename (path), length) == 0 ? name + length : NULL;
}

/* Adds the names in FOLDER to NAMES, in their order. */
static bool
list_folder (const char *folder, struct strings *names)
{
  struct dirent **entries;
  int count = scandir (folder, &entries, NULL, alphasort);

  if (count == -1)
    return refuse (folder);
  for (int i = 0; i < count; i++) {
    lists_add_text (names, "%s", entries[i]->d_name);
    free (entries[i]);
  }
  free (entries);
  return true;
}

/* ------------------------------------------------------------------ reading */

static int
compare_numbers (const void *a, const void *b)
{
  const struct archive_backup *one = a, *other = b;

  return (one->number > other->number) - (one->number < other->number);
}

static bool
read_backups (struct archive *archive)
{
  AUTO (strings, names) = {};
  struct archive_backup backup;

  if (!list_folder (archive->folder, &names))
    return false;
  vector_foreach (name, names) {
    const char *ending = parse_name (archive, *name, &backup);

    if (ending != NULL && strcmp (ending, ARCHIVE_IMAGE) == 0)
      vector_add (&archive->backups, backup);
  }
  vector_sort (archive->backups, compare_numbers);
  return true;
}

/* Returns false if ENTRY of a target is not NAME.ID. */
static bool
parse_folder (struct archive *archive, const char *entry)
{
  const char *dot = strrchr (entry, '.');

  if (dot == NULL || strlen (dot + 1) != ID_TEXT - 1 ||
      strspn (dot + 1, "0123456789abcdef") != ID_TEXT - 1)
    return false;
  snprintf (archive->name, CONF_VOLUME, "%.*s", (int) (dot - entry), entry);
  snprintf (archive->id, ID_TEXT, "%s", dot + 1);
  return conf_is_volume (archive->name);
}

bool
archive_find_all (struct archives *list, const char *target)
{
  AUTO (strings, names) = {};
  bool is_read = list_folder (target, &names);

  vector_foreach (name, names) {
    struct archive archive = {};

    if (!parse_folder (&archive, *name))
      continue;
    archive.folder = format_text ("%s/%s", target, *name);
    /* One unreadable folder must not prevent the restore of other volumes. */
    read_backups (&archive);
    vector_add (list, archive);
  }
  return is_read;
}

void
archives_clear (struct archives *list)
{
  vector_foreach (archive, *list)
    archive_close (archive);
  vector_free (list);
}

void
archive_close (struct archive *archive)
{
  if (archive->lock != NULL)
    fclose (archive->lock);
  free (archive->folder);
  vector_free (&archive->backups);
  *archive = (struct archive){};
}

struct archive_facts
archive_read_facts (const struct archive *archive,
                    const struct archive_backup *backup)
{
  CLEANUP_FREE char *path = archive_path (archive, backup, ARCHIVE_FACTS);

  return files_read (archive_facts, path);
}

/* QEMU would not notice that a file was cut short. */
const struct archive_backup *
archive_find_base (const struct archive *archive, uint64_t time)
{
  const struct archive_backup *last = archive_last (archive);

  if (archive_chain_is_closed (archive, time))
    return NULL;
  for (auto one = archive_chain_start (archive, last); one <= last; one++) {
    CLEANUP_FREE char *path = archive_path (archive, one, ARCHIVE_IMAGE);
    struct stat file;

    if (stat (path, &file) == -1 ||
        (uint64_t) file.st_size != archive_read_facts (archive, one).file_bytes)
      return NULL;
  }
  return last;
}

/* ------------------------------------------------------------------ writing */

/* Finds or creates the folder of the volume, which may have had another name.
 */
static bool
find_folder (struct archive *archive, const char *target, const char *wanted)
{
  AUTO (strings, names) = {};
  struct archive found = {};

  if (!list_folder (target, &names))
    return false;
  vector_foreach (name, names)
    if (archive->folder == NULL && parse_folder (&found, *name) &&
        strcmp (found.id, archive->id) == 0)
      archive->folder = format_text ("%s/%s", target, *name);
  if (archive->folder != NULL)
    return true;
  archive->folder = format_text ("%s", wanted);
  /* Some shares have no permissions, and refuse a chmod. */
  return (mkdir (wanted, S_IRWXU) == 0 && fileio_sync_folder (wanted) == 0) ||
    refuse (wanted);
}

/* NFS locks only a file that is open for writing. */
static bool
lock_folder (struct archive *archive)
{
  int fd = open (files_text ("%s/lock", archive->folder),
                 O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

  if (fd != -1 && flock (fd, LOCK_EX | LOCK_NB) == 0)
    archive->lock = fdopen (fd, "r");
  if (archive->lock == NULL)
    cleanup_close (&fd);
  return archive->lock != NULL;
}

bool
archive_open (struct archive *archive, const char *target, const char *name,
              const char *id)
{
  const char *wanted = files_text ("%s/%s.%s", target, name, id);

  snprintf (archive->name, CONF_VOLUME, "%s", name);
  snprintf (archive->id, ID_TEXT, "%s", id);
  if (!find_folder (archive, target, wanted))
    return false;
  if (!lock_folder (archive))
    return errno == EWOULDBLOCK || refuse (archive->folder);
  /* Some shares cannot rename a folder with an open file.  The id counts. */
  if (strcmp (archive->folder, wanted) != 0 &&
      fileio_rename (archive->folder, wanted) == 0) {
    free (archive->folder);
    archive->folder = format_text ("%s", wanted);
  }
  return read_backups (archive) && archive_drop_unfinished (archive);
}

bool
archive_drop_unfinished (const struct archive *archive)
{
  AUTO (strings, names) = {};
  bool is_done = list_folder (archive->folder, &names);

  vector_foreach (name, names) {
    const char *path = files_text ("%s/%s", archive->folder, *name);
    const char *ending = parse_name (archive, *name,
                                     &(struct archive_backup){});

    if (ending != NULL &&
        strncmp (ending, ARCHIVE_NEW, strlen (ARCHIVE_NEW)) == 0 &&
        fileio_remove (path) == -1)
      is_done = refuse (path);
  }
  return is_done;
}

bool
archive_commit (struct archive *archive, const struct archive_backup *backup,
                uint64_t size)
{
  CLEANUP_FREE char *new = archive_path (archive, backup, ARCHIVE_NEW);
  CLEANUP_FREE char *image = archive_path (archive, backup, ARCHIVE_IMAGE);
  CLEANUP_FREE char *path = archive_path (archive, backup, ARCHIVE_FACTS);
  struct archive_facts facts = { .exists = true, .size_bytes = size };

  if (!archive_measure (new, &facts) ||
      !files_save (path, AS (archive_facts, &facts)))
    return false;
  if (fileio_rename (new, image) == -1)
    return refuse (image);
  vector_add (&archive->backups, *backup);
  return true;
}

/* An interruption leaves no increment without its base. */
bool
archive_expire (struct archive *archive, const struct retain_rules *rules)
{
  AUTO (numbers, indexes) = archive_choose_expired (archive, rules);

  vector_foreach (index, indexes) {
    const struct archive_backup *backup = &archive->backups.at[*index];
    CLEANUP_FREE char *image = archive_path (archive, backup, ARCHIVE_IMAGE);
    CLEANUP_FREE char *facts = archive_path (archive, backup, ARCHIVE_FACTS);

    if (fileio_remove (image) == -1 || fileio_remove (facts) == -1)
      return refuse (image);
    vector_remove (&archive->backups, *index);
  }
  return true;
}
