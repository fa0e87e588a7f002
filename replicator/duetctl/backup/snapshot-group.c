/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-group.c: creates a snapshot of several volumes at one instant.
 *
 * The command has a connection to one node of each volume.  A node that is not
 * the primary forwards the steps to its peer.  Each step begins when the
 * previous one has succeeded on all volumes:
 *
 *   prepare   the node checks the name, and prepares its files
 *   reserve   the volume finishes other commands, and begins no new ones
 *   hold      the primary begins no write, and finishes the running ones
 *   create    the nodes create the snapshot, and writes continue
 *   keep      the snapshot stays when the connection ends
 *
 * Clients wait only during "hold" and "create", so the slow work comes earlier.
 * The volumes are reserved one by one in the order of their names.  So two
 * commands for the same volumes cannot wait for each other.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "net/control-query.h"
#include "net/time-limits.h"
#include "snapshot.h"

/* The connection to the node of one volume. */
struct member {
  const char *name, *socket;
  struct control_query query;
  bool awaited;         /* an answer is due */
  json_t *answer;       /* the last one */
  uint64_t answered_ms; /* for ask_is_alive */
};

struct group {
  struct member *members;
  size_t count;
  int status; /* of the first failure, or EXIT_OK */
};

/* ------------------------------------------------------------ --volumes */

static int
compare_names (const void *a, const void *b)
{
  return strcmp (*(char *const *) a, *(char *const *) b);
}

json_t *
snapshot_group_sockets (const char *names)
{
  CLEANUP_FREE char **list = calloc (strlen (names) + 1, sizeof *list);
  char name[CONF_VOLUME];
  json_auto_t *sockets = json_object ();
  size_t count = 0;

  if (list == NULL)
    abort ();
  for (char *rest = strdupa (names); rest != NULL;)
    list[count++] = strsep (&rest, ",");
  qsort (list, count, sizeof *list, compare_names);
  for (size_t i = 0; i < count; i++) {
    CLEANUP_FREE char *socket = NULL;

    if (list[i][0] != '\0')
      socket = find_node_current (list[i], name);
    else
      complain ("--volumes: a name is missing.  Separate the names with single "
                "commas,\nsuch as --volumes=data,log.");
    if (socket == NULL)
      return NULL;
    json_object_set_new (sockets, name, json_string_nocheck (socket));
  }
  return json_incref (sockets);
}

/* ------------------------------------------------------------ one volume */

/* Notes a failure that was reported.  The node has cancelled its part. */
static void
drop (struct group *group, struct member *member, int status)
{
  control_query_end (&member->query);
  member->awaited = false;
  if (group->status == EXIT_OK)
    group->status = status;
}

static void
lose (struct group *group, struct member *member)
{
  complain ("%s: the connection to the node has failed: %s.\n"
            "See duetctl status, and then duetctl snapshot list.",
            member->name, strerror (errno));
  drop (group, member, EXIT_UNREACHABLE);
}

/* A stopped node would accept the connection and never answer.  So the node has
 * to answer a query first.
 */
static void
connect_member (struct group *group, struct member *member)
{
  const char *socket = member->socket;
  int status;

  json_decref (ask_for_status (socket, &status));
  if (status != EXIT_OK)
    drop (group, member, status);
  else if (!control_query_connect (&member->query, socket, LIMIT_QUERY_S))
    lose (group, member);
}

/* If the node has closed the connection, its last answer has the reason.  So an
 * error is left to receive_answer.
 */
static void
send_request (struct member *member, const json_t *request)
{
  if (!control_query_send (&member->query, request))
    shutdown (member->query.fd, SHUT_WR);
  member->awaited = true;
}

/* An answer that is not awaited confirms a cancellation. */
static void
receive_answer (struct group *group, struct member *member)
{
  json_t *answer;

  member->query.length = 0;
  answer = control_query_receive (&member->query);
  if (answer == NULL) {
    lose (group, member);
    return;
  }
  json_decref (member->answer);
  member->answer = answer;
  if (node_details_result (answer).error != NULL) {
    if (member->awaited)
      complain ("%s: the node says: %s", member->name,
                format_get_text (answer, "error"));
    drop (group, member, EXIT_REFUSED);
  }
  member->awaited = false;
}

/* ----------------------------------------------------------- all volumes */

/* Fills POLLED with the connections on which an answer is due.  After a failure
 * it also cancels each volume that is between two steps, so that its clients do
 * not wait for the slowest volume.  Returns false if no answer is due.
 */
static bool
list_awaited (const struct group *group, struct pollfd *polled)
{
  bool any = false;

  for (size_t i = 0; i < group->count; i++) {
    const struct member *member = &group->members[i];
    bool cancelled = group->status != EXIT_OK && member->query.fd != -1 &&
      !member->awaited;

    if (cancelled)
      shutdown (member->query.fd, SHUT_WR);
    polled[i] = (struct pollfd){
      .fd = member->awaited || cancelled ? member->query.fd : -1,
      .events = POLLIN,
    };
    any |= polled[i].fd != -1;
  }
  return any;
}

/* Waits for all answers.  If one is a failure, also waits until all volumes
 * have cancelled their part.  Returns true if there was no failure.
 */
static bool
await_answers (struct group *group)
{
  CLEANUP_FREE struct pollfd *polled = calloc (group->count, sizeof *polled);

  if (polled == NULL)
    abort ();
  for (size_t i = 0; i < group->count; i++)
    group->members[i].answered_ms = clock_ms ();
  while (list_awaited (group, polled)) {
    bool is_late = poll (polled, group->count, LIMIT_QUERY_S * 1000) == 0;

    for (size_t i = 0; i < group->count; i++) {
      struct member *member = &group->members[i];

      if (polled[i].revents != 0)
        receive_answer (group, member);
      else if (is_late && polled[i].fd != -1 &&
               !ask_is_alive (member->socket, &member->answered_ms))
        drop (group, member, EXIT_UNREACHABLE);
    }
  }
  return group->status == EXIT_OK;
}

/* Sends REQUEST to all volumes at once, and frees it. */
static bool
ask_all (struct group *group, json_t *request)
{
  for (size_t i = 0; i < group->count; i++)
    send_request (&group->members[i], request);
  json_decref (request);
  return await_answers (group);
}

static bool
reserve_all (struct group *group)
{
  json_auto_t *request = json_pack ("{s:s}", "do", "reserve");

  for (size_t i = 0; i < group->count && group->status == EXIT_OK; i++) {
    send_request (&group->members[i], request);
    await_answers (group);
  }
  return group->status == EXIT_OK;
}

/* Each snapshot is durable by now, and stays even if its node dies.  So this
 * step cannot fail.  Signals wait, so that all volumes get the request.
 */
static void
keep_all (struct group *group)
{
  json_auto_t *request = json_pack ("{s:s}", "do", "keep");
  sigset_t all, before;

  sigfillset (&all);
  sigprocmask (SIG_SETMASK, &all, &before);
  for (size_t i = 0; i < group->count; i++)
    send_request (&group->members[i], request);
  sigprocmask (SIG_SETMASK, &before, NULL);
}

static bool
create_all (struct group *group, const char *name)
{
  for (size_t i = 0; i < group->count && group->status == EXIT_OK; i++)
    connect_member (group, &group->members[i]);
  if (group->status != EXIT_OK ||
      !ask_all (
        group,
        json_pack ("{s:s, s:s}", "command", "snapshot-group", "name", name)) ||
      !reserve_all (group) ||
      !ask_all (group, json_pack ("{s:s}", "do", "hold")) ||
      !ask_all (group, json_pack ("{s:s}", "do", "create")))
    return false;
  keep_all (group);
  return true;
}

/* ---------------------------------------------------------------- result */

static void
report_failure (const struct group *group, const char *name)
{
  for (size_t i = 0; i < group->count; i++) {
    const struct member *member = &group->members[i];

    if (has_key (member->answer, "not_deleted"))
      complain ("%s: its part of the snapshot could not be deleted: %s.\n"
                "When that is fixed, run: duetctl snapshot delete %s %s",
                member->name, format_get_text (member->answer, "not_deleted"),
                name, member->name);
  }
  complain ("the snapshot %s was not created.", name);
}

static json_t *
result_json (const struct group *group, const char *name, uint64_t took_us)
{
  json_t *volumes = json_array ();
  uint64_t longest_ms = 0;

  for (size_t i = 0; i < group->count; i++) {
    const struct member *member = &group->members[i];
    uint64_t held_ms = number_at (member->answer, "held_ms");

    json_array_append_new (volumes,
                           json_pack ("{s:s, s:s, s:I}", "volume", member->name,
                                      "id",
                                      format_get_text (member->answer, "id"),
                                      "held_ms", (json_int_t) held_ms));
    if (held_ms > longest_ms)
      longest_ms = held_ms;
  }
  return json_pack ("{s:s, s:I, s:I, s:o}", "name", name, "took_us",
                    (json_int_t) took_us, "held_ms", (json_int_t) longest_ms,
                    "volumes", volumes);
}

json_t *
snapshot_group_create (const char *names, const char *name, int *status)
{
  uint64_t began_us = clock_us ();
  json_auto_t *sockets = snapshot_group_sockets (names);
  struct group group = { .status = EXIT_OK };
  json_t *result = NULL;

  *status = EXIT_USAGE;
  if (sockets == NULL)
    return NULL;
  group.members = calloc (json_object_size (sockets), sizeof *group.members);
  if (group.members == NULL)
    abort ();
  object_foreach (volume, socket, sockets)
    group.members[group.count++] = (struct member){
      .name = volume, .socket = json_string_value (socket), .query.fd = -1
    };
  if (create_all (&group, name))
    result = result_json (&group, name, clock_us () - began_us);
  else
    report_failure (&group, name);
  for (size_t i = 0; i < group.count; i++) {
    control_query_end (&group.members[i].query);
    json_decref (group.members[i].answer);
  }
  free (group.members);
  *status = group.status;
  return result;
}
