/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reload.h: duetproxy --reload=PID upgrades a running proxy (upgrade.h), and
 * reports the result.
 */
#ifndef DUET_RELOAD_H
#define DUET_RELOAD_H

/* Reloads the proxy with the process id TEXT.  Returns the exit status: 0 if
 * the new program serves, or 1 after an error message.
 */
int reload_proxy (const char *text);

/* Reports the result to the waiting duetproxy --reload.  ERROR is NULL after
 * success.  Does nothing if the reload was started by a plain signal.
 */
void reload_report (const char *error);

/* If the new program gets another process id, the old one calls
 * reload_name_predecessor.  Each program calls reload_init at its start.
 */
void reload_name_predecessor (void);
void reload_init (void);

#endif /* DUET_RELOAD_H */
