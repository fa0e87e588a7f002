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

static void
show_event (const json_t *event, bool json)
{
  uint64_t ms = number_at (event, "time_ms");
  char time[SIZE_TEXT];
  const char *what = format_get_text (event, "what");

  if (json) {
    json_dumpf (event, stdout, JSON_COMPACT | JSON_PRESERVE_ORDER);
    printf ("\n");
    return;
  }
  printf ("%s.%03" PRIu64 "  %-10s  ", format_time (ms / 1000, time), ms % 1000,
          what);
  if (strcmp (what, "state") == 0)
    printf ("%s: ", format_get_text (event, "state"));
  printf ("%s\n", format_get_text (event, "text"));
}

static void
show_new (const json_t *answer, struct seen *seen, bool json)
{
  const char *boot = format_get_text (answer, "boot");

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
  list_foreach (event, json_object_get (answer, "events")) {
    uint64_t this = number_at (event, "number");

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
  int status;
  json_t *answer = ask_and_check (
    path, json_pack ("{s:s}", "command", "events"), &status);

  if (answer == NULL)
    return status;
  for (;;) {
    if (answer == NULL && !away)
      complain ("the node cannot be reached; trying again.");
    away = answer == NULL;
    if (answer != NULL)
      show_new (answer, &seen, is_given (line, OPTION_JSON));
    json_decref (answer);
    if (is_given (line, OPTION_ONCE) || ferror (stdout) || is_pipe_closed ())
      return EXIT_OK;
    run_sleep_ms (POLL_MS);
    answer = ask_quietly (path,
                          json_pack ("{s:s, s:I}", "command", "events", "after",
                                     (json_int_t) seen.number));
  }
}
