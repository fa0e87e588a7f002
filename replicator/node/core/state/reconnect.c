/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reconnect.c: schedules the attempts to connect to the peer.  They normally
 * run in the background, with exponential backoff.  If a client is waiting, an
 * attempt starts at once.  Only this file changes core->reconnect.
 */
#include "core/internal.h"
#include "action.h"
#include "reconnect.h"

static struct reconnect *
own (struct core *core)
{
  return (struct reconnect *) &core->reconnect;
}

/* Returns the timeout of a connection attempt while a client waits.  Connecting
 * and the handshake need two round trips in total.  The timeout allows twice
 * that, as a margin.
 */
static uint64_t
shortest_ms (const struct core *core)
{
  enum { ROUND_TRIPS = 4 };
  uint64_t base_rtt_ms = ROUND_TRIPS * core->heartbeat.base_rtt_ms;

  if (base_rtt_ms <= CORE_ATTEMPT_MS)
    return CORE_ATTEMPT_MS;
  return base_rtt_ms < core->config.dead_ms ? base_rtt_ms
                                            : core->config.dead_ms;
}

static void
start (struct core *core)
{
  struct reconnect *reconnect = own (core);
  uint64_t shortest = shortest_ms (core);
  uint64_t timeout = shortest;

  /* The connect timeout is short if a client is waiting.  For attempts in the
   * background, the timeout grows, so that a distant peer can be reached too.
   */
  if (reconnect->number >= reconnect->wanted) {
    timeout += (CORE_ATTEMPT_MS + reconnect->delay_ms) * 4;
    if (timeout > core->config.dead_ms)
      timeout = core->config.dead_ms;
  }
  reconnect->number++;
  reconnect->running = true;
  reconnect->long_timeout = timeout > shortest;
  if (reconnect->number == reconnect->patient && timeout < CORE_PATIENT_MS)
    timeout = CORE_PATIENT_MS;
  action_emit (core, ACT_CONNECT)->version = timeout;
}

/* Requests a new attempt to connect to the peer, and returns the attempt's
 * number.  A background attempt that is already running is cut short.  That
 * attempt could otherwise take a long time if the peer's process is frozen (as
 * by SIGSTOP), because the peer's kernel then accepts the connection but the
 * process never answers.
 */
uint64_t
reconnect_ask (struct core *core)
{
  struct reconnect *reconnect = own (core);

  reconnect->wanted = reconnect->number + 1;
  if (core->config.alone)
    reconnect->number = reconnect->failed = reconnect->wanted;
  if (core->phase != LINK_NONE || core->config.alone)
    return reconnect->wanted;
  if (!reconnect->running)
    start (core);
  else if (reconnect->long_timeout) {
    reconnect->long_timeout = false;
    action_emit (core, ACT_CONNECT)->version = shortest_ms (core);
  }
  return reconnect->wanted;
}

/* Like reconnect_ask, but a busy peer gets time to answer.  No client cuts this
 * attempt short.
 */
uint64_t
reconnect_ask_patiently (struct core *core)
{
  own (core)->patient = reconnect_next (core);
  return reconnect_ask (core);
}

/* Like reconnect_ask, but the last attempt counts if it has failed. */
uint64_t
reconnect_ask_unless_failed (struct core *core)
{
  return core->reconnect.reached ? reconnect_ask (core)
                                 : core->reconnect.failed;
}

/* Returns the number of the next attempt, without requesting it. */
uint64_t
reconnect_next (const struct core *core)
{
  return core->reconnect.number + 1;
}

/* ------------------------------------------------------------- verdicts */

/* Is the peer out of reach, so that this node may go on alone?  ATTEMPT or a
 * later one must have failed, and no link may have come up since.
 */
bool
reconnect_has_failed (const struct core *core, uint64_t attempt)
{
  return core->reconnect.failed >= attempt && !core->reconnect.reached;
}

/* Has ATTEMPT or a later one found a peer whose copy may be newer? */
bool
reconnect_found_newer (const struct core *core, uint64_t attempt)
{
  return core->reconnect.found_newer >= attempt;
}

/* Has ATTEMPT ended, with any result? */
bool
reconnect_has_ended (const struct core *core, uint64_t attempt)
{
  return core->reconnect.number >= attempt && !core->reconnect.running;
}

/* -------------------------------------------------------------- results */

void
reconnect_succeeded (struct core *core)
{
  own (core)->running = false;
  own (core)->reached = true;
}

/* Records that the current connection attempt has ended without a handshake. */
void
reconnect_failed (struct core *core)
{
  own (core)->failed = core->reconnect.number;
  own (core)->reached = false;
}

/* Records that the peer was reached, but the link was dropped after the
 * handshake. IS_NEWER is true if the peer's copy may be newer. If it is false,
 * the attempt counts as failed, as if the peer were unreachable.
 */
void
reconnect_refused (struct core *core, bool is_newer)
{
  own (core)->reached = is_newer;
  if (is_newer)
    own (core)->found_newer = core->reconnect.wanted;
  else
    own (core)->failed = core->reconnect.wanted;
}

/* The peer was not reached.  Schedules the next attempt with a longer delay. */
void
reconnect_later (struct core *core)
{
  struct reconnect *reconnect = own (core);

  reconnect_failed (core);
  reconnect->running = false;
  reconnect->delay_ms = reconnect->delay_ms * 2 + 10;
  if (reconnect->delay_ms > CORE_RECONNECT_MS)
    reconnect->delay_ms = CORE_RECONNECT_MS;
  reconnect->next_ms = core->now_ms + reconnect->delay_ms;
}

/* ------------------------------------------------------ in the background */

/* Schedules the next connection attempt for DELAY_MS from now. */
void
reconnect_in (struct core *core, uint64_t delay_ms)
{
  own (core)->delay_ms = 0;
  own (core)->next_ms = core->now_ms + delay_ms;
}

void
reconnect_now (struct core *core)
{
  own (core)->next_ms = core->now_ms;
}

static bool
may_start (const struct core *core)
{
  return core->phase == LINK_NONE && !core->reconnect.running &&
    !core->disk.failed && !core->stopping;
}

uint64_t
reconnect_deadline (const struct core *core)
{
  return may_start (core) && !core->pause.here && !core->config.alone
    ? core->reconnect.next_ms
    : UINT64_MAX;
}

void
reconnect_tick (struct core *core)
{
  if (core->now_ms >= reconnect_deadline (core))
    start (core);
}

void
reconnect_advance (struct core *core)
{
  if (may_start (core) && core->reconnect.number < core->reconnect.wanted)
    start (core);
}
