/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.c: prepares a pool on this host for the node of a volume.
 *
 * If a pool's file system is not mounted, its volumes look empty, and new data
 * would fill the file system below.  So no command and no node uses such a
 * pool.
 */
#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>

#include "base/fileio.h"
#include "base/free-space.h"
#include "files.h"
#include "pool.h"

#define DROP_IN_FOLDER "/etc/systemd/system/duet@%s.service.d"
#define DROP_IN        DROP_IN_FOLDER "/pool.conf"

/* A character of a path takes up to four in the name of its mount unit. */
enum { MOUNT_UNIT = 4 * POOL_PATH };

/* ------------------------------------------------------------------ folder */

bool
pool_is_mounted (const struct volume_conf *conf, const char *pool)
{
  char path[POOL_PATH];
  struct statx found;

  return !pools_mount_point (conf, pool, path) ||
    (statx (AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &found) == 0 &&
     (found.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0);
}

bool
pool_check_mounted (const struct volume_conf *conf, const char *pool)
{
  char path[POOL_PATH], host[CONF_HOST];

  if (!pools_mount_point (conf, pool, path) || pool_is_mounted (conf, pool))
    return true;
  conf_this_node (conf, host);
  complain ("pool %s: no file system is mounted at %s on %s.  Mount it.", pool,
            path, host);
  return false;
}

json_t *
pool_measure (const struct volume_conf *conf, const char *pool,
              const char *host)
{
  bool mounted = pool_is_mounted (conf, pool), known;
  char folder[POOL_PATH];
  struct free_space space;

  if (pools_mount_point (conf, pool, folder))
    known = mounted && free_space_of_path (folder, &space);
  else
    /* The default folder does not exist before the first volume. */
    known = free_space_of_path (pools_data_folder (conf, pool, folder),
                                &space) ||
      free_space_of_path ("/var/lib", &space);
  return json_pack (
    "{s:s, s:s, s:b, s:o?, s:o?}", "host", host, "folder", folder, "mounted",
    mounted, "free_bytes", known ? number_json (space.free_bytes) : NULL,
    "total_bytes", known ? number_json (space.total_bytes) : NULL);
}

bool
pool_prepare_folder (const struct volume_conf *conf, const char *pool)
{
  char folder[POOL_PATH];
  const char *change_owner[] = { "chown", "-R", "duet:duet", folder, NULL };
  const struct passwd *user = getpwnam ("duet");
  struct stat found;

  if (!pool_check_mounted (conf, pool))
    return false;
  pools_data_folder (conf, pool, folder);
  if (fileio_make_folder (folder, 0750) == -1 || stat (folder, &found) == -1)
    return fail_with (false, "%s: %s", folder, strerror (errno));
  /* After a reinstallation, the user may have another id than the files. */
  return user == NULL || found.st_uid == user->pw_uid ||
    run_program (change_owner) == 0;
}

/* -------------------------------------------------------------------- unit */

/* Escapes PATH like systemd-escape --path.  pools_check allows no other special
 * characters than these two.
 */
static const char *
escape_path (const char *path, char name[MOUNT_UNIT])
{
  char *end = name;

  for (const char *at = path + 1; *at != '\0'; at++)
    if (*at == '-')
      end = stpcpy (end, "\\x2d");
    else if (*at == '/')
      *end++ = '-';
    else
      *end++ = *at;
  *end = '\0';
  return name;
}

/* Returns the drop-in for a node whose data is in FOLDER, below the mount point
 * MOUNT.  The caller frees it.
 */
static char *
format_drop_in (const char *mount, const char *folder)
{
  bool is_home = strncmp (folder, "/home/", 6) == 0 ||
    strncmp (folder, "/root/", 6) == 0;
  char unit[MOUNT_UNIT];

  return format_text ("# Written by duetctl for the pool of this volume.\n"
                      "[Unit]\n"
                      "RequiresMountsFor=%s\n"
                      "AssertPathIsMountPoint=%s\n"
                      "[Service]\n"
                      "# A new disk does not have the folder yet.\n"
                      "ExecStartPre=+install -d -m 750 -o duet -g duet %s\n"
                      "ReadWritePaths=%s\n"
                      "%s"
                      "[Install]\n"
                      "# If the pool is mounted after the boot, start then.\n"
                      "WantedBy=%s.mount\n",
                      mount, mount, folder, folder,
                      is_home ? "ProtectHome=read-only\n" : "",
                      escape_path (mount, unit));
}

/* Writes the drop-in, and makes systemd use it. */
static bool
install_drop_in (const char *volume, const char *text)
{
  const char *path = files_text (DROP_IN, volume);
  const char *units[] = { NODE_UNIT (volume), NULL };
  json_auto_t *old = conf_files_text (path);

  if (old != NULL && strcmp (json_string_value (old), text) == 0)
    return true;
  return files_save_text (path, text, 0644) && units_set_enabled (units, true);
}

bool
pool_prepare_unit (const char *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  const char *pool = pools_of_volume (conf);
  char mount[POOL_PATH], folder[POOL_PATH];
  CLEANUP_FREE char *text = NULL;

  if (!pools_mount_point (conf, pool, mount))
    return true;
  text = format_drop_in (mount, pools_data_folder (conf, pool, folder));
  return pool_prepare_folder (conf, pool) && install_drop_in (volume, text);
}

void
pool_remove_from_unit (const char *volume)
{
  fileio_replace (files_text (DROP_IN, volume), NULL, 0, FILEIO_OWN_GROUP);
  /* The folder stays if the administrator has drop-ins there. */
  fileio_remove (files_text (DROP_IN_FOLDER, volume));
}
