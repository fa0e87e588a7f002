/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-sectors.c: unreadable sectors.  A write makes them readable again.
 *
 * In a random run, a sector also recovers if the peer cannot supply its
 * content, so that no data is lost.  In a scripted run (a story), the sector
 * stays unreadable.
 */
#include <errno.h>

#include "sim.h"

/* A request to the peer for cells that this node cannot read. */
struct sector_ask {
  struct sector_ask *next;
  uint64_t number;
  uint32_t first, count; /* the cells that the reader has locked */
  enum sector_answer answer;
  /* Runs after the answer, with this struct as its data. */
  struct sim_event then;
};

bool
sectors_are_bad (const struct disk *disk, uint32_t first, uint32_t count)
{
  uint32_t i;

  for (i = first; i < first + count; i++)
    if (disk->bad[i / 64] >> (i % 64) & 1)
      return true;
  return false;
}

void
sectors_set (struct disk *disk, uint32_t first, uint32_t count, bool bad)
{
  uint32_t i;

  for (i = first; i < first + count; i++)
    if (bad)
      disk->bad[i / 64] |= UINT64_C (1) << (i % 64);
    else
      disk->bad[i / 64] &= ~(UINT64_C (1) << (i % 64));
}

/* Makes up to 16 blocks of NODE unreadable, except those that the peer cannot
 * read.  DICE is a random number.
 */
void
sectors_strike (struct sim *sim, int node, uint32_t dice)
{
  uint32_t blocks = sim->cells / SIM_BLOCK_CELLS;
  uint32_t first = dice / 16 % blocks, last = first + dice % 16, block;

  for (block = first; block <= last && block < blocks; block++)
    if (!sectors_are_bad (&sim->nodes[1 - node].disk, block * SIM_BLOCK_CELLS,
                          SIM_BLOCK_CELLS))
      sectors_set (&sim->nodes[node].disk, block * SIM_BLOCK_CELLS,
                   SIM_BLOCK_CELLS, true);
}

static void
resume_read (struct sim *sim, struct sector_ask *ask, enum sector_answer answer)
{
  ask->answer = answer;
  ask->then.data = ask;
  sim_after (sim, sim_below (sim, 30), ask->then);
}

/* Returns true if the peer's machine was restored, and its copy is stale in a
 * cell that NODE cannot read.  Then neither copy can supply the content.  If
 * the restore lost only the writes of the last second, the nodes do not detect
 * it, and NODE would repair the cell with stale data.
 */
static bool
is_stale_on_peer (const struct sim *sim, const struct node *node,
                  uint32_t first, uint32_t count)
{
  const struct node *peer = &sim->nodes[1 - node->index];
  uint32_t i;

  for (i = first; peer->old && i < first + count; i++)
    if (sectors_are_bad (&node->disk, i, 1) &&
        peer->disk.cache[i] != node->disk.cache[i])
      return true;
  return false;
}

enum sector_answer
sectors_read (struct sim *sim, struct node *node, const struct sim_event *event,
              uint32_t first, uint32_t count)
{
  struct sector_ask *ask = event->data;
  struct packet *packet;
  uint32_t link = core_repair_link (node->core), cell = first, end;

  if (!sectors_are_bad (&node->disk, first, count))
    return SECTORS_READ;
  if (ask != NULL && ask->answer != SECTORS_READ)
    return ask->answer;
  if (link == 0 && sim->options.script != NULL)
    return SECTORS_ALONE;
  if (sim->options.script == NULL &&
      (link == 0 || is_stale_on_peer (sim, node, first, count))) {
    sectors_set (&node->disk, first, count, false);
    return SECTORS_READ;
  }
  while (!sectors_are_bad (&node->disk, cell, 1))
    cell++;
  cell -= cell % SIM_BLOCK_CELLS;
  end = cell + SIM_BLOCK_CELLS;
  if (end > node->disk.cells)
    end = node->disk.cells;
  ask = sim_alloc (sim, sizeof *ask);
  *ask = (struct sector_ask){ .next = node->asks,
                              .number = ++node->asked_number,
                              .first = first,
                              .count = count,
                              .then = *event };
  node->asks = ask;
  packet = sim_alloc (sim, sizeof *packet);
  packet->frame.type = WIRE_READ_REQUEST;
  packet->frame.offset = cell_offset (cell);
  packet->frame.length = core_repair_length (
    node->core, packet->frame.offset,
    (uint32_t) (cell_offset (end) - packet->frame.offset));
  packet->frame.arg = ask->number;
  packet->frame.gen = gen_current (core_record (node->core));
  link_put (sim, node, link, packet);
  return SECTORS_WAIT;
}

void
sectors_answer (struct sim *sim, struct node *node, const struct packet *packet)
{
  struct sector_ask **at = &node->asks, *ask;
  uint32_t cell = cell_at (packet->frame.offset), i;
  uint32_t count = cells_in (packet->frame.offset, packet->frame.length);

  while (*at != NULL && (*at)->number != packet->frame.arg)
    at = &(*at)->next;
  ask = *at;
  if (ask == NULL)
    return;
  *at = ask->next;
  for (i = 0; i < count; i++)
    if (cells_meet (cell + i, 1, ask->first, ask->count) &&
        sectors_are_bad (&node->disk, cell + i, 1))
      disk_rewrite (sim, node->index, cell + i, packet->tags[i]);
  resume_read (sim, ask, count > 0 ? SECTORS_READ : SECTORS_LOST);
}

/* Makes all reads that wait for the peer retry.  Call this after the core has
 * processed the loss of the link.
 */
void
sectors_link_lost (struct sim *sim, struct node *node)
{
  struct sector_ask *ask = node->asks;

  node->asks = NULL;
  for (; ask != NULL; ask = ask->next)
    resume_read (sim, ask, SECTORS_AGAIN);
}
