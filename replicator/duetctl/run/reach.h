/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reach.h: finds a path on which a node's host answers.
 */
#ifndef DUET_DUETCTL_REACH_H
#define DUET_DUETCTL_REACH_H

#include "conf/conf.h"

/* Does a server listen on PORT?  The server does not notice the test. */
bool reach_is_open (const char *address, unsigned port);

/* Does NODE's host accept or refuse a connection to PORT on each path?  Prints
 * an error otherwise.
 */
bool reach_check_port (const struct conf_node *node, unsigned port);

/* Returns the address of NODE for ssh: the first one that answers, or else the
 * first one.  The text is valid until the next call.
 */
const char *reach_address (const struct conf_node *node);

#endif /* DUET_DUETCTL_REACH_H */
