/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sampler.c: does the I/O and the locking for the samples of recent writes.
 * A sample is hashed from the buffer of its write, so only a start reads
 * blocks.
 */
#include "sampler.h"

#include <xxhash.h>

#include "base/fileio.h"
#include "fingerprint-file.h"
#include "store-internal.h"

static uint32_t
hash_block (const void *block)
{
  uint32_t hash = (uint32_t) XXH3_64bits (block, FINGERPRINT_BLOCK_BYTES);

  return hash != 0 ? hash : 1;
}

/* Returns the hash of SAMPLE's block, or 0 if there is none or it is
 * unreadable.
 */
static uint32_t
read_hash (const struct store *store, const struct fingerprint_sample *sample,
           uint64_t size)
{
  uint8_t block[FINGERPRINT_BLOCK_BYTES];

  return sample->hash != 0 && sample->offset < size &&
      fileio_read (store->fd, block, sizeof block, sample->offset) == 0
    ? hash_block (block)
    : 0;
}

uint32_t
sampler_count_changed (const struct store *store,
                       const struct fingerprint *saved, uint64_t size)
{
  uint32_t changed = 0;

  for (unsigned i = 0; i < FINGERPRINT_SAMPLES; i++) {
    uint32_t hash = read_hash (store, &saved->samples[i], size);

    changed += hash != 0 && hash != saved->samples[i].hash;
  }
  return changed;
}

void
sampler_start (struct store *store)
{
  const struct fingerprint *saved = metafile_fingerprint (store->meta);
  struct write_samples *samples = &store->sampler.samples;

  for (unsigned i = 0; saved != NULL && i < FINGERPRINT_SAMPLES; i++)
    write_samples_load (samples, i, saved->samples[i],
                        read_hash (store, &saved->samples[i], store->size));
  fingerprint_file_set_samples (metafile_fingerprints (store->meta),
                                samples->saved.list);
}

static bool
must_remove (struct sampler *sampler, uint64_t offset, uint64_t length)
{
  pthread_mutex_lock (&sampler->lock);
  bool must = write_samples_before_write (&sampler->samples, offset, length);

  pthread_mutex_unlock (&sampler->lock);
  return must;
}

/* If the metadata cannot be written, the write goes ahead.  At worst, the next
 * start compares all data.
 */
static void
remove_samples (struct store *store)
{
  static const struct fingerprint_sample none[FINGERPRINT_SAMPLES];
  struct fingerprint_file *file = metafile_fingerprints (store->meta);

  fingerprint_file_set_samples (file, none);
  if (fingerprint_file_rewrite (file) == 0)
    metafile_sync (store->meta);
  pthread_mutex_lock (&store->sampler.lock);
  write_samples_removed (&store->sampler.samples);
  pthread_mutex_unlock (&store->sampler.lock);
}

void
sampler_before_write (struct store *store, uint64_t offset, uint64_t length)
{
  struct sampler *sampler = &store->sampler;

  if (!must_remove (sampler, offset, length))
    return;
  pthread_mutex_lock (&sampler->saving);
  if (must_remove (sampler, offset, length))
    remove_samples (store);
  pthread_mutex_unlock (&sampler->saving);
}

static uint32_t
hash_written (const struct write_samples_write *write, uint64_t offset)
{
  return hash_block ((const uint8_t *) write->data + (offset - write->offset));
}

void
sampler_after_write (struct store *store, const void *buffer, uint64_t offset,
                     uint64_t length)
{
  const struct write_samples_write write = { offset, length,
                                             commit_writes (store->commit),
                                             hash_written, buffer };

  pthread_mutex_lock (&store->sampler.lock);
  write_samples_after_write (&store->sampler.samples, &write);
  pthread_mutex_unlock (&store->sampler.lock);
}

void
sampler_writes_lost (struct store *store)
{
  pthread_mutex_lock (&store->sampler.lock);
  write_samples_writes_lost (&store->sampler.samples);
  pthread_mutex_unlock (&store->sampler.lock);
}

void
sampler_begin_save (struct store *store)
{
  struct sampler *sampler = &store->sampler;

  pthread_mutex_lock (&sampler->saving);
  pthread_mutex_lock (&sampler->lock);
  /* This list changes only while "saving" is held. */
  const struct fingerprint_sample *list = write_samples_begin_save (
    &sampler->samples, commit_synced_writes (store->commit));

  pthread_mutex_unlock (&sampler->lock);
  fingerprint_file_set_samples (metafile_fingerprints (store->meta), list);
}

void
sampler_end_save (struct store *store, bool is_durable)
{
  struct sampler *sampler = &store->sampler;

  if (is_durable &&
      fingerprint_file_has_samples (metafile_fingerprints (store->meta))) {
    pthread_mutex_lock (&sampler->lock);
    write_samples_saved (&sampler->samples);
    pthread_mutex_unlock (&sampler->lock);
  }
  pthread_mutex_unlock (&sampler->saving);
}
