/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * problems.c: finds the problems in the status of a node.  The input is JSON,
 * so that the node and duetctl share these rules.
 */
#include <stdarg.h>

#include "base/json-lists.h"
#include "base/values.h"
#include "engine.h"
#include "format/reasons.h"
#include "listed.h"
#include "node-details.h"
#include "node-state.h"
#include "problems.h"
#include "base/temporary-snapshots.h"

enum { TEXT_MAX = 900 }; /* a line of a mail has at most 998 bytes */

/* ------------------------------------------------------------------- lists */

/* Paths and messages can contain any bytes. */
static const char *
make_line (char *text)
{
  textfile_make_printable (text);
  for (char *at = text; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  return text;
}

const json_t *
problems_find (const json_t *problems, const char *kind, const char *subject)
{
  char line[TEXT_MAX];

  snprintf (line, sizeof line, "%s", subject != NULL ? subject : "");
  make_line (line);
  list_foreach (problem, problems)
    if (listed_problem_is (problem, kind) &&
        (subject == NULL ||
         strcmp (listed_problem (problem).subject, line) == 0))
      return problem;
  return NULL;
}

void
problems_advise (json_t *problems, const char *kind, const char *subject,
                 json_t *advice, const char *format, ...)
{
  json_auto_t *steps = advice;
  char line[TEXT_MAX], text[TEXT_MAX];
  va_list arguments;

  if (problems_find (problems, kind, subject) != NULL)
    return;
  snprintf (line, sizeof line, "%s", subject);
  va_start (arguments, format);
  vsnprintf (text, sizeof text, format, arguments);
  va_end (arguments);
  advice_append (text, sizeof text, steps);
  json_array_append_new (problems,
                         json_pack ("{s:s, s:s, s:s, s:O*}", "kind", kind,
                                    "subject", make_line (line), "text",
                                    make_line (text), "advice", steps));
}

/* ------------------------------------------------------------------ status */

enum reason
problems_reason (const json_t *status)
{
  bool is_refusal = json_object_get (status, "error") != NULL;
  const char *id = text_at (status, is_refusal ? "error_id" : "reason_id");

  for (enum reason reason = REASON_NONE + 1; reason < REASON_COUNT; reason++)
    if (strcmp (id, reason_name (reason)) == 0)
      return reason;
  return REASON_NONE;
}

/* With etcd, a node without its peer soon takes over for these reasons. */
static bool
can_take_over (const json_t *status)
{
  switch (problems_reason (status)) {
  case REASON_LINK_LOST:
  case REASON_PEER_SILENT:
  case REASON_PEER_STOPPED:
  case REASON_PEER_ENDED_LINK:
  case REASON_PEER_FAILED:
  case REASON_PEER_STALLS:
  case REASON_ETCD_TOOK_OVER:
  case REASON_ETCD_LEASE_WAITS:
  case REASON_ETCD_ATTEMPT:
    return node_details_of (status).reaches_etcd &&
      !node_state_of (status).lacks_etcd;
  default: return false;
  }
}

/* Without etcd, such a node waits until a client comes. */
static bool
awaits_client (const json_t *status)
{
  const char *reason = node_details_of (status).reason;

  return strstr (reason, reason_text (REASON_SERVE_PROXY)) != NULL ||
    strstr (reason, reason_text (REASON_SERVE_HOLDER)) != NULL ||
    strstr (reason, reason_text (REASON_SERVE_ANY)) != NULL;
}

bool
problems_is_available (const json_t *status)
{
  struct node_state node = node_state_of (status);

  if (problems_reason (status) == REASON_ROLLBACK_INTERRUPTED)
    return false;
  return node.is_in_charge || node.peer_is_in_charge ||
    node.state == STATE_BACKUP || node.peer_state == STATE_BACKUP ||
    can_take_over (status) || awaits_client (status);
}

/* A stall makes a node unhealthy, but is a problem of its own kind. */
static bool
is_unhealthy (const json_t *status)
{
  struct node_details node = node_details_of (status);

  return !node.is_healthy &&
    problems_find (node.problems, PROBLEM_STALLED, NULL) == NULL;
}

static bool
is_degraded (const json_t *status)
{
  switch (problems_reason (status)) {
  /* Both copies are current.  A node is briefly unhealthy in these states while
   * the roles change.  If a disk or the peer hangs, the reason changes.
   */
  case REASON_CREATING:
  case REASON_JOINING_HERE:
  case REASON_JOINING_THERE:
  case REASON_SYNC_PRIMARY:
  case REASON_SYNC_BACKUP:
  case REASON_SYNC_SWITCHING:
  case REASON_SYNC_DIFFERENT: return node_state_of (status).is_rolling_back;
  case REASON_SOLO_NO_PEER: return is_unhealthy (status);
  /* A solo node is healthy, but the next failure would stop the volume. */
  default:
    return !node_details_of (status).is_healthy ||
      node_state_of (status).state == STATE_SOLO;
  }
}

/* Each node with a copy knows an unfinished return, whatever its role is. */
static void
check_return (json_t *problems, const json_t *status)
{
  const char *snapshot = node_details_of (status).rollback;
  const char *mirror = strstr (snapshot, "Z.");

  if (snapshot_is_of_return (snapshot) &&
      problems_reason (status) != REASON_ROLLBACK_RUNS)
    problems_add (
      problems, PROBLEM_UNFINISHED, "",
      "its return from the mirror is unfinished.  Unless the command still "
      "runs, run at the mirror, with any HOST that is up: duetctl mirror "
      "return %s --to=HOST.  Only if the mirror has lost or discarded the "
      "promoted volume, go back to the old content: duetctl snapshot rollback "
      "%s %s",
      mirror != NULL ? mirror + strlen ("Z.") : "NAME", snapshot,
      node_details_of (status).volume_name);
}

static void
check_copies (json_t *problems, const json_t *status)
{
  uint64_t different = node_details_comparison (status).left_bytes;
  uint64_t unreadable = node_details_of (status).unreadable_bytes;
  const char *reason = node_details_of (status).reason;
  char size[VALUES_TEXT];

  if (node_state_of (status).has_diverged)
    problems_add (problems, PROBLEM_DIVERGED, "", "%s", reason);
  else if (is_degraded (status))
    problems_add (problems, PROBLEM_DEGRADED, "", "%s", reason);
  if (different > 0)
    problems_add (
      problems, PROBLEM_DIFFERENT, "",
      "%s differ between the copies; see \"Repair a difference\" in "
      "docs/integrity.md",
      values_human_size (different, true, size));
  if (unreadable > 0)
    problems_add (
      problems, PROBLEM_UNREADABLE, "",
      "%s of this copy cannot be read; see \"verify\" in duetctl(1)",
      values_human_size (unreadable, true, size));
}

static void
check_snapshots (json_t *problems, const char *name,
                 struct node_snapshots snapshots)
{
  if (snapshots.single > 0 && !snapshots.awaits_peer)
    problems_add (problems, PROBLEM_ONE_COPY, "", "snapshots with one copy: %s",
                  snapshots.single_names);
  if (snapshots.lost > 0)
    problems_add (problems, PROBLEM_LOST, "",
                  "lost snapshots: %" PRIu64 "; see: duetctl snapshot list %s",
                  snapshots.lost, name);
  else if (snapshots.damaged > 0)
    problems_add (problems, PROBLEM_LOST, "",
                  "damaged snapshots: %" PRIu64
                  "; see: duetctl snapshot list %s",
                  snapshots.damaged, name);
}

static void
check_paths (json_t *problems, const json_t *paths)
{
  const json_t *path;
  size_t i;

  json_array_foreach (paths, i, path)
    if (node_details_path (path).is_down)
      problems_add (problems, PROBLEM_PATH, "", ENGINE_PATH_DOWN,
                    node_details_path (path).address);
}

static void
check_arbiter (json_t *problems, const json_t *status)
{
  const char *why = node_details_of (status).etcd_failure;

  if (why == NULL && node_state_of (status).has_read_only_etcd)
    why = "it refuses writes";
  if (why != NULL)
    problems_add (problems, PROBLEM_ETCD, "",
                  "without etcd, the volume stops if a node or the link fails "
                  "(%s); see: duetctl witness",
                  why);
}

void
problems_add_mirrors (json_t *problems, const json_t *mirrors)
{
  char subject[TEXT_MAX];

  list_foreach (item, mirrors) {
    struct listed_mirror row = listed_mirror (item);

    snprintf (subject, sizeof subject, "%s at %s", row.volume, row.mirror);
    if (row.is_late)
      problems_add (problems, PROBLEM_LATE, subject, "mirror %s: %s",
                    row.mirror, row.text);
    if (row.is_at_risk)
      problems_add (problems, PROBLEM_AT_RISK, subject, "mirror %s: %s",
                    row.mirror, row.text);
  }
}

json_t *
problems_of_status (const json_t *status)
{
  struct node_details node = node_details_of (status);
  json_t *problems = json_array ();

  /* The engine reports some problems that no other key shows. */
  json_array_extend (problems, node.problems);
  check_return (problems, status);
  check_copies (problems, status);
  check_snapshots (problems, node.volume_name, node_details_snapshots (status));
  /* Without a link, all paths are down, and the volume is degraded. */
  if (node_state_of (status).is_connected)
    check_paths (problems, node.paths);
  if (problems_reason (status) == REASON_ETCD_BOTH_BEHIND)
    problems_add (problems, PROBLEM_ETCD, "", "%s", node.reason);
  /* A host that was off when it was retired can learn only this. */
  if (strstr (node.reason, reason_text (REASON_TLS_KEY_HERE)) != NULL)
    problems_add (
      problems, PROBLEM_KEY, "",
      "if another host has taken the place of this one, this one is "
      "retired.  Its data stays, and is outdated.  See \"A retired "
      "host\" in docs/recovery.md");
  check_arbiter (problems, status);
  problems_add_mirrors (problems, node.mirrors);
  return problems;
}
