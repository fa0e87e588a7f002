/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-plan.c: chooses the members of etcd, and the steps of a volume that an
 * interrupted command has left between two etcds.
 */
#include "etcd-plan.h"

#include "rooms.h"

/* ------------------------------------------------------------------ members */

/* Does HOST have a member other than EXCEPT? */
static bool
has_member (const struct etcd_view *view, int host, int except)
{
  for (int i = 0; i < view->member_count; i++)
    if (i != except && view->members[i].host == host)
      return true;
  return false;
}

static bool
is_usable (const struct etcd_view *view, int host)
{
  return host != NO_HOST && view->hosts[host].is_up == FACT_YES &&
    !view->hosts[host].is_leaving && !view->hosts[host].is_in_maintenance;
}

/* Returns how many voters other than EXCEPT fail with the room of HOST. */
static int
count_votes (const struct etcd_view *view, int host, int except)
{
  unsigned voters = 0;

  for (int i = 0; i < view->member_count; i++)
    if (i != except && !view->members[i].is_learner &&
        view->members[i].host != NO_HOST)
      voters |= 1u << view->members[i].host;
  return rooms_count (view->hosts, voters, host);
}

/* Only a command gives the host of the LOST member a new one.  That host may
 * have a full disk, or its administrator may have stopped the member.
 */
static int
choose_host (const struct etcd_view *view, int lost)
{
  int best = NO_HOST, least = 0;

  for (int i = 0; i < view->host_count; i++) {
    int cost = 2 * count_votes (view, i, lost) + !view->is_listed[i];

    if (is_usable (view, i) && !view->has_failed[i] &&
        !has_member (view, i, view->is_commanded ? lost : -1) &&
        (best == NO_HOST || cost < least)) {
      best = i;
      least = cost;
    }
  }
  return best;
}

/* Returns the last voter of the room that has the most. */
static int
find_crowded (const struct etcd_view *view)
{
  int crowded = -1, most = 0;

  for (int i = 0; i < view->member_count; i++) {
    int votes = count_votes (view, view->members[i].host, -1);

    if (!view->members[i].is_learner && votes >= most) {
      crowded = i;
      most = votes;
    }
  }
  return crowded;
}

/* Should HOST get the vote of a member that works?  A maintenance has counted
 * on the present ones.
 */
static bool
spreads_votes (const struct etcd_view *view, int host)
{
  for (int i = 0; i < view->member_count; i++)
    if (view->members[i].is_silent)
      return false;
  for (int i = 0; i < view->host_count; i++)
    if (view->hosts[i].is_in_maintenance)
      return false;
  return count_votes (view, host, -1) + 1 <
    count_votes (view, view->members[find_crowded (view)].host, -1);
}

static bool
is_wanted (const struct etcd_view *view, int voters, int host)
{
  return voters < ETCD_VOTERS ||
    (voters == ETCD_VOTERS && spreads_votes (view, host));
}

/* If a host is up, only that host judges its member.  Another host may have
 * lost just its own path to that member.
 */
static bool
is_lost (const struct etcd_view *view, const struct etcd_member *member)
{
  int host = member->host;

  if (!member->is_silent || view->is_commanded)
    return member->is_silent;
  if (view->after_ms == 0 || member->silent_ms < view->after_ms)
    return false;
  return host == NO_HOST ||
    (!view->hosts[host].is_in_maintenance &&
     (host == view->me || view->hosts[host].is_up != FACT_YES));
}

struct etcd_step
etcd_plan_members (const struct etcd_view *view)
{
  const struct etcd_step keep = { ETCD_PLAN_KEEP, -1, NO_HOST };
  int voters = 0, working = 0, learner = -1, lost = -1, host;

  for (int i = 0; i < view->member_count; i++) {
    const struct etcd_member *member = &view->members[i];

    if (member->is_learner) {
      learner = i;
      continue;
    }
    voters++;
    working += !member->is_silent;
    if (is_lost (view, member))
      lost = i;
  }
  if (working <= voters / 2)
    return keep;
  if (learner != -1) {
    host = view->members[learner].host;
    bool is_needed = is_usable (view, host) && is_wanted (view, voters, host);

    return (struct etcd_step){ is_needed ? ETCD_PLAN_PROMOTE : ETCD_PLAN_REMOVE,
                               learner, NO_HOST };
  }
  if (lost != -1 && voters > ETCD_VOTERS)
    return (struct etcd_step){ ETCD_PLAN_REMOVE, lost, NO_HOST };
  if (working == voters && voters > ETCD_VOTERS)
    return (struct etcd_step){ ETCD_PLAN_REMOVE, find_crowded (view), NO_HOST };
  host = choose_host (view, lost);
  /* Without a successor, a lost member stays, because it may return. */
  if (host == NO_HOST)
    return keep;
  if (lost != -1)
    return (struct etcd_step){ ETCD_PLAN_REMOVE, lost, host };
  return is_wanted (view, voters, host)
    ? (struct etcd_step){ ETCD_PLAN_ADD, -1, host }
    : keep;
}

/* ---------------------------------------------- an interrupted move to etcd */

unsigned
etcd_plan_volume (const struct etcd_volume *volume)
{
  unsigned restart = volume->is_node_stale ? ETCD_PLAN_RESTART : 0;

  if (volume->has_key)
    return restart;
  /* Without the key and the peer, a restarted node could not serve. */
  if (!volume->is_peer_up)
    return ETCD_PLAN_WAIT;
  return restart |
    (volume->has_peer_moved ? ETCD_PLAN_RELEASE : ETCD_PLAN_WAIT);
}
