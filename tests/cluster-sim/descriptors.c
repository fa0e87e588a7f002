/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * descriptors.c: replaces the system calls for open files and sockets.
 */
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "system.h"

/* No real file of the simulator has such a number. */
enum { FIRST_FD = 1 << 20, DESCRIPTORS = 512 };

static struct descriptor descriptors[DESCRIPTORS];
static int used; /* the others were never open */

int
descriptor_open (void)
{
  int i = 0;

  while (i < used && descriptors[i].owner != NULL)
    i++;
  require (i < DESCRIPTORS, "too many files are open");
  used = MAX (used, i + 1);
  descriptors[i] = (struct descriptor){ .owner = running };
  return FIRST_FD + i;
}

struct descriptor *
descriptor_at (int fd)
{
  require (fd >= FIRST_FD && fd < FIRST_FD + used &&
             descriptors[fd - FIRST_FD].owner == running,
           "a process uses a file that it has not open: %d", fd);
  return &descriptors[fd - FIRST_FD];
}

static void
release (struct descriptor *descriptor)
{
  if (descriptor->lock != 0) {
    descriptor->inode->locks += descriptor->lock == LOCK_EX ? 1 : -1;
    process_wake (descriptor->inode);
  }
  if (descriptor->output != NULL)
    pipe_close (descriptor->output);
  free (descriptor->path);
  *descriptor = (struct descriptor){ .owner = NULL };
}

const char *
descriptor_find_lock (const struct process *owner)
{
  for (int i = 0; i < used; i++)
    if (descriptors[i].owner == owner && descriptors[i].lock != 0)
      return descriptors[i].path;
  return NULL;
}

bool
descriptor_uses_pool (const struct host *host, int pool)
{
  for (int i = 0; i < used; i++)
    if (descriptors[i].owner != NULL && descriptors[i].owner->host == host &&
        descriptors[i].path != NULL &&
        pools_index (descriptors[i].path) == pool)
      return true;
  return false;
}

void
descriptor_close_all (const struct process *owner)
{
  for (int i = 0; i < used; i++)
    if (descriptors[i].owner == owner)
      release (&descriptors[i]);
}

WRAP (int, close, int fd)
{
  release (descriptor_at (fd));
  return 0;
}

WRAP (int, flock, int fd, int operation)
{
  struct descriptor *descriptor = descriptor_at (fd);
  struct inode *inode = descriptor->inode;
  int kind = operation & ~LOCK_NB;

  require (descriptor->lock == 0 && kind != LOCK_UN,
           "the simulator cannot change a lock");
  while (kind == LOCK_EX ? inode->locks != 0 : inode->locks < 0) {
    if ((operation & LOCK_NB) != 0)
      return system_fail (EWOULDBLOCK);
    process_await (inode, 60 * SECOND);
  }
  inode->locks += kind == LOCK_EX ? -1 : 1;
  descriptor->lock = kind;
  return 0;
}

/* ------------------------------------------------------------------ reading */

WRAP (ssize_t, pread, int fd, void *bytes, size_t size, off_t offset)
{
  const struct inode *inode = descriptor_at (fd)->inode;
  size_t at = (size_t) offset;

  if (pools_access (descriptor_at (fd)->path, false) == -1)
    return -1;
  if (at >= inode->size)
    return 0;
  size = MIN (size, inode->size - at);
  for (size_t block = at / BLOCK; block * BLOCK < at + size; block++)
    if (block < BLOCKS && (inode->bad_blocks >> block & 1) != 0)
      return system_fail (EIO);
  memcpy (bytes, inode->bytes + at, size);
  return (ssize_t) size;
}

WRAP (ssize_t, read, int fd, void *bytes, size_t size)
{
  struct descriptor *descriptor = descriptor_at (fd);

  if (descriptor->input != NULL)
    return pipe_read (descriptor->input, bytes, size);
  ssize_t got = pread (fd, bytes, size, (off_t) descriptor->offset);

  descriptor->offset += got > 0 ? (size_t) got : 0;
  return got;
}

/* Only for SEEK_DATA and SEEK_HOLE. */
WRAP (off_t, lseek, int fd, off_t offset, int whence)
{
  const struct inode *inode = descriptor_at (fd)->inode;

  for (size_t at = (size_t) offset; at < inode->size;
       at = (at / BLOCK + 1) * BLOCK)
    if (system_has_data (inode, at / BLOCK) == (whence == SEEK_DATA))
      return (off_t) at;
  return whence == SEEK_DATA ? system_fail (ENXIO) : (off_t) inode->size;
}

WRAP (int, fstat, int fd, struct stat *status)
{
  return system_describe (descriptor_at (fd)->inode, status);
}

/* ------------------------------------------------------------------ writing */

/* Keeps the durable content for a power cut. */
static struct inode *
begin_write (int fd, enum change_kind kind)
{
  const struct descriptor *descriptor = descriptor_at (fd);
  struct inode *inode = descriptor->inode;

  if (system_begin_change (descriptor->path, kind) == -1)
    return NULL;
  if (!inode->is_dirty && inode->size > 0)
    inode->synced = memcpy (world_allocate (inode->size), inode->bytes,
                            inode->size);
  if (!inode->is_dirty)
    inode->synced_size = inode->size;
  inode->is_dirty = true;
  inode->changed_ms = world.now_ms;
  return inode;
}

WRAP (ssize_t, pwrite, int fd, const void *bytes, size_t size, off_t offset)
{
  struct inode *inode = begin_write (fd, CHANGE_NEEDS_ROOM);

  if (inode == NULL)
    return -1;
  disk_resize (inode, MAX (inode->size, (size_t) offset + size));
  memcpy (inode->bytes + offset, bytes, size);
  return (ssize_t) size;
}

WRAP (int, ftruncate, int fd, off_t size)
{
  struct inode *inode = begin_write (fd, CHANGE_NEEDS_NO_ROOM);

  if (inode == NULL)
    return -1;
  disk_resize (inode, (size_t) size);
  return 0;
}

/* Only for holes. */
WRAP (int, fallocate, int fd, int mode UNUSED, off_t offset, off_t length)
{
  struct inode *inode = begin_write (fd, CHANGE_NEEDS_NO_ROOM);

  if (inode == NULL)
    return -1;
  if ((size_t) offset < inode->size)
    memset (inode->bytes + offset, 0,
            MIN ((size_t) length, inode->size - (size_t) offset));
  return 0;
}

WRAP (int, fsync, int fd)
{
  struct inode *inode = descriptor_at (fd)->inode;

  free (inode->synced);
  inode->synced = NULL;
  inode->is_dirty = false;
  return 0;
}

WRAP (int, fdatasync, int fd)
{
  return fsync (fd);
}

/* ------------------------------------------------------------------ streams */

static ssize_t
read_stream (void *cookie, char *bytes, size_t size)
{
  return read ((int) (intptr_t) cookie, bytes, size);
}

static int
close_stream (void *cookie)
{
  return close ((int) (intptr_t) cookie);
}

WRAP (FILE *, fdopen, int fd, const char *mode)
{
  struct descriptor *descriptor = descriptor_at (fd);

  descriptor->stream = fopencookie (
    (void *) (intptr_t) fd, mode,
    (cookie_io_functions_t){ .read = read_stream, .close = close_stream });
  return descriptor->stream;
}

WRAP (FILE *, fopen, const char *path, const char *mode)
{
  require (mode[0] == 'r', "the simulator cannot write a stream: %s", path);
  /* A read in /run never fails, and takes no time. */
  if (strcmp (path, WORLD_FILE) == 0) {
    const struct inode *inode = disk_find (running->host->disk, path);

    return inode != NULL ? fmemopen (inode->bytes, inode->size, "r") : NULL;
  }
  int fd = open (path, O_RDONLY);

  return fd != -1 ? fdopen (fd, mode) : NULL;
}

WRAP (int, fileno, FILE *stream)
{
  for (int i = 0; i < used; i++)
    if (descriptors[i].stream == stream)
      return FIRST_FD + i;
  return system_fail (EBADF);
}

/* ------------------------------------------------------------------ sockets */

/* run_start connects the first end to a process. */
WRAP (int, socketpair, int domain UNUSED, int type UNUSED, int protocol UNUSED,
      int ends[2])
{
  ends[0] = descriptor_open ();
  ends[1] = descriptor_open ();
  struct descriptor *own = descriptor_at (ends[0]);

  own->input = world_allocate (sizeof *own->input);
  own->output = world_allocate (sizeof *own->output);
  descriptor_at (ends[1])->offset = (size_t) ends[0];
  return 0;
}

WRAP (ssize_t, send, int fd, const void *bytes, size_t size, int flags UNUSED)
{
  struct pipe *pipe = descriptor_at (fd)->output;

  if (pipe->is_closed)
    return system_fail (EPIPE);
  pipe_write (pipe, bytes, size);
  return (ssize_t) size;
}

WRAP (int, shutdown, int fd, int how UNUSED)
{
  pipe_close (descriptor_at (fd)->output);
  return 0;
}

/* The socket of a node has no INPUT, because the node has answered already. */
static bool
is_ready (const struct pipe *input, short events)
{
  return input == NULL || input->is_closed ||
    ((events & POLLIN) != 0 && input->consumed < input->size);
}

WRAP (int, poll, struct pollfd *polled, nfds_t count, int wait_ms)
{
  uint64_t until_ms = world.now_ms + (uint64_t) wait_ms;
  int ready = 0;

  for (nfds_t i = 0; i < count; i++) {
    polled[i].revents = 0;
    if (polled[i].fd == -1)
      continue;
    const struct pipe *input = descriptor_at (polled[i].fd)->input;

    while (!is_ready (input, polled[i].events) && world.now_ms < until_ms)
      process_await (input, until_ms - world.now_ms);
    if (is_ready (input, polled[i].events)) {
      polled[i].revents = polled[i].events;
      ready++;
    }
  }
  if (ready == 0)
    process_sleep (until_ms - world.now_ms);
  return ready;
}
