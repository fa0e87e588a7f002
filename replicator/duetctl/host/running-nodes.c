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
static void
add_node (struct running_nodes *nodes, const char *volume, const char *socket,
          bool is_alias)
{
  nodes->list = reallocarray (nodes->list, nodes->count + 1,
                              sizeof *nodes->list);
  if (nodes->list == NULL)
    abort ();
  nodes->list[nodes->count++] = (struct running_node){
    .volume = volume != NULL ? format_text ("%s", volume) : NULL,
    .socket = format_text ("%s", socket),
    .is_alias = is_alias,
  };
}

static void
add_matching (struct running_nodes *nodes, const char *pattern)
{
  json_auto_t *paths = files_glob (pattern);

  *nodes = (struct running_nodes){ .count = 0 };
  list_foreach (path, paths) {
    CLEANUP_FREE char *volume = volume_of (json_string_value (path));

    add_node (nodes, volume, json_string_value (path), false);
  }
}

/* Adds the node of VOLUME, if it runs and has set its own control=. */
static void
add_configured (struct running_nodes *nodes, const struct volume *volume)
{
  CLEANUP_FREE char *path = volume_control (volume->name, volume->conf);
  CLEANUP_FREE char *owner = path != NULL ? volume_of (path) : NULL;

  if (path != NULL && access (path, F_OK) == 0 &&
      (owner == NULL || strcmp (owner, volume->name) != 0))
    add_node (nodes, volume->name, path, owner != NULL);
}

bool
running_nodes_list (struct running_nodes *nodes, const char *pattern,
                    char error[CONF_ERROR])
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  bool complete = pattern != NULL || volumes_read (&volumes, error);

  add_matching (nodes, pattern != NULL ? pattern : RUN_FOLDER "*" SOCKET);
  for (size_t i = 0; i < volumes.count; i++)
    add_configured (nodes, &volumes.list[i]);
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
