/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-store.c: see world-store.h.
 */
#include "world-store.h"

#include <sys/file.h>

#include "base/clock.h"
#include "files.h"

void
world_store_edit (enum world_part part,
                  json_t *(*edit) (json_t *before, json_t *argument),
                  json_t *argument)
{
  FILE *lock = files_lock (WORLD_FILE ".lock", LOCK_EX);

  if (lock == NULL)
    return;
  json_auto_t *found = world_file_read ();
  json_auto_t *file = json_is_object (found) ? json_incref (found)
                                             : json_object ();
  json_t *value = edit (world_file_part (file, part), argument);

  if (value != NULL)
    json_object_set_new (file, world_file_part_name (part),
                         json_pack ("{s:o, s:o}", "clock_ms",
                                    number_json (clock_ms ()), "value", value));
  else
    json_object_del (file, world_file_part_name (part));
  files_publish (WORLD_FILE, file);
  fclose (lock);
}

static json_t *
replace (json_t *before, json_t *value)
{
  (void) before;
  return json_incref (value);
}

void
world_store (enum world_part part, json_t *value)
{
  world_store_edit (part, replace, value);
}
