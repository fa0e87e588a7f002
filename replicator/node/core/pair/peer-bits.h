/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * peer-bits.h: lets both nodes save a new dirty bit at the same time.
 */
#ifndef DUET_CORE_PEER_BITS_H
#define DUET_CORE_PEER_BITS_H

#include "core.h"

struct prepare {
  uint64_t offset, length;
  uint64_t ms; /* when it entered its queue */
};

/* The WIRE_PREPARE frames of one direction, counted on each link.  The ring has
 * those from "done" up to "added".
 */
struct prepare_queue {
  uint64_t added, done;
  struct prepare ring[WIRE_PREPARES_MAX];
};

struct peer_bits {
  struct prepare_queue out, in;
  uint64_t sent;             /* so many entries of "out" were sent */
  uint64_t careful_until_ms; /* until then, writes wait for WIRE_PREPARED */
};

void peer_bits_note_write (struct core *core, uint64_t offset, uint64_t length,
                           bool is_durable);
bool peer_bits_hold_back (const struct core *core, uint64_t offset,
                          uint64_t length);
void peer_bits_on_prepare (struct core *core, const struct wire_frame *frame);
void peer_bits_on_prepared (struct core *core, uint64_t count);
void peer_bits_link_lost (struct core *core);
void peer_bits_advance (struct core *core);

#endif /* DUET_CORE_PEER_BITS_H */
