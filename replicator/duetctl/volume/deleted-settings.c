/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * deleted-settings.c: a deleted copy keeps the lines of its VOLUME.conf.
 */
#include <sys/xattr.h>

#include "create.h"
#include "deleted.h"

/* An attribute of the metadata file ends with that file.  Only root can write
 * it, although the pool belongs to the user duet.
 */
#define SETTINGS "trusted.duet.settings"

/* The change also sets the time of the deletion.  The data matters more, so a
 * file system without attributes only costs the settings.
 */
void
deleted_keep_settings (const struct volume_conf *conf, const char *file)
{
  if (conf == NULL || conf->pair == NULL)
    return;
  AUTO (pairs, settings) = new_conf_own_settings (conf);
  CLEANUP_FREE char *text = schema_dump (AS (pairs, &settings));

  lsetxattr (files_text ("%s.duet", file), SETTINGS, text, strlen (text), 0);
}

struct pairs
deleted_read_settings (const char *meta)
{
  char text[PATH_MAX] = "";
  struct pairs settings = {};

  if (lgetxattr (meta, SETTINGS, text, sizeof text - 1) > 0)
    schema_read (AS (pairs, &settings), text);
  return settings;
}
