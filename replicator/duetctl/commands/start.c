/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * start.c: duet-start runs the nbdkit that VOLUME.conf describes.  `duetctl
 * check` shows its command line, or the errors in VOLUME.conf.
 */
#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "duetctl/apply/apply.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "conf/exposure.h"
#include "duetctl/host/files.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/metadata.h"
#include "duetctl/host/pool.h"
#include "duetctl/migrate/migrate.h"
#include "duetctl/record/record.h"
#include "conf/server-command.h"

enum {
  NAME_MS = 90000, /* less than the TimeoutStartSec= of a proxy */
  PASSWORD_BYTES = 16,
};

static int
refuse_start (const char *error)
{
  fprintf (stderr, "duet-start: %s\n", error);
  return EX_CONFIG;
}

static int
start (const struct volume_conf *conf, const char *volume, bool proxy,
       bool print)
{
  struct command *command = server_command_new (conf, volume, proxy);
  char why[POOL_WHY];
  int status = EX_OK;

  if (!print)
    server_command_prepare_keys (command, conf, proxy);
  if (!print && !proxy && conf->key != 0)
    restart_use_applied (volume, command);
  if (command->error != NULL)
    status = refuse_start (command->error);
  else if (print)
    server_command_print (stdout, command);
  else if (!proxy && conf->pair != NULL && record_retires_this_host ())
    status = refuse_start (RECORD_RETIRED);
  else if (!proxy &&
           (pools_is_missing_for (conf, why) ||
            pool_has_other_label (conf, pools_of_volume (conf), why)))
    status = refuse_start (why);
  else if (!proxy && left_files_blocks (volume, conf))
    status = refuse_start (
      "the volumes have changed while the pool was down.  The node starts "
      "automatically when its files have their new name.");
  else if (!proxy && sync_awaits_files (volume, conf))
    status = refuse_start (
      "the new copy is not in its place yet.  duetctl list "
      "shows why.  The node then starts automatically.");
  else {
    server_command_print_converted (stderr, "duet-start: ", conf, proxy);
    /* With DUET_CONF, the plugin can report the line of an invalid parameter.
     */
    setenv ("DUET_CONF", conf->path, 1);
    if (!proxy && metadata_has_existed (volume, conf))
      setenv ("DUET_HAS_EXISTED", "1", 1);
    execvp (command->words[0], command->words);
    fprintf (stderr, "duet-start: %s: %s\n", command->words[0],
             strerror (errno));
    status = EX_UNAVAILABLE;
  }
  server_command_free (command);
  return status;
}

static bool
create_password (void)
{
  const char *path = conf_password_file ();
  const struct group *group = getgrnam ("duet");
  char hex[2 * PASSWORD_BYTES + 1];

  if (files_exists (path))
    return true;
  shared_files_random_hex (hex, PASSWORD_BYTES);
  return fileio_replace (path, files_text ("%s\n", hex), 0640,
                         group != NULL ? group->gr_gid : FILEIO_OWN_GROUP) ==
    0 ||
    fail_with (
           false,
           "%s cannot be written: %s.  Until it exists, each local user can "
           "read the status pages.",
           path, strerror (errno));
}

static int
after_install (void)
{
  bool has_password = create_password ();

  return migrate_after_install () && has_password ? EX_OK : EX_CANTCREAT;
}

int
start_main (int count, char **words)
{
  bool print = count > 1 && strcmp (words[1], "--print") == 0;
  char error[CONF_ERROR];

  if (count == 2 && strcmp (words[1], "--after-install") == 0)
    return after_install ();
  if (count == 3 && strcmp (words[1], "--after-upgrade") == 0)
    return keep_defaults (words[2]) ? EX_OK : EX_CANTCREAT;
  if (count == 3 && strcmp (words[1], "--after-mount") == 0)
    return pool_start_nodes (words[2]) ? EX_OK : EX_UNAVAILABLE;
  words += 1 + print;
  count -= 1 + print;
  if (count != 2 ||
      (strcmp (words[0], "node") != 0 && strcmp (words[0], "proxy") != 0))
    return refuse_start ("usage: duet-start [--print] node|proxy VOLUME");
  const char *role = words[0], *volume = words[1];
  CLEANUP_FREE char *path = conf_path (volume);
  if (path == NULL)
    return refuse_start (files_text (
      "%.200s: a volume's name consists of letters, digits, _ . and -",
      volume));
  /* The unit starts again, and its socket keeps the waiting clients. */
  if (!print && strcmp (role, "proxy") == 0 &&
      !known_names_await (volume, clock_ms () + NAME_MS))
    return EX_TEMPFAIL;
  CLEANUP_CONF struct volume_conf *conf = conf_read (path, error);
  if (conf == NULL)
    return refuse_start (error);
  return start (conf, volume, strcmp (role, "proxy") == 0, print);
}

/* ------------------------------------------------------------ duetctl check */

/* Prints the command that the volume's unit would run.  pair.conf has no units,
 * so it is only checked.  Returns false after printing an error.
 */
static bool
show_command (const struct volume_conf *conf, const char *volume, bool proxy)
{
  struct command *command = server_command_new (conf, volume, proxy);
  bool good = command->error == NULL;

  if (!good)
    complain ("%s", command->error);
  else if (!volume_is_pair_conf (volume, conf)) {
    printf ("%s@%s would run%s:\n  ", proxy ? "duetproxy" : "duet", volume,
            proxy ? " at a client" : " here");
    server_command_print (stdout, command);
  }
  server_command_free (command);
  return good;
}

/* Checks the keys, certificates and passwords that a node of CONF reads.
 * Returns false after printing an error.
 */
static bool
check_key_files (const struct volume_conf *conf)
{
  bool good = true;

  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    if (!conf_is_key_file (line) || access (line->value, R_OK) == 0)
      continue;
    complain ("%s:%u: %s=%s: %s.  %s", line->path, line->line, line->key,
              line->value, strerror (errno),
              strchr (line->value, ';') != NULL
                ? "Begin a comment after a value with #."
                : "Copy the file to this host, or correct the line.");
    good = false;
  }
  return good;
}

static bool
check_volume (const char *volume)
{
  char error[CONF_ERROR], host[CONF_HOST];
  CLEANUP_FREE char *path = conf_path (volume);
  bool good;
  int me;

  if (path == NULL || (access (path, F_OK) == -1 && errno == ENOENT)) {
    volume_report_missing (volume);
    return false;
  }
  CLEANUP_CONF struct volume_conf *conf = conf_read (path, error);
  if (conf == NULL)
    return fail_with (false, "%s", error);
  me = conf_this_node (conf, host);
  if (volume_is_pair_conf (volume, conf))
    printf ("%s: settings for all volumes\n", conf->path);
  else
    printf ("%s: volume %s\n", conf->path, volume);
  for (int i = 0; i < conf->node_count; i++)
    printf ("node %s at %s%s\n", conf->nodes[i].name, conf->nodes[i].address,
            i == me ? ", this machine" : "");
  /* If the host was renamed, the node's command names the line to change. */
  bool is_node = me != -1 || nodes_is_enabled (volume);
  if (!is_node)
    printf (
      "this machine, %s, is not a node of the volume, but may be a client\n",
      host);
  server_command_print_converted (stdout, "", conf, false);
  server_command_print_converted (stdout, "", conf, true);
  good = !is_node || show_command (conf, volume, false);
  good = show_command (conf, volume, true) && good;
  good = good && (!is_node || check_key_files (conf));
  good = good && conf_files_check_places (conf) &&
    conf_access_check (conf, (struct flags){});
  if (good && exposure_of_conf (conf))
    printf ("warning: the NBD port needs no key, so " EXPOSURE_RISK
            ":\n  set nbd-tls-psk= in %s, see duet.conf(5)\n",
            conf->path);
  return good;
}

int
run_check (const struct command_line *line)
{
  const char *path = conf_folder ();
  char found[CONF_VOLUME];
  unsigned count = 0;
  bool good = true;
  DIR *folder;

  if (!volumes_check_access ())
    return EXIT_REFUSED;
  if (line->volume != NULL)
    return check_volume (line->volume) ? EXIT_OK : EXIT_REFUSED;
  folder = opendir (path);
  if (folder == NULL)
    return fail_with (EXIT_REFUSED,
                      "%s: %s\n"
                      "Each volume needs such a file: see duet.conf(5).",
                      path, strerror (errno));
  while (conf_next (folder, found)) {
    if (count++ > 0)
      printf ("\n");
    good = check_volume (found) && good;
  }
  closedir (folder);
  if (count == 0)
    complain ("%s: there is no VOLUME.conf in it: duet.conf(5).", path);
  return good && count > 0 ? EXIT_OK : EXIT_REFUSED;
}
