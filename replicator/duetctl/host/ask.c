/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ask.c: sends a request to a node on its control socket.  If there is no
 * answer, explains why.
 */
#include <errno.h>
#include <poll.h>
#include <string.h>

#include "format/reasons.h"
#include "net/control-query.h"
#include "host.h"

enum { ANSWER_S = 10 }; /* how long to wait for a silent node */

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
              path, ANSWER_S);
  else if (failed == ECONNRESET || failed == EPIPE)
    complain ("%s: the node hung up without an answer.\n"
              "It may be shutting down: try again, then look at its log.",
              path);
  else
    complain ("%s: %s", path, strerror (failed));
}

/* Waits until the node answers or closes the connection. */
static void
await_answer (const char *path, int fd)
{
  struct pollfd answer = { .fd = fd, .events = POLLIN };

  if (poll (&answer, 1, ANSWER_S * 1000) == 0)
    complain ("%s: still waiting for the node.  A disk may be slow.", path);
  while (poll (&answer, 1, -1) == -1 && errno == EINTR)
    ;
}

/* Like ask.  If PATIENT is true, there is no time limit for the answer. */
static json_t *
exchange (const char *path, json_t *request, bool patient)
{
  struct control_query query = { .fd = -1 };
  json_t *answer = NULL;

  if (request == NULL)
    complain ("out of memory");
  else if (!control_query_connect (&query, path, ANSWER_S))
    complain_connect (path, errno);
  else if (!control_query_send (&query, request))
    complain_answer (path, errno);
  else {
    if (patient)
      await_answer (path, query.fd);
    answer = control_query_receive (&query);
    if (answer == NULL)
      complain_answer (path, errno);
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

json_t *
ask_check_answer (json_t *answer, int *status)
{
  *status = EXIT_UNREACHABLE;
  if (answer == NULL)
    return NULL;

  const char *refused = string_at (answer, "error");
  *status = EXIT_OK;
  if (refused == NULL)
    return answer;
  *status = allows_role_change && format_has_reason (answer, REASON_NOT_PRIMARY)
    ? ASK_NOT_PRIMARY
    : fail_with (EXIT_REFUSED, "the node says: %s", refused);
  if (is_true (answer, "undecided")) {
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

  if (json_is_false (json_object_get (status, "serving")) &&
      is_true (peer, "serving"))
    complain ("the node that serves is %s, at %s: run the command there.",
              format_node_name (status, format_get_text (peer, "node")),
              format_get_text (peer, "address"));
}

json_t *
ask_volume (const char *volume, json_t *request)
{
  CLEANUP_FREE char *path = find_node (volume, (char[CONF_VOLUME]){ "" });
  int status;

  if (path != NULL)
    return ask_and_check (path, request, &status);
  json_decref (request);
  return NULL;
}
