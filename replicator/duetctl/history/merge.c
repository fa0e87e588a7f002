/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * merge.c: sorts events, and drops repeated ones.  An event is repeated if it
 * was copied to other hosts, or if the monitors of several hosts have found the
 * same problem.
 */
#include "history.h"

/* Each monitor runs once a minute, and sees reports of up to that age. */
#define SAME_PROBLEM_US (UINT64_C (5) * 60 * 1000000)

void
history_add (GArray *events, struct journal_event event)
{
  event.kind = g_intern_string (event.kind);
  event.text = g_intern_string (event.text);
  event.volume = g_intern_string (event.volume);
  event.subject = g_intern_string (event.subject);
  event.host = g_intern_string (event.host);
  g_array_append_val (events, event);
}

static int
compare_events (const void *a, const void *b)
{
  const struct journal_event *x = a, *y = b;

  if (x->time_us != y->time_us)
    return x->time_us < y->time_us ? -1 : 1;
  if (x->host != y->host)
    return strcmp (x->host, y->host);
  if (x->kind != y->kind)
    return strcmp (x->kind, y->kind);
  return x->volume != y->volume ? g_strcmp0 (x->volume, y->volume)
                                : strcmp (x->text, y->text);
}

/* LAST has the newest listed event of each problem. */
static bool
is_known_problem (GHashTable *last, struct journal_event *event)
{
  if (event->subject == NULL)
    return false;
  const struct journal_event *before = g_hash_table_lookup (last,
                                                            event->subject);

  if (before != NULL && before->kind == event->kind &&
      event->time_us - before->time_us < SAME_PROBLEM_US)
    return true;
  g_hash_table_insert (last, (void *) event->subject, event);
  return false;
}

GArray *
history_merge (const GArray *events)
{
  g_autoptr (GArray) sorted = g_array_copy ((GArray *) events);
  g_autoptr (GHashTable) last = g_hash_table_new (NULL, NULL);
  const struct journal_event *previous = NULL;
  GArray *merged = history_new ();

  g_array_sort (sorted, compare_events);
  history_foreach (event, sorted) {
    if ((previous == NULL || compare_events (previous, event) != 0) &&
        !is_known_problem (last, event))
      g_array_append_val (merged, *event);
    previous = event;
  }
  return merged;
}
