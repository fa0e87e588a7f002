/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * source-login.h: root of the source could erase the states if it could log in
 * at the mirror.  So each host of the source names its own keys, and the mirror
 * reports those that it accepts.  Only "mirror add" revokes them, because a
 * round must not be able to lock anybody out.
 */
#ifndef DUET_DUETCTL_MIRROR_SOURCE_LOGIN_H
#define DUET_DUETCTL_MIRROR_SOURCE_LOGIN_H

#include "mirror.h"

/* On the source: maps each key of root to this host's name. */
struct pairs source_login_describe (void);

/* The other functions run at the mirror NAME. */

/* Remembers those of the described KEYS that can log in.  */
void source_login_note (const char *name, struct pairs keys);
/* Returns the hosts whose keys can still log in. */
struct strings source_login_list (const char *name);
/* Revokes these keys, unless they are needed.  Returns a sentence about the
 * result, which is empty if there was no login.  The caller frees it.  Returns
 * NULL after an error.
 */
char *source_login_revoke (const char *name);

#endif /* DUET_DUETCTL_MIRROR_SOURCE_LOGIN_H */
