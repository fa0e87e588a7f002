/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sample.c: reads the totals of this host's nodes and proxies, and computes
 * their rates.
 */
#include "load.h"

#include <poll.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "duetctl/host/pool.h"
#include "health/proxy-ask.h"
#include "health/pool-state.h"
#include "net/control-query.h"

/* ------------------------------------------------------------- the volumes */

static void
add_volume (struct load_sampler *sampler, const struct volume *volume)
{
  const char *pool = pools_of_volume (volume->conf);
  char folder[POOL_PATH];
  CLEANUP_FREE char *control = conf_this_node (volume->conf,
                                               (char[CONF_HOST]){ "" }) != -1
    ? volume_control (volume->name, volume->conf)
    : NULL;

  json_array_append_new (sampler->volumes,
                         json_pack ("{s:s, s:s, s:s*}", "volume", volume->name,
                                    "pool", pool, "control", control));
  if (!has_key (sampler->folders, pool))
    json_object_set_new (
      sampler->folders, pool,
      text_json (pools_data_folder (volume->conf, pool, folder)));
}

/* Reading all files would cost more than the rest of a sample. */
static void
refresh_volumes (struct load_sampler *sampler)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  struct stat folder = { .st_size = 0 };
  char error[CONF_ERROR];

  stat (conf_folder (), &folder);
  if (sampler->volumes != NULL &&
      folder.st_mtim.tv_sec == sampler->listed.tv_sec &&
      folder.st_mtim.tv_nsec == sampler->listed.tv_nsec)
    return;
  sampler->listed = folder.st_mtim;
  json_decref (sampler->volumes);
  json_decref (sampler->folders);
  sampler->volumes = json_array ();
  sampler->folders = json_object ();
  if (!volumes_read (&volumes, error))
    return;
  for (size_t i = 0; i < volumes.count; i++)
    if (volumes.list[i].conf != NULL)
      add_volume (sampler, &volumes.list[i]);
}

/* -------------------------------------------------------------- the totals */

static json_t *
await_answer (struct control_query *query, uint64_t until_ms)
{
  json_t *answer = NULL;

  while (query->fd != -1 && (answer = control_query_receive (query)) == NULL &&
         errno == EAGAIN) {
    struct pollfd readable = { .fd = query->fd, .events = POLLIN };
    uint64_t now_ms = clock_ms ();

    if (now_ms >= until_ms ||
        poll (&readable, 1, (int) (until_ms - now_ms)) != 1)
      break;
  }
  control_query_end (query);
  return answer;
}

/* All nodes are asked first, so that one that hangs delays no other. */
static void
add_nodes (const json_t *list, json_t *sample)
{
  json_auto_t *request = json_pack ("{s:s}", "command", "load");
  CLEANUP_FREE struct control_query *queries = calloc (
    json_array_size (list) + 1, sizeof *queries);

  if (queries == NULL)
    abort ();
  list_foreach (volume, list) {
    struct control_query *query = &queries[volume_i];

    query->fd = -1;
    if (has_key (volume, "control") &&
        (!control_query_connect (query, text_at (volume, "control"), 0) ||
         !control_query_send (query, request)))
      control_query_end (query);
  }
  uint64_t until_ms = clock_ms () + LOAD_INTERVAL_MS / 2;

  list_foreach (volume, list) {
    json_auto_t *answer = await_answer (&queries[volume_i], until_ms);

    if (has_key (answer, "error"))
      json_object_set_new (sample, "is_older", json_true ());
    json_object_set_new (
      json_object_get (sample, "volumes"), text_at (volume, "volume"),
      json_pack ("{s:O, s:O*}", "pool", json_object_get (volume, "pool"),
                 "node", has_key (answer, "totals") ? answer : NULL));
  }
}

static void
add_proxies (const json_t *list, json_t *sample)
{
  json_auto_t *loads = proxy_ask_load (list);

  object_foreach (name, load, loads)
    json_object_set (
      json_object_get (json_object_get (sample, "volumes"), name), "proxy",
      load);
}

/* A move writes the files of a copy itself, before that copy has a node. */
static json_t *
measure_arrivals (json_t *folders)
{
  json_t *arrived = json_object ();
  struct stat file;

  object_foreach (pool, folder, folders) {
    json_auto_t *paths = pool_state_of (pool) != POOL_IS_HUNG
      ? files_glob (files_text ("%s/*." COPY_NEW, json_string_value (folder)))
      : NULL;
    uint64_t bytes = 0;

    list_foreach (path, paths)
      if (lstat (json_string_value (path), &file) == 0)
        bytes += (uint64_t) file.st_blocks * 512;
    set_number (arrived, pool, bytes);
  }
  return arrived;
}

/* --------------------------------------------------------------- the rates */

/* A total that has fallen belongs to a new process, and has no rate yet. */
static json_t *
rates_between (const json_t *before, json_t *now, uint64_t us)
{
  json_t *rates = json_object ();

  object_foreach (key, value, now)
    if (has_key (before, key) && number_at (now, key) > number_at (before, key))
      set_number (
        rates, key,
        (uint64_t) ((double) (number_at (now, key) - number_at (before, key)) *
                      1e6 / (double) us +
                    0.5));
  return rates;
}

/* Returns a copy of PART, which is a node or a proxy, with its rates. */
static json_t *
with_rates (const json_t *before, json_t *part, uint64_t us)
{
  json_t *copy = json_copy (part);

  if (!text_is (before, "boot", text_at (part, "boot")))
    before = NULL;
  json_object_set_new (copy, "rates",
                       rates_between (json_object_get (before, "totals"),
                                      json_object_get (part, "totals"), us));
  json_object_del (copy, "totals");
  json_object_del (copy, "boot");
  return copy;
}

static json_t *
sample_between (const json_t *before, const json_t *now, uint64_t us)
{
  json_t *volumes = json_object ();

  object_foreach (name, volume, json_object_get (now, "volumes")) {
    const json_t *old = json_object_get (json_object_get (before, "volumes"),
                                         name);
    json_t *copy = child_at (volumes, name, json_copy (volume));

    object_foreach (key, part, volume)
      if (json_is_object (part))
        json_object_set_new (copy, key,
                             with_rates (json_object_get (old, key), part, us));
  }
  return json_pack ("{s:o, s:o, s:b}", "volumes", volumes, "arriving",
                    rates_between (json_object_get (before, "arrived"),
                                   json_object_get (now, "arrived"), us),
                    "is_older", is_true (now, "is_older"));
}

json_t *
load_sample (struct load_sampler *sampler)
{
  json_auto_t *before = sampler->totals;
  uint64_t before_us = sampler->totals_us;

  refresh_volumes (sampler);
  sampler->totals = json_pack ("{s:{}, s:o}", "volumes", "arrived",
                               measure_arrivals (sampler->folders));
  sampler->totals_us = clock_us ();
  add_nodes (sampler->volumes, sampler->totals);
  add_proxies (sampler->volumes, sampler->totals);
  return sample_between (before, sampler->totals,
                         sampler->totals_us - before_us + 1);
}

void
load_sampler_free (struct load_sampler *sampler)
{
  json_decref (sampler->volumes);
  json_decref (sampler->folders);
  json_decref (sampler->totals);
}
