/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resize.c: enlarges both copies of the volume.  The copies never shrink.  A
 * rollback can limit the volume to less than the size of its copies
 * (core->limit, see rollback.c).  A resize within the size of the copies only
 * raises that limit.
 *
 * A node grows in three steps, each durable before the next begins:
 *
 *   intent   the superblock says that the data file may be longer (grow_to)
 *   extend   the data file gets its length, the region map its pages (ACT_GROW)
 *   saving   the superblock has the new size
 *
 * Clients get the new size after the last step (core->size).  If
 * the node crashes before that, it shortens the file when it is started again.
 *
 * On a pair, the primary does the steps that can be undone, then the backup
 * does all three, then the primary does the last one:
 *
 *   primary: intent, extend                                     saving
 *                          |--resize-->                --resized-->| |
 *   backup:                            intent, extend, saving        |
 *                                                      <--resized----+
 *
 * So a primary with a backup advertises only a size that is durable on both
 * nodes.  A disk that is too small is found before either size has changed.  If
 * the link is lost, the backup continues: a larger copy does no harm.
 *
 * A solo node without a link does all three steps by itself.  The next
 * handshake waits for them.
 *
 * If the handshake shows that the copies differ in size, the nodes drop the
 * link.  They reconnect after the smaller copy has grown.  So two up-to-date
 * copies always have the same size, and no write is acknowledged beyond the end
 * of an up-to-date copy.  A solo node may acknowledge a write beyond the end of
 * its peer's copy, because that copy already counts as outdated.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/alone.h"
#include "core/state/etcd-key.h"
#include "core/state/grant.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/reconnect.h"
#include "core/state/reboot.h"
#include "core/state/record.h"
#include "core/state/role.h"
#include "core/state/rollback.h"
#include "core/structures/bitmaps.h"
#include "link-pause.h"
#include "resize.h"
#include "snapshot.h"

enum { RETRY_MS = 10000 }; /* delay before GROW_TO_MATCH is retried */

static struct grow *
own (struct core *core)
{
  return (struct grow *) &core->grow;
}

/* Makes the new size visible to clients.  The size must already be durable on
 * all up-to-date nodes.
 */
void
resize_publish (struct core *core)
{
  *(uint64_t *) &core->size = core->record.size; /* see OWNED */
}

/* Is this copy growing, or is a failed attempt being undone? */
bool
resize_runs (const struct core *core)
{
  return core->grow.phase != GROW_OFF;
}

static bool
asked_here (const struct core *core)
{
  return core->grow.cause == GROW_BY_OPERATOR;
}

static void
report_result (struct core *core, enum reason why)
{
  struct core_resize *view = &own (core)->view;

  if (!view->active)
    return;
  view->active = false;
  view->ended = why;
}

static void
emit_grow (struct core *core, uint64_t size)
{
  own (core)->begun_ms = core->now_ms;
  action_emit (core, ACT_GROW)->length = size;
}

/* Aborts the resize, and restores the old length of the data file. */
static void
undo (struct core *core)
{
  struct grow *grow = own (core);

  bitmaps_free (grow->room);
  grow->room = NULL;
  if (core->disk.failed)
    grow->phase = GROW_OFF; /* the next start shortens the file */
  else {
    grow->phase = GROW_UNDOING;
    emit_grow (core, core->record.size);
  }
}

/* Called when a failed store is used again.  Finishes what the failure has left
 * of a resize, as a restart would.
 */
void
resize_resume (struct core *core)
{
  resize_publish (core);
  if (core->record.grow_to != 0)
    undo (core);
}

static void
begin (struct core *core, enum grow_cause cause, uint64_t to)
{
  struct grow *grow = own (core);

  assert (grow->phase == GROW_OFF && grow->room == NULL);
  grow->phase = GROW_INTENT;
  grow->cause = cause;
  grow->to = to;
  grow->link = core->link;
  record_grow (core, to);
  grow->version = core->saving.version;
}

/* Records the new size.  Called when this node's data file and metadata file
 * have both been extended.
 */
static void
save (struct core *core)
{
  struct grow *grow = own (core);

  bitmaps_grow (core->bitmaps, grow->room);
  grow->room = NULL;
  record_grown (core, grow->to);
  grow->version = core->saving.version;
  grow->phase = GROW_SAVING;
}

/* ------------------------------------------------------------- the answer */

static bool
is_same_link (const struct core *core)
{
  return core->phase == LINK_DECIDED && core->link == core->grow.link &&
    core->peering.relation == REL_SYNC;
}

static void
send_to_peer (struct core *core, enum wire_resized result, uint64_t bytes)
{
  struct core_action *action = link_send (core, WIRE_RESIZED);

  action->frame.arg = result;
  action->frame.offset = bytes;
}

static enum wire_resized
result_of (int error, uint64_t bytes)
{
  if (error == 0)
    return WIRE_RESIZED_DONE;
  if (error == ENOSPC && bytes > 0)
    return WIRE_RESIZED_SMALL;
  if (error == ENOSPC || error == EFBIG || error == EDQUOT)
    return WIRE_RESIZED_SPACE;
  return error == E2BIG ? WIRE_RESIZED_MAP : WIRE_RESIZED_ERROR;
}

/* Converts RESULT to a reason.  HERE is true if RESULT is this node's. */
static enum reason
reason_of (uint64_t result, bool here)
{
  switch (result) {
  case WIRE_RESIZED_SMALL:
    return here ? REASON_DISK_SMALL_HERE : REASON_DISK_SMALL_THERE;
  case WIRE_RESIZED_SPACE:
    return here ? REASON_FILES_FULL_HERE : REASON_FILES_FULL_THERE;
  case WIRE_RESIZED_MAP: return REASON_REGION_SMALL;
  default: return here ? REASON_DISK_ERROR_HERE : REASON_DISK_ERROR_THERE;
  }
}

/* ---------------------------------------------------------- the operator */

/* Is this the only up-to-date copy, and is no peer connected? */
static bool
grows_alone (const struct core *core)
{
  const struct gen_record *record = &core->record;

  return record->data == DATA_CURRENT && !record->both && !record->outdated &&
    core->phase != LINK_DECIDED && !etcd_key_is_ahead (core);
}

static enum reason
alone_refusal (const struct core *core)
{
  if (alone_searching (core))
    return REASON_ALONE_SEARCHING;
  if (reboot_awaits_peer (core))
    return REASON_REBOOTED;
  return core->change.kind != GEN_NONE || etcd_key_is_undecided (core) ||
      core->stopping
    ? REASON_RESIZE_CHANGE_RUNS
    : REASON_NONE;
}

static enum reason
peer_refusal (const struct core *core)
{
  enum reason why = peering_out_of_sync (core);

  if (core->pause.here || core->pause.there)
    return link_pause_reason (core);
  if (core->phase != LINK_DECIDED)
    return REASON_RESIZE_NO_PEER;
  if (why != REASON_NONE)
    return why;
  if (core->peering.relation != REL_SYNC)
    return REASON_RESIZE_CREATING;
  if (core->record.primary == 0)
    return REASON_NO_PRIMARY;
  return core_is_primary (core) ? REASON_NONE : REASON_NOT_PRIMARY;
}

static enum reason
busy_refusal (const struct core *core)
{
  if (core->resync.phase != SYNC_OFF)
    return REASON_RESIZE_RECONCILING;
  if (core->verify.view.active && !core->verify.view.one_copy)
    return REASON_RESIZE_VERIFY;
  if (role_is_changing (core) || core->pause.resign_asked || core->stopping)
    return REASON_RESIZE_CHANGE_RUNS;
  return REASON_NONE;
}

static enum reason
pair_refusal (const struct core *core)
{
  enum reason why = peer_refusal (core);

  return why != REASON_NONE ? why : busy_refusal (core);
}

static void
begin_command (struct core *core, uint64_t to)
{
  /* The hello that was sent has the old size. */
  if (core->phase == LINK_HELLO)
    link_drop_now (core, REASON_GROWING_HERE);
  begin (core, grows_alone (core) ? GROW_ALONE : GROW_BY_OPERATOR, to);
}

/* The copies are large enough, but a rollback has limited the volume to a part
 * of them.  Raises this limit.  The added part is all zeros, because no client
 * can write there.
 */
static void
raise_limit (struct core *core)
{
  const struct grow *grow = &core->grow;

  if (core_size (core) == grow->view.to_bytes)
    report_result (core, REASON_NONE);
  else if (grow->raised)
    report_result (core,
                   core->snapshot.why != REASON_NONE ? core->snapshot.why
                                                     : REASON_NOT_SERVING);
  else {
    own (core)->raised = true;
    snapshot_begin (core, WIRE_SNAPSHOT_ROLLBACK, core->rollback, false);
    snapshot_set_size (core, grow->view.to_bytes);
    snapshot_advance (core);
  }
}

/* Starts a resize, which resize_advance continues.  Returns NONE, or why the
 * resize is refused.
 */
enum reason
resize_begin (struct core *core, const struct core_command *command)
{
  enum reason why;

  if (resize_runs (core))
    return REASON_RESIZE_RUNS;
  if (core->disk.failed || core->record.data == DATA_FAILED)
    return REASON_STORE_FAILED;
  if (command->size == core_size (core))
    return REASON_RESIZE_SAME;
  if (command->size < core_size (core))
    return REASON_RESIZE_SMALLER;
  if (command->size > INT64_MAX)
    return REASON_RESIZE_TOO_LARGE;
  why = rollback_reason (core);
  if (why == REASON_NONE)
    why = grows_alone (core) ? alone_refusal (core) : pair_refusal (core);
  if (why == REASON_NONE && grant_is_pending (core))
    why = REASON_BACKLOG;
  if (why != REASON_NONE)
    return why;
  own (core)->view = (struct core_resize){
    .active = true,
    .started_ms = core->now_ms,
    .from_bytes = core_size (core),
    .to_bytes = command->size,
  };
  own (core)->raised = false;
  if (command->size > core->size)
    begin_command (core, command->size);
  return REASON_NONE;
}

/* --------------------------------------------------- frames of the peer */

/* Handles the primary's request to grow this copy to TO bytes. The request is
 * only noted here, because this node may still be undoing a failed resize.
 */
void
resize_on_request (struct core *core, uint64_t to)
{
  if (core->peering.relation != REL_SYNC || core_is_primary (core) ||
      core->record.primary == 0 || to <= core->record.size || to > INT64_MAX ||
      core->grow.wanted != 0) {
    link_error (core, REASON_BAD_SIZE);
    return;
  }
  own (core)->wanted = to;
}

/* Handles the primary's report that it has made the new size durable too. */
static void
primary_has_grown (struct core *core, uint64_t result, uint64_t bytes)
{
  if (core->peering.relation != REL_SYNC || result != WIRE_RESIZED_DONE ||
      bytes > core->size || bytes < core->peer.hello.record.size)
    link_error (core, REASON_BAD_SIZE);
  else
    peering_peer_grown (core, bytes);
}

void
resize_on_result (struct core *core, uint64_t result, uint64_t bytes)
{
  struct grow *grow = own (core);

  /* Ignore the frame if this node's store failed, because the failure aborts
   * the resize.  The frame is not a protocol error: the peer sent it before
   * learning of the failure.
   */
  if (core->disk.failed)
    return;
  if (!core_is_primary (core)) {
    primary_has_grown (core, result, bytes);
    return;
  }
  if (grow->phase != GROW_ASKED || !is_same_link (core) ||
      (result == WIRE_RESIZED_DONE && bytes != grow->to)) {
    link_error (core, REASON_BAD_GROWTH);
    return;
  }
  if (result == WIRE_RESIZED_DONE) {
    peering_peer_grown (core, bytes);
    save (core);
    return;
  }
  grow->view.disk_bytes = result == WIRE_RESIZED_SMALL ? bytes : 0;
  report_result (core, reason_of (result, false));
  undo (core);
}

/* -------------------------------------------------------- at a handshake */

/* Called if the sizes still differ in a second handshake.  May this node serve
 * without the peer?  Yes, if it has the newer copy or was the primary.
 */
static bool
may_go_solo (const struct core *core, enum gen_verdict verdict)
{
  return verdict == GEN_SOURCE || verdict == GEN_DIVERGED ||
    verdict == GEN_ADOPT_MINE ||
    (verdict == GEN_SYNC && core_is_primary (core));
}

/* Called during the handshake.  If the copies differ in size, drops the link
 * and returns true.  The node with the smaller copy then enlarges that copy, so
 * that a later handshake can succeed.
 */
bool
resize_handshake (struct core *core, enum gen_verdict verdict)
{
  struct grow *grow = own (core);
  uint64_t peer_size = core->peer.hello.record.size;
  bool smaller = core->record.size < peer_size;
  bool again = grow->peer_size == peer_size;

  if (verdict >= GEN_REFUSE_VOLUME)
    return false;
  grow->peer_size = 0;
  if (peer_size == core->record.size)
    return false;
  grow->peer_size = peer_size;
  if (smaller && core->now_ms >= grow->retry_ms)
    begin (core, GROW_TO_MATCH, peer_size);
  if (again) {
    reconnect_refused (core, !may_go_solo (core, verdict));
    peering_refused (core,
                     !smaller                        ? REASON_SMALLER_THERE
                       : grow->failed != REASON_NONE ? grow->failed
                                                     : REASON_SMALLER_HERE);
  }
  link_drop_now (core, smaller ? REASON_SMALLER_HERE : REASON_SMALLER_THERE);
  return true;
}

/* Has extending the files taken half of dead_ms or more?  If so, this node
 * refuses new links, so that the peer retries later instead of waiting for the
 * handshake.
 */
bool
resize_is_long (const struct core *core)
{
  return core->grow.phase == GROW_EXTENDING &&
    core->now_ms - core->grow.begun_ms >= core->config.dead_ms / 2;
}

/* Called when the link is lost.  The primary aborts its resize, which cannot
 * finish without the backup.  A backup that has already begun to grow does not
 * abort.  Neither does a solo node, or a node that is growing because the
 * handshake showed that the peer's copy is larger.
 */
void
resize_link_lost (struct core *core)
{
  struct grow *grow = own (core);

  grow->wanted = 0;
  if (!resize_runs (core) || !asked_here (core) || grow->phase == GROW_SAVING ||
      grow->phase == GROW_UNDOING)
    return;
  report_result (core, REASON_RESIZE_LINK_LOST);
  if (grow->phase == GROW_EXTENDING)
    grow->cause = GROW_ABORTED;
  else
    undo (core);
}

/* ---------------------------------------------------------------- advance */

static void
grow_failed (struct core *core, int error, uint64_t bytes)
{
  struct grow *grow = own (core);
  enum wire_resized result = result_of (error, bytes);

  if (grow->cause == GROW_BY_PEER && is_same_link (core) && !core->disk.failed)
    send_to_peer (core, result, bytes);
  if (grow->cause == GROW_TO_MATCH) {
    grow->failed = reason_of (result, true);
    grow->retry_ms = core->now_ms + RETRY_MS;
    if (core->phase == LINK_NONE)
      peering_refused (core, grow->failed);
  }
  grow->view.disk_bytes = result == WIRE_RESIZED_SMALL ? bytes : 0;
  report_result (core, reason_of (result, true));
  undo (core);
}

void
resize_on_grown (struct core *core, const struct core_event *event)
{
  struct grow *grow = own (core);

  assert (grow->phase == GROW_EXTENDING || grow->phase == GROW_UNDOING);
  assert (grow->room == NULL);
  if (grow->phase == GROW_UNDOING) {
    bitmaps_free (event->room);
    grow->phase = GROW_OFF;
    if (event->error == 0)
      record_grow_undone (core);
    return;
  }
  grow->room = event->room;
  if (event->error != 0)
    grow_failed (core, event->error, event->bytes);
  else if (grow->cause == GROW_ABORTED || core->disk.failed) {
    report_result (core, REASON_STORE_FAILED);
    undo (core);
  }
  else if (asked_here (core))
    grow->phase = GROW_EXTENDED;
  else
    save (core);
}

/* Completes the resize, once the new size is durable on all copies involved. */
static void
finish (struct core *core)
{
  struct grow *grow = own (core);

  resize_publish (core);
  grow->phase = GROW_OFF;
  grow->failed = REASON_NONE;
  grow->retry_ms = 0;
  if ((grow->cause == GROW_BY_PEER || asked_here (core)) && is_same_link (core))
    send_to_peer (core, WIRE_RESIZED_DONE, core->size);
  if (grow->cause == GROW_TO_MATCH && core->phase == LINK_NONE) {
    peering_refused (core, REASON_NONE);
    reconnect_now (core);
  }
  if (core->limit == 0)
    report_result (core, REASON_NONE);
  /* Disconnect the proxies. They reconnect at once and see the new size. */
  client_requests_end_conns (core, false, ESHUTDOWN);
}

void
resize_advance (struct core *core)
{
  struct grow *grow = own (core);

  if (core->disk.failed && resize_runs (core) &&
      grow->phase != GROW_EXTENDING && grow->phase != GROW_UNDOING) {
    report_result (core, REASON_STORE_FAILED);
    undo (core);
  }
  if (grow->phase == GROW_OFF && grow->wanted != 0 && !core->disk.failed) {
    begin (core, GROW_BY_PEER, grow->wanted);
    grow->wanted = 0;
  }
  if (grow->phase == GROW_INTENT && core->saving.durable >= grow->version) {
    grow->phase = GROW_EXTENDING;
    emit_grow (core, grow->to);
  }
  if (grow->phase == GROW_EXTENDED) {
    grow->phase = GROW_ASKED;
    link_send (core, WIRE_RESIZE)->frame.arg = grow->to;
  }
  if (grow->phase == GROW_SAVING && core->saving.durable >= grow->version)
    finish (core);
}

/* Starts the snapshot command that raises the limit, or reports its result. */
void
resize_advance_limit (struct core *core)
{
  while (!resize_runs (core) && core->grow.view.active && !snapshot_runs (core))
    raise_limit (core);
}

/* ----------------------------------------------------------- invariants */

void
resize_check (const struct core *core)
{
  const struct grow *grow = &core->grow;
  const struct gen_record *record = &core->record;
  uint64_t there = core->peer.hello.record.size;

  assert (core->size <= record->size);
  /* Otherwise no event may follow that ends the command. */
  if (grow->view.active)
    assert (resize_runs (core) || snapshot_runs (core));
  assert (bitmaps_size (core->bitmaps) == record->size);
  assert (record->grow_to == 0 || record->grow_to > record->size);
  if (record->size > core->size)
    assert (grow->phase == GROW_SAVING || core->disk.failed);
  if (grow->phase == GROW_EXTENDED || grow->phase == GROW_ASKED)
    assert (asked_here (core) && is_same_link (core) && core_is_primary (core));
  if (grow->room != NULL)
    assert (grow->phase == GROW_EXTENDED || grow->phase == GROW_ASKED);
  if (core->phase == LINK_HELLO)
    assert (!resize_runs (core) && core->size == record->size);
  if (core->phase != LINK_DECIDED)
    return;
  /* The copies of linked nodes have the same size, except during a resize, when
   * the backup grows before the primary.
   */
  if (core->peering.relation == REL_SYNC && core_is_primary (core))
    assert (core->size <= there);
  if (core->peering.relation == REL_SOURCE ||
      core->peering.relation == REL_TARGET)
    assert (record->size == there);
}
