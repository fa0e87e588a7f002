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
history_add (struct history_events *events, struct journal_event event)
{
  event.kind = lists_copy_text (event.kind);
  event.text = lists_copy_text (event.text);
  event.volume = lists_copy_text (event.volume);
  event.subject = lists_copy_text (event.subject);
  event.host = lists_copy_text (event.host);
  vector_add (events, event);
}

static int
compare_events (const void *a, const void *b)
{
  const struct journal_event *x = a, *y = b;

  if (x->time_us != y->time_us)
    return x->time_us < y->time_us ? -1 : 1;
  int order = strcmp (x->host, y->host);

  if (order == 0)
    order = strcmp (x->kind, y->kind);
  if (order == 0)
    order = strcmp (x->volume != NULL ? x->volume : "",
                    y->volume != NULL ? y->volume : "");
  return order != 0 ? order : strcmp (x->text, y->text);
}

/* Does EVENT repeat the newest one in LISTED about the same problem? */
static bool
is_known_problem (struct history_events listed,
                  const struct journal_event *event)
{
  for (size_t i = listed.count; event->subject != NULL && i-- > 0;) {
    const struct journal_event *before = &listed.at[i];

    if (event->time_us - before->time_us >= SAME_PROBLEM_US)
      break;
    if (before->subject != NULL &&
        strcmp (before->subject, event->subject) == 0)
      return strcmp (before->kind, event->kind) == 0;
  }
  return false;
}

struct history_events
history_merge (struct history_events events)
{
  CLEANUP_VECTOR struct history_events sorted = {};
  struct history_events merged = {};

  vector_foreach (event, events)
    vector_add (&sorted, *event);
  vector_sort (sorted, compare_events);
  vector_foreach (event, sorted)
    if ((event == sorted.at || compare_events (event - 1, event) != 0) &&
        !is_known_problem (merged, event))
      history_add (&merged, *event);
  return merged;
}
