/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * drain.h: lets a solo node on a busy disk get to its handshake.
 *
 * A node sends its hello when its running requests have ended.  On a busy disk,
 * that can take longer than the peer waits.  New requests would then fill the
 * queue before the next link, and the peer would never get its resync.  So they
 * also wait between the links.  A node whose disk hangs refuses each link, and
 * so its requests continue.
 */
#ifndef DUET_CORE_DRAIN_H
#define DUET_CORE_DRAIN_H

#include "core.h"

struct drain {
  /* Since when the peer has waited for this node's requests; 0: it does not. */
  uint64_t awaited_ms;
  uint64_t until_ms; /* new requests wait until then */
};

void drain_advance (struct core *core);
void drain_link_lost (struct core *core);
/* Must new requests wait for the next link? */
bool drain_holds_requests (const struct core *core);
uint64_t drain_deadline (const struct core *core);

#endif /* DUET_CORE_DRAIN_H */
