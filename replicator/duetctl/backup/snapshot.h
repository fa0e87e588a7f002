/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.h: operations on snapshots.  PATH is the control socket of a node.
 * An int result or *STATUS is the exit status.  A function that returns NULL
 * has printed an error.
 */
#ifndef DUET_DUETCTL_SNAPSHOT_H
#define DUET_DUETCTL_SNAPSHOT_H

#include "health/node-state.h"
#include "snapshot-group.h"
#include "duetctl/host/nbd-reader.h"

/* ------------------------------------------------------ snapshot-answers.c */

/* In these answers, "exists" is false if the request has failed. */
struct snapshot_changes {
  bool exists;
  struct byte_ranges ranges;
  uint64_t size_bytes;
  uint64_t next; /* where the next part of a node's answer begins; 0: none */
};

/* The answer to snapshot_request. */
struct snapshot_done {
  bool exists;
  const char *name;
  uint64_t took_us, held_ms;
  bool has_times; /* false if only the other host has had the snapshot */
};

SCHEMA_DECLARE (snapshot_changes);
SCHEMA_DECLARE (snapshot_done);

/* The request to "create", "delete" or "release" the snapshot SNAPSHOT. */
#define snapshot_request(what, snapshot) \
  REQUEST ("snapshot", .action = what, .name = snapshot)
/* Begins a rollback to SNAPSHOT, or ends it if that is "".  Unless BYTES is 0,
 * the volume gets that size.
 */
#define snapshot_rollback_request(snapshot, bytes) \
  REQUEST ("snapshot", .action = "rollback", .name = snapshot, .size = bytes)
/* The request for one answer, which begins at the offset BEGIN. */
#define snapshot_changes_request(old, new, begin) \
  REQUEST ("changes", .from = old, .to = new, .after = begin)

/* Like switchover_here. */
int snapshot_serve_here (const char *path);
/* The task (task.h) of a rollback.  Both return false if there is none. */
bool snapshot_write_task (const char *volume, bool no_undo);
bool snapshot_read_task (const char *volume, bool *no_undo);

/* -------------------------------------------------------------- snapshot.c */

/* Lists the snapshots with the name or id NAME, or all if NAME is NULL. */
struct snapshot_list snapshot_list (const char *path, const char *name,
                                    int *status);
/* Is WORD the name or the id of SNAPSHOT? */
bool snapshot_is (const struct snapshot_item *snapshot, const char *word);
/* Returns what was written between two snapshots, or since FROM if TO is NULL.
 */
struct snapshot_changes snapshot_ask_changes (const char *path,
                                              const char *from, const char *to,
                                              int *status);
uint64_t snapshot_changed_bytes (const struct snapshot_changes *changes);
/* Describes the first MOST of RANGES.  The caller frees the text. */
char *snapshot_ranges_text (struct byte_ranges ranges, size_t most);
/* Open the export START + NAME at the node URI, or the snapshot NAME at any
 * node of VOLUME.  Both print no error.
 */
struct nbd_handle *snapshot_open_at (const char *uri, const char *start,
                                     const char *name);
struct nbd_handle *snapshot_open (const char *volume, const char *name);
/* Checks that this host can read the snapshot, from either node. */
int snapshot_check_readable (const char *path, const char *volume,
                             const char *name);
/* WHAT is "delete" or "release".  If no node has the snapshot, there is no
 * answer, and the status is EXIT_OK.  PEER_VIA may be NULL.
 */
struct snapshot_done snapshot_delete (const char *path, const char *volume,
                                      const char *what, const char *name,
                                      const char *peer_via, int *status);

/* -------------------------------------------------------------- rollback.c */

struct rollback_request {
  const char *socket;
  const char *volume; /* NULL: only the socket is known */
  struct nbd_reader_backup_options options;
  bool force;   /* run even if other clients are connected */
  bool no_undo; /* delete the safety snapshot afterwards */
};

int rollback_run (struct rollback_request *request);
/* Checks a rollback, and changes nothing.  The comma-separated VOLUMES need
 * room for their rollback on the same disks.  PEER_VIA may be NULL.
 */
int rollback_check (const struct rollback_request *request, const char *volumes,
                    const char *peer_via);
/* Resumes the task (task.h) of an interrupted rollback. */
int rollback_finish (const char *volume);

#endif /* DUET_DUETCTL_SNAPSHOT_H */
