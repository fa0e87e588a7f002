/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-file.h: facts about one file of a disk image.
 */
#ifndef DUET_DUETCTL_IMAGE_FILE_H
#define DUET_DUETCTL_IMAGE_FILE_H

enum { IMAGE_CONTENTS = 64 };

/* Does PATH have the suffix END, in any case? */
bool image_file_ends_with (const char *path, const char *end);
/* Returns the format that the suffix of PATH stands for, or "raw". */
const char *image_file_format (const char *path);
/* Returns the value of qemu-img's --image-opts, which the caller frees. */
char *image_file_options (const char *path, const char *format);

/* Does the data at PATH look like an image or an archive?  Sets WHAT to its
 * type.
 */
bool image_file_is_wrapped (const char *path, char what[IMAGE_CONTENTS]);

/* Has a program on this machine opened the file PATH for writing, or is the
 * device PATH mounted?  Returns false if this is unknown.
 */
bool image_file_is_being_written (const char *path);

#endif /* DUET_DUETCTL_IMAGE_FILE_H */
