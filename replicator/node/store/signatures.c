/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * signatures.c: where file systems and other formats have their superblocks, on
 * a whole disk and on its partitions.  libblkid reads the partition tables.
 */
#include "signatures.h"

#include <blkid.h>
#include <stdlib.h>
#include <string.h>

enum { AREAS = 64 };

struct area {
  uint64_t begin, end;
};

/* Offsets of superblocks, the most important first.  signatures_find can return
 * only a limited number of locations.  So it lists the first offset for the
 * disk and for every partition, then the second offset, and so on.
 */
static const struct {
  uint64_t offset;
  bool from_end;
} superblocks[] = {
  /* MBR; ext2 to ext4 at 1024; xfs, LUKS, FAT, NTFS; LVM's label at 512; swap;
   * md 1.1
   */
  { 0, false },
  /* ext2 to ext4 again: in an unaligned partition, offsets 0 and 1024 may be in
   * different blocks.
   */
  { 1024, false },
  { 64 * 1024, false }, /* btrfs */
  { 4096, false },      /* md 1.2, LVM's metadata header, bcache */
  { 1, true },          /* backup GPT header; DDF RAID metadata */
  { 8 * 1024, true },   /* md 1.0 */
  { 16 * 1024, false }, /* ZFS: state of the pool */
};

/* Finds the whole disk and its partitions. */
static unsigned
find_areas (int fd, uint64_t size, struct area areas[AREAS])
{
  blkid_probe probe = blkid_new_probe ();
  blkid_partlist list = NULL;
  unsigned count = 1;

  areas[0] = (struct area){ 0, size };
  if (probe != NULL &&
      blkid_probe_set_device (probe, fd, 0, (blkid_loff_t) size) == 0)
    list = blkid_probe_get_partitions (probe);
  for (int i = 0; list != NULL && i < blkid_partlist_numof_partitions (list) &&
       count < AREAS;
       i++) {
    blkid_partition partition = blkid_partlist_get_partition (list, i);
    uint64_t begin = (uint64_t) blkid_partition_get_start (partition) * 512;
    uint64_t length = (uint64_t) blkid_partition_get_size (partition) * 512;

    if (begin < size)
      areas[count++] = (struct area){ begin,
                                      length < size - begin ? begin + length
                                                            : size };
  }
  blkid_free_probe (probe);
  return count;
}

/* Inserts OFFSET, unless it is there.  The list is sorted. */
static uint32_t
insert (uint64_t *offsets, uint32_t count, uint64_t offset)
{
  uint32_t i = count;

  while (i > 0 && offsets[i - 1] >= offset)
    i--;
  if (i < count && offsets[i] == offset)
    return count;
  memmove (&offsets[i + 1], &offsets[i], (count - i) * sizeof offsets[0]);
  offsets[i] = offset;
  return count + 1;
}

uint32_t
signatures_find (int fd, uint64_t size, uint64_t *offsets, uint32_t max)
{
  struct area areas[AREAS];
  unsigned area_count = find_areas (fd, size, areas);
  uint32_t count = 0;

  for (unsigned i = 0; i < sizeof superblocks / sizeof superblocks[0]; i++)
    for (unsigned j = 0; j < area_count && count < max; j++) {
      uint64_t length = areas[j].end - areas[j].begin, offset;

      if (superblocks[i].offset >= length)
        continue;
      offset = superblocks[i].from_end ? areas[j].end - superblocks[i].offset
                                       : areas[j].begin + superblocks[i].offset;
      offset -= offset % SIGNATURE_BLOCK;
      if (offset + SIGNATURE_BLOCK <= size)
        count = insert (offsets, count, offset);
    }
  return count;
}
