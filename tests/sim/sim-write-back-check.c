/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-write-back-check.c: the rules of write-back=yes.  Each message has the
 * number of its rule.
 *
 *   2  An answered write is lost only if its host crashes or is fenced.  A
 *      flushed write is durable on each member.
 *   3  Overlapping writes keep their order, a read sees each answered write of
 *      its host, and a flush covers all of them.  sim-flush-hosts.c checks the
 *      reads.
 *   4  No snapshot, resize, change of the holder or other client overtakes the
 *      backlog, unless the holder is silent or "take --fence" replaces it.
 *   5  No flush succeeds before a failed write.  Without room, new writes are
 *      refused.  A program that has lost a write gets no more successes.
 *
 * The checks use only what the programs, the nodes and the disks have seen.
 */
#include "sim.h"

/* As in core/state/writer.c. */
enum { SILENT_MS = 3000 };

#define FOR_OPS(op, sim) \
  for (auto op = &(sim)->ops[0]; op < (sim)->ops + (sim)->op_count; op++)

static uint32_t
name_of (const struct sim *sim, const struct op *op)
{
  return (uint32_t) (op - sim->ops) + 1;
}

/* Returns when the program has got a success for WRITE, or UINT32_MAX. */
static uint32_t
acknowledged (const struct op *write)
{
  if (write->early.promised != 0)
    return write->early.promised;
  return write->answered != 0 && write->error == 0 ? write->answered
                                                   : UINT32_MAX;
}

/* Had the program a success for the write OLD before NEW began, on the same
 * host, and was that host neither crashed nor fenced in between?
 */
bool
early_precedes (const struct op *old, const struct op *new)
{
  return old->client == new->client &&
    old->early.epoch ==
    new->early.epoch &&acknowledged (old) < new->early.began;
}

bool
early_must_see (const struct op *read, const struct op *write)
{
  return early_precedes (write, read) ||
    (write->early.flushed != 0 && write->early.flushed < read->invoked);
}

/* Has only the proxy of CLIENT the answered WRITE? */
static bool
is_backlog (const struct client *client, const struct op *write)
{
  return write->client == client->index && write->early.promised != 0 &&
    write->early.stored == 0 && write->early.epoch == client->write_back.epoch;
}

/* --- the proxy ---------------------------------------------------------- */

void
early_check_admitted (struct sim *sim, const struct client *client,
                      const struct op *op)
{
  if (op->kind == OP_WRITE && client->write_back.proxy.no_room != NULL)
    sim_fail (sim, "write-back 5: op %u is accepted, and op %u has no room",
              name_of (sim, op),
              name_of (sim, client->write_back.proxy.no_room));
}

/* Has an older or changed copy served, whose data is not checked? */
static bool
may_lack_writes (const struct sim *sim)
{
  return sim->blackout.has_begun || sim->old_served || sim->hosts.overruled;
}

static void
check_flush (struct sim *sim, const struct client *client,
             const struct op *flush)
{
  FOR_OPS (write, sim)
  {
    if (!op_writes (write) || write->early.flushed != 0 ||
        !early_precedes (write, flush))
      continue;
    if (is_backlog (client, write))
      sim_fail (sim, "write-back %d: the flush %u succeeds before op %u",
                write->early.store_error != 0 ? 5 : 3, name_of (sim, flush),
                name_of (sim, write));
    write->early.flushed = sim->order;
  }
  if (flush->early.missed != 0 && !may_lack_writes (sim))
    sim_fail (sim, "write-back 3: the flush %u succeeds, op %u is not durable",
              name_of (sim, flush), flush->early.missed);
}

/* Called when the program of CLIENT gets a success for OP. */
void
early_check_success (struct sim *sim, const struct client *client,
                     const struct op *op)
{
  if (op->pid == client->write_back.lost_pid)
    sim_fail (sim,
              "write-back 5: op %u succeeds after its program lost a write",
              name_of (sim, op));
  if (op->kind == OP_FLUSH)
    check_flush (sim, client, op);
}

/* Called after a restart of the proxy. */
void
early_check_ring (struct sim *sim, const struct client *client)
{
  const struct write_ring *ring = client->write_back.ring;

  FOR_OPS (op, sim)
  if (is_backlog (client, op) &&
      (op->early.number < ring->first || op->early.number >= ring->next ||
       write_ring_get (ring, op->early.number)->state == RING_FREE))
    sim_fail (sim, "write-back 2: op %u is lost with the proxy's process",
              name_of (sim, op));
}

/* Has a node another holder than CLIENT? */
static bool
is_replaced (const struct sim *sim, const struct client *client)
{
  for (int n = 0; n < SIM_NODES; n++)
    if (sim->nodes[n].disk.record.holder.client != client->id ||
        sim->nodes[n].write_back.holder != client->id)
      return true;
  return false;
}

/* Called before the proxy gives up its backlog. */
void
early_note_fenced (struct sim *sim, struct client *client)
{
  FOR_OPS (op, sim)
  {
    if (!is_backlog (client, op))
      continue;
    if (!is_replaced (sim, client) && !sim->may_split)
      sim_fail (sim, "write-back 2: the holder gives up op %u",
                name_of (sim, op));
    client->write_back.lost_pid = op->pid;
  }
}

/* Called before a proxy begins a new turn, which forgets the last one's writes.
 */
void
early_check_turn_end (struct sim *sim, const struct client *client)
{
  if (sim->model->write_back &&
      (client->write_back.proxy.backlog.writes > 0 ||
       unflushed_count (client->keeper.unflushed) > 0))
    sim_fail (sim, "write-back 2: the turn of client %d ends before its writes",
              client->index);
}

void
early_check_end (struct sim *sim)
{
  FOR_OPS (op, sim)
  if (is_backlog (&sim->clients[op->client], op))
    sim_fail (sim, "write-back 2: op %u is never stored", name_of (sim, op));
}

/* --- flushes at a node -------------------------------------------------- */

/* Is VALUE in CELL from WRITE, or from a write that may be newer? */
static bool
is_current (const struct sim *sim, const struct op *write, uint32_t cell,
            uint32_t value)
{
  if (value == tag_value (write->values[0]))
    return true;
  if (value != 0)
    return acknowledged (&sim->ops[value - 1]) > write->early.began;
  FOR_OPS (op, sim)
  if ((op->kind == OP_ZERO || op->kind == OP_TRIM) &&
      cell - op->first < op->count && acknowledged (op) > write->early.began)
    return true;
  return false;
}

static bool
is_durable (const struct sim *sim, const struct disk *disk,
            const struct op *write)
{
  const uint32_t *tags = disk->durable;

  for (uint32_t cell = write->first; cell < write->first + write->count; cell++)
    if (!is_current (sim, write, cell, tag_value (tags[cell])))
      return false;
  return true;
}

/* NODE answers a flush.  The proxy may still repeat that flush, so a write that
 * is not durable counts only when the program gets the answer.
 */
static void
note_flush (struct sim *sim, const struct node *node, const struct slot *slot)
{
  struct op *flush = &sim->ops[slot->op];

  flush->early.missed = 0;
  for (int n = 0; n < SIM_NODES; n++) {
    /* A restored or cloned peer gets the write when the nodes compare. */
    if (!flush_counts_on (sim, node, slot, n) ||
        (sim->spoilt && n != node->index))
      continue;
    FOR_OPS (write, sim)
    if (op_writes (write) && write->early.flushed == 0 &&
        early_precedes (write, flush) &&
        !is_durable (sim, &sim->nodes[n].disk, write))
      flush->early.missed = name_of (sim, write);
  }
}

/* --- overtaking --------------------------------------------------------- */

/* The node's clock may be fast. */
static bool
is_holder_silent (const struct sim *sim, const struct node *node)
{
  const uint64_t limit_ms = sim->dead_ms + SILENT_MS;

  return sim->now_us >=
    node->write_back.heard_us + (limit_ms - limit_ms / 50) * SIM_MS;
}

/* NODE does WHAT, which needs all writes that its holder has answered.  A
 * deposed primary cannot know of those in a later generation.
 */
static void
check_no_backlog (struct sim *sim, const struct node *node, const char *what)
{
  if (is_holder_silent (sim, node))
    return;
  FOR_OPS (op, sim)
  {
    const struct client *client = &sim->clients[op->client];

    if (is_backlog (client, op) && client->id == node->write_back.holder &&
        gen_knows (core_record (node->core), op->early.gen))
      sim_fail (sim, "write-back 4: %c %s before op %u is stored",
                'A' + node->index, what, name_of (sim, op));
  }
}

static bool
is_holders (const struct node *node, const struct nbd *nbd)
{
  return nbd->open.client == node->write_back.holder;
}

static void
check_complete (struct sim *sim, struct node *node, const struct slot *slot,
                int error)
{
  const struct op *op = &sim->ops[slot->op];

  if (is_holders (node, slot->nbd) && slot->nbd->open.writing &&
      !slot->nbd->ended && !slot->skips_core)
    node->write_back.heard_us = sim->now_us;
  if (error != 0 || slot->nbd->client_gone)
    return;
  if (op->kind == OP_FLUSH && !op->aside)
    note_flush (sim, node, slot);
  /* A client stays when a silent holder returns. */
  if (op->kind == OP_READ && !op->is_heartbeat &&
      !is_holders (node, slot->nbd) && !slot->nbd->met_silence)
    check_no_backlog (sim, node, "lets another client read");
}

/* With "take --fence", the operator asserts that the holder is switched off. */
static bool
is_taken_by_fencing (const struct node *node)
{
  for (int i = 0; i < SIM_CONNS; i++)
    if (node->conns[i] != NULL && node->conns[i]->open.fence &&
        node->conns[i]->open.client == core_record (node->core)->holder.client)
      return true;
  return false;
}

static void
note_holder (struct sim *sim, struct node *node)
{
  const struct gen_record *record = core_record (node->core);
  struct write_back_node *seen = &node->write_back;
  const bool is_primary = record->primary == record->node &&
    record->data == DATA_CURRENT;

  if (seen->life != node->life)
    seen->heard_us = sim->now_us;
  else if (is_primary && record->holder.client != seen->holder) {
    if (!is_taken_by_fencing (node))
      check_no_backlog (sim, node, "changes the holder");
    seen->heard_us = sim->now_us;
  }
  seen->holder = record->holder.client;
  seen->life = is_primary ? node->life : 0;
}

/* Called for each action of NODE. */
void
early_check_action (struct sim *sim, struct node *node,
                    const struct core_action *action)
{
  note_holder (sim, node);
  if (action->type == ACT_OPEN_DONE)
    node->conns[action->slot]->met_silence = is_holder_silent (sim, node);
  else if (action->type == ACT_COMPLETE)
    check_complete (sim, node, &node->slots[action->slot], action->error);
  else if (action->type == ACT_SNAPSHOT &&
           action->version == WIRE_SNAPSHOT_MAKE &&
           action->slot != SNAPSHOT_FOR_PEER &&
           action->slot != SNAPSHOT_OVERRULED)
    check_no_backlog (sim, node, "creates a snapshot");
  else if (action->type == ACT_ADMIN_DONE && action->error == 0 &&
           node->wanted.kind == ADMIN_RESIZE)
    check_no_backlog (sim, node, "resizes the volume");
}
