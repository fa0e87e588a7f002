/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unit-state.h: how a unit runs, and whether it could start again.
 */
#ifndef DUET_DUETCTL_UNIT_STATE_H
#define DUET_DUETCTL_UNIT_STATE_H

#include "base/lists.h"

/* Returns the main process id of each service in UNITS, by its name.  A service
 * that does not run has 0.  Starts no program, so it suits any number of units.
 */
struct counts unit_state_main_pids (struct strings units);
/* Returns the words of the command line of the process PID.  The list is empty
 * if there is no such process.
 */
struct strings unit_state_command (long pid);
/* Does UNIT run a program whose file an upgrade has replaced? */
bool unit_state_is_replaced (const char *unit);
bool unit_state_is_masked (const char *unit);

#endif /* DUET_DUETCTL_UNIT_STATE_H */
