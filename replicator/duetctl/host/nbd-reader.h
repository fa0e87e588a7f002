/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-reader.h: reads snapshots and volumes over NBD, for backup and rollback.
 */
#ifndef DUET_DUETCTL_NBD_READER_H
#define DUET_DUETCTL_NBD_READER_H

#include <stddef.h>
#include <stdint.h>

#include "duetctl/run/watch.h"
#include "host.h"

enum { BACKUP_NODES = 8 };

struct nbd_reader_backup_options {
  const char *name, *file;
  const char *since;              /* an older snapshot, or NULL */
  const char *from[BACKUP_NODES]; /* URIs of the nodes */
  unsigned from_count;
  char *found[BACKUP_NODES]; /* the URIs that nbd_reader_find_nodes has added */
  uint64_t rate;             /* bytes per second; 0: no limit */
};

static inline uint64_t
least (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

struct extent {
  uint64_t offset, length;
  bool zero;
};

/* The parts of an export that must be copied. */
struct read_plan {
  uint64_t size;  /* size of the volume */
  uint64_t begin; /* data before this offset is not copied */
  struct extent *list;
  size_t count, room;
  uint64_t total; /* sum of the lengths of the extents in "list" */
};

/* Connects to a node, but does not open an export yet.  Returns NULL after an
 * error.  Each request has the limits of net/time-limits.h.
 */
struct nbd_handle *nbd_reader_connect (const char *uri);
/* Returns the reason why nbd_reader_connect failed. */
const char *nbd_reader_connect_error (void);

/* Returns true if the handle NBD is connected to the snapshot with this ID. */
bool nbd_reader_is_snapshot (struct nbd_handle *nbd, const char *id);

/* Checks that options->name refers to the same snapshot on all reachable nodes.
 * Returns false after printing an error.
 */
bool
nbd_reader_check_snapshot (const struct nbd_reader_backup_options *options);

/* How nbd_reader_make_plan selects the parts by their block status. */
enum plan_kind {
  PLAN_DATA,    /* all data except zeros */
  PLAN_CHANGED, /* what the export "snapshot/NEW/OLD" reports as written */
  /* Parts with status 1.  In qemu:dirty-bitmap, these are the dirty parts.  In
   * qemu:allocation-depth, they are the parts allocated in the top image.
   */
  PLAN_FLAGGED,
};
/* Fills PLAN with the extents of SOURCE that KIND selects, from plan->begin to
 * plan->size.  Returns false after printing an error.
 */
bool nbd_reader_make_plan (struct read_plan *plan, struct nbd_handle *source,
                           enum plan_kind kind);
/* Removes everything before FROM from the plan. */
void nbd_reader_clip_plan (struct read_plan *plan, uint64_t from);

/* Without --from, fills options->from with the URIs of the nodes.  They come
 * from the configuration of VOLUME, or from the status of the node on SOCKET.
 * SOCKET and VOLUME may be NULL.  Returns EXIT_OK, or another exit status after
 * printing an error.
 */
int nbd_reader_find_nodes (struct nbd_reader_backup_options *options,
                           const char *socket, const char *volume);
void nbd_reader_free_nodes (struct nbd_reader_backup_options *options);

#endif /* DUET_DUETCTL_NBD_READER_H */
