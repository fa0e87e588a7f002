/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-samples.h: chooses the samples of recent writes in the fingerprint.
 * The caller serializes all calls.  Initialize the struct with zeros.
 */
#ifndef DUET_WRITE_SAMPLES_H
#define DUET_WRITE_SAMPLES_H

#include "fingerprint.h"

enum {
  /* The node may overwrite this many samples of a fingerprint on disk. */
  WRITE_SAMPLES_TOLERATED = 3,
  /* Saves without samples, after a write had to wait for their removal. */
  WRITE_SAMPLES_PAUSE = 30,
};

struct write_samples_set {
  struct fingerprint_sample list[FINGERPRINT_SAMPLES];
  uint32_t overwritten; /* one bit for each entry */
};

struct write_samples {
  struct write_samples_set candidates;
  uint64_t writes[FINGERPRINT_SAMPLES]; /* the write of each candidate */
  /* After a crash, the fingerprint has one of these two sets. */
  struct write_samples_set saved, saving;
  bool is_saving;
  uint32_t pause;
};

/* Call this at the start for entry I of the last fingerprint.  FOUND is the
 * hash that its block has now.  The caller saves a fingerprint with the list of
 * "saved" before the first write.
 */
void write_samples_load (struct write_samples *samples, unsigned i,
                         struct fingerprint_sample sample, uint32_t found);

/* Call this before a range is changed.  If it returns true, the caller must
 * first save a fingerprint without samples durably, and then call
 * write_samples_removed.
 */
bool write_samples_before_write (struct write_samples *samples, uint64_t offset,
                                 uint64_t length);
void write_samples_removed (struct write_samples *samples);

/* A write that has succeeded.  No other write to its range is in progress. */
struct write_samples_write {
  uint64_t offset, length;
  uint64_t number; /* at least the number of writes that have ended */
  /* Returns the hash, never 0, of the block at OFFSET inside the write. */
  uint32_t (*hash) (const struct write_samples_write *write, uint64_t offset);
  const void *data;
};
void write_samples_after_write (struct write_samples *samples,
                                const struct write_samples_write *write);

/* Call this after a failed fdatasync, before the next one can succeed. */
void write_samples_writes_lost (struct write_samples *samples);

/* Returns the samples for the next fingerprint.  The writes up to the number
 * DURABLE are durable.  Call write_samples_saved when that fingerprint is
 * durable.
 */
const struct fingerprint_sample *
write_samples_begin_save (struct write_samples *samples, uint64_t durable);
void write_samples_saved (struct write_samples *samples);

/* At the start, CHANGED samples differ from the data.  Does that prove that
 * another program has changed the data?
 */
bool write_samples_prove_change (uint32_t changed);

#endif /* DUET_WRITE_SAMPLES_H */
