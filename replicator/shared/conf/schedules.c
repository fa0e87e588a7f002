/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedules.c: see schedules.h.
 */
#include "schedules.h"

#include <stdio.h>
#include <string.h>

enum { KEPT_MAX = 200 };

const char *
schedules_key (enum schedule_kind kind)
{
  return kind == SCHEDULE_SNAPSHOTS ? "snapshots" : "backups";
}

struct retain_rules
schedules_parse (const char *value)
{
  return retain_parse (value != NULL ? value : "none", KEPT_MAX);
}

const char *
schedules_check (const char *value)
{
  if (strcmp (value, "none") == 0 || schedules_parse (value).exists)
    return NULL;
  return RETAIN_SYNTAX " with a sum of at most 200, or none";
}

/* VALUE is FOLDER or HOST:FOLDER. */
static const char *
skip_host (const char *value)
{
  size_t length = strcspn (value, ":/");

  return value[length] == ':' && length > 0 ? value + length + 1 : value;
}

const char *
schedules_check_folder (const char *value)
{
  return skip_host (value)[0] == '/'
    ? NULL
    : "not an absolute path, which begins with / or HOST:/";
}

/* Root writes to the folder.  In a cluster, the lines of a VOLUME.conf can come
 * from the record, which the user duet can change.  So they do not count.
 */
const char *
schedules_folder (const struct volume_conf *conf, char host[CONF_HOST])
{
  const char *value = conf_value (
    conf != NULL && conf->pair != NULL ? conf->pair : conf, "backup-folder");
  const char *folder = value != NULL ? skip_host (value) : NULL;

  host[0] = '\0';
  if (folder != value)
    snprintf (host, CONF_HOST, "%.*s", (int) (folder - value - 1), value);
  return folder;
}
