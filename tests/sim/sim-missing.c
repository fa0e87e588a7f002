/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-missing.c: the files of one node, or of both, are deleted under it.
 *
 * As engine/missing-files.c, the node reports that until it has saved them.
 * The model has no copying: a node that crashes meanwhile has just finished.
 * The rules are:
 *
 *   - After a while, such a copy does not count beside a copy that is in sync.
 *   - A node without a link, or with the only current copy, does not fail.
 */
#include "sim.h"

enum { POLL_MS = 250, LONGEST_MS = 3 * CORE_MISSING_MS };

static void
report (struct sim *sim, struct node *node, uint64_t missing_ms)
{
  struct core_event event = { .type = EV_STORE_MISSING, .version = missing_ms };
  struct core_view before, after;

  core_view (node->core, &before);
  node_step (sim, node, &event);
  core_view (node->core, &after);
  if (after.reason == REASON_FILES_MISSING && before.state != STATE_FAILED &&
      !(before.linked && before.record.both))
    sim_fail (sim, "%c gives up what may be the last current copy",
              'A' + node->index);
  if (missing_ms >= 2 * CORE_MISSING_MS && before.state == after.state &&
      after.linked && !node->stopping &&
      (after.state == STATE_BACKUP ||
       (after.state == STATE_PRIMARY && before.serving)))
    sim_fail (sim, "the copy of %c counts, although its files are deleted",
              'A' + node->index);
}

/* EVENT->a is the node, EVENT->b the ms so far, and EVENT->c their limit. */
static void
poll_files (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->a];
  struct sim_event next = *event;

  if (!node->alive)
    node->misses_files = false;
  else if (node->pause_until <= sim->now_us) {
    node->misses_files &= event->b < event->c;
    if (node->misses_files)
      report (sim, node, event->b);
    else
      node_poll_return (sim, node);
  }
  next.b += POLL_MS;
  if (node->misses_files)
    sim_after (sim, POLL_MS * SIM_MS, next);
  else
    sim->repairs--;
}

static void
delete_files (struct sim *sim, struct node *node)
{
  if (!node->alive || node->misses_files)
    return;
  sim_trace (sim, "%c: its files are deleted", 'A' + node->index);
  node->misses_files = sim->disk_hung = true;
  sim->repairs++;
  sim_after (sim, sim_below (sim, POLL_MS * SIM_MS),
             (struct sim_event){ .run = poll_files,
                                 .node = -1,
                                 .a = (uint32_t) node->index,
                                 .c = sim_below (sim, LONGEST_MS) });
}

void
missing_strike (struct sim *sim, int node)
{
  delete_files (sim, &sim->nodes[node]);
  if (sim_chance (sim, 3))
    delete_files (sim, &sim->nodes[1 - node]);
}
