/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fingerprint-file.c: reads and writes the fingerprint of the data.
 *
 * Earlier releases do not update the fingerprint, but they write superblocks
 * and region maps.  So each fingerprint contains the sequence number of the
 * current superblock, and the node's write counter from the current region map.
 * A fingerprint that is older than the superblock or the region map is ignored.
 */
#include "fingerprint-file.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/fileio.h"
#include "reserve.h"

struct fingerprint_file {
  int fd;
  struct fingerprint found; /* does not change after fingerprint_file_read */

  /* Guards the following fields and serializes writes to the fingerprint slots
   * on disk.  No other lock is taken while this one is held.
   */
  pthread_mutex_t lock;
  unsigned slot; /* the slot with the newest fingerprint */
  uint64_t number, sequence;
  uint32_t counted;
  bool written;   /* this process has written LATEST */
  bool is_behind; /* LATEST has samples that are not written yet */
  struct fingerprint latest;
  uint8_t buffer[FINGERPRINT_SLOT];
};

struct fingerprint_file *
fingerprint_file_new (int fd)
{
  struct fingerprint_file *file = calloc (1, sizeof *file);

  if (file == NULL)
    return NULL;
  file->fd = fd;
  file->slot = FINGERPRINT_SLOTS - 1; /* so the first write goes to slot 0 */
  pthread_mutex_init (&file->lock, NULL);
  return file;
}

void
fingerprint_file_free (struct fingerprint_file *file)
{
  if (file == NULL)
    return;
  pthread_mutex_destroy (&file->lock);
  free (file);
}

void
fingerprint_file_read (struct fingerprint_file *file, uint64_t sequence)
{
  uint8_t slots[FINGERPRINT_SLOTS * FINGERPRINT_SLOT] = { 0 };

  file->sequence = sequence;
  if (fileio_read_up_to (file->fd, slots, sizeof slots, FINGERPRINT_OFFSET) ==
        -1 ||
      !fingerprint_newest (slots, &file->found, &file->slot))
    return;
  file->number = file->found.number;
}

const struct fingerprint *
fingerprint_file_found (const struct fingerprint_file *file, uint32_t counted)
{
  const struct fingerprint *found = &file->found;
  uint64_t sequence = file->sequence;
  bool fits = found->sequence == sequence && found->counted == counted;

  /* After a crash, the fingerprint need not match exactly.  The superblock's
   * "sequence" may differ from the fingerprint's by one either way.  The write
   * counter in the region map ("counted") may be lower than the fingerprint's.
   */
  if (!found->stopped)
    fits = found->counted >= counted &&
      (found->sequence == sequence || found->sequence + 1 == sequence ||
       found->sequence == sequence + 1);
  return found->number != 0 && fits ? found : NULL;
}

uint64_t
fingerprint_file_number (struct fingerprint_file *file)
{
  pthread_mutex_lock (&file->lock);
  uint64_t number = file->number;
  pthread_mutex_unlock (&file->lock);
  return number;
}

static int
write_locked (struct fingerprint_file *file)
{
  unsigned slot = (file->slot + 1) % FINGERPRINT_SLOTS;

  file->latest.number = file->number + 1;
  file->latest.sequence = file->sequence;
  file->latest.counted = file->counted;
  fingerprint_encode (&file->latest, file->buffer);
  if (reserve_write (file->fd, file->buffer, FINGERPRINT_SLOT,
                     FINGERPRINT_OFFSET + (uint64_t) slot * FINGERPRINT_SLOT) ==
      -1)
    return -1;
  file->number++;
  file->slot = slot;
  file->is_behind = false;
  return 0;
}

int
fingerprint_file_write (struct fingerprint_file *file,
                        const struct fingerprint *fingerprint)
{
  pthread_mutex_lock (&file->lock);
  struct fingerprint next = *fingerprint;

  next.file = file->latest.file;
  memcpy (next.samples, file->latest.samples, sizeof next.samples);
  file->latest = next;
  file->written = true;
  int r = write_locked (file);
  pthread_mutex_unlock (&file->lock);
  return r;
}

void
fingerprint_file_set_times (struct fingerprint_file *file,
                            const struct file_times *times)
{
  pthread_mutex_lock (&file->lock);
  file->latest.file = *times;
  pthread_mutex_unlock (&file->lock);
}

void
fingerprint_file_set_samples (struct fingerprint_file *file,
                              const struct fingerprint_sample *samples)
{
  pthread_mutex_lock (&file->lock);
  for (unsigned i = 0; i < FINGERPRINT_SAMPLES; i++) {
    struct fingerprint_sample *sample = &file->latest.samples[i];

    file->is_behind |= sample->offset != samples[i].offset ||
      sample->hash != samples[i].hash;
    *sample = samples[i];
  }
  pthread_mutex_unlock (&file->lock);
}

bool
fingerprint_file_has_samples (struct fingerprint_file *file)
{
  pthread_mutex_lock (&file->lock);
  bool is_behind = file->is_behind;
  pthread_mutex_unlock (&file->lock);
  return !is_behind;
}

int
fingerprint_file_rewrite (struct fingerprint_file *file)
{
  pthread_mutex_lock (&file->lock);
  int r = write_locked (file);
  pthread_mutex_unlock (&file->lock);
  return r;
}

void
fingerprint_file_on_superblock (struct fingerprint_file *file,
                                uint64_t sequence)
{
  pthread_mutex_lock (&file->lock);
  file->sequence = sequence;
  if (file->written)
    /* If this write fails, the fingerprint on disk keeps the old superblock
     * number, and may be ignored at the next start.
     */
    write_locked (file);
  pthread_mutex_unlock (&file->lock);
}

void
fingerprint_file_on_map (struct fingerprint_file *file, uint32_t counted)
{
  pthread_mutex_lock (&file->lock);
  if (file->written && (file->counted != counted || file->is_behind)) {
    file->counted = counted;
    write_locked (file);
  }
  file->counted = counted;
  pthread_mutex_unlock (&file->lock);
}

void
fingerprint_file_lock (struct fingerprint_file *file)
{
  pthread_mutex_lock (&file->lock);
}

void
fingerprint_file_unlock (struct fingerprint_file *file)
{
  pthread_mutex_unlock (&file->lock);
}
