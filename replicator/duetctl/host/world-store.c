/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-store.c: see world-store.h.
 */
#include "world-store.h"

#include <sys/file.h>

#include "files.h"

void
world_store_edit (enum world_part part, struct schema_ref value,
                  void (*edit) (void *value, const void *argument),
                  const void *argument)
{
  FILE *lock = files_lock (WORLD_FILE ".lock", LOCK_EX);

  if (lock == NULL)
    return;
  if (edit != NULL) {
    world_file_load_typed (part, value);
    edit (value.at, argument);
  }
  CLEANUP_FREE char *text = world_file_replace (part, value);

  files_save_text (WORLD_FILE, text, 0644);
  fclose (lock);
}

void
world_store_typed (enum world_part part, struct schema_ref value)
{
  world_store_edit (part, value, NULL, NULL);
}

void
world_store (enum world_part part, json_t *value)
{
  AUTO (raw, raw) = raw_take (json_incref (value));

  world_store_typed (part, AS (raw, &raw));
}
