/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upgrade.c: restarts the nodes of this machine with the installed version and
 * the present configuration.  A node is only restarted while its peer serves
 * and both copies are in sync, so that clients see no more than a switchover.
 * "duetctl restart" also restarts a node that needs it and serves no client.
 */
#include "base/clock.h"
#include "duetctl/commands.h"
#include "duetctl/host/running-nodes.h"

enum {
  POLL_MS = 100,
  /* How long to wait for a node to answer and to connect to its peer. */
  START_MS = 60000,
};

/* Returns false after printing an error, which includes NOTE. */
static bool
restart_unit (const char *volume, const char *note)
{
  CLEANUP_FREE char *unit = format_text ("duet@%s.service", volume);
  const char *words[] = { "systemctl", "restart", unit, NULL };

  if (run_program (words) == 0)
    return true;
  complain ("%s: systemctl restart duet@%s has failed%s.\n"
            "journalctl -u duet@%s shows why.",
            volume, volume, note, volume);
  return false;
}

/* Does the node run an older version than the installed one?  The first release
 * does not report its version.
 */
static bool
is_outdated (const json_t *status)
{
  return json_object_get (status, "version") == NULL ||
    is_true (status, "replaced");
}

/* Waits until both copies are in sync.  Returns the exit status. */
static int
wait_insync (const char *path, const char *volume)
{
  for (uint64_t until_ms = clock_ms () + START_MS;; run_sleep_ms (POLL_MS)) {
    json_auto_t *node = ask_status_quietly (path);

    if (format_status_is (node, "insync")) {
      printf ("%s: runs %s, in sync\n", volume,
              format_get_text (node, "version"));
      return EXIT_OK;
    }
    /* A resync may take hours, so the time limit does not apply to it. */
    if (clock_ms () > until_ms && !format_status_is (node, "syncing")) {
      complain ("%s: restarted, but not in sync: %s: %s.", volume,
                format_get_text (node, "state"),
                format_get_text (node, "reason"));
      return EXIT_TIMEOUT;
    }
  }
}

static int
restart_member (const char *path, const char *volume, const json_t *node)
{
  int status = EXIT_OK;

  if (!format_status_is (node, "insync")) {
    complain ("%s: not restarted, because the pair is not in sync: %s: %s.\n"
              "When it is (duetctl wait insync), run this command again.",
              volume, format_get_text (node, "state"),
              format_get_text (node, "reason"));
    return EXIT_REFUSED;
  }
  if (format_status_is (node, "primary"))
    status = ask_to (
      path, json_pack ("{s:s, s:s}", "command", "switchover", "to", "peer"));
  if (status != EXIT_OK)
    return status;
  printf ("%s: the peer serves; restarting this node\n", volume);
  fflush (stdout);
  return restart_unit (volume, "; the peer serves") ? wait_insync (path, volume)
                                                    : EXIT_REFUSED;
}

/* Is the node out of service, so that a restart disturbs no client? */
static bool
is_out_of_service (const json_t *node)
{
  return format_status_is (node, "failed") ||
    format_status_is (node, "waiting") || format_status_is (node, "candidate");
}

static int
upgrade_node (const char *path, const char *volume, bool always, bool *done)
{
  int status;
  json_auto_t *node = ask_for_status (path, &status);

  if (node == NULL)
    return status;
  if (!always && !is_outdated (node))
    printf ("%s: runs the installed version, %s\n", volume,
            format_get_text (node, "version"));
  else if (!always || !is_out_of_service (node)) {
    status = restart_member (path, volume, node);
    *done = status == EXIT_OK;
  }
  else if (restart_unit (volume, ""))
    printf ("%s: served no client; restarted (see duetctl status %s)\n", volume,
            volume);
  else
    status = EXIT_REFUSED;
  return status;
}

/* The result of restarting one or more nodes. */
struct restarts {
  bool always;    /* also restart nodes that run the installed version */
  unsigned count; /* of nodes found */
  bool done;      /* a node was restarted, and is in sync again */
  int status;     /* of the first node that has failed, or EXIT_OK */
};

static void
restart_node (struct restarts *all, const char *path, const char *volume)
{
  int status = EXIT_USAGE;

  if (volume == NULL)
    complain ("%s: no unit duet@VOLUME has started this node: restart it "
              "yourself, when its peer serves.",
              path);
  else
    status = upgrade_node (path, volume, all->always, &all->done);
  if (all->status == EXIT_OK)
    all->status = status;
  all->count++;
}

/* Restarts the nodes whose control sockets match PATTERN, or all nodes if
 * PATTERN is NULL.
 */
static void
restart_running (struct restarts *all, const char *pattern)
{
  struct running_nodes nodes;
  char error[CONF_ERROR];
  bool complete = running_nodes_list (&nodes, pattern, error);

  for (size_t i = 0; i < nodes.count; i++)
    if (!nodes.list[i].is_alias)
      restart_node (all, nodes.list[i].socket, nodes.list[i].volume);
  running_nodes_free (&nodes);
  if (!complete) {
    complain ("%s", error);
    all->status = EXIT_REFUSED;
  }
}

/* Restarts the node that VOLUME or -s selects.  If neither is given, restarts
 * all nodes on this machine.
 */
static int
restart_given (const struct command_line *line, bool always)
{
  struct restarts all = { .always = always, .status = EXIT_OK };
  char name[CONF_VOLUME], *path;

  if (line->volume != NULL) {
    path = find_node (line->volume, name);
    if (path == NULL)
      return EXIT_UNREACHABLE;
    restart_node (&all, path, name);
    free (path);
  }
  else if (line->socket == NULL && !volumes_check_access ())
    return EXIT_REFUSED;
  else
    restart_running (&all, line->socket);
  if (all.count == 0) {
    complain ("%s: no node runs here.",
              line->socket != NULL ? line->socket : RUN_FOLDER);
    return EXIT_UNREACHABLE;
  }
  if (all.done)
    printf ("Now run the same command on the other node.\n");
  return all.status;
}

int
run_restart (const struct command_line *line)
{
  return restart_given (line, true);
}

int
run_upgrade (const struct command_line *line)
{
  return restart_given (line, false);
}
