/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * inflight.c: the requests in flight.  A slot has one of these states:
 *
 *   FREE -begin-> NEW -sent-> SENT -answered-> NEW -end-> FREE
 *                              |                ^
 *                             lost             answered
 *                              v                |
 *                            REPLAY ---sent---> SENT
 *
 * A request may end in any state.  It holds or awaits its range lock from begin
 * to end, even if its session is lost.  A request gets the lock before it is
 * first sent, and keeps it.  Therefore replayed requests never wait for each
 * other.
 *
 * A tag has the slot in its low 16 bits, and a unique number in the others.
 */
#include <assert.h>
#include <stdlib.h>

#include "core/structures/range-locks.h"
#include "inflight.h"

enum { NONE = UINT32_MAX, SLOT_BITS = 16 };

enum state { FREE, NEW, SENT, REPLAY };

struct slot {
  enum state state;
  uint32_t before; /* previous slot in order of arrival, or NONE */
  uint32_t after;  /* next slot in that order, or in the free list */
  uint64_t offset;
  uint64_t length;
  enum inflight_kind kind;
  uint64_t tag; /* changes each time the request is sent */
  uint64_t sent_ms;
};

struct inflight {
  uint32_t capacity;
  uint32_t count;
  uint32_t replays;
  uint32_t oldest;
  uint32_t youngest;
  uint32_t free;
  uint64_t sendings;
  struct ranges *ranges;
  struct slot slots[];
};

struct inflight *
inflight_new (uint32_t capacity)
{
  struct inflight *table;
  uint32_t i;

  assert (capacity >= 1);
  assert (capacity <= INFLIGHT_MAX);
  table = calloc (1,
                  sizeof *table + (size_t) capacity * sizeof table->slots[0]);
  if (table == NULL)
    return NULL;
  table->ranges = ranges_new (capacity);
  if (table->ranges == NULL) {
    free (table);
    return NULL;
  }
  table->capacity = capacity;
  table->oldest = table->youngest = NONE;
  for (i = 0; i < capacity; i++)
    table->slots[i].after = i + 1 < capacity ? i + 1 : NONE;
  return table;
}

void
inflight_free (struct inflight *table)
{
  if (table != NULL)
    ranges_free (table->ranges);
  free (table);
}

static void
set_state (struct inflight *table, uint32_t slot, enum state state)
{
  table->replays -= table->slots[slot].state == REPLAY;
  table->slots[slot].state = state;
  table->replays += state == REPLAY;
}

bool
inflight_begin (struct inflight *table, enum inflight_kind kind,
                uint64_t offset, uint64_t length, uint32_t *slot)
{
  struct slot *new;

  if (table->free == NONE)
    return false;
  *slot = table->free;
  new = &table->slots[*slot];
  assert (new->state == FREE);
  table->free = new->after;
  new->kind = kind;
  new->offset = offset;
  new->length = kind == INFLIGHT_FLUSH ? 0 : length;
  new->before = table->youngest;
  new->after = NONE;
  if (table->youngest != NONE)
    table->slots[table->youngest].after = *slot;
  else
    table->oldest = *slot;
  table->youngest = *slot;
  table->count++;
  set_state (table, *slot, NEW);
  ranges_enter (table->ranges, *slot, new->offset, new->length,
                kind == INFLIGHT_WRITE);
  return true;
}

bool
inflight_may_send (const struct inflight *table, uint32_t slot)
{
  assert (slot < table->capacity);
  assert (table->slots[slot].state != FREE);
  return table->slots[slot].state == REPLAY ||
    (table->slots[slot].state == NEW && table->replays == 0 &&
     ranges_held (table->ranges, slot));
}

uint64_t
inflight_sent (struct inflight *table, uint32_t slot, uint64_t now_ms)
{
  assert (inflight_may_send (table, slot));
  set_state (table, slot, SENT);
  table->slots[slot].tag = ++table->sendings << SLOT_BITS | slot;
  table->slots[slot].sent_ms = now_ms;
  return table->slots[slot].tag;
}

bool
inflight_answered (struct inflight *table, uint64_t tag, uint32_t *slot)
{
  *slot = (uint32_t) (tag & ((1u << SLOT_BITS) - 1));
  if (*slot >= table->capacity || table->slots[*slot].state != SENT ||
      table->slots[*slot].tag != tag)
    return false;
  set_state (table, *slot, NEW);
  return true;
}

void
inflight_lost (struct inflight *table)
{
  uint32_t slot;

  for (slot = table->oldest; slot != NONE; slot = table->slots[slot].after)
    if (table->slots[slot].state == SENT)
      set_state (table, slot, REPLAY);
}

uint32_t
inflight_replays (const struct inflight *table)
{
  return table->replays;
}

bool
inflight_next (const struct inflight *table, uint32_t *slot)
{
  *slot = *slot == NONE ? table->oldest : table->slots[*slot].after;
  while (*slot != NONE && !inflight_may_send (table, *slot))
    *slot = table->slots[*slot].after;
  return *slot != NONE;
}

void
inflight_end (struct inflight *table, uint32_t slot)
{
  struct slot *old = &table->slots[slot];
  uint32_t ready;

  assert (slot < table->capacity);
  assert (old->state != FREE);
  set_state (table, slot, FREE);
  ranges_leave (table->ranges, slot);
  /* Discard the list of newly granted range locks.  It is not needed, because
   * inflight_may_send checks each lock with ranges_held.
   */
  while (ranges_next (table->ranges, &ready))
    ;
  if (old->before != NONE)
    table->slots[old->before].after = old->after;
  else
    table->oldest = old->after;
  if (old->after != NONE)
    table->slots[old->after].before = old->before;
  else
    table->youngest = old->before;
  old->after = table->free;
  table->free = slot;
  table->count--;
}

uint64_t
inflight_sent_ms (const struct inflight *table)
{
  uint64_t oldest_ms = UINT64_MAX;
  uint32_t slot;

  for (slot = table->oldest; slot != NONE; slot = table->slots[slot].after)
    if (table->slots[slot].state == SENT &&
        table->slots[slot].sent_ms < oldest_ms)
      oldest_ms = table->slots[slot].sent_ms;
  return oldest_ms;
}

uint32_t
inflight_count (const struct inflight *table)
{
  return table->count;
}

static bool
is_conflict (const struct slot *a, const struct slot *b)
{
  return (a->kind == INFLIGHT_WRITE || b->kind == INFLIGHT_WRITE) &&
    a->length > 0 && b->length > 0 && a->offset < b->offset + b->length &&
    b->offset < a->offset + a->length;
}

void
inflight_check (const struct inflight *table)
{
  uint32_t count = 0, replays = 0, a, b;

  for (a = table->oldest; a != NONE; a = table->slots[a].after) {
    count++;
    replays += table->slots[a].state == REPLAY;
    assert (table->slots[a].state != FREE);
    if (table->slots[a].state == NEW)
      continue;
    /* Invariant: no older request in the table conflicts with this one. */
    assert (ranges_held (table->ranges, a));
    for (b = table->oldest; b != a; b = table->slots[b].after)
      assert (!is_conflict (&table->slots[a], &table->slots[b]));
  }
  assert (count == table->count);
  assert (replays == table->replays);
  ranges_check (table->ranges);
}
