/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-paths.c: moves the live session to another path to the same node.
 *
 * To move, the proxy ends the session.  If the session's path works, the writes
 * in flight are answered first.  The route then asks the same node first
 * (route.h), and the resolver offers the paths that work first.
 *
 * A path that passes only small packets is avoided for a while, and then used
 * with smaller TCP segments.
 */
#include <netdb.h>

#include "internal.h"
#include "base/clock.h"
#include "net/segments.h"

enum { TEST_MS = 1500 /* enough for TCP to repeat one lost packet */ };

/* Returns the number of the live session if it is at NODE, or else 0. */
static uint64_t
live_session (struct node *node)
{
  struct proxy *proxy = node->proxy;
  uint64_t number = 0;

  proxy_lock (proxy);
  if (proxy->live && proxy->session.node == node->index)
    number = proxy->session.number;
  proxy_unlock (proxy);
  return number;
}

static void
end_session (struct node *node, enum route_event_type type, const char *why)
{
  uint64_t number = live_session (node);

  proxy_lock (node->proxy);
  session_lost_locked (node->proxy, number, type, why);
  proxy_unlock (node->proxy);
}

/* A ping is sent when an answer is late.  If only another path answers the
 * ping, the session's path is dead.  TCP would need seconds to notice that.
 */
void
node_paths_answered (struct node *node, const struct node_task *task, int path)
{
  if (task->ask == ROUTE_ASK_OPEN)
    node->path = path;
  else if (path != node->path) {
    paths_failed (resolver_paths (node->resolver), node->path, clock_ms ());
    end_session (node, ROUTE_LOST_EOF,
                 "its path does not answer; using another path");
  }
}

/* Tests PATH with an NBD handshake, because nbdkit would log an error for a
 * connection that is only opened and closed.  A new task cancels the test.
 */
static void
test_path (struct node *node, struct paths *paths, int path)
{
  uint64_t until_ms = clock_ms () + TEST_MS;
  struct resolver_result addresses;
  struct opening opening;

  addresses.count = paths_addresses (paths, 1U << path, addresses.addresses);
  upstream_start (&opening, &node->parts, &addresses, 0, until_ms);
  while (opening.stage < UPSTREAM_NEGOTIATING &&
         upstream_wait (&opening, 1, node->cancel, until_ms))
    ;
  if (opening.stage >= UPSTREAM_NEGOTIATING || clock_ms () >= until_ms)
    paths_tested (paths, path, opening.stage == UPSTREAM_NEGOTIATING,
                  clock_ms ());
  upstream_drop (&opening);
}

int
node_paths_check (struct node *node)
{
  struct paths *paths = resolver_paths (node->resolver);
  uint64_t now_ms = clock_ms ();

  if (node->path == 0 || live_session (node) == 0)
    return -1;
  if (now_ms < node->check_ms)
    return (int) (node->check_ms - now_ms);
  node->check_ms = now_ms + PATHS_CHECK_MS;
  paths_refresh (paths);
  for (int i = 0; i < node->path; i++)
    test_path (node, paths, i);
  if (paths_better (paths, node->path, clock_ms ()) != 0)
    end_session (node, ROUTE_DRAIN, "returning to a preferred path");
  return 0;
}

static void
limit_segments_locked (struct node *node, int fd, const struct segments *lost)
{
  struct sockaddr_storage address;
  socklen_t length = sizeof address;

  if (getpeername (fd, (struct sockaddr *) &address, &length) == -1 ||
      getnameinfo ((struct sockaddr *) &address, length, node->small_path,
                   sizeof node->small_path, NULL, 0, NI_NUMERICHOST) != 0)
    return;
  node->max_segment = segments_next_limit (lost, node->max_segment);
  node->avoid_ms = clock_ms () + SEGMENTS_AVOID_MS;
  proxy_log_locked (node->proxy, PROXY_ERROR,
                    "large packets vanish on the way to %s (path MTU): trying "
                    "at most %d bytes in a packet",
                    node->small_path, node->max_segment);
}

/* Any outage loses large packets.  The path is suspect only if the next session
 * opens, and loses them again.  The node detects the other direction.
 */
void
node_paths_check_mtu_locked (struct node *node)
{
  const struct proxy *proxy = node->proxy;
  bool had_lost = node->has_lost_packets;

  node->has_lost_packets = false;
  for (uint32_t i = 0; i < proxy->conn_count; i++) {
    int fd = proxy->conns[i]->channel.fd;
    struct segments segments = segments_read (fd);

    node->has_lost_packets |= segments.are_lost;
    /* The first connection has carried the handshake and the first requests. */
    if (i == 0 && had_lost && segments_fail_at_once (&segments)) {
      limit_segments_locked (node, fd, &segments);
      node->has_lost_packets = false;
      return;
    }
  }
}
