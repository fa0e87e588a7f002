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
static const char *
volume_of_unit (const char *unit)
{
  static const char *const prefixes[] = { "duet@", "duetproxy@" };
  const char *end = strrchr (unit, '.');

  for (size_t i = 0; i < 2 && end != NULL; i++) {
    const char *name = unit + strlen (prefixes[i]);

    if (strncmp (unit, prefixes[i], strlen (prefixes[i])) == 0)
      return g_intern_string (files_text ("%.*s", (int) (end - name), name));
  }
  return NULL;
}

/* Returns the interned field NAME of the present entry, or else FALLBACK. */
static const char *
get_field (sd_journal *journal, const char *name, const char *fallback)
{
  g_autofree char *value = journal_entry_get (journal, name);

  return value != NULL ? g_intern_string (value) : fallback;
}

/* Any user can write to the journal. */
static bool
is_trusted (sd_journal *journal)
{
  const char *sender = get_field (journal, "_UID", "");
  static char duet[24];

  if (duet[0] == '\0') {
    const struct passwd *user = getpwnam ("duet");

    snprintf (duet, sizeof duet, "%u", user != NULL ? user->pw_uid : 0);
  }
  return strcmp (sender, "0") == 0 ||
    (strcmp (sender, duet) == 0 &&
     get_field (journal, "DUET_HOST", NULL) == NULL);
}

static struct journal_event
parse_own (sd_journal *journal)
{
  const char *unit = get_field (journal, "_SYSTEMD_UNIT", "");

  return (struct journal_event){
    .time_us = strtoull (get_field (journal, "DUET_TIME_US", ""), NULL, 10),
    .host = get_field (journal, "DUET_HOST", history_this_host ()),
    .kind = get_field (journal, "DUET_KIND", ""),
    .volume = get_field (journal, "DUET_VOLUME", volume_of_unit (unit)),
    .subject = get_field (journal, "DUET_SUBJECT", NULL),
    .text = get_field (journal, "MESSAGE", ""),
  };
}

static void
add_of_systemd (GArray *events, sd_journal *journal, const char *id,
                uint64_t time_us)
{
  struct journal_event event = { .time_us = time_us,
                                 .host = history_this_host (),
                                 .kind = KIND_HOST };
  const char *unit = get_field (journal, "UNIT", "");
  char text[PATH_MAX];

  if (strcmp (id, STARTUP_FINISHED) == 0)
    event.text = "this host has started";
  else if (strcmp (id, UNIT_STARTED) == 0)
    event.text = "this host shuts down";
  else if ((event.volume = volume_of_unit (unit)) == NULL)
    return;
  else {
    event.kind = KIND_FAILURE;
    event.text = files_format (text, "%s has ended with the result %s", unit,
                               get_field (journal, "UNIT_RESULT", ""));
  }
  history_add (events, event);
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

/* Adds the present entry, unless it is no event, or is too old. */
static void
add_entry (GArray *events, sd_journal *journal, uint64_t since_s)
{
  uint64_t time_us = 0;

  sd_journal_get_realtime_usec (journal, &time_us);
  if (time_us / 1000000 < since_s)
    return;
  const char *id = get_field (journal, "MESSAGE_ID", "");

  if (strcmp (id, JOURNAL_MESSAGE_ID) != 0)
    add_of_systemd (events, journal, id, time_us);
  else if (is_trusted (journal))
    history_add (events, parse_own (journal));
}

/* The newest entry comes first, so that the limit cuts off the oldest ones.  An
 * old date ends nothing, because the clock may have been wrong for a while.
 */
GArray *
history_read (const struct history_query *query, const char **newest)
{
  CLEANUP_JOURNAL sd_journal *journal = NULL;

  if (sd_journal_open (&journal, SD_JOURNAL_LOCAL_ONLY) < 0 ||
      !select_entries (journal))
    return fail_with (NULL, "the journal cannot be read: see journalctl.");
  GArray *events = history_new ();

  while (events->len < query->count && sd_journal_previous (journal) > 0 &&
         (query->after == NULL ||
          sd_journal_test_cursor (journal, query->after) <= 0)) {
    CLEANUP_FREE char *cursor = NULL;

    if (newest != NULL && sd_journal_get_cursor (journal, &cursor) >= 0) {
      *newest = g_intern_string (cursor);
      newest = NULL;
    }
    add_entry (events, journal, query->since_s);
  }
  return events;
}
