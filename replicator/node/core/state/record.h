/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * record.h: the transitions of the persistent record (struct gen_record).
 *
 * Only these functions change core->record.  They also schedule the write of
 * the superblock.
 */
#ifndef DUET_CORE_RECORD_H
#define DUET_CORE_RECORD_H

#include "core.h"

/* Progress of saving the record in the superblock.  Each change of the record
 * has a version.
 */
struct saving {
  uint64_t version;
  uint64_t writing; /* version being written since began_ms; 0: none */
  uint64_t began_ms;
  uint64_t durable;
  /* Until this version is durable, the node does not act on the record.  For
   * example, it does not serve, store the peer's data or announce a generation.
   */
  uint64_t binding;
  uint64_t serving;    /* only clients wait until this version is durable */
  uint64_t overwrites; /* resyncs into this copy since the node started */
  /* The id of a join that an earlier process with durability=flush has
   * requested from etcd, or 0.
   */
  uint64_t old_join;
  bool checked; /* see struct gen_doubt */
  bool wrote;   /* this process has recorded doubt.written */
  bool made;    /* this process has created a generation */
};

void record_load (struct core *core, const struct gen_record *stored);
void record_start (struct core *core);
bool record_needs_peer (const struct core *core);

/* The following functions change the state of this node's copy. */
void record_create (struct core *core);
void record_outdate (struct core *core);
void record_discard (struct core *core, const struct gen_discarded *discarded);
void record_give_up (struct core *core);
void record_peer_gave_up (struct core *core);
void record_checked (struct core *core);
void record_overrule (struct core *core);
void record_reinstate (struct core *core);
void record_suspect (struct core *core);
bool record_is_suspect (const struct core *core);
void record_overwrite (struct core *core);
void record_fail (struct core *core);
void record_damage (struct core *core);
void record_continue_first_resync (struct core *core);
void record_recover (struct core *core, bool chosen);

/* The following functions create or confirm a generation, adopt one from the
 * peer, or track an attempt to create one in etcd.
 */
void record_make (struct core *core, enum gen_kind kind, uint64_t client,
                  uint64_t session);
void record_confirm (struct core *core);
void record_adopt (struct core *core, const struct gen_record *peer);
void record_adopt_switch (struct core *core, struct gen_id made);
void record_attempt (struct core *core, enum gen_kind kind);
void record_attempt_done (struct core *core);
void record_attempt_failed (struct core *core);

/* The following functions store which client may write, whether a client was
 * served, and the peer's identity.
 */
void record_hold (struct core *core, const struct gen_holder *holder,
                  bool binding);
void record_hold_pending (struct core *core, bool pending);
void record_serve (struct core *core);
void record_answer (struct core *core);
void record_set_peer (struct core *core, bool is_newest);

/* The following functions update the remaining fields of the record. */
void record_flushed (struct core *core);
void record_cache_is_whole (struct core *core);
void record_current_boot (struct core *core, uint64_t boot);
void record_grow (struct core *core, uint64_t to);
void record_grown (struct core *core, uint64_t size);
void record_grow_undone (struct core *core);
void record_compared (struct core *core, struct gen_compared compared);

void record_save_again (struct core *core);
void record_write (struct core *core);
void record_written (struct core *core, uint64_t version);
void record_check (const struct gen_record *record);
bool record_is_saved (const struct core *core);
bool record_has_discarded (const struct gen_record *record,
                           struct gen_id generation);

#endif /* DUET_CORE_RECORD_H */
