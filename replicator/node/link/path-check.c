/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * path-check.c: tests the paths to the peer.  A test sends no data, so a peer
 * of any release ignores it.
 */
#include <errno.h>
#include <unistd.h>

#include "path-check.h"

enum {
  LIMIT_MS = 1500, /* enough for TCP to repeat one lost packet */
  POLL_MS = 100,
};

static void
begin_tests (struct path_check *check, struct paths *paths, uint64_t now_ms)
{
  struct lookup_address addresses[LOOKUP_ADDRESSES];

  for (size_t i = 0; i < paths->count; i++) {
    struct lookup *lookup = paths->list[i].lookup;

    /* The name of a dead path may have a new address. */
    if (paths->list[i].state != PATHS_UP)
      lookup_refresh (lookup);
    if (lookup_first_is_pending (lookup))
      continue;
    dial_begin (&check->dials[i], addresses,
                lookup_addresses (lookup, addresses), now_ms + LIMIT_MS);
    check->running |= 1U << i;
  }
  check->next_ms = now_ms + PATHS_CHECK_MS;
}

unsigned
path_check_advance (struct path_check *check, struct paths *paths,
                    uint64_t now_ms)
{
  unsigned finished = 0;

  if (check->running == 0 && now_ms >= check->next_ms)
    begin_tests (check, paths, now_ms);
  for (int i = 0; i < PATHS_MAX; i++) {
    int fd;

    if ((check->running & 1U << i) == 0)
      continue;
    fd = dial_advance (&check->dials[i]);
    if (fd == -1 && errno == EINPROGRESS)
      continue;
    if (fd != -1)
      close (fd);
    paths_tested (paths, i, fd != -1, now_ms);
    finished |= 1U << i;
  }
  check->running &= ~finished;
  return finished;
}

uint64_t
path_check_wake_ms (const struct path_check *check, uint64_t now_ms)
{
  return check->running != 0 ? now_ms + POLL_MS : check->next_ms;
}

void
path_check_reset (struct path_check *check)
{
  for (size_t i = 0; i < PATHS_MAX; i++)
    dial_end (&check->dials[i]);
  check->running = 0;
  check->next_ms = 0;
}
