/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * frames.h: data frames on their way to the other copy.
 */
#ifndef DUET_CORE_FRAMES_H
#define DUET_CORE_FRAMES_H

#include "core.h"

/* A data frame sent and not acked. */
struct sent {
  uint64_t seq;
  uint64_t sent_ms;
  uint64_t offset;
  uint64_t length;
  uint64_t cost;    /* payload bytes, for the window */
  uint32_t request; /* NO_SLOT: resync, or answered already */
  uint32_t chunk;   /* NO_SLOT: a client's */
};

/* All of them, in a ring. */
struct unacked {
  struct sent frames[CORE_SENT_MAX];
  uint32_t head, count;
  uint32_t seen; /* of these, oldest first, the peer has received */
  uint64_t bytes;
  uint64_t chunk_bytes; /* those of chunks */
};

/* Numbers of the data frames that were sent on this link. */
struct stream {
  uint64_t tx_seq, acked_seq;
  uint64_t ahead_seq; /* the newest, when a write was marked instead of sent */
};

bool frames_room_for_write (const struct core *core, uint64_t cost);
/* Of the request, or with RESYNC of the chunk, in SLOT; its number. */
uint64_t frames_send (struct core *core, const struct wire_frame *frame,
                      uint32_t slot, bool resync);
/* Returns the number of the last frame. */
uint64_t frames_send_request (struct core *core, uint32_t slot);
void frames_lost (struct core *core);
void on_ack (struct core *core, uint64_t seq);
void on_received (struct core *core, uint64_t seq);

#endif /* DUET_CORE_FRAMES_H */
