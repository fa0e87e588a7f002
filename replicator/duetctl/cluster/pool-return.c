/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-return.c: a pool is back, and has copies that this host has left there
 * (host/left-files.h).  Each becomes a superseded copy first, because volumes
 * may have swapped their names.  A copy that stays then gets its volume's name.
 * The others are left to spares.c.  A new disk has none of these files.
 */
#include "cluster.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"

#define spare_of(cluster, note)                                                \
  copy_spare_path ((cluster)->pair, (note)->pool, (note)->key, (note)->serial, \
                   COPY_SUPERSEDED)

bool
pool_return_must_wait (const struct volume_conf *pair, const char *pool)
{
  return pool_health_is_down (pair, pool, NULL) ||
    !pool_is_writable (pair, pool);
}

static bool
set_aside (const struct cluster *cluster, struct left_notes notes,
           struct left_note *note)
{
  if (note->file == NULL)
    return true;
  if (!copy_files_rename_new (note->file, spare_of (cluster, note)))
    return false;
  lists_set_text (&note->file, NULL);
  return left_files_save (notes);
}

/* Returns the volume KEY among those of this host, or NULL. */
static const struct volume *
find_volume (const struct volumes *volumes, const char *key)
{
  for (size_t i = 0; i < volumes->count; i++)
    if (volumes->list[i].conf != NULL &&
        volumes->list[i].conf->key == strtoull (key, NULL, 16))
      return &volumes->list[i];
  return NULL;
}

/* With its task, sync.c starts the node. */
static bool
take_back (const struct cluster *cluster, const struct left_note *note)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return false;
  const struct volume *volume = find_volume (&volumes, note->key);

  if (volume == NULL && note->stays)
    return fail_with (false,
                      "%s waits for its VOLUME.conf, which is invalid or "
                      "missing.  See: duetctl check",
                      spare_of (cluster, note));
  if (volume == NULL)
    return true;
  CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);

  if (note->stays && !copy_files_rename_new (spare_of (cluster, note), file))
    return false;
  return sync_note_task (volume->name);
}

/* The error must not keep this host from following the volume KEY. */
static void
note_error (struct cluster *cluster, const char *key)
{
  sync_note_error (cluster, files_text ("%s.left", key));
}

static bool
has_pool (const struct cluster *cluster, const char *pool)
{
  AUTO (strings, pools) = pool_list (cluster->pair);

  return lists_has_text (pools, pool);
}

static bool
remove_note (struct left_notes *notes, struct left_note *note)
{
  left_note_clear (note);
  vector_remove (notes, (size_t) (note - notes->at));
  return left_files_save (*notes);
}

void
pool_return_files (struct cluster *cluster)
{
  AUTO (left_notes, notes) = left_files_load ();
  AUTO (strings, ready) = {};
  bool are_names_free = true;

  vector_foreach (note, notes) {
    /* A pool can be removed only without volumes, and keeps its files. */
    if (!has_pool (cluster, note->pool))
      lists_set_text (&note->file, NULL);
    else if (pool_return_must_wait (cluster->pair, note->pool))
      continue;
    lists_add_text (&ready, "%s", note->key);
    if (!set_aside (cluster, notes, note)) {
      note_error (cluster, note->key);
      are_names_free = false;
    }
  }
  if (!are_names_free)
    return;
  vector_foreach (key, ready) {
    struct left_note *note = vector_find (notes, key, *key);

    if (!take_back (cluster, note) || !remove_note (&notes, note))
      note_error (cluster, *key);
    if (cluster_skips (cluster, *key))
      lists_add_text (&cluster->changed, "%s", *key);
  }
}
