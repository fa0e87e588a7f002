/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conf-access.c: tests whether the services can use the files of their
 * configuration.  Root can read a file that an editor or a umask has closed to
 * the user duet.  And the units hide some folders, and make most read-only.
 */
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/fsuid.h>

#include "conf/inherit.h"
#include "files.h"

enum { GROUPS_MAX = 256 };

struct groups {
  gid_t at[GROUPS_MAX];
  int count;
};

/* USER is always the same.  The name service needs a millisecond to find its
 * groups, and each volume has several files.
 */
static const struct groups *
groups_of (const struct passwd *user)
{
  static struct groups groups;

  if (groups.count == 0) {
    groups.count = GROUPS_MAX;
    if (getgrouplist (user->pw_name, user->pw_gid, groups.at, &groups.count) ==
        -1)
      groups.count = GROUPS_MAX;
  }
  return &groups;
}

static bool
is_denied (const struct passwd *user, const char *path)
{
  const struct groups *its = groups_of (user);
  gid_t groups[GROUPS_MAX];
  int count = getgroups (GROUPS_MAX, groups);

  if (count == -1 || setgroups ((size_t) its->count, its->at) == -1)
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

/* Is PATH in one of the FOLDERS, which have blanks or colons in between? */
static bool
is_below (const char *path, const char *folders)
{
  for (size_t length; *folders != '\0'; folders += length) {
    folders += strspn (folders, " \n:-+");
    length = strcspn (folders, " \n:");
    if (length > 0 && strncmp (path, folders, length) == 0 &&
        (path[length] == '/' || path[length] == '\0' ||
         folders[length - 1] == '/'))
      return true;
  }
  return false;
}

/* Returns the unit of CONF's volume that uses LINE. */
static const char *
unit_of (const struct volume_conf *conf, const struct conf_line *line,
         char unit[PATH_MAX])
{
  const char *file = basename (conf->path);

  return files_format (unit, "duet%s@%.*s.service",
                       line->table == &proxy_table ? "proxy" : "",
                       (int) (strlen (file) - strlen (".conf")), file);
}

/* Returns the values of the comma-separated PROPERTIES, or NULL.  The caller
 * frees them.
 */
static char *
ask_systemd (const char *unit, const char *properties)
{
  return run_for_text (WORDS ("systemctl", "show", "-P", properties, unit), "",
                       0);
}

/* If a drop-in gives UNIT another user, more groups or a mount for PATH, its
 * rights are unknown.
 */
static bool
has_usual_rights (const char *unit, const char *path)
{
  CLEANUP_FREE char *groups = ask_systemd (unit, "SupplementaryGroups");
  CLEANUP_FREE char *mounts = ask_systemd (unit, "BindPaths,BindReadOnlyPaths");
  CLEANUP_FREE char *user = ask_systemd (unit, "User");

  return groups != NULL && mounts != NULL && user != NULL &&
    strcmp (user, "duet\n") == 0 && strlen (groups) <= strlen ("\n") &&
    !is_below (path, mounts);
}

/* Does PROPERTY hide PATH or its link target, because that is in FOLDERS? */
static bool
is_hidden_by (const char *unit, const char *path, const char *folders,
              const char *property)
{
  char real[PATH_MAX];
  CLEANUP_FREE char *value = is_below (path, folders) ||
      (realpath (path, real) != NULL && is_below (real, folders))
    ? ask_systemd (unit, property)
    : NULL;

  return value != NULL && strncmp (value, "yes", 3) == 0;
}

static bool
is_hidden (const char *unit, const char *path)
{
  return is_hidden_by (unit, path, "/root /home /run/user", "ProtectHome") ||
    is_hidden_by (unit, path, "/tmp /var/tmp", "PrivateTmp");
}

/* Checks a file in the folder of the configuration. */
static bool
check_file (const struct passwd *user, const char *path, struct flags ignored)
{
  const char *unit = NODE_UNIT (PAIR_NAME); /* stands for all volumes */

  if (flags_is_set (ignored, path))
    return true;
  if (is_hidden (unit, path) && has_usual_rights (unit, path))
    return fail_with (
      false,
      "%s is a link into a folder that nodes and proxies cannot "
      "see, so they would not start.  Replace it by a copy.",
      path);
  if (!is_denied (user, path))
    return true;
  return fail_with (false,
                    "the user duet cannot read %s, so nodes and proxies would "
                    "not start.  Run: chgrp duet %s; chmod g+r %s",
                    path, path, path);
}

/* Checks the key at PATH, which LINE names or has in its folder. */
static bool
check_key (const struct passwd *user, const struct volume_conf *conf,
           const struct conf_line *line, const char *path)
{
  const char *unit = unit_of (conf, line, (char[PATH_MAX]){ "" });

  if (is_below (path, conf_folder ()))
    return check_file (user, path, (struct flags){});
  /* Each volume can have a drop-in of its own. */
  if (inherit_is_pair_file (conf) ||
      !(is_denied (user, path) || is_hidden (unit, path)) ||
      !has_usual_rights (unit, path))
    return true;
  return fail_with (false,
                    "%s:%u: %s cannot read %s, and would not start.  Move the "
                    "file to %s, and let the group duet read it.",
                    line->path, line->line, unit, path, conf_folder ());
}

static bool
check_keys (const struct passwd *user, const struct volume_conf *conf,
            const struct conf_line *line)
{
  if (strcmp (line->key, "nbd-tls-certificates") != 0)
    return check_key (user, conf, line, line->value);
  AUTO (strings, paths) = files_glob (
    files_text ("%s/{ca-cert,{client,server}-{cert,key}}.pem", line->value));

  vector_foreach (path, paths)
    if (!check_key (user, conf, line, *path))
      return false;
  return true;
}

/* The other paths are files and sockets that a unit writes. */
static bool
check_written (const struct volume_conf *conf, const struct conf_line *line)
{
  const char *unit = unit_of (conf, line, (char[PATH_MAX]){ "" });
  const char *name = strchr (unit, '@') + 1;
  const char *own = line->table == &proxy_table
    ? PROXY_FOLDER
    : files_text (DATA_FOLDER " /dev /run/duet/%.*s",
                  (int) (strlen (name) - strlen (".service")), name);

  if (is_below (line->value, own) || inherit_is_pair_file (conf) ||
      (line->table != &proxy_table &&
       conf_this_node (conf, (char[CONF_HOST]){ "" }) == -1))
    return true;
  CLEANUP_FREE char *more = ask_systemd (unit, "ReadWritePaths");
  CLEANUP_FREE char *protection = ask_systemd (unit, "ProtectSystem");
  const char *folder = files_text (
    "%.*s/", (int) (strrchr (line->value, '/') - line->value), line->value);
  char real[PATH_MAX] = "";

  /* The file may not exist yet, and its folder may be a symbolic link. */
  if (realpath (line->value, real) == NULL)
    (void) !realpath (folder, real);
  if (more == NULL || protection == NULL ||
      strncmp (protection, "strict", strlen ("strict")) != 0 ||
      is_below (line->value, more) || is_below (real, more) ||
      is_below (real, own) || !has_usual_rights (unit, line->value))
    return true;
  return fail_with (
    false,
    "%s:%u: %s=%s: %s cannot write there, and would not start.  "
    "Choose another path, or add ReadWritePaths= with: "
    "systemctl edit %s",
    line->path, line->line, line->key, line->value, unit, unit);
}

bool
conf_access_check (const struct volume_conf *conf, struct flags ignored)
{
  /* The units belong to the default folder. */
  const struct passwd *user = getenv ("DUET_CONF_DIR") == NULL &&
      geteuid () == 0
    ? getpwnam ("duet")
    : NULL;

  if (user == NULL)
    return true;
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    if (line->option == NULL || line->option->type != TYPE_PATH ||
        line->value[0] != '/' || flags_is_set (ignored, line->value))
      continue;
    if (!(conf_is_key_file (line) ? check_keys (user, conf, line)
                                  : check_written (conf, line)))
      return false;
  }
  return check_file (user, conf->path, ignored) &&
    (conf->pair == NULL || check_file (user, conf->pair->path, ignored));
}
