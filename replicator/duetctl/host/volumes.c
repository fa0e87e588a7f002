/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes.c: looks up a volume of this machine by its name.  If there is no
 * such volume, explains why, and suggests a similar name.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/suggest.h"
#include "health/rows.h"
#include "host.h"

bool
volumes_check_access (void)
{
  const char *path = conf_folder ();

  if (access (path, R_OK | X_OK) == 0 || errno != EACCES)
    return true;
  return fail_with (false,
                    "%s: %s.\n"
                    "Run the command as root, for example with sudo.",
                    path, strerror (errno));
}

/* Returns the name in VOLUMES that resembles WORD, or NULL. */
static const char *
similar_volume (const struct volumes *volumes, const char *word)
{
  enum { MOST = 256 };
  const char *name = basename (word), *names[MOST];
  size_t length = strcspn (name, "."), count = 0;

  for (; count < volumes->count && count < MOST; count++) {
    names[count] = volumes->list[count].name;
    if (strncasecmp (names[count], name, length) == 0 &&
        names[count][length] == '\0')
      return names[count];
  }
  return suggest (name, names, count);
}

bool
is_volume (const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);

  return path != NULL && access (path, F_OK) == 0;
}

static bool
is_node (const struct volumes *volumes, const char *word)
{
  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume_conf *conf = volumes->list[i].conf;

    for (int j = 0; conf != NULL && j < conf->node_count; j++)
      if (strcasecmp (word, conf->nodes[j].name) == 0)
        return true;
  }
  return false;
}

/* Returns no volumes if the folder cannot be read. */
static struct volumes
read_quietly (void)
{
  struct volumes volumes;
  char error[CONF_ERROR];

  volumes_read (&volumes, error);
  return volumes;
}

void
volume_report_missing (const char *word)
{
  CLEANUP_VOLUMES struct volumes volumes = read_quietly ();
  const char *meant = similar_volume (&volumes, word);

  if (meant == NULL && is_node (&volumes, word))
    complain (
      "%s is a node, but a volume's name is expected here.  duetctl uses the\n"
      "node of this machine; only switchover can name a node: --to=%s",
      word, word);
  else if (meant != NULL)
    complain ("%s: there is no such volume here; do you mean \"%s\"?", word,
              meant);
  else
    complain ("%s: there is no such volume here: duetctl list.", word);
}

bool
volume_check_exists (const char *name)
{
  if (is_volume (name))
    return true;
  volume_report_missing (name);
  return false;
}

bool
volume_check_copy (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (!conf_is_elsewhere (conf))
    return true;
  return fail_with (
    false, "%s has no copy on this host.  Run the command on %s%s%s.", name,
    conf->nodes[0].name, conf->node_count > 1 ? " or " : "",
    conf->node_count > 1 ? conf->nodes[1].name : "");
}

char *
volume_only_name (void)
{
  CLEANUP_VOLUMES struct volumes volumes = read_quietly ();

  return volumes.count == 1 ? strdup (volumes.list[0].name) : NULL;
}

struct volume_conf *
volume_read_conf (const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  char error[CONF_ERROR];

  return path != NULL ? conf_read (path, error) : NULL;
}

struct node_status
volume_ask_status (const char *name, const struct volume_conf *conf)
{
  CLEANUP_FREE char *control = volume_control (name, conf);

  return control != NULL ? ask_status_quietly (control) : node_status_none ();
}

const struct conf_node *
volume_other_node (const struct volume_conf *conf)
{
  return conf != NULL && conf->node_count == CONF_NODES
    ? volume_next_other (conf, NULL)
    : NULL;
}

const struct conf_node *
volume_next_other (const struct volume_conf *conf,
                   const struct conf_node *previous)
{
  int me = conf != NULL ? conf_this_node (conf, (char[CONF_HOST]){ "" }) : -1;

  if (me == -1)
    return NULL;
  ptrdiff_t next = previous != NULL ? previous - conf->nodes + 1 : 0;

  next += next == me;
  return next < conf->node_count ? &conf->nodes[next] : NULL;
}

const struct conf_node *
volume_find_node (const struct volume_conf *conf, const char *name)
{
  for (int i = 0; conf != NULL && i < conf->node_count; i++)
    if (names_is_host (conf->nodes[i].name, name))
      return &conf->nodes[i];
  return NULL;
}

const char *
volume_via (const struct volume_conf *conf)
{
  const char *via = conf_value (
    conf != NULL && conf->pair != NULL ? conf->pair : conf, "peer-via");

  return via != NULL ? via : "ssh";
}

bool
volume_is_on_peer (const char *via, const struct conf_node *peer,
                   const char *name, bool fallback)
{
  AUTO (volume_rows, rows) = {};

  return remote_ask (via, peer, WORDS ("list", "--json"),
                     AS (volume_rows, &rows))
    ? vector_find (rows, name, name) != NULL
    : fallback;
}

bool
volumes_list (struct volumes *volumes)
{
  char error[CONF_ERROR];

  return volumes_read (volumes, error) || fail_with (false, "%s", error);
}

bool
volumes_are_several (void)
{
  CLEANUP_VOLUMES struct volumes volumes = read_quietly ();

  return volumes.count > 1;
}
