/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * events.c: shows the events of a node, one line for each.  The node keeps the
 * last ones in memory.  This program asks repeatedly for those that are new.
 */
#include <poll.h>

#include "duetctl/commands.h"

enum { POLL_MS = 200 };

/* The last event that was shown: the node's boot id, and the event's number. */
struct seen {
  char boot[32];
  uint64_t number;
};

struct node_event {
  const char *source, *what, *state, *text;
  uint64_t number, time_ms;
};

VECTOR (node_event_list, struct node_event);

struct node_events {
  bool exists;
  const char *boot;
  struct node_event_list list;
};

#define SELF node_event
static SCHEMA_STRUCT (node_event, OBJECT, FIELD_SOURCE (source),
                      FIELD (what, "what"), FIELD (state, "state"),
                      FIELD (text, "text"), FIELD (number, "number"),
                      FIELD (time_ms, "time_ms"));
#undef SELF
static SCHEMA_VECTOR (node_event_list, LIST, node_event);
#define SELF node_events
SCHEMA_DECLARE (node_events);
SCHEMA_STRUCT (node_events, OBJECT, FIELD (boot, "boot", KNOWN_IF (exists)),
               FIELD_OF (node_event_list, list, "events"));
#undef SELF

static void
show_event (const struct node_event *event, bool json)
{
  uint64_t ms = event->time_ms;
  char time[SIZE_TEXT];

  if (json) {
    puts (event->source);
    return;
  }
  printf ("%s.%03" PRIu64 "  %-10s  ", format_time (ms / 1000, time), ms % 1000,
          event->what);
  if (strcmp (event->what, "state") == 0)
    printf ("%s: ", event->state);
  printf ("%s\n", ADVICE_FOR (event->text, complain_volume_name ()));
}

static void
show_new (const struct node_events *events, struct seen *seen, bool json)
{
  const char *boot = events->boot;

  if (strncmp (boot, seen->boot, sizeof seen->boot - 1) != 0) {
    snprintf (seen->boot, sizeof seen->boot, "%s", boot);
    /* The request had a number of the previous process, so the answer lacks
     * the first events.  The next request gets all.
     */
    if (seen->number != 0) {
      seen->number = 0;
      return;
    }
  }
  vector_foreach (event, events->list) {
    uint64_t this = event->number;

    if (this <= seen->number)
      continue;
    if (seen->number != 0 && this > seen->number + 1)
      complain ("%" PRIu64 " events came too fast and are lost.",
                this - seen->number - 1);
    show_event (event, json);
    seen->number = this;
  }
  fflush (stdout);
}

/* If standard output is a pipe, has its reader closed it?  poll detects this
 * without writing to the pipe.
 */
static bool
is_pipe_closed (void)
{
  struct pollfd out = { .fd = STDOUT_FILENO };

  return poll (&out, 1, 0) == 1 && (out.revents & POLLERR) != 0;
}

int
run_events (const struct command_line *line)
{
  const char *path = line->socket;
  struct seen seen = { .number = 0 };
  bool away = false;
  AUTO (node_events, events) = {};
  int status = ask_for (path, REQUEST ("events"), AS (node_events, &events));

  if (status != EXIT_OK)
    return status;
  for (;;) {
    if (!events.exists && !away)
      complain ("the node cannot be reached; trying again.");
    away = !events.exists;
    if (events.exists)
      show_new (&events, &seen, is_given (line, OPTION_JSON));
    if (is_given (line, OPTION_ONCE) || ferror (stdout) || is_pipe_closed ())
      return EXIT_OK;
    run_sleep_ms (POLL_MS);
    ask_quietly (path, REQUEST ("events", .after = seen.number),
                 AS (node_events, &events));
  }
}
