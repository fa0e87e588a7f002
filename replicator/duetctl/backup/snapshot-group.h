/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-group.h: the volumes that --volumes names, and their snapshot.
 */
#ifndef DUET_DUETCTL_SNAPSHOT_GROUP_H
#define DUET_DUETCTL_SNAPSHOT_GROUP_H

#include "duetctl/duetctl.h"

struct listed_volume {
  char name[CONF_VOLUME];
  char *socket; /* of its node on this machine */
};

/* Sorted by name, without duplicates. */
struct volume_list {
  struct listed_volume *list;
  size_t count;
};

/* Finds the nodes of the comma-separated NAMES.  Returns false after printing
 * an error.
 */
bool snapshot_group_volume_list_read (struct volume_list *volumes,
                                      const char *names);
void snapshot_group_volume_list_free (struct volume_list *volumes);

/* Creates the snapshot NAME of the comma-separated volumes NAMES.  Returns what
 * --json prints, or NULL after printing an error.  Sets the exit status.
 */
json_t *snapshot_group_create (const char *names, const char *name,
                               int *status);

#endif /* DUET_DUETCTL_SNAPSHOT_GROUP_H */
