/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy-files.c: the files of copies that no node uses.  An incoming copy is
 * being filled by a move or an import.  A superseded one has a successor on
 * another host.
 */
#include <sys/file.h>

#include "base/fileio.h"
#include "cluster.h"
#include "duetctl/volume/create.h"
#include "format/generation.h"

/* The metadata is last, because it shows whose files these are. */
static const char *const endings[] = { ".snapshots", "", ".duet" };

enum { ENDINGS = sizeof endings / sizeof endings[0] };

bool
copy_files_rename (const char *from, const char *to)
{
  for (size_t i = 0; i < ENDINGS; i++) {
    const char *old = files_text ("%s%s", from, endings[i]);

    if (files_exists (old) &&
        fileio_rename (old, files_text ("%s%s", to, endings[i])) == -1)
      return fail_with (false, "%s cannot be renamed: %s.", old,
                        strerror (errno));
  }
  return true;
}

bool
copy_files_exist (const char *file)
{
  return files_exists (file) || files_exists (files_text ("%s.duet", file));
}

bool
copy_files_delete (const char *file)
{
  for (size_t i = 0; i < ENDINGS; i++)
    if (!files_remove (files_text ("%s%s", file, endings[i])))
      return false;
  return true;
}

FILE *
copy_files_lock (const char *key)
{
  return files_lock (files_text ("/run/duetctl-.%s.lock", key),
                     LOCK_EX | LOCK_NB);
}

bool
copy_files_is_locked (const char *key)
{
  FILE *lock = copy_files_lock (key);

  return lock == NULL || fclose (lock) != 0;
}

/* The process that fills the copy may have changed the record just before it
 * ended.  So the record is read after the test of the lock.
 */
static bool
is_abandoned (struct cluster *cluster, const char *key, uint64_t serial)
{
  if (copy_files_is_locked (key) || !cluster_read (cluster))
    return false;
  const json_t *entry = cluster_entry (cluster, key);

  return number_at (entry_hosts (entry), cluster->me) != serial &&
    number_at (entry_next (entry), "serial") != serial;
}

static bool
is_obsolete (struct cluster *cluster, const char *key, const char *file)
{
  const struct place_volume *volume = view_volume (cluster, key);
  struct place_generation now;
  struct gen_record meta;

  if (volume == NULL)
    return has_key (json_object_get (cluster->record, "erased"), key);
  /* Rebuilds that were given up have never been copies, and must not pile up.
   */
  if (existing_read_metadata (NULL, file, &meta) && meta.history_count == 0)
    return true;
  cluster_read_generation (cluster,
                           text_at (cluster_entry (cluster, key), "id"), &now);
  return place_may_delete (volume, now.members);
}

static void
collect_in (struct cluster *cluster, const char *pool)
{
  char folder[POOL_PATH], key[ID_TEXT], kind[16];
  json_auto_t *paths = files_glob (
    files_text ("%s/*.{" COPY_NEW "," COPY_SUPERSEDED "}{,.duet}",
                pools_data_folder (cluster->pair, pool, folder)));
  uint64_t serial;

  list_foreach (path, paths)
    if (sscanf (basename (json_string_value (path)),
                "%16[0-9a-f]-%18" SCNu64 ".%15[a-z]", key, &serial,
                kind) == 3) {
      const char *file = files_text ("%s/%s-%" PRIu64 ".%s", folder, key,
                                     serial, kind);

      if (copy_files_exist (file) &&
          (strcmp (kind, COPY_NEW) == 0 ? is_abandoned (cluster, key, serial)
                                        : is_obsolete (cluster, key, file)))
        copy_files_delete (file);
    }
}

void
copy_files_collect (struct cluster *cluster)
{
  char pool[POOL_NAME];

  collect_in (cluster, POOL_DEFAULT);
  for (size_t i = 0; i < cluster->pair->count; i++)
    if (pools_get_name (&cluster->pair->lines[i], pool))
      collect_in (cluster, pool);
}
