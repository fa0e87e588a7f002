/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-progress.h: tracks the phase and progress of a resync on its source.
 * This includes a "reconcile": a resync whose target already has all
 * acknowledged writes, as after a crash.
 */
#ifndef DUET_CORE_RESYNC_PROGRESS_H
#define DUET_CORE_RESYNC_PROGRESS_H

#include "core.h"

enum resync_phase {
  SYNC_OFF,
  SYNC_MARKS, /* waiting for the peer's region map */
  SYNC_COPY,  /* sending the chunks that are dirty or must be compared */
  /* No block is left to send or compare, and clients' writes now wait for the
   * target's acknowledgement.  The target counts as up to date when it has
   * acknowledged all frames up to drain_seq.
   */
  SYNC_DRAIN,
  /* The source is saving a new generation, which records that both copies are
   * up to date.
   */
  SYNC_JOIN,
};

struct resync {
  enum resync_phase phase;
  uint32_t bitmaps_page; /* pages of the peer's region map received */
  uint64_t cursor;       /* chunk number at which the search for work resumes */
  uint64_t drain_seq;    /* the last frame that was sent before DRAIN */
  uint64_t done_bytes, total_bytes, started_ms;
  uint64_t client_bytes; /* clients' data that the target has acknowledged */
};

/* Starts a resync, which first waits for the peer's region map (SYNC_MARKS). */
void resync_progress_begin (struct core *core);
/* Counts a page of the peer's region map as received and merged. */
void resync_progress_page (struct core *core);
/* Enters SYNC_COPY, in which the chunks are compared and sent. */
void resync_progress_copy (struct core *core);
/* Sets total_bytes to the number of bytes that currently need a resync. */
void resync_progress_measure (struct core *core);
void resync_progress_seek (struct core *core, uint64_t chunk);
void resync_progress_sent (struct core *core, uint64_t bytes);
/* Called when the target has acknowledged BYTES of a client's write. */
void resync_progress_client_acked (struct core *core, uint64_t bytes);
/* Enters SYNC_DRAIN, because no block is left to send or compare. */
void resync_progress_drain (struct core *core);
/* Enters SYNC_JOIN, because the target acknowledged all data of the resync. */
void resync_progress_join (struct core *core);
/* Returns to SYNC_OFF from any phase, when the resync ends or the link is lost.
 */
void resync_progress_end (struct core *core);

#endif /* DUET_CORE_RESYNC_PROGRESS_H */
