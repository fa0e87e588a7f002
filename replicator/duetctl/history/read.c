/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read.c: runs journalctl, and turns its entries into events.  Besides duet's
 * own entries, it reads those in which systemd reports a start or a shutdown of
 * the host, and a unit of duet that has failed.
 */
#include <pwd.h>

#include "base/process.h"
#include "history.h"

/* From systemd's catalog of messages. */
#define STARTUP_FINISHED "b07a249cd024414a82dd00cd181378ff"
#define UNIT_STARTED     "39f53479d3a045ac8e11786248231fbf"
#define UNIT_FAILED      "d9b373ed55a64feb8242e02dbe79a49c"

enum { READ_MS = 30000 };

const char *
history_this_host (void)
{
  static char name[CONF_HOST];

  if (name[0] == '\0')
    process_host_name (name, sizeof name);
  return name;
}

/* journalctl gives a value with control characters as an array of bytes. */
static json_t *
field_of (const json_t *entry, const char *name)
{
  const json_t *value = json_object_get (entry, name);

  if (json_is_string (value))
    return text_json (json_string_value (value));
  if (!json_is_array (value))
    return NULL;
  char *bytes = calloc (json_array_size (value) + 1, 1);

  if (bytes == NULL)
    return NULL;
  list_foreach (byte, value)
    bytes[byte_i] = (char) json_integer_value (byte);
  json_t *text = text_json (bytes);

  free (bytes);
  return text;
}

/* Returns the volume of a unit such as duet@VOLUME.service, or NULL. */
static json_t *
volume_of_unit (const char *unit)
{
  static const char *const prefixes[] = { "duet@", "duetproxy@" };
  const char *end = strrchr (unit, '.');

  for (size_t i = 0; i < 2 && end != NULL; i++) {
    const char *name = unit + strlen (prefixes[i]);

    if (strncmp (unit, prefixes[i], strlen (prefixes[i])) == 0)
      return text_json (files_text ("%.*s", (int) (end - name), name));
  }
  return NULL;
}

/* Any user can write to the journal. */
static bool
is_trusted (const json_t *entry)
{
  static char duet[24];

  if (duet[0] == '\0') {
    const struct passwd *user = getpwnam ("duet");

    snprintf (duet, sizeof duet, "%u", user != NULL ? user->pw_uid : 0);
  }
  return text_is (entry, "_UID", "0") ||
    (text_is (entry, "_UID", duet) && !has_key (entry, "DUET_HOST"));
}

static json_t *
parse_own (const json_t *entry)
{
  if (!is_trusted (entry))
    return NULL;
  return json_pack (
    "{s:o, s:o?, s:o, s:o*, s:o*, s:o}", "time_us",
    number_json (strtoull (text_at (entry, "DUET_TIME_US"), NULL, 10)), "host",
    has_key (entry, "DUET_HOST") ? field_of (entry, "DUET_HOST")
                                 : text_json (history_this_host ()),
    "kind", text_json (text_at (entry, "DUET_KIND")), "volume",
    has_key (entry, "DUET_VOLUME")
      ? field_of (entry, "DUET_VOLUME")
      : volume_of_unit (text_at (entry, "_SYSTEMD_UNIT")),
    "subject", field_of (entry, "DUET_SUBJECT"), "text",
    has_key (entry, "MESSAGE") ? field_of (entry, "MESSAGE")
                               : json_string (""));
}

static json_t *
parse_systemd (const json_t *entry)
{
  const char *unit = text_at (entry, "UNIT"), *kind = KIND_HOST;
  json_t *volume = NULL, *text;

  if (text_is (entry, "MESSAGE_ID", STARTUP_FINISHED))
    text = json_string ("this host has started");
  else if (text_is (entry, "MESSAGE_ID", UNIT_STARTED))
    text = json_string ("this host shuts down");
  else if ((volume = volume_of_unit (unit)) == NULL)
    return NULL;
  else {
    kind = KIND_FAILURE;
    text = text_json (files_text ("%s has ended with the result %s", unit,
                                  text_at (entry, "UNIT_RESULT")));
  }
  return json_pack (
    "{s:o, s:o, s:s, s:o*, s:o}", "time_us",
    number_json (strtoull (text_at (entry, "__REALTIME_TIMESTAMP"), NULL, 10)),
    "host", text_json (history_this_host ()), "kind", kind, "volume", volume,
    "text", text);
}

/* The newest entry comes first, so that the limit cuts off the oldest ones. */
static char *
run_journalctl (const struct history_query *query)
{
  return run_capture (
    WORDS ("journalctl", "--quiet", "--no-pager", "--all", "--output=json",
           "--output-fields=MESSAGE_ID,MESSAGE,UNIT,UNIT_RESULT,_UID,"
           "_SYSTEMD_UNIT,DUET_TIME_US,DUET_KIND,DUET_VOLUME,DUET_SUBJECT,"
           "DUET_HOST",
           "--reverse", files_text ("--lines=%u", query->count),
           files_text ("--since=@%" PRIu64, query->since_s),
           "MESSAGE_ID=" JOURNAL_MESSAGE_ID, "+", "_PID=1",
           "MESSAGE_ID=" STARTUP_FINISHED, "MESSAGE_ID=" UNIT_FAILED, "+",
           "_PID=1", "MESSAGE_ID=" UNIT_STARTED, "UNIT=shutdown.target"),
    "", false, READ_MS);
}

struct history_page
history_read (const struct history_query *query)
{
  CLEANUP_FREE char *text = run_journalctl (query);
  struct history_page page = { .events = NULL };

  if (text == NULL)
    return fail_with (page, "the journal cannot be read: see journalctl.");
  page.events = json_array ();
  for (char *rest = text, *line; (line = strsep (&rest, "\n")) != NULL;) {
    json_auto_t *entry = json_loads (line, 0, NULL);

    if (entry == NULL)
      continue;
    if (query->after != NULL && text_is (entry, "__CURSOR", query->after))
      break;
    if (page.cursor == NULL)
      page.cursor = json_incref (json_object_get (entry, "__CURSOR"));
    json_array_append_new (page.events,
                           text_is (entry, "MESSAGE_ID", JOURNAL_MESSAGE_ID)
                             ? parse_own (entry)
                             : parse_systemd (entry));
  }
  return page;
}

void
history_free_page (struct history_page *page)
{
  json_decref (page->events);
  json_decref (page->cursor);
}

struct journal_event
history_parse_event (const json_t *event)
{
  return (struct journal_event){ .kind = text_at (event, "kind"),
                                 .text = text_at (event, "text"),
                                 .volume = string_at (event, "volume"),
                                 .subject = string_at (event, "subject"),
                                 .host = format_get_text (event, "host"),
                                 .time_us = number_at (event, "time_us") };
}
