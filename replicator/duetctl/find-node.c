/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * find-node.c: finds the control socket of a volume's node on this machine.  If
 * the user has not named a volume, there must be only one.  The socket is where
 * VOLUME.conf says, or in /run/duet/VOLUME.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "duetctl/volume/volumes.h"
#include "duetctl.h"
#include "base/suggest.h"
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

bool
check_access (void)
{
  const char *path = conf_folder ();

  if (access (path, R_OK | X_OK) == 0 || errno != EACCES)
    return true;
  complain ("%s: %s.\n"
            "Run the command as root, for example with sudo.",
            path, strerror (errno));
  return false;
}

/* Returns the name of a configured volume that resembles WORD, or NULL.  The
 * caller frees the result.
 */
static char *
similar_volume (const char *word)
{
  enum { MOST = 256 };
  const char *name = strrchr (word, '/') != NULL ? strrchr (word, '/') + 1
                                                 : word;
  size_t length = strcspn (name, "."), count = 0;
  char volume[CONF_VOLUME], *names[MOST], *found = NULL;
  DIR *files = opendir (conf_folder ());
  const char *near;

  while (files != NULL && count < MOST && conf_next (files, volume)) {
    if (strncasecmp (volume, name, length) == 0 && volume[length] == '\0')
      found = found != NULL ? found : strdup (volume);
    names[count] = strdup (volume);
    count += names[count] != NULL;
  }
  near = found == NULL ? suggest (name, (const char **) names, count) : NULL;
  if (near != NULL)
    found = strdup (near);
  while (count > 0)
    free (names[--count]);
  if (files != NULL)
    closedir (files);
  return found;
}

bool
is_volume (const char *name)
{
  char *path = conf_path (name);
  bool there = path != NULL && access (path, F_OK) == 0;

  free (path);
  return there;
}

/* Is WORD the name of a node of any volume on this machine? */
static bool
is_node (const char *word)
{
  struct volumes volumes;
  char error[CONF_ERROR];
  bool found = false;

  if (!volumes_read (&volumes, error))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    for (int j = 0;
         volumes.list[i].conf != NULL && j < volumes.list[i].conf->node_count;
         j++)
      found = found ||
        strcasecmp (word, volumes.list[i].conf->nodes[j].name) == 0;
  volumes_free (&volumes);
  return found;
}

void
report_no_volume (const char *word)
{
  char *meant = similar_volume (word);

  if (meant == NULL && is_node (word))
    complain (
      "%s is a node, but a volume's name is expected here.  duetctl uses the\n"
      "node of this machine; only switchover can name a node: --to=%s",
      word, word);
  else if (meant != NULL)
    complain ("%s: there is no such volume here; do you mean \"%s\"?", word,
              meant);
  else
    complain ("%s: there is no such volume here: duetctl list.", word);
  free (meant);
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
  else if (conf != NULL)
    complain (
      "%s: its nodes are %s%s%s, and this is %s: run the command on a node.",
      volume, conf->nodes[0].name, two ? " and " : "",
      two ? conf->nodes[1].name : "", host);
  else if (path != NULL && access (path, F_OK) == 0)
    complain ("%s", error);
  else
    report_no_volume (volume);
  conf_free (conf);
  free (path);
}

char *
only_volume (void)
{
  struct volumes volumes;
  char error[CONF_ERROR], *only = NULL;

  if (!volumes_read (&volumes, error))
    return NULL;
  if (volumes.count == 1)
    only = strdup (volumes.list[0].name);
  volumes_free (&volumes);
  return only;
}

/* Explains why no node could be chosen by default: either none is running on
 * this machine, or several are.
 */
static void
report_volume_needed (const char *const *names, size_t count)
{
  char *only = count == 0 ? only_volume () : NULL;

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
  char *only = volume == NULL ? only_volume () : NULL;
  const char *wanted = volume != NULL ? volume : only;
  struct volume_conf *conf = wanted != NULL ? read_volume_conf (wanted) : NULL;

  if (conf != NULL && !volume_is_pair_conf (wanted, conf) &&
      conf_this_node (conf, host) != -1) {
    found = volume_control (wanted, conf);
    snprintf (name, CONF_VOLUME, "%s", wanted);
  }
  conf_free (conf);
  free (only);
  return found != NULL ? found : find_node (volume, name);
}

struct volume_conf *
read_volume_conf (const char *name)
{
  char error[CONF_ERROR], *path = conf_path (name);
  struct volume_conf *conf = path != NULL ? conf_read (path, error) : NULL;

  free (path);
  return conf;
}

const struct conf_node *
other_node (const struct volume_conf *conf)
{
  char host[CONF_HOST];
  int me = conf != NULL ? conf_this_node (conf, host) : -1;

  return me != -1 && conf->node_count == CONF_NODES ? &conf->nodes[1 - me]
                                                    : NULL;
}
