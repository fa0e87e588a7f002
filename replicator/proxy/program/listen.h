/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * listen.h: listens for clients.
 */
#ifndef DUET_LISTEN_H
#define DUET_LISTEN_H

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
  /* True if accepting is paused until "until_us", for lack of descriptors. */
  bool pausing;
  uint64_t until_us;
};

/* These functions add listening sockets.  They return 0, or -1 after logging an
 * error.
 */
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
/* Pauses or resumes accepting clients.  Call this only in the loop thread. */
void listen_pause (struct listeners *listeners, bool paused);
/* Resumes accepting after a lack of descriptors.  Called at the end of each
 * event loop iteration.
 */
void listen_step (struct listeners *listeners);
/* Closes the sockets.  Call this in the loop thread, or when it has ended. */
void listen_stop (struct listeners *listeners);

#endif /* DUET_LISTEN_H */
