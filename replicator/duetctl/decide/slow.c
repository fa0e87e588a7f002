/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * slow.c: divides the time of a volume's requests among its disks and the
 * network.
 *
 * The round trip time of a busy link includes the peer's disk, so the network
 * is not measured.  It gets the time that no disk explains.  Both disks store a
 * write at the same time, so only the slower one counts.
 */
#include "slow.h"

enum { SECOND_US = 1000000 };

static uint64_t
least (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

struct slow_cause
slow_find_cause (const struct slow_times *times)
{
  uint64_t spent[SLOW_PLACES] = { [SLOW_DISK] = times->read_us };
  uint64_t node_us = times->read_us + times->write_us;
  uint64_t total_us = times->guest_us > node_us ? times->guest_us : node_us;
  enum slow_place slower = times->other_disk_us > times->disk_us
    ? SLOW_OTHER_DISK
    : SLOW_DISK;
  /* Concurrent writes wait for the same sync. */
  uint64_t writing_us = least (times->write_us, SECOND_US);
  uint64_t storing_us = least (
    writing_us, slower == SLOW_DISK ? times->disk_us : times->other_disk_us);
  struct slow_cause cause = { SLOW_DISK, 0 };

  if (writing_us > 0)
    spent[slower] += times->write_us * storing_us / writing_us;
  spent[SLOW_NETWORK] = total_us - spent[SLOW_DISK] - spent[SLOW_OTHER_DISK];
  for (enum slow_place place = 0; place < SLOW_PLACES; place++)
    if (spent[place] > spent[cause.place])
      cause.place = place;
  if (total_us > 0)
    cause.percent = (unsigned) (spent[cause.place] * 100 / total_us);
  return cause;
}
