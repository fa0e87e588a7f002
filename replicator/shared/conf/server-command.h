/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * server-command.h: the command line of the nbdkit that VOLUME.conf describes.
 */
#ifndef DUET_SERVER_COMMAND_H
#define DUET_SERVER_COMMAND_H

#include <stddef.h>
#include <stdio.h>

#include "conf.h"

enum { COMMAND_WORDS = CONF_LINES_MAX + 32 };

struct command {
  char *words[COMMAND_WORDS + 1]; /* the list ends with NULL */
  size_t count;
  char *error; /* message for the first error; NULL: no error */
};

/* Creates the command for the node of VOLUME on this machine.  If PROXY is
 * true, creates the command for the volume's proxy instead.
 */
struct command *server_command_new (const struct volume_conf *conf,
                                    const char *volume, bool proxy);

/* Checks the keys and certificates between clients and nodes.  Call this before
 * the command runs.  nbdkit does not accept key files with DOS line ends or a
 * byte order mark, so it gets a clean copy of such a file, beside the control
 * socket.
 */
void server_command_prepare_keys (struct command *command,
                                  const struct volume_conf *conf, bool proxy);
void server_command_free (struct command *command);

/* Prints the command, escaped so that it can be pasted into a shell. */
void server_command_print (FILE *out, const struct command *command);

/* Prints each value that was converted to canonical form, such as "1s" to
 * "1000".
 */
void server_command_print_converted (FILE *out, const char *prefix,
                                     const struct volume_conf *conf,
                                     bool proxy);

#endif /* DUET_SERVER_COMMAND_H */
