/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-collect.c: makes problems of the findings that still hold, and adds
 * those that only the whole world shows: silent hosts, stopped volumes, wrong
 * clocks and old releases.  Of two with one kind and subject, the first stays.
 */
#include <inttypes.h>

#include "verdict-internal.h"

/* A problem is critical if it affects clients now, or if data is damaged.  A
 * missing folder only takes one copy of its volumes away.
 */
static enum severity
severity_of (const struct problem *problem)
{
  if (find_unreadable_folder (problem) != NULL)
    return SEVERITY_WARNING;
  if (HAS_KIND (problem, PROBLEM_STOPPED, PROBLEM_STALLED, PROBLEM_CLIENTS,
                PROBLEM_DIVERGED, PROBLEM_DIFFERENT, PROBLEM_UNREADABLE,
                PROBLEM_FILES, PROBLEM_UNSTORED))
    return SEVERITY_CRITICAL;
  return HAS_KIND (problem, PROBLEM_UNKNOWN) ? SEVERITY_UNKNOWN
                                             : SEVERITY_WARNING;
}

/* FINDING is one of verdict->findings, or NULL. */
static void
add_problem (struct verdict *verdict, const struct finding *finding,
             enum problem_source source)
{
  struct problem problem = { .finding = finding, .source = source };

  if (finding == NULL)
    return;
  problem.severity = severity_of (&problem);
  verdict->problems = grow (verdict->problems, verdict->problem_count,
                            sizeof problem);
  verdict->problems[verdict->problem_count++] = problem;
}

/* Adds FINDINGS, and frees them.  VOLUME is the subject of those without one.
 */
static void
adopt (struct verdict *verdict, struct findings *findings, const char *volume,
       enum problem_source source)
{
  findings_foreach (one, findings)
    add_problem (verdict, findings_add (&verdict->findings, one, volume),
                 source);
  findings_free (findings);
}

/* -------------------------------------------------------------------- hosts */

static void
check_answers (const struct world *world, struct findings *found)
{
  for (size_t i = 0; i < world->host_count; i++) {
    const struct world_host *host = &world->hosts[i];

    if (host->is_silent && world->is_cluster)
      findings_note (found, FINDING_HOST_SILENT, host->name);
    else if (host->is_silent)
      findings_note (found, FINDING_PEER_SILENT, host->name);
  }
  if (world->has_view ||
      findings_find (&world->of_this_host, PROBLEM_RETIRED, NULL) != NULL)
    return;
  if (world->is_cluster)
    findings_note (found, FINDING_NO_VIEW);
  else
    findings_note (found, FINDING_NOT_CHECKED, world->here);
}

/* Otherwise each finding from its absence would become a new problem. */
static void
check_returns (const struct world *world, struct findings *found)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].is_back)
      findings_note (found, FINDING_HOST_BACK, world->hosts[i].name);
}

static bool
has_clock (const struct world_host *host)
{
  return host->has_clock && host->is_up == FACT_YES;
}

/* Returns the host with the median of the clocks, which is the same from each
 * host.  Returns NULL if no clock is known.
 */
static const struct world_host *
find_median (const struct world *world)
{
  const struct world_host *sorted[CONF_HOSTS];
  size_t count = 0;

  for (size_t i = 0; i < world->host_count; i++) {
    const struct world_host *host = &world->hosts[i];

    if (!has_clock (host))
      continue;
    size_t at = count++;

    for (; at > 0 && sorted[at - 1]->clock_offset_s > host->clock_offset_s;
         at--)
      sorted[at] = sorted[at - 1];
    sorted[at] = host;
  }
  return count > 0 ? sorted[(count - 1) / 2] : NULL;
}

static void
check_clocks (const struct world *world, struct findings *found)
{
  const struct world_host *median = find_median (world);

  for (size_t i = 0; median != NULL && i < world->host_count; i++) {
    const struct world_host *host = &world->hosts[i];
    int64_t ahead_s = host->clock_offset_s - median->clock_offset_s;
    uint64_t skew_s = (uint64_t) imaxabs (ahead_s);

    if (has_clock (host) && skew_s > VERDICT_SKEW_S)
      findings_note (found, FINDING_CLOCK, host->name,
                     FINDINGS_NUMBER ((skew_s + 30) / 60),
                     ahead_s > 0 ? "ahead of" : "behind", median->name);
  }
}

/* Each release that works beside this one reports its version. */
static void
check_releases (const struct world *world, struct findings *found)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].version != NULL && world->hosts[i].version[0] == '\0')
      findings_note (found, FINDING_OLD_RELEASE, world->hosts[i].name);
}

/* ------------------------------------------------------------------ volumes */

static enum problem_source
source_of (const struct world_volume *volume, const struct finding *finding)
{
  /* Only the test of a port says that a node of another host is down now. */
  if (strcmp (finding->kind, PROBLEM_DOWN) == 0)
    return volume->is_disabled ? SOURCE_EXPECTED : SOURCE_HERE;
  return volume->is_elsewhere ? SOURCE_REPORT : SOURCE_HERE;
}

/* A node on which a command works has no findings.  Nor has one that is briefly
 * unhealthy in a switchover.
 */
static void
check_own_node (struct verdict *verdict, const struct world_volume *volume)
{
  struct findings found = { NULL };

  findings_foreach (one, &volume->findings)
    add_problem (verdict, findings_add (&verdict->findings, one, volume->name),
                 source_of (volume, one));
  if (volume->findings.first != NULL || volume->why_ill == NULL ||
      volume->is_elsewhere || volume->is_in_sync)
    return;
  if (volume->is_down)
    findings_note (&found, FINDING_NODE_DOWN, volume->why_ill);
  else
    findings_note (&found, FINDING_DEGRADED, volume->why_ill);
  adopt (verdict, &found, volume->name, SOURCE_EXPECTED);
}

/* A node that does not run on another host is the cause of what VOLUME shows
 * here.  If that is healthy, such a report is outdated.
 */
static void
check_other_nodes (struct verdict *verdict, const struct world *world,
                   const struct world_volume *volume)
{
  struct findings found = { NULL };

  for (size_t i = 0; i < volume->copy_count && !volume->is_healthy; i++) {
    const struct world_copy *copy = &volume->copies[i];
    const struct world_host *host = &world->hosts[copy->host];

    if (copy->why_down != NULL && !host->is_this && host->is_up != FACT_NO)
      findings_note (&found, FINDING_OTHER_NODE_DOWN, host->name,
                     copy->why_down);
  }
  adopt (verdict, &found, volume->name, SOURCE_REPORT);
}

/* A node that reaches its peer knows more than a test of the peer's host. */
static bool
has_stopped (const struct world *world, const struct world_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++) {
    const struct world_copy *copy = &volume->copies[i];

    if (world->hosts[copy->host].is_up != FACT_NO &&
        (copy->is_available != FACT_NO ||
         verdict_is_outdated (world, volume, copy)))
      return false;
  }
  return volume->copy_count > 0 && volume->findings.first != NULL;
}

/* The last report of a host that is down can say that its node serves. */
static const char *
explain_stop (const struct world *world, const struct world_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++)
    if (world->hosts[volume->copies[i].host].is_up != FACT_NO)
      return volume->findings.first->text;
  return "none of its hosts answers";
}

static bool
has_available_copy (const struct world_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++)
    if (volume->copies[i].is_available == FACT_YES)
      return true;
  return false;
}

/* "degraded" may have been reported while a failed node still served.  So its
 * failure is a new problem, unless the other copy is known to serve.
 */
static void
check_service (struct verdict *verdict, const struct world *world,
               const struct world_volume *volume)
{
  struct findings found = { NULL };

  if (has_stopped (world, volume))
    findings_note (&found, FINDING_STOPPED, explain_stop (world, volume));
  else if (volume->has_failed && volume->findings.first != NULL &&
           volume->why_ill != NULL && !has_available_copy (volume))
    findings_note (&found, FINDING_NODE_FAILED, volume->why_ill);
  adopt (verdict, &found, volume->name,
         volume->is_disabled ? SOURCE_EXPECTED : SOURCE_HERE);
}

/* -------------------------------------------------------------------- links */

/* If other nodes of the same two hosts are in sync, the network works. */
static bool
has_lost_link (const struct world *world, const struct world_volume *volume)
{
  for (size_t i = 0; i < world->volume_count; i++) {
    const struct world_volume *other = &world->volumes[i];

    if (hosts_of (other) == hosts_of (volume) && other->is_healthy)
      return false;
  }
  return true;
}

static void
check_links (struct verdict *verdict, const struct world *world)
{
  for (size_t i = 0; i < world->volume_count; i++) {
    const struct world_volume *volume = &world->volumes[i];
    const struct world_host *first = &world->hosts[volume->copies[0].host];
    const struct world_host *second = &world->hosts[volume->copies[1].host];

    if (volume->copy_count < CONF_NODES || !volume->copies[0].lacks_link ||
        !volume->copies[1].lacks_link || first->is_up != FACT_YES ||
        second->is_up != FACT_YES || !has_lost_link (world, volume))
      continue;
    const struct finding *found = findings_note (&verdict->findings,
                                                 FINDING_LINK_DOWN, first->name,
                                                 second->name, volume->name);

    add_problem (verdict, found, SOURCE_CAUSE);
    if (found != NULL)
      verdict->problems[verdict->problem_count - 1].ends = hosts_of (volume);
  }
}

/* ----------------------------------------------------------------- monitors */

/* The result of a monitor can be a minute old.  The volumes and the hosts show
 * some kinds at once.  The reports of a cluster have newer facts about the
 * pools, unless FINDING IS_FRESH.
 */
static bool
has_newer_source (const struct world *world, const struct finding *finding,
                  bool is_fresh)
{
  return IS_AMONG (finding->kind, KINDS_OF_LACK, PROBLEM_ETCD,
                   PROBLEM_DIVERGED) ||
    (world->is_cluster && !is_fresh &&
     strcmp (finding->kind, PROBLEM_POOL) == 0);
}

/* A path gets the name of this host, as the other hosts show it. */
static const struct finding *
add_own (struct findings *findings, const struct world *world,
         const struct finding *finding)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].is_this)
      return findings_add_of_host (findings, finding, world->hosts[i].name,
                                   false);
  return findings_add (findings, finding, "");
}

const struct problem *
verdict_find_own (const struct verdict *verdict, const struct world *world,
                  const struct finding *finding)
{
  CLEANUP_FINDINGS struct findings named = { NULL };
  const struct finding *own = add_own (&named, world, finding);

  return own != NULL ? verdict_find (verdict, own->kind, own->subject) : NULL;
}

static void
check_monitors (struct verdict *verdict, const struct world *world)
{
  findings_foreach (one, &world->of_this_host)
    if (!has_newer_source (world, one, world->is_checked_now))
      add_problem (verdict, add_own (&verdict->findings, world, one),
                   SOURCE_HERE);
  findings_foreach (one, &world->of_other_hosts)
    if (!has_newer_source (world, one, false))
      add_problem (verdict, findings_add (&verdict->findings, one, ""),
                   SOURCE_MONITOR);
}

void
verdict_collect (struct verdict *verdict, const struct world *world)
{
  struct findings found = { NULL };

  check_answers (world, &found);
  findings_add_all (&found, &world->of_cluster, "");
  adopt (verdict, &found, "", SOURCE_HERE);
  for (size_t i = 0; i < world->volume_count; i++) {
    check_own_node (verdict, &world->volumes[i]);
    check_other_nodes (verdict, world, &world->volumes[i]);
  }
  check_monitors (verdict, world);
  for (size_t i = 0; i < world->volume_count; i++)
    check_service (verdict, world, &world->volumes[i]);
  check_clocks (world, &found);
  check_releases (world, &found);
  adopt (verdict, &found, "", SOURCE_HERE);
  check_returns (world, &found);
  adopt (verdict, &found, "", SOURCE_CAUSE);
  check_links (verdict, world);
}
