/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sums.c: gives the checksums (checksums/checksums.h) their files.
 *
 * The marks follow the region map in the metadata, so both share an fdatasync.
 * The pages have a file of their own, META.sums.  That file is sparse, and a
 * full or bad disk there must not make the metadata fail.
 *
 * The fingerprint names the checksums that a run has kept.  A run without
 * checksums, also one of release 0.8, writes 0 there before it changes data.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/fileio.h"
#include "change-detector.h"
#include "filesystem.h"
#include "format/fingerprint.h"
#include "store-internal.h"

enum { SETTLE_MS = 15000 };

/* ------------------------------------------------------------- the files */

static int
read_sums (struct store *store, void *buffer, uint64_t offset, uint64_t length,
           bool may_wait)
{
  const struct iovec iov = { buffer, length };
  int64_t count = may_wait || store->sums.is_in_memory
    ? fileio_read_up_to (store->sums.fd, buffer, length, offset)
    : preadv2 (store->sums.fd, &iov, 1, (off_t) offset, RWF_NOWAIT);

  if (count == -1)
    return -1;
  memset ((uint8_t *) buffer + count, 0, length - (uint64_t) count);
  return 0;
}

static int
io_read (void *opaque, enum checksums_file file, void *buffer, uint64_t offset,
         uint64_t length, bool may_wait)
{
  struct store *store = opaque;

  switch (file) {
  case FILE_DATA:
    return store_read_data (store, buffer, offset, length, may_wait);
  case FILE_SUMS: return read_sums (store, buffer, offset, length, may_wait);
  case FILE_MARKS:
  default:
    return metafile_read_marks (store->meta, store->pages, buffer, offset);
  }
}

static int
io_write_page (void *opaque, enum checksums_file file,
               const uint8_t page[CHECKSUM_PAGE], uint64_t offset)
{
  struct store *store = opaque;

  return file == FILE_SUMS
    ? fileio_write (store->sums.fd, page, CHECKSUM_PAGE, offset)
    : metafile_write_marks (store->meta, store->pages, page, offset);
}

static int
io_sync (void *opaque, enum checksums_file file)
{
  struct store *store = opaque;

  return file == FILE_SUMS ? fileio_sync (store->sums.fd)
                           : metafile_sync (store->meta);
}

static int
io_empty_sums (void *opaque)
{
  const struct store *store = opaque;

  return ftruncate (store->sums.fd, 0) == 0
    ? fileio_sync_folder (store->sums.path)
    : -1;
}

static uint64_t
io_next_data (void *opaque, enum checksums_file file, uint64_t offset)
{
  const struct store *store = opaque;

  if (file == FILE_DATA) {
    uint64_t data = store_next_data (store, offset);

    return data < store->size ? data : UINT64_MAX;
  }
  off_t data = lseek (store->sums.fd, (off_t) offset, SEEK_DATA);

  return data != -1 ? (uint64_t) data : errno == ENXIO ? UINT64_MAX : offset;
}

static uint64_t
io_hole_blocks (void *opaque, uint64_t offset, uint64_t length)
{
  return store_hole_blocks (opaque, offset, length);
}

static uint64_t
io_count_changes (void *opaque)
{
  const struct store *store = opaque;

  return commit_writes (store->commit);
}

static int
io_sync_changes (void *opaque, uint64_t count)
{
  struct store *store = opaque;

  return commit_synced_writes (store->commit) >= count ? store_check (store)
                                                       : store_sync (store);
}

/* Beside a peer, the dirty bits show where writes are expected.  Alone, a node
 * never clears them.
 */
static bool
io_keeps_mark (void *opaque, uint64_t offset, uint64_t length)
{
  struct store *store = opaque;
  struct store_sums *sums = &store->sums;
  const uint64_t size = metafile_record (store->meta)->region_size;
  bool is_dirty = false;

  if (!sums->has_peer)
    return false;
  pthread_mutex_lock (&sums->lock);
  for (uint64_t region = offset / size;
       region * size < offset + length && region / 8 < sums->dirty_bytes;
       region++)
    is_dirty |= (sums->dirty[region / 8] >> region % 8 & 1) != 0;
  pthread_mutex_unlock (&sums->lock);
  return is_dirty;
}

static const struct checksums_io io = {
  .read = io_read,
  .write_page = io_write_page,
  .sync = io_sync,
  .empty_sums = io_empty_sums,
  .next_data = io_next_data,
  .hole_blocks = io_hole_blocks,
  .count_changes = io_count_changes,
  .sync_changes = io_sync_changes,
  .keeps_mark = io_keeps_mark,
};

/* -------------------------------------------------------- open and close */

static const char *
unwanted_why (const struct store *store, const struct store_config *config)
{
  if (config->checksums == STORE_CHECKSUMS_NO || config->checksum_cache == NULL)
    return "checksums=no";
  return config->checksums == STORE_CHECKSUMS_AUTO && !store->is_device &&
      filesystem_has_checksums (store->fd)
    ? "the file system has its own"
    : NULL;
}

static struct checksums_config
config_of (struct store *store, const struct store_config *config,
           uint64_t size, uint32_t id)
{
  return (struct checksums_config){ &io, store, config->checksum_cache, size,
                                    id };
}

static bool
open_file (struct store_sums *sums, int flags)
{
  if (sums->fd == -1)
    sums->fd = open (sums->path, flags | O_RDWR | O_CLOEXEC | O_NOCTTY, 0600);
  sums->is_in_memory = sums->fd != -1 && filesystem_is_memory (sums->fd);
  return sums->fd != -1;
}

void
sums_load (struct store *store, const struct store_config *config,
           uint64_t size)
{
  const struct fingerprint *saved = metafile_fingerprint (store->meta);

  if (unwanted_why (store, config) != NULL || saved == NULL ||
      saved->checksums_id == 0 || !open_file (&store->sums, 0))
    return;
  const struct checksums_config stored = config_of (store, config, size,
                                                    saved->checksums_id);

  store->checksums = checksums_load (&stored);
  store->sums.trusts_hints = detector_may_be_put_back (store);
}

bool
sums_prove_change (struct store *store, uint64_t size)
{
  const struct fingerprint *saved = metafile_fingerprint (store->meta);
  uint8_t block[CHECKSUM_BLOCK];
  uint32_t sum;

  for (unsigned i = 0; store->checksums != NULL && i < FINGERPRINT_SAMPLES;
       i++) {
    const uint64_t offset = saved->samples[i].offset;

    if (saved->samples[i].hash != 0 && offset < size &&
        checksums_of_block (store->checksums, offset, &sum) &&
        fileio_read (store->fd, block, sizeof block, offset) == 0 &&
        checksum_of (block) != sum)
      return true;
  }
  return false;
}

static struct checksums *
create (struct store *store, const struct store_config *config)
{
  uint32_t id;

  if (!open_file (&store->sums, O_CREAT) ||
      getrandom (&id, sizeof id, 0) != sizeof id)
    return NULL;
  const struct checksums_config new = config_of (store, config, store->size,
                                                 id | 1);

  return checksums_create (&new);
}

void
sums_start (struct store *store, const struct store_config *config,
            const struct gen_record *record)
{
  struct store_sums *sums = &store->sums;

  sums->off_why = unwanted_why (store, config);
  sums->trusts_hints |= store->is_distrusted;
  sums->has_peer = record->both;
  /* Before the volume is created, the user may fill or empty the file. */
  if (store->checksums != NULL &&
      (store->is_distrusted || record->data == DATA_BLANK) &&
      checksums_doubt_all (store->checksums) == -1) {
    checksums_free (store->checksums);
    store->checksums = NULL;
  }
  if (sums->off_why == NULL && store->checksums == NULL &&
      (store->checksums = create (store, config)) == NULL) {
    snprintf (sums->error, sizeof sums->error,
              "%s cannot be written (%m); restart the node when it can",
              sums->path);
    sums->off_why = sums->error;
  }
  if (store->checksums == NULL) {
    unlink (sums->path);
    return;
  }
  config->checksum_cache->is_used = true;
  sums->dirty = malloc (store->map_bytes);
  if (sums->dirty != NULL)
    memcpy (sums->dirty, store->map, sums->dirty_bytes = store->map_bytes);
}

void
sums_close (struct store *store)
{
  checksums_free (store->checksums);
  if (store->sums.fd != -1)
    close (store->sums.fd);
  pthread_mutex_destroy (&store->sums.lock);
  free (store->sums.dirty);
  free (store->sums.path);
}

int
store_open_sums_for_reader (struct store *store)
{
  return store->checksums != NULL && !store->is_nfs
    ? fileio_reopen (store->sums.fd, 0)
    : -1;
}

/* ------------------------------------------------------------- the marks */

/* Without memory for the bits, each write saves its own mark. */
static bool
has_room_for (struct store_sums *sums, uint64_t bytes)
{
  if (bytes <= sums->dirty_bytes)
    return true;
  uint8_t *more = realloc (sums->dirty, bytes);

  if (more == NULL)
    return false;
  memset (more + sums->dirty_bytes, 0, bytes - sums->dirty_bytes);
  sums->dirty = more;
  sums->dirty_bytes = bytes;
  return true;
}

/* Expects writes where BITS, from byte AT of the region map on, are new. */
static void
expect_new_bits (struct store *store, uint64_t at, const uint8_t *bits)
{
  const uint64_t size = metafile_record (store->meta)->region_size;
  uint8_t *dirty = store->sums.dirty + at;

  if (memcmp (dirty, bits, BITMAPS_PAGE_BYTES) == 0)
    return;
  for (uint64_t i = 0; i < BITMAPS_PAGE_BYTES; i++)
    for (unsigned new = bits[i] & (uint8_t) ~dirty[i]; new != 0; new &= new - 1)
      checksums_expect (store->checksums,
                        ((at + i) * 8 + (unsigned) __builtin_ctz (new)) * size,
                        size);
  memcpy (dirty, bits, BITMAPS_PAGE_BYTES);
}

bool
sums_begin_map_save (struct store *store, uint32_t first, uint32_t count,
                     const uint8_t *bits)
{
  if (store->checksums == NULL)
    return false;
  pthread_mutex_lock (&store->sums.lock);
  if (has_room_for (&store->sums,
                    ((uint64_t) first + count) * BITMAPS_PAGE_BYTES))
    for (uint64_t i = 0; i < count; i++)
      expect_new_bits (store, (first + i) * BITMAPS_PAGE_BYTES,
                       bits + i * BITMAPS_PAGE_BYTES);
  pthread_mutex_unlock (&store->sums.lock);
  checksums_begin_save (store->checksums);
  return checksums_write_marks (store->checksums) == 0;
}

void
sums_end_map_save (struct store *store, bool is_durable)
{
  if (store->checksums != NULL)
    checksums_end_save (store->checksums, is_durable);
}

/* ------------------------------------------------------ in the background */

void
store_poll_checksums (struct store *store, uint64_t now_ms)
{
  struct store_sums *sums = &store->sums;

  if (store->checksums == NULL)
    return;
  if (sums->settle_ms == 0)
    sums->settle_ms = now_ms + SETTLE_MS;
  if (now_ms < sums->settle_ms) {
    checksums_write_out (store->checksums);
    return;
  }
  sums->settle_ms = now_ms + SETTLE_MS;
  checksums_settle (store->checksums);
}

bool
store_may_fill_checksums (const struct store *store)
{
  return store->checksums != NULL && checksums_may_fill (store->checksums) &&
    commit_error (store->commit) == 0;
}

int64_t
store_fill_checksums (struct store *store)
{
  /* The next start uses the result only if the fingerprint names it. */
  return detector_begin_writes (store->detector) == 0
    ? (int64_t) checksums_fill (store->checksums)
    : -1;
}

struct store_checksums
store_checksums (struct store *store)
{
  if (store->checksums == NULL)
    return (struct store_checksums){ .off_why = store->sums.off_why };
  return (struct store_checksums){
    .uncovered_bytes = checksums_uncovered (store->checksums),
    .repaired_blocks = checksums_repaired (store->checksums),
  };
}

bool
store_checksum_of (struct store *store, uint64_t offset, uint64_t length,
                   uint32_t *crc)
{
  return store->checksums != NULL &&
    checksums_of_range (store->checksums, offset, length, crc);
}

bool
store_trusts_hints (const struct store *store)
{
  return store->checksums != NULL && store->sums.trusts_hints;
}
