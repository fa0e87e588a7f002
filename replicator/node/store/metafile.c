/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * metafile.c: the metadata file.
 *
 * Three rules protect it.  A file is written only while its lock is held.  A
 * file with an unknown format is never written.  The slot with the newest
 * superblock is never overwritten.
 *
 * A crash during the creation does no harm: the superblock is written last, and
 * a file without a superblock is created again.  The region map is written
 * before the first superblock.  So if the volume has a superblock, a page of
 * zeros was lost.  Each bit of a lost or damaged page counts as set.
 *
 * All blocks are written once when the file is created or extended.  So later
 * writes need no new blocks, their fdatasync is faster, and they cannot fail
 * because the disk is full.  reserve.c covers files whose blocks are shared.
 */
#include "metafile.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/fileio.h"
#include "fingerprint-file.h"
#include "core/structures/bitmaps.h"
#include "filesystem.h"
#include "rescue.h"
#include "reserve.h"
#include "rollback-detector.h"
#include "format/zeros.h"

struct metafile {
  int fd;
  char *path;
  char *real_path;          /* without symbolic links */
  bool is_new;              /* does not change after metafile_format */
  struct gen_record record; /* as it was read or created */
  struct fingerprint_file *fingerprints;

  /* For all that follows.  Held during a write and its fdatasync: two
   * concurrent fdatasyncs of one open file would share the report of an error,
   * and one of them would return success.
   */
  pthread_mutex_t lock;
  int error;                /* the first error of fdatasync; it stays */
  uint64_t sequence;        /* number of the newest superblock */
  unsigned slot;            /* slot with the newest superblock */
  struct gen_record newest; /* content of the newest superblock */
  struct meta_disk disk;    /* about the data's disk, for the next superblock */
  /* Blocks that cannot be read, for the next superblock. */
  struct meta_unreadable unreadable;
  uint8_t buffer[META_PAGE]; /* the slot or page that is being written */
  struct meta_count count;   /* as it was read with the region map */
  struct rollback_detector rollback;
  /* A hash of each page of the region map, as this process has last written it.
   * 0: unknown.
   */
  XXH128_hash_t *written;
  uint32_t written_count;
};

_Static_assert((int) META_SLOT <= (int) META_PAGE, "the buffer holds either");

/* Returns what the user can do about an invalid superblock. */
static const char *
advice (enum meta_reason reason)
{
  switch (reason) {
  case META_BAD_MAGIC:
    return "choose another file with meta=, or remove this one";
  case META_BAD_VERSION: return "use the version of duet that wrote it";
  default:
    return "both superblocks are unusable: restore the file, or, if the peer "
           "is solo, remove both it and the data to resync this node";
  }
}

static int
read_slots (struct metafile *meta, char *error, size_t error_size)
{
  uint8_t slots[META_SLOTS * META_SLOT] = { 0 };
  struct stat st;

  /* The last run may have written a superblock and failed to make it durable.
   * Then it is still in the page cache, and must not be used.  This sync fails
   * in that case, or drops it.
   */
  fileio_sync (meta->fd);
  if (fstat (meta->fd, &st) == 0)
    fileio_drop_cache (meta->fd, 0, (uint64_t) st.st_size);
  if (fileio_read_up_to (meta->fd, slots, sizeof slots, 0) == -1) {
    snprintf (error, error_size, "%s: cannot read the superblock: %m",
              meta->path);
    return -1;
  }

  enum meta_reason reason = meta_newest (slots, &meta->record, &meta->sequence,
                                         &meta->slot);
  if (reason == META_EMPTY) {
    meta->is_new = true;
    meta->slot = META_SLOTS - 1; /* so the first write goes to slot 0 */
    return 0;
  }
  if (reason != META_OK) {
    snprintf (error, error_size, "%s: %s; %s", meta->path,
              meta_reason_text (reason), advice (reason));
    errno = EINVAL;
    return -1;
  }
  meta_get_disk (slots + meta->slot * META_SLOT, &meta->disk);
  meta_get_unreadable (slots + meta->slot * META_SLOT, &meta->unreadable);
  meta->newest = meta->record;
  rollback_detector_note (&meta->rollback, ROLLBACK_SUPERBLOCK,
                          slots + meta->slot * META_SLOT, META_SLOT,
                          (uint64_t) meta->slot * META_SLOT);
  fingerprint_file_read (meta->fingerprints, meta->sequence);
  return 0;
}

/* Locks the file and checks that it may be used. */
static int
check_file (struct metafile *meta, char *error, size_t error_size)
{
  struct stat st;

  if (fstat (meta->fd, &st) == -1) {
    snprintf (error, error_size, "%s: %m", meta->path);
    return -1;
  }
  if (!S_ISREG (st.st_mode)) {
    snprintf (error, error_size,
              "%s: the metadata must be a regular file; "
              "choose one with meta=",
              meta->path);
    errno = EINVAL;
    return -1;
  }
  if (fileio_lock (meta->fd, 0, 0) == -1) {
    if (errno == EBUSY)
      snprintf (error, error_size,
                "%s is in use by another process: "
                "is a node running on this file already?",
                meta->path);
    else
      snprintf (error, error_size, "%s: cannot lock the file: %m", meta->path);
    return -1;
  }
  return 0;
}

/* Tells btrfs to overwrite blocks instead of writing copies.  Otherwise a full
 * disk would make writes fail, although all blocks exist.  This is possible
 * only while the file is empty.  Other file systems ignore it.
 */
static void
write_in_place (int fd)
{
  int flags;

  if (ioctl (fd, FS_IOC_GETFLAGS, &flags) == 0) {
    flags |= FS_NOCOW_FL;
    ioctl (fd, FS_IOC_SETFLAGS, &flags);
  }
}

struct metafile *
metafile_open (const char *path, bool create, char *error, size_t error_size)
{
  int flags = create ? O_RDWR | O_CREAT | O_EXCL : O_RDWR;
  int fd = open (path, flags | O_CLOEXEC | O_NOCTTY, 0600);

  if (fd == -1) {
    if (errno == EEXIST)
      snprintf (error, error_size,
                "%s: another process has just created "
                "it: is a second node starting on this file?",
                path);
    else if (create || errno != ENOENT)
      snprintf (error, error_size, "%s: cannot open the metadata file: %s",
                path, fileio_error (errno, path));
    return NULL;
  }

  struct metafile *meta = calloc (1, sizeof *meta);
  if (meta == NULL) {
    snprintf (error, error_size, "%s: %m", path);
    close (fd);
    return NULL;
  }
  meta->fd = fd;
  rollback_detector_start (&meta->rollback, fd);
  if (create)
    write_in_place (fd);
  pthread_mutex_init (&meta->lock, NULL);
  meta->path = strdup (path);
  meta->real_path = realpath (path, NULL);
  meta->fingerprints = fingerprint_file_new (fd);
  if (meta->path == NULL || meta->real_path == NULL ||
      meta->fingerprints == NULL)
    snprintf (error, error_size, "%s: %m", path);
  else if (check_file (meta, error, error_size) == 0 &&
           read_slots (meta, error, error_size) == 0)
    return meta;

  int saved = errno;
  if (create && saved != EBUSY) /* EBUSY: another process uses the file */
    unlink (path);
  metafile_close (meta);
  errno = saved;
  return NULL;
}

void
metafile_close (struct metafile *meta)
{
  if (meta == NULL)
    return;
  close (meta->fd);
  fingerprint_file_free (meta->fingerprints);
  pthread_mutex_destroy (&meta->lock);
  free (meta->written);
  free (meta->path);
  free (meta->real_path);
  free (meta);
}

bool
metafile_is_new (const struct metafile *meta)
{
  return meta->is_new;
}

int
metafile_descriptor (const struct metafile *meta)
{
  return meta->fd;
}

bool
metafile_is (const struct metafile *meta, int fd)
{
  struct stat mine, other;

  return fd != -1 && fstat (meta->fd, &mine) == 0 && fstat (fd, &other) == 0 &&
    mine.st_dev == other.st_dev && mine.st_ino == other.st_ino;
}

bool
metafile_is_memory (const struct metafile *meta)
{
  return filesystem_is_memory (meta->fd);
}

const struct gen_record *
metafile_record (const struct metafile *meta)
{
  assert (!meta->is_new);
  return &meta->record;
}

static uint64_t
regions (uint64_t size, uint32_t region_size)
{
  return size / region_size + (size % region_size != 0);
}

uint32_t
metafile_pages (uint64_t size, uint32_t region_size)
{
  const uint64_t page_regions = (uint64_t) BITMAPS_PAGE_BYTES * 8;
  uint64_t count = regions (size, region_size);
  uint64_t pages = count / page_regions + (count % page_regions != 0);

  return pages <= METAFILE_PAGES_MAX ? (uint32_t) pages : 0;
}

static uint64_t
page_offset (uint32_t page)
{
  return META_MAP_OFFSET + (uint64_t) page * META_PAGE;
}

bool
metafile_may_format (const struct metafile *meta, uint64_t size,
                     uint32_t region_size)
{
  struct stat st;

  assert (meta->is_new);
  return fstat (meta->fd, &st) == 0 &&
    (uint64_t) st.st_size <= page_offset (metafile_pages (size, region_size));
}

/* Writes the map pages FIRST to PAGES - 1 without set bits.  This also
 * allocates their blocks.
 */
static int
write_empty_pages (struct metafile *meta, uint32_t first, uint32_t pages)
{
  static const uint8_t no_bits[BITMAPS_PAGE_BYTES];

  if (fallocate (meta->fd, 0, 0, (off_t) page_offset (pages)) == -1 &&
      errno != EOPNOTSUPP && errno != ENOSYS)
    return -1;
  for (uint32_t i = first; i < pages; i++) {
    meta_encode_page (i, no_bits, meta->buffer);
    if (fileio_write (meta->fd, meta->buffer, META_PAGE, page_offset (i)) == -1)
      return -1;
  }
  return 0;
}

static int
write_empty_map (struct metafile *meta, uint32_t pages)
{
  if (write_empty_pages (meta, 0, pages) == -1 ||
      fileio_write_zeros (meta->fd, META_MAP_OFFSET, 0) == -1)
    return -1;
  return fsync (meta->fd);
}

int
metafile_format (struct metafile *meta, const struct gen_record *record)
{
  uint32_t pages = metafile_pages (record->size, record->region_size);

  assert (meta->is_new);
  assert (pages > 0);
  if (write_empty_map (meta, pages) == -1 ||
      fileio_sync_folder (meta->path) == -1 ||
      metafile_save_record (meta, record) == -1)
    return -1;
  meta->record = *record;
  meta->is_new = false;
  return 0;
}

/* Clears the bits behind the last region.  In a damaged page, all bits were
 * set.
 */
static void
clear_tail (uint8_t *map, uint64_t map_bytes, uint64_t used)
{
  for (uint64_t i = used; i < map_bytes * 8 && i % 8 != 0; i++)
    map[i / 8] &= (uint8_t) ~(1U << i % 8);
  uint64_t first = used / 8 + (used % 8 != 0);
  memset (map + first, 0, map_bytes - first);
}

int
metafile_load_map (struct metafile *meta, uint8_t **map, uint64_t *map_bytes,
                   uint32_t *bad_pages)
{
  const struct gen_record *record = metafile_record (meta);
  uint32_t pages = metafile_pages (record->size, record->region_size);

  assert (pages > 0);
  *map_bytes = (uint64_t) pages * BITMAPS_PAGE_BYTES;
  *bad_pages = 0;
  *map = malloc (*map_bytes);
  if (*map == NULL)
    return -1;

  for (uint32_t i = 0; i < pages; i++) {
    uint8_t page[META_PAGE] = { 0 };
    uint8_t *bits = *map + (size_t) i * BITMAPS_PAGE_BYTES;
    bool was_read = fileio_read (meta->fd, page, META_PAGE, page_offset (i)) ==
      0;

    if (i == 0 && was_read) {
      rollback_detector_note (&meta->rollback, ROLLBACK_WRITE_COUNTER, page,
                              META_PAGE, page_offset (0));
      /* This changes the page. */
      meta_decode_count (page, &meta->count);
    }
    if (!was_read || !meta_decode_page (i, page, bits) ||
        is_zeros (page, META_PAGE)) {
      memset (bits, 0xff, BITMAPS_PAGE_BYTES);
      if (i == 0)
        meta->count = (struct meta_count){ .own = META_UNKNOWN };
      ++*bad_pages;
    }
  }
  fingerprint_file_on_map (meta->fingerprints, meta->count.own);
  clear_tail (*map, *map_bytes, regions (record->size, record->region_size));
  return 0;
}

struct meta_count
metafile_count (const struct metafile *meta)
{
  return meta->count;
}

void
metafile_forget_count (struct metafile *meta)
{
  meta->count.own = 0;
}

/* Returns the error that was seen first, or 0.  The lock is held. */
static int
failed (struct metafile *meta)
{
  if (meta->error == 0 && rollback_detector_check (&meta->rollback, meta->fd))
    meta->error = ESTALE;
  if (meta->error == 0)
    return 0;
  errno = meta->error;
  return -1;
}

/* Calls fdatasync.  The lock is held.  An fdatasync that was interrupted by a
 * signal is repeated.
 */
static int
sync_locked (struct metafile *meta)
{
  while (fdatasync (meta->fd) == -1)
    if (errno != EINTR) {
      meta->error = errno;
      return -1;
    }
  return 0;
}

/* Writes RECORD to the older slot.  The lock is held.  If the write fails, the
 * newest superblock is intact in the other slot, and the next call writes this
 * slot again.
 */
static int
save_record_locked (struct metafile *meta, const struct gen_record *record)
{
  unsigned slot = (meta->slot + 1) % META_SLOTS;

  meta_encode (record, meta->sequence + 1, meta->buffer);
  meta_put_disk (meta->buffer, &meta->disk);
  meta_put_unreadable (meta->buffer, &meta->unreadable);
  if (reserve_write (meta->fd, meta->buffer, META_SLOT,
                     (uint64_t) slot * META_SLOT) == -1)
    return -1;
  rollback_detector_note (&meta->rollback, ROLLBACK_SUPERBLOCK, meta->buffer,
                          META_SLOT, (uint64_t) slot * META_SLOT);
  fingerprint_file_on_superblock (meta->fingerprints, meta->sequence + 1);
  if (sync_locked (meta) == -1)
    return -1;
  meta->sequence++;
  meta->slot = slot;
  meta->newest = *record;
  return 0;
}

int
metafile_save_record (struct metafile *meta, const struct gen_record *record)
{
  pthread_mutex_lock (&meta->lock);
  int r = failed (meta);
  if (r == 0)
    r = save_record_locked (meta, record);
  pthread_mutex_unlock (&meta->lock);
  return r;
}

int
metafile_sync (struct metafile *meta)
{
  pthread_mutex_lock (&meta->lock);
  int r = failed (meta);
  if (r == 0)
    r = sync_locked (meta);
  pthread_mutex_unlock (&meta->lock);
  return r;
}

bool
metafile_is_writable (struct metafile *meta)
{
  pthread_mutex_lock (&meta->lock);
  bool writable = meta->error == 0;
  pthread_mutex_unlock (&meta->lock);
  return writable;
}

bool
metafile_was_rolled_back (struct metafile *meta)
{
  if (!meta->rollback.enabled)
    return false;
  pthread_mutex_lock (&meta->lock);
  bool rolled_back = failed (meta) == -1 && errno == ESTALE;
  pthread_mutex_unlock (&meta->lock);
  return rolled_back;
}

void
metafile_fill_reserve (struct metafile *meta)
{
  reserve_fill (meta->fd);
}

const struct fingerprint *
metafile_fingerprint (const struct metafile *meta)
{
  return fingerprint_file_found (meta->fingerprints, meta->count.own);
}

struct fingerprint_file *
metafile_fingerprints (const struct metafile *meta)
{
  return meta->fingerprints;
}

const struct meta_disk *
metafile_disk (const struct metafile *meta)
{
  return &meta->disk;
}

void
metafile_set_disk (struct metafile *meta, const struct meta_disk *disk)
{
  pthread_mutex_lock (&meta->lock);
  meta->disk = *disk;
  pthread_mutex_unlock (&meta->lock);
}

const struct meta_unreadable *
metafile_unreadable (const struct metafile *meta)
{
  return &meta->unreadable;
}

void
metafile_set_unreadable (struct metafile *meta,
                         const struct meta_unreadable *unreadable)
{
  pthread_mutex_lock (&meta->lock);
  meta->unreadable = *unreadable;
  pthread_mutex_unlock (&meta->lock);
}

int
metafile_save_disk (struct metafile *meta)
{
  struct gen_record newest;

  pthread_mutex_lock (&meta->lock);
  int r = failed (meta);
  newest = meta->newest;
  if (r == 0)
    r = save_record_locked (meta, &newest);
  pthread_mutex_unlock (&meta->lock);
  return r;
}

bool
metafile_is_current (struct metafile *meta)
{
  pthread_mutex_lock (&meta->lock);
  bool is_current = meta->newest.data == DATA_CURRENT;
  pthread_mutex_unlock (&meta->lock);
  return is_current;
}

/* Returns where the hash of PAGE is kept, or NULL if there is no memory. */
static XXH128_hash_t *
hash_of_page (struct metafile *meta, uint32_t page)
{
  if (page >= meta->written_count) {
    XXH128_hash_t *more = reallocarray (meta->written, page + 1, sizeof *more);

    if (more == NULL)
      return NULL;
    memset (more + meta->written_count, 0,
            (page + 1 - meta->written_count) * sizeof *more);
    meta->written = more;
    meta->written_count = page + 1;
  }
  return &meta->written[page];
}

/* Returns false if PAGE has these BITS already.  Scattered writes change a few
 * pages that are far apart.  Page 0 also has the counters.
 */
static bool
begin_page (struct metafile *meta, uint32_t page, const uint8_t *bits)
{
  XXH128_hash_t hash = XXH3_128bits (bits, BITMAPS_PAGE_BYTES);
  XXH128_hash_t *written = hash_of_page (meta, page);

  if (written == NULL || page == 0)
    return true;
  bool has_changed = !XXH128_isEqual (*written, hash);

  *written = hash;
  return has_changed;
}

static int
save_pages_locked (struct metafile *meta, uint32_t first, uint32_t count,
                   const uint8_t *bits, struct meta_count counts)
{
  if (first == 0)
    fingerprint_file_on_map (meta->fingerprints, counts.own);
  for (uint32_t i = 0; i < count; i++, bits += BITMAPS_PAGE_BYTES) {
    if (!begin_page (meta, first + i, bits))
      continue;
    meta_encode_page (first + i, bits, meta->buffer);
    if (first + i == 0)
      meta_encode_count (counts, meta->buffer);
    int r = reserve_write (meta->fd, meta->buffer, META_PAGE,
                           page_offset (first + i));

    if (first + i == 0)
      rollback_detector_note (&meta->rollback, ROLLBACK_WRITE_COUNTER,
                              meta->buffer, r == 0 ? META_PAGE : 0,
                              page_offset (0));
    if (r == -1)
      return -1;
  }
  return sync_locked (meta);
}

int
metafile_save_pages (struct metafile *meta, uint32_t first, uint32_t count,
                     const uint8_t *bits, struct meta_count counts)
{
  pthread_mutex_lock (&meta->lock);
  int r = failed (meta);
  if (r == 0)
    r = save_pages_locked (meta, first, count, bits, counts);
  if (r == -1)
    meta->written_count = 0;
  pthread_mutex_unlock (&meta->lock);
  return r;
}

int
metafile_grow (struct metafile *meta, uint64_t size, uint32_t first)
{
  uint32_t pages = metafile_pages (size, meta->record.region_size);

  assert (pages > 0);
  pthread_mutex_lock (&meta->lock);
  meta->written_count = 0;
  int r = failed (meta);
  if (r == 0 && first < pages)
    r = write_empty_pages (meta, first, pages);
  if (r == 0 && first < pages)
    r = sync_locked (meta);
  pthread_mutex_unlock (&meta->lock);
  return r;
}

int
metafile_read_marks (struct metafile *meta, uint32_t map_pages,
                     uint8_t page[META_PAGE], uint64_t offset)
{
  return fileio_read (meta->fd, page, META_PAGE,
                      page_offset (map_pages) + offset);
}

int
metafile_write_marks (struct metafile *meta, uint32_t map_pages,
                      const uint8_t page[META_PAGE], uint64_t offset)
{
  pthread_mutex_lock (&meta->lock);
  int r = failed (meta);
  if (r == 0)
    r = reserve_write (meta->fd, page, META_PAGE,
                       page_offset (map_pages) + offset);
  pthread_mutex_unlock (&meta->lock);
  return r;
}

bool
metafile_is_missing (const struct metafile *meta)
{
  return rescue_is_missing (meta->fd, meta->real_path);
}

int
metafile_rescue (struct metafile *meta)
{
  struct rescue rescue;
  int r = -1;

  pthread_mutex_lock (&meta->lock);
  fingerprint_file_lock (meta->fingerprints);
  /* A superblock whose fdatasync has failed must not become durable. */
  if (meta->error != 0)
    fileio_drop_cache (meta->fd, 0, INT64_MAX);
  if (rescue_begin (&rescue, meta->fd, meta->real_path) == 0 &&
      fileio_lock (rescue.to, 0, 0) == 0 && rescue_copy_small (&rescue) == 0 &&
      rescue_switch (&rescue) == 0)
    r = rescue_rename (&rescue);
  rescue_end (&rescue);
  fingerprint_file_unlock (meta->fingerprints);
  pthread_mutex_unlock (&meta->lock);
  return r;
}
