/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * witness.h: what other commands need of "duetctl witness".
 */
#ifndef DUET_DUETCTL_WITNESS_H
#define DUET_DUETCTL_WITNESS_H

/* Gives the pair a new instance on the same machine, because a retired host has
 * the key of the present one.  Returns the exit status.
 */
int witness_renew (const char *peer_via);

#endif /* DUET_DUETCTL_WITNESS_H */
