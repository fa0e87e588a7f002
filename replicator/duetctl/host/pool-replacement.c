/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-replacement.c: the file in which "duetctl pool replace" keeps its
 * progress.
 */
#include "pool-replacement.h"

#include "conf/conf.h"
#include "files.h"

#define PATH_OF(pool) files_text ("%s/pool-%s.replacing", conf_folder (), pool)

#define SELF pool_replacement
SCHEMA_STRUCT (pool_replacement, OBJECT,
               FIELD_OF (counts, unreadable, "unreadable", .always = true),
               FIELD_OF (strings, lose, "lose", .always = true),
               FIELD_OF (strings, old_nodes, "old_nodes", .always = true),
               FIELD_OF (pairs, generations, "generations", .always = true),
               FIELD (refills, "refills"));
#undef SELF

bool
pool_replacement_has_begun (const char *pool)
{
  return files_exists (PATH_OF (pool));
}

struct pool_replacement
pool_replacement_load (const char *pool)
{
  const char *path = PATH_OF (pool);
  struct pool_replacement replacement = {};

  replacement.has_begun = files_exists (path) &&
    files_load (path, AS (pool_replacement, &replacement));
  return replacement;
}

bool
pool_replacement_save (const char *pool,
                       const struct pool_replacement *replacement)
{
  return files_publish (PATH_OF (pool), AS (pool_replacement, replacement));
}

bool
pool_replacement_end (const char *pool)
{
  return files_delete (PATH_OF (pool));
}
