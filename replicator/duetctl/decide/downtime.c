/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * downtime.c: the rules for a host in maintenance, and for a shutdown.
 */
#include "downtime.h"

bool
downtime_is_active (struct downtime time, uint64_t now_s)
{
  return now_s + DOWNTIME_SKEW_S >= time.since_s && now_s < time.until_s;
}

struct downtime
downtime_renew (struct downtime present, uint64_t wanted_s, uint64_t now_s)
{
  struct downtime next = {
    .since_s = now_s,
    .until_s = now_s + (wanted_s != 0 ? wanted_s : DOWNTIME_DEFAULT_S),
  };

  if (wanted_s == 0 && downtime_is_active (present, now_s) &&
      present.until_s > next.until_s)
    return present;
  return next;
}

enum downtime_obstacle
downtime_check (const struct downtime_copy *copy)
{
  if (!copy->is_in_sync && copy->serves)
    return DOWNTIME_ONLY_COPY;
  /* A copy in a pool that is down could not serve anyway. */
  if (!copy->is_in_sync && !copy->peer_serves && !copy->is_pool_down)
    return DOWNTIME_NOT_SERVED;
  if (copy->has_own_snapshots && !copy->is_pool_down)
    return DOWNTIME_ONLY_SNAPSHOT;
  if (copy->is_moving)
    return DOWNTIME_MOVING;
  /* Without etcd, the peer cannot continue alone. */
  if (copy->is_in_sync && !copy->has_arbiter)
    return DOWNTIME_NO_ARBITER;
  return DOWNTIME_FREE;
}

bool
downtime_explains (const struct downtime_copy *copy, bool is_here)
{
  if (is_here)
    return !copy->runs || copy->peer_serves;
  return copy->serves || copy->is_candidate;
}

bool
downtime_keeps_quorum (const struct downtime_members *members)
{
  for (size_t i = 0; i < members->count; i++) {
    size_t votes = 0;

    for (size_t j = 0; j < members->count; j++)
      votes += members->stays[j] &&
        (i == j || (members->reaches[i][j] && members->reaches[j][i]));
    if (members->stays[i] && votes > members->count / 2)
      return true;
  }
  return false;
}

enum downtime_step
downtime_next_step (struct downtime_hosts hosts, bool is_in_maintenance,
                    uint64_t waited_ms)
{
  if (hosts.stopping_guests > 0)
    return DOWNTIME_WAIT;
  if (hosts.running == 0)
    return DOWNTIME_ETCD_FIRST;
  if (is_in_maintenance || waited_ms >= DOWNTIME_JOIN_MS)
    return DOWNTIME_NODES_FIRST;
  return DOWNTIME_WAIT;
}
