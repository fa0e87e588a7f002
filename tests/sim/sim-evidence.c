/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-evidence.c: the data file's times and the samples of recent writes, as in
 * store/change-detector.c and store/sampler.c.
 *
 * Each start checks them.  A node must notice that its data file was put back,
 * and must never blame another program for a crash or a power cut.  No function
 * here draws a random number, so the model does not change a seed's faults.
 */
#include <string.h>

#include "sim.h"

static void
set_ctime (const struct sim *sim, struct file_times *times)
{
  times->status_s = 1 + sim->now_us / 1000000;
  times->status_ns = (uint32_t) (sim->now_us % 1000000 * 1000 + 1);
}

static void
set_mtime (const struct sim *sim, struct file_times *times)
{
  set_ctime (sim, times);
  times->changed_s = times->status_s;
  times->changed_ns = times->status_ns;
}

static void
set_btime (const struct sim *sim, struct file_times *times)
{
  set_mtime (sim, times);
  times->inode++;
  times->born_s = times->changed_s;
  times->born_ns = times->changed_ns;
}

void
evidence_create (struct sim *sim, struct disk *disk)
{
  disk->evidence = (struct evidence){ 0 };
  set_btime (sim, &disk->evidence.times);
  disk->evidence.durable_times = disk->evidence.times;
}

static uint32_t
hash_block (const uint32_t *tags, uint64_t offset)
{
  uint32_t hash = 0;

  for (uint32_t i = 0; i < SIM_BLOCK_CELLS; i++)
    hash = hash * UINT32_C (2654435761) +
      tag_value (tags[cell_at (offset) + i]);
  return hash << 1 | 1;
}

static uint32_t
count_changed (const struct disk *disk, const uint32_t *tags)
{
  const struct fingerprint_sample *samples = disk->evidence.saved.samples;
  uint32_t changed = 0;

  for (unsigned i = 0; i < FINGERPRINT_SAMPLES; i++)
    changed += samples[i].hash != 0 &&
      hash_block (tags, samples[i].offset) != samples[i].hash;
  return changed;
}

/* --- while the node runs ------------------------------------------------ */

void
evidence_before_write (struct sim *sim, struct disk *disk, uint32_t first,
                       uint32_t count)
{
  struct evidence *evidence = &disk->evidence;
  uint64_t offset = cell_offset (first);

  if (count == 0)
    return;
  /* The journal stores the times now and then, but not for an fdatasync. */
  if (++evidence->writes % 64 == 0)
    evidence->durable_times = evidence->times;
  set_mtime (sim, &evidence->times);
  if (!write_samples_before_write (&evidence->samples, offset,
                                   cell_offset (first + count) - offset))
    return;
  memset (evidence->saved.samples, 0, sizeof evidence->saved.samples);
  memset (evidence->saving.samples, 0, sizeof evidence->saving.samples);
  write_samples_removed (&evidence->samples);
  /* Runs are short, so most of them resume the samples early. */
  evidence->samples.pause = (uint32_t) (sim->options.seed % 3);
}

static uint32_t
hash_written (const struct write_samples_write *write, uint64_t offset)
{
  return hash_block (write->data, offset);
}

void
evidence_after_write (struct disk *disk, uint32_t first, uint32_t count)
{
  const struct write_samples_write write = {
    cell_offset (first), cell_offset (first + count) - cell_offset (first),
    disk->evidence.writes, hash_written, disk->cache
  };

  write_samples_after_write (&disk->evidence.samples, &write);
}

void
evidence_begin_save (struct disk *disk)
{
  struct evidence *evidence = &disk->evidence;

  evidence->saving.times = evidence->times;
  memcpy (
    evidence->saving.samples,
    write_samples_begin_save (&evidence->samples, evidence->synced_writes),
    sizeof evidence->saving.samples);
}

void
evidence_saved (struct disk *disk)
{
  disk->evidence.saved = disk->evidence.saving;
  write_samples_saved (&disk->evidence.samples);
}

/* --- while it is stopped ------------------------------------------------ */

void
evidence_power_cut (struct sim *sim, struct disk *disk)
{
  struct evidence *evidence = &disk->evidence;

  if (sim->now_us % 2 == 0)
    evidence->times = evidence->durable_times;
  evidence->durable_times = evidence->times;
}

/* If the times cannot show the old content, the samples must.  If too few of
 * them differ, the node cannot notice it (docs/dev/disk-format.md), so the file
 * is put back in another way.
 */
void
evidence_put_back (struct sim *sim, struct disk *disk,
                   const struct image *image, enum put_back way)
{
  struct file_times *times = &disk->evidence.times;

  if (way == PUT_BACK_CONTENT &&
      count_changed (disk, image->tags) <= WRITE_SAMPLES_TOLERATED)
    way = PUT_BACK_IN_PLACE;
  sim_trace (sim, "the data file is put back in way %d", way);
  set_mtime (sim, times);
  if (way == PUT_BACK_BY_RENAME || way == PUT_BACK_NEW_TIMES)
    set_btime (sim, times);
  if (way == PUT_BACK_IN_PLACE || way == PUT_BACK_BY_RENAME) {
    times->changed_s = image->times.changed_s;
    times->changed_ns = image->times.changed_ns;
  }
  disk->evidence.durable_times = *times;
  disk->evidence.is_tampered = true;
}

/* The store syncs the file at its start, but the simulated node does not. */
static uint32_t
hash_synced (const struct disk *disk, uint64_t offset)
{
  uint32_t hash = hash_block (disk->cache, offset);

  return hash == hash_block (disk->durable, offset) ? hash : 0;
}

/* NODE starts. */
void
evidence_check (struct sim *sim, struct node *node)
{
  struct disk *disk = &node->disk;
  struct evidence *evidence = &disk->evidence;
  bool is_certain = write_samples_prove_change (
    count_changed (disk, disk->cache));

  if (is_certain ||
      fingerprint_is_replaced (&evidence->saved.times, &evidence->times)) {
    if (!evidence->is_tampered)
      sim_fail (sim, "%c takes its own writes for those of another program",
                'A' + node->index);
    if (is_certain && gen_is_intact (&disk->record))
      disk->record.has_data = false;
    restore_distrust (sim, node->index,
                      is_certain ? GEN_EVIDENCE_CONTENT : GEN_EVIDENCE_WEAK);
  }
  const struct sim_fingerprint last = evidence->saved;

  /* The node renews the mtime, and saves a new fingerprint. */
  set_mtime (sim, &evidence->times);
  *evidence = (struct evidence){ .times = evidence->times,
                                 .durable_times = evidence->durable_times,
                                 .saved.times = evidence->times };
  for (unsigned i = 0; i < FINGERPRINT_SAMPLES; i++)
    write_samples_load (&evidence->samples, i, last.samples[i],
                        hash_synced (disk, last.samples[i].offset));
  memcpy (evidence->saved.samples, evidence->samples.saved.list,
          sizeof last.samples);
}
