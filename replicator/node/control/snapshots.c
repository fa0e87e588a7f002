/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshots.c: the commands for snapshots: make, list, delete, and show what
 * has changed.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "commands.h"
#include "engine.h"
#include "snapshots.h"
#include "base/json-values.h"

enum {
  REASON = 512,
  RANGES = 10000,      /* maximum number of changed ranges in one answer */
  DAMAGED_RANGES = 64, /* the same for the damaged ranges of one snapshot */
};

static const char *
state_word (enum snapshot_state state)
{
  return state == SNAPSHOT_KEPT  ? "kept"
    : state == SNAPSHOT_RELEASED ? "released"
                                 : "lost";
}

static json_t *
damage_json (struct engine *engine, uint64_t id)
{
  struct snapshot_range list[DAMAGED_RANGES];
  uint32_t count = engine_snapshot_damage (engine, id, list, DAMAGED_RANGES);
  json_t *ranges = json_array ();

  for (uint32_t i = 0; i < count; i++)
    json_array_append_new (ranges,
                           json_pack ("[o, o]", number_json (list[i].offset),
                                      number_json (list[i].length)));
  return ranges;
}

/* Describes a snapshot as JSON.  The details are those of this node's copy, or
 * of the peer's if this node has none.
 */
static json_t *
snapshot_json (struct engine *engine, const struct engine_snapshot *snapshot)
{
  const struct snapshot_info *info = &snapshot->info;

  return json_pack (
    "{s:s, s:o, s:I, s:I, s:s, s:b, s:o, s:I, s:I, s:o, s:I, s:b, s:o}", "name",
    info->label.name, "id", id_json (info->label.id), "time_ms",
    (json_int_t) info->label.made_ms, "size_bytes", (json_int_t) info->size,
    "state", state_word (info->state), "here", snapshot->here, "peer",
    snapshot->there ? json_string (state_word (snapshot->peer_state))
                    : json_null (),
    "changed_bytes", (json_int_t) info->changed_bytes, "disk_bytes",
    (json_int_t) info->disk_bytes, "error",
    info->error != 0 ? json_string (strerror (info->error)) : json_null (),
    "copies", (json_int_t) snapshot->copies, "void", info->is_void, "damaged",
    damage_json (engine, info->label.id));
}

json_t *
answer_snapshots (struct engine *engine, json_t *request)
{
  struct engine_snapshot *list;
  const char *command;
  json_t *snapshots;

  if (json_unpack (request, "{s:s !}", "command", &command) == -1)
    return commands_refusal ("snapshots takes no arguments");
  list = calloc (2 * SNAPSHOTS_MAX, sizeof *list);
  snapshots = json_array ();
  if (list == NULL || snapshots == NULL) {
    free (list);
    json_decref (snapshots);
    return NULL;
  }
  uint32_t count = engine_snapshots (engine, list);

  for (uint32_t i = 0; i < count; i++)
    json_array_append_new (snapshots, snapshot_json (engine, &list[i]));
  free (list);
  return json_pack ("{s:o}", "snapshots", snapshots);
}

json_t *
answer_snapshot (struct engine *engine, json_t *request)
{
  enum { COUNT = WIRE_SNAPSHOT_ROLLBACK + 1 };
  static const char *const words[COUNT] = {
    [WIRE_SNAPSHOT_MAKE] = "create",       [WIRE_SNAPSHOT_DELETE] = "delete",
    [WIRE_SNAPSHOT_RELEASE] = "release",   [WIRE_SNAPSHOT_ASK] = NULL,
    [WIRE_SNAPSHOT_ROLLBACK] = "rollback",
  };
  uint64_t began_us = clock_us ();
  const char *command, *what, *name;
  struct engine_status status;
  char reason[REASON];
  json_int_t size = 0;
  unsigned i = 0;

  if (json_unpack (request, "{s:s, s:s, s:s, s?I !}", "command", &command, "do",
                   &what, "name", &name, "size", &size) == -1 ||
      size < 0)
    return commands_refusal ("snapshot takes \"do\", which is create, delete, "
                             "release or rollback, \"name\", and for rollback "
                             "\"size\", the size of the volume after that");
  while (i < COUNT && (words[i] == NULL || strcmp (words[i], what) != 0))
    i++;
  if (i == COUNT)
    return commands_refusal (
      "snapshot can create, delete and release, and begin a rollback");
  const struct engine_snapshot_request snapshot = {
    .op = (enum wire_snapshot) i,
    .name = name,
    .size = (uint64_t) size,
  };
  if (engine_snapshot (engine, &snapshot, reason, sizeof reason) == -1)
    return commands_refusal (reason);
  engine_status (engine, &status);
  return json_pack ("{s:s, s:I, s:I}", "name", name, "took_us",
                    (json_int_t) (clock_us () - began_us), "held_ms",
                    (json_int_t) status.view.held_ms);
}

json_t *
answer_invalidate (struct engine *engine, json_t *request)
{
  json_int_t offset, length;
  const char *command;

  if (json_unpack (request, "{s:s, s:I, s:I !}", "command", &command, "offset",
                   &offset, "length", &length) == -1)
    return commands_refusal ("invalidate takes \"offset\" and \"length\"");
  if (engine_invalidate (
        engine,
        (struct snapshot_range){ (uint64_t) offset, (uint64_t) length }) == 0)
    return json_object ();
  return commands_refusal (
    errno == EPERM ? "only the rollback of a volume with one node can leave "
                     "out a damaged range"
      : errno == EINVAL ? "the range is not within the volume"
                        : "the node cannot record another damaged range: "
                          "check its disk");
}

/* -------------------------------------------------------------- changes */

struct ranges {
  json_t *list;
  /* Offset of the first range that did not fit into the list, or 0. */
  uint64_t next;
};

static int
add_range (void *opaque, uint64_t offset, uint64_t length)
{
  struct ranges *ranges = opaque;

  if (json_array_size (ranges->list) == RANGES) {
    ranges->next = offset;
    return -1;
  }
  return json_array_append_new (
    ranges->list,
    json_pack ("[I, I]", (json_int_t) offset, (json_int_t) length));
}

static const char *
why_no_changes (int error)
{
  switch (error) {
  case ENOENT:
    return "this node has no such snapshot: see duetctl snapshot list";
  case EINVAL: return "the first snapshot is newer than the second";
  case ENOTUNIQ:
    return "the peer has another snapshot of that name: duetctl snapshot list "
           "shows the id of each, which can be used instead";
  default:
    return "the list of changes since that snapshot is lost: see "
           "duetctl snapshot list";
  }
}

json_t *
answer_changes (struct engine *engine, json_t *request)
{
  struct ranges ranges = { 0 };
  struct engine_interval interval = { .to = NULL };
  const char *command;
  json_int_t after = 0;

  if (json_unpack (request, "{s:s, s:s, s?s, s?I !}", "command", &command,
                   "from", &interval.from, "to", &interval.to, "after",
                   &after) == -1 ||
      after < 0)
    return commands_refusal ("changes takes \"from\" and \"to\", names of "
                             "snapshots, and \"after\", a number of bytes");
  ranges.list = json_array ();
  if (ranges.list == NULL)
    return NULL;
  if (engine_changes (engine, &interval, (uint64_t) after, add_range,
                      &ranges) == -1 &&
      ranges.next == 0) {
    json_decref (ranges.list);
    return commands_refusal (why_no_changes (errno));
  }
  return json_pack ("{s:o, s:I, s:o}", "ranges", ranges.list, "size_bytes",
                    (json_int_t) interval.size, "next",
                    ranges.next != 0 ? json_integer ((json_int_t) ranges.next)
                                     : json_null ());
}
