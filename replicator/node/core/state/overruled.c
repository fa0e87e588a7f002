/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * overruled.c: if take --fence has overruled this copy (discard.c), creates a
 * snapshot of it before the resync.  Only this file changes core->overruled.
 *
 * If the snapshot fails, the node pauses the link, so that the peer serves
 * undisturbed.  The end of that pause begins the next attempt.
 */
#include "core/internal.h"
#include "action.h"
#include "overruled.h"
#include "record.h"

static struct overruled *
own (struct core *core)
{
  return (struct overruled *) &core->overruled;
}

/* Is this copy overruled, and not overwritten yet? */
bool
overruled_is_pending (const struct core *core)
{
  const struct gen_record *record = &core->record;

  return record->outdated && record->data == DATA_CURRENT &&
    record->discarded.overruled &&
    (record->doubt.given_up ||
     record_has_discarded (record, gen_current (record)));
}

/* Has the snapshot failed, so that the node waits for the administrator? */
bool
overruled_is_stuck (const struct core *core)
{
  return overruled_is_pending (core) && core->pause.here &&
    core->overruled.snapshot_failed == gen_current (&core->record).id;
}

/* The snapshot has the id of the overruled generation.  So a node that was
 * restarted in between does not make a second snapshot.
 */
bool
overruled_awaits_snapshot (const struct core *core)
{
  return core->overruled.snapshot_busy ||
    (overruled_is_pending (core) && !overruled_is_stuck (core) &&
     core->overruled.snapshot_done != gen_current (&core->record).id &&
     !core->disk.failed && !core->stopping);
}

void
overruled_advance (struct core *core)
{
  struct core_action *action;

  if (!overruled_awaits_snapshot (core) || core->overruled.snapshot_busy ||
      core->requests.local > 0 || !record_is_saved (core))
    return;
  own (core)->snapshot_busy = true;
  action = action_emit (core, ACT_SNAPSHOT);
  action->slot = SNAPSHOT_OVERRULED;
  action->seq = gen_current (&core->record).id;
  action->version = WIRE_SNAPSHOT_MAKE;
}

void
overruled_snapshot_done (struct core *core, uint64_t id, bool is_made)
{
  assert (core->overruled.snapshot_busy);
  own (core)->snapshot_busy = false;
  own (core)->snapshot_done = is_made ? id : 0;
  own (core)->snapshot_failed = is_made ? 0 : id;
}
