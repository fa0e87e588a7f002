/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ask.c: sends a request to a node on its control socket.  If there is no
 * answer, explains why.
 */
#include <errno.h>
#include <poll.h>
#include <string.h>

#include "base/clock.h"
#include "format/reasons.h"
#include "net/control-query.h"
#include "net/time-limits.h"
#include "host.h"

static void
complain_not_a_node (const char *path)
{
  complain (
    "%s: the answer is invalid.\n"
    "Is this the control socket of a duet node?  Use the path in the node's\n"
    "control= parameter, not an NBD socket.",
    path);
}

static void
complain_answer (const char *path, int failed)
{
  if (failed == EPROTO)
    complain_not_a_node (path);
  else if (failed == EAGAIN)
    complain ("%s: no answer in %d s.\n"
              "Is the node stopped, or its disk hanging?",
              path, LIMIT_QUERY_S);
  else if (failed == ECONNRESET || failed == EPIPE)
    complain ("%s: the node hung up without an answer.\n"
              "It may be shutting down: try again, then look at its log.",
              path);
  else
    complain ("%s: %s", path, strerror (failed));
}

bool
ask_is_alive (const char *path, uint64_t *answered_ms)
{
  struct control_query query;

  if (control_query_connect (&query, path, LIMIT_QUERY_S) &&
      control_query_put (&query, AS (node_request, REQUEST ("status"))) &&
      control_query_get (&query, NO_STRUCT, NO_STRUCT))
    *answered_ms = clock_ms ();
  control_query_end (&query);
  return clock_ms () - *answered_ms < LIMIT_SILENT_MS ||
    fail_with (false,
               "%s: the node has answered nothing for %d s.\n"
               "Is it stopped, or its disk hanging?",
               path, LIMIT_SILENT_MS / 1000);
}

static bool
has_answer_soon (int fd)
{
  struct pollfd answer = { .fd = fd, .events = POLLIN };
  int ready;

  while ((ready = poll (&answer, 1, LIMIT_QUERY_S * 1000)) == -1 &&
         errno == EINTR)
    ;
  return ready != 0;
}

/* Waits until the node answers or closes the connection.  Returns false after
 * printing an error.
 */
static bool
await_answer (const char *path, int fd)
{
  uint64_t answered_ms = clock_ms ();

  if (has_answer_soon (fd))
    return true;
  complain ("%s: still waiting for the node.  A disk may be slow.", path);
  while (!has_answer_soon (fd))
    if (!ask_is_alive (path, &answered_ms))
      return false;
  return true;
}

/* Like ask.  If PATIENT is true, it waits as long as the node is alive. */
static struct node_result
exchange (const char *path, const struct node_request *request,
          struct schema_ref answer, bool patient)
{
  struct control_query query = { .fd = -1 };
  struct node_result result = {};

  if (!control_query_connect (&query, path, LIMIT_QUERY_S))
    complain_connect (path, errno);
  else if (!control_query_put (&query, AS (node_request, request)))
    complain_answer (path, errno);
  else {
    if ((!patient || await_answer (path, query.fd)) &&
        !control_query_get (&query, answer, AS (node_result, &result)))
      complain_answer (path, errno);
    if (!result.exists && patient)
      complain ("the result of the command is unknown: see duetctl status %s.",
                complain_volume ());
  }
  control_query_end (&query);
  if (!result.exists || result.is_refused)
    schema_read (answer, NULL);
  return result;
}

static bool
is_query (const struct node_request *request)
{
  static const char *const queries[] = { "status", "events", "snapshots",
                                         "changes" };

  for (size_t i = 0; i < sizeof queries / sizeof queries[0]; i++)
    if (strcmp (request->command, queries[i]) == 0)
      return true;
  return false;
}

/* Has the node stopped waiting for a command that can still take effect? */
static bool
is_undecided (enum reason reason)
{
  static const enum reason reasons[] = {
    REASON_SWITCH_LINK_LOST,      REASON_SWITCH_FAILED,
    REASON_ALONE_TIMEOUT,         REASON_SNAPSHOT_LINK_LOST,
    REASON_SNAPSHOT_TIMEOUT_HERE, REASON_SNAPSHOT_TIMEOUT_THERE,
  };

  for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
    if (reason == reasons[i])
      return true;
  return false;
}

struct node_result
ask (const char *path, const struct node_request *request,
     struct schema_ref answer)
{
  if (is_query (request))
    return exchange (path, request, answer, false);
  /* A request cannot be withdrawn.  A stopped node would carry it out when it
   * continues, so only a node that answers gets the request.
   */
  struct node_result result = exchange (path, REQUEST ("status"), NO_STRUCT,
                                        false);

  if (result.exists)
    result = exchange (path, request, answer, true);
  else
    schema_read (answer, NULL);
  /* The node cancels a pause that fails. */
  result.is_undecided = is_undecided (result.reason) &&
    strcmp (request->command, "pause") != 0;
  return result;
}

struct node_result
ask_quietly (const char *path, const struct node_request *request,
             struct schema_ref answer)
{
  complain_silence (true);
  struct node_result result = ask (path, request, answer);

  complain_silence (false);
  return result;
}

static bool allows_role_change;

void
ask_allow_role_change (bool allowed)
{
  allows_role_change = allowed;
}

bool
ask_allows_role_change (void)
{
  return allows_role_change;
}

int
ask_check_answer (struct node_result result)
{
  if (!result.is_refused)
    return result.exists ? EXIT_OK : EXIT_UNREACHABLE;
  if (allows_role_change && result.reason == REASON_NOT_PRIMARY)
    return ASK_NOT_PRIMARY;
  complain ("the node says: %s",
            ADVICE_FOR (result.error, complain_volume_name ()));
  return result.is_undecided
    ? fail_with (EXIT_TIMEOUT,
                 "the command has begun, and its result is unknown.")
    : EXIT_REFUSED;
}

int
ask_for (const char *path, const struct node_request *request,
         struct schema_ref answer)
{
  return ask_check_answer (ask (path, request, answer));
}

int
ask_to (const char *path, const struct node_request *request)
{
  return ask_for (path, request, NO_STRUCT);
}

int
ask_promote (const char *path, bool any_copy, struct schema_ref answer)
{
  return ask_for (
    path, REQUEST ("promote", .force = true, .any_copy = any_copy), answer);
}

struct node_status
ask_for_status (const char *path, int *status)
{
  struct node_status node = {};

  *status = ask_for (path, REQUEST ("status"), AS (node_status, &node));
  return node;
}

struct node_status
ask_status_quietly (const char *path)
{
  struct node_status node = {};

  ask_quietly (path, REQUEST ("status"), AS (node_status, &node));
  return node;
}

struct node_status
ask_progress (const char *path, int *status)
{
  struct node_status node = {};

  *status = ask_check_answer (
    exchange (path, REQUEST ("status"), AS (node_status, &node), true));
  return node;
}

void
ask_report_primary (const char *path)
{
  AUTO (node_status, node) = ask_status_quietly (path);

  if (!node.state.is_ready && node.state.peer_is_in_charge)
    complain ("the node that serves is %s, at %s: run the command there.",
              node_status_name_of (&node, node.peer.id),
              format_or_dash (node.peer.address));
}

struct snapshot_list
ask_snapshots_quietly (const char *path)
{
  struct snapshot_list list = {};

  ask_quietly (path, REQUEST ("snapshots"), AS (snapshot_list, &list));
  return list;
}
