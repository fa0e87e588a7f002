/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-excuse.c: marks the problems that a maintenance or a job explains.
 * Each of these hides only its own effects.
 */
#include "verdict-internal.h"

/* A host reads the reports every ten seconds, so one that is new to it can be
 * that old.
 */
enum { REPORT_LAG_S = 15 };

#define MAINTENANCE "maintenance"

/* -------------------------------------------------------------- maintenance */

static bool
may_be_away (const struct world_host *host)
{
  return host->is_in_maintenance ||
    (host->is_returning && host->is_up == FACT_YES);
}

static bool
is_in_maintenance (const struct world *world, const char *name)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (strcmp (world->hosts[i].name, name) == 0)
      return may_be_away (&world->hosts[i]);
  return false;
}

/* A maintenance does not explain the loss of the other host's copy. */
static bool
lacks_only_maintained_copy (const struct world *world,
                            const struct world_volume *volume)
{
  for (size_t i = 0; i < CONF_NODES && volume->copy_count == CONF_NODES; i++) {
    const struct world_copy *copy = &volume->copies[i];
    const struct world_host *host = &world->hosts[copy->host];

    if (may_be_away (host))
      return volume->copies[1 - i].is_current &&
        (host->is_up == FACT_NO || !copy->is_alone);
  }
  return false;
}

/* ----------------------------------------------------------------- restarts */

bool
verdict_is_outdated (const struct world *world,
                     const struct world_volume *volume,
                     const struct world_copy *copy)
{
  const struct world_host *host = &world->hosts[copy->host];

  for (size_t i = 0; i < world->job_count; i++) {
    const struct world_job *job = &world->jobs[i];

    if (job->kind == JOB_RESTART && job->has_ended && world->is_cluster &&
        !host->is_this && job->ended_s < host->report_age_s + REPORT_LAG_S &&
        strcmp (job->volume, volume->name) == 0)
      return true;
  }
  return false;
}

static bool
has_outdated_copy (const struct world *world, const struct world_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++)
    if (verdict_is_outdated (world, volume, &volume->copies[i]))
      return true;
  return false;
}

/* A restart does not explain the loss of the other copy either.  Its command
 * has just seen that one in sync, so only a newer fact speaks against it.
 */
static bool
lacks_only_restarted_copy (const struct world *world,
                           const struct world_volume *volume)
{
  const struct world_job *job = find_job (world, JOB_RESTART, volume->name);

  for (size_t i = 0; job != NULL && i < volume->copy_count; i++) {
    const struct world_copy *copy = &volume->copies[i];

    if (strcmp (world->hosts[copy->host].name, job->to) != 0 &&
        !copy->is_current && copy->is_available != FACT_UNKNOWN &&
        !verdict_is_outdated (world, volume, copy))
      return false;
  }
  return job != NULL;
}

/* ---------------------------------------------------------------- the whole */

/* Is the cause anything but a stopped node, the host in maintenance, a host
 * that is back, or a link?  Nodes that have just started have no link either.
 */
static bool
has_fault (const struct world *world, const struct problem *problem)
{
  const struct problem *cause = problem->cause;

  return cause != NULL && cause->source != SOURCE_CAUSE &&
    (!HAS_KIND (cause, PROBLEM_DOWN) ||
     (!is_about (cause, problem->finding->subject) &&
      !is_in_maintenance (world, cause->finding->subject)));
}

static bool
advances (const struct world *world, enum job_kind kind, const char *name)
{
  const struct world_job *job = find_job (world, kind, name);

  return job != NULL && !job->is_stuck;
}

/* Returns what explains that VOLUME lacks a copy, or NULL. */
static const char *
excuse_lack (const struct world *world, const struct world_volume *volume,
             const struct problem *problem)
{
  if (lacks_only_maintained_copy (world, volume))
    return MAINTENANCE;
  if (advances (world, JOB_MOVE, volume->name))
    return world_job_name (JOB_MOVE);
  if (advances (world, JOB_CREATE, volume->name))
    return world_job_name (JOB_CREATE);
  bool is_reported = problem->source == SOURCE_REPORT ||
    (volume->is_elsewhere && !volume->has_silent_node);

  return lacks_only_restarted_copy (world, volume) ||
      (is_reported && has_outdated_copy (world, volume))
    ? world_job_name (JOB_RESTART)
    : NULL;
}

static const char *
find_excuse (const struct world *world, const struct problem *problem)
{
  const char *subject = problem->finding->subject;
  const struct world_volume *volume = find_volume (world, subject);

  if (advances (world, JOB_DELETE, subject))
    return world_job_name (JOB_DELETE);
  if (volume == NULL)
    return HAS_KIND (problem, PROBLEM_DOWN, PROBLEM_ETCD, PROBLEM_UNKNOWN) &&
        is_in_maintenance (world, subject)
      ? MAINTENANCE
      : NULL;
  return HAS_KIND (problem, KINDS_OF_LACK) && !has_fault (world, problem)
    ? excuse_lack (world, volume, problem)
    : NULL;
}

static bool
has_effect (const struct verdict *verdict, const struct problem *cause)
{
  verdict_foreach (problem, verdict)
    if (problem->cause == cause && problem->excuse == NULL)
      return true;
  return false;
}

void
verdict_excuse (struct verdict *verdict, const struct world *world)
{
  verdict_foreach (problem, verdict)
    problem->excuse = find_excuse (world, problem);
  verdict_foreach (problem, verdict)
    if (problem->source == SOURCE_CAUSE && !has_effect (verdict, problem))
      problem->excuse = "no effect";
}
