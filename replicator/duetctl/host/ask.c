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
  json_auto_t *request = json_pack ("{s:s}", "command", "status");
  json_auto_t *status = NULL;
  struct control_query query;

  if (control_query_connect (&query, path, LIMIT_QUERY_S) &&
      control_query_send (&query, request))
    status = control_query_receive (&query);
  control_query_end (&query);
  if (status != NULL)
    *answered_ms = clock_ms ();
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
static json_t *
exchange (const char *path, json_t *request, bool patient)
{
  struct control_query query = { .fd = -1 };
  json_t *answer = NULL;

  if (request == NULL)
    complain ("out of memory");
  else if (!control_query_connect (&query, path, LIMIT_QUERY_S))
    complain_connect (path, errno);
  else if (!control_query_send (&query, request))
    complain_answer (path, errno);
  else {
    if (!patient || await_answer (path, query.fd)) {
      answer = control_query_receive (&query);
      if (answer == NULL)
        complain_answer (path, errno);
    }
    if (answer == NULL && patient)
      complain ("the result of the command is unknown: see duetctl status.");
  }
  control_query_end (&query);
  json_decref (request);
  return answer;
}

static bool
is_query (const json_t *request)
{
  static const char *const queries[] = { "status", "events", "snapshots",
                                         "changes" };

  for (size_t i = 0; i < sizeof queries / sizeof queries[0]; i++)
    if (text_is (request, "command", queries[i]))
      return true;
  return false;
}

/* Has the node stopped waiting for a command that can still take effect? */
static bool
is_undecided (const json_t *answer)
{
  static const enum reason reasons[] = {
    REASON_SWITCH_LINK_LOST,      REASON_SWITCH_FAILED,
    REASON_ALONE_TIMEOUT,         REASON_SNAPSHOT_LINK_LOST,
    REASON_SNAPSHOT_TIMEOUT_HERE, REASON_SNAPSHOT_TIMEOUT_THERE,
  };

  for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
    if (format_has_reason (answer, reasons[i]))
      return true;
  return false;
}

json_t *
ask (const char *path, json_t *request)
{
  /* The node cancels a pause that fails. */
  bool cancels = text_is (request, "command", "pause");
  json_t *status, *answer;

  if (is_query (request))
    return exchange (path, request, false);
  /* A request cannot be withdrawn.  A stopped node would carry it out when it
   * continues, so only a node that answers gets the request.
   */
  status = exchange (path, json_pack ("{s:s}", "command", "status"), false);
  if (status == NULL) {
    json_decref (request);
    return NULL;
  }
  json_decref (status);
  answer = exchange (path, request, true);
  if (!cancels && is_undecided (answer))
    json_object_set_new (answer, "undecided", json_true ());
  return answer;
}

json_t *
ask_quietly (const char *path, json_t *request)
{
  json_t *answer;

  complain_silence (true);
  answer = ask (path, request);
  complain_silence (false);
  return answer;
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

json_t *
ask_check_answer (json_t *answer, int *status)
{
  *status = EXIT_UNREACHABLE;
  if (answer == NULL)
    return NULL;

  const char *refused = node_details_result (answer).error;
  *status = EXIT_OK;
  if (refused == NULL)
    return answer;
  *status = allows_role_change && format_has_reason (answer, REASON_NOT_PRIMARY)
    ? ASK_NOT_PRIMARY
    : fail_with (EXIT_REFUSED, "the node says: %s", refused);
  if (node_details_result (answer).is_undecided) {
    complain ("the command has begun, and its result is unknown.");
    *status = EXIT_TIMEOUT;
  }
  json_decref (answer);
  return NULL;
}

json_t *
ask_and_check (const char *path, json_t *request, int *status)
{
  return ask_check_answer (ask (path, request), status);
}

int
ask_to (const char *path, json_t *request)
{
  int status;

  json_decref (ask_and_check (path, request, &status));
  return status;
}

json_t *
ask_promote (const char *path, bool any_copy, int *status)
{
  return ask_and_check (path,
                        json_pack ("{s:s, s:b, s:b}", "command", "promote",
                                   "force", true, "any_copy", any_copy),
                        status);
}

json_t *
ask_for_status (const char *path, int *status)
{
  return ask_and_check (path, json_pack ("{s:s}", "command", "status"), status);
}

json_t *
ask_status_quietly (const char *path)
{
  return ask_quietly (path, json_pack ("{s:s}", "command", "status"));
}

json_t *
ask_progress (const char *path, int *status)
{
  return ask_check_answer (
    exchange (path, json_pack ("{s:s}", "command", "status"), true), status);
}

void
ask_report_primary (const char *path)
{
  json_auto_t *status = ask_status_quietly (path);
  const json_t *peer = json_object_get (status, "peer");
  struct node_state node = node_state_of (status);

  if (!node.is_ready && node.peer_is_in_charge)
    complain ("the node that serves is %s, at %s: run the command there.",
              format_node_name (status, format_get_text (peer, "node")),
              format_get_text (peer, "address"));
}

json_t *
ask_snapshots_quietly (const char *control)
{
  json_auto_t *answer = ask_quietly (
    control, json_pack ("{s:s}", "command", "snapshots"));

  return json_incref (listed_snapshots (answer));
}
