/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-source.h: reads a snapshot from the backup node if possible, and
 * continues at the other node after a failure.
 */
#ifndef DUET_DUETCTL_SNAPSHOT_SOURCE_H
#define DUET_DUETCTL_SNAPSHOT_SOURCE_H

#include "duetctl/host/nbd-reader.h"

enum { SNAPSHOT_SOURCE_IDENTITY = 1024, SNAPSHOT_SOURCE_EXPORT = 256 };

/* The caller sets the first two fields, and leaves the others zero. */
struct snapshot_source {
  const struct nbd_reader_backup_options *nodes;
  /* Accept a void list of changes, which has the whole volume.  Otherwise such
   * a list counts as missing, so that the caller can compare the data instead.
   */
  bool accepts_void;
  char export[SNAPSHOT_SOURCE_EXPORT];
  /* Description of the snapshot, as its nodes report it. */
  char identity[SNAPSHOT_SOURCE_IDENTITY];
  bool answered; /* a node has answered, with or without the snapshot */
  bool is_void;  /* the connected node's list of changes is void */
  struct nbd_handle *nbd;
  unsigned node;        /* index of the connected node in nodes->from */
  unsigned connections; /* counts how often "nbd" was opened */
};

/* A read that the node works on while the caller does something else.  The
 * caller sets the first three fields.  BUFFER must last until the source is
 * closed.
 */
struct snapshot_source_piece {
  void *buffer;
  uint64_t length, offset;
  int64_t cookie;
  unsigned connection;
};

/* Selects the snapshot NAME.  Unless SINCE is NULL, the block status reports
 * what was written since that snapshot.
 */
void snapshot_source_name (struct snapshot_source *source, const char *name,
                           const char *since);
/* Returns false if no node can serve the snapshot. */
bool snapshot_source_open (struct snapshot_source *source);
/* Returns false after printing an error. */
bool snapshot_source_read (struct snapshot_source *source, void *buffer,
                           uint64_t length, uint64_t offset);
/* The two halves of that. */
void snapshot_source_request (struct snapshot_source *source,
                              struct snapshot_source_piece *piece);
bool snapshot_source_receive (struct snapshot_source *source,
                              const struct snapshot_source_piece *piece);
void snapshot_source_close (struct snapshot_source *source);

#endif /* DUET_DUETCTL_SNAPSHOT_SOURCE_H */
