/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * left-files.c: stores the notes on the system disk, where duet-start can read
 * them too.
 */
#include "left-files.h"

#include "files.h"

#define NOTES_FILE   files_text ("%s/cluster-left.json", conf_folder ())
#define key_of(conf) id_text ((conf)->key, (char[ID_TEXT]){ "" })

#define SELF left_note
SCHEMA_STRUCT (left_note, OBJECT, FIELD_KEY (key),
               FIELD (pool, "pool", .always = true),
               FIELD_CONTENT (file, "file", .keeps_null = true),
               FIELD (serial, "serial", .always = true),
               FIELD (stays, "stays", .always = true), FIELD_UNKNOWN (unknown));
#undef SELF

SCHEMA_VECTOR (left_notes, MAP, left_note);

struct left_notes
left_files_load (void)
{
  struct left_notes notes = {};

  if (files_exists (NOTES_FILE))
    files_load (NOTES_FILE, AS (left_notes, &notes));
  return notes;
}

bool
left_files_save (struct left_notes notes)
{
  return files_publish (NOTES_FILE,
                        notes.count > 0 ? AS (left_notes, &notes) : NO_STRUCT);
}

/* After a second rename, the files are still where the first note says. */
bool
left_files_note (const char *name, const struct volume_conf *conf, bool stays)
{
  AUTO (left_notes, notes) = left_files_load ();
  struct left_note *note = vector_find (notes, key, key_of (conf));

  if (note == NULL)
    vector_add (
      &notes,
      (struct left_note){ .key = lists_copy_text (key_of (conf)),
                          .pool = lists_copy_text (pools_of_volume (conf)),
                          .file = volume_file (name, conf),
                          .serial = conf->serial,
                          .stays = stays });
  else if (stays || !note->stays)
    return true;
  else
    note->stays = false;
  return left_files_save (notes);
}

/* After a move to another pool, the host can have a working copy too. */
static bool
has_note (struct left_notes notes, const struct volume_conf *conf)
{
  const struct left_note *note = vector_find (notes, key, key_of (conf));

  return note != NULL && strcmp (note->pool, pools_of_volume (conf)) == 0;
}

bool
left_files_has (const struct volume_conf *conf)
{
  if (conf == NULL || conf->key == 0)
    return false;
  AUTO (left_notes, notes) = left_files_load ();

  return has_note (notes, conf);
}

bool
left_files_names (struct left_notes notes, const char *file)
{
  vector_foreach (note, notes)
    if (note->file != NULL && strcmp (note->file, file) == 0)
      return true;
  return false;
}

bool
left_files_blocks (const char *name, const struct volume_conf *conf)
{
  AUTO (left_notes, notes) = left_files_load ();
  CLEANUP_FREE char *file = volume_file (name, conf);

  return has_note (notes, conf) ||
    (file != NULL && left_files_names (notes, file));
}
