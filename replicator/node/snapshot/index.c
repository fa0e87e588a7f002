/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * index.c: the chain on disk: the file "index".  Only this file changes
 * snapshots->chain, and it does so after the change is durable.
 *
 * The file has two slots of SLOT bytes.  They are written in turn, so one of
 * them is always valid.  They are allocated once, so a deletion or the loss of
 * the snapshots can be recorded even on a full disk.  A slot, little endian:
 *
 *     0  8 bytes  "DUETSNAP"
 *     8  u32      version: 1, or 2 if the slot has an extension
 *    12  u32      count
 *    16  u64      sequence; the slot with the higher one counts
 *    24  u64      node: id of the copy that the snapshots belong to
 *    32  u32      CRC32C of the slot and its extension, with this field 0
 *    36  u16      first entry whose list of changes is void
 *    38  u16      first entry after the last such one; 0: no list is void.
 *                 The lists in between count as void too.
 *    40  u64      the snapshot of a rollback that is not finished, or 0
 *    48  u32      count of deletions and releases that the peer may have missed
 *    52  u32      count of those that the peer has confirmed
 *    56  u64      size of the volume, if its copies are larger, else 0
 *    64  for each of the first 256 snapshots, oldest first:
 *         0  u64  id
 *         8  u64  when it was made, in ms since 1970
 *        16  u64  size of the data file at that time
 *        24  u32  enum snapshot_state
 *        28  u32  if the snapshot is lost, the errno that caused the loss
 *        32  64 bytes  name, with at least one zero byte
 *   24640 for each deletion or release that the peer may have missed:
 *         0  u64  id of the snapshot
 *         8  u32  when the snapshot was created, in seconds since 1970
 *         and then for each confirmed one, which older releases ignore:
 *         0  u64  id of the snapshot
 *         8  u32  until when the entry is worth keeping, in the same unit
 *
 * With deleted snapshots, the chain can have more than 256 entries.  The others
 * are then in the slot's extension.  Both extensions follow the second slot.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "format/little-endian.h"
#include "base/fileio.h"
#include "internal.h"
#include "store/reserve.h"
#include "store/store.h"
#include "twin.h"
#include "wire.h"

enum {
  SLOT = 28 * 1024,
  HEAD = 64,
  ENTRY = 96,
  MISSED = 12,
  CRC_AT = 32,
  VOID_AT = 36,
  MISSED_AT = HEAD + SNAPSHOTS_MAX * ENTRY,
  EXTENSION = (CHAIN_MAX - SNAPSHOTS_MAX) * ENTRY,
  /* In memory, the extension follows its slot. */
  EXTENDED = SLOT + EXTENSION,
};

static_assert (MISSED_AT + SNAPSHOTS_MISSED * MISSED <= SLOT, "all fit");

static const char magic[8] = { 'D', 'U', 'E', 'T', 'S', 'N', 'A', 'P' };

static size_t
entry_at (uint32_t i)
{
  return i < SNAPSHOTS_MAX ? HEAD + (size_t) i * ENTRY
                           : SLOT + (size_t) (i - SNAPSHOTS_MAX) * ENTRY;
}

static uint64_t
extension_at (uint64_t slot)
{
  return 2 * SLOT + slot * EXTENSION;
}

char *
index_path (const struct snapshots *snapshots)
{
  char *path;

  if (asprintf (&path, "%s/index", snapshots->folder) == -1)
    abort ();
  return path;
}

static int
open_file (struct snapshots *snapshots, int flags)
{
  char *path = index_path (snapshots);

  snapshots->index = open (path, O_RDWR | O_CLOEXEC | O_NOCTTY | flags, 0600);
  free (path);
  return snapshots->index == -1 ? -1 : 0;
}

static void
close_file (struct snapshots *snapshots)
{
  int saved = errno;

  if (snapshots->index != -1)
    close (snapshots->index);
  snapshots->index = -1;
  errno = saved;
}

/* -------------------------------------------------------------- reading */

/* Reads slot NUMBER into SLOT.  Returns its sequence, 0 if it is invalid, or -1
 * with errno set.
 */
static int64_t
read_slot (int fd, uint64_t number, uint8_t *slot)
{
  if (fileio_read (fd, slot, SLOT, number * SLOT) == -1)
    return -1;
  uint64_t crc = get_u32 (slot + CRC_AT), sequence = get_u64 (slot + 16);
  bool extended = get_u32 (slot + 12) > SNAPSHOTS_MAX;

  put_u32 (slot + CRC_AT, 0);
  if (extended &&
      fileio_read_up_to (fd, slot + SLOT, EXTENSION, extension_at (number)) ==
        -1)
    return -1;
  return memcmp (slot, magic, sizeof magic) == 0 &&
      get_u32 (slot + 8) == (extended ? 2 : 1) &&
      get_u32 (slot + 12) <= CHAIN_MAX && sequence < INT64_MAX / 2 &&
      wire_crc32c (slot, extended ? EXTENDED : SLOT) == crc
    ? (int64_t) sequence
    : 0;
}

/* Returns true if NEXT is consistent with the entries before it.  duet writes
 * only consistent chains, and the other files rely on that.
 */
static bool
fits (const struct snapshots *snapshots, const struct entry *next)
{
  const struct chain *chain = &snapshots->chain;
  const struct snapshot *snapshot = next->snapshot;

  /* The data file never shrinks, so no snapshot can be larger. */
  if (snapshot->label.id == 0 ||
      snapshot->size > store_size (snapshots->store) ||
      memchr (snapshot->label.name, '\0', SNAPSHOT_NAME) == NULL ||
      !snapshot_is_name (snapshot->label.name) ||
      chain_find (chain, snapshot->label.id) < chain->count)
    return false;
  if (next->state != SNAPSHOT_DELETED &&
      ((next->state == SNAPSHOT_LOST) != (next->error != 0) ||
       !chain_has_slot (chain)))
    return false;
  if (chain->count == 0)
    return true;
  const struct entry *older = &chain->entries[chain->count - 1];

  /* If a snapshot is lost, all older ones are lost too. */
  return older->snapshot->size <= snapshot->size &&
    (next->error == 0 || older->error != 0);
}

static int
decode_entry (struct snapshots *snapshots, const uint8_t *from)
{
  struct snapshot_label label = { .id = get_u64 (from),
                                  .made_ms = get_u64 (from + 8) };

  memcpy (label.name, from + 32, SNAPSHOT_NAME);
  const struct entry entry = {
    .snapshot = chain_new_snapshot (&label, get_u64 (from + 16)),
    .state = (enum snapshot_state) get_u32 (from + 24),
    .error = (int) get_u32 (from + 28),
  };

  if (entry.snapshot == NULL)
    return -1;
  if (get_u32 (from + 24) > SNAPSHOT_DELETED || !fits (snapshots, &entry)) {
    chain_put (entry.snapshot);
    return result_of (EINVAL);
  }
  folder_read_limit (snapshots, entry.snapshot);
  chain_insert (&snapshots->chain, snapshots->chain.count, entry);
  return 0;
}

static int
decode (struct snapshots *snapshots, const uint8_t *slot)
{
  struct chain *chain = &snapshots->chain;

  if (get_u64 (slot + 24) != snapshots->node)
    return result_of (ESTALE);
  snapshots->sequence = get_u64 (slot + 16);
  chain->rollback = get_u64 (slot + 40);
  chain->limit = get_u64 (slot + 56);
  for (uint32_t i = 0; i < get_u32 (slot + 12); i++)
    if (decode_entry (snapshots, slot + entry_at (i)) == -1)
      return -1;
  for (uint32_t i = get_u16 (slot + VOID_AT);
       i < least (get_u16 (slot + VOID_AT + 2), chain->count); i++)
    chain->entries[i].is_void = true;
  uint64_t pending = get_u32 (slot + 48), count = pending + get_u32 (slot + 52);

  if (count <= SNAPSHOTS_MISSED)
    chain->missed_count = (uint32_t) count;
  for (uint32_t i = 0; i < chain->missed_count; i++) {
    const uint8_t *from = slot + MISSED_AT + (size_t) i * MISSED;

    chain->missed[i] = (struct missed){ get_u64 (from), get_u32 (from + 8),
                                        i >= pending };
  }
  return 0;
}

static uint64_t
file_size (const struct snapshots *snapshots)
{
  struct stat st;

  return fstat (snapshots->index, &st) == 0 ? (uint64_t) st.st_size : 0;
}

static int
read_newest (struct snapshots *snapshots, const char *twin, uint8_t *slots)
{
  twin_repair (snapshots->index, twin, 0, file_size (snapshots));
  int64_t first = read_slot (snapshots->index, 0, slots);
  int64_t second = read_slot (snapshots->index, 1, slots + EXTENDED);

  if (first == -1 || second == -1)
    return -1;
  if (first == 0 && second == 0)
    return result_of (EINVAL);
  /* A killed process may have written the slot without syncing it. */
  snapshots->index_is_unsure = fileio_sync (snapshots->index) == -1;
  twin_renew (snapshots->index, twin, file_size (snapshots));
  reserve_fill (snapshots->index);
  return decode (snapshots, second > first ? slots + EXTENDED : slots);
}

int
index_open (struct snapshots *snapshots)
{
  uint8_t *slots = calloc (2, EXTENDED);
  char *twin = folder_twin (snapshots, 0);
  int r = -1;

  if (slots != NULL && open_file (snapshots, 0) == 0)
    r = read_newest (snapshots, twin, slots);
  free (twin);
  free (slots);
  return r;
}

void
index_forget (struct snapshots *snapshots)
{
  char *path = index_path (snapshots);

  for (uint32_t i = 0; i < snapshots->chain.count; i++)
    chain_put (snapshots->chain.entries[i].snapshot);
  snapshots->chain = (struct chain){ 0 };
  snapshots->sequence = 0;
  snapshots->index_is_unsure = false;
  close_file (snapshots);
  unlink (path);
  folder_remove (snapshots, 0, FOLDER_TWIN);
  folder_sync (snapshots);
  free (path);
}

static void
summarize (const uint8_t *slot, struct snapshot_summary *summary)
{
  uint64_t ended = (uint64_t) get_u32 (slot + 48) + get_u32 (slot + 52);

  for (uint32_t i = 0; i < get_u32 (slot + 12); i++) {
    const uint8_t *from = slot + entry_at (i);

    if (get_u32 (from + 24) != SNAPSHOT_KEPT ||
        summary->kept_count == SNAPSHOTS_MAX)
      continue;
    struct snapshot_label *label = &summary->kept[summary->kept_count++];

    *label = (struct snapshot_label){ .id = get_u64 (from),
                                      .made_ms = get_u64 (from + 8) };
    memcpy (label->name, from + 32, SNAPSHOT_NAME - 1);
  }
  summary->ended_count = ended <= SNAPSHOTS_MISSED ? (uint32_t) ended : 0;
  for (uint32_t i = 0; i < summary->ended_count; i++)
    summary->ended[i] = get_u64 (slot + MISSED_AT + (size_t) i * MISSED);
}

int
snapshots_summarize (const char *beside, struct snapshot_summary *summary)
{
  uint8_t *slots = calloc (2, EXTENDED);
  char *path;

  summary->kept_count = summary->ended_count = 0;
  if (slots == NULL || asprintf (&path, FOLDER_NAME "/index", beside) == -1)
    abort ();
  int fd = open (path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
  int64_t first = fd != -1 ? read_slot (fd, 0, slots) : -1;
  int64_t second = first != -1 ? read_slot (fd, 1, slots + EXTENDED) : -1;
  int error = second == -1 ? errno : first == 0 && second == 0 ? EINVAL : 0;

  if (error == 0)
    summarize (second > first ? slots + EXTENDED : slots, summary);
  if (fd != -1)
    close (fd);
  free (path);
  free (slots);
  return result_of (error == ENOENT ? 0 : error);
}

/* -------------------------------------------------------------- writing */

/* Stores the pending or the confirmed entries from position FIRST on.  Returns
 * their number.
 */
static uint32_t
encode_missed (const struct chain *chain, bool confirmed, uint32_t first,
               uint8_t *slot)
{
  uint32_t count = 0;

  for (uint32_t i = 0; i < chain->missed_count; i++)
    if (chain->missed[i].is_confirmed == confirmed) {
      uint8_t *to = slot + MISSED_AT + (size_t) (first + count++) * MISSED;

      put_u64 (to, chain->missed[i].id);
      put_u32 (to + 8, chain->missed[i].time_s);
    }
  return count;
}

static void
encode_void (const struct chain *chain, uint8_t *slot)
{
  uint32_t first = 0, end = chain->count;

  while (end > 0 && !chain->entries[end - 1].is_void)
    end--;
  while (first < end && !chain->entries[first].is_void)
    first++;
  put_u16 (slot + VOID_AT, (uint16_t) first);
  put_u16 (slot + VOID_AT + 2, (uint16_t) end);
}

static void
encode (const struct snapshots *snapshots, uint8_t *slot)
{
  const struct chain *chain = &snapshots->draft;
  bool extended = chain->count > SNAPSHOTS_MAX;

  memcpy (slot, magic, sizeof magic);
  put_u32 (slot + 8, extended ? 2 : 1);
  put_u32 (slot + 12, chain->count);
  put_u64 (slot + 16, snapshots->sequence + 1);
  put_u64 (slot + 24, snapshots->node);
  encode_void (chain, slot);
  put_u64 (slot + 40, chain->rollback);
  put_u64 (slot + 56, chain->limit);
  for (uint32_t i = 0; i < chain->count; i++) {
    const struct entry *entry = &chain->entries[i];
    uint8_t *to = slot + entry_at (i);

    put_u64 (to, entry->snapshot->label.id);
    put_u64 (to + 8, entry->snapshot->label.made_ms);
    put_u64 (to + 16, entry->snapshot->size);
    put_u32 (to + 24, (uint32_t) entry->state);
    put_u32 (to + 28, (uint32_t) entry->error);
    memcpy (to + 32, entry->snapshot->label.name, SNAPSHOT_NAME);
  }
  uint32_t pending = encode_missed (chain, false, 0, slot);

  put_u32 (slot + 48, pending);
  put_u32 (slot + 52, encode_missed (chain, true, pending, slot));
  put_u32 (slot + CRC_AT, wire_crc32c (slot, extended ? EXTENDED : SLOT));
}

/* Allocates the blocks of the file up to LENGTH. */
static int
extend (int fd, uint64_t length)
{
  struct stat st;

  if (fstat (fd, &st) == -1)
    return -1;
  return (uint64_t) st.st_size >= length
    ? 0
    : fileio_write_zeros (fd, length - (uint64_t) st.st_size,
                          (uint64_t) st.st_size);
}

static int
write_slot (struct snapshots *snapshots, uint8_t *slot)
{
  bool extended = snapshots->draft.count > SNAPSHOTS_MAX;
  uint64_t number = (snapshots->sequence + 1) % 2, began_us = clock_us ();
  int fd = snapshots->index;

  encode (snapshots, slot);
  if (extend (fd, extension_at (extended ? 2 : 0)) == -1 ||
      (extended &&
       reserve_write (fd, slot + SLOT, EXTENSION, extension_at (number)) ==
         -1) ||
      reserve_write (fd, slot, SLOT, number * SLOT) == -1 ||
      fileio_sync (fd) == -1)
    return -1;
  batch_note_sync (snapshots, began_us);
  char *twin = folder_twin (snapshots, 0);

  if (snapshots->sequence == 0 || extended)
    twin_renew (fd, twin, file_size (snapshots));
  else
    twin_update (fd, twin, number * SLOT, SLOT);
  free (twin);
  snapshots->sequence++;
  return 0;
}

static int
create (struct snapshots *snapshots, uint8_t *slot)
{
  if (folder_make (snapshots) == -1 ||
      open_file (snapshots, O_CREAT | O_TRUNC) == -1)
    return -1;
  if (write_slot (snapshots, slot) == 0 && folder_sync (snapshots) == 0)
    return 0;
  int error = errno;
  char *path = index_path (snapshots);

  close_file (snapshots);
  unlink (path);
  free (path);
  return result_of (error);
}

struct chain *
index_begin (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->index_lock);
  snapshots->draft = snapshots->chain;
  return &snapshots->draft;
}

/* After a failure, the disk may have either version of the chain.  So no write
 * to the volume is allowed until the whole slot has been written again.
 */
int
index_save (struct snapshots *snapshots)
{
  uint8_t *slot = calloc (1, EXTENDED);
  int r;

  if (slot == NULL)
    return -1;
  r = snapshots->index == -1 ? create (snapshots, slot)
                             : write_slot (snapshots, slot);
  free (slot);
  snapshots->progress++;
  if (r == 0 && space_measure (snapshots).spare_bytes > 0)
    reserve_fill (snapshots->index);
  pthread_mutex_lock (&snapshots->lock);
  snapshots->index_is_unsure = r == -1 && snapshots->index != -1;
  chain_update_any (snapshots);
  pthread_mutex_unlock (&snapshots->lock);
  return r;
}

void
index_publish_locked (struct snapshots *snapshots)
{
  snapshots->chain = snapshots->draft;
  chain_update_any (snapshots);
}

void
index_end (struct snapshots *snapshots)
{
  pthread_mutex_unlock (&snapshots->index_lock);
}

int
index_commit (struct snapshots *snapshots)
{
  int r = index_save (snapshots);

  if (r == 0) {
    pthread_mutex_lock (&snapshots->lock);
    index_publish_locked (snapshots);
    pthread_mutex_unlock (&snapshots->lock);
  }
  index_end (snapshots);
  return r;
}

int
index_ensure (struct snapshots *snapshots)
{
  index_begin (snapshots);
  if (snapshots->index == -1 || snapshots->index_is_unsure)
    return index_commit (snapshots);
  index_end (snapshots);
  return 0;
}
