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
#include <unistd.h>

#include "host.h"
#include "running-nodes.h"

enum { NODES_MAX = 64 /* limit on the volumes listed in an error message */ };

static bool
is_socket (const char *path)
{
  struct stat st;

  return stat (path, &st) == 0 && S_ISSOCK (st.st_mode);
}

/* Returns the control socket of VOLUME's node, if one runs.  The caller frees
 * the result.
 */
static char *
socket_of (const char *volume)
{
  char error[CONF_ERROR], *path = conf_path (volume);
  struct volume_conf *conf = path != NULL ? conf_read (path, error) : NULL;
  char *found = path != NULL ? volume_control (volume, conf) : NULL;

  if (found != NULL && !is_socket (found)) {
    free (found);
    found = NULL;
  }
  conf_free (conf);
  free (path);
  return found;
}

/* Does the name of NODE's volume lead to NODE?  It does not if control= was
 * changed after the node had started.
 */
static bool
has_name (const struct running_node *node)
{
  char *path = node->volume != NULL && conf_is_volume (node->volume)
    ? socket_of (node->volume)
    : NULL;
  bool same = path != NULL && strcmp (path, node->socket) == 0;

  free (path);
  return same;
}

/* Explains why VOLUME has no control socket on this machine. */
static void
report_no_node (const char *volume)
{
  char error[CONF_ERROR], host[CONF_HOST], *path = conf_path (volume);
  struct volume_conf *conf = path != NULL ? conf_read (path, error) : NULL;
  int me = conf != NULL ? conf_this_node (conf, host) : -1;
  bool two = conf != NULL && conf->node_count == CONF_NODES;

  if (me != -1)
    complain (
      "%s: the node of this volume is not running: systemctl status duet@%s "
      "shows why.",
      volume, volume);
  else if (conf != NULL && nodes_is_enabled (volume))
    complain ("%s", nodes_explain_unlisted (conf, error));
  else if (conf != NULL)
    complain (
      "%s: its nodes are %s%s%s, and this is %s: run the command on a node.",
      volume, conf->nodes[0].name, two ? " and " : "",
      two ? conf->nodes[1].name : "", host);
  else if (path != NULL && access (path, F_OK) == 0)
    complain ("%s", error);
  else
    volume_report_missing (volume);
  conf_free (conf);
  free (path);
}

/* Explains why no node could be chosen by default: either none is running on
 * this machine, or several are.
 */
static void
report_volume_needed (const char *const *names, size_t count)
{
  char *only = count == 0 ? volume_only_name () : NULL;

  if (only != NULL)
    report_no_node (only);
  else if (count == 0)
    complain (
      "no node runs here.  duetctl list shows the volumes, and duetctl create\n"
      "creates one.  If the node was started by hand, give its control "
      "socket:\n"
      "-s SOCKET.");
  else {
    complain ("several volumes run here: give the name of one.");
    fprintf (stderr, "Running volumes:");
    for (size_t i = 0; i < count; i++)
      fprintf (stderr, " %s", names[i]);
    fprintf (stderr, "%s\n", count == NODES_MAX ? " ..." : "");
  }
  free (only);
}

static char *
find_named_node (const char *volume, char name[CONF_VOLUME])
{
  char *found = conf_is_volume (volume) ? socket_of (volume) : NULL;

  if (found != NULL)
    snprintf (name, CONF_VOLUME, "%s", volume);
  else
    report_no_node (volume);
  return found;
}

static char *
find_only_node (char name[CONF_VOLUME])
{
  struct running_nodes nodes;
  const char *names[NODES_MAX];
  char error[CONF_ERROR], *found = NULL;
  size_t count = 0;

  /* If the configuration cannot be read, the default sockets are still listed.
   */
  running_nodes_list (&nodes, error);
  for (size_t i = 0; i < nodes.count && count < NODES_MAX; i++)
    if (has_name (&nodes.list[i]))
      names[count++] = nodes.list[i].volume;
  if (count == 1)
    found = find_named_node (names[0], name);
  else
    report_volume_needed (names, count);
  running_nodes_free (&nodes);
  return found;
}

char *
find_node (const char *volume, char name[CONF_VOLUME])
{
  if (!check_access ())
    return NULL;
  return volume != NULL ? find_named_node (volume, name)
                        : find_only_node (name);
}

char *
find_future_node (const char *volume, char name[CONF_VOLUME])
{
  char host[CONF_HOST], *found = NULL;
  char *only = volume == NULL ? volume_only_name () : NULL;
  const char *wanted = volume != NULL ? volume : only;
  struct volume_conf *conf = wanted != NULL ? volume_read_conf (wanted) : NULL;

  if (conf != NULL && !volume_is_pair_conf (wanted, conf) &&
      conf_this_node (conf, host) != -1) {
    found = volume_control (wanted, conf);
    snprintf (name, CONF_VOLUME, "%s", wanted);
  }
  conf_free (conf);
  free (only);
  return found != NULL ? found : find_node (volume, name);
}
