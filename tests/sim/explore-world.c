/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-world.c: the clock, the order of events, and the faults that last
 * for some time.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "core-actions.h"
#include "explore.h"

struct world world;
struct bounds bounds;

/* ------------------------------------------------------------------- time */

void
world_stall (unsigned node, enum stall what, uint64_t ms)
{
  uint64_t *until_ms = &world.nodes[node].until_ms[what];

  if (ms > 0 && world.now_ms + ms > *until_ms)
    *until_ms = world.now_ms + ms;
}

void
world_wake_at (uint64_t *next_ms, uint64_t ms)
{
  if (ms <= world.now_ms)
    ms = world.now_ms + 1;
  if (ms < *next_ms)
    *next_ms = ms;
}

static void
pass_time (void)
{
  uint64_t next_ms = world.fault_ms + REST_MS + 1;

  for (unsigned n = 0; n < NODES; n++) {
    const struct node_model *node = &world.nodes[n];

    for (unsigned i = 0; i < STALLS; i++)
      if (node->until_ms[i] != 0)
        world_wake_at (&next_ms, node->until_ms[i]);
    if (is_running (n))
      world_wake_at (&next_ms, core_deadline (cores[n]));
    if (node->process.dial_until_ms > world.now_ms)
      world_wake_at (&next_ms, node->process.dial_until_ms);
  }
  client_wake_at (&next_ms);
  world.now_ms = next_ms;
  if (next_ms > world.fault_ms + REST_MS)
    violation ("the pair does not come to rest");
  for (unsigned n = 0; n < NODES; n++)
    for (unsigned i = 0; i < STALLS; i++)
      if (world.nodes[n].until_ms[i] <= next_ms)
        world.nodes[n].until_ms[i] = 0;
}

static bool
is_anything_stalled (void)
{
  static const uint64_t none[STALLS];

  return memcmp (world.nodes[0].until_ms, none, sizeof none) != 0 ||
    memcmp (world.nodes[1].until_ms, none, sizeof none) != 0;
}

/* ---------------------------------------------------------------- choices */

static void
list_events (struct choices *events)
{
  events->count = 0;
  client_events (events);
  server_events (events);
  for (unsigned n = 0; n < NODES; n++)
    link_events (n, events);
  for (unsigned n = 0; n < NODES; n++)
    key_events (n, events);
  for (unsigned n = 0; n < NODES; n++)
    node_events (n, events);
}

static void
offer_stalls (unsigned node, struct choices *choices)
{
  if (!is_running (node))
    return;
  for (unsigned is_long = 0; is_long < 2; is_long++) {
    if (kind_allowed (F_FREEZE))
      offer (choices, F_FREEZE, node, is_long);
    if (kind_allowed (F_SLOW) && !is_stalled (node, STALL_DISK))
      offer (choices, F_SLOW, node, is_long);
  }
  if (kind_allowed (F_HIDE) && !is_stalled (node, STALL_HIDDEN))
    offer (choices, F_HIDE, node, 0);
}

static void
offer_faults (struct choices *choices)
{
  for (unsigned n = 0; n < NODES; n++) {
    node_faults (n, choices);
    key_faults (n, choices);
    offer_stalls (n, choices);
  }
  link_faults (choices);
  client_faults (choices);
}

static bool
is_held (choice c)
{
  for (uint32_t i = 0; i < world.held_count; i++)
    if (world.held[i] == c)
      return true;
  return false;
}

/* A run deviates only at other events.  Stalls delay these ones too. */
static bool
is_routine (choice c)
{
  return choice_kind (c) == E_TICK ||
    (choice_kind (c) == E_FRAME &&
     is_heartbeat (&world.ends[choice_node (c)].inbox[0].frame));
}

/* Returns the first event that is not held back, or E_TIME. */
static choice
first_free (const struct choices *events, uint32_t *free_count)
{
  choice first = E_TIME;

  *free_count = 0;
  for (uint32_t i = 0; i < events->count; i++)
    if (!is_held (events->list[i]) && (*free_count)++ == 0)
      first = events->list[i];
  return first;
}

void
world_choices (struct choices *choices)
{
  static struct choices events;
  uint32_t free_count;

  list_events (&events);
  choice first = first_free (&events, &free_count);

  choices->count = 0;
  if (free_count > 0 ||
      (events.count == 0 && (is_anything_stalled () || !check_at_rest ())))
    choices->list[choices->count++] = first;
  if (free_count > 0 && is_routine (first))
    return;
  for (uint32_t i = 0; i < events.count; i++)
    if (is_held (events.list[i]) ||
        (world.holds_left == EVERY_ORDER && events.list[i] != first))
      choices->list[choices->count++] = events.list[i];
  if (free_count > 1 && world.holds_left > 0 && world.holds_left <= HOLDS)
    offer (choices, E_HOLD, 0, 0);
  if (world.faults_left > 0)
    offer_faults (choices);
}

static void
hold (void)
{
  static struct choices events;
  uint32_t free_count;

  list_events (&events);
  world.held[world.held_count] = first_free (&events, &free_count);
  world.held_count++;
  world.holds_left--;
}

/* C has happened.  Forgets it, and all held events when time passes. */
static void
release (choice c)
{
  uint32_t kept = 0;

  for (uint32_t i = 0; i < world.held_count; i++) {
    choice held = world.held[i];

    world.held[i] = 0;
    if (held != c && c != E_TIME)
      world.held[kept++] = held;
  }
  world.held_count = kept;
}

static bool
choose_here (choice c)
{
  uint64_t ms = choice_detail (c) != 0 ? LONG_MS : SHORT_MS;

  switch (choice_kind (c)) {
  case E_TIME: pass_time (); break;
  case E_HOLD: hold (); break;
  case F_FREEZE: world_stall (choice_node (c), STALL_FROZEN, ms); break;
  case F_SLOW: world_stall (choice_node (c), STALL_DISK, ms); break;
  case F_HIDE: world_stall (choice_node (c), STALL_HIDDEN, LONG_MS); break;
  default: return false;
  }
  return true;
}

void
world_choose (choice c)
{
  if (choice_kind (c) >= F_KILL) {
    world.faults_left--;
    world.fault_ms = world.now_ms;
  }
  release (c);
  bool is_taken = choose_here (c) || node_choose (c) || link_choose (c) ||
    key_choose (c) || server_choose (c) || client_choose (c);

  assert (is_taken);
  check_world ();
}

void
world_begin (void)
{
  static struct choices choices;

  memset (&world, 0, sizeof world);
  world.now_ms = world.fault_ms = 1000000;
  for (unsigned n = 0; n < NODES; n++) {
    cores[n] = NULL;
    node_blank (n);
  }
  core_place_init ();
  client_begin ();
  world.client.script = "1f.z";
  for (world_choices (&choices); !bounds.fresh && choices.count > 0;
       world_choices (&choices))
    world_choose (choices.list[0]);
  world.client.hosts[1].shown = world.client.hosts[0].shown;
  world.client.script = bounds.script;
  world.fault_ms = world.now_ms;
  world.faults_left = bounds.faults;
  world.holds_left = bounds.holds;
}

void
world_tell (choice c)
{
#define WORDS(name, words) words,
  static const char *const words[] = { CHOICES (WORDS) };
  char text[160];

  if (c == E_TIME || is_routine (c))
    return;
  snprintf (text, sizeof text, words[choice_kind (c)],
            letter (choice_node (c)));
  tell ("%s%7llu ms  %s (%u)", choice_kind (c) >= F_KILL ? "FAULT " : "",
        (unsigned long long) world.now_ms, text, choice_detail (c));
}
