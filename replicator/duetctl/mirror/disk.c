/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk.c: the catalog is stored beside the copies, so that the data disk alone
 * is enough for a recovery.  Format 1 stored it on the system disk.
 */
#include <sys/random.h>
#include <sys/statvfs.h>

#include "catalog.h"

enum { RESERVE_BYTES = 2 * 1024 * 1024 };

#define data_path(mirror, file) \
  files_text (DATA_FOLDER "/%s" DISK_END "/%s", (mirror)->name, file)
#define home_path(mirror, file)                               \
  ((mirror)->is_format_1 ? mirror_path ((mirror)->name, file) \
                         : data_path (mirror, file))
#define state_path(mirror, entry, time, file)                                \
  home_path (mirror,                                                         \
             files_text ("%s/%s/%s", folders[file], text_at (entry, "copy"), \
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
is_whole (const json_t *catalog)
{
  const json_t *entries = json_object_get (catalog, "volumes");
  bool whole = json_is_array (entries);

  list_foreach (entry, entries)
    whole &= conf_is_volume (text_at (entry, "copy")) &&
      conf_is_volume (text_at (entry, "volume")) &&
      (!has_key (entry, "promoted") ||
       conf_is_volume (text_at (entry, "promoted"))) &&
      json_is_string (json_object_get (entry, "id")) &&
      json_is_array (json_object_get (entry, "states")) &&
      json_is_array (json_object_get (entry, "segments"));
  return whole;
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
  mirror->is_format_1 = number_at (role, "format") == 1 && is_whole (role) &&
    !files_exists (path);
  mirror->lacks_disk = has_role && !has_disk && !mirror->is_format_1;
  json_decref (mirror->catalog);
  mirror->catalog = is_whole (catalog) ? json_incref (catalog)
    : is_whole (role)                  ? json_incref (role)
    : has_role || has_disk             ? json_pack ("{s:[]}", "volumes")
                                       : NULL;
  return true;
}

bool
disk_save_catalog (const struct mirror *mirror)
{
  disk_make_room (mirror, false);
  set_number (mirror->catalog, "format",
              mirror->is_format_1 ? 1 : MIRROR_FORMAT);
  return files_save (home_path (mirror, MIRRORS_CATALOG), mirror->catalog);
}

bool
disk_save_role (const struct mirror *mirror)
{
  json_auto_t *role = json_pack ("{s:i, s:[], s:O*}", "format", MIRROR_FORMAT,
                                 "volumes", "record",
                                 json_object_get (mirror->catalog, "record"));

  list_foreach (entry, catalog_entries (mirror))
    if (has_key (entry, "promoted"))
      json_array_append (json_object_get (role, "volumes"), entry);
  return mirror->is_format_1 ||
    files_save (mirror_path (mirror->name, MIRRORS_CATALOG), role);
}

/* If the data disk is full or is not mounted, format 1 stays in use. */
void
disk_migrate (struct mirror *mirror)
{
  const char *old = mirror_path (mirror->name, "");
  json_auto_t *paths = files_glob (
    mirror_path (mirror->name, "{guests,sums,held,damaged}/*/*Z"));
  json_auto_t *role = files_load (mirror_path (mirror->name, MIRRORS_CATALOG));
  bool was_format_1 = mirror->is_format_1;
  bool done = number_at (role, "format") != MIRROR_FORMAT &&
    (!was_format_1 || has_states (mirror->name));

  list_foreach (path, paths) {
    json_auto_t *file = files_load (json_string_value (path));

    done = done &&
      files_save (data_path (mirror, json_string_value (path) + strlen (old)),
                  file);
  }
  mirror->is_format_1 = false;
  if (!done || !disk_save_catalog (mirror))
    mirror->is_format_1 = was_format_1;
  else if (disk_save_role (mirror))
    for (enum disk_file file = 0; file < DISK_FILES; file++)
      files_remove (mirror_path (mirror->name, folders[file]));
}

/* ----------------------------------------------------------------- states */

bool
disk_has (const struct mirror *mirror, const json_t *entry, uint64_t time,
          enum disk_file file)
{
  return files_exists (state_path (mirror, entry, time, file));
}

json_t *
disk_read (const struct mirror *mirror, const json_t *entry, uint64_t time,
           enum disk_file file)
{
  return files_load (state_path (mirror, entry, time, file));
}

bool
disk_write (const struct mirror *mirror, const json_t *entry, uint64_t time,
            enum disk_file file, const json_t *content)
{
  const char *path = state_path (mirror, entry, time, file);

  disk_make_room (mirror, false);
  return (content == NULL && !files_exists (path)) ||
    files_save (path, content);
}

bool
disk_remove_entry (const struct mirror *mirror, size_t index)
{
  const json_t *entry = json_array_get (catalog_entries (mirror), index);

  for (enum disk_file file = 0; file < DISK_FILES; file++)
    files_remove (home_path (
      mirror, files_text ("%s/%s", folders[file], text_at (entry, "copy"))));
  return json_array_remove (catalog_entries (mirror), index) == 0;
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

  for (int i = 1; i >= 0 && !mirror->is_format_1; i--) {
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
