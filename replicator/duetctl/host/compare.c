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
show_lost_ranges (const char *name, const struct node_status *status)
{
  vector_foreach (range, status->unreadable.ranges)
    complain ("%s: neither copy can read %" PRIu64 " bytes at %" PRIu64 ".",
              name, range->length, range->offset);
  return status->unreadable.bytes;
}

struct comparison
compare_copies (const char *name, const char *own, const char *keeper)
{
  AUTO (node_status, here) = ask_status_quietly (own);
  const char *primary = here.state.is_in_charge ? own : keeper;
  AUTO (node_status, before) = ask_status_quietly (primary);
  struct comparison result = { .is_complete = false };

  if (!before.state.is_verifying &&
      ask_to (primary, REQUEST ("verify")) != EXIT_OK)
    return result;
  AUTO (node_status,
        after) = AWAIT (.control = primary, .is_over = has_compared,
                        .limit_ms = AWAIT_NO_LIMIT, .obeys_timeout = true);

  if (!after.verify.exists || after.verify.is_active ||
      after.verify.why_ended != NULL || !after.state.is_in_sync)
    return result;
  AUTO (node_status, kept) = ask_status_quietly (keeper);

  return (struct comparison){ kept.exists, after.compared.different_blocks,
                              show_lost_ranges (name, &kept) };
}
