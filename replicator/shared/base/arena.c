/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * arena.c: a memfd of a fixed size, and its allocator.  An allocation takes the
 * first free units, so that few pages are in use.
 */
#include <assert.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "arena.h"

enum { UNITS = ARENA_BYTES / ARENA_UNIT };

enum pages : uint8_t {
  PAGES_NONE,
  PAGES_USED,   /* the unit was in use since the last trim */
  PAGES_UNUSED, /* the next trim frees them */
};

struct arena {
  uint8_t *bytes;
  size_t allocations;
  bool is_retired;
  enum pages pages[UNITS];
  void *owners[UNITS]; /* NULL: the unit is free */
};

/* Returns a file that can never change its size, or -1. */
static int
create_file (void)
{
  struct rlimit limit;
  int fd;

  /* ftruncate would raise SIGXFSZ. */
  if (getrlimit (RLIMIT_FSIZE, &limit) == -1 || limit.rlim_cur < ARENA_BYTES)
    return -1;
  fd = memfd_create ("duet-writes", MFD_CLOEXEC | MFD_ALLOW_SEALING);
  if (fd == -1 ||
      (ftruncate (fd, ARENA_BYTES) == 0 &&
       fcntl (fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) == 0))
    return fd;
  close (fd);
  return -1;
}

struct arena *
arena_new (int *fd)
{
  struct arena *arena = calloc (1, sizeof *arena);

  *fd = arena != NULL ? create_file () : -1;
  if (*fd != -1) {
    arena->bytes = mmap (NULL, ARENA_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED,
                         *fd, 0);
    if (arena->bytes != MAP_FAILED)
      return arena;
    close (*fd);
    *fd = -1;
  }
  free (arena);
  return NULL;
}

static size_t
units_for (size_t size)
{
  return (size + ARENA_UNIT - 1) / ARENA_UNIT;
}

/* Returns the first of COUNT free units in a row, or UNITS. */
static size_t
find_free (const struct arena *arena, size_t count)
{
  size_t first = 0;

  for (size_t i = 0; i < UNITS; i++)
    if (arena->owners[i] != NULL)
      first = i + 1;
    else if (i + 1 - first == count)
      return first;
  return UNITS;
}

/* Without memory, this fails, whereas a page fault would raise SIGBUS. */
static bool
populate (struct arena *arena, size_t first, size_t count)
{
  bool is_needed = false, is_done;

  for (size_t i = first; i < first + count; i++)
    is_needed |= arena->pages[i] == PAGES_NONE;
  is_done = !is_needed ||
    madvise (arena->bytes + first * ARENA_UNIT, count * ARENA_UNIT,
             MADV_POPULATE_WRITE) == 0;
  if (!is_done)
    madvise (arena->bytes + first * ARENA_UNIT, count * ARENA_UNIT,
             MADV_REMOVE);
  for (size_t i = first; i < first + count; i++)
    arena->pages[i] = is_done ? PAGES_USED : PAGES_NONE;
  return is_done;
}

uint8_t *
arena_allocate (struct arena *arena, size_t size, void *owner)
{
  size_t count = units_for (size), first = find_free (arena, count);

  assert (!arena->is_retired);
  if (first == UNITS || !populate (arena, first, count))
    return NULL;
  for (size_t i = first; i < first + count; i++)
    arena->owners[i] = owner;
  arena->allocations++;
  return arena->bytes + (first + count) * ARENA_UNIT - size;
}

static void
free_if_finished (struct arena *arena)
{
  if (!arena->is_retired || arena->allocations > 0)
    return;
  munmap (arena->bytes, ARENA_BYTES);
  free (arena);
}

void
arena_release (struct arena *arena, const uint8_t *bytes, size_t size)
{
  size_t first = (size_t) (bytes - arena->bytes) / ARENA_UNIT;

  for (size_t i = first; i < first + units_for (size); i++)
    arena->owners[i] = NULL;
  arena->allocations--;
  free_if_finished (arena);
}

void *
arena_find (const struct arena *arena, const void *bytes, uint64_t *position)
{
  *position = (uintptr_t) bytes - (uintptr_t) arena->bytes;
  return *position < ARENA_BYTES ? arena->owners[*position / ARENA_UNIT] : NULL;
}

void
arena_trim (struct arena *arena)
{
  size_t first = 0;

  assert (!arena->is_retired);
  for (size_t i = 0; i <= UNITS; i++) {
    bool is_free = i < UNITS && arena->owners[i] == NULL;

    if (is_free && arena->pages[i] == PAGES_UNUSED) {
      arena->pages[i] = PAGES_NONE;
      continue;
    }
    if (is_free && arena->pages[i] == PAGES_USED)
      arena->pages[i] = PAGES_UNUSED;
    if (first < i)
      madvise (arena->bytes + first * ARENA_UNIT, (i - first) * ARENA_UNIT,
               MADV_REMOVE);
    first = i + 1;
  }
}

void
arena_retire (struct arena *arena)
{
  if (arena == NULL)
    return;
  /* A reader that hangs keeps only the pages that are allocated now. */
  arena_trim (arena);
  arena_trim (arena);
  arena->is_retired = true;
  free_if_finished (arena);
}

/* -------------------------------------------------------------- the reader */

/* A read raises SIGBUS beyond the end of a file, and in a hole of hugetlbfs. */
bool
arena_view_map (struct arena_view *view, int fd)
{
  int seals = fcntl (fd, F_GET_SEALS);
  struct statfs fs;
  struct stat st;
  void *bytes;

  if (seals == -1 || !(seals & F_SEAL_SHRINK) || fstatfs (fd, &fs) == -1 ||
      fs.f_type != TMPFS_MAGIC || fstat (fd, &st) == -1 ||
      st.st_size > ARENA_BYTES)
    return false;
  bytes = mmap (NULL, (size_t) st.st_size, PROT_READ, MAP_SHARED, fd, 0);
  if (bytes == MAP_FAILED)
    return false;
  *view = (struct arena_view){ bytes, (size_t) st.st_size };
  return true;
}

const uint8_t *
arena_view_at (const struct arena_view *view, uint64_t position, size_t length)
{
  return position < view->size && length <= view->size - position
    ? view->bytes + position
    : NULL;
}

void
arena_view_unmap (struct arena_view *view)
{
  if (view->bytes != NULL)
    munmap ((void *) view->bytes, view->size);
  *view = (struct arena_view){};
}
