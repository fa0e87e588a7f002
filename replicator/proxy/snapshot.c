/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.c: the requests of clients that read snapshots.  Each client has a
 * connection of its own, to the node that snapshot-route.c selects.
 *
 * A snapshot never changes.  So requests may be reordered or repeated, and may
 * go to any node that has the snapshot with the same id.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "net/keepalive.h"
#include "internal.h"
#include "snapshot-search.h"

/* First index in proxy->sendings for requests to snapshots. */
enum { FIRST = PROXY_REQUESTS_MAX + PROXY_RESEND_MAX };

static void
end_request (struct proxy_request *request, int error)
{
  struct proxy_snapshot *snapshot = request->snapshot;

  if (request == TAILQ_FIRST (&snapshot->requests))
    snapshot->head_ms = snapshot->proxy->now_us / 1000;
  TAILQ_REMOVE (&snapshot->requests, request, queue);
  request->stage = REQUEST_NEW;
  request->done (request, error);
}

/* Ends the requests that are not in flight.  If ONLY_DROPPED is true, ends only
 * those whose client has disconnected.
 */
static void
end_requests (struct proxy_snapshot *snapshot, int error, bool only_dropped)
{
  struct proxy_request *request, *next;

  for (request = TAILQ_FIRST (&snapshot->requests); request != NULL;
       request = next) {
    next = TAILQ_NEXT (request, queue);
    if (request->stage == REQUEST_WAITS && (!only_dropped || request->dropped))
      end_request (request, error);
  }
}

/* ----------------------------------------------------------------- search */

/* Reports the search result to the client.  ERROR is 0 if the snapshot was
 * found.
 */
static void
report_result (struct proxy_snapshot *snapshot, int error)
{
  snapshot->known = true;
  snapshot->done (snapshot, error);
}

/* The client gets an error, except in two cases, in which it waits for the next
 * round.  The first is that no node answered.  The second is that the client is
 * already reading, and an unreachable node may still have the snapshot.
 */
void
snapshot_missing (struct proxy_snapshot *snapshot)
{
  if (snapshot->refused == 0 || (snapshot->unreachable > 0 && snapshot->known))
    return;
  if (!snapshot->known) {
    report_result (snapshot, ENOENT);
    return;
  }
  proxy_log_locked (snapshot->proxy, PROXY_ERROR,
                    "%s cannot be read any more: %.700s", snapshot->name,
                    snapshot->why);
  end_requests (snapshot, EIO, false);
}

void
snapshot_found (struct proxy_snapshot *snapshot, struct search *search)
{
  snapshot->list = search->list;
  snapshot->conn = search->conn;
  search->list = NULL;
  search->conn = NULL;
  if (snapshot->conn != NULL)
    snapshot->conn->snapshot = snapshot;
  snapshot->proxy->snapshots_may_send = true;
  if (snapshot->known)
    return;
  snapshot->info = search->info;
  memcpy (snapshot->description, search->description,
          sizeof snapshot->description);
  report_result (snapshot, 0);
}

/* --------------------------------------------------------------- requests */

static void
on_answer (struct sending *sending, int error)
{
  struct proxy_request *request = request_of (sending);
  struct proxy_snapshot *snapshot = request->snapshot;

  request->proxy->snapshots_may_send = true;
  request->stage = REQUEST_WAITS;
  /* Tries another node: this one may have lost the snapshot, or its disk may
   * have a bad sector.
   */
  if (error != 0 && !request->again) {
    request->again = true;
    snapshot_route_lost (snapshot, ROUTE_LOST_TIMEOUT,
                         "it cannot read the snapshot");
    return;
  }
  request->chunk = sending->chunk;
  request->data = sending->data;
  sending->chunk = NULL;
  end_request (request, error);
}

/* Sends the request.  Returns false if too many are in flight. */
static bool
send_request (struct proxy *proxy, struct proxy_request *request)
{
  uint64_t i, slot;

  for (i = 0; i < PROXY_SNAPSHOT_MAX; i++) {
    slot = FIRST + ++proxy->snapshot_sent % PROXY_SNAPSHOT_MAX;
    if (proxy->sendings[slot] == NULL)
      break;
  }
  if (i == PROXY_SNAPSHOT_MAX)
    return false;
  if (request == TAILQ_FIRST (&request->snapshot->requests))
    request->snapshot->head_ms = proxy->now_us / 1000;
  request->stage = REQUEST_SENT;
  request->sending.call = request->call;
  conn_send (request->snapshot->conn, &request->sending,
             proxy->snapshot_sent << PROXY_COOKIE_BITS | slot);
  return true;
}

void
snapshots_send (struct proxy *proxy)
{
  struct proxy_snapshot *snapshot;
  struct proxy_request *request;

  if (!proxy->snapshots_may_send)
    return;
  proxy->snapshots_may_send = false;
  TAILQ_FOREACH (snapshot, &proxy->snapshots, next)
    TAILQ_FOREACH (request, &snapshot->requests, queue)
      if (snapshot->conn != NULL && request->stage == REQUEST_WAITS &&
          !send_request (proxy, request))
        return;
}

void
snapshot_begin (struct proxy *proxy, struct proxy_request *request)
{
  /* Reads of a snapshot are not split: the limit that is advertised to clients
   * does not exceed the node's.
   */
  if (request->call.length > request->snapshot->info.payload_max_bytes &&
      request->call.kind == UPSTREAM_PREAD) {
    request->done (request, EINVAL);
    return;
  }
  request->stage = REQUEST_WAITS;
  request->sending.answered = on_answer;
  TAILQ_INSERT_TAIL (&request->snapshot->requests, request, queue);
  proxy->snapshots_may_send = true;
  if (request->snapshot->conn == NULL)
    proxy->tick_ms = 0; /* the route has been idle */
}

const struct proxy_snapshot *
snapshots_oldest (const struct proxy *proxy)
{
  const struct proxy_request *oldest = NULL, *first;
  const struct proxy_snapshot *snapshot;

  TAILQ_FOREACH (snapshot, &proxy->snapshots, next) {
    first = TAILQ_FIRST (&snapshot->requests);
    if (first != NULL && (oldest == NULL || first->began_us < oldest->began_us))
      oldest = first;
  }
  return oldest != NULL ? oldest->snapshot : NULL;
}

/* ------------------------------------------------------------- life cycle */

void
snapshot_disconnect (struct proxy_snapshot *snapshot)
{
  struct proxy_request *request;

  if (snapshot->conn == NULL)
    return;
  snapshot->conn->retiring = true;
  conn_close (snapshot->conn);
  snapshot->conn = NULL;
  TAILQ_FOREACH (request, &snapshot->requests, queue)
    request->stage = REQUEST_WAITS;
}

/* Fails the requests that are older than give-up=.  The oldest one is first. */
static void
end_late_requests (struct proxy_snapshot *snapshot, uint64_t now_ms)
{
  struct proxy_request *request;

  while ((request = TAILQ_FIRST (&snapshot->requests)) != NULL &&
         now_ms >= request->end_ms) {
    if (request->stage == REQUEST_SENT)
      snapshot_route_lost (snapshot, ROUTE_LOST_TIMEOUT,
                           "no answer for give-up= seconds");
    end_request (request, EIO);
  }
}

static void
tick (struct proxy_snapshot *snapshot, uint64_t now_ms)
{
  const struct proxy *proxy = snapshot->proxy;

  end_requests (snapshot, ESHUTDOWN, true);
  end_late_requests (snapshot, now_ms);
  if (snapshot->conn != NULL)
    snapshot->conn->is_dead |= keepalive_end_dead (
      snapshot->conn->channel.fd,
      PROXY_ACK_TIMEOUTS * proxy->config.timeout_ms + PROXY_PROBE_S * 1000);
  snapshot_route_tick (snapshot);
  if (!snapshot->known && now_ms >= snapshot->end_ms)
    report_result (snapshot, EIO);
}

void
snapshots_tick (struct proxy *proxy)
{
  struct proxy_snapshot *snapshot, *next;

  for (snapshot = TAILQ_FIRST (&proxy->snapshots); snapshot != NULL;
       snapshot = next) {
    next = TAILQ_NEXT (snapshot, next);
    tick (snapshot, proxy->now_us / 1000);
  }
}

static void
stop (struct proxy_snapshot *snapshot)
{
  snapshot_route_stop (snapshot);
  snapshot_disconnect (snapshot);
  end_requests (snapshot, ESHUTDOWN, false);
}

void
snapshots_end (struct proxy *proxy)
{
  struct proxy_snapshot *snapshot, *next;

  for (snapshot = TAILQ_FIRST (&proxy->snapshots); snapshot != NULL;
       snapshot = next) {
    next = TAILQ_NEXT (snapshot, next);
    stop (snapshot);
    if (!snapshot->known)
      report_result (snapshot, ESHUTDOWN);
  }
}

void
proxy_open_snapshot (struct proxy *proxy, struct proxy_snapshot *snapshot)
{
  uint64_t give_up_ms = proxy->config.give_up_ms;

  snapshot->proxy = proxy;
  snapshot->end_ms = give_up_ms > 0 ? proxy->now_us / 1000 + give_up_ms
                                    : UINT64_MAX;
  TAILQ_INIT (&snapshot->requests);
  TAILQ_INSERT_TAIL (&proxy->snapshots, snapshot, next);
  snapshot_route_start (snapshot);
}

void
proxy_close_snapshot (struct proxy_snapshot *snapshot)
{
  TAILQ_REMOVE (&snapshot->proxy->snapshots, snapshot, next);
  stop (snapshot);
  free (snapshot->list);
}
