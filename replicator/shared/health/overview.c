/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * overview.c: combines the reports of all hosts with tests from this host.
 */
#include "overview.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "cluster-view.h"

struct overview
overview_begin (void)
{
  return (struct overview){ .sources.began_ms = clock_ms () };
}

/* A node that the administrator has stopped is only named by "problem". */
static void
list_problem (struct volume_row *row, const struct problem *problem)
{
  if (problem == NULL || problem->excuse != NULL ||
      problem->source == SOURCE_EXPECTED)
    return;
  struct finding finding = *problem->finding;

  if (strcmp (finding.subject, row->name) == 0)
    finding.subject = "";
  findings_add (&row->facts.findings, &finding, "");
}

/* The result borrows all but its findings from SOURCE. */
static struct volume_row
judge_row (const struct volume_row *source, const struct verdict *verdict)
{
  struct volume_row row = *source;

  row.facts.findings = (struct findings){ NULL };
  findings_foreach (one, &source->facts.findings)
    list_problem (
      &row,
      verdict_find (verdict, one->kind,
                    one->subject[0] != '\0' ? one->subject : row.name));
  verdict_foreach (problem, verdict)
    if (strcmp (problem->finding->subject, row.name) == 0)
      list_problem (&row, problem);
  return row;
}

/* A command gives notice before it stops a node.  So the notices that are read
 * last explain all that the nodes have answered.
 */
void
overview_judge (struct overview *overview)
{
  struct world_sources *sources = &overview->sources;

  conf_this_node (sources->pair != NULL
                    ? sources->pair
                    : &(struct volume_conf){ .node_count = 0 },
                  sources->here);
  world_parse_load_notices (sources);
  world_parse (&overview->world, sources);
  overview->verdict = verdict_of (&overview->world);
  rows_foreach (row, &sources->volumes)
    vector_add (&overview->list, judge_row (row, &overview->verdict));
}

void
overview_free (struct overview *overview)
{
  rows_foreach (row, &overview->list)
    findings_free (&row->facts.findings);
  vector_free (&overview->list);
  verdict_free (&overview->verdict);
  world_parse_free (&overview->world);
  world_parse_free_sources (&overview->sources);
}

struct volume_conf *
overview_read_pair (char error[CONF_ERROR])
{
  char *path = conf_path (PAIR_NAME);
  struct volume_conf *pair = NULL;

  snprintf (error, CONF_ERROR, "out of memory");
  if (path != NULL)
    pair = conf_read (path, error);
  free (path);
  return pair;
}

/* Volumes that were set up by hand need no pair.conf. */
static void
read_sources (struct world_sources *sources)
{
  char *path = conf_path (PAIR_NAME), error[CONF_ERROR];
  bool has_pair = path != NULL && access (path, F_OK) == 0;

  sources->pair = has_pair ? conf_read (path, error) : NULL;
  world_parse_load (sources);
  if (has_pair && sources->pair == NULL)
    findings_note (&sources->view.findings, FINDING_BAD_SETTINGS, path, error);
  free (path);
}

bool
overview_read (struct overview *overview, int stop, char error[CONF_ERROR])
{
  struct world_sources *sources = &overview->sources;
  struct volumes volumes;

  if (!volumes_read (&volumes, error))
    return false;
  read_sources (sources);
  sources->silent = silent_hosts_find (sources->pair);
  sources->volumes = rows_ask (&volumes, sources->probes, stop);
  cluster_view_complete (&sources->volumes, &volumes, &sources->view,
                         &sources->silent);
  volumes_free (&volumes);
  overview_judge (overview);
  return true;
}

struct overview_page
overview_page (const struct volume_conf *pair)
{
  const char *own = conf_value (pair, "host-http");
  const char *http = conf_is_cluster (pair) ? conf_value (pair, "http") : NULL;
  const char *colon = http != NULL ? strrchr (http, ':') : NULL;
  unsigned long port = colon != NULL ? strtoul (colon + 1, NULL, 10) : 0;
  struct overview_page page = {
    .is_exposed = conf_is_yes (pair, "host-http-expose") ||
      (own == NULL && conf_is_yes (pair, "http-expose")),
  };

  if (own != NULL)
    snprintf (page.address, sizeof page.address, "%s", own);
  else if (port > 1)
    snprintf (page.address, sizeof page.address, "%.*s:%lu",
              (int) (colon - http), http, port - 1);
  return page;
}
