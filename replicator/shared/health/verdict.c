/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict.c: runs the stages of the verdict, and sums up their result.
 */
#include "verdict-internal.h"

static const enum severity worst_first[] = { SEVERITY_CRITICAL,
                                             SEVERITY_WARNING,
                                             SEVERITY_UNKNOWN };

enum { SEVERITIES = sizeof worst_first / sizeof worst_first[0] };

const char *
verdict_severity_name (enum severity severity)
{
  static const char *const names[] = { "ok", "warning", "critical", "unknown" };

  return names[severity];
}

const struct problem *
verdict_find (const struct verdict *verdict, const char *kind,
              const char *subject)
{
  verdict_foreach (problem, verdict)
    if (HAS_KIND (problem, kind) && is_about (problem, subject))
      return problem;
  return NULL;
}

/* ------------------------------------------------------------------- causes */

static void
add_affected (struct problem *cause, const struct problem *problem)
{
  for (size_t i = 0; i < cause->affect_count; i++)
    if (is_about (problem, cause->affects[i]))
      return;
  if (is_about (problem, cause->finding->subject))
    return;
  cause->affects = grow (cause->affects, cause->affect_count,
                         sizeof *cause->affects);
  cause->affects[cause->affect_count++] = problem->finding->subject;
}

/* A dead witness or cable gives each volume a problem with the same text. */
static struct problem *
find_twin (const struct verdict *verdict, const struct problem *problem)
{
  for (size_t i = 0; i < verdict->cause_count; i++)
    if (HAS_KIND (problem, PROBLEM_ETCD, PROBLEM_PATH, PROBLEM_MTU) &&
        HAS_KIND (verdict->causes[i], problem->finding->kind) &&
        strcmp (verdict->causes[i]->finding->text, problem->finding->text) == 0)
      return verdict->causes[i];
  return NULL;
}

static void
add_cause (struct verdict *verdict, struct problem *problem)
{
  struct problem *twin = find_twin (verdict, problem);

  if (twin != NULL) {
    add_affected (twin, problem);
    return;
  }
  verdict->causes = grow (verdict->causes, verdict->cause_count,
                          sizeof (struct problem *));
  verdict->causes[verdict->cause_count++] = problem;
}

static void
list_causes (struct verdict *verdict)
{
  for (size_t i = 0; i < SEVERITIES; i++)
    verdict_foreach (problem, verdict)
      if (problem->cause == NULL && problem->excuse == NULL &&
          problem->severity == worst_first[i])
        add_cause (verdict, problem);
  verdict_foreach (problem, verdict)
    for (size_t i = 0; i < verdict->cause_count; i++)
      if (problem->cause == verdict->causes[i] && problem->excuse == NULL)
        add_affected (verdict->causes[i], problem);
  if (verdict->cause_count > 0)
    verdict->status = verdict->causes[0]->severity;
}

/* ------------------------------------------------------------------- states */

/* Each host sees another symptom of a lost copy, and all get the same name. */
static const char *
name_state (const struct problem *problem)
{
  return HAS_KIND (problem, PROBLEM_DOWN) ? PROBLEM_DEGRADED
                                          : problem->finding->kind;
}

/* Returns the problem that gives the volume NAME its state, or NULL.  That does
 * not depend on the order of the problems, which differs between the hosts.
 */
static const struct problem *
find_worst (const struct verdict *verdict, const char *name)
{
  const struct problem *worst = verdict_find (verdict, PROBLEM_STOPPED, name);

  if (worst != NULL && worst->excuse != NULL)
    worst = NULL;
  for (size_t i = 0; worst == NULL && i < SEVERITIES; i++)
    verdict_foreach (problem, verdict)
      if (is_about (problem, name) && problem->excuse == NULL &&
          problem->severity == worst_first[i] &&
          (worst == NULL ||
           strcmp (name_state (problem), name_state (worst)) < 0))
        worst = problem;
  return worst;
}

static struct verdict_state
find_state (const struct verdict *verdict, const char *name)
{
  const struct problem *worst = find_worst (verdict, name);

  if (worst != NULL)
    return (struct verdict_state){ name_state (worst), worst->severity, worst };
  verdict_foreach (problem, verdict)
    if (is_about (problem, name))
      return (struct verdict_state){ .name = problem->excuse };
  return (struct verdict_state){ .name = VERDICT_HEALTHY };
}

/* ---------------------------------------------------------------- the whole */

struct verdict
verdict_of (const struct world *world)
{
  struct verdict verdict = {
    .status = SEVERITY_OK,
    .states = grow (NULL, world->volume_count, sizeof *verdict.states),
  };

  verdict_collect (&verdict, world);
  verdict_explain (&verdict, world);
  verdict_excuse (&verdict, world);
  /* A problem that stays must not lose its cause, or nothing would name it. */
  verdict_explain (&verdict, world);
  list_causes (&verdict);
  for (size_t i = 0; i < world->volume_count; i++)
    verdict.states[i] = find_state (&verdict, world->volumes[i].name);
  verdict_measure_room (&verdict, world);
  verdict_write_notes (&verdict, world);
  return verdict;
}

void
verdict_free (struct verdict *verdict)
{
  verdict_foreach (problem, verdict)
    free (problem->affects);
  for (size_t i = 0; i < verdict->note_count; i++)
    free (verdict->notes[i]);
  free (verdict->problems);
  free (verdict->causes);
  free (verdict->states);
  free (verdict->pools);
  free (verdict->notes);
  findings_free (&verdict->findings);
}
