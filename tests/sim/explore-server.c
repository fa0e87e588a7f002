/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-server.c: the proxy's connections at a node.  The node may take a
 * message long after the proxy has gone, and answers may be lost with the
 * connection.
 */
#include <assert.h>
#include <string.h>

#include "explore.h"

static void
release_if_over (struct connection *c)
{
  if (c->client_gone && c->server == S_OVER)
    memset (c, 0, sizeof *c);
}

static void
end (struct connection *c)
{
  memset (c->to_server, 0, sizeof c->to_server);
  c->to_server_count = 0;
  c->server = S_OVER;
  release_if_over (c);
}

static void
send (struct connection *c, struct message message)
{
  assert (c->used && c->to_client_count < QUEUE);
  if (c->client_gone)
    release_if_over (c);
  else
    c->to_client[c->to_client_count++] = message;
}

uint8_t
server_connect (unsigned node, const struct core_open *open)
{
  uint8_t number = 0;

  while (number < CONNS && world.connections[number].used)
    number++;
  assert (number < CONNS);
  struct connection *c = &world.connections[number];

  c->used = true;
  c->node = (uint8_t) node;
  c->open = *open;
  c->broken = !world.nodes[node].process.alive;
  c->server = c->broken ? S_OVER : S_NEW;
  return number;
}

/* Without a greeting, the proxy has not sent its export name. */
void
server_hang_up (unsigned connection)
{
  struct connection *c = &world.connections[connection];

  c->client_gone = true;
  memset (c->to_client, 0, sizeof c->to_client);
  c->to_client_count = 0;
  if (c->server == S_NEW)
    c->server = S_OVER;
  release_if_over (c);
}

void
server_node_died (unsigned node)
{
  for (unsigned i = 0; i < CONNS; i++) {
    struct connection *c = &world.connections[i];

    if (c->used && c->node == node) {
      c->broken = true;
      end (c);
    }
  }
}

/* ---------------------------------------------------------------- actions */

static void
finish_open (unsigned node, const struct core_action *action)
{
  uint8_t *number = &world.nodes[node].process.connections[action->slot];
  const struct core *core = cores[node];

  assert (*number != NONE);
  struct connection *c = &world.connections[*number];

  assert (c->server == S_OPENING);
  if (action->error != 0) {
    *number = NONE;
    c->server = S_OVER;
    send (c,
          (struct message){ .type = M_REFUSED,
                            .fenced = action->reason == REASON_FENCED });
    return;
  }
  c->server = S_OPEN;
  send (c,
        (struct message){ .type = M_OPENED,
                          .gen = action->frame.gen,
                          .has_backup = core_record (core)->both,
                          .turn = action->seq,
                          .boot = core_write_verifier (core),
                          .flushed = core_flushed_verifier (core) });
}

void
server_act (unsigned node, const struct core_action *action, struct gen_id gen)
{
  struct process *process = &world.nodes[node].process;
  struct slot *slot = &process->slots[action->slot];

  if (action->type == ACT_OPEN_DONE) {
    check_open_done (node, action);
    finish_open (node, action);
  }
  else if (action->type == ACT_CONN_ENDED)
    send (&world.connections[process->connections[action->slot]],
          (struct message){ .type = M_END });
  else {
    send (&world.connections[slot->connection],
          (struct message){ .type = M_ANSWER,
                            .request = slot->request,
                            .error = action->error,
                            .gen = gen });
    memset (slot, 0, sizeof *slot);
  }
}

static bool
has_requests (const struct process *process, unsigned connection)
{
  for (unsigned i = 0; i < SLOTS; i++)
    if (process->slots[i].used && process->slots[i].connection == connection)
      return true;
  return false;
}

bool
server_close_one (unsigned node, struct core_event *event)
{
  struct process *process = &world.nodes[node].process;

  for (unsigned i = 0; i < CONNS; i++) {
    struct connection *c = &world.connections[i];

    if (!c->hung_up || c->node != node || c->server != S_OPEN ||
        has_requests (process, i))
      continue;
    *event = (struct core_event){ .type = EV_CLOSE, .slot = c->slot };
    process->connections[c->slot] = NONE;
    end (c);
    return true;
  }
  return false;
}

/* ---------------------------------------------------------------- choices */

/* Returns SLOTS if the node has no room for the next message of C. */
static uint8_t
free_slot (const struct connection *c)
{
  const struct process *process = &world.nodes[c->node].process;
  uint8_t slot = 0;

  while (slot < SLOTS &&
         (c->server == S_NEW ? process->connections[slot] != NONE
                             : process->slots[slot].used))
    slot++;
  return slot;
}

static void
take_open (uint8_t number)
{
  struct connection *c = &world.connections[number];
  struct core_event event = { .type = EV_OPEN,
                              .open = c->open,
                              .slot = free_slot (c) };

  c->server = S_OPENING;
  c->slot = (uint8_t) event.slot;
  world.nodes[c->node].process.connections[event.slot] = number;
  node_step (c->node, &event);
}

static void
take_request (uint8_t number)
{
  struct connection *c = &world.connections[number];
  struct core_event event = { .type = EV_REQUEST,
                              .slot = free_slot (c),
                              .request = { .kind = REQ_FLUSH,
                                           .conn = c->slot } };
  struct slot *slot = &world.nodes[c->node].process.slots[event.slot];

  slot->used = true;
  slot->connection = number;
  slot->request = c->to_server[0];
  SHIFT (c->to_server, c->to_server_count);
  if (slot->request.block != FLUSH) {
    event.request.kind = slot->request.read ? REQ_READ : REQ_WRITE;
    event.request.offset = block_offset (slot->request.block);
    event.request.length = BITMAPS_BLOCK;
  }
  node_step (c->node, &event);
}

static void
see_gone (struct connection *c)
{
  struct core_event event = { .type = EV_HANGUP, .slot = c->slot };

  memset (c->to_server, 0, sizeof c->to_server);
  c->to_server_count = 0;
  c->hung_up = true;
  node_step (c->node, &event);
}

void
server_events (struct choices *choices)
{
  for (unsigned i = 0; i < CONNS; i++) {
    const struct connection *c = &world.connections[i];

    if (!c->used || c->server == S_OVER || c->hung_up ||
        !is_running (c->node) || is_stalled (c->node, STALL_HIDDEN))
      continue;
    if ((c->server == S_NEW ||
         (c->server == S_OPEN && c->to_server_count > 0)) &&
        free_slot (c) < SLOTS)
      offer (choices, E_TAKE, c->node, i);
    if (c->client_gone)
      offer (choices, E_GONE, c->node, i);
  }
}

bool
server_choose (choice c)
{
  uint8_t number = (uint8_t) choice_detail (c);

  if (choice_kind (c) == E_GONE)
    see_gone (&world.connections[number]);
  else if (choice_kind (c) != E_TAKE)
    return false;
  else if (world.connections[number].server == S_NEW)
    take_open (number);
  else
    take_request (number);
  return true;
}
