/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * history.c: "duetctl history" lists the events of all hosts.
 */
#include <time.h>

#include "duetctl/commands.h"
#include "duetctl/monitor/pair-view.h"
#include "duetctl/output/table.h"
#include "health/silent-hosts.h"
#include "duetctl/history/history.h"
#include "duetctl/commands/answers.h"

enum { ANSWER_MS = 40000 };

struct filter {
  uint64_t since_s, until_s;
  const char *volume, *host; /* NULL: any */
};

/* ------------------------------------------------------------------- times */

/* A time without a date is the last one until NOW, or the first one from SINCE
 * on if that is not 0.
 */
static bool
parse_date (const char *text, time_t now, time_t since, uint64_t *seconds)
{
  static const char *const formats[] = { "%F %T", "%F %R", "%FT%T", "%FT%R",
                                         "%F",    "%T",    "%R" };

  for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
    struct tm parts;
    const bool has_date = formats[i][1] == 'F';

    localtime_r (has_date || since == 0 ? &now : &since, &parts);
    parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
    parts.tm_isdst = -1;
    if (strcasecmp (text, "yesterday") == 0)
      parts.tm_mday--;
    else if (strcasecmp (text, "today") != 0) {
      const char *end = strptime (text, formats[i], &parts);

      if (end == NULL || *end != '\0')
        continue;
    }
    /* At breakfast, 23:00 means last night. */
    if (!has_date && since == 0 && mktime (&parts) > now)
      parts.tm_mday--;
    else if (!has_date && mktime (&parts) < since)
      parts.tm_mday++;
    *seconds = mktime (&parts) > 0 ? (uint64_t) mktime (&parts) : 0;
    return true;
  }
  return false;
}

static bool
parse_time (const char *option, const char *text, time_t since,
            uint64_t *seconds)
{
  time_t now = time (NULL);
  /* As with journalctl, 30m means 30min. */
  const char *duration = files_text (
    "%s%s", text + (text[0] == '-'),
    strcmp (text + strspn (text, "-0123456789"), "m") == 0 ? "in" : "");
  uint64_t ms;

  if (parse_date (text, now, since, seconds))
    return true;
  if (text[strspn (text, "0123456789")] == '\0' ||
      values_time (duration, 1000, &ms) != NULL)
    return fail_with (false,
                      "--%s=%s: this is not a time.  Write one as 2h, 3d, "
                      "23:00, yesterday or \"2027-01-31 23:00\".",
                      option, text);
  *seconds = ms / 1000 < (uint64_t) now ? (uint64_t) now - ms / 1000 : 0;
  return true;
}

static bool
read_filter (const struct command_line *line, struct filter *filter)
{
  const char *since = line->options[OPTION_SINCE];
  const char *until = line->options[OPTION_UNTIL];
  enum { DAY_S = 24 * 3600 };

  *filter = (struct filter){ .until_s = UINT64_MAX,
                             .volume = line->volume,
                             .host = line->options[OPTION_FROM] };
  if ((since != NULL && !parse_time ("since", since, 0, &filter->since_s)) ||
      (until != NULL &&
       !parse_time ("until", until, (time_t) filter->since_s,
                    &filter->until_s)))
    return false;
  if (since != NULL)
    return filter->since_s <= filter->until_s ||
      fail_with (false, "--until=%s is before --since=%s.  Swap them.", until,
                 since);
  filter->since_s = until != NULL ? filter->until_s : (uint64_t) time (NULL);
  filter->since_s -= filter->since_s > DAY_S ? DAY_S : filter->since_s;
  return true;
}

/* ------------------------------------------------------------------ events */

static bool
read_since (uint64_t since_s, struct history_events *events)
{
  return history_read (
    &(struct history_query){ .since_s = since_s, .count = HISTORY_EVENTS_MAX },
    events, NULL);
}

int
answer_store_events (struct history_message *request)
{
  pair_view_note_news ();
  return history_store_copies (request->events) ? answers_reply_empty ()
                                                : EXIT_REFUSED;
}

int
answer_events (struct history_message *request)
{
  AUTO (history_message, answer) = { .has_events = true };

  if (!read_since (request->since_s, &answer.events))
    return EXIT_REFUSED;
  CLEANUP_FREE char *text = schema_dump (AS (history_message, &answer));

  fputs (text, stdout);
  return EXIT_OK;
}

/* Adds the events of the other hosts.  Returns a new list of those that have
 * not answered.
 */
static struct strings
ask_other_hosts (const struct volume_conf *pair, const char *via,
                 uint64_t since_s, struct history_events *events)
{
  struct silent_hosts silent = silent_hosts_find (pair);
  const struct history_message request = { .since_s = since_s };
  struct request_call calls[CONF_HOSTS] = {};
  struct strings missing = {};

  complain_silence (true);
  volume_foreach_other (node, pair)
    if (via != NULL && !silent_hosts_have (&silent, node->name))
      calls[node - pair->nodes] = request_start (
        via, node, REQ_EVENTS, AS (history_message, &request));
  volume_foreach_other (node, pair) {
    AUTO (history_message, answer) = {};

    calls[node - pair->nodes].program.limit_ms = ANSWER_MS;
    request_end (&calls[node - pair->nodes], AS (history_message, &answer));
    vector_foreach (event, answer.events)
      history_add (events, *event);
    if (!answer.has_events)
      lists_add_text (&missing, "%s", node->name);
  }
  complain_silence (false);
  volume_foreach_other (node, pair)
    if (calls[node - pair->nodes].is_unknown)
      request_report_release (node->name);
  return missing;
}

/* The events of a whole host concern each of its volumes. */
static bool
matches (const struct filter *filter, struct journal_event event)
{
  uint64_t time_s = event.time_us / 1000000;

  return time_s >= filter->since_s && time_s <= filter->until_s &&
    (filter->host == NULL || names_is_host (event.host, filter->host)) &&
    (filter->volume == NULL || strcmp (event.kind, KIND_HOST) == 0 ||
     (event.volume != NULL && strcmp (event.volume, filter->volume) == 0));
}

static void
show_events (struct history_events events, const struct filter *filter)
{
  AUTO (table, table) = table_new ("TIME,HOST,VOLUME,EVENT,");
  char time[SIZE_TEXT];

  vector_foreach (event, events)
    table_add_row (&table,
                   WORDS (format_time (event->time_us / 1000000, time),
                          event->host,
                          event->volume != NULL ? event->volume : "-",
                          event->kind, event->text));
  if (events.count > 0)
    table_print (stdout, table, "lllll", 0);
  else
    printf ("No such event since %s.\n", format_date (filter->since_s, time));
}

int
run_history (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = NULL;
  struct filter filter;

  if (!read_filter (line, &filter))
    return EXIT_USAGE;
  if (is_volume (PAIR_NAME) && (pair = conf_files_read_pair ()) == NULL)
    return EXIT_REFUSED;
  AUTO (history_events, events) = {};
  CLEANUP_VECTOR struct history_events chosen = {};

  if (!read_since (filter.since_s, &events))
    return EXIT_REFUSED;
  if (events.count == HISTORY_EVENTS_MAX)
    complain ("only the newest %d events are read.  For older ones, run: "
              "journalctl MESSAGE_ID=" JOURNAL_MESSAGE_ID,
              HISTORY_EVENTS_MAX);
  AUTO (history_message, each) = {
    .has_events = true,
    .missing_hosts = ask_other_hosts (pair, line->peer_via, filter.since_s,
                                      &events),
    .has_missing_hosts = true,
  };

  vector_foreach (event, events)
    if (matches (&filter, *event))
      vector_add (&chosen, *event);
  each.events = history_merge (chosen);
  if (is_given (line, OPTION_JSON)) {
    terminal_show_json (AS (history_message, &each));
    return EXIT_OK;
  }
  AUTO (history_events, lines) = history_tell (each.events);

  show_events (is_given (line, OPTION_ALL) ? each.events : lines, &filter);
  fflush (stdout);
  vector_foreach (host, each.missing_hosts)
    complain ("%s cannot be asked, so its newest events may be missing.",
              *host);
  return EXIT_OK;
}
