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
describe_host (const struct world_host *host)
{
  const struct guest_load *load = &host->load;
  uint64_t used_bytes = 0;

  /* A pool that cannot be written reports no free bytes. */
  vector_foreach (pool, host->pools)
    if (!pool->is_read_only)
      used_bytes += pool->total_bytes - pool->free_bytes;
  return json_pack ("{s:o*, s:o*, s:o}", "read_bytes_per_second",
                    load->exists ? number_json (load->all.read) : NULL,
                    "write_bytes_per_second",
                    load->exists ? number_json (load->all.write) : NULL,
                    "used_bytes", number_json (used_bytes));
}

static json_t *
take_sample (const struct volume_conf *pair)
{
  AUTO (saved_view, view) = {};
  json_t *hosts = json_object ();

  world_file_load (world_file_view_part (pair), AS (saved_view, &view));
  vector_foreach (host, view.hosts)
    if (host->version != NULL)
      json_object_set_new (hosts, host->name, describe_host (host));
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
