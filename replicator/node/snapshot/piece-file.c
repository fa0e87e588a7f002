/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * piece-file.c: the file of a snapshot.  It holds the old content of the pieces
 * that were written since the snapshot was made.  Pieces are added in batches,
 * and one fdatasync makes a whole batch durable.
 *
 * The file begins with a journal: one record of RECORD bytes for each piece, in
 * the order in which they were added.  There is room for all pieces of the
 * volume.  The content follows, at the same offsets as in the volume, with
 * holes.  A record, little endian:
 *
 *     0  u64 id          of the snapshot
 *     8  u64 piece       its number in the volume
 *    16  u32 batch       number of the piece's batch, starting at 1
 *    20  u32 kind        0: content, 1: zeros, 2: content was not needed,
 *                        3: content could not be read
 *    24  u32 content_crc CRC32C of the content if kind is 0, otherwise 0
 *    28  u32 crc         CRC32C of bytes 0..27
 *
 * The source of a piece is overwritten only after the batch is durable.  So
 * after a crash, only the newest batch may be incomplete, and its content is
 * still at the source.  piece_file_open checks the content of this batch, and
 * clears all that follows the last valid record.  Otherwise, old records could
 * look valid after a later crash.  The same is done after a batch has failed
 * for lack of room, so nothing relies on a failed fdatasync.
 *
 * Each read checks the content_crc of the pieces that it touches.  The value 0
 * means "unknown".  A mismatch is not recorded in the file, because the next
 * read finds it again.  Pieces without content are not read from the disk.
 *
 * Pieces whose blocks are shared with the volume are not read, so their
 * content_crc may be unknown.  Such a batch must not stay the newest one,
 * because it would fail the check.  When it is durable, its last record is
 * written as a batch of its own, with the right content_crc.  That record is
 * the "seal".
 *
 * Releases before 0.8 would take a record of kind 3 for the end of the journal,
 * and serve wrong data.  So a file with such a record is one byte longer, which
 * makes these releases refuse it.
 */
#include "piece-file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "format/little-endian.h"
#include "format/zeros.h"
#include "base/fileio.h"
#include "piece-crcs.h"
#include "snapshot.h"
#include "store/allocation.h"
#include "store/store.h"
#include "twin.h"
#include "wire.h"

enum {
  RECORD = 32,
  BATCH_MAX = 16384, /* most records of a batch in any release */
  PAGE = 4096,
  CRC_UNKNOWN = 0,
};

enum kind { KIND_CONTENT, KIND_ZEROS, KIND_NOTHING, KIND_DAMAGED };

struct record {
  uint64_t piece;
  uint32_t batch;
  uint32_t kind;
  uint32_t content_crc;
};

struct piece_file {
  int fd;
  uint64_t id, size, pieces;
  uint64_t content_at; /* file offset of the content area */
  bool seek_is_slow;
  _Atomic uint64_t disk_bytes;
  /* The pieces with content.  Damaged ones count, so that they are no holes. */
  struct allocation *content;
  char *twin; /* or NULL */

  atomic_bool has_damage;
  pthread_mutex_t lock; /* guards the next two fields */
  struct piece_set damaged;
  struct piece_crcs crcs; /* of each piece of KIND_CONTENT */

  /* Only the thread that adds pieces uses the following fields. */
  uint64_t count; /* durable records */
  uint32_t batch; /* number of the newest batch */
  bool lacks_content;
  bool has_damage_record;
  int error;
  bool has_leftovers; /* records of a failed batch may follow the last one */
  struct record *records; /* the current batch */
  uint32_t batched, room;
  bool needs_seal; /* the current batch has shared pieces */
};

const uint8_t piece_file_zeros[SNAPSHOT_PIECE];

static void
encode (const struct piece_file *file, const struct record *record, uint8_t *to)
{
  put_u64 (to, file->id);
  put_u64 (to + 8, record->piece);
  put_u32 (to + 16, record->batch);
  put_u32 (to + 20, record->kind);
  put_u32 (to + 24, record->content_crc);
  put_u32 (to + 28, wire_crc32c (to, RECORD - 4));
}

static bool
decode (const struct piece_file *file, const uint8_t *from,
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
    record->kind <= KIND_DAMAGED;
}

static uint64_t
piece_bytes (const struct piece_file *file, uint64_t piece)
{
  uint64_t left = file->size - piece * SNAPSHOT_PIECE;

  return left < SNAPSHOT_PIECE ? left : SNAPSHOT_PIECE;
}

static void
measure (struct piece_file *file)
{
  struct stat st;

  if (fstat (file->fd, &st) == 0)
    file->disk_bytes = (uint64_t) st.st_blocks * 512;
}

uint64_t
piece_file_disk_bytes (const struct piece_file *file)
{
  return file->disk_bytes;
}

int
piece_file_descriptor (const struct piece_file *file)
{
  return file->fd;
}

uint64_t
piece_file_content_at (const struct piece_file *file)
{
  return file->content_at;
}

bool
piece_file_lacks_content (const struct piece_file *file)
{
  return file->lacks_content;
}

/* ------------------------------------------------------------- the batch */

static int
add_record (struct piece_file *file, const struct record *record)
{
  if (file->batched == file->room) {
    uint32_t room = 2 * file->room + 16;
    struct record *records = reallocarray (file->records, room,
                                           sizeof *records);

    if (records == NULL)
      return -1;
    file->records = records;
    file->room = room;
  }
  file->records[file->batched++] = *record;
  return 0;
}

static void
end_batch (struct piece_file *file)
{
  free (file->records);
  file->records = NULL;
  file->batched = file->room = 0;
  file->needs_seal = false;
}

bool
piece_file_mark_damaged (struct piece_file *file, uint64_t piece)
{
  pthread_mutex_lock (&file->lock);
  bool is_new = !piece_set_has (&file->damaged, piece);

  piece_set_add (&file->damaged, piece);
  pthread_mutex_unlock (&file->lock);
  file->has_damage = true;
  return is_new;
}

static void
accept_record (struct piece_file *file, const struct record *record,
               struct piece_set *pieces)
{
  if (record->kind == KIND_DAMAGED) {
    piece_file_mark_damaged (file, record->piece);
    file->has_damage_record = true;
  }
  if (record->kind == KIND_CONTENT) {
    pthread_mutex_lock (&file->lock);
    piece_crcs_add (&file->crcs, record->piece, record->content_crc);
    pthread_mutex_unlock (&file->lock);
  }
  if (record->kind == KIND_CONTENT || record->kind == KIND_DAMAGED)
    allocation_add (file->content, record->piece * SNAPSHOT_PIECE,
                    SNAPSHOT_PIECE);
  piece_set_add (pieces, record->piece);
  file->lacks_content |= record->kind == KIND_NOTHING;
  file->count++;
}

static int
read_journal (const struct piece_file *file, uint8_t *buffer, uint64_t length,
              uint64_t at)
{
  return fileio_read_only_this (file->fd, buffer, length, at) == 0 ? 0
    : twin_repair (file->fd, file->twin, at, length)
    ? fileio_read_only_this (file->fd, buffer, length, at)
    : -1;
}

static int
read_unchecked (const struct piece_file *file, void *buffer, uint64_t length,
                uint64_t offset)
{
  return fileio_read_only_this (file->fd, buffer, length,
                                file->content_at + offset);
}

static int
lengthen_for_damage (const struct piece_file *file)
{
  return ftruncate (file->fd, (off_t) (file->content_at + file->size + 1));
}

/* Clears what an incomplete batch has left after the last valid record.  Only
 * pages with leftovers are written, so this needs no room.
 */
static int
clear_leftovers (struct piece_file *file, bool sync)
{
  uint64_t at = file->count * RECORD, end = at + BATCH_MAX * RECORD, length;
  uint8_t page[PAGE];

  if (end > file->content_at)
    end = file->content_at;
  for (; at < end; at += length) {
    length = PAGE - at % PAGE;
    if (read_journal (file, page, length, at) == -1)
      return -1;
    if (is_zeros (page, length))
      continue;
    if (fileio_write_zeros (file->fd, length, at) == -1)
      return -1;
    sync = true;
  }
  return sync ? fileio_sync (file->fd) : 0;
}

/* ------------------------------------------------------- open and close */

static struct piece_file *
allocate (const char *path, const char *twin, int flags, uint64_t id,
          uint64_t size)
{
  struct piece_file *file = calloc (1, sizeof *file);

  if (file == NULL)
    return NULL;
  pthread_mutex_init (&file->lock, NULL);
  file->id = id;
  file->size = size;
  file->pieces = (size + SNAPSHOT_PIECE - 1) / SNAPSHOT_PIECE;
  file->content_at = (file->pieces * RECORD + SNAPSHOT_PIECE - 1) /
    SNAPSHOT_PIECE * SNAPSHOT_PIECE;
  file->fd = open (path, flags | O_RDWR | O_CLOEXEC | O_NOCTTY, 0600);
  if (file->fd != -1 &&
      (twin == NULL || (file->twin = strdup (twin)) != NULL) &&
      (file->content = allocation_new ()) != NULL) {
    file->seek_is_slow = allocation_seek_is_slow (file->fd);
    return file;
  }
  piece_file_close (file);
  return NULL;
}

void
piece_file_close (struct piece_file *file)
{
  int saved = errno;

  if (file == NULL)
    return;
  if (file->fd != -1)
    close (file->fd);
  allocation_free (file->content);
  piece_set_clear (&file->damaged);
  piece_crcs_clear (&file->crcs);
  pthread_mutex_destroy (&file->lock);
  free (file->twin);
  free (file->records);
  free (file);
  errno = saved;
}

struct piece_file *
piece_file_new (const char *path, const char *twin, uint64_t id, uint64_t size)
{
  struct piece_file *file = allocate (path, twin, O_CREAT | O_TRUNC, id, size);

  if (file == NULL)
    return NULL;
  errno = EFBIG;
  if (file->content_at + size <= INT64_MAX &&
      ftruncate (file->fd, (off_t) (file->content_at + size)) == 0 &&
      fsync (file->fd) == 0) {
    twin_renew (file->fd, twin, 0);
    return file;
  }
  piece_file_close (file);
  return NULL;
}

/* Is the content of RECORD known to be wrong?  A piece that cannot be read must
 * stay in the file.  Otherwise the snapshot would show newer data in its place.
 */
static bool
is_wrong (struct piece_file *file, const struct record *record, uint8_t *buffer)
{
  uint64_t length = piece_bytes (file, record->piece);

  return read_unchecked (file, buffer, length,
                         record->piece * SNAPSHOT_PIECE) == 0 &&
    wire_crc32c (buffer, length) != record->content_crc;
}

/* Adds the batch that was read to PIECES, up to the first piece that is there
 * already or whose content is wrong.  If OPENING is NULL, no content is
 * checked.  BUFFER has room for a piece.  Returns true if the whole batch was
 * valid.
 */
static bool
accept_batch (struct piece_file *file, const struct piece_file_opening *opening,
              uint8_t *buffer, struct piece_set *pieces)
{
  uint32_t count = file->batched;

  file->batched = 0;
  for (uint32_t i = 0; i < count; i++) {
    const struct record *record = &file->records[i];

    if (piece_set_has (pieces, record->piece))
      return false;
    bool is_checked = opening != NULL && opening->content &&
      record->kind == KIND_CONTENT &&
      (opening->unused == NULL ||
       !piece_set_has (opening->unused, record->piece));
    bool is_bad = is_checked && is_wrong (file, record, buffer);

    if (is_bad && !opening->keeps_wrong)
      return false;
    accept_record (file, record, pieces);
    if (is_bad)
      piece_file_mark_damaged (file, record->piece);
    /* These records stay for piece_file_is_torn. */
    if (is_bad || (is_checked && file->batched > 0))
      file->records[file->batched++] = *record;
  }
  return true;
}

/* A source is overwritten only after its batch is durable.  So the batch may be
 * cut off only if each source still has the content of its record.
 */
bool
piece_file_is_torn (struct piece_file *file,
                    int (*read_source) (void *opaque, void *buffer,
                                        uint64_t length, uint64_t offset),
                    void *opaque)
{
  uint8_t buffer[SNAPSHOT_PIECE];
  bool is_torn = file->batched > 0;

  for (uint32_t i = 0; i < file->batched && is_torn; i++) {
    const struct record *record = &file->records[i];
    uint64_t length = piece_bytes (file, record->piece);

    is_torn = record->content_crc == CRC_UNKNOWN ||
      (read_source (opaque, buffer, length, record->piece * SNAPSHOT_PIECE) ==
         0 &&
       wire_crc32c (buffer, length) == record->content_crc);
  }
  end_batch (file);
  return is_torn;
}

/* The record BYTES at AT is invalid.  Fails with EIO if later batches follow,
 * because a crash cannot cause that.  A crash during clear_leftovers can leave
 * zeros and a seal, which has the second next number.
 */
static int
check_journal_end (const struct piece_file *file, const uint8_t *bytes,
                   uint64_t at)
{
  uint64_t newest = (uint64_t) file->batch + 1 + is_zeros (bytes, RECORD);
  uint64_t end = at + BATCH_MAX * RECORD;
  uint8_t page[PAGE];
  struct record record;

  for (at -= at % PAGE; at < end && at < file->content_at; at += PAGE) {
    if (read_journal (file, page, PAGE, at) == -1)
      return -1;
    if (is_zeros (page, PAGE))
      continue;
    for (size_t i = 0; i < PAGE; i += RECORD)
      if (decode (file, page + i, &record) && record.batch > newest) {
        errno = EIO;
        return -1;
      }
  }
  return 0;
}

/* Decodes BYTES, the record at AT, or else its twin.  Returns 1, or 0 at the
 * end of the journal, or -1 with errno set.
 */
static int
load_record (const struct piece_file *file, const uint8_t *bytes, uint64_t at,
             struct record *record)
{
  uint8_t second[RECORD];

  if (decode (file, bytes, record))
    return 1;
  if (!twin_read (file->twin, second, RECORD, at) ||
      !decode (file, second, record))
    return check_journal_end (file, bytes, at);
  return fileio_write (file->fd, second, RECORD, at) == 0 &&
      fileio_sync (file->fd) == 0
    ? 1
    : -1;
}

/* Reads the journal.  BUFFER has room for a piece. */
static int
load (struct piece_file *file, const struct piece_file_opening *opening,
      uint8_t *buffer, struct piece_set *pieces)
{
  struct record record;

  for (uint64_t at = 0; at < file->pieces * RECORD; at += RECORD) {
    if (at % SNAPSHOT_PIECE == 0 &&
        read_journal (file, buffer, SNAPSHOT_PIECE, at) == -1)
      return -1;
    int r = load_record (file, buffer + at % SNAPSHOT_PIECE, at, &record);

    if (r == -1)
      return -1;
    if (r == 0 || record.batch < file->batch ||
        (record.batch > file->batch &&
         !accept_batch (file, NULL, NULL, pieces)) ||
        file->batched == BATCH_MAX)
      break;
    file->batch = record.batch;
    if (add_record (file, &record) == -1)
      return -1;
  }
  accept_batch (file, opening, buffer, pieces);
  if (file->batched == 0)
    end_batch (file);
  /* After a crash, the record may be on the disk without the new length. */
  if ((file->has_damage_record && lengthen_for_damage (file) == -1) ||
      clear_leftovers (file, opening->sync) == -1)
    return -1;
  twin_renew (file->fd, file->twin, file->count * RECORD);
  return 0;
}

/* A file that was truncated belongs to a lost snapshot. */
static int
check_length (const struct piece_file *file)
{
  struct stat st;

  if (fstat (file->fd, &st) == -1)
    return -1;
  uint64_t length = (uint64_t) st.st_size,
           least = file->content_at + file->size;

  errno = EIO;
  return length == least || length == least + 1 ? 0 : -1;
}

struct piece_file *
piece_file_open (const char *path, const struct piece_file_opening *opening,
                 struct piece_set *pieces)
{
  uint8_t *buffer = malloc (SNAPSHOT_PIECE);
  struct piece_file *file = buffer != NULL
    ? allocate (path, opening->twin, 0, opening->id, opening->size)
    : NULL;

  if (file != NULL &&
      (check_length (file) == -1 ||
       load (file, opening, buffer, pieces) == -1)) {
    piece_file_close (file);
    piece_set_clear (pieces);
    file = NULL;
  }
  free (buffer);
  if (file != NULL)
    measure (file);
  return file;
}

/* --------------------------------------------------------------- adding */

static int
punch (const struct piece_file *file, uint64_t offset, uint64_t length)
{
  int r;

  do
    r = fallocate (file->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                   (off_t) (file->content_at + offset), (off_t) length);
  while (r == -1 && errno == EINTR);
  return r;
}

/* Records that a write or a sync of the journal has failed.  Returns -1. */
static int
note_failure (struct piece_file *file)
{
  int error = errno;

  if (!fileio_is_full (error))
    file->error = error;
  /* After a failed fdatasync, the cache may differ from the disk. */
  file->has_leftovers = true;
  fileio_drop_cache (file->fd, 0, file->content_at);
  errno = error;
  return -1;
}

/* Returns true if the range of the volume certainly has zeros in the file. */
static bool
is_clear (struct piece_file *file, uint64_t offset, uint64_t length)
{
  uint8_t buffer[SNAPSHOT_PIECE];
  off_t at = (off_t) (file->content_at + offset), data;

  if (file->seek_is_slow)
    return read_unchecked (file, buffer, length, offset) == 0 &&
      is_zeros (buffer, length);
  data = lseek (file->fd, at, SEEK_DATA);
  return data == -1 ? errno == ENXIO : data >= at + (off_t) length;
}

/* Stores a piece of zeros as a hole.  The range must be cleared, because a
 * crash may have left content there.
 */
static int
put_zeros (struct piece_file *file, uint64_t offset, uint64_t length)
{
  if (is_clear (file, offset, length) || punch (file, offset, length) == 0)
    return 0;
  return fileio_write_zeros (file->fd, length, file->content_at + offset);
}

/* Checks that COUNT pieces can be added.  The records of a failed batch are
 * cleared before any content changes, because a seal among them would make that
 * content valid without a check.
 */
static int
prepare_to_add (struct piece_file *file, uint64_t count)
{
  assert (file->batched + count <= PIECE_FILE_BATCH);
  assert (file->count + file->batched + count <= file->pieces);
  if (file->error != 0) {
    errno = file->error;
    return -1;
  }
  if (file->has_leftovers && clear_leftovers (file, true) == -1)
    return note_failure (file);
  file->has_leftovers = false;
  return 0;
}

int
piece_file_put (struct piece_file *file, uint64_t piece, const uint8_t *content)
{
  struct record record = { .piece = piece, .batch = file->batch + 1 };
  uint64_t offset = piece * SNAPSHOT_PIECE, length;

  assert (piece < file->pieces);
  if (prepare_to_add (file, 1) == -1)
    return -1;
  length = piece_bytes (file, piece);
  record.kind = content == NULL  ? KIND_NOTHING
    : is_zeros (content, length) ? KIND_ZEROS
                                 : KIND_CONTENT;
  if (record.kind == KIND_CONTENT)
    record.content_crc = wire_crc32c (content, length);
  if (add_record (file, &record) == -1)
    return -1;
  if (record.kind == KIND_CONTENT)
    return fileio_write (file->fd, content, length, file->content_at + offset);
  return record.kind == KIND_ZEROS ? put_zeros (file, offset, length) : 0;
}

int
piece_file_put_damaged (struct piece_file *file, uint64_t piece)
{
  const struct record record = { piece, file->batch + 1, KIND_DAMAGED, 0 };

  assert (piece < file->pieces);
  return prepare_to_add (file, 1) == 0 && lengthen_for_damage (file) == 0
    ? add_record (file, &record)
    : -1;
}

int
piece_file_share (struct piece_file *file, struct store *store, uint64_t first,
                  uint64_t end)
{
  struct record record = { first, file->batch + 1, KIND_CONTENT, 0 };
  uint64_t offset = first * SNAPSHOT_PIECE;

  if (prepare_to_add (file, end - first) == -1)
    return -1;
  if (end * SNAPSHOT_PIECE > file->size ||
      store_share (store, offset, (end - first) * SNAPSHOT_PIECE, file->fd,
                   file->content_at + offset) == -1)
    return 0;
  file->needs_seal = true;
  for (; record.piece < end; record.piece++) {
    if (!store_checksum_of (store, record.piece * SNAPSHOT_PIECE,
                            SNAPSHOT_PIECE, &record.content_crc))
      record.content_crc = CRC_UNKNOWN;
    if (add_record (file, &record) == -1)
      return -1;
  }
  return 1;
}

uint32_t
piece_file_batched (const struct piece_file *file)
{
  return file->batched;
}

/* Makes the records of the batch from FIRST up to END durable, and all content.
 */
static int
save_records (struct piece_file *file, uint32_t first, uint32_t end)
{
  size_t length = (size_t) (end - first) * RECORD;
  uint64_t at = (file->count + first) * RECORD;
  uint8_t *journal = malloc (length + 1);
  int r;

  if (journal == NULL)
    return -1;
  for (uint32_t i = first; i < end; i++)
    encode (file, &file->records[i], journal + (size_t) (i - first) * RECORD);
  r = fileio_write (file->fd, journal, length, at);
  /* The kernel must read the rest of a block that is written in part. */
  if (r == -1 && store_is_medium_error (errno) &&
      twin_repair (file->fd, file->twin, at, length))
    r = fileio_write (file->fd, journal, length, at);
  free (journal);
  return r == 0 ? fileio_sync (file->fd) : -1;
}

static int
seal (struct piece_file *file)
{
  struct record *last = &file->records[file->batched - 1];
  uint64_t length = piece_bytes (file, last->piece);
  uint8_t buffer[SNAPSHOT_PIECE];

  if (last->kind == KIND_CONTENT && last->content_crc == CRC_UNKNOWN) {
    if (read_unchecked (file, buffer, length, last->piece * SNAPSHOT_PIECE) ==
        0)
      last->content_crc = wire_crc32c (buffer, length);
    else if (store_is_medium_error (errno) && lengthen_for_damage (file) == 0)
      last->kind = KIND_DAMAGED;
    else
      return -1;
  }
  last->batch++;
  return save_records (file, file->batched - 1, file->batched);
}

int
piece_file_commit (struct piece_file *file)
{
  if (file->batched == 0)
    return 0;
  if (save_records (file, 0, file->batched - file->needs_seal) == -1) {
    piece_file_abort (file);
    return note_failure (file);
  }
  /* The seal may be on the disk after a failure, so the content must stay. */
  if (file->needs_seal && seal (file) == -1) {
    note_failure (file);
    end_batch (file);
    return -1;
  }
  twin_update (file->fd, file->twin, file->count * RECORD,
               (uint64_t) file->batched * RECORD);
  file->batch = file->records[file->batched - 1].batch;
  measure (file);
  return 0;
}

void
piece_file_publish (struct piece_file *file, struct piece_set *pieces)
{
  for (uint32_t i = 0; i < file->batched; i++)
    accept_record (file, &file->records[i], pieces);
  end_batch (file);
}

void
piece_file_abort (struct piece_file *file)
{
  int saved = errno;

  for (uint32_t i = 0; i < file->batched; i++)
    if (file->records[i].kind == KIND_CONTENT)
      punch (file, file->records[i].piece * SNAPSHOT_PIECE, SNAPSHOT_PIECE);
  end_batch (file);
  errno = saved;
}

/* -------------------------------------------------------------- reading */

uint64_t
piece_file_next_damaged (struct piece_file *file, uint64_t piece)
{
  if (!file->has_damage)
    return NO_PIECE;
  pthread_mutex_lock (&file->lock);
  piece = piece_set_next (&file->damaged, piece);
  pthread_mutex_unlock (&file->lock);
  return piece;
}

/* Reads all of PIECE.  Returns 1 if it is right, 0 if it is wrong, or -1.  The
 * second attempt bypasses the cache, because a transfer may have been wrong.
 */
static int
read_checked (const struct piece_file *file, uint64_t piece, uint32_t crc,
              uint8_t *buffer)
{
  uint64_t offset = piece * SNAPSHOT_PIECE, length = piece_bytes (file, piece);

  for (int attempt = 0; attempt < 2; attempt++) {
    if (read_unchecked (file, buffer, length, offset) == -1)
      return -1;
    if (wire_crc32c (buffer, length) == crc)
      return 1;
    fileio_drop_cache (file->fd, file->content_at + offset, length);
  }
  return 0;
}

/* Reads a range within one piece.  Returns the same as read_checked. */
static int
read_part (struct piece_file *file, uint8_t *to, uint64_t length,
           uint64_t offset)
{
  uint64_t piece = offset / SNAPSHOT_PIECE;
  uint8_t whole[SNAPSHOT_PIECE];
  uint32_t crc;

  pthread_mutex_lock (&file->lock);
  bool has_content = piece_crcs_get (&file->crcs, piece, &crc);

  pthread_mutex_unlock (&file->lock);
  if (!has_content) {
    memset (to, 0, length);
    return 1;
  }
  if (crc == CRC_UNKNOWN)
    return read_unchecked (file, to, length, offset) == 0 ? 1 : -1;
  if (offset % SNAPSHOT_PIECE == 0 && length == piece_bytes (file, piece))
    return read_checked (file, piece, crc, to);
  int r = read_checked (file, piece, crc, whole);

  if (r == 1)
    memcpy (to, whole + offset % SNAPSHOT_PIECE, length);
  return r;
}

int
piece_file_read (struct piece_file *file, void *buffer, uint64_t length,
                 uint64_t offset, uint64_t *wrong)
{
  *wrong = NO_PIECE;
  if (piece_file_next_damaged (file, offset / SNAPSHOT_PIECE) <
      (offset + length + SNAPSHOT_PIECE - 1) / SNAPSHOT_PIECE) {
    errno = PIECE_FILE_DAMAGED;
    return -1;
  }
  for (uint64_t done = 0, part; done < length; done += part) {
    part = MIN (length - done,
                SNAPSHOT_PIECE - (offset + done) % SNAPSHOT_PIECE);
    int r = read_part (file, (uint8_t *) buffer + done, part, offset + done);

    if (r == 0) {
      *wrong = (offset + done) / SNAPSHOT_PIECE;
      errno = PIECE_FILE_DAMAGED;
    }
    if (r != 1)
      return -1;
  }
  return 0;
}

uint64_t
piece_file_next_data (const struct piece_file *file, uint64_t offset,
                      uint64_t end)
{
  return allocation_next_data (file->content, offset, end);
}

uint64_t
piece_file_next_hole (const struct piece_file *file, uint64_t offset,
                      uint64_t end)
{
  return allocation_next_hole (file->content, offset, end);
}

/* ------------------------------------------------------------- the space */

void
piece_file_free_content (struct piece_file *file, uint64_t first, uint64_t end)
{
  /* If this fails, the space is freed with the file. */
  if (punch (file, first * SNAPSHOT_PIECE, (end - first) * SNAPSHOT_PIECE) == 0)
    measure (file);
}

void
piece_file_truncate (struct piece_file *file, bool durable)
{
  if (ftruncate (file->fd, 0) == 0 && durable)
    fsync (file->fd);
  measure (file);
}
