/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.c: adds the reports of other hosts to lists of this host.
 */
#include "cluster-view.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/host-names.h"
#include "base/json-lists.h"
#include "listed.h"
#include "net/paths.h"
#include "net/probe.h"
#include "net/time-limits.h"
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

/* Sets the age of FROM, a part of a view, in TO. */
static void
add_age (json_t *to, const json_t *from)
{
  if (has_key (from, "seen_ms"))
    set_number (to, "report_age_s",
                (clock_ms () - number_at (from, "seen_ms")) / 1000);
}

json_t *
cluster_view_describe_system (const json_t *view, const char *host)
{
  json_t *system = json_deep_copy (
    json_object_get (cluster_view_of (view).systems, host));

  add_age (system, system);
  json_object_del (system, "stamp");
  json_object_del (system, "seen_ms");
  return system;
}

/* -------------------------------------------------- volumes of other hosts */

/* Tests of NBD ports, for each path.  The tests of one node are a group. */
struct batch {
  struct probe probes[PROBES_MAX];
  char addresses[PROBES_MAX][PATHS_TEXT];
  size_t count;
};

/* Does ENTRY rely on the report of another host? */
static bool
has_report (const json_t *entry)
{
  return listed_volume (entry).is_elsewhere ||
    listed_volume (entry).is_reported;
}

/* VOLUME is an index of the list. */
static void
add_probes (struct batch *batch, const struct volume_conf *conf, size_t volume,
            const struct silent_hosts *silent)
{
  struct paths_text paths;

  for (int node = 0; node < conf->node_count; node++) {
    if (silent_hosts_have (silent, conf->nodes[node].name))
      continue;
    paths_split (conf->nodes[node].address, &paths);
    for (size_t i = 0; i < paths.count; i++, batch->count++)
      batch->probes[batch->count] = (struct probe){
        .address = strcpy (batch->addresses[batch->count], paths.items[i]),
        .port = conf->nbd_port,
        .group = volume * CONF_NODES + (size_t) node,
      };
  }
}

static bool
has_answered (const struct batch *batch, size_t volume, int node)
{
  for (size_t i = 0; i < batch->count; i++)
    if (batch->probes[i].group == volume * CONF_NODES + (size_t) node &&
        batch->probes[i].answer == PROBE_OPEN)
      return true;
  return false;
}

/* FINDINGS has the one that makes the volume of ENTRY unhealthy, or none. */
static void
set_problem (json_t *entry, const struct findings *findings)
{
  if (findings->first == NULL)
    return;
  json_object_set_new (entry, "healthy", json_false ());
  json_object_set_new (entry, "problem", json_string (findings->first->text));
  findings_json_add_to_entry (entry, findings);
}

/* If this host's node is stopped or has no link, only the report COPY can name
 * the node that serves.
 */
static void
add_server (json_t *entry, const struct volume_conf *conf, const json_t *copy)
{
  const char *server = listed_volume (copy).served_by;
  char here[CONF_HOST];

  if (server == NULL || listed_volume (entry).served_by != NULL ||
      listed_volume (entry).is_healthy || conf_this_node (conf, here) == -1 ||
      names_is_host (server, here))
    return;
  json_object_set_new (entry, "served_by", json_string (server));
  add_age (entry, copy);
}

/* COPY may be NULL. */
static void
add_report (json_t *entry, const json_t *copy)
{
  json_auto_t *own = json_pack ("{s:s, s:b, s:b, s:O}", "state", "client",
                                "serving", false, "ready", false, "problems",
                                json_object_get (entry, "problems"));
  CLEANUP_FINDINGS struct findings findings = findings_json_parse (
    listed_volume (copy).problems);

  copy_keys (entry, copy);
  json_object_update (entry, own);
  findings_json_add_to_entry (entry, &findings);
  add_age (entry, copy);
  if (copy == NULL) {
    findings_note (&findings, FINDING_NO_REPORT);
    set_problem (entry, &findings);
  }
}

/* A report outlasts its host, so the present answers of the nodes overrule it.
 */
static void
check_nodes (json_t *entry, const struct volume_conf *conf,
             const struct batch *batch, size_t volume)
{
  const char *silent[CONF_NODES] = { NULL };
  const char *server = listed_volume (entry).served_by;
  bool is_server_silent = false;
  CLEANUP_FINDINGS struct findings findings = { NULL };
  int count = 0;

  for (int i = 0; i < conf->node_count; i++) {
    if (has_answered (batch, volume, i))
      continue;
    silent[count++] = conf->nodes[i].name;
    is_server_silent |= server != NULL &&
      strcmp (server, conf->nodes[i].name) == 0;
  }
  if (is_server_silent)
    json_object_set_new (entry, "served_by", json_null ());
  if (count == 0 || !listed_volume (entry).is_elsewhere)
    return;
  if (count == 1)
    findings_note (&findings, FINDING_NODE_SILENT, silent[0]);
  else
    findings_note (&findings, FINDING_NODES_SILENT, silent[0], silent[1]);
  set_problem (entry, &findings);
}

/* Checks the volumes from FIRST on at the same time, so that a host without
 * power delays them only once.  Returns the first one that did not fit.
 */
static size_t
check_batch (json_t *list, const struct volumes *volumes, size_t first,
             const struct silent_hosts *silent)
{
  struct batch *batch = calloc (1, sizeof *batch);
  size_t end = first;

  if (batch == NULL)
    return volumes->count;
  for (; end < volumes->count &&
       batch->count + CONF_NODES * PATHS_MAX <= PROBES_MAX;
       end++)
    if (has_report (json_array_get (list, end)))
      add_probes (batch, volumes->list[end].conf, end, silent);
  probe_all (batch->probes, batch->count, LIMIT_PROBE_NODE_MS);
  for (size_t i = first; i < end; i++)
    if (has_report (json_array_get (list, i)))
      check_nodes (json_array_get (list, i), volumes->list[i].conf, batch, i);
  free (batch);
  return end;
}

void
cluster_view_complete (json_t *list, const struct volumes *volumes,
                       const json_t *view, const struct silent_hosts *silent)
{
  list_foreach (entry, list) {
    const json_t *copy = json_object_get (cluster_view_of (view).volumes,
                                          listed_volume (entry).name);

    if (listed_volume (entry).is_elsewhere)
      add_report (entry, copy);
    else if (listed_volume (entry).is_in_cluster)
      add_server (entry, volumes->list[entry_i].conf, copy);
  }
  for (size_t next = 0; next < json_array_size (list);)
    next = check_batch (list, volumes, next, silent);
}

json_t *
cluster_view_list (int stop, char error[CONF_ERROR])
{
  struct volumes volumes;

  if (!volumes_read (&volumes, error))
    return NULL;
  json_t *list = volumes_json (&volumes, stop);
  json_auto_t *view = world_file_load (WORLD_CLUSTER);

  cluster_view_complete (list, &volumes, view, NULL);
  volumes_free (&volumes);
  return list;
}

void
cluster_view_add_findings (struct findings *findings, const json_t *view)
{
  if (view == NULL)
    findings_note (findings, FINDING_NO_VIEW);
  findings_json_merge (findings, cluster_view_of (view).problems, NULL);
}
