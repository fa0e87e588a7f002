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
#include "health/pool-state.h"

/* ------------------------------------------------------------- the volumes */

struct load_entry *
load_find_entry (const struct load_sample *sample, const char *volume)
{
  load_foreach (load_entry, entry, sample->entries)
    if (entry->volume == volume)
      return entry;
  return NULL;
}

static const struct load_arrival *
find_arrival (const struct load_sample *sample, const char *pool)
{
  load_foreach (load_arrival, arrival, sample->arrivals)
    if (arrival->pool == pool)
      return arrival;
  return NULL;
}

static void
add_volume (struct load_sample *sample, const struct volume *volume)
{
  const char *pool = g_intern_string (pools_of_volume (volume->conf));
  char folder[POOL_PATH];
  CLEANUP_FREE char *control = conf_this_node (volume->conf,
                                               (char[CONF_HOST]){ "" }) != -1
    ? volume_control (volume->name, volume->conf)
    : NULL;
  struct load_entry entry = { .volume = g_intern_string (volume->name),
                              .pool = pool,
                              .control = g_intern_string (control) };

  g_array_append_val (sample->entries, entry);
  if (find_arrival (sample, pool) != NULL)
    return;
  struct load_arrival arrival = {
    .pool = pool,
    .folder = g_intern_string (pools_data_folder (volume->conf, pool, folder)),
  };

  g_array_append_val (sample->arrivals, arrival);
}

/* Returns a new sample with the volumes and pools of this host.  Reading all
 * files would cost more than the rest of a sample, so the last lists are copied
 * while the folder is unchanged.
 */
static struct load_sample
list_volumes (struct load_sampler *sampler)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  struct stat folder = { .st_size = 0 };
  char error[CONF_ERROR];

  stat (conf_folder (), &folder);
  if (sampler->last.entries != NULL &&
      folder.st_mtim.tv_sec == sampler->listed.tv_sec &&
      folder.st_mtim.tv_nsec == sampler->listed.tv_nsec)
    return (struct load_sample){
      .entries = g_array_copy (sampler->last.entries),
      .arrivals = g_array_copy (sampler->last.arrivals),
    };
  struct load_sample sample = { .entries = load_new_list (load_entry),
                                .arrivals = load_new_list (load_arrival) };

  sampler->listed = folder.st_mtim;
  if (!volumes_read (&volumes, error))
    return sample;
  for (size_t i = 0; i < volumes.count; i++)
    if (volumes.list[i].conf != NULL)
      add_volume (&sample, &volumes.list[i]);
  return sample;
}

/* -------------------------------------------------------------- the totals */

static struct load_part
await_answer (struct control_query *query, uint64_t until_ms, bool *is_older)
{
  struct load_part node = { .exists = false };

  while (query->fd != -1 && !load_receive_answer (query, &node, is_older) &&
         errno == EAGAIN) {
    struct pollfd readable = { .fd = query->fd, .events = POLLIN };
    uint64_t now_ms = clock_ms ();

    if (now_ms >= until_ms ||
        poll (&readable, 1, (int) (until_ms - now_ms)) != 1)
      break;
  }
  control_query_end (query);
  return node;
}

/* All nodes are asked first, so that one that hangs delays no other. */
static void
ask_nodes (struct load_entry *entries, size_t count, bool *is_older)
{
  g_autofree struct control_query *queries = g_new0 (struct control_query,
                                                     count);

  for (size_t i = 0; i < count; i++) {
    queries[i].fd = -1;
    if (entries[i].control != NULL &&
        (!control_query_connect (&queries[i], entries[i].control, 0) ||
         !load_send_request (&queries[i])))
      control_query_end (&queries[i]);
  }
  uint64_t until_ms = clock_ms () + LOAD_INTERVAL_MS / 2;

  for (size_t i = 0; i < count; i++)
    entries[i].node = await_answer (&queries[i], until_ms, is_older);
}

static void
ask_proxies (struct load_entry *entries, size_t count)
{
  CLEANUP_FREE struct proxy_query *queries = proxy_ask_new (count);

  for (size_t i = 0; i < count; i++)
    queries[i].volume = entries[i].volume;
  proxy_ask_all (queries, count, EXPORTNAME_LOAD);
  for (size_t i = 0; i < count; i++) {
    struct proxy_load load = proxy_ask_parse_load (&queries[i]);

    entries[i].proxy = (struct load_part){ .exists = queries[i].is_asked,
                                           .has_totals = load.is_known,
                                           .waiting_us = load.waiting_us };
    memcpy (entries[i].proxy.totals.requests, load.requests,
            sizeof load.requests);
  }
}

/* A move writes the files of a copy itself, before that copy has a node. */
static void
measure_arrival (struct load_arrival *arrival)
{
  CLEANUP_GLOB glob_t paths = { 0 };
  struct stat file;

  arrival->total = 0;
  if (pool_state_of (arrival->pool) != POOL_IS_HUNG)
    glob (files_text ("%s/*." COPY_NEW, arrival->folder), 0, NULL, &paths);
  for (size_t i = 0; i < paths.gl_pathc; i++)
    if (lstat (paths.gl_pathv[i], &file) == 0)
      arrival->total += (uint64_t) file.st_blocks * 512;
}

/* --------------------------------------------------------------- the rates */

/* A total that has fallen belongs to a new process, and has no rate yet. */
static uint64_t
rate_of (uint64_t before, uint64_t now, uint64_t us)
{
  return now > before
    ? (uint64_t) ((double) (now - before) * 1e6 / (double) us + 0.5)
    : 0;
}

static void
set_rates (struct load_part *now, const struct load_part *before, uint64_t us)
{
  if (before->has_totals && before->boot == now->boot)
    for (size_t i = 0; i < LOAD_FIGURES; i++)
      now->rates.all[i] = rate_of (before->totals.all[i], now->totals.all[i],
                                   us);
}

static void
add_rates (struct load_sample *now, const struct load_sample *before,
           uint64_t us)
{
  load_foreach (load_entry, entry, now->entries) {
    const struct load_entry *old = load_find_entry (before, entry->volume);

    if (old == NULL)
      continue;
    set_rates (&entry->node, &old->node, us);
    set_rates (&entry->proxy, &old->proxy, us);
  }
  load_foreach (load_arrival, arrival, now->arrivals) {
    const struct load_arrival *old = find_arrival (before, arrival->pool);

    arrival->rate = old != NULL ? rate_of (old->total, arrival->total, us) : 0;
  }
}

const struct load_sample *
load_sample (struct load_sampler *sampler)
{
  struct load_sample now = list_volumes (sampler);
  struct load_entry *entries = (void *) now.entries->data;

  load_foreach (load_arrival, arrival, now.arrivals)
    measure_arrival (arrival);
  uint64_t now_us = clock_us ();

  ask_nodes (entries, now.entries->len, &now.is_older);
  ask_proxies (entries, now.entries->len);
  add_rates (&now, &sampler->last, now_us - sampler->last_us + 1);
  load_free_sample (&sampler->last);
  sampler->last = now;
  sampler->last_us = now_us;
  return &sampler->last;
}

void
load_free_sample (struct load_sample *sample)
{
  g_clear_pointer (&sample->entries, g_array_unref);
  g_clear_pointer (&sample->arrivals, g_array_unref);
}

void
load_free_samples (struct load_samples *samples)
{
  for (size_t i = 0; i < samples->count; i++)
    load_free_sample (&samples->list[i]);
}
