/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * json.c: an event is an object with "time_us", "host", "kind" and "text".  If
 * they apply, it also has "volume" and "subject".
 */
#include "duetctl/host/world-store.h"
#include "history.h"

static void
parse_events (const json_t *list, GArray *events)
{
  list_foreach (one, list)
    history_add (
      events,
      (struct journal_event){ .kind = text_at (one, "kind"),
                              .text = text_at (one, "text"),
                              .volume = string_at (one, "volume"),
                              .subject = string_at (one, "subject"),
                              .host = format_get_text (one, "host"),
                              .time_us = number_at (one, "time_us") });
}

static json_t *
describe_events (const GArray *events)
{
  json_t *list = json_array ();

  history_foreach (event, events)
    json_array_append_new (
      list,
      json_pack ("{s:o, s:o, s:s, s:s*, s:s*, s:s}", "time_us",
                 number_json (event->time_us), "host", text_json (event->host),
                 "kind", event->kind, "volume", event->volume, "subject",
                 event->subject, "text", event->text));
  return list;
}

struct history_request
history_parse_request (FILE *input)
{
  json_auto_t *json = json_loadf (input, 0, NULL);
  struct history_request request = { .since_s = number_at (json, "since_s") };

  if (has_key (json, "events"))
    parse_events (json_object_get (json, "events"),
                  request.events = history_new ());
  return request;
}

char *
history_format_events (const GArray *events)
{
  json_auto_t *json = json_pack ("{s:o}", "events", describe_events (events));
  char *text = json_dumps (json, JSON_COMPACT);

  if (text == NULL)
    abort ();
  return text;
}

bool
history_receive (struct run_capture call, GArray *events)
{
  json_auto_t *answer = remote_send_end (call);

  parse_events (json_object_get (answer, "events"), events);
  return json_is_array (json_object_get (answer, "events"));
}

void
history_show_json (const GArray *events, const GPtrArray *missing_hosts)
{
  json_auto_t *result = json_pack ("{s:o, s:o}", "events",
                                   describe_events (events), "missing_hosts",
                                   json_array ());

  for (unsigned i = 0; i < missing_hosts->len; i++)
    json_array_append_new (json_object_get (result, "missing_hosts"),
                           text_json (missing_hosts->pdata[i]));
  terminal_show_json (result);
}

void
history_publish (const GArray *events)
{
  json_auto_t *before = world_file_load (WORLD_HISTORY);
  json_auto_t *now = describe_events (events);

  if (!json_equal (before, now))
    world_store (WORLD_HISTORY, now);
}

GHashTable *
history_load_cursors (const char *path)
{
  GHashTable *cursors = g_hash_table_new (g_str_hash, g_str_equal);
  json_auto_t *file = files_load (path);

  object_foreach (name, cursor, file)
    if (json_is_string (cursor))
      g_hash_table_insert (
        cursors, (void *) g_intern_string (name),
        (void *) g_intern_string (json_string_value (cursor)));
  return cursors;
}

void
history_save_cursors (const char *path, GHashTable *cursors)
{
  json_auto_t *file = json_object ();
  GHashTableIter each;
  void *name, *cursor;

  g_hash_table_iter_init (&each, cursors);
  while (g_hash_table_iter_next (&each, &name, &cursor))
    json_object_set_new (file, name, json_string (cursor));
  files_save (path, file);
}
