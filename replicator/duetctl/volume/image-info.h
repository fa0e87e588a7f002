/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-info.h: the output of "qemu-img info" and "qemu-img map".  A missing
 * text is "", unless a comment says NULL.
 */
#ifndef DUET_DUETCTL_IMAGE_INFO_H
#define DUET_DUETCTL_IMAGE_INFO_H

#include "base/schema.h"

/* One of the files of a VMDK. */
struct image_extent {
  const char *file, *format;
  uint64_t size;
};

VECTOR (image_extents, struct image_extent);

struct image_details {
  const char *data_file; /* may be NULL */
  struct image_extents extents;
  uint64_t parent_cid;
  bool has_parent_cid;
};

struct image_info {
  const char *format;
  uint64_t size;
  bool is_encrypted;
  const char *backing, *backing_format; /* may be NULL */
  const char *backing_path;
  struct image_specific {
    struct image_details data;
  } specific;
};

/* An image, and then its backing files. */
VECTOR (image_chain, struct image_info);

/* A line of the map. */
struct image_range {
  uint64_t start, length; /* on the disk */
  uint64_t depth;         /* in the chain */
  uint64_t offset;        /* in the file */
  bool has_data, has_offset;
};

SCHEMA_DECLARE (image_info);
SCHEMA_DECLARE (image_chain);
SCHEMA_DECLARE (image_range);

#endif /* DUET_DUETCTL_IMAGE_INFO_H */
