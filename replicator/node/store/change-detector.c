/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * change-detector.c: notices that another program has changed the data while
 * the node was stopped, for example because the image was mounted or checked.
 *
 * Mounting a file system changes its superblock.  So the metadata contains
 * hashes of the blocks with superblocks, labels and partition tables
 * (signatures.c).  These are the "monitored" blocks, and their hashes are the
 * "fingerprint".  Before the node writes such a block, it saves the new hash
 * next to the block's previous hashes.  So after a crash at any moment, one of
 * the saved hashes matches the block.
 *
 * After a power failure, the newest hashes may be missing, because they are
 * made durable only once per second.  So a difference may be harmless.  If the
 * data file's mtime shows that the file was not written after the boot, no
 * other program changed it.  ZFS replays its log as new writes after the boot,
 * so there each new hash is made durable at once.
 *
 * When a node is stopped normally, it also saves the file's mtime, which any
 * write changes.  Reading the file, chmod, and a copy with preserved times do
 * not count as a change.
 *
 * An older copy of the data often has the same monitored blocks.  So each save
 * of the write counter also saves the file's times (fingerprint_is_replaced)
 * and samples of recent writes (sampler.c).
 */
#include "change-detector.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <xxhash.h>

#include "base/clock.h"
#include "base/process.h"
#include "commit-fdatasync.h"
#include "base/fileio.h"
#include "fingerprint-file.h"
#include "metafile.h"
#include "signatures.h"
#include "store-internal.h"

enum {
  SYNC_MS = 1000,    /* a write waits for a sync at most once in this time */
  SEARCH_MS = 10000, /* how often to search for new partitions */
  /* If only this node writes, the file's mtime is at most this much later than
   * the last fingerprint.
   */
  LAG_S = 60,
};

static_assert ((int) SIGNATURE_BLOCK == (int) FINGERPRINT_BLOCK_BYTES,
               "a block is a block");

/* The blocks that are monitored for changes (superblocks, labels and partition
 * tables), in ascending order.  Once other threads can see this list, it never
 * changes.
 */
struct blocks {
  /* The previous list, which other threads may still read. */
  struct blocks *older;
  uint32_t count;
  uint64_t offsets[FINGERPRINT_BLOCKS];
};

struct change_detector {
  int fd;
  bool is_device;
  bool is_on_zfs;
  struct metafile *meta;
  _Atomic (struct blocks *) blocks;
  atomic_bool begun;
  /* Keeps the times of a rescued file's predecessor out of the fingerprint. */
  pthread_mutex_t times_lock;

  pthread_mutex_t lock; /* held during a write to a block in "blocks" */
  /* The current fingerprint, with the hashes of "blocks". */
  struct fingerprint now;
  bool unsynced; /* the newest fingerprint may be lost in a power failure */
  uint64_t synced_ms;
  /* A block in "blocks" was written since the last search for partitions. */
  bool search_due;

  /* Time of the next search for partitions; only detector_poll uses it. */
  uint64_t search_ms;
};

/* ----------------------------------------------------- hashes and times */

static uint64_t
hash_block (const uint8_t block[SIGNATURE_BLOCK])
{
  uint64_t hash = XXH3_64bits (block, SIGNATURE_BLOCK);

  return hash != 0 ? hash : 1; /* 0 means unknown */
}

/* Returns the hash of the block at OFFSET, or 0 if it cannot be read. */
static uint64_t
hash_at (int fd, uint64_t offset)
{
  uint8_t block[SIGNATURE_BLOCK];

  return fileio_read (fd, block, sizeof block, offset) == 0 ? hash_block (block)
                                                            : 0;
}

/* On NFS, the option AT_STATX_DONT_SYNC avoids a flush of the file. */
static struct file_times
times_of (int fd, int option)
{
  struct file_times times = { 0 };
  struct statx st;

  if (statx (fd, "", AT_EMPTY_PATH | option,
             STATX_INO | STATX_MTIME | STATX_CTIME | STATX_BTIME, &st) == -1)
    return times;
  times.inode = st.stx_ino;
  times.changed_s = (uint64_t) st.stx_mtime.tv_sec;
  times.changed_ns = st.stx_mtime.tv_nsec;
  times.status_s = (uint64_t) st.stx_ctime.tv_sec;
  times.status_ns = st.stx_ctime.tv_nsec;
  if ((st.stx_mask & STATX_BTIME) != 0) {
    times.born_s = (uint64_t) st.stx_btime.tv_sec;
    times.born_ns = st.stx_btime.tv_nsec;
  }
  return times;
}

/* Do both have the same mtime?  Some programs copy it without the fraction of a
 * second.
 */
static bool
same_mtime (const struct file_times *saved, const struct file_times *found)
{
  return saved->changed_s == found->changed_s &&
    (saved->changed_ns == found->changed_ns || found->changed_ns == 0);
}

static void
read_boot_id (uint8_t boot[16])
{
  char text[PROCESS_BOOT_ID];
  unsigned digit = 0;

  memset (boot, 0, 16);
  if (!process_boot_id (text))
    return;
  for (const char *c = text; *c != '\0' && digit < 32; c++)
    if (*c != '-') {
      unsigned value = *c >= 'a' ? (unsigned) (*c - 'a') + 10
                                 : (unsigned) (*c - '0');

      boot[digit / 2] |= (uint8_t) ((value & 15) << (digit % 2 == 0 ? 4 : 0));
      digit++;
    }
}

static uint64_t
wall_clock_s (void)
{
  struct timespec now;

  clock_gettime (CLOCK_REALTIME, &now);
  return (uint64_t) now.tv_sec;
}

static uint64_t
booted_s (void)
{
  struct timespec up;

  clock_gettime (CLOCK_BOOTTIME, &up);
  return wall_clock_s () - (uint64_t) up.tv_sec;
}

/* ------------------------------------------------------------ at the start */

static bool
has_hash (const struct signature_block *block, uint64_t hash)
{
  for (unsigned i = 0; i < FINGERPRINT_HASHES; i++)
    if (block->hashes[i] == hash)
      return true;
  return hash == 0 || block->hashes[0] == 0;
}

/* Returns true if the file's mtime suggests that the node was the last to write
 * the file: it is the saved mtime, or it is before the last boot and at most
 * LAG_S after the saved fingerprint.
 */
static bool
mtime_is_own_write (const struct fingerprint *saved,
                    const struct file_times *found)
{
  return same_mtime (&saved->file, found) ||
    (found->changed_s < booted_s () &&
     found->changed_s <= saved->written_s + LAG_S);
}

enum detector_result
detector_check (const struct store *store, uint64_t size, char *text,
                size_t text_size)
{
  const struct fingerprint *saved = metafile_fingerprint (store->meta);
  struct file_times found = times_of (store->fd, 0);
  uint32_t changed = 0, first = 0;
  uint8_t boot[16];

  text[0] = '\0';
  if (saved == NULL)
    return DETECTED_NOTHING;
  uint32_t missing = sampler_count_changed (store, saved, size);

  if (write_samples_prove_change (missing)) {
    snprintf (text, text_size,
              "%" PRIu32 " blocks lack the node's last flushed writes",
              missing);
    return DETECTED_CHANGE;
  }
  for (uint32_t i = saved->count; i-- > 0;)
    if (saved->blocks[i].offset + SIGNATURE_BLOCK <= size &&
        !has_hash (&saved->blocks[i],
                   hash_at (store->fd, saved->blocks[i].offset))) {
      changed++;
      first = i;
    }
  read_boot_id (boot);
  if (changed > 0) {
    snprintf (text, text_size,
              "%" PRIu32 " of %" PRIu32 " blocks with superblocks, labels and "
              "partition tables have changed, the first at "
              "byte %" PRIu64,
              changed, saved->count, saved->blocks[first].offset);
    if (saved->stopped || memcmp (boot, saved->boot, sizeof boot) == 0)
      return DETECTED_CHANGE;
    if (store->is_device || !mtime_is_own_write (saved, &found))
      return DETECTED_POSSIBLE_CHANGE;
  }
  if (store->is_device ||
      (saved->stopped ? same_mtime (&saved->file, &found)
                      : !fingerprint_is_replaced (&saved->file, &found)))
    return DETECTED_NOTHING;
  snprintf (text, text_size,
            "the file was written, or replaced by a copy, after the node had "
            "stopped");
  return DETECTED_POSSIBLE_CHANGE;
}

bool
detector_may_be_put_back (const struct store *store)
{
  const struct fingerprint *saved = metafile_fingerprint (store->meta);
  const struct file_times found = times_of (store->fd, 0);
  uint8_t boot[16];

  read_boot_id (boot);
  return memcmp (boot, saved->boot, sizeof boot) == 0 ||
    (!store->is_device && !mtime_is_own_write (saved, &found));
}

bool
detector_is_same_file (int fd, const struct metafile *meta)
{
  const struct fingerprint *saved = metafile_fingerprint (meta);
  struct file_times found = times_of (fd, 0);

  return saved != NULL && saved->file.inode != 0 && saved->file.born_s != 0 &&
    saved->file.inode == found.inode && saved->file.born_s == found.born_s &&
    saved->file.born_ns == found.born_ns;
}

/* --------------------------------------------------------- while it is open */

/* Saves the fingerprint.  The lock is held, except when the node starts or
 * stops.  Returns 0, or -1 with errno set.
 */
static int
save_fingerprint (struct change_detector *detector)
{
  detector->now.written_s = wall_clock_s ();
  return fingerprint_file_write (metafile_fingerprints (detector->meta),
                                 &detector->now);
}

static void
note_times (struct change_detector *detector, int option)
{
  if (detector->is_device)
    return;
  pthread_mutex_lock (&detector->times_lock);
  struct file_times times = times_of (detector->fd, option);

  fingerprint_file_set_times (metafile_fingerprints (detector->meta), &times);
  pthread_mutex_unlock (&detector->times_lock);
}

void
detector_note_times (struct change_detector *detector)
{
  note_times (detector, AT_STATX_DONT_SYNC);
}

/* Selects the blocks to monitor for changes.  The hash of a newly selected
 * block is left unknown, because a write to the block may be in progress.  The
 * lock is held, except when the node starts or stops.
 */
static int
choose_blocks (struct change_detector *detector, uint64_t size)
{
  struct blocks *blocks = calloc (1, sizeof *blocks);
  struct fingerprint *now = &detector->now;
  struct signature_block old[FINGERPRINT_BLOCKS];
  uint32_t old_count = now->count, i, j = 0;

  if (blocks == NULL)
    return -1;
  blocks->count = signatures_find (detector->fd, size, blocks->offsets,
                                   FINGERPRINT_BLOCKS);
  blocks->older = detector->blocks;
  if (blocks->older != NULL && blocks->older->count == blocks->count &&
      memcmp (blocks->older->offsets, blocks->offsets,
              sizeof blocks->offsets) == 0) {
    free (blocks);
    return 0;
  }
  memcpy (old, now->blocks, sizeof old);
  memset (now->blocks, 0, sizeof now->blocks);
  now->count = blocks->count;
  for (i = 0; i < blocks->count; i++) {
    while (j < old_count && old[j].offset < blocks->offsets[i])
      j++;
    if (j < old_count && old[j].offset == blocks->offsets[i])
      now->blocks[i] = old[j];
    now->blocks[i].offset = blocks->offsets[i];
  }
  detector->blocks = blocks;
  return 0;
}

/* Reads and hashes each monitored block whose hash is missing from the
 * fingerprint.  No thread can write to these blocks meanwhile: either the
 * caller holds the lock, or the node is starting or stopping.
 */
static void
read_unknown (struct change_detector *detector)
{
  struct fingerprint *now = &detector->now;

  for (uint32_t i = 0; i < now->count; i++)
    if (now->blocks[i].hashes[0] == 0)
      now->blocks[i].hashes[0] = hash_at (detector->fd, now->blocks[i].offset);
}

struct change_detector *
detector_new (int fd, bool is_device, uint64_t size, struct metafile *meta,
              uint32_t checksums_id)
{
  struct change_detector *detector = calloc (1, sizeof *detector);

  if (detector == NULL)
    return NULL;
  detector->fd = fd;
  detector->is_device = is_device;
  detector->is_on_zfs = fileio_is_on_zfs (fd);
  detector->meta = meta;
  pthread_mutex_init (&detector->lock, NULL);
  pthread_mutex_init (&detector->times_lock, NULL);
  read_boot_id (detector->now.boot);
  detector->now.checksums_id = checksums_id;
  note_times (detector, 0);
  if (choose_blocks (detector, size) == -1) {
    detector_free (detector);
    return NULL;
  }
  read_unknown (detector);
  return detector;
}

/* A power cut can reset the mtime to that of an older copy of the data. */
static void
renew_mtime (struct change_detector *detector)
{
  const struct fingerprint *saved = metafile_fingerprint (detector->meta);

  if (!detector->is_device && saved != NULL && !saved->stopped &&
      futimens (detector->fd, NULL) == 0)
    note_times (detector, 0);
}

int
detector_begin_writes (struct change_detector *detector)
{
  int r = 0;

  if (atomic_load_explicit (&detector->begun, memory_order_acquire))
    return 0;
  pthread_mutex_lock (&detector->lock);
  if (!detector->begun) {
    renew_mtime (detector);
    r = save_fingerprint (detector) == -1 ? -1 : metafile_sync (detector->meta);
    detector->begun = r == 0;
  }
  pthread_mutex_unlock (&detector->lock);
  return r;
}

int
detector_save (struct change_detector *detector)
{
  if (!detector->begun)
    return detector_begin_writes (detector);
  pthread_mutex_lock (&detector->lock);
  int r = save_fingerprint (detector);

  pthread_mutex_unlock (&detector->lock);
  return r;
}

void
detector_stop (struct change_detector *detector, uint64_t size)
{
  struct fingerprint *now = &detector->now;

  /* If nothing was written, the fingerprint of the last run is still right.
   * fsync also makes the times of the file durable.
   */
  if (!detector->begun || fsync (detector->fd) == -1)
    return;
  if (choose_blocks (detector, size) == -1)
    return;
  for (uint32_t i = 0; i < now->count; i++)
    memset (now->blocks[i].hashes, 0, sizeof now->blocks[i].hashes);
  read_unknown (detector);
  note_times (detector, 0);
  now->stopped = true;
  if (save_fingerprint (detector) == 0)
    /* If this fails, the next start checks the data as after a crash. */
    metafile_sync (detector->meta);
}

void
detector_free (struct change_detector *detector)
{
  struct blocks *blocks, *older;

  if (detector == NULL)
    return;
  for (blocks = detector->blocks; blocks != NULL; blocks = older) {
    older = blocks->older;
    free (blocks);
  }
  pthread_mutex_destroy (&detector->lock);
  pthread_mutex_destroy (&detector->times_lock);
  free (detector);
}

/* Returns the index of the first block in BLOCKS that ends after OFFSET. */
static uint32_t
first_ending_after (const struct blocks *blocks, uint64_t offset)
{
  uint32_t low = 0, high = blocks->count;

  while (low < high) {
    uint32_t middle = (low + high) / 2;

    if (blocks->offsets[middle] + SIGNATURE_BLOCK <= offset)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

/* Returns the hash that the block at AT has after the write, or 0 if that is
 * unknown.
 */
static uint64_t
hash_after (const struct change_detector *detector, uint64_t at,
            const uint8_t *buffer, uint64_t offset, uint64_t length)
{
  uint8_t block[SIGNATURE_BLOCK];
  uint64_t begin = offset > at ? offset : at;
  uint64_t end = offset + length < at + SIGNATURE_BLOCK ? offset + length
                                                        : at + SIGNATURE_BLOCK;

  if (end - begin < SIGNATURE_BLOCK &&
      fileio_read (detector->fd, block, sizeof block, at) == -1)
    return 0;
  if (buffer != NULL)
    memcpy (block + (begin - at), buffer + (begin - offset), end - begin);
  else
    memset (block + (begin - at), 0, end - begin);
  return hash_block (block);
}

/* Adds the hash that BLOCK is about to get.  Returns true if the block's list
 * of hashes has changed.  The lock is held.
 */
static bool
add_hash (struct signature_block *block, uint64_t hash)
{
  if (block->hashes[0] == 0 || block->hashes[0] == hash)
    return false;
  if (hash == 0)
    memset (block->hashes, 0, sizeof block->hashes);
  else {
    memmove (&block->hashes[1], &block->hashes[0],
             (FINGERPRINT_HASHES - 1) * sizeof block->hashes[0]);
    block->hashes[0] = hash;
  }
  return true;
}

bool
detector_before_write (struct change_detector *detector, const uint8_t *buffer,
                       uint64_t offset, uint64_t length)
{
  const struct blocks *blocks = detector->blocks;
  uint32_t i = first_ending_after (blocks, offset);
  bool changed = false;
  uint64_t now_ms;

  if (i == blocks->count || blocks->offsets[i] >= offset + length)
    return false;
  pthread_mutex_lock (&detector->lock);
  blocks = detector->blocks;
  for (i = first_ending_after (blocks, offset);
       i < blocks->count && blocks->offsets[i] < offset + length; i++)
    changed |= add_hash (
      &detector->now.blocks[i],
      hash_after (detector, blocks->offsets[i], buffer, offset, length));
  detector->search_due |= changed;
  /* A write or sync error can be ignored here: metafile.c stores it, and the
   * next save returns it.
   */
  if (changed && save_fingerprint (detector) == 0) {
    now_ms = clock_ms ();
    detector->unsynced = !detector->is_on_zfs &&
      now_ms - detector->synced_ms < SYNC_MS;
    if (!detector->unsynced) {
      metafile_sync (detector->meta);
      detector->synced_ms = now_ms;
    }
  }
  return true;
}

void
detector_after_write (struct change_detector *detector)
{
  pthread_mutex_unlock (&detector->lock);
}

/* Syncs the data, then drops all but the newest hash of each monitored block.
 * Otherwise, another program could restore a block's earlier content without
 * being detected.  The caller holds the lock.
 */
static void
forget_older (struct change_detector *detector, struct commit *commit)
{
  struct fingerprint *now = &detector->now;
  bool found = false;

  for (uint32_t i = 0; i < now->count; i++)
    found |= now->blocks[i].hashes[1] != 0;
  if (!found || commit_sync (commit) == -1)
    return;
  for (uint32_t i = 0; i < now->count; i++)
    memset (&now->blocks[i].hashes[1], 0,
            (FINGERPRINT_HASHES - 1) * sizeof now->blocks[i].hashes[0]);
  detector->unsynced |= save_fingerprint (detector) == 0;
}

void
detector_poll (struct change_detector *detector, struct commit *commit,
               uint64_t size, uint64_t now_ms)
{
  bool unsynced;

  if (!detector->begun)
    return;
  pthread_mutex_lock (&detector->lock);
  if (now_ms >= detector->search_ms) {
    detector->search_ms = now_ms + SEARCH_MS;
    read_unknown (detector);
    forget_older (detector, commit);
    if (detector->search_due)
      choose_blocks (detector, size);
    detector->search_due = false;
  }
  unsynced = detector->unsynced;
  detector->unsynced = false;
  pthread_mutex_unlock (&detector->lock);
  if (unsynced)
    metafile_sync (detector->meta);
}
