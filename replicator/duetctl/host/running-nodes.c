/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * running-nodes.c: finds nodes by their control sockets.  It does not connect
 * to them, so it also lists a node that has died and left its socket behind.
 */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "conf/volumes.h"
#include "running-nodes.h"

#define SOCKET "/control"

/* Returns the volume whose unit has created the socket PATH, or NULL.  The
 * caller frees the result.
 */
static char *
volume_of (const char *path)
{
  const char *name = path + strlen (RUN_FOLDER);
  size_t length;

  if (strncmp (path, RUN_FOLDER, strlen (RUN_FOLDER)) != 0)
    return NULL;
  length = strcspn (name, "/");
  if (length == 0 || strcmp (name + length, SOCKET) != 0)
    return NULL;
  return strndup (name, length);
}

/* Copies VOLUME and SOCKET. */
static bool
add_node (struct running_nodes *nodes, const char *volume, const char *socket,
          bool is_alias, char error[CONF_ERROR])
{
  struct running_node *list = realloc (nodes->list,
                                       (nodes->count + 1) * sizeof *list);
  const struct running_node node = {
    .volume = volume != NULL ? strdup (volume) : NULL,
    .socket = strdup (socket),
    .is_alias = is_alias,
  };

  if (list != NULL)
    nodes->list = list;
  if (list == NULL || node.socket == NULL ||
      (volume != NULL && node.volume == NULL)) {
    free (node.volume);
    free (node.socket);
    snprintf (error, CONF_ERROR, "out of memory");
    return false;
  }
  list[nodes->count++] = node;
  return true;
}

bool
running_nodes_match (struct running_nodes *nodes, const char *pattern,
                     char error[CONF_ERROR])
{
  glob_t found = { .gl_pathc = 0 };
  bool complete = true;

  *nodes = (struct running_nodes){ .count = 0 };
  if (glob (pattern, 0, NULL, &found) != 0)
    return true;
  for (size_t i = 0; complete && i < found.gl_pathc; i++) {
    char *volume = volume_of (found.gl_pathv[i]);

    complete = add_node (nodes, volume, found.gl_pathv[i], false, error);
    free (volume);
  }
  globfree (&found);
  return complete;
}

/* Adds the node of VOLUME, if it runs and has set its own control=. */
static bool
add_configured (struct running_nodes *nodes, const struct volume *volume,
                char error[CONF_ERROR])
{
  char *path = volume_control (volume->name, volume->conf);
  char *owner = path != NULL ? volume_of (path) : NULL;
  bool complete = true;

  if (path != NULL && access (path, F_OK) == 0 &&
      (owner == NULL || strcmp (owner, volume->name) != 0))
    complete = add_node (nodes, volume->name, path, owner != NULL, error);
  free (owner);
  free (path);
  return complete;
}

bool
running_nodes_list (struct running_nodes *nodes, char error[CONF_ERROR])
{
  struct volumes volumes;
  bool complete = true;

  if (!running_nodes_match (nodes, RUN_FOLDER "*" SOCKET, error) ||
      !volumes_read (&volumes, error))
    return false;
  for (size_t i = 0; complete && i < volumes.count; i++)
    complete = add_configured (nodes, &volumes.list[i], error);
  volumes_free (&volumes);
  return complete;
}

void
running_nodes_free (struct running_nodes *nodes)
{
  for (size_t i = 0; i < nodes->count; i++) {
    free (nodes->list[i].volume);
    free (nodes->list[i].socket);
  }
  free (nodes->list);
  *nodes = (struct running_nodes){ .count = 0 };
}
