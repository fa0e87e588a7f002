/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-status.c: the part of the status that describes the snapshots: how
 * many there are, and which of them are lost or have only one copy.
 */
#include <stdio.h>
#include <string.h>

#include "base/temporary-snapshots.h"
#include "internal.h"

enum { NAMES = 3 }; /* snapshots that the status names */

unsigned
engine_snapshot_copies (const struct snapshot_info *here,
                        const struct snapshot_info *there)
{
  enum snapshot_state local = here != NULL ? here->state : SNAPSHOT_LOST;
  enum snapshot_state peer = there != NULL ? there->state : SNAPSHOT_LOST;

  if (local != peer)
    return 1;
  return local == SNAPSHOT_LOST ? 0 : 2;
}

/* Counts the snapshot that this node has as HERE and the peer as THERE, if it
 * needs a second copy.  One of the two may be NULL.
 */
static void
count_single (const struct engine *engine, const struct snapshot_info *here,
              const struct snapshot_info *there, struct engine_status *status)
{
  const struct snapshot_label *label = here != NULL ? &here->label
                                                    : &there->label;
  char *names = status->snapshots_single_names;
  size_t length = strlen (names);

  if (engine_snapshot_copies (here, there) != 1 ||
      engine_is_overruled (label) ||
      engine_is_deleted_locked (engine, label->id))
    return;
  /* One node finishes a command earlier than the other. */
  if (core_changes_snapshot (engine->core, label->id) ||
      label->id == engine->snapshots.peer_creates)
    return;
  /* The release of the other copy is on its way. */
  if (here != NULL && there != NULL && here->state != SNAPSHOT_LOST &&
      there->state != SNAPSHOT_LOST)
    return;
  if (status->snapshots_single++ <= NAMES)
    snprintf (names + length, sizeof status->snapshots_single_names - length,
              "%s%s", length > 0 ? ", " : "",
              status->snapshots_single <= NAMES ? label->name : "...");
}

static void
find_single (const struct engine *engine, struct engine_status *status)
{
  const struct engine_snapshot_list *local = &engine->snapshots.local;
  const struct engine_snapshot_list *peer = &engine->snapshots.peer;

  for (uint32_t i = local->count; i-- > 0;)
    count_single (engine, &local->list[i],
                  engine_listed_snapshot (peer, local->list[i].label.id),
                  status);
  for (uint32_t i = peer->count; i-- > 0;)
    if (engine_listed_snapshot (local, peer->list[i].label.id) == NULL)
      count_single (engine, NULL, &peer->list[i], status);
}

/* Without a link, the state of the node says enough. */
static void
warn_of_single (const struct engine *engine, struct engine_status *status)
{
  int error = engine->snapshots.fetch.error;

  if (status->snapshots_single == 0 || !core_may_send_missed (engine->core))
    return;
  snprintf (
    status->warnings[status->warning_count++], ENGINE_REASON,
    "some snapshots have only one copy (%s): %s",
    status->snapshots_single_names,
    !core_accepts_differences (engine->core)
      ? "the peer's release cannot copy snapshots; upgrade it"
      : error != 0
      ? engine_fetch_error (error)
      : "they are copied while the nodes are in sync, if the other node has "
        "space and no other snapshot of that name");
}

bool
engine_is_returning_locked (const struct engine *engine)
{
  const struct snapshot_label *label = engine_snapshot_by_id_locked (
    engine, engine->snapshots.rollback);

  return label != NULL && snapshot_is_of_return (label->name);
}

void
engine_snapshot_status_locked (const struct engine *engine,
                               struct engine_status *status)
{
  const struct engine_snapshots *all = &engine->snapshots;
  const struct snapshot_label *rollback = engine_snapshot_by_id_locked (
    engine, all->rollback);

  status->snapshots = all->local.count;
  status->snapshots_damaged = all->damaged_count;
  status->snapshot_bytes = all->disk_bytes;
  status->snapshots_gave_way_s = all->gave_way_s;
  for (uint32_t i = 0; i < all->local.count; i++)
    status->snapshots_lost += all->local.list[i].state == SNAPSHOT_LOST;
  if (status->snapshots_lost > 0)
    snprintf (status->warnings[status->warning_count++], ENGINE_REASON, "%s",
              ENGINE_SNAPSHOTS_LOST);
  if (rollback != NULL)
    snprintf (status->rollback, SNAPSHOT_NAME, "%s", rollback->name);
  if (all->nearly_full)
    snprintf (status->warnings[status->warning_count++], ENGINE_REASON, "%s",
              engine_snapshots_full_text (engine));
  engine_warn_of_overruled_locked (engine, status);
  if (engine->config.core.alone)
    return;
  memcpy (status->snapshot_receiving, all->fetch.name, SNAPSHOT_NAME);
  find_single (engine, status);
  status->snapshots_await_peer = !all->peer_list_known &&
    core_may_send_missed (engine->core) && status->view.state != STATE_SOLO;
  if (!status->snapshots_await_peer)
    warn_of_single (engine, status);
}

const char *
engine_snapshots_full_text (const struct engine *engine)
{
  return engine->config.when_full == SNAPSHOT_FULL_KEEP
    ? ENGINE_SNAPSHOTS_FULL_KEEP
    : ENGINE_SNAPSHOTS_FULL;
}
