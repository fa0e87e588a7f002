/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * paths.c: selects among the network paths to one host.
 *
 * Each change of the path makes clients wait for a moment.  So a connection
 * returns to a path only after the path has been up for HOLD_MS.  If a path
 * fails again and again, as with a loose cable, this time doubles.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "paths.h"

enum {
  HOLD_MS = 5000,
  DOUBLINGS_MAX = 6,
  /* A failure after this time without one does not count as repeated. */
  FORGET_MS = 15 * 60000,
};

bool
paths_split (const char *text, struct paths_text *list)
{
  for (list->count = 0; list->count < PATHS_MAX; text++) {
    size_t length = strcspn (text, ",");

    snprintf (list->items[list->count++], PATHS_TEXT, "%.*s", (int) length,
              text);
    text += length;
    if (*text == '\0')
      return true;
  }
  return false;
}

bool
paths_add (struct paths *paths, struct lookup *lookup)
{
  assert (paths->count < PATHS_MAX);
  if (lookup != NULL)
    paths->list[paths->count++] = (struct paths_entry){ .lookup = lookup };
  return lookup != NULL;
}

void
paths_free (struct paths *paths)
{
  while (paths->count > 0)
    lookup_free (paths->list[--paths->count].lookup);
}

/* -------------------------------------------------------------- addresses */

void
paths_refresh (struct paths *paths)
{
  for (size_t i = 0; i < paths->count; i++)
    lookup_refresh (paths->list[i].lookup);
}

bool
paths_first_is_pending (const struct paths *paths)
{
  for (size_t i = 0; i < paths->count; i++)
    if (lookup_first_is_pending (paths->list[i].lookup))
      return true;
  return false;
}

const char *
paths_error (const struct paths *paths)
{
  const char *error = NULL;

  for (size_t i = 0; i < paths->count && error == NULL; i++)
    error = lookup_error (paths->list[i].lookup);
  return error;
}

size_t
paths_addresses (const struct paths *paths, unsigned set,
                 struct lookup_address addresses[LOOKUP_ADDRESSES])
{
  struct lookup_address own[LOOKUP_ADDRESSES];
  size_t count = 0, found;

  for (int pass = 0; pass < 2; pass++)
    for (size_t i = 0; i < paths->count; i++) {
      if ((set & 1U << i) == 0 ||
          (paths->list[i].state == PATHS_DOWN) != (pass == 1))
        continue;
      found = lookup_addresses (paths->list[i].lookup, own);
      /* A name with many addresses must leave room for the other paths. */
      for (size_t j = 0; j < found && j < LOOKUP_ADDRESSES / paths->count; j++)
        addresses[count++] = own[j];
    }
  return count;
}

int
paths_find (const struct paths *paths, const struct lookup_address *address)
{
  for (size_t i = 0; i < paths->count; i++)
    if (paths->count == 1 || lookup_has (paths->list[i].lookup, address))
      return (int) i;
  return -1;
}

/* ----------------------------------------------------------------- states */

void
paths_tested (struct paths *paths, int path, bool works, uint64_t now_ms)
{
  struct paths_entry *entry = &paths->list[path];

  if (works && entry->state != PATHS_UP)
    entry->up_ms = now_ms;
  entry->state = works ? PATHS_UP : PATHS_DOWN;
}

void
paths_failed (struct paths *paths, int path, uint64_t now_ms)
{
  struct paths_entry *entry = &paths->list[path];

  if (entry->state == PATHS_DOWN)
    return;
  if (entry->failed_ms == 0 || now_ms - entry->failed_ms >= FORGET_MS)
    entry->doublings = 0;
  else if (entry->doublings < DOUBLINGS_MAX)
    entry->doublings++;
  entry->failed_ms = now_ms;
  entry->state = PATHS_DOWN;
}

unsigned
paths_better (const struct paths *paths, int current, uint64_t now_ms)
{
  unsigned set = 0;

  for (int i = 0; i < current; i++) {
    const struct paths_entry *entry = &paths->list[i];

    if (entry->state == PATHS_UP &&
        now_ms - entry->up_ms >= (uint64_t) HOLD_MS << entry->doublings)
      set |= 1U << i;
  }
  return set;
}
