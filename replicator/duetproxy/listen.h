/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * listen.h: listens for clients.
 */
#ifndef DUET_LISTEN_H
#define DUET_LISTEN_H

#include <stdbool.h>
#include <stddef.h>

#include "client.h"

enum { LISTEN_MAX = 32 };

struct listeners {
  struct clients *clients;
  struct listener {
    struct proxy_source source;
    struct listeners *all;
    int fd;
  } sockets[LISTEN_MAX];
  size_t count;
  bool pausing; /* out of descriptors: no accept before "until_us" */
  uint64_t until_us;
};

/* Add sockets that listen.  Return 0, or -1 after an error was reported. */
int listen_unix (struct listeners *listeners, const char *path);
int listen_tcp (struct listeners *listeners, const char *host,
                const char *port);
/* Adds the sockets that systemd has opened, see sd_listen_fds(3). */
int listen_activated (struct listeners *listeners);

/* Save and restore the sockets in a live upgrade.  listen_load returns 0, or -1
 * after an error.
 */
void listen_save (struct listeners *listeners, struct handover *handover);
int listen_load (struct listeners *listeners, struct handover *handover);

/* Begins to accept clients.  Call this before the loop starts.  Returns 0 or
 * -1.
 */
int listen_start (struct listeners *listeners, struct clients *clients);
/* Stops accepting clients, or continues.  Loop thread only. */
void listen_pause (struct listeners *listeners, bool paused);
/* Resumes accepting after a lack of descriptors.  Called at the end of each
 * round of the loop.
 */
void listen_step (struct listeners *listeners);
/* Closes the sockets.  Call this in the loop thread, or when it has ended. */
void listen_stop (struct listeners *listeners);

#endif /* DUET_LISTEN_H */
