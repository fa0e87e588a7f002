/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-pools.c: makes a host safe against a missing pool.  Releases before 0.6
 * wrote a line in fstab that stops the boot, and did not record whether the
 * default pool has a file system of its own.  That file system may be missing
 * during the upgrade.
 */
#include <fcntl.h>
#include <libmount.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <time.h>

#include "duetctl/host/files.h"
#include "duetctl/host/pool.h"
#include "migrate.h"

#define FSTAB "/etc/fstab"

enum {
  PROGRAM_MS = 30000,
  BOOT_S = 600, /* enabled nodes start within this time after the boot */
};

/* ------------------------------------------------------------------- fstab */

/* Adds the options of setup/prepare.sh to the line that an older setup wrote.
 * The administrator's own lines stay as they are.
 */
static const char add_nofail[] =
  "\\,^/dev/[^/]+/duet\\s+" DATA_FOLDER "\\s, { /^[^#]*nofail/ b\n"
  "  s/^(\\S+\\s+){3}\\S+/&,nofail/; /device-timeout/ b\n"
  "  s/,nofail/&,x-systemd.device-timeout=60s/ }";

static bool
repair_fstab (void)
{
  CLEANUP_FREE char *path = realpath (FSTAB, NULL);
  struct stat file;

  if (path == NULL || stat (path, &file) == -1)
    return true;

  CLEANUP_FREE char *text = run_capture (WORDS ("sed", "-E", add_nofail, path),
                                         "", false, PROGRAM_MS);
  if (text == NULL)
    return fail_with (false,
                      FSTAB " cannot be read.  Add the option nofail to "
                            "its line for " DATA_FOLDER ".");
  return strlen (text) <= (size_t) file.st_size ||
    files_save_text (path, text, file.st_mode & 0777);
}

/* ------------------------------------------------ traces of a missing pool */

static bool
is_in_fstab (void)
{
  struct libmnt_table *table = mnt_new_table_from_file (FSTAB);
  bool found = mnt_table_find_target (table, DATA_FOLDER, MNT_ITER_FORWARD) !=
    NULL;

  mnt_unref_table (table);
  return found;
}

static bool
is_in_zfs (void)
{
  static const char search[] =
    "zfs list -H -t filesystem -o mountpoint | grep -qx " DATA_FOLDER;

  return files_exists ("/dev/zfs") &&
    run_limited (WORDS ("sh", "-c", search), RUN_SILENT, PROGRAM_MS) == 0;
}

/* Was FILE missing at the time BOOT_AT?  Then a node of an older release has
 * created it at its start.
 */
static bool
was_missing (const char *file, time_t boot_at)
{
  struct statx found;

  if (statx (AT_FDCWD, file, 0, STATX_BTIME, &found) == -1)
    return errno == ENOENT;
  return (found.stx_mask & STATX_BTIME) != 0 &&
    found.stx_btime.tv_sec >= boot_at &&
    found.stx_btime.tv_sec < boot_at + BOOT_S;
}

/* Did this machine boot with enabled nodes, but with none of their data?  A ZFS
 * pool that was not imported leaves only this trace.
 */
static bool
has_booted_without_data (const struct volumes *volumes)
{
  struct sysinfo system;
  bool has_nodes = false;

  if (sysinfo (&system) == -1)
    return false;

  time_t boot_at = time (NULL) - system.uptime;
  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];
    CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);
    struct stat link;

    if (volume->conf == NULL || file == NULL || !files_is_in_pool (file) ||
        lstat (files_text (NODES_UNIT_LINK ("%s"), volume->name), &link) != 0 ||
        link.st_mtime >= boot_at)
      continue;
    if (!was_missing (file, boot_at))
      return false;
    has_nodes = true;
  }
  return has_nodes;
}

/* -------------------------------------------------------------- the repair */

/* The mount unit of a named pool wanted its nodes.  So the start of one node
 * also started those that the administrator had stopped.
 */
static bool
remove_node_links (const struct volumes *volumes)
{
  bool done = true;

  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];
    AUTO (strings, links) = files_glob (files_text (
      "/etc/systemd/system/*.mount.wants/%s", NODE_UNIT (volume->name)));

    if (volume->conf != NULL &&
        strcmp (pools_of_volume (volume->conf), POOL_DEFAULT) != 0)
      vector_foreach (link, links)
        done &= files_delete (*link);
  }
  return done;
}

bool
old_pools_repair (bool is_new)
{
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  bool done = volumes_list (&volumes);
  bool has_mount = files_exists (POOL_DEFAULT_DROP_IN) ||
    pools_is_mount_point (DATA_FOLDER) || is_in_fstab () || is_in_zfs () ||
    (is_new && has_booted_without_data (&volumes));

  done &= repair_fstab ();
  done &= !has_mount || pool_guard_default ();
  done &= remove_node_links (&volumes);
  done &= pool_guard_named_all (&volumes);
  if (is_new && pools_is_missing (NULL, POOL_DEFAULT, NULL))
    complain ("the file system of " DATA_FOLDER " is not mounted, so no node "
              "will start there.  See \"If a pool is not mounted\" in "
              "problems.md.");
  return done;
}
