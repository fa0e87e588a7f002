/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * peer-copy.h: what is known of the peer's copy.
 */
#ifndef DUET_CORE_PEER_COPY_H
#define DUET_CORE_PEER_COPY_H

#include "core.h"
#include "meta.h"

/* What this node knows of the peer's copy, and counts for it. */
struct copy {
  struct meta_count count; /* as they are to be on disk */
  uint32_t taken;          /* own count in the pages under way, or last */
  uint32_t durable;
  uint64_t wrote_ms;    /* the oldest write that no count covers; 0: none */
  uint64_t counting_ms; /* and of those that the present one covers, until
                           it is durable */
  uint64_t counted_seq; /* newest frame of the peer's that it covers */
  enum {
    FORGETS_NOTHING,
    FORGETS_PEER, /* the count of one that is gone */
    FORGETS_NOW,  /* it is not in the page under way */
  } forgets;
  /* As the source: */
  bool known;            /* what the peer lacks is marked, or acknowledged since
                          its last count */
  uint64_t node, boot;   /* of the peer, when the nodes last met */
  struct gen_id gen;     /* the newest that it may be in */
  bool target;           /* it was being brought up to date */
  struct recent *recent; /* what it has acknowledged since its last count */
  uint32_t recent_head, recent_count;
  bool behind;      /* this copy was older than the peer remembered */
  bool peer_counts; /* since the nodes last met: until then the peer may be
                       restored to a moment before */
  /* What had no room there: newest, oldest. */
  uint64_t missed_seq, missed_ms;
};

bool copy_init (struct core *core);
void copy_begin (struct core *core);
void copy_wrote (struct core *core);
void copy_tick (struct core *core);
bool copy_forgets_peer (const struct core *core);
void copy_taken (struct core *core);
bool copy_granted (struct core *core);
void copy_grant_received (struct core *core, bool counted);
void copy_durable (struct core *core);
void on_count (struct core *core, const struct wire_frame *frame);
void copy_acked (struct core *core, uint64_t seq, uint64_t offset,
                 uint64_t length);
uint64_t copy_counted_ms (const struct core *core);
void copy_handshake (struct core *core, enum gen_verdict verdict);
void copy_compare (struct core *core, const struct wire_frame *frame);
void copy_is_behind (struct core *core);
void copy_demote (struct core *core);
void copy_joined (struct core *core);
void copy_write_failed (struct core *core);
void copy_replaced (struct core *core);
bool copy_marks_received (struct core *core);
void copy_adopt_sent (struct core *core);
void copy_adopted (struct core *core);

#endif /* DUET_CORE_PEER_COPY_H */
