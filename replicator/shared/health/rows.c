/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rows.c: adds the reports of other hosts to the list of this host.
 */
#include "rows.h"

#include <stdlib.h>
#include <string.h>

#include "base/host-names.h"
#include "net/paths.h"
#include "net/probe.h"
#include "net/time-limits.h"

void
rows_add_problem (struct volume_row *row, const struct findings *findings)
{
  row->facts.is_healthy = false;
  findings_add_all (&row->facts.findings, findings, "");
}

/* ------------------------------------------------------------------ reports */

/* FINDINGS has the one that makes the volume of ROW unhealthy. */
static void
set_problem (struct volume_row *row, const struct findings *findings)
{
  if (findings->first == NULL)
    return;
  lists_set_text (&row->facts.problem, findings->first->text);
  rows_add_problem (row, findings);
}

/* If this host's node is stopped or has no link, only a report can name the
 * SERVER.
 */
static bool
needs_server (const struct volume_row *row, const struct volume_conf *conf,
              const char *server)
{
  char here[CONF_HOST];

  return row->placement.exists && server != NULL &&
    row->facts.served_by == NULL && !row->facts.is_healthy &&
    conf_this_node (conf, here) != -1 && !names_is_host (server, here);
}

/* The findings of this host stay, such as a stall of its proxy. */
static void
adopt_facts (struct copy_facts *facts, const struct copy_facts *report)
{
  struct findings all = facts->findings;

  facts->findings = (struct findings){ NULL };
  copy_facts_set (facts, report);
  findings_add_all (&all, &facts->findings, "");
  findings_free (&facts->findings);
  facts->findings = all;
  lists_set_text (&facts->state_name, "client");
  facts->is_serving = facts->is_ready = facts->lacks_link = false;
  facts->knows_available = true;
}

void
rows_add_report (struct volume_row *row, const struct volume_conf *conf,
                 const struct copy_facts *report, const uint64_t *age_s)
{
  CLEANUP_FINDINGS struct findings missing = { NULL };
  const char *server = report != NULL ? report->served_by : NULL;

  if (!row->is_elsewhere && !needs_server (row, conf, server))
    return;
  if (row->is_elsewhere && report != NULL)
    adopt_facts (&row->facts, report);
  lists_set_text (&row->facts.served_by, server);
  row->is_reported = age_s != NULL;
  row->report_age_s = age_s != NULL ? *age_s : 0;
  if (report == NULL)
    findings_note (&missing, FINDING_NO_REPORT);
  set_problem (row, &missing);
}

/* ----------------------------------------------------- nodes of other hosts */

/* Tests of NBD ports, for each path.  The tests of one node are a group. */
struct batch {
  struct probe probes[PROBES_MAX];
  char addresses[PROBES_MAX][PATHS_TEXT];
  size_t count;
};

/* Does ROW rely on the report of another host? */
static bool
has_report (const struct volume_row *row)
{
  return row->is_elsewhere || row->is_reported;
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

/* A report outlasts its host, so the present answers of the nodes overrule it.
 */
static void
check_nodes (struct volume_row *row, const struct volume_conf *conf,
             const struct batch *batch, size_t volume)
{
  const char *silent[CONF_NODES] = { NULL };
  const char *server = row->facts.served_by;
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
    lists_set_text (&row->facts.served_by, NULL);
  if (count == 0 || !row->is_elsewhere)
    return;
  row->has_silent_node = true;
  if (count == 1)
    findings_note (&findings, FINDING_NODE_SILENT, silent[0]);
  else
    findings_note (&findings, FINDING_NODES_SILENT, silent[0], silent[1]);
  set_problem (row, &findings);
}

/* Checks the volumes from FIRST on at the same time, so that a host without
 * power delays them only once.  Returns the first one that did not fit.
 */
static size_t
check_batch (struct volume_row *rows, const struct volumes *volumes,
             size_t first, const struct silent_hosts *silent)
{
  struct batch *batch = calloc (1, sizeof *batch);
  size_t end = first;

  if (batch == NULL)
    return volumes->count;
  for (; end < volumes->count &&
       batch->count + CONF_NODES * PATHS_MAX <= PROBES_MAX;
       end++)
    if (has_report (&rows[end]))
      add_probes (batch, volumes->list[end].conf, end, silent);
  probe_all (batch->probes, batch->count, LIMIT_PROBE_NODE_MS);
  for (size_t i = first; i < end; i++)
    if (has_report (&rows[i]))
      check_nodes (&rows[i], volumes->list[i].conf, batch, i);
  free (batch);
  return end;
}

void
rows_test_nodes (struct volume_rows *rows, const struct volumes *volumes,
                 const struct silent_hosts *silent)
{
  for (size_t next = 0; next < rows->count;)
    next = check_batch (rows->at, volumes, next, silent);
}
