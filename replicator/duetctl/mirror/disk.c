/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk.c: the catalog is stored beside the copies, so that the data disk alone
 * is enough for a recovery.
 */
#include <sys/random.h>
#include <sys/statvfs.h>

#include "catalog.h"

enum { RESERVE_BYTES = 2 * 1024 * 1024 };

#define data_path(mirror, file) \
  files_text (DATA_FOLDER "/%s" DISK_END "/%s", (mirror)->name, file)
#define state_path(mirror, entry, time, file) \
  data_path (                                 \
    mirror,                                   \
    files_text ("%s/%s/%s", folders[file], (entry)->copy, UTC_OF (time)))

static const char *const folders[DISK_FILES] = { "guests", "sums", "held",
                                                 "damaged" };

#define SELF catalog_clock
static SCHEMA_STRUCT (catalog_clock, OBJECT,
                      FIELD (run_ms, "run_ms", .always = true),
                      FIELD (up_ms, "up_ms", .always = true),
                      FIELD (time, "time", .always = true));
#undef SELF

/* The user duet can replace the catalog, and root uses its names in paths.  So
 * one invalid entry makes the whole catalog count as damaged.
 */
#define SELF catalog
static SCHEMA_STRUCT (catalog, OBJECT, FIELD (format, "format"),
                      FIELD_OF (entry_list, entries, "volumes", .always = true,
                                .is_needed = true),
                      FIELD (number, "number", .always = true),
                      FIELD (is_unconfirmed, "unconfirmed"),
                      FIELD_OF (mirror_settings, settings, "settings"),
                      FIELD_OF (sender, record, "record"),
                      FIELD (error, "error", .keeps_null = true),
                      FIELD_OF (catalog_clock, clock, "clock"),
                      FIELD_UNKNOWN (unknown));

/* The part that the system disk has. */
static const struct schema role_schema = {
  .kind = SCHEMA_OBJECT,
  .fields = (const struct schema_field[]){ FIELD (format, "format"),
                                           FIELD_OF (entry_list, entries,
                                                     "volumes", .always = true),
                                           FIELD_OF (sender, record, "record"),
                                           { .type = NULL } },
};
#undef SELF

#define SELF disk_origin
static SCHEMA_STRUCT (disk_origin, OBJECT, FIELD (id, "id", .always = true),
                      FIELD (volume, "volume", .always = true),
                      FIELD (group, "group", .always = true),
                      FIELD_OF (pairs, settings, "settings",
                                KNOWN_IF (has_settings), .or_null = true));
#undef SELF

#define SELF disk_sum
SCHEMA_STRUCT (disk_sum, OBJECT, FIELD (value, "sum"),
               FIELD_OF (spans, used, "used", .always = true),
               FIELD_OF (disk_origin, origin, "origin"));
#undef SELF

const struct schema_ref disk_mark = {
  &(const struct schema){ .kind = SCHEMA_FLAG }, &(bool){ true }
};

struct strings
disk_copies (const char *name)
{
  AUTO (strings,
        paths) = files_glob (files_text (DATA_FOLDER "/%s.*.[0-9]*.img", name));
  struct strings copies = {};

  vector_foreach (path, paths) {
    char *copy = files_text ("%s", basename (*path));

    *strrchr (copy, '.') = '\0';
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (copy);

    if (conf_is_volume (copy) &&
        (conf == NULL || conf_find (conf, "proxy-snapshots-only") != NULL))
      lists_add_text (&copies, "%s", copy);
  }
  return copies;
}

/* The nodes create empty files on a new disk, so only snapshots count. */
static bool
has_states (const char *name)
{
  AUTO (strings, copies) = disk_copies (name);

  vector_foreach (copy, copies)
    if (files_exists (files_text (DATA_FOLDER "/%s.img.snapshots", *copy)))
      return true;
  return false;
}

struct catalog *
disk_new_catalog (void)
{
  struct catalog *catalog = calloc (1, sizeof *catalog);

  if (catalog == NULL)
    abort ();
  return catalog;
}

void
disk_free_catalog (struct catalog *catalog)
{
  if (catalog != NULL)
    schema_clear (AS (catalog, catalog));
  free (catalog);
}

bool
disk_load_catalog (struct mirror *mirror)
{
  const char *path = data_path (mirror, MIRRORS_CATALOG);
  const char *role_path = mirror_path (mirror->name, MIRRORS_CATALOG);
  struct catalog *catalog = disk_new_catalog ();
  bool is_whole = files_load_valid (path, AS (catalog, catalog));
  bool has_role = files_exists (role_path);
  bool has_disk = files_exists (data_path (mirror, "")) ||
    ((has_role || !mirror->settings.exists) && has_states (mirror->name));

  if (catalog->format > MIRROR_FORMAT) {
    disk_free_catalog (catalog);
    return fail_with (
      false, "%s is from a newer version of duet.  Install that version.",
      path);
  }
  mirror->lacks_disk = has_role && !has_disk;
  disk_free_catalog (mirror->catalog);
  if (!is_whole && !files_load_valid (role_path, AS (catalog, catalog))) {
    disk_free_catalog (catalog);
    catalog = has_role || has_disk ? disk_new_catalog () : NULL;
  }
  mirror->catalog = catalog;
  return true;
}

bool
disk_save_catalog (const struct mirror *mirror)
{
  disk_make_room (mirror, false);
  mirror->catalog->format = MIRROR_FORMAT;
  return files_save (data_path (mirror, MIRRORS_CATALOG),
                     AS (catalog, mirror->catalog));
}

bool
disk_save_role (const struct mirror *mirror)
{
  entry_list_auto_t promoted = {};

  catalog_foreach (mirror, entry)
    if (entry_is_promoted (entry))
      vector_add (&promoted, entry);
  struct catalog role = { MIRROR_FORMAT, promoted,
                          .record = mirror->catalog->record };

  return files_save (mirror_path (mirror->name, MIRRORS_CATALOG),
                     (struct schema_ref){ &role_schema, &role });
}

/* ----------------------------------------------------------------- states */

bool
disk_has (const struct mirror *mirror, const struct entry *entry, uint64_t time,
          enum disk_file file)
{
  return files_exists (state_path (mirror, entry, time, file));
}

bool
disk_read (const struct mirror *mirror, const struct entry *entry,
           uint64_t time, enum disk_file file, struct schema_ref content)
{
  return files_load_valid (state_path (mirror, entry, time, file), content);
}

bool
disk_write (const struct mirror *mirror, const struct entry *entry,
            uint64_t time, enum disk_file file, struct schema_ref content)
{
  const char *path = state_path (mirror, entry, time, file);

  disk_make_room (mirror, false);
  return (content.type == NULL && !files_exists (path)) ||
    files_save (path, content);
}

bool
disk_write_sum (const struct mirror *mirror, const struct entry *entry,
                uint64_t time, uint64_t value)
{
  const struct disk_sum sum = {
    id_text (value, (char[ID_TEXT]){ "" }),
    entry->used,
    { entry->id, entry->volume, entry->group, entry->settings,
      entry->has_settings },
  };

  return disk_write (mirror, entry, time, DISK_SUM, AS (disk_sum, &sum));
}

bool
disk_remove_entry (const struct mirror *mirror, size_t index)
{
  struct entry_list *list = &mirror->catalog->entries;

  for (enum disk_file file = 0; file < DISK_FILES; file++)
    files_remove (data_path (
      mirror, files_text ("%s/%s", folders[file], list->at[index]->copy)));
  entry_free (list->at[index]);
  vector_remove (list, index);
  return true;
}

/* ------------------------------------------------------------ a full disk */

static bool
has_room (uint64_t bytes)
{
  struct statvfs disk;

  return statvfs (DATA_FOLDER, &disk) == -1 || disk.f_blocks == 0 ||
    (uint64_t) disk.f_bavail * disk.f_frsize >= bytes;
}

#define reserve_path(mirror, i) data_path (mirror, files_text ("reserve%d", i))

/* The content is random, because the file system may compress. */
bool
disk_reserve (const struct mirror *mirror)
{
  static char bytes[RESERVE_BYTES];

  for (int i = 1; i >= 0; i--) {
    if (files_exists (reserve_path (mirror, i)))
      continue;
    (void) !getrandom (bytes, sizeof bytes - 1, 0);
    for (size_t k = 0; k < sizeof bytes - 1; k++)
      bytes[k] |= bytes[k] == '\0';
    if (!has_room (2 * RESERVE_BYTES) ||
        !files_save_text (reserve_path (mirror, i), bytes, 0600))
      return fail_with (
        false,
        DATA_FOLDER
        " is full at the mirror.  Enlarge it, or keep fewer restore points "
        "with --retain.");
  }
  return true;
}

bool
disk_make_room (const struct mirror *mirror, bool is_command)
{
  bool is_full = !has_room (RESERVE_BYTES / 2);

  for (int i = 0; i < (is_command ? 2 : 1); i++)
    if (!has_room (RESERVE_BYTES / 2))
      files_delete (reserve_path (mirror, i));
  return is_full;
}
