/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * await.c: polls a node.
 */
#include "await.h"

#include "base/clock.h"

/* Most waits are short, and a guest may wait too. */
enum { FIRST_POLL_MS = 20, LAST_POLL_MS = 200 };

static struct node_status
ask_node (const struct await *wait)
{
  if (wait->control != NULL)
    return ask_status_quietly (wait->control);
  return wait->is_on_any_host ? find_node_status (wait->volume)
                              : volume_ask_status (wait->volume, NULL);
}

struct node_status
await_node (const struct await *wait)
{
  uint64_t until_ms = clock_ms () + wait->limit_ms;
  struct progress progress = { .since_ms = 0 };

  for (uint64_t poll_ms = FIRST_POLL_MS;; run_sleep_ms (poll_ms)) {
    struct node_status status = ask_node (wait);
    struct node_state node = status.state;

    if (wait->has_progress != NULL && wait->has_progress (&node))
      until_ms = clock_ms () + wait->limit_ms;
    if (wait->is_over (&node) || clock_ms () >= until_ms ||
        (wait->obeys_timeout && run_was_interrupted ())) {
      if (wait->shows_progress)
        terminal_clear_line ();
      return status;
    }
    if (wait->shows_progress)
      progress_show_waiting (&progress, &status);
    else
      progress_note_waiting (&status);
    node_status_clear (&status);
    if (poll_ms < LAST_POLL_MS)
      poll_ms += FIRST_POLL_MS / 2;
  }
}

bool
await_in_sync (const struct node_state *node)
{
  return node->is_in_sync;
}

bool
await_two_copies (const struct node_state *node)
{
  return node->is_in_sync && node->single_snapshots == 0;
}

bool
await_current (const struct node_state *node)
{
  return node->is_in_sync || node->state == STATE_SOLO;
}

bool
await_usable (const struct node_state *node)
{
  return node->is_in_sync || node->is_serving;
}

bool
await_resync_runs (const struct node_state *node)
{
  return node->is_resyncing && !node->lacks_etcd;
}
