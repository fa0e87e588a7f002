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

/* The column has only the kind of a lesser problem.  Its text follows below.
 * What explains a missing copy is in brackets.
 */
static void
add_problem (struct strings *cells, const struct volume_row *row,
             const struct verdict_state *state)
{
  const struct finding *worst = state->worst != NULL
    ? state->worst->finding
    : row->facts.findings.first;

  if (worst != NULL)
    table_add (cells, "%s",
               state->worst != NULL && !row->facts.is_healthy ? worst->text
                                                              : worst->kind);
  else if (strcmp (state->name, VERDICT_HEALTHY) != 0)
    table_add (cells, "(%s)", state->name);
  else
    table_add (cells, "-");
}

static void
add_size (struct strings *cells, bool is_known, uint64_t bytes)
{
  table_add (cells, "%s", is_known ? SIZE_OF (bytes) : "-");
}

static void
add_volume (struct table *table, const struct volume_row *row, const char *name,
            const struct verdict_state *state)
{
  struct strings *cells = table_new_row (table);
  const struct strings hosts = row->placement.hosts;
  char holder[HOLDER_TEXT];

  table_add (cells, "%s", row->name);
  table_add (cells, "%s", format_or_dash (name));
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
  add_problem (cells, row, state);
}

/* In a cluster, a node's role says little, and most volumes have none here. */
static void
show_volumes (const struct overview *overview)
{
  const struct volume_rows *rows = &overview->list;
  AUTO (table,
        table) = table_new ("VOLUME,STATE,SIZE,USED,,SERVED BY,HOLDER,PROBLEM");

  for (size_t i = 0; i < rows->count; i++)
    add_volume (&table, &rows->at[i],
                overview->world.is_cluster ? overview->verdict.states[i].name
                                           : rows->at[i].facts.state_name,
                &overview->verdict.states[i]);
  table_print (stdout, table, "llrrllll", 0);
}

/* Does the column PROBLEM have the text of CAUSE? */
static bool
is_in_table (const struct overview *overview, const struct problem *cause)
{
  for (size_t i = 0; i < overview->list.count; i++)
    if (overview->verdict.states[i].worst == cause)
      return !overview->list.at[i].facts.is_healthy;
  return false;
}

/* Prints the causes that "duetctl health" names. */
static void
show_causes (const struct overview *overview)
{
  for (size_t i = 0; i < overview->verdict.cause_count; i++) {
    const struct problem *cause = overview->verdict.causes[i];

    if (!is_in_table (overview, cause))
      printf ("%s: %s: %s\n", verdict_severity_name (cause->severity),
              cause->finding->subject, cause->finding->text);
  }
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
list_volumes (const char *peer_via, bool json, bool tests_hosts)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  struct world_sources *sources = &overview.sources;
  CLEANUP_VOLUMES struct volumes volumes = { 0 };

  if (!volumes_list (&volumes))
    return EXIT_REFUSED;
  /* pair.conf is optional. */
  sources->pair = is_volume (PAIR_NAME) ? conf_files_read_pair () : NULL;
  if (tests_hosts)
    all_hosts_test (sources);
  all_hosts_check (sources, &volumes);
  all_hosts_judge (&overview, &volumes, json ? NULL : peer_via);
  if (json) {
    list_show_json (&overview, &volumes, peer_via);
    return EXIT_OK;
  }
  if (volumes.count == 0)
    printf ("There is no volume here: duetctl create VOLUME SIZE\n");
  else
    show_volumes (&overview);
  resyncs_show (&sources->volumes);
  mirror_show_ages ();
  report_show_spares (&sources->view);
  maintenance_show ();
  show_causes (&overview);
  show_exposure_warning (&volumes);
  return EXIT_OK;
}

int
run_list (const struct command_line *line)
{
  bool json = is_given (line, OPTION_JSON);
  bool is_chosen = is_given (line, OPTION_PEER_VIA);
  /* Programs poll the JSON, so it waits for the other host only on request.
   * Only root has a login there.
   */
  const char *peer_via = is_chosen || (!json && geteuid () == 0)
    ? line->peer_via
    : NULL;

  return is_given (line, OPTION_HOSTS)
    ? list_hosts (line->peer_via, json)
    : list_volumes (peer_via, json, !json && (!is_chosen || peer_via != NULL));
}
