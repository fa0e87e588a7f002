/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local.c: the socket, and the loop that serves all clients.  In each round,
 * the loop receives what has arrived, and submits all requests to the engine at
 * once.  The loop never waits for a request: standby.c has the details.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/jobs.h"
#include "base/thread.h"
#include "local-internal.h"

enum {
  TRIM_MS = 5000,        /* how often unused memory is returned */
  ACCEPT_AGAIN_MS = 100, /* pause if no client can be accepted */
  /* When the node stops, requests in progress have this much time to finish. */
  GRACE_MS = 300,
  STEADY_MS = 3, /* longest interval between the requests of a steady writer */
};

/* ------------------------------------------------------------ new clients */

static void
run_handshake (void *owner, void *job)
{
  struct local *local = owner;
  struct local_client *client = *(struct local_client **) job;
  bool is_open = local_handshake (client);

  pthread_mutex_lock (&local->mutex);
  client->stage = is_open ? LOCAL_READING : LOCAL_GONE;
  pthread_mutex_unlock (&local->mutex);
  eventfd_write (local->kick, 1);
}

static void
accept_client (struct loop *loop)
{
  struct local *local = loop->local;
  struct local_client *client, **job;
  uint32_t index = 0;
  int fd = -1;

  while (index < LOCAL_CLIENTS_MAX && local->clients[index].stage != LOCAL_FREE)
    index++;
  if (index < LOCAL_CLIENTS_MAX)
    fd = accept4 (local->listener.fd, NULL, NULL, SOCK_CLOEXEC);
  if (fd == -1) {
    loop->accept_ms = loop->now_ms + ACCEPT_AGAIN_MS;
    return;
  }
  client = &local->clients[index];
  *client = (struct local_client){ .local = local, .stage = LOCAL_GREETING };
  nbd_conn_init (&client->conn, fd, &local->pool, local_free_task);
  if (index == loop->count)
    loop->count++;
  job = job_new (sizeof *job);
  *job = client;
  jobs_add (local->handshakes, run_handshake, job);
}

/* ----------------------------------------------------------------- the end */

/* Calls FUNCTION of the engine for CLIENT's connection, without the mutex. */
static void
tell_engine (struct local_client *client,
             void (*function) (struct engine_conn *conn))
{
  if (client->opened == NULL)
    return;
  pthread_mutex_unlock (&client->local->mutex);
  function (client->opened);
  pthread_mutex_lock (&client->local->mutex);
}

static void
end_client (struct local_client *client)
{
  if (client->stage == LOCAL_GONE && client->conn.tasks > 0 &&
      !client->is_hung_up) {
    client->is_hung_up = true;
    tell_engine (client, engine_hang_up);
  }
  if (client->conn.tasks > 0)
    return;
  tell_engine (client, engine_close);
  buffer_input_free (&client->conn.input);
  arena_view_unmap (&client->arena);
  close (client->conn.channel.fd);
  client->stage = LOCAL_FREE;
}

/* The node stops.  First only the reading ends, and later everything. */
static void
stop_clients (struct loop *loop)
{
  struct local *local = loop->local;

  if (loop->end_ms == 0)
    loop->end_ms = loop->now_ms + GRACE_MS;
  if (loop->now_ms >= loop->end_ms) {
    pthread_mutex_unlock (&local->mutex);
    engine_end_requests (local->engine);
    pthread_mutex_lock (&local->mutex);
  }
  for (uint32_t i = 0; i < loop->count; i++) {
    struct local_client *client = &local->clients[i];

    if (client->stage == LOCAL_GREETING)
      shutdown (client->conn.channel.fd, SHUT_RDWR);
    else if (client->stage != LOCAL_FREE && loop->now_ms >= loop->end_ms)
      local_drop (client);
    else if (client->stage == LOCAL_READING)
      client->stage = LOCAL_ENDING;
  }
}

/* ---------------------------------------------------------------- the loop */

static void
free_unused_memory (struct local *local)
{
  for (uint32_t i = 0; i < LOCAL_CLIENTS_MAX; i++)
    buffer_input_trim (&local->clients[i].conn.input);
  /* The input of an idle client is not worth a trim of the heap. */
  local->pool.freed |= local->pool.bytes > BUFFER_CHUNK;
  buffer_pool_empty (&local->pool);
  buffer_pool_trim (&local->pool);
}

static void
watch_client (const struct local_client *client, struct pollfd *watch)
{
  bool reads = client->stage == LOCAL_READING && !client->is_stalled;
  bool is_polled = client->stage == LOCAL_READING ||
    client->stage == LOCAL_ENDING;

  *watch = (struct pollfd){
    .fd = is_polled ? client->conn.channel.fd : -1,
    .events = (short) ((reads ? POLLIN : 0) | (client->is_full ? POLLOUT : 0)),
  };
}

/* Waits without the mutex.  Returns false if nothing has happened. */
static bool
wait_for_events (struct loop *loop)
{
  struct local *local = loop->local;
  bool accepts = loop->now_ms >= loop->accept_ms && !local->is_stopping;
  int timeout_ms = !accepts ? ACCEPT_AGAIN_MS
    : loop->trim_ms != 0    ? TRIM_MS
                            : -1;
  eventfd_t kicks;
  int ready;

  loop->polls[POLL_KICK] = (struct pollfd){ local->kick, POLLIN, 0 };
  loop->polls[POLL_LISTENER] = (struct pollfd){ accepts ? local->listener.fd
                                                        : -1,
                                                POLLIN, 0 };
  for (uint32_t i = 0; i < loop->count; i++)
    watch_client (&local->clients[i], &loop->polls[POLL_CLIENTS + i]);
  local->has_events = false;
  pthread_mutex_unlock (&local->mutex);
  ready = poll (loop->polls, POLL_CLIENTS + loop->count, timeout_ms);
  if (loop->polls[POLL_KICK].revents != 0)
    eventfd_read (local->kick, &kicks);
  loop->now_ms = clock_ms ();
  pthread_mutex_lock (&local->mutex);
  return ready != 0;
}

/* Returns the requests that have arrived. */
static struct engine_call *
serve_clients (struct loop *loop)
{
  struct local *local = loop->local;
  struct local_calls calls = { NULL, &calls.first };

  for (uint32_t i = 0; i < loop->count; i++) {
    struct local_client *client = &local->clients[i];
    short events = loop->polls[POLL_CLIENTS + i].revents;

    if (events & POLLOUT)
      local_send (client);
    if (events & POLLIN ? nbd_conn_receive (&client->conn) == -1
                        : events & (POLLHUP | POLLERR))
      local_drop (client);
    local_take_requests (client, &calls);
  }
  return calls.first;
}

/* Returns the client of CALL if that is the only client, and has sent nothing
 * but this write or flush.  Otherwise returns NULL.  With a grant, a flush may
 * follow a write at once, and the other thread could submit it first.
 */
static struct local_client *
find_lone_writer (const struct loop *loop, const struct engine_call *call)
{
  struct local *local = loop->local;
  struct local_client *client = &local->clients[loop->count - 1];

  for (uint32_t i = 0; i + 1 < loop->count; i++)
    if (local->clients[i].stage != LOCAL_FREE)
      return NULL;
  return (call->kind == ENGINE_WRITE ? !engine_conn_is_granted (call->conn)
                                     : call->kind == ENGINE_FLUSH) &&
      client->stage == LOCAL_READING && client->conn.tasks == 1 &&
      buffer_input_count (&client->conn.input) == 0 &&
      loop->now_ms >= loop->accept_ms
    ? client
    : NULL;
}

/* The link's receiver leaves the acknowledgements only to a steady writer.  For
 * any other, a waiting thread would need one more wake-up.
 */
static void
submit (struct loop *loop, struct engine_call *calls)
{
  struct local *local = loop->local;
  struct local_client *lone = find_lone_writer (loop, calls);
  bool is_steady = loop->now_ms <= loop->lone_ms + STEADY_MS;

  loop->lone_ms = lone != NULL ? loop->now_ms : 0;
  if (lone != NULL && is_steady && local_run_alone (lone, calls))
    return;
  pthread_mutex_unlock (&local->mutex);
  engine_submit (local->engine, calls);
  pthread_mutex_lock (&local->mutex);
}

static void
trim_if_due (struct loop *loop, bool is_busy)
{
  if (loop->trim_ms != 0 && loop->now_ms >= loop->trim_ms) {
    free_unused_memory (loop->local);
    loop->trim_ms = 0;
  }
  if ((is_busy || loop->local->pool.needs_trim) && loop->trim_ms == 0)
    loop->trim_ms = loop->now_ms + TRIM_MS;
}

static void
run_round (struct loop *loop)
{
  struct local *local = loop->local;
  struct engine_call *calls;

  trim_if_due (loop, wait_for_events (loop));
  calls = serve_clients (loop);
  if (local->is_stopping)
    stop_clients (loop);
  else if (loop->polls[POLL_LISTENER].revents != 0)
    accept_client (loop);
  for (uint32_t i = 0; i < loop->count; i++)
    if (local->clients[i].stage >= LOCAL_ENDING)
      end_client (&local->clients[i]);
  while (loop->count > 0 && local->clients[loop->count - 1].stage == LOCAL_FREE)
    loop->count--;
  /* This comes last, because the other thread may continue the loop. */
  if (calls != NULL)
    submit (loop, calls);
}

static void *
run_thread (void *opaque)
{
  struct local *local = opaque;

  pthread_mutex_lock (&local->mutex);
  while (!local->is_stopping || local->loop.count > 0)
    if (pthread_equal (local->leader, pthread_self ()))
      run_round (&local->loop);
    else
      local_stand_by (local);
  pthread_mutex_unlock (&local->mutex);
  eventfd_write (local->kick, 1); /* ends the other thread */
  return NULL;
}

static void *
run_first_thread (void *opaque)
{
  struct local *local = opaque;
  pthread_mutex_t *alive = &engine_read_page (local->engine)->alive;

  pthread_mutex_lock (alive);
  run_thread (local);
  pthread_mutex_unlock (alive);
  return NULL;
}

/* -------------------------------------------------------------- life cycle */

struct local *
local_new (const char *path, struct engine *engine, char *error,
           size_t error_size)
{
  struct local *local = calloc (1, sizeof *local);

  snprintf (error, error_size, "local-socket=%s: out of memory", path);
  if (local == NULL)
    return NULL;
  local->engine = engine;
  local->loop.local = local;
  local->listener.fd = local->standby_fd = -1;
  pthread_mutex_init (&local->mutex, NULL);
  local->handshakes = jobs_new (LOCAL_CLIENTS_MAX, local);
  local->kick = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (local->handshakes == NULL || local->kick == -1)
    snprintf (error, error_size, "local-socket=%s: %s", path, strerror (errno));
  else if (socketfile_listen (&local->listener, path, "local-socket=", error,
                              error_size))
    return local;
  local_free (local);
  return NULL;
}

int
local_start (struct local *local)
{
  if (engine_start_calls (local->engine, local_on_done, local) == -1 ||
      jobs_keep_thread (local->handshakes) == -1)
    return -1;
  pthread_mutex_lock (&local->mutex);
  int error = local_init_standby (local) ? 0 : errno;

  for (unsigned i = 0; i < 2 && error == 0; i++) {
    error = thread_start (&local->threads[i], "duet-local",
                          i == 0 ? run_first_thread : run_thread, local);
    local->thread_count += error == 0;
  }
  local->leader = local->threads[0];
  pthread_mutex_unlock (&local->mutex);
  errno = error;
  return error == 0 ? 0 : -1;
}

void
local_stop (struct local *local)
{
  pthread_mutex_lock (&local->mutex);
  local->is_stopping = true;
  pthread_mutex_unlock (&local->mutex);
  if (local->thread_count > 0)
    eventfd_write (local->kick, 1);
  while (local->thread_count > 0)
    pthread_join (local->threads[--local->thread_count], NULL);
  if (local->handshakes != NULL)
    jobs_stop (local->handshakes);
  socketfile_close (&local->listener);
}

void
local_free (struct local *local)
{
  if (local == NULL)
    return;
  local_stop (local);
  free_unused_memory (local);
  jobs_free (local->handshakes);
  if (local->kick != -1)
    close (local->kick);
  if (local->standby_fd != -1)
    close (local->standby_fd);
  pthread_mutex_destroy (&local->mutex);
  free (local);
}
