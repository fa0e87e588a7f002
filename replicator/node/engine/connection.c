/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connection.c: opens and closes the connections of clients.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "internal.h"
#include "exportname.h"

bool
engine_client_is_gone (struct engine *engine, uint32_t slot)
{
  struct pollfd socket = { .fd = engine->conns[slot].socket };

  if (socket.fd != -1)
    return poll (&socket, 1, 0) == 1;
  return engine->config.client_disconnected != NULL &&
    engine->config.client_disconnected ();
}

bool
engine_wait_for_wake (struct engine *engine, sem_t *wake, uint32_t slot)
{
  struct core_event hangup = { .type = EV_HANGUP, .slot = slot };
  struct timespec until;

  for (;;) {
    until = engine_monotonic_after (ENGINE_WAIT_MS);
    if (sem_clockwait (wake, CLOCK_MONOTONIC, &until) == 0)
      return true;
    if (errno == ETIMEDOUT && engine_client_is_gone (engine, slot)) {
      engine_step (engine, &hangup);
      return false;
    }
  }
}

/* Allocates a connection slot, or returns NO_SLOT.  PLAIN is true if the client
 * has no proxy.  The last slots are reserved for proxies, so that they can
 * still fail over to a busy node.
 */
static uint32_t
alloc_conn_locked (struct engine *engine, bool plain)
{
  enum { FOR_PROXIES = CORE_CONNS_MAX / 8 };

  if (plain && engine->config.at_client_limit != NULL &&
      engine->config.at_client_limit ()) {
    engine_note_fd_limit (engine);
    return NO_SLOT;
  }
  if (engine->free_conn_count <= (plain ? FOR_PROXIES : 0)) {
    atomic_store (&engine->conn_limit_ms, engine_now_ms ());
    return NO_SLOT;
  }
  return engine->free_conns[--engine->free_conn_count];
}

/* The result of this thread's last engine_open.  If a refused client goes on to
 * list the exports, the same thread serves it and can report the reason.
 */
static thread_local struct {
  struct engine_open_result result;
  char text[ENGINE_REASON]; /* buffer for result.why */
} refused;

void
engine_note_refusal (const char *reason)
{
  refused.result = (struct engine_open_result){ .why = NULL };
  if (reason == NULL)
    return;
  snprintf (refused.text, sizeof refused.text, "%s", reason);
  refused.result.why = refused.text;
}

static struct engine_conn *
refuse (struct engine *engine, int error, const char *reason, char *message,
        size_t message_size)
{
  char text[EXPORTNAME_DESCRIPTION_MAX];

  refused.result.why = reason;
  engine_describe (engine, text);
  snprintf (message, message_size, "this node does not serve: %s (%s)", reason,
            text);
  errno = error;
  return NULL;
}

void
engine_describe_list (struct engine *engine, char *text)
{
  engine_describe_to (engine, &refused.result, text);
}

void
engine_note_fd_limit (struct engine *engine)
{
  atomic_store (&engine->fd_limit_ms, engine_now_ms ());
}

void
engine_note_client_mtu (struct engine *engine, const char *address, int limit)
{
  pthread_mutex_lock (&engine->lock);
  engine->client_segment = limit;
  snprintf (engine->client_with_mtu, PATHS_TEXT, "%s", address);
  pthread_mutex_unlock (&engine->lock);
}

static int
parse_export_name (const char *name, struct export_ask *ask,
                   struct core_open *open)
{
  enum exportname_kind kind = exportname_parse (name, ask);

  if (kind == EXPORTNAME_BAD)
    return -1;
  *open = (struct core_open){
    .proxied = kind == EXPORTNAME_PROXY,
    .client = ask->client,
    .session = ask->session,
    .shown = ask->shown,
    .unreachable = ask->unreachable,
    .idle = ask->idle,
  };
  return 0;
}

struct engine_conn *
engine_open_for (struct engine *engine, const char *name,
                 const struct engine_client *client, char *error,
                 size_t error_size)
{
  struct core_event event = { .type = EV_OPEN };
  struct export_ask ask = { .client = 0 };
  struct engine_conn *conn;
  int why;

  if (exportname_snapshot (name) != NULL)
    return engine_open_snapshot (engine, exportname_snapshot (name), error,
                                 error_size);
  if (parse_export_name (name, &ask, &event.open) == -1)
    return refuse (engine, EINVAL,
                   "malformed export name: if the client is a duetproxy "
                   "before 0.8, upgrade it",
                   error, error_size);
  engine_read_turn (engine, &ask, client, &event.open);
  pthread_mutex_lock (&engine->lock);
  if (exportname_rollback (name) != NULL) {
    event.open.rollback = engine_rollback_id_locked (
      engine, exportname_rollback (name));
    if (event.open.rollback == 0) {
      pthread_mutex_unlock (&engine->lock);
      return refuse (engine, ENOENT, reason_text (REASON_SNAPSHOT_NONE), error,
                     error_size);
    }
  }
  event.slot = alloc_conn_locked (
    engine, !event.open.proxied && exportname_rollback (name) == NULL);
  if (event.slot == NO_SLOT) {
    pthread_mutex_unlock (&engine->lock);
    return refuse (engine, EMFILE, "too many clients are connected", error,
                   error_size);
  }
  conn = &engine->conns[event.slot];
  conn->done = false;
  memcpy (conn->client, client->name, sizeof conn->client);
  conn->socket = client->socket;
  conn->is_proxy = event.open.proxied;
  conn->idle = ask.idle;
  engine_step_locked (engine, &event);
  while (!conn->done) {
    engine_unlock_and_send (engine);
    engine_wait_for_wake (engine, &conn->wake, conn->slot);
    pthread_mutex_lock (&engine->lock);
  }
  why = conn->error;
  refused.result = (struct engine_open_result){
    .newest = conn->newest,
    .fenced = conn->reason == REASON_FENCED,
    .fate = core_fate (engine->core, ask.shown),
    .pending = ask.claim != EXPORT_CLAIM_WRITES &&
      core_claim_is_pending (engine->core),
  };
  engine_refusal_locked (engine, conn->reason, refused.text);
  if (why != 0) {
    conn->idle = false;
    engine->free_conns[engine->free_conn_count++] = conn->slot;
  }
  engine_unlock_and_send (engine);
  return why == 0 ? conn
                  : refuse (engine, why, refused.text, error, error_size);
}

struct engine_conn *
engine_open (struct engine *engine, const char *name, char *error,
             size_t error_size)
{
  struct engine_client client = { .socket = -1 };

  if (engine->config.identify_client != NULL)
    engine->config.identify_client (&client);
  return engine_open_for (engine, name, &client, error, error_size);
}

void
engine_hang_up (struct engine_conn *conn)
{
  struct core_event hangup = { .type = EV_HANGUP, .slot = conn->slot };

  engine_step (conn->engine, &hangup);
}

void
engine_close (struct engine_conn *conn)
{
  struct engine *engine = conn->engine;
  struct core_event event = { .type = EV_CLOSE, .slot = conn->slot };

  if (conn->snapshot != 0) {
    engine_close_snapshot (conn);
    return;
  }
  pthread_mutex_lock (&engine->lock);
  atomic_store (&conn->open, false);
  conn->idle = conn->is_lent = false;
  conn->ended_ms = 0;
  if (engine->reader == conn)
    engine->reader = NULL;
  engine_step_locked (engine, &event);
  engine->free_conns[engine->free_conn_count++] = conn->slot;
  engine_unlock_and_send (engine);
}
