/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * transfer.h: makes a volume of this machine equal to a snapshot at the source.
 *
 * The receiver knows its volume as a list of segments, each [END, TIME].  Up to
 * the offset END, the volume equals the snapshot of that TIME, except in ranges
 * that the source has written later.  Beyond the last segment, the content is
 * unknown.  A finished transfer leaves one segment.  An interrupted one leaves
 * one more, so that the next transfer continues even with a newer snapshot.
 * It may have written beyond that segment, which can even be empty.  So the
 * later segments count only if the source knows the snapshot of the first one.
 */
#ifndef DUET_DUETCTL_TRANSFER_H
#define DUET_DUETCTL_TRANSFER_H

#include "entry.h"
#include "line.h"

struct transfer {
  /* The caller sets these fields, and leaves the others zero. */
  struct line *line;
  const char *id;     /* of the volume at the source */
  const char *volume; /* the volume on this machine */
  /* NULL, or the snapshot of a rollback that the caller begins and ends. */
  const char *rollback;
  uint64_t time, size;       /* of the snapshot at the source */
  struct segments *segments; /* or NULL; is updated when data is durable */

  uint64_t written_bytes;
  struct progress progress;

  struct nbd_handle *nbd;
  bool shrinks;
  uint64_t offset, end; /* what remains of the current segment */
  bool compares;
  struct read_plan data; /* of this volume, for a comparison */
};

enum transfer_result { TRANSFER_FAILED, TRANSFER_CONTINUES, TRANSFER_DONE };

/* Works for about MIRROR_STEP_MS. */
enum transfer_result transfer_step (struct transfer *transfer);
/* Records that the volume equals the snapshot TIME up to END. */
void transfer_set_segment (struct segments *segments, uint64_t end,
                           uint64_t time);
/* Sets all fields to zero. */
void transfer_end (struct transfer *transfer);

#endif /* DUET_DUETCTL_TRANSFER_H */
