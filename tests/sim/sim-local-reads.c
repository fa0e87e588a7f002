/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-local-reads.c: a proxy reads a node's copy itself, as local-reads.c does.
 * The real core and the real read-permit.c decide.
 *
 * A read takes its data in two parts, and checks the permit later.  Meanwhile
 * the node may freeze or die, and the proxy may hang.  A proxy counts as local
 * to each node that it can reach.
 */
#include <string.h>

#include "sim.h"

enum { LATE_US = 200 * SIM_MS };

struct local_read {
  struct slot slot;
  uint64_t period;
  uint32_t done; /* cells */
  bool has_failed;
};

void
local_reads_publish (struct node *node)
{
  struct read_terms terms = { .session = 0 };

  if (node->reader != NULL && node->reader->server == NBD_OPEN)
    terms = core_read_terms (node->core, node->reader->slot);
  read_permit_publish (node->permit, &terms);
}

static struct read_view
view_of (const struct sim *sim, const struct nbd *nbd)
{
  const struct node *node = &sim->nodes[nbd->node];

  return (struct read_view){
    .client = nbd->open.client,
    .session = nbd->open.session,
    .now.boot_ms = node_clock_ms (sim, node),
    .is_node_alive = node->alive && node->life == nbd->node_life,
  };
}

/* The data must be what the node itself could answer at this moment. */
static void
check_data (struct sim *sim, struct node *node, const struct local_read *read)
{
  const struct op *op = &sim->ops[read->slot.op];

  for (uint32_t i = 0; i < op->count; i++)
    if (tag_value (read->slot.tags[i]) !=
        tag_value (node->disk.cache[op->first + i]))
      sim_fail (sim, "I3: cell %u has changed under the local read %u",
                op->first + i, read->slot.op + 1);
  node->data_before = core_record (node->core)->data;
  node->gen_before = gen_current (core_record (node->core));
  check_answer (sim, node, &read->slot, 0);
}

static void
end_read (struct sim *sim, const struct sim_event *event)
{
  const struct local_read *read = event->data;
  struct nbd *nbd = read->slot.nbd;
  struct node *node = &sim->nodes[nbd->node];
  const struct read_view seen = view_of (sim, nbd);
  struct message reply = { .type = MSG_REPLY,
                           .op = read->slot.op,
                           .tags = read->slot.tags };

  if (nbd->client_gone)
    return;
  nbd->permit->has_lost_writes = node->disk.sync_failed;
  if (read->has_failed ||
      !read_permit_holds (nbd->permit, &seen, read->period)) {
    nbd_request (sim, nbd, reply.op);
    return;
  }
  sim_trace (sim, "client %d: reads op %u from the copy of %c", nbd->client,
             reply.op + 1, 'A' + nbd->node);
  if (seen.is_node_alive)
    check_data (sim, node, read);
  else if (sim->model->arbiter == ARBITER_ETCD)
    etcd_check_served (sim, node->index, nbd->bound);
  reply.gen = node->gen_before;
  load_message (sim, nbd, &reply);
}

static void
read_part (struct sim *sim, const struct sim_event *event)
{
  struct local_read *read = event->data;
  const struct disk *disk = &sim->nodes[read->slot.nbd->node].disk;
  const struct op *op = &sim->ops[read->slot.op];
  uint32_t count = read->done > 0 ? op->count - read->done
                                  : (op->count + 1) / 2;
  struct sim_event next = *event;

  read->has_failed |= disk->fail_read || disk->slow_us / 4 > LATE_US ||
    sectors_are_bad (disk, op->first, op->count);
  memcpy (read->slot.tags + read->done, disk->cache + op->first + read->done,
          count * sizeof (uint32_t));
  read->done += count;
  if (read->done == op->count || read->has_failed) {
    next.run = end_read;
    next.host = read->slot.nbd->client + 1;
  }
  sim_after (sim,
             sim_delay (sim, sim_chance (sim, 16) ? 5000 : 60) +
               (read->has_failed ? 0 : disk->slow_us / 4),
             next);
}

bool
local_reads_try (struct sim *sim, struct nbd *nbd, uint32_t number)
{
  const struct op *op = &sim->ops[number];
  const struct read_view seen = view_of (sim, nbd);
  struct local_read *read;
  uint64_t period;

  /* A third of the runs has only remote proxies. */
  if (op->kind != OP_READ || op->is_heartbeat || sim->options.script != NULL ||
      sim->options.seed / 3 % 3 == 0 ||
      sim->clients[nbd->client].cut_until[nbd->node] > sim->now_us)
    return false;
  period = read_permit_begin (nbd->permit, &seen,
                              cell_offset (op->first + op->count));
  if (period == 0)
    return false;
  read = sim_alloc (sim, sizeof *read);
  read->period = period;
  read->slot = (struct slot){ .used = true,
                              .nbd = nbd,
                              .op = number,
                              .tags = sim_alloc (
                                sim, op->count * sizeof (uint32_t)) };
  flush_begins (sim, &sim->nodes[nbd->node], &read->slot);
  sim_after (sim, sim_delay (sim, 30),
             (struct sim_event){ .run = read_part, .node = -1, .data = read });
  return true;
}
