/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pools.c: the disks of the two pools of a host, and the probe that tests them.
 */
#include <sys/stat.h>

#include "base/clock.h"
#include "duetctl/host/pool-probe.h"
#include "system.h"

static const char *const mounts[POOLS] = { DATA_FOLDER, NAMED_MOUNT };

int
pools_index (const char *path)
{
  for (int pool = 0; pool < POOLS; pool++)
    if (starts_with (path, mounts[pool]) &&
        strchr ("/", path[strlen (mounts[pool])]) != NULL)
      return pool;
  return -1;
}

const char *
pools_name (int pool)
{
  return pool == 0 ? POOL_DEFAULT : NAMED_POOL;
}

/* Had a check found the hang before the running timer began? */
static bool
is_known_to_hang (int pool)
{
  AUTO (pool_results, probes) = pool_state_load ();
  struct pool_result stored = pool_state_find (probes, pools_name (pool));

  return running == running->host->timer && stored.state == POOL_IS_HUNG &&
    clock_ms () - stored.clock_ms > world.now_ms - running->began_ms;
}

/* The kernel has cached the mount point.  Other lookups may need the disk. */
int
pools_access (const char *path, bool is_change)
{
  int pool = pools_index (path);

  if (pool == -1 || !pools_is_broken (running->host, pool))
    return 0;
  const struct pool_disk *disk = &running->host->pools[pool];

  if (disk->fault == DISK_UNMOUNTED)
    return is_word (path, mounts[pool]) ? 0 : system_fail (ENOENT);
  if (disk->fault != DISK_HANGS)
    return system_fail (EIO);
  require (is_word (path, mounts[pool]) || !is_known_to_hang (pool),
           "report: the timer waits for a disk that hangs: %s", path);
  while (is_change && pools_is_broken (running->host, pool) &&
         disk->fault == DISK_HANGS)
    process_sleep (SECOND);
  return 0;
}

void
pools_erase (struct host *host, int pool)
{
  disk_remove_all (host->disk, files_text ("%s/", mounts[pool]));
}

void
pools_break (struct host *host, int pool, unsigned fault, uint64_t for_ms)
{
  static const char *const texts[] = { [DISK_FAILS] = "FAILS",
                                       [DISK_HANGS] = "HANGS",
                                       [DISK_UNMOUNTED] = "IS MISSING",
                                       [DISK_DEAD] = "DIES" };

  if (pools_is_broken (host, pool))
    return;
  trace ("THE DISK of pool %s on %s %s", pools_name (pool), host->name,
         texts[fault]);
  /* The host boots without the disk. */
  if (fault == DISK_UNMOUNTED)
    world_cut_power (host, SECOND);
  host->pools[pool] = (struct pool_disk){
    fault, fault == DISK_DEAD ? UINT64_MAX : world.now_ms + for_ms
  };
  if (fault == DISK_DEAD) {
    pools_erase (host, pool);
    rules_note_damage ();
  }
}

bool
pools_exchange_disk (struct host *host, int pool)
{
  bool was_broken = pools_is_broken (host, pool);

  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] != NULL && pools_index (host->nodes[i]->file) == pool)
      return false;
  if (descriptor_uses_pool (host, pool))
    return false;
  trace ("NEW DISK for pool %s on %s", pools_name (pool), host->name);
  pools_erase (host, pool);
  host->pools[pool].fault_ends_ms = 0;
  if (was_broken)
    rules_note_damage ();
  else
    rules_check_exchanged (mounts[pool]);
  return true;
}

void
pools_end_faults (struct host *host)
{
  for (int pool = 0; pool < POOLS; pool++)
    if (host->pools[pool].fault != DISK_DEAD)
      host->pools[pool].fault_ends_ms = 0;
}

/* The default pool is no mount point. */
WRAP (int, statx, int folder UNUSED, const char *path, int flags UNUSED,
      unsigned mask UNUSED, struct statx *status)
{
  *status = (struct statx){ .stx_attributes = STATX_ATTR_MOUNT_ROOT };
  if (is_word (path, SPARE_MOUNT))
    return 0;
  return is_word (path, NAMED_MOUNT) &&
      !(pools_is_broken (running->host, 1) &&
        running->host->pools[1].fault == DISK_UNMOUNTED)
    ? 0
    : system_fail (ENOSYS);
}

static struct pool_probe
probe (const struct host *host, int pool)
{
  struct pool_probe result = { .has_ended = true, .step = POOL_STEP_WRITE };

  if (!pools_is_broken (host, pool))
    result.error = has_trouble (host, POOL_READ_ONLY) ? EROFS
      : has_trouble (host, POOL_FULL)                 ? ENOSPC
                                                      : 0;
  else if (host->pools[pool].fault == DISK_UNMOUNTED)
    result = (struct pool_probe){ .has_ended = true, .error = ENOMEDIUM };
  else if (host->pools[pool].fault == DISK_HANGS)
    result.has_ended = false;
  else
    result.error = EIO;
  return result;
}

WRAP (void, pool_probe_all, const struct volume_conf *pair UNUSED,
      struct strings pools, struct pool_probe *probes)
{
  bool waits = true;

  for (uint64_t until_ms = world.now_ms + POOL_WAIT_MS; waits;) {
    waits = false;
    for (size_t i = 0; i < pools.count; i++) {
      probes[i] = probe (running->host, is_word (pools.at[i], NAMED_POOL));
      waits |= !probes[i].has_ended && world.now_ms < until_ms;
    }
    if (waits)
      process_sleep (SECOND);
  }
}
