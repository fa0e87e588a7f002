/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-mirror.c: converts the files of a mirror.
 *
 * Format 1, of 0.4, has the catalog and the configurations of guests on the
 * system disk.  Format 2 has them beside the copies, and the catalog on the
 * system disk only marks the role.  That mark is written last.
 */
#include <sys/file.h>
#include <sys/stat.h>

#include "duetctl/host/files.h"
#include "health/mirrors.h"
#include "migrate.h"

#define system_path(name, file) files_text (MIRRORS_FOLDER "/%s/%s", name, file)
#define data_path(name, file) \
  files_text (DATA_FOLDER "/%s.mirror/%s", name, file)

/* ---------------------------------------------------------------- format 1 */

/* These keep each key that the conversion does not need. */
struct old_entry {
  const char *promoted; /* may be NULL */
  struct numbers states;
  bool has_states;
  const char *rest;
};

VECTOR (old_entries, struct old_entry);

struct old_catalog {
  bool exists, has_entries;
  uint64_t format;
  struct old_entries entries;
  const char *record;
  const char *rest;
};

SCHEMA_DECLARE (old_catalog);
#define SELF old_entry
static SCHEMA_STRUCT (old_entry, OBJECT, FIELD_UNKNOWN (rest),
                      FIELD_OF (numbers, states, "states",
                                KNOWN_IF (has_states)),
                      FIELD (promoted, "promoted", .keeps_null = true));
#undef SELF
static SCHEMA_VECTOR (old_entries, LIST, old_entry);
#define SELF old_catalog
SCHEMA_STRUCT (old_catalog, OBJECT, FIELD_EXISTS (exists),
               FIELD (format, "format"),
               FIELD_OF (old_entries, entries, "volumes",
                         KNOWN_IF (has_entries)),
               FIELD_RAW (record, "record"), FIELD_UNKNOWN (rest));
#undef SELF

static struct old_catalog
read_catalog (const char *name)
{
  struct old_catalog old = {};

  files_load (system_path (name, MIRRORS_CATALOG), AS (old_catalog, &old));
  return old;
}

/* The folder of the guests also counts, because the catalog may be damaged. */
static bool
has_format_1 (const char *name)
{
  AUTO (old_catalog, old) = read_catalog (name);

  return old.exists ? old.format == 1
                    : files_exists (system_path (name, "guests"));
}

/* The nodes create empty files on a new disk, so only snapshots count. */
static bool
has_data_disk (const char *name, const struct old_catalog *old)
{
  AUTO (strings, snapshots) = files_glob (
    files_text (DATA_FOLDER "/%s.*.[0-9]*.img.snapshots", name));
  bool needs_snapshots = !old->exists;

  vector_foreach (entry, old->entries) {
    const char *promoted = entry->promoted;

    if (promoted != NULL && promoted[0] != '\0' &&
        files_exists (files_text (DATA_FOLDER "/%s.img.snapshots", promoted)))
      return true;
    needs_snapshots |= entry->states.count > 0;
  }
  return snapshots.count > 0 ||
    (!needs_snapshots && !pools_is_missing (NULL, POOL_DEFAULT, NULL));
}

static bool
copy_guests (const char *name)
{
  AUTO (strings, paths) = files_glob (system_path (name, "guests/*/*Z"));
  size_t skip = strlen (system_path (name, ""));

  vector_foreach (path, paths) {
    AUTO (raw, file) = {};

    if (files_load (*path, AS (raw, &file)) &&
        !files_save (data_path (name, *path + skip), AS (raw, &file)))
      return false;
  }
  return true;
}

/* After an interruption, 0.8 may have used the new catalog already. */
static bool
copy_catalog (const char *name, struct old_catalog *old)
{
  const char *path = data_path (name, MIRRORS_CATALOG);

  old->format = 2;
  return !old->exists || files_exists (path) ||
    files_save (path, AS (old_catalog, old));
}

static bool
clear_system_disk (const char *name, const struct old_catalog *old)
{
  CLEANUP_VECTOR struct old_entries promoted = {};

  vector_foreach (entry, old->entries)
    if (entry->promoted != NULL)
      vector_add (&promoted, *entry);
  const struct old_catalog role = { .exists = true,
                                    .has_entries = true,
                                    .format = 2,
                                    .entries = promoted,
                                    .record = old->record };

  return files_remove (system_path (name, "guests")) &&
    files_save (system_path (name, MIRRORS_CATALOG), AS (old_catalog, &role));
}

static bool
move_to_data_disk (const char *name)
{
  AUTO (old_catalog, old) = read_catalog (name);

  if (!has_format_1 (name) || !has_data_disk (name, &old))
    return true;
  return (copy_guests (name) && copy_catalog (name, &old) &&
          clear_system_disk (name, &old)) ||
    fail_with (false,
               "%s: the mirror's catalog must move to " DATA_FOLDER
               ".  Make space there, and run the same command again.",
               name);
}

/* Only root could read the settings of 0.4, but the nodes report on mirrors. */
static void
publish_settings (const char *name)
{
  const char *path = system_path (name, MIRRORS_SETTINGS);
  struct stat file;

  if (stat (path, &file) == 0 && (file.st_mode & 0777) == 0600)
    chmod (path, 0644);
}

bool
old_mirror_convert (const char *name)
{
  if (geteuid () != 0)
    return true;
  publish_settings (name);
  if (!has_format_1 (name))
    return true;
  /* The mirror's own lock would make a reader wait for a whole round. */
  FILE *lock = files_lock ("/run/duetctl-.migrate.lock", LOCK_EX);
  bool done = lock != NULL && move_to_data_disk (name);

  if (lock != NULL)
    fclose (lock);
  return done;
}
