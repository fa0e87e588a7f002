/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load-generator.h: code shared by tool-writer and tool-history: option
 * parsing, and an event loop for several libnbd handles in one thread.
 */
#ifndef DUET_LOAD_GENERATOR_H
#define DUET_LOAD_GENERATOR_H

#include <libnbd.h>
#include <poll.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { LOAD_CONNECTIONS_MAX = 16, LOAD_POLL_MS = 100 };

struct load_option {
  const char *name;
  uint64_t *value, min, max;
};

/* Parses TEXT as NAME=VALUE.  Returns false if NAME is not one of the COUNT
 * OPTIONS, or if VALUE is invalid or out of range.
 */
static inline bool
load_set_option (const struct load_option *options, size_t count,
                 const char *text)
{
  for (size_t i = 0; i < count; i++) {
    size_t n = strlen (options[i].name);
    char *end;

    if (strncmp (text, options[i].name, n) != 0 || text[n] != '=')
      continue;
    *options[i].value = strtoull (text + n + 1, &end, 10);
    return *end == '\0' && *options[i].value >= options[i].min &&
      *options[i].value <= options[i].max;
  }
  return false;
}

/* Runs one iteration of the event loop: polls the sockets and notifies libnbd.
 * Returns false if a connection is broken.  nbd_get_error has the reason.
 */
static inline bool
load_turn (struct nbd_handle *const *handles, unsigned count)
{
  struct pollfd fds[LOAD_CONNECTIONS_MAX];
  int ready;

  for (unsigned i = 0; i < count; i++) {
    unsigned direction = nbd_aio_get_direction (handles[i]);

    fds[i].fd = nbd_aio_get_fd (handles[i]);
    fds[i].events = 0;
    if ((direction & LIBNBD_AIO_DIRECTION_READ) != 0)
      fds[i].events |= POLLIN;
    if ((direction & LIBNBD_AIO_DIRECTION_WRITE) != 0)
      fds[i].events |= POLLOUT;
  }
  ready = poll (fds, count, LOAD_POLL_MS);
  for (unsigned i = 0; ready > 0 && i < count; i++) {
    if ((fds[i].revents & (POLLIN | POLLHUP | POLLERR)) != 0 &&
        (fds[i].events & POLLIN) != 0) {
      if (nbd_aio_notify_read (handles[i]) == -1)
        return false;
    }
    else if ((fds[i].revents & POLLOUT) != 0 &&
             nbd_aio_notify_write (handles[i]) == -1)
      return false;
  }
  return true;
}

#endif /* DUET_LOAD_GENERATOR_H */
