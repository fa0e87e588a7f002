/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-health.c: turns probes into stored states, and these into findings.
 */
#include "pool-health.h"

#include "base/clock.h"
#include "files.h"
#include "pool-replacement.h"
#include "pool.h"
#include "world-store.h"

/* Returns NULL if the result is no problem.  A pool of a cluster need not be
 * mounted on each host, so its volumes report a missing mount.
 */
static char *
describe_cause (const struct volume_conf *conf, const char *pool,
                const struct pool_probe *probe)
{
  static const char *const steps[] = {
    [POOL_STEP_WRITE] = "a write",
    [POOL_STEP_SYNC] = "a sync",
    [POOL_STEP_READ] = "a read",
  };
  char mount[POOL_PATH];

  pool_root (conf, pool, mount);
  if (pool_judge (probe) == POOL_IS_HUNG)
    return format_text ("the disk of %s does not answer", mount);
  if (pool_judge (probe) == POOL_IS_FAILED)
    return format_text ("%s in %s has failed: %s", steps[probe->step], mount,
                        probe->error == EBADMSG ? "the data is wrong"
                                                : strerror (probe->error));
  if (probe->error != 0 && probe->step == POOL_STEP_LABEL)
    return format_text ("%s has the file system of another pool", mount);
  return NULL;
}

static void
replace_result (void *value, const void *argument)
{
  struct pool_results *all = value;
  const struct pool_result *now = argument;

  for (size_t i = all->count; i-- > 0;)
    if (strcmp (all->at[i].pool, now->pool) == 0)
      vector_remove (all, i);
  vector_add (all, *now);
}

static bool
store (const struct volume_conf *conf, const char *pool,
       const struct pool_probe *probe)
{
  AUTO (pool_results, all) = pool_state_load ();
  struct pool_result before = pool_state_find (all, pool);
  struct pool_result now = { .state = pool_judge (probe),
                             .clock_ms = clock_ms (),
                             .ignores_syncs = probe->ignores_syncs };
  CLEANUP_FREE char *cause = describe_cause (conf, pool, probe);

  snprintf (now.cause, sizeof now.cause, "%s", cause != NULL ? cause : "");
  if (strcmp (now.cause, before.cause) != 0)
    complain ("pool %s: its new state is %s%s%s.", pool,
              pool_state_name (now.state), cause != NULL ? ": " : "",
              now.cause);
  snprintf (now.pool, sizeof now.pool, "%s", pool);
  return world_store_edit (WORLD_PROBES, AS (pool_results, &all),
                           replace_result, &now);
}

bool
pool_health_check (const struct volume_conf *conf, struct strings pools,
                   struct pool_probe *probes)
{
  bool done = true;

  pool_probe_all (conf, pools, probes);
  for (size_t i = 0; i < pools.count; i++)
    done &= store (conf, pools.at[i], &probes[i]);
  return done;
}

bool
pool_health_awaits_disk (const char *pool)
{
  AUTO (pool_replacement, replacement) = pool_replacement_load (pool);

  return replacement.has_begun && !replacement.refills;
}

bool
pool_health_was_down (struct pool_results probes,
                      const struct volume_conf *conf, const char *pool,
                      char *why)
{
  struct pool_result stored = pool_state_find (probes, pool);
  const char *cause = pool_health_awaits_disk (pool)
    ? "its disk is being replaced"
    : stored.cause;

  if (cause[0] == '\0')
    return pools_is_missing (conf, pool, why);
  if (why != NULL && !pools_is_missing (conf, pool, why))
    snprintf (why, POOL_WHY, "pool %s: %s.  See duetctl list", pool, cause);
  return true;
}

bool
pool_health_is_down (const struct volume_conf *conf, const char *pool,
                     char *why)
{
  AUTO (pool_results, probes) = pool_state_load ();

  return pool_health_was_down (probes, conf, pool, why);
}

void
pool_health_add_findings (struct findings *findings, struct pool_results probes,
                          const struct volume_conf *conf)
{
  AUTO (strings, pools) = pool_list (conf);
  char host[CONF_HOST];
  int me = conf_this_node (
    conf != NULL ? conf : &(struct volume_conf){ .node_count = 0 }, host);

  vector_foreach (one, pools) {
    const char *pool = *one;
    const char *name = conf != NULL && me != -1 ? conf->nodes[me].name : host;
    struct pool_result stored = pool_state_find (probes, pool);

    if (pool_replacement_has_begun (pool))
      findings_note (findings, FINDING_POOL_HALF_REPLACED, pool, name);
    else if (stored.cause[0] != '\0')
      findings_note (findings, FINDING_POOL_FAILED, pool, name, stored.cause);
    else if (stored.ignores_syncs)
      findings_note (findings, FINDING_POOL_IGNORES_SYNCS, pool, name);
  }
}
