/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk-identity.c: recognizes the data of a node, so that it is not confused
 * with another disk that now has the same device name.
 *
 * The superblock contains the permanent name of the disk, if there is one
 * (diskname.c), and samples: hashes of some blocks.  Half of the samples are
 * distributed over the volume.  The others are from blocks that were written
 * recently, because an older copy of the same data differs only there.  They
 * are taken when the region bits of these blocks have been cleared.
 *
 * The node's own writes must not look like a change.  Before a block is
 * written, the dirty bit of its region is durable (invariant I5 in
 * docs/dev/architecture.md), and samples in such a region are ignored.  So one
 * rule is enough: the old samples of a dirty region must be removed from the
 * superblock before the region's bit is cleared on disk.
 * identity_before_map_write ensures this, and may have to write a superblock
 * while clients wait.  This is rare, because store_poll removes such samples
 * earlier: it runs each second, and a bit stays set for longer.
 */
#include "disk-identity.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <xxhash.h>

#include "format/zeros.h"
#include "diskname.h"
#include "base/fileio.h"
#include "change-detector.h"
#include "store-internal.h"
#include "store.h"

enum {
  SEARCH_MS = 60000, /* interval of searches for blocks to sample */
  /* Interval of searches for blocks that were written recently. */
  RECENT_MS = 10000,
  PROBES = 8, /* number of candidate blocks from which one sample is chosen */
};

#define NO_OFFSET UINT64_MAX

static uint64_t
region_of (const struct store *store, uint64_t offset)
{
  return offset / metafile_record (store->meta)->region_size;
}

/* Returns true if the dirty bit of the region with OFFSET is set on disk.  Also
 * true past the end of the loaded map, if the volume has grown.  The caller
 * holds the lock, except while the node is starting.
 */
static bool
is_dirty (const struct store *store, uint64_t offset)
{
  uint64_t region = region_of (store, offset);

  return region / 8 >= store->map_bytes ||
    (store->map[region / 8] >> (region % 8) & 1) != 0;
}

/* Computes the hash of the block at OFFSET.  Returns -1 with errno set if the
 * block cannot be read.
 */
static int
sample_block (const struct store *store, uint64_t offset, uint64_t *hash,
              bool *is_zero)
{
  uint8_t block[META_SAMPLE_BYTES];

  if (fileio_read (store->fd, block, sizeof block, offset) == -1)
    return -1;
  *hash = XXH3_64bits (block, sizeof block);
  *is_zero = is_zeros (block, sizeof block);
  return 0;
}

/* ------------------------------------------------------------- at open */

/* Returns true if the data is on the same disk or in the same file as in the
 * last run, and is not a copy.  NAME is the disk's present name.
 */
static bool
is_same_disk (const struct store *store, const char *name)
{
  return store->is_device
    ? name[0] != '\0' && strcmp (name, metafile_disk (store->meta)->name) == 0
    : detector_is_same_file (store->fd, store->meta);
}

enum identity_result
identity_check (struct store *store, const struct gen_record *record,
                char *text, size_t text_size)
{
  const struct meta_disk *disk = metafile_disk (store->meta);
  uint32_t known = 0, changed = 0;
  char name[META_DISK_NAME], other[2 * META_DISK_NAME + 16] = "";
  uint64_t hash;
  bool is_zero;

  for (uint32_t i = 0; i < disk->sample_count; i++) {
    uint64_t offset = disk->samples[i].offset;

    if (sample_block (store, offset, &hash, &is_zero) == -1)
      continue;
    /* A block of zeros proves nothing, because most disks have them. */
    if (hash == disk->samples[i].hash)
      known += !is_zero;
    else if (!is_dirty (store, offset))
      changed++;
  }
  diskname_read (store->fd, name);
  if (disk->name[0] != '\0' && strcmp (name, disk->name) != 0)
    snprintf (other, sizeof other, "\"%s\", not \"%s\"",
              name[0] != '\0' ? name : "a disk without a persistent name",
              disk->name);
  /* If this copy is marked as failed, the next resync compares all of it with
   * the peer's copy.  So changed samples are tolerated, provided that at least
   * one nonzero sample still matches.
   */
  if (changed > 0 && (record->data != DATA_FAILED || known == 0)) {
    snprintf (text, text_size,
              "%" PRIu32 " of %" PRIu32 " sampled blocks have changed%s%s",
              changed, disk->sample_count, other[0] != '\0' ? ", it is " : "",
              other);
    /* If no sample matches any more, a file is accepted only if the peer has a
     * current copy.  The file is then compared with that copy before it is
     * served.
     */
    return is_same_disk (store, name) &&
        (known > 0 || (!store->is_device && record->both))
      ? IDENTITY_EDITED
      : IDENTITY_OTHER_DATA;
  }
  snprintf (text, text_size, "%s", other);
  return known > 0 || other[0] == '\0' ? IDENTITY_MATCHES : IDENTITY_OTHER_DISK;
}

void
identity_adopt (struct store *store, bool keep)
{
  struct disk_identity *known = &store->known;

  known->disk = (struct meta_disk){ .sample_count = 0 };
  if (keep)
    known->disk = *metafile_disk (store->meta);
  diskname_read (store->fd, known->disk.name);
  for (uint32_t i = 0; i < known->disk.sample_count; i++)
    known->about[i].touched = is_dirty (store, known->disk.samples[i].offset);
  known->reading = known->found = NO_OFFSET;
  known->unsaved = memcmp (&known->disk, metafile_disk (store->meta),
                           sizeof known->disk) != 0;
  metafile_set_disk (store->meta, &known->disk);
}

/* ------------------------------------------------------ while it is open */

void
identity_note_write (struct store *store, uint64_t offset, uint64_t length)
{
  const uint64_t size = metafile_record (store->meta)->region_size;
  uint64_t at = offset;

  /* Record one offset for each region that the write touches.  Most writes
   * touch a single region.
   */
  for (unsigned i = 0; at < offset + length && i < STORE_WROTE; i++) {
    atomic_store_explicit (&store->known.wrote[at / size % STORE_WROTE], at,
                           memory_order_relaxed);
    at += size - at % size;
  }
}

/* Removes the samples (block hashes) for which FORGET is true.  The lock is
 * held.
 */
static bool
drop_samples (struct disk_identity *known, const bool forget[META_SAMPLES])
{
  struct meta_disk *disk = &known->disk;
  uint32_t kept = 0, i;

  for (i = 0; i < disk->sample_count; i++)
    if (!forget[i]) {
      disk->samples[kept] = disk->samples[i];
      known->about[kept++] = known->about[i];
    }
  if (kept == disk->sample_count)
    return false;
  memset (&disk->samples[kept], 0,
          (META_SAMPLES - kept) * sizeof disk->samples[0]);
  disk->sample_count = kept;
  return true;
}

/* Saves the disk's name and the hashes of the sampled blocks in the superblock.
 * They are durable when this returns 0.  The caller holds the lock.
 */
static int
save (struct store *store)
{
  metafile_set_disk (store->meta, &store->known.disk);
  if (detector_begin_writes (store->detector) == -1 ||
      metafile_save_disk (store->meta) == -1)
    return -1;
  store->known.unsaved = false;
  return 0;
}

/* Call this when the dirty bit of REGION is cleared.  Only clean regions can be
 * sampled, so the last block written in REGION now becomes a candidate for a
 * sample (a hash that identifies the data).  The caller holds the lock.
 */
static void
note_cleared (struct store *store, uint64_t region)
{
  struct disk_identity *known = &store->known;
  uint64_t offset = atomic_load_explicit (&known->wrote[region % STORE_WROTE],
                                          memory_order_relaxed);
  uint32_t i = STORE_CLEARED - 1;

  if (region_of (store, offset) != region)
    return;
  /* Replaces the entry of this region, or else the oldest entry. */
  while (i > 0 &&
         (known->cleared[i].clear == 0 ||
          region_of (store, known->cleared[i].offset) != region))
    i--;
  memmove (&known->cleared[i], &known->cleared[i + 1],
           (STORE_CLEARED - 1 - i) * sizeof known->cleared[0]);
  known->cleared[STORE_CLEARED - 1].offset = offset / META_SAMPLE_BYTES *
    META_SAMPLE_BYTES;
  known->cleared[STORE_CLEARED - 1].clear = ++known->clears;
  known->stale = true;
}

/* Copies LENGTH bytes from BITS to byte offset BEGIN of the region map.  The
 * lock is held.
 */
static void
put_bits (struct store *store, uint64_t begin, uint64_t length,
          const uint8_t *bits)
{
  uint8_t *map = store->map + begin;

  for (uint64_t i = 0; i < length; i++)
    for (unsigned cleared = map[i] & (uint8_t) ~bits[i]; cleared != 0;
         cleared &= cleared - 1)
      note_cleared (store,
                    (begin + i) * 8 + (unsigned) __builtin_ctz (cleared));
  memcpy (map, bits, length);
}

int
identity_before_map_write (struct store *store, uint32_t first, uint32_t count,
                           const uint8_t *bits)
{
  struct disk_identity *known = &store->known;
  const uint64_t begin = (uint64_t) first * BITMAPS_PAGE_BYTES;
  const uint64_t end = begin + (uint64_t) count * BITMAPS_PAGE_BYTES;
  bool forget[META_SAMPLES] = { false };
  int r = 0;

  pthread_mutex_lock (&known->lock);
  if (begin < store->map_bytes)
    put_bits (store, begin,
              (end < store->map_bytes ? end : store->map_bytes) - begin, bits);
  for (uint32_t i = 0; i < known->disk.sample_count; i++) {
    uint64_t offset = known->disk.samples[i].offset;
    uint64_t byte = region_of (store, offset) / 8;

    if (byte < begin || byte >= end)
      continue;
    if (is_dirty (store, offset))
      known->about[i].touched = true;
    else
      forget[i] = known->about[i].touched;
  }
  if (known->reading != NO_OFFSET && is_dirty (store, known->reading))
    known->reading = NO_OFFSET;
  if (known->found != NO_OFFSET && is_dirty (store, known->found))
    known->found = NO_OFFSET;
  if (drop_samples (known, forget))
    r = save (store);
  pthread_mutex_unlock (&known->lock);
  return r;
}

/* Returns the first offset at or after OFFSET that may have data. */
static uint64_t
next_data (const struct store *store, uint64_t offset)
{
  return store_next_data (store, offset) / META_SAMPLE_BYTES *
    META_SAMPLE_BYTES;
}

/* Reads the block at OFFSET, unless its region is dirty.  The block becomes the
 * candidate for the next sample if it is not all zeros, or if there is no
 * candidate yet.
 */
static void
try_block (struct store *store, uint64_t offset, bool *is_zero)
{
  struct disk_identity *known = &store->known;
  uint64_t hash;
  bool is_clean;

  *is_zero = true;
  pthread_mutex_lock (&known->lock);
  is_clean = !is_dirty (store, offset);
  if (is_clean)
    known->reading = offset;
  pthread_mutex_unlock (&known->lock);
  if (!is_clean || sample_block (store, offset, &hash, is_zero) == -1)
    return;
  pthread_mutex_lock (&known->lock);
  if (known->reading == offset && (known->found == NO_OFFSET || !*is_zero)) {
    known->found = offset;
    known->found_hash = hash;
  }
  pthread_mutex_unlock (&known->lock);
}

/* Adds the candidate known->found to the samples, which are sorted by offset.
 * The lock is held.
 */
static void
add_sample (struct disk_identity *known, uint64_t recent)
{
  struct meta_disk *disk = &known->disk;
  uint32_t at = disk->sample_count;

  assert (at < META_SAMPLES);
  for (; at > 0 && disk->samples[at - 1].offset > known->found; at--) {
    disk->samples[at] = disk->samples[at - 1];
    known->about[at] = known->about[at - 1];
  }
  assert (at == 0 || disk->samples[at - 1].offset < known->found);
  disk->samples[at].offset = known->found;
  disk->samples[at].hash = known->found_hash;
  known->about[at].touched = false;
  known->about[at].recent = recent;
  disk->sample_count++;
  known->unsaved = true;
}

/* Makes room for a sample of a recent write.  If there are STORE_RECENTS such
 * samples, removes the oldest.  Otherwise, if the list is full, removes the
 * ordinary sample that is closest to its neighbour.  The lock is held.
 */
static void
make_room (struct disk_identity *known)
{
  const struct meta_disk *disk = &known->disk;
  bool forget[META_SAMPLES] = { false };
  uint64_t nearest = UINT64_MAX, oldest = UINT64_MAX, distance;
  uint32_t near = 0, old = 0, recents = 0, i;

  for (i = 0; i < disk->sample_count; i++) {
    distance = i == 0 ? UINT64_MAX
                      : disk->samples[i].offset - disk->samples[i - 1].offset;
    if (known->about[i].recent != 0) {
      recents++;
      if (known->about[i].recent < oldest) {
        oldest = known->about[i].recent;
        old = i;
      }
    }
    else if (distance <= nearest) {
      nearest = distance;
      near = i;
    }
  }
  if (disk->sample_count < META_SAMPLES && recents < STORE_RECENTS)
    return;
  forget[recents == STORE_RECENTS ? old : near] = true;
  drop_samples (known, forget);
}

/* If the block at OFFSET already has a sample (a saved hash), marks the sample
 * as recently written and returns true.  CLEAR tells how recent the write was.
 * It is the value of the counter known->clears when the block's region became
 * clean after the write, so a higher value means a newer sample.  The caller
 * holds the lock.
 */
static bool
refresh_sample (struct disk_identity *known, uint64_t offset, uint64_t clear)
{
  for (uint32_t i = 0; i < known->disk.sample_count; i++)
    if (known->disk.samples[i].offset == offset) {
      known->about[i].recent = clear;
      return true;
    }
  return false;
}

/* Takes samples (hashes) of the most recently written blocks. */
static void
sample_recent (struct store *store)
{
  struct disk_identity *known = &store->known;
  const uint64_t size = metafile_record (store->meta)->size;
  uint32_t have = 0, i;
  uint64_t offset, clear;
  bool is_zero;

  pthread_mutex_lock (&known->lock);
  known->stale = false;
  for (i = STORE_CLEARED; i-- > 0 && have < STORE_RECENTS;) {
    offset = known->cleared[i].offset;
    clear = known->cleared[i].clear;
    if (clear == 0 || offset + META_SAMPLE_BYTES > size ||
        is_dirty (store, offset))
      continue;
    if (!refresh_sample (known, offset, clear)) {
      pthread_mutex_unlock (&known->lock);
      try_block (store, offset, &is_zero);
      pthread_mutex_lock (&known->lock);
      if (known->found == NO_OFFSET)
        continue;
      make_room (known);
      add_sample (known, clear);
      known->reading = known->found = NO_OFFSET;
    }
    have++;
  }
  pthread_mutex_unlock (&known->lock);
}

static void
sample_part (struct store *store, uint64_t begin, uint64_t end)
{
  struct disk_identity *known = &store->known;
  uint64_t step = (end - begin) / PROBES / META_SAMPLE_BYTES *
    META_SAMPLE_BYTES;
  uint64_t offset, at;
  bool is_zero = true;

  if (step == 0)
    step = META_SAMPLE_BYTES;
  for (offset = begin; offset + META_SAMPLE_BYTES <= end && is_zero;
       offset += step) {
    at = next_data (store, offset);
    if (at < offset || at + META_SAMPLE_BYTES > end)
      at = offset;
    try_block (store, at, &is_zero);
  }
  pthread_mutex_lock (&known->lock);
  if (known->found != NO_OFFSET && known->disk.sample_count < META_SAMPLES)
    add_sample (known, 0);
  known->reading = known->found = NO_OFFSET;
  pthread_mutex_unlock (&known->lock);
}

/* Divides the volume into META_SAMPLES equal parts.  If a part has no sample
 * (the hash of one of its blocks) yet, takes one.  Only this thread adds
 * samples, so no part gains one while the lock is released.
 */
static void
search (struct store *store)
{
  const uint64_t blocks = metafile_record (store->meta)->size /
    META_SAMPLE_BYTES;
  const struct meta_disk *disk = &store->known.disk;

  for (uint64_t part = 0; part < META_SAMPLES; part++) {
    uint64_t begin = part * blocks / META_SAMPLES * META_SAMPLE_BYTES;
    uint64_t end = (part + 1) * blocks / META_SAMPLES * META_SAMPLE_BYTES;
    bool has_one = false;

    pthread_mutex_lock (&store->known.lock);
    for (uint32_t i = 0; i < disk->sample_count; i++)
      has_one |= disk->samples[i].offset >= begin &&
        disk->samples[i].offset < end;
    pthread_mutex_unlock (&store->known.lock);
    if (!has_one)
      sample_part (store, begin, end);
  }
}

void
store_poll (struct store *store, uint64_t now_ms)
{
  struct disk_identity *known = &store->known;
  const bool is_current = metafile_is_current (store->meta);
  bool touched[META_SAMPLES], stale;

  pthread_mutex_lock (&known->lock);
  for (uint32_t i = 0; i < META_SAMPLES; i++)
    touched[i] = known->about[i].touched;
  if (drop_samples (known, touched))
    known->unsaved = known->stale = true;
  stale = known->stale;
  pthread_mutex_unlock (&known->lock);
  if (now_ms >= known->recent_ms && stale && is_current) {
    known->recent_ms = now_ms + RECENT_MS;
    sample_recent (store);
  }
  if (now_ms >= known->search_ms && is_current) {
    known->search_ms = now_ms + SEARCH_MS;
    search (store);
  }
  detector_poll (store->detector, store->commit, store->size, now_ms);
  pthread_mutex_lock (&known->lock);
  if (known->unsaved)
    /* An error can be ignored here: metafile.c stores it, and the next save
     * returns it.
     */
    save (store);
  pthread_mutex_unlock (&known->lock);
}
