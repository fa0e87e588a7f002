/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * watch.h: ends the wait for a TCP connection if the other machine is dead, or
 * if its program stays silent (net/time-limits.h).  The connection is shut
 * down, and an error is printed.  Other sockets are not watched.
 */
#ifndef DUET_DUETCTL_WATCH_H
#define DUET_DUETCTL_WATCH_H

#include <libnbd.h>
#include <poll.h>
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

/* Each blocking function of libnbd that duetctl uses is watched. */
#define WATCHED(function, nbd, ...)                             \
  ({                                                            \
    struct nbd_handle *watched_nbd = (nbd);                     \
    struct watch watched;                                       \
    watch_begin (&watched, nbd_aio_get_fd (watched_nbd));       \
    int watched_result = function (watched_nbd, ##__VA_ARGS__); \
    watch_end (&watched);                                       \
    watched_result;                                             \
  })

#define nbd_block_status(...) WATCHED (nbd_block_status, __VA_ARGS__)
#define nbd_flush(...)        WATCHED (nbd_flush, __VA_ARGS__)
#define nbd_opt_go(...)       WATCHED (nbd_opt_go, __VA_ARGS__)
#define nbd_opt_info(...)     WATCHED (nbd_opt_info, __VA_ARGS__)
#define nbd_opt_list(...)     WATCHED (nbd_opt_list, __VA_ARGS__)
#define nbd_poll(...)         WATCHED (nbd_poll, __VA_ARGS__)
#define nbd_pread(...)        WATCHED (nbd_pread, __VA_ARGS__)
#define nbd_pwrite(...)       WATCHED (nbd_pwrite, __VA_ARGS__)
#define nbd_shutdown(...)     WATCHED (nbd_shutdown, __VA_ARGS__)
#define nbd_zero(...)         WATCHED (nbd_zero, __VA_ARGS__)

/* Like poll without a timeout. */
int watch_poll (struct pollfd *polled, unsigned count);

#endif /* DUET_DUETCTL_WATCH_H */
