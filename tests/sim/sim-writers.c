/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-writers.c: clients=one: programs that want to write while another one
 * does, and hosts that return after they were fenced.  sim-hosts.c starts the
 * machines.  A second program on the machine's own host starts at any time.
 *
 * The rules that are checked:
 *
 *   - While a machine runs and its writes succeed, no other program writes,
 *     unless it was announced or has taken the volume.
 *   - An announced program is never refused.
 *   - A host that was fenced does not serve itself before its node has met the
 *     peer.
 */
#include "sim.h"

enum {
  TICK_US = 100 * SIM_MS,
  HEARTBEAT_US = 400 * SIM_MS,
  /* A writer is safe for this long after a write.  The node allows more. */
  RUNS_US = 2500 * SIM_MS,
};

/* --- the machine -------------------------------------------------------- */

static bool
has_waiting_write (const struct sim *sim, const struct client *client)
{
  for (int i = 0; i < SIM_OUTSTANDING; i++)
    if (client->ops[i] != NO_OP && op_writes (&sim->ops[client->ops[i]]) &&
        !client->answered[i] && !client->write_back.proxy.slots[i].is_promised)
      return true;
  return false;
}

void
writers_judge (struct sim *sim, struct client *client)
{
  struct host *host = &client->host;

  if (host->program != NULL && !host->program->fenced &&
      has_waiting_write (sim, client))
    turns_write (&host->turns, host->program, sim->now_us / SIM_MS);
}

void
writers_announce (struct sim *sim, struct client *client)
{
  sim_trace (sim, "client %d: a migration is announced", client->index);
  turns_announce (&client->host.turns, sim->now_us / SIM_MS);
  client->host.is_announced = client->host.program->role != PROGRAM_REFUSED &&
    !client->host.program->wrote;
}

/* Called when the proxy learns that OP has succeeded. */
void
writers_answered (struct client *client, const struct op *op)
{
  struct host *host = &client->host;

  if (!op_writes (op) || host->program == NULL)
    return;
  turns_wrote (&host->turns, host->program);
  host->is_announced = false;
}

/* A real proxy always sends heartbeats.  Here they would use up the requests of
 * a run, so they begin when another host waits.
 */
bool
writers_heartbeat_is_due (const struct sim *sim, const struct client *client)
{
  bool is_awaited = false;

  for (int i = 0; i < sim->client_count; i++)
    is_awaited |= sim->clients[i].alive && sim->clients[i].host.turns.writing &&
      sim->clients[i].host.turns.rival != EXPORT_RIVAL_NONE;
  return is_awaited && client->host.turns.writing && client->live &&
    client->op_count == 0 && sim->op_count < SIM_OPS / 2 &&
    sim->now_us >= client->host.heartbeat_us + HEARTBEAT_US;
}

/* --- a second program on the same host ---------------------------------- */

void
writers_end_second (struct sim *sim, struct client *client)
{
  struct host *host = &client->host;

  if (host->second != NULL)
    turns_detach (&host->turns, host->second, true, sim->now_us / SIM_MS);
  host->second = NULL;
}

static void
run_second (struct sim *sim, struct client *client)
{
  struct host *host = &client->host;
  enum turns_verdict verdict;

  if (host->program == NULL || !host->program->wrote || host->program->fenced ||
      host->program->role == PROGRAM_REFUSED || !host->turns.exclusive ||
      host->turns.incoming_ms != 0) {
    writers_end_second (sim, client);
    return;
  }
  if (host->second == NULL && sim->phase == PHASE_RUN && sim_chance (sim, 20)) {
    sim_trace (sim, "client %d: a second program starts", client->index);
    host->second = turns_attach (&host->turns,
                                 (struct program_id){ .pid = ++sim->pids });
  }
  if (host->second == NULL)
    return;
  verdict = turns_write (&host->turns, host->second, sim->now_us / SIM_MS);
  if (verdict == TURNS_WRITE)
    sim_fail (sim, "clients=one: two programs of client %d write",
              client->index);
  if (sim_chance (sim, verdict == TURNS_REFUSED ? 3 : 100))
    writers_end_second (sim, client);
}

/* --- time --------------------------------------------------------------- */

static void
tick (struct sim *sim, const struct sim_event *event)
{
  struct client *client = &sim->clients[event->a];
  struct host *host = &client->host;

  sim_after (sim, TICK_US, *event);
  if (!client->alive)
    return;
  turns_tick (&host->turns, false, sim->now_us / SIM_MS);
  run_second (sim, client);
  if (host->program != NULL && host->program->role == PROGRAM_REFUSED) {
    if (host->is_announced)
      sim_fail (sim, "clients=one: the announced client %d is refused",
                client->index);
    hosts_give_up (sim, client);
  }
  hosts_step (sim, client);
  proxy_resume (sim, client);
}

void
writers_begin (struct sim *sim)
{
  for (int i = 0; i < sim->client_count; i++)
    sim_after (sim, TICK_US,
               (struct sim_event){
                 .run = tick, .node = -1, .host = i + 1, .a = (uint32_t) i });
}

/* --- checks ------------------------------------------------------------- */

/* Called when a node has carried out a request of NBD. */
void
writers_note_done (struct sim *sim, const struct nbd *nbd, const struct op *op)
{
  struct client *client = &sim->clients[nbd->client];

  if (op_writes (op) && client->host.program != NULL &&
      op->pid == client->host.pid && client->host.turns.writing &&
      nbd->client_life == client->life && !nbd->client_gone)
    client->host.runs_until = sim->now_us + RUNS_US;
}

/* Has NODE a connection of the client ID that defers to a running writer? */
static bool
has_deferring_conn (const struct sim *sim, const struct node *node, uint64_t id)
{
  bool defers = false;

  for (int i = 0; i < SIM_CONNS; i++) {
    const struct nbd *nbd = node->conns[i];

    if (nbd == NULL || nbd->open.client != id)
      continue;
    if (nbd->open.session <= sim->clients[nbd->client].host.replacing_session)
      return false;
    defers = true;
  }
  return defers;
}

/* Has the peer taken over, so that it will replace NODE's record? */
static bool
is_deposed (const struct sim *sim, const struct node *node)
{
  const struct gen_record *record = core_record (node->core);
  const struct gen_record *peer = &sim->nodes[1 - node->index].disk.record;

  return record->both && !peer->both &&
    gen_knows (peer, gen_current (record)) &&
    !gen_knows (record, gen_current (peer));
}

/* Called for each action of NODE. */
void
writers_check_holder (struct sim *sim, struct node *node)
{
  const struct gen_record *record = core_record (node->core);
  uint64_t before = node->holder;

  node->holder = record->holder.client;
  for (int i = 0; i < sim->client_count && before != node->holder; i++) {
    struct host *host = &sim->clients[i].host;

    if (sim->clients[i].id != before || record->primary != record->node)
      continue;
    /* A node cannot hear a writer that has moved to the peer's branch. */
    if (sim->now_us < host->runs_until && !sim->may_split &&
        gen_holds (record, sim->clients[i].last_served.generation) &&
        has_deferring_conn (sim, node, node->holder) && !is_deposed (sim, node))
      sim_fail (sim, "clients=one: %c replaces the running writer of client %d",
                'A' + node->index, i);
    host->runs_until = 0;
  }
}

/* Called when NODE accepts NBD. */
void
writers_check_open (struct sim *sim, struct node *node, const struct nbd *nbd)
{
  const struct gen_record *peer = &sim->nodes[1 - node->index].disk.record;

  /* The usual checks cover a proxy that has stayed up, or has been served. */
  node->was_fenced &= !nbd->open.fence &&
    sim->clients[nbd->client].host.was_off;
  if (node->was_fenced && sim->model->arbiter != ARBITER_ETCD &&
      peer->overrules && gen_fork (peer, core_record (node->core)) > 0)
    sim_fail (sim, "I7: %c serves its old copy after a boot",
              'A' + node->index);
}
