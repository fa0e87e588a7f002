/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * story.c: makes one line of an event that has happened to many volumes.
 */
#include "history.h"

/* The longest time between two events of one line. */
#define GAP_US (UINT64_C (2) * 60 * 1000000)

/* Returns 0 if TEXT, of a pause, has no duration. */
static double
seconds_in (const char *text)
{
  return strtod (text + strcspn (text, "0123456789"), NULL);
}

static bool
is_pause (const struct journal_event *event)
{
  return strcmp (event->kind, KIND_PAUSE) == 0;
}

/* It borrows the texts of its events. */
struct line {
  struct journal_event event;
  uint64_t last_us;
  struct strings volumes;
};

VECTOR (lines, struct line);

static bool
is_alike (const struct journal_event *a, const struct journal_event *b)
{
  return strcmp (a->host, b->host) == 0 && strcmp (a->kind, b->kind) == 0 &&
    (is_pause (a) || strcmp (a->text, b->text) == 0);
}

/* A second event of the same volume belongs to another incident. */
static bool
ends_before (const struct line *line, const struct journal_event *event)
{
  return event->time_us - line->last_us > GAP_US ||
    (is_alike (&line->event, event) &&
     lists_has_text (line->volumes, event->volume));
}

/* Resyncs are listed when the last one has begun or ended. */
static void
extend (struct line *line, const struct journal_event *event)
{
  vector_add (&line->volumes, event->volume);
  line->last_us = event->time_us;
  if (strcmp (event->kind, KIND_RESYNC) == 0)
    line->event.time_us = event->time_us;
  if (is_pause (event) &&
      seconds_in (event->text) > seconds_in (line->event.text))
    line->event.text = event->text;
}

/* Adds LINE to EVENTS, and frees its volumes. */
static void
finish (struct line *line, struct history_events *events)
{
  CLEANUP_VECTOR struct strings volumes = line->volumes;
  struct journal_event event = line->event;
  CLEANUP_FREE char *text = format_text ("%s%s", event.text,
                                         is_pause (&event) ? " at most" : "");
  char count[PATH_MAX];

  if (volumes.count > 1) {
    for (size_t i = 0; i < volumes.count; i++)
      format_append (&text, i == 0 ? ".  Volumes: %s" : ", %s", volumes.at[i]);
    event.text = text;
    event.volume = files_format (count, "%zu volumes", volumes.count);
  }
  history_add (events, event);
}

/* Returns the line for EVENT.  Moves the lines that have ended to TOLD. */
static struct line *
find_line (struct lines *open, const struct journal_event *event,
           struct history_events *told)
{
  for (size_t i = open->count; i-- > 0;)
    if (ends_before (&open->at[i], event)) {
      finish (&open->at[i], told);
      vector_remove (open, i);
    }
  vector_foreach (line, *open)
    if (is_alike (&line->event, event))
      return line;
  vector_add (open, (struct line){ .event = *event });
  return &open->at[open->count - 1];
}

struct history_events
history_tell (struct history_events events)
{
  CLEANUP_VECTOR struct lines open = {};
  AUTO (history_events, told) = {};

  vector_foreach (event, events)
    if (event->volume == NULL || event->subject != NULL)
      history_add (&told, *event);
    else
      extend (find_line (&open, event, &told), event);
  vector_foreach (line, open)
    finish (line, &told);
  return history_merge (told);
}
