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
 *      92  u32  0
 *      96  count blocks of 32 bytes: u64 offset, a multiple of 4096;
 *          3 u64 hashes (XXH3), newest first, 0: none
 *          zeros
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
  AT_BLOCKS = 96,
  BLOCK = 8 + 8 * FINGERPRINT_HASHES,
  AT_CRC = FINGERPRINT_SLOT - 4,

  FLAG_STOPPED = 1,
};

_Static_assert(AT_BLOCKS + FINGERPRINT_BLOCKS * BLOCK <= AT_CRC,
               "all blocks fit into a slot");

static const char magic[8] = "DUETSEEN";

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
