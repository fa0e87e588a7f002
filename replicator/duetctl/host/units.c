/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * units.c: starts and stops the systemd units of a volume on this machine.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "files.h"
#include "base/clock.h"
#include "base/fileio.h"
#include "health/pool-state.h"
#include "left-files.h"
#include "metadata.h"
#include "pool.h"
#include "unit-log.h"
#include "unit-state.h"

#define UNIT_FOLDER "/etc/systemd/system"
#define RELOAD_FILE "/run/duet-reload"

enum {
  UNITS_MAX = 4, /* units in one call of systemctl */
  PROXY_RELOAD_ATTEMPTS = 10,
  RELOAD_MS = 5000,         /* to request a reload */
  FULL_BYTES = 1024 * 1024, /* a disk with less free space counts as full */
};

bool
units_has_systemd (void)
{
  return access ("/run/systemd/system", F_OK) == 0;
}

void
units_start_page (void)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  if (conf_find (pair, "host-http") != NULL)
    run_quietly (
      WORDS ("systemctl", "start", "--no-block", "duet-status.service"));
}

bool
units_is_enabled (const char *unit)
{
  return run_quietly (WORDS ("systemctl", "is-enabled", unit)) == 0;
}

bool
units_is_active (const char *unit)
{
  return run_quietly (WORDS ("systemctl", "is-active", unit)) == 0;
}

/* systemctl does not sync the links that it creates and deletes. */
static bool
sync_links (void)
{
  AUTO (strings, folders) = files_glob (UNIT_FOLDER "/{,*.wants/,*.requires/}");

  vector_foreach (folder, folders)
    if (fileio_sync_folder (*folder) != 0 && errno != ENOENT)
      return fail_with (false, "%s cannot be synced: %s", *folder,
                        strerror (errno));
  return true;
}

bool
units_set_enabled (const char *const *units, bool enabled)
{
  const char *words[UNITS_MAX + 4] = { "systemctl",
                                       enabled ? "enable" : "disable",
                                       "--quiet" };

  for (size_t i = 0; units[i] != NULL; i++) {
    assert (i < UNITS_MAX);
    words[3 + i] = units[i];
  }
  /* systemctl can fail after it has changed some links. */
  bool changed = run_program (words) == 0;
  return sync_links () && changed;
}

/* One reload serves all volumes that are created within a minute.  systemd-run
 * fails if the unit is running, and that unit then finds the file.  systemd 252
 * would warn about a semicolon in the script.
 */
static void
reload_later (void)
{
  run_set_timeout (0);
  if (files_save_text (RELOAD_FILE, "", 0600))
    run_limited (
      WORDS ("systemd-run", "--quiet", "--collect", "--unit=duet-reload",
             "--description=duet: reload systemd after new volumes", "sh", "-c",
             "while sleep 60 && rm " RELOAD_FILE " 2> /dev/null\n"
             "do systemctl daemon-reload\ndone"),
      RUN_SILENT, RELOAD_MS);
}

/* Enables the units with --root, which skips the reload of systemd.  That takes
 * longer with each volume, and a node starts without it.  But until a reload,
 * "systemctl isolate" would stop the new units.  --no-reload would skip it too,
 * but systemd 257 then warns about each unit.
 */
static bool
enable_instances (const char *node, const char *socket)
{
  static bool will_reload;

  if (!will_reload && units_has_systemd ())
    will_reload = atexit (reload_later) == 0;
  return units_set_enabled (WORDS ("--root=/", node, socket), true);
}

/* Starts or stops units without waiting for other jobs.  The caller may belong
 * to a unit that is being stopped and is ordered after them.  An ordinary job
 * would then wait for its own caller.
 */
#define run_job(verb, ...)                          \
  run_program (WORDS ("systemctl", verb, "--quiet", \
                      "--job-mode=ignore-dependencies", __VA_ARGS__))

/* Reads the links, because "systemctl is-enabled" costs milliseconds a unit. */
bool
units_are_enabled (const char *name)
{
  return files_exists (files_text (NODES_UNIT_LINK ("%s"), name)) &&
    files_exists (files_text (UNIT_FOLDER "/sockets.target.wants/%s",
                              SOCKET_UNIT (name)));
}

/* Enables and starts both units.  "duetctl finish" retries as long as the peer
 * is away, and each enable_instances causes a reload of systemd.  So enabled
 * units are only started.
 */
static bool
enable_and_start (const char *name)
{
  const char *node = NODE_UNIT (name), *socket = SOCKET_UNIT (name);
  bool enabled = units_are_enabled (name) ? sync_links ()
                                          : enable_instances (node, socket);

  return enabled && run_job ("start", socket, node) == 0;
}

/* With --quiet, systemctl does not report a job that fails. */
static bool
run_and_report (const char *verb, const char *unit)
{
  uint64_t began_us = clock_read_us (CLOCK_REALTIME);

  if (run_job (verb, unit) == 0)
    return true;
  CLEANUP_FREE char *reason = unit_log_reason (unit, began_us);

  return fail_with (false, "systemctl %s %s has failed: %s", verb, unit,
                    reason);
}

/* A failed node has left its role to a peer that was in sync. */
bool
units_may_stop_node (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  AUTO (node_status, status) = volume_ask_status (name, conf);
  const char *file = status.missing_file;
  enum core_state state = status.state.state;

  if (file == NULL || state == STATE_FAILED || state == STATE_SYNCING)
    return true;
  return fail_with (false,
                    "%s: %s was deleted or replaced, and the node may have its "
                    "last copy open.  Wait until duetctl status %s shows that "
                    "it is back.",
                    name, file, name);
}

bool
units_run_job (const char *verb, const char *program, const char *name)
{
  if (strcmp (program, "duet") == 0 && strcmp (verb, "start") != 0 &&
      !units_may_stop_node (name))
    return false;
  return run_and_report (verb, files_text ("%s@%s.service", program, name));
}

/* During a shutdown, systemd refuses a start job even for a unit that runs. */
bool
units_start_if_inactive (const char *unit)
{
  return units_is_active (unit) || run_and_report ("start", unit);
}

bool
units_stop_if_active (const char *unit)
{
  return !units_is_active (unit) || run_and_report ("stop", unit);
}

bool
units_start_proxy (const char *name)
{
  const char *socket = SOCKET_UNIT (name);
  const char *path = files_text (PROXY_SOCKET, name);

  if (!units_has_systemd ())
    return true;
  if (!units_is_active (socket)) {
    /* The unit would replace the socket of a proxy that was started by hand. */
    if (access (path, F_OK) == 0 && !units_is_enabled (socket))
      return true;
    if (!run_and_report ("start", socket))
      return false;
  }
  return units_start_if_inactive (PROXY_UNIT (name));
}

bool
units_is_shutdown (void)
{
  return run_quietly (WORDS (
           "sh", "-c", "[ \"$(systemctl is-system-running)\" = stopping ]")) ==
    0;
}

long
units_main_pid (const char *program, const char *name)
{
  AUTO (strings, units) = {};

  lists_add_text (&units, "%s@%s.service", program, name);
  AUTO (counts, pids) = unit_state_main_pids (units);

  return (long) lists_get_count (pids, units.at[0]);
}

/* Is the pool of the volume NAME full?  Sets FOLDER to its folder. */
static bool
is_disk_full (const char *name, char folder[POOL_PATH])
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  struct statvfs disk;

  pools_data_folder (conf, pools_of_volume (conf), folder);
  return statvfs (folder, &disk) == 0 && disk.f_blocks > 0 &&
    ((uint64_t) disk.f_bavail * disk.f_frsize < FULL_BYTES ||
     (disk.f_files > 0 && disk.f_favail == 0));
}

/* The node reports a missing file itself. */
static bool
commit_file (const char *path)
{
  if (fileio_commit (path) == 0 || errno == ENOENT)
    return true;
  return fail_with (false, "%s cannot be synced: %s", path, strerror (errno));
}

/* A user may have written the configuration or a key just before.  Returns
 * false after printing an error.
 */
static bool
commit_configuration (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  bool done = conf == NULL ||
    (commit_file (conf->path) &&
     (conf->pair == NULL || commit_file (conf->pair->path)));

  for (size_t i = 0; conf != NULL && done && i < conf->count; i++)
    if (conf_is_key_file (&conf->lines[i]))
      done = commit_file (conf->lines[i].value);
  return done;
}

int
units_start (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  uint64_t began_us = clock_read_us (CLOCK_REALTIME);
  char folder[POOL_PATH];

  if (conf_is_elsewhere (conf))
    return enable_instances (SOCKET_UNIT (name), NULL) &&
        run_and_report ("start", SOCKET_UNIT (name))
      ? EXIT_OK
      : EXIT_REFUSED;
  if (left_files_has (conf))
    return pool_guard_named (name, conf) &&
        enable_instances (NODE_UNIT (name), SOCKET_UNIT (name)) &&
        run_and_report ("start", SOCKET_UNIT (name))
      ? EXIT_OK
      : EXIT_REFUSED;
  if (!commit_configuration (name) || !pool_prepare_unit (name))
    return EXIT_REFUSED;
  /* If the system disk is full, the check of the pool remembers it later. */
  if (enable_and_start (name)) {
    metadata_remember (name, conf);
    return EXIT_OK;
  }
  if (is_disk_full (name, folder))
    return fail_with (
      EXIT_REFUSED,
      "%s: its units do not start, and %s is full.  Make space there.", name,
      folder);
  CLEANUP_FREE char *reason = unit_log_reason (NODE_UNIT (name), began_us);

  return fail_with (EXIT_REFUSED, "%s: its units do not start: %s", name,
                    reason);
}

bool
units_is_connected (const char *name)
{
  AUTO (node_status, status) = find_node_status (name);

  return status.state.is_connected;
}

/* systemctl reports success for a masked unit, but leaves it enabled. */
static bool
disable_node (const char *name)
{
  return units_set_enabled (WORDS ("--root=/", NODE_UNIT (name)), false) &&
    (unlink (files_text (NODES_UNIT_LINK ("%s"), name)) != 0 || sync_links ());
}

/* A node cannot end while its disk hangs, so duetctl does not wait for it. */
static int
stop_node (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  return pool_state_of (pools_of_volume (conf)) == POOL_IS_HUNG
    ? run_job ("stop", "--no-block", NODE_UNIT (name))
    : run_job ("stop", NODE_UNIT (name));
}

bool
units_halt_node (const char *name)
{
  if (stop_node (name) == 0)
    return true;
  return fail_with (false,
                    "systemctl stop %s has failed: journalctl -u %s shows why.",
                    NODE_UNIT (name), NODE_UNIT (name));
}

bool
units_stop (const char *name)
{
  enum { NOT_INSTALLED = 5 }; /* an exit status of systemctl */
  const char *units[] = { ATTACH_UNIT (name), SOCKET_UNIT (name),
                          PROXY_UNIT (name), NODE_UNIT (name), NULL };

  /* Without the proxy, programs that use the device would wait forever. */
  nbd_device_detach (name, true);
  /* This also fails if a unit is not installed.  But an enabled node would
   * start at the next boot, perhaps with only a part of its files.
   */
  if (!units_set_enabled (units, false) &&
      files_exists (files_text (NODES_UNIT_LINK ("%s"), name)) &&
      !disable_node (name))
    return fail_with (false,
                      "%s: systemd did not disable the node.  Check systemctl "
                      "status duet@%s, and run the same command again.",
                      name, name);
  /* The node is last. */
  for (size_t i = 0; units[i + 1] != NULL; i++)
    run_job ("stop", units[i]);
  int status = stop_node (name);

  if (status != 0 && status != NOT_INSTALLED && units_has_systemd ())
    return fail_with (
      false,
      "%s: systemd did not stop the node.  Check systemctl status "
      "duet@%s, and run the same command again.",
      name, name);
  pool_remove_from_unit (name);
  /* systemd leaves the file of a stopped socket unit. */
  unlink (files_text (PROXY_SOCKET, name));
  return true;
}

bool
units_stop_node (const char *name)
{
  if (!disable_node (name))
    return fail_with (false, "systemctl disable %s has failed.",
                      NODE_UNIT (name));
  if (!units_halt_node (name))
    return false;
  pool_remove_from_unit (name);
  return true;
}

bool
units_reload_proxy (const char *name)
{
  return units_main_pid ("duetproxy", name) == 0 ||
    units_run_job ("reload", "duetproxy", name);
}

/* A proxy refuses a reload if no node flushes its writes within 2 s.  A node
 * that has just restarted may not serve yet, and then gets these writes again.
 */
bool
units_reload_proxy_patiently (const char *name)
{
  bool is_done = false;

  complain_silence (true);
  for (int i = 1; i < PROXY_RELOAD_ATTEMPTS && !is_done; i++)
    is_done = units_reload_proxy (name);
  complain_silence (false);
  return is_done || units_reload_proxy (name);
}
