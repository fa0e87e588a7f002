/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * private-fd.c: the thread that holds a private descriptor.
 */
#include <unistd.h>

#include "base/thread.h"
#include "private-fd.h"

static void
wait_for (sem_t *semaphore)
{
  while (sem_wait (semaphore) == -1)
    ;
}

static void *
hold (void *argument)
{
  struct private_fd *file = argument;
  unsigned fd = (unsigned) file->fd;

  file->has_moved = close_range (fd + 1, ~0U, CLOSE_RANGE_UNSHARE) == 0;
  if (file->has_moved && fd > 0)
    close_range (0, fd - 1, 0);
  sem_post (&file->ready);
  wait_for (&file->closing);
  /* pthread_join returns before the kernel closes a thread's descriptors. */
  if (file->has_moved)
    close_range (fd, fd, 0);
  return NULL;
}

void
private_fd_move (struct private_fd *file)
{
  if (file->fd == -1)
    return;
  sem_init (&file->ready, 0, 0);
  sem_init (&file->closing, 0, 0);
  if (thread_start (&file->thread, "proxy-lock", hold, file) != 0)
    return;
  file->has_thread = true;
  wait_for (&file->ready);
  if (file->has_moved) {
    close (file->fd);
    file->fd = -1;
  }
}

void
private_fd_close (struct private_fd *file)
{
  if (file->has_thread) {
    sem_post (&file->closing);
    pthread_join (file->thread, NULL);
    file->has_thread = false;
  }
  if (file->fd != -1)
    close (file->fd);
  file->fd = -1;
}
