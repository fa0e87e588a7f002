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

/* The present entry of JOURNAL.  TEXTS owns what was read of it. */
struct entry {
  sd_journal *journal;
  struct strings texts;
};

/* Takes TEXT. */
static const char *
keep (struct entry *entry, char *text)
{
  vector_add (&entry->texts, text);
  return text;
}

/* Returns the volume of a unit such as duet@VOLUME.service, or NULL. */
static const char *
volume_of_unit (struct entry *entry, const char *unit)
{
  static const char *const prefixes[] = { "duet@", "duetproxy@" };
  const char *end = strrchr (unit, '.');

  for (size_t i = 0; i < 2 && end != NULL; i++) {
    const char *name = unit + strlen (prefixes[i]);

    if (strncmp (unit, prefixes[i], strlen (prefixes[i])) == 0)
      return keep (entry, format_text ("%.*s", (int) (end - name), name));
  }
  return NULL;
}

/* Returns the field NAME of ENTRY, or else FALLBACK. */
static const char *
get_field (struct entry *entry, const char *name, const char *fallback)
{
  char *value = journal_entry_get (entry->journal, name);

  return value != NULL ? keep (entry, value) : fallback;
}

/* Any user can write to the journal. */
static bool
is_trusted (struct entry *entry)
{
  const char *sender = get_field (entry, "_UID", "");
  static char duet[24];

  if (duet[0] == '\0') {
    const struct passwd *user = getpwnam ("duet");

    snprintf (duet, sizeof duet, "%u", user != NULL ? user->pw_uid : 0);
  }
  return strcmp (sender, "0") == 0 ||
    (strcmp (sender, duet) == 0 &&
     get_field (entry, "DUET_HOST", NULL) == NULL);
}

static struct journal_event
parse_own (struct entry *entry)
{
  const char *unit = get_field (entry, "_SYSTEMD_UNIT", "");

  return (struct journal_event){
    .time_us = strtoull (get_field (entry, "DUET_TIME_US", ""), NULL, 10),
    .host = get_field (entry, "DUET_HOST", history_this_host ()),
    .kind = get_field (entry, "DUET_KIND", ""),
    .volume = get_field (entry, "DUET_VOLUME", volume_of_unit (entry, unit)),
    .subject = get_field (entry, "DUET_SUBJECT", NULL),
    .text = get_field (entry, "MESSAGE", ""),
  };
}

static void
add_of_systemd (struct history_events *events, struct entry *entry,
                const char *id, uint64_t time_us)
{
  struct journal_event event = { .time_us = time_us,
                                 .host = history_this_host (),
                                 .kind = KIND_HOST };
  const char *unit = get_field (entry, "UNIT", "");
  char text[PATH_MAX];

  if (strcmp (id, STARTUP_FINISHED) == 0)
    event.text = "this host has started";
  else if (strcmp (id, UNIT_STARTED) == 0)
    event.text = "this host shuts down";
  else if ((event.volume = volume_of_unit (entry, unit)) == NULL)
    return;
  else {
    event.kind = KIND_FAILURE;
    event.text = files_format (text, "%s has ended with the result %s", unit,
                               get_field (entry, "UNIT_RESULT", ""));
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
add_entry (struct history_events *events, sd_journal *journal, uint64_t since_s)
{
  uint64_t time_us = 0;

  sd_journal_get_realtime_usec (journal, &time_us);
  if (time_us / 1000000 < since_s)
    return;
  struct entry entry = { .journal = journal };
  const char *id = get_field (&entry, "MESSAGE_ID", "");

  if (strcmp (id, JOURNAL_MESSAGE_ID) != 0)
    add_of_systemd (events, &entry, id, time_us);
  else if (is_trusted (&entry))
    history_add (events, parse_own (&entry));
  strings_clear (&entry.texts);
}

/* The newest entry comes first, so that the limit cuts off the oldest ones.  An
 * old date ends nothing, because the clock may have been wrong for a while.
 */
bool
history_read (const struct history_query *query, struct history_events *events,
              char **newest)
{
  CLEANUP_JOURNAL sd_journal *journal = NULL;

  if (sd_journal_open (&journal, SD_JOURNAL_LOCAL_ONLY) < 0 ||
      !select_entries (journal))
    return fail_with (false, "the journal cannot be read: see journalctl.");
  while (events->count < query->count && sd_journal_previous (journal) > 0 &&
         (query->after == NULL ||
          sd_journal_test_cursor (journal, query->after) <= 0)) {
    if (newest != NULL && sd_journal_get_cursor (journal, newest) >= 0)
      newest = NULL;
    add_entry (events, journal, query->since_s);
  }
  return true;
}
