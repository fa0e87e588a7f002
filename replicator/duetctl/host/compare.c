/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * compare.c: runs a verify at the primary, and waits for its end.
 */
#include "compare.h"

#include "await.h"

/* Each repair is a short resync. */
static bool
has_compared (const struct node_state *node)
{
  return !node->is_connected ||
    (!node->is_verifying && (node->is_in_sync || !await_resync_runs (node)));
}

static uint64_t
show_lost_ranges (const char *name, const json_t *status)
{
  list_foreach (range, node_details_of (status).unreadable_ranges)
    complain ("%s: neither copy can read %" PRIu64 " bytes at %" PRIu64 ".",
              name, list_number_at (range, 1), list_number_at (range, 0));
  return node_details_of (status).unreadable_bytes;
}

struct comparison
compare_copies (const char *name, const char *own, const char *keeper)
{
  json_auto_t *here = ask_status_quietly (own);
  const char *primary = node_state_of (here).is_in_charge ? own : keeper;
  json_auto_t *before = ask_status_quietly (primary);
  struct comparison result = { .is_complete = false };

  if (!node_state_of (before).is_verifying &&
      ask_to (primary, json_pack ("{s:s}", "command", "verify")) != EXIT_OK)
    return result;
  json_auto_t *after = AWAIT (.control = primary, .is_over = has_compared,
                              .limit_ms = AWAIT_NO_LIMIT,
                              .obeys_timeout = true);
  struct node_comparison verify = node_details_comparison (after);

  if (!verify.exists || verify.is_active || verify.is_cancelled ||
      !node_state_of (after).is_in_sync)
    return result;
  json_auto_t *kept = ask_status_quietly (keeper);

  return (struct comparison){ kept != NULL, verify.left_blocks,
                              show_lost_ranges (name, kept) };
}
