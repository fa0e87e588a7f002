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

struct line {
  struct journal_event event;
  uint64_t last_us;
  GPtrArray *volumes;
};

/* A second event of the same volume belongs to another incident. */
static bool
continues (const struct line *line, const struct journal_event *event)
{
  return line != NULL && event->time_us - line->last_us <= GAP_US &&
    !g_ptr_array_find (line->volumes, event->volume, NULL);
}

/* Resyncs are listed when the last one has begun or ended. */
static void
extend (struct line *line, const struct journal_event *event)
{
  g_ptr_array_add (line->volumes, (void *) event->volume);
  line->last_us = event->time_us;
  if (strcmp (event->kind, KIND_RESYNC) == 0)
    line->event.time_us = event->time_us;
  if (is_pause (event) &&
      seconds_in (event->text) > seconds_in (line->event.text))
    line->event.text = event->text;
}

/* Adds LINE to EVENTS, and frees its volumes. */
static void
finish (struct line *line, GArray *events)
{
  g_autoptr (GPtrArray) volumes = line->volumes;
  struct journal_event event = line->event;
  CLEANUP_FREE char *text = format_text ("%s%s", event.text,
                                         is_pause (&event) ? " at most" : "");
  char count[PATH_MAX];

  if (volumes->len > 1) {
    for (unsigned i = 0; i < volumes->len; i++)
      format_append (&text, i == 0 ? ".  Volumes: %s" : ", %s",
                     (const char *) volumes->pdata[i]);
    event.text = text;
    event.volume = files_format (count, "%u volumes", volumes->len);
  }
  history_add (events, event);
}

GArray *
history_tell (const GArray *events)
{
  g_autofree struct line *lines = g_new (struct line, events->len);
  g_autoptr (GHashTable) open = g_hash_table_new (NULL, NULL);
  g_autoptr (GArray) told = history_new ();
  size_t count = 0;

  history_foreach (event, events) {
    if (event->volume == NULL || event->subject != NULL) {
      g_array_append_val (told, *event);
      continue;
    }
    /* Events with the same key can share a line. */
    const char *key = g_intern_string (
      files_text ("%s %s %s", event->host, event->kind,
                  is_pause (event) ? "" : event->text));
    struct line *line = g_hash_table_lookup (open, key);

    if (!continues (line, event)) {
      line = &lines[count++];
      *line = (struct line){ .event = *event, .volumes = g_ptr_array_new () };
      g_hash_table_insert (open, (void *) key, line);
    }
    extend (line, event);
  }
  for (size_t i = 0; i < count; i++)
    finish (&lines[i], told);
  return history_merge (told);
}
