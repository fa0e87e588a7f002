/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list.c: duetctl list: shows all volumes of this machine, or the disk space of
 * both hosts.
 */
#include "list.h"

#include "duetctl/output/table.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/mirror/mirror.h"
#include "duetctl/monitor/all-hosts.h"
#include "duetctl/volume/volumes.h"
#include "duetctl/status/status.h"
#include "duetctl/cluster/cluster.h"
#include "health/cluster-view.h"

/* The column has only the kind of a lesser problem.  Its text follows below. */
static const char *
problem_text (const struct volume_row *row)
{
  if (row->facts.problem != NULL)
    return row->facts.problem;
  return row->facts.findings.first != NULL ? row->facts.findings.first->kind
                                           : "-";
}

static void
add_size (struct strings *cells, bool is_known, uint64_t bytes)
{
  table_add (cells, "%s", is_known ? SIZE_OF (bytes) : "-");
}

static void
add_volume (struct table *table, const struct volume_row *row,
            const char *state)
{
  struct strings *cells = table_new_row (table);
  const struct strings hosts = row->placement.hosts;
  char holder[HOLDER_TEXT];

  table_add (cells, "%s", row->name);
  table_add (cells, "%s", format_or_dash (state));
  add_size (cells, row->facts.has_size, row->facts.size_bytes);
  add_size (cells, row->facts.has_used, row->facts.used_bytes);
  if (row->placement.exists) {
    table_set_head (table, 4, "HOSTS");
    table_add (cells, "%s,%s", hosts.at[0],
               hosts.count > 1 ? hosts.at[1] : "-");
  }
  else
    table_add (cells, "%s", "");
  if (row->facts.served_by != NULL && row->is_reported)
    table_add (cells, "%s (%" PRIu64 " s ago)", row->facts.served_by,
               row->report_age_s);
  else
    table_add (cells, "%s", format_or_dash (row->facts.served_by));
  table_add (cells, "%s", format_holder (row->facts.holder, holder));
  table_add (cells, "%s", problem_text (row));
}

/* In a cluster, a node's role says little, and most volumes have none here. */
static void
show_volumes (const struct overview *overview)
{
  const struct volume_rows *rows = &overview->sources.volumes;
  AUTO (table,
        table) = table_new ("VOLUME,STATE,SIZE,USED,,SERVED BY,HOLDER,PROBLEM");

  for (size_t i = 0; i < rows->count; i++)
    add_volume (&table, &rows->at[i],
                overview->world.is_cluster ? overview->verdict.states[i].name
                                           : rows->at[i].facts.state_name);
  table_print (stdout, table, "llrrllll", 0);
}

static bool
has_subject (const struct volume_row *row, const char *subject)
{
  findings_foreach (one, &row->facts.findings)
    if (subject[0] != '\0' && strcmp (one->subject, subject) == 0)
      return true;
  return strcmp (row->name, subject) == 0;
}

/* Is FINDING, one of the host's, in the row of the volume that has it? */
static bool
is_in_table (const struct volume_rows *rows, const struct finding *finding)
{
  rows_foreach (row, rows)
    if (list_is_in_row (row, finding->text) &&
        has_subject (row, finding->subject))
      return true;
  return false;
}

/* The other host of a pair is asked only if ASKS_PEER is true. */
static bool
judges (const struct volume_conf *pair, bool asks_peer)
{
  const char *via = conf_value (pair, "peer-via");

  return conf_is_cluster (pair) ||
    (asks_peer && via != NULL && strcmp (via, "none") != 0);
}

static bool
is_of_this_host (const struct overview *overview, const struct problem *problem)
{
  findings_foreach (one, &overview->sources.findings)
    if (verdict_find_own (&overview->verdict, &overview->world, one) == problem)
      return true;
  return false;
}

/* Prints the findings of this host, and the problems that only the other hosts
 * or the verdict show.  The rows have those of the volumes.
 */
static void
show_warnings (const struct overview *overview)
{
  CLEANUP_FINDINGS struct findings all = all_hosts_list_findings (
    &overview->sources);

  verdict_foreach (problem, &overview->verdict)
    if (problem->excuse == NULL && problem->severity != SEVERITY_UNKNOWN &&
        !verdict_is_current (problem->finding->kind) &&
        (strstr (problem->finding->subject, ":/") == NULL ||
         !is_of_this_host (overview, problem)))
      findings_add (&all, problem->finding, "");
  findings_foreach (one, &all)
    if (!is_in_table (&overview->sources.volumes, one))
      printf ("warning: %s: %s\n", one->subject, one->text);
}

/* Prints one warning for all volumes that it applies to. */
static void
show_exposure_warning (const struct volumes *volumes)
{
  size_t count = 0;

  for (size_t i = 0; i < volumes->count; i++)
    if (list_is_exposed (&volumes->list[i]))
      printf ("%s%s", count++ == 0 ? "warning: " : ", ", volumes->list[i].name);
  if (count > 0)
    printf (": %s\n", LIST_EXPOSURE_WARNING);
}

static int
list_with (const char *peer_via, bool json, bool asks_peer)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  struct world_sources *sources = &overview.sources;
  struct settings settings;
  CLEANUP_VOLUMES struct volumes volumes = { 0 };

  if (!volumes_list (&volumes))
    return EXIT_REFUSED;
  settings_read (&settings);
  report_refresh ();
  sources->pair = volume_read_conf (PAIR_NAME);
  world_parse_load_cluster (sources, NULL);
  host_check (sources, &settings, &volumes, NULL);
  if (!json && judges (sources->pair, asks_peer))
    all_hosts_judge (&overview, &volumes);
  else
    cluster_view_complete (&sources->volumes, &volumes, &sources->view, NULL);
  if (json) {
    list_show_json (&sources->volumes, &volumes, peer_via);
    return EXIT_OK;
  }
  if (volumes.count == 0)
    printf ("There is no volume here: duetctl create VOLUME SIZE\n");
  else
    show_volumes (&overview);
  resyncs_show (&sources->volumes);
  mirror_show_ages ();
  report_show_spares ();
  maintenance_show ();
  show_warnings (&overview);
  show_exposure_warning (&volumes);
  return EXIT_OK;
}

int
list_volumes (const char *peer_via, bool json)
{
  return list_with (peer_via, json, false);
}

int
run_list (const struct command_line *line)
{
  /* Programs poll the JSON, so it waits for the other host only on request. */
  const char *peer_via = is_given (line, OPTION_PEER_VIA) ? line->peer_via
                                                          : NULL;
  bool json = is_given (line, OPTION_JSON);

  /* The survey of another host needs only the copies. */
  if (is_given (line, OPTION_SECOND))
    return list_copies (line);
  return is_given (line, OPTION_HOSTS)
    ? list_hosts (line->peer_via, json)
    : list_with (peer_via, json, line->peer_via != NULL);
}
