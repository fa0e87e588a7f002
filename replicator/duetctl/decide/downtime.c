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
