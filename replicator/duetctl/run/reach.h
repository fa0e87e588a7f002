/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reach.h: finds a path on which a node's host answers.
 */
#ifndef DUET_DUETCTL_REACH_H
#define DUET_DUETCTL_REACH_H

#include "conf/conf.h"
#include "duetctl/record/record.h"

enum { SSH_PORT = 22 };

/* Does a server listen on PORT?  The server does not notice the test. */
bool reach_is_open (const char *address, unsigned port);

/* Returns the port of HOST's ssh server.  HOST may be NULL. */
unsigned reach_ssh_port (const struct record_host *host);

/* Returns the address of NODE for ssh: the first one on which a server
 * listens, or else on which the host answers.  The text is valid until the next
 * call.
 */
const char *reach_address (const struct conf_node *node);
/* Does NODE's ssh server listen?  A host without power costs two seconds, and
 * is then not tested for a while.  NODE may be NULL.
 */
bool reach_has_ssh (const struct conf_node *node);

/* A hung host has an open port, so each call to it waits for its time limit.  A
 * caller that runs several commands under a lock names a folder in the variable
 * DUET_HUNG_HOSTS.  The commands then wait only once for each host, and leave a
 * file with its name there.  Afterwards, that host counts as unreachable.
 */
bool reach_is_under_lock (void);
void reach_note_hung (const char *name);
bool reach_is_hung (const char *name);

#endif /* DUET_DUETCTL_REACH_H */
