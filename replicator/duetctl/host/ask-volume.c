/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ask-volume.c: sends a request to a node that is given by its volume's name.
 */
#include "host.h"

/* Frees PATH, which is NULL if no node was found. */
static json_t *
ask_found (char *path, json_t *request)
{
  CLEANUP_FREE char *found = path;

  if (found != NULL)
    return ask_and_check (found, request, &(int){ 0 });
  json_decref (request);
  return NULL;
}

json_t *
ask_volume (const char *volume, json_t *request)
{
  return ask_found (find_node (volume, (char[CONF_VOLUME]){ "" }), request);
}

json_t *
ask_volume_current (const char *volume, json_t *request)
{
  return ask_found (find_node_current (volume, (char[CONF_VOLUME]){ "" }),
                    request);
}

bool
ask_volume_promote (const char *volume)
{
  CLEANUP_FREE char *path = find_node (volume, (char[CONF_VOLUME]){ "" });
  json_auto_t *answer = path != NULL ? ask_promote (path, false, &(int){ 0 })
                                     : NULL;

  return answer != NULL;
}
