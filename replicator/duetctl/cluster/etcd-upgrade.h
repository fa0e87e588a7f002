/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-upgrade.h: restarts etcd after an upgrade of its package.
 */
#ifndef DUET_DUETCTL_ETCD_UPGRADE_H
#define DUET_DUETCTL_ETCD_UPGRADE_H

#include "conf/conf.h"

/* Has this host a member that runs a replaced program? */
bool etcd_upgrade_is_due (void);
/* Restarts such a member.  Returns the exit status. */
int etcd_upgrade_member (void);
/* The same for the witness of PAIR, if it is a pair with one. */
int etcd_upgrade_witness (const struct volume_conf *pair);

#endif /* DUET_DUETCTL_ETCD_UPGRADE_H */
