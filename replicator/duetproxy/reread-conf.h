/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reread-conf.h: reads VOLUME.conf again when a proxy that duet-start has
 * started is reloaded.
 */
#ifndef DUET_REREAD_CONF_H
#define DUET_REREAD_CONF_H

/* Call this first in main.  If VOLUME.conf results in other arguments than
 * WORDS, the program starts again with these.  This happens only in the new
 * program after a reload, and in the --check that the old one runs before.  If
 * the file is wrong, --check ends with EX_CONFIG.
 */
void reread_conf (char **words);

#endif /* DUET_REREAD_CONF_H */
