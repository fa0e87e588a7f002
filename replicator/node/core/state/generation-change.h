/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * generation-change.h: the new generation that is being made durable.
 */
#ifndef DUET_CORE_GENERATION_CHANGE_H
#define DUET_CORE_GENERATION_CHANGE_H

#include "core.h"

struct change {
  enum gen_kind kind; /* GEN_NONE: no change is in progress */
  /* The peer created the new generation, and expects WIRE_ADOPTED. */
  bool adopts;
  uint32_t link; /* the link on which the nodes agreed on the change */
  bool proxied;  /* the present generation has accepted a proxy's session */
};

/* Waits until the newest generation is durable.  ADOPTS is true if the peer has
 * created this generation.
 */
void generation_change_await (struct core *core, enum gen_kind kind,
                              bool adopts);
/* Ties the change to the present link.  The peer is notified only if this link
 * still exists when the generation is durable.
 */
void generation_change_bind_link (struct core *core);
/* Aborts the change, because the store has failed. */
void generation_change_abort (struct core *core);
/* If a new generation has become durable, ends the change and returns the kind
 * of that generation.  Otherwise returns GEN_NONE.
 */
enum gen_kind generation_change_finish (struct core *core);
/* Records that the present generation has accepted a proxy's session. */
void generation_change_proxied (struct core *core);
/* Called when a new generation has ended the sessions of all proxies. */
void generation_change_forget_proxied (struct core *core);

#endif /* DUET_CORE_GENERATION_CHANGE_H */
