/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-write-back.c: the proxy with write-back=yes, as replicator/proxy/
 * write-back.c.  The real backlog.c, write-ring.c, inflight.c and turns.c
 * decide.  sim-write-back-check.c has the rules.
 *
 * A write that is answered early keeps its slot as a promised request, which no
 * longer belongs to the program.  In the ring, the offset of a write is its
 * number in sim->ops, and its data are its tags.
 */
#include <errno.h>
#include <string.h>

#include "nbd/nbd-protocol.h"
#include "sim.h"

enum {
  KILLS_MAX = 6,           /* of one proxy, beside the plan of faults */
  OWN_FLUSH_MS = 200,      /* between the proxy's own flushes */
  RENEWALS_MAX = 4,        /* without a request in between */
  QUIET_SESSIONS_MAX = 40, /* of one proxy, after the pair has recovered */
};

static struct write_back_proxy *
proxy_of (struct client *client)
{
  return &client->write_back.proxy;
}

static uint64_t
now_ms (const struct sim *sim)
{
  return sim->now_us / SIM_MS;
}

static uint32_t
number_of (const struct sim *sim, const struct op *op)
{
  return (uint32_t) (op - sim->ops);
}

static uint64_t
length_of (uint32_t first, uint32_t count)
{
  return cell_offset (first + count) - cell_offset (first);
}

static uint64_t
bytes_of (const struct op *op)
{
  return op->kind == OP_WRITE ? length_of (op->first, op->count) : 0;
}

static uint32_t
tag_bytes (uint32_t count)
{
  return count * (uint32_t) sizeof (uint32_t);
}

/* --- kills -------------------------------------------------------------- */

static void
restart (struct sim *sim, const struct sim_event *event)
{
  sim->repairs--;
  load_start (sim, &sim->clients[event->a], false);
}

static void
kill_for_a_moment (struct sim *sim, struct client *client)
{
  load_crash (sim, client);
  sim->repairs++;
  sim_after (sim, sim_delay (sim, 20 * SIM_MS),
             (struct sim_event){
               .run = restart, .node = -1, .a = (uint32_t) client->index });
}

static void
kill_proxy (struct sim *sim, const struct sim_event *event)
{
  struct client *client = &sim->clients[event->a];

  if (sim->phase != PHASE_RUN || !client->alive)
    return;
  for (int n = 0; n < SIM_NODES; n++)
    if (sim_chance (sim, 4))
      fault_kill (sim, n);
  if (!sim_chance (sim, 5))
    kill_for_a_moment (sim, client);
}

static struct client *
find_ring_with_writes (struct sim *sim)
{
  for (int i = 0; i < sim->client_count; i++)
    if (sim->clients[i].alive && sim->clients[i].write_back.ring != NULL &&
        !write_ring_is_empty (sim->clients[i].write_back.ring))
      return &sim->clients[i];
  return NULL;
}

/* Called after each event.  The option "kill" counts through the events after
 * which a ring has writes, and for each one through the sets of processes.
 */
void
write_back_kill_if_due (struct sim *sim)
{
  enum { PROXY = 1 << SIM_NODES, SETS = 2 * PROXY - 1 };
  const uint32_t step = (sim->options.kill - 1) / SETS;
  const uint32_t set = (sim->options.kill - 1) % SETS + 1;
  struct client *client = find_ring_with_writes (sim);

  if (sim->phase != PHASE_RUN || client == NULL ||
      sim->steps_with_ring++ != step)
    return;
  sim_trace (sim, "the kill number %u", sim->options.kill);
  sim_report->has_killed = true;
  for (int n = 0; n < SIM_NODES; n++)
    if ((set >> n & 1) != 0)
      fault_kill (sim, n);
  if ((set & PROXY) != 0)
    kill_for_a_moment (sim, client);
}

/* Called after each change of the ring, and each new session.  In two runs of
 * three, the proxy, the nodes or all of them may be killed right then.
 */
static void
maybe_kill (struct sim *sim, struct client *client)
{
  if (sim->options.seed / 8 % 3 == 0 || sim->phase != PHASE_RUN ||
      client->write_back.kills == KILLS_MAX ||
      write_ring_is_empty (client->write_back.ring) ||
      !sim_chance (sim, proxy_of (client)->backlog.writes > 0 ? 40 : 400))
    return;
  client->write_back.kills++;
  sim_after (sim, sim_chance (sim, 2) ? 0 : sim_delay (sim, 200),
             (struct sim_event){
               .run = kill_proxy, .node = -1, .a = (uint32_t) client->index });
}

/* --- the ring ----------------------------------------------------------- */

static void
mark (struct sim *sim, struct client *client, const struct op *op,
      enum ring_state state)
{
  write_ring_mark (client->write_back.ring, op->early.number, state);
  maybe_kill (sim, client);
}

static void
copy_to_ring (struct sim *sim, struct client *client, struct op *op)
{
  struct write_ring *ring = client->write_back.ring;
  const struct ring_write write = {
    .offset = number_of (sim, op),
    .length = tag_bytes (op->count),
    .at = write_ring_room (ring,
                           op->kind == OP_WRITE ? tag_bytes (op->count) : 0),
    .command = op->kind == OP_WRITE ? NBD_CMD_WRITE
      : op->kind == OP_TRIM         ? NBD_CMD_TRIM
                                    : NBD_CMD_WRITE_ZEROES,
  };

  op->early.number = write_ring_add (ring, &write, op->values);
  maybe_kill (sim, client);
}

/* Returns the write NUMBER of the ring, or NULL if it was removed. */
static struct op *
read_ring (struct sim *sim, const struct client *client, uint64_t number)
{
  const struct write_ring *ring = client->write_back.ring;
  const struct ring_write *write = write_ring_get (ring, number);
  struct op *op = &sim->ops[write->offset];

  if (write->state == RING_FREE)
    return NULL;
  if (write->length != tag_bytes (op->count) ||
      (op->kind == OP_WRITE &&
       memcmp (write_ring_data (ring, number), op->values, write->length) != 0))
    sim_fail (sim, "write-back 2: the ring has other data for op %u",
              number_of (sim, op) + 1);
  return op;
}

bool
write_back_has_room (const struct client *client, uint32_t count)
{
  return client->write_back.ring == NULL ||
    write_ring_room (client->write_back.ring, tag_bytes (count)) != RING_NONE;
}

void
write_back_attempted (struct sim *sim, struct client *client, struct op *op,
                      int error)
{
  struct write_back_proxy *proxy = proxy_of (client);

  if (error != 0)
    sim_trace (sim, "client %d: the answered op %u fails with error %d",
               client->index, number_of (sim, op) + 1, error);
  if (error != 0 || proxy->no_room == op)
    proxy->no_room = error == ENOSPC ? op : NULL;
  proxy->tail = NULL;
  backlog_attempted (&proxy->backlog, &op->early.store_error, error,
                     now_ms (sim));
}

/* Removes the copy of OP, which was flushed, has failed or is given up. */
void
write_back_free (struct sim *sim, struct client *client, struct op *op)
{
  if (!sim->model->write_back)
    return;
  if (op->early.store_error != 0)
    write_back_attempted (sim, client, op, 0);
  mark (sim, client, op, RING_FREE);
}

/* --- the end of a request ----------------------------------------------- */

static void
free_slot (struct sim *sim, struct client *client, uint32_t slot)
{
  struct write_back_proxy *proxy = proxy_of (client);

  if (proxy->slots[slot].is_promised) {
    backlog_remove (&proxy->backlog, bytes_of (&sim->ops[client->ops[slot]]),
                    now_ms (sim) - proxy->slots[slot].began_ms);
    proxy->promised--;
    proxy->tail = NULL;
  }
  memset (&proxy->slots[slot], 0, sizeof proxy->slots[slot]);
}

/* Called before the answer of the request in SLOT is passed on. */
void
write_back_ended (struct sim *sim, struct client *client, uint32_t slot,
                  int error)
{
  const struct op *op = &sim->ops[client->ops[slot]];

  if (error == 0 && !op->aside && !proxy_of (client)->slots[slot].is_promised) {
    early_check_success (sim, client, op);
    client->host.program->flushed |= op->kind == OP_FLUSH;
  }
  free_slot (sim, client, slot);
}

/* Takes the request in SLOT out of the table, without the node's answer. */
static void
withdraw (struct sim *sim, struct client *client, uint32_t slot)
{
  struct op *op = &sim->ops[client->ops[slot]];
  struct late **at = &client->late;

  if (op_writes (op) && !client->answered[slot]) {
    unflushed_release (client->keeper.unflushed, op->count);
    if (!op->fua)
      write_back_free (sim, client, op);
  }
  for (client->late_tail = NULL; *at != NULL;)
    if ((*at)->op == client->ops[slot])
      *at = (*at)->next;
    else {
      client->late_tail = *at;
      at = &(*at)->next;
    }
  inflight_end (client->table, slot);
  free_slot (sim, client, slot);
}

/* The caller must end the session, so that no answer arrives for them. */
static void
drop_slots (struct sim *sim, struct client *client, bool are_promised)
{
  for (uint32_t slot = 0; slot < SIM_OUTSTANDING; slot++)
    if (client->ops[slot] != NO_OP &&
        proxy_of (client)->slots[slot].is_promised == are_promised) {
      withdraw (sim, client, slot);
      client->ops[slot] = NO_OP;
      client->op_count--;
    }
}

/* The program has ended, and its promised writes stay. */
void
write_back_drop_requests (struct sim *sim, struct client *client)
{
  drop_slots (sim, client, false);
}

/* As requests_refuse. */
static void
refuse_unsent (struct sim *sim, struct client *client)
{
  struct write_back_proxy *proxy = proxy_of (client);

  for (uint32_t slot = 0; slot < SIM_OUTSTANDING; slot++) {
    const uint32_t number = client->ops[slot];

    if (number == NO_OP || proxy->slots[slot].is_promised ||
        proxy->slots[slot].is_sent ||
        (client->answered[slot] && proxy->slots[slot].unsure == NULL))
      continue;

    const struct op *op = &sim->ops[number];
    const int error = backlog_refusal (&proxy->backlog, op->kind == OP_FLUSH);

    if (error == 0 || op->aside ||
        (op->kind != OP_FLUSH && op->kind != OP_WRITE))
      continue;
    withdraw (sim, client, slot);
    load_answered (sim, client, number, error, NULL);
  }
}

/* As requests_cover. */
static void
cover_flushes (struct sim *sim, struct client *client)
{
  struct write_back_proxy *proxy = proxy_of (client);

  for (uint32_t slot = 0; slot < SIM_OUTSTANDING; slot++) {
    struct late *late = proxy->slots[slot].unsure;

    if (late == NULL || inflight_cover (client->table, slot) == INFLIGHT_UNSURE)
      continue;
    proxy->slots[slot].unsure = NULL;
    if (inflight_cover (client->table, slot) == INFLIGHT_COVERED)
      proxy_end_when_saved (sim, client, late);
    else
      client->answered[slot] = false;
  }
}

/* The write in SLOT has become the unflushed write NUMBER. */
void
write_back_stored (struct sim *sim, struct client *client, uint32_t slot,
                   uint64_t number)
{
  struct op *op = &sim->ops[client->ops[slot]];

  if (op->early.stored == 0)
    op->early.stored = ++sim->order;
  mark (sim, client, op, RING_STORED);
  if (!proxy_of (client)->slots[slot].is_promised)
    return;
  while (inflight_next_covering (client->table, &slot))
    if (client->keeper.mark[slot] == number - 1)
      client->keeper.mark[slot] = number;
}

/* --- early answers ------------------------------------------------------ */

static bool
has_recovered (const struct client *client)
{
  return client->write_back.proxy.recovered <
    client->write_back.proxy.recovered_end;
}

/* Must the program's next request wait in the proxy's queue? */
bool
write_back_is_full (const struct client *client)
{
  return client->op_count == SIM_OUTSTANDING || has_recovered (client);
}

static bool
may_answer (struct sim *sim, struct client *client, uint64_t bytes)
{
  return turns_may_promise (&client->host.turns, client->host.program) &&
    client->live && !route_is_draining (&client->route) &&
    inflight_replays (client->table) == 0 &&
    unflushed_all_sent (client->keeper.unflushed) && hosts_may_send (client) &&
    !last_served_differs (&client->last_served, client->served) &&
    !last_served_needs_save (&client->last_served) &&
    backlog_may_answer (&proxy_of (client)->backlog, bytes,
                        inflight_promised_ms (client->table), now_ms (sim));
}

static void
answer_early (struct sim *sim, struct client *client, struct op *op)
{
  sim_trace (sim, "client %d: op %u answered early, cells %u+%u", client->index,
             number_of (sim, op) + 1, op->first, op->count);
  op->early.promised = ++sim->order;
  op->early.gen = client->served;
  early_check_success (sim, client, op);
  turns_owe (&client->host.turns, true);
  /* The planned faults of disks rarely meet a backlog. */
  if (sim->both_fail && sim->phase == PHASE_RUN && sim->repairs == 0 &&
      !client->write_back.has_met_errors && sim_chance (sim, 20)) {
    client->write_back.has_met_errors = true;
    fault_refuse_writes (sim);
  }
}

static void
promise_slot (struct sim *sim, struct client *client, uint32_t slot)
{
  struct write_back_proxy *proxy = proxy_of (client);

  inflight_promise (client->table, slot, now_ms (sim));
  proxy->slots[slot].is_promised = true;
  proxy->slots[slot].began_ms = now_ms (sim);
  proxy->promised++;
}

/* Called when a new request has entered the table. */
void
write_back_begin (struct sim *sim, struct client *client, uint32_t slot)
{
  struct write_back_proxy *proxy = proxy_of (client);
  struct op *op = &sim->ops[client->ops[slot]];

  op->early.began = ++sim->order;
  op->early.epoch = client->write_back.epoch;
  op->pid = client->host.pid;
  proxy->tail = NULL;
  proxy->renewals = 0;
  if (op->kind == OP_FLUSH && op->aside)
    proxy->flush_ms = now_ms (sim) + OWN_FLUSH_MS;
  if (op_writes (op) && !op->fua)
    copy_to_ring (sim, client, op);
  refuse_unsent (sim, client);
  if (client->ops[slot] == NO_OP)
    return;
  early_check_admitted (sim, client, op);
  if (op->kind != OP_WRITE || op->fua ||
      !may_answer (sim, client, bytes_of (op)))
    return;
  if (proxy->backlog.writes > 0 && sim_chance (sim, 3))
    proxy->tail = op;
  backlog_add (&proxy->backlog, 1, bytes_of (op));
  promise_slot (sim, client, slot);
  mark (sim, client, op, RING_PROMISED);
  answer_early (sim, client, op);
}

static void
lengthen (struct sim *sim, struct op *op, uint32_t count)
{
  const uint32_t tag = op->values[0];

  op->count += count;
  op->values = sim_alloc (sim, tag_bytes (op->count));
  for (uint32_t i = 0; i < op->count; i++)
    op->values[i] = tag;
  for (int n = 0; n < SIM_NODES; n++)
    op->durable[n] = sim_alloc (sim, (op->count + 63) / 64 * 8);
}

/* Returns true if the program's next write has continued its last one, and was
 * merged into it.  Both then count as one write with one tag.
 */
bool
write_back_merges (struct sim *sim, struct client *client)
{
  struct write_back_proxy *proxy = proxy_of (client);
  struct write_ring *ring = client->write_back.ring;
  struct op *op = proxy->tail;

  if (op == NULL || client->host.program == NULL ||
      op->pid != client->host.pid || sim_chance (sim, 3))
    return false;

  const uint32_t count = 1 + (uint32_t) sim_below (sim, 16);
  const uint64_t bytes = length_of (op->first + op->count, count);
  uint32_t slot = 0;

  if (op->first + op->count + count > client->cells ||
      !may_answer (sim, client, bytes) ||
      write_ring_room_after (ring, op->early.number, tag_bytes (count)) ==
        RING_NONE ||
      !unflushed_reserve_more (client->keeper.unflushed, count))
    return false;
  while (client->ops[slot] != number_of (sim, op))
    slot++;
  lengthen (sim, op, count);
  write_ring_append (ring, op->early.number, op->values, tag_bytes (count));
  inflight_grow (client->table, slot, bytes);
  backlog_add (&proxy->backlog, 0, bytes);
  answer_early (sim, client, op);
  maybe_kill (sim, client);
  return true;
}

/* The node accepts an idle session without waiting for the holder's backlog.
 * So a program must not use it.
 */
static bool
is_idle_flag_stale (const struct client *client)
{
  return client->write_back.proxy.is_idle_session &&
    client->host.program != NULL;
}

bool
write_back_may_send (const struct sim *sim, const struct client *client,
                     const struct op *op)
{
  return op != client->write_back.proxy.tail && !is_idle_flag_stale (client) &&
    backlog_may_repeat (&client->write_back.proxy.backlog,
                        op->early.store_error, now_ms (sim));
}

/* --- sessions ----------------------------------------------------------- */

void
write_back_ask (struct client *client, struct core_open *open)
{
  struct export_ask ask = { .session = open->session };

  backlog_ask (&proxy_of (client)->backlog, &ask);
  open->backlog = ask.backlog;
  open->idle &= !client->host.turns.owes;
}

/* A session with one connection keeps the order, as the local socket does. */
void
write_back_adopted (struct sim *sim, struct client *client,
                    const struct nbd *nbd)
{
  const struct turns *turns = &client->host.turns;
  const struct export_ask ask = { .session = nbd->open.session,
                                  .backlog = nbd->open.backlog };
  const enum export_write_back mode = nbd->is_granted
    ? EXPORT_WRITE_BACK_GRANTED
    : EXPORT_WRITE_BACK_OFFERED;

  if (turns->turn != 0)
    client->write_back.ring->turn = turns->turn;
  backlog_session (&proxy_of (client)->backlog, &ask, mode, now_ms (sim));
  inflight_set_ordered (client->table, nbd->is_granted && client->want == 1);
  proxy_of (client)->is_idle_session = nbd->open.idle;
  if (sim->phase >= PHASE_QUIET &&
      ++client->write_back.quiet_sessions > QUIET_SESSIONS_MAX)
    sim_fail (sim, "liveness: client %d keeps changing its session",
              client->index);
  maybe_kill (sim, client);
}

void
write_back_abandoned (struct client *client)
{
  for (uint32_t slot = 0; slot < SIM_OUTSTANDING; slot++)
    proxy_of (client)->slots[slot].is_sent = false;
}

static void
renew_if_due (struct sim *sim, struct client *client)
{
  struct write_back_proxy *proxy = proxy_of (client);

  if (!client->live)
    return;

  const bool is_due = backlog_needs_session (&proxy->backlog, now_ms (sim));

  if (is_due && ++proxy->renewals > RENEWALS_MAX)
    sim_fail (sim, "liveness: client %d keeps reporting its backlog",
              client->index);
  if (is_due || client->host.version != client->host.turns.version ||
      is_idle_flag_stale (client))
    proxy_reopen (sim, client);
}

/* --- the process and the host ------------------------------------------- */

/* The writes of the last process enter the table as soon as they have room. */
static void
resume_recovered (struct sim *sim, struct client *client)
{
  struct write_back_proxy *proxy = proxy_of (client);

  for (; has_recovered (client); proxy->recovered++) {
    const struct op *op = read_ring (sim, client, proxy->recovered);
    uint32_t slot;

    if (op == NULL)
      continue;
    if (client->op_count == SIM_OUTSTANDING ||
        !unflushed_reserve (client->keeper.unflushed, op->count))
      return;
    if (!inflight_begin (client->table, INFLIGHT_WRITE, cell_offset (op->first),
                         length_of (op->first, op->count), &slot))
      assert (false);
    sim_trace (sim, "client %d: op %u is recovered", client->index,
               number_of (sim, op) + 1);
    client->ops[slot] = number_of (sim, op);
    client->answered[slot] = false;
    client->op_count++;
    promise_slot (sim, client, slot);
  }
}

/* The proxy flushes if no program will, or if recovered writes need room. */
bool
write_back_flush_is_due (const struct sim *sim, const struct client *client)
{
  const struct write_back_proxy *proxy = &client->write_back.proxy;

  return client->alive && client->host.turns.owes &&
    (!client->host.turns.writing || has_recovered (client)) &&
    unflushed_count (client->keeper.unflushed) > 0 &&
    client->op_count == proxy->promised && client->op_count < SIM_OUTSTANDING &&
    now_ms (sim) >= proxy->flush_ms;
}

/* As the end of a round of the proxy's loop. */
void
write_back_step (struct sim *sim, struct client *client)
{
  struct host *host = &client->host;

  refuse_unsent (sim, client);
  cover_flushes (sim, client);
  resume_recovered (sim, client);
  turns_owe (&host->turns,
             proxy_of (client)->backlog.writes > 0 ||
               !STAILQ_EMPTY (&client->keeper.flushed) ||
               unflushed_count (client->keeper.unflushed) > 0);
  hosts_release_if_due (client);
  renew_if_due (sim, client);
}

static void
drop_recovered (struct sim *sim, struct client *client)
{
  struct write_back_proxy *proxy = proxy_of (client);

  for (; has_recovered (client); proxy->recovered++) {
    struct op *op = read_ring (sim, client, proxy->recovered);

    if (op == NULL)
      continue;
    backlog_remove (&proxy->backlog, bytes_of (op), 0);
    write_back_free (sim, client, op);
  }
}

/* Gives up the backlog.  The caller gives up the unflushed writes, and ends the
 * session.
 */
void
write_back_fenced (struct sim *sim, struct client *client)
{
  if (!sim->model->write_back)
    return;
  early_note_fenced (sim, client);
  drop_slots (sim, client, true);
  drop_recovered (sim, client);
  client->write_back.epoch++;
  /* A program that has neither read nor written continues with a new turn. */
  for (uint32_t slot = 0; slot < SIM_OUTSTANDING; slot++)
    if (client->ops[slot] != NO_OP)
      sim->ops[client->ops[slot]].early.epoch = client->write_back.epoch;
}

void
write_back_crash_host (struct sim *sim, struct client *client)
{
  if (client->write_back.ring == NULL)
    return;
  sim_trace (sim, "client %d: its ring is lost", client->index);
  client->write_back.ring = NULL;
  /* A program that returns with a restored host is in its earlier state. */
  client->write_back.lost_pid = 0;
  client->write_back.epoch++;
}

static void
create_ring (struct sim *sim, struct write_back_host *host)
{
  const uint32_t capacity = 8 + (uint32_t) sim_below (sim, 80);
  const uint32_t bytes = 1000 + (uint32_t) sim_below (sim, 30000);

  host->ring_size = write_ring_size (capacity, bytes);
  host->ring = sim_alloc (sim, host->ring_size);
  write_ring_init (host->ring, capacity, bytes);
}

/* As write_back_init.  Without HAS_RING, the host has crashed. */
void
write_back_start (struct sim *sim, struct client *client, bool has_ring)
{
  struct write_back_host *host = &client->write_back;
  struct write_back_proxy *proxy = &host->proxy;

  if (!sim->model->write_back)
    return;
  *proxy = (struct write_back_proxy){ 0 };
  backlog_init (&proxy->backlog);
  if (!has_ring)
    write_back_crash_host (sim, client);
  if (host->ring == NULL)
    create_ring (sim, host);
  if (!write_ring_recover (host->ring, host->ring_size))
    sim_fail (sim, "write-back 2: client %d cannot recover its ring",
              client->index);
  early_check_ring (sim, client);
  proxy->recovered = host->ring->first;
  proxy->recovered_end = host->ring->next;
  for (uint64_t n = proxy->recovered; n < proxy->recovered_end; n++) {
    struct op *op = read_ring (sim, client, n);

    if (op == NULL)
      continue;
    op->early.store_error = 0;
    backlog_add (&proxy->backlog, 1, bytes_of (op));
  }
  if (!write_ring_belongs_to (host->ring, client->host.turns.turn))
    write_back_fenced (sim, client);
  else if (proxy->backlog.writes > 0) {
    turns_owe (&client->host.turns, true);
    flush_note_again (sim);
  }
}
