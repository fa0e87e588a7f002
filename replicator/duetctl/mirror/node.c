/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node.c: requests to the node of a volume, which is given by its name.
 */
#include "duetctl/volume/volumes.h"
#include "node.h"

enum { ARGUMENTS_MAX = 8 };

int
mirror_this_node (const char *volume)
{
  struct volume_conf *conf = volume_read_conf (volume);
  char host[CONF_HOST];
  int me = conf != NULL ? conf_this_node (conf, host) : -1;

  conf_free (conf);
  return me;
}

json_t *
mirror_ask (const char *volume, json_t *request)
{
  char name[CONF_VOLUME], *socket = find_node (volume, name);
  json_t *answer = NULL;
  int status;

  if (socket != NULL)
    answer = ask_and_check (socket, request, &status);
  else
    json_decref (request);
  free (socket);
  return answer;
}

json_t *
mirror_status (const char *volume)
{
  return mirror_ask (volume, json_pack ("{s:s}", "command", "status"));
}

json_t *
mirror_snapshots (const char *volume)
{
  json_t *answer = mirror_ask (volume,
                               json_pack ("{s:s}", "command", "snapshots"));
  json_t *list = json_incref (json_object_get (answer, "snapshots"));

  json_decref (answer);
  return list;
}

bool
mirror_snapshot (const char *volume, const char *what, const char *name)
{
  json_t *answer = mirror_ask (volume,
                               json_pack ("{s:s, s:s, s:s}", "command",
                                          "snapshot", "do", what, "name",
                                          name));

  json_decref (answer);
  return answer != NULL;
}

bool
mirror_duetctl (const char *const *words)
{
  const char *all[ARGUMENTS_MAX + 2] = { "/proc/self/exe" };

  for (size_t i = 0; i < ARGUMENTS_MAX && words[i] != NULL; i++)
    all[i + 1] = words[i];
  return run_limited (all, RUN_ERRORS, 0) == EXIT_OK;
}

void
mirror_restore_template (const char *volume)
{
  if (strncmp (volume, "base-", strlen ("base-")) != 0)
    return;
  /* The snapshot may exist already.  DuetPlugin.pm defines its name. */
  complain_silence (true);
  mirror_snapshot (volume, "create", "template.base");
  complain_silence (false);
}
