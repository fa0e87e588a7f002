/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-file.c: the file of a snapshot.  The volume is divided into "pieces"
 * of 64 KiB.  The file holds the old content of the pieces that were written
 * since the snapshot was made.  Pieces are added in batches, and one fdatasync
 * makes a whole batch durable.
 *
 * The file begins with a journal: one record of RECORD bytes for each piece, in
 * the order in which they were added.  There is room for all pieces of the
 * volume.  The content follows, at the same offsets as in the volume, with
 * holes.  A record, little endian:
 *
 *     0  u64 id          of the snapshot
 *     8  u64 piece       its number in the volume
 *    16  u32 batch       number of the piece's batch, starting at 1
 *    20  u32 kind        0: content, 1: zeros, 2: content was not needed
 *    24  u32 content_crc CRC32C of the content if kind is 0, otherwise 0
 *    28  u32 crc         CRC32C of bytes 0..27
 *
 * The volume is written only after the batch is durable.  So after a crash,
 * only the newest batch may be incomplete, and its old content is still in the
 * volume.  snapshot_file_open checks the content of this batch, and clears all
 * that follows the last valid record.  Otherwise, old records could look valid
 * after a later crash.
 */
#include "snapshot-file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "format/little-endian.h"
#include "format/zeros.h"
#include "base/fileio.h"
#include "snapshot.h"
#include "wire.h"

enum {
  RECORD = 32,
};

enum kind { KIND_CONTENT, KIND_ZEROS, KIND_NOTHING };

struct record {
  uint64_t piece;
  uint32_t batch;
  uint32_t kind;
  uint32_t content_crc;
};

struct snapshot_file {
  int fd;
  uint64_t id, size, pieces;
  /* File offset of the content area, which follows the journal. */
  uint64_t content_at;
  /* One bit for each 64 KiB piece of the volume.  The bit is set when the
   * piece's old content is durable in this file.  A thread may read a piece
   * from the volume and check the bit afterwards.  If the bit is still clear,
   * no write to the piece had begun, so the thread read the snapshot's content.
   */
  _Atomic uint64_t *has;
  _Atomic uint64_t count;

  /* Only the thread that adds pieces uses the following fields. */
  uint32_t batch;
  int error;
  uint8_t *
    journal; /* buffer for new records; NULL after snapshot_file_free_buffers */
  uint8_t *content; /* buffer of SNAPSHOT_PIECE bytes */
};

static void
encode (const struct snapshot_file *file, const struct record *record,
        uint8_t *to)
{
  put_u64 (to, file->id);
  put_u64 (to + 8, record->piece);
  put_u32 (to + 16, record->batch);
  put_u32 (to + 20, record->kind);
  put_u32 (to + 24, record->content_crc);
  put_u32 (to + 28, wire_crc32c (to, RECORD - 4));
}

static bool
decode (const struct snapshot_file *file, const uint8_t *from,
        struct record *record)
{
  *record = (struct record){
    .piece = get_u64 (from + 8),
    .batch = get_u32 (from + 16),
    .kind = get_u32 (from + 20),
    .content_crc = get_u32 (from + 24),
  };
  return get_u32 (from + 28) == wire_crc32c (from, RECORD - 4) &&
    get_u64 (from) == file->id && record->piece < file->pieces &&
    record->kind <= KIND_NOTHING;
}

static uint64_t
piece_bytes (const struct snapshot_file *file, uint64_t piece)
{
  uint64_t left = file->size - piece * SNAPSHOT_PIECE;

  return left < SNAPSHOT_PIECE ? left : SNAPSHOT_PIECE;
}

uint64_t
snapshot_file_pieces (const struct snapshot_file *file)
{
  return file->pieces;
}

uint64_t
snapshot_file_count (const struct snapshot_file *file)
{
  return atomic_load (&file->count);
}

uint64_t
snapshot_file_disk_bytes (const struct snapshot_file *file)
{
  struct stat st;

  return fstat (file->fd, &st) == -1 ? 0 : (uint64_t) st.st_blocks * 512;
}

bool
snapshot_file_has (const struct snapshot_file *file, uint64_t piece)
{
  return piece < file->pieces &&
    (atomic_load (&file->has[piece / 64]) >> (piece % 64) & 1) != 0;
}

static void
set_has (struct snapshot_file *file, uint64_t piece)
{
  uint64_t bit = UINT64_C (1) << (piece % 64);

  if ((atomic_fetch_or (&file->has[piece / 64], bit) & bit) == 0)
    atomic_fetch_add (&file->count, 1);
}

/* ------------------------------------------------------- open and close */

static bool
get_buffers (struct snapshot_file *file)
{
  if (file->journal == NULL)
    file->journal = malloc (SNAPSHOT_FILE_PIECES * RECORD);
  if (file->content == NULL)
    file->content = malloc (SNAPSHOT_PIECE);
  return file->journal != NULL && file->content != NULL;
}

void
snapshot_file_free_buffers (struct snapshot_file *file)
{
  free (file->journal);
  free (file->content);
  file->journal = file->content = NULL;
}

static size_t
bitmap_bytes (const struct snapshot_file *file)
{
  return (file->pieces / 64 + 1) * sizeof *file->has;
}

static struct snapshot_file *
allocate (const char *path, int flags, uint64_t id, uint64_t size)
{
  struct snapshot_file *file = calloc (1, sizeof *file);

  if (file == NULL)
    return NULL;
  file->id = id;
  file->size = size;
  file->pieces = (size + SNAPSHOT_PIECE - 1) / SNAPSHOT_PIECE;
  file->content_at = (file->pieces * RECORD + SNAPSHOT_PIECE - 1) /
    SNAPSHOT_PIECE * SNAPSHOT_PIECE;
  /* With mmap, only the pages that have a set bit take memory. */
  file->has = mmap (NULL, bitmap_bytes (file), PROT_READ | PROT_WRITE,
                    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  file->fd = open (path, flags | O_RDWR | O_CLOEXEC | O_NOCTTY, 0600);
  if (file->has != MAP_FAILED && file->fd != -1 && get_buffers (file))
    return file;
  snapshot_file_close (file);
  return NULL;
}

void
snapshot_file_close (struct snapshot_file *file)
{
  int saved = errno;

  if (file == NULL)
    return;
  if (file->fd != -1)
    close (file->fd);
  if (file->has != MAP_FAILED)
    munmap (file->has, bitmap_bytes (file));
  snapshot_file_free_buffers (file);
  free (file);
  errno = saved;
}

struct snapshot_file *
snapshot_file_new (const char *path, uint64_t id, uint64_t size)
{
  struct snapshot_file *file = allocate (path, O_CREAT | O_TRUNC, id, size);

  if (file == NULL)
    return NULL;
  if (file->content_at + size <= INT64_MAX &&
      ftruncate (file->fd, (off_t) (file->content_at + size)) == 0 &&
      fsync (file->fd) == 0)
    return file;
  snapshot_file_close (file);
  return NULL;
}

/* Does the content have the checksum of its record? */
static bool
has_valid_crc (struct snapshot_file *file, const struct record *record)
{
  uint64_t length = piece_bytes (file, record->piece);

  return record->kind != KIND_CONTENT ||
    (snapshot_file_read (file, file->content, length,
                         record->piece * SNAPSHOT_PIECE) == 0 &&
     wire_crc32c (file->content, length) == record->content_crc);
}

/* Clears what a crash has left after the last valid record. */
static int
clear_after (struct snapshot_file *file, uint64_t count)
{
  uint64_t bytes = (file->pieces - count) * RECORD;

  if (bytes > SNAPSHOT_FILE_PIECES * RECORD)
    bytes = SNAPSHOT_FILE_PIECES * RECORD;
  if (fileio_read (file->fd, file->journal, bytes, count * RECORD) == -1)
    return -1;
  if (is_zeros (file->journal, bytes))
    return 0;
  if (fileio_write_zeros (file->fd, bytes, count * RECORD) == -1)
    return -1;
  return fileio_sync (file->fd);
}

/* Reads the journal.  BATCH has room for the records of the newest batch. */
static int
load (struct snapshot_file *file, bool content, struct record *batch)
{
  uint64_t number = 0;
  uint32_t in_batch = 0, i = 0;
  struct record record;

  for (; number < file->pieces; number++) {
    uint64_t at = number % SNAPSHOT_FILE_PIECES, left = file->pieces - number;

    if (at == 0 &&
        fileio_read (
          file->fd, file->journal,
          (left < SNAPSHOT_FILE_PIECES ? left : SNAPSHOT_FILE_PIECES) * RECORD,
          number * RECORD) == -1)
      return -1;
    if (!decode (file, file->journal + at * RECORD, &record) ||
        record.batch < file->batch)
      break;
    if (record.batch > file->batch) {
      for (i = 0; i < in_batch; i++)
        set_has (file, batch[i].piece);
      in_batch = 0;
      file->batch = record.batch;
    }
    if (in_batch == SNAPSHOT_FILE_PIECES)
      break;
    batch[in_batch++] = record;
  }
  for (i = 0; i < in_batch && (!content || has_valid_crc (file, &batch[i]));
       i++)
    set_has (file, batch[i].piece);
  return clear_after (file, snapshot_file_count (file));
}

struct snapshot_file *
snapshot_file_open (const char *path, uint64_t id, uint64_t size, bool content)
{
  struct snapshot_file *file = allocate (path, 0, id, size);
  struct record *batch = malloc (SNAPSHOT_FILE_PIECES * sizeof *batch);

  if (file != NULL && (batch == NULL || load (file, content, batch) == -1)) {
    snapshot_file_close (file);
    file = NULL;
  }
  free (batch);
  return file;
}

/* --------------------------------------------------------------- adding */

static int
punch (const struct snapshot_file *file, uint64_t offset, uint64_t length)
{
  int r;

  do
    r = fallocate (file->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                   (off_t) (file->content_at + offset), (off_t) length);
  while (r == -1 && errno == EINTR);
  return r;
}

/* Stores a piece of zeros as a hole.  The range must be cleared, because a
 * crash may have left content there.
 */
static int
add_zeros (const struct snapshot_file *file, uint64_t offset, uint64_t length)
{
  if (snapshot_file_next_data (file, offset, offset + length) ==
        offset + length ||
      punch (file, offset, length) == 0)
    return 0;
  return fileio_write_zeros (file->fd, length, file->content_at + offset);
}

static int
add_content (struct snapshot_file *file, struct record *record,
             snapshot_source *source, void *opaque)
{
  uint64_t offset = record->piece * SNAPSHOT_PIECE;
  uint64_t length = piece_bytes (file, record->piece);

  if (source (opaque, offset, length, file->content) == -1)
    return -1;
  if (is_zeros (file->content, length)) {
    record->kind = KIND_ZEROS;
    return add_zeros (file, offset, length);
  }
  record->kind = KIND_CONTENT;
  record->content_crc = wire_crc32c (file->content, length);
  return fileio_write (file->fd, file->content, length,
                       file->content_at + offset);
}

int
snapshot_file_add (struct snapshot_file *file, const uint64_t *pieces,
                   uint32_t count, snapshot_source *source, void *opaque)
{
  uint64_t first = snapshot_file_count (file);
  uint32_t i;

  assert (count > 0 && count <= SNAPSHOT_FILE_PIECES);
  assert (first + count <= file->pieces);
  if (file->error == 0 && !get_buffers (file))
    file->error = ENOMEM;
  if (file->error != 0) {
    errno = file->error;
    return -1;
  }
  file->batch++;
  for (i = 0; i < count; i++) {
    struct record record = {
      .piece = pieces[i],
      .batch = file->batch,
      .kind = KIND_NOTHING,
    };

    if (source != NULL && add_content (file, &record, source, opaque) == -1)
      break;
    encode (file, &record, file->journal + (size_t) i * RECORD);
  }
  if (i < count ||
      fileio_write (file->fd, file->journal, (uint64_t) count * RECORD,
                    first * RECORD) == -1 ||
      fileio_sync (file->fd) == -1) {
    file->error = errno;
    return -1;
  }
  for (i = 0; i < count; i++)
    set_has (file, pieces[i]);
  return 0;
}

/* -------------------------------------------------------------- reading */

int
snapshot_file_read (struct snapshot_file *file, void *buffer, uint64_t length,
                    uint64_t offset)
{
  return fileio_read (file->fd, buffer, length, file->content_at + offset);
}

static uint64_t
seek (const struct snapshot_file *file, uint64_t offset, uint64_t end,
      int whence)
{
  off_t at = lseek (file->fd, (off_t) (file->content_at + offset), whence);

  /* ENXIO means that the rest of the file is a hole.  After any other error,
   * the range is treated as data.
   */
  if (at == -1)
    return whence == SEEK_DATA && errno != ENXIO ? offset : end;
  uint64_t found = (uint64_t) at - file->content_at;
  return found < end ? found : end;
}

uint64_t
snapshot_file_next_data (const struct snapshot_file *file, uint64_t offset,
                         uint64_t end)
{
  return seek (file, offset, end, SEEK_DATA);
}

uint64_t
snapshot_file_next_hole (const struct snapshot_file *file, uint64_t offset,
                         uint64_t end)
{
  return seek (file, offset, end, SEEK_HOLE);
}

/* ------------------------------------------------------------- the space */

void
snapshot_file_drop_content (struct snapshot_file *file)
{
  int r = punch (file, 0, file->size);
  (void) r; /* if this fails, the space is freed with the file */
}

void
snapshot_file_drop_all (struct snapshot_file *file, bool durable)
{
  if (ftruncate (file->fd, 0) == 0 && durable)
    fsync (file->fd);
}
