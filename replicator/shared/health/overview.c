/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * overview.c: combines the reports of all hosts with tests from this host.
 */
#include "overview.h"

#include "base/host-names.h"
#include "base/json-lists.h"
#include "cluster-view.h"
#include "listed.h"
#include "net/paths.h"
#include "net/probe.h"
#include "net/time-limits.h"
#include "node-state.h"
#include "problems.h"
#include "verdict.h"

/* -------------------------------------------------------------------- hosts */

/* The record has names in lower case, and without a domain. */
static const json_t *
find_host (const json_t *view, const char *name)
{
  list_foreach (host, cluster_view_of (view).hosts)
    if (names_is_host (health_host_of (host).name, name))
      return host;
  return NULL;
}

static json_t *
describe_host (const struct overview_sources *sources,
               const struct conf_node *node, json_t *problems)
{
  const json_t *saved = find_host (sources->view, node->name);
  const char *name = saved != NULL ? health_host_of (saved).name : node->name;
  const char *state = saved != NULL ? text_at (saved, "state") : "unknown";
  json_t *pools = json_object_get (cluster_view_of (sources->view).pools, name);

  if (list_has_text (sources->silent, node->name)) {
    state = "away";
    problems_advise (
      problems, PROBLEM_DOWN, name,
      conf_is_cluster (sources->pair)
        ? ADVISE ({ ADVICE_START_HOST, name }, { ADVICE_REMOVE_LOST, name })
        : ADVISE ({ ADVICE_START_HOST, name }),
      "this host does not answer.  Check its network");
  }
  json_t *host = json_pack (
    "{s:s, s:o, s:s, s:O?, s:o}", "host", name, "addresses",
    list_split (node->address), "state", state, "copies",
    json_object_get (saved, "copies"), "pools",
    pools != NULL ? json_incref (pools) : json_object ());

  json_object_set (host, "maintenance", json_object_get (saved, "maintenance"));
  json_object_set (host, "returning", json_object_get (saved, "returning"));
  json_object_update_new (host,
                          cluster_view_describe_system (sources->view, name));
  return host;
}

/* A closed port also shows that its host runs.  Each firewall allows this one.
 */
json_t *
overview_find_silent (const struct volume_conf *pair)
{
  struct probe probes[CONF_HOSTS * PATHS_MAX];
  struct paths_text paths[CONF_HOSTS];
  char here[CONF_HOST];
  int me = conf_this_node (pair, here);
  json_t *silent = json_array ();
  size_t count = 0;

  for (int i = 0; i < pair->node_count; i++) {
    paths_split (pair->nodes[i].address, &paths[i]);
    for (size_t j = 0; i != me && j < paths[i].count; j++)
      probes[count++] = (struct probe){ .address = paths[i].items[j],
                                        .port = pair->nbd_port,
                                        .group = (size_t) i };
  }
  probe_all (probes, count, LIMIT_PROBE_NODE_MS);
  for (int i = 0; i < pair->node_count; i++) {
    bool answers = i == me;

    for (size_t j = 0; j < count; j++)
      answers |= probes[j].group == (size_t) i &&
        probes[j].answer != PROBE_SILENT;
    if (!answers)
      json_array_append_new (silent, text_json (pair->nodes[i].name));
  }
  return silent;
}

/* ----------------------------------------------------------------- problems */

/* A node that the administrator has stopped has no problems in its ENTRY.  Nor
 * has one that is briefly unhealthy in a switchover.
 */
static void
add_volume_problems (json_t *problems, const json_t *entry)
{
  struct listed_volume volume = listed_volume (entry);

  list_foreach (one, volume.problems) {
    struct listed_problem problem = listed_problem (one);

    problems_add (problems, problem.kind,
                  problem.subject[0] != '\0' ? problem.subject : volume.name,
                  "%s", problem.text);
  }
  if (json_array_size (volume.problems) == 0 && volume.problem != NULL &&
      !volume.is_elsewhere && !node_state_of (entry).is_in_sync)
    problems_add (problems, volume.is_down ? PROBLEM_DOWN : PROBLEM_DEGRADED,
                  volume.name, "%s", volume.problem);
}

/* A node that does not run on another host is the cause of what ENTRY shows
 * here.  If ENTRY shows no problem, such a report is outdated.
 */
static void
add_other_nodes (json_t *problems, const json_t *entry, const json_t *view,
                 const json_t *hosts)
{
  struct listed_volume volume = listed_volume (entry);
  const json_t *nodes = json_object_get (cluster_view_of (view).nodes,
                                         volume.name);

  if (volume.is_healthy)
    return;
  list_foreach (one, hosts) {
    struct health_host host = health_host_of (one);
    struct listed_volume node = listed_volume (
      json_object_get (nodes, host.name));

    if (node.is_down && !host.is_this && host.is_up != FACT_NO)
      problems_add (problems, PROBLEM_DOWN, volume.name, "%s reports: %s",
                    host.name, node.problem);
  }
}

bool
overview_is_current (const char *kind)
{
  static const char *const kinds[] = { PROBLEM_DOWN,     PROBLEM_DEGRADED,
                                       PROBLEM_ETCD,     PROBLEM_DIVERGED,
                                       PROBLEM_ONE_COPY, NULL };

  for (size_t i = 0; kinds[i] != NULL; i++)
    if (strcmp (kind, kinds[i]) == 0)
      return true;
  return false;
}

/* The result of a monitor can be a minute old.  The view of a cluster has newer
 * facts about itself, and about the pools.
 */
static bool
has_newer_source (const json_t *problem, bool is_cluster)
{
  return overview_is_current (listed_problem (problem).kind) ||
    listed_problem (problem).is_from_view ||
    (is_cluster && listed_problem_is (problem, PROBLEM_POOL));
}

/* A path gets the name of the host HERE, as the other hosts show it. */
static void
add_monitor_problems (json_t *problems, const json_t *found, bool is_cluster,
                      const char *here)
{
  list_foreach (one, found) {
    const char *subject = listed_problem (one).subject;
    json_auto_t *place = here[0] != '\0' && subject[0] == '/'
      ? json_sprintf ("%s:%s", here, subject)
      : NULL;

    if (!has_newer_source (one, is_cluster))
      problems_advise (problems, listed_problem (one).kind,
                       place != NULL ? json_string_value (place) : subject,
                       problems_get_advice (one), "%s",
                       listed_problem (one).text);
  }
}

/* ---------------------------------------------------------------- the whole */

/* Returns false if there is no memory. */
static bool
add_verdict (json_t *overview, const json_t *nodes)
{
  json_t *problems = json_object_get (overview, "problems");
  struct health_view view;

  if (overview == NULL || !health_view_parse (&view, overview, nodes))
    return false;
  verdict_judge (&view, problems);
  json_auto_t *excuses = verdict_excuse (&view, problems);

  json_object_set_new (overview, "states",
                       verdict_list_states (&view, problems, excuses));
  for (size_t i = 0; i < view.host_count; i++) {
    enum fact fits = verdict_can_rebuild (&view, i);

    json_object_set_new (
      json_array_get (json_object_get (overview, "hosts"), i), "rebuild_fits",
      fits == FACT_UNKNOWN ? json_null () : json_boolean (fits == FACT_YES));
  }
  json_object_update_new (
    overview,
    json_pack ("{s:s, s:o, s:o, s:o}", "status",
               verdict_severity_name (verdict_status (problems)), "causes",
               verdict_list_causes (problems), "notes",
               verdict_list_notes (&view), "pools",
               verdict_list_pools (&view)));
  free (view.volumes);
  return true;
}

json_t *
overview_build (const struct overview_sources *sources)
{
  const struct volume_conf *pair = sources->pair;
  json_t *problems = json_array (), *hosts = json_array ();
  json_t *jobs = cluster_view_of (sources->view).jobs;
  json_t *hints = json_object_get (sources->view, "hints");
  char here[CONF_HOST] = "";
  int me = conf_this_node (pair, here);

  for (int i = 0; i < pair->node_count; i++)
    json_array_append_new (hosts,
                           describe_host (sources, &pair->nodes[i], problems));
  if (me != -1)
    json_object_set_new (json_array_get (hosts, (size_t) me), "this",
                         json_true ());
  if (conf_is_cluster (pair) || sources->view != NULL)
    cluster_view_add_problems (problems, sources->view);
  else
    problems_add (problems, PROBLEM_UNKNOWN, here,
                  "this host has not checked itself lately.  It begins two "
                  "minutes after a boot.  Check: systemctl status "
                  "duet-monitor.timer");
  list_foreach (volume, sources->volumes) {
    add_volume_problems (problems, volume);
    add_other_nodes (problems, volume, sources->view, hosts);
  }
  add_monitor_problems (
    problems, sources->monitor, conf_is_cluster (pair),
    health_host_of (json_array_get (hosts, (size_t) me)).name);
  add_monitor_problems (problems, cluster_view_of (sources->view).monitor,
                        conf_is_cluster (pair), "");
  json_auto_t *overview = json_pack (
    "{s:o, s:b, s:o, s:o, s:O?, s:o, s:O?, s:o, s:O?}", "host",
    text_json (here), "cluster", conf_is_cluster (pair), "problems", problems,
    "hosts", hosts, "etcd", sources->etcd, "jobs",
    jobs != NULL ? json_incref (jobs) : json_array (), "queue",
    json_object_get (sources->view, "queue"), "hints",
    hints != NULL ? json_incref (hints) : json_array (), "volumes",
    sources->volumes);

  return add_verdict (overview, cluster_view_of (sources->view).nodes)
    ? json_incref (overview)
    : NULL;
}

void
overview_explain (const json_t *overview, const json_t *view, json_t *problems)
{
  struct health_view facts;

  if (!health_view_parse (&facts, overview, cluster_view_of (view).nodes))
    return;
  verdict_explain (&facts, problems);
  free (facts.volumes);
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

json_t *
overview_load_view (const struct volume_conf *pair)
{
  return cluster_view_load_file (conf_is_cluster (pair) ? CLUSTER_VIEW_FILE
                                                        : OVERVIEW_PAIR_FILE);
}

json_t *
overview_read (int stop, char error[CONF_ERROR])
{
  json_auto_t *volumes = cluster_view_list (stop, error);
  struct volume_conf *pair = volumes != NULL ? overview_read_pair (error)
                                             : NULL;

  if (pair == NULL)
    return NULL;
  json_auto_t *silent = overview_find_silent (pair);
  json_auto_t *view = overview_load_view (pair);
  json_auto_t *monitor = problems_of_monitor ();
  json_auto_t *etcd = cluster_view_load_file (OVERVIEW_ETCD_FILE);

  json_object_del (etcd, "clock_ms");
  json_t *overview = overview_build (
    &(struct overview_sources){ pair, view, etcd, monitor, silent, volumes });

  conf_free (pair);
  return overview;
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
