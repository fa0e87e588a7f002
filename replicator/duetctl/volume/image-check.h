/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-check.h: checks that the files of an image have all of its data.
 */
#ifndef DUET_DUETCTL_IMAGE_CHECK_H
#define DUET_DUETCTL_IMAGE_CHECK_H

#include "duetctl/host/files.h"

enum image_fault {
  IMAGE_IS_WHOLE,
  IMAGE_IS_UNREADABLE,
  IMAGE_IS_IN_USE,
  IMAGE_IS_SHORT,
  IMAGE_IS_DAMAGED,
  IMAGE_IS_AMBIGUOUS,
  IMAGE_IS_UNTYPED,
  IMAGE_LACKS_PARENT,
  IMAGE_IS_MISREAD,
};

/* Checks the image PATH, its backing files and their extents.  FROM is its name
 * for messages.  Returns false after printing an error.
 */
bool image_check_files (const char *from, const char *path, const char *format);

/* Checks one file.  If it is the descriptor of a VMDK, EXTENTS is the number of
 * extents that QEMU has found in it.
 */
enum image_fault image_header_check (const char *path, const char *format,
                                     size_t extents);

#endif /* DUET_DUETCTL_IMAGE_CHECK_H */
