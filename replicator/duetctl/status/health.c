/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health.c: "duetctl health" prints the verdict on the whole pair or cluster.
 * In a cluster, the facts about other hosts are their reports.  The other host
 * of a pair is asked through ssh, and answers "health --second".
 */
#include <time.h>

#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/host/pool.h"
#include "duetctl/monitor/monitor.h"
#include "health/cluster-view.h"
#include "health/overview.h"
#include "health/verdict.h"
#include "status.h"
#include "version.h"

enum { NAMES_SHOWN = 4 };

/* What this host finds now. */
struct findings {
  struct volume_conf *pair; /* NULL: there is no pair.conf */
  json_t *problems, *volumes;
};

static void
findings_free (struct findings *findings)
{
  conf_free (findings->pair);
  json_decref (findings->problems);
  json_decref (findings->volumes);
}

static bool
check_this_host (struct findings *findings)
{
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  struct settings settings;

  if (!volumes_check_access () || !volumes_list (&volumes))
    return false;
  if (is_volume (PAIR_NAME) &&
      (findings->pair = conf_files_read_pair ()) == NULL)
    return false;
  settings_read (&settings);
  report_refresh ();
  findings->problems = problems_of_host (&settings, &volumes,
                                         &findings->volumes, NULL);
  cluster_view_complete (findings->volumes, &volumes);
  return true;
}

/* ------------------------------------------------------------------- a pair */

static json_t *
describe_this_host (const struct findings *findings)
{
  json_auto_t *names = pool_list (findings->pair);
  json_t *pools = json_object ();

  list_foreach (name, names)
    json_object_set_new (
      pools, json_string_value (name),
      pool_measure (findings->pair, json_string_value (name), ""));
  return json_pack ("{s:I, s:s, s:o, s:O, s:O}", "time_s",
                    (json_int_t) time (NULL), "version", duet_version, "pools",
                    pools, "problems", findings->problems, "volumes",
                    findings->volumes);
}

/* Adds the ANSWER of HOST to VIEW, as if it were a report in a cluster. */
static void
add_host (json_t *view, const char *host, const json_t *answer,
          const json_t *maintenance)
{
  json_array_append_new (
    child_at (view, "hosts", json_array ()),
    json_pack ("{s:s, s:s, s:O*}", "host", host, "state",
               answer != NULL ? "up" : "unknown", "maintenance",
               maintenance_has_host (maintenance, host) ? maintenance : NULL));
  json_object_set (child_at (view, "pools", json_object ()), host,
                   json_object_get (answer, "pools"));
  cluster_view_add_system (view, host, answer);
  list_foreach (entry, json_object_get (answer, "volumes"))
    cluster_view_add_node (view, text_at (entry, "volume"), host, entry);
}

static json_t *
ask_peer (const struct volume_conf *pair, const struct conf_node *peer,
          json_t *problems)
{
  const char *via = conf_value (pair, "peer-via");

  if (via == NULL || strcmp (via, "none") == 0)
    return NULL;
  complain_silence (true);
  json_t *answer = remote_ask_quietly (via, peer, WORDS ("health", "--second"));

  complain_silence (false);
  if (answer == NULL)
    problems_add (problems, PROBLEM_UNKNOWN, peer->name,
                  "this host cannot be asked.  Check the login, and that it "
                  "has the same release: duetctl list --hosts --peer-via=ssh");
  return answer;
}

static json_t *
view_of_pair (const struct findings *findings, const json_t *silent)
{
  const struct volume_conf *pair = findings->pair;
  const struct conf_node *peer = volume_other_node (pair);
  json_auto_t *maintenance = maintenance_load ();
  json_t *view = json_pack ("{s:[], s:[]}", "problems", "monitor");

  for (int i = 0; pair != NULL && i < pair->node_count; i++) {
    const struct conf_node *node = &pair->nodes[i];
    json_auto_t *answer = NULL;

    if (node != peer)
      answer = describe_this_host (findings);
    else if (!list_has_text (silent, node->name))
      answer = ask_peer (pair, node, json_object_get (view, "problems"));
    add_host (view, node->name, answer, maintenance);
    if (node == peer)
      cluster_view_merge (json_object_get (view, "monitor"),
                          json_object_get (answer, "problems"), node->name);
  }
  return view;
}

static json_t *
build_overview (const struct findings *findings)
{
  const struct volume_conf *pair = findings->pair != NULL
    ? findings->pair
    : &(struct volume_conf){ .node_count = 0 };
  json_auto_t *silent = overview_find_silent (pair);
  json_auto_t *view = conf_is_cluster (findings->pair)
    ? cluster_view_load ()
    : view_of_pair (findings, silent);

  return overview_build (
    &(struct overview_sources){ .pair = pair,
                                .view = view,
                                .monitor = findings->problems,
                                .silent = silent,
                                .volumes = findings->volumes });
}

/* --------------------------------------------------------------- the output */

static uint64_t
sum_pools (const json_t *overview, const char *key)
{
  uint64_t bytes = 0;

  list_foreach (host, json_object_get (overview, "hosts"))
    object_foreach (name, pool, json_object_get (host, "pools"))
      bytes += number_at (pool, key);
  return bytes;
}

static json_t *
summarize (const json_t *overview)
{
  uint64_t free_bytes = sum_pools (overview, "free_bytes");

  return json_pack (
    "{s:O, s:O, s:O, s:o, s:o, s:o, s:o}", "status",
    json_object_get (overview, "status"), "problems",
    json_object_get (overview, "causes"), "notes",
    json_object_get (overview, "notes"), "hosts",
    number_json (json_array_size (json_object_get (overview, "hosts"))),
    "volumes",
    number_json (json_array_size (json_object_get (overview, "volumes"))),
    "used_bytes",
    number_json (sum_pools (overview, "total_bytes") - free_bytes),
    "free_bytes", number_json (free_bytes));
}

static void
show_count (uint64_t count, const char *noun, const char *end)
{
  printf ("%" PRIu64 " %s%s%s", count, noun, count == 1 ? "" : "s", end);
}

static void
show_problem (const json_t *problem)
{
  const json_t *affected = json_object_get (problem, "affects");

  printf ("%s: %s: %s: %s\n", text_at (problem, "severity"),
          text_at (problem, "kind"), text_at (problem, "subject"),
          text_at (problem, "text"));
  list_foreach (name, affected)
    if (name_i < NAMES_SHOWN)
      printf ("%s%s", name_i == 0 ? "  affects " : ", ",
              json_string_value (name));
  if (json_array_size (affected) > NAMES_SHOWN)
    printf (" and %zu more", json_array_size (affected) - NAMES_SHOWN);
  if (json_array_size (affected) > 0)
    putchar ('\n');
}

static void
show_summary (const json_t *summary, enum severity status)
{
  static const char *const words[] = { "OK", "WARNING", "CRITICAL", "UNKNOWN" };
  const json_t *problems = json_object_get (summary, "problems");
  char used[SIZE_TEXT], left[SIZE_TEXT];

  printf ("%s: ", words[status]);
  if (status != SEVERITY_OK)
    show_count (json_array_size (problems), "problem", "; ");
  show_count (number_at (summary, "volumes"), "volume", "");
  if (number_at (summary, "hosts") > 0) {
    printf (" on ");
    show_count (number_at (summary, "hosts"), "host", "");
  }
  if (number_at (summary, "used_bytes") + number_at (summary, "free_bytes") > 0)
    printf ("; %s used, %s free",
            format_size (number_at (summary, "used_bytes"), used),
            format_size (number_at (summary, "free_bytes"), left));
  putchar ('\n');
  list_foreach (problem, problems)
    show_problem (problem);
  list_foreach (note, json_object_get (summary, "notes"))
    printf ("note: %s\n", json_string_value (note));
}

int
run_health (const struct command_line *line)
{
  __attribute__ ((cleanup (findings_free))) struct findings findings = { 0 };

  if (!check_this_host (&findings))
    return SEVERITY_UNKNOWN;
  if (is_given (line, OPTION_SECOND)) {
    json_auto_t *answer = describe_this_host (&findings);

    terminal_show_json (answer);
    return EXIT_OK;
  }
  json_auto_t *overview = build_overview (&findings);
  json_auto_t *summary = summarize (overview);
  enum severity status = verdict_status (json_object_get (summary, "problems"));

  if (summary == NULL)
    abort ();
  if (is_given (line, OPTION_JSON))
    terminal_show_json (summary);
  else
    show_summary (summary, status);
  return (int) status;
}
