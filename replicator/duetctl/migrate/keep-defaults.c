/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * keep-defaults.c: writes the lines of old-defaults.h into the files.
 */
#include <sys/stat.h>

#include "base/fileio.h"
#include "conf/exposure.h"
#include "duetctl/apply/apply.h"
#include "migrate.h"
#include "old-defaults.h"

/* Has the user given the proxy of the volume NAME a TCP port? */
static bool
proxy_is_exposed (const char *name)
{
  const char *const instances[] = { "", name },
                    *const ends[] = { "", ".d/*.conf" };

  for (size_t i = 0; i < 4; i++) {
    AUTO (strings, paths) = files_glob (
      files_text ("/etc/systemd/system/duetproxy@%s.socket%s", instances[i / 2],
                  ends[i % 2]));

    vector_foreach (path, paths) {
      CLEANUP_FREE char *text = conf_files_text (*path);

      if (text != NULL && old_defaults_unit_is_exposed (text))
        return true;
    }
  }
  return false;
}

/* A link, the mode and the owner of the file stay as the user has set them. */
static bool
append (const struct volume_conf *conf, const char *lines)
{
  const struct conf_line *insecure = conf_find (conf, "insecure");
  const char *changes[CONF_LINES_MAX] = { NULL };
  CLEANUP_FREE char *path = realpath (conf->path, NULL);
  CLEANUP_FREE char *text = NULL;
  struct textfile old;
  struct stat file;

  if (path == NULL || stat (path, &file) == -1 ||
      textfile_read (path, &old) != NULL)
    return false;
  /* A key can occur only once, and insecure=no applied only to the link. */
  if (insecure != NULL && insecure->path == conf->path &&
      old_defaults_opens_node (conf))
    changes[insecure - conf->lines] = "";
  text = edit_pair (conf, old.text, changes);
  format_append (
    &text, "# Before duet 0.9, this volume had these settings by default:\n%s",
    lines);
  textfile_free (&old);
  return fileio_replace (path, text, file.st_mode & 0777, file.st_gid) == 0 &&
    chown (path, file.st_uid, file.st_gid) == 0;
}

static bool
keep_for_volume (const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *conf = conf_read (path, error);

  /* A file with an error started no node before the upgrade either. */
  if (conf == NULL) {
    complain ("%s\nWhen you correct this file, see \"Defaults\" in "
              "NEWS.md: some defaults have changed.",
              error);
    return true;
  }
  CLEANUP_FREE char *lines = old_defaults_lines (conf, proxy_is_exposed (name));

  if (lines[0] == '\0')
    return true;
  if (!append (conf, lines))
    return fail_with (
      false,
      "%s cannot be written: %s.  It needs these lines, because "
      "their defaults have changed:\n%s",
      path, strerror (errno), lines);
  printf ("duet: to keep the old defaults, %s now has these lines:\n%s", path,
          lines);
  if (strstr (lines, "insecure=") != NULL)
    printf ("duet: WARNING: %s has an NBD port without a key, so " EXPOSURE_RISK
            ".  See \"Defaults\" in NEWS.md.\n",
            name);
  return true;
}

bool
keep_defaults (const char *old_version)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  bool done = true, has_pages = false;

  if (!old_defaults_apply_to (old_version) || !files_exists (conf_folder ()))
    return true;
  if (!volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume_conf *conf = volumes.list[i].conf;

    done &= keep_for_volume (volumes.list[i].name);
    has_pages |= conf_find (conf, "http") != NULL ||
      conf_find (conf, "proxy-http") != NULL;
  }
  if (has_pages)
    printf ("duet: without http-expose=yes, status pages and metrics now need "
            "the password in %s.\n",
            conf_password_file ());
  return done;
}
