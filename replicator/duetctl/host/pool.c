/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool.c: prepares a pool on this host for the node of a volume.
 *
 * If a pool's file system is not mounted, its volumes look empty, and new data
 * would fill the file system below.  So no command and no node uses such a
 * pool.
 *
 * A drop-in of the template duet@.service ties all nodes to the default pool.
 * It also records that this pool has its own file system: a missing ZFS pool
 * leaves no other trace.  A node in a named pool has a drop-in with the same
 * file name, which systemd uses instead.
 *
 * Only duet-pool@.service may name a pool's mount unit, as in After=.  If
 * another unit did, systemd would ignore WantedBy= for a pool outside fstab.
 */
#include <libmount.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#include "base/fileio.h"
#include "base/free-space.h"
#include "files.h"
#include "health/pool-state.h"
#include "pool.h"

#define LABEL          "user.duet.pool"
#define UNITS          "/etc/systemd/system"
#define DROP_IN_FOLDER UNITS "/duet@%s.service.d"
#define DROP_IN        DROP_IN_FOLDER "/pool.conf"

/* A character of a path takes up to four in the name of its mount unit. */
enum { MOUNT_UNIT = 4 * POOL_PATH };

/* ------------------------------------------------------------------ folder */

bool
pool_check_mounted (const struct volume_conf *conf, const char *pool)
{
  char why[POOL_WHY];

  return !pools_is_missing (conf, pool, why) || fail_with (false, "%s.", why);
}

struct strings
pool_list (const struct volume_conf *conf)
{
  struct strings names = {};
  char name[POOL_NAME];

  lists_add_text (&names, POOL_DEFAULT);
  for (size_t i = 0; conf != NULL && i < conf->count; i++)
    if (pools_get_name (&conf->lines[i], name))
      lists_add_text (&names, "%s", name);
  return names;
}

const char *
pool_root (const struct volume_conf *conf, const char *pool,
           char path[POOL_PATH])
{
  if (!pools_mount_point (conf, pool, path))
    snprintf (path, POOL_PATH, "%s",
              files_exists (DATA_FOLDER) || errno != ENOENT ? DATA_FOLDER
                                                            : "/var/lib");
  return path;
}

/* After an error, ext4 of a newer kernel refuses writes, but stays mounted for
 * writing.  A trial write could hang, so this reads the options of the mount.
 */
static bool
has_failed_file_system (const char *folder)
{
  struct stat found;

  if (stat (folder, &found) == -1)
    return false;
  struct libmnt_table *mounts = mnt_new_table_from_file (
    "/proc/self/mountinfo");
  struct libmnt_fs *mount = mnt_table_find_devno (mounts, found.st_dev,
                                                  MNT_ITER_BACKWARD);
  bool has_failed = mount != NULL &&
    (mnt_fs_get_option (mount, "emergency_ro", NULL, NULL) == 0 ||
     mnt_fs_get_option (mount, "shutdown", NULL, NULL) == 0);

  mnt_unref_table (mounts);
  return has_failed;
}

bool
pool_folder_is_writable (const char *folder)
{
  if (access (folder, W_OK) == -1)
    return false;
  bool has_failed = has_failed_file_system (folder);

  errno = EROFS;
  return !has_failed;
}

static bool
has_failed_check (enum pool_state state)
{
  return state == POOL_IS_FAILED || state == POOL_IS_HUNG;
}

/* The folder of the data does not exist before the first volume. */
bool
pool_is_writable (const struct volume_conf *conf, const char *pool)
{
  char folder[POOL_PATH];

  if (has_failed_check (pool_state_of (pool)))
    return false;
  if (access (pools_data_folder (conf, pool, folder), F_OK) == 0)
    return pool_folder_is_writable (folder);
  return errno == ENOENT &&
    pool_folder_is_writable (pool_root (conf, pool, folder));
}

struct pool_facts
pool_measure (const struct volume_conf *conf, const char *pool,
              const char *host, enum pool_state state)
{
  bool mounted = !pools_is_missing (conf, pool, NULL), known;
  char folder[POOL_PATH] = DATA_FOLDER;
  bool is_default = !pools_mount_point (conf, pool, folder);
  struct free_space space;

  /* The default folder does not exist before the first volume. */
  known = mounted && !has_failed_check (state) &&
    (free_space_of_path (folder, &space) ||
     (is_default && free_space_of_path ("/var/lib", &space)));
  return (struct pool_facts){
    .name = lists_copy_text (pool),
    .host = lists_copy_text (host),
    .folder = lists_copy_text (folder),
    .state_name = lists_copy_text (
      pool_state_name (mounted ? state : POOL_IS_MISSING)),
    .is_known = true,
    .is_mounted = mounted,
    .has_free = known,
    .has_total = known,
    .free_bytes = known ? space.free_bytes - space.margin_bytes : 0,
    .total_bytes = known ? space.total_bytes : 0,
  };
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

/* Mounts FOLDER on itself, in the mount namespace of the process PID. */
static bool
mount_for (long pid, const char *options, const char *folder)
{
  return run_program (WORDS ("nsenter", "--target", files_text ("%ld", pid),
                             "--mount", "mount", "-o", options, folder,
                             folder)) == 0;
}

/* A node can write only to the folder that was mounted into its sandbox at its
 * start.  The kernel has removed that mount together with the folder.
 */
bool
pool_restore_folder (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  long pid = units_has_systemd () ? units_main_pid ("duet", name) : 0;
  char folder[POOL_PATH];
  struct statvfs seen;

  if (conf == NULL || pid == 0)
    return true;
  pools_data_folder (conf, pools_of_volume (conf), folder);
  if (!pool_prepare_folder (conf, pools_of_volume (conf)))
    return false;
  if (statvfs (files_text ("/proc/%ld/root%s", pid, folder), &seen) == -1 ||
      (seen.f_flag & ST_RDONLY) == 0)
    return true;
  return mount_for (pid, "bind", folder) &&
    mount_for (pid, "remount,bind,rw", folder);
}

/* ------------------------------------------------------------------- label */

/* Returns false if the file system has no label, or cannot store one. */
static bool
read_label (const char *mount, char label[POOL_NAME])
{
  ssize_t length = getxattr (mount, LABEL, label, POOL_NAME - 1);

  label[length > 0 ? length : 0] = '\0';
  return length > 0;
}

/* A pool that was removed leaves its label.  Two pools may share a mount. */
bool
pool_has_other_label (const struct volume_conf *conf, const char *pool,
                      char *why)
{
  AUTO (strings, pools) = pool_list (conf);
  char mount[POOL_PATH], other[POOL_PATH], label[POOL_NAME];
  struct stat here, there;

  if (!read_label (pool_root (conf, pool, mount), label) ||
      strcmp (label, pool) == 0 || !lists_has_text (pools, label) ||
      stat (mount, &here) == -1)
    return false;
  if (stat (pool_root (conf, label, other), &there) == 0 &&
      here.st_dev == there.st_dev && here.st_ino == there.st_ino)
    return false;
  if (why != NULL)
    snprintf (why, POOL_WHY,
              "pool %s: the file system at %s belongs to the pool %s.  Mount "
              "the right one, or a new one",
              pool, mount, label);
  return true;
}

void
pool_set_label (const struct volume_conf *conf, const char *pool)
{
  AUTO (strings, pools) = pool_list (conf);
  char mount[POOL_PATH], label[POOL_NAME];

  if (pools_is_mount_point (pool_root (conf, pool, mount)) &&
      (!read_label (mount, label) || !lists_has_text (pools, label)))
    setxattr (mount, LABEL, pool, strlen (pool), 0);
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

#define escaped(mount)    escape_path (mount, (char[MOUNT_UNIT]){ "" })
#define starter_of(mount) files_text ("duet-pool@%s.service", escaped (mount))
/* The link with which the mount unit wants UNIT. */
#define link_of(mount, unit) \
  files_text (UNITS "/%s.mount.wants/%s", escaped (mount), unit)
#define starter_link(mount) link_of (mount, starter_of (mount))

/* Makes systemd start the nodes when MOUNT is mounted, and reloads systemd. */
static bool
enable_starter (const char *mount)
{
  return units_set_enabled (WORDS (starter_of (mount)), true);
}

/* Returns the lines that tie a node to the mount point MOUNT, and then MORE.
 * The caller frees the result.
 *
 * On Debian 13, an automatic restart skips the assertion.  The unit's own mount
 * namespace cannot tell either, because StateDirectory= is a mount point there.
 */
static char *
format_drop_in (const char *mount, const char *more)
{
  return format_text (
    "# Written by duetctl.  A node runs only if its pool is mounted.\n"
    "[Unit]\n"
    "RequiresMountsFor=%s\n"
    "AssertPathIsMountPoint=%s\n"
    "[Service]\n"
    "ExecStartPre=+nsenter --target 1 --mount mountpoint -q %s\n"
    "%s",
    mount, mount, mount, more);
}

/* Does a setting such as meta= name a file in the default pool? */
static bool
names_default_pool (const struct volume_conf *conf)
{
  for (size_t i = 0; i < conf->count; i++)
    if (files_is_in_pool (conf->lines[i].value))
      return true;
  return false;
}

/* Returns the drop-in for the node of a volume in the named pool at MOUNT.  The
 * caller frees it.
 */
static char *
format_own_drop_in (const struct volume_conf *conf, const char *mount)
{
  char path[POOL_PATH];
  const char *folder = pools_data_folder (conf, pools_of_volume (conf), path);
  bool is_home = strncmp (folder, "/home/", 6) == 0 ||
    strncmp (folder, "/root/", 6) == 0;
  bool uses_default = names_default_pool (conf);
  /* This drop-in hides the one that guards the default pool. */
  CLEANUP_FREE char *guard = uses_default && files_exists (POOL_DEFAULT_DROP_IN)
    ? format_drop_in (DATA_FOLDER, "")
    : NULL;
  const char *service = files_text (
    "# A new disk does not have the folder yet.\n"
    "ExecStartPre=+install -d -m 750 -o duet -g duet %s\n"
    "ReadWritePaths=-%s\n"
    "%s%s%s",
    folder, folder, is_home ? "ProtectHome=read-only\n" : "",
    uses_default ? ""
                 : "# Do not depend on the default pool.\nStateDirectory=\n",
    guard != NULL ? guard : "");

  return format_drop_in (mount, service);
}

/* Stores the drop-in TEXT at PATH, and makes systemd use it. */
static bool
install_drop_in (const char *path, const char *text, const char *mount)
{
  CLEANUP_FREE char *old = conf_files_text (path);

  if (old == NULL || strcmp (old, text) != 0)
    return files_save_text (path, text, 0644) && enable_starter (mount);
  return files_exists (starter_link (mount)) || enable_starter (mount);
}

bool
pool_guard_default (void)
{
  CLEANUP_FREE char *text = format_drop_in (DATA_FOLDER, "");
  /* The monitor and the commands for several volumes can run at once. */
  FILE *lock = files_lock ("/run/duetctl-.pool.lock", LOCK_EX);
  bool done = lock != NULL &&
    install_drop_in (POOL_DEFAULT_DROP_IN, text, DATA_FOLDER);

  if (lock != NULL)
    fclose (lock);
  return done;
}

bool
pool_guard_default_if_mounted (void)
{
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  bool is_guarded = files_exists (POOL_DEFAULT_DROP_IN) &&
    files_exists (starter_link (DATA_FOLDER));

  return is_guarded || !units_has_systemd () ||
    !pools_is_mount_point (DATA_FOLDER) ||
    (pool_guard_default () && volumes_list (&volumes) &&
     pool_guard_named_all (&volumes));
}

bool
pool_guard_named (const char *volume, const struct volume_conf *conf)
{
  char mount[POOL_PATH];
  CLEANUP_FREE char *text = NULL;

  if (!pools_mount_point (conf, pools_of_volume (conf), mount))
    return true;
  text = format_own_drop_in (conf, mount);
  return install_drop_in (files_text (DROP_IN, volume), text, mount);
}

bool
pool_guard_named_all (const struct volumes *volumes)
{
  char host[CONF_HOST];
  bool done = true;

  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];

    if (volume->conf != NULL && conf_this_node (volume->conf, host) != -1)
      done &= pool_guard_named (volume->name, volume->conf);
  }
  return done;
}

bool
pool_prepare_unit (const char *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  const char *pool = pools_of_volume (conf);

  if (strcmp (pool, POOL_DEFAULT) != 0)
    return pool_prepare_folder (conf, pool) && pool_guard_named (volume, conf);
  /* The volume may have left a named pool. */
  if (files_exists (files_text (DROP_IN, volume)))
    pool_remove_from_unit (volume);
  return pool_check_mounted (conf, pool) && pool_guard_default_if_mounted ();
}

void
pool_remove_from_unit (const char *volume)
{
  bool had_drop_in = files_exists (files_text (DROP_IN, volume));

  fileio_replace (files_text (DROP_IN, volume), NULL, 0, FILEIO_OWN_GROUP);
  /* The folder stays if the administrator has drop-ins there. */
  fileio_remove (files_text (DROP_IN_FOLDER, volume));
  /* A failed unit stays loaded, and the next volume may get its name. */
  if (had_drop_in && units_has_systemd ())
    run_program (WORDS ("systemctl", "daemon-reload"));
}

void
pool_forget (const struct volume_conf *conf, const char *pool)
{
  char mount[POOL_PATH];

  if (pools_mount_point (conf, pool, mount) &&
      files_exists (starter_link (mount)))
    units_set_enabled (WORDS (starter_of (mount)), false);
}

bool
pool_has_node (const char *mount, const struct volume *volume)
{
  char own[POOL_PATH] = DATA_FOLDER;
  bool uses_default = volume->conf != NULL && names_default_pool (volume->conf);

  pools_mount_point (volume->conf, pools_of_volume (volume->conf), own);
  return strcmp (own, mount) == 0 ||
    (uses_default && strcmp (DATA_FOLDER, mount) == 0);
}

bool
pool_start_nodes (const char *mount)
{
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  bool done = volumes_list (&volumes);

  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *volume = &volumes.list[i];

    if (pool_has_node (mount, volume) && nodes_is_enabled (volume->name))
      done &= run_program (WORDS ("systemctl", "start", "--no-block",
                                  NODE_UNIT (volume->name))) == 0;
  }
  return done;
}
