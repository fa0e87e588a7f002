/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * root-keys.h: root's ssh keys on this machine, and the keys that may log in as
 * root.  Each key is its text in base64.
 */
#ifndef DUET_DUETCTL_ROOT_KEYS_H
#define DUET_DUETCTL_ROOT_KEYS_H

#include "files.h"

/* Returns an array with the keys whose private part root has. */
json_t *root_keys_own (void);
/* Returns an object with each key that may run any command.  The value is the
 * HOST of its comment root@HOST, or "".
 */
json_t *root_keys_authorized (void);
/* Does a cluster of Proxmox VE share these logins among its hosts? */
bool root_keys_are_shared (void);

/* Returns an array with the lines of authorized_keys, or NULL after printing an
 * error.
 */
json_t *root_keys_read_lines (void);
/* Replaces that file.  Returns false after printing an error. */
bool root_keys_write_lines (const json_t *lines);
/* Turns the logins of KEYS, an object, into comments.  Returns like that. */
bool root_keys_revoke (const json_t *keys);

#endif /* DUET_DUETCTL_ROOT_KEYS_H */
