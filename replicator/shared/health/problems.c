/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * problems.c: finds the problems in the status of a node.  The input is JSON,
 * because after an upgrade duetctl must also judge nodes of an older release.
 */
#include <stdarg.h>

#include "base/clock.h"
#include "base/json-values.h"
#include "base/values.h"
#include "engine.h"
#include "format/reasons.h"
#include "node-state.h"
#include "problems.h"
#include "base/temporary-snapshots.h"

enum { TEXT_MAX = 900 }; /* a line of a mail has at most 998 bytes */
/* The monitor runs each minute, for at most five minutes, unless it is off. */
enum { MONITOR_AGE_MS = 10 * 60 * 1000 };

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
  const json_t *problem;
  size_t i;

  snprintf (line, sizeof line, "%s", subject != NULL ? subject : "");
  make_line (line);
  json_array_foreach (problems, i, problem)
    if (strcmp (text_at (problem, "kind"), kind) == 0 &&
        (subject == NULL || strcmp (text_at (problem, "subject"), line) == 0))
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

json_t *
problems_of_monitor (void)
{
  json_auto_t *saved = json_load_file (PROBLEMS_FILE, 0, NULL);

  if (clock_ms () - number_at (saved, "clock_ms") > MONITOR_AGE_MS)
    return NULL;
  return json_incref (json_object_get (saved, "problems"));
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
  /* A node of an older release sends only the sentence. */
  return reason_of_text (text_at (status, is_refusal ? "error" : "reason"));
}

/* With etcd, a node without its peer soon takes over for these reasons. */
static bool
can_take_over (const json_t *status)
{
  const json_t *arbiter = json_object_get (status, "arbiter");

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
    return is_true (arbiter, "reached") &&
      string_at (arbiter, "reason") == NULL;
  default: return false;
  }
}

/* Without etcd, such a node waits until a client comes. */
static bool
awaits_client (const json_t *status)
{
  const char *reason = text_at (status, "reason");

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
  return !is_true (status, "healthy") &&
    problems_find (json_object_get (status, "problems"), PROBLEM_STALLED,
                   NULL) == NULL;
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
  case REASON_SYNC_DIFFERENT:
    return json_is_string (
      json_object_get (json_object_get (status, "snapshots"), "rollback"));
  case REASON_SOLO_NO_PEER: return is_unhealthy (status);
  /* A solo node is healthy, but the next failure would stop the volume. */
  default:
    return !is_true (status, "healthy") ||
      strcmp (text_at (status, "state"), "solo") == 0;
  }
}

/* Each node with a copy knows an unfinished return, whatever its role is. */
static void
check_return (json_t *problems, const json_t *status)
{
  const char *snapshot = text_at (json_object_get (status, "snapshots"),
                                  "rollback");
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
      text_at (status, "volume_name"));
}

static void
check_copies (json_t *problems, const json_t *status)
{
  uint64_t different = number_at (json_object_get (status, "compared"),
                                  "different_bytes");
  uint64_t unreadable = number_at (json_object_get (status, "unreadable"),
                                   "bytes");
  const char *reason = text_at (status, "reason");
  char size[VALUES_TEXT];

  if (json_is_object (json_object_get (status, "diverged")))
    problems_add (problems, PROBLEM_DIVERGED, "", "%s", reason);
  else if (is_degraded (status))
    problems_add (problems, PROBLEM_DEGRADED, "", "%s", reason);
  if (different > 0)
    problems_add (problems, PROBLEM_DIFFERENT, "",
                  "%s differ between the copies; see \"verify\" in duetctl(1)",
                  values_human_size (different, true, size));
  if (unreadable > 0)
    problems_add (
      problems, PROBLEM_UNREADABLE, "",
      "%s of this copy cannot be read; see \"verify\" in duetctl(1)",
      values_human_size (unreadable, true, size));
}

static void
check_snapshots (json_t *problems, const char *name, const json_t *snapshots)
{
  if (number_at (snapshots, "one_copy") > 0 &&
      !is_true (snapshots, "awaits_peer"))
    problems_add (problems, PROBLEM_ONE_COPY, "", "snapshots with one copy: %s",
                  text_at (snapshots, "one_copy_names"));
  if (number_at (snapshots, "lost") > 0)
    problems_add (problems, PROBLEM_LOST, "",
                  "lost snapshots: %" PRIu64 "; see: duetctl snapshot list %s",
                  number_at (snapshots, "lost"), name);
  else if (number_at (snapshots, "damaged") > 0)
    problems_add (problems, PROBLEM_LOST, "",
                  "damaged snapshots: %" PRIu64
                  "; see: duetctl snapshot list %s",
                  number_at (snapshots, "damaged"), name);
}

/* Without a link, all paths are down, and the volume is degraded. */
static void
check_paths (json_t *problems, const json_t *peer)
{
  const json_t *path;
  size_t i;

  if (!is_true (peer, "connected"))
    return;
  json_array_foreach (json_object_get (peer, "paths"), i, path)
    if (json_is_false (json_object_get (path, "up")))
      problems_add (problems, PROBLEM_PATH, "", ENGINE_PATH_DOWN,
                    text_at (path, "address"));
}

static void
check_arbiter (json_t *problems, const json_t *arbiter)
{
  const char *why = json_string_value (json_object_get (arbiter, "reason"));

  if (why == NULL && is_true (arbiter, "reached") &&
      json_is_false (json_object_get (arbiter, "writable")))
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
  const json_t *row;
  size_t i;

  json_array_foreach (mirrors, i, row) {
    const char *mirror = text_at (row, "mirror"), *text = text_at (row, "text");

    snprintf (subject, sizeof subject, "%s at %s", text_at (row, "volume"),
              mirror);
    if (is_true (row, "late"))
      problems_add (problems, PROBLEM_LATE, subject, "mirror %s: %s", mirror,
                    text);
    if (is_true (row, "warning"))
      problems_add (problems, PROBLEM_AT_RISK, subject, "mirror %s: %s", mirror,
                    text);
  }
}

json_t *
problems_of_status (const json_t *status)
{
  const char *name = text_at (status, "volume_name");
  json_t *problems = json_array ();

  /* The engine reports some problems that no other key shows. */
  json_array_extend (problems, json_object_get (status, "problems"));
  check_return (problems, status);
  check_copies (problems, status);
  check_snapshots (problems, name, json_object_get (status, "snapshots"));
  check_paths (problems, json_object_get (status, "peer"));
  if (problems_reason (status) == REASON_ETCD_BOTH_BEHIND)
    problems_add (problems, PROBLEM_ETCD, "", "%s", text_at (status, "reason"));
  /* A host that was off when it was retired can learn only this. */
  if (strstr (text_at (status, "reason"), reason_text (REASON_TLS_KEY_HERE)) !=
      NULL)
    problems_add (
      problems, PROBLEM_KEY, "",
      "if another host has taken the place of this one, this one is "
      "retired.  Its data stays, and is outdated.  See \"A retired "
      "host\" in docs/recovery.md");
  check_arbiter (problems, json_object_get (status, "arbiter"));
  problems_add_mirrors (problems, json_object_get (status, "mirrors"));
  return problems;
}
