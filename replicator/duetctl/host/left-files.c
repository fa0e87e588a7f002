/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * left-files.c: stores the notes on the system disk, where duet-start can read
 * them too.
 */
#include "left-files.h"

#include "files.h"

#define NOTES_FILE   files_text ("%s/cluster-left.json", conf_folder ())
#define key_of(conf) id_text ((conf)->key, (char[ID_TEXT]){ "" })

struct left_note
left_files_parse (const json_t *note)
{
  return (struct left_note){ .pool = text_at (note, "pool"),
                             .file = string_at (note, "file"),
                             .serial = number_at (note, "serial"),
                             .stays = is_true (note, "stays") };
}

void
left_files_clear_file (json_t *note)
{
  json_object_del (note, "file");
}

json_t *
left_files_load (void)
{
  json_t *notes = files_exists (NOTES_FILE) ? files_load (NOTES_FILE) : NULL;

  return notes != NULL ? notes : json_object ();
}

bool
left_files_save (const json_t *notes)
{
  return files_publish (NOTES_FILE,
                        json_object_size (notes) > 0 ? notes : NULL);
}

/* After a second rename, the files are still where the first note says. */
bool
left_files_note (const char *name, const struct volume_conf *conf, bool stays)
{
  json_auto_t *notes = left_files_load ();
  CLEANUP_FREE char *file = volume_file (name, conf);
  json_t *note = json_object_get (notes, key_of (conf));

  if (note != NULL && (stays || !left_files_parse (note).stays))
    return true;
  note = child_at (notes, key_of (conf),
                   json_pack ("{s:s, s:s?, s:o}", "pool",
                              pools_of_volume (conf), "file", file, "serial",
                              number_json (conf->serial)));
  json_object_set_new (note, "stays", json_boolean (stays));
  return left_files_save (notes);
}

bool
left_files_has (const struct volume_conf *conf)
{
  if (conf == NULL || conf->key == 0)
    return false;
  json_auto_t *notes = left_files_load ();

  return has_key (notes, key_of (conf));
}

bool
left_files_names (const json_t *notes, const char *file)
{
  object_foreach (key, note, (json_t *) notes) {
    const char *left = left_files_parse (note).file;

    if (left != NULL && strcmp (left, file) == 0)
      return true;
  }
  return false;
}

bool
left_files_blocks (const char *name, const struct volume_conf *conf)
{
  json_auto_t *notes = left_files_load ();
  CLEANUP_FREE char *file = volume_file (name, conf);

  return has_key (notes, key_of (conf)) ||
    (file != NULL && left_files_names (notes, file));
}
