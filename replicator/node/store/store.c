/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store.c: reads and writes the data file or block device.
 *
 * The store knows nothing about replication.  It never returns a part of a read
 * as if it were complete, and never reports data as durable that is not.
 * metafile.c has the metadata, commit-fdatasync.c the fdatasyncs, store-open.c
 * the opening.
 *
 * The data file has each byte of the volume at the same offset, and nothing
 * else.  Reads and writes of any offset and length use the page cache.  The
 * core's range locks prevent conflicts.  uncached.c adds what cache=none needs.
 * Each read and each search for holes also consults the checksums.
 *
 * After a failed writeback, the file may show old data or holes in place of
 * acknowledged data.  So each answer about the data passes commit_check: reads
 * then fail, and all of the file counts as data.  Callers need no check.
 *
 * Long writes are split at multiples of PIECE.  The page cache stores each
 * pwrite in one large folio.  A later write of 4 KiB checks all blocks of its
 * folio, twice.  In a folio of 1 MiB, this takes three times the processor time
 * as in one of 64 KiB.
 *
 * On ZFS, the holes of the data file are tracked in memory (allocation.h).  A
 * range is added after it was written, and removed before it is zeroed.  So if
 * both happen at the same time, the map still has all data.
 */
#include "store.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "change-detector.h"
#include "disk-identity.h"
#include "fingerprint-file.h"
#include "format/zeros.h"
#include "store-internal.h"

enum {
  PIECE = 64 * 1024,
  CACHE_UNIT = 2 << 20, /* the kernel drops only whole folios */
  /* Zeros written between two checks of "grow_stop". */
  GROW_PIECE = 256 * 1024 * 1024,
};

void
store_close (struct store *store)
{
  if (store == NULL)
    return;
  if (store->detector != NULL && store->checksums != NULL)
    checksums_stop (store->checksums);
  sums_close (store);
  if (store->detector != NULL && commit_error (store->commit) == 0)
    detector_stop (store->detector, store->size);
  detector_free (store->detector);
  uncached_free (store->uncached);
  sync_progress_free (store->progress);
  commit_free (store->commit);
  allocation_free (store->allocation);
  metafile_close (store->meta);
  if (store->fd != -1)
    close (store->fd);
  data_run_free (store->data_run);
  pthread_mutex_destroy (&store->known.lock);
  pthread_mutex_destroy (&store->sampler.saving);
  pthread_mutex_destroy (&store->sampler.lock);
  pthread_mutex_destroy (&store->unreadable.lock);
  free (store->map);
  pthread_rwlock_destroy (&store->gate);
  free (store->path);
  free (store->real_path);
  free (store->meta_path);
  free (store);
}

uint64_t
store_size (const struct store *store)
{
  return store->size;
}

const uint8_t *
store_map (const struct store *store, uint64_t *bytes)
{
  *bytes = store->map_bytes;
  return store->map;
}

struct meta_count
store_count (const struct store *store)
{
  return metafile_count (store->meta);
}

const char *
store_in_memory (const struct store *store)
{
  return store->in_memory;
}

uint32_t
store_bad_pages (const struct store *store)
{
  return store->bad_pages;
}

const char *
store_changed_why (const struct store *store)
{
  return store->changed_why;
}

bool
store_is_distrusted (const struct store *store)
{
  return store->is_distrusted;
}

uint64_t
store_stamp (const struct store *store)
{
  return fingerprint_file_number (metafile_fingerprints (store->meta));
}

int
store_renew_stamp (struct store *store, uint64_t *stamp)
{
  if (detector_save (store->detector) == -1)
    return -1;
  *stamp = store_stamp (store);
  return metafile_sync (store->meta);
}

void
store_set_guard (struct store *store, const struct store_guard *guard)
{
  store->guard = guard != NULL ? *guard : (struct store_guard){ 0 };
}

static bool
is_unsupported (int error)
{
  return error == EOPNOTSUPP || error == ENOSYS || error == ENODEV ||
    error == ENOTTY;
}

/* --- data -------------------------------------------------------------- */

static void
check_range (const struct store *store, uint64_t offset, uint64_t length)
{
  assert (offset <= store->size);
  assert (length <= store->size - offset);
}

/* Could a read return old data, because an fdatasync or a writeback has failed?
 * With durability=flush, that data was acknowledged.  Call this after the read.
 */
static bool
may_be_old (const struct store *store)
{
  int error = commit_check (store->commit);

  if (error != 0)
    errno = error;
  return error != 0;
}

int
store_check (const struct store *store)
{
  return may_be_old (store) ? -1 : 0;
}

int
store_keep_old (struct store *store, uint64_t offset, uint64_t length,
                bool zeros)
{
  const struct store_guard *guard = &store->guard;

  return guard->before_write != NULL
    ? guard->before_write (guard->opaque, offset, length, zeros)
    : 0;
}

/* Returns true if the disk was full, and the guard has freed space.  The guard
 * may wait for a thread that needs the detector, so that must not be locked.
 */
static bool
make_room (struct store *store)
{
  return fileio_is_full (errno) && store->guard.make_room != NULL &&
    store->guard.make_room (store->guard.opaque);
}

static void
note_data (struct store *store, uint64_t offset, uint64_t length)
{
  int saved = errno;

  if (store->allocation != NULL)
    allocation_add (store->allocation, offset, length);
  errno = saved;
}

/* If another program has written into a hole, a read finds the data.  So after
 * "duetctl verify", a resync does not skip that data.
 */
static void
note_foreign_data (struct store *store, const uint8_t *buffer, uint64_t offset,
                   uint64_t length)
{
  uint64_t end = offset + length, hole, data = offset;

  while (store->allocation != NULL &&
         (hole = allocation_next_hole (store->allocation, data, end)) < end) {
    data = allocation_next_data (store->allocation, hole, end);
    if (!is_zeros (buffer + (hole - offset), data - hole))
      note_data (store, hole, data - hole);
  }
}

static int
read_from_disk (struct store *store, void *buffer, uint64_t offset,
                uint64_t length)
{
  uint64_t began_ms = clock_ms ();

  if (fileio_read_only_this (store->fd, buffer, length, offset) == -1)
    return -1;
  if (clock_ms () - began_ms >= DEVICE_PROGRESS_WAIT_MS)
    store->slow_read_ms = clock_ms ();
  if (may_be_old (store))
    return -1;
  uncached_note_use (store->uncached, length, false);
  note_foreign_data (store, buffer, offset, length);
  return 0;
}

static bool
read_from_cache (struct store *store, void *buffer, uint64_t offset,
                 uint64_t length)
{
  const struct iovec iov = { buffer, length };

  if (atomic_load_explicit (&store->no_nowait, memory_order_relaxed))
    return false;
  /* tmpfs refuses RWF_NOWAIT, but has no disk to wait for. */
  ssize_t r = preadv2 (store->fd, &iov, 1, (off_t) offset,
                       store->in_memory == store->path ? 0 : RWF_NOWAIT);

  if (r == -1 && is_unsupported (errno))
    atomic_store_explicit (&store->no_nowait, true, memory_order_relaxed);
  if (r > 0)
    uncached_note_use (store->uncached, (uint64_t) r, false);
  return r >= 0 && (uint64_t) r == length && !may_be_old (store);
}

int
store_read_data (struct store *store, void *buffer, uint64_t offset,
                 uint64_t length, bool may_wait)
{
  if (may_wait)
    return read_from_disk (store, buffer, offset, length);
  return read_from_cache (store, buffer, offset, length) ? 0 : -1;
}

static int
read_valid (struct store *store, void *buffer, uint64_t offset, uint64_t length,
            bool may_wait)
{
  check_range (store, offset, length);
  if (unreadable_is_invalid (store, offset, length)) {
    errno = EIO;
    return -1;
  }
  return store->checksums != NULL && length > 0
    ? checksums_read (store->checksums, buffer, offset, length, may_wait)
    : store_read_data (store, buffer, offset, length, may_wait);
}

int
store_read_checked (struct store *store, void *buffer, uint64_t offset,
                    uint64_t length)
{
  int r = read_valid (store, buffer, offset, length, true);

  /* After a fault of the cable or the memory, the disk may have good data. */
  if (r == -1 && errno == CHECKSUMS_MISMATCH) {
    uint64_t first = offset - offset % CACHE_UNIT, end = offset + length;

    fileio_drop_cache (store->fd, first, end + -end % CACHE_UNIT - first);
    r = read_valid (store, buffer, offset, length, true);
  }
  if (r == -1)
    return -1;
  unreadable_was_read (store, offset, length);
  return 0;
}

/* Callers and clients see a mismatch as an error of the disk. */
static int
without_mismatch (int result)
{
  if (result == -1 && errno == CHECKSUMS_MISMATCH)
    errno = EIO;
  return result;
}

int
store_read (struct store *store, void *buffer, uint64_t offset, uint64_t length)
{
  return without_mismatch (store_read_checked (store, buffer, offset, length));
}

bool
store_read_cached (struct store *store, void *buffer, uint64_t offset,
                   uint64_t length)
{
  return read_valid (store, buffer, offset, length, false) == 0;
}

const char *
store_cached_why (const struct store *store)
{
  return store->cached_why;
}

void
store_report_to (struct store *store, struct read_permit *permit)
{
  commit_report_to (store->commit, &permit->has_lost_writes);
  store->unreadable.reported = &permit->has_bad_blocks;
  permit->has_bad_blocks = store->unreadable.any;
}

int
store_open_for_reader (struct store *store)
{
  /* On NFS, an open waits for the server. */
  int fd = store->is_nfs
    ? -1
    : fileio_reopen (store->fd, store->uncached != NULL ? O_DIRECT : 0);

  /* The new descriptor misses earlier errors.  This reports them instead. */
  store_check (store);
  return fd;
}

void
store_prepare_write (struct store *store, uint64_t offset, uint64_t length)
{
  uint64_t end = offset + length;
  bool reads_first = offset % STORE_BLOCK != 0;

  /* ZFS does not write through the page cache. */
  if (store->allocation != NULL || length == 0)
    return;
  if (reads_first)
    store_cache (store, offset, 1);
  if (end % STORE_BLOCK != 0 &&
      (!reads_first || end / STORE_BLOCK != offset / STORE_BLOCK))
    store_cache (store, end - 1, 1);
}

static int
write_pieces (struct store *store, const uint8_t *from, uint64_t offset,
              uint64_t length)
{
  while (length > 0) {
    uint64_t piece = PIECE - offset % PIECE;

    if (piece > length)
      piece = length;
    if (fileio_write (store->fd, from, piece, offset) == -1)
      return -1;
    from += piece;
    offset += piece;
    length -= piece;
  }
  return 0;
}

/* A write of "data", or of zeros. */
struct change {
  struct checksums_change of;
  struct store *store;
  bool punch, fast; /* as for store_zero */
};

static int
change_data (struct change *change)
{
  struct store *store = change->store;
  int r;

  change->of.opaque = change;
  if (detector_begin_writes (store->detector) == -1)
    return -1;
  identity_note_write (store, change->of.offset, change->of.length);
  sampler_before_write (store, change->of.offset, change->of.length);
  do
    r = store->checksums != NULL
      ? checksums_change (store->checksums, &change->of)
      : change->of.apply (change);
  while (r == -1 && make_room (store));
  return without_mismatch (r);
}

static int
apply_write (void *opaque)
{
  const struct change *change = opaque;
  struct store *store = change->store;
  const uint8_t *buffer = change->of.data;
  const uint64_t offset = change->of.offset, length = change->of.length;

  store_begin_change (store);
  bool followed = detector_before_write (store->detector, buffer, offset,
                                         length);
  int r = write_pieces (store, buffer, offset, length);

  commit_note_write (store->commit);
  note_data (store, offset, length);
  if (followed)
    detector_after_write (store->detector);
  store_end_change (store, r, buffer, offset, length);
  return r;
}

static int
overwrite (struct store *store, const void *buffer, const uint32_t *sums,
           uint64_t offset, uint64_t length)
{
  struct change change = { .of = { .data = buffer,
                                   .sums = sums,
                                   .offset = offset,
                                   .length = length,
                                   .apply = apply_write },
                           .store = store };
  int r = change_data (&change);

  if (r == 0)
    sampler_after_write (store, buffer, offset, length);
  sync_progress_note_write (store->progress, offset);
  return r;
}

int
store_overwrite (struct store *store, const void *buffer, uint64_t offset,
                 uint64_t length)
{
  return overwrite (store, buffer, NULL, offset, length);
}

/* Only a write into a hole has to respect the margin.  An overwrite must
 * succeed, because a proxy resends acknowledged writes after a failover.
 */
static bool
has_room (struct store *store, uint64_t offset, uint64_t length)
{
  uint64_t end = offset + length;

  if (store->allocation != NULL)
    return allocation_next_hole (store->allocation, offset, end) == end ||
      store_check_margin (store, length) == 0 || make_room (store);
  if (store_check_margin (store, length) == 0 ||
      lseek (store->fd, (off_t) offset, SEEK_HOLE) >= (off_t) end)
    return true;
  errno = ENOSPC;
  return make_room (store);
}

int
store_write (struct store *store, const void *buffer, uint64_t offset,
             uint64_t length)
{
  return store_write_summed (store, buffer, NULL, offset, length);
}

int
store_write_summed (struct store *store, const void *buffer,
                    const uint32_t *sums, uint64_t offset, uint64_t length)
{
  check_range (store, offset, length);
  if (!has_room (store, offset, length) ||
      store_keep_old (store, offset, length, false) == -1 ||
      overwrite (store, buffer, sums, offset, length) == -1)
    return -1;
  uncached_note_use (store->uncached, length, true);
  return unreadable_was_written (store, offset, length);
}

bool
store_blocks_are_whole (const struct store *store)
{
  struct statfs fs;
  int bytes = 0;

  if (store->checksums != NULL)
    return true;
  if (store->is_device)
    return ioctl (store->fd, BLKBSZGET, &bytes) == 0 && bytes == STORE_BLOCK;
  return !store->is_nfs && fstatfs (store->fd, &fs) == 0 &&
    fs.f_bsize == STORE_BLOCK;
}

void
store_begin_writeback (struct store *store, uint64_t offset, uint64_t length)
{
  check_range (store, offset, length);
  /* The next fdatasync returns the error. */
  if (length > 0) /* 0 would mean "up to the end" */
    sync_file_range (store->fd, (off_t) offset, (off_t) length,
                     SYNC_FILE_RANGE_WRITE);
}

bool
store_write_errors_are_fatal (const struct store *store)
{
  return store->is_nfs;
}

bool
store_is_whole (const struct store *store)
{
  struct stat st;

  if (metafile_was_rolled_back (store->meta))
    return false;
  return store->is_device || fstat (store->fd, &st) == -1 ||
    (uint64_t) st.st_size >= store->size;
}

int
store_cache (struct store *store, uint64_t offset, uint64_t length)
{
  check_range (store, offset, length);
  if (length == 0) /* the kernel would read up to the end of the file */
    return 0;
  int error = posix_fadvise (store->fd, (off_t) offset, (off_t) length,
                             POSIX_FADV_WILLNEED);
  if (error == 0)
    return 0;
  errno = error;
  return -1;
}

int
store_sync (struct store *store)
{
  return commit_sync (store->commit);
}

void
store_start_sync (struct store *store, struct commit_waiter *first,
                  struct commit_waiter *last)
{
  commit_start (store->commit, first, last);
}

void
store_on_synced (struct store *store,
                 void (*synced) (void *opaque, struct commit_waiter *list,
                                 int error),
                 void *opaque)
{
  commit_on_done (store->commit, synced, opaque);
}

uint64_t
store_sync_progress (struct store *store, uint64_t late_ms)
{
  return sync_progress_poll (store->progress, commit_began_ms (store->commit),
                             late_ms);
}

bool
store_disk_is_busy (struct store *store, bool seems_to_work)
{
  return device_progress_poll (&store->devices, seems_to_work);
}

uint64_t
store_disk_answered_ms (const struct store *store)
{
  uint64_t read_ms = store->slow_read_ms;
  uint64_t sync_ms = commit_slow_sync_ms (store->commit);

  return read_ms > sync_ms ? read_ms : sync_ms;
}

uint64_t
store_sync_us (const struct store *store)
{
  uint64_t began_ms = commit_began_ms (store->commit);

  return commit_total_us (store->commit) +
    (began_ms != 0 ? (clock_ms () - began_ms) * 1000 : 0);
}

void
store_sync_counts (struct store *store, uint64_t *syncs, uint64_t *served)
{
  commit_counts (store->commit, syncs, served);
}

void
store_sync_histograms (const struct store *store,
                       struct latency_counts *duration,
                       struct latency_counts *group)
{
  commit_histograms (store->commit, duration, group);
}

/* --- zeros ------------------------------------------------------------- */

static int
zero_by (const struct store *store, enum zero_way way, uint64_t offset,
         uint64_t length)
{
  uint64_t range[2] = { offset, length };
  int r;

  do
    switch (way) {
    case WAY_PUNCH:
      r = fallocate (store->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                     (off_t) offset, (off_t) length);
      break;
    case WAY_RANGE:
      r = fallocate (store->fd, FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE,
                     (off_t) offset, (off_t) length);
      break;
    default: r = ioctl (store->fd, BLKZEROOUT, range);
    }
  while (r == -1 && errno == EINTR);
  return r;
}

/* Should WAY be tried?  On a device, ZERO_RANGE and BLKZEROOUT write zeros if
 * the device has no faster way, without reporting that.  Punching a hole never
 * does.
 */
static bool
is_wanted (const struct store *store, enum zero_way way, bool punch, bool fast)
{
  switch (way) {
  case WAY_PUNCH: return punch;
  case WAY_RANGE: return !store->is_device || !fast;
  default: return store->is_device && !fast;
  }
}

bool
store_zero_is_fast (const struct store *store, bool punch)
{
  unsigned way;

  for (way = 0; way < WAY_COUNT; way++)
    if (is_wanted (store, way, punch, true) && !store->unsupported[way])
      return true;
  return false;
}

/* Makes zeros without writing them, as far as this can be known.  Returns -1
 * with EOPNOTSUPP if there is no such way.
 */
static int
zero_fast (struct store *store, uint64_t offset, uint64_t length, bool punch,
           bool fast)
{
  for (unsigned i = 0; i < WAY_COUNT; i++) {
    atomic_bool *unsupported = &store->unsupported[i];

    if (!is_wanted (store, i, punch, fast) ||
        atomic_load_explicit (unsupported, memory_order_relaxed))
      continue;
    if (zero_by (store, i, offset, length) == 0)
      return 0;
    if (!is_unsupported (errno))
      return -1;
    atomic_store_explicit (unsupported, true, memory_order_relaxed);
  }
  errno = EOPNOTSUPP;
  return -1;
}

/* Writes zeros on a device, which makes them only in whole sectors.  So the
 * ends of the range are written, after the middle: with EOPNOTSUPP, nothing was
 * changed.
 */
static int
zero_device (struct store *store, uint64_t offset, uint64_t length, bool punch,
             bool fast)
{
  uint64_t end = offset + length;
  uint64_t first = offset +
    (store->align - offset % store->align) % store->align;
  uint64_t last = end - end % store->align;

  if (first >= last) {
    if (!fast)
      return fileio_write_zeros (store->fd, length, offset);
    errno = EOPNOTSUPP;
    return -1;
  }
  if (zero_fast (store, first, last - first, punch, fast) == -1 ||
      fileio_write_zeros (store->fd, first - offset, offset) == -1 ||
      fileio_write_zeros (store->fd, end - last, last) == -1)
    return -1;
  return 0;
}

static int
zero (struct store *store, uint64_t offset, uint64_t length, bool punch,
      bool fast)
{
  int r = store->is_device ? zero_device (store, offset, length, punch, fast)
                           : zero_fast (store, offset, length, punch, fast);
  if (r == -1 && errno == EOPNOTSUPP && !fast)
    r = fileio_write_zeros (store->fd, length, offset);
  return r;
}

static int
apply_zero (void *opaque)
{
  const struct change *change = opaque;
  struct store *store = change->store;
  const uint64_t offset = change->of.offset, length = change->of.length;

  store_begin_change (store);
  bool followed = detector_before_write (store->detector, NULL, offset, length);

  if (store->allocation != NULL)
    allocation_remove (store->allocation, offset, length);
  int r = zero (store, offset, length, change->punch, change->fast);

  data_run_forget (store->data_run);
  commit_note_write (store->commit);
  if (r == -1)
    note_data (store, offset, length);
  if (followed)
    detector_after_write (store->detector);
  store_end_change (store, r, NULL, offset, length);
  return r;
}

int
store_zero (struct store *store, uint64_t offset, uint64_t length, bool punch,
            bool fast)
{
  check_range (store, offset, length);
  if (length == 0)
    return 0;
  /* Zeros without a hole would take space, but a hole reads the same. */
  if (!punch && store->margin == MARGIN_SYSTEM)
    punch = store_check_margin (store, length) == -1;
  struct change change = {
    .of = { .offset = offset,
            .length = length,
            .leaves_holes = !store->is_device &&
              store_zero_is_fast (store, punch),
            .apply = apply_zero },
    .store = store,
    .punch = punch,
    .fast = fast,
  };

  return detector_begin_writes (store->detector) == 0 &&
      store_keep_old (store, offset, length, true) == 0 &&
      change_data (&change) == 0
    ? unreadable_was_written (store, offset, length)
    : -1;
}

/* --- shared blocks ----------------------------------------------------- */

uint64_t
store_share_unit (const struct store *store)
{
  return store->no_sharing ? 0 : store->block_size;
}

int
store_share (struct store *store, uint64_t offset, uint64_t length, int fd,
             uint64_t at)
{
  struct file_clone_range range = { store->fd, offset, length, at };

  check_range (store, offset, length);
  if (unreadable_is_invalid (store, offset, length)) {
    errno = EIO;
    return -1;
  }
  if (ioctl (fd, FICLONERANGE, &range) == 0)
    return store_check (store);
  if (is_unsupported (errno) || errno == EXDEV)
    store->no_sharing = true;
  return -1;
}

/* --- growth ------------------------------------------------------------ */

/* Overwrites the new part of a device with zeros, because it may have old data.
 */
static int
grow_device (struct store *store, uint64_t size, uint64_t *device_bytes)
{
  uint64_t offset = store->size, length, bytes;

  if (ioctl (store->fd, BLKGETSIZE64, &bytes) == -1)
    return -1;
  if (bytes < size) {
    *device_bytes = bytes;
    errno = ENOSPC;
    return -1;
  }
  for (; offset < size; offset += length) {
    length = size - offset < GROW_PIECE ? size - offset : GROW_PIECE;
    if (store->grow_stop) {
      errno = ECANCELED;
      return -1;
    }
    if (zero_device (store, offset, length, true, false) == -1)
      return -1;
  }
  return 0;
}

/* Lets the metadata and the checksums cover SIZE bytes, with a region map of
 * PAGES.  The new pages of the map replace the marks, which move behind them.
 */
static int
resize_metadata (struct store *store, uint64_t size, uint32_t pages)
{
  struct checksums *checksums = store->checksums;

  if (checksums != NULL)
    checksums_begin_save (checksums);
  int r = metafile_grow (store->meta, size, store->pages);

  if (r == 0 && store->pages < pages)
    store->pages = pages;
  if (checksums == NULL)
    return r;
  int saved = errno;

  if (checksums_resize (checksums, r == 0 ? size : store->size,
                        !store->is_device) == -1) {
    saved = errno;
    r = -1;
  }
  /* Without valid marks, the next start computes the checksums again. */
  checksums_end_save (checksums,
                      checksums_write_marks (checksums) == 0 &&
                        metafile_sync (store->meta) == 0);
  errno = saved;
  return r;
}

int
store_grow (struct store *store, uint64_t size, uint64_t *device_bytes)
{
  const struct gen_record *record = metafile_record (store->meta);
  uint32_t pages = metafile_pages (size, record->region_size);
  int r;

  *device_bytes = 0;
  if (pages == 0) {
    errno = E2BIG;
    return -1;
  }
  /* The smaller size counts, so that store_is_whole does not report an error.
   */
  if (size < store->size) {
    store->size = size;
    resize_metadata (store, size, pages);
  }
  store_begin_change (store);
  r = store->is_device ? grow_device (store, size, device_bytes)
                       : ftruncate (store->fd, (off_t) size);
  store_end_change (store, r, NULL, 0, 0);
  if (r == -1 || store_sync (store) == -1 ||
      resize_metadata (store, size, pages) == -1)
    return -1;
  store->size = size;
  return 0;
}

void
store_stop_growing (struct store *store)
{
  store->grow_stop = true;
}

/* --- extents ----------------------------------------------------------- */

static int
seek_unchecked (const struct store *store, uint64_t offset, uint64_t end,
                int whence, uint64_t *found)
{
  if (store->allocation != NULL) {
    *found = whence == SEEK_DATA
      ? allocation_next_data (store->allocation, offset, end)
      : allocation_next_hole (store->allocation, offset, end);
    return 0;
  }
  off_t r = whence == SEEK_HOLE
    ? data_run_next_hole (store->data_run, store->fd, offset)
    : lseek (store->fd, (off_t) offset, whence);

  if (r == -1 && errno == ENXIO)
    *found = end; /* the rest of the file is a hole */
  else if (r == -1)
    return -1;
  else
    *found = (uint64_t) r < end ? (uint64_t) r : end;
  return 0;
}

/* A block whose checksum is not that of zeros is no hole, even if the file
 * system has lost its extent.
 */
static int
seek_summed (const struct store *store, uint64_t offset, uint64_t end,
             int whence, uint64_t *found)
{
  for (; offset < end; offset = *found - *found % STORE_BLOCK + STORE_BLOCK) {
    if (seek_unchecked (store, offset, end, whence, found) == -1)
      return -1;
    if (store->checksums == NULL)
      return 0;
    if (whence == SEEK_DATA) {
      *found = checksums_next_data (store->checksums, offset, *found);
      return 0;
    }
    if (*found == end ||
        checksums_next_data (store->checksums, *found, *found + 1) > *found)
      return 0;
  }
  *found = end;
  return 0;
}

/* Sets FOUND to the next DATA (or HOLE) at or after OFFSET, at most END.  After
 * a failed writeback, there are no holes.  So the caller reads the range, and
 * gets the error there.
 */
static int
seek (const struct store *store, uint64_t offset, uint64_t end, int whence,
      uint64_t *found)
{
  if (seek_summed (store, offset, end, whence, found) == -1)
    return -1;
  bool has_hole = whence == SEEK_DATA ? *found > offset : *found < end;

  if (has_hole && may_be_old (store))
    *found = whence == SEEK_DATA ? offset : end;
  return 0;
}

uint64_t
store_next_data (const struct store *store, uint64_t offset)
{
  uint64_t data;

  return !store->is_device &&
      seek (store, offset, store->size, SEEK_DATA, &data) == 0
    ? data
    : offset;
}

uint64_t
store_next_hole (const struct store *store, uint64_t offset)
{
  uint64_t hole;

  return !store->is_device &&
      seek (store, offset, store->size, SEEK_HOLE, &hole) == 0
    ? hole
    : store->size;
}

bool
store_is_device (const struct store *store)
{
  return store->is_device;
}

uint64_t
store_disk_number (const struct store *store)
{
  return store->is_device ? UINT64_MAX : store->file_system;
}

/* Other threads may write at the same time.  Each answer is right at its own
 * moment.  If a hole disappears between two calls, an extent is empty.
 */
int
store_extents (struct store *store, uint64_t offset, uint64_t length,
               int (*extent) (void *opaque, uint64_t offset, uint64_t length,
                              bool hole),
               void *opaque)
{
  uint64_t end = offset + length;

  check_range (store, offset, length);
  if (store->is_device && length > 0)
    return extent (opaque, offset, length, false);

  while (offset < end) {
    uint64_t data, hole;

    /* Without an answer, all counts as data.  If the disk has failed, the next
     * read causes a failover, and the client sees no error.
     */
    if (seek (store, offset, end, SEEK_DATA, &data) == -1)
      return extent (opaque, offset, end - offset, false);
    if (data > offset && extent (opaque, offset, data - offset, true) == -1)
      return -1;
    if (data == end || seek (store, data, end, SEEK_HOLE, &hole) == -1)
      hole = end;
    if (hole > data && extent (opaque, data, hole - data, false) == -1)
      return -1;
    offset = hole;
  }
  return 0;
}

/* --- metadata ---------------------------------------------------------- */

int
store_save_record (struct store *store, const struct gen_record *record)
{
  assert (record->size <= store->size);
  if (detector_begin_writes (store->detector) == -1)
    return -1;
  detector_note_times (store->detector);
  store->sums.has_peer = record->both;
  return metafile_save_record (store->meta, record);
}

int
store_save_pages (struct store *store, uint32_t first, uint32_t count,
                  const uint8_t *bits, struct meta_count counts)
{
  assert ((uint64_t) first + count <= store->pages);
  if (detector_begin_writes (store->detector) == -1 ||
      identity_before_map_write (store, first, count, bits) == -1)
    return -1;
  bool has_marks = sums_begin_map_save (store, first, count, bits);

  if (first == 0) {
    detector_note_times (store->detector);
    sampler_begin_save (store);
  }
  int r = metafile_save_pages (store->meta, first, count, bits, counts);

  if (first == 0)
    sampler_end_save (store, r == 0);
  sums_end_map_save (store, has_marks && r == 0);
  return r;
}
