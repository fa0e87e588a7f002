/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reread-conf.c: reads VOLUME.conf again when the proxy is reloaded.  A reload
 * executes the proxy's binary again (upgrade.c).  The file is read after that
 * exec, so this also works when upgrading from an older release.
 */
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sysexits.h>
#include <unistd.h>

#include "reread-conf.h"
#include "conf/server-command.h"
#include "handover.h"
#include "base/notice.h"
#include "proxy/proxystate.h"

static const char check_option[] = "--check";

/* Returns the command line for the file PATH.  Returns NULL with the reason in
 * ERROR if the file is wrong.
 */
static struct command *
read_command (const char *path, char error[CONF_ERROR])
{
  struct volume_conf *conf = conf_read (path, error);
  char *copy = strdup (path), *volume, *end;
  struct command *command;

  if (conf == NULL || copy == NULL) {
    free (copy);
    conf_free (conf);
    return NULL;
  }
  volume = basename (copy);
  end = strrchr (volume, '.');
  if (end != NULL)
    *end = '\0';
  /* The sockets are open already.  With LISTEN_FDS, the command has no -U. */
  setenv ("LISTEN_FDS", "0", 1);
  command = server_command_new (conf, volume, true);
  unsetenv ("LISTEN_FDS");
  server_command_prepare_keys (command, conf, true);
  if (command->error != NULL) {
    snprintf (error, CONF_ERROR, "%s", command->error);
    server_command_free (command);
    command = NULL;
  }
  free (copy);
  conf_free (conf);
  return command;
}

static bool
is_same (char *const *words, char *const *others)
{
  while (*words != NULL && *others != NULL && strcmp (*words, *others) == 0) {
    words++;
    others++;
  }
  return *words == NULL && *others == NULL;
}

/* Exits if the state= file in WORDS cannot be loaded.  This check runs before a
 * live upgrade, while the running proxy still holds the file's lock.  So a
 * locked file is accepted.
 */
static void
check_state (char *const *words)
{
  static const char key[] = "state=";
  struct proxystate state;
  const char *why;
  int lock;

  for (; *words != NULL; words++) {
    if (strncmp (*words, key, strlen (key)) != 0)
      continue;
    lock = proxystate_load (*words + strlen (key), &state, &why);
    if (lock != -1)
      close (lock);
    else if (errno != EAGAIN) {
      notice_error ("%s: %m: %s", *words, why);
      exit (EX_CONFIG);
    }
  }
}

void
reread_conf (char **words)
{
  const char *path = getenv ("DUET_CONF");
  bool checks = words[1] != NULL && strcmp (words[1], check_option) == 0;
  /* Number of leading arguments that do not come from VOLUME.conf. */
  size_t options = checks ? 2 : 1;
  char *fresh[COMMAND_WORDS + 2] = { words[0], words[1] };
  char error[CONF_ERROR] = "out of memory";
  struct command *command;

  if (path == NULL || (!checks && !handover_exists ()))
    return;
  command = read_command (path, error);
  if (command == NULL) {
    notice_error ("%s", error);
    if (checks)
      exit (EX_CONFIG);
    return; /* keep the old arguments */
  }
  memcpy (fresh + options, command->words + 1,
          command->count * sizeof fresh[0]);
  if (is_same (words, fresh)) {
    if (checks)
      check_state (words);
  }
  else {
    execv ((const char *) getauxval (AT_EXECFN), fresh);
    notice_error ("%s: %m", words[0]);
    if (checks)
      exit (EXIT_FAILURE);
  }
  server_command_free (command);
}
