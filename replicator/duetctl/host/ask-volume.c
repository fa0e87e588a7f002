/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ask-volume.c: sends a request to a node that is given by its volume's name.
 */
#include "host.h"

/* Frees PATH, which is NULL if no node was found. */
static bool
ask_found (char *path, const struct node_request *request,
           struct schema_ref answer)
{
  CLEANUP_FREE char *found = path;

  return found != NULL ? ask_for (found, request, answer) == EXIT_OK
                       : schema_read (answer, NULL);
}

bool
ask_volume (const char *volume, const struct node_request *request,
            struct schema_ref answer)
{
  return ask_found (find_node (volume, (char[CONF_VOLUME]){ "" }), request,
                    answer);
}

bool
ask_volume_current (const char *volume, const struct node_request *request,
                    struct schema_ref answer)
{
  return ask_found (find_node_current (volume, (char[CONF_VOLUME]){ "" }),
                    request, answer);
}

bool
ask_volume_promote (const char *volume)
{
  CLEANUP_FREE char *path = find_node (volume, (char[CONF_VOLUME]){ "" });

  return path != NULL && ask_promote (path, false, NO_STRUCT) == EXIT_OK;
}
