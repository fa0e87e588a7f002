/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-index.c: the list of snapshots on disk: the file "index" in their
 * folder.
 *
 * The file has two slots of SLOT bytes.  They are written in turn, so one of
 * them is always valid.  They are allocated once, so the loss of the snapshots
 * can be recorded even on a full disk.  A slot, little endian:
 *
 *     0  8 bytes  "DUETSNAP"
 *     8  u32      version, 1
 *    12  u32      count
 *    16  u64      sequence; the slot with the higher one counts
 *    24  u64      node: id of the copy that the snapshots belong to
 *    32  u32      CRC32C of the slot with this field 0
 *    40  u64      the snapshot of a rollback that is not finished, or 0
 *    48  u32      count of deletions and releases that the peer may have missed
 *    56  u64      size of the volume, if its copies are larger, else 0
 *    64  for each snapshot, oldest first:
 *         0  u64  id
 *         8  u64  when it was made, in ms since 1970
 *        16  u64  size of the volume at that time
 *        24  u32  enum snapshot_state
 *        28  u32  if the snapshot is lost, the errno that caused the loss
 *        32  64 bytes  name, with at least one zero byte
 *   24640 for each deletion or release that the peer may have missed:
 *         0  u64  id of the snapshot
 *         8  u32  when the snapshot was created, in seconds since 1970
 *
 * Earlier releases ignore the fields at 48, 56 and 24640, and do not preserve
 * them.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "format/little-endian.h"
#include "base/fileio.h"
#include "snapshot-internal.h"
#include "store/store.h"
#include "wire.h"

enum {
  SLOT = 28 * 1024,
  HEAD = 64,
  ENTRY = 96,
  VERSION = 1,
  CRC_AT = 32,
  MISSED_AT = HEAD + SNAPSHOTS_MAX * ENTRY,
};

_Static_assert(MISSED_AT + SNAPSHOTS_MISSED * SNAPSHOT_MISSED_BYTES <= SLOT,
               "all fit");

static const char magic[8] = { 'D', 'U', 'E', 'T', 'S', 'N', 'A', 'P' };

/* Returns the sequence number of a valid slot, or 0. */
static uint64_t
slot_sequence (uint8_t *slot)
{
  uint64_t crc = get_u32 (slot + CRC_AT);

  put_u32 (slot + CRC_AT, 0);
  return memcmp (slot, magic, sizeof magic) == 0 &&
      get_u32 (slot + 8) == VERSION && get_u32 (slot + 12) <= SNAPSHOTS_MAX &&
      wire_crc32c (slot, SLOT) == crc
    ? get_u64 (slot + 16)
    : 0;
}

/* Returns true if NEXT is consistent with the snapshots before it in the list.
 * duet writes only consistent lists, and other functions assume that the list
 * is consistent.
 */
static bool
fits (const struct snapshots *snapshots, const struct snapshot *next)
{
  /* The data file never shrinks, so no snapshot can be larger. */
  if (next->size > store_size (snapshots->store))
    return false;
  if (next->state != SNAPSHOT_DELETED &&
      (next->state == SNAPSHOT_LOST) != (next->error != 0))
    return false;
  for (uint32_t i = 0; i < snapshots->count; i++) {
    const struct snapshot *older = snapshots->all[i];

    /* If a snapshot is lost, all older ones are lost too. */
    if (older->label.id == next->label.id || older->size > next->size ||
        (next->error != 0 && older->error == 0))
      return false;
  }
  return true;
}

static struct snapshot *
read_entry (const struct snapshots *snapshots, const uint8_t *from)
{
  uint64_t state = get_u32 (from + 24);
  struct snapshot *snapshot = calloc (1, sizeof *snapshot);

  if (snapshot == NULL)
    return NULL;
  snapshot->label.id = get_u64 (from);
  snapshot->label.made_ms = get_u64 (from + 8);
  snapshot->size = get_u64 (from + 16);
  snapshot->state = (int) state;
  snapshot->error = (int) get_u32 (from + 28);
  memcpy (snapshot->label.name, from + 32, SNAPSHOT_NAME);
  if (snapshot->label.id != 0 && state <= SNAPSHOT_DELETED &&
      memchr (snapshot->label.name, '\0', SNAPSHOT_NAME) != NULL &&
      snapshot_is_name (snapshot->label.name) && fits (snapshots, snapshot)) {
    snapshot_limit_read (snapshots, snapshot);
    return snapshot;
  }
  free (snapshot);
  errno = EINVAL;
  return NULL;
}

static int
read_slots (struct snapshots *snapshots, uint8_t *slots)
{
  uint8_t *slot = slots;

  if (fileio_read (snapshots->index, slots, 2 * SLOT, 0) == -1)
    return -1;
  uint64_t first = slot_sequence (slots), second = slot_sequence (slots + SLOT);

  if (second > first)
    slot += SLOT;
  snapshots->sequence = second > first ? second : first;
  if (snapshots->sequence == 0) {
    errno = EINVAL;
    return -1;
  }
  if (get_u64 (slot + 24) != snapshots->node) {
    errno = ESTALE;
    return -1;
  }
  uint32_t count = get_u32 (slot + 12);

  snapshots->rollback = get_u64 (slot + 40);
  snapshots->limit = get_u64 (slot + 56);
  for (uint32_t i = 0; i < count; i++) {
    struct snapshot *snapshot = read_entry (snapshots, slot + HEAD + i * ENTRY);

    if (snapshot == NULL)
      return -1;
    snapshots->all[snapshots->count++] = snapshot;
  }
  snapshot_missed_read (snapshots, slot + MISSED_AT, get_u32 (slot + 48));
  return 0;
}

static int
open_index (struct snapshots *snapshots, int flags)
{
  char *path;

  if (asprintf (&path, "%s/index", snapshots->folder) == -1) {
    errno = ENOMEM;
    return -1;
  }
  snapshots->index = open (path, O_RDWR | O_CLOEXEC | O_NOCTTY | flags, 0600);
  int saved = errno;
  free (path);
  errno = saved;
  return snapshots->index == -1 ? -1 : 0;
}

int
snapshot_index_open (struct snapshots *snapshots)
{
  uint8_t *slots = malloc (2 * SLOT);
  int r = -1;

  if (slots != NULL && open_index (snapshots, 0) == 0)
    r = read_slots (snapshots, slots);
  int saved = errno;
  free (slots);
  errno = saved;
  return r;
}

int
snapshot_make_folder (const struct snapshots *snapshots)
{
  if (mkdir (snapshots->folder, 0700) == 0)
    return fileio_sync_folder (snapshots->folder);
  return errno == EEXIST ? 0 : -1;
}

int
snapshot_index_create (struct snapshots *snapshots)
{
  if (snapshots->index != -1)
    return 0;
  if (open_index (snapshots, O_CREAT) == -1)
    return -1;
  if (fileio_write_zeros (snapshots->index, 2 * SLOT, 0) == 0 &&
      fsync (snapshots->index) == 0)
    return 0;
  int saved = errno;
  close (snapshots->index);
  snapshots->index = -1;
  errno = saved;
  return -1;
}

int
snapshot_index_save_locked (struct snapshots *snapshots)
{
  uint8_t *slot = calloc (1, SLOT);
  int r = -1;

  if (slot == NULL)
    return -1;
  assert (snapshots->index != -1);
  memcpy (slot, magic, sizeof magic);
  put_u32 (slot + 8, VERSION);
  put_u32 (slot + 12, snapshots->count);
  put_u64 (slot + 16, snapshots->sequence + 1);
  put_u64 (slot + 24, snapshots->node);
  put_u64 (slot + 40, snapshots->rollback);
  put_u32 (slot + 48, snapshots->missed_count);
  put_u64 (slot + 56, snapshots->limit);
  for (uint32_t i = 0; i < snapshots->count; i++) {
    const struct snapshot *snapshot = snapshots->all[i];
    uint8_t *to = slot + HEAD + i * ENTRY;

    put_u64 (to, snapshot->label.id);
    put_u64 (to + 8, snapshot->label.made_ms);
    put_u64 (to + 16, snapshot->size);
    put_u32 (to + 24, (uint32_t) snapshot->state);
    put_u32 (to + 28, (uint32_t) snapshot->error);
    memcpy (to + 32, snapshot->label.name, SNAPSHOT_NAME);
  }
  snapshot_missed_write (snapshots, slot + MISSED_AT);
  put_u32 (slot + CRC_AT, wire_crc32c (slot, SLOT));
  uint64_t at = (snapshots->sequence + 1) % 2 * SLOT;

  if (fileio_write (snapshots->index, slot, SLOT, at) == 0 &&
      fileio_sync (snapshots->index) == 0) {
    snapshots->sequence++;
    r = 0;
  }
  int saved = errno;
  free (slot);
  errno = saved;
  return r;
}

int
snapshot_index_save (struct snapshots *snapshots)
{
  pthread_mutex_lock (&snapshots->index_lock);
  int r = snapshot_index_save_locked (snapshots);
  pthread_mutex_unlock (&snapshots->index_lock);
  return r;
}
