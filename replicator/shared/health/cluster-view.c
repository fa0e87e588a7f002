/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.c: builds and parses the parts of a view.
 */
#include "cluster-view.h"

#include "base/clock.h"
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

/* PART is a volume or a system of a view. */
static uint64_t
age_of (const json_t *part)
{
  return (clock_ms () - number_at (part, "seen_ms")) / 1000;
}

json_t *
cluster_view_describe_system (const json_t *view, const char *host)
{
  json_t *system = json_deep_copy (
    json_object_get (cluster_view_of (view).systems, host));

  if (has_key (system, "seen_ms"))
    set_number (system, "report_age_s", age_of (system));
  json_object_del (system, "stamp");
  json_object_del (system, "seen_ms");
  return system;
}

/* -------------------------------------------------- volumes of other hosts */

static int64_t
parse_size (const json_t *copy, const char *key, int64_t own)
{
  const json_t *size = json_object_get (copy, key);

  return size == NULL        ? own
    : json_is_integer (size) ? json_integer_value (size)
                             : -1;
}

/* COPY may be NULL.  The facts that it lacks are those of ROW. */
static struct row_report
parse_report (const json_t *copy, const struct volume_row *row)
{
  struct listed_volume listed = listed_volume (copy);

  return (struct row_report){
    .exists = copy != NULL,
    .has_age = has_key (copy, "seen_ms"),
    .age_s = age_of (copy),
    .facts.size_bytes = parse_size (copy, "size_bytes", row->facts.size_bytes),
    .facts.used_bytes = parse_size (copy, "used_bytes", row->facts.used_bytes),
    .facts.served_by = listed.served_by,
    .facts.problem = listed.problem,
    .facts.holder = node_details_holder (copy),
    .facts.is_healthy = has_key (copy, "healthy") ? listed.is_healthy
                                                  : row->facts.is_healthy,
    .facts.is_available = is_true (copy, "available"),
    .findings = findings_json_parse (listed.problems),
  };
}

void
cluster_view_complete (struct volume_rows *rows, const struct volumes *volumes,
                       const json_t *view, const struct silent_hosts *silent)
{
  rows_foreach (row, rows) {
    const json_t *copy = json_object_get (cluster_view_of (view).volumes,
                                          row->name);
    struct row_report report = parse_report (copy, row);

    if (row->is_elsewhere)
      row->answer = json_pack ("{s:O*}", "holder",
                               json_object_get (copy, "holder"));
    rows_add_report (row, volumes->list[row - rows->list].conf, &report);
    findings_free (&report.findings);
  }
  rows_test_nodes (rows, volumes, silent);
}

struct volume_rows
cluster_view_list (int stop, char error[CONF_ERROR])
{
  struct volumes volumes;

  if (!volumes_read (&volumes, error))
    return (struct volume_rows){ .list = NULL };
  struct volume_rows rows = rows_ask (&volumes, stop);
  json_auto_t *view = world_file_load (WORLD_CLUSTER);

  cluster_view_complete (&rows, &volumes, view, NULL);
  volumes_free (&volumes);
  return rows;
}

void
cluster_view_add_findings (struct findings *findings, const json_t *view)
{
  if (view == NULL)
    findings_note (findings, FINDING_NO_VIEW);
  findings_json_merge (findings, cluster_view_of (view).problems, NULL);
}
