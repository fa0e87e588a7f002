/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connector.h: connects to the peer.  Listens, connects, exchanges greetings,
 * and selects one connection if both nodes connect at the same time.
 */
#ifndef DUET_CONNECTOR_H
#define DUET_CONNECTOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "net/channel.h"
#include "link.h"

struct connector;

enum { CONNECTOR_WHY = 512 }; /* enough for a reason and an address */

/* The connector's thread calls these, and holds no lock. */
struct connector_callbacks {
  /* Both nodes have accepted CHANNEL: it replaces the present connection.  The
   * socket is non-blocking, and the callee closes it.
   */
  void (*taken) (void *opaque, struct channel channel);
  /* The attempt that connector_dial began has failed.  WHY has the address. */
  void (*failed) (void *opaque, const char *why, enum link_failure failure);
  /* One of the nodes has refused a connection with ADDRESS (without port), for
   * a reason that the user should know.
   */
  void (*refused) (void *opaque, const char *address, const char *why);
  /* See struct link_callbacks. */
  void (*path_changed) (void *opaque, unsigned path, bool works);
  /* Is there a connection that is still in use? */
  bool (*connected) (void *opaque);
  /* Is this node unable to use a new connection? */
  bool (*blocked) (void *opaque);
};

/* Opens the sockets that listen.  Returns NULL with a message in ERROR if that
 * fails.
 */
struct connector *connector_new (const struct link_config *config,
                                 const struct connector_callbacks *callbacks,
                                 void *opaque, char *error, size_t error_size);
void connector_free (struct connector *connector);

/* Starts and stops the thread.  start returns 0 or an errno.  After stop, no
 * callback is called.
 */
int connector_start (struct connector *connector);
void connector_stop (struct connector *connector);

/* Tests for at most PROBE_MS whether the peer's machine can be reached.  Call
 * this when nothing arrives from the peer.  If there is another path, the link
 * moves to it.
 */
void connector_probe (struct connector *connector, uint32_t probe_ms);
/* Returns when the last test succeeded, by clock_ms; 0: never. */
uint64_t connector_back_ms (const struct connector *connector);

/* Copies the states of the paths.  "current" is that of the last link. */
void connector_paths_read (struct connector *connector,
                           struct link_paths *paths);

/* Limits the TCP segments of new connections, in both directions. */
void connector_limit_segments (struct connector *connector, int max_segment);
/* Returns that limit, or 0 if there is none. */
int connector_max_segment (const struct connector *connector);

/* See link_connect. */
void connector_dial (struct connector *connector, uint32_t timeout_ms);

#endif /* DUET_CONNECTOR_H */
