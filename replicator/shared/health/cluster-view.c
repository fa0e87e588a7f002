/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.c: builds and reads a saved view.
 */
#include "cluster-view.h"

#include <time.h>

#include "base/clock.h"
#include "base/host-names.h"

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
cluster_view_add_report (struct world_host *host, const char *version,
                         const struct pool_map *pools,
                         const struct guest_load *load, uint64_t time_s)
{
  lists_set_text (&host->version, version);
  pool_map_set (&host->pools, pools);
  guest_load_set (&host->load, load);
  host->has_clock = time_s != 0;
  host->clock_offset_s = host->has_clock ? (int64_t) time_s - time (NULL) : 0;
}

void
cluster_view_stamp (struct world_host *host, const struct saved_view *before,
                    uint64_t stamp)
{
  const struct world_host *last = vector_find (before->hosts, name, host->name);

  host->seen_ms = stamp != 0 && last != NULL && last->stamp == stamp
    ? last->seen_ms
    : clock_ms ();
  host->stamp = stamp;
  host->has_age = true;
}

/* ------------------------------------------------------------------ reading */

/* The record has names in lower case, and without a domain. */
struct world_host *
cluster_view_find_host (const struct saved_view *view, const char *name)
{
  vector_foreach (host, view->hosts)
    if (names_is_host (host->name, name))
      return host;
  return NULL;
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
    bool has_age = copy != NULL && copy->has_age;
    uint64_t age_s = has_age ? cluster_view_age_s (copy->seen_ms) : 0;

    rows_add_report (row, volumes->list[row - rows->at].conf,
                     copy != NULL ? &copy->facts : NULL,
                     has_age ? &age_s : NULL);
  }
  rows_test_nodes (rows, volumes, silent);
}
