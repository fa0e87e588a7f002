/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upgrade.h: live upgrade.  The proxy calls exec on the installed binary, so
 * the process id stays the same.  Its clients stay connected.  The arguments
 * stay the same, unless VOLUME.conf has changed (reread-conf.h).
 */
#ifndef DUET_UPGRADE_H
#define DUET_UPGRADE_H

#include "client.h"
#include "handover.h"
#include "listen.h"

/* Remembers the arguments WORDS for the exec.  Call this before the options are
 * parsed.
 */
void upgrade_init (char **words);
/* Returns the saved state of the predecessor, or NULL after a normal start. */
struct handover *upgrade_inherited (void);

/* Registers the objects that a live upgrade saves.  Loads the state of the
 * predecessor, if there is one, into PROXY.
 */
void upgrade_ready (struct proxy *proxy, struct listeners *listeners,
                    struct clients *clients);
/* Lets the loop restore the clients of the predecessor.  Call this before the
 * loop starts.
 */
void upgrade_take_clients (void);

/* Called in each event loop iteration. */
void upgrade_step (void);
/* Does the upgrade, in the main thread.  Returns only if it fails.  The working
 * directory is then the one in which the program was started.
 */
void upgrade_run (void);

#endif /* DUET_UPGRADE_H */
