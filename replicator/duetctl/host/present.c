/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * present.c: gets a status whose part about the peer is not outdated.
 *
 * If the peer's host loses its power, a node reports the peer as connected
 * until dead= has passed.  A living peer sends heartbeats, so the next frame
 * from it is the proof.  Nodes of all releases count these frames.
 */
#include "base/clock.h"
#include "host.h"

enum {
  POLL_MS = 40,
  /* A node whose disk is busy with earlier frames neither receives more of
   * them, nor closes the link.
   */
  PROOF_MS = 30000,
};

void
present_confirm (const char *path, struct node_status *node, int *status)
{
  uint64_t frames = node->link.frames_received,
           until_ms = clock_ms () + PROOF_MS;

  while (node->state.is_connected && node->link.frames_received == frames) {
    node_status_clear (node);
    if (clock_ms () > until_ms) {
      *node = node_status_none ();
      *status = fail_with (
        EXIT_TIMEOUT,
        "the peer has been silent for %d s, but the node has "
        "not closed the link yet.  Check duetctl status %s, and run the "
        "command again.",
        PROOF_MS / 1000, complain_volume ());
      return;
    }
    run_sleep_ms (POLL_MS);
    *node = ask_for_status (path, status);
  }
}

struct node_status
present_status (const char *path, int *status)
{
  struct node_status node = ask_for_status (path, status);

  present_confirm (path, &node, status);
  return node;
}
