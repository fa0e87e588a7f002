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
#define state_path(mirror, entry, time, file)                      \
  data_path (mirror,                                               \
             files_text ("%s/%s/%s", folders[file], (entry)->copy, \
                         mirror_time_text (time)))

static const char *const folders[DISK_FILES] = { "guests", "sums", "held",
                                                 "damaged" };

json_t *
disk_copies (const char *name)
{
  json_auto_t *paths = files_glob (
    files_text (DATA_FOLDER "/%s.*.[0-9]*.img", name));
  json_t *copies = json_array ();

  list_foreach (path, paths) {
    char *copy = files_text ("%s", basename (json_string_value (path)));

    *strrchr (copy, '.') = '\0';
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (copy);

    if (conf_is_volume (copy) &&
        (conf == NULL || conf_find (conf, "proxy-snapshots-only") != NULL))
      json_array_append_new (copies, json_string (copy));
  }
  return copies;
}

/* The nodes create empty files on a new disk, so only snapshots count. */
static bool
has_states (const char *name)
{
  json_auto_t *copies = disk_copies (name);

  list_foreach (copy, copies)
    if (files_exists (files_text (DATA_FOLDER "/%s.img.snapshots",
                                  json_string_value (copy))))
      return true;
  return false;
}

/* The user duet can replace the catalog, and root uses its names in paths. */
static bool
is_whole (const json_t *stored)
{
  const json_t *entries = json_object_get (stored, "volumes");
  bool whole = json_is_array (entries);

  list_foreach (entry, entries)
    whole &= entry_is_valid (entry);
  return whole;
}

struct catalog *
disk_new_catalog (json_t *stored)
{
  struct catalog *catalog = malloc (sizeof *catalog);
  const json_t *clock = json_object_get (stored, "clock");

  if (catalog == NULL)
    abort ();
  *catalog = (struct catalog){
    .number = number_at (stored, "number"),
    .clock = { number_at (clock, "run_ms"), number_at (clock, "up_ms"),
               number_at (clock, "time") },
    .is_unconfirmed = is_true (stored, "unconfirmed"),
    .settings = json_incref (json_object_get (stored, "settings")),
    .record = json_incref (json_object_get (stored, "record")),
    .error = json_incref (json_object_get (stored, "error")),
    .stored = stored != NULL ? json_incref (stored) : json_object (),
  };
  list_foreach (entry, json_object_get (stored, "volumes"))
    entry_list_add (&catalog->entries, entry_new (entry));
  return catalog;
}

void
disk_free_catalog (struct catalog *catalog)
{
  if (catalog == NULL)
    return;
  entry_foreach (entry, &catalog->entries)
    entry_free (entry);
  entry_list_clear (&catalog->entries);
  json_decref (catalog->settings);
  json_decref (catalog->record);
  json_decref (catalog->error);
  json_decref (catalog->stored);
  free (catalog);
}

/* The reverse of disk_new_catalog.  The catalog owns the result. */
static json_t *
catalog_json (const struct catalog *catalog)
{
  json_t *stored = catalog->stored, *entries = json_array ();

  entry_foreach (entry, &catalog->entries)
    json_array_append (entries, entry_json (entry));
  json_object_del (stored, "unconfirmed");
  json_object_del (stored, "error");
  json_object_update_new (
    stored,
    json_pack ("{s:o, s:i, s:o, s:o*, s:O*, s:O*, s:O*}", "volumes", entries,
               "format", MIRROR_FORMAT, "number", number_json (catalog->number),
               "unconfirmed", catalog->is_unconfirmed ? json_true () : NULL,
               "settings", catalog->settings, "record", catalog->record,
               "error", catalog->error));
  json_t *clock = child_at (stored, "clock", json_object ());

  set_number (clock, "run_ms", catalog->clock.run_ms);
  set_number (clock, "up_ms", catalog->clock.up_ms);
  set_number (clock, "time", catalog->clock.time);
  return stored;
}

bool
disk_load_catalog (struct mirror *mirror)
{
  const char *path = data_path (mirror, MIRRORS_CATALOG);
  const char *role_path = mirror_path (mirror->name, MIRRORS_CATALOG);
  json_auto_t *role = files_load (role_path);
  json_auto_t *catalog = files_load (path);
  bool has_role = files_exists (role_path);
  bool has_disk = files_exists (data_path (mirror, "")) ||
    ((has_role || mirror->settings == NULL) && has_states (mirror->name));

  if (number_at (catalog, "format") > MIRROR_FORMAT)
    return fail_with (
      false, "%s is from a newer version of duet.  Install that version.",
      path);
  mirror->lacks_disk = has_role && !has_disk;
  disk_free_catalog (mirror->catalog);
  mirror->catalog = is_whole (catalog) ? disk_new_catalog (catalog)
    : is_whole (role)                  ? disk_new_catalog (role)
    : has_role || has_disk             ? disk_new_catalog (NULL)
                                       : NULL;
  return true;
}

bool
disk_save_catalog (const struct mirror *mirror)
{
  disk_make_room (mirror, false);
  return files_save (data_path (mirror, MIRRORS_CATALOG),
                     catalog_json (mirror->catalog));
}

bool
disk_save_role (const struct mirror *mirror)
{
  json_t *promoted = json_array ();
  json_auto_t *role = json_pack ("{s:i, s:o, s:O*}", "format", MIRROR_FORMAT,
                                 "volumes", promoted, "record",
                                 mirror->catalog->record);

  catalog_foreach (mirror, entry)
    if (entry_is_promoted (entry))
      json_array_append (promoted, entry_json (entry));
  return files_save (mirror_path (mirror->name, MIRRORS_CATALOG), role);
}

/* ----------------------------------------------------------------- states */

bool
disk_has (const struct mirror *mirror, const struct entry *entry, uint64_t time,
          enum disk_file file)
{
  return files_exists (state_path (mirror, entry, time, file));
}

json_t *
disk_read (const struct mirror *mirror, const struct entry *entry,
           uint64_t time, enum disk_file file)
{
  return files_load (state_path (mirror, entry, time, file));
}

bool
disk_write (const struct mirror *mirror, const struct entry *entry,
            uint64_t time, enum disk_file file, const json_t *content)
{
  const char *path = state_path (mirror, entry, time, file);

  disk_make_room (mirror, false);
  return (content == NULL && !files_exists (path)) ||
    files_save (path, content);
}

struct disk_sum
disk_sum_of (const json_t *file)
{
  const json_t *origin = json_object_get (file, "origin");

  return (struct disk_sum){
    .is_valid = strlen (text_at (file, "sum")) == ID_TEXT - 1,
    .value = id_at (file, "sum"),
    .id = text_at (origin, "id"),
    .volume = text_at (origin, "volume"),
    .group = text_at (origin, "group"),
    .settings = json_object_get (origin, "settings"),
    .used = json_object_get (file, "used"),
  };
}

bool
disk_write_sum (const struct mirror *mirror, const struct entry *entry,
                uint64_t time, uint64_t value)
{
  json_auto_t *file = json_pack (
    "{s:o, s:O, s:{s:s, s:s, s:s, s:O*}}", "sum", id_json (value), "used",
    entry->used, "origin", "id", entry->id, "volume", entry->volume, "group",
    entry->group, "settings", entry->settings);

  return disk_write (mirror, entry, time, DISK_SUM, file);
}

bool
disk_remove_entry (const struct mirror *mirror, size_t index)
{
  struct entry_list *list = &mirror->catalog->entries;

  for (enum disk_file file = 0; file < DISK_FILES; file++)
    files_remove (data_path (
      mirror, files_text ("%s/%s", folders[file], list->at[index]->copy)));
  entry_free (list->at[index]);
  for (list->count--; index < list->count; index++)
    list->at[index] = list->at[index + 1];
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
      return fail_with (false,
                        DATA_FOLDER
                        " is full at the mirror.  Enlarge it, or keep "
                        "fewer states with --retain.");
  }
  return true;
}

bool
disk_make_room (const struct mirror *mirror, bool is_command)
{
  bool is_full = !has_room (RESERVE_BYTES / 2);

  for (int i = 0; i < (is_command ? 2 : 1); i++)
    if (!has_room (RESERVE_BYTES / 2))
      files_save (reserve_path (mirror, i), NULL);
  return is_full;
}
