/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-route.c: selects the node from which a client reads a snapshot.
 *
 * Each client has a route (route.h), as the volume has.  So if an answer is
 * late, the other nodes are asked, and the first one that has the snapshot gets
 * the requests.  Unlike a backup, that node never refuses.  Two rules keep a
 * reader from changing between nodes that are only busy:
 *
 *   - A request counts as sent when the requests before it are answered.  So a
 *     long queue is not late.
 *   - For SETTLE_MS after a change, answers count as those of a fresh session.
 *     Their time limit is longer, and doubles with each further change.
 *
 * A reader prefers the node on its own host, and returns to it when it is idle.
 * Without such a node, it prefers one that does not serve the volume.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "internal.h"
#include "snapshot-search.h"

enum {
  SETTLE_MS = 10000,
  /* The time until a reader returns.  It doubles if the node is late again,
   * because each read from a disk that hangs blocks a thread of the node.
   */
  RETURN_MIN_MS = 10000,
  RETURN_MAX_MS = 3600000,
};

static void on_searched (struct search *search);

static bool
is_on_this_host (const struct node *node)
{
  return node->parts.local != NULL || node->parts.socket != NULL;
}

static uint64_t
sent_ms (const struct proxy_snapshot *snapshot)
{
  const struct proxy_request *head = TAILQ_FIRST (&snapshot->requests);

  return head != NULL && head->stage == REQUEST_SENT ? snapshot->head_ms
                                                     : ROUTE_NEVER;
}

/* ------------------------------------------------------------ the actions */

/* Only the first of several readers logs that a node is late. */
static void
leave_late_node (struct proxy_snapshot *snapshot, uint32_t index,
                 uint64_t waited_ms)
{
  struct proxy *proxy = snapshot->proxy;
  struct node *node = &proxy->nodes[index];
  uint64_t now_ms = clock_ms ();

  if (now_ms >= node->late_until_ms && waited_ms > 0)
    proxy_log_locked (proxy, PROXY_NOTICE,
                      "%s at %s left: no answer for %" PRIu64 " ms",
                      snapshot->name, node->uri, waited_ms);
  node->late_until_ms = now_ms + RETURN_MIN_MS;
  snapshot->was_late = true;
  if (index == snapshot->route.config.home)
    snapshot->return_gap_ms = MIN (2 * snapshot->return_gap_ms, RETURN_MAX_MS);
}

static void
adopt (struct proxy_snapshot *snapshot, uint64_t now_ms)
{
  if (snapshot->was_late)
    snapshot->settled_ms = now_ms + SETTLE_MS;
  snapshot->was_late = false;
  snapshot->return_ms = now_ms + snapshot->return_gap_ms;
}

/* If this fails, the route ends the attempt at its deadline. */
static void
begin_search (struct proxy_snapshot *snapshot, const struct route_step *step)
{
  struct search wanted = {
    .proxy = snapshot->proxy,
    .owner = snapshot,
    .ended = on_searched,
    .ask = *step,
  };

  if (snapshot->route.round_next == 1) {
    snapshot->refused = snapshot->unreachable = 0;
    snapshot->why[0] = '\0';
  }
  memcpy (wanted.name, snapshot->name, sizeof wanted.name);
  memcpy (wanted.description, snapshot->description, sizeof wanted.description);
  snapshot->search = snapshot_search_begin (&wanted);
  snapshot->unreachable += snapshot->search == NULL;
}

/* Passes an event to the route, and carries out its decision.  Returns true if
 * the node that has just accepted is to be used.
 */
static bool
step_route (struct proxy_snapshot *snapshot, enum route_event_type type)
{
  struct route *route = &snapshot->route;
  struct route_event event = { .type = type,
                               .now_ms = clock_ms (),
                               .attempt = route->attempt,
                               .sent_ms = sent_ms (snapshot) };
  uint32_t node = route->node;
  bool is_probe = route->in_round;
  struct route_step step;

  if (snapshot->proxy->stopping)
    return false;
  event.fresh = MIN (event.sent_ms, event.now_ms) < snapshot->settled_ms;
  step = route_step (route, &event);
  if (step.abandon && type == ROUTE_LOST_TIMEOUT)
    leave_late_node (snapshot, node, 0);
  else if (step.abandon && type != ROUTE_LOST_EOF && (is_probe || !step.adopt))
    leave_late_node (snapshot, node,
                     event.now_ms - MIN (event.sent_ms, event.now_ms));
  if (step.abandon)
    snapshot_disconnect (snapshot);
  if (step.adopt)
    adopt (snapshot, event.now_ms);
  if (step.ask == ROUTE_ASK_OPEN)
    begin_search (snapshot, &step);
  /* A reader tells no node that another one is unreachable. */
  if (step.ask == ROUTE_ASK_PING)
    step_route (snapshot, ROUTE_REACHED);
  snapshot->proxy->tick_ms = 0; /* the deadline may have changed */
  return step.adopt;
}

/* ------------------------------------------------------------- the events */

static void
on_failed (struct proxy_snapshot *snapshot, const struct search *search)
{
  size_t length = strlen (snapshot->why);

  snprintf (snapshot->why + length, sizeof snapshot->why - length, "%s%.1000s",
            length > 0 ? "; " : "", search->why);
  snapshot->refused += search->refused;
  snapshot->unreachable += search->refused == 0 || search->unreachable > 0;
  if (search->refused == 0)
    snapshot->proxy->nodes[search->ask.node].late_until_ms = clock_ms () +
      RETURN_MIN_MS;
  uint32_t failed_rounds = snapshot->route.failed_rounds;

  step_route (snapshot,
              search->refused > 0 ? ROUTE_REFUSED : ROUTE_UNREACHABLE);
  if (snapshot->conn == NULL && snapshot->route.failed_rounds > failed_rounds)
    snapshot_missing (snapshot);
}

static void
on_searched (struct search *search)
{
  struct proxy_snapshot *snapshot = search->owner;

  snapshot->search = NULL;
  if (search->list == NULL &&
      (search->conn == NULL || conn_watch (search->conn) == -1))
    on_failed (snapshot, search);
  else if (step_route (snapshot, ROUTE_ACCEPTED))
    snapshot_found (snapshot, search);
}

void
snapshot_route_lost (struct proxy_snapshot *snapshot,
                     enum route_event_type type, const char *why)
{
  struct proxy *proxy = snapshot->proxy;
  const struct route *route = &snapshot->route;

  proxy_log_locked (proxy, PROXY_NOTICE, "%s at %s is lost: %s", snapshot->name,
                    proxy->nodes[route->node].uri, why);
  snapshot_disconnect (snapshot);
  if (type != ROUTE_LOST_TIMEOUT && route->node == route->config.home)
    snapshot->return_gap_ms = RETURN_MIN_MS;
  /* A reader has no writes to wait for. */
  step_route (snapshot, type == ROUTE_LOST_TIMEOUT ? type : ROUTE_LOST_EOF);
}

/* A search keeps its deadlines itself.  Without a connection, nodes are only
 * asked while the client waits.
 */
uint64_t
snapshot_route_deadline (const struct proxy_snapshot *snapshot)
{
  if (snapshot->search != NULL || snapshot->proxy->stopping ||
      (snapshot->known && TAILQ_EMPTY (&snapshot->requests)))
    return ROUTE_NEVER;
  return route_deadline (&snapshot->route, sent_ms (snapshot));
}

void
snapshot_route_tick (struct proxy_snapshot *snapshot)
{
  const struct proxy *proxy = snapshot->proxy;
  const struct node *home = &proxy->nodes[snapshot->route.config.home];
  uint64_t now_ms = proxy->now_us / 1000;

  if (snapshot->search != NULL ||
      (snapshot->conn == NULL && snapshot_route_deadline (snapshot) > now_ms))
    return;
  step_route (snapshot, ROUTE_TICK);
  if (is_on_this_host (home) && TAILQ_EMPTY (&snapshot->requests) &&
      now_ms >= MAX (snapshot->return_ms, home->late_until_ms)) {
    snapshot->return_ms = now_ms + snapshot->return_gap_ms;
    step_route (snapshot, ROUTE_RETURN);
  }
}

void
snapshot_route_start (struct proxy_snapshot *snapshot)
{
  const struct proxy *proxy = snapshot->proxy;
  uint32_t count = proxy->config.nodes;
  struct route_config config = { .nodes = count,
                                 .timeout_ms = proxy->config.timeout_ms,
                                 .seed = proxy_random_id (),
                                 .home = (proxy->session.node + 1) % count };

  for (uint32_t i = 0; i < count; i++)
    if (is_on_this_host (&proxy->nodes[i]) &&
        !is_on_this_host (&proxy->nodes[config.home]))
      config.home = i;
  config.first = clock_ms () < proxy->nodes[config.home].late_until_ms
    ? (config.home + 1) % count
    : config.home;
  route_init (&snapshot->route, &config);
  snapshot->return_gap_ms = RETURN_MIN_MS;
  step_route (snapshot, ROUTE_START);
}

void
snapshot_route_stop (struct proxy_snapshot *snapshot)
{
  if (snapshot->search != NULL)
    snapshot_search_cancel (snapshot->search);
  snapshot->search = NULL;
}
