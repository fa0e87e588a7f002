/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * range-locks.c: byte-range locks, granted in order of arrival.
 *
 * Entries are in a fixed array, indexed by tag, and linked from the oldest to
 * the youngest.  Each entry counts the older entries that it has to wait for
 * ("blockers").  When an entry leaves, the counts of the younger ones that
 * waited for it decrease.  An entry whose count becomes zero is put on the
 * ready queue, which ranges_next empties.
 *
 * Each operation is linear in the number of entries, which is limited by the
 * queue depth of the clients.
 *
 * Pure: no I/O, no threads, no allocation after ranges_new.
 */
#include <assert.h>
#include <stdlib.h>

#include "range-locks.h"

static const uint32_t NONE = UINT32_MAX; /* end of a list */

/* Tags of the previous and the next entry in a list; NONE at the list's ends.
 */
struct neighbours {
  uint32_t before;
  uint32_t after;
};

struct list {
  uint32_t first;
  uint32_t last;
};

enum {
  AGES,  /* all entries, oldest first */
  READY, /* entries that ranges_next has yet to return */
  LISTS,
};

struct entry {
  uint64_t offset;
  uint64_t length;
  struct neighbours in[LISTS];
  uint32_t blockers; /* number of older entries that conflict with it */
  bool entered;
  bool exclusive;
  bool ready;
};

struct ranges {
  uint32_t capacity;
  struct list lists[LISTS];
  struct entry entries[];
};

struct ranges *
ranges_new (uint32_t capacity)
{
  struct ranges *ranges;

  assert (capacity < NONE);
  ranges = calloc (
    1, sizeof *ranges + (size_t) capacity * sizeof ranges->entries[0]);
  if (ranges == NULL)
    return NULL;
  ranges->capacity = capacity;
  ranges->lists[AGES] = ranges->lists[READY] = (struct list){ NONE, NONE };
  return ranges;
}

void
ranges_free (struct ranges *ranges)
{
  free (ranges);
}

static void
append (struct ranges *ranges, unsigned which, uint32_t tag)
{
  struct list *list = &ranges->lists[which];

  ranges->entries[tag].in[which] = (struct neighbours){ list->last, NONE };
  if (list->last == NONE)
    list->first = tag;
  else
    ranges->entries[list->last].in[which].after = tag;
  list->last = tag;
}

static void
take_out (struct ranges *ranges, unsigned which, uint32_t tag)
{
  struct list *list = &ranges->lists[which];
  struct neighbours old = ranges->entries[tag].in[which];

  if (old.before == NONE)
    list->first = old.after;
  else
    ranges->entries[old.before].in[which].after = old.after;
  if (old.after == NONE)
    list->last = old.before;
  else
    ranges->entries[old.after].in[which].before = old.before;
}

static void
set_ready (struct ranges *ranges, uint32_t tag, bool ready)
{
  struct entry *entry = &ranges->entries[tag];

  assert (entry->ready != ready);
  entry->ready = ready;
  if (ready)
    append (ranges, READY, tag);
  else
    take_out (ranges, READY, tag);
}

/* Do the locks A and B exclude each other?  Avoids offset + length, which could
 * overflow.
 */
static bool
conflict (const struct entry *a, const struct entry *b)
{
  if (!a->exclusive && !b->exclusive)
    return false;
  if (a->offset <= b->offset)
    return b->offset - a->offset < a->length && b->length > 0;
  else
    return a->offset - b->offset < b->length && a->length > 0;
}

bool
ranges_enter (struct ranges *ranges, uint32_t tag, uint64_t offset,
              uint64_t length, bool exclusive)
{
  struct entry *entry, *older;
  uint32_t i;

  assert (tag < ranges->capacity);
  assert (length <= UINT64_MAX - offset);
  entry = &ranges->entries[tag];
  assert (!entry->entered);
  assert (!entry->ready);

  entry->offset = offset;
  entry->length = length;
  entry->exclusive = exclusive;
  entry->blockers = 0;
  for (i = ranges->lists[AGES].first; i != NONE; i = older->in[AGES].after) {
    older = &ranges->entries[i];
    if (conflict (older, entry))
      entry->blockers++;
  }
  entry->entered = true;
  append (ranges, AGES, tag);
  return entry->blockers == 0;
}

void
ranges_leave (struct ranges *ranges, uint32_t tag)
{
  struct entry *entry, *younger;
  uint32_t i;

  assert (tag < ranges->capacity);
  entry = &ranges->entries[tag];
  assert (entry->entered);

  for (i = entry->in[AGES].after; i != NONE; i = younger->in[AGES].after) {
    younger = &ranges->entries[i];
    if (!conflict (entry, younger))
      continue;
    assert (younger->blockers > 0);
    if (--younger->blockers == 0)
      set_ready (ranges, i, true);
  }
  if (entry->ready)
    set_ready (ranges, tag, false);
  take_out (ranges, AGES, tag);
  entry->entered = false;
}

bool
ranges_next (struct ranges *ranges, uint32_t *tag)
{
  if (ranges->lists[READY].first == NONE)
    return false;
  *tag = ranges->lists[READY].first;
  set_ready (ranges, *tag, false);
  return true;
}

bool
ranges_entered (const struct ranges *ranges, uint32_t tag)
{
  assert (tag < ranges->capacity);
  return ranges->entries[tag].entered;
}

bool
ranges_held (const struct ranges *ranges, uint32_t tag)
{
  assert (tag < ranges->capacity);
  return ranges->entries[tag].entered && ranges->entries[tag].blockers == 0;
}

/* Asserts that entry->blockers is the number of older entries that conflict
 * with this entry, and that an entry marked as ready has no such conflict.
 */
static void
check_entry (const struct ranges *ranges, uint32_t tag)
{
  const struct entry *entry = &ranges->entries[tag];
  uint32_t i, blockers = 0;

  assert (entry->entered);
  for (i = ranges->lists[AGES].first; i != tag;
       i = ranges->entries[i].in[AGES].after) {
    assert (i != NONE);
    if (conflict (&ranges->entries[i], entry))
      blockers++;
  }
  assert (entry->blockers == blockers);
  if (entry->ready)
    assert (blockers == 0);
}

void
ranges_check (const struct ranges *ranges)
{
  uint32_t i, before, entered = 0, linked = 0, ready = 0, queued = 0;

  for (i = 0; i < ranges->capacity; ++i) {
    entered += ranges->entries[i].entered;
    ready += ranges->entries[i].ready;
  }

  before = NONE;
  for (i = ranges->lists[AGES].first; i != NONE;
       i = ranges->entries[i].in[AGES].after) {
    assert (ranges->entries[i].in[AGES].before == before);
    assert (linked < entered);
    check_entry (ranges, i);
    linked++;
    before = i;
  }
  assert (ranges->lists[AGES].last == before);
  assert (linked == entered);

  before = NONE;
  for (i = ranges->lists[READY].first; i != NONE;
       i = ranges->entries[i].in[READY].after) {
    assert (ranges->entries[i].in[READY].before == before);
    assert (ranges->entries[i].entered);
    assert (ranges->entries[i].ready);
    assert (queued < ready);
    queued++;
    before = i;
  }
  assert (ranges->lists[READY].last == before);
  assert (queued == ready);
}
