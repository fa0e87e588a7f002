/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health.c: "duetctl health" prints the verdict on the whole pair or cluster.
 */
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/monitor/pair-view.h"
#include "health/cluster-view.h"
#include "health/mirrors.h"
#include "health/overview.h"
#include "health/verdict.h"
#include "duetctl/status/status.h"

enum { NAMES_SHOWN = 4 };

static bool has_verdict; /* it was printed */

static bool
has_mirror (void)
{
  json_auto_t *files = files_glob (MIRRORS_FOLDER "/*/" MIRRORS_SETTINGS);

  return json_array_size (files) > 0;
}

static bool
check_this_host (struct findings *findings, bool tests_hosts)
{
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  struct settings settings;

  if (!volumes_check_access () || !volumes_list (&volumes))
    return false;
  if (is_volume (PAIR_NAME) &&
      (findings->pair = conf_files_read_pair ()) == NULL)
    return false;
  if (findings->pair == NULL && volumes.count == 0 && !has_mirror ())
    return fail_with (false,
                      "this host has no setup and no volume.  See "
                      "duetctl setup --help.");
  settings_read (&settings);
  if (tests_hosts && findings->pair != NULL)
    findings->silent = overview_find_silent (findings->pair);
  /* If a host is down, etcd can take many seconds.  The timer has asked it. */
  if (json_array_size (findings->silent) == 0)
    report_refresh ();
  /* A job that ends while the nodes are asked still explains their answers. */
  if (conf_is_cluster (findings->pair))
    findings->view = cluster_view_load ();
  findings->problems = problems_of_host (&settings, &volumes,
                                         &findings->volumes, NULL);
  cluster_view_complete (findings->volumes, &volumes, findings->silent);
  return true;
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
    "{s:O, s:O, s:O, s:O, s:O, s:O, s:O, s:o, s:o, s:o, s:o}", "status",
    json_object_get (overview, "status"), "problems",
    json_object_get (overview, "causes"), "notes",
    json_object_get (overview, "notes"), "jobs",
    json_object_get (overview, "jobs"), "queue",
    json_object_get (overview, "queue"), "hints",
    json_object_get (overview, "hints"), "pools",
    json_object_get (overview, "pools"), "hosts",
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
show_job (const json_t *job)
{
  printf ("%s: %s from %s to %s: ", text_at (job, "kind"),
          text_at (job, "volume"), text_at (job, "from"), text_at (job, "to"));
  if (number_at (job, "total_bytes") == 0)
    printf ("waiting");
  else
    printf ("%s of %s", SIZE_OF (number_at (job, "done_bytes")),
            SIZE_OF (number_at (job, "total_bytes")));
  puts (is_true (job, "stuck") ? "; no progress for over a minute" : "");
}

static void
show_pool (const json_t *pool)
{
  const json_t *margin = json_object_get (pool, "rebuild_margin_bytes");

  if (!json_is_integer (json_object_get (pool, "room_bytes")))
    return;
  printf ("pool %s: room for %s more; %s promised, %s in snapshots",
          text_at (pool, "pool"), SIZE_OF (number_at (pool, "room_bytes")),
          SIZE_OF (number_at (pool, "promised_bytes")),
          SIZE_OF (number_at (pool, "snapshot_bytes")));
  if (json_is_integer (margin) && json_integer_value (margin) >= 0)
    printf ("; a rebuild fits, with %s to spare",
            SIZE_OF ((uint64_t) json_integer_value (margin)));
  putchar ('\n');
}

static void
show_summary (const json_t *summary, enum severity status)
{
  static const char *const words[] = { "OK", "WARNING", "CRITICAL", "UNKNOWN" };
  const json_t *problems = json_object_get (summary, "problems");

  printf ("%s: ", words[status]);
  if (status != SEVERITY_OK)
    show_count (json_array_size (problems), "problem", "; ");
  show_count (number_at (summary, "volumes"), "volume", "");
  if (number_at (summary, "hosts") > 0) {
    printf (" on ");
    show_count (number_at (summary, "hosts"), "host", "");
  }
  putchar ('\n');
  list_foreach (problem, problems)
    show_problem (problem);
  list_foreach (job, json_object_get (summary, "jobs"))
    show_job (job);
  if (json_is_object (json_object_get (summary, "queue")))
    printf ("rebalance: %s\n",
            text_at (json_object_get (summary, "queue"), "text"));
  list_foreach (pool, json_object_get (summary, "pools"))
    show_pool (pool);
  list_foreach (hint, json_object_get (summary, "hints"))
    printf ("hint: %s\n", json_string_value (hint));
  list_foreach (note, json_object_get (summary, "notes"))
    printf ("note: %s\n", json_string_value (note));
}

int
run_health (const struct command_line *line)
{
  CLEANUP_FINDINGS struct findings findings = { 0 };

  if (line->socket != NULL)
    return fail_with (SEVERITY_UNKNOWN,
                      "health judges all volumes, and takes no socket.  For "
                      "one node, run duetctl status.");
  if (!check_this_host (&findings, !is_given (line, OPTION_SECOND)))
    return SEVERITY_UNKNOWN;
  if (is_given (line, OPTION_SECOND)) {
    json_auto_t *answer = pair_view_describe_this (&findings);

    terminal_show_json (answer);
    return EXIT_OK;
  }
  all_hosts_judge (&findings);
  json_auto_t *summary = summarize (findings.overview);
  enum severity status = verdict_status (json_object_get (summary, "problems"));

  if (summary == NULL)
    abort ();
  if (is_given (line, OPTION_JSON))
    terminal_show_json (summary);
  else
    show_summary (summary, status);
  has_verdict = true;
  return (int) status;
}

int
commands_guard_health (int (*run) (int argc, char **argv), int argc,
                       char **argv)
{
  complain_collect (true);
  int status = run (argc, argv);
  json_auto_t *messages = complain_take ();
  const char *why = json_string_value (messages);

  complain_collect (false);
  if (why[0] != '\0')
    complain ("%s", why);
  if (status == EXIT_OK || (has_verdict && !ferror (stdout)))
    return status;
  printf ("UNKNOWN: %s\n",
          why[0] != '\0' ? why : "a wrong option.  See duetctl health --help.");
  return SEVERITY_UNKNOWN;
}
