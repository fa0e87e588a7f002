/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-names.c: finds a snapshot by name.
 *
 * On one node a name is unique.  While the nodes are disconnected, each can
 * make a snapshot of the same name.  That name is ambiguous after the nodes
 * reconnect, so it is refused.  The user must then specify either snapshot by
 * its id.  A snapshot of the peer that was deleted here does not count: the
 * peer is about to delete it, too.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "internal.h"

const struct snapshot_info *
engine_listed_snapshot (const struct engine_snapshot_list *list, uint64_t id)
{
  for (uint32_t i = 0; i < list->count; i++)
    if (list->list[i].label.id == id)
      return &list->list[i];
  return NULL;
}

bool
engine_is_deleted_locked (const struct engine *engine, uint64_t id)
{
  const struct engine_snapshots *all = &engine->snapshots;

  /* A snapshot that is still listed here was released, not deleted. */
  for (uint32_t i = 0; i < all->missed_count; i++)
    if (all->missed[i].id == id)
      return engine_listed_snapshot (&all->local, id) == NULL;
  return false;
}

bool
engine_peer_saves_more (struct engine *engine)
{
  const struct engine_snapshots *all = &engine->snapshots;
  bool saves = false;

  pthread_mutex_lock (&engine->lock);
  if (all->peer_list_known && all->peer.count > 0) {
    const struct snapshot_info *peer = &all->peer.list[all->peer.count - 1];
    const struct snapshot_info *local = engine_listed_snapshot (&all->local,
                                                                peer->label.id);

    saves = peer->state != SNAPSHOT_LOST &&
      (local == NULL || local->state == SNAPSHOT_LOST);
  }
  pthread_mutex_unlock (&engine->lock);
  return saves;
}

/* Finds the snapshot in LIST that has ID or NAME.  Pass 0 or "" for the unused
 * one.
 */
static const struct snapshot_label *
find_in (const struct engine *engine, const struct engine_snapshot_list *list,
         uint64_t id, const char *name)
{
  for (uint32_t i = 0; i < list->count; i++) {
    const struct snapshot_label *label = &list->list[i].label;

    if ((label->id == id || strcmp (label->name, name) == 0) &&
        (list == &engine->snapshots.local ||
         !engine_is_deleted_locked (engine, label->id)))
      return label;
  }
  return NULL;
}

const struct snapshot_label *
engine_snapshot_by_id_locked (const struct engine *engine, uint64_t id)
{
  const struct snapshot_label *label = find_in (
    engine, &engine->snapshots.local, id, "");

  return label != NULL ? label
                       : find_in (engine, &engine->snapshots.peer, id, "");
}

/* Parses NAME as a snapshot id (16 hex digits).  Returns 0 if it is not one. */
static uint64_t
read_id (const char *name)
{
  enum { DIGITS = 16 };
  uint64_t id;

  return strlen (name) == DIGITS &&
      strspn (name, "0123456789abcdef") == DIGITS &&
      sscanf (name, "%" SCNx64, &id) == 1
    ? id
    : 0;
}

static void
format_time (const struct snapshot_label *label, char *text, size_t size)
{
  time_t seconds = (time_t) (label->made_ms / 1000);
  struct tm local;

  if (localtime_r (&seconds, &local) == NULL ||
      strftime (text, size, "%Y-%m-%d %H:%M:%S", &local) == 0)
    snprintf (text, size, "%" PRIu64 " ms", label->made_ms);
}

static void
describe_duplicates (const struct snapshot_label *local,
                     const struct snapshot_label *peer, char *error,
                     size_t error_size)
{
  enum { WHEN = 32 };
  char local_time[WHEN], peer_time[WHEN];

  format_time (local, local_time, sizeof local_time);
  format_time (peer, peer_time, sizeof peer_time);
  snprintf (error, error_size,
            "there are two snapshots of that name: %016" PRIx64
            ", made %s, on this node, and %016" PRIx64
            ", made %s, on the peer; use that number instead of the name, and "
            "delete the one that is not wanted",
            local->id, local_time, peer->id, peer_time);
}

const struct snapshot_label *
engine_find_snapshot_locked (const struct engine *engine, const char *name,
                             char *error, size_t error_size)
{
  const struct snapshot_label *local = find_in (
    engine, &engine->snapshots.local, 0, name);
  const struct snapshot_label *peer = find_in (engine, &engine->snapshots.peer,
                                               0, name);

  if (local != NULL && peer != NULL && local->id != peer->id) {
    describe_duplicates (local, peer, error, error_size);
    errno = ENOTUNIQ;
    return NULL;
  }
  if (local == NULL)
    local = peer;
  if (local == NULL && read_id (name) != 0)
    local = engine_snapshot_by_id_locked (engine, read_id (name));
  if (local == NULL) {
    snprintf (error, error_size, "there is no snapshot \"%s\"", name);
    errno = ENOENT;
  }
  return local;
}

uint64_t
engine_rollback_id_locked (const struct engine *engine, const char *name)
{
  const struct snapshot_label *label = engine_snapshot_by_id_locked (
    engine, engine->snapshots.rollback);
  char error[ENGINE_REASON];

  /* Two snapshots may have this name.  Prefer the one that the volume is being
   * rolled back to.
   */
  if (label == NULL || strcmp (label->name, name) != 0)
    label = engine_find_snapshot_locked (engine, name, error, sizeof error);
  return label != NULL ? label->id : 0;
}

int
engine_find_snapshot_here (struct engine *engine, const char *name,
                           struct snapshot_info *info, char *error,
                           size_t error_size)
{
  const struct snapshot_label *found;
  struct snapshot_label label;

  pthread_mutex_lock (&engine->lock);
  found = engine_find_snapshot_locked (engine, name, error, error_size);
  if (found != NULL)
    label = *found;
  pthread_mutex_unlock (&engine->lock);
  if (found == NULL && errno != ENOENT)
    return -1;
  if (found != NULL &&
      snapshots_find (engine->snapshots.store, label.name, info) == 0 &&
      info->label.id == label.id)
    return 0;
  snprintf (error, error_size, "this node has no snapshot \"%s\"", name);
  errno = ENOENT;
  return -1;
}
