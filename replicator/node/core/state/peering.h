/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * peering.h: the peer's state (core->peer), the relation that the nodes
 * negotiated for the present link (core->peering), and the functions that
 * change these two structs.
 *
 * Relations while DECIDED:
 *
 *   CREATE    the volume is being created
 *   SYNC      same generation, both copies up to date; see record.primary
 *   SOURCE    the peer is outdated, and this node resyncs it
 *   TARGET    this node is outdated, and the peer resyncs it
 *   DIVERGED  split brain: no data is sent
 */
#ifndef DUET_CORE_PEERING_H
#define DUET_CORE_PEERING_H

#include "core.h"
#include "format/freshness.h"

enum relation {
  REL_NONE,
  REL_CREATE,
  REL_SYNC,
  REL_SOURCE,
  REL_TARGET,
  REL_DIVERGED,
};

enum switch_phase {
  SWITCH_NONE,
  SWITCH_ASKED, /* this node has requested to become primary */
  /* The peer has asked to become primary.  This node is waiting for its
   * clients' in-flight requests to finish.
   */
  SWITCH_GRANTING,
  SWITCH_GRANTED, /* grant sent; waiting for the peer's generation */
};

struct peering {
  bool hello_received;
  uint32_t settings; /* enum wire_setting that both nodes have */
  uint64_t version;  /* the peer's version_number */
  uint32_t fencing;  /* enum wire_fencing of the peer */
  enum relation relation;
  enum freshness freshness; /* with REL_DIVERGED: which copy is kept */
  bool peer_joined;         /* the peer has adopted the present generation */
  enum switch_phase switching;
  uint64_t switch_deadline_ms;
  /* The peer has granted a switchover, which etcd still has to approve. */
  bool switch_granted;
};

/* What this node knows about the peer.  It is kept when the link is lost. */
struct peer {
  struct wire_hello hello; /* the peer's last hello */
  bool identified;     /* the handshake finished on the present or last link */
  enum reason refused; /* why the last link was refused */
  enum reason lost;    /* why the last link was lost */
  bool failed;         /* its store has failed; reset by the next handshake */
  bool replaced;       /* the peer was linked to another node instead */
};

void peering_connected (struct core *core);
void peering_identified (struct core *core);
void peering_refused (struct core *core, enum reason reason);
void peering_peer_failed (struct core *core);
void peering_replaced (struct core *core);
void peering_peer_grown (struct core *core, uint64_t size);

void peering_hello (struct core *core, const struct wire_hello *hello,
                    const struct wire_frame *frame);
uint32_t peering_settings (const struct core *core);
bool peering_shares (const struct core *core, enum wire_setting setting);
void peering_judged (struct core *core, enum freshness freshness);
void peering_decided (struct core *core, enum relation relation);
void peering_await_adoption (struct core *core);
void peering_joined (struct core *core);
void peering_switch (struct core *core, enum switch_phase next,
                     uint64_t deadline_ms);
void peering_extend_switch (struct core *core, uint64_t deadline_ms);
void peering_switch_granted (struct core *core, bool granted);
void peering_lost (struct core *core, enum reason reason);
enum reason peering_out_of_sync (const struct core *core);

#endif /* DUET_CORE_PEERING_H */
