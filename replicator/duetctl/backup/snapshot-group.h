/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-group.h: the volumes that --volumes names, and their snapshot.
 */
#ifndef DUET_DUETCTL_SNAPSHOT_GROUP_H
#define DUET_DUETCTL_SNAPSHOT_GROUP_H

#include "base/lists.h"
#include "duetctl/host/host.h"

struct snapshot_part {
  const char *volume, *id;
  uint64_t held_ms;
};

VECTOR (snapshot_parts, struct snapshot_part);

/* What --json prints. */
struct snapshot_created {
  bool exists;
  const char *name;
  uint64_t took_us, held_ms;
  struct snapshot_parts parts;
};

SCHEMA_DECLARE (snapshot_created);

/* Returns the control sockets of the comma-separated volumes NAMES, sorted by
 * name.  After printing an error, returns none.
 */
struct pairs snapshot_group_sockets (const char *names);
/* Creates the snapshot NAME of the comma-separated volumes NAMES.  Sets the
 * exit status.  After printing an error, the result does not exist.
 */
struct snapshot_created snapshot_group_create (const char *names,
                                               const char *name, int *status);

#endif /* DUET_DUETCTL_SNAPSHOT_GROUP_H */
