/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * deleted.c: see deleted.h.
 */
#include "deleted.h"

#include <sys/stat.h>

#include "create.h"
#include "delete.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/metadata.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/run/request.h"
#include "name-lock.h"

#define SELF deleted_copy
static SCHEMA_STRUCT (deleted_copy, OBJECT, FIELD (name, "volume"),
                      FIELD (pool, "pool"), FIELD (host, "host"),
                      FIELD (file, "file"), FIELD (id, "volume_id"),
                      FIELD (size_bytes, "size_bytes", .always = true),
                      FIELD (used_bytes, "used_bytes", .always = true),
                      FIELD (deleted_s, "deleted", .always = true),
                      FIELD_OF (pairs, settings, "settings"));
#undef SELF
SCHEMA_VECTOR (deleted_copies, LIST, deleted_copy);

#define SELF deleted_list
SCHEMA_STRUCT (deleted_list, OBJECT, FIELD_EXISTS (exists),
               FIELD_OF (deleted_copies, copies, "copies", .always = true),
               FIELD_OF (strings, live_ids, "live_ids"),
               FIELD_OF (strings, missing_hosts, "missing_hosts"),
               FIELD_OF (strings, begun_names, "begun_names"));
#undef SELF

/* ---------------------------------------------------------------- this host */

static struct pairs
find_unused_files (const struct volume_conf *pair,
                   const struct volumes *volumes)
{
  AUTO (strings, pools) = pool_list (pair);
  struct pairs files = {};
  char folder[POOL_PATH];

  vector_foreach (pool, pools) {
    if (pool_health_is_down (pair, *pool, NULL))
      continue;
    AUTO (strings, paths) = files_glob (
      files_text ("%s/*.img", pools_data_folder (pair, *pool, folder)));

    vector_foreach (path, paths)
      if (files_exists (files_text ("%s.duet", *path)))
        lists_set (&files, *path, *pool);
  }
  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];
    CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);

    if (file != NULL && !conf_is_elsewhere (volume->conf))
      lists_set (&files, file, NULL);
  }
  return files;
}

struct pairs
deleted_find_files (const struct volume_conf *pair)
{
  CLEANUP_VOLUMES struct volumes volumes = {};

  return volumes_list (&volumes) ? find_unused_files (pair, &volumes)
                                 : (struct pairs){};
}

/* Returns the names whose files may be in use without a valid VOLUME.conf: that
 * file is invalid, or a creation or a rename is not complete.
 */
static struct strings
list_busy_names (const struct volumes *volumes)
{
  struct strings names = task_list (TASK_CREATE);
  AUTO (strings, renamed) = task_list (TASK_RENAME);

  vector_foreach (old, renamed) {
    AUTO (task_rename, task) = task_content_rename (*old);

    lists_add_text (&names, "%s", *old);
    lists_add_text (&names, "%s", task.new_name);
  }
  for (size_t i = 0; i < volumes->count; i++)
    if (volumes->list[i].conf == NULL)
      lists_add_text (&names, "%s", volumes->list[i].name);
  return names;
}

static struct deleted_copy
describe (const char *name, const struct pair *file, const char *host)
{
  const char *meta = files_text ("%s.duet", file->key);
  struct gen_record record = {};
  struct stat status = {};
  char id[ID_TEXT] = "";

  if (metadata_read (NULL, file->key, &record) && record.volume != 0)
    id_text (record.volume, id);
  lstat (meta, &status);
  return (struct deleted_copy){
    lists_copy_text (name),
    lists_copy_text (file->value),
    lists_copy_text (host),
    lists_copy_text (file->key),
    lists_copy_text (id),
    record.size,
    metadata_used_bytes (file->key),
    (uint64_t) status.st_ctime,
    deleted_read_settings (meta),
  };
}

static struct strings
list_live_ids (const struct volumes *volumes)
{
  AUTO (cluster_record, record) = cluster_record_load ();
  struct strings ids = {};
  char id[ID_TEXT];

  vector_foreach (entry, record.volumes)
    if (entry->has_id)
      lists_add_text (&ids, "%s", entry->id);
  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];
    CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);

    if (file != NULL && volume->conf != NULL &&
        !conf_is_elsewhere (volume->conf) &&
        !pool_health_is_down (volume->conf, pools_of_volume (volume->conf),
                              NULL) &&
        existing_volume_id (volume->conf, file, id))
      lists_add_text (&ids, "%s", id);
  }
  return ids;
}

struct deleted_list
deleted_list_here (void)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  CLEANUP_VOLUMES struct volumes volumes = {};
  struct deleted_list list = {};
  char host[CONF_HOST];

  if (pair == NULL || !volumes_list (&volumes))
    return list;
  AUTO (pairs, files) = find_unused_files (pair, &volumes);
  AUTO (strings, busy) = list_busy_names (&volumes);
  AUTO (left_notes, left) = left_files_load ();
  int me = conf_this_node (pair, host);

  list.exists = true;
  list.live_ids = list_live_ids (&volumes);
  list.begun_names = task_list (TASK_CREATE);
  vector_foreach (file, files) {
    char *name = files_text ("%s", basename (file->key));

    *strrchr (name, '.') = '\0';
    if (conf_is_volume (name) && !lists_has_text (busy, name) &&
        !left_files_names (left, file->key))
      vector_add (
        &list.copies,
        describe (name, file, me != -1 ? pair->nodes[me].name : host));
  }
  return list;
}

/* Returns the deleted copy of NAME in POOL with this ID, or NULL. */
static const struct deleted_copy *
find_copy (const struct deleted_list *list, const char *name, const char *pool,
           const char *id)
{
  vector_foreach (copy, list->copies)
    if (strcmp (copy->name, name) == 0 && strcmp (copy->pool, pool) == 0 &&
        strcmp (copy->id, id) == 0 && !lists_has_text (list->live_ids, id))
      return copy;
  return NULL;
}

int
deleted_lock (const char *name, const char *via, bool first)
{
  char lock[sizeof ".deleted-" + CONF_VOLUME];

  if (!conf_is_volume (name))
    return fail_with (-1,
                      "%s: no data of a deleted volume has this name.  See: "
                      "duetctl list --deleted",
                      name);
  snprintf (lock, sizeof lock, ".deleted-%s", name);
  return name_lock (lock, via, first);
}

int
deleted_purge_here (const char *name, const char *pool, const char *id)
{
  CLEANUP_CLOSE int lock = conf_is_volume (name) ? task_lock (name, true) : -1;
  AUTO (deleted_list, list) = deleted_list_here ();
  const struct deleted_copy *copy = find_copy (&list, name, pool, id);

  if (lock == -1 || !list.exists)
    return EXIT_REFUSED;
  if (copy == NULL)
    return fail_with (EXIT_REFUSED,
                      "%s: another command has used or removed its files "
                      "meanwhile.  See: duetctl list --deleted",
                      name);
  /* A volume in another pool can have this name, and a proxy. */
  return (is_volume (name) ? delete_copy (NULL, copy->file)
                           : delete_data (name, copy->file))
    ? EXIT_OK
    : EXIT_REFUSED;
}

/* ---------------------------------------------------------------- all hosts */

static void
add_host (struct deleted_list *all, const char *via,
          const struct conf_node *node)
{
  AUTO (deleted_list, there) = {};

  if (!request_ask (via, node, REQ_DELETED, NO_STRUCT,
                    AS (deleted_list, &there)))
    lists_add_text (&all->missing_hosts, "%s", node->name);
  vector_foreach (id, there.live_ids)
    lists_add_text (&all->live_ids, "%s", *id);
  vector_foreach (name, there.begun_names)
    lists_add_text (&all->begun_names, "%s", *name);
  vector_foreach (copy, there.copies)
    vector_add (&all->copies, *copy);
  there.copies.count = 0;
}

static int
compare_copies (const void *a, const void *b)
{
  const struct deleted_copy *one = a, *other = b;
  int order = strcmp (one->name, other->name);

  order = order != 0 ? order : strcmp (one->id, other->id);
  return order != 0 ? order : strcmp (one->host, other->host);
}

struct deleted_list
deleted_list_all (const char *via)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  struct deleted_list all = deleted_list_here ();

  volume_foreach_other (node, pair)
    if (via != NULL)
      add_host (&all, via, node);
    else
      lists_add_text (&all.missing_hosts, "%s", node->name);
  for (size_t i = all.copies.count; i-- > 0;)
    if (lists_has_text (all.live_ids, all.copies.at[i].id)) {
      schema_clear (AS (deleted_copy, &all.copies.at[i]));
      vector_remove (&all.copies, i);
    }
  strings_clear (&all.live_ids);
  vector_sort (all.copies, compare_copies);
  return all;
}
