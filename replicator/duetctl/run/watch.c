/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * watch.c: ends waits for dead machines and silent programs.  The blocking
 * functions of libnbd have no time limit, so a thread checks their sockets.
 */
#include <fcntl.h>
#include <netinet/in.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/thread.h"
#include "duetctl/output/output.h"
#include "net/keepalive.h"
#include "net/time-limits.h"
#include "watch.h"

enum { CHECK_MS = 1000 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD (, watch) watches;
static bool has_thread;

static enum watch_result
check (int fd, uint64_t began_ms)
{
  if (keepalive_end_dead (fd, LIMIT_NBD_DEAD_S * 1000))
    return WATCH_DEAD;
  if (clock_ms () - began_ms > LIMIT_SILENT_MS && shutdown (fd, SHUT_RDWR) == 0)
    return WATCH_SILENT;
  return WATCH_WAITING;
}

static void
report (enum watch_result result)
{
  if (result == WATCH_DEAD)
    complain ("the node's host has not answered for %d s.  Check its power and "
              "its network.",
              LIMIT_NBD_DEAD_S);
  else if (result == WATCH_SILENT)
    complain ("the node has not answered for %d s.  Is it stopped, or does its "
              "disk hang?",
              LIMIT_SILENT_MS / 1000);
}

static bool
is_tcp (int fd)
{
  int protocol = 0;

  getsockopt (fd, SOL_SOCKET, SO_PROTOCOL, &protocol,
              &(socklen_t){ sizeof protocol });
  return protocol == IPPROTO_TCP;
}

static void *
run_checks (void *unused)
{
  struct watch *watch;

  for (;;) {
    poll (NULL, 0, CHECK_MS);
    pthread_mutex_lock (&mutex);
    LIST_FOREACH (watch, &watches, link)
      if (watch->result == WATCH_WAITING)
        watch->result = check (watch->fd, watch->began_ms);
    pthread_mutex_unlock (&mutex);
  }
  return unused;
}

/* After an error, libnbd closes its socket before it returns.  The duplicate
 * keeps the thread from checking another file with that number.
 */
void
watch_begin (struct watch *watch, int fd)
{
  pthread_t thread;

  *watch = (struct watch){
    .fd = is_tcp (fd) ? fcntl (fd, F_DUPFD_CLOEXEC, 0) : -1,
    .began_ms = clock_ms (),
  };
  if (watch->fd == -1)
    return;
  pthread_mutex_lock (&mutex);
  if (!has_thread &&
      thread_start (&thread, "duet-watch", run_checks, NULL) == 0)
    has_thread = pthread_detach (thread) == 0;
  LIST_INSERT_HEAD (&watches, watch, link);
  pthread_mutex_unlock (&mutex);
}

void
watch_end (struct watch *watch)
{
  if (watch->fd == -1)
    return;
  pthread_mutex_lock (&mutex);
  LIST_REMOVE (watch, link);
  pthread_mutex_unlock (&mutex);
  close (watch->fd);
  report (watch->result);
}

int
watch_poll (struct pollfd *polled, unsigned count)
{
  uint64_t began_ms = clock_ms ();
  enum watch_result result = WATCH_WAITING;
  int ready;

  while ((ready = poll (polled, count, CHECK_MS)) == 0)
    for (unsigned i = 0; i < count && result == WATCH_WAITING; i++)
      if (is_tcp (polled[i].fd))
        result = check (polled[i].fd, began_ms);
  report (result);
  return ready;
}
