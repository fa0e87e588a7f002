/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-progress.h: the phase and progress of a resync, on its source.  A
 * reconcile is a resync whose target already has all acknowledged writes, as
 * after a crash.
 */
#ifndef DUET_CORE_RESYNC_PROGRESS_H
#define DUET_CORE_RESYNC_PROGRESS_H

#include "core.h"

enum resync_phase {
  SYNC_OFF,
  SYNC_MARKS, /* waiting for the peer's region map */
  SYNC_COPY,  /* sending the chunks that are dirty or must be compared */
  /* No block is left to send or compare, and clients' writes now wait for the
   * target's acknowledgement. The target becomes a member when it has
   * acknowledged all frames up to drain_seq.
   */
  SYNC_DRAIN,
  SYNC_JOIN, /* the generation with both members is being saved */
};

struct resync {
  enum resync_phase phase;
  uint32_t bitmaps_page; /* pages of the peer's region map received */
  uint64_t cursor;       /* chunk number at which the search for work resumes */
  uint64_t drain_seq;    /* the last frame that was sent before DRAIN */
  uint64_t done_bytes, total_bytes, started_ms;
};

/* OFF -> MARKS. */
void resync_begin (struct core *core);
/* Counts a page of the peer's region map as received and merged. */
void resync_page (struct core *core);
/* MARKS -> COPY. */
void resync_copy (struct core *core);
/* Sets total_bytes to the number of bytes that currently need a resync. */
void resync_measure (struct core *core);
void resync_seek (struct core *core, uint64_t chunk);
void resync_sent (struct core *core, uint64_t bytes);
/* COPY -> DRAIN. */
void resync_drain (struct core *core);
/* DRAIN -> JOIN. */
void resync_join (struct core *core);
/* Any phase -> OFF: the resync has finished, or the link is lost. */
void resync_end (struct core *core);

#endif /* DUET_CORE_RESYNC_PROGRESS_H */
