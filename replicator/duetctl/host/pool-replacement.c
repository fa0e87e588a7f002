/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-replacement.c: the file in which "duetctl pool replace" keeps its
 * progress.
 */
#include "pool-replacement.h"

#include "conf/conf.h"
#include "files.h"

#define PATH_OF(pool) files_text ("%s/pool-%s.replacing", conf_folder (), pool)

bool
pool_replacement_has_begun (const char *pool)
{
  return files_exists (PATH_OF (pool));
}

struct pool_replacement
pool_replacement_load (const char *pool)
{
  const char *path = PATH_OF (pool);
  json_auto_t *stored = files_exists (path) ? files_load (path) : NULL;
  struct pool_replacement replacement = {
    .has_begun = stored != NULL,
    .refills = is_true (stored, "refills"),
    .old_nodes = json_array (),
    .generations = json_object (),
    .unreadable = json_object (),
    .lose = json_array (),
  };

  json_array_extend (replacement.old_nodes,
                     json_object_get (stored, "old_nodes"));
  json_object_update (replacement.generations,
                      json_object_get (stored, "generations"));
  json_object_update (replacement.unreadable,
                      json_object_get (stored, "unreadable"));
  json_array_extend (replacement.lose, json_object_get (stored, "lose"));
  return replacement;
}

void
pool_replacement_free (struct pool_replacement *replacement)
{
  json_decrefp (&replacement->old_nodes);
  json_decrefp (&replacement->generations);
  json_decrefp (&replacement->unreadable);
  json_decrefp (&replacement->lose);
}

bool
pool_replacement_save (const char *pool,
                       const struct pool_replacement *replacement)
{
  json_auto_t *stored = json_pack (
    "{s:O, s:O, s:O, s:O, s:o*}", "unreadable", replacement->unreadable, "lose",
    replacement->lose, "old_nodes", replacement->old_nodes, "generations",
    replacement->generations, "refills",
    replacement->refills ? json_true () : NULL);

  return stored != NULL && files_publish (PATH_OF (pool), stored);
}

bool
pool_replacement_end (const char *pool)
{
  return files_save (PATH_OF (pool), NULL);
}
