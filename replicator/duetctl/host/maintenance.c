/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * maintenance.c: reads which host is in maintenance.
 */
#include "maintenance.h"

#include <time.h>

json_t *
maintenance_load (void)
{
  json_auto_t *record = files_load (
    files_text ("%s/cluster.json", conf_folder ()));

  return record != NULL ? json_incref (maintenance_of (record))
                        : files_load (MAINTENANCE_FILE);
}

const char *
maintenance_host (const json_t *state)
{
  return text_at (state, "host");
}

struct downtime
maintenance_time (const json_t *state)
{
  char here[CONF_HOST];
  uint64_t offset_s = 0;

  conf_this_node (&(struct volume_conf){ .node_count = 0 }, here);
  object_foreach (host, offset, json_object_get (state, "offsets"))
    if (names_is_host (host, here))
      offset_s = (uint64_t) json_integer_value (offset);
  return (struct downtime){ number_at (state, "since") + offset_s,
                            number_at (state, "until") + offset_s };
}

bool
maintenance_is_active (const json_t *state)
{
  return state != NULL &&
    downtime_is_active (maintenance_time (state), (uint64_t) time (NULL));
}

bool
maintenance_has_host (const json_t *state, const char *name)
{
  return maintenance_is_active (state) &&
    names_is_host (maintenance_host (state), name);
}

void
maintenance_print (const json_t *state)
{
  if (maintenance_is_active (state))
    printf ("%s is in maintenance until %s.\n", maintenance_host (state),
            maintenance_end (state));
}

void
maintenance_show (void)
{
  json_auto_t *state = maintenance_load ();

  maintenance_print (state);
}
