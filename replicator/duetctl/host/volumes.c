/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes.c: looks up a volume of this machine by its name.  If there is no
 * such volume, explains why, and suggests a similar name.
 */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/suggest.h"
#include "host.h"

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
volume_report_missing (const char *word)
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

char *
volume_only_name (void)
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

struct volume_conf *
volume_read_conf (const char *name)
{
  char error[CONF_ERROR], *path = conf_path (name);
  struct volume_conf *conf = path != NULL ? conf_read (path, error) : NULL;

  free (path);
  return conf;
}

json_t *
volume_ask_status (const char *name, const struct volume_conf *conf)
{
  char *control = volume_control (name, conf);
  json_t *status = control == NULL
    ? NULL
    : ask_quietly (control, json_pack ("{s:s}", "command", "status"));

  free (control);
  return status;
}

const struct conf_node *
volume_other_node (const struct volume_conf *conf)
{
  char host[CONF_HOST];
  int me = conf != NULL ? conf_this_node (conf, host) : -1;

  return me != -1 && conf->node_count == CONF_NODES ? &conf->nodes[1 - me]
                                                    : NULL;
}

bool
volume_is_on_peer (const char *via, const struct conf_node *peer,
                   const char *name, bool fallback)
{
  const char *words[] = { "list", "--json", NULL };
  json_t *list = run_on_peer_for_json (via, peer, words);
  bool has = list == NULL && fallback;
  const json_t *volume;
  size_t i;

  json_array_foreach (list, i, volume)
    has = has || strcmp (format_get_text (volume, "volume"), name) == 0;
  json_decref (list);
  return has;
}

bool
list_read_volumes (struct volumes *volumes)
{
  char error[CONF_ERROR];
  bool read = volumes_read (volumes, error);

  if (!read)
    complain ("%s", error);
  return read;
}

bool
has_several_volumes (void)
{
  struct volumes volumes;
  char error[CONF_ERROR];
  bool several = volumes_read (&volumes, error) && volumes.count > 1;

  volumes_free (&volumes);
  return several;
}
