/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * alone.h: when a node may serve without its peer.  Everybody reads
 * core->alone.
 */
#ifndef DUET_CORE_ALONE_H
#define DUET_CORE_ALONE_H

#include "core.h"

struct alone {
  uint64_t search_until_ms; /* for the peer, and does not serve; 0: it need
                               not */
  /* Two members, and the link was lost: this node may go on alone */
  bool consent;     /* at once: the peer has reported that it cannot serve */
  bool for_plain;   /* for clients without a proxy */
  uint64_t attempt; /* then: to reach the peer, must fail */
};

void alone_start (struct core *core);
bool alone_searching (const struct core *core);
void alone_peer_absent (struct core *core);
void alone_advance (struct core *core);
uint64_t alone_deadline (const struct core *core);
void alone_agreed (struct core *core);
void alone_reset (struct core *core);
void alone_link_up (struct core *core);
void alone_link_lost (struct core *core);
void alone_link_down (struct core *core);
void alone_go_on (struct core *core);
void alone_part (struct core *core, enum gen_verdict verdict);

#endif /* DUET_CORE_ALONE_H */
