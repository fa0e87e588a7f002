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

void
world_file_read_typed (struct world_parts *wanted)
{
  json_auto_t *file = world_file_read ();

  for (enum world_part part = 0; part < WORLD_PARTS; part++) {
    wanted->age_ms[part] = world_file_age_ms (file, part);
    schema_parse (wanted->at[part], world_file_part (file, part));
  }
}

void
world_file_load_typed (enum world_part part, struct schema_ref value)
{
  struct world_parts wanted = {};

  wanted.at[part] = value;
  world_file_read_typed (&wanted);
}

char *
world_file_replace (enum world_part part, struct schema_ref value)
{
  json_auto_t *found = world_file_read ();
  json_auto_t *file = json_is_object (found) ? json_incref (found)
                                             : json_object ();
  json_t *json = schema_render (value);

  if (json != NULL)
    json_object_set_new (file, parts[part].name,
                         json_pack ("{s:o, s:o}", "clock_ms",
                                    number_json (clock_ms ()), "value", json));
  else
    json_object_del (file, parts[part].name);
  return json_dumps (file, JSON_COMPACT);
}
