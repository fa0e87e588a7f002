/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-client.c: the failover proxy with one client behind it.  Where it
 * turns next is decided by the real route.c, what may be sent by the real
 * inflight.c, when an answer may be passed on by the real last-served.c; this
 * file is their shell: it takes session numbers from the state file, writes
 * it, opens and sends.
 */
#include <assert.h>
#include <errno.h>

#include "sim.h"

_Static_assert((int) FLUSH_SLOTS == (int) SIM_OUTSTANDING,
               "a mark for each request");

static void feed (struct sim *sim, struct client *client,
                  enum route_event_type type, uint64_t attempt);
static sim_handler on_saved;

static struct client *
client_of (struct sim *sim, const struct sim_event *event)
{
  struct client *client = &sim->clients[event->a];

  return client->alive && client->life == event->b ? client : NULL;
}

static struct sim_event
client_event (const struct client *client, sim_handler *run)
{
  return (struct sim_event){
    .run = run,
    .node = -1,
    .host = client->index + 1,
    .a = (uint32_t) client->index,
    .b = client->life,
  };
}

/* --- asking ------------------------------------------------------------- */

static void
stop_asking (struct sim *sim, struct client *client)
{
  if (client->asking != NULL)
    nbd_hang_up (sim, client->asking);
  client->asking = NULL;
  client->ask = ROUTE_ASK_NONE;
}

static void
pinged (struct sim *sim, const struct sim_event *event)
{
  struct client *client = client_of (sim, event);
  const struct node *node;

  if (client == NULL || client->ask != ROUTE_ASK_PING ||
      client->attempt != event->c)
    return;
  node = &sim->nodes[client->node];
  client->ask = ROUTE_ASK_NONE;
  feed (sim, client,
        node->alive && node->pause_until <= sim->now_us &&
            client->cut_until[node->index] <= sim->now_us
          ? ROUTE_REACHED
          : ROUTE_UNREACHABLE,
        event->c);
}

/* The node has not greeted in time. */
static void
not_greeted (struct sim *sim, const struct sim_event *event)
{
  struct client *client = client_of (sim, event);

  if (client == NULL || client->ask != ROUTE_ASK_OPEN ||
      client->attempt != event->c || client->asking == NULL ||
      client->asking->server != NBD_NEW)
    return;
  stop_asking (sim, client);
  feed (sim, client, ROUTE_UNREACHABLE, event->c);
}

static void
ask (struct sim *sim, struct client *client, const struct route_step *step)
{
  struct core_open open = { .proxied = true };
  struct sim_event event = client_event (client, pinged);
  uint64_t now_ms = sim->now_us / SIM_MS;

  stop_asking (sim, client);
  sim_trace (sim, "client %d: asks %c", client->index, 'A' + (int) step->node);
  client->ask = step->ask;
  client->attempt = event.c = step->attempt;
  if (step->ask == ROUTE_ASK_PING) {
    sim_after (sim, sim_delay (sim, 300), event);
    return;
  }
  open.client = client->id;
  /* Durable before it is used; the lower half stays. */
  client->session += UINT64_C (1) << 32;
  open.session = client->session;
  open.shown = client->last_served.generation;
  open.unreachable = step->unreachable;
  if (sim->model->hosts)
    hosts_ask (client, &open);
  if (sim->model->write_back)
    write_back_ask (client, &open);
  client->asking = nbd_connect (sim, client, (int) step->node, &open);
  event.run = not_greeted;
  sim_after (sim, (step->handshake_deadline_ms - now_ms) * SIM_MS, event);
}

/* --- the live session --------------------------------------------------- */

static void
abandon (struct sim *sim, struct client *client)
{
  uint32_t i;

  sim_trace (sim, "client %d: abandons its session", client->index);
  client->live = false;
  for (i = 0; i < client->nbd_count; i++)
    nbd_hang_up (sim, client->nbd[i]);
  client->nbd_count = client->writes = 0;
  inflight_lost (client->table);
  write_back_abandoned (client);
  if (client->keeper.unflushed != NULL)
    unflushed_lost (client->keeper.unflushed);
  client->keeper.again_count = 0;
}

/* The node that broke the session is out of reach. */
static void
turn_away (struct sim *sim, const struct sim_event *event)
{
  struct client *client = client_of (sim, event);

  if (client == NULL || client->wanders == 0)
    return;
  client->wanders--;
  client->cut_until[1 - client->node] = 0;
  client->cut_until[client->node] = sim->now_us + 600 * SIM_MS;
  if (client->asking != NULL && client->asking->node == client->node)
    nbd_cut (sim, client->asking);
}

/* The session breaks at once, or soon. */
static void
flap (struct sim *sim, const struct sim_event *event)
{
  struct client *client = client_of (sim, event);
  uint32_t i;

  if (client == NULL || !client->live)
    return;
  for (i = 0; i < client->nbd_count; i++) {
    if (client->wanders > 0)
      nbd_lose (client->nbd[i]);
    nbd_cut (sim, client->nbd[i]);
  }
  if (client->wanders > 0)
    sim_after (sim, sim_chance (sim, 4) ? 5 * SIM_MS : 0,
               client_event (client, turn_away));
}

static struct op *
op_of (struct sim *sim, struct unflushed_write write)
{
  return &sim->ops[(uintptr_t) write.data];
}

/* As unflushed_saved of the proxy. */
static void
free_flushed (struct sim *sim, struct client *client)
{
  struct op *op;

  while ((op = flushed_take_saved (&client->keeper.flushed,
                                   &client->last_served)) != NULL)
    write_back_free (sim, client, op);
}

/* As drop of the proxy, for one write. */
static void
drop (struct sim *sim, struct client *client, struct op *op)
{
  if (!sim->model->write_back)
    return;
  flushed_add (&client->keeper.flushed,
               sim_alloc (sim, sizeof (struct flushed_write)), op,
               &client->last_served);
  free_flushed (sim, client);
}

/* As unflushed_adopted_locked of the proxy. */
static void
begin_unflushed (struct sim *sim, struct client *client, const struct nbd *nbd)
{
  struct unflushed *unflushed = client->keeper.unflushed;
  uint64_t flushed = unflushed_switched (unflushed, nbd->flushed);
  struct unflushed_write write;

  while (unflushed_flushed (unflushed, flushed, &write)) {
    sim_trace (sim, "the switchover has flushed a write of the proxy");
    drop (sim, client, op_of (sim, write));
  }
  unflushed_session (unflushed, nbd->boot);
  if (!unflushed_all_sent (unflushed))
    flush_note_again (sim);
}

static void
adopt (struct sim *sim, struct client *client)
{
  struct nbd *nbd = client->accepted;
  uint32_t i;

  client->live = true;
  client->node = nbd->node;
  client->shown_cells = nbd->cells;
  if (!client->bound)
    client->cells = nbd->cells;
  client->served = nbd->gen;
  if (sim->model->hosts)
    hosts_adopted (sim, client, nbd);
  client->keeper.boot = nbd->boot;
  if (client->keeper.unflushed != NULL)
    begin_unflushed (sim, client, nbd);
  if (sim->model->write_back)
    write_back_adopted (sim, client, nbd);
  client->nbd[0] = nbd;
  client->nbd_count = 1;
  client->accepted = NULL;
  sim_trace (sim, "client %d: session %llu at %c", client->index,
             (unsigned long long) nbd->open.session, 'A' + nbd->node);
  for (i = 1; i < client->want; i++)
    client->nbd[client->nbd_count++] = nbd_connect (sim, client, nbd->node,
                                                    &nbd->open);
  if (client->flaps == 0)
    return;
  client->flaps--;
  sim_after (sim, client->flaps % 8 == 7 ? 30 * SIM_MS : 0,
             client_event (client, flap));
}

static void
lost (struct sim *sim, struct client *client, enum route_event_type type)
{
  if (client->live)
    feed (sim, client, type, 0);
}

static void
send_request (struct sim *sim, struct client *client, struct nbd *nbd,
              uint32_t op)
{
  client->writes += op_writes (&sim->ops[op]);
  if (!nbd->client_open)
    nbd = client->nbd[0];
  if (!local_reads_try (sim, nbd, op))
    nbd_request (sim, nbd, op);
}

/* What is kept and was answered by another process comes first.  True when
 * all of it was answered.
 */
static bool
send_again (struct sim *sim, struct client *client)
{
  uint64_t number;
  uint32_t op;

  while (client->keeper.again_count < FLUSH_AGAIN &&
         unflushed_next (client->keeper.unflushed, &number)) {
    op = (uint32_t) (uintptr_t) unflushed_write (client->keeper.unflushed,
                                                 number)
           .data;
    if (!write_back_may_send (sim, client, &sim->ops[op]))
      break;
    client->keeper.again[client->keeper.again_count].op = op;
    client->keeper.again[client->keeper.again_count++].number = number;
    unflushed_sent (client->keeper.unflushed, number);
    client->keeper.again_ms = sim->now_us / SIM_MS;
    sim_trace (sim, "client %d: op %u again", client->index, op + 1);
    if (sim->model->hosts)
      hosts_sent (sim, client, &sim->ops[op]);
    /* A node does what came on one connection in any order, too. */
    send_request (sim, client, client->nbd[number % client->nbd_count], op);
  }
  return unflushed_all_sent (client->keeper.unflushed);
}

static bool
is_promised (const struct client *client, uint32_t slot)
{
  return client->write_back.proxy.slots[slot].is_promised;
}

static void
proxy_pump (struct sim *sim, struct client *client)
{
  uint32_t slot = UINT32_MAX;

  if (!client->live || route_is_draining (&client->route))
    return;
  if (sim->model->hosts && !hosts_may_send (client))
    return;
  if (client->keeper.unflushed != NULL && !send_again (sim, client))
    return;
  while (inflight_next (client->table, &slot)) {
    const struct op *op = &sim->ops[client->ops[slot]];

    if (client->answered[slot] || !write_back_may_send (sim, client, op) ||
        (sim->model->hosts && op_writes (op) && !is_promised (client, slot) &&
         !hosts_may_write (client)))
      continue;
    client->write_back.proxy.slots[slot].is_sent = true;
    client->tags[slot] = inflight_sent (client->table, slot,
                                        sim->now_us / SIM_MS);
    load_sent (sim, client->ops[slot]);
    if (sim->model->hosts)
      hosts_sent (sim, client, &sim->ops[client->ops[slot]]);
    if (client->keeper.unflushed != NULL)
      client->keeper.mark[slot] = unflushed_newest (client->keeper.unflushed);
    send_request (sim, client, client->nbd[slot % client->nbd_count],
                  client->ops[slot]);
  }
  if (sim->options.check_every != 0 &&
      sim->steps % sim->options.check_every == 0)
    inflight_check (client->table);
}

void
proxy_begin (struct sim *sim, struct client *client, uint32_t slot)
{
  const struct op *op = &sim->ops[client->ops[slot]];
  enum inflight_kind kind = INFLIGHT_WRITE;
  uint64_t offset = cell_offset (op->first);
  uint32_t taken;

  if (op->kind == OP_READ)
    kind = INFLIGHT_READ;
  else if (op->kind == OP_FLUSH)
    kind = op->aside ? INFLIGHT_FLUSH : INFLIGHT_COMMIT;
  if (!inflight_begin (client->table, kind, offset,
                       cell_offset (op->first + op->count) - offset, &taken))
    assert (false);
  if (taken != slot) {
    client->ops[taken] = client->ops[slot];
    client->ops[slot] = NO_OP;
  }
  client->answered[taken] = false;
  if (sim->model->write_back)
    write_back_begin (sim, client, taken);
  if (sim->model->hosts)
    hosts_step (sim, client);
  proxy_pump (sim, client);
  feed (sim, client, ROUTE_TICK, 0);
}

/* --- the route ---------------------------------------------------------- */

/* When what has waited longest for its answer was sent; ROUTE_NEVER:
 * nothing waits.
 */
static uint64_t
oldest_sent_ms (const struct client *client)
{
  uint64_t sent_ms = inflight_sent_ms (client->table);

  if (client->keeper.again_count > 0 && client->keeper.again_ms < sent_ms)
    return client->keeper.again_ms;
  return sent_ms;
}

static void
on_tick (struct sim *sim, const struct sim_event *event)
{
  struct client *client = client_of (sim, event);

  if (client == NULL || client->tick_us != event->c)
    return;
  client->tick_us = SIM_NEVER;
  feed (sim, client, ROUTE_TICK, 0);
}

static void
schedule (struct sim *sim, struct client *client)
{
  uint64_t due_ms = route_deadline (&client->route, oldest_sent_ms (client));
  struct sim_event event = client_event (client, on_tick);
  uint64_t time;

  if (due_ms == ROUTE_NEVER)
    return;
  time = due_ms * SIM_MS;
  if (time <= sim->now_us)
    time = sim->now_us + SIM_MS;
  if (time >= client->tick_us)
    return;
  client->tick_us = event.c = time;
  sim_at (sim, time, event);
}

/* Sends the requests that wait, and sets the timer for their answers. */
void
proxy_resume (struct sim *sim, struct client *client)
{
  if (sim->model->write_back)
    write_back_step (sim, client);
  proxy_pump (sim, client);
  schedule (sim, client);
}

static void
feed (struct sim *sim, struct client *client, enum route_event_type type,
      uint64_t attempt)
{
  struct route_event event = {
    .type = type,
    .now_ms = sim->now_us / SIM_MS,
    .attempt = attempt,
    .sent_ms = oldest_sent_ms (client),
    .fresh = client->live &&
      last_served_differs (&client->last_served, client->served),
    .writing = client->writes > 0,
    .has_backup = type == ROUTE_ACCEPTED && client->accepted->has_backup,
  };
  struct route_step step = route_step (&client->route, &event);

  if (step.abandon && client->live)
    abandon (sim, client);
  if (step.adopt)
    adopt (sim, client);
  if (step.ask != ROUTE_ASK_NONE)
    ask (sim, client, &step);
  proxy_resume (sim, client);
}

/* --- answers ------------------------------------------------------------ */

static void
pass_on (struct sim *sim, struct client *client, const struct late *late)
{
  uint32_t slot;

  for (slot = 0; slot < SIM_OUTSTANDING; slot++)
    if (client->ops[slot] == late->op)
      break;
  assert (slot < SIM_OUTSTANDING);
  inflight_end (client->table, slot);
  if (sim->model->write_back)
    write_back_ended (sim, client, slot, late->error);
  if (late->error == 0 &&
      (!sim->model->hosts || hosts_binds (sim, &sim->ops[late->op])))
    check_accepted (sim, late->node, late->gen);
  if (late->error == 0 && op_writes (&sim->ops[late->op]))
    check_write_accepted (sim, late->gen);
  if (sim->ops[late->op].answered == 0 || !sim->model->write_back) {
    load_answered (sim, client, late->op, late->error, late->tags);
    return;
  }
  /* The proxy's last process has passed on an answer to this write already. */
  client->ops[slot] = NO_OP;
  client->op_count--;
}

/* Write the memory to the state file. */
static void
save (struct sim *sim, struct client *client)
{
  struct last_served *now = sim_alloc (sim, sizeof *now);
  struct sim_event event = client_event (client, on_saved);

  *now = client->last_served;
  event.data = now;
  client->saving = true;
  sim_after (sim, sim_delay (sim, 300), event);
}

void
proxy_record_generation (struct sim *sim, struct client *client)
{
  last_served_update (&client->last_served, client->served, 0);
  resize_counts (client);
  if (sim->model->hosts)
    hosts_served (sim, client);
  if (last_served_needs_save (&client->last_served) && !client->saving)
    save (sim, client);
}

static void
on_saved (struct sim *sim, const struct sim_event *event)
{
  struct client *client = client_of (sim, event);
  const struct last_served *then = event->data;

  if (client == NULL)
    return;
  client->saved = then->generation;
  client->saving = false;
  last_served_saved (&client->last_served, then->change);
  free_flushed (sim, client);
  while (client->late != NULL &&
         last_served_is_durable (&client->last_served, client->late->change)) {
    pass_on (sim, client, client->late);
    client->late = client->late->next;
  }
  if (last_served_needs_save (&client->last_served))
    save (sim, client);
  proxy_resume (sim, client);
}

/* Is it the answer to a kept write that was sent again? */
static bool
answered_again (struct sim *sim, struct client *client,
                const struct message *message)
{
  uint32_t i;

  for (i = 0; i < client->keeper.again_count; i++)
    if (client->keeper.again[i].op == message->op)
      break;
  if (i == client->keeper.again_count)
    return false;
  if (message->error != 0 && !sim->store_fault)
    sim_fail (sim, "client %d: op %u, sent again, has error %d", client->index,
              message->op + 1, message->error);
  if (sim->model->write_back)
    write_back_attempted (sim, client, &sim->ops[message->op], message->error);
  /* The proxy fails the next flush: nothing is promised any more. */
  else if (message->error != 0) {
    sim->flush.broken = true;
    sim->ops[message->op].refused = true;
  }
  proxy_record_generation (sim, client);
  if (sim->model->write_back && message->error != 0)
    unflushed_failed (client->keeper.unflushed, client->keeper.again[i].number);
  else
    unflushed_answered (client->keeper.unflushed,
                        client->keeper.again[i].number);
  client->keeper.again[i] = client->keeper.again[--client->keeper.again_count];
  client->keeper.again_ms = sim->now_us / SIM_MS;
  proxy_resume (sim, client);
  return true;
}

/* Keep what may still be lost, until a flush. */
static void
keep (struct sim *sim, struct client *client, struct op *op, uint32_t slot,
      const struct message *message)
{
  struct unflushed_write write = { .data = (void *) (uintptr_t) message->op };

  if (op->fua)
    unflushed_release (client->keeper.unflushed, op->count);
  if (op_flushes (op)) {
    last_served_update (&client->last_served, client->served, 0);
    while (message->error == 0 &&
           unflushed_flushed (client->keeper.unflushed,
                              client->keeper.mark[slot], &write))
      drop (sim, client, op_of (sim, write));
    return;
  }
  if (op->kind == OP_READ)
    return;
  if (message->error != 0) {
    unflushed_release (client->keeper.unflushed, op->count);
    write_back_free (sim, client, op);
    return;
  }
  write.offset = cell_offset (op->first);
  write.length = cell_offset (op->first + op->count) - write.offset;

  uint64_t number = unflushed_add (client->keeper.unflushed, &write, op->count);

  if (sim->model->write_back)
    write_back_stored (sim, client, slot, number);
}

void
proxy_give_up (struct sim *sim, struct client *client)
{
  struct unflushed_write write;

  if (client->keeper.unflushed == NULL)
    return;
  while ((write.data = flushed_take (&client->keeper.flushed)) != NULL)
    write_back_free (sim, client, write.data);
  unflushed_lost (client->keeper.unflushed);
  client->keeper.again_count = 0;
  while (unflushed_give_up (client->keeper.unflushed, &write))
    write_back_free (sim, client, op_of (sim, write));
}

bool
proxy_has_room (struct client *client, uint32_t count)
{
  return client->keeper.unflushed == NULL ||
    (write_back_has_room (client, count) &&
     unflushed_reserve (client->keeper.unflushed, count));
}

bool
proxy_end_when_saved (struct sim *sim, struct client *client, struct late *late)
{
  if (last_served_is_durable (&client->last_served, late->change)) {
    pass_on (sim, client, late);
    return true;
  }
  if (client->late != NULL)
    client->late_tail->next = late;
  else
    client->late = late;
  client->late_tail = late;
  if (!client->saving)
    save (sim, client);
  return false;
}

static void
answered (struct sim *sim, struct client *client, struct nbd *nbd,
          const struct message *message)
{
  struct late *late = sim_alloc (sim, sizeof *late);
  uint32_t slot, found;

  for (slot = 0; slot < SIM_OUTSTANDING; slot++)
    if (client->ops[slot] == message->op)
      break;
  assert (slot < SIM_OUTSTANDING);
  if (!inflight_answered (client->table, client->tags[slot], &found))
    sim_fail (sim, "client %d: op %u is answered twice", client->index,
              message->op + 1);
  assert (found == slot);
  client->write_back.proxy.slots[slot].is_sent = false;
  if (is_promised (client, slot))
    write_back_attempted (sim, client, &sim->ops[message->op], message->error);
  if (is_promised (client, slot) && message->error != 0) {
    proxy_record_generation (sim, client);
    proxy_resume (sim, client);
    return;
  }
  client->answered[slot] = true;
  if (sim->model->hosts && message->error == 0 && !is_promised (client, slot))
    writers_answered (client, &sim->ops[message->op]);
  if (client->keeper.unflushed != NULL)
    keep (sim, client, &sim->ops[message->op], slot, message);
  late->op = message->op;
  late->node = nbd->node;
  late->gen = message->gen;
  late->error = message->error;
  late->tags = message->tags;
  late->change = last_served_update (&client->last_served, client->served, 0);
  resize_counts (client);
  if (sim->model->hosts)
    hosts_served (sim, client);
  if (late->error == 0 &&
      inflight_cover (client->table, slot) != INFLIGHT_COVERED) {
    client->write_back.proxy.slots[slot].unsure = late;
    proxy_record_generation (sim, client);
    proxy_resume (sim, client);
  }
  else if (proxy_end_when_saved (sim, client, late) || sim->model->write_back)
    proxy_resume (sim, client);
}

/* A further connection of the live session came to something. */
static void
joined (struct sim *sim, struct client *client, struct nbd *nbd,
        const struct message *message)
{
  uint32_t i;

  if (message->error == 0 && gen_id_equal (message->gen, client->served) &&
      nbd->boot == client->keeper.boot) {
    nbd->client_open = true;
    return;
  }
  if (message->error == 0) {
    lost (sim, client, ROUTE_LOST_SHUTDOWN);
    return;
  }
  for (i = 0; i < client->nbd_count; i++)
    if (client->nbd[i] == nbd)
      client->nbd[i] = client->nbd[--client->nbd_count];
  nbd_hang_up (sim, nbd);
}

/* The node has given up the generation that the proxy has shown. */
static void
forget_generation (struct sim *sim, struct client *client,
                   const struct nbd *nbd)
{
  if (last_served_differs (&client->last_served, nbd->open.shown))
    return;
  sim_trace (sim, "client %d: forgets a discarded generation", client->index);
  if (nbd->fate == GEN_LOST && sim->model->hosts)
    hosts_lost (sim, client);
  last_served_update (&client->last_served, (struct gen_id){ 0, 0 }, 0);
  if (!client->saving)
    save (sim, client);
}

static void
opened (struct sim *sim, struct client *client, struct nbd *nbd,
        const struct message *message)
{
  uint64_t attempt = client->attempt;

  client->asking = NULL;
  client->ask = ROUTE_ASK_NONE;
  if (message->error != 0 || !resize_fits (sim, client, nbd)) {
    nbd_hang_up (sim, nbd);
    if (nbd->fate != GEN_VALID)
      forget_generation (sim, client, nbd);
    else if (sim->model->hosts)
      hosts_refused (sim, client, nbd);
    feed (sim, client, ROUTE_REFUSED, attempt);
    return;
  }
  nbd->client_open = true;
  nbd->gen = message->gen;
  client->accepted = nbd;
  feed (sim, client, ROUTE_ACCEPTED, attempt);
  if (client->accepted != NULL) {
    nbd_hang_up (sim, nbd);
    client->accepted = NULL;
  }
  if (sim->model->hosts)
    hosts_step (sim, client);
}

static void
replied (struct sim *sim, struct client *client, struct nbd *nbd,
         const struct message *message)
{
  client->writes -= op_writes (&sim->ops[message->op]);
  if (message->error == ESHUTDOWN)
    lost (sim, client, ROUTE_DRAIN);
  else if (!answered_again (sim, client, message))
    answered (sim, client, nbd, message);
  if (route_is_draining (&client->route) && client->writes == 0)
    feed (sim, client, ROUTE_TICK, 0);
}

static bool
in_session (const struct client *client, const struct nbd *nbd)
{
  uint32_t i;

  for (i = 0; i < client->nbd_count; i++)
    if (client->nbd[i] == nbd)
      return client->live;
  return false;
}

void
proxy_message (struct sim *sim, struct nbd *nbd, struct message *message)
{
  struct client *client = &sim->clients[nbd->client];

  if (nbd == client->asking) {
    if (message->type == MSG_OPENED)
      opened (sim, client, nbd, message);
    else
      proxy_refused (sim, nbd);
    return;
  }
  if (!in_session (client, nbd))
    return;
  if (message->type == MSG_OPENED)
    joined (sim, client, nbd, message);
  else if (message->type == MSG_EOF && !nbd->client_open) {
    struct message refused = { .type = MSG_OPENED, .error = ECONNREFUSED };

    joined (sim, client, nbd, &refused);
  }
  else if (message->type == MSG_EOF)
    lost (sim, client, ROUTE_LOST_EOF);
  else
    replied (sim, client, nbd, message);
}

void
proxy_refused (struct sim *sim, struct nbd *nbd)
{
  struct client *client = &sim->clients[nbd->client];
  struct message refused = { .type = MSG_OPENED, .error = ECONNREFUSED };
  uint64_t attempt = client->attempt;

  if (in_session (client, nbd)) {
    joined (sim, client, nbd, &refused);
    return;
  }
  if (nbd != client->asking)
    return;
  stop_asking (sim, client);
  feed (sim, client, ROUTE_UNREACHABLE, attempt);
}

/* The live session shows what is not true any more. */
void
proxy_reopen (struct sim *sim, struct client *client)
{
  feed (sim, client, ROUTE_LOST_SHUTDOWN, 0);
}

/* The program has got errors for all its requests. */
void
proxy_forget (struct client *client)
{
  inflight_free (client->table);
  client->table = inflight_new (SIM_OUTSTANDING);
  assert (client->table != NULL);
  client->late = client->late_tail = NULL;
}

/* --- life --------------------------------------------------------------- */

void
proxy_start (struct sim *sim, struct client *client, bool amnesia)
{
  struct route_config config = { .nodes = SIM_NODES };

  if (amnesia) {
    client->id = sim_random (sim) | 1;
    client->session = 0;
    client->saved = (struct gen_id){ 0, 0 };
  }
  /* Proxies tell when they were started: core/state/client-sessions.c. */
  client->session = client->session >> 32 << 32 |
    (uint32_t) (sim->now_us / SIM_MS / 1000 + 1);
  if (last_served_differs (&client->last_served, client->saved))
    client->bound = false;
  /* What it was shown may have been given up, with the size. */
  if (amnesia && sim->model->force) {
    client->cells = 0;
    client->bound = false;
  }
  last_served_init (&client->last_served, client->saved, 0, true);
  client->tick_us = SIM_NEVER;
  client->ask = ROUTE_ASK_NONE;
  client->asking = client->accepted = NULL;
  client->saving = false;
  client->late = client->late_tail = NULL;
  client->nbd_count = client->writes = 0;
  client->want = 1 + (uint32_t) sim_below (sim, SIM_SESSION_CONNS);
  client->table = inflight_new (SIM_OUTSTANDING);
  assert (client->table != NULL);
  client->keeper.again_count = 0;
  STAILQ_INIT (&client->keeper.flushed);
  if (flush_mode (sim)) {
    /* Not in the call: compilers evaluate arguments in different orders. */
    uint64_t bytes = 1000 + sim_below (sim, 20000);
    uint32_t writes = 2 * SIM_OUTSTANDING + (uint32_t) sim_below (sim, 64);

    client->keeper.unflushed = unflushed_new (writes, bytes);
    assert (client->keeper.unflushed != NULL);
  }
  config.timeout_ms = once_applies (sim) ? ONCE_TIMEOUT_MS
                                         : 300 + sim_below (sim, 3000);
  config.seed = sim_random (sim);
  route_init (&client->route, &config);
  if (sim->model->hosts)
    hosts_start (sim, client, amnesia);
  feed (sim, client, ROUTE_START, 0);
}

void
proxy_crash (struct sim *sim, struct client *client)
{
  uint32_t i;

  stop_asking (sim, client);
  for (i = 0; i < client->nbd_count; i++)
    nbd_hang_up (sim, client->nbd[i]);
  client->nbd_count = 0;
  inflight_free (client->table);
  client->table = NULL;
  unflushed_free (client->keeper.unflushed);
  client->keeper.unflushed = NULL;
}
