/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy-files.c: the files of copies that no node uses.  An incoming copy is
 * being filled by a move or an import.  A superseded one has a successor on
 * another host.
 */
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "copy-check.h"
#include "base/clock.h"
#include "base/fileio.h"
#include "format/zeros.h"
#include "spares.h"
#include "duetctl/host/metadata.h"

/* The metadata is last, because it shows whose files these are. */
static const char *const endings[] = { ".snapshots", "", SUMS_ENDING, ".duet" };

enum { ENDINGS = sizeof endings / sizeof endings[0] };

bool
copy_files_rename (const char *from, const char *to)
{
  for (size_t i = 0; i < ENDINGS; i++) {
    const char *old = files_text ("%s%s", from, endings[i]);

    /* On a disk that has failed, a file may exist although access fails. */
    if ((files_exists (old) || errno != ENOENT) &&
        fileio_rename (old, files_text ("%s%s", to, endings[i])) == -1)
      return fail_with (false, "%s cannot be renamed: %s.", old,
                        strerror (errno));
  }
  return true;
}

bool
copy_files_rename_new (const char *from, const char *to)
{
  for (size_t i = 0; i < ENDINGS; i++)
    if (strcmp (endings[i], SUMS_ENDING) != 0 &&
        files_exists (files_text ("%s%s", from, endings[i])) &&
        files_exists (files_text ("%s%s", to, endings[i])))
      return fail_advising (false, ADVISE ({ ADVICE_MOVE_FILES, to }),
                            "%s cannot be renamed, because %s exists.", from,
                            to);
  return copy_files_rename (from, to);
}

bool
copy_files_exist (const char *file)
{
  return files_exists (file) || files_exists (files_text ("%s.duet", file));
}

FILE *
copy_files_lock (const char *key)
{
  return files_lock (files_text ("/run/duetctl-.%s.lock", key),
                     LOCK_EX | LOCK_NB);
}

bool
copy_files_is_locked (const char *key)
{
  FILE *lock = copy_files_lock (key);

  return lock == NULL || fclose (lock) != 0;
}

/* ------------------------------------------------------------------ reading */

/* The pool belongs to the user duet, so root must not follow a link there. */
static int
open_file (const char *path)
{
  return open (path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
}

/* A page that is damaged or cannot be read counts as dirty. */
static void
read_region_map (int fd, struct spare_metadata *meta)
{
  uint64_t per_page = (uint64_t) meta->record.region_size * BITMAPS_PAGE_BYTES *
    8;
  uint8_t page[META_PAGE], bits[BITMAPS_PAGE_BYTES];

  for (uint32_t i = 0;
       i * per_page < meta->record.size && !meta->has_dirty_regions; i++) {
    bool good = fileio_read (fd, page, META_PAGE,
                             META_MAP_OFFSET + (uint64_t) i * META_PAGE) == 0;

    if (good && i == 0)
      meta_decode_count (page, &meta->count);
    good = good && meta_decode_page (i, page, bits);
    if (!good && i == 0)
      meta->count = (struct meta_count){ META_UNKNOWN, META_UNKNOWN };
    meta->has_dirty_regions = !good || !is_zeros (bits, sizeof bits);
  }
}

bool
copy_files_read (const char *file, struct copy_contents *contents)
{
  CLEANUP_CLOSE int fd = open_file (files_text ("%s.duet", file));
  struct spare_metadata *meta = &contents->meta;
  uint8_t slots[META_SLOTS * META_SLOT];
  uint64_t sequence;
  unsigned newest;

  memset (contents, 0, sizeof *contents);
  if (fd == -1 || fileio_read (fd, slots, sizeof slots, 0) == -1 ||
      meta_newest (slots, &meta->record, &sequence, &newest) != META_OK)
    return false;
  meta_get_unreadable (slots + newest * META_SLOT, &meta->unreadable);
  read_region_map (fd, meta);
  return snapshots_summarize (file, &contents->snapshots) == 0;
}

struct reported_spare
copy_files_measure (const char *file)
{
  struct stat data = { .st_size = 0 };

  lstat (file, &data);
  return (struct reported_spare){ .file = lists_copy_text (file),
                                  .bytes = metadata_used_bytes (file),
                                  .size_bytes = (uint64_t) data.st_size,
                                  .written_s = data.st_mtime > 0
                                    ? (uint64_t) data.st_mtime
                                    : 0 };
}

/* The page cache could hide a bad sector. */
bool
copy_files_scan (const char *file, uint64_t *offset, uint64_t until_ms)
{
  enum { BLOCK = 4096, PIECE = 1 << 20 };
  static alignas (BLOCK) uint8_t buffer[PIECE];
  CLEANUP_CLOSE int sums_fd = open_file (files_text ("%s" SUMS_ENDING, file));
  CLEANUP_CLOSE int fd = open_file (file);
  CLEANUP_VECTOR struct suspects suspects = {};

  if (fd == -1)
    return fail_with (false, "%s cannot be read: %s.", file, strerror (errno));
  fcntl (fd, F_SETFL, O_DIRECT);
  while (*offset != INT64_MAX && clock_ms () < until_ms) {
    off_t at = lseek (fd, (off_t) *offset, SEEK_DATA);
    ssize_t length;

    if (at == -1 && errno == ENXIO) {
      *offset = INT64_MAX;
      break;
    }
    if (at == -1 ||
        (length = pread (fd, buffer, PIECE, at / BLOCK * BLOCK)) == -1)
      return fail_with (false, "%s cannot be read: %s.", file,
                        strerror (errno));
    *offset = (uint64_t) at / BLOCK * BLOCK;
    copy_check (sums_fd, buffer, *offset, (uint64_t) length, &suspects);
    *offset += PIECE;
  }
  return !copy_check_confirms (sums_fd, fd, suspects) ||
    fail_with (false, "%s has blocks that fail their checksums.", file);
}
