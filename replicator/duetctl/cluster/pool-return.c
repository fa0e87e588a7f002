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

#define spare_of(cluster, key, note)                                   \
  copy_spare_path ((cluster)->pair, left_files_parse (note).pool, key, \
                   left_files_parse (note).serial, COPY_SUPERSEDED)

bool
pool_return_must_wait (const struct volume_conf *pair, const char *pool)
{
  return pool_health_is_down (pair, pool, NULL) ||
    !pool_is_writable (pair, pool);
}

static bool
set_aside (const struct cluster *cluster, json_t *notes, const char *key)
{
  json_t *note = json_object_get (notes, key);
  const char *file = left_files_parse (note).file;

  if (file == NULL)
    return true;
  if (!copy_files_rename_new (file, spare_of (cluster, key, note)))
    return false;
  left_files_clear_file (note);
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
take_back (const struct cluster *cluster, const char *key, const json_t *note)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  json_auto_t *task = json_object ();
  bool stays = left_files_parse (note).stays;

  if (!volumes_list (&volumes))
    return false;
  const struct volume *volume = find_volume (&volumes, key);

  if (volume == NULL && stays)
    return fail_with (false,
                      "%s waits for its VOLUME.conf, which is invalid or "
                      "missing.  See: duetctl check",
                      spare_of (cluster, key, note));
  if (volume == NULL)
    return true;
  CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);

  if (stays && !copy_files_rename_new (spare_of (cluster, key, note), file))
    return false;
  return task_write (volume->name, TASK_PLACE, task);
}

/* The error must not keep this host from following the volume KEY. */
static void
note_error (const struct cluster *cluster, json_t *errors, const char *key)
{
  sync_note_error (cluster, errors, files_text ("%s.left", key));
}

static bool
has_pool (const struct cluster *cluster, const json_t *note)
{
  json_auto_t *pools = pool_list (cluster->pair);

  return list_has_text (pools, left_files_parse (note).pool);
}

void
pool_return_files (const struct cluster *cluster, json_t *errors)
{
  json_auto_t *notes = left_files_load (), *ready = json_object ();
  bool are_names_free = true;

  object_foreach (key, note, notes) {
    /* A pool can be removed only without volumes, and keeps its files. */
    if (!has_pool (cluster, note))
      left_files_clear_file (note);
    else if (pool_return_must_wait (cluster->pair,
                                    left_files_parse (note).pool))
      continue;
    json_object_set (ready, key, note);
    if (!set_aside (cluster, notes, key)) {
      note_error (cluster, errors, key);
      are_names_free = false;
    }
  }
  object_foreach (key, note, are_names_free ? ready : NULL) {
    if (!take_back (cluster, key, note) || json_object_del (notes, key) == -1 ||
        !left_files_save (notes))
      note_error (cluster, errors, key);
    if (cluster->changed != NULL)
      json_object_set_new (cluster->changed, key, json_true ());
  }
}
