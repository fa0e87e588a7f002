/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * record.h: the transitions of the persistent record (struct gen_record).
 *
 * Everybody reads it as core->record; a change of it is one of these, and has
 * the superblock written.
 */
#ifndef DUET_RECORD_H
#define DUET_RECORD_H

#include "core.h"

/* The record's way to the superblock.  Each change of it has a version. */
struct saving {
  uint64_t version;
  uint64_t writing; /* this one, since began_ms; 0: none */
  uint64_t began_ms;
  uint64_t durable;
  uint64_t binding; /* durable must reach it to go on */
  uint64_t serving; /* and this before a client is answered */
};

void record_load (struct core *core, const struct gen_record *stored);
void record_start (struct core *core);

/* What this copy is worth. */
void record_create (struct core *core);
void record_outdate (struct core *core);
void record_reinstate (struct core *core);
void record_suspect (struct core *core);
void record_overwrite (struct core *core);
void record_fail (struct core *core);

/* Generations: of this node's making, and of the peer's. */
void record_make (struct core *core, enum gen_kind kind, uint64_t client,
                  uint64_t session);
void record_confirm (struct core *core);
void record_adopt (struct core *core, const struct gen_record *peer);
void record_adopt_switch (struct core *core, struct gen_id made);
void record_attempt (struct core *core, enum gen_kind kind);
void record_attempt_done (struct core *core);
void record_attempt_void (struct core *core);

/* What clients and the peer know of the generation. */
void record_hold (struct core *core, const struct gen_holder *holder,
                  bool binding);
void record_hold_pending (struct core *core, bool pending);
void record_serve (struct core *core);
void record_answer (struct core *core);
void record_set_peer (struct core *core, bool is_newest);

/* What else is kept. */
void record_flushed (struct core *core);
void record_grow (struct core *core, uint64_t to);
void record_grown (struct core *core, uint64_t size);
void record_grow_undone (struct core *core);
void record_compared (struct core *core, struct gen_compared compared);

void record_write (struct core *core);
void record_written (struct core *core, uint64_t version);
void record_check (const struct gen_record *record);

#endif /* DUET_RECORD_H */
