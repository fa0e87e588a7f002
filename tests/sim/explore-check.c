/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-check.c: the invariants of the design, looked at in every state
 * by somebody who sees both nodes and the client.
 *
 *   I1  a write is acknowledged only when every member has it, and a flush
 *       only when the writes before it are durable on every member
 *   I2  one node acknowledges in a generation, and each generation that
 *       acknowledges descends from the one that did before
 *   I3  a read returns what the last answered write left (the client has
 *       one request at a block at a time); and so would every read that a
 *       serving node could be asked for now
 *   I4  when a pair is in sync and nothing is under way, the copies are
 *       identical, in the cache and on the disk
 *   I5  where the copies differ, a durable region bit says so
 *   I6  is seen by I4: a mark cleared too early leaves a difference
 *   I7  a copy that is not current is never served (and I3)
 *   I8  nothing of a fenced session or a dead link reaches the store, and
 *       no local write runs from hello to decision
 *   I10 is in explore-client.c: a former holder cannot write
 */
#include <string.h>

#include "explore.h"

/* --- actions ------------------------------------------------------------ */

/* Has MEMBER what the answer to REQUEST promises? */
static bool
has_request (const struct node_model *member,
             const struct request_message *request)
{
  if (request->block != FLUSH)
    return (bounds.setup == SETUP_PLAIN
              ? member->durable
              : member->newest)[request->block] >= request->tag;
  for (unsigned b = 0; b < BLOCKS; b++)
    if (member->durable[b] < request->covers[b])
      return false;
  return true;
}

void
check_complete (unsigned node, const struct core_action *action,
                uint32_t data_before)
{
  const struct slot *slot = &world.nodes[node].process.slots[action->slot];

  if (!slot->used)
    violation ("%c answers a request twice", letter (node));
  if (slot->local)
    violation ("%c answers while the local part runs", letter (node));
  if (action->error != 0)
    return;
  if (data_before != DATA_CURRENT)
    violation ("I7: %c serves a copy that is %s", letter (node),
               gen_data_name ((enum data_state) data_before));
  for (unsigned n = 0; n < NODES && !slot->request.read; n++)
    if ((n == node || core_record (cores[node])->both) &&
        !has_request (&world.nodes[n], &slot->request))
      violation ("I1: %c acknowledges a %s that %c does not have",
                 letter (node),
                 slot->request.block == FLUSH ? "flush" : "write", letter (n));
}

static bool
replaces (const struct core_open *newer, const struct core_open *older)
{
  return newer->client == older->client && newer->session > older->session;
}

void
check_open_done (unsigned node, const struct core_action *action)
{
  const struct process *process = &world.nodes[node].process;
  const struct connection
    *c = &world.connections[process->connections[action->slot]];

  for (unsigned i = 0; i < SLOTS && action->error == 0; i++)
    if (process->slots[i].local &&
        replaces (&c->open,
                  &world.connections[process->slots[i].connection].open))
      violation (
        "I8: %c accepts a session while a request of an older one runs",
        letter (node));
}

static bool
is_write (const struct slot *slot)
{
  return !slot->request.read && slot->request.block != FLUSH;
}

void
check_local (unsigned node, const struct core_action *action)
{
  struct process *process = &world.nodes[node].process;
  const struct slot *slot = &process->slots[action->slot];

  if (!slot->used || slot->local)
    violation ("%c starts a local part twice", letter (node));
  for (unsigned i = 0; i < CONNS; i++) {
    const struct connection *c = &world.connections[i];

    if (c->used && c->node == node && c->server == S_OPEN &&
        replaces (&c->open, &world.connections[slot->connection].open))
      violation ("I8: %c starts a request of a fenced session", letter (node));
  }
  if (!process->hello_out || !is_write (slot))
    return;
  process->hello_out = false;
  if (cores[node]->phase != LINK_DECIDED)
    violation ("I8: %c starts a write between hello and decision",
               letter (node));
}

void
check_hello (unsigned node)
{
  struct process *process = &world.nodes[node].process;

  for (unsigned i = 0; i < SLOTS; i++)
    if (process->slots[i].local && is_write (&process->slots[i]))
      violation ("I8: %c says hello while a write of its own runs",
                 letter (node));
  process->hello_out = true;
}

/* --- what the client is told -------------------------------------------- */

/* Does RECORD show that YOUNG descends from OLD? */
static bool
shows_descent (const struct gen_record *record, struct gen_id young,
               struct gen_id old)
{
  uint32_t i, at = GEN_HISTORY;

  for (i = 0; i < record->history_count; i++) {
    if (gen_id_equal (record->history[i].gen, young))
      at = i;
    if (gen_id_equal (record->history[i].gen, old))
      return at < i;
  }
  return false;
}

void
check_accepted (unsigned node, struct gen_id gen)
{
  struct client_model *client = &world.client;
  bool follows = client->acked.epoch == 0;
  unsigned n;

  if (gen_id_equal (gen, client->acked)) {
    if (client->acked_by != node)
      violation ("I2: both nodes acknowledge in generation %llu",
                 (unsigned long long) gen.epoch);
    return;
  }
  for (n = 0; n < NODES; n++) {
    follows |= shows_descent (&world.nodes[n].disk.record, gen, client->acked);
    if (cores[n] != NULL)
      follows |= shows_descent (core_record (cores[n]), gen, client->acked);
  }
  if (!follows)
    violation ("I2: split brain: %c acknowledges in generation %llu, which"
               " does not descend from %llu of %c",
               letter (node), (unsigned long long) gen.epoch,
               (unsigned long long) client->acked.epoch,
               letter (client->acked_by));
  client->acked = gen;
  client->acked_by = (uint8_t) node;
}

void
check_read (unsigned block, uint8_t tag)
{
  struct block_model *model = &world.client.blocks[block];

  if (tag != model->value && (model->maybe == 0 || tag != model->maybe))
    violation ("I3: a read of block %u returns write %u, the last answered is"
               " %u",
               block, tag, model->value);
}

/* --- states ------------------------------------------------------------- */

static bool
has_live_session (unsigned node)
{
  if (world.client.live == NONE)
    return false;
  const struct connection *c = &world.connections[world.client.live];

  return c->node == node && c->server == S_OPEN &&
    cores[node]->conns.list[c->slot].state == CONN_OPEN;
}

/* If NODE would carry out a read of BLOCK at once, it must return what was
 * answered last.  With etcd, that also holds for a client of the other node.
 */
static void
check_readable (unsigned node, unsigned block)
{
  const struct core *core = cores[node];
  const struct client_model *client = &world.client;

  if (!is_running (node) || client->ops[block].stage != OP_NONE ||
      client->resends[block].stage != OP_NONE ||
      (core->now_ms < world.now_ms && core_deadline (core) <= world.now_ms) ||
      !core_may_serve (core) ||
      (core->peering.relation == REL_SYNC &&
       bitmaps_overlap (core->bitmaps, block_offset (block), BITMAPS_BLOCK)))
    return;
  if (has_live_session (node) ||
      (bounds.setup == SETUP_ETCD && !client->blocks[block].unflushed))
    check_read (block, world.nodes[node].cache[block]);
}

static bool
differs (unsigned block)
{
  const struct node_model *a = &world.nodes[0], *b = &world.nodes[1];

  return a->cache[block] != b->cache[block] ||
    a->durable[block] != b->durable[block];
}

static void
check_region (unsigned block)
{
  uint8_t bit = (uint8_t) (1u << block_offset (block) / BITMAPS_CHUNK);

  if (differs (block) &&
      ((world.nodes[0].disk.map | world.nodes[1].disk.map) & bit) == 0)
    violation ("I5: block %u differs and no durable region bit says so", block);
}

/* Both are members of one generation and nothing is on its way. */
static bool
in_sync (void)
{
  unsigned n;
  uint32_t i;

  for (n = 0; n < NODES; n++) {
    const struct core *core = cores[n];
    const struct end *end = &world.ends[n];

    if (core == NULL || core->phase != LINK_DECIDED ||
        core->peering.relation != REL_SYNC || core->resync.phase != SYNC_OFF ||
        core->change.kind != GEN_NONE || core->record.primary == 0 ||
        core->unacked.count > 0 || core->requests.local > 0 ||
        core->disk.failed || world.nodes[n].process.job_count > 0)
      return false;
    for (i = 0; i < end->count; i++)
      if (end->inbox[i].frame.type != WIRE_PING &&
          end->inbox[i].frame.type != WIRE_PONG)
        return false;
  }
  return world.ends[0].id == world.ends[1].id;
}

bool
check_at_rest (void)
{
  return client_is_done () && in_sync () &&
    core_may_serve (cores[world.connections[world.client.live].node]);
}

void
check_world (void)
{
  unsigned b, n;

  for (b = 0; b < BLOCKS; b++) {
    check_region (b);
    for (n = 0; n < NODES; n++)
      check_readable (n, b);
  }
  if (!in_sync ())
    return;
  for (b = 0; b < BLOCKS; b++)
    if (bounds.setup == SETUP_PLAIN
          ? differs (b)
          : world.nodes[0].cache[b] != world.nodes[1].cache[b])
      violation ("I4: the pair is in sync and block %u is %u/%u on A and %u/%u"
                 " on B (cache/disk)",
                 b, world.nodes[0].cache[b], world.nodes[0].durable[b],
                 world.nodes[1].cache[b], world.nodes[1].durable[b]);
}
