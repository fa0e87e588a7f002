/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conf-access.c: tests whether the services can read their configuration.  Root
 * can read a file that an editor or a umask has closed to the user duet.
 */
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/fsuid.h>

#include "files.h"

enum { GROUPS_MAX = 256 };

static bool
is_denied (const struct passwd *user, const char *path)
{
  gid_t groups[GROUPS_MAX];
  int count = getgroups (GROUPS_MAX, groups);

  if (count == -1 || initgroups (user->pw_name, user->pw_gid) == -1)
    return false;
  setfsgid (user->pw_gid);
  setfsuid (user->pw_uid);
  int fd = open (path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  bool denied = fd == -1 && errno == EACCES;

  setfsuid (geteuid ());
  setfsgid (getegid ());
  if (setgroups ((size_t) count, groups) == -1)
    abort ();
  if (fd != -1)
    close (fd);
  return denied;
}

/* A drop-in can give the units more groups, for keys in other folders. */
static bool
check_file (const struct passwd *user, const char *path, const json_t *ignored)
{
  const char *folder = files_text ("%s/", conf_folder ());

  if (strncmp (path, folder, strlen (folder)) != 0 || has_key (ignored, path) ||
      !is_denied (user, path))
    return true;
  return fail_with (false,
                    "the user duet cannot read %s, so nodes and proxies would "
                    "not start.  Run: chgrp duet %s; chmod g+r %s",
                    path, path, path);
}

bool
conf_access_check (const struct volume_conf *conf, const json_t *ignored)
{
  /* The units belong to the default folder. */
  const struct passwd *user = getenv ("DUET_CONF_DIR") == NULL &&
      geteuid () == 0
    ? getpwnam ("duet")
    : NULL;

  if (user == NULL)
    return true;
  for (size_t i = 0; i < conf->count; i++)
    if (conf_is_key_file (&conf->lines[i]) &&
        !check_file (user, conf->lines[i].value, ignored))
      return false;
  return check_file (user, conf->path, ignored) &&
    (conf->pair == NULL || check_file (user, conf->pair->path, ignored));
}
