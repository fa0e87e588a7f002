/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * root-keys.h: root's ssh keys on this machine, and the keys that may log in as
 * root.  Each key is its text in base64.
 */
#ifndef DUET_DUETCTL_ROOT_KEYS_H
#define DUET_DUETCTL_ROOT_KEYS_H

#include "files.h"

/* Returns the keys whose private part root has. */
struct strings root_keys_own (void);
/* Returns each key that may run any command.  The value is the HOST of its
 * comment root@HOST, or "".
 */
struct pairs root_keys_authorized (void);
/* Does a cluster of Proxmox VE share these logins among its hosts? */
bool root_keys_are_shared (void);

/* Adds the lines of authorized_keys to LINES.  They may be in any encoding.
 * This function and the next two return false after printing an error.
 */
bool root_keys_read_lines (struct strings *lines);
/* Replaces that file. */
bool root_keys_write_lines (struct strings lines);
/* Turns the logins of KEYS into comments. */
bool root_keys_revoke (struct pairs keys);

#endif /* DUET_DUETCTL_ROOT_KEYS_H */
