/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * find-node.c: finds the control socket of a volume's node on this machine.  If
 * the user has not named a volume, there must be only one.  The socket is where
 * VOLUME.conf says, or in /run/duet/VOLUME.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "location.h"
#include "running-nodes.h"

enum { NODES_MAX = 64 /* limit on the volumes listed in an error message */ };

/* Returns the control socket of VOLUME's node, if one runs.  The caller frees
 * the result.
 */
static char *
socket_of (const char *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  char *path = conf_is_volume (volume) ? volume_control (volume, conf) : NULL;
  struct stat st;

  if (path != NULL && stat (path, &st) == 0 && S_ISSOCK (st.st_mode))
    return path;
  free (path);
  return NULL;
}

/* Does the name of NODE's volume lead to NODE?  It does not if control= was
 * changed after the node had started.
 */
static bool
has_name (const struct running_node *node)
{
  CLEANUP_FREE char *path = node->volume != NULL ? socket_of (node->volume)
                                                 : NULL;

  return path != NULL && strcmp (path, node->socket) == 0;
}

/* Explains why VOLUME has no control socket on this machine. */
static void
report_no_node (const char *volume)
{
  char error[CONF_ERROR], host[CONF_HOST], why[POOL_WHY];
  CLEANUP_CONF struct volume_conf *conf = volume_check_exists (volume)
    ? conf_files_read (volume)
    : NULL;

  if (conf == NULL)
    return;
  bool two = conf->node_count == CONF_NODES;
  bool is_node = conf_this_node (conf, host) != -1;
  if (is_node && pools_is_missing_for (conf, why))
    complain ("%s: the node of this volume is not running: %s.", volume, why);
  else if (is_node)
    complain (
      "%s: the node of this volume is not running: systemctl status duet@%s "
      "shows why.",
      volume, volume);
  else if (conf->key != 0)
    complain ("%s: no node answers on %s%s%s.  See: duetctl list", volume,
              conf->nodes[0].name, two ? " or " : "",
              two ? conf->nodes[1].name : "");
  else if (nodes_is_enabled (volume))
    complain ("%s", nodes_explain_unlisted (conf, error));
  else
    complain (
      "%s: its nodes are %s%s%s, and this is %s: run the command on a node.",
      volume, conf->nodes[0].name, two ? " and " : "",
      two ? conf->nodes[1].name : "", host);
  if (is_node && two && conf->key != 0)
    complain ("To reach its other node, run the command on %s.",
              volume_other_node (conf)->name);
}

/* Explains why no node could be chosen by default: either none is running on
 * this machine, or several are.
 */
static void
report_volume_needed (const char *const *names, size_t count)
{
  CLEANUP_FREE char *only = count == 0 ? volume_only_name () : NULL;

  if (only != NULL)
    report_no_node (only);
  else if (count == 0)
    complain ("no node runs here.  duetctl list shows the volumes, and\n"
              "duetctl create VOLUME SIZE creates one.\n"
              "If the node was started by hand, give its control socket:\n"
              "-s SOCKET.");
  else {
    complain ("several volumes run here: give the name of one.");
    fprintf (stderr, "Running volumes:");
    for (size_t i = 0; i < count; i++)
      fprintf (stderr, " %s", names[i]);
    fprintf (stderr, "%s\n", count == NODES_MAX ? " ..." : "");
  }
}

char *
find_node_on (const char *volume, const struct volume_conf *conf,
              const struct conf_node *node)
{
  char *path = conf != NULL ? location_reach (volume, conf, node) : NULL;

  if (path == NULL)
    complain ("%s: its node on %s cannot be reached.  Check that the host is "
              "up, and that ssh to it works.",
              volume, node->name);
  return path;
}

struct node_status
find_node_status (const char *volume)
{
  CLEANUP_LOCATION struct location location = location_find (volume);
  struct node_status status = {};

  free (location_choose (&location, &status));
  return status;
}

/* With PREFERS_OWN, a node of this host is taken in any state. */
static char *
find_named_node (const char *volume, char name[CONF_VOLUME], bool prefers_own)
{
  CLEANUP_LOCATION struct location location = location_find (volume);
  AUTO (node_status, status) = {};
  char *found = NULL;

  if (location.is_in_cluster && !(location.is_here && prefers_own))
    found = location_choose (&location, &status);
  if (found == NULL && !conf_is_elsewhere (location.conf))
    found = socket_of (volume);
  if (found != NULL)
    snprintf (name, CONF_VOLUME, "%s", volume);
  else
    report_no_node (volume);
  return found;
}

/* The user may mean a volume whose node has stopped.  Returns false after
 * printing an error if there is one besides the volume RUNNING.
 */
static bool
check_only_node (const char *running)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  char error[CONF_ERROR], host[CONF_HOST];

  volumes_read (&volumes, error);
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *one = &volumes.list[i];

    /* An invalid pair.conf is listed like a volume. */
    if (strcmp (one->name, running) != 0 &&
        strcmp (one->name, PAIR_NAME) != 0 &&
        (one->conf == NULL || one->conf->key != 0 ||
         conf_this_node (one->conf, host) != -1))
      return fail_with (false,
                        "%s runs here, and %s does not: give the name of one.",
                        running, one->name);
  }
  return true;
}

static char *
find_only_node (char name[CONF_VOLUME])
{
  const char *names[NODES_MAX];
  char error[CONF_ERROR], *found = NULL;
  size_t count = 0;

  /* If the configuration cannot be read, the default sockets are still listed.
   */
  AUTO (running_nodes, nodes) = running_nodes_list (NULL, error);

  for (size_t i = 0; i < nodes.count && count < NODES_MAX; i++) {
    const struct running_node *node = &nodes.at[i];

    if (has_name (node))
      names[count++] = node->volume;
  }
  if (count != 1)
    report_volume_needed (names, count);
  else if (check_only_node (names[0]))
    found = find_named_node (names[0], name, true);
  return found;
}

char *
find_node (const char *volume, char name[CONF_VOLUME])
{
  if (!volumes_check_access ())
    return NULL;
  return volume != NULL ? find_named_node (volume, name, true)
                        : find_only_node (name);
}

char *
find_node_current (const char *volume, char name[CONF_VOLUME])
{
  if (!volumes_check_access ())
    return NULL;
  return volume != NULL ? find_named_node (volume, name, false)
                        : find_only_node (name);
}

char *
find_future_node (const char *volume, char name[CONF_VOLUME])
{
  CLEANUP_FREE char *only = volume == NULL ? volume_only_name () : NULL;
  const char *wanted = volume != NULL ? volume : only != NULL ? only : "";
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (wanted);
  char host[CONF_HOST];

  if (conf == NULL || volume_is_pair_conf (wanted, conf) ||
      (conf->key == 0 && conf_this_node (conf, host) == -1))
    return find_node (volume, name);
  snprintf (name, CONF_VOLUME, "%s", wanted);
  return volume_control (wanted, conf);
}
