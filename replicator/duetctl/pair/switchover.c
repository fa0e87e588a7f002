/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * switchover.c: duetctl switchover.
 */
#include <string.h>

#include "base/clock.h"
#include "duetctl/commands.h"

enum {
  RESULT_POLL_MS = 100,
  RESULT_MS = 20000, /* how long to wait for a late result */
};

static bool
is_role (const char *to)
{
  return strcmp (to, "other") == 0 || strcmp (to, "this") == 0 ||
    strcmp (to, "peer") == 0;
}

const char *
switchover_target (const char *to, const json_t *node)
{
  const char *here = format_get_text (node, "node_name");
  const char *there = format_get_text (json_object_get (node, "peer"), "name");

  if (is_role (to))
    return to;
  if (names_is_host (to, here))
    return "this";
  if (names_is_host (to, there))
    return "peer";
  complain (
    "--to=%s: use --to=this, --to=peer, --to=other, or the name of a node: "
    "%s or %s.",
    to, here, there);
  return NULL;
}

/* The node has stopped waiting for a switchover that can still complete.  Waits
 * until this node serves (HERE is true), or its peer, and then changes ANSWER
 * to a success.
 */
static void
await_result (const char *path, bool here, json_t *answer)
{
  uint64_t until_ms = clock_ms () + RESULT_MS;
  bool decided = false;

  while (!decided && clock_ms () < until_ms) {
    json_t *node = ask_quietly (path, json_pack ("{s:s}", "command", "status"));
    const json_t *peer = json_object_get (node, "peer");

    if (node_commands_status_is (here ? node : peer, "serving")) {
      json_object_del (answer, "error");
      json_object_set (answer, "status", node);
      decided = true;
    }
    else /* If the old primary continues alone, the switchover has failed. */
      decided = node_commands_status_is (here ? peer : node, "solo");
    json_decref (node);
    if (decided)
      json_object_del (answer, "undecided");
    else
      duetctl_sleep_ms (RESULT_POLL_MS);
  }
}

json_t *
switchover_ask (const char *path, const char *to, bool end_plain)
{
  uint64_t began_us = clock_us ();
  json_t *answer, *node = ask (path, json_pack ("{s:s}", "command", "status"));
  bool here = strcmp (to, "this") == 0 ||
    (strcmp (to, "other") == 0 && !node_commands_status_is (node, "primary"));

  if (node == NULL)
    return NULL;
  json_decref (node);
  answer = ask (path,
                json_pack ("{s:s, s:s, s:b}", "command", "switchover", "to", to,
                           "end_plain", end_plain));
  if (json_is_true (json_object_get (answer, "undecided"))) {
    await_result (path, here, answer);
    json_object_set_new (answer, "took_us",
                         json_integer ((json_int_t) (clock_us () - began_us)));
  }
  return answer;
}

int
run_switchover (const struct command_line *line)
{
  const char *to = is_given (line, OPTION_TO) ? line->options[OPTION_TO]
                                              : "other";
  char took[SIZE_TEXT];
  json_t *answer;
  int status;

  if (!is_role (to)) {
    answer = ask_and_check (line->socket,
                            json_pack ("{s:s}", "command", "status"), &status);
    if (answer == NULL)
      return status;
    to = switchover_target (to, answer);
    json_decref (answer);
    if (to == NULL)
      return EXIT_USAGE;
  }
  answer = ask_check_answer (
    switchover_ask (line->socket, to, is_given (line, OPTION_END_PLAIN)),
    &status);
  if (answer == NULL)
    return status;
  if (is_given (line, OPTION_JSON))
    duetctl_show_json (answer);
  else
    printf ("this node is %s now; it took %s\n",
            format_get_text (json_object_get (answer, "status"), "state"),
            format_duration (format_get_number (answer, "took_us"), took));
  json_decref (answer);
  return status;
}
