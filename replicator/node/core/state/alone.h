/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * alone.h: whether this node may serve without its peer.
 */
#ifndef DUET_CORE_ALONE_H
#define DUET_CORE_ALONE_H

#include "core.h"

struct alone {
  /* After a start as solo, the node looks for its peer until this time, and
   * does not serve meanwhile.  0: the node is not searching.
   */
  uint64_t search_until_ms;
  bool is_restored; /* the search has found that, and both copies are kept */
  /* Reasons for this node to serve alone after the link was lost: */
  bool consent;   /* the peer has reported that it cannot serve */
  bool for_plain; /* clients without a proxy are connected */
  /* Serial number of an attempt to reach the peer.  The node goes solo for
   * clients without a proxy only after this attempt fails.
   */
  uint64_t attempt;
};

bool alone_is_solo (const struct core *core);
void alone_start (struct core *core);
bool alone_searching (const struct core *core);
void alone_peer_absent (struct core *core);
void alone_advance (struct core *core);
uint64_t alone_deadline (const struct core *core);
void alone_peer_resigned (struct core *core);
void alone_reset (struct core *core);
void alone_link_up (struct core *core);
void alone_link_lost (struct core *core);
void alone_link_down (struct core *core);

#endif /* DUET_CORE_ALONE_H */
