/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * keep-defaults.c: writes the lines of conf/old-defaults.h into the files.
 */
#include "keep-defaults.h"

#include <sys/stat.h>

#include "base/fileio.h"
#include "conf/old-defaults.h"
#include "files.h"

/* A link, the mode and the group of the file stay as the user has set them. */
static bool
append (const char *link, const char *lines)
{
  CLEANUP_FREE char *path = realpath (link, NULL);
  CLEANUP_FREE char *text = NULL;
  struct textfile old;
  struct stat file;

  if (path == NULL || stat (path, &file) == -1 ||
      textfile_read (path, &old) != NULL)
    return false;
  text = format_text (
    "%s%s# Before duet 0.9, this volume had these settings by default:\n%s",
    old.text, old.text[old.length - 1] == '\n' ? "" : "\n", lines);
  textfile_free (&old);
  return fileio_replace (path, text, file.st_mode & 0777, file.st_gid) == 0;
}

static bool
keep_for_volume (const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *conf = conf_read (path, error);

  /* A file with an error started no node before the upgrade either. */
  if (conf == NULL) {
    complain ("%s\nWhen you correct this file, see \"From 0.8\" in "
              "upgrading.md: some defaults have changed.",
              error);
    return true;
  }
  CLEANUP_FREE char *lines = old_defaults_lines (conf);

  if (lines[0] == '\0')
    return true;
  if (!append (path, lines))
    return fail_with (
      false,
      "%s cannot be written: %s.  It needs these lines, because "
      "their defaults have changed:\n%s",
      path, strerror (errno), lines);
  printf ("duet: to keep the old defaults, %s now has these lines:\n%s", path,
          lines);
  return true;
}

bool
keep_defaults (const char *old_version)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  bool done = true;

  if (!old_defaults_apply_to (old_version) || !files_exists (conf_folder ()))
    return true;
  if (!volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    done &= keep_for_volume (volumes.list[i].name);
  return done;
}
