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

static uint64_t
count_frames (const json_t *node)
{
  return node_details_of (node).frames_received;
}

json_t *
present_confirm (const char *path, json_t *node, int *status)
{
  uint64_t frames = count_frames (node), until_ms = clock_ms () + PROOF_MS;

  while (node_state_of (node).is_connected && count_frames (node) == frames) {
    json_decref (node);
    if (clock_ms () > until_ms) {
      *status = EXIT_TIMEOUT;
      return fail_with (NULL,
                        "the peer has been silent for %d s, but the node has "
                        "not closed the link yet.  Check duetctl status, and "
                        "run the command again.",
                        PROOF_MS / 1000);
    }
    run_sleep_ms (POLL_MS);
    node = ask_for_status (path, status);
  }
  return node;
}

json_t *
present_status (const char *path, int *status)
{
  return present_confirm (path, ask_for_status (path, status), status);
}
