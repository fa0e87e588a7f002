/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * switchover.c: moves the primary role, and waits for the result.
 */
#include "base/clock.h"
#include "host.h"

enum {
  RESULT_POLL_MS = 100,
  RESULT_MS = 20000, /* how long to wait for a late result */
};

const char *
switchover_target (const char *to, const json_t *node)
{
  const char *here = format_get_text (node, "node_name");
  const char *there = format_get_text (json_object_get (node, "peer"), "name");

  if (strcmp (to, "other") == 0 || strcmp (to, "this") == 0 ||
      strcmp (to, "peer") == 0)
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
 * until this node serves ("here"), or its peer, and then changes ANSWER
 * to a success.
 */
static void
await_result (const char *path, bool here, json_t *answer)
{
  for (uint64_t until_ms = clock_ms () + RESULT_MS; clock_ms () < until_ms;
       run_sleep_ms (RESULT_POLL_MS)) {
    json_auto_t *node = ask_status_quietly (path);
    const json_t *peer = json_object_get (node, "peer");
    bool has_succeeded = is_true (here ? node : peer, "serving");

    if (has_succeeded) {
      json_object_del (answer, "error");
      json_object_del (answer, "error_id");
      json_object_set (answer, "status", node);
    }
    /* If the old primary continues alone, the switchover has failed. */
    if (has_succeeded || format_status_is (here ? peer : node, "solo")) {
      json_object_del (answer, "undecided");
      return;
    }
  }
}

json_t *
switchover_ask (const char *path, const char *to, bool end_plain)
{
  uint64_t began_us = clock_us ();
  json_t *answer, *node = ask (path, json_pack ("{s:s}", "command", "status"));
  bool here = strcmp (to, "this") == 0 ||
    (strcmp (to, "other") == 0 && !format_status_is (node, "primary"));

  /* If the roles are right already, the node agrees without asking its peer. */
  if (!here && peer_is (node, "serving"))
    node = present_confirm (path, node, &(int){ 0 });
  if (node == NULL)
    return NULL;
  json_decref (node);
  answer = ask (path,
                json_pack ("{s:s, s:s, s:b}", "command", "switchover", "to", to,
                           "end_plain", end_plain));
  if (is_true (answer, "undecided")) {
    await_result (path, here, answer);
    set_number (answer, "took_us", clock_us () - began_us);
  }
  return answer;
}

/* A primary gets the command too, so that primary=holder leaves it the role. */
int
switchover_here (const char *path, const json_t *node)
{
  int status = EXIT_OK;

  if (!is_true (node, "serving") || format_status_is (node, "primary"))
    json_decref (
      ask_check_answer (switchover_ask (path, "this", false), &status));
  return status;
}
