/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict.c: finds stopped volumes and wrong clocks, names each cause once, and
 * leaves out what a maintenance or a job explains.
 */
#include "verdict.h"

#include "base/json-lists.h"
#include "listed.h"
#include "problems.h"

static const enum severity worst_first[] = { SEVERITY_CRITICAL,
                                             SEVERITY_WARNING,
                                             SEVERITY_UNKNOWN };

#define COUNT(array) (sizeof (array) / sizeof (array)[0])

static bool
is_among (const char *kind, const char *const *kinds)
{
  while (*kinds != NULL && strcmp (*kinds, kind) != 0)
    kinds++;
  return *kinds != NULL;
}

#define IS_AMONG(kind, ...) \
  is_among (kind, (const char *const[]){ __VA_ARGS__, NULL })

const char *
verdict_severity_name (enum severity severity)
{
  static const char *const names[] = { "ok", "warning", "critical", "unknown" };

  return names[severity];
}

/* Returns the path if PROBLEM is a folder that cannot be read, or else NULL. */
static const char *
find_unreadable_folder (const json_t *problem)
{
  return listed_problem_is (problem, PROBLEM_UNREADABLE)
    ? strchr (listed_problem (problem).subject, '/')
    : NULL;
}

/* A problem is critical if it affects clients now, or if data is damaged.  A
 * missing folder only takes one copy of its volumes away.
 */
static enum severity
severity_of (const json_t *problem)
{
  const char *kind = listed_problem (problem).kind;

  if (find_unreadable_folder (problem) != NULL)
    return SEVERITY_WARNING;
  if (IS_AMONG (kind, PROBLEM_STOPPED, PROBLEM_STALLED, PROBLEM_CLIENTS,
                PROBLEM_DIVERGED, PROBLEM_DIFFERENT, PROBLEM_UNREADABLE,
                PROBLEM_FILES))
    return SEVERITY_CRITICAL;
  return IS_AMONG (kind, PROBLEM_UNKNOWN) ? SEVERITY_UNKNOWN : SEVERITY_WARNING;
}

/* ------------------------------------------------------------- new problems */

/* A node that reaches its peer knows more than a test of the peer's host. */
static bool
has_stopped (const struct health_view *view, const struct health_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++)
    if (view->hosts[volume->copies[i].host].is_up != FACT_NO &&
        volume->copies[i].is_available != FACT_NO)
      return false;
  return volume->copy_count > 0 && volume->problem != NULL;
}

/* The last report of a host that is down can say that its node serves. */
static const char *
explain_stop (const struct health_view *view,
              const struct health_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++)
    if (view->hosts[volume->copies[i].host].is_up != FACT_NO)
      return volume->problem;
  return "none of its hosts answers";
}

static bool
has_clock (const struct health_host *host)
{
  return host->has_clock && host->is_up == FACT_YES;
}

/* Returns the host with the median of the clocks, which is the same from each
 * host.  Returns NULL if no clock is known.
 */
static const struct health_host *
find_median (const struct health_view *view)
{
  const struct health_host *sorted[CONF_HOSTS];
  size_t count = 0;

  for (size_t i = 0; i < view->host_count; i++) {
    const struct health_host *host = &view->hosts[i];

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
check_clocks (const struct health_view *view, json_t *problems)
{
  const struct health_host *median = find_median (view);

  for (size_t i = 0; median != NULL && i < view->host_count; i++) {
    const struct health_host *host = &view->hosts[i];
    int64_t ahead_s = host->clock_offset_s - median->clock_offset_s;

    if (has_clock (host) && imaxabs (ahead_s) > VERDICT_SKEW_S)
      problems_add (problems, PROBLEM_CLOCK, host->name,
                    "its clock is %jd minutes %s that of %s.  Check the time "
                    "server on both: timedatectl",
                    (imaxabs (ahead_s) + 30) / 60,
                    ahead_s > 0 ? "ahead of" : "behind", median->name);
  }
}

/* Each release that works beside this one reports its version. */
static void
check_releases (const struct health_view *view, json_t *problems)
{
  for (size_t i = 0; i < view->host_count; i++)
    if (view->hosts[i].version != NULL && view->hosts[i].version[0] == '\0')
      problems_add (problems, PROBLEM_CONF, view->hosts[i].name,
                    "it has a release of duet before 0.8, and gets no copies.  "
                    "Upgrade it: see docs/NEWS.md.");
}

/* ------------------------------------------------------------------- causes */

static const struct health_volume *
find_volume (const struct health_view *view, const char *name)
{
  for (size_t i = 0; i < view->volume_count; i++)
    if (strcmp (view->volumes[i].name, name) == 0)
      return &view->volumes[i];
  return NULL;
}

static bool
is_below (const char *path, const char *folder)
{
  size_t length = strlen (folder);

  return length > 0 && strncmp (path, folder, length) == 0 &&
    (path[length] == '\0' || path[length] == '/');
}

/* Returns the pool on HOST in which PROBLEM is an unreadable folder, or NULL.
 * Its subject is "HOST:PATH", or only a PATH on this host.
 */
static const char *
find_pool_of_folder (const struct health_host *host, const json_t *problem)
{
  const char *subject = listed_problem (problem).subject;
  const char *path = find_unreadable_folder (problem);
  size_t length = strlen (host->name);

  if (path == NULL ||
      (path == subject ? !host->is_this
                       : strncmp (subject, host->name, length) != 0 ||
           subject[length] != ':'))
    return NULL;
  for (size_t i = 0; i < host->pool_count; i++)
    if (is_below (path, host->pools[i].folder))
      return host->pools[i].name;
  return NULL;
}

/* Returns the failure or the replacement of POOL on HOST, or else its first
 * missing folder, or NULL.
 */
static const json_t *
find_pool_problem (const json_t *problems, const struct health_host *host,
                   const char *pool)
{
  json_auto_t *subject = json_sprintf (PROBLEMS_POOL_SUBJECT, pool, host->name);

  if (subject == NULL)
    return NULL;
  const json_t *found = problems_find (problems, PROBLEM_POOL,
                                       json_string_value (subject));

  if (found == NULL)
    found = problems_find (problems, PROBLEM_UNFINISHED,
                           json_string_value (subject));
  list_foreach (problem, found == NULL ? problems : NULL) {
    const char *own = find_pool_of_folder (host, problem);

    if (own != NULL && strcmp (own, pool) == 0)
      return problem;
  }
  return found;
}

/* Returns the problem of the host or the pool that has COPY, or NULL. */
static const json_t *
explain_copy (const struct health_view *view, const json_t *problems,
              const struct health_volume *volume,
              const struct health_copy *copy)
{
  const struct health_host *host = &view->hosts[copy->host];

  return host->is_up == FACT_NO
    ? problems_find (problems, PROBLEM_DOWN, host->name)
    : find_pool_problem (problems, host, volume->pool);
}

static const json_t *
explain_folder (const struct health_view *view, const json_t *problems,
                const json_t *problem)
{
  for (size_t i = 0; i < view->host_count; i++) {
    const char *pool = find_pool_of_folder (&view->hosts[i], problem);

    if (pool != NULL)
      return find_pool_problem (problems, &view->hosts[i], pool);
  }
  return NULL;
}

/* A failed pool explains the unreadable blocks of its copy, if the other copy
 * serves and has none.
 */
static const json_t *
explain_blocks (const struct health_view *view, const json_t *problems,
                const struct health_volume *volume)
{
  for (size_t i = 0; i < CONF_NODES && volume->copy_count == CONF_NODES; i++) {
    const struct health_copy *other = &volume->copies[1 - i];

    if (volume->copies[i].has_unreadable_blocks &&
        !other->has_unreadable_blocks && other->is_available == FACT_YES &&
        view->hosts[other->host].is_up == FACT_YES)
      return find_pool_problem (problems, &view->hosts[volume->copies[i].host],
                                volume->pool);
  }
  return NULL;
}

static bool
is_unknown (const struct health_volume *volume)
{
  for (size_t i = 0; i < volume->copy_count; i++)
    if (volume->copies[i].is_available != FACT_UNKNOWN)
      return false;
  return true;
}

/* Why does VOLUME have a problem of KIND, which means that it lacks a copy? */
static const json_t *
explain_lack (const struct health_view *view, const json_t *problems,
              const struct health_volume *volume, const char *kind)
{
  const json_t *cause = problems_find (problems, PROBLEM_STOPPED, volume->name);

  for (size_t i = 0; cause == NULL && i < volume->copy_count; i++)
    cause = explain_copy (view, problems, volume, &volume->copies[i]);
  if (cause == NULL && strcmp (kind, PROBLEM_DOWN) != 0)
    cause = problems_find (problems, PROBLEM_DOWN, volume->name);
  /* From the start of a rebuild, the lost host is no host of the volume. */
  for (size_t i = 0; cause == NULL && i < view->host_count; i++)
    if (volume->is_rebuilding && view->hosts[i].is_up == FACT_NO &&
        strcmp (kind, PROBLEM_DOWN) != 0)
      cause = problems_find (problems, PROBLEM_DOWN, view->hosts[i].name);
  /* Without etcd, no report says anything about the nodes of other hosts. */
  if (cause == NULL && is_unknown (volume))
    cause = problems_find (problems, PROBLEM_ETCD, "cluster");
  return cause;
}

static const json_t *
find_cause (const struct health_view *view, const json_t *problems,
            const json_t *problem)
{
  const char *kind = listed_problem (problem).kind;
  const char *subject = listed_problem (problem).subject;
  const struct health_volume *volume = find_volume (view, subject);

  if (volume != NULL &&
      IS_AMONG (kind, PROBLEM_DEGRADED, PROBLEM_DOWN, PROBLEM_ONE_COPY))
    return explain_lack (view, problems, volume, kind);
  if (volume != NULL && IS_AMONG (kind, PROBLEM_STALLED))
    return problems_find (problems, PROBLEM_STOPPED, subject);
  if (volume != NULL && IS_AMONG (kind, PROBLEM_UNREADABLE))
    return explain_blocks (view, problems, volume);
  if (find_unreadable_folder (problem) != NULL)
    return explain_folder (view, problems, problem);
  if (!IS_AMONG (kind, PROBLEM_ETCD))
    return NULL;
  return volume != NULL ? problems_find (problems, PROBLEM_ETCD, "cluster")
                        : problems_find (problems, PROBLEM_DOWN, subject);
}

void
verdict_judge (const struct health_view *view, json_t *problems)
{
  for (size_t i = 0; i < view->volume_count; i++)
    if (has_stopped (view, &view->volumes[i]))
      problems_add (problems, PROBLEM_STOPPED, view->volumes[i].name,
                    "no node serves it (%s).  See \"No node serves\" in "
                    "docs/recovery.md",
                    explain_stop (view, &view->volumes[i]));
  check_clocks (view, problems);
  check_releases (view, problems);
  verdict_explain (view, problems);
}

void
verdict_explain (const struct health_view *view, json_t *problems)
{
  list_foreach (problem, problems) {
    const json_t *cause = find_cause (view, problems, problem);

    json_object_set_new (
      problem, "severity",
      json_string (verdict_severity_name (severity_of (problem))));
    json_object_del (problem, "cause");
    /* A volume may have the name of a host. */
    if (cause != NULL && cause != problem)
      json_object_set_new (problem, "cause",
                           json_pack ("{s:s, s:s}", "kind",
                                      listed_problem (cause).kind, "subject",
                                      listed_problem (cause).subject));
  }
}

/* ------------------------------------------------- maintenances and jobs */

static bool
may_be_away (const struct health_host *host)
{
  return host->is_in_maintenance ||
    (host->is_returning && host->is_up == FACT_YES);
}

static bool
is_in_maintenance (const struct health_view *view, const char *name)
{
  for (size_t i = 0; i < view->host_count; i++)
    if (strcmp (view->hosts[i].name, name) == 0)
      return may_be_away (&view->hosts[i]);
  return false;
}

/* A maintenance does not explain the loss of the other host's copy. */
static bool
lacks_only_maintained_copy (const struct health_view *view,
                            const struct health_volume *volume)
{
  for (size_t i = 0; i < CONF_NODES && volume->copy_count == CONF_NODES; i++) {
    const struct health_copy *copy = &volume->copies[i];
    const struct health_host *host = &view->hosts[copy->host];

    if (may_be_away (host))
      return volume->copies[1 - i].is_current &&
        (host->is_up == FACT_NO || !copy->is_alone);
  }
  return false;
}

/* Returns what explains PROBLEM, or NULL. */
static const char *
find_excuse (const struct health_view *view, const json_t *problem)
{
  struct listed_problem own = listed_problem (problem);
  struct listed_problem cause = listed_problem (own.cause);
  const struct health_volume *volume = find_volume (view, own.subject);

  if (volume == NULL)
    return IS_AMONG (own.kind, PROBLEM_DOWN, PROBLEM_ETCD, PROBLEM_UNKNOWN) &&
        is_in_maintenance (view, own.subject)
      ? "maintenance"
      : NULL;
  /* Is the cause anything but a stopped node, or the host in maintenance? */
  bool has_fault = own.cause != NULL &&
    (strcmp (cause.kind, PROBLEM_DOWN) != 0 ||
     (strcmp (cause.subject, own.subject) != 0 &&
      !is_in_maintenance (view, cause.subject)));

  if (has_fault ||
      !IS_AMONG (own.kind, PROBLEM_DEGRADED, PROBLEM_DOWN, PROBLEM_ONE_COPY))
    return NULL;
  return lacks_only_maintained_copy (view, volume) ? "maintenance"
                                                   : volume->change;
}

json_t *
verdict_excuse (const struct health_view *view, json_t *problems)
{
  json_t *excuses = json_object ();

  for (size_t i = json_array_size (problems); i-- > 0;) {
    const json_t *problem = json_array_get (problems, i);
    const char *excuse = find_excuse (view, problem);

    if (excuse == NULL)
      continue;
    json_object_set_new (excuses, listed_problem (problem).subject,
                         json_string (excuse));
    json_array_remove (problems, i);
  }
  /* A problem that stays must not lose its cause, or nothing would name it. */
  verdict_explain (view, problems);
  return excuses;
}

/* ---------------------------------------------------------------- the whole */

static void
add_affected (json_t *cause, const json_t *problem)
{
  json_t *affected = json_object_get (cause, "affects");
  const char *subject = listed_problem (problem).subject;

  if (strcmp (listed_problem (cause).subject, subject) != 0 &&
      !list_has_text (affected, subject))
    json_array_append_new (affected, json_string (subject));
}

/* A dead witness or cable gives each volume a problem with the same text. */
static json_t *
find_twin (const json_t *causes, const json_t *problem)
{
  const char *kind = listed_problem (problem).kind;

  list_foreach (cause, causes)
    if (IS_AMONG (kind, PROBLEM_ETCD, PROBLEM_PATH, PROBLEM_MTU) &&
        listed_problem_is (cause, kind) &&
        strcmp (listed_problem (cause).text, listed_problem (problem).text) ==
          0)
      return cause;
  return NULL;
}

static void
add_cause (json_t *causes, const json_t *problem)
{
  json_t *twin = find_twin (causes, problem);

  if (twin != NULL) {
    add_affected (twin, problem);
    return;
  }
  json_t *cause = json_deep_copy (problem);

  json_object_set_new (cause, "affects", json_array ());
  json_array_append_new (causes, cause);
}

json_t *
verdict_list_causes (const json_t *problems)
{
  json_t *causes = json_array ();

  for (size_t i = 0; i < COUNT (worst_first); i++)
    list_foreach (problem, problems)
      if (listed_problem (problem).cause == NULL &&
          severity_of (problem) == worst_first[i])
        add_cause (causes, problem);
  list_foreach (problem, problems) {
    const json_t *wanted = listed_problem (problem).cause;

    list_foreach (cause, wanted != NULL ? causes : NULL)
      if (listed_problem_is (cause, listed_problem (wanted).kind) &&
          strcmp (listed_problem (cause).subject,
                  listed_problem (wanted).subject) == 0)
        add_affected (cause, problem);
  }
  return causes;
}

/* Each host sees another symptom of a lost copy, and all get the same name. */
static const char *
name_state (const json_t *problem)
{
  return listed_problem_is (problem, PROBLEM_DOWN)
    ? PROBLEM_DEGRADED
    : listed_problem (problem).kind;
}

/* Returns the problem that gives the volume NAME its state, or NULL.  That does
 * not depend on the order of the PROBLEMS, which differs between the hosts.
 */
static const json_t *
find_worst (const json_t *problems, const char *name)
{
  const json_t *worst = problems_find (problems, PROBLEM_STOPPED, name);

  for (size_t i = 0; worst == NULL && i < COUNT (worst_first); i++)
    list_foreach (problem, problems)
      if (strcmp (listed_problem (problem).subject, name) == 0 &&
          severity_of (problem) == worst_first[i] &&
          (worst == NULL ||
           strcmp (name_state (problem), name_state (worst)) < 0))
        worst = problem;
  return worst;
}

json_t *
verdict_list_states (const struct health_view *view, const json_t *problems,
                     const json_t *excuses)
{
  json_t *states = json_object ();

  for (size_t i = 0; i < view->volume_count; i++) {
    const char *name = view->volumes[i].name;
    const char *excuse = string_at (excuses, name);
    const json_t *worst = find_worst (problems, name);

    json_object_set_new (
      states, name,
      worst != NULL
        ? json_pack ("{s:s, s:s}", "state", name_state (worst), "severity",
                     verdict_severity_name (severity_of (worst)))
        : json_pack ("{s:s, s:s}", "state", excuse != NULL ? excuse : "healthy",
                     "severity", verdict_severity_name (SEVERITY_OK)));
  }
  return states;
}

enum severity
verdict_status (const json_t *problems)
{
  for (size_t i = 0; i < COUNT (worst_first); i++)
    list_foreach (problem, problems)
      if (listed_problem (problem).cause == NULL &&
          severity_of (problem) == worst_first[i])
        return worst_first[i];
  return SEVERITY_OK;
}
