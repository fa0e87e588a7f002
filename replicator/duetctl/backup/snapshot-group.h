/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-group.h: the volumes that --volumes names, and their snapshot.
 */
#ifndef DUET_DUETCTL_SNAPSHOT_GROUP_H
#define DUET_DUETCTL_SNAPSHOT_GROUP_H

#include "duetctl/host/host.h"

/* Returns the control sockets of the comma-separated volumes NAMES, in an
 * object that is sorted by name, or NULL after printing an error.
 */
json_t *snapshot_group_sockets (const char *names);
/* Creates the snapshot NAME of the comma-separated volumes NAMES.  Returns what
 * --json prints, or NULL after printing an error.  Sets the exit status.
 */
json_t *snapshot_group_create (const char *names, const char *name,
                               int *status);

#endif /* DUET_DUETCTL_SNAPSHOT_GROUP_H */
