/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fake-engine.h: engine stubs with fixed results, for tests of the control
 * socket.  Include this header in only one file of a program.  That program
 * must define engine_status and engine_admin.
 */
#ifndef DUET_FAKE_ENGINE_H
#define DUET_FAKE_ENGINE_H

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine.h"

const char *
engine_kind_name (enum engine_kind kind)
{
  static const char *const names[ENGINE_KINDS] = { "read", "write", "trim",
                                                   "zero", "flush", "extents",
                                                   "cache" };

  return names[kind];
}

/* Lists two snapshots.  The second exists only on the peer. */
uint32_t
engine_snapshots (struct engine *engine, struct engine_snapshot *list)
{
  assert (engine == NULL);
  list[0] = (struct engine_snapshot){
    .info = { .label = { .id = 1, .made_ms = 1000, .name = "monday" },
              .size = 1 << 20,
              .changed_bytes = 65536,
              .disk_bytes = 4096 },
    .here = true,
    .there = true,
    .peer_state = SNAPSHOT_RELEASED,
    .copies = 1,
  };
  list[1] = (struct engine_snapshot){
    .info = { .label = { .id = 2, .made_ms = 2000, .name = "tuesday" },
              .size = 1 << 20,
              .state = SNAPSHOT_LOST,
              .error = ENOSPC },
    .there = true,
    .peer_state = SNAPSHOT_LOST,
  };
  return 2;
}

int
engine_snapshot (struct engine *engine,
                 const struct engine_snapshot_request *request, char *reason,
                 size_t reason_size)
{
  const struct core_command command = {
    .kind = ADMIN_SNAPSHOT,
    .snapshot = request->op,
    .id = strlen (request->name),
    .size = request->size,
  };

  return engine_admin (engine, &command, reason, reason_size);
}

int
engine_group_prepare (struct engine *engine, struct engine_group *group,
                      const char *name, char *error, size_t error_size)
{
  assert (engine == NULL);
  group->label.id = strlen (name);
  snprintf (error, error_size, "the name is empty");
  return group->label.id != 0 ? 0 : -1;
}

int
engine_group_step (struct engine *engine, struct engine_group *group,
                   enum wire_snapshot step, char *error, size_t error_size)
{
  const struct core_command command = { .kind = ADMIN_SNAPSHOT,
                                        .snapshot = step,
                                        .id = group->label.id };

  return engine_admin (engine, &command, error, error_size);
}

int
engine_group_cancel (struct engine *engine, struct engine_group *group,
                     char *error, size_t error_size)
{
  return engine_group_step (engine, group, WIRE_SNAPSHOT_CANCEL, error,
                            error_size);
}

/* Reports more changed ranges than fit into one reply. */
uint32_t
engine_snapshot_damage (struct engine *engine, uint64_t id,
                        struct snapshot_range *list, uint32_t most)
{
  (void) engine;
  (void) id;
  (void) list;
  (void) most;
  return 0;
}

int
engine_invalidate (struct engine *engine, struct snapshot_range range)
{
  (void) engine;
  (void) range;
  errno = EPERM;
  return -1;
}

int
engine_changes (struct engine *engine, struct engine_interval *interval,
                uint64_t offset,
                int (*changed) (void *opaque, uint64_t offset, uint64_t length),
                void *opaque)
{
  assert (engine == NULL);
  interval->size = UINT64_C (1) << 40;
  if (strcmp (interval->from, "monday") != 0 ||
      (interval->to != NULL && interval->to[0] != 't')) {
    errno = ENOENT;
    return -1;
  }
  for (uint64_t i = offset >> 20; i < 10001; i++)
    if (changed (opaque, i << 20, 65536) == -1)
      return -1;
  return 0;
}

const char *
engine_event_name (enum engine_event_kind kind)
{
  return kind == EVENT_START ? "start" : "state";
}

/* The history has two events.  Lists those after number AFTER, or both if AFTER
 * is out of range.
 */
uint64_t
engine_events (struct engine *engine, uint64_t after, struct engine_event *list,
               uint32_t *count, uint64_t *boot)
{
  assert (engine == NULL);
  *boot = 0xb007;
  *count = 0;
  if (after < 1 || after > 2)
    list[(*count)++] = (struct engine_event){
      .number = 1,
      .time_ms = 1000,
      .kind = EVENT_START,
      .text = "started",
    };
  if (after != 2)
    list[(*count)++] = (struct engine_event){
      .number = 2,
      .time_ms = 1001,
      .kind = EVENT_STATE,
      .text = "alone",
      .state = STATE_SOLO,
      .gen = { 3, 0x33 },
    };
  return 2;
}

#endif /* DUET_FAKE_ENGINE_H */
