/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ring-file.c: see ring-file.h.  The lock of the state file keeps a second
 * proxy away from the ring.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include <xxhash.h>

#include "conf/proxy-config.h"
#include "ring-file.h"

enum { STEP = 1 << 20 }; /* memory is allocated in such steps */

static off_t
data_offset (const struct write_ring *ring)
{
  return (off_t) write_ring_size (ring->capacity, 0);
}

static int
map (struct ring_file *file, size_t size)
{
  void *memory = mmap (NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file->fd,
                       0);

  if (memory == MAP_FAILED)
    return errno;
  file->ring = memory;
  file->size = size;
  file->allocated = 0;
  return 0;
}

static void
unmap (struct ring_file *file)
{
  if (file->ring != NULL)
    munmap (file->ring, file->size);
  file->ring = NULL;
  close (file->fd);
}

/* Any user can create files in /dev/shm, and must not keep the proxy from
 * starting.  But root may have run the proxy by hand, or be running it now.
 */
static bool
is_strangers (const char *path)
{
  struct stat st;

  return lstat (path, &st) == 0 && st.st_uid != geteuid () && st.st_uid != 0 &&
    geteuid () != 0;
}

/* A file without a magic number is from a proxy that was killed in
 * ring_file_create.
 */
static int
load (struct ring_file *file)
{
  uint64_t magic = 0;
  struct stat st;
  int error;

  if (fstat (file->fd, &st) == -1 ||
      pread (file->fd, &magic, sizeof magic, 0) == -1)
    return errno;
  if (st.st_uid != geteuid ())
    return EACCES;
  if (magic == 0)
    return unlink (file->path) == 0 ? 0 : errno;
  error = map (file, (size_t) st.st_size);
  if (error != 0)
    return error;
  file->was_used = true;
  return write_ring_recover (file->ring, file->size) ? 0 : EINVAL;
}

int
ring_file_recover (struct ring_file *file, const char *state_path,
                   uint64_t client)
{
  snprintf (file->path, sizeof file->path, PROXY_RING "%.200s-%016" PRIx64,
            basename (state_path),
            XXH3_64bits_withSeed (state_path, strlen (state_path), client));
  if (is_strangers (file->path))
    return 0;
  file->fd = open (file->path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
  if (file->fd == -1)
    return errno == ENOENT ? 0 : errno;

  int error = load (file);

  if (error != 0 || file->ring == NULL)
    unmap (file);
  return error;
}

int
ring_file_create (struct ring_file *file, uint32_t capacity, uint32_t bytes)
{
  const size_t size = write_ring_size (capacity, bytes);

  file->fd = open (file->path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file->fd == -1)
    return errno;

  int error = ftruncate (file->fd, (off_t) size) == 0 &&
      fallocate (file->fd, 0, 0, (off_t) (size - bytes)) == 0
    ? map (file, size)
    : errno;

  if (error == 0)
    write_ring_init (file->ring, capacity, bytes);
  else {
    unlink (file->path);
    unmap (file);
  }
  return error;
}

bool
ring_file_allocate (struct ring_file *file, uint32_t at, uint32_t bytes)
{
  if (at == RING_NONE)
    return false;
  file->was_used = true;
  if (at + bytes <= file->allocated)
    return true;

  const uint32_t end = MIN ((at + bytes + STEP - 1) / STEP * STEP,
                            file->ring->bytes);

  if (fallocate (file->fd, 0, data_offset (file->ring) + file->allocated,
                 end - file->allocated) == -1)
    return false;
  file->allocated = end;
  return true;
}

void
ring_file_trim (struct ring_file *file)
{
  if (file->ring == NULL || !write_ring_is_empty (file->ring))
    return;
  if (!file->was_used && file->allocated > 0) {
    fallocate (file->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
               data_offset (file->ring), file->ring->bytes);
    file->allocated = 0;
  }
  file->was_used = false;
}

void
ring_file_close (struct ring_file *file)
{
  if (file->ring == NULL)
    return;
  if (write_ring_is_empty (file->ring))
    unlink (file->path);
  unmap (file);
}
