/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * temporary-snapshots.h: the snapshots that duetctl creates for a move or for a
 * round of a mirror.  Both can be repeated, so these snapshots must never take
 * room that a guest needs.  Nodes and duetctl share the rules.
 */
#ifndef DUET_TEMPORARY_SNAPSHOTS_H
#define DUET_TEMPORARY_SNAPSHOTS_H

#include <fnmatch.h>
#include <stdint.h>
#include <string.h>

/* "duetctl mirror return" writes a volume as a rollback to this snapshot, which
 * has the old content.  TIME.MIRROR follows; before 0.8, only the time.  It is
 * not temporary.  So the nodes store which return is unfinished.
 */
#define RETURN_SNAPSHOT "before-return."

static inline bool
snapshot_is_of_return (const char *name)
{
  return strncmp (name, RETURN_SNAPSHOT, strlen (RETURN_SNAPSHOT)) == 0;
}

/* The names are move.round-SERIAL-ROUND and mirror.NAME.TIME. */
static inline bool
snapshot_is_temporary (const char *name)
{
  return fnmatch ("move.round-[0-9]*-[0-9]", name, 0) == 0 ||
    fnmatch ("mirror.*.*-*-*T*:*:*Z", name, 0) == 0;
}

/* The names of the snapshots of snapshots= and backups= end with a time.  They
 * give way too, but later, because they cannot be repeated.
 */
#define SCHEDULED_SNAPSHOT "scheduled."
#define SCHEDULED_BACKUP   "scheduled-backup."

static inline bool
snapshot_is_scheduled (const char *name)
{
  return fnmatch (SCHEDULED_SNAPSHOT "*-*-*T*:*:*Z", name, 0) == 0 ||
    fnmatch (SCHEDULED_BACKUP "*-*-*T*:*:*Z", name, 0) == 0;
}

/* Must temporary snapshots give back the BYTES that they take?  Small ones may
 * stay on a nearly full disk, because a move is needed most there.
 */
static inline bool
snapshots_take_last_room (uint64_t bytes, uint64_t free_bytes,
                          uint64_t total_bytes)
{
  return free_bytes <= total_bytes / 20 && bytes > free_bytes;
}

#endif /* DUET_TEMPORARY_SNAPSHOTS_H */
