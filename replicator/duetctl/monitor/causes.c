/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * causes.c: applies the verdict to the problems of a mail.  So a mail has the
 * problems that only all hosts together show, and names a dead host once.
 */
#include "health/cluster-view.h"
#include "health/overview.h"
#include "health/verdict.h"
#include "pair-view.h"

static bool
is_away (const json_t *overview, const char *name)
{
  list_foreach (host, cluster_view_of (overview).hosts)
    if (strcmp (health_host_of (host).name, name) == 0)
      return health_host_of (host).is_up == FACT_NO;
  return false;
}

/* Is PROBLEM of OVERVIEW one that the monitor of a host cannot find? */
static bool
needs_all_hosts (const json_t *overview, const json_t *problem)
{
  if (listed_problem_is (problem, PROBLEM_DOWN))
    return is_away (overview, listed_problem (problem).subject);
  return listed_problem_is (problem, PROBLEM_STOPPED) ||
    listed_problem_is (problem, PROBLEM_CLOCK);
}

/* The next mail would call a listed problem resolved.  And beside the report of
 * a failed node, "degraded" says why it has failed.
 */
static bool
stays_in_mail (const json_t *problem, const json_t *alerts)
{
  const json_t *cause = listed_problem (problem).cause;

  return alerts_have_listed (alerts, problem) ||
    (listed_problem_is (problem, PROBLEM_DEGRADED) &&
     listed_problem_is (cause, PROBLEM_DOWN) &&
     strcmp (listed_problem (cause).subject,
             listed_problem (problem).subject) == 0);
}

json_t *
causes_find (json_t *own, json_t *list, json_t *problems, json_t *alerts)
{
  CLEANUP_FINDINGS struct findings findings = {
    .pair = volume_read_conf (PAIR_NAME),
    .problems = json_incref (own),
    .volumes = json_incref (list),
  };
  json_auto_t *more = json_array ();

  if (findings.pair == NULL || list == NULL)
    return json_incref (problems);
  all_hosts_judge (&findings);
  pair_view_keep_answer (findings.answer);
  list_foreach (problem, cluster_view_of (findings.overview).problems)
    if (needs_all_hosts (findings.overview, problem))
      json_array_append (more, problem);
  cluster_view_merge (problems, more, NULL);
  overview_explain (findings.overview, findings.view, problems);
  json_t *causes = verdict_list_causes (problems);

  list_foreach (problem, problems)
    if (stays_in_mail (problem, alerts))
      problems_add (causes, listed_problem (problem).kind,
                    listed_problem (problem).subject, "%s",
                    listed_problem (problem).text);
  return causes;
}
