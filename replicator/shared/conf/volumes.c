/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes.c: finds the volumes of this machine.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "volumes.h"

bool
volume_is_pair_conf (const char *name, const struct volume_conf *conf)
{
  return strcmp (name, PAIR_NAME) == 0 && conf != NULL &&
    conf_find (conf, "size") == NULL && conf_find (conf, "file") == NULL;
}

static void
clear_volume (struct volume *volume)
{
  free (volume->name);
  conf_free (volume->conf);
}

/* Returns false if there is no memory. */
static bool
add_volume (struct volumes *volumes, const char *volume_name)
{
  struct volume *list = realloc (volumes->list,
                                 (volumes->count + 1) * sizeof *list);
  char *path = conf_path (volume_name), *name = strdup (volume_name);
  struct volume *volume;

  if (list != NULL)
    volumes->list = list;
  if (list == NULL || path == NULL || name == NULL) {
    free (path);
    free (name);
    return false;
  }
  volume = &list[volumes->count];
  volume->name = name;
  volume->conf = conf_read (path, volume->error);
  if (volume_is_pair_conf (name, volume->conf))
    clear_volume (volume);
  else
    volumes->count++;
  free (path);
  return true;
}

static int
by_name (const void *a, const void *b)
{
  return strverscmp (((const struct volume *) a)->name,
                     ((const struct volume *) b)->name);
}

bool
volumes_read (struct volumes *volumes, char error[CONF_ERROR])
{
  const char *path = conf_folder ();
  DIR *folder = opendir (path);
  char name[CONF_VOLUME];
  bool whole = true;

  *volumes = (struct volumes){ .count = 0 };
  if (folder == NULL && errno == ENOENT)
    return true;
  if (folder == NULL) {
    snprintf (error, CONF_ERROR, "%s: %s", path, strerror (errno));
    return false;
  }
  while (whole && conf_next (folder, name))
    whole = add_volume (volumes, name);
  closedir (folder);
  if (!whole) {
    snprintf (error, CONF_ERROR, "out of memory");
    volumes_free (volumes);
  }
  else if (volumes->count > 0)
    qsort (volumes->list, volumes->count, sizeof *volumes->list, by_name);
  return whole;
}

void
volumes_free (struct volumes *volumes)
{
  for (size_t i = 0; i < volumes->count; i++)
    clear_volume (&volumes->list[i]);
  free (volumes->list);
  *volumes = (struct volumes){ .count = 0 };
}

char *
volume_file_in_pool (const char *name, const struct volume_conf *conf,
                     const char *pool)
{
  char folder[POOL_PATH], *path;

  pools_data_folder (conf, pool, folder);
  return asprintf (&path, "%s/%s.img", folder, name) != -1 ? path : NULL;
}

char *
volume_file (const char *name, const struct volume_conf *conf)
{
  const char *given = conf != NULL ? conf_value (conf, "file") : NULL;

  return given != NULL
    ? strdup (given)
    : volume_file_in_pool (name, conf, pools_of_volume (conf));
}

char *
volume_snapshots (const char *name, const struct volume_conf *conf)
{
  const char *meta = conf != NULL ? conf_value (conf, "meta") : NULL;
  char *beside = meta != NULL ? strdup (meta) : volume_file (name, conf);
  char *path = NULL;

  if (beside != NULL && asprintf (&path, "%s.snapshots", beside) == -1)
    path = NULL;
  free (beside);
  return path;
}

char *
volume_control (const char *name, const struct volume_conf *conf)
{
  const char *given = conf != NULL ? conf_value (conf, "control") : NULL;
  char *path;

  if (given != NULL)
    return strdup (given);
  return asprintf (&path, "/run/duet/%s/control", name) != -1 ? path : NULL;
}
