/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * audit.h: stores the commands that change something, with their user.
 */
#ifndef DUET_DUETCTL_AUDIT_H
#define DUET_DUETCTL_AUDIT_H

#include "duetctl/commands.h"

/* Keeps the command line, before getopt changes its order. */
void audit_remember (int count, char **words);
/* The command acts on VOLUME, even if the user has named none. */
void audit_choose_volume (const char *volume);
/* Does COMMAND change nothing, whatever options the user gives? */
bool audit_only_reads (const struct duetctl_command *command);
/* Has a user or a script typed LINE, and does it change something? */
bool audit_changes_something (const struct command_line *line);
/* The same, also for the routine runs of timers and of other hosts. */
bool audit_can_change (const struct command_line *line);
/* Called before LINE runs, and with its exit STATUS. */
void audit_begin (const struct command_line *line);
void audit_end (const struct command_line *line, int status);

#endif /* DUET_DUETCTL_AUDIT_H */
