/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-command.c: the administrator's commands for snapshots.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "internal.h"

/* Returns the id of the snapshot NAME, or 0 with a message in ERROR.  errno is
 * ENOENT if the name is valid and unused.
 */
static uint64_t
name_to_id (struct engine *engine, const char *name, char *error,
            size_t error_size)
{
  const struct snapshot_label *found;
  uint64_t id = 0;

  if (!snapshot_is_name (name)) {
    snprintf (error, error_size,
              "the name of a snapshot has 1 to %d letters, digits and .:_+@- "
              "and begins with a letter or digit",
              SNAPSHOT_NAME - 1);
    errno = EINVAL;
    return 0;
  }
  /* A write may have deleted a temporary snapshot since the last poll. */
  engine_poll_snapshots (engine, false);
  pthread_mutex_lock (&engine->lock);
  found = engine_find_snapshot_locked (engine, name, error, error_size);
  if (found != NULL)
    id = found->id;
  pthread_mutex_unlock (&engine->lock);
  return id;
}

/* Prepares a new snapshot called NAME: creates its LABEL (id, name and time)
 * and its files.
 */
static int
prepare (struct engine *engine, const char *name, struct snapshot_label *label,
         char *error, size_t error_size)
{
  if (name_to_id (engine, name, error, error_size) != 0) {
    snprintf (error, error_size, "there is a snapshot \"%s\" already", name);
    errno = EEXIST;
    return -1;
  }
  if (errno != ENOENT)
    return -1;
  *label = (struct snapshot_label){ .made_ms = engine_wall_ms () };
  memcpy (label->name, name, strlen (name) + 1);
  while (label->id == 0)
    if (getrandom (&label->id, sizeof label->id, 0) == -1 && errno != EINTR) {
      snprintf (error, error_size, "cannot get random numbers: %m");
      return -1;
    }
  /* Prepare the snapshot's files in advance, while clients can still write.  An
   * error is ignored here, because snapshots_make repeats this step.
   */
  snapshots_prepare (engine->snapshots.store, label->id);
  return 0;
}

/* Runs OP for the new snapshot LABEL, during the caller's turn.  The engine
 * remembers only a few labels, so each operation notes its label again.
 */
static int
run_with_label (struct engine *engine, enum wire_snapshot op,
                const struct snapshot_label *label, char *error,
                size_t error_size)
{
  const struct core_command command = { .kind = ADMIN_SNAPSHOT,
                                        .snapshot = op,
                                        .id = label->id };

  pthread_mutex_lock (&engine->lock);
  engine_note_label_locked (engine, label);
  pthread_mutex_unlock (&engine->lock);
  return engine_run_command (engine, &command, error, error_size);
}

/* ------------------------------------------------------------ one volume */

static int
create (struct engine *engine, const char *name, char *error, size_t error_size)
{
  struct snapshot_label label;

  if (prepare (engine, name, &label, error, error_size) == -1)
    return -1;
  return run_with_label (engine, WIRE_SNAPSHOT_MAKE, &label, error, error_size);
}

/* Delete or release the snapshot on both nodes, or on neither.  Until the peer
 * has answered, no client can open the snapshot on this node.
 */
static int
end_snapshot (struct engine *engine, const struct core_command *command,
              char *error, size_t error_size)
{
  struct snapshots *snapshots = engine->snapshots.store;

  if (snapshots_block_readers (snapshots, command->id,
                               command->snapshot == WIRE_SNAPSHOT_DELETE
                                 ? SNAPSHOT_DELETED
                                 : SNAPSHOT_RELEASED) == -1 &&
      errno != ENOENT) {
    enum reason reason = errno == EBUSY ? REASON_SNAPSHOT_READ_HERE
      : errno == ETXTBSY                ? REASON_SNAPSHOT_ROLLBACK
                                        : REASON_SNAPSHOT_LOST;

    snprintf (error, error_size, "%s", reason_text (reason));
    return -1;
  }
  int r = engine_run_command (engine, command, error, error_size),
      saved = errno;

  snapshots_unblock_readers (snapshots, command->id);
  errno = saved;
  return r;
}

/* Runs a command for an existing snapshot, or ends a rollback. */
static int
change (struct engine *engine, const struct engine_snapshot_request *request,
        char *error, size_t error_size)
{
  enum wire_snapshot what = request->op;
  const char *name = request->name;
  bool end = what == WIRE_SNAPSHOT_ROLLBACK && name[0] == '\0';
  struct core_command command = {
    .kind = ADMIN_SNAPSHOT,
    .snapshot = what,
    .id = end ? 0 : name_to_id (engine, name, error, error_size),
    .size = request->size,
  };

  if (command.id == 0 && !end)
    return -1;
  return what == WIRE_SNAPSHOT_ROLLBACK
    ? engine_run_command (engine, &command, error, error_size)
    : end_snapshot (engine, &command, error, error_size);
}

int
engine_snapshot (struct engine *engine,
                 const struct engine_snapshot_request *request, char *error,
                 size_t error_size)
{
  int r;

  engine_begin_turn (engine);
  if (request->op == WIRE_SNAPSHOT_MAKE)
    r = create (engine, request->name, error, error_size);
  else
    r = change (engine, request, error, error_size);
  engine_end_turn (engine);
  return r;
}

/* ------------------------------------------------------- several volumes */

int
engine_group_prepare (struct engine *engine, struct engine_group *group,
                      const char *name, char *error, size_t error_size)
{
  return prepare (engine, name, &group->label, error, error_size);
}

/* The group keeps its turn from RESERVE until COMMIT has succeeded. */
int
engine_group_step (struct engine *engine, struct engine_group *group,
                   enum wire_snapshot step, char *error, size_t error_size)
{
  if (!group->has_turn)
    engine_begin_turn (engine);
  group->has_turn = true;
  group->committed = step == WIRE_SNAPSHOT_COMMIT;
  if (run_with_label (engine, step, &group->label, error, error_size) == -1)
    return -1;
  if (group->committed) {
    group->has_turn = false;
    engine_end_turn (engine);
  }
  return 0;
}

int
engine_group_cancel (struct engine *engine, struct engine_group *group,
                     char *error, size_t error_size)
{
  int r = 0;

  if (!group->has_turn && !group->committed)
    return 0;
  if (!group->has_turn)
    engine_begin_turn (engine);
  /* CANCEL fails only if the node stops, which ends the hold too. */
  if (group->committed)
    r = run_with_label (engine, WIRE_SNAPSHOT_DELETE, &group->label, error,
                        error_size);
  else
    run_with_label (engine, WIRE_SNAPSHOT_CANCEL, &group->label, error,
                    error_size);
  group->has_turn = group->committed = false;
  engine_end_turn (engine);
  return r;
}

/* --------------------------------------------------------------- queries */

static int
compare_ages (const void *a, const void *b)
{
  const struct engine_snapshot *x = a, *y = b;

  return x->info.label.made_ms < y->info.label.made_ms ? -1
    : x->info.label.made_ms > y->info.label.made_ms    ? 1
                                                       : 0;
}

uint32_t
engine_snapshots (struct engine *engine, struct engine_snapshot *list)
{
  struct snapshot_info *local = calloc (SNAPSHOTS_MAX, sizeof *local);
  const struct engine_snapshot_list *peer = &engine->snapshots.peer;
  struct core_view view;
  uint32_t count, i, j;

  if (local == NULL)
    return 0;
  count = snapshots_list (engine->snapshots.store, local);
  for (i = 0; i < count; i++)
    list[i] = (struct engine_snapshot){ .info = local[i], .here = true };
  free (local);
  pthread_mutex_lock (&engine->lock);
  core_view (engine->core, &view);
  for (i = 0; i < peer->count; i++) {
    /* Hide a snapshot that was deleted here.  The peer deletes it when it
     * reconnects.
     */
    if (!view.linked &&
        engine_is_deleted_locked (engine, peer->list[i].label.id))
      continue;
    for (j = 0; j < count; j++)
      if (list[j].info.label.id == peer->list[i].label.id)
        break;
    if (j == count)
      list[count++] = (struct engine_snapshot){ .info = peer->list[i] };
    list[j].there = true;
    list[j].peer_state = peer->list[i].state;
  }
  pthread_mutex_unlock (&engine->lock);
  for (i = 0; i < count; i++) {
    const struct snapshot_info there = { .state = list[i].peer_state };

    list[i].copies = engine_snapshot_copies (
      list[i].here ? &list[i].info : NULL, list[i].there ? &there : NULL);
  }
  qsort (list, count, sizeof *list, compare_ages);
  return count;
}

uint32_t
engine_snapshot_damage (struct engine *engine, uint64_t id,
                        struct snapshot_range *list, uint32_t most)
{
  return snapshots_damage (engine->snapshots.store, id, list, most);
}

/* The core is not involved, because no peer must follow, and only the rollback
 * writes.
 */
int
engine_invalidate (struct engine *engine, struct snapshot_range range)
{
  uint64_t size = engine_size (engine);
  int r = -1;

  engine_begin_turn (engine);
  if (!engine->config.core.alone ||
      snapshots_rollback (engine->snapshots.store) == 0)
    errno = EPERM;
  else if (range.length == 0 || range.offset > size ||
           range.length > size - range.offset)
    errno = EINVAL;
  else
    r = store_invalidate (engine->store, range.offset, range.length);
  int error = errno;

  engine_end_turn (engine);
  errno = error;
  return r;
}

int
engine_changes (struct engine *engine, struct engine_interval *interval,
                uint64_t offset,
                int (*changed) (void *opaque, uint64_t offset, uint64_t length),
                void *opaque)
{
  struct snapshot_info old, new = { .size = engine_size (engine) };
  char error[ENGINE_REASON];

  if (engine_find_snapshot_here (engine, interval->from, &old, error,
                                 sizeof error) == -1 ||
      (interval->to != NULL &&
       engine_find_snapshot_here (engine, interval->to, &new, error,
                                  sizeof error) == -1))
    return -1;
  interval->size = new.size;
  return snapshots_changes (
    engine->snapshots.store,
    (struct snapshot_interval){ old.label.id, new.label.id },
    (struct snapshot_range){ offset, INT64_MAX }, changed, opaque);
}
