/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image.h: the disk image from which a volume is created.
 *
 *   image.c        files and devices
 *   image-file.h   facts about one of these files
 *   image-info.h   what qemu-img says about them
 *   image-check.h  whether these files are complete
 *   image-pipe.c   standard input
 *   clone.c        exports of an NBD server, and snapshots of other volumes
 */
#ifndef DUET_DUETCTL_IMAGE_H
#define DUET_DUETCTL_IMAGE_H

#include <stdint.h>

#include "duetctl/run/watch.h"

enum { IMAGE_FORMAT = 32 };

struct image {
  char *path;
  char format[IMAGE_FORMAT]; /* the name of the format for qemu-img */
  uint64_t size;             /* size of the disk in the image; 0 for a pipe */
  /* Connection to the NBD server that has the image, or NULL. */
  struct nbd_handle *nbd;
};

/* Opens the image FROM, and finds its format and size.  FORMAT is the value of
 * --format, or NULL.  Returns false after printing an error.
 */
bool image_open (const char *from, const char *format, struct image *image);
/* Checks that an open image has all of its data.  Returns like image_open. */
bool image_check (const char *from, const struct image *image);
void image_close (struct image *image);

/* Copies the image to FILE, the data file of a volume of SIZE bytes.  On
 * failure, prints an error, deletes FILE and returns false.
 */
bool image_import (const struct image *image, const char *file, uint64_t size);

/* Does FROM name an NBD server, or a snapshot (snapshot/NAME@VOLUME)? */
bool image_is_remote (const char *from);
bool image_is_snapshot (const char *from);
/* Like image_open, for an NBD server or a snapshot.  A linked clone is refused
 * unless IS_RAW.
 */
bool image_connect (const char *from, bool is_raw, struct image *image);
/* Copies IMAGE to FILE.  IMAGE must have been opened with image_connect.
 * Returns false after printing an error.
 */
bool image_copy_remote (const struct image *image, const char *file);

/* Does FROM, which may be NULL, mean standard input? */
bool image_is_pipe (const char *from);
/* Takes standard input away from ssh and other child processes.  Call this
 * before any of them starts.  Returns false after printing an error.
 */
bool image_reserve_pipe (void);
/* Like image_connect and image_copy_remote, for exactly SIZE bytes of input. */
bool image_open_pipe (struct image *image);
bool image_copy_pipe (const char *file, uint64_t size);

#endif /* DUET_DUETCTL_IMAGE_H */
