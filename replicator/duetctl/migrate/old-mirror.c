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

#include "health/mirrors.h"
#include "migrate.h"

#define system_path(name, file) files_text (MIRRORS_FOLDER "/%s/%s", name, file)
#define data_path(name, file) \
  files_text (DATA_FOLDER "/%s.mirror/%s", name, file)

/* ---------------------------------------------------------------- format 1 */

/* The folder of the guests also counts, because the catalog may be damaged. */
static bool
has_format_1 (const char *name)
{
  json_auto_t *old = files_load (system_path (name, MIRRORS_CATALOG));

  return old != NULL ? number_at (old, "format") == 1
                     : files_exists (system_path (name, "guests"));
}

/* The nodes create empty files on a new disk, so only snapshots count. */
static bool
has_data_disk (const char *name, const json_t *old)
{
  json_auto_t *snapshots = files_glob (
    files_text (DATA_FOLDER "/%s.*.[0-9]*.img.snapshots", name));
  bool needs_snapshots = old == NULL;

  list_foreach (entry, json_object_get (old, "volumes")) {
    const char *promoted = text_at (entry, "promoted");

    if (promoted[0] != '\0' &&
        files_exists (files_text (DATA_FOLDER "/%s.img.snapshots", promoted)))
      return true;
    needs_snapshots |= json_array_size (json_object_get (entry, "states")) > 0;
  }
  return json_array_size (snapshots) > 0 ||
    (!needs_snapshots && !pools_is_missing (NULL, POOL_DEFAULT, NULL));
}

static bool
copy_guests (const char *name)
{
  json_auto_t *paths = files_glob (system_path (name, "guests/*/*Z"));
  size_t skip = strlen (system_path (name, ""));

  list_foreach (path, paths) {
    json_auto_t *file = files_load (json_string_value (path));

    if (file != NULL &&
        !files_save (data_path (name, json_string_value (path) + skip), file))
      return false;
  }
  return true;
}

/* After an interruption, 0.8 may have used the new catalog already. */
static bool
copy_catalog (const char *name, json_t *old)
{
  const char *path = data_path (name, MIRRORS_CATALOG);

  return old == NULL || files_exists (path) ||
    (json_object_set_new (old, "format", json_integer (2)) == 0 &&
     files_save (path, old));
}

static bool
clear_system_disk (const char *name, const json_t *old)
{
  json_t *promoted = json_array ();
  json_auto_t *role = json_pack ("{s:i, s:o, s:O*}", "format", 2, "volumes",
                                 promoted, "record",
                                 json_object_get (old, "record"));

  list_foreach (entry, json_object_get (old, "volumes"))
    if (has_key (entry, "promoted"))
      json_array_append (promoted, entry);
  return files_remove (system_path (name, "guests")) &&
    files_save (system_path (name, MIRRORS_CATALOG), role);
}

static bool
move_to_data_disk (const char *name)
{
  json_auto_t *old = files_load (system_path (name, MIRRORS_CATALOG));

  if (!has_format_1 (name) || !has_data_disk (name, old))
    return true;
  return (copy_guests (name) && copy_catalog (name, old) &&
          clear_system_disk (name, old)) ||
    fail_with (false,
               "%s: the mirror's catalog must move to " DATA_FOLDER
               ".  Make room there, and run the same command again.",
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

/* ------------------------------------------------- a return without a state */

/* Before 0.6, a return or an undo made no state of the promoted content.  It
 * cleared the duration and the segments, and never set "saves_returns".
 */
static bool
lacks_state (const json_t *stored, uint64_t newest)
{
  if (has_key (stored, "promoted") || has_key (stored, "took_s") ||
      is_true (stored, "saves_returns") || newest == 0 ||
      json_array_size (json_object_get (stored, "segments")) > 0)
    return false;
  /* An entry that was adopted looks the same, and its copy may be a mixture.
   * But only a machine with a pair.conf can have promoted it since.
   */
  return number_at (stored, "added") <= newest ||
    files_exists (files_text ("%s/" PAIR_NAME ".conf", conf_folder ()));
}

bool
old_mirror_rescue (json_t *stored)
{
  const json_t *states = json_object_get (stored, "states");
  json_t *newest = json_array_get (states, json_array_size (states) - 1);
  const char *volume = text_at (stored, "volume");

  if (!lacks_state (stored, (uint64_t) json_integer_value (newest)))
    return false;
  if (is_true (stored, "writing") && is_true (stored, "compares")) {
    json_object_set_new (stored, "is_doubtful", json_true ());
    complain ("%s: an earlier release has interrupted a round before or after "
              "the last return.  So the next state may be a mixture, and "
              "counts as damaged.",
              volume);
  }
  printf ("%s: its content after the last return or undo becomes a state\n",
          volume);
  json_object_update_new (stored,
                          json_pack ("{s:s, s:s, s:O, s:b}", "promoted", volume,
                                     "step", "save", "step_state", newest,
                                     "written", false));
  return true;
}
