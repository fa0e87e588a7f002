/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * write-back.c: answers writes before a node has them.  core/backlog.h has the
 * rules.
 *
 * The client's request ends at once, and a "promised" request of the proxy
 * takes its place.  That one has no client and no time limit, and is repeated
 * until it succeeds or the proxy is fenced.  After a crash, the unflushed
 * writes in the ring become promised requests again.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/journal.h"
#include "internal.h"
#include "status.h"

enum {
  MERGED_MAX = 128 << 10,
  LOSS_MS = 60 * 60000, /* how long a loss is a problem */
};

static void
release_tail (struct proxy *proxy)
{
  proxy->may_send |= proxy->write_back.tail != NULL;
  proxy->write_back.tail = NULL;
}

/* ----------------------------------------------------------------- the end */

static void
on_ended (struct proxy_request *request, int error)
{
  struct proxy *proxy = request->proxy;
  uint64_t now_ms = proxy->now_us / 1000;

  (void) error;
  release_tail (proxy);
  backlog_attempted (&proxy->write_back.backlog, &request->store_error, 0,
                     now_ms);
  backlog_remove (&proxy->write_back.backlog,
                  upstream_payload_bytes (&request->call),
                  now_ms - request->began_us / 1000);
  buffer_chunk_unref (request->payload);
  free (request);
}

void
write_back_attempted (struct proxy *proxy, int *last_error, int error)
{
  struct backlog *backlog = &proxy->write_back.backlog;
  const int before = backlog->error;

  release_tail (proxy);
  backlog_attempted (backlog, last_error, error, proxy->now_us / 1000);
  proxy->write_back.refusals_due |= error != 0;
  if (before == 0 && error != 0)
    proxy_log_locked (proxy, PROXY_ERROR,
                      "an answered write cannot be stored: %s; it is repeated, "
                      "and flushes fail until it succeeds",
                      strerror (error));
  else if (before != 0 && backlog->error == 0)
    proxy_log_locked (proxy, PROXY_NOTICE, "the failed writes are stored now");
}

static void
report_loss (struct proxy *proxy, const char *why)
{
  struct write_back *state = &proxy->write_back;
  const struct write_ring *ring = state->file.ring;
  uint64_t bytes = 0;

  for (uint64_t number = ring->first; number < ring->next; number++)
    if (write_ring_get (ring, number)->state == RING_PROMISED)
      bytes += write_ring_get (ring, number)->length;
  if (bytes == 0)
    return;
  snprintf (state->loss, sizeof state->loss,
            "the proxy has lost up to %" PRIu64 " bytes of unflushed writes, "
            "because %s: restart the guest or program that wrote them, as "
            "after a power failure",
            bytes, why);
  state->loss_ms = clock_ms ();
  proxy_log_locked (proxy, PROXY_ERROR, "%s", state->loss);
  journal_note (KIND_FAILURE, state->loss);
}

/* Removes the writes that no request refers to yet. */
static void
drop_recovered (struct proxy *proxy)
{
  struct write_back *state = &proxy->write_back;

  for (; state->recovered < state->recovered_end; state->recovered++) {
    const struct ring_write *write = write_ring_get (state->file.ring,
                                                     state->recovered);

    if (write->state == RING_FREE)
      continue;
    backlog_remove (&state->backlog,
                    write->command == NBD_CMD_WRITE ? write->length : 0, 0);
    write_ring_mark (state->file.ring, state->recovered, RING_FREE);
  }
}

void
write_back_fenced (struct proxy *proxy, const char *why)
{
  if (proxy->write_back.file.ring == NULL)
    return;
  report_loss (proxy, why);
  requests_end_promised (proxy);
  drop_recovered (proxy);
}

/* ----------------------------------------------------------- early answers */

/* Is the live session one that carries out the write REQUEST at once? */
static bool
is_healthy (struct proxy *proxy, const struct proxy_request *request)
{
  return proxy->live && !route_is_draining (&proxy->route) &&
    TAILQ_EMPTY (&proxy->queued) && inflight_replays (proxy->table) == 0 &&
    unflushed_all_sent (proxy->unflushed) && user_may_send (proxy, request) &&
    !proxy_is_fresh (proxy) && !last_served_needs_save (&proxy->last_served);
}

static bool
may_answer (struct proxy *proxy, const struct proxy_request *request)
{
  const struct upstream_call *call = &request->call;

  return proxy->write_back.file.ring != NULL && call->kind == UPSTREAM_PWRITE &&
    !upstream_flushes (call) && request->user != NULL &&
    turns_may_promise (&proxy->turns, request->user->program) &&
    is_healthy (proxy, request) &&
    backlog_may_answer (&proxy->write_back.backlog, call->length,
                        inflight_promised_ms (proxy->table),
                        proxy->now_us / 1000);
}

static bool
merge (struct proxy *proxy, const struct upstream_call *call)
{
  struct proxy_request *tail = proxy->write_back.tail;

  if (tail == NULL || call->offset != tail->call.offset + tail->call.length ||
      tail->call.length + (uint64_t) call->length > MERGED_MAX ||
      !unflushed_append (proxy, tail, call))
    return false;
  request_grow (proxy, tail, call->length);
  backlog_add (&proxy->write_back.backlog, 0, call->length);
  return true;
}

static struct proxy_request *
promised_new (struct proxy *proxy, const struct upstream_call *call)
{
  struct proxy_request *request = malloc (sizeof *request);

  if (request == NULL)
    return NULL;
  *request = (struct proxy_request){ .call = *call,
                                     .is_promised = true,
                                     .done = on_ended };
  request_prepare (proxy, request);
  return request;
}

/* A short write that continues one in flight waits for the next answer or
 * request, so that further writes can join it.
 */
static bool
promise (struct proxy *proxy, const struct proxy_request *original)
{
  struct write_back *state = &proxy->write_back;
  const struct upstream_call *call = &original->call;
  const bool is_short = call->length < MERGED_MAX;
  struct proxy_request *request;

  if (inflight_count (proxy->table) == PROXY_REQUESTS_MAX ||
      (request = promised_new (proxy, call)) == NULL)
    return false;
  if (!unflushed_promise (proxy, request)) {
    free (request);
    return false;
  }
  /* The node on this host may share the memory of a long write. */
  if (!is_short && original->payload != NULL) {
    request->payload = buffer_chunk_ref (original->payload);
    request->call.out = call->out;
  }
  if (is_short && state->backlog.writes > 0 && call->offset == state->end)
    state->tail = request;
  backlog_add (&state->backlog, 1, call->length);
  request_enter (proxy, request);
  return true;
}

bool
write_back_answers (struct proxy *proxy, const struct proxy_request *request)
{
  const struct upstream_call *call = &request->call;
  const bool is_early = may_answer (proxy, request);

  if (!is_early || !merge (proxy, call)) {
    release_tail (proxy);
    if (!is_early || !promise (proxy, request))
      return false;
  }
  proxy->write_back.end = call->offset + call->length;
  turns_owe (&proxy->turns, true);
  return true;
}

bool
write_back_may_send (const struct proxy *proxy,
                     const struct proxy_request *request)
{
  return request != proxy->write_back.tail &&
    backlog_may_repeat (&proxy->write_back.backlog, request->store_error,
                        proxy->now_us / 1000);
}

int
write_back_refusal (const struct proxy *proxy,
                    const struct proxy_request *request)
{
  const bool is_flush = request->call.kind == UPSTREAM_FLUSH;

  return request->user != NULL &&
      (is_flush || request->call.kind == UPSTREAM_PWRITE)
    ? backlog_refusal (&proxy->write_back.backlog, is_flush)
    : 0;
}

/* --------------------------------------------------------------- the proxy */

bool
write_back_init (struct proxy *proxy, char *error, size_t error_size)
{
  struct write_back *state = &proxy->write_back;

  backlog_init (&state->backlog);
  if (proxy->config.state_path == NULL)
    return true;

  int why = ring_file_recover (&state->file, proxy->config.state_path,
                               proxy->state.client);
  const struct write_ring *ring = state->file.ring;

  if (why != 0) {
    snprintf (error, error_size,
              "%s: %s.  It may have unflushed writes: start the proxy with its "
              "former user and release, or else stop its clients and delete "
              "the file",
              state->file.path,
              why == EINVAL ? "it is not a file of this program"
                            : strerror (why));
    return false;
  }
  if (ring == NULL)
    return true;
  state->recovered = ring->first;
  state->recovered_end = ring->next;
  for (uint64_t number = ring->first; number < ring->next; number++) {
    const struct ring_write *write = write_ring_get (ring, number);

    if (write->state != RING_FREE)
      backlog_add (&state->backlog, 1,
                   write->command == NBD_CMD_WRITE ? write->length : 0);
  }
  if (!write_ring_belongs_to (ring, proxy->turns.turn))
    write_back_fenced (proxy, "their turn has ended");
  else if (state->backlog.writes > 0) {
    turns_owe (&proxy->turns, true);
    proxy_log_locked (proxy, PROXY_NOTICE,
                      "%" PRIu32 " unflushed writes of the proxy's last "
                      "process are sent again",
                      state->backlog.writes);
  }
  return true;
}

static void
create_ring (struct proxy *proxy)
{
  struct write_back *state = &proxy->write_back;
  const int error = proxy->config.state_path != NULL
    ? ring_file_create (&state->file, UNFLUSHED_WRITES, UNFLUSHED_RING_BYTES)
    : ENOENT;

  if (error == 0 || state->has_logged_no_ring)
    return;
  state->has_logged_no_ring = true;
  if (proxy->config.state_path == NULL)
    proxy_log_locked (proxy, PROXY_NOTICE,
                      "write-back=yes has no effect: give the proxy state=");
  else
    proxy_log_locked (proxy, PROXY_ERROR,
                      "write-back=yes has no effect: cannot create %s: %s",
                      state->file.path, strerror (error));
}

void
write_back_adopted_locked (struct proxy *proxy)
{
  struct write_back *state = &proxy->write_back;
  const enum export_write_back mode = proxy->turns.exclusive
    ? proxy->session.info.description.write_back
    : EXPORT_WRITE_THROUGH;

  if (mode != EXPORT_WRITE_THROUGH && state->file.ring == NULL)
    create_ring (proxy);
  if (state->file.ring != NULL && proxy->turns.turn != 0)
    state->file.ring->turn = proxy->turns.turn;
  backlog_session (&state->backlog, &proxy->session.ask, mode, clock_ms ());
  inflight_set_ordered (
    proxy->table, mode == EXPORT_WRITE_BACK_GRANTED && proxy->session.is_local);
}

/* A write outside the ring must not follow one in it.  After a crash, the older
 * one would replace it.
 */
bool
write_back_uses_ring (const struct proxy *proxy)
{
  const struct write_back *state = &proxy->write_back;

  return state->file.ring != NULL &&
    (state->backlog.mode != EXPORT_WRITE_THROUGH ||
     !write_ring_is_empty (state->file.ring));
}

/* No client's request can come first: it needs the answer to "first". */
static void
resume_recovered (struct proxy *proxy)
{
  struct write_back *state = &proxy->write_back;

  for (; state->recovered < state->recovered_end; state->recovered++) {
    struct proxy_request *request;

    if (write_ring_get (state->file.ring, state->recovered)->state == RING_FREE)
      continue;
    request = promised_new (proxy, &(struct upstream_call){ 0 });
    if (request == NULL ||
        !unflushed_recover (proxy, request, state->recovered))
      abort (); /* the next process tries again */
    request_enter (proxy, request);
  }
}

void
write_back_step (struct proxy *proxy)
{
  struct write_back *state = &proxy->write_back;

  if (state->file.ring == NULL || proxy->stopping)
    return;
  if (proxy->info_known)
    resume_recovered (proxy);
  if (state->refusals_due)
    requests_refuse (proxy);
  state->refusals_due = false;
  turns_owe (&proxy->turns,
             state->backlog.writes > 0 ||
               (write_back_uses_ring (proxy) && unflushed_has_copies (proxy)));
  if (proxy->turns.owes && !proxy->turns.writing)
    proxy_flush_soon (proxy);
}

void
proxy_unstored_problem (const struct proxy *proxy,
                        char text[EXPORTNAME_WHY_MAX])
{
  const struct write_back *state = &proxy->write_back;

  text[0] = '\0';
  if (state->backlog.error == ENOSPC)
    snprintf (
      text, EXPORTNAME_WHY_MAX,
      "the proxy has answered writes for which the nodes have no space, so new "
      "writes and flushes fail: free space in the volume's pool, and do not "
      "reboot this host until then");
  else if (state->backlog.error != 0)
    snprintf (text, EXPORTNAME_WHY_MAX,
              "the proxy has answered writes that the nodes cannot store (%s), "
              "so flushes fail: see duetctl status on both hosts, and do not "
              "reboot this host until they are stored",
              strerror (state->backlog.error));
  else if (state->loss[0] != '\0' && clock_ms () < state->loss_ms + LOSS_MS)
    memcpy (text, state->loss, sizeof state->loss);
}

uint32_t
proxy_backlog (const struct proxy *proxy)
{
  return proxy->write_back.backlog.writes;
}
