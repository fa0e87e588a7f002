/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-file.c: see world-file.h.
 */
#include "world-file.h"

#include "base/clock.h"
#include "base/json-values.h"

enum { MINUTE_MS = 60 * 1000 };

static const struct {
  const char *name;
  uint64_t valid_ms;
} parts[] = {
  [WORLD_CLUSTER] = { "cluster", 2 * MINUTE_MS },
  [WORLD_ETCD] = { "etcd", 2 * MINUTE_MS },
  [WORLD_TIMER] = { "timer", UINT64_MAX },
  /* The monitor runs each minute, for at most five minutes. */
  [WORLD_MONITOR] = { "monitor", 10 * MINUTE_MS },
  [WORLD_PAIR] = { "pair", 2 * MINUTE_MS },
  [WORLD_ANSWER] = { "answer", UINT64_MAX },
  [WORLD_HISTORY] = { "history", UINT64_MAX },
  [WORLD_ABSENCES] = { "absences", UINT64_MAX },
  [WORLD_NOTICES] = { "notices", UINT64_MAX },
};

const char *
world_file_part_name (enum world_part part)
{
  return parts[part].name;
}

enum world_part
world_file_view_part (const struct volume_conf *pair)
{
  return conf_is_cluster (pair) ? WORLD_CLUSTER : WORLD_PAIR;
}

json_t *
world_file_read (void)
{
  return json_load_file (WORLD_FILE, 0, NULL);
}

uint64_t
world_file_age_ms (const json_t *file, enum world_part part)
{
  const json_t *saved = json_object_get (file, parts[part].name);

  return saved != NULL ? clock_ms () - number_at (saved, "clock_ms")
                       : UINT64_MAX;
}

json_t *
world_file_part (const json_t *file, enum world_part part)
{
  return world_file_age_ms (file, part) <= parts[part].valid_ms
    ? json_object_get (json_object_get (file, parts[part].name), "value")
    : NULL;
}

json_t *
world_file_load (enum world_part part)
{
  json_auto_t *file = world_file_read ();

  return json_incref (world_file_part (file, part));
}

struct world_monitor
world_file_monitor (const json_t *file)
{
  const json_t *result = world_file_part (file, WORLD_MONITOR);

  return (struct world_monitor){
    .findings = json_object_get (result, "findings"),
    .problems = json_object_get (result, "problems"),
    .is_silent = is_true (result, "is_silent"),
  };
}
