/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move-check.c: decides whether the files of the leaving node can be the source
 * of a move.
 *
 * A move relies on the node's list of changes, which must have each block that
 * has changed in the data file.  Two events break that rule.  After a resync,
 * the node may take the list from its peer, which lacks the writes that the
 * resync has undone.  And the repair of an unreadable block is not a change.
 */
#include <sys/param.h>

#include "base/temporary-snapshots.h"
#include "move.h"
#include "wire.h"

enum {
  ROUNDS = 8,
  SPARE_SNAPSHOTS = 2, /* for a rollback and a backup during the move */
};

static bool
begins_with (const char *text, const char *start)
{
  return strncmp (text, start, strlen (start)) == 0;
}

/* Does the node that lists SNAPSHOT still have it? */
static bool
is_intact (const struct snapshot_item *snapshot)
{
  return snapshot != NULL && snapshot->is_here &&
    strcmp (snapshot->state, "lost") != 0;
}

/* A switchover adds one generation.  A loss of the link adds two, if a node has
 * continued alone.
 */
static bool
has_stayed_in_sync (const struct move_state *state)
{
  uint64_t epoch = state->leaving->state.epoch;

  return state->leaving->state.is_in_sync &&
    (state->epoch == 0 || epoch == state->epoch || epoch == state->epoch + 1);
}

static const char *
why_no_source (const struct move_state *state)
{
  const struct snapshot_item *tracking = vector_find (state->snapshots.items,
                                                      name, state->snapshot);

  if (state->leaving->unreadable.ranges.count > 0)
    return "it has blocks that cannot be read";
  if (state->snapshot[0] == '\0')
    return move_check_rounds (state->snapshots.items) == 0
      ? "the volume has too many snapshots to track the changes with another"
      : NULL;
  if (!is_intact (tracking))
    return "the snapshot that tracks the changes was lost, or was given up for "
           "lack of space";
  return NULL;
}

enum move_verdict
move_check_source (const struct move_state *state, const char **why)
{
  if (!has_stayed_in_sync (state) || !state->snapshots.exists) {
    *why = "its nodes have not stayed in sync";
    return MOVE_RESTART;
  }
  *why = why_no_source (state);
  return *why != NULL ? MOVE_USE_OTHER : MOVE_CONTINUE;
}

bool
move_check_has_content (struct snapshot_items snapshots)
{
  vector_foreach (one, snapshots)
    if (strcmp (one->state, "kept") == 0)
      return true;
  return false;
}

unsigned
move_check_rounds (struct snapshot_items snapshots)
{
  uint64_t taken = snapshots.count + SPARE_SNAPSHOTS;

  return taken < WIRE_SNAPSHOTS_MAX
    ? (unsigned) MIN (WIRE_SNAPSHOTS_MAX - taken, ROUNDS)
    : 0;
}

/* An overruled state belongs to one node, and is never sent to its peer. */
const char *
move_check_missing (struct snapshot_items snapshots, bool also_temporary)
{
  vector_foreach (one, snapshots) {
    const char *name = one->name;
    const char *at_peer = one->peer_state;

    if (is_intact (one) &&
        (at_peer[0] == '\0' || strcmp (at_peer, "lost") == 0) &&
        (also_temporary || !snapshot_is_temporary (name)) &&
        !begins_with (name, "overruled."))
      return name;
  }
  return NULL;
}

bool
move_check_keeper_is_damaged (const struct move_state *state)
{
  vector_foreach (range, state->keeper->unreadable.ranges) {
    bool is_common = false;

    vector_foreach (other, state->leaving->unreadable.ranges)
      is_common |= range->offset == other->offset &&
        range->length == other->length;
    if (!is_common)
      return true;
  }
  return false;
}
