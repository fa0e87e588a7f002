/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * switchover.c: moves the primary role, and waits for the result.
 */
#include "await.h"
#include "base/clock.h"

enum { RESULT_MS = 20000 }; /* how long to wait for a late result */

const char *
switchover_target (const char *to, const json_t *node)
{
  const char *here = node_details_of (node).name;
  const char *there = node_details_of (node).peer_name;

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
    to, here[0] != '\0' ? here : "-", there[0] != '\0' ? there : "-");
  return NULL;
}

/* If the old primary continues alone, a switchover has failed. */
static bool
has_ended_here (const struct node_state *node)
{
  return node->is_serving || node->peer_state == STATE_SOLO;
}

static bool
has_ended_there (const struct node_state *node)
{
  return node->peer_is_in_charge || node->state == STATE_SOLO;
}

/* The node has stopped waiting for a switchover that can still complete.  Waits
 * until this node serves ("here"), or its peer, and then changes ANSWER
 * to a success.
 */
static void
await_result (const char *path, bool here, json_t *answer)
{
  const struct await wait = { .control = path,
                              .is_over = here ? has_ended_here
                                              : has_ended_there,
                              .limit_ms = RESULT_MS };
  json_auto_t *status = await_node (&wait);
  struct node_state node = node_state_of (status);

  if (here ? node.is_serving : node.peer_is_in_charge) {
    json_object_del (answer, "error");
    json_object_del (answer, "error_id");
    json_object_set (answer, "status", status);
  }
  if (wait.is_over (&node))
    json_object_del (answer, "undecided");
}

json_t *
switchover_ask (const char *path, const char *to, bool end_plain)
{
  uint64_t began_us = clock_us ();
  json_t *answer, *node = ask (path, json_pack ("{s:s}", "command", "status"));
  bool here = strcmp (to, "this") == 0 ||
    (strcmp (to, "other") == 0 && node_state_of (node).state != STATE_PRIMARY);

  /* If the roles are right already, the node agrees without asking its peer. */
  if (!here && node_state_of (node).peer_is_in_charge)
    node = present_confirm (path, node, &(int){ 0 });
  if (node == NULL)
    return NULL;
  json_decref (node);
  answer = ask (path,
                json_pack ("{s:s, s:s, s:b}", "command", "switchover", "to", to,
                           "end_plain", end_plain));
  if (node_details_result (answer).is_undecided) {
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

  if (!node_state_of (node).is_ready ||
      node_state_of (node).state == STATE_PRIMARY)
    json_decref (
      ask_check_answer (switchover_ask (path, "this", false), &status));
  return status;
}
