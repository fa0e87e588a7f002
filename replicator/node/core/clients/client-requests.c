/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-requests.c: a client's request, from its arrival to its answer.  Only
 * this file changes core->requests.
 */
#include <errno.h>
#include <string.h>

#include "core/internal.h"
#include "core/pair/active-regions.h"
#include "core/pair/data-send.h"
#include "core/pair/disk-failure.h"
#include "core/pair/peer-bits.h"
#include "core/resync/resync-speed.h"
#include "core/resync/resync-writes.h"
#include "core/state/action.h"
#include "core/state/chunk.h"
#include "core/state/conns.h"
#include "core/state/disk.h"
#include "core/state/drain.h"
#include "core/state/grant.h"
#include "core/state/holder.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/write-counter.h"
#include "core/state/writer.h"
#include "core/structures/bitmaps.h"
#include "core/structures/range-locks.h"
#include "client-requests.h"
#include "flush.h"

static struct requests *
own (struct core *core)
{
  return (struct requests *) &core->requests;
}

/* --------------------------------------------------------------- lists */

static void
list_add (struct core *core, enum request_state state, uint32_t slot)
{
  struct request_list *list = &own (core)->lists[state];
  struct request *r = &own (core)->list[slot];

  r->state = state;
  r->next = NO_SLOT;
  r->prev = list->tail;
  if (list->tail != NO_SLOT)
    own (core)->list[list->tail].next = slot;
  else
    list->head = slot;
  list->tail = slot;
}

static void
list_remove (struct core *core, uint32_t slot)
{
  struct request *r = &own (core)->list[slot];
  struct request_list *list = &own (core)->lists[r->state];

  if (r->prev != NO_SLOT)
    own (core)->list[r->prev].next = r->next;
  else
    list->head = r->next;
  if (r->next != NO_SLOT)
    own (core)->list[r->next].prev = r->prev;
  else
    list->tail = r->prev;
}

static void
move_to (struct core *core, uint32_t slot, enum request_state state)
{
  list_remove (core, slot);
  list_add (core, state, slot);
}

void
client_requests_init (struct core *core)
{
  unsigned i;

  for (i = 0; i < R_STATES; i++)
    own (core)->lists[i].head = own (core)->lists[i].tail = NO_SLOT;
}

static bool
is_write (const struct request *r)
{
  return r->kind != REQ_READ && r->kind != REQ_FLUSH;
}

/* ------------------------------------------------------------ requests */

static struct core_range
changed_part (const struct core *core, const struct request *r)
{
  return active_regions_changed_part (
    core, (struct core_range){ r->offset, r->length }, &r->holes);
}

/* Called when the request has got its range lock. */
static void
client_locked (struct core *core, uint32_t slot)
{
  struct request *r = &own (core)->list[slot];

  assert (r->state == R_LOCKING);
  if (!is_write (r)) {
    move_to (core, slot, R_READY);
    return;
  }
  r->changes = changed_part (core, r);
  active_regions_use (core, r->changes);
  r->used = true;
  bool is_durable = active_regions_set (core, r->changes.offset,
                                        r->changes.length);

  if (r->changes.length > 0)
    peer_bits_note_write (core, r->changes.offset, r->changes.length,
                          is_durable);
  move_to (core, slot, is_durable ? R_READY : R_MARKING);
}

/* Releases the range lock that TAG (a request or a chunk) holds or is waiting
 * for, if any.  Then resumes the requests and chunks that this unblocks.
 */
void
client_requests_unlock (struct core *core, uint32_t tag)
{
  if (!ranges_entered (core->ranges, tag))
    return;
  ranges_leave (core->ranges, tag);
  while (ranges_next (core->ranges, &tag)) {
    if (tag < CORE_REQUESTS_MAX)
      client_locked (core, tag);
    else if (!chunk_locked (core, tag - CORE_REQUESTS_MAX))
      client_requests_unlock (core, tag);
  }
}

static void
release_range (struct core *core, uint32_t slot)
{
  struct request *r = &own (core)->list[slot];

  if (r->used) {
    bitmaps_unuse (core->bitmaps, r->changes.offset, r->changes.length,
                   core->now_ms);
    r->used = false;
  }
  client_requests_unlock (core, slot);
}

static struct core_action *
finish (struct core *core, uint32_t slot, int error)
{
  struct request *r = &own (core)->list[slot];
  struct core_action *action;

  assert (!r->local_busy);
  assert (!r->peer_needed);
  if (error == 0)
    record_answer (core);
  if (is_write (r))
    flush_wrote (core, r);
  list_remove (core, slot);
  r->state = R_FREE;
  own (core)->used--;
  own (core)->writes -= is_write (r);
  own (core)->flushes -= r->kind == REQ_FLUSH;
  conns_count_request (core, r->conn, is_write (r), false);
  writer_on_request (core, &core->conns.list[r->conn]);
  action = action_emit (core, ACT_COMPLETE);
  action->slot = slot;
  action->error = error;
  release_range (core, slot);
  return action;
}

/* Has R failed here, and does this node still have to fail over because of it?
 * The copies differ until then, so the range must stay locked.
 */
static bool
awaits_failover (const struct core *core, const struct request *r)
{
  return r->state == R_RUNNING && r->error != 0 &&
    disk_leaving_error (core) != 0;
}

/* Ends a request with ERROR, and releases the lock on its byte range.  This is
 * postponed while the request's local I/O is running.  It is also postponed
 * while the request waits for the peer, until the peer acknowledges it or the
 * link is lost.  If the range were unlocked earlier, a reader could see data
 * that a failover undoes (invariant I3 in docs/dev/architecture.md).
 */
static void
abort_request (struct core *core, uint32_t slot, int error)
{
  struct request *r = &own (core)->list[slot];

  if (r->local_busy || r->peer_needed || awaits_failover (core, r)) {
    if (!r->aborted) {
      r->aborted = true;
      r->abort_error = error;
    }
    return;
  }
  finish (core, slot, error);
}

/* Does a local I/O error cause a failover instead of an error for the client?
 * If the failed request is a write, the caller first waits for the peer's
 * answer.  The write may have failed there too, for example if both disks are
 * full, and then a failover would not help.
 */
static bool
fails_over (const struct core *core)
{
  return core->record.both && core->phase == LINK_DECIDED &&
    core->peering.relation == REL_SYNC;
}

static void
maybe_finish (struct core *core, uint32_t slot)
{
  struct request *r = &own (core)->list[slot];

  if (r->state != R_RUNNING || r->local_busy)
    return;
  if (r->redo && !r->aborted) {
    move_to (core, slot, R_READY);
    return;
  }
  if (r->again && !r->aborted) {
    /* The copies may differ in this range by now, so start from the beginning.
     */
    r->again = false;
    release_range (core, slot);
    move_to (core, slot, R_HELD);
    return;
  }
  if (r->peer_needed)
    return;
  /* A local I/O error fails this copy, so that the peer takes over.  An aborted
   * read is exempt, because no client needs its result.  An aborted write is
   * not, because the peer now has data that is missing here.  This must not
   * wait for the lease, because the client may hang up meanwhile.
   */
  if (r->error != 0 && !r->lost && fails_over (core) && !core->disk.failed &&
      (is_write (r) || !r->aborted)) {
    if (disk_is_full (r->error))
      disk_write_found_full (core, r->error);
    else
      disk_failure_begin (core, r->error, REASON_DATA_ERROR);
    return;
  }
  if (!r->aborted && !core_may_serve (core))
    return;
  if (r->flushes && r->error == 0)
    flush_end_request (core, r);
  finish (core, slot, r->aborted ? r->abort_error : r->error);
}

static void
start (struct core *core, uint32_t slot)
{
  struct request *r = &own (core)->list[slot];

  if (r->kind == REQ_FLUSH ? !core_uses_flush (core) : r->length == 0) {
    /* Empty requests are no-ops.  So is a flush with durability=write, because
     * each acknowledged write is already durable.
     */
    finish (core, slot, 0);
    return;
  }
  move_to (core, slot, R_LOCKING);
  if (ranges_enter (core->ranges, slot, r->offset, r->length, is_write (r)))
    client_locked (core, slot);
}

/* Sends a write to the peer, or marks its blocks dirty.  Returns false if the
 * write has to wait.  Even a request that changes nothing is sent, because
 * zeros may take space on the peer.
 */
static bool
replicate (struct core *core, uint32_t slot)
{
  struct request *r = &own (core)->list[slot];
  const uint64_t offset = r->changes.offset, length = r->changes.length;

  if (flush_holds_back (core) || disk_leaving_error (core) != 0)
    return false;
  if (length > 0 && peer_bits_hold_back (core, offset, length))
    return false;
  if (!resync_writes_go_to_peer (core))
    bitmaps_dirty (core->bitmaps, offset, length);
  else if (length > 0 && resync_writes_are_deferred (core))
    resync_writes_defer (core, offset, length);
  else if (!resync_writes_have_room (core,
                                     r->kind == REQ_WRITE ? r->length : 0))
    return false;
  else {
    r->peer_needed = resync_writes_wait_for_ack (core);
    /* A peer that has connected meanwhile may differ in more regions. */
    r->last_seq = data_send_request (core, slot, changed_part (core, r));
  }
  if (length > 0) {
    write_counter_wrote (core);
    flush_begin_write (core, r);
  }
  return true;
}

/* Starts the I/O on this node's disk. */
static void
start_local (struct core *core, uint32_t slot)
{
  struct request *r = &own (core)->list[slot];
  struct core_action *action = action_emit (core, ACT_LOCAL);

  r->error = 0;
  r->local_busy = true;
  r->local_ms = core->now_ms;
  if (r->kind == REQ_ZERO || r->kind == REQ_TRIM)
    r->local_ms += r->length / CORE_ZERO_RATE;
  if (own (core)->local++ == 0 || r->local_ms < core->requests.local_ms)
    own (core)->local_ms = r->local_ms;
  action->slot = slot;
  action->durable = r->flushes ||
    (r->changes.length > 0 && !core_uses_flush (core));
}

/* With a grant, a flush also covers the earlier writes, trims and zeroes of its
 * connection that are not answered yet.  So it follows their frames and their
 * local I/O, but does not wait for the peer's acknowledgement.
 *
 * A solo node sends no flush to a peer that is about to join.  That peer could
 * become a member before it has synced such a write, so the flush waits then.
 */
static bool
follows_writes (const struct core *core, const struct request *flush)
{
  const struct conn *conn = &core->conns.list[flush->conn];

  if (flush->kind != REQ_FLUSH || !conn->is_granted || conn->writes == 0)
    return false;
  for (unsigned state = R_HELD; state < R_STATES; state++)
    for (uint32_t slot = core->requests.lists[state].head; slot != NO_SLOT;
         slot = core->requests.list[slot].next) {
      const struct request *r = &core->requests.list[slot];

      if (is_write (r) && r->conn == flush->conn && r->number < flush->number &&
          (state != R_RUNNING || r->local_busy || r->redo ||
           (r->peer_needed && !core->record.both)))
        return true;
    }
  return false;
}

/* Carries out a READY request, unless it has to wait. */
static void
carry_out (struct core *core, uint32_t slot, bool hold_writes)
{
  struct request *r = &own (core)->list[slot];

  if (!r->redo && r->kind != REQ_FLUSH &&
      resync_writes_wait_for_reconcile (core, r)) {
    move_to (core, slot, R_RECONCILE);
    release_range (core, slot);
    return;
  }
  r->peer_needed = false;
  if (follows_writes (core, r))
    return;
  if (is_write (r) && (hold_writes || !replicate (core, slot)))
    return;
  if (r->flushes)
    flush_begin_request (core, r);
  r->redo = false;
  move_to (core, slot, R_RUNNING);
  start_local (core, slot);
}

void
client_requests_on_request (struct core *core, const struct core_event *event)
{
  struct request *r;
  struct core_action *action;
  const struct conn *conn;
  int error = 0;

  assert (event->slot < CORE_REQUESTS_MAX);
  assert (event->request.conn < CORE_CONNS_MAX);
  r = &own (core)->list[event->slot];
  conn = &core->conns.list[event->request.conn];
  assert (r->state == R_FREE);
  if (conn->state != CONN_OPEN || core->stopping)
    error = core->disk.failed && !core->record.both ? EIO : ESHUTDOWN;
  else if (event->request.offset > core_size (core) ||
           event->request.length > core_size (core) - event->request.offset)
    error = event->request.kind == REQ_READ ? EINVAL : ENOSPC;
  if (error != 0) {
    action = action_emit (core, ACT_COMPLETE);
    action->slot = event->slot;
    action->error = error;
    return;
  }
  *r = (struct request){
    .kind = event->request.kind,
    .punch = event->request.punch || event->request.kind == REQ_TRIM,
    .flushes = core_uses_flush (core) &&
      (event->request.kind == REQ_FLUSH || event->request.fua),
    .conn = event->request.conn,
    .number = ++own (core)->arrivals,
    .offset = event->request.offset,
    .length = event->request.length,
    .holes = event->request.holes,
  };
  own (core)->used++;
  own (core)->writes += is_write (r);
  own (core)->flushes += r->kind == REQ_FLUSH;
  conns_count_request (core, r->conn, is_write (r), true);
  list_add (core, R_HELD, event->slot);
}

/* Records the result of a request's local I/O.  An error may drop the link.  So
 * the caller lets the protocols react before it calls client_requests_continue.
 */
void
client_requests_on_local_done (struct core *core,
                               const struct core_event *event)
{
  struct request *r = &own (core)->list[event->slot];

  assert (r->state == R_RUNNING && r->local_busy);
  r->local_busy = false;
  own (core)->local--;
  r->error = event->error;
  r->lost = event->lost;
  r->again = event->again && !is_write (r);
  r->redo |= event->again && is_write (r);
  if (event->error == 0 && r->kind == REQ_WRITE && !r->flushes)
    resync_speed_client_wrote (core, event->took_us);
  if (event->error != 0 && is_write (r))
    write_counter_write_failed (core);
  if (event->error != 0 && event->fatal)
    disk_failure_begin (core, event->error, REASON_DATA_FDATASYNC);
  else if (event->error != 0 && is_write (r) &&
           core->peering.relation == REL_SOURCE &&
           resync_writes_go_to_peer (core))
    /* The write failed here but may have succeeded on the peer.  Drop the link,
     * so that the copies are compared again.
     */
    link_drop_now (core, REASON_RESYNC_WRITE_FAILED);
}

/* Finishes or repeats the request in SLOT, unless it still has to wait. */
void
client_requests_continue (struct core *core, uint32_t slot)
{
  maybe_finish (core, slot);
}

uint32_t
core_repair_link (const struct core *core)
{
  const struct peering *peering = &core->peering;

  return core->phase == LINK_DECIDED && peering->relation == REL_SYNC &&
      peering->peer_joined && core_is_primary (core) && !core->disk.failed
    ? core->link
    : 0;
}

uint32_t
core_repair_length (const struct core *core, uint64_t offset, uint32_t length)
{
  uint64_t left = core->record.size - offset;

  assert (offset < core->record.size);
  return left < length ? (uint32_t) left : length;
}

bool
core_waits_for_ack (const struct core *core, uint32_t slot)
{
  const struct request *r = &core->requests.list[slot];

  return r->state == R_RUNNING && !r->local_busy && r->peer_needed;
}

/* Called when the peer has acknowledged the request's frames up to SEQ.  They
 * are durable on the peer, or merely written if durability=flush.
 */
void
client_requests_acked (struct core *core, uint32_t slot, uint64_t seq)
{
  struct request *r = &own (core)->list[slot];

  if (r->state != R_RUNNING || r->last_seq != seq)
    return;
  if (r->flush > core->flush.done)
    return; /* client_requests_flushed follows */
  r->peer_needed = false;
  maybe_finish (core, slot);
}

/* Finishes the requests that were waiting for the peer's flushes up to
 * NUMBER.  Finishing a request can remove others from the list, so the loop
 * restarts after each one.
 */
void
client_requests_flushed (struct core *core, uint64_t number)
{
  uint32_t slot = core->requests.lists[R_RUNNING].head;

  while (slot != NO_SLOT) {
    struct request *r = &own (core)->list[slot];

    slot = r->next;
    if (r->flush == 0 || !r->peer_needed || r->flush > number)
      continue;
    r->peer_needed = false;
    maybe_finish (core, (uint32_t) (r - core->requests.list));
    slot = core->requests.lists[R_RUNNING].head;
  }
}

/* --------------------------------------------------- ending connections */

static bool
conn_ends (const struct conn *conn, bool plain_too)
{
  return (conn->open.proxied || plain_too) &&
    (conn->state == CONN_OPEN || conn->state == CONN_ENDED);
}

/* Ends the connections of proxies.  If PLAIN_TOO is true, also ends those of
 * clients without a proxy.  Their requests fail with ERROR.
 */
void
client_requests_end_conns (struct core *core, bool plain_too, int error)
{
  uint32_t i;

  if (core->conns.used == 0)
    return;
  for (i = 0; i < CORE_CONNS_MAX; i++)
    if (conn_ends (&core->conns.list[i], plain_too))
      conns_end (core, i);
  for (i = 0; i < CORE_REQUESTS_MAX && core->requests.used > 0; i++)
    if (core->requests.list[i].state != R_FREE &&
        conn_ends (&core->conns.list[core->requests.list[i].conn], plain_too))
      abort_request (core, i, error);
}

/* Makes requests stop waiting for the peer after the link is lost.  If the
 * nodes were in sync, the caller has already aborted the requests of proxies,
 * so only those of other clients continue.  On a solo node, all requests
 * continue.
 */
void
client_requests_link_lost (struct core *core)
{
  uint32_t i;

  for (i = 0; i < CORE_REQUESTS_MAX && core->requests.used > 0; i++) {
    struct request *r = &own (core)->list[i];

    r->flush = 0; /* flush numbers are valid for one link */
    if (r->state == R_RUNNING && r->aborted && !r->peer_needed)
      maybe_finish (core, i); /* see awaits_failover */
    if (r->state != R_RUNNING || !r->peer_needed)
      continue;
    r->peer_needed = false;
    /* It is not known whether the peer has carried out the request.  If the
     * peer still counts as up to date, the request is carried out again when
     * this node serves again.
     */
    r->redo = core->record.both;
    maybe_finish (core, i);
  }
}

/* Called when the generation in which this node serves alone has become
 * durable.  Makes the next client_requests_advance finish the requests that
 * were waiting for it.
 */
void
client_requests_solo (struct core *core)
{
  own (core)->were_served = false;
}

bool
client_requests_any_running (const struct core *core)
{
  return core->requests.lists[R_RUNNING].head != NO_SLOT;
}

/* Is a write in progress?  The copies may differ until it has finished. */
bool
client_requests_any_write (const struct core *core)
{
  uint32_t slot = core->requests.lists[R_RUNNING].head;

  while (slot != NO_SLOT && !is_write (&core->requests.list[slot]))
    slot = core->requests.list[slot].next;
  return slot != NO_SLOT;
}

/* Called when a client opens a newer session.  Ends its older sessions and
 * fails their queued requests.  The new session waits for requests that are
 * already running (see older_session_runs).
 */
void
client_requests_fence (struct core *core, const struct core_open *open)
{
  uint32_t i;

  for (i = 0; i < CORE_CONNS_MAX; i++) {
    const struct conn *conn = &core->conns.list[i];

    if (!conn->open.proxied || conn->open.client != open->client ||
        conn->open.session >= open->session)
      continue;
    if (conn->state == CONN_OPENING)
      conns_refuse (core, i, REASON_SESSION_REPLACED);
    else
      conns_end (core, i);
  }
  for (i = 0; i < CORE_REQUESTS_MAX && core->requests.used > 0; i++) {
    const struct request *r = &core->requests.list[i];
    const struct conn *conn = &core->conns.list[r->conn];

    if (r->state != R_FREE && r->state != R_RUNNING && conn->open.proxied &&
        conn->open.client == open->client && conn->open.session < open->session)
      abort_request (core, i, ESHUTDOWN);
  }
}

/* With clients=one, NEXT is about to become the client that may write.  Ends
 * the sessions that it replaces, and aborts their requests.  Returns true when
 * all these requests have ended.
 */
static bool
replace_holder (struct core *core, const struct gen_holder *next)
{
  enum { END_OF_STEP = 1200 };
  bool over = true;
  uint32_t i;

  if (core->out.count + core->conns.used + core->requests.used + END_OF_STEP >
      CORE_ACTIONS_MAX) {
    core->out.more = true;
    return false;
  }
  for (i = 0; i < CORE_CONNS_MAX; i++)
    if (core->conns.list[i].state == CONN_OPEN &&
        holder_replaces (next, &core->conns.list[i]))
      conns_end (core, i);
  for (i = 0; i < CORE_REQUESTS_MAX; i++) {
    const struct request *r = &core->requests.list[i];

    if (r->state == R_FREE ||
        !holder_replaces (next, &core->conns.list[r->conn]))
      continue;
    abort_request (core, i, ESHUTDOWN);
    over &= r->state == R_FREE;
  }
  return over;
}

/* Returns true if CONN may write now.  Otherwise, begins or continues to make
 * its client the volume's only writer (the holder).
 */
bool
client_requests_acquire (struct core *core, struct conn *conn)
{
  struct gen_holder next;

  if (holder_may_write (core, conn, &next))
    return true;
  /* The client repeats its write at the new primary. */
  if (core->peering.switching == SWITCH_GRANTING)
    return false;
  if (!replace_holder (core, &next))
    return false;
  holder_take (core, &next);
  writer_on_holder (core, &conn->open);
  grant_on_holder (core, &conn->open);
  return false;
}

/* Is another client about to become the holder, and to end CONN's session? */
bool
client_requests_is_replaced (struct core *core, const struct conn *conn)
{
  uint32_t head = core->requests.lists[R_HELD].head;
  uint32_t writer = head != NO_SLOT && is_write (&core->requests.list[head])
    ? core->requests.list[head].conn
    : NO_SLOT;
  struct gen_holder next;

  for (uint32_t i = 0; i < CORE_CONNS_MAX; i++) {
    const struct conn *other = &core->conns.list[i];
    bool takes = other->state == CONN_OPENING &&
      (other->open.take || other->open.rollback != 0);

    if ((takes || i == writer) && other->has_turn &&
        writer_rival (core, other) == EXPORT_RIVAL_NONE &&
        !holder_may_write (core, conns_get (core, i), &next) &&
        holder_replaces (&next, conn))
      return true;
  }
  return false;
}

void
client_requests_on_hangup (struct core *core, uint32_t slot)
{
  uint32_t i;

  assert (slot < CORE_CONNS_MAX);
  if (core->conns.list[slot].state == CONN_FREE)
    return;
  if (core->conns.list[slot].state == CONN_OPENING) {
    conns_refuse (core, slot, REASON_CLIENT_DISCONNECTED);
    return;
  }
  writer_on_disconnect (core, &core->conns.list[slot]);
  conns_end (core, slot);
  for (i = 0; i < CORE_REQUESTS_MAX && core->requests.used > 0; i++)
    if (core->requests.list[i].state != R_FREE &&
        core->requests.list[i].conn == slot)
      abort_request (core, i, ESHUTDOWN);
}

/* Recomputes local_ms, because the oldest local I/O may have finished. */
void
client_requests_find_oldest (struct core *core)
{
  struct requests *requests = own (core);
  uint32_t slot;

  requests->local_ms = core->now_ms;
  for (slot = requests->lists[R_RUNNING].head; slot != NO_SLOT;
       slot = requests->list[slot].next)
    if (requests->list[slot].local_busy &&
        requests->list[slot].local_ms < requests->local_ms)
      requests->local_ms = requests->list[slot].local_ms;
}

/* ----------------------------------------------------- after each event */

static void
advance_marking (struct core *core)
{
  uint32_t slot, next;

  for (slot = core->requests.lists[R_MARKING].head; slot != NO_SLOT;
       slot = next) {
    const struct request *r = &core->requests.list[slot];

    next = r->next;
    if (bitmaps_durable (core->bitmaps, r->changes.offset, r->changes.length))
      move_to (core, slot, R_READY);
  }
}

/* On a solo node whose region map cannot be written, fails the writes that need
 * a new dirty bit.  Their range locks would block reads.
 */
static void
refuse_marking (struct core *core)
{
  uint32_t slot;

  while (core->disk.metadata_full != 0 && !core->record.both &&
         (slot = core->requests.lists[R_MARKING].head) != NO_SLOT &&
         action_has_room (core))
    finish (core, slot, core->disk.metadata_full);
}

/* Takes the write in SLOT out of the way if another program writes to the
 * volume.  Returns false if the write can continue.
 */
static bool
defer (struct core *core, uint32_t slot)
{
  uint32_t index = core->requests.list[slot].conn;
  const struct conn *conn = &core->conns.list[index];

  if (conn->state == CONN_OPEN && !conn->is_refused &&
      writer_rival (core, conn) == EXPORT_RIVAL_NONE &&
      !grant_delays (core, &conn->open))
    return false;
  if (!conn->open.proxied) {
    move_to (core, slot, R_DEFERRED);
    return true;
  }
  /* A proxy learns of the rival in its next handshake, and waits by itself. */
  conns_end (core, index);
  finish (core, slot, ESHUTDOWN);
  return true;
}

static void
advance_deferred (struct core *core)
{
  uint32_t slot = core->requests.lists[R_DEFERRED].head, next;

  for (; slot != NO_SLOT && action_has_room (core); slot = next) {
    uint32_t index = core->requests.list[slot].conn;
    bool was_refused = core->conns.list[index].is_refused;
    enum writer_verdict verdict = writer_judge (core, conns_get (core, index));
    struct core_action *answer;

    next = core->requests.list[slot].next;
    if (verdict == WRITER_FREE)
      move_to (core, slot, R_HELD);
    else if (verdict == WRITER_REFUSED) {
      answer = finish (core, slot, EPERM);
      answer->reason = was_refused ? REASON_NONE : REASON_SECOND_WRITER;
      answer->first = index;
    }
  }
}

static void
advance_held (struct core *core)
{
  uint32_t slot;

  while ((slot = core->requests.lists[R_HELD].head) != NO_SLOT &&
         action_has_room (core)) {
    const struct request *r = &core->requests.list[slot];

    if (is_write (r)) {
      if (defer (core, slot))
        continue;
      writer_on_write (core, conns_get (core, r->conn));
      if (!client_requests_acquire (core, conns_get (core, r->conn)))
        break;
    }
    start (core, slot);
  }
}

static void
advance_requests (struct core *core, bool hold_writes)
{
  uint32_t slot, next;

  for (slot = core->requests.lists[R_RECONCILE].head; slot != NO_SLOT;
       slot = next) {
    const struct request *r = &core->requests.list[slot];

    next = r->next;
    if (!resync_writes_wait_for_reconcile (core, r))
      start (core, slot);
  }
  advance_deferred (core);
  advance_held (core);
  for (slot = core->requests.lists[R_READY].head; slot != NO_SLOT;
       slot = next) {
    next = core->requests.list[slot].next;
    if (!action_has_room (core))
      break;
    carry_out (core, slot, hold_writes);
  }
}

/* If HOLD_WRITES is true, no write is carried out. */
void
client_requests_advance (struct core *core, bool hold_writes)
{
  bool serving;
  uint32_t i;

  advance_marking (core);
  if (core->requests.used > 0 && core_may_serve (core))
    record_serve (core);
  serving = core_may_serve (core);
  if (serving && !core->requests.were_served)
    for (i = 0; i < CORE_REQUESTS_MAX && core->requests.used > 0; i++)
      maybe_finish (core, i);
  own (core)->were_served = serving;
  if (serving && !drain_holds_requests (core) &&
      (core->peering.switching != SWITCH_GRANTING ||
       flush_prepares_switch (core)))
    advance_requests (core, hold_writes);
  if (serving)
    refuse_marking (core);
}

uint64_t
client_requests_deadline (const struct core *core)
{
  enum { POLL_MS = 50 };

  return core->requests.lists[R_DEFERRED].head != NO_SLOT
    ? core->now_ms + POLL_MS
    : UINT64_MAX;
}
