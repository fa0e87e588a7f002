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

/* Events with the same key can share a line.  Returns NULL if EVENT cannot. */
static const char *
key_of (struct journal_event event, char key[PATH_MAX])
{
  if (event.volume == NULL || event.subject != NULL)
    return NULL;
  return files_format (key, "%s %s %s", event.host, event.kind,
                       strcmp (event.kind, KIND_PAUSE) == 0 ? "" : event.text);
}

/* A second event of the same volume belongs to another incident. */
static bool
continues (const json_t *line, struct journal_event event)
{
  return line != NULL &&
    event.time_us - number_at (line, "last_us") <= GAP_US &&
    !list_has_text (json_object_get (line, "volumes"), event.volume);
}

/* Resyncs are listed when the last one has begun or ended. */
static void
extend (json_t *line, struct journal_event event)
{
  json_array_append_new (json_object_get (line, "volumes"),
                         json_string (event.volume));
  set_number (line, "last_us", event.time_us);
  if (strcmp (event.kind, KIND_RESYNC) == 0)
    set_number (line, "time_us", event.time_us);
  if (strcmp (event.kind, KIND_PAUSE) == 0 &&
      seconds_in (event.text) > seconds_in (text_at (line, "text")))
    json_object_set_new (line, "text", json_string (event.text));
}

static void
finish (json_t *line)
{
  const json_t *volumes = json_object_get (line, "volumes");
  CLEANUP_FREE char *text = format_text (
    "%s%s", text_at (line, "text"),
    text_is (line, "kind", KIND_PAUSE) ? " at most" : "");

  if (json_array_size (volumes) > 1) {
    list_foreach (name, volumes)
      format_append (&text, name_i == 0 ? ".  Volumes: %s" : ", %s",
                     json_string_value (name));
    json_object_set_new (line, "text", json_string (text));
    json_object_set_new (
      line, "volume", json_sprintf ("%zu volumes", json_array_size (volumes)));
  }
  json_object_del (line, "volumes");
  json_object_del (line, "last_us");
}

json_t *
history_tell (const json_t *events)
{
  json_auto_t *lines = json_array (), *open = json_object ();

  list_foreach (stored, events) {
    struct journal_event event = history_parse_event (stored);
    const char *key = key_of (event, (char[PATH_MAX]){ "" });
    json_t *line = key != NULL ? json_object_get (open, key) : NULL;

    if (!continues (line, event)) {
      line = json_deep_copy (stored);
      json_array_append_new (lines, line);
      if (key == NULL)
        continue;
      json_object_set_new (line, "volumes", json_array ());
      json_object_set (open, key, line);
    }
    extend (line, event);
  }
  list_foreach (line, lines)
    finish (line);
  return history_merge (lines);
}
