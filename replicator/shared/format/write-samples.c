/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-samples.c: chooses hashes of blocks that were written and flushed
 * recently.  An older copy of the data lacks these writes.
 *
 * The node writes to regions with a set dirty bit without saving its metadata
 * first.  So after a crash, a sample can differ because of the node's own
 * write.  But the node overwrites at most WRITE_SAMPLES_TOLERATED samples of a
 * fingerprint that may be on disk, and more differences prove a change.
 *
 * The samples are renewed with each save of the write counter, so they need no
 * sync of their own.  Only a write that would exceed the limit waits for one.
 * That is rare: a block that is written often never becomes a sample, because
 * its next write removes the candidate.
 *
 * Pure: values in, results out.
 */
#include "write-samples.h"

enum { BLOCK = FINGERPRINT_BLOCK_BYTES };

static bool
is_usable (const struct write_samples_set *set, unsigned i)
{
  return set->list[i].hash != 0 && (set->overwritten >> i & 1) == 0;
}

void
write_samples_load (struct write_samples *samples, unsigned i,
                    struct fingerprint_sample sample, uint32_t found)
{
  if (sample.hash == found)
    samples->saved.list[i] = sample;
}

/* Returns true if the range touches SET, and too much of SET is overwritten. */
static bool
overwrite (struct write_samples_set *set, uint64_t offset, uint64_t length)
{
  uint32_t touched = 0, count = 0;

  for (unsigned i = 0; i < FINGERPRINT_SAMPLES; i++)
    if (set->list[i].hash != 0 && set->list[i].offset < offset + length &&
        offset < set->list[i].offset + BLOCK)
      touched |= 1U << i;
  if (touched == 0)
    return false;
  set->overwritten |= touched;
  for (uint32_t bits = set->overwritten; bits != 0; bits &= bits - 1)
    count++;
  return write_samples_prove_change (count);
}

bool
write_samples_before_write (struct write_samples *samples, uint64_t offset,
                            uint64_t length)
{
  bool must_remove = overwrite (&samples->saved, offset, length);

  overwrite (&samples->candidates, offset, length);
  if (samples->is_saving)
    must_remove |= overwrite (&samples->saving, offset, length);
  return must_remove;
}

void
write_samples_removed (struct write_samples *samples)
{
  *samples = (struct write_samples){ .pause = WRITE_SAMPLES_PAUSE };
}

/* One write offers just enough blocks to prove a change. */
void
write_samples_after_write (struct write_samples *samples,
                           const struct write_samples_write *write)
{
  struct write_samples_set *set = &samples->candidates;
  uint64_t first = (write->offset + BLOCK - 1) / BLOCK;
  uint64_t end = (write->offset + write->length) / BLOCK;

  for (uint64_t block = first; samples->pause == 0 && block < end &&
       block <= first + WRITE_SAMPLES_TOLERATED;
       block++) {
    unsigned i = (unsigned) (block % FINGERPRINT_SAMPLES);

    if (is_usable (set, i))
      continue;
    set->list[i].offset = block * BLOCK;
    set->list[i].hash = write->hash (write, block * BLOCK);
    set->overwritten &= ~(1U << i);
    samples->writes[i] = write->number;
  }
}

void
write_samples_writes_lost (struct write_samples *samples)
{
  samples->candidates = (struct write_samples_set){ 0 };
}

const struct fingerprint_sample *
write_samples_begin_save (struct write_samples *samples, uint64_t durable)
{
  struct write_samples_set *next = &samples->saving;

  /* The last save has failed, but its fingerprint may be on disk. */
  if (samples->is_saving)
    return next->list;
  samples->is_saving = true;
  samples->pause -= samples->pause > 0;
  *next = (struct write_samples_set){ 0 };
  for (unsigned i = 0; i < FINGERPRINT_SAMPLES; i++)
    if (is_usable (&samples->candidates, i) && samples->writes[i] <= durable) {
      next->list[i] = samples->candidates.list[i];
      samples->candidates.list[i].hash = 0;
    }
    else if (is_usable (&samples->saved, i))
      next->list[i] = samples->saved.list[i];
  return next->list;
}

void
write_samples_saved (struct write_samples *samples)
{
  if (samples->is_saving)
    samples->saved = samples->saving;
  samples->is_saving = false;
}

bool
write_samples_prove_change (uint32_t changed)
{
  return changed > WRITE_SAMPLES_TOLERATED;
}
