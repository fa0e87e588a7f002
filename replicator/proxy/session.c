/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * session.c: the live session and its connections.
 */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "net/keepalive.h"
#include "internal.h"

enum {
  /* Requests in flight per connection: nbdkit's default number of threads. */
  CONN_REQUESTS = 16,
  CONN_BYTES = 512 << 10,
  /* A connection takes at least this many requests in flight, even if their
   * total size exceeds CONN_BYTES.
   */
  CONN_REQUESTS_MIN = 4,
  /* A connection is closed this long after its last large request, so that the
   * node frees its buffers.
   */
  LARGE_IDLE_MS = 10000,
  UNUSED_MS = 60000, /* time without a request until a connection is closed */
  /* Longest time that requests wait for more connections. */
  JOIN_WAIT_MS = 100,
  JOIN_PAUSE_MS = 250, /* first pause after a failed connection */
  JOIN_DOUBLINGS = 7,  /* how often the pause doubles, up to 32 s */
};

void
session_add_conn_locked (struct proxy *proxy, struct conn *conn)
{
  if (!proxy->live || conn->session != proxy->session.number ||
      conn_watch (conn) == -1) {
    conn_close (conn);
    return;
  }
  assert (proxy->conn_count < PROXY_CONNECTIONS_MAX);
  proxy->conns[proxy->conn_count++] = conn;
  proxy->may_send = true;
  proxy_kick (proxy->kick);
}

/* Does NEXT continue with the same process and generation as LAST?  Only a node
 * with durability=flush reveals that it has not restarted.
 */
static bool
is_plain_reconnect (const struct session *last, const struct session *next)
{
  const struct export_description *before = &last->info.description;
  const struct export_description *now = &next->info.description;

  return before->cached && now->cached && before->boot == now->boot &&
    gen_id_equal (before->generation, now->generation);
}

void
session_adopt_locked (struct proxy *proxy, const struct session *session,
                      struct conn *conn)
{
  assert (!proxy->live);
  proxy->live = true;
  /* Count a reconnect, unless the proxy replaced the session on purpose and
   * stayed with the same node.
   */
  proxy->sessions += proxy->renewed_ms == 0 ||
    session->node != proxy->session.node;
  proxy->renewed_ms = 0;
  proxy->role_changes += !is_plain_reconnect (&proxy->session, session);
  proxy->session = *session;
  if (session->copy != NULL)
    session->copy->refs++;
  /* Until a node answers a first request, no client is told the size and
   * features.  So the new session's values can still replace them.
   */
  if (!proxy->has_answer) {
    proxy->info = session->info;
    proxy->info_known = true;
  }
  users_adopted_locked (proxy, &proxy->session);
  proxy->conn_count = 0;
  /* A node's local socket has no limit of requests for each connection. */
  proxy->conn_max = session->info.is_multi_conn && !session->is_local
    ? proxy->config.connections
    : 1;
  proxy->join_failures = 0;
  proxy->join_ms = 0;
  unflushed_adopted_locked (proxy);
  write_back_adopted_locked (proxy);
  session_add_conn_locked (proxy, conn);
}

uint32_t
session_missing_locked (const struct proxy *proxy)
{
  return proxy->live && proxy->join_failures > 0
    ? proxy->join_max - proxy->conn_count
    : 0;
}

/* Called when an attempt to open more connections has ended.  Logs only the
 * first failure of a series, and later the recovery.
 */
void
session_joined_locked (struct proxy *proxy, const char *why)
{
  uint32_t failures = proxy->join_failures;

  proxy->joining = false;
  if (proxy->conn_count < proxy->join_max) {
    if (failures == 0)
      proxy_log_locked (proxy, PROXY_NOTICE,
                        "session %" PRIu64 ": %" PRIu32 " of %" PRIu32
                        " connections could be opened; the others are tried "
                        "again: %.600s",
                        proxy->session.number, proxy->conn_count,
                        proxy->join_max, why != NULL ? why : "no answer");
    proxy->join_ms = clock_ms () + ((uint64_t) JOIN_PAUSE_MS << failures);
    if (failures < JOIN_DOUBLINGS)
      proxy->join_failures++;
  }
  else {
    if (failures > 0)
      proxy_log_locked (proxy, PROXY_NOTICE,
                        "session %" PRIu64 " has all %" PRIu32 " connections",
                        proxy->session.number, proxy->join_max);
    proxy->join_failures = 0;
  }
  proxy->may_send = true;
  proxy_kick (proxy->kick);
}

void
session_abandon_locked (struct proxy *proxy)
{
  uint32_t i;

  assert (proxy->live);
  proxy->live = false;
  proxy->joining = false;
  node_paths_check_mtu_locked (&proxy->nodes[proxy->session.node]);
  for (i = 0; i < proxy->conn_count; i++)
    conn_close (proxy->conns[i]);
  proxy->conn_count = 0;
  local_reads_lost (proxy);
  requests_lost (proxy);
  unflushed_abandoned_locked (proxy);
  /* Cancel any connections that the node's thread is still opening. */
  proxy_kick (proxy->nodes[proxy->session.node].cancel);
  proxy_kick (proxy->kick);
}

void
session_lost_locked (struct proxy *proxy, uint64_t number,
                     enum route_event_type type, const char *why)
{
  if (!proxy->live || proxy->session.number != number)
    return;
  if (proxy->lost_session != number)
    proxy_log_locked (proxy, PROXY_NOTICE, "session %llu with %s lost: %s",
                      (unsigned long long) number,
                      proxy->nodes[proxy->session.node].uri, why);
  proxy->lost_session = number;
  proxy_event_locked (proxy, type, 0);
}

bool
session_is_writing (const struct proxy *proxy)
{
  const struct sending *sending;

  for (uint32_t i = 0; i < proxy->conn_count; i++)
    TAILQ_FOREACH (sending, &proxy->conns[i]->sendings, next)
      if (upstream_is_write (sending->call.kind))
        return true;
  return false;
}

/* Will more connections be ready soon?  After a failed attempt, they are not
 * expected.
 */
static bool
expects_more_conns (const struct proxy *proxy, uint64_t now_ms)
{
  return proxy->joining && proxy->join_failures == 0 &&
    now_ms < proxy->join_ms + JOIN_WAIT_MS;
}

/* Begins to double the number of connections, up to conn_max.  Does nothing
 * while an attempt is running, or during the pause after a failed attempt.
 */
static void
open_more (struct proxy *proxy, uint64_t now_ms)
{
  uint32_t doubled = 2 * proxy->conn_count;

  if (proxy->conn_count == proxy->conn_max || proxy->joining ||
      now_ms < proxy->join_ms)
    return;
  proxy->joining = true;
  proxy->join_max = doubled < proxy->conn_max ? doubled : proxy->conn_max;
  proxy->join_ms = now_ms;
  node_join_locked (&proxy->nodes[proxy->session.node]);
}

/* Selects the connection for the next request.  Batching requests on one
 * connection more than halves the node's CPU time, so each connection is filled
 * before the next one is used.  If the node processes the requests of a
 * connection one at a time, a single request fills it.  The node needs
 * additional threads for each connection, so the proxy opens more connections
 * only when all existing ones are full.
 */
struct conn *
session_pick_conn (struct proxy *proxy)
{
  bool parallel = proxy->session.info.description.parallel;
  uint64_t now_ms = proxy->now_us / 1000;
  uint32_t full = parallel ? CONN_REQUESTS : 1;
  struct conn *best = NULL, *conn;
  uint32_t i;

  if (route_is_draining (&proxy->route))
    return NULL;
  for (i = 0; i < proxy->conn_count; i++) {
    conn = proxy->conns[i];
    if (conn->retiring)
      continue;
    if (conn->load < full &&
        (conn->bytes < CONN_BYTES || conn->load < CONN_REQUESTS_MIN))
      return conn;
    if (best == NULL || conn->load < best->load)
      best = conn;
  }
  if (best != NULL)
    open_more (proxy, now_ms);
  /* If more connections will be ready soon, wait instead of using a full one.
   */
  return expects_more_conns (proxy, now_ms) ? NULL : best;
}

static bool
has_idle_buffers (const struct conn *conn, uint64_t now_ms)
{
  return conn->large_ms != 0 && now_ms >= conn->large_ms + LARGE_IDLE_MS;
}

static void
remove_conn (struct proxy *proxy, uint32_t i)
{
  struct conn *conn = proxy->conns[i];

  proxy->conn_count--;
  memmove (&proxy->conns[i], &proxy->conns[i + 1],
           (proxy->conn_count - i) * sizeof proxy->conns[0]);
  conn_close (conn);
}

/* Closes connections that are not needed.  A node runs threads for each
 * connection.  Each thread keeps the buffer of its largest request until the
 * connection ends.  This can be hundreds of MiB after a large copy.  So a
 * connection is also closed LARGE_IDLE_MS after its last large request.  If it
 * is the only one, a replacement is opened first.
 */
static void
retire_conns (struct proxy *proxy)
{
  uint64_t now_ms = proxy->now_us / 1000;
  uint32_t i, oversized = 0;

  for (i = 0; i < proxy->conn_count; i++)
    oversized += has_idle_buffers (proxy->conns[i], now_ms);
  if (oversized > 0 && proxy->conn_count == 1)
    open_more (proxy, now_ms);
  while (i-- > 0) {
    struct conn *conn = proxy->conns[i];
    bool unused = i > 0 && now_ms >= conn->used_ms + UNUSED_MS;

    conn->retiring = has_idle_buffers (conn, now_ms) &&
      (i > 0 || oversized < proxy->conn_count);
    if (conn->load > 0 || (!conn->retiring && !unused))
      continue;
    oversized -= has_idle_buffers (conn, now_ms);
    conn->retiring = true;
    remove_conn (proxy, i);
  }
}

void
session_tick (struct proxy *proxy)
{
  uint64_t limit_ms = PROXY_ACK_TIMEOUTS * proxy->config.timeout_ms +
    PROXY_PROBE_S * 1000;

  /* An idle connection counts as dead after only two keepalive probes.  Giving
   * it up is cheap, and the other node may need this proxy's session in order
   * to take over.
   */
  for (uint32_t i = 0; i < proxy->conn_count; i++)
    proxy->conns[i]->is_dead |= keepalive_end_dead (
      proxy->conns[i]->channel.fd,
      proxy->conns[i]->load > 0 ? limit_ms : PROXY_PROBE_S * 1000);
  /* While connections are being opened, conn_count must not decrease. */
  if (proxy->live && !proxy->joining)
    retire_conns (proxy);
  /* Retry the waiting requests, because JOIN_WAIT_MS may have passed. */
  if (proxy->joining)
    proxy->may_send = true;
}
