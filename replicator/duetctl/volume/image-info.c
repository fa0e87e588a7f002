/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-info.c: the keys in the output of qemu-img.
 */
#include "image-info.h"

#define SELF image_extent
static SCHEMA_STRUCT (image_extent, OBJECT, FIELD (file, "filename"),
                      FIELD (format, "format"), FIELD (size, "virtual-size"));
#undef SELF
static SCHEMA_VECTOR (image_extents, LIST, image_extent);
#define SELF image_details
static SCHEMA_STRUCT (image_details, OBJECT,
                      FIELD (data_file, "data-file", .keeps_null = true),
                      FIELD_OF (image_extents, extents, "extents"),
                      FIELD (parent_cid, "parent-cid",
                             KNOWN_IF (has_parent_cid)));
#undef SELF
#define SELF image_specific
static SCHEMA_STRUCT (image_specific, OBJECT,
                      FIELD_OF (image_details, data, "data"));
#undef SELF
#define SELF image_info
SCHEMA_STRUCT (image_info, OBJECT, FIELD (format, "format"),
               FIELD (size, "virtual-size"), FIELD (is_encrypted, "encrypted"),
               FIELD (backing, "backing-filename", .keeps_null = true),
               FIELD (backing_format, "backing-filename-format",
                      .keeps_null = true),
               FIELD (backing_path, "full-backing-filename"),
               FIELD_OF (image_specific, specific, "format-specific"));
#undef SELF
SCHEMA_VECTOR (image_chain, LIST, image_info);
#define SELF image_range
SCHEMA_STRUCT (image_range, OBJECT, FIELD (start, "start"),
               FIELD (length, "length"), FIELD (depth, "depth"),
               FIELD (has_data, "data"),
               FIELD (offset, "offset", KNOWN_IF (has_offset)));
#undef SELF
