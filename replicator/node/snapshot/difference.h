/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * difference.h: asks for the difference between two snapshots, and reads the
 * answer.  snapshots_answer is the other side.
 */
#ifndef DUET_DIFFERENCE_H
#define DUET_DIFFERENCE_H

#include "internal.h"

struct difference_request {
  struct snapshot_interval interval;
  uint64_t newest; /* see struct changes */
  /* The snapshot whose content is sent: "from", "to", or 0 for none. */
  uint64_t content;
  struct piece_range pieces;
};

struct difference {
  /* First piece that the answer does not cover; NO_PIECE: it is complete. */
  uint64_t next;
  /* The following four fields describe the snapshot "from". */
  uint64_t size, disk_bytes;
  enum snapshot_state state;
  uint64_t inexact_node; /* the peer's id if its list is inexact, else 0 */
  /* The following fields are private to difference.c. */
  const uint8_t *at, *end;
  struct piece_range allowed;
};

/* Sends REQUEST to PEER and waits for the answer, which is valid until the next
 * request.  Fails with ESTALE if the peer's snapshots have changed, ENODATA if
 * it does not have the content, EREMOTEIO after another error at the peer, and
 * EPROTO if the answer is malformed.
 */
int difference_ask (const struct snapshot_peer *peer,
                    const struct difference_request *request,
                    struct difference *answer);
/* Returns 1 and the next piece, 0 at the end, or -1 with EPROTO.  *CONTENT has
 * zeros if no content was requested, and is NULL if the piece is damaged.
 */
int difference_next (struct difference *answer, uint64_t *piece,
                     const uint8_t **content);

#endif /* DUET_DIFFERENCE_H */
