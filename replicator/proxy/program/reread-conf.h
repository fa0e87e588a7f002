/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reread-conf.h: reads VOLUME.conf again when the proxy is reloaded.  This
 * applies only to a proxy that was started by duet-start.
 */
#ifndef DUET_REREAD_CONF_H
#define DUET_REREAD_CONF_H

/* Rereads VOLUME.conf.  If the file yields arguments that differ from WORDS,
 * executes the program again with the new arguments.  Call this first in main.
 *
 * The function acts only during a reload.  A reload runs duetproxy twice: first
 * with --check as a test, then to replace the running proxy.  Both runs reread
 * the file.  If the file is invalid, the --check run exits with EX_CONFIG.
 */
void reread_conf (char **words);

#endif /* DUET_REREAD_CONF_H */
