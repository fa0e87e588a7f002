/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * switchover.c: moves the primary role, and waits for the result.
 */
#include "await.h"
#include "base/clock.h"

enum {
  RESULT_MS = 20000, /* how long to wait for a late result */
  INSIST_MS = 20000,
  POLL_MS = 100,
};

const char *
switchover_target (const char *to, const struct node_status *node)
{
  const char *here = node->name;
  const char *there = node->peer.name;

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
    to, format_or_dash (here), format_or_dash (there));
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
 * until this node serves ("here"), or its peer, and then changes RESULT
 * to a success.
 */
static void
await_result (const char *path, bool here, struct node_result *result,
              struct node_done *done)
{
  const struct await wait = { .control = path,
                              .is_over = here ? has_ended_here
                                              : has_ended_there,
                              .limit_ms = RESULT_MS };
  AUTO (node_status, status) = await_node (&wait);

  if (here ? status.state.is_serving : status.state.peer_is_in_charge) {
    *result = (struct node_result){ .exists = true };
    done->exists = true;
    node_status_set (&done->status, &status);
  }
  if (wait.is_over (&status.state))
    result->is_undecided = false;
}

struct node_result
switchover_ask (const char *path, const char *to, bool end_plain,
                struct node_done *done)
{
  uint64_t began_us = clock_us ();
  AUTO (node_done, unused) = {};
  AUTO (node_status, node) = ask_for_status (path, &(int){ 0 });
  bool here = strcmp (to, "this") == 0 ||
    (strcmp (to, "other") == 0 && node.state.state != STATE_PRIMARY);

  /* If the roles are right already, the node agrees without asking its peer. */
  if (!here && node.state.peer_is_in_charge)
    present_confirm (path, &node, &(int){ 0 });
  if (!node.exists)
    return (struct node_result){};
  if (done == NULL)
    done = &unused;
  struct node_result result = ask (
    path, REQUEST ("switchover", .to = to, .end_plain = end_plain),
    AS (node_done, done));

  if (result.is_undecided) {
    await_result (path, here, &result, done);
    done->took_us = clock_us () - began_us;
    done->has_time = true;
  }
  return result;
}

/* A primary gets the command too, so that primary=holder leaves it the role. */
int
switchover_here (const char *path, const struct node_state *node)
{
  if (node->is_ready && node->state != STATE_PRIMARY)
    return EXIT_OK;
  return ask_check_answer (switchover_ask (path, "this", false, NULL));
}

static bool
is_primary (const char *path, bool here)
{
  AUTO (node_status, node) = ask_status_quietly (path);

  return (here ? node.state.state : node.state.peer_state) == STATE_PRIMARY;
}

/* Just after a restart, a node can be too busy for a switchover. */
int
switchover_insist (const char *path, bool here)
{
  for (uint64_t until_ms = clock_ms () + INSIST_MS; is_primary (path, !here);
       run_sleep_ms (POLL_MS)) {
    struct node_result result = switchover_ask (path, here ? "this" : "peer",
                                                false, NULL);

    if (!result.is_refused || result.reason == REASON_SWITCH_PLAIN_CLIENTS ||
        clock_ms () > until_ms)
      return ask_check_answer (result);
  }
  return EXIT_OK;
}
