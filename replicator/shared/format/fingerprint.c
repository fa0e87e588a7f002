/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fingerprint.c: encodes the fingerprint of the data file: hashes and file
 * times that reveal changes by other programs.  All numbers are little endian:
 *
 *       0  8 bytes  "DUETSEEN"
 *       8  u64  number       counts the saves of the fingerprint, from 1
 *      16  u64  sequence     of the newest superblock
 *      24  u64  written_s    when it was written, in seconds since 1970
 *      32  16 bytes boot     the kernel's boot id
 *      48  u32  flags        1: the node was shut down cleanly
 *      52  u32  count        of blocks, 0 .. 120
 *      56  u64  inode        of the data file, whose times follow; 0: a device
 *      64  u64  born_s
 *      72  u64  changed_s
 *      80  u32  born_ns
 *      84  u32  changed_ns
 *      88  u32  counted      the node's write counter (meta.c)
 *      92  u32  checksums    their id; 0: this run keeps none
 *      96  count blocks of 32 bytes: u64 offset, a multiple of 4096;
 *          3 u64 hashes (XXH3), newest first, 0: none
 *          zeros
 *    3936  13 samples of 12 bytes: u64 offset, a multiple of 4096;
 *          u32 hash (XXH3), 0: none
 *    4092  u32  crc          CRC32C of bytes 0 to 4091
 */
#include "fingerprint.h"

#include <assert.h>
#include <string.h>

#include "little-endian.h"
#include "wire.h"

enum {
  AT_NUMBER = 8,
  AT_SEQUENCE = 16,
  AT_WRITTEN = 24,
  AT_BOOT = 32,
  AT_FLAGS = 48,
  AT_COUNT = 52,
  AT_INODE = 56,
  AT_BORN_S = 64,
  AT_CHANGED_S = 72,
  AT_BORN_NS = 80,
  AT_CHANGED_NS = 84,
  AT_COUNTED = 88,
  AT_CHECKSUMS = 92,
  AT_BLOCKS = 96,
  BLOCK = 8 + 8 * FINGERPRINT_HASHES,
  AT_SAMPLES = AT_BLOCKS + FINGERPRINT_BLOCKS * BLOCK,
  SAMPLE = 12,
  AT_CRC = FINGERPRINT_SLOT - 4,

  FLAG_STOPPED = 1,
};

static_assert (AT_SAMPLES + FINGERPRINT_SAMPLES * SAMPLE <= AT_CRC,
               "all blocks and samples fit into a slot");

static const char magic[8] = { 'D', 'U', 'E', 'T', 'S', 'E', 'E', 'N' };

void
fingerprint_encode (const struct fingerprint *fingerprint,
                    uint8_t slot[FINGERPRINT_SLOT])
{
  const struct file_times *file = &fingerprint->file;

  assert (fingerprint->number > 0);
  assert (fingerprint->count <= FINGERPRINT_BLOCKS);
  memset (slot, 0, FINGERPRINT_SLOT);
  memcpy (slot, magic, sizeof magic);
  put_u64 (slot + AT_NUMBER, fingerprint->number);
  put_u64 (slot + AT_SEQUENCE, fingerprint->sequence);
  put_u64 (slot + AT_WRITTEN, fingerprint->written_s);
  memcpy (slot + AT_BOOT, fingerprint->boot, sizeof fingerprint->boot);
  put_u32 (slot + AT_FLAGS, fingerprint->stopped ? FLAG_STOPPED : 0);
  put_u32 (slot + AT_COUNT, fingerprint->count);
  put_u32 (slot + AT_COUNTED, fingerprint->counted);
  put_u32 (slot + AT_CHECKSUMS, fingerprint->checksums_id);
  put_u64 (slot + AT_INODE, file->inode);
  put_u64 (slot + AT_BORN_S, file->born_s);
  put_u64 (slot + AT_CHANGED_S, file->changed_s);
  put_u32 (slot + AT_BORN_NS, file->born_ns);
  put_u32 (slot + AT_CHANGED_NS, file->changed_ns);
  for (uint32_t i = 0; i < fingerprint->count; i++) {
    uint8_t *at = slot + AT_BLOCKS + (size_t) i * BLOCK;

    put_u64 (at, fingerprint->blocks[i].offset);
    for (unsigned j = 0; j < FINGERPRINT_HASHES; j++)
      put_u64 (at + 8 + 8 * j, fingerprint->blocks[i].hashes[j]);
  }
  for (size_t i = 0; i < FINGERPRINT_SAMPLES; i++) {
    uint8_t *at = slot + AT_SAMPLES + i * SAMPLE;

    put_u64 (at, fingerprint->samples[i].offset);
    put_u32 (at + 8, fingerprint->samples[i].hash);
  }
  put_u32 (slot + AT_CRC, wire_crc32c (slot, AT_CRC));
}

static bool
decode (const uint8_t *slot, struct fingerprint *fingerprint)
{
  struct file_times *file = &fingerprint->file;

  memset (fingerprint, 0, sizeof *fingerprint);
  if (memcmp (slot, magic, sizeof magic) != 0 ||
      get_u32 (slot + AT_CRC) != wire_crc32c (slot, AT_CRC) ||
      get_u64 (slot + AT_NUMBER) == 0 ||
      get_u32 (slot + AT_COUNT) > FINGERPRINT_BLOCKS)
    return false;
  fingerprint->number = get_u64 (slot + AT_NUMBER);
  fingerprint->sequence = get_u64 (slot + AT_SEQUENCE);
  fingerprint->written_s = get_u64 (slot + AT_WRITTEN);
  memcpy (fingerprint->boot, slot + AT_BOOT, sizeof fingerprint->boot);
  fingerprint->stopped = (get_u32 (slot + AT_FLAGS) & FLAG_STOPPED) != 0;
  fingerprint->count = get_u32 (slot + AT_COUNT);
  fingerprint->counted = get_u32 (slot + AT_COUNTED);
  fingerprint->checksums_id = get_u32 (slot + AT_CHECKSUMS);
  file->inode = get_u64 (slot + AT_INODE);
  file->born_s = get_u64 (slot + AT_BORN_S);
  file->changed_s = get_u64 (slot + AT_CHANGED_S);
  file->born_ns = get_u32 (slot + AT_BORN_NS);
  file->changed_ns = get_u32 (slot + AT_CHANGED_NS);
  for (uint32_t i = 0; i < fingerprint->count; i++) {
    const uint8_t *at = slot + AT_BLOCKS + (size_t) i * BLOCK;

    fingerprint->blocks[i].offset = get_u64 (at);
    for (unsigned j = 0; j < FINGERPRINT_HASHES; j++)
      fingerprint->blocks[i].hashes[j] = get_u64 (at + 8 + 8 * j);
  }
  for (size_t i = 0; i < FINGERPRINT_SAMPLES; i++) {
    const uint8_t *at = slot + AT_SAMPLES + i * SAMPLE;

    fingerprint->samples[i].offset = get_u64 (at);
    fingerprint->samples[i].hash = get_u32 (at + 8);
  }
  return true;
}

bool
fingerprint_newest (const uint8_t slots[FINGERPRINT_SLOTS * FINGERPRINT_SLOT],
                    struct fingerprint *fingerprint, unsigned *slot)
{
  struct fingerprint other;
  bool valid = decode (slots, fingerprint);

  *slot = 0;
  if (decode (slots + FINGERPRINT_SLOT, &other) &&
      (!valid || other.number > fingerprint->number)) {
    *fingerprint = other;
    *slot = 1;
    valid = true;
  }
  return valid;
}

struct moment {
  uint64_t s;
  uint32_t ns;
};

/* Some programs copy a time without the fraction of a second. */
static bool
is_before (struct moment a, struct moment b)
{
  return a.s < b.s || (a.s == b.s && a.ns != 0 && a.ns < b.ns);
}

/* An fdatasync does not store a file's times.  So a power cut can leave any
 * earlier mtime, but only together with the ctime of that moment.  A program
 * that restores an old mtime gives the file a new ctime.
 *
 * Another file is accepted if it has the saved mtime, or a later one from
 * before its creation: cp -a or rsync -a has then copied the node's file.
 *
 * btrfs can put any btime into a file when it replays its log.  A new file with
 * the same inode is never older than the last write to its predecessor.
 */
bool
fingerprint_is_replaced (const struct file_times *saved,
                         const struct file_times *found)
{
  const struct moment last_write = { saved->changed_s, saved->changed_ns };
  const struct moment mtime = { found->changed_s, found->changed_ns };
  const struct moment ctime = { found->status_s, found->status_ns };
  const struct moment btime = { found->born_s, found->born_ns };

  if (saved->inode == 0 || found->inode == 0)
    return false;
  if (is_before (mtime, last_write) && is_before (last_write, ctime))
    return true;
  if (saved->inode == found->inode && btime.s < last_write.s)
    return false;
  return saved->born_s != 0 && found->born_s != 0 &&
    (saved->born_s != found->born_s || saved->born_ns != found->born_ns) &&
    is_before (last_write, mtime) && !is_before (mtime, btime);
}
