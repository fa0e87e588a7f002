/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.c: builds and reads a saved view.
 */
#include "cluster-view.h"

#include <time.h>

#include "base/clock.h"
#include "base/host-names.h"
#include "world-file.h"

/* ----------------------------------------------------------------- building */

static struct view_copy
new_copy (const char *key, const struct copy_facts *facts)
{
  struct view_copy copy = { .key = lists_copy_text (key) };

  copy_facts_set (&copy.facts, facts);
  return copy;
}

void
cluster_view_add_node (struct saved_view *view, const char *volume,
                       const char *host, const struct copy_facts *facts,
                       uint64_t bytes)
{
  struct view_copy copy = new_copy (host, facts);

  if (vector_find (view->nodes, volume, volume) == NULL)
    vector_add (&view->nodes,
                (struct view_nodes){ .volume = lists_copy_text (volume) });
  struct view_nodes *nodes = vector_find (view->nodes, volume, volume);

  copy.bytes = bytes;
  vector_add (&nodes->hosts, copy);
}

void
cluster_view_add_volume (struct saved_view *view, const char *volume,
                         const struct copy_facts *facts, uint64_t seen_ms)
{
  struct view_copy copy = new_copy (volume, facts);

  copy.seen_ms = seen_ms;
  copy.has_age = true;
  vector_add (&view->volumes, copy);
}

void
cluster_view_add_pools (struct saved_view *view, const char *host,
                        const struct pool_map *pools)
{
  struct view_pools item = { .host = lists_copy_text (host) };

  pool_map_set (&item.pools, pools);
  vector_add (&view->pools, item);
}

struct view_system *
cluster_view_add_system (struct saved_view *view, const char *host,
                         const char *version, const struct guest_load *load,
                         uint64_t time_s)
{
  struct view_system system = { .host = lists_copy_text (host),
                                .version = lists_copy_text (version),
                                .has_clock = time_s != 0 };

  if (system.has_clock)
    system.clock_offset_s = (int64_t) time_s - time (NULL);
  guest_load_set (&system.load, load);
  vector_add (&view->systems, system);
  return &view->systems.at[view->systems.count - 1];
}

void
cluster_view_stamp (struct view_system *system, const struct saved_view *before,
                    uint64_t stamp)
{
  const struct view_system *last = vector_find (before->systems, host,
                                                system->host);

  system->seen_ms = stamp != 0 && last != NULL && last->stamp == stamp
    ? last->seen_ms
    : clock_ms ();
  system->stamp = stamp;
  system->has_age = true;
}

/* ------------------------------------------------------------------ reading */

/* The record has names in lower case, and without a domain. */
const struct view_host *
cluster_view_find_host (const struct saved_view *view, const char *name)
{
  vector_foreach (host, view->hosts)
    if (names_is_host (host->name, name))
      return host;
  return NULL;
}

struct pool_map
cluster_view_pools_of (const struct saved_view *view, const char *host)
{
  const struct view_pools *found = vector_find (view->pools, host, host);

  return found != NULL ? found->pools : (struct pool_map){};
}

uint64_t
cluster_view_age_s (uint64_t seen_ms)
{
  return (clock_ms () - seen_ms) / 1000;
}

void
cluster_view_complete (struct volume_rows *rows, const struct volumes *volumes,
                       const struct saved_view *view,
                       const struct silent_hosts *silent)
{
  rows_foreach (row, rows) {
    const struct view_copy *copy = vector_find (view->volumes, key, row->name);

    rows_add_report (row, volumes->list[row - rows->at].conf,
                     copy != NULL ? &copy->facts : NULL,
                     copy != NULL && copy->has_age
                       ? &(uint64_t){ cluster_view_age_s (copy->seen_ms) }
                       : NULL);
  }
  rows_test_nodes (rows, volumes, silent);
}

struct volume_rows
cluster_view_list (int stop, char error[CONF_ERROR])
{
  struct volumes volumes;

  if (!volumes_read (&volumes, error))
    return (struct volume_rows){};
  struct volume_rows rows = rows_ask (&volumes, stop);
  AUTO (saved_view, view) = {};

  world_file_load (WORLD_CLUSTER, AS (saved_view, &view));
  cluster_view_complete (&rows, &volumes, &view, NULL);
  volumes_free (&volumes);
  return rows;
}

void
cluster_view_add_findings (struct findings *findings,
                           const struct saved_view *view)
{
  if (!view->exists)
    findings_note (findings, FINDING_NO_VIEW);
  findings_add_all (findings, &view->findings, "");
}
