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

/* Moves the last totals of VOLUME and of its pool from BEFORE to SAMPLE. */
static void
add_volume (struct load_sample *sample, struct load_sample *before,
            const struct volume *volume)
{
  const char *pool = pools_of_volume (volume->conf);
  struct load_entry *old = vector_find (before->entries, volume, volume->name);
  const struct load_arrival *arrived = vector_find (before->arrivals, pool,
                                                    pool);
  struct load_entry entry = { .volume = lists_copy_text (volume->name),
                              .pool = lists_copy_text (pool) };
  char folder[POOL_PATH];

  if (conf_this_node (volume->conf, (char[CONF_HOST]){ "" }) != -1)
    entry.control = volume_control (volume->name, volume->conf);
  if (old != NULL) {
    entry.node = old->node;
    entry.proxy = old->proxy;
    old->node = old->proxy = (struct load_part){};
  }
  vector_add (&sample->entries, entry);
  if (vector_find (sample->arrivals, pool, pool) == NULL)
    vector_add (&sample->arrivals,
                (struct load_arrival){
                  .pool = lists_copy_text (pool),
                  .folder = format_text (
                    "%s", pools_data_folder (volume->conf, pool, folder)),
                  .total = arrived != NULL ? arrived->total : 0,
                  .has_total = arrived != NULL,
                });
}

/* Gives the last sample the volumes and pools of this host.  Reading all files
 * would cost more than the rest of a sample, so the lists stay while the folder
 * is unchanged.
 */
static void
list_volumes (struct load_sampler *sampler)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  struct stat folder = { .st_size = 0 };
  char error[CONF_ERROR];

  stat (conf_folder (), &folder);
  if (sampler->last.exists && folder.st_mtim.tv_sec == sampler->listed.tv_sec &&
      folder.st_mtim.tv_nsec == sampler->listed.tv_nsec)
    return;
  AUTO (load_sample, before) = sampler->last;

  sampler->last = (struct load_sample){ .exists = true };
  sampler->listed = folder.st_mtim;
  if (!volumes_read (&volumes, error))
    return;
  for (size_t i = 0; i < volumes.count; i++)
    if (volumes.list[i].conf != NULL)
      add_volume (&sampler->last, &before, &volumes.list[i]);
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

/* Replaces PART by NOW, which is US newer. */
static void
advance (struct load_part *part, struct load_part now, uint64_t us)
{
  if (part->has_totals && part->boot == now.boot)
    for (size_t i = 0; i < LOAD_FIGURES; i++)
      now.rates.all[i] = rate_of (part->totals.all[i], now.totals.all[i], us);
  load_part_clear (part);
  *part = now;
}

/* -------------------------------------------------------------- the totals */

static struct load_part
await_answer (struct control_query *query, uint64_t until_ms, bool *is_older)
{
  struct load_answer answer = {};

  while (query->fd != -1 &&
         !control_query_get (query, AS (load_answer, &answer), NO_STRUCT) &&
         errno == EAGAIN) {
    struct pollfd readable = { .fd = query->fd, .events = POLLIN };
    uint64_t now_ms = clock_ms ();

    if (now_ms >= until_ms ||
        poll (&readable, 1, (int) (until_ms - now_ms)) != 1)
      break;
  }
  control_query_end (query);
  *is_older |= answer.error != NULL;
  free ((char *) answer.error);
  if (!answer.node.has_totals)
    load_part_clear (&answer.node);
  return answer.node;
}

/* All nodes are asked first, so that one that hangs delays no other. */
static void
ask_nodes (struct load_entry *entries, size_t count, uint64_t us,
           bool *is_older)
{
  CLEANUP_FREE struct control_query *queries = calloc (count + 1,
                                                       sizeof *queries);

  if (queries == NULL)
    abort ();
  for (size_t i = 0; i < count; i++) {
    queries[i].fd = -1;
    if (entries[i].control != NULL &&
        (!control_query_connect (&queries[i], entries[i].control, 0) ||
         !control_query_put (&queries[i], AS (node_request, REQUEST ("load")))))
      control_query_end (&queries[i]);
  }
  uint64_t until_ms = clock_ms () + LOAD_INTERVAL_MS / 2;

  for (size_t i = 0; i < count; i++)
    advance (&entries[i].node, await_answer (&queries[i], until_ms, is_older),
             us);
}

static void
ask_proxies (struct load_entry *entries, size_t count, uint64_t us)
{
  CLEANUP_FREE struct proxy_query *queries = proxy_ask_new (count);

  for (size_t i = 0; i < count; i++)
    queries[i].volume = entries[i].volume;
  proxy_ask_all (queries, count, EXPORTNAME_LOAD);
  for (size_t i = 0; i < count; i++) {
    struct proxy_load load = proxy_ask_parse_load (&queries[i]);
    struct load_part now = { .exists = queries[i].is_asked,
                             .has_totals = load.is_known,
                             .waiting_us = load.waiting_us };

    memcpy (now.totals.requests, load.requests, sizeof load.requests);
    advance (&entries[i].proxy, now, us);
  }
}

/* A move writes the files of a copy itself, before that copy has a node. */
static void
measure_arrival (struct load_arrival *arrival, uint64_t us)
{
  CLEANUP_GLOB glob_t paths = { 0 };
  uint64_t before = arrival->total;
  struct stat file;

  arrival->total = 0;
  if (pool_state_of (arrival->pool) != POOL_IS_HUNG)
    glob (files_text ("%s/*." COPY_NEW, arrival->folder), 0, NULL, &paths);
  for (size_t i = 0; i < paths.gl_pathc; i++)
    if (lstat (paths.gl_pathv[i], &file) == 0)
      arrival->total += (uint64_t) file.st_blocks * 512;
  arrival->rate = arrival->has_total ? rate_of (before, arrival->total, us) : 0;
  arrival->has_total = true;
}

const struct load_sample *
load_sample (struct load_sampler *sampler)
{
  struct load_sample *now = &sampler->last;

  list_volumes (sampler);
  uint64_t now_us = clock_us (), us = now_us - sampler->last_us + 1;

  vector_foreach (arrival, now->arrivals)
    measure_arrival (arrival, us);
  now->is_older = false;
  ask_nodes (now->entries.at, now->entries.count, us, &now->is_older);
  ask_proxies (now->entries.at, now->entries.count, us);
  sampler->last_us = now_us;
  return now;
}
