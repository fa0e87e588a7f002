/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-upgrade.h: restarts this host's member of etcd after an upgrade of etcd.
 */
#ifndef DUET_DUETCTL_ETCD_UPGRADE_H
#define DUET_DUETCTL_ETCD_UPGRADE_H

/* Does nothing if the member runs the installed program, or if there is none.
 * Returns the exit status.
 */
int etcd_upgrade_member (void);

#endif /* DUET_DUETCTL_ETCD_UPGRADE_H */
