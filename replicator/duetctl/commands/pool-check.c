/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-check.c: "duetctl pool --scheduled", the run of duet-pool-check.timer.
 *
 * An idle node never touches its disk, so its copy would count although the
 * disk is dead.  One probe for each pool finds that out for all volumes.
 */
#include "duetctl/commands.h"
#include "duetctl/host/files.h"
#include "duetctl/host/metadata.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/pair/pool-copies.h"

static void
act_on_node (const struct volume *volume, const char *mount,
             const struct pool_probe *probe)
{
  CLEANUP_FREE char *control = volume_control (volume->name, volume->conf);
  AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);

  switch (pool_choose_action (probe, status.state.is_in_sync)) {
  case POOL_LEAVE_NODE: break;
  case POOL_TEST_NODE:
    ask_quietly (control, REQUEST ("save"), NO_STRUCT);
    break;
  case POOL_STOP_NODE:
    if (pool_copies_is_stored_in (mount, volume))
      pool_copies_stop_node (volume);
    break;
  }
}

static void
act_on_pool (const struct volume_conf *pair, const char *pool,
             const struct pool_probe *probe)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  char mount[POOL_PATH];

  pool_copies_list (pair, pool, mount, &volumes);
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *volume = &volumes.list[i];

    /* duetctl has not noted a copy that the administrator has created. */
    if (pool_judge (probe) == POOL_IS_WORKING)
      metadata_remember (volume->name, volume->conf);
    else
      act_on_node (volume, mount, probe);
  }
}

/* A mere client of volumes has no pool. */
static bool
has_pools (const struct volume_conf *pair)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (pair != NULL && conf_this_node (pair, (char[CONF_HOST]){ "" }) != -1)
    return true;
  return files_exists (conf_folder ()) &&
    pool_copies_list (pair, POOL_DEFAULT, (char[POOL_PATH]){ "" }, &volumes) &&
    volumes.count > 0;
}

int
run_pool_check (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  AUTO (strings, all) = pool_list (pair);
  CLEANUP_VECTOR struct strings pools = {};

  (void) line;
  if (!has_pools (pair))
    return EXIT_OK;
  /* A probe would keep the old disk from being unmounted.  But a boot starts
   * its nodes again, so these test it as if a probe had not ended.
   */
  vector_foreach (pool, all)
    if (pool_health_awaits_disk (*pool))
      act_on_pool (pair, *pool, &(struct pool_probe){ .has_ended = false });
    else
      vector_add (&pools, *pool);
  CLEANUP_FREE struct pool_probe *probes = calloc (all.count, sizeof *probes);

  if (probes == NULL)
    abort ();
  bool is_stored = pool_health_check (pair, pools, probes);

  vector_foreach (pool, pools)
    act_on_pool (pair, *pool, &probes[pool - pools.at]);
  return is_stored ? EXIT_OK : EXIT_REFUSED;
}
