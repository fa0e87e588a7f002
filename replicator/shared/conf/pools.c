/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pools.c: reads the lines pool=NAME [HOST:]FOLDER... and in-pool=NAME.
 */
#include <errno.h>
#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pools.h"

/* duet owns only this folder of a pool's file system. */
static const char subfolder[] = "/duet";
static const char blanks[] = " \t";

bool
pools_get_name (const struct conf_line *line, char name[POOL_NAME])
{
  if (strcmp (line->key, "pool") != 0)
    return false;
  snprintf (name, POOL_NAME, "%.*s", (int) strcspn (line->value, blanks),
            line->value);
  return true;
}

const struct conf_line *
pools_find (const struct volume_conf *conf, const char *name)
{
  char found[POOL_NAME];

  for (size_t i = 0; i < conf->count; i++)
    if (pools_get_name (&conf->lines[i], found) && strcmp (found, name) == 0)
      return &conf->lines[i];
  return NULL;
}

const char *
pools_of_volume (const struct volume_conf *conf)
{
  const char *name = conf != NULL ? conf_value (conf, "in-pool") : NULL;

  return name != NULL ? name : POOL_DEFAULT;
}

/* ----------------------------------------------------------------- folders */

static const char *
next_word (const char *word)
{
  word += strcspn (word, blanks);
  return word + strspn (word, blanks);
}

const char *
pools_folders (const struct conf_line *line)
{
  return next_word (line->value);
}

/* Copies the folder that LINE gives for HOST to PATH, without a final slash.  A
 * folder without a host applies to all other hosts.  Returns false if there is
 * no folder, or if it is too long.
 */
static bool
find_folder (const struct conf_line *line, const char *host,
             char path[POOL_PATH])
{
  size_t host_length = strlen (host), length;
  const char *found = NULL;

  for (const char *at = next_word (line->value); *at != '\0';
       at = next_word (at))
    if (strncasecmp (at, host, host_length) == 0 && at[host_length] == ':')
      found = at + host_length + 1;
    else if (at[0] == '/' && found == NULL)
      found = at;
  if (found == NULL)
    return false;
  length = strcspn (found, blanks);
  if (length > 0 && found[length - 1] == '/')
    length--;
  snprintf (path, POOL_PATH, "%.*s", (int) length, found);
  return length + sizeof subfolder <= POOL_PATH;
}

bool
pools_mount_point_on (const struct volume_conf *conf, const char *name,
                      const char *host, char path[POOL_PATH])
{
  const struct conf_line *line = pools_find (conf, name);

  return line != NULL && find_folder (line, host, path);
}

bool
pools_mount_point (const struct volume_conf *conf, const char *name,
                   char path[POOL_PATH])
{
  const struct conf_line *line = conf != NULL ? pools_find (conf, name) : NULL;
  char host[CONF_HOST];
  int me;

  if (line == NULL)
    return false;
  me = conf_this_node (conf, host);
  return find_folder (line, conf->nodes[me != -1 ? me : 0].name, path);
}

const char *
pools_data_folder (const struct volume_conf *conf, const char *name,
                   char path[POOL_PATH])
{
  if (pools_mount_point (conf, name, path))
    memcpy (path + strlen (path), subfolder, sizeof subfolder);
  else
    snprintf (path, POOL_PATH, "%s", DATA_FOLDER);
  return path;
}

/* ------------------------------------------------------------------ mounts */

bool
pools_is_mount_point (const char *path)
{
  struct statx found;

  /* After its disk has failed, XFS gives this error, and stays mounted. */
  if (statx (AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &found) == -1)
    return errno == EIO;
  return (found.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool
pools_is_missing (const struct volume_conf *conf, const char *name, char *why)
{
  char path[POOL_PATH] = DATA_FOLDER, host[CONF_HOST] = "this host";
  bool needs_mount = pools_mount_point (conf, name, path) ||
    access (POOL_DEFAULT_DROP_IN, F_OK) == 0;

  if (conf_is_elsewhere (conf))
    return false;
  /* In a cluster, the line of a pool may omit this host. */
  if (conf != NULL && pools_find (conf, name) != NULL &&
      !pools_mount_point (conf, name, path))
    snprintf (path, sizeof path, "a folder of its pool= line");
  else if (!needs_mount || pools_is_mount_point (path))
    return false;
  if (conf != NULL)
    conf_this_node (conf, host);
  if (why != NULL)
    snprintf (why, POOL_WHY,
              "pool %s: no file system is mounted at %s on %s.  Mount it", name,
              path, host);
  return true;
}

/* ------------------------------------------------------------------ checks */

/* Can PATH be written into a systemd unit without quotes? */
static bool
is_plain_path (const char *path)
{
  for (const char *at = path; *at != '\0'; at++)
    if (!isalnum ((unsigned char) *at) && strchr ("/_.-", *at) == NULL)
      return false;
  return path[0] == '/' && strstr (path, "//") == NULL &&
    strstr (path, "/.") == NULL;
}

/* Checks the LINE that defines the pool NAME. */
static bool
check_pool (const struct volume_conf *conf, const struct conf_line *line,
            const char *name, char wrong[CONF_ERROR / 2])
{
  char path[POOL_PATH];

  if (!conf_is_volume (name) || strcspn (line->value, blanks) >= POOL_NAME) {
    snprintf (wrong, CONF_ERROR / 2,
              "begin with the pool's name, which has up to %d letters, digits, "
              "_ . and -; for example pool=slow /srv/slow",
              POOL_NAME - 1);
    return false;
  }
  if (strcmp (name, POOL_DEFAULT) == 0 || pools_find (conf, name) != line) {
    snprintf (wrong, CONF_ERROR / 2,
              "there is a pool of this name already: choose another name");
    return false;
  }
  for (int i = 0; i < conf->node_count; i++)
    if (find_folder (line, conf->nodes[i].name, path)
          ? !is_plain_path (path)
          : !conf_is_cluster (conf)) {
      snprintf (wrong, CONF_ERROR / 2,
                "%.60s needs a mount point, an absolute path of letters, "
                "digits, _ . and -; for example pool=%s /srv/slow",
                conf->nodes[i].name, name);
      return false;
    }
  return true;
}

const struct conf_line *
pools_check (const struct volume_conf *conf, char wrong[CONF_ERROR / 2])
{
  const struct conf_line *selected = conf_find (conf, "in-pool");
  char name[POOL_NAME];

  for (size_t i = 0; i < conf->count; i++)
    if (pools_get_name (&conf->lines[i], name) &&
        !check_pool (conf, &conf->lines[i], name, wrong))
      return &conf->lines[i];
  if (selected == NULL || strcmp (selected->value, POOL_DEFAULT) == 0)
    return NULL;
  if (conf_find (conf, "file") != NULL)
    snprintf (wrong, CONF_ERROR / 2, "either in-pool= or file=, not both");
  else if (pools_find (conf, selected->value) == NULL)
    snprintf (wrong, CONF_ERROR / 2,
              "no pool= line has this name: see duetctl pool list");
  else
    return NULL;
  return selected;
}
