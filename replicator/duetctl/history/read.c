/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read.c: turns the entries of the journal into events.  Besides duet's own
 * entries, it reads those in which systemd reports a start or a shutdown of
 * the host, and a unit of duet that has failed.
 */
#include <pwd.h>

#include "base/process.h"
#include "duetctl/host/journal-entry.h"
#include "history.h"

/* From systemd's catalog of messages. */
#define STARTUP_FINISHED "b07a249cd024414a82dd00cd181378ff"
#define UNIT_STARTED     "39f53479d3a045ac8e11786248231fbf"
#define UNIT_FAILED      "d9b373ed55a64feb8242e02dbe79a49c"

const char *
history_this_host (void)
{
  static char name[CONF_HOST];

  if (name[0] == '\0')
    process_host_name (name, sizeof name);
  return name;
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
copy_at (const json_t *entry, const char *name)
{
  return json_incref (json_object_get (entry, name));
}

static json_t *
parse_own (const json_t *entry)
{
  if (!is_trusted (entry))
    return NULL;
  return json_pack (
    "{s:o, s:o?, s:o, s:o*, s:o*, s:o}", "time_us",
    number_json (strtoull (text_at (entry, "DUET_TIME_US"), NULL, 10)), "host",
    has_key (entry, "DUET_HOST") ? copy_at (entry, "DUET_HOST")
                                 : text_json (history_this_host ()),
    "kind", text_json (text_at (entry, "DUET_KIND")), "volume",
    has_key (entry, "DUET_VOLUME")
      ? copy_at (entry, "DUET_VOLUME")
      : volume_of_unit (text_at (entry, "_SYSTEMD_UNIT")),
    "subject", copy_at (entry, "DUET_SUBJECT"), "text",
    has_key (entry, "MESSAGE") ? copy_at (entry, "MESSAGE") : json_string (""));
}

static json_t *
parse_systemd (const json_t *entry, uint64_t time_us)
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
  return json_pack ("{s:o, s:o, s:s, s:o*, s:o}", "time_us",
                    number_json (time_us), "host",
                    text_json (history_this_host ()), "kind", kind, "volume",
                    volume, "text", text);
}

/* Matches of different fields must all hold, up to the next NULL. */
static bool
select_entries (sd_journal *journal)
{
  static const char *const matches[] = {
    "MESSAGE_ID=" JOURNAL_MESSAGE_ID,
    NULL,
    "_PID=1",
    "MESSAGE_ID=" STARTUP_FINISHED,
    "MESSAGE_ID=" UNIT_FAILED,
    NULL,
    "_PID=1",
    "MESSAGE_ID=" UNIT_STARTED,
    "UNIT=shutdown.target",
  };

  for (size_t i = 0; i < sizeof matches / sizeof matches[0]; i++)
    if ((matches[i] != NULL ? sd_journal_add_match (journal, matches[i], 0)
                            : sd_journal_add_disjunction (journal)) < 0)
      return false;
  return sd_journal_seek_tail (journal) >= 0;
}

/* Returns NULL if the present entry is no event, or is too old. */
static json_t *
read_event (sd_journal *journal, uint64_t since_s)
{
  uint64_t time_us = 0;

  sd_journal_get_realtime_usec (journal, &time_us);
  if (time_us / 1000000 < since_s)
    return NULL;
  json_auto_t *entry = journal_entry_read (journal);

  return text_is (entry, "MESSAGE_ID", JOURNAL_MESSAGE_ID)
    ? parse_own (entry)
    : parse_systemd (entry, time_us);
}

/* The newest entry comes first, so that the limit cuts off the oldest ones.  An
 * old date ends nothing, because the clock may have been wrong for a while.
 */
struct history_page
history_read (const struct history_query *query)
{
  CLEANUP_JOURNAL sd_journal *journal = NULL;
  struct history_page page = { .events = NULL };

  if (sd_journal_open (&journal, SD_JOURNAL_LOCAL_ONLY) < 0 ||
      !select_entries (journal))
    return fail_with (page, "the journal cannot be read: see journalctl.");
  page.events = json_array ();
  while (json_array_size (page.events) < query->count &&
         sd_journal_previous (journal) > 0 &&
         (query->after == NULL ||
          sd_journal_test_cursor (journal, query->after) <= 0)) {
    CLEANUP_FREE char *cursor = NULL;

    if (page.cursor == NULL && sd_journal_get_cursor (journal, &cursor) >= 0)
      page.cursor = json_string (cursor);
    json_array_append_new (page.events, read_event (journal, query->since_s));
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
