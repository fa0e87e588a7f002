/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * power-loss.h: replaces the system calls that change and sync files, so that a
 * child process can lose its power at a chosen call.  Each change that was not
 * synced is then undone or kept at random.  Names of files count as durable.
 * For one test program with one thread.
 */
#ifndef DUET_POWER_LOSS_H
#define DUET_POWER_LOSS_H

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "splitmix.h"

enum { POWER_LOST = 42 }; /* exit status of the child */

/* The content of a range before an unsynced change. */
struct power_change {
  struct power_change *earlier;
  int fd;
  ino_t inode;
  off_t offset;
  size_t length;
  char bytes[];
};

static struct {
  uint64_t calls_left; /* 0: the power stays on */
  uint64_t random;
  /* A bit for each of the next syncs: it fails because the disk is full. */
  unsigned failing_syncs;
  struct power_change *newest;
} power;

static void
power_count_call (void)
{
  if (power.calls_left == 0 || --power.calls_left > 0)
    return;
  for (const struct power_change *change = power.newest; change != NULL;
       change = change->earlier)
    if (change->inode != 0 && splitmix_next (&power.random) % 2 == 0)
      syscall (SYS_pwrite64, change->fd, change->bytes, change->length,
               change->offset);
  _exit (POWER_LOST);
}

static void
power_before_change (int fd, off_t offset, size_t length)
{
  struct power_change *change;
  struct stat st;

  power_count_call ();
  if (power.calls_left == 0)
    return;
  change = calloc (1, sizeof *change + length);
  if (change == NULL || fstat (fd, &st) == -1)
    abort ();
  ssize_t got = pread (fd, change->bytes, length, offset);

  change->earlier = power.newest;
  change->fd = dup (fd);
  change->inode = st.st_ino;
  change->offset = offset;
  change->length = got > 0 ? (size_t) got : 0;
  power.newest = change;
}

ssize_t
pwrite (int fd, const void *buffer, size_t length, off_t offset)
{
  power_before_change (fd, offset, length);
  return syscall (SYS_pwrite64, fd, buffer, length, offset);
}

int
fallocate (int fd, int mode, off_t offset, off_t length)
{
  power_before_change (fd, offset, (size_t) length);
  return (int) syscall (SYS_fallocate, fd, mode, offset, length);
}

int
fdatasync (int fd)
{
  struct stat st;
  bool fails = power.failing_syncs % 2 == 1;

  power_count_call ();
  power.failing_syncs /= 2;
  errno = ENOSPC;
  if (fails || fstat (fd, &st) == -1)
    return -1;
  for (struct power_change *change = power.newest; change != NULL;
       change = change->earlier)
    if (change->inode == st.st_ino) {
      change->inode = 0;
      close (change->fd);
    }
  return 0;
}

int
fsync (int fd)
{
  return fdatasync (fd);
}

#endif /* DUET_POWER_LOSS_H */
