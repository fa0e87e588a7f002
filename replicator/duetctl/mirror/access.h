/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * access.h: the ssh key of a mirror.  The side that connects has the private
 * key.  On the other side, the key can only run "duetctl mirror sync --second".
 */
#ifndef DUET_DUETCTL_ACCESS_H
#define DUET_DUETCTL_ACCESS_H

#include "line.h"

/* Returns the private key of the mirror NAME, and sets *PUBLIC_KEY.  Creates
 * the key if there is none.
 */
json_t *access_key (const char *name, json_t **public_key);
/* Lets PUBLIC_KEY log in to this machine.  NULL removes the mirror's key. */
bool access_authorize (const char *name, const char *public_key);
/* Returns an array with the ssh host keys of this machine. */
json_t *access_host_keys (void);
/* Saves the private KEY, and an array with the host keys of each host. */
bool access_save (const char *name, const json_t *key, const json_t *host_keys);
/* Removes the key from this machine, whichever side it is. */
bool access_remove (const char *name);

bool access_check_host (const char *host);
/* Connects to host number I of the mirror's settings. */
struct line *access_connect (const struct mirror *mirror, size_t i);

#endif /* DUET_DUETCTL_ACCESS_H */
