/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * watch.h: ends the wait for a TCP connection if the other machine is dead, or
 * if its program stays silent (net/time-limits.h).  The connection is shut
 * down, and an error is printed.  Other sockets are not watched.
 */
#ifndef DUET_DUETCTL_WATCH_H
#define DUET_DUETCTL_WATCH_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

enum watch_result { WATCH_WAITING, WATCH_DEAD, WATCH_SILENT };

struct watch {
  int fd; /* a duplicate; -1: nothing is watched */
  uint64_t began_ms;
  enum watch_result result;
  LIST_ENTRY (watch) link;
};

/* Call these around a function that blocks on FD, which may be -1. */
void watch_begin (struct watch *watch, int fd);
void watch_end (struct watch *watch);

/* Like poll without a timeout. */
int watch_poll (struct pollfd *polled, unsigned count);

#endif /* DUET_DUETCTL_WATCH_H */
