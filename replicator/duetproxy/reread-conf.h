/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reread-conf.h: reads VOLUME.conf again when a proxy that duet-start has
 * started is reloaded.
 */
#ifndef DUET_REREAD_CONF_H
#define DUET_REREAD_CONF_H

/* Rereads VOLUME.conf.  If it yields arguments that differ from WORDS, executes
 * the program again with the new ones.  This happens only during a reload: in
 * the new program, and in the preceding --check, which exits with EX_CONFIG if
 * the file is invalid.  Call this first in main.
 */
void reread_conf (char **words);

#endif /* DUET_REREAD_CONF_H */
