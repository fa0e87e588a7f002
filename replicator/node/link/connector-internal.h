/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connector-internal.h: the state of the connector.  connector.c decides about
 * connections, and connector-paths.c about paths.  connector-thread.c waits for
 * events and calls them.
 */
#ifndef DUET_CONNECTOR_INTERNAL_H
#define DUET_CONNECTOR_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "address.h"
#include "connector.h"
#include "handshake.h"
#include "net/dial.h"
#include "path-check.h"

enum {
  LISTENERS_MAX = 8,
  INCOMING_MAX = 8, /* connections that have not sent a whole greeting */
};

#define NS_PER_MS UINT64_C (1000000)
#define NEVER     UINT64_MAX

enum dial_state {
  DIAL_IDLE,
  DIAL_LOOKING_UP, /* no address of the peer is known yet */
  DIAL_CONNECTING, /* connect() is in progress, perhaps to several addresses */
  /* Connected; the TLS handshake, if there is one, is in progress. */
  DIAL_SECURING,
  DIAL_GREETING, /* the greeting is sent, the answer has not come */
  DIAL_CROSSING, /* refused, because the peer's own connection is expected */
};

struct connector {
  /* does not change after connector_new */
  uint64_t node, boot;
  uint32_t greeting_ms;
  const struct tls_context *tls; /* NULL: none */
  bool insecure;
  bool is_open;          /* also other machines can connect to it */
  char peer[PATHS_TEXT]; /* the first address in peer= */
  struct connector_callbacks callbacks;
  void *opaque;
  int listeners[LISTENERS_MAX];
  nfds_t listeners_count;
  int wake; /* eventfd */

  pthread_mutex_t mutex;
  bool wanted;        /* under the mutex: connector_dial was called */
  uint64_t wanted_ns; /* under the mutex: the deadline of that attempt */
  bool stopping;      /* under the mutex */
  struct link_paths published; /* under the mutex */
  bool started;                /* the thread is running */
  pthread_t thread;

  /* End of the test whether the peer can be reached. */
  _Atomic uint64_t probe_until_ms;
  atomic_bool is_silent;    /* connector_probe was called */
  atomic_int max_segment;   /* limit for new connections; 0: none */
  _Atomic uint64_t back_ms; /* when the last test succeeded */

  /* Only the connector's thread uses the following fields. */
  struct dial probe;
  struct handshake incoming[INCOMING_MAX];
  uint64_t accept_ns; /* no accept until then */
  struct paths paths; /* empty: no peer= */
  struct path_check check;
  bool reported_down[PATHS_MAX];
  int path;         /* of the present or last link; -1: unknown */
  bool is_outgoing; /* this node has opened that link */
  bool is_moving;   /* connector_move began the attempt, and nobody waits */
  enum dial_state state;
  struct dial dial;
  bool peer_is_linked;       /* the peer is linked to another process */
  struct handshake outgoing; /* its deadline is for the present address */
  uint64_t deadline_ns;      /* end of the whole attempt */
  uint64_t dials;            /* connections opened so far */
  struct wire_greeting last; /* the peer's, from the present or last link */
  /* Two processes with the peer's id, by their boot numbers; 0: none.
   * "replaced" was linked before the present one and has not come back.
   * "clone" has come back, and is refused.
   */
  uint64_t replaced, clone;
  uint64_t linked_ns; /* the last time that the peer was linked */
};

static inline uint64_t
connector_now_ns (void)
{
  struct timespec now;

  clock_gettime (CLOCK_MONOTONIC, &now);
  return (uint64_t) now.tv_sec * 1000 * NS_PER_MS + (uint64_t) now.tv_nsec;
}

static inline uint64_t
least (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

/* Begins an attempt to connect, after connector_dial.  The connector's thread
 * calls all these functions.
 */
void connector_on_wanted (struct connector *connector, uint64_t deadline_ns);
/* Called when a socket that connects is ready, or when it is time to try the
 * next address.
 */
void connector_on_dial (struct connector *connector);
/* Called when data or a new connection has arrived. */
void connector_on_outgoing (struct connector *connector);
void connector_on_incoming (struct connector *connector,
                            struct handshake *handshake);
void connector_on_listener (struct connector *connector, int listener);
void connector_on_time (struct connector *connector, uint64_t now);
/* Continues the test whether the peer can be reached. */
void connector_on_probe (struct connector *connector);
/* Begins an attempt to replace the link by one on a path in SET. */
void connector_move (struct connector *connector, unsigned set);

/* Records the path of a new link with the address OTHER, and prefers that
 * address from now on.
 */
void connector_paths_taken (struct connector *connector,
                            const struct lookup_address *other,
                            bool is_outgoing);
/* Tests the paths, and moves the link if another path is better. */
void connector_paths_advance (struct connector *connector);

#endif /* DUET_CONNECTOR_INTERNAL_H */
