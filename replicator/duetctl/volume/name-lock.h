/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * name-lock.h: only one command at a time may change what a name stands for.
 *
 * A command locks the name on its own host, and later on the other one.  If
 * both hosts began at once, each would change its own copy, and then wait for
 * the other.  So the first lock is a claim (host/claim.h).
 */
#ifndef DUET_DUETCTL_NAME_LOCK_H
#define DUET_DUETCTL_NAME_LOCK_H

/* Like task_lock.  VIA reaches the other hosts, or is NULL. */
int name_lock (const char *name, const char *via, bool first);

#endif /* DUET_DUETCTL_NAME_LOCK_H */
