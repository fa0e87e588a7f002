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

/* The answer to a step.  A text is NULL if it is missing. */
struct step_answer {
  const char *error, *not_deleted, *id;
  uint64_t held_ms;
};

#define SELF step_answer
static SCHEMA_STRUCT (step_answer, OBJECT,
                      FIELD (error, "error", .keeps_null = true),
                      FIELD (not_deleted, "not_deleted", .keeps_null = true),
                      FIELD (id, "id", .keeps_null = true),
                      FIELD (held_ms, "held_ms"));
#undef SELF

#define SELF snapshot_part
static SCHEMA_STRUCT (snapshot_part, OBJECT, FIELD (volume, "volume"),
                      FIELD (id, "id"),
                      FIELD (held_ms, "held_ms", .always = true));
#undef SELF

static SCHEMA_VECTOR (snapshot_parts, LIST, snapshot_part);

#define SELF snapshot_created
SCHEMA_STRUCT (snapshot_created, OBJECT, FIELD_EXISTS (exists),
               FIELD (name, "name"), FIELD (took_us, "took_us", .always = true),
               FIELD (held_ms, "held_ms", .always = true),
               FIELD_OF (snapshot_parts, parts, "volumes"));
#undef SELF

/* The connection to the node of one volume. */
struct member {
  const char *name, *socket;
  struct control_query query;
  bool awaited;              /* an answer is due */
  struct step_answer answer; /* the last one */
  uint64_t answered_ms;      /* for ask_is_alive */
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

struct pairs
snapshot_group_sockets (const char *names)
{
  CLEANUP_FREE char **list = calloc (strlen (names) + 1, sizeof *list);
  char name[CONF_VOLUME];
  struct pairs sockets = {};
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
    if (socket == NULL) {
      pairs_clear (&sockets);
      break;
    }
    lists_set (&sockets, name, socket);
  }
  return sockets;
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
            "See duetctl status %s, and then duetctl snapshot list %s.",
            member->name, strerror (errno), member->name, member->name);
  drop (group, member, EXIT_UNREACHABLE);
}

/* A stopped node would accept the connection and never answer.  So the node has
 * to answer a query first.
 */
static void
connect_member (struct group *group, struct member *member)
{
  const char *socket = member->socket;
  int status = ask_to (socket, REQUEST ("status"));

  if (status != EXIT_OK)
    drop (group, member, status);
  else if (!control_query_connect (&member->query, socket, LIMIT_QUERY_S))
    lose (group, member);
}

/* If the node has closed the connection, its last answer has the reason.  So an
 * error is left to receive_answer.
 */
static void
send_step (struct member *member, const char *step, const char *name)
{
  const struct node_request *request = step != NULL
    ? REQUEST (NULL, .action = step)
    : REQUEST ("snapshot-group", .name = name);

  if (!control_query_put (&member->query, AS (node_request, request)))
    shutdown (member->query.fd, SHUT_WR);
  member->awaited = true;
}

/* An answer that is not awaited confirms a cancellation. */
static void
receive_answer (struct group *group, struct member *member)
{
  member->query.length = 0;
  if (!control_query_get (&member->query, AS (step_answer, &member->answer),
                          NO_STRUCT)) {
    lose (group, member);
    return;
  }
  if (member->answer.error != NULL) {
    if (member->awaited)
      complain ("%s: the node says: %s", member->name, member->answer.error);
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

/* Sends a step to all volumes at once. */
static bool
ask_all (struct group *group, const char *step, const char *name)
{
  for (size_t i = 0; i < group->count; i++)
    send_step (&group->members[i], step, name);
  return await_answers (group);
}

static bool
reserve_all (struct group *group)
{
  for (size_t i = 0; i < group->count && group->status == EXIT_OK; i++) {
    send_step (&group->members[i], "reserve", NULL);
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
  sigset_t all, before;

  sigfillset (&all);
  sigprocmask (SIG_SETMASK, &all, &before);
  for (size_t i = 0; i < group->count; i++)
    send_step (&group->members[i], "keep", NULL);
  sigprocmask (SIG_SETMASK, &before, NULL);
}

static bool
create_all (struct group *group, const char *name)
{
  for (size_t i = 0; i < group->count && group->status == EXIT_OK; i++)
    connect_member (group, &group->members[i]);
  if (group->status != EXIT_OK || !ask_all (group, NULL, name) ||
      !reserve_all (group) || !ask_all (group, "hold", NULL) ||
      !ask_all (group, "create", NULL))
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

    if (member->answer.not_deleted != NULL)
      complain ("%s: its part of the snapshot could not be deleted: %s.\n"
                "When that is fixed, run: duetctl snapshot delete %s %s",
                member->name, member->answer.not_deleted, name, member->name);
  }
  complain ("the snapshot %s was not created.", name);
}

static struct snapshot_created
result_of (const struct group *group, const char *name, uint64_t took_us)
{
  struct snapshot_created result = { true, lists_copy_text (name),
                                     .took_us = took_us };

  for (size_t i = 0; i < group->count; i++) {
    const struct step_answer *answer = &group->members[i].answer;

    vector_add (
      &result.parts,
      (struct snapshot_part){ lists_copy_text (group->members[i].name),
                              lists_copy_text (answer->id), answer->held_ms });
    if (answer->held_ms > result.held_ms)
      result.held_ms = answer->held_ms;
  }
  return result;
}

struct snapshot_created
snapshot_group_create (const char *names, const char *name, int *status)
{
  uint64_t began_us = clock_us ();
  AUTO (pairs, sockets) = snapshot_group_sockets (names);
  struct group group = { .status = EXIT_OK };
  struct snapshot_created result = {};

  *status = EXIT_USAGE;
  if (sockets.count == 0)
    return result;
  group.members = calloc (sockets.count, sizeof *group.members);
  if (group.members == NULL)
    abort ();
  vector_foreach (socket, sockets)
    group.members[group.count++] = (struct member){ .name = socket->key,
                                                    .socket = socket->value,
                                                    .query.fd = -1 };
  if (create_all (&group, name))
    result = result_of (&group, name, clock_us () - began_us);
  else
    report_failure (&group, name);
  for (size_t i = 0; i < group.count; i++) {
    control_query_end (&group.members[i].query);
    schema_clear (AS (step_answer, &group.members[i].answer));
  }
  free (group.members);
  *status = group.status;
  return result;
}
