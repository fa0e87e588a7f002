/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rollback-detector.c: reads back the newest blocks of the metadata file.
 *
 * ZFS rolls back a mounted file system, and open files then have their old
 * content without any error.  The node would serve old data, and its next write
 * of the metadata would declare that data current.  While clients write, the
 * node saves its write counter each second.  So a rollback that undoes more
 * than a second of writes also changes the metadata file.
 */
#include "rollback-detector.h"

#include <assert.h>

#include <xxhash.h>

#include "base/fileio.h"
#include "filesystem.h"
#include "format/meta.h"

void
rollback_detector_start (struct rollback_detector *detector, int fd)
{
  *detector = (struct rollback_detector){ .enabled = filesystem_is_zfs (fd) };
}

void
rollback_detector_note (struct rollback_detector *detector,
                        enum rollback_block block, const void *content,
                        size_t length, uint64_t offset)
{
  assert (length <= META_PAGE);
  if (detector->enabled)
    detector->blocks[block] = (struct written_block){
      .offset = offset, .hash = XXH3_64bits (content, length), .length = length
    };
}

bool
rollback_detector_check (const struct rollback_detector *detector, int fd)
{
  uint8_t content[META_PAGE];

  for (unsigned i = 0; i < ROLLBACK_BLOCKS; i++) {
    const struct written_block *block = &detector->blocks[i];

    if (block->length > 0 &&
        fileio_read (fd, content, block->length, block->offset) == 0 &&
        XXH3_64bits (content, block->length) != block->hash)
      return true;
  }
  return false;
}
