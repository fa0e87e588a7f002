/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guard.h: lets the proxy end or reload while one of its threads hangs in the
 * disk.  Only the main thread may call these functions.
 */
#ifndef DUET_GUARD_H
#define DUET_GUARD_H

#include <signal.h>
#include <sys/types.h>

#define GUARD_NAME "duet-guard" /* of the process */

/* SIGNALS are the blocked signals that the proxy waits for, with SIGIO. */
void guard_init (const sigset_t *signals);
/* Returns the next of these signals.  If systemd's main process was killed, it
 * returns SIGTERM.
 */
int guard_wait_for_signal (void);

/* Starts the guard, unless it runs.  Returns false, with errno, if that fails.
 */
bool guard_start (void);
/* Ends the guard, unless it is systemd's main process.  Returns false if the
 * guard still runs.
 */
bool guard_stop (void);
/* Returns 0 if there is no guard. */
pid_t guard_pid (void);

/* Call this before the proxy exits with success. */
void guard_prepare_exit (int status);
/* Ends this process.  The guard, which must run, then executes PROGRAM. */
_Noreturn void guard_exec (const char *program, char **words);

#endif /* DUET_GUARD_H */
