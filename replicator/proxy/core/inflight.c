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
  bool is_promised;
  uint64_t promised_ms;
  bool covers; /* a COMMIT that was sent after all older promised writes */
};

struct inflight {
  uint32_t capacity;
  uint32_t count;
  uint32_t replays, promised, commits;
  bool is_ordered;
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
  new->length = kind == INFLIGHT_FLUSH || kind == INFLIGHT_COMMIT ? 0 : length;
  new->is_promised = false;
  table->commits += kind == INFLIGHT_COMMIT;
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

void
inflight_promise (struct inflight *table, uint32_t slot, uint64_t now_ms)
{
  assert (slot == table->youngest && table->slots[slot].kind == INFLIGHT_WRITE);
  table->slots[slot].is_promised = true;
  table->slots[slot].promised_ms = now_ms;
  table->promised++;
}

/* No other request waits for the newest one, so the order stays the same. */
void
inflight_grow (struct inflight *table, uint32_t slot, uint64_t bytes)
{
  struct slot *grown = &table->slots[slot];

  assert (slot == table->youngest && grown->state == NEW);
  grown->length += bytes;
  ranges_leave (table->ranges, slot);
  ranges_enter (table->ranges, slot, grown->offset, grown->length, true);
}

uint64_t
inflight_promised_ms (const struct inflight *table)
{
  uint32_t slot = table->oldest;

  if (table->promised == 0)
    return UINT64_MAX;
  while (!table->slots[slot].is_promised)
    slot = table->slots[slot].after;
  return table->slots[slot].promised_ms;
}

void
inflight_set_ordered (struct inflight *table, bool is_ordered)
{
  table->is_ordered = is_ordered;
}

/* Is a promised write older than SLOT?  With SKIPS_SENT, those in flight do not
 * count.
 */
static bool
follows_promise (const struct inflight *table, uint32_t slot, bool skips_sent)
{
  if (table->promised == 0)
    return false;
  while ((slot = table->slots[slot].before) != NONE)
    if (table->slots[slot].is_promised &&
        !(skips_sent && table->slots[slot].state == SENT))
      return true;
  return false;
}

/* Would the request miss a write that it must cover, if it were sent now? */
static bool
is_early (const struct inflight *table, uint32_t slot)
{
  return table->slots[slot].kind == INFLIGHT_COMMIT &&
    follows_promise (table, slot, table->is_ordered);
}

enum inflight_cover
inflight_cover (const struct inflight *table, uint32_t slot)
{
  if (table->slots[slot].kind != INFLIGHT_COMMIT)
    return INFLIGHT_COVERED;
  if (!table->slots[slot].covers)
    return INFLIGHT_MISSED;
  return follows_promise (table, slot, false) ? INFLIGHT_UNSURE
                                              : INFLIGHT_COVERED;
}

bool
inflight_next_covering (const struct inflight *table, uint32_t *slot)
{
  while (table->commits > 0 && (*slot = table->slots[*slot].after) != NONE) {
    const struct slot *next = &table->slots[*slot];

    if (next->kind == INFLIGHT_COMMIT && next->state == SENT && next->covers)
      return true;
  }
  return false;
}

bool
inflight_may_send (const struct inflight *table, uint32_t slot)
{
  assert (slot < table->capacity);
  assert (table->slots[slot].state != FREE);
  return table->slots[slot].state == REPLAY ||
    (table->slots[slot].state == NEW && table->replays == 0 &&
     ranges_held (table->ranges, slot) && !is_early (table, slot));
}

uint64_t
inflight_sent (struct inflight *table, uint32_t slot, uint64_t now_ms)
{
  assert (inflight_may_send (table, slot));
  table->slots[slot].covers = !is_early (table, slot);
  if (table->slots[slot].is_promised && table->commits > 0)
    for (uint32_t later = slot; later != NONE;
         later = table->slots[later].after)
      table->slots[later].covers = false;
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
  table->promised -= old->is_promised;
  table->commits -= old->kind == INFLIGHT_COMMIT;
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
