/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.c: builds and parses the parts of a view.
 */
#include "cluster-view.h"

#include "base/clock.h"
#include "base/host-names.h"
#include "base/json-lists.h"
#include "listed.h"
#include "world-file.h"

struct cluster_view
cluster_view_of (const json_t *view)
{
  return (struct cluster_view){
    .volumes = json_object_get (view, "volumes"),
    .nodes = json_object_get (view, "nodes"),
    .systems = json_object_get (view, "systems"),
    .hosts = json_object_get (view, "hosts"),
    .jobs = json_object_get (view, "jobs"),
    .pools = json_object_get (view, "pools"),
    .spares = json_object_get (view, "spares"),
    .problems = json_object_get (view, "problems"),
    .monitor = json_object_get (view, "monitor"),
    .mails_elsewhere = is_true (view, "mails_elsewhere"),
  };
}

static void
copy_keys (json_t *to, const json_t *from)
{
  static const char *const keys[] = { "state",     "size_bytes", "used_bytes",
                                      "served_by", "holder",     "healthy",
                                      "problem",   "problems",   "serving",
                                      "ready",     "available" };

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    json_object_set (to, keys[i], json_object_get (from, keys[i]));
}

void
cluster_view_copy_keys (json_t *to, const json_t *from)
{
  copy_keys (to, from);
  json_object_set_new (to, "reported_s", json_integer (time (NULL)));
}

void
cluster_view_add_node (json_t *view, const char *volume, const char *host,
                       const json_t *report)
{
  if (report == NULL)
    return;
  json_t *nodes = child_at (child_at (view, "nodes", json_object ()), volume,
                            json_object ());
  json_t *node = child_at (nodes, host, json_object ());

  copy_keys (node, report);
  json_object_set (node, "bytes", json_object_get (report, "bytes"));
}

void
cluster_view_add_system (json_t *view, const char *host, const json_t *report)
{
  if (report == NULL)
    return;
  json_t *system = json_pack ("{s:s}", "version", text_at (report, "version"));

  json_object_set (system, "load", json_object_get (report, "load"));
  if (has_key (report, "time_s"))
    json_object_set_new (
      system, "clock_offset_s",
      json_integer ((json_int_t) number_at (report, "time_s") - time (NULL)));
  json_object_set_new (child_at (view, "systems", json_object ()), host,
                       system);
}

uint64_t
cluster_view_stamp (json_t *view, const json_t *before, const char *host,
                    uint64_t stamp)
{
  const json_t *last = json_object_get (cluster_view_of (before).systems, host);
  json_t *system = json_object_get (cluster_view_of (view).systems, host);
  uint64_t seen_ms = stamp != 0 && number_at (last, "stamp") == stamp
    ? number_at (last, "seen_ms")
    : clock_ms ();

  set_number (system, "stamp", stamp);
  set_number (system, "seen_ms", seen_ms);
  return seen_ms;
}

/* ----------------------------------------------------------------- building */

static struct view_copy
new_copy (const char *key, const struct copy_facts *facts)
{
  struct view_copy copy = { .key = lists_copy_text (key) };

  copy_facts_set (&copy.facts, facts);
  return copy;
}

void
cluster_view_add_node_typed (struct saved_view *view, const char *volume,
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
cluster_view_add_system_typed (struct saved_view *view, const char *host,
                               const char *version,
                               const struct guest_load *load, uint64_t time_s)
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
cluster_view_stamp_typed (struct view_system *system,
                          const struct saved_view *before, uint64_t stamp)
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

  world_file_load_typed (WORLD_CLUSTER, AS (saved_view, &view));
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
