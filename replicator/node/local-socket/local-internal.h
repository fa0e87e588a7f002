/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-internal.h: the state of the local server.
 *
 * local->mutex guards everything that is not marked otherwise.  The loop holds
 * it while it receives, and the engine's threads hold it while they send
 * answers.  Neither blocks meanwhile.  The engine is called without the mutex,
 * because it may report finished calls from inside any of its functions.
 */
#ifndef DUET_LOCAL_INTERNAL_H
#define DUET_LOCAL_INTERNAL_H

#include <poll.h>
#include <pthread.h>

#include "base/arena.h"
#include "local.h"
#include "net/nbd-conn.h"
#include "net/socketfile.h"

enum { LOCAL_CLIENTS_MAX = 32 }; /* further clients wait in the backlog */

enum local_stage {
  LOCAL_FREE,
  LOCAL_GREETING, /* a job does the handshake */
  LOCAL_READING,
  LOCAL_ENDING, /* nothing more is read, but answers are sent */
  LOCAL_GONE,   /* answers are dropped */
};

struct local_client {
  struct local *local;
  enum local_stage stage;
  /* The handshake's job owns the next three fields while it runs. */
  struct nbd_conn conn;       /* only the loop opens and closes its socket */
  struct engine_conn *opened; /* NULL: the volume was not opened */
  struct arena_view arena;    /* the proxy's memory for large writes */
  bool is_hung_up;            /* the engine knows that the client is gone */
  bool is_stalled; /* the next request waits until earlier ones are answered */
  bool is_full;    /* the loop waits for room in the socket */
};

enum { POLL_KICK, POLL_LISTENER, POLL_CLIENTS };

/* Only the thread that runs the loop uses this state. */
struct loop {
  struct local *local;
  struct pollfd polls[POLL_CLIENTS + LOCAL_CLIENTS_MAX];
  uint32_t count; /* all clients from this index on are free */
  uint64_t now_ms;
  /* When the next trim, accept and end of all requests are due; 0: never. */
  uint64_t trim_ms, accept_ms, end_ms;
  uint64_t lone_ms; /* when the last request arrived alone; 0: it did not */
};

struct local {
  /* The fields up to "mutex" do not change after local_start. */
  struct engine *engine;
  struct socketfile listener;
  int kick; /* eventfd that wakes the loop */
  struct jobs *handshakes;
  int standby_fd; /* the epoll of the thread that stands by */
  pthread_t threads[2];
  unsigned thread_count;

  pthread_mutex_t mutex;
  bool is_stopping;
  pthread_t leader; /* the thread that runs the loop */
  bool is_in_call;  /* a thread is in local_run_alone */
  bool has_events;  /* the loop's last poll may have missed something */
  struct loop loop;
  struct pool pool;
  struct local_client clients[LOCAL_CLIENTS_MAX];
};

/* handshake.c */
/* Returns true if the client has opened the volume.  Blocks. */
bool local_handshake (struct local_client *client);

/* standby.c; the mutex is held before and after each call. */
/* Returns false with errno set if it fails. */
bool local_init_standby (struct local *local);
/* Carries out CALL of the only client in this thread, or returns false.
 * Afterwards, the other thread may be the leader.
 */
bool local_run_alone (struct local_client *client, struct engine_call *call);
/* Waits for an event.  Afterwards, this thread may be the leader. */
void local_stand_by (struct local *local);

/* requests.c; the mutex is held, except for local_on_done. */
/* A list of calls for engine_submit, in the order of their arrival. */
struct local_calls {
  struct engine_call *first, **end;
};
void local_free_task (struct nbd_task *nbd);
/* Adds the requests that were received to CALLS. */
void local_take_requests (struct local_client *client,
                          struct local_calls *calls);
/* Sends answers until the socket is full. */
void local_send (struct local_client *client);
/* Moves the client to the stage GONE. */
void local_drop (struct local_client *client);
/* The callback of engine_start_calls. */
void local_on_done (void *local, struct engine_call *list);

#endif /* DUET_LOCAL_INTERNAL_H */
