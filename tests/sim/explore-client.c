/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-client.c: a guest behind its proxy.  The real route (route.h) selects
 * the node.  The rest follows the proxy's rules:
 *
 *   - Each open shows the newest generation that has answered, and the turn.
 *   - No request overlaps an unanswered one, also over sessions.
 *   - A new session gets all unanswered requests again.  Before them, it gets
 *     the unflushed writes, if the node may have lost those.
 *
 * Each character of the guest's script is one step:
 *
 *   0 1  write that block       .  wait for all answers
 *   a b  read block 0, 1        z  wait for 1.5 s
 *   f    flush                  Z  wait until dirty bits may be cleared
 *   m    move to the other host, whose proxy has no turn yet
 *   x    write on the host that was left; the nodes must refuse that
 */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "explore.h"

enum { PAUSE_MS = 1500, OPS = BLOCKS + 1 };

static struct client_model *const client = &world.client;

static struct identity *
proxy (void)
{
  return &client->hosts[client->host];
}

/* ----------------------------------------------------------- the requests */

static bool
has_stage (const struct operation *ops, unsigned count, enum stage stage)
{
  for (unsigned i = 0; i < count; i++)
    if (ops[i].stage == stage)
      return true;
  return false;
}

static bool
is_idle (void)
{
  return !has_stage (client->ops, OPS, OP_DUE) &&
    !has_stage (client->ops, OPS, OP_SENT) &&
    !has_stage (client->resends, BLOCKS, OP_DUE) &&
    !has_stage (client->resends, BLOCKS, OP_SENT);
}

static void
send_all (struct operation *ops, unsigned count)
{
  struct connection *c = &world.connections[client->live];

  for (struct operation *op = ops; op < ops + count; op++) {
    if (op->stage != OP_DUE)
      continue;
    for (unsigned b = 0; b < BLOCKS && op->request.block == FLUSH; b++)
      op->request.covers[b] = client->blocks[b].value;
    op->stage = OP_SENT;
    op->sent_ms = world.now_ms;
    assert (c->to_server_count < QUEUE);
    if (c->server == S_OPEN)
      c->to_server[c->to_server_count++] = op->request;
  }
}

static void
send_due (void)
{
  if (client->live == NONE || route_is_draining (&client->route))
    return;
  send_all (client->resends, BLOCKS);
  if (!has_stage (client->resends, BLOCKS, OP_SENT))
    send_all (client->ops, OPS);
}

static void
begin (unsigned block, bool read)
{
  struct operation *op = &client->ops[block];

  op->stage = OP_DUE;
  op->request.block = (uint8_t) block;
  op->request.read = read;
  if (!read && block != FLUSH)
    op->request.tag = client->next_tag++;
}

/* -------------------------------------------------------------- the route */

static void
leave (uint8_t *connection)
{
  if (*connection != NONE)
    server_hang_up (*connection);
  *connection = NONE;
}

static void
describe_ops (struct operation *ops, unsigned count, struct route_event *event)
{
  for (const struct operation *op = ops; op < ops + count; op++) {
    if (op->stage != OP_SENT)
      continue;
    if (op->sent_ms < event->sent_ms)
      event->sent_ms = op->sent_ms;
    event->writing |= op->request.tag != 0;
  }
}

static struct route_event
describe (enum route_event_type type)
{
  struct route_event event = {
    .type = type,
    .now_ms = world.now_ms,
    .attempt = client->route.attempt,
    .sent_ms = ROUTE_NEVER,
    .fresh = client->live != NONE &&
      !gen_id_equal (world.connections[client->live].gen, proxy ()->shown),
  };

  describe_ops (client->ops, OPS, &event);
  describe_ops (client->resends, BLOCKS, &event);
  return event;
}

static void
abandon (void)
{
  leave (&client->live);
  for (unsigned i = 0; i < OPS; i++) {
    if (client->ops[i].stage == OP_SENT)
      client->ops[i].stage = OP_DUE;
    if (i < BLOCKS && client->resends[i].stage == OP_SENT)
      client->resends[i].stage = OP_DUE;
  }
}

static void
adopt (const struct message *opened)
{
  client->live = client->asking;
  client->asking = NONE;
  world.connections[client->live].gen = opened->gen;
  proxy ()->turn = opened->turn;
  for (uint8_t b = 0; b < BLOCKS && opened->boot != client->boot; b++) {
    struct block_model *block = &client->blocks[b];

    if (opened->flushed == client->boot && client->resends[b].stage == OP_NONE)
      block->unflushed = false;
    if (block->unflushed && bounds.plant != PLANT_RESEND)
      client->resends[b] = (struct operation){
        .stage = OP_DUE,
        .request = { .block = b, .tag = block->value, .resent = true },
      };
  }
  client->boot = opened->boot;
  /* The proxy notes a generation only after an answer. */
  if (is_idle () && !gen_id_equal (opened->gen, proxy ()->shown))
    begin (0, true);
}

static void
ask (const struct route_step *step)
{
  struct core_open open = {
    .proxied = true,
    .client = 1 + (uint64_t) client->host,
    .session = ++proxy ()->session,
    .shown = proxy ()->shown,
    .unreachable = step->unreachable,
    .host = { (char) ('a' + client->host) },
    .turn = proxy ()->turn,
  };

  client->asking = server_connect (step->node, &open);
  client->greeting_ms = step->handshake_deadline_ms;
}

/* OPENED is the node's message for ROUTE_ACCEPTED. */
static void
step_route (enum route_event_type type, const struct message *opened)
{
  struct route_event event = describe (type);
  uint64_t attempt = client->route.attempt;

  event.has_backup = opened != NULL && opened->has_backup;
  struct route_step step = route_step (&client->route, &event);

  if (step.abandon)
    abandon ();
  if (step.adopt && opened != NULL)
    adopt (opened);
  if (client->route.ask != ROUTE_ASK_OPEN || client->route.attempt != attempt)
    leave (&client->asking);
  if (step.ask == ROUTE_ASK_OPEN)
    ask (&step);
  send_due ();
}

static void
start_proxy (unsigned host)
{
  struct route_config config = { .nodes = NODES, .timeout_ms = DEAD_MS };

  leave (&client->live);
  leave (&client->asking);
  client->host = (uint8_t) host;
  route_init (&client->route, &config);
  step_route (ROUTE_START, NULL);
}

void
client_begin (void)
{
  client->asking = client->live = client->acked_by = NONE;
  client->next_tag = 1;
  start_proxy (0);
}

/* ------------------------------------------------------------ the answers */

static void
take_result (const struct request_message *request)
{
  if (request->block == FLUSH) {
    for (unsigned b = 0; b < BLOCKS; b++)
      if (client->blocks[b].value == request->covers[b])
        client->blocks[b].unflushed = false;
  }
  else if (request->read)
    check_read (request->block, request->tag);
  else if (client->is_stale)
    violation ("I10: a write of the former holder is acknowledged");
  else
    client->blocks[request->block] = (struct block_model){
      .value = request->tag, .unflushed = bounds.setup != SETUP_PLAIN
    };
}

static void
take_answer (const struct connection *c, const struct message *message)
{
  const struct request_message *request = &message->request;
  struct operation *op = &(request->resent ? client->resends
                                           : client->ops)[request->block];

  if (op->stage != OP_SENT || op->request.read != request->read ||
      (!request->read && op->request.tag != request->tag))
    violation ("the proxy gets an answer that it does not wait for");
  if (message->error == ESHUTDOWN) {
    op->stage = OP_DUE;
    step_route (ROUTE_DRAIN, NULL);
    return;
  }
  memset (op, 0, sizeof *op);
  if (message->error == 0) {
    check_accepted (c->node, message->gen);
    proxy ()->shown = c->gen;
    take_result (request);
  }
  else if (!kind_allowed (F_STORE))
    violation ("the guest sees error %d", message->error);
  else if (request->block != FLUSH && !request->read)
    client->blocks[request->block].maybe = request->tag;
  step_route (ROUTE_TICK, NULL);
}

static void
take_refusal (bool is_fenced)
{
  if (!is_fenced) {
    step_route (ROUTE_REFUSED, NULL);
    return;
  }
  if (!client->is_stale)
    violation ("the guest is fenced, although no other one has written");
  client->is_stale = false;
  memset (client->ops, 0, sizeof client->ops);
  start_proxy (1 - client->host);
}

static void
take_reply (struct connection *c)
{
  static const char *const names[] = { "the session is open", "refused",
                                       "an answer", "the session has ended" };
  struct message message = c->to_client[0];

  tell ("      proxy: %s, error %d", names[message.type], message.error);
  SHIFT (c->to_client, c->to_client_count);
  switch (message.type) {
  case M_OPENED: step_route (ROUTE_ACCEPTED, &message); break;
  case M_REFUSED: take_refusal (message.fenced); break;
  case M_END: step_route (ROUTE_LOST_SHUTDOWN, NULL); break;
  default: take_answer (c, &message); break;
  }
}

/* -------------------------------------------------------------- the guest */

/* Returns the index in client->ops that STEP needs, or NONE. */
static unsigned
op_of (char step)
{
  const char *at = strchr ("01fab", step);

  return at != NULL ? (unsigned) ((at - "01fab") % OPS) : NONE;
}

static bool
may_take_step (void)
{
  char step = client->script[0];

  if (step == '\0' || world.now_ms < client->pause_ms || client->is_stale)
    return false;
  return op_of (step) != NONE ? client->ops[op_of (step)].stage == OP_NONE
                              : is_idle ();
}

static void
take_step (void)
{
  char step = *client->script++;

  tell ("      guest: %c", step);
  if (op_of (step) != NONE)
    begin (op_of (step), step == 'a' || step == 'b');
  if (step == 'z' || step == 'Z')
    client->pause_ms = world.now_ms + PAUSE_MS +
      (step == 'Z' ? CORE_REGION_IDLE_MS : 0);
  if (step == 'x') {
    client->is_stale = true;
    begin (0, false);
  }
  if (step == 'm' || step == 'x')
    start_proxy (1 - client->host);
  send_due ();
}

bool
client_is_done (void)
{
  return client->script[0] == '\0' && world.now_ms >= client->pause_ms &&
    client->live != NONE && is_idle ();
}

/* ---------------------------------------------------------------- choices */

static bool
is_reachable (unsigned node)
{
  return !is_stalled (node, STALL_OFF) && !is_stalled (node, STALL_HIDDEN);
}

static bool
awaits_greeting (void)
{
  return client->asking != NONE &&
    (world.connections[client->asking].server == S_NEW ||
     world.connections[client->asking].broken);
}

static uint64_t
deadline_ms (void)
{
  return awaits_greeting ()
    ? client->greeting_ms
    : route_deadline (&client->route, describe (ROUTE_TICK).sent_ms);
}

void
client_wake_at (uint64_t *next_ms)
{
  world_wake_at (next_ms, deadline_ms ());
  if (client->pause_ms > world.now_ms)
    world_wake_at (next_ms, client->pause_ms);
}

static void
offer_connection (uint8_t number, struct choices *choices)
{
  if (number == NONE)
    return;
  const struct connection *c = &world.connections[number];

  if (c->to_client_count > 0 && is_reachable (c->node))
    offer (choices, E_REPLY, c->node, number);
  if (c->broken && is_reachable (c->node))
    offer (choices, E_LOST, c->node, number);
}

void
client_events (struct choices *choices)
{
  unsigned pinged = client->route.ask_node;

  if (may_take_step ())
    offer (choices, E_GUEST, 0, 0);
  offer_connection (client->live, choices);
  offer_connection (client->asking, choices);
  if (client->route.ask == ROUTE_ASK_PING && is_reachable (pinged) &&
      !is_stalled (pinged, STALL_FROZEN))
    offer (choices, E_PONG, pinged, 0);
  if (client->ticked_ms != world.now_ms && deadline_ms () <= world.now_ms)
    offer (choices, E_ROUTE, 0, 0);
}

void
client_faults (struct choices *choices)
{
  const uint8_t numbers[] = { client->live, client->asking };

  for (unsigned i = 0; i < 2 && kind_allowed (F_HANG_UP); i++)
    if (numbers[i] != NONE)
      offer (choices, F_HANG_UP, world.connections[numbers[i]].node,
             numbers[i]);
}

bool
client_choose (choice c)
{
  unsigned detail = choice_detail (c);

  switch (choice_kind (c)) {
  case E_GUEST: take_step (); break;
  case E_REPLY: take_reply (&world.connections[detail]); break;
  case F_HANG_UP:
  case E_LOST:
    step_route (detail == client->live ? ROUTE_LOST_EOF : ROUTE_UNREACHABLE,
                NULL);
    break;
  case E_PONG:
    step_route (
      is_running (choice_node (c)) ? ROUTE_REACHED : ROUTE_UNREACHABLE, NULL);
    break;
  case E_ROUTE:
    client->ticked_ms = world.now_ms;
    step_route (awaits_greeting () ? ROUTE_UNREACHABLE : ROUTE_TICK, NULL);
    break;
  default: return false;
  }
  return true;
}
