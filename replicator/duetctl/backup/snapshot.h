/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.h: operations on snapshots.  PATH is the control socket of a node.
 * An int result or *STATUS is the exit status.  A function that returns NULL
 * has printed an error.
 */
#ifndef DUET_DUETCTL_SNAPSHOT_H
#define DUET_DUETCTL_SNAPSHOT_H

#include "snapshot-group.h"
#include "duetctl/host/nbd-reader.h"

/* Returns the request to "create", "delete" or "release" the snapshot NAME. */
json_t *snapshot_request (const char *what, const char *name);
/* Lists the snapshots with the name or id NAME, or all if NAME is NULL. */
json_t *snapshot_list (const char *path, const char *name, int *status);

struct snapshot_changes {
  json_t *ranges; /* pairs of offset and length */
  uint64_t size_bytes;
  uint64_t next; /* where the next part of a node's answer begins; 0: none */
};

struct snapshot_changes snapshot_parse_changes (const json_t *changes);
/* Returns the request for one answer, which begins at the offset AFTER. */
json_t *snapshot_changes_request (const char *from, const char *to,
                                  uint64_t after);
/* Returns what was written between two snapshots, or since FROM if TO is NULL.
 */
json_t *snapshot_ask_changes (const char *path, const char *from,
                              const char *to, int *status);
uint64_t snapshot_changed_bytes (const json_t *changes);
/* Describes the first MOST of RANGES, which are pairs of offset and length.
 * The caller frees the text.
 */
char *snapshot_ranges_text (const json_t *ranges, size_t most);
/* Open the export START + NAME at the node URI, or the snapshot NAME at any
 * node of VOLUME.  Both print no error.
 */
struct nbd_handle *snapshot_open_at (const char *uri, const char *start,
                                     const char *name);
struct nbd_handle *snapshot_open (const char *volume, const char *name);
/* Checks that this host can read the snapshot, from either node. */
int snapshot_check_readable (const char *path, const char *volume,
                             const char *name);
/* Sends the REQUEST to delete or release a snapshot, and returns the answer.
 * If no node has it, returns NULL with EXIT_OK.  PEER_VIA may be NULL.
 */
json_t *snapshot_delete (const char *path, const char *volume, json_t *request,
                         const char *peer_via, int *status);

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
