/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-upgrade.h: restarts this host's member of etcd after an upgrade of etcd.
 */
#ifndef DUET_DUETCTL_ETCD_UPGRADE_H
#define DUET_DUETCTL_ETCD_UPGRADE_H

/* Has this host a member that runs a replaced program? */
bool etcd_upgrade_is_due (void);
/* Restarts such a member.  Returns the exit status. */
int etcd_upgrade_member (void);

#endif /* DUET_DUETCTL_ETCD_UPGRADE_H */
