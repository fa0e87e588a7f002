/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-store.c: see world-store.h.
 */
#include "world-store.h"

#include <sys/file.h>

#include "files.h"

bool
world_store_edit (enum world_part part, struct schema_ref value,
                  void (*edit) (void *value, const void *argument),
                  const void *argument)
{
  FILE *lock = files_lock (WORLD_FILE ".lock", LOCK_EX);

  if (lock == NULL)
    return false;
  if (edit != NULL) {
    world_file_load (part, value);
    edit (value.at, argument);
  }
  CLEANUP_FREE char *text = world_file_replace (part, value);
  bool is_saved = files_save_text (WORLD_FILE, text, 0644);

  fclose (lock);
  return is_saved;
}

bool
world_store (enum world_part part, struct schema_ref value)
{
  return world_store_edit (part, value, NULL, NULL);
}
