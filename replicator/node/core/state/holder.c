/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * holder.c: with clients=one, a volume has one holder, the client that may
 * write.
 *
 * Each client that attaches gets a turn: a fencing token that is higher than
 * all earlier ones.  A client that writes becomes the holder.  From then on,
 * clients with older turns are refused.  So a virtual machine that has moved to
 * another host takes the volume along, and the old host cannot write any more,
 * whenever it wakes up.
 *
 * The order at the first write of a new holder:
 *
 *   sessions with older turns end --> their requests in flight end -->
 *   this node durably records the new holder -->
 *   the peer does the same, if its copy is up to date -->
 *   the write is carried out
 *
 * This order ensures that the new holder is replicated like an acknowledged
 * write.  So each node that may serve knows the holder.  That is true with any
 * arbiter and after any failure.  A new turn is made durable in the same way
 * before its client is accepted.  Only that client waits for it.  On a slow
 * disk, its proxy may have to connect again.  It then gets the same turn,
 * unless a client has been accepted with that turn or a higher one.
 *
 * If the link is lost while one holder replaces another, this node cannot tell
 * which of the two the peer has recorded.  The old holder might still make the
 * peer serve alone.  So the new holder must not make this node serve alone, and
 * only the peer can take over.
 *
 * A client may make one node solo, and then move to the other node before it
 * gets an answer.  Then the two nodes may give the same turn to different
 * clients.  This does no harm: the first of them to write becomes the holder,
 * and the others with the same turn are refused.  After the next handshake,
 * both nodes know all turns.
 *
 * A client without a proxy sends no turn.  The node gives it the newest
 * existing turn when it connects.  The client ranks above the proxy that owns
 * this turn: the proxy's writes do not lock the client out, but the client's
 * first write locks the proxy out.
 * Connections without a proxy from one host are one client, and share a turn.
 * If another such client has the newest turn, the node assigns a new one.
 *
 * A rollback fences all existing turns, but the holder's host stays the same.
 * Otherwise a proxy that was away could resend its unflushed writes into the
 * restored volume.
 *
 * A proxy without clients never makes a node serve alone.  Its host does not
 * need the volume, and the other host may.
 *
 * If the peer has clients=any, the volume has no holder while both copies are
 * up to date.
 */
#include <string.h>

#include "core/internal.h"
#include "heartbeat.h"
#include "holder.h"
#include "link.h"
#include "peering.h"
#include "record.h"

static struct holder *
own (struct core *core)
{
  return (struct holder *) &core->holder;
}

/* Is clients=one in effect?  While the nodes are in sync, the peer must have
 * the option, too.
 */
bool
holder_is_enforced (const struct core *core)
{
  return core->config.clients == CLIENTS_ONE &&
    (!core->record.both || core->phase != LINK_DECIDED ||
     peering_shares (core, WIRE_CLIENTS_ONE));
}

static bool
is_held (const struct gen_holder *holder)
{
  return holder->host[0] != '\0';
}

/* ------------------------------------------------------------ the record */

/* Records NEXT as the client that may write (the holder).  BINDING is false if
 * requests need not wait until NEXT is replicated, as when only a fencing token
 * was assigned.
 *
 * If NEXT replaces another client, the change is pending until the peer
 * confirms it.  Meanwhile, a connecting client cannot make this node serve
 * alone (holder_may_promote).  The volume's first holder is exempt, because
 * there is no previous holder that could fail over to the peer.
 */
static void
set_holder (struct core *core, const struct gen_holder *next, bool binding)
{
  struct holder *holder = own (core);
  const struct gen_holder *now = &core->record.holder;
  bool replaces = is_held (now) && now->client != next->client;

  if (binding)
    record_hold_pending (core,
                         core->record.both &&
                           peering_shares (core, WIRE_CLIENTS_ONE) &&
                           (replaces || core->record.holder_pending));
  record_hold (core, next, binding);
  holder->version = core->saving.version;
  holder->number++;
  if (binding)
    holder->binding = holder->number;
}

/* With clients=any, the volume has no holder. */
void
holder_start (struct core *core)
{
  static const struct gen_holder none;

  own (core)->number = own (core)->binding = 1;
  if (core->config.clients == CLIENTS_ANY &&
      memcmp (&core->record.holder, &none, sizeof none) != 0)
    set_holder (core, &none, false);
}

/* ------------------------------------------------------------- the peer */

/* Does this node decide for both nodes which client may write? */
static bool
is_authority (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->change.kind == GEN_NONE &&
    (core->peering.relation == REL_SOURCE ||
     (core->peering.relation == REL_SYNC && core_is_primary (core) &&
      core->peering.switching != SWITCH_GRANTED));
}

static bool
follows (const struct core *core)
{
  return core->phase == LINK_DECIDED &&
    (core->peering.relation == REL_TARGET ||
     (core->peering.relation == REL_SYNC &&
      (!core_is_primary (core) || core->peering.switching == SWITCH_GRANTED)));
}

/* Sends record.holder to the peer, which acknowledges it with NUMBER.  If
 * NUMBER is 0, no acknowledgement is expected.
 */
static void
send (struct core *core, uint64_t number)
{
  struct core_action *action = link_send (core, WIRE_HOLDER_FRAME);

  own (core)->reported = core->record.holder;
  action->frame.payload_length = WIRE_HOLDER;
  action->frame.arg = number;
}

/* Tells the peer which client may write, once a change of record.holder is
 * durable here.  The peer may be a backup or the target of a resync.  A target
 * gets this information before its resync ends.
 */
void
holder_replicate (struct core *core)
{
  struct holder *holder = own (core);

  if (!is_authority (core) || !peering_shares (core, WIRE_CLIENTS_ONE) ||
      holder->sent == holder->number || core->saving.durable < holder->version)
    return;
  holder->sent = holder->number;
  send (core, holder->number);
  if (holder_awaits (core))
    heartbeat_await_answer (core);
}

static bool
is_newer (const struct gen_holder *a, const struct gen_holder *b)
{
  return a->turns != b->turns ? a->turns > b->turns : a->turn > b->turn;
}

const struct gen_holder *
core_holder (const struct core *core)
{
  return &core->holder.reported;
}

/* Handles REPORTED, the peer's record of which client may write.  If the peer
 * is the backup and its record is newer, this node adopts the whole record.
 * Otherwise this node only catches up with the peer's counter of fencing
 * tokens, because no token may be assigned twice.  A resync target may have
 * assigned tokens while it served alone.
 */
static void
on_correction (struct core *core, const struct gen_holder *reported)
{
  struct gen_holder next = core->record.holder;

  if (reported->turns > core->holder.used_turn)
    own (core)->used_turn = reported->turns;
  if (core->peering.relation == REL_SYNC && is_newer (reported, &next))
    set_holder (core, reported, true);
  else if (reported->turns > next.turns) {
    next.turns = reported->turns;
    set_holder (core, &next, false);
  }
}

/* Handles a HOLDER frame: the peer's record of which client may write.  The
 * target of a resync always adopts the source's holder, because its own copy is
 * outdated.  If the nodes are in sync, the newer record wins.  That can be the
 * backup's record, because the primary's files may have been restored to an
 * older state.
 */
void
holder_on_frame (struct core *core, const struct core_event *event)
{
  const struct gen_holder *now = &core->record.holder;
  bool member = core->peering.relation == REL_SYNC;
  struct gen_holder next;

  if (core->disk.failed)
    return;
  if (core->peering.relation < REL_SYNC ||
      core->peering.relation == REL_DIVERGED ||
      !peering_shares (core, WIRE_CLIENTS_ONE) ||
      !wire_decode_holder (event->payload, &next) ||
      next.turns > GEN_EPOCH_MAX) {
    link_error (core, REASON_BAD_HOLDER);
    return;
  }
  if (!follows (core)) {
    on_correction (core, &next);
    return;
  }
  if (!member && now->turns > next.turns) {
    next.turns = now->turns;
    own (core)->corrects = true;
  }
  if (member && is_newer (now, &next))
    own (core)->corrects = true;
  else {
    if (core->record.holder_pending || memcmp (now, &next, sizeof next) != 0)
      set_holder (core, &next, true);
    record_hold_pending (core, false);
  }
  own (core)->reply_due = true;
  own (core)->answer = event->frame->arg;
}

void
holder_on_held (struct core *core, uint64_t number)
{
  if (number > core->holder.sent) {
    link_error (core, REASON_BAD_HOLDER);
    return;
  }
  own (core)->known = number;
  if (number >= core->holder.binding)
    record_hold_pending (core, false);
}

void
holder_link_lost (struct core *core)
{
  struct holder *holder = own (core);

  holder->sent = holder->known = 0;
  holder->reply_due = holder->corrects = false;
}

/* Are requests waiting for the backup to acknowledge a change of record.holder?
 */
bool
holder_awaits (const struct core *core)
{
  return core->record.both && core->holder.sent >= core->holder.binding &&
    core->holder.known < core->holder.binding;
}

/* Returns true if the peer stored the change of record.holder with this NUMBER.
 * Also returns true if there is no need to wait for the peer, because its copy
 * is outdated or it does not support clients=one.
 */
static bool
is_known (const struct core *core, uint64_t number)
{
  return !core->record.both || !peering_shares (core, WIRE_CLIENTS_ONE) ||
    core->holder.known >= number;
}

bool
holder_is_replicated (const struct core *core)
{
  return is_known (core, core->holder.binding);
}

void
holder_advance (struct core *core)
{
  struct gen_holder next = core->record.holder;

  holder_replicate (core);
  /* The peer has clients=any, so all clients are served.  Forget
   * which client had the exclusive right to write.
   */
  if ((core->peering.relation == REL_SYNC ||
       core->peering.relation == REL_TARGET) &&
      !peering_shares (core, WIRE_CLIENTS_ONE) && is_held (&next)) {
    next.client = 0;
    memset (next.host, 0, sizeof next.host);
    set_holder (core, &next, false);
  }
  if (!core->holder.reply_due || core->saving.durable < core->holder.version)
    return;
  if (core->holder.corrects)
    send (core, 0);
  own (core)->reply_due = own (core)->corrects = false;
  link_send (core, WIRE_HELD)->frame.arg = core->holder.answer;
}

/* ------------------------------------------------------------ the clients */

/* Does HOLDER keep out a client whose fencing token is TURN? */
static bool
fences (const struct gen_holder *holder, const struct core_open *open,
        uint64_t turn)
{
  if (open->rollback != 0)
    return false;
  if (!open->proxied)
    return turn < holder->turn && open->client != holder->client;
  return turn < holder->turn ||
    (turn == holder->turn && is_held (holder) &&
     open->client != holder->client);
}

bool
holder_replaces (const struct gen_holder *next, const struct conn *conn)
{
  return fences (next, &conn->open, conn->turn);
}

/* Returns the fencing token that the client sent.  Returns 0, as for a new
 * client, if the token is higher than any that this node knows.  Such a token
 * was assigned by a node whose copy of the volume was later discarded.
 */
static uint64_t
reported_turn (const struct core *core, const struct core_open *open)
{
  return open->proxied && open->turn <= core->record.holder.turns ? open->turn
                                                                  : 0;
}

/* Returns why the client is fenced permanently, or NONE. */
enum reason
holder_refusal (const struct core *core, const struct core_open *open)
{
  const struct gen_holder *holder = &core->record.holder;
  uint64_t turn = reported_turn (core, open);

  return holder_is_enforced (core) && turn != 0 && fences (holder, open, turn)
    ? REASON_FENCED
    : REASON_NONE;
}

/* Is this a proxy whose host neither uses the volume nor asks to take it? */
bool
holder_is_passive (const struct core_open *open)
{
  return (open->idle || open->release) && !open->take;
}

/* Is the holder on this node's host? */
bool
holder_is_here (const struct core *core)
{
  return core->config.host[0] != '\0' &&
    memcmp (core->record.holder.host, core->config.host, GEN_HOST) == 0;
}

/* Is the volume free for any host, because it has no holder? */
bool
holder_is_free (const struct core *core)
{
  return core->config.clients == CLIENTS_ONE && !is_held (&core->record.holder);
}

/* In stored metadata, the id 0 can stand for all clients without a proxy. */
static bool
is_holder (const struct gen_holder *holder, const struct core_open *open)
{
  return open->client == holder->client ||
    (holder->client == 0 && !open->proxied);
}

/* May this client make the node serve alone?  If one client has the exclusive
 * right to write, only that client may.  Otherwise a second client could
 * activate this node while the writer uses the peer.  While the right passes to
 * another client, the nodes may disagree on the holder.  Then only the backup
 * may serve alone.
 */
bool
holder_may_promote (const struct core *core, const struct core_open *open)
{
  const struct gen_holder *holder = &core->record.holder;

  if (core->config.clients == CLIENTS_ANY || open->fence)
    return true;
  if (holder_is_passive (open))
    return false;
  return !core->record.holder_pending &&
    (!is_held (holder) || is_holder (holder, open));
}

/* Is a client without a proxy connected that may make the node serve alone? */
bool
holder_plain_may_promote (const struct core *core)
{
  const struct conn *conn = core->conns.list;

  for (; conn < core->conns.list + CORE_CONNS_MAX; conn++)
    if (conn->state == CONN_OPEN && !conn->open.proxied &&
        holder_may_promote (core, &conn->open))
      return true;
  return false;
}

bool
core_claim_is_pending (const struct core *core)
{
  return core->change.kind != GEN_NONE || !record_is_saved (core) ||
    holder_awaits (core);
}

/* CONN has no proxy.  Returns another such connection from the same host, or
 * else one from another host that has the turn NEWEST, or else NULL.
 */
static const struct conn *
find_plain (const struct core *core, const struct conn *conn, uint64_t newest)
{
  const struct conn *other = core->conns.list, *found = NULL;

  for (; other < core->conns.list + CORE_CONNS_MAX; other++) {
    if (other == conn || other->open.proxied || !other->has_turn ||
        (other->state != CONN_OPEN && other->state != CONN_OPENING) ||
        holder_replaces (&core->record.holder, other))
      continue;
    if (other->open.client == conn->open.client)
      return other;
    if (other->turn == newest)
      found = other;
  }
  return found;
}

/* Returns the offer to CLIENT, or else the oldest one. */
static struct offer *
find_offer (struct core *core, uint64_t client)
{
  struct offer *offers = own (core)->offers, *oldest = offers;

  for (struct offer *offer = offers; offer < offers + HOLDER_OFFERS; offer++)
    if (offer->client == client)
      return offer;
    else if (offer->turn < oldest->turn)
      oldest = offer;
  return oldest;
}

/* Lets CONN continue to wait for the turn of its proxy's previous attempt. */
static bool
renew_offer (struct core *core, struct conn *conn)
{
  const struct offer *offer = find_offer (core, conn->open.client);

  if (offer->client != conn->open.client ||
      offer->turn <= core->holder.used_turn ||
      !gen_id_equal (offer->gen, gen_current (&core->record)) ||
      fences (&core->record.holder, &conn->open, offer->turn))
    return false;
  if (conn->turn != 0)
    conn->open.turn = offer->turn;
  conn->turn = offer->turn;
  conn->known = offer->known;
  return true;
}

void
holder_note_accepted (struct core *core, const struct conn *conn)
{
  if (conn->has_turn && conn->turn > core->holder.used_turn)
    own (core)->used_turn = conn->turn;
}

static bool
holds (const struct gen_holder *holder, const struct conn *conn)
{
  return is_held (holder) && conn->open.client == holder->client &&
    (conn->open.proxied ? conn->turn == holder->turn
                        : conn->turn <= holder->turn);
}

static void
assign_turn (struct core *core, struct conn *conn)
{
  struct gen_holder next = core->record.holder;
  const struct conn *plain = NULL;

  conn->has_turn = true;
  conn->turn = reported_turn (core, &conn->open);
  /* A client that takes the volume needs a fencing token above those of all
   * attached clients.  A holder with a backlog keeps its token: if it missed
   * the answer with a new one, it would be fenced and lose these writes.
   */
  if (conn->turn != 0 &&
      (!conn->open.take || (conn->open.backlog && holds (&next, conn))))
    return;
  bool may_retry = conn->state == CONN_OPENING && conn->open.proxied &&
    conn->open.rollback == 0;

  if (may_retry && renew_offer (core, conn))
    return;
  if (next.turns == 0)
    next.turns = 1;
  if (!conn->open.proxied && conn->open.rollback == 0)
    plain = find_plain (core, conn, next.turns);
  if (plain != NULL && plain->open.client == conn->open.client) {
    conn->turn = plain->turn;
    return;
  }
  if (conn->open.proxied || conn->open.rollback != 0 || plain != NULL) {
    next.turns++;
    set_holder (core, &next, false);
    conn->known = core->holder.number;
  }
  if (conn->turn != 0)
    conn->open.turn = next.turns;
  conn->turn = next.turns;
  if (may_retry)
    *find_offer (core, conn->open.client) = (struct offer){
      conn->open.client, conn->turn, conn->known, gen_current (&core->record)
    };
  else
    holder_note_accepted (core, conn);
}

/* Returns true if CONN may write now.  Otherwise sets *NEXT to the record that
 * makes its client the volume's only writer (the holder).
 */
bool
holder_may_write (struct core *core, struct conn *conn, struct gen_holder *next)
{
  const struct gen_holder *now = &core->record.holder;
  bool same = is_held (now) && conn->open.client == now->client;

  *next = *now;
  if (!holder_is_enforced (core))
    return true;
  if (!conn->has_turn)
    assign_turn (core, conn);
  if (conn->open.rollback != 0 ? now->turn >= conn->turn : holds (now, conn))
    return true;
  next->turn = conn->turn;
  /* If the volume's first client does not use fencing tokens, assign_turn gives
   * it token 1 without updating the counter "turns".  Update the counter now.
   */
  if (next->turns < next->turn)
    next->turns = next->turn;
  if (conn->open.rollback != 0)
    return false;
  next->client = conn->open.client;
  memcpy (next->host, conn->open.host, sizeof next->host);
  if (!same) {
    next->since_s = core->wall_s;
    memcpy (next->fenced, now->host, sizeof next->fenced);
  }
  return false;
}

/* Records the new holder, after the sessions that it replaces have ended. */
void
holder_take (struct core *core, const struct gen_holder *next)
{
  set_holder (core, next, true);
}

/* If the client of CONN is the holder, the volume has no holder from now on. */
void
holder_release (struct core *core, const struct conn *conn)
{
  struct gen_holder next = core->record.holder;

  /* Compare only the client id, because the release may arrive with a newer
   * fencing token than the recorded one.  A proxy requests a new token once the
   * applications that wrote through it have disconnected.
   */
  if (!is_held (&next) || conn->open.client != next.client)
    return;
  next.client = 0;
  memset (next.host, 0, sizeof next.host);
  set_holder (core, &next, true);
}

/* Assigns a fencing token to a client that is about to be accepted.  Returns
 * false if that has to wait.
 */
bool
holder_assign_turn (struct core *core, struct conn *conn)
{
  /* If another client took the right to write while this client was waiting,
   * this client's fencing token is obsolete.  Drop the token, so that
   * assign_turn runs again below.
   */
  if (conn->has_turn && fences (&core->record.holder, &conn->open, conn->turn))
    conn->has_turn = false;
  /* Wait for the peer's first answer, because the peer may have assigned higher
   * fencing tokens than this node knows.
   */
  if (!conn->has_turn && is_authority (core) &&
      peering_shares (core, WIRE_CLIENTS_ONE) && core->holder.known == 0)
    return false;
  if (!conn->has_turn)
    assign_turn (core, conn);
  return true;
}

/* Are the holder and the fencing token of CONN durable on each up-to-date node?
 */
bool
holder_is_saved (const struct core *core, const struct conn *conn)
{
  return core->saving.durable >= core->holder.version &&
    holder_is_replicated (core) && is_known (core, conn->known);
}

void
holder_check (const struct core *core)
{
  uint32_t i;

  assert (core->holder.sent <= core->holder.number);
  assert (core->holder.known <= core->holder.sent);
  if (!holder_is_enforced (core))
    return;
  for (i = 0; i < CORE_CONNS_MAX; i++)
    if (core->conns.list[i].state == CONN_OPEN && core->conns.list[i].has_turn)
      assert (!holder_replaces (&core->record.holder, &core->conns.list[i]));
}
