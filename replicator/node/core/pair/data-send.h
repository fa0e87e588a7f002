/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-send.h: data frames in flight to the peer.
 */
#ifndef DUET_CORE_DATA_SEND_H
#define DUET_CORE_DATA_SEND_H

#include "core.h"

/* A data frame sent and not acked. */
struct sent {
  uint64_t seq;
  uint64_t sent_ms;
  uint64_t offset, length; /* data_send_changed_part of the frame */
  uint64_t cost;    /* payload bytes, which count against the send window */
  uint32_t request; /* slot of the request; NO_SLOT for resync data */
  uint32_t chunk;   /* slot of the chunk; NO_SLOT for a client's write */
};

/* Ring buffer of the unacknowledged frames. */
struct unacked {
  struct sent frames[CORE_SENT_MAX];
  uint32_t head, count;
  /* Number of frames at the head that the peer has written but not yet synced
   * (WIRE_RECEIVED).
   */
  uint32_t seen;
  uint64_t bytes;
  uint64_t chunk_bytes; /* the part of "bytes" that belongs to chunks */
};

/* Sequence numbers of the data frames that were sent on this link. */
struct stream {
  uint64_t tx_seq, acked_seq;
  /* The value of tx_seq when a client's write was last recorded as dirty
   * instead of being sent.
   */
  uint64_t deferred_seq;
};

void data_send_link_up (struct core *core);
uint64_t data_send_oldest_ms (const struct core *core);
struct core_range data_send_changed_part (const struct wire_frame *frame);
/* Sends FRAME, and returns its sequence number.  SLOT is a chunk if RESYNC is
 * true, and otherwise a request.
 */
uint64_t data_send_frame (struct core *core, const struct wire_frame *frame,
                          uint32_t slot, bool resync);
/* Sends the request in SLOT, of which only the part CHANGES can change the
 * peer's content.  Returns the sequence number of its last frame.
 */
uint64_t data_send_request (struct core *core, uint32_t slot,
                            struct core_range changes);
void data_send_note_deferred (struct core *core);
void data_send_link_lost (struct core *core);
bool data_send_next_received (struct core *core, uint64_t seq,
                              struct sent *sent);
void data_send_remove_received (struct core *core);
bool data_send_next_acked (struct core *core, uint64_t seq, struct sent *sent,
                           bool *seen);

#endif /* DUET_CORE_DATA_SEND_H */
