/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unflushed.c: a ring with the unflushed writes, oldest first.  A write has one
 * of these states:
 *
 *   SAFE   the node process of the current session has the write
 *   AGAIN  the node may lack the write, so it must be sent again
 *   SENT   the write was sent again, and is in flight
 *
 *   add --> SAFE --new boot id--> AGAIN --sent--> SENT --answered--> SAFE
 *                                   ^--lost or failed-'
 *
 * Writes are sent again in order.  A write that overlaps another one waits for
 * the answer to that one.  So each byte ends up with its newest data.
 */
#include <assert.h>
#include <stdlib.h>

#include "unflushed.h"

enum state { SAFE, AGAIN, SENT };

struct entry {
  struct unflushed_write write;
  uint64_t bytes;
  enum state state;
};

struct unflushed {
  uint32_t capacity;
  uint64_t bytes_max;
  uint32_t count, reserved; /* writes in the ring; writes in flight */
  uint64_t bytes;           /* size of the writes in the ring and in flight */
  uint64_t first;           /* number of the oldest write */
  /* Next write to resend; all older ones are SAFE or SENT. */
  uint64_t next;
  uint32_t again, sent; /* number of writes in the states AGAIN and SENT */
  uint64_t sent_first;  /* all SENT writes have at least this number */
  uint64_t boot;        /* boot id of the last session's node; 0: none */
  struct entry entries[];
};

struct unflushed *
unflushed_new (uint32_t capacity, uint64_t bytes)
{
  struct unflushed *unflushed;

  assert (capacity > 0);
  assert (bytes > 0);
  unflushed = calloc (
    1, sizeof *unflushed + (size_t) capacity * sizeof unflushed->entries[0]);
  if (unflushed == NULL)
    return NULL;
  unflushed->capacity = capacity;
  unflushed->bytes_max = bytes;
  unflushed->first = unflushed->next = unflushed->sent_first = 1;
  return unflushed;
}

void
unflushed_free (struct unflushed *unflushed)
{
  free (unflushed);
}

static struct entry *
entry_at (struct unflushed *unflushed, uint64_t number)
{
  assert (number >= unflushed->first);
  assert (number - unflushed->first < unflushed->count);
  return &unflushed->entries[number % unflushed->capacity];
}

static const struct entry *
entry_of (const struct unflushed *unflushed, uint64_t number)
{
  assert (number >= unflushed->first);
  assert (number - unflushed->first < unflushed->count);
  return &unflushed->entries[number % unflushed->capacity];
}

/* ---------------------------------------------------------------- room */

bool
unflushed_reserve (struct unflushed *unflushed, uint64_t bytes)
{
  if (unflushed->count + unflushed->reserved == unflushed->capacity)
    return false;
  if (unflushed->bytes > 0 &&
      (bytes > unflushed->bytes_max ||
       unflushed->bytes > unflushed->bytes_max - bytes))
    return false;
  unflushed->reserved++;
  unflushed->bytes += bytes;
  return true;
}

bool
unflushed_reserve_more (struct unflushed *unflushed, uint64_t bytes)
{
  if (unflushed->bytes + bytes > unflushed->bytes_max)
    return false;
  unflushed->bytes += bytes;
  return true;
}

void
unflushed_release (struct unflushed *unflushed, uint64_t bytes)
{
  assert (unflushed->reserved > 0);
  assert (unflushed->bytes >= bytes);
  unflushed->reserved--;
  unflushed->bytes -= bytes;
}

uint64_t
unflushed_add (struct unflushed *unflushed, const struct unflushed_write *write,
               uint64_t bytes)
{
  uint64_t number = unflushed->first + unflushed->count;

  assert (unflushed->reserved > 0);
  assert (unflushed_all_sent (unflushed));
  unflushed->reserved--;
  unflushed->count++;
  *entry_at (unflushed, number) = (struct entry){ *write, bytes, SAFE };
  unflushed->next = number + 1;
  return number;
}

/* ------------------------------------------------------------ sessions */

uint64_t
unflushed_switched (const struct unflushed *unflushed, uint64_t flushed_boot)
{
  return flushed_boot != 0 && flushed_boot == unflushed->boot &&
      unflushed_all_sent (unflushed)
    ? unflushed_newest (unflushed)
    : 0;
}

void
unflushed_session (struct unflushed *unflushed, uint64_t boot)
{
  uint64_t number;

  assert (unflushed->sent == 0);
  if (boot == unflushed->boot)
    return;
  unflushed->boot = boot;
  for (number = unflushed->first; number < unflushed->first + unflushed->count;
       number++)
    entry_at (unflushed, number)->state = AGAIN;
  unflushed->again = unflushed->count;
  unflushed->next = unflushed->sent_first = unflushed->first;
}

void
unflushed_lost (struct unflushed *unflushed)
{
  uint64_t number;

  for (number = unflushed->sent_first; unflushed->sent > 0; number++) {
    struct entry *entry = entry_at (unflushed, number);

    if (entry->state != SENT)
      continue;
    entry->state = AGAIN;
    unflushed->sent--;
    unflushed->again++;
    if (number < unflushed->next)
      unflushed->next = number;
  }
  unflushed->sent_first = unflushed->next;
}

bool
unflushed_all_sent (const struct unflushed *unflushed)
{
  return unflushed->again == 0 && unflushed->sent == 0;
}

static bool
overlap (const struct unflushed_write *a, const struct unflushed_write *b)
{
  return a->offset < b->offset + b->length && b->offset < a->offset + a->length;
}

bool
unflushed_next (const struct unflushed *unflushed, uint64_t *number)
{
  const struct entry *next, *other;
  uint64_t n, seen = 0;

  if (unflushed->again == 0)
    return false;
  next = entry_of (unflushed, unflushed->next);
  assert (next->state == AGAIN);
  for (n = unflushed->sent_first; n < unflushed->next && seen < unflushed->sent;
       n++) {
    other = entry_of (unflushed, n);
    if (other->state != SENT)
      continue;
    seen++;
    if (overlap (&other->write, &next->write))
      return false;
  }
  *number = unflushed->next;
  return true;
}

struct unflushed_write
unflushed_write (const struct unflushed *unflushed, uint64_t number)
{
  return entry_of (unflushed, number)->write;
}

void
unflushed_sent (struct unflushed *unflushed, uint64_t number)
{
  assert (number == unflushed->next);
  assert (unflushed->again > 0);
  entry_at (unflushed, number)->state = SENT;
  unflushed->again--;
  if (unflushed->sent++ == 0 || number < unflushed->sent_first)
    unflushed->sent_first = number;
  do
    unflushed->next++;
  while (unflushed->next < unflushed->first + unflushed->count &&
         entry_at (unflushed, unflushed->next)->state != AGAIN);
}

void
unflushed_answered (struct unflushed *unflushed, uint64_t number)
{
  struct entry *entry = entry_at (unflushed, number);

  assert (entry->state == SENT);
  entry->state = SAFE;
  unflushed->sent--;
  while (unflushed->sent > 0 &&
         entry_at (unflushed, unflushed->sent_first)->state != SENT)
    unflushed->sent_first++;
}

/* No newer write that overlaps this one has been sent yet. */
void
unflushed_failed (struct unflushed *unflushed, uint64_t number)
{
  unflushed_answered (unflushed, number);
  entry_at (unflushed, number)->state = AGAIN;
  unflushed->again++;
  if (number < unflushed->next)
    unflushed->next = number;
}

/* -------------------------------------------------------------- flushes */

uint64_t
unflushed_newest (const struct unflushed *unflushed)
{
  assert (unflushed_all_sent (unflushed));
  return unflushed->first + unflushed->count - 1;
}

bool
unflushed_flushed (struct unflushed *unflushed, uint64_t number,
                   struct unflushed_write *write)
{
  const struct entry *entry;

  if (unflushed->count == 0 || unflushed->first > number)
    return false;
  assert (unflushed_all_sent (unflushed));
  entry = entry_of (unflushed, unflushed->first);
  *write = entry->write;
  unflushed->bytes -= entry->bytes;
  unflushed->first++;
  unflushed->count--;
  return true;
}

bool
unflushed_give_up (struct unflushed *unflushed, struct unflushed_write *write)
{
  assert (unflushed->sent == 0);
  unflushed->again = 0;
  unflushed->next = unflushed->sent_first = unflushed->first + unflushed->count;
  return unflushed_flushed (unflushed, UINT64_MAX, write);
}

bool
unflushed_wants_flush (const struct unflushed *unflushed)
{
  return unflushed->count > unflushed->capacity / 2 ||
    (unflushed->count > 0 && unflushed->bytes > unflushed->bytes_max / 2);
}

uint32_t
unflushed_count (const struct unflushed *unflushed)
{
  return unflushed->count;
}

void
unflushed_check (const struct unflushed *unflushed)
{
  uint64_t end = unflushed->first + unflushed->count, number, bytes = 0, other;
  uint32_t again = 0, sent = 0;

  assert (unflushed->count + unflushed->reserved <= unflushed->capacity);
  for (number = unflushed->first; number < end; number++) {
    const struct entry *entry = entry_of (unflushed, number);

    bytes += entry->bytes;
    again += entry->state == AGAIN;
    sent += entry->state == SENT;
    if (entry->state == AGAIN)
      assert (number >= unflushed->next);
    if (entry->state != SENT)
      continue;
    assert (number >= unflushed->sent_first);
    /* Invariant: each older write that overlaps this one was answered. */
    for (other = unflushed->first; other < number; other++)
      assert (entry_of (unflushed, other)->state == SAFE ||
              !overlap (&entry_of (unflushed, other)->write, &entry->write));
  }
  assert (again == unflushed->again);
  assert (sent == unflushed->sent);
  assert (bytes <= unflushed->bytes);
  if (again > 0)
    assert (entry_of (unflushed, unflushed->next)->state == AGAIN);
}
