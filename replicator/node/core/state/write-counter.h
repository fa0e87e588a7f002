/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-counter.h: detects a copy that was restored to an older state.
 */
#ifndef DUET_CORE_WRITE_COUNTER_H
#define DUET_CORE_WRITE_COUNTER_H

#include "core.h"
#include "format/freshness.h"
#include "format/meta.h"

/* Which copy of a pair in sync was restored to an older state. */
enum restored { RESTORED_NONE, RESTORED_HERE, RESTORED_THERE };

/* The write counters, and what this node knows of the peer's copy. */
struct counters {
  struct meta_count count; /* the counters to be saved on disk */
  /* This node's counter at the start of the latest write of the region map. */
  uint32_t taken;
  uint32_t durable;
  /* Time of the oldest write since the counter was last increased; 0: none. */
  uint64_t wrote_ms;
  /* Time of the oldest write that is waiting for an increase of the counter to
   * become durable.
   */
  uint64_t counting_ms;
  /* The last frame from the peer that this node stored before it last increased
   * its counter.
   */
  uint64_t counted_seq;
  enum {
    FORGETS_NOTHING,
    FORGETS_PEER, /* counters on disk are obsolete, and must be replaced */
    /* A write of the region map is now replacing them. */
    FORGETS_NOW,
  } forgets;
  /* The last link has reached "counting", and no write has failed since. */
  bool may_seal;
  /* A higher, even counter of the peer is a new seal.  META_UNKNOWN if the peer
   * is of release 0.8, which does not seal.
   */
  uint32_t seal_above;

  /* The following fields are reset when the link is lost. */

  uint32_t hello_sent, hello_received; /* see write_counter_for_hello */
  uint32_t
    hello_remembered; /* this node's counter, as the peer has stored it */
  bool hello_seals;   /* the peer's hello has WIRE_SEALS */
  bool was_suspect;   /* this copy was, when the node sent its hello */
  /* The peer's seal shows that the copies differ only in the dirty blocks. */
  bool peer_is_sealed;
  bool counting; /* both nodes update their write counters */
  /* This copy, or the peer's copy, was restored to an older state. */
  bool restored, peer_restored;
  uint64_t peer_counted_seq; /* the last frame that the peer's counter covers */

  /* Used when this node is the source of a resync: */
  /* True if each block that the peer may be missing is dirty, marked for
   * comparison, or in "recent".  Then no other region has to be compared.
   */
  bool known;
  /* "known" holds if the peer returns sealed: this node was the backup on the
   * last link, or has loaded the blocks that the peer has missed.
   */
  bool trusts_seal;
  uint64_t node, boot; /* the peer's ids at the last handshake */
  struct gen_id gen;   /* the newest generation that the peer may be in */
  bool target;         /* the peer was the target of a resync */
  /* Frames that the peer has acknowledged since it last reported its write
   * counter.
   */
  struct recent *recent;
  uint32_t recent_head, recent_count;
  bool behind; /* this copy was older than the peer remembered */
  /* The peer has sent a counter since the handshake.  Until then, a restore of
   * the peer would not be detected.
   */
  bool peer_counts;
  /* Frames that did not fit into "recent": the number of the newest, and the
   * time of the oldest.
   */
  uint64_t missed_seq, missed_ms;
};

bool write_counter_init (struct core *core);

void write_counter_begin (struct core *core);
void write_counter_link_lost (struct core *core);
void write_counter_wrote (struct core *core);
void write_counter_tick (struct core *core);
bool write_counter_is_unsaved (const struct core *core);
bool write_counter_forgets_peer (const struct core *core);
void write_counter_saving (struct core *core);
bool write_counter_granted (struct core *core);
void write_counter_grant_received (struct core *core, bool counted);
void write_counter_durable (struct core *core);
void write_counter_on_frame (struct core *core, const struct wire_frame *frame);
void write_counter_acked (struct core *core, uint64_t seq, uint64_t offset,
                          uint64_t length);
uint64_t write_counter_covered_ms (const struct core *core);

bool write_counter_may_seal (const struct core *core);
void write_counter_seal (struct core *core);
bool write_counter_knows_missed (const struct core *core);
void write_counter_load_missed (struct core *core,
                                const struct core_missed *missed);

uint32_t write_counter_for_hello (struct core *core);
void write_counter_on_hello (struct core *core, const struct wire_frame *frame);
struct freshness_copy write_counter_describe (const struct core *core,
                                              bool mine);
bool write_counter_protects (const struct core *core, bool mine);
void write_counter_handshake (struct core *core, enum gen_verdict verdict);
void write_counter_compare (struct core *core, const struct wire_frame *frame);
void write_counter_set_behind (struct core *core);
void write_counter_joined (struct core *core);
void write_counter_write_failed (struct core *core);
void write_counter_advance (struct core *core);
enum restored write_counter_map_received (struct core *core);
void write_counter_adopt_sent (struct core *core);
void write_counter_adopted (struct core *core);

#endif /* DUET_CORE_WRITE_COUNTER_H */
