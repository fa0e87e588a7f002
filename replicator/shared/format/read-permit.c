/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read-permit.c: writes and checks the permit for a proxy's local reads.
 */
#include "read-permit.h"

/* Most steps change nothing, and a store would slow down the proxy's loads. */
static void
update (_Atomic uint64_t *field, uint64_t value)
{
  if (*field != value)
    *field = value;
}

void
read_permit_publish (struct read_permit *permit, const struct read_terms *terms)
{
  if (permit->period % 2 == 1 &&
      (permit->client != terms->client || permit->session != terms->session))
    permit->period++;
  if (terms->session == 0)
    return;
  update (&permit->client, terms->client);
  update (&permit->session, terms->session);
  update (&permit->size, terms->size);
  update (&permit->until_boot_ms, terms->until.boot_ms);
  update (&permit->until_wall_ms, terms->until.wall_ms);
  if (permit->period % 2 == 0)
    permit->period++;
}

static bool
is_valid (const struct read_permit *permit, const struct read_view *seen)
{
  if (!seen->is_node_alive)
    return false;
  if (permit->has_lost_writes || permit->has_bad_blocks)
    return false;
  if (permit->client != seen->client || permit->session != seen->session)
    return false;
  return seen->now.boot_ms < permit->until_boot_ms &&
    seen->now.wall_ms < permit->until_wall_ms;
}

uint64_t
read_permit_begin (struct read_permit *permit, const struct read_view *seen,
                   uint64_t end)
{
  uint64_t period = permit->period;

  return period % 2 == 1 && end <= permit->size && is_valid (permit, seen)
    ? period
    : 0;
}

bool
read_permit_holds (struct read_permit *permit, const struct read_view *seen,
                   uint64_t period)
{
  /* Unlike a load, this addition cannot pass the earlier loads of the data. */
  return atomic_fetch_add (&permit->period, 0) == period &&
    is_valid (permit, seen) && permit->period == period;
}
