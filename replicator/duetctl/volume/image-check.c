/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-check.c: checks each file of an image.  qemu-img converts a file that
 * was cut short without an error, and fills the disk up with zeros.  So the
 * data that "qemu-img map" lists must lie within the files.
 */
#include <fcntl.h>

#include "base/fileio.h"
#include "image-check.h"
#include "image-file.h"
#include "image-info.h"
#include "net/time-limits.h"

enum {
  SECTOR = 512,
  /* Nonzero exit statuses of "qemu-img check" that do not indicate damage. */
  CHECK_LEAKS = 3,
  CHECK_UNSUPPORTED = 63,
};

/* The image itself, or one of its backing files. */
struct layer {
  const char *path, *format;
  const struct image_info *info;
  struct image_extents extents; /* of a VMDK */
  const char *file;             /* the file that is being checked */
  /* While the map is read: the size of that file, the end of the part of the
   * disk that it stores, and the extent after it.
   */
  uint64_t file_size, disk_end;
  size_t next_extent;
};

static const char *const fault_texts[] = {
  [IMAGE_IS_UNREADABLE] = "cannot be read: check its disk and its permissions",
  [IMAGE_IS_IN_USE] = "is in use: a copy would mix old and new data.  Stop the "
                      "program that writes to it",
  [IMAGE_IS_SHORT] = "ends too early, so it was not copied completely.  Copy "
                     "it again",
  [IMAGE_IS_DAMAGED] = "is damaged, or was not copied completely: run qemu-img "
                       "check -f FORMAT on it",
  [IMAGE_IS_AMBIGUOUS] = "begins with the header of another VHD.  If it is a "
                         "VHD of fixed size, give --format=raw",
  [IMAGE_IS_UNTYPED] = "does not state the format of its backing file, which "
                       "may be the raw disk of a guest.  Set the format with "
                       "qemu-img rebase -u -f FORMAT -b FILE -F FORMAT",
  [IMAGE_LACKS_PARENT] = "has only the differences to a parent that qemu-img "
                         "cannot open.  Merge the two with the program that "
                         "has made them",
  [IMAGE_IS_MISREAD] =
    "lists an extent that qemu-img would leave out, or read twice.  "
    "Export the disk as one file",
};

/* Returns 0 if PATH cannot be read. */
static uint64_t
size_of (const char *path)
{
  CLEANUP_CLOSE int fd = open (path, O_RDONLY | O_CLOEXEC);
  off_t size = lseek (fd, 0, SEEK_END);

  return size > 0 ? (uint64_t) size : 0;
}

/* Checks one line of "qemu-img map".  The lines are in the disk's order. */
static bool
check_range (char *line, void *argument)
{
  struct layer *layer = argument;
  struct image_range range = {};
  const char *end = strchrnul (line, '}');

  /* Each line is an item of one array. */
  line += line[0] == '[';
  schema_load (AS (image_range, &range), NO_STRUCT, line,
               (size_t) (end - line) + (*end != '\0'));
  while (layer->next_extent < layer->extents.count &&
         range.start >= layer->disk_end) {
    const struct image_extent *extent = &layer->extents
                                           .at[layer->next_extent++];

    layer->file = extent->file;
    layer->file_size = size_of (layer->file);
    layer->disk_end += extent->size;
  }
  return range.depth > 0 || !range.has_data || !range.has_offset ||
    range.offset + range.length <= layer->file_size;
}

static enum image_fault
check_map (struct layer *layer)
{
  CLEANUP_FREE char *options = image_file_options (layer->path, layer->format);
  const char *data_file = layer->info->specific.data.data_file;

  layer->file = data_file != NULL ? data_file : layer->path;
  if (image_file_is_being_written (layer->file))
    return IMAGE_IS_IN_USE;
  layer->file_size = size_of (layer->file);
  switch (run_for_lines (
    WORDS ("qemu-img", "map", "--output=json", "--image-opts", options),
    check_range, layer, LIMIT_SILENT_MS)) {
  case 0: return IMAGE_IS_WHOLE;
  case RUN_REJECTED: return IMAGE_IS_SHORT;
  case RUN_TIMEOUT: return IMAGE_IS_UNREADABLE;
  default: return IMAGE_IS_DAMAGED;
  }
}

static enum image_fault
check_headers (struct layer *layer)
{
  enum image_fault fault = image_header_check (layer->path, layer->format,
                                               layer->extents.count);

  vector_foreach (extent, layer->extents) {
    const char *type = extent->format;

    if (fault != IMAGE_IS_WHOLE)
      break;
    layer->file = extent->file;
    if (image_file_is_being_written (layer->file))
      fault = IMAGE_IS_IN_USE;
    else if (strcmp (type, "FLAT") != 0 && strcmp (type, "VMFS") != 0)
      fault = image_header_check (layer->file, layer->format, 0);
  }
  return fault;
}

static enum image_fault
check_tables (struct layer *layer)
{
  int status = run_while_working (
    WORDS ("qemu-img", "check", "-f", layer->format, layer->path), RUN_SILENT,
    LIMIT_SILENT_MS);

  layer->file = layer->path;
  if (status == 0 || status == CHECK_LEAKS || status == CHECK_UNSUPPORTED)
    return IMAGE_IS_WHOLE;
  return status == RUN_TIMEOUT ? IMAGE_IS_UNREADABLE : IMAGE_IS_DAMAGED;
}

/* BELOW describes the backing file, or is NULL. */
static enum image_fault
check_parent (struct layer *layer, const struct image_info *below)
{
  const char *path = layer->info->backing_path;
  const struct image_details *details = &layer->info->specific.data;

  if (below == NULL)
    return details->has_parent_cid && details->parent_cid != UINT32_MAX
      ? IMAGE_LACKS_PARENT
      : IMAGE_IS_WHOLE;
  if (layer->info->backing_format == NULL &&
      strcmp (below->format, image_file_format (path)) != 0)
    return IMAGE_IS_UNTYPED;
  /* A raw file states no size, and the image above it may have grown. */
  if (strcmp (below->format, "raw") != 0 || size_of (path) % SECTOR == 0 ||
      below->size >= layer->info->size)
    return IMAGE_IS_WHOLE;
  layer->file = path;
  return IMAGE_IS_SHORT;
}

static enum image_fault
check_layer (struct layer *layer, const struct image_info *below)
{
  enum image_fault fault = check_parent (layer, below);

  /* A backing file can also be the export of a server. */
  if (fault != IMAGE_IS_WHOLE || !files_exists (layer->path))
    return fault;
  if (image_file_is_being_written (layer->path))
    return IMAGE_IS_IN_USE;
  if (strcmp (layer->format, "raw") == 0)
    return IMAGE_IS_WHOLE;
  fault = check_headers (layer);
  if (fault == IMAGE_IS_WHOLE)
    fault = check_map (layer);
  return fault == IMAGE_IS_WHOLE ? check_tables (layer) : fault;
}

bool
image_check_files (const char *from, const char *path, const char *format)
{
  AUTO (image_chain, chain) = {};

  run_for_struct (WORDS ("qemu-img", "info", "--backing-chain", "--output=json",
                         "-f", format, path),
                  LIMIT_SILENT_MS, AS (image_chain, &chain));
  if (chain.count == 0)
    return fail_with (
      false,
      "--from=%s needs a file that qemu-img cannot read.  Copy "
      "all files of the image completely, and keep them together.",
      from);
  vector_foreach (info, chain) {
    struct layer layer = {
      .path = path,
      .file = path,
      .format = info->format,
      .info = info,
      .extents = info->specific.data.extents,
    };
    enum image_fault fault = check_layer (
      &layer, info + 1 < chain.at + chain.count ? info + 1 : NULL);

    if (fault != IMAGE_IS_WHOLE)
      return fail_with (false, "--from=%s: %s %s.", from, layer.file,
                        fault_texts[fault]);
    path = info->backing_path;
  }
  return true;
}
