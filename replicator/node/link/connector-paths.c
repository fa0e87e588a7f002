/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connector-paths.c: moves the link to another path, if peer= has several.
 *
 * A move opens a new connection while the present one still exists.  The new
 * connection then replaces it, so the core sees a link that ends and is back at
 * once.  If a move fails, the present connection stays.
 *
 * Either node leaves a path that is silent.  Only the node that has opened the
 * connection returns to a preferred path.  Otherwise two nodes with different
 * preferences would move the link back and forth.
 */
#include "base/clock.h"
#include "connector-internal.h"

static bool
has_several (const struct connector *connector)
{
  return connector->paths.count > 1;
}

static void
publish (struct connector *connector)
{
  pthread_mutex_lock (&connector->mutex);
  connector->published.count = connector->paths.count;
  connector->published.current = connector->path;
  for (size_t i = 0; i < connector->paths.count; i++)
    connector->published.states[i] = connector->paths.list[i].state;
  pthread_mutex_unlock (&connector->mutex);
}

void
connector_paths_read (struct connector *connector, struct link_paths *paths)
{
  pthread_mutex_lock (&connector->mutex);
  *paths = connector->published;
  pthread_mutex_unlock (&connector->mutex);
}

void
connector_paths_taken (struct connector *connector,
                       const struct lookup_address *other, bool is_outgoing)
{
  struct paths *paths = &connector->paths;

  connector->path = paths_find (paths, other);
  connector->is_outgoing = is_outgoing;
  if (connector->path != -1)
    lookup_prefer (paths->list[connector->path].lookup, other);
  paths_refresh (paths);
  if (!has_several (connector))
    return;
  /* These results are about the previous connection. */
  atomic_store (&connector->probe_until_ms, 0);
  atomic_store (&connector->is_silent, false);
  dial_end (&connector->probe);
  /* While the peer was not running, all of its paths failed their tests. */
  path_check_reset (&connector->check);
  if (connector->path != -1)
    paths_tested (paths, connector->path, true, clock_ms ());
  publish (connector);
}

/* Reports each path in TESTED whose state differs from the last report. */
static void
report_changes (struct connector *connector, unsigned tested)
{
  for (unsigned i = 0; i < connector->paths.count; i++) {
    bool is_down = connector->paths.list[i].state == PATHS_DOWN;

    if ((tested & 1U << i) == 0 || is_down == connector->reported_down[i])
      continue;
    connector->reported_down[i] = is_down;
    connector->callbacks.path_changed (connector->opaque, i, !is_down);
  }
}

/* Returns the set of paths to which the link should move now.  A failed test
 * alone is no reason to leave a path: the link may be filling it.
 */
static unsigned
wanted_paths (struct connector *connector, bool is_silent, unsigned tested,
              uint64_t now_ms)
{
  if (is_silent) {
    paths_failed (&connector->paths, connector->path, now_ms);
    return PATHS_ALL & ~(1U << connector->path);
  }
  return connector->is_outgoing
    ? paths_better (&connector->paths, connector->path, now_ms) & tested
    : 0;
}

void
connector_paths_advance (struct connector *connector)
{
  uint64_t now_ms = clock_ms ();
  unsigned tested, wanted = 0;
  bool is_silent;

  if (!has_several (connector))
    return;
  is_silent = atomic_exchange (&connector->is_silent, false);
  tested = path_check_advance (&connector->check, &connector->paths, now_ms);
  if (connector->callbacks.connected (connector->opaque)) {
    report_changes (connector, tested);
    if (connector->path != -1 && connector->state == DIAL_IDLE)
      wanted = wanted_paths (connector, is_silent, tested, now_ms);
  }
  publish (connector);
  if (wanted != 0)
    connector_move (connector, wanted);
}
