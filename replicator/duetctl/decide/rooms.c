/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rooms.c: compares the rooms of hosts.
 */
#include "rooms.h"

bool
rooms_are_same (const struct world_host *hosts, int first, int second)
{
  return first != NO_HOST && second != NO_HOST &&
    world_has_room (&hosts[first]) && world_has_room (&hosts[second]) &&
    strcmp (hosts[first].room, hosts[second].room) == 0;
}

int
rooms_count (const struct world_host *hosts, unsigned among, int host)
{
  int count = 0;

  for (int i = 0; i < HOSTS_MAX; i++)
    count += (among >> i & 1) != 0 &&
      (i == host || rooms_are_same (hosts, i, host));
  return count;
}

bool
rooms_has_both (const struct place_view *view,
                const struct place_volume *volume)
{
  return rooms_are_same (view->hosts, volume->hosts[0], volume->hosts[1]);
}

bool
rooms_joins (const struct place_view *view, const struct place_volume *volume,
             int from, int to)
{
  return rooms_are_same (view->hosts, place_peer (volume, from), to) &&
    !rooms_has_both (view, volume);
}

/* While rooms are being named, the copy could go to a host that turns out to be
 * in the same room.
 */
bool
rooms_must_separate (const struct place_view *view,
                     const struct place_volume *volume)
{
  return rooms_has_both (view, volume) && !volume->stays_in_room &&
    rooms_find_unnamed (view) == 0;
}

unsigned
rooms_find_unnamed (const struct place_view *view)
{
  unsigned unnamed = 0;
  bool has_rooms = false;

  for (int i = 0; i < view->host_count; i++)
    if (!world_has_room (&view->hosts[i]))
      unnamed |= 1u << i;
    else if (!world_is_witness (&view->hosts[i]))
      has_rooms = true;
  return has_rooms ? unnamed : 0;
}

int
rooms_find_deciding (const struct place_view *view, unsigned voters)
{
  for (int i = 0; i < view->host_count; i++) {
    int votes = rooms_count (view->hosts, voters, i);

    if (votes > 1 && 2 * votes >= __builtin_popcount (voters))
      return i;
  }
  return NO_HOST;
}
