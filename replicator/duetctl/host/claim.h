/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * claim.h: only one host at a time may stop a node of a volume.
 *
 * A claim is the volume's lock on this host (task_lock), after each other host
 * was seen without that lock.  Of two hosts that claim at once, at least one
 * sees the other, and steps back.  A claim needs no etcd, and ends with its
 * process.  A host that does not answer has none.
 */
#ifndef DUET_DUETCTL_CLAIM_H
#define DUET_DUETCTL_CLAIM_H

#include "conf/conf.h"

struct claim {
  const char *volume;
  const struct volume_conf *hosts; /* may be NULL */
  const char *via;                 /* NULL: no other host can be asked */
};

/* Waits for the claim.  What the caller has learnt about the nodes before may
 * be outdated then.  Returns a file descriptor, which the caller closes, or -1
 * after printing an error.
 */
int claim_take (const struct claim *claim);
/* Returns another host that has the volume's lock, or NULL. */
const struct conf_node *claim_find_other (const struct claim *claim);

#endif /* DUET_DUETCTL_CLAIM_H */
