/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * maintenance.c: reads which host is in maintenance.
 */
#include "maintenance.h"

#include <time.h>

struct maintenance
maintenance_load (void)
{
  AUTO (cluster_record, record) = cluster_record_load ();
  struct maintenance state = {};

  if (!record.exists)
    files_load (MAINTENANCE_FILE, AS (maintenance, &state));
  else
    maintenance_set (&state, &record.maintenance);
  return state;
}

struct downtime
maintenance_time (const struct maintenance *state)
{
  char here[CONF_HOST];
  uint64_t offset_s = 0;

  conf_this_node (&(struct volume_conf){ .node_count = 0 }, here);
  vector_foreach (offset, state->offsets)
    if (names_is_host (offset->host, here))
      offset_s = (uint64_t) offset->seconds;
  return (struct downtime){ state->since_s + offset_s,
                            state->until_s + offset_s };
}

bool
maintenance_is_active (const struct maintenance *state)
{
  return state->exists &&
    downtime_is_active (maintenance_time (state), (uint64_t) time (NULL));
}

bool
maintenance_has_host (const struct maintenance *state, const char *name)
{
  return maintenance_is_active (state) && names_is_host (state->host, name);
}

void
maintenance_print (const struct maintenance *state)
{
  if (maintenance_is_active (state))
    printf ("%s is in maintenance until %s.\n", state->host,
            maintenance_end (state));
}

void
maintenance_show (void)
{
  AUTO (maintenance, state) = maintenance_load ();

  maintenance_print (&state);
}
