/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * merge.c: sorts events, and drops repeated ones.  An event is repeated if it
 * was copied to other hosts, or if the monitors of several hosts have found the
 * same problem.
 */
#include "history.h"

/* Each monitor runs once a minute, and sees reports of up to that age. */
#define SAME_PROBLEM_US (UINT64_C (5) * 60 * 1000000)

static int
compare_events (const void *a, const void *b)
{
  static const char *const keys[] = { "host", "kind", "volume", "text" };
  const json_t *x = *(json_t *const *) a, *y = *(json_t *const *) b;
  int order = 0;

  if (number_at (x, "time_us") != number_at (y, "time_us"))
    return number_at (x, "time_us") < number_at (y, "time_us") ? -1 : 1;
  for (size_t i = 0; i < 4 && order == 0; i++)
    order = strcmp (text_at (x, keys[i]), text_at (y, keys[i]));
  return order;
}

/* LAST has the newest listed event of each problem. */
static bool
is_known_problem (json_t *last, json_t *stored)
{
  struct journal_event event = history_parse_event (stored);

  if (event.subject == NULL)
    return false;
  struct journal_event before = history_parse_event (
    json_object_get (last, event.subject));

  if (strcmp (before.kind, event.kind) == 0 &&
      event.time_us - before.time_us < SAME_PROBLEM_US)
    return true;
  json_object_set (last, event.subject, stored);
  return false;
}

json_t *
history_merge (const json_t *events)
{
  json_auto_t *sorted = json_deep_copy (events), *last = json_object ();
  json_t *merged = json_array (), *previous = NULL;

  list_sort (sorted, compare_events);
  list_foreach (event, sorted) {
    if ((previous == NULL || compare_events (&previous, &event) != 0) &&
        !is_known_problem (last, event))
      json_array_append (merged, event);
    previous = event;
  }
  return merged;
}
