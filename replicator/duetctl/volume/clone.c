/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clone.c: creates the data of a new volume from an NBD export, for example
 * from a snapshot of another volume.
 */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>

#include "image.h"
#include "sparse.h"
#include "duetctl/backup/linked-clone.h"
#include "duetctl/backup/snapshot.h"
#include "exportname.h"
#include "base/fileio.h"

enum { PIECE = 4 * 1024 * 1024 }; /* bytes copied at a time */

bool
image_is_remote (const char *from)
{
  return strncmp (from, "nbd", 3) == 0 && strstr (from, "://") != NULL;
}

bool
image_is_snapshot (const char *from)
{
  return fnmatch (EXPORTNAME_SNAPSHOT "*@*", from, 0) == 0;
}

/* Opens the export in the URI. */
static struct nbd_handle *
open_uri (const char *uri)
{
  struct nbd_handle *nbd = nbd_reader_connect (uri);

  if (nbd != NULL && nbd_opt_go (nbd) == 0)
    return nbd;
  complain ("--from=%s: %s", uri, nbd_reader_connect_error ());
  nbd_close (nbd);
  return NULL;
}

/* A node that was away may have an older snapshot of this name. */
static bool
check_snapshot (const char *volume, const char *name)
{
  struct nbd_reader_backup_options nodes = { .name = name };
  bool is_one = nbd_reader_find_nodes (&nodes, NULL, volume) == EXIT_OK &&
    nbd_reader_check_snapshot (&nodes);

  nbd_reader_free_nodes (&nodes);
  return is_one;
}

/* Opens "snapshot/NAME@VOLUME" at the first node that has it. */
static struct nbd_handle *
open_snapshot (const char *from, const char *volume, const char *name)
{
  struct nbd_handle *nbd = NULL;

  if (volume_check_exists (volume) && check_snapshot (volume, name) &&
      (nbd = snapshot_open (volume, name)) == NULL)
    complain (
      "--from=%s: no node serves this snapshot: duetctl snapshot list %s", from,
      volume);
  return nbd;
}

bool
image_connect (const char *from, bool is_raw, struct image *image)
{
  char *name = NULL, *volume = NULL;
  int64_t size;

  if (image_is_snapshot (from)) {
    name = strdupa (from + strlen (EXPORTNAME_SNAPSHOT));
    volume = strrchr (name, '@');
    *volume++ = '\0';
  }
  image->path = strdup (from);
  image->nbd = name != NULL ? open_snapshot (from, volume, name)
                            : open_uri (from);
  if (image->nbd == NULL ||
      (!is_raw && !linked_clone_check_export (image->nbd, volume, name)))
    return false;
  size = nbd_get_size (image->nbd);
  image->size = size > 0 ? (uint64_t) size : 0;
  snprintf (image->format, sizeof image->format, "raw");
  return true;
}

/* ------------------------------------------------------------------- copy */

static bool
copy_extent (struct nbd_handle *from, int to, const struct extent *extent,
             uint8_t *buffer, struct progress *progress)
{
  uint64_t end = extent->offset + extent->length, length;

  for (uint64_t at = extent->offset; at < end; at += length) {
    length = least (end - at, PIECE);
    if (run_was_interrupted ())
      return false;
    if (nbd_pread (from, buffer, length, at, 0) == -1)
      return fail_with (false, "%s", nbd_get_error ());
    if (sparse_write (to, buffer, length, at) == -1)
      return fail_with (false, "%s", strerror (errno));
    progress->left_bytes -= length;
    progress_show (progress, "copy");
  }
  return true;
}

static bool
copy_plan (const struct image *image, const struct read_plan *plan, int to)
{
  CLEANUP_FREE uint8_t *buffer = malloc (PIECE);
  struct progress progress = { .total_bytes = plan->total,
                               .left_bytes = plan->total };
  bool copied = buffer != NULL;

  for (size_t i = 0; i < plan->count && copied; i++)
    copied = copy_extent (image->nbd, to, &plan->list[i], buffer, &progress);
  terminal_clear_line ();
  return copied;
}

bool
image_copy_remote (const struct image *image, const char *file)
{
  struct read_plan plan = { .size = image->size };
  struct extent whole = { .length = image->size };
  CLEANUP_CLOSE int to = open (file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                               0600);
  bool copied = false;

  if (to == -1)
    return fail_with (false, "%s: %s", file, strerror (errno));
  /* If the server cannot report which ranges are zero, read the whole image. */
  if (nbd_can_meta_context (image->nbd, LIBNBD_CONTEXT_BASE_ALLOCATION) != 1)
    copied = copy_plan (
      image,
      &(struct read_plan){ .list = &whole, .count = 1, .total = image->size },
      to);
  else if (nbd_reader_make_plan (&plan, image->nbd, PLAN_DATA))
    copied = copy_plan (image, &plan, to);
  free (plan.list);
  return copied;
}
