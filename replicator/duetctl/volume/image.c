/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image.c: finds the format of the disk image from which a volume is created,
 * and copies the image.
 */
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fileio.h"
#include "duetctl/output/waiting.h"
#include "image-check.h"
#include "image-file.h"
#include "image-info.h"
#include "image.h"
#include "net/time-limits.h"
#include "volumes.h"
#include "store/contents.h"

enum { SECTOR = 512, INFO_MS = 60000 };

/* --------------------------------------------------------------- format */

/* Returns another file that the image needs, or NULL. */
static const char *
needed_file (const struct image_info *info, const char *path)
{
  const struct image_details *data = &info->specific.data;

  if (info->backing != NULL || data->data_file != NULL)
    return info->backing != NULL ? info->backing : data->data_file;
  /* A VMDK can consist of several files. */
  vector_foreach (extent, data->extents)
    if (extent->file[0] != '\0' && strcmp (extent->file, path) != 0)
      return extent->file;
  return NULL;
}

/* -------------------------------------------------------------- refusals */

/* Checks that PATH is a raw disk.  Returns false after printing an error. */
static bool
check_raw_disk (const char *from, const char *path)
{
  const char *named = image_file_format (path);
  char what[IMAGE_CONTENTS];
  struct stat stat;

  if (image_file_is_wrapped (path, what))
    return fail_with (
      false,
      "--from=%s is %s: unpack or convert it first.  If a disk really looks "
      "like this, use --format=raw.",
      from, what);
  if (strcmp (named, "raw") != 0)
    return fail_with (
      false,
      "--from=%s has the name of a %s image, but not its header: was it "
      "copied completely?  If it is a raw disk, use --format=raw.",
      from, named);
  if (lstat (path, &stat) == 0 && S_ISREG (stat.st_mode) &&
      (stat.st_size == 0 || stat.st_size % SECTOR != 0))
    return fail_with (
      false,
      "--from=%s has %jd bytes, and a disk consists of sectors of %d: was it "
      "copied completely?  If it is a disk, use --format=raw.",
      from, (intmax_t) stat.st_size, SECTOR);
  return true;
}

/* A guest can write the header of any format into its raw disk, but it does not
 * choose the name of that file.  Returns false after printing an error.
 */
static bool
check_suffix (const char *from, const struct image *image)
{
  return strcmp (image->format, image_file_format (image->path)) == 0 ||
    image_file_ends_with (image->path, files_text (".%s", image->format)) ||
    fail_with (
           false,
           "--from=%s looks like a %s image, but its name does not say so.  "
           "If it is the raw disk of a guest, give --format=raw.  If it is "
           "an image that you trust, give --format=%s.",
           from, image->format, image->format);
}

/* If the user gave no --format, qemu-img detects the image's format.  This
 * function checks that it is safe to import the image in that format.  Returns
 * false after printing an error.
 */
static bool
check_found_format (const char *from, const struct image *image,
                    const struct image_info *info)
{
  const char *needed = needed_file (info, image->path);

  if (strcmp (image->format, "raw") == 0)
    return check_raw_disk (from, image->path);
  if (needed != NULL)
    return fail_with (
      false,
      "--from=%s needs another file, %s, which would be copied, too.  In this "
      "way, an untrusted image\n"
      "could read any file of this machine.  If you trust it, use --format=%s.",
      from, needed, image->format);
  return check_suffix (from, image);
}

/* Is this a VHD of fixed size?  qemu-img treats it as raw, because its header
 * is at the end.
 */
static bool
is_fixed_vhd (const char *path)
{
  char what[IMAGE_CONTENTS];

  return image_file_is_wrapped (path, what) && strcmp (what, CONTENTS_VHD) == 0;
}

/* Fills in the format of IMAGE from its content.  Returns false after printing
 * an error.
 */
static bool
detect_format (const char *from, struct image *image)
{
  AUTO (image_info, info) = {};

  run_for_struct (WORDS ("qemu-img", "info", "--output=json", image->path),
                  INFO_MS, AS (image_info, &info));
  const char *found = info.format;

  if (found[0] == '\0')
    return fail_with (false,
                      "--from=%s: no volume was created, because qemu-img (of "
                      "the package qemu-utils) cannot read it.  If it is the "
                      "raw disk of a guest, give --format=raw.",
                      from);
  if (strcmp (found, "raw") == 0 && is_fixed_vhd (image->path))
    found = "vpc";
  /* If the guest has encrypted its disk, copy the encrypted data.  The size of
   * the format "luks" would exclude the header.
   */
  else if (strcmp (found, "luks") == 0)
    found = "raw";
  snprintf (image->format, sizeof image->format, "%s", found);
  return check_found_format (from, image, &info);
}

/* Fills in the format and the size of IMAGE.  If FORMAT is NULL, the format is
 * detected.  Returns false after printing an error.
 */
static bool
ask_qemu (const char *from, const char *format, struct image *image)
{
  if (format != NULL)
    snprintf (image->format, sizeof image->format, "%s", format);
  else if (!detect_format (from, image))
    return false;
  CLEANUP_FREE char *options = image_file_options (image->path, image->format);
  AUTO (image_info, info) = {};

  run_for_struct (
    WORDS ("qemu-img", "info", "--output=json", "--image-opts", options),
    INFO_MS, AS (image_info, &info));
  if (strcmp (info.format, image->format) != 0)
    return fail_with (false,
                      "--from=%s: no volume was created, because qemu-img (of "
                      "the package qemu-utils) cannot read it as %s.",
                      from, image->format);
  if (strcmp (image->format, "raw") != 0 && info.is_encrypted)
    return fail_with (
      false, "--from=%s is encrypted: decrypt it with qemu-img convert -f %s.",
      from, image->format);
  image->size = info.size;
  return true;
}

/* ---------------------------------------------------------- entry points */

bool
image_open (const char *from, const char *format, struct image *image)
{
  struct stat stat;

  *image = (struct image){ .size = 0 };
  if (format != NULL && strcmp (format, "raw") != 0 &&
      (image_is_pipe (from) || image_is_remote (from) ||
       image_is_snapshot (from)))
    return fail_with (false,
                      "--from=%s is read as a raw disk.  For --format=%s, save "
                      "it as a file first.",
                      from, format);
  if (image_is_pipe (from))
    return image_open_pipe (image);
  if (image_is_remote (from) || image_is_snapshot (from)) {
    if (image_connect (from, format != NULL, image))
      return true;
    image_close (image);
    return false;
  }
  /* Make the path absolute, so that qemu-img does not read "NAME:" as a
   * protocol.
   */
  *image = (struct image){ .path = realpath (from, NULL) };
  if (image->path == NULL || access (image->path, R_OK) == -1)
    complain ("--from=%s: %s", from, strerror (errno));
  else if (lstat (image->path, &stat) == -1 ||
           (!S_ISREG (stat.st_mode) && !S_ISBLK (stat.st_mode)))
    complain ("--from=%s is neither a file nor a disk.  For a pipe, use "
              "--from=-.",
              from);
  else if (image_file_is_being_written (image->path))
    complain ("--from=%s is in use: a copy would mix old and new data.  Stop "
              "the program that writes to it, or copy a snapshot of it.",
              from);
  else if (ask_qemu (from, format, image))
    return true;
  image_close (image);
  return false;
}

bool
image_check (const char *from, const struct image *image)
{
  return image->nbd != NULL || strcmp (image->format, "raw") == 0 ||
    image_check_files (from, image->path, image->format);
}

void
image_close (struct image *image)
{
  nbd_close (image->nbd);
  free (image->path);
  *image = (struct image){ .size = 0 };
}

/* ----------------------------------------------------------------- the copy */

/* Copies the image to the sparse raw file TO. */
static bool
copy_image (const struct image *image, const char *to, uint64_t size)
{
  waiting_set_step ("importing the image");
  if (image_is_pipe (image->path))
    return image_copy_pipe (to, size);
  if (image->nbd != NULL)
    return image_copy_remote (image, to);
  CLEANUP_FREE char *options = image_file_options (image->path, image->format);
  const char *const *words = WORDS ("qemu-img", "convert",
                                    terminal_is_used () ? "-p" : "-q", "-Oraw",
                                    "--image-opts", options, to);

  /* Other users must not open the file while it is being filled. */
  mode_t mask = umask (S_IRWXG | S_IRWXO);
  waiting_hush (terminal_is_used ());
  int status = run_while_working (words, RUN_ALL, LIMIT_SILENT_MS);
  waiting_hush (false);
  umask (mask);
  if (status != 0 && !run_was_interrupted ())
    complain ("%s was not imported, because qemu-img has failed.", image->path);
  if (status != 0)
    return false;
  if (!image_file_is_being_written (image->path))
    return true;
  return fail_with (
    false,
    "%s was opened for writing while it was copied: the copy would mix "
    "old and new data.",
    image->path);
}

/* Extends the data file to the size of the volume.  The new part reads as
 * zeros.  Returns false after printing an error.
 */
static bool
extend_file (const char *file, uint64_t size)
{
  const struct passwd *user = getpwnam ("duet");
  CLEANUP_CLOSE int fd = open (file, O_RDWR | O_CLOEXEC);

  if (fd != -1 && lseek (fd, 0, SEEK_END) > (off_t) size)
    return fail_with (false,
                      "the image has grown beyond the volume's size.  Make the "
                      "volume larger.");

  bool fits = fd != -1 && ftruncate (fd, (off_t) size) == 0 &&
    fchmod (fd, 0600) == 0 &&
    (user == NULL || fchown (fd, user->pw_uid, user->pw_gid) == 0) &&
    fsync (fd) == 0;

  if (!fits)
    complain ("%s: %s", file, strerror (errno));
  return fits;
}

bool
image_import (const struct image *image, const char *file, uint64_t size)
{
  if (copy_image (image, file, size) && extend_file (file, size))
    return true;
  unlink (file);
  return false;
}
