/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy.h: the volumes at the mirror.  A copy is a volume with one node, and its
 * states are snapshots.  Each function can be repeated after an interruption.
 */
#ifndef DUET_DUETCTL_COPY_H
#define DUET_DUETCTL_COPY_H

#include "mirror.h"

/* Creates the copy NAME if it does not exist, and starts its node. */
bool copy_start (const char *name, uint64_t size);
bool copy_delete (const char *name);

/* Checks that this machine can have ordinary volumes.  If it has no pair.conf,
 * writes one with a single node.
 */
bool copy_prepare_pair (void);
/* Rewrite the configuration of a volume, and restart its node. */
bool copy_make_ordinary (const char *name);
bool copy_make_copy (const char *name);

#endif /* DUET_DUETCTL_COPY_H */
