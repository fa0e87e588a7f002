/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-file.c: see world-file.h.
 */
#include "world-file.h"

#include "base/clock.h"
#include "base/json-values.h"
#include "base/schema-json.h"

enum { MINUTE_MS = 60 * 1000 };

static const struct {
  const char *key;
  uint64_t valid_ms; /* 0: no limit */
} parts[WORLD_PARTS] = {
  [WORLD_PROBES] = { "\"pools\":", 0 },
  [WORLD_SHUTDOWN] = { "\"shutdown\":", 0 },
  [WORLD_ABSENCES] = { "\"absences\":", 0 },
  [WORLD_NOTICES] = { "\"notices\":", 0 },
  [WORLD_GUESTS] = { "\"guests\":", 0 },
  [WORLD_BACKUPS] = { "\"backups\":", 0 },
  [WORLD_VOTERS] = { "\"voters\":", 0 },
  [WORLD_ETCD] = { "\"etcd\":", 2 * MINUTE_MS },
  [WORLD_NAMES] = { "\"names\":", 0 },
  [WORLD_SNAPSHOTS] = { "\"snapshots\":", 0 },
  [WORLD_TIMER] = { "\"timer\":", 0 },
  [WORLD_REPORT] = { "\"report\":", 0 },
  [WORLD_CLUSTER] = { "\"cluster\":", 2 * MINUTE_MS },
  /* The monitor runs each minute, for at most five minutes. */
  [WORLD_MONITOR] = { "\"monitor\":", 10 * MINUTE_MS },
  [WORLD_PAIR] = { "\"pair\":", 2 * MINUTE_MS },
  [WORLD_ANSWER] = { "\"answer\":", 0 },
  [WORLD_HISTORY] = { "\"history\":", 0 },
};

/* Sets the LINES of the first COUNT parts, without their commas.  The caller
 * frees them.
 */
static void
read_lines (char *lines[WORLD_PARTS], enum world_part count)
{
  FILE *file = fopen (WORLD_FILE, "re");
  char *line = NULL;
  size_t size = 0;
  bool is_done = file == NULL;

  while (!is_done && getline (&line, &size, file) > 0)
    for (enum world_part part = 0; part < WORLD_PARTS; part++) {
      const char *end = strrchr (line, '}');

      if (end == NULL ||
          strncmp (line, parts[part].key, strlen (parts[part].key)) != 0)
        continue;
      if (part < count && lines[part] == NULL)
        lines[part] = strndup (line, (size_t) (end + 1 - line));
      is_done = part + 1 >= count;
    }
  free (line);
  if (file != NULL)
    fclose (file);
}

/* LINE may be NULL.  Returns the age. */
static uint64_t
parse_line (const char *line, enum world_part part, struct schema_ref value)
{
  json_auto_t *saved = line != NULL
    ? json_loads (line + strlen (parts[part].key), 0, NULL)
    : NULL;
  uint64_t age_ms = saved != NULL ? clock_ms () - number_at (saved, "clock_ms")
                                  : UINT64_MAX;
  bool is_valid = parts[part].valid_ms == 0 || age_ms <= parts[part].valid_ms;

  schema_parse (value, is_valid ? json_object_get (saved, "value") : NULL);
  return age_ms;
}

void
world_file_read (struct world_parts *wanted)
{
  char *lines[WORLD_PARTS] = {};
  enum world_part count = WORLD_PARTS;

  while (count > 0 && wanted->at[count - 1].type == NULL)
    count--;
  read_lines (lines, count);
  for (enum world_part part = 0; part < count; part++) {
    if (wanted->at[part].type != NULL)
      wanted->age_ms[part] = parse_line (lines[part], part, wanted->at[part]);
    free (lines[part]);
  }
}

bool
world_file_load (enum world_part part, struct schema_ref value)
{
  struct world_parts wanted = {};

  wanted.at[part] = value;
  world_file_read (&wanted);
  return wanted.age_ms[part] != UINT64_MAX;
}

char *
world_file_replace (enum world_part changed, struct schema_ref value)
{
  char *lines[WORLD_PARTS] = {}, *json = schema_dump (value), *text;
  AUTO (strings, all) = {};

  read_lines (lines, WORLD_PARTS);
  for (enum world_part part = 0; part < WORLD_PARTS; part++) {
    if (part != changed && lines[part] != NULL)
      lists_add_text (&all, "%s", lines[part]);
    else if (part == changed && json != NULL)
      lists_add_text (&all, "%s{\"clock_ms\":%" PRIu64 ",\"value\":%s}",
                      parts[part].key, clock_ms (), json);
    free (lines[part]);
  }
  char *joined = lists_join (all, ",\n");

  if (asprintf (&text, "{\n%s\n}\n", joined) == -1)
    abort ();
  free (joined);
  free (json);
  return text;
}

enum world_part
world_file_view_part (const struct volume_conf *pair)
{
  return conf_is_cluster (pair) ? WORLD_CLUSTER : WORLD_PAIR;
}
