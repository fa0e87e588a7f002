/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * samples.c: see samples.h.
 */
#include "samples.h"

#include <pthread.h>
#include <time.h>

#include "base/clock.h"
#include "base/json-lists.h"
#include "health/overview.h"

enum { INTERVAL_MS = 30000, SAMPLES_MAX = 120 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *samples;

static json_t *
describe_host (const json_t *view, const char *name, const json_t *system)
{
  const json_t *load = json_object_get (system, "load");
  uint64_t used_bytes = 0;

  /* A pool that cannot be written reports no free bytes. */
  object_foreach (pool, room,
                  json_object_get (json_object_get (view, "pools"), name))
    if (!is_true (room, "read_only"))
      used_bytes += number_at (room, "total_bytes") -
        number_at (room, "free_bytes");
  return json_pack ("{s:O*, s:O*, s:o}", "read_bytes_per_second",
                    json_object_get (load, "read_bytes_per_second"),
                    "write_bytes_per_second",
                    json_object_get (load, "write_bytes_per_second"),
                    "used_bytes", number_json (used_bytes));
}

static json_t *
take_sample (const struct volume_conf *pair)
{
  json_auto_t *view = world_file_load (world_file_view_part (pair));
  json_t *hosts = json_object ();

  object_foreach (name, system, json_object_get (view, "systems"))
    json_object_set_new (hosts, name, describe_host (view, name, system));
  return json_pack ("{s:I, s:o}", "time_s", (json_int_t) time (NULL), "hosts",
                    hosts);
}

void
samples_poll (const struct volume_conf *pair)
{
  static uint64_t due_ms;

  pthread_mutex_lock (&lock);
  if (samples == NULL)
    samples = json_array ();
  if (clock_ms () >= due_ms) {
    due_ms = clock_ms () + INTERVAL_MS;
    json_array_append_new (samples, take_sample (pair));
  }
  if (json_array_size (samples) > SAMPLES_MAX)
    json_array_remove (samples, 0);
  pthread_mutex_unlock (&lock);
}

json_t *
samples_list (void)
{
  pthread_mutex_lock (&lock);
  json_t *copy = samples != NULL ? json_deep_copy (samples) : json_array ();

  pthread_mutex_unlock (&lock);
  return copy;
}
