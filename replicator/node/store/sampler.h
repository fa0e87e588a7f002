/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sampler.h: keeps samples of recent writes in the fingerprint.  Only the files
 * of the store use this header.  format/write-samples.c has the rules.
 */
#ifndef DUET_SAMPLER_H
#define DUET_SAMPLER_H

#include <pthread.h>

#include "format/write-samples.h"

struct store;

struct sampler {
  /* Held while a fingerprint with other samples is saved.  Taken first. */
  pthread_mutex_t saving;
  pthread_mutex_t lock; /* guards "samples"; not held during I/O */
  struct write_samples samples;
};

/* Returns how many samples of SAVED differ from the data, which has SIZE bytes.
 */
uint32_t sampler_count_changed (const struct store *store,
                                const struct fingerprint *saved, uint64_t size);

/* Keeps the samples of the last run that still match the data. */
void sampler_start (struct store *store);

/* Call this before each change of the data.  It may sync the metadata. */
void sampler_before_write (struct store *store, uint64_t offset,
                           uint64_t length);
/* Call this after a successful write of BUFFER, and after commit_note_write. */
void sampler_after_write (struct store *store, const void *buffer,
                          uint64_t offset, uint64_t length);
/* Call this before the store forgets a failed fdatasync. */
void sampler_writes_lost (struct store *store);

/* Call these around a save of the region map's first page.  IS_DURABLE is true
 * if that save has succeeded.  sampler_end_save preserves errno.
 */
void sampler_begin_save (struct store *store);
void sampler_end_save (struct store *store, bool is_durable);

#endif /* DUET_SAMPLER_H */
