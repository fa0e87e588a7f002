/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * private-fd.h: a descriptor that is closed when the process is killed.
 *
 * Ordinary descriptors stay open as long as any thread exists, and a thread
 * that hangs in a disk survives SIGKILL.  So this descriptor moves to a thread
 * that has its own table of descriptors, and does nothing else.
 */
#ifndef DUET_PRIVATE_FD_H
#define DUET_PRIVATE_FD_H

#include <pthread.h>
#include <semaphore.h>

struct private_fd {
  int fd; /* -1: none, or the thread has it */
  bool has_thread, has_moved;
  pthread_t thread;
  sem_t ready, closing;
};

/* Moves FILE->fd to the thread.  If the system refuses that, the descriptor
 * stays an ordinary one.  The thread has copies of the other descriptors for a
 * moment, so call this before an event loop runs.
 */
void private_fd_move (struct private_fd *file);
void private_fd_close (struct private_fd *file);

#endif /* DUET_PRIVATE_FD_H */
