/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * route.c: decides where the proxy connects next, see route.h.
 *
 * The proxy tries the nodes one after another; one pass over them is a "round".
 * The node that served most recently comes first, because it answers at once if
 * it merely ended the session or was restarted.  Nodes that could not be
 * reached in the last round come last, because each may need the whole time
 * limit.
 *
 * A node that refuses is asked again in the next round.  If another node could
 * not be reached, the proxy reports this in the handshake.  A backup cannot
 * otherwise know that the proxy is cut off from the primary.  While its link
 * works, the backup takes over only after such a report.
 */
#include <assert.h>
#include <string.h>

#include "route.h"

/* -------------------------------------------------------------- helpers */

/* Returns a random number (xorshift64*).  The jitter keeps proxies from
 * reconnecting all at once.
 */
static uint64_t
next_random (struct route *route)
{
  route->random ^= route->random >> 12;
  route->random ^= route->random << 25;
  route->random ^= route->random >> 27;
  return route->random * 0x2545f4914f6cdd1d;
}

/* Returns how long to pause before the next round of connection attempts.  Half
 * of the pause is random.
 */
static uint64_t
pause_ms (struct route *route)
{
  uint64_t nominal = ROUTE_PAUSE_MIN_MS;
  uint32_t i = 1;

  if (route->live) {
    nominal = ROUTE_PROBE_PAUSE_MS;
    i = ROUTE_PROBES_QUICK;
  }
  for (; i < route->failed_rounds && nominal < ROUTE_PAUSE_MAX_MS; i++)
    nominal *= 2;
  if (nominal > ROUTE_PAUSE_MAX_MS)
    nominal = ROUTE_PAUSE_MAX_MS;
  return nominal / 2 + next_random (route) % (nominal / 2 + 1);
}

static uint64_t
at_least_1 (uint64_t ms)
{
  return ms > 0 ? ms : 1;
}

/* Returns how long a request may wait before its answer counts as late.  The
 * limit for a session's first answer doubles each time it expires.  Otherwise a
 * slow disk could make every new session time out.
 */
static uint64_t
stall_ms (const struct route *route)
{
  uint64_t timeout_ms = route->config.timeout_ms;

  if (route->fresh)
    return timeout_ms << route->answer_backoff;
  return at_least_1 (timeout_ms >>
                     (ROUTE_PROBE_BACKOFF_MAX - route->probe_backoff));
}

static uint64_t
ping_limit_ms (const struct route *route)
{
  uint64_t limit_ms = route->config.timeout_ms / 4;

  return limit_ms > ROUTE_PING_MIN_MS ? limit_ms : ROUTE_PING_MIN_MS;
}

/* Did a node other than NODE have this result when it was last asked? */
static bool
another_was (const struct route *route, uint32_t node, enum route_result result)
{
  uint32_t other;

  for (other = 0; other < route->config.nodes; other++)
    if (other != node && route->last[other] == result)
      return true;
  return false;
}

/* Is it time to ping the node of the live session?  While that node's answers
 * are late, the proxy asks the other nodes for a session, and they may refuse.
 * If the ping fails, the proxy tells them that the node is unreachable, which
 * allows a backup to take over.  With only one node, the result is only logged.
 */
static bool
is_ping_due (const struct route *route, uint64_t now_ms, uint64_t sent_ms)
{
  uint64_t timeout_ms = route->config.timeout_ms;

  return now_ms - sent_ms >= timeout_ms - timeout_ms / 4 &&
    (!route->pinged || now_ms - route->ping_ms >= timeout_ms) &&
    (route->config.nodes == 1 ||
     another_was (route, route->node, ROUTE_WAS_REFUSED));
}

static bool
is_stalled (const struct route *route, uint64_t now_ms, uint64_t sent_ms)
{
  return route->live && sent_ms != ROUTE_NEVER && now_ms >= sent_ms &&
    now_ms - sent_ms >= stall_ms (route);
}

/* Forgets the result of the last connection attempt to each node, and resets
 * the backoff.  The next round of attempts may then begin at once.
 */
static void
reset_rounds (struct route *route, uint64_t now_ms)
{
  memset (route->last, 0, sizeof route->last);
  route->in_round = false;
  route->failed_rounds = 0;
  route->round_at_ms = now_ms;
  route->pinged = false;
}

static void
begin_round (struct route *route)
{
  uint32_t pass, i;

  route->in_round = true;
  route->round_count = 0;
  route->round_next = 0;
  /* The node that has the live session is only pinged.  It comes first, so
   * that the proxy can tell the other nodes whether that node is reachable.
   */
  if (route->live)
    route->round[route->round_count++] = route->node;
  for (pass = 0; pass < 2; pass++)
    for (i = 0; i < route->config.nodes; i++) {
      uint32_t node = (route->node + i) % route->config.nodes;
      bool late = route->last[node] == ROUTE_WAS_UNREACHABLE;

      if (late == (pass == 1) && !(route->live && node == route->node))
        route->round[route->round_count++] = node;
    }
}

static void
ask (struct route *route, uint32_t node, uint64_t now_ms,
     struct route_step *step)
{
  uint64_t limit_ms;

  route->ask = route->live && node == route->node ? ROUTE_ASK_PING
                                                  : ROUTE_ASK_OPEN;
  limit_ms = route->ask == ROUTE_ASK_PING ? ping_limit_ms (route)
                                          : ROUTE_OPEN_MS;
  route->ask_node = node;
  route->ask_until_ms = now_ms + limit_ms;
  route->attempt++;
  step->ask = route->ask;
  step->node = node;
  step->attempt = route->attempt;
  step->unreachable = route->ask == ROUTE_ASK_OPEN &&
    route->last[node] == ROUTE_WAS_REFUSED &&
    (route->config.nodes == 1 ||
     another_was (route, node, ROUTE_WAS_UNREACHABLE));
  step->result_deadline_ms = route->ask_until_ms;
  step->handshake_deadline_ms = now_ms + route->config.timeout_ms;
  if (step->handshake_deadline_ms > step->result_deadline_ms)
    step->handshake_deadline_ms = step->result_deadline_ms;
}

/* ---------------------------------------------------------------- events */

static void
on_lost (struct route *route, enum route_event_type type, uint64_t now_ms,
         struct route_step *step)
{
  step->abandon = true;
  route->live = false;
  route->drain_until_ms = ROUTE_NEVER;
  reset_rounds (route, now_ms);
  if (type == ROUTE_LOST_TIMEOUT)
    route->node = (route->node + 1) % route->config.nodes;
  /* An open that is in progress may succeed, so wait for it.  The result of a
   * ping is not needed any more.
   */
  if (route->ask == ROUTE_ASK_PING)
    route->ask = ROUTE_ASK_NONE;
}

static void
begin_drain (struct route *route, uint64_t now_ms)
{
  if (route->live && !route_is_draining (route))
    route->drain_until_ms = now_ms + route->config.timeout_ms;
}

/* Has a probe found the new primary of a switchover, while the old one may
 * still answer writes?
 */
static bool
overtakes_writes (const struct route *route, const struct route_event *event)
{
  return route->live && event->writing && event->has_backup &&
    route->last[route->node] != ROUTE_WAS_UNREACHABLE;
}

static void
on_accepted (struct route *route, uint64_t now_ms, struct route_step *step)
{
  step->abandon = route->live;
  step->adopt = true;
  route->live = true;
  route->drain_until_ms = ROUTE_NEVER;
  route->probe_backoff = 0;
  route->node = route->ask_node;
  route->ask = ROUTE_ASK_NONE;
  reset_rounds (route, now_ms);
}

static void
on_answer (struct route *route, enum route_result result)
{
  route->last[route->ask_node] = result;
  route->ask = ROUTE_ASK_NONE;
}

static void
on_event (struct route *route, const struct route_event *event,
          struct route_step *step)
{
  bool is_answer = route->ask != ROUTE_ASK_NONE &&
    event->attempt == route->attempt;

  switch (event->type) {
  case ROUTE_START: reset_rounds (route, event->now_ms); break;
  case ROUTE_TICK:
    if (route->ask != ROUTE_ASK_NONE && event->now_ms >= route->ask_until_ms)
      on_answer (route, ROUTE_WAS_UNREACHABLE);
    break;
  case ROUTE_ACCEPTED:
    if (!is_answer || route->ask != ROUTE_ASK_OPEN)
      break;
    if (overtakes_writes (route, event)) {
      begin_drain (route, event->now_ms);
      on_answer (route, ROUTE_WAS_REFUSED);
    }
    else
      on_accepted (route, event->now_ms, step);
    break;
  case ROUTE_REFUSED:
    if (is_answer)
      on_answer (route, ROUTE_WAS_REFUSED);
    break;
  case ROUTE_REACHED:
    if (is_answer)
      on_answer (route, ROUTE_WAS_REACHED);
    break;
  case ROUTE_UNREACHABLE:
    if (is_answer)
      on_answer (route, ROUTE_WAS_UNREACHABLE);
    break;
  case ROUTE_RETURN:
    if (route->live && route->ask == ROUTE_ASK_NONE &&
        route->node != route->config.home)
      ask (route, route->config.home, event->now_ms, step);
    break;
  case ROUTE_DRAIN: begin_drain (route, event->now_ms); break;
  case ROUTE_LOST_EOF:
  case ROUTE_LOST_SHUTDOWN:
  case ROUTE_LOST_TIMEOUT:
    if (route->live)
      on_lost (route, event->type, event->now_ms, step);
    break;
  }
}

/* Leaves a session that is drained, or whose node does not answer in time. */
static void
advance_drain (struct route *route, const struct route_event *event,
               struct route_step *step)
{
  if (!event->writing)
    on_lost (route, ROUTE_LOST_SHUTDOWN, event->now_ms, step);
  else if (event->now_ms >= route->drain_until_ms)
    on_lost (route, ROUTE_LOST_TIMEOUT, event->now_ms, step);
}

/* Stops probing the other nodes, because the live session answers in time.  If
 * probing had begun, it was unnecessary (a false alarm).  The proxy then waits
 * longer before it probes the next time.
 */
static void
end_probing (struct route *route, uint64_t now_ms)
{
  if (route->failed_rounds > 0 || route->in_round) {
    if (route->probe_backoff < ROUTE_PROBE_BACKOFF_MAX)
      route->probe_backoff++;
    route->false_alarm_ms = now_ms;
  }
  else if (now_ms - route->false_alarm_ms >= ROUTE_BACKOFF_RESET_MS)
    route->probe_backoff = 0;
  reset_rounds (route, now_ms);
}

/* Asks the next node in this round of connection attempts for a session.  A
 * node that already has the live session is only pinged, if a ping is due.
 * Returns false if no node is left in the round.
 */
static bool
ask_next (struct route *route, const struct route_event *event,
          struct route_step *step)
{
  while (route->round_next < route->round_count) {
    uint32_t node = route->round[route->round_next++];

    if (route->live && node == route->node) {
      if (!is_ping_due (route, event->now_ms, event->sent_ms))
        continue;
      route->pinged = true;
      route->ping_ms = event->now_ms;
    }
    ask (route, node, event->now_ms, step);
    return true;
  }
  return false;
}

/* Starts the next connection attempt or ping when it is due.  Called only while
 * no attempt is in progress.
 */
static void
advance (struct route *route, const struct route_event *event,
         struct route_step *step)
{
  uint64_t now_ms = event->now_ms;

  if (route->live && !is_stalled (route, now_ms, event->sent_ms)) {
    end_probing (route, now_ms);
    return;
  }
  if (route->live && event->fresh && route->config.nodes > 1) {
    if (route->answer_backoff < ROUTE_ANSWER_BACKOFF_MAX)
      route->answer_backoff++;
    on_lost (route, ROUTE_LOST_TIMEOUT, now_ms, step);
  }
  if (!route->in_round) {
    if (now_ms < route->round_at_ms)
      return;
    begin_round (route);
  }
  if (ask_next (route, event, step))
    return;
  route->in_round = false;
  route->failed_rounds++;
  route->round_at_ms = now_ms + pause_ms (route);
}

void
route_init (struct route *route, const struct route_config *config)
{
  assert (config->nodes >= 1);
  assert (config->nodes <= ROUTE_NODES_MAX);
  assert (config->timeout_ms >= 1);
  assert (config->first < config->nodes && config->home < config->nodes);
  memset (route, 0, sizeof *route);
  route->config = *config;
  route->node = config->first;
  route->random = config->seed != 0 ? config->seed : 1;
  route->round_at_ms = route->drain_until_ms = ROUTE_NEVER;
}

struct route_step
route_step (struct route *route, const struct route_event *event)
{
  struct route_step step = { 0 };

  route->fresh = event->fresh;
  if (route->live && !event->fresh)
    route->answer_backoff = 0;
  if (event->idle)
    route->probe_backoff = 0;
  on_event (route, event, &step);
  if (route_is_draining (route))
    advance_drain (route, event, &step);
  /* Skip advance() if a new session was just adopted.  event->sent_ms still
   * refers to the old session, so the new one would wrongly appear stalled.
   */
  if (route->ask == ROUTE_ASK_NONE && !step.adopt)
    advance (route, event, &step);
  route_check (route);
  return step;
}

bool
route_is_draining (const struct route *route)
{
  return route->drain_until_ms != ROUTE_NEVER;
}

static uint64_t
ask_deadline (const struct route *route, uint64_t sent_ms)
{
  uint64_t due_ms;

  if (route->ask != ROUTE_ASK_NONE)
    return route->ask_until_ms;
  if (!route->live)
    return route->round_at_ms;
  if (sent_ms == ROUTE_NEVER)
    return ROUTE_NEVER;
  due_ms = sent_ms + stall_ms (route);
  return due_ms > route->round_at_ms ? due_ms : route->round_at_ms;
}

uint64_t
route_deadline (const struct route *route, uint64_t sent_ms)
{
  uint64_t due_ms = ask_deadline (route, sent_ms);

  return due_ms < route->drain_until_ms ? due_ms : route->drain_until_ms;
}

void
route_check (const struct route *route)
{
  assert (route->node < route->config.nodes);
  assert (route->live || !route_is_draining (route));
  assert (route->round_count <= route->config.nodes);
  assert (route->round_next <= route->round_count);
  if (route->ask != ROUTE_ASK_NONE)
    assert (route->ask_node < route->config.nodes);
  /* While a session is live, only its node is pinged, and only the other nodes
   * are asked for a new session.  Without a live session, no node is pinged.
   */
  if (route->ask == ROUTE_ASK_PING)
    assert (route->live && route->ask_node == route->node);
  if (route->ask == ROUTE_ASK_OPEN && route->live)
    assert (route->ask_node != route->node);
}
