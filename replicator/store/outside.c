/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * outside.c: notices that another program has changed the data while the node
 * was stopped, for example because the image was mounted or checked.
 *
 * Mounting a file system changes its superblock.  So the metadata contains
 * hashes of the blocks with superblocks, labels and partition tables
 * (signatures.c).  These are the "observed" blocks, and their hashes are the
 * "fingerprint".  The node updates the hash before it writes such a block.  So
 * after a crash at any moment, one of the saved hashes is right.
 *
 * After a power failure, the newest hashes may be missing, because they are
 * made durable only once in a second.  So a difference may be harmless.  If the
 * time of the file shows that it was not written after the boot, no other
 * program has changed it.
 *
 * When a node is stopped normally, it also saves the file's mtime, which any
 * write changes.  Reading the file, chmod, and a copy with preserved times do
 * not count as a change.
 */
#include "outside.h"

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

#include "clock.h"
#include "commit.h"
#include "fileio.h"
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

_Static_assert((int) SIGNATURE_BLOCK == (int) FINGERPRINT_BLOCK_BYTES,
               "a block is a block");

/* The observed blocks, in ascending order.  This list does not change after it
 * was published.
 */
struct blocks {
  /* The previous list, which other threads may still read. */
  struct blocks *older;
  uint32_t count;
  uint64_t offsets[FINGERPRINT_BLOCKS];
};

struct outside {
  int fd;
  bool is_device;
  struct metafile *meta;
  _Atomic (struct blocks *) blocks;
  atomic_bool begun;

  pthread_mutex_t lock; /* held during a write to an observed block */
  /* The current fingerprint, with the hashes of "blocks". */
  struct fingerprint now;
  bool unsynced; /* the newest fingerprint may be lost in a power failure */
  uint64_t synced_ms;
  bool searching; /* an observed block was written since the last search */

  /* Time of the next search for partitions; only outside_poll uses it. */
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

static struct file_times
times_of (int fd)
{
  struct file_times times = { 0 };
  struct statx st;

  if (statx (fd, "", AT_EMPTY_PATH, STATX_INO | STATX_MTIME | STATX_BTIME,
             &st) == -1)
    return times;
  times.inode = st.stx_ino;
  times.changed_s = (uint64_t) st.stx_mtime.tv_sec;
  times.changed_ns = st.stx_mtime.tv_nsec;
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
same_change (const struct file_times *left, const struct file_times *found)
{
  return left->changed_s == found->changed_s &&
    (left->changed_ns == found->changed_ns || found->changed_ns == 0);
}

static void
read_boot (uint8_t boot[16])
{
  char text[37] = "";
  int fd = open ("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
  unsigned digit = 0;

  memset (boot, 0, 16);
  if (fd == -1)
    return;
  if (read (fd, text, sizeof text - 1) > 0)
    for (const char *c = text; *c != '\0' && digit < 32; c++)
      if (*c != '-') {
        unsigned value = *c >= 'a' ? (unsigned) (*c - 'a') + 10
                                   : (unsigned) (*c - '0');

        boot[digit / 2] |= (uint8_t) ((value & 15) << (digit % 2 == 0 ? 4 : 0));
        digit++;
      }
  close (fd);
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
fits (const struct signature_block *block, uint64_t hash)
{
  for (unsigned i = 0; i < FINGERPRINT_HASHES; i++)
    if (block->hashes[i] == hash)
      return true;
  return hash == 0 || block->hashes[0] == 0;
}

/* Returns true if the file's mtime fits a last write by the node itself: the
 * mtime is before the last boot, and at most LAG_S after the saved fingerprint.
 */
static bool
is_from_before (const struct fingerprint *left, const struct file_times *found)
{
  return found->changed_s < booted_s () &&
    found->changed_s <= left->written_s + LAG_S;
}

enum outside_verdict
outside_check (const struct store *store, uint64_t size, char *text,
               size_t text_size)
{
  const struct fingerprint *left = metafile_fingerprint (store->meta);
  struct file_times found = times_of (store->fd);
  uint32_t changed = 0, first = 0;
  uint8_t boot[16];

  text[0] = '\0';
  if (left == NULL)
    return OUTSIDE_UNCHANGED;
  for (uint32_t i = left->count; i-- > 0;)
    if (left->blocks[i].offset + SIGNATURE_BLOCK <= size &&
        !fits (&left->blocks[i], hash_at (store->fd, left->blocks[i].offset))) {
      changed++;
      first = i;
    }
  read_boot (boot);
  if (changed > 0) {
    snprintf (text, text_size,
              "%" PRIu32 " of %" PRIu32 " blocks with superblocks, labels and "
              "partition tables are not as the node has left them, the first "
              "at byte %" PRIu64,
              changed, left->count, left->blocks[first].offset);
    if (left->stopped || memcmp (boot, left->boot, sizeof boot) == 0)
      return OUTSIDE_CHANGED;
    return !store->is_device && is_from_before (left, &found)
      ? OUTSIDE_UNCHANGED
      : OUTSIDE_POSSIBLE;
  }
  if (store->is_device || !left->stopped || same_change (&left->file, &found))
    return OUTSIDE_UNCHANGED;
  snprintf (text, text_size,
            "the file was written, or replaced by a copy, after the node had "
            "ended");
  return OUTSIDE_POSSIBLE;
}

bool
outside_is_same_file (int fd, const struct metafile *meta)
{
  const struct fingerprint *left = metafile_fingerprint (meta);
  struct file_times found = times_of (fd);

  return left != NULL && left->file.inode != 0 && left->file.born_s != 0 &&
    left->file.inode == found.inode && left->file.born_s == found.born_s &&
    left->file.born_ns == found.born_ns;
}

/* --------------------------------------------------------- while it is open */

/* Saves the fingerprint.  The lock is held, except at the start.  Returns 0, or
 * -1 with errno set.
 */
static int
put (struct outside *outside)
{
  outside->now.written_s = wall_clock_s ();
  return fingerprint_file_write (metafile_fingerprints (outside->meta),
                                 &outside->now);
}

/* Selects the blocks to observe.  The hash of a newly selected block is left
 * unknown, because the block may be written right now.  The lock is held,
 * except at the start.
 */
static int
choose_blocks (struct outside *outside, uint64_t size)
{
  struct blocks *blocks = calloc (1, sizeof *blocks);
  struct fingerprint *now = &outside->now;
  struct signature_block old[FINGERPRINT_BLOCKS];
  uint32_t old_count = now->count, i, j = 0;

  if (blocks == NULL)
    return -1;
  blocks->count = signatures_find (outside->fd, size, blocks->offsets,
                                   FINGERPRINT_BLOCKS);
  blocks->older = outside->blocks;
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
  outside->blocks = blocks;
  return 0;
}

/* Reads the blocks whose hash is unknown.  No thread writes an observed block
 * now, because the lock is held, except at the start.
 */
static void
read_unknown (struct outside *outside)
{
  struct fingerprint *now = &outside->now;

  for (uint32_t i = 0; i < now->count; i++)
    if (now->blocks[i].hashes[0] == 0)
      now->blocks[i].hashes[0] = hash_at (outside->fd, now->blocks[i].offset);
}

struct outside *
outside_start (int fd, bool is_device, uint64_t size, struct metafile *meta)
{
  struct outside *outside = calloc (1, sizeof *outside);

  if (outside == NULL)
    return NULL;
  outside->fd = fd;
  outside->is_device = is_device;
  outside->meta = meta;
  pthread_mutex_init (&outside->lock, NULL);
  read_boot (outside->now.boot);
  if (!is_device)
    outside->now.file = times_of (fd);
  if (choose_blocks (outside, size) == -1) {
    outside_free (outside);
    return NULL;
  }
  read_unknown (outside);
  return outside;
}

int
outside_begin (struct outside *outside)
{
  int r = 0;

  if (atomic_load_explicit (&outside->begun, memory_order_acquire))
    return 0;
  pthread_mutex_lock (&outside->lock);
  if (!outside->begun) {
    r = put (outside) == -1 ? -1 : metafile_sync (outside->meta);
    outside->begun = r == 0;
  }
  pthread_mutex_unlock (&outside->lock);
  return r;
}

void
outside_stop (struct outside *outside, uint64_t size)
{
  struct fingerprint *now = &outside->now;

  /* If nothing was written, the fingerprint of the last run is still right.
   * fsync also makes the times of the file durable.
   */
  if (!outside->begun || fsync (outside->fd) == -1)
    return;
  if (choose_blocks (outside, size) == -1)
    return;
  for (uint32_t i = 0; i < now->count; i++)
    memset (now->blocks[i].hashes, 0, sizeof now->blocks[i].hashes);
  read_unknown (outside);
  if (!outside->is_device)
    now->file = times_of (outside->fd);
  now->stopped = true;
  if (put (outside) == 0)
    /* If this fails, the next start checks the data as after a crash. */
    metafile_sync (outside->meta);
}

void
outside_free (struct outside *outside)
{
  struct blocks *blocks, *older;

  if (outside == NULL)
    return;
  for (blocks = outside->blocks; blocks != NULL; blocks = older) {
    older = blocks->older;
    free (blocks);
  }
  pthread_mutex_destroy (&outside->lock);
  free (outside);
}

/* Returns the index of the first observed block that ends after OFFSET. */
static uint32_t
first_behind (const struct blocks *blocks, uint64_t offset)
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
hash_after (const struct outside *outside, uint64_t at, const uint8_t *buffer,
            uint64_t offset, uint64_t length)
{
  uint8_t block[SIGNATURE_BLOCK];
  uint64_t begin = offset > at ? offset : at;
  uint64_t end = offset + length < at + SIGNATURE_BLOCK ? offset + length
                                                        : at + SIGNATURE_BLOCK;

  if (end - begin < SIGNATURE_BLOCK &&
      fileio_read (outside->fd, block, sizeof block, at) == -1)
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
expect (struct signature_block *block, uint64_t hash)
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
outside_before_write (struct outside *outside, const uint8_t *buffer,
                      uint64_t offset, uint64_t length)
{
  const struct blocks *blocks = outside->blocks;
  uint32_t i = first_behind (blocks, offset);
  bool changed = false;
  uint64_t now_ms;

  if (i == blocks->count || blocks->offsets[i] >= offset + length)
    return false;
  pthread_mutex_lock (&outside->lock);
  blocks = outside->blocks;
  for (i = first_behind (blocks, offset);
       i < blocks->count && blocks->offsets[i] < offset + length; i++)
    changed |= expect (
      &outside->now.blocks[i],
      hash_after (outside, blocks->offsets[i], buffer, offset, length));
  outside->searching |= changed;
  /* The metafile remembers an error, and the next save returns it. */
  if (changed && put (outside) == 0) {
    now_ms = clock_ms ();
    outside->unsynced = now_ms - outside->synced_ms < SYNC_MS;
    if (!outside->unsynced) {
      metafile_sync (outside->meta);
      outside->synced_ms = now_ms;
    }
  }
  return true;
}

void
outside_after_write (struct outside *outside)
{
  pthread_mutex_unlock (&outside->lock);
}

/* Keeps only the newest hash of each observed block, when all data is durable.
 * With the older hashes, an identical change by another program would not be
 * noticed.  The lock is held.
 */
static void
forget_older (struct outside *outside, struct commit *commit)
{
  struct fingerprint *now = &outside->now;
  bool found = false;

  for (uint32_t i = 0; i < now->count; i++)
    found |= now->blocks[i].hashes[1] != 0;
  if (!found || commit_sync (commit) == -1)
    return;
  for (uint32_t i = 0; i < now->count; i++)
    memset (&now->blocks[i].hashes[1], 0,
            (FINGERPRINT_HASHES - 1) * sizeof now->blocks[i].hashes[0]);
  outside->unsynced |= put (outside) == 0;
}

void
outside_poll (struct outside *outside, struct commit *commit, uint64_t size,
              uint64_t now_ms)
{
  bool unsynced;

  if (!outside->begun)
    return;
  pthread_mutex_lock (&outside->lock);
  if (now_ms >= outside->search_ms) {
    outside->search_ms = now_ms + SEARCH_MS;
    read_unknown (outside);
    forget_older (outside, commit);
    if (outside->searching)
      choose_blocks (outside, size);
    outside->searching = false;
  }
  unsynced = outside->unsynced;
  outside->unsynced = false;
  pthread_mutex_unlock (&outside->lock);
  if (unsynced)
    metafile_sync (outside->meta);
}
