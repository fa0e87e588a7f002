/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-explain.c: finds the cause of each problem, so that a dead host or a
 * dead disk is named once.
 */
#include "verdict-internal.h"

/* Returns the problem with FINDING, unless it has an excuse, or else NULL. */
static const struct problem *
find_problem_of (const struct verdict *verdict, const struct finding *finding)
{
  verdict_foreach (problem, verdict)
    if (problem->finding == finding && problem->excuse == NULL)
      return problem;
  return NULL;
}

static const struct problem *
find_problem (const struct verdict *verdict, const char *kind,
              const char *subject)
{
  const struct problem *problem = verdict_find (verdict, kind, subject);

  return problem != NULL && problem->excuse == NULL ? problem : NULL;
}

/* -------------------------------------------------------------------- pools */

static bool
is_below (const char *path, const char *folder)
{
  size_t length = strlen (folder);

  return length > 0 && strncmp (path, folder, length) == 0 &&
    (path[length] == '\0' || path[length] == '/');
}

/* Returns the pool on HOST in which PROBLEM is an unreadable folder, or NULL.
 * Its subject is "HOST:PATH".
 */
static const char *
find_pool_of_folder (const struct world_host *host,
                     const struct problem *problem)
{
  const char *subject = problem->finding->subject;
  const char *path = find_unreadable_folder (problem);
  size_t length = strlen (host->name);

  if (path == NULL || strncmp (subject, host->name, length) != 0 ||
      subject[length] != ':')
    return NULL;
  vector_foreach (pool, host->pools)
    if (pool->folder != NULL && is_below (path, pool->folder))
      return pool->name;
  return NULL;
}

/* Returns the failure or the replacement of POOL on HOST, or else its first
 * missing folder, or NULL.
 */
static const struct problem *
find_pool_problem (const struct verdict *verdict, const struct world_host *host,
                   const char *pool)
{
  const struct finding *found = findings_find_pool (
    &verdict->findings, PROBLEM_POOL, pool, host->name);

  if (found == NULL)
    found = findings_find_pool (&verdict->findings, PROBLEM_UNFINISHED, pool,
                                host->name);
  if (found != NULL)
    return find_problem_of (verdict, found);
  verdict_foreach (problem, verdict) {
    const char *own = find_pool_of_folder (host, problem);

    if (own != NULL && strcmp (own, pool) == 0)
      return problem;
  }
  return NULL;
}

static const struct problem *
explain_folder (const struct verdict *verdict, const struct world *world,
                const struct problem *problem)
{
  for (size_t i = 0; i < world->host_count; i++) {
    const char *pool = find_pool_of_folder (&world->hosts[i], problem);

    if (pool != NULL)
      return find_pool_problem (verdict, &world->hosts[i], pool);
  }
  return NULL;
}

/* -------------------------------------------------------------------- links */

/* Returns a failed link that has all of the HOSTS as its ends, or NULL. */
static const struct problem *
find_link (const struct verdict *verdict, unsigned hosts)
{
  verdict_foreach (problem, verdict)
    if (hosts != 0 && (problem->ends & hosts) == hosts &&
        problem->excuse == NULL)
      return problem;
  return NULL;
}

/* Returns the bit of the host NAME, or 0. */
static unsigned
find_host (const struct world *world, const char *name)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (strcmp (world->hosts[i].name, name) == 0)
      return 1u << i;
  return 0;
}

static unsigned
find_this_host (const struct world *world)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].is_this)
      return 1u << i;
  return 0;
}

/* This host may also have no way to the nodes of a volume that is elsewhere. */
static const struct problem *
explain_by_link (const struct verdict *verdict, const struct world *world,
                 const struct world_volume *volume, bool is_down)
{
  const struct problem *link = volume->copy_count == CONF_NODES
    ? find_link (verdict, hosts_of (volume))
    : NULL;

  for (size_t i = 0; is_down && volume->is_elsewhere && i < volume->copy_count;
       i++)
    if (link == NULL && volume->copies[i].why_down == NULL)
      link = find_link (verdict,
                        find_this_host (world) | 1u << volume->copies[i].host);
  return link;
}

/* ------------------------------------------------------------------ volumes */

/* A failed pool explains the damage of its copy, if the other copy serves and
 * has none.
 */
static const struct problem *
explain_damage (const struct verdict *verdict, const struct world *world,
                const struct world_volume *volume)
{
  for (size_t i = 0; i < CONF_NODES && volume->copy_count == CONF_NODES; i++) {
    const struct world_copy *other = &volume->copies[1 - i];

    if (volume->copies[i].is_damaged && !other->is_damaged &&
        other->is_available == FACT_YES &&
        world->hosts[other->host].is_up == FACT_YES)
      return find_pool_problem (verdict, &world->hosts[volume->copies[i].host],
                                volume->pool);
  }
  return NULL;
}

/* Returns the problem of the host or the pool that has COPY, or NULL. */
static const struct problem *
explain_copy (const struct verdict *verdict, const struct world *world,
              const struct world_volume *volume, const struct world_copy *copy)
{
  const struct world_host *host = &world->hosts[copy->host];

  return host->is_up == FACT_NO
    ? find_problem (verdict, PROBLEM_DOWN, host->name)
    : find_pool_problem (verdict, host, volume->pool);
}

static bool
is_unknown (const struct world_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++)
    if (volume->copies[i].is_available != FACT_UNKNOWN)
      return false;
  return true;
}

/* From the start of a rebuild, the lost host or disk has no copy of VOLUME.
 * Until data is sent, the nodes restart for the rebuild.
 */
static const struct problem *
explain_rebuild (const struct verdict *verdict, const struct world *world,
                 const struct world_volume *volume, bool is_down)
{
  const struct world_job *job = find_job (world, JOB_REBUILD, volume->name);
  const struct problem *cause = NULL;

  if (job == NULL || (is_down && (job->is_stuck || job->total_bytes > 0)))
    return NULL;
  for (size_t i = 0; cause == NULL && i < world->host_count; i++)
    cause = explain_copy (verdict, world, volume,
                          &(struct world_copy){ .host = i });
  return cause;
}

/* Why does VOLUME have PROBLEM, which means that it lacks a copy? */
static const struct problem *
explain_lack (const struct verdict *verdict, const struct world *world,
              const struct world_volume *volume, const struct problem *problem)
{
  const struct problem *cause = find_problem (verdict, PROBLEM_STOPPED,
                                              volume->name);
  bool is_down = HAS_KIND (problem, PROBLEM_DOWN);

  for (size_t i = 0; cause == NULL && i < volume->copy_count; i++)
    cause = explain_copy (verdict, world, volume, &volume->copies[i]);
  const struct problem *own = is_down
    ? NULL
    : find_problem (verdict, PROBLEM_DOWN, volume->name);

  if (cause == NULL)
    cause = own != NULL ? own
                        : explain_rebuild (verdict, world, volume, is_down);
  for (size_t i = 0; cause == NULL && i < volume->copy_count; i++)
    if (world->hosts[volume->copies[i].host].is_back)
      cause = find_problem (verdict, PROBLEM_DOWN,
                            world->hosts[volume->copies[i].host].name);
  /* Each volume has a problem of its own if its node is down. */
  if (cause == NULL && (!is_down || volume->is_elsewhere))
    cause = explain_by_link (verdict, world, volume, is_down);
  /* Without etcd, no report says anything about the nodes of other hosts. */
  if (cause == NULL && is_unknown (volume))
    cause = find_problem (verdict, PROBLEM_ETCD, "cluster");
  return cause;
}

static const struct problem *
find_cause (const struct verdict *verdict, const struct world *world,
            const struct problem *problem)
{
  const char *subject = problem->finding->subject;
  const struct world_volume *volume = find_volume (world, subject);

  if (volume != NULL && HAS_KIND (problem, KINDS_OF_LACK))
    return explain_lack (verdict, world, volume, problem);
  if (volume != NULL && HAS_KIND (problem, PROBLEM_STALLED))
    return find_problem (verdict, PROBLEM_STOPPED, subject);
  if (volume != NULL && HAS_KIND (problem, PROBLEM_UNREADABLE, PROBLEM_LOST))
    return explain_damage (verdict, world, volume);
  if (find_unreadable_folder (problem) != NULL)
    return explain_folder (verdict, world, problem);
  if (!HAS_KIND (problem, PROBLEM_ETCD))
    return NULL;
  if (volume != NULL)
    return find_problem (verdict, PROBLEM_ETCD, "cluster");
  const struct problem *down = find_problem (verdict, PROBLEM_DOWN, subject);

  return down != NULL ? down : find_link (verdict, find_host (world, subject));
}

void
verdict_explain (struct verdict *verdict, const struct world *world)
{
  verdict_foreach (problem, verdict) {
    const struct problem *cause = find_cause (verdict, world, problem);

    /* A volume may have the name of a host. */
    problem->cause = cause != problem ? cause : NULL;
  }
}
