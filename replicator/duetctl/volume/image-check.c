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
  const json_t *info, *details; /* from "qemu-img info" */
  const json_t *extents;        /* of a VMDK */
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
  json_auto_t *range = json_loads (line + (line[0] == '['),
                                   JSON_DISABLE_EOF_CHECK, NULL);

  while (layer->next_extent < json_array_size (layer->extents) &&
         number_at (range, "start") >= layer->disk_end) {
    const json_t *extent = json_array_get (layer->extents,
                                           layer->next_extent++);

    layer->file = text_at (extent, "filename");
    layer->file_size = size_of (layer->file);
    layer->disk_end += number_at (extent, "virtual-size");
  }
  return number_at (range, "depth") > 0 || !is_true (range, "data") ||
    !has_key (range, "offset") ||
    number_at (range, "offset") + number_at (range, "length") <=
    layer->file_size;
}

static enum image_fault
check_map (struct layer *layer)
{
  CLEANUP_FREE char *options = image_file_options (layer->path, layer->format);
  const char *data_file = string_at (layer->details, "data-file");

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
  enum image_fault fault = image_header_check (
    layer->path, layer->format, json_array_size (layer->extents));

  list_foreach (extent, layer->extents) {
    const char *type = text_at (extent, "format");

    if (fault != IMAGE_IS_WHOLE)
      break;
    layer->file = text_at (extent, "filename");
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
check_parent (struct layer *layer, const json_t *below)
{
  const char *path = text_at (layer->info, "full-backing-filename");
  bool is_raw = text_is (below, "format", "raw");

  if (below == NULL)
    return has_key (layer->details, "parent-cid") &&
        number_at (layer->details, "parent-cid") != UINT32_MAX
      ? IMAGE_LACKS_PARENT
      : IMAGE_IS_WHOLE;
  if (!has_key (layer->info, "backing-filename-format") &&
      !text_is (below, "format", image_file_format (path)))
    return IMAGE_IS_UNTYPED;
  /* A raw file states no size, and the image above it may have grown. */
  if (!is_raw || size_of (path) % SECTOR == 0 ||
      number_at (below, "virtual-size") >=
        number_at (layer->info, "virtual-size"))
    return IMAGE_IS_WHOLE;
  layer->file = path;
  return IMAGE_IS_SHORT;
}

static enum image_fault
check_layer (struct layer *layer, const json_t *below)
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
  json_auto_t *chain = run_for_json_limited (
    WORDS ("qemu-img", "info", "--backing-chain", "--output=json", "-f", format,
           path),
    LIMIT_SILENT_MS);

  if (json_array_size (chain) == 0)
    return fail_with (
      false,
      "--from=%s needs a file that qemu-img cannot read.  Copy "
      "all files of the image completely, and keep them together.",
      from);
  list_foreach (info, chain) {
    struct layer layer = {
      .path = path,
      .file = path,
      .format = text_at (info, "format"),
      .info = info,
      .details = json_object_get (json_object_get (info, "format-specific"),
                                  "data"),
    };

    layer.extents = json_object_get (layer.details, "extents");
    enum image_fault fault = check_layer (&layer,
                                          json_array_get (chain, info_i + 1));

    if (fault != IMAGE_IS_WHOLE)
      return fail_with (false, "--from=%s: %s %s.", from, layer.file,
                        fault_texts[fault]);
    path = text_at (info, "full-backing-filename");
  }
  return true;
}
