/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * secrets.h: removes passwords from text that is stored or passed on.
 */
#ifndef DUET_DUETCTL_SECRETS_H
#define DUET_DUETCTL_SECRETS_H

/* Returns a copy of TEXT, which the caller frees.  It lacks the password in a
 * URI, and the value after a word such as "password", "secret" or "token".
 */
char *secrets_hide (const char *text);

#endif /* DUET_DUETCTL_SECRETS_H */
