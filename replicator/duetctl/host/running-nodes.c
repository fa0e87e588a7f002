/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * running-nodes.c: finds nodes by their control sockets.  It does not connect
 * to them, so it also lists a node that has died and left its socket behind.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "files.h"
#include "conf/volumes.h"
#include "running-nodes.h"

#define SOCKET "/control"

#define SELF running_node
static SCHEMA_STRUCT (running_node, TUPLE, FIELD (volume, NULL),
                      FIELD (socket, NULL));
#undef SELF
SCHEMA_VECTOR (running_nodes, LIST, running_node);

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

static void
add_matching (struct running_nodes *nodes, const char *pattern)
{
  AUTO (strings, paths) = files_glob (pattern);

  vector_foreach (path, paths)
    vector_add (nodes,
                (struct running_node){ volume_of (*path),
                                       format_text ("%s", *path), false });
}

/* Adds the node of VOLUME, if it runs and has set its own control=. */
static void
add_configured (struct running_nodes *nodes, const struct volume *volume)
{
  CLEANUP_FREE char *path = volume_control (volume->name, volume->conf);
  CLEANUP_FREE char *owner = path != NULL ? volume_of (path) : NULL;

  if (path != NULL && access (path, F_OK) == 0 &&
      (owner == NULL || strcmp (owner, volume->name) != 0))
    vector_add (nodes,
                (struct running_node){ format_text ("%s", volume->name),
                                       format_text ("%s", path),
                                       owner != NULL });
}

struct running_nodes
running_nodes_list (const char *pattern, char error[CONF_ERROR])
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  struct running_nodes nodes = {};

  if (pattern != NULL || volumes_read (&volumes, error))
    error[0] = '\0';
  add_matching (&nodes, pattern != NULL ? pattern : RUN_FOLDER "*" SOCKET);
  for (size_t i = 0; i < volumes.count; i++)
    add_configured (&nodes, &volumes.list[i]);
  return nodes;
}
