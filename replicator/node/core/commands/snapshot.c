/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.c: creates and deletes snapshots, and ensures that a snapshot has
 * the same content on both nodes.
 *
 * The primary starts no write until all running writes are over, so both copies
 * are equal.  Then its store creates the snapshot, and the backup is told to do
 * the same.  This message is sent in order with the data frames, so both
 * snapshots contain the same writes.  Writes continue when this node's store
 * has the snapshot.  The command ends when both have it.  A command is in one
 * of these phases:
 *
 *   waiting    for a resize, a reconcile or a switchover to end
 *   reserved   other snapshot commands wait; the next step is HOLD
 *   holding    no write begins; running ones end
 *   held       no write begins or runs; the next step is COMMIT
 *   running    both stores create the snapshot
 *   asked      this backup has forwarded the command or step to the primary
 *   forwarded  at this backup, while the primary is reserved or held
 *
 * A snapshot of several volumes is created in steps: RESERVE, HOLD and COMMIT.
 * duetctl sends COMMIT when all volumes have answered HOLD.  So there is a
 * moment at which all volumes are held, and each snapshot shows that moment.
 * This is true only if no write runs between HOLD and COMMIT, on either node.
 * So a hold that was interrupted is never resumed: COMMIT fails.  A reservation
 * or a hold also ends at a time limit, so that clients cannot hang forever.
 *
 * If either store fails, or the link is lost meanwhile, the snapshot is deleted
 * on both: the peer may serve by then, and this copy may be outdated.  If the
 * peer's copy is outdated, the primary creates the snapshot only in its own
 * store.
 *
 * The start and the end of a rollback are also commands that both stores carry
 * out, in sequence with the data frames (rollback.c).
 *
 * To delete or release a snapshot, the peer goes first.  If it refuses, for
 * example because a client reads the snapshot there, nothing has changed.  If
 * the peer is away, the engine remembers the command and repeats it when the
 * peer is back (EV_SNAPSHOT_MISSED).
 *
 * A node runs one command at a time.  The others wait for their turn.
 *
 * The core knows a snapshot only by its number, which is never used again.  The
 * engine has its name.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/admin-reply.h"
#include "core/state/disk.h"
#include "core/state/grant.h"
#include "core/state/link.h"
#include "core/state/overruled.h"
#include "core/state/peering.h"
#include "core/state/record.h"
#include "core/state/role.h"
#include "core/state/rollback.h"
#include "link-pause.h"
#include "resize.h"
#include "snapshot.h"

static struct snapshot *
own (struct core *core)
{
  return (struct snapshot *) &core->snapshot;
}

static struct snapshot_link *
link_of (struct core *core)
{
  return (struct snapshot_link *) &core->snapshot_link;
}

static enum wire_snapshot_result
result_of (int error)
{
  switch (error) {
  case 0: return WIRE_SNAPSHOT_OK;
  case EEXIST: return WIRE_SNAPSHOT_EXISTS;
  case ENOENT: return WIRE_SNAPSHOT_MISSING;
  case EBUSY:
  case ETXTBSY: return WIRE_SNAPSHOT_READ;
  case EMFILE: return WIRE_SNAPSHOT_MANY;
  case ENOSPC:
  case EDQUOT: return WIRE_SNAPSHOT_SPACE;
  default: return WIRE_SNAPSHOT_ERROR;
  }
}

static enum reason
reason_of (uint64_t result, bool here)
{
  switch (result) {
  case WIRE_SNAPSHOT_OK: return REASON_NONE;
  case WIRE_SNAPSHOT_EXISTS:
    return here ? REASON_SNAPSHOT_EXISTS_HERE : REASON_SNAPSHOT_EXISTS_THERE;
  case WIRE_SNAPSHOT_MISSING: return REASON_SNAPSHOT_NONE;
  case WIRE_SNAPSHOT_READ:
    return here ? REASON_SNAPSHOT_IN_USE : REASON_SNAPSHOT_READ_THERE;
  case WIRE_SNAPSHOT_MANY: return REASON_SNAPSHOT_TOO_MANY;
  case WIRE_SNAPSHOT_SPACE:
    return here ? REASON_SNAPSHOT_FULL_HERE : REASON_SNAPSHOT_FULL_THERE;
  case WIRE_SNAPSHOT_BUSY: return REASON_SNAPSHOT_BUSY_THERE;
  case WIRE_SNAPSHOT_ENDED: return REASON_SNAPSHOT_HOLD_ENDED;
  case WIRE_SNAPSHOT_NOT_NOW: return REASON_SNAPSHOT_NOT_NOW;
  default:
    return here ? REASON_SNAPSHOT_ERROR_HERE : REASON_SNAPSHOT_ERROR_THERE;
  }
}

bool
snapshot_runs (const struct core *core)
{
  return core->snapshot.phase != SNAPSHOT_OFF;
}

bool
core_changes_snapshot (const struct core *core, uint64_t id)
{
  const struct snapshot *snapshot = &core->snapshot;

  if (core->snapshot_link.busy && core->snapshot_link.new_id == id)
    return true;
  return snapshot->phase == SNAPSHOT_RUNNING && snapshot->id == id &&
    (snapshot->op == WIRE_SNAPSHOT_MAKE ||
     snapshot->op == WIRE_SNAPSHOT_DELETE);
}

/* Do writes have to wait? */
bool
snapshot_holds (const struct core *core)
{
  const struct snapshot *snapshot = &core->snapshot;

  return snapshot->phase == SNAPSHOT_HOLDING ||
    snapshot->phase == SNAPSHOT_HELD ||
    (snapshot->phase == SNAPSHOT_RUNNING && snapshot->local_busy &&
     snapshot->op == WIRE_SNAPSHOT_MAKE);
}

/* An operation needs several fdatasyncs, and writes may be queued before it.
 * So it gets as much time as a disk gets before it counts as hung.
 */
uint64_t
snapshot_patience_ms (const struct core *core)
{
  return CORE_STALL_FACTOR * core->config.dead_ms + CORE_RETRY_MS;
}

/* Gives the command the time for COUNT operations, from now on. */
static void
allow_time (struct core *core, uint64_t count)
{
  own (core)->deadline_ms = core->now_ms + count * snapshot_patience_ms (core);
}

/* ---------------------------------------------------------------- begin */

static void
begin_waiting (struct core *core)
{
  own (core)->phase = SNAPSHOT_WAITING;
  own (core)->began_ms = core->now_ms;
  allow_time (core, 1);
}

/* Returns false if another command is in progress. */
bool
snapshot_begin (struct core *core, enum wire_snapshot op, uint64_t id,
                bool for_peer)
{
  struct snapshot *snapshot = own (core);

  if (snapshot_runs (core))
    return false;
  *snapshot = (struct snapshot){
    .op = op == WIRE_SNAPSHOT_RESERVE ? WIRE_SNAPSHOT_MAKE : op,
    .step = op,
    .id = id,
    .limit = core->limit,
    .for_peer = for_peer,
    .link = core->link,
    .held_ms = snapshot->held_ms,
    .queued = snapshot->queued,
  };
  begin_waiting (core);
  return true;
}

void
snapshot_set_size (struct core *core, uint64_t size)
{
  own (core)->limit = size < core->size ? size : 0;
}

static void
answer_peer (struct core *core, uint64_t id, uint64_t result)
{
  struct core_action *action = link_send (core, WIRE_SNAPSHOT_DONE);

  action->frame.arg = id;
  action->frame.offset = result;
  action->frame.length = (uint32_t) core->snapshot.held_ms;
}

/* Is this a creation in steps that has not got its COMMIT yet? */
static bool
is_uncommitted (const struct core *core)
{
  return snapshot_runs (core) &&
    (core->snapshot.step == WIRE_SNAPSHOT_RESERVE ||
     core->snapshot.step == WIRE_SNAPSHOT_HOLD);
}

/* Has the last step been answered, and the next one not been requested? */
static bool
is_between_steps (const struct core *core)
{
  const struct snapshot *snapshot = &core->snapshot;

  return snapshot->phase == SNAPSHOT_RESERVED ||
    snapshot->phase == SNAPSHOT_FORWARDED ||
    (snapshot->phase == SNAPSHOT_HELD && snapshot->step == WIRE_SNAPSHOT_HOLD);
}

/* Reports the result of a command that snapshot_for_admin has begun.  If that
 * command has timed out, the result is dropped.
 */
static void
answer_admin (struct core *core, enum reason why_not)
{
  if (core->reply.due && core->admin.command.kind == ADMIN_SNAPSHOT &&
      core->admin.asked)
    admin_reply_result (core, why_not);
}

/* Enters PHASE, and reports the result of the command or step. */
static void
report (struct core *core, enum snapshot_phase phase, uint64_t result,
        enum reason why)
{
  struct snapshot *snapshot = own (core);
  bool awaited = !is_between_steps (core);

  snapshot->phase = phase;
  snapshot->why = why;
  if (awaited && snapshot->for_admin)
    answer_admin (core, why);
  if (awaited && snapshot->for_peer && core->phase == LINK_DECIDED &&
      core->link == snapshot->link && !core->disk.failed)
    answer_peer (core, snapshot->id, result);
}

static void
finish (struct core *core, uint64_t result, enum reason why)
{
  report (core, SNAPSHOT_OFF, result, why);
}

/* Reports that a step has succeeded.  The next step has to arrive within the
 * time for COUNT operations.
 */
static void
finish_step (struct core *core, enum snapshot_phase phase, uint64_t count)
{
  allow_time (core, count);
  report (core, phase, WIRE_SNAPSHOT_OK, REASON_NONE);
}

/* -------------------------------------------------------- preconditions */

static bool
is_linked (const struct core *core)
{
  return core->phase == LINK_DECIDED &&
    (core->peering.relation == REL_SYNC ||
     core->peering.relation == REL_SOURCE ||
     core->peering.relation == REL_TARGET);
}

/* Must the command be forwarded, because the peer is the primary? */
static bool
asks_peer (const struct core *core)
{
  return is_linked (core) && !core_is_primary (core) &&
    core->record.primary != 0 && core->peering.relation != REL_SOURCE;
}

static bool
frees_space (enum wire_snapshot op)
{
  return op == WIRE_SNAPSHOT_DELETE || op == WIRE_SNAPSHOT_RELEASE;
}

static enum reason
refusal (const struct core *core)
{
  const struct snapshot *snapshot = &core->snapshot;

  /* If the copy has failed for lack of room, this is how room is made. */
  if (frees_space (snapshot->op) &&
      (!core->disk.failed || core->disk.setback == SETBACK_FULL))
    return REASON_NONE;
  if (core->disk.failed || core->record.data == DATA_FAILED)
    return REASON_STORE_FAILED;
  if (snapshot->op == WIRE_SNAPSHOT_ROLLBACK && !rollback_decides (core))
    return REASON_NOT_SERVING;
  if (snapshot->op != WIRE_SNAPSHOT_MAKE)
    return REASON_NONE;
  if (core->record.data == DATA_BLANK)
    return REASON_SNAPSHOT_BLANK;
  if (is_linked (core) && core->record.primary == 0)
    return REASON_NO_PRIMARY;
  if (asks_peer (core) && snapshot->for_peer)
    return REASON_NOT_SERVING; /* the nodes have switched over meanwhile */
  return REASON_NONE;
}

/* Returns REASON_CHANGE_RUNS if the snapshot command must wait because the
 * nodes' roles are changing, as in a switchover.  Otherwise returns NONE.
 */
static enum reason
role_wait_reason (const struct core *core)
{
  return (core->peering.relation == REL_SYNC && role_is_changing (core)) ||
      core->pause.resign_asked
    ? REASON_CHANGE_RUNS
    : REASON_NONE;
}

/* Returns why the creation of a snapshot must wait, or NONE if it can proceed.
 * With NONE, all up-to-date copies will be identical once the running writes
 * have finished.
 */
static enum reason
create_wait_reason (const struct core *core)
{
  if (resize_runs (core))
    return REASON_GROWING;
  if (!core_may_serve (core))
    return REASON_NOT_SERVING;
  if (core->peering.relation == REL_SYNC && core->resync.phase != SYNC_OFF)
    return REASON_RECONCILING;
  if (grant_is_pending (core))
    return REASON_BACKLOG;
  return role_wait_reason (core);
}

/* Returns why the command must wait, or NONE if it can begin. */
static enum reason
wait_reason (const struct core *core)
{
  /* The store is still executing a snapshot command from the former primary.
   * That command could overwrite the record of this rollback, so wait.
   */
  if (core->snapshot.op == WIRE_SNAPSHOT_ROLLBACK && core->snapshot_link.busy)
    return REASON_CHANGE_RUNS;
  switch (core->snapshot.op) {
  case WIRE_SNAPSHOT_MAKE: return create_wait_reason (core);
  /* Wait until any change of roles has finished.  If the rollback were recorded
   * during the change, the new primary would overwrite that record with its
   * own.
   */
  case WIRE_SNAPSHOT_ROLLBACK: return role_wait_reason (core);
  default: return REASON_NONE;
  }
}

/* Returns the time at which the command is given up.  A node that waits for its
 * peer to return, or for the operator, gives up early.
 */
static uint64_t
give_up_at (const struct core *core)
{
  return core->snapshot.phase == SNAPSHOT_WAITING && !is_linked (core) &&
      record_is_saved (core) && disk_is_synced (core) &&
      wait_reason (core) != REASON_BACKLOG
    ? core->snapshot.began_ms + core->config.dead_ms + CORE_RETRY_MS / 2
    : core->snapshot.deadline_ms;
}

/* -------------------------------------------------------------- running */

static void
send_to_peer (struct core *core, enum wire_snapshot op)
{
  struct snapshot *snapshot = own (core);
  struct core_action *action = link_send (core, WIRE_SNAPSHOT);

  action->frame.arg = snapshot->id;
  action->frame.offset = op;
  action->frame.payload_length = WIRE_SNAPSHOT_LABEL;
  if (op == WIRE_SNAPSHOT_ROLLBACK)
    action->frame.seq = snapshot->limit;
  snapshot->peer_busy = op != WIRE_SNAPSHOT_CANCEL;
  snapshot->link = core->link;
}

/* Forwards OP to the primary.  The primary answers after it has waited for its
 * turn, for the preconditions and running writes, and for both stores.
 */
static void
ask_primary (struct core *core, enum wire_snapshot op)
{
  own (core)->phase = SNAPSHOT_ASKED;
  allow_time (core, 4);
  send_to_peer (core, op);
}

/* Ends the command.  If the primary may be reserved or held for this backup,
 * lets the primary continue.
 */
static void
give_up (struct core *core, uint64_t result, enum reason why)
{
  enum snapshot_phase phase = core->snapshot.phase;

  if (is_uncommitted (core) &&
      (phase == SNAPSHOT_ASKED || phase == SNAPSHOT_FORWARDED))
    send_to_peer (core, WIRE_SNAPSHOT_CANCEL);
  own (core)->peer_busy = false;
  finish (core, result, why);
}

static void
carry_out (struct core *core, enum wire_snapshot op)
{
  struct core_action *action = action_emit (core, ACT_SNAPSHOT);

  action->slot = SNAPSHOT_FOR_ME;
  action->seq = core->snapshot.id;
  action->version = op;
  if (op == WIRE_SNAPSHOT_ROLLBACK)
    action->length = core->snapshot.limit;
  own (core)->local_busy = true;
  own (core)->local_ms = core->now_ms;
}

/* Returns true if this node must wait for the peer's answer before it carries
 * out the operation in its own store.  That applies to deleting or releasing a
 * snapshot, because the peer may refuse to do so.
 */
static bool
peer_is_first (const struct snapshot *snapshot)
{
  return !snapshot->alone && snapshot->undo_error == WIRE_SNAPSHOT_OK &&
    frees_space (snapshot->op);
}

/* Must the peer carry out the operation, too? */
static bool
wants_peer (const struct core *core)
{
  return is_linked (core) && !core->disk.failed &&
    (core->snapshot.op != WIRE_SNAPSHOT_MAKE ||
     core->peering.relation == REL_SYNC);
}

static void
run (struct core *core)
{
  struct snapshot *snapshot = own (core);

  snapshot->phase = SNAPSHOT_RUNNING;
  allow_time (core, 1);
  snapshot->here = snapshot->there = WIRE_SNAPSHOT_OK;
  snapshot->alone = !wants_peer (core);
  if (!snapshot->alone)
    send_to_peer (core, snapshot->op);
  snapshot->local_due = peer_is_first (snapshot);
  if (!snapshot->local_due)
    carry_out (core, snapshot->op);
}

/* Sends the peer a command that it missed: to delete a snapshot, or to release
 * (free) a snapshot's data.
 */
static void
repeat_at_peer (struct core *core, enum wire_snapshot op, uint64_t id)
{
  struct snapshot *snapshot = own (core);

  snapshot_begin (core, op, id, false);
  snapshot->phase = SNAPSHOT_RUNNING;
  send_to_peer (core, op);
}

/* Deletes the snapshot or frees its data on this node, unless the peer refused
 * to do the same.
 */
static void
follow_peer (struct core *core)
{
  struct snapshot *snapshot = own (core);

  snapshot->local_due = false;
  if (snapshot->there == WIRE_SNAPSHOT_OK ||
      snapshot->there == WIRE_SNAPSHOT_MISSING)
    carry_out (core, snapshot->op);
}

/* Reports the result of an operation on an existing snapshot, such as a
 * deletion, a release or a rollback.  The cleanup after a failed creation is a
 * deletion too.  A missing snapshot is an error only if neither node has it.
 */
static void
finish_change (struct core *core)
{
  const struct snapshot *snapshot = &core->snapshot;
  uint64_t here = snapshot->here, there = snapshot->there;

  if (snapshot->undo_error != WIRE_SNAPSHOT_OK)
    finish (core, snapshot->undo_error,
            reason_of (snapshot->undo_error, snapshot->undo_is_local));
  else if (here != WIRE_SNAPSHOT_OK && here != WIRE_SNAPSHOT_MISSING)
    finish (core, here, reason_of (here, true));
  else if (!snapshot->alone && there != WIRE_SNAPSHOT_OK &&
           there != WIRE_SNAPSHOT_MISSING)
    finish (core, there, reason_of (there, false));
  else if (here == WIRE_SNAPSHOT_MISSING &&
           (snapshot->alone || there == WIRE_SNAPSHOT_MISSING))
    finish (core, here, reason_of (here, true));
  else
    finish (core, WIRE_SNAPSHOT_OK, REASON_NONE);
}

static void
finish_running (struct core *core)
{
  struct snapshot *snapshot = own (core);

  /* A peer that has connected during the operation has not carried it out. */
  if (snapshot->op == WIRE_SNAPSHOT_ROLLBACK && !snapshot->alone)
    link_assume_rollback (core);
  /* If this copy has failed meanwhile, the peer may have taken over and changed
   * the rollback state.
   */
  if (snapshot->op == WIRE_SNAPSHOT_ROLLBACK && core->disk.failed) {
    finish (core, WIRE_SNAPSHOT_ERROR, REASON_STORE_FAILED);
    return;
  }
  if (snapshot->op != WIRE_SNAPSHOT_MAKE) {
    finish_change (core);
    return;
  }
  if (snapshot->here == WIRE_SNAPSHOT_OK &&
      snapshot->there == WIRE_SNAPSHOT_OK) {
    finish (core, WIRE_SNAPSHOT_OK, REASON_NONE);
    return;
  }
  if (core->disk.failed) {
    finish (core, WIRE_SNAPSHOT_ERROR, REASON_STORE_FAILED);
    return;
  }
  /* One node has failed to create the snapshot, so delete it on both. */
  snapshot->undo_is_local = snapshot->here != WIRE_SNAPSHOT_OK;
  snapshot->undo_error = snapshot->undo_is_local ? snapshot->here
                                                 : snapshot->there;
  snapshot->op = WIRE_SNAPSHOT_DELETE;
  run (core);
}

static void
advance_waiting (struct core *core)
{
  struct snapshot *snapshot = own (core);
  enum reason why = refusal (core);

  if (why != REASON_NONE) {
    finish (core, WIRE_SNAPSHOT_NOT_NOW, why);
    return;
  }
  if (snapshot->op == WIRE_SNAPSHOT_MAKE && asks_peer (core)) {
    ask_primary (core,
                 is_uncommitted (core) ? snapshot->step : WIRE_SNAPSHOT_ASK);
    return;
  }
  why = wait_reason (core);
  if (why != REASON_NONE) {
    if (core->now_ms >= give_up_at (core))
      finish (core, WIRE_SNAPSHOT_NOT_NOW, why);
  }
  else if (snapshot->op != WIRE_SNAPSHOT_MAKE)
    run (core);
  else if (snapshot->step == WIRE_SNAPSHOT_RESERVE)
    finish_step (core, SNAPSHOT_RESERVED, 2);
  else {
    snapshot->phase = SNAPSHOT_HOLDING;
    snapshot->hold_ms = core->now_ms;
  }
}

static bool
may_hold (const struct core *core)
{
  return refusal (core) == REASON_NONE && wait_reason (core) == REASON_NONE;
}

/* All running writes have ended. */
static void
on_writes_ended (struct core *core)
{
  if (core->snapshot.step == WIRE_SNAPSHOT_HOLD)
    finish_step (core, SNAPSHOT_HELD, 1);
  else
    run (core);
}

/* In this phase, new writes are held back.  Creates the snapshot once the
 * running writes have ended.  If a precondition is no longer met, returns to
 * SNAPSHOT_WAITING, which lets the new writes proceed.
 */
static void
advance_holding (struct core *core)
{
  struct snapshot *snapshot = own (core);

  if (!may_hold (core))
    snapshot->phase = SNAPSHOT_WAITING;
  else if (!client_requests_any_write (core))
    on_writes_ended (core);
  else if (core->now_ms >= snapshot->deadline_ms)
    finish (core, WIRE_SNAPSHOT_NOT_NOW, REASON_SNAPSHOT_WRITES_HANG);
}

/* ---------------------------------------------------- creation in steps */

static void
advance_held (struct core *core)
{
  if (!may_hold (core))
    finish (core, WIRE_SNAPSHOT_ENDED, REASON_SNAPSHOT_HOLD_ENDED);
  else if (core->snapshot.step == WIRE_SNAPSHOT_COMMIT)
    run (core);
}

/* Begins the STEP HOLD or COMMIT of snapshot ID.  Returns false if the previous
 * step is no longer in effect.
 */
static bool
begin_step (struct core *core, enum wire_snapshot step, uint64_t id)
{
  struct snapshot *snapshot = own (core);

  if (!is_between_steps (core) || snapshot->id != id ||
      step != snapshot->step + 1)
    return false;
  snapshot->step = step;
  if (snapshot->phase == SNAPSHOT_FORWARDED)
    ask_primary (core, step);
  else if (step == WIRE_SNAPSHOT_HOLD)
    begin_waiting (core);
  return true;
}

static void
cancel (struct core *core, uint64_t id)
{
  if (core->snapshot.queued.id == id)
    own (core)->queued.id = 0;
  if (is_uncommitted (core) && core->snapshot.id == id)
    give_up (core, WIRE_SNAPSHOT_ENDED, REASON_SNAPSHOT_HOLD_ENDED);
}

/* ------------------------------------------------ for the administrator */

bool
snapshot_for_admin (struct core *core, const struct core_command *command)
{
  switch (command->snapshot) {
  case WIRE_SNAPSHOT_CANCEL:
    cancel (core, command->id);
    answer_admin (core, REASON_NONE);
    return true;
  case WIRE_SNAPSHOT_HOLD:
  case WIRE_SNAPSHOT_COMMIT:
    if (!begin_step (core, command->snapshot, command->id))
      answer_admin (core, REASON_SNAPSHOT_HOLD_ENDED);
    break;
  default:
    if (!snapshot_begin (core, command->snapshot, command->id, false))
      return false;
    own (core)->for_admin = true;
    if (command->size != 0)
      snapshot_set_size (core, command->size);
  }
  snapshot_advance (core);
  return true;
}

/* ------------------------------------------------------------ at the peer */

/* Carries out the peer's command.  The primary requests a new snapshot only
 * after this node has written all earlier frames.
 */
static void
on_peers_command (struct core *core, const struct wire_frame *frame)
{
  struct core_action *action;

  if (core->snapshot_link.busy) {
    /* The previous command has timed out on the peer, but still runs here. */
    answer_peer (core, frame->arg, WIRE_SNAPSHOT_BUSY);
    return;
  }
  if (frame->offset == WIRE_SNAPSHOT_MAKE &&
      (core->peering.relation != REL_SYNC || core_is_primary (core) ||
       core->record.primary == 0 ||
       core->target.applied_seq != core->target.rx_seq)) {
    link_error (core, REASON_BAD_SNAPSHOT);
    return;
  }
  link_of (core)->busy = true;
  link_of (core)->busy_ms = core->now_ms;
  link_of (core)->new_id = frame->offset == WIRE_SNAPSHOT_MAKE ? frame->arg : 0;
  action = action_emit (core, ACT_SNAPSHOT);
  action->slot = SNAPSHOT_FOR_PEER;
  action->seq = frame->arg;
  action->version = frame->offset;
  if (frame->offset == WIRE_SNAPSHOT_ROLLBACK)
    action->length = frame->seq;
}

void
snapshot_on_request (struct core *core, const struct wire_frame *frame)
{
  if (core->disk.failed)
    return;
  if (frame->offset > WIRE_SNAPSHOT_CANCEL ||
      (frame->arg == 0 && frame->offset != WIRE_SNAPSHOT_ROLLBACK)) {
    link_error (core, REASON_BAD_SNAPSHOT);
    return;
  }
  switch (frame->offset) {
  case WIRE_SNAPSHOT_ASK:
    own (core)->queued = (struct snapshot_queued){ frame->arg,
                                                   WIRE_SNAPSHOT_MAKE };
    break;
  case WIRE_SNAPSHOT_RESERVE:
    own (core)->queued = (struct snapshot_queued){ frame->arg,
                                                   WIRE_SNAPSHOT_RESERVE };
    break;
  case WIRE_SNAPSHOT_HOLD:
  case WIRE_SNAPSHOT_COMMIT:
    if (!core->snapshot.for_peer ||
        !begin_step (core, (enum wire_snapshot) frame->offset, frame->arg))
      answer_peer (core, frame->arg, WIRE_SNAPSHOT_ENDED);
    break;
  case WIRE_SNAPSHOT_CANCEL: cancel (core, frame->arg); break;
  default: on_peers_command (core, frame);
  }
}

/* Begins the backup's command if its turn has come. */
static bool
begin_queued (struct core *core)
{
  struct snapshot_queued queued = core->snapshot.queued;

  if (queued.id == 0 || !snapshot_begin (core, queued.op, queued.id, true))
    return false;
  own (core)->queued.id = 0;
  return true;
}

/* --------------------------------------------------------------- answers */

/* Handles the peer's answer to a snapshot command that this node has sent or
 * forwarded.
 */
void
snapshot_on_result (struct core *core, const struct wire_frame *frame)
{
  struct snapshot *snapshot = own (core);
  uint64_t result = frame->offset;

  /* Ignore a late answer to a command that has timed out. */
  if (!snapshot->peer_busy || frame->arg != snapshot->id)
    return;
  snapshot->peer_busy = false;
  snapshot->there = result;
  if (snapshot->phase != SNAPSHOT_ASKED)
    return;
  /* The primary's time limit for the next step is the shorter one. */
  if (result == WIRE_SNAPSHOT_OK && is_uncommitted (core))
    finish_step (core, SNAPSHOT_FORWARDED, 3);
  else {
    snapshot->held_ms = frame->length;
    finish (core, result, reason_of (result, false));
  }
}

void
snapshot_on_store_done (struct core *core, const struct core_event *event)
{
  struct snapshot *snapshot = own (core);

  if (event->slot == SNAPSHOT_OVERRULED) {
    overruled_snapshot_done (core, event->seq, event->error == 0);
    if (event->error != 0 && overruled_is_pending (core))
      link_pause_begin (core);
    return;
  }
  if (event->slot == SNAPSHOT_FOR_ME) {
    assert (snapshot->local_busy && event->seq == snapshot->id);
    snapshot->local_busy = false;
    snapshot->here = result_of (event->error);
    if (snapshot->op == WIRE_SNAPSHOT_MAKE)
      snapshot->held_ms = core->now_ms - snapshot->hold_ms;
    return;
  }
  if (event->link != core->link || core->phase != LINK_DECIDED ||
      !core->snapshot_link.busy)
    return;
  link_of (core)->busy = false;
  if (!core->disk.failed)
    answer_peer (core, event->seq, result_of (event->error));
}

void
snapshot_link_lost (struct core *core)
{
  struct snapshot *snapshot = own (core);

  *link_of (core) = (struct snapshot_link){ 0 };
  /* The peer did not confirm the new snapshot or the rollback, and could take
   * over without it.  So the operation counts as failed.
   */
  if (snapshot->phase == SNAPSHOT_RUNNING && snapshot->peer_busy &&
      (snapshot->op == WIRE_SNAPSHOT_MAKE ||
       (snapshot->op == WIRE_SNAPSHOT_ROLLBACK && snapshot->id != 0)) &&
      core->record.both)
    snapshot->there = WIRE_SNAPSHOT_NOT_NOW;
  snapshot->peer_busy = false;
  snapshot->queued.id = 0;
  if (snapshot->for_peer && is_uncommitted (core))
    snapshot->phase = SNAPSHOT_OFF; /* the next step cannot arrive */
  if (snapshot->phase == SNAPSHOT_ASKED ||
      snapshot->phase == SNAPSHOT_FORWARDED)
    finish (core, WIRE_SNAPSHOT_ERROR, REASON_SNAPSHOT_LINK_LOST);
}

/* Send the list of this node's snapshots to the peer. */
static void
send_list (struct core *core)
{
  struct core_action *action;

  if (core->snapshot_link.listed || core->phase != LINK_DECIDED ||
      core->disk.failed)
    return;
  link_of (core)->listed = true;
  action = link_send (core, WIRE_SNAPSHOTS);
  action->frame.arg = core->rollback;
  action->frame.offset = core->limit;
}

void
snapshot_on_store_changed (struct core *core, const struct core_event *event)
{
  bool is_resized = core->limit != event->bytes;

  rollback_note (core, event->seq, event->bytes);
  link_of (core)->listed = false;
  /* Disconnect the proxies. They reconnect at once and see the new size. */
  if (is_resized)
    client_requests_end_conns (core, false, ESHUTDOWN);
}

static void
advance_command (struct core *core)
{
  const struct snapshot *snapshot = &core->snapshot;

  if (snapshot->phase == SNAPSHOT_WAITING)
    advance_waiting (core);
  if (snapshot->phase == SNAPSHOT_HOLDING)
    advance_holding (core);
  if (snapshot->phase == SNAPSHOT_HELD)
    advance_held (core);
  if (snapshot->phase == SNAPSHOT_RUNNING && snapshot->local_due &&
      !snapshot->peer_busy)
    follow_peer (core);
  if (snapshot->phase == SNAPSHOT_RUNNING && !snapshot->local_busy &&
      !snapshot->peer_busy)
    finish_running (core);
  if (core->now_ms < snapshot->deadline_ms)
    return;
  if (is_between_steps (core))
    give_up (core, WIRE_SNAPSHOT_ENDED, REASON_SNAPSHOT_HOLD_ENDED);
  else if (snapshot->peer_busy && !snapshot->local_busy)
    give_up (core, WIRE_SNAPSHOT_ERROR, REASON_SNAPSHOT_TIMEOUT_THERE);
}

void
snapshot_advance (struct core *core)
{
  send_list (core);
  advance_command (core);
  if (begin_queued (core))
    advance_command (core);
}

uint64_t
snapshot_deadline (const struct core *core)
{
  return snapshot_runs (core) && core->now_ms < give_up_at (core)
    ? give_up_at (core)
    : UINT64_MAX;
}

/* ----------------------------------------------- what the peer has missed */

/* May this node resend the snapshot commands that the peer missed?  It may do
 * so only if its own copy is up to date.  Until then, the operator may need the
 * peer's snapshots to decide which copy to keep.
 */
bool
core_may_send_missed (const struct core *core)
{
  return core->phase == LINK_DECIDED &&
    (core->peering.relation == REL_SYNC ||
     core->peering.relation == REL_SOURCE) &&
    !core->disk.failed && !core->stopping &&
    core->record.data == DATA_CURRENT && !core->record.outdated &&
    !snapshot_runs (core);
}

bool
core_accepts_differences (const struct core *core)
{
  return core->phase == LINK_DECIDED;
}

uint32_t
core_difference_link (const struct core *core)
{
  return core_accepts_differences (core) && !core->disk.failed &&
      core->peering.relation == REL_SYNC && core->record.both &&
      core->resync.phase == SYNC_OFF
    ? core->link
    : 0;
}

/* Must this node forget the snapshot commands that the peer has confirmed?  It
 * must if its copy was discarded, perhaps for a restored one.  A backup that
 * resigned for a pause is outdated too, but the peer's history continues from
 * its copy, so its commands stay valid.
 */
bool
core_must_forget_missed (const struct core *core)
{
  if (!core->record.outdated)
    return false;
  return !core->record.both || core->record.doubt.given_up ||
    (core->phase == LINK_DECIDED &&
     !gen_knows (&core->peer.hello.record, gen_current (&core->record)));
}

void
snapshot_on_missed (struct core *core, const struct core_event *event)
{
  if (core_may_send_missed (core))
    repeat_at_peer (core, (enum wire_snapshot) event->version, event->seq);
}

/* Sends this node's rollback state if the peer's state differs.  This also
 * tells the peer when a rollback has finished.
 */
void
snapshot_repeat_rollback (struct core *core)
{
  if (rollback_is_due (core) && !snapshot_runs (core))
    snapshot_begin (core, WIRE_SNAPSHOT_ROLLBACK, core->rollback, false);
}

/* ----------------------------------------------------------- invariants */

void
snapshot_check (const struct core *core)
{
  const struct snapshot *snapshot = &core->snapshot;

  if (snapshot->phase == SNAPSHOT_RUNNING && snapshot->local_busy &&
      snapshot->op == WIRE_SNAPSHOT_MAKE)
    assert (!client_requests_any_write (core));
  if (snapshot->local_busy)
    assert (snapshot->phase == SNAPSHOT_RUNNING);
  if (snapshot->peer_busy)
    assert (core->phase == LINK_DECIDED && core->link == snapshot->link);
}
