/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fuzz-snapshot.c: opens snapshot files with arbitrary content: the index, and
 * the files that hold overwritten data.  The volume must always open and accept
 * writes.  If a snapshot accepts a reader, all of it must be readable.
 *
 * The files are mostly zeros, so the input lists only the other bytes:
 *
 *    0  u8  SIGN or not
 *    1  pieces: u8 file (0: the index, else the snapshot of that number),
 *               u16 offset (in units of 8 bytes), u8 length, the bytes
 *
 * With SIGN, the checksums and ids are corrected, so that the fuzzer reaches
 * the code after these checks.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "format/little-endian.h"
#include "fuzz.h"
#include "snapshot/snapshot.h"
#include "store/store.h"
#include "wire.h"

enum {
  SIGN = 1,
  UNIT = 8,
  FILES = 4,
  PIECES = 4,
  VOLUME_BYTES = PIECES * SNAPSHOT_PIECE,
  SLOT = 28 * 1024,
  ENTRY = 96,
  RECORD = 32,
  CONTENT_AT = SNAPSHOT_PIECE,
  FILE_BYTES = CONTENT_AT + VOLUME_BYTES,
  NODE = 7,
  NEW_ID = 99,
};

static uint8_t files[FILES][FILE_BYTES];

/* ---------------------------------------------------------- the bytes */

static void
sign_slot (uint8_t *slot)
{
  memcpy (slot, "DUETSNAP", 8);
  put_u32 (slot + 8, 1);
  put_u64 (slot + 24, NODE);
  for (uint32_t i = 0; i < FILES - 1; i++)
    put_u64 (slot + 64 + i * ENTRY, i + 1);
  put_u32 (slot + 32, 0);
  put_u32 (slot + 32, wire_crc32c (slot, SLOT));
}

static void
sign_records (uint64_t id, uint8_t *file)
{
  for (unsigned i = 0; i < PIECES; i++) {
    uint8_t *record = file + i * RECORD;
    uint64_t piece = get_u64 (record + 8) % PIECES;

    if (get_u32 (record + 16) == 0)
      continue;
    put_u64 (record, id);
    put_u32 (
      record + 24,
      wire_crc32c (file + CONTENT_AT + piece * SNAPSHOT_PIECE, SNAPSHOT_PIECE));
    put_u32 (record + 28, wire_crc32c (record, RECORD - 4));
  }
}

static void
lay_out (struct fuzz_input input)
{
  uint64_t flags = fuzz_take (&input, 1);

  memset (files, 0, sizeof files);
  while (input.left > 0) {
    uint8_t *file = files[fuzz_take (&input, 1) % FILES];
    size_t at = fuzz_take (&input, 2) * UNIT % FILE_BYTES;
    size_t length = fuzz_take (&input, 1);

    if (length > FILE_BYTES - at)
      length = FILE_BYTES - at;
    if (!fuzz_take_bytes (&input, file + at, length, length))
      break;
  }
  if ((flags & SIGN) == 0)
    return;
  sign_slot (files[0]);
  sign_slot (files[0] + SLOT);
  for (unsigned i = 1; i < FILES; i++)
    sign_records (i, files[i]);
}

/* ----------------------------------------------------------- the files */

static char folder[FUZZ_PATH], data_path[FUZZ_PATH];

static void
write_files (void)
{
  char path[FUZZ_PATH + 32];

  for (unsigned i = 0; i < FILES; i++) {
    snprintf (path, sizeof path, i == 0 ? "%s/index" : "%s/%016x.old", folder,
              i);
    int fd = open (path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    size_t bytes = i == 0 ? 2 * SLOT : FILE_BYTES;

    assert (fd != -1);
    assert (write (fd, files[i], bytes) == (ssize_t) bytes);
    close (fd);
  }
}

/* Creates the store.  All inputs share it, because its data never changes. */
static struct store *
make_store (void)
{
  const struct store_config config = { .file = data_path,
                                       .size = VOLUME_BYTES };
  struct gen_record record;
  char error[512];

  fuzz_make_folder ();
  fuzz_put_path (data_path, "data");
  fuzz_put_path (folder, "data.snapshots");
  assert (mkdir (folder, 0700) == 0);
  struct store *store = store_open (&config, &record, error, sizeof error);

  assert (store != NULL);
  return store;
}

static int
check_changed_range (void *opaque, uint64_t offset, uint64_t length)
{
  uint64_t *end = opaque;

  assert (offset >= *end && length > 0);
  *end = offset + length;
  assert (*end <= VOLUME_BYTES);
  return 0;
}

static int
check_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  (void) hole;
  return check_changed_range (opaque, offset, length);
}

static void
try_snapshot (struct snapshots *all, const struct snapshot_info *info)
{
  static uint8_t content[VOLUME_BYTES];
  uint64_t id = info->label.id, end = 0;

  assert (info->size <= VOLUME_BYTES);
  assert ((info->state == SNAPSHOT_LOST) == (info->error != 0));
  if (snapshots_changes (all, (struct snapshot_interval){ id, 0 },
                         (struct snapshot_range){ 0, VOLUME_BYTES },
                         check_changed_range, &end) == -1)
    assert (info->state == SNAPSHOT_LOST);
  if (snapshots_add_reader (all, id) == -1)
    return;
  end = 0;
  assert (snapshots_read (all, id, content, info->size, 0) == 0);
  assert (snapshots_extents (all, id, (struct snapshot_range){ 0, info->size },
                             check_extent, &end) == 0);
  assert (end == info->size);
  snapshots_remove_reader (all, id);
}

static void
try_all (struct snapshots *all)
{
  static struct snapshot_info list[SNAPSHOTS_MAX];
  uint32_t count = snapshots_list (all, list);

  for (uint32_t i = 0; i < count; i++)
    try_snapshot (all, &list[i]);
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  static struct store *store;
  const struct snapshot_label label = { .id = NEW_ID, .name = "new" };
  const struct snapshot_write begin = { 0, 1, false };
  const struct snapshot_write end = { VOLUME_BYTES - 1, 1, false };
  const struct snapshots_config config = { .beside = data_path, .node = NODE };
  struct snapshot_info info;
  char why[512];

  if (store == NULL)
    store = make_store ();
  lay_out ((struct fuzz_input){ data, size });
  write_files ();

  struct snapshots *all = snapshots_open (store, &config, why, sizeof why);

  assert (all != NULL);
  try_all (all);
  assert (snapshots_before_writes (all, &begin, 1) == 0);
  if (snapshots_make (all, &label) == 0) {
    assert (snapshots_before_writes (all, &end, 1) == 0);
    while (snapshots_reclaim (all))
      ;
    try_all (all);
  }
  else /* a snapshot already has this name or id */
    assert (errno == EEXIST);
  snapshots_close (all);

  /* The files that the snapshot code wrote must open without an error. */
  all = snapshots_open (store, &config, why, sizeof why);
  assert (all != NULL && why[0] == '\0');
  assert (snapshots_find (all, "new", &info) == 0);
  try_all (all);
  snapshots_close (all);
  return 0;
}
