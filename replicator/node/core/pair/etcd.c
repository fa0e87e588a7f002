/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd.c: implements arbiter=etcd.  The volume's key in etcd holds the newest
 * generation, and a node creates a generation by updating that key.
 *
 * In each step, the node derives from its state which generation it wants.  It
 * creates that generation as follows:
 *
 *   1. It reads the key.  It also tries to connect to the peer, and continues
 *      only if the connection or the handshake fails.  This check is skipped if
 *      the peer is linked, or reported that it cannot serve.
 *   2. It durably records an attempt: the new id, and the key's revision.
 *   3. It repeats the same compare-and-swap until the result is definite.
 *   4. The attempt becomes the new generation, or is dropped.
 *
 * From step 2 until the end, the node sends no hello (role_is_drained) and
 * creates no other generation.  Before step 2, the key is unchanged, so the
 * node can stop at any time.
 *
 * Only one etcd request is in flight at a time.  Each has a number (its
 * ticket), so that late answers to earlier requests can be ignored.
 */
#include <errno.h>

#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/internal.h"
#include "core/state/action.h"
#include "core/state/disk.h"
#include "core/state/etcd-key.h"
#include "core/state/generation-change.h"
#include "core/state/holder.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/peering.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/resync-progress.h"
#include "core/state/role.h"
#include "etcd.h"
#include "new-generation.h"

enum {
  WAIT_MAX_MS = 1000, /* longest delay between retries */
};

static struct etcd *
own (struct core *core)
{
  return (struct etcd *) &core->etcd;
}

/* If the previous process left an unfinished attempt to create a generation,
 * assume that its request may have reached etcd.
 */
void
etcd_init (struct core *core)
{
  own (core)->sent = etcd_key_is_undecided (core);
}

void
etcd_start (struct core *core)
{
  own (core)->start_ms = core->now_ms;
  /* After a change to arbiter=client, an unfinished attempt would block the
   * handshake permanently.  No client was served in its generation.
   */
  if (!core_uses_etcd (core) && etcd_key_is_undecided (core))
    record_attempt_failed (core);
}

static struct core_action *
send_request (struct core *core, enum core_action_type type,
              enum etcd_swap swap)
{
  struct core_action *action = action_emit (core, type);
  struct etcd *etcd = own (core);

  assert (!etcd->in_flight);
  etcd->in_flight = true;
  etcd->swap = swap;
  action->version = ++etcd->ticket;
  return action;
}

/* --------------------------------------------------- what the key holds */

/* Builds the value that represents the generation GEN in the etcd key. */
static struct arbiter_value
value_of (const struct gen_record *record, const struct generation *gen,
          struct gen_id parent, uint64_t primary, bool both)
{
  return (struct arbiter_value){
    .volume = record->volume,
    .gen = gen->gen,
    .parent = parent,
    .kind = gen->kind,
    .maker = record->node,
    .primary = primary,
    .members = { record->node, both ? record->peer : 0 },
  };
}

struct arbiter_value
core_arbiter_value_of (const struct gen_record *record)
{
  struct gen_id none = { 0, 0 };

  return value_of (record, &record->history[0],
                   record->history_count > 1 ? record->history[1].gen : none,
                   record->primary, record->both);
}

const struct arbiter_value *
core_arbiter_value (const struct core *core)
{
  return &core->etcd.value;
}

/* ------------------------------------------------- the wanted generation */

/* Is the peer linked, or has it reported that it cannot serve?  If so, this
 * node may create a generation without first trying to reach the peer, and even
 * if the etcd key is missing or outdated.
 */
static bool
agreed (const struct core *core)
{
  return core->phase == LINK_DECIDED || core->alone.consent;
}

/* With primary=holder, returns the time until which this node lets the node on
 * the holder's host ask etcd first.  After a network cut, the holder can reach
 * only that node.  A peer that has closed the link is not cut off.
 */
static uint64_t
head_start_end_ms (const struct core *core)
{
  bool is_cut = core->peer.lost == REASON_PEER_SILENT ||
    !core->lease.peer_resigned;

  if (core->config.primary != PRIMARY_HOLDER || !is_cut ||
      holder_is_free (core) || holder_is_here (core))
    return 0;
  return core_add_time (core->etcd.linked_ms, core->config.grace_ms);
}

static enum gen_kind
wanted_alone (const struct core *core)
{
  const struct gen_record *record = &core->record;

  if (!record->both || record_needs_peer (core) || record->doubt.given_up)
    return GEN_NONE;
  if (core->alone.consent)
    return core_is_primary (core) ? GEN_SOLO : GEN_TAKEOVER;
  if (core->pause.here || core->now_ms < head_start_end_ms (core))
    return GEN_NONE;
  /* A node that has just started gives its peer grace_ms to start, too. */
  if (core->peer.lost == REASON_NONE &&
      core->now_ms < core->etcd.start_ms + core->config.grace_ms)
    return GEN_NONE;
  if (core_is_primary (core))
    return GEN_SOLO;
  if (core->config.takeover == TAKEOVER_MANUAL ||
      core->now_ms < lease_free_ms (core))
    return GEN_NONE;
  return GEN_TAKEOVER;
}

static enum gen_kind
wanted_linked (const struct core *core)
{
  if (core->peering.relation == REL_SYNC)
    return core->peering.switch_granted ? GEN_SWITCH : GEN_NONE;
  if (core->peering.relation != REL_SOURCE)
    return GEN_NONE;
  /* The peer needs a resync, but the record still counts both copies as up to
   * date.  This node may go solo once the resync reaches SYNC_COPY.  By then,
   * the peer has durably marked its copy as outdated, so it cannot take over.
   */
  if (core->record.both)
    return core->resync.phase == SYNC_COPY ? GEN_SOLO : GEN_NONE;
  return core->resync.phase == SYNC_DRAIN &&
      core->stream.acked_seq >= core->resync.drain_seq
    ? GEN_JOIN
    : GEN_NONE;
}

static enum gen_kind
wanted_generation (const struct core *core)
{
  if (core->record.data != DATA_CURRENT || core->disk.failed ||
      core->stopping || core->change.kind != GEN_NONE ||
      !record_is_saved (core))
    return GEN_NONE;
  if (core->phase == LINK_NONE)
    return wanted_alone (core);
  if (core->phase == LINK_DECIDED)
    return wanted_linked (core);
  /* A peer whose disk hangs accepts each connection, but never finishes the
   * handshake.  So a new link must not restart the steps.
   */
  return core->etcd.wanted == wanted_alone (core) ? core->etcd.wanted
                                                  : GEN_NONE;
}

/* ------------------------------------------------------------- attempts */

/* Records the id of the wanted generation.  The request to etcd is sent when
 * the record is durable.
 */
static void
begin_attempt (struct core *core, enum gen_kind kind)
{
  record_attempt (core, kind);
  own (core)->version = core->saving.version;
  own (core)->wanted = GEN_NONE;
  own (core)->allowed = false;
  own (core)->sent = false;
  own (core)->agreed = agreed (core);
  generation_change_bind_link (core);
  peering_switch_granted (core, false);
}

/* Called when etcd has not created the requested generation, and never will. */
static void
attempt_failed (struct core *core)
{
  bool was_switch = core->record.attempt.kind == GEN_SWITCH;

  record_attempt_failed (core);
  if (was_switch && core->change.link == core->link)
    link_drop_now (core, REASON_ETCD_SWITCH_LOST);
}

/* Called when etcd has created the requested generation. */
static void
attempt_done (struct core *core)
{
  enum gen_kind kind = (enum gen_kind) core->record.attempt.kind;
  bool here = core->phase == LINK_DECIDED && core->change.link == core->link;

  record_attempt_done (core);
  etcd_key_set_mine (core);
  if (core->record.data != DATA_CURRENT)
    return;
  if (kind == GEN_JOIN && here && core->resync.phase == SYNC_DRAIN)
    resync_progress_join (core);
  else if (kind == GEN_JOIN)
    client_requests_end_conns (core, false, ESHUTDOWN);
  new_generation_enter (core, kind);
  if (core->etcd.agreed && !gen_keeps_both (kind))
    record_confirm (core);
}

/* Asks etcd to create the recorded generation; every retry uses the same id.
 * If this copy has failed in the meantime, that generation would keep the peer
 * from serving.  In that case the node rewrites the current generation instead,
 * which changes the key's revision so that the earlier request cannot succeed.
 */
static void
send_attempt (struct core *core)
{
  struct etcd *etcd = own (core);
  const struct gen_record *record = &core->record;
  bool cancels = record->data != DATA_CURRENT;

  if (etcd->in_flight || core->now_ms < etcd->next_ms)
    return;
  if (cancels)
    etcd->value = core_arbiter_value_of (record);
  else if (core->saving.durable < etcd->version)
    return;
  else
    etcd->value = value_of (record, &record->attempt, gen_current (record),
                            record->node,
                            gen_keeps_both (record->attempt.kind));
  send_request (core, ACT_KEY_CAS, cancels ? SWAP_CANCEL : SWAP_ATTEMPT)
    ->seq = record->attempt_revision;
}

/* -------------------------------------------------------------- answers */

static void
back_off (struct core *core)
{
  struct etcd *etcd = own (core);

  etcd->wait_ms = etcd->wait_ms == 0 ? CORE_ARBITER_WAIT_MS : etcd->wait_ms * 2;
  if (etcd->wait_ms > WAIT_MAX_MS)
    etcd->wait_ms = WAIT_MAX_MS;
  etcd->next_ms = core->now_ms + etcd->wait_ms;
}

static void
on_attempt_answer (struct core *core, const struct arbiter_answer *answer)
{
  const struct gen_record *record = &core->record;

  switch (answer->result) {
  case ARBITER_DONE:
    if (core->etcd.swap == SWAP_CANCEL)
      attempt_failed (core);
    else
      attempt_done (core);
    break;
  case ARBITER_CONFLICT:
    if (answer->understood && answer->value.volume == record->volume &&
        gen_id_equal (answer->value.gen, record->attempt.gen))
      attempt_done (core);
    else
      attempt_failed (core);
    break;
  case ARBITER_UNKNOWN: own (core)->sent = true; break;
  case ARBITER_UNREACHABLE:
    /* If no earlier try can have reached etcd either, it is safe to give up. */
    if (!core->etcd.sent)
      attempt_failed (core);
    break;
  }
}

/* Adopts a generation found in etcd.  This node granted a switchover, and the
 * peer created the generation for it.  But the link was lost before the peer
 * could report the generation.  No client has been served in it yet.  A
 * restarted node does not remember the grant, so it waits instead of adopting.
 */
static void
adopt_from_key (struct core *core, const struct arbiter_value *value)
{
  record_adopt_switch (core, value->gen);
  client_requests_end_conns (core, true, ESHUTDOWN);
  generation_change_await (core, GEN_SWITCH, true);
}

/* Called when the contents of the etcd key rule out the generation that this
 * node wants to create.  The node tries again after WAIT_MAX_MS.
 */
static void
refuse_wanted (struct core *core)
{
  own (core)->next_ms = core->now_ms + WAIT_MAX_MS;
  if (core->peering.switch_granted)
    link_drop_now (core, REASON_ETCD_SWITCH_BARRED);
  if (etcd_key_is_later (core))
    client_requests_end_conns (core, true, ESHUTDOWN);
}

/* May this node replace the generation that it has read from the key? */
static bool
may_replace_key (const struct core *core)
{
  switch (core->etcd_key.state) {
  case KEY_MINE: return true;
  case KEY_ABSENT:
  case KEY_OLDER: return agreed (core);
  /* The peer created this generation for a switchover, and was then restored
   * to an earlier state.  This node never entered the generation, so no write
   * was acknowledged in it.
   */
  case KEY_PEER_SWITCH:
    return core->phase == LINK_DECIDED && core->peering.relation == REL_SOURCE;
  default: return false;
  }
}

static void
on_read (struct core *core, const struct arbiter_answer *answer)
{
  struct etcd *etcd = own (core);
  enum gen_kind wanted = wanted_generation (core);

  if (wanted == GEN_NONE || wanted != etcd->wanted)
    return;
  etcd->queried = true;
  if (answer->result != ARBITER_DONE) {
    if (core->peering.switch_granted)
      link_drop_now (core, REASON_ETCD_SWITCH_UNREACHED);
    return;
  }
  if (core->phase == LINK_NONE && role_is_drained (core) &&
      core->etcd_key.state == KEY_PEER_SWITCH) {
    adopt_from_key (core, &answer->value);
    return;
  }
  etcd->allowed = may_replace_key (core);
  if (!etcd->allowed)
    refuse_wanted (core);
}

void
etcd_on_answer (struct core *core, const struct core_event *event)
{
  const struct arbiter_answer *answer = event->arbiter;
  struct etcd *etcd = own (core);

  if (!etcd->in_flight || event->version != etcd->ticket)
    return;
  etcd->in_flight = false;
  etcd_key_note_answer (core, answer, etcd->swap != SWAP_NONE);
  if (core->etcd_key.reached) {
    etcd->wait_ms = 0;
    etcd->next_ms = core->now_ms;
    if (etcd_key_is_ahead (core))
      client_requests_end_conns (core, true, ESHUTDOWN);
  }
  else
    back_off (core);
  etcd->probe_ms = core->etcd_key.reached ? core->now_ms + CORE_PROBE_MS
                                          : etcd->next_ms;
  etcd->shared_probe_ms = core->now_ms +
    (core->etcd_key.reached ? CORE_SHARED_PROBE_MS : CORE_PROBE_MS);
  if (etcd->swap == SWAP_ATTEMPT || etcd->swap == SWAP_CANCEL)
    on_attempt_answer (core, answer);
  else if (etcd->swap == SWAP_NONE) {
    etcd->read_done = etcd->ticket;
    on_read (core, answer);
  }
}

/* ----------------------------------------------------- after each event */

/* Should this node write the present generation to a missing or old key?  Only
 * one node of a pair in sync does so, and it does not wait for the result.
 *
 * A solo node replaces an old key too.  Otherwise, an etcd that was restored
 * from a backup would let the outdated peer take over.
 */
static bool
should_publish (const struct core *core)
{
  const struct gen_record *record = &core->record;

  if (!record->both)
    return core->etcd_key.state == KEY_OLDER && core_may_serve (core);
  return core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC &&
    core->peering.peer_joined && core->change.kind == GEN_NONE &&
    record_is_saved (core) && core->peering.switching == SWITCH_NONE &&
    !core->peering.switch_granted &&
    (record->primary == 0 ? record->node < record->peer
                          : core_is_primary (core)) &&
    (core->etcd_key.state == KEY_ABSENT || core->etcd_key.state == KEY_OLDER);
}

static void
publish (struct core *core)
{
  own (core)->value = core_arbiter_value_of (&core->record);
  send_request (core, ACT_KEY_CAS, SWAP_PUBLISH)->seq = core->etcd_key.revision;
  etcd_key_forget (core);
}

/* Schedules a read of the key.  Returns the serial number of that read, which
 * the caller can pass to etcd_read_done.
 */
uint64_t
etcd_read_soon (struct core *core)
{
  own (core)->probe_ms = own (core)->shared_probe_ms = core->now_ms;
  return core->etcd.ticket + 1;
}

bool
etcd_read_done (const struct core *core, uint64_t number)
{
  return core->etcd.read_done >= number;
}

/* Before this node serves alone, it tries once more to reach its peer.  If the
 * peer has paused the link, the regular attempts are enough.
 */
static void
probe_peer (struct core *core)
{
  if (agreed (core))
    own (core)->attempt = 0;
  else if (core->pause.there)
    own (core)->attempt = reconnect_next (core);
  else
    own (core)->attempt = reconnect_ask (core);
}

static bool
may_begin_attempt (const struct core *core)
{
  if (core->phase != LINK_NONE)
    return core->phase == LINK_DECIDED;
  if (!agreed (core) && !reconnect_has_failed (core, core->etcd.attempt))
    return false;
  return role_is_drained (core) && flush_is_synced (core) && !disk_hangs (core);
}

static void
follow_wanted (struct core *core)
{
  struct etcd *etcd = own (core);

  if (etcd->allowed && may_begin_attempt (core)) {
    begin_attempt (core, etcd->wanted);
    return;
  }
  /* The wait can be long.  The status and commands need the current key. */
  if (core->phase == LINK_NONE && core->now_ms >= etcd->probe_ms)
    etcd->allowed = false;
  if (etcd->allowed || etcd->in_flight || core->now_ms < etcd->next_ms)
    return;
  send_request (core, ACT_KEY_READ, SWAP_NONE);
  /* The peer's switchover can only be adopted while there is no link. */
  if (reconnect_has_failed (core, etcd->attempt) &&
      core->etcd_key.state != KEY_PEER_SWITCH)
    probe_peer (core);
}

/* A check costs two TLS handshakes.  Nodes in sync need no answer, so in a
 * cluster they ask rarely, and add little load to an etcd that is slow.
 */
static uint64_t
next_probe_ms (const struct core *core)
{
  bool can_wait = core->config.shares_etcd && core->phase == LINK_DECIDED &&
    core->peering.relation == REL_SYNC &&
    (core->etcd_key.state == KEY_MINE || !core->etcd_key.reached);

  return can_wait ? core->etcd.shared_probe_ms : core->etcd.probe_ms;
}

static bool
uses_etcd (const struct core *core)
{
  return core_uses_etcd (core) && core->record.volume != 0 && !core->stopping &&
    (!core->disk.failed || etcd_key_is_undecided (core));
}

void
etcd_advance (struct core *core)
{
  struct etcd *etcd = own (core);
  enum gen_kind wanted;

  if (!uses_etcd (core))
    return;
  if (core->phase == LINK_DECIDED)
    etcd->linked_ms = core->now_ms;
  if (etcd_key_is_undecided (core)) {
    send_attempt (core);
    return;
  }
  wanted = wanted_generation (core);
  if (wanted != etcd->wanted) {
    etcd->wanted = wanted;
    etcd->allowed = etcd->queried = false;
    if (core->etcd_key.reached)
      etcd->next_ms = core->now_ms;
    if (wanted != GEN_NONE)
      probe_peer (core);
  }
  if (wanted != GEN_NONE)
    follow_wanted (core);
  else if (!etcd->in_flight && core->now_ms >= etcd->next_ms) {
    if (core->etcd_key.reached && should_publish (core))
      publish (core);
    else if (core->now_ms >= next_probe_ms (core))
      send_request (core, ACT_KEY_READ, SWAP_NONE);
  }
}

static void
lower_deadline (const struct core *core, uint64_t time_ms,
                uint64_t *deadline_ms)
{
  if (time_ms > core->now_ms && time_ms < *deadline_ms)
    *deadline_ms = time_ms;
}

/* Returns the next time at which an etcd request is due, or at which a grace
 * period ends and this node may want a new generation.
 */
uint64_t
etcd_deadline (const struct core *core)
{
  const struct etcd *etcd = &core->etcd;
  uint64_t deadline_ms = UINT64_MAX;

  if (!uses_etcd (core))
    return UINT64_MAX;
  if (!etcd->in_flight) {
    lower_deadline (core, etcd->next_ms, &deadline_ms);
    if (etcd->wanted == GEN_NONE || etcd->allowed)
      lower_deadline (core, next_probe_ms (core), &deadline_ms);
  }
  if (core->phase == LINK_NONE && core->record.both) {
    lower_deadline (core, lease_free_ms (core), &deadline_ms);
    lower_deadline (core, head_start_end_ms (core), &deadline_ms);
    lower_deadline (core, core->etcd.start_ms + core->config.grace_ms,
                    &deadline_ms);
  }
  return deadline_ms;
}

/* Is this node unable to serve until etcd, the peer or the operator acts?  Then
 * a client is refused at once, so that it tries the other node.
 */
bool
etcd_refuses (const struct core *core)
{
  const struct etcd *etcd = &core->etcd;

  if (core->config.takeover == TAKEOVER_MANUAL && !core_is_primary (core) &&
      !core->alone.consent)
    return true;
  if (!etcd->queried || etcd_key_is_undecided (core))
    return false;
  return !core->etcd_key.reached || etcd_key_is_later (core) ||
    core->etcd_key.state == KEY_ABSENT || core->etcd_key.state == KEY_OLDER ||
    core->etcd_key.state == KEY_FOREIGN;
}

/* The part of etcd_reason that applies while the nodes are linked. */
static enum reason
pair_reason (const struct core *core)
{
  const struct etcd *etcd = &core->etcd;
  bool missed = etcd->read_done > 0 && !core->etcd_key.reached;
  bool source = core->peering.relation == REL_SOURCE;

  if (!source && core_is_primary (core) && !lease_is_available (core))
    return REASON_ETCD_LEASE_OVER;
  if (source ? etcd->wanted == GEN_NONE : core->resync.phase != SYNC_OFF)
    return REASON_NONE;
  if (missed)
    return source ? REASON_ETCD_JOIN_UNREACHED : REASON_ETCD_SYNC_UNREACHED;
  return etcd_key_is_later (core) ? REASON_ETCD_BOTH_BEHIND : REASON_NONE;
}

/* If etcd or the lease explains this node's state, returns the reason to show
 * in the status.  Otherwise returns NONE.
 */
enum reason
etcd_reason (const struct core *core)
{
  const struct etcd *etcd = &core->etcd;

  if (!core_uses_etcd (core) || core->record.data != DATA_CURRENT ||
      record_needs_peer (core))
    return REASON_NONE;
  if (core->phase == LINK_DECIDED &&
      (core->peering.relation == REL_SYNC ||
       core->peering.relation == REL_SOURCE))
    return pair_reason (core);
  if (etcd_key_is_ahead (core))
    return core->etcd_key.state == KEY_OWN_CHILD ? REASON_ETCD_FORGOT
                                                 : REASON_ETCD_PEER_AHEAD;
  if (!core->record.both)
    return lease_holds (core) ? REASON_NONE : REASON_ETCD_TOOK_OVER;
  if (etcd_key_is_undecided (core))
    return REASON_ETCD_ATTEMPT;
  if (core->phase != LINK_NONE)
    return REASON_NONE;
  if (etcd->queried && !core->etcd_key.reached)
    return REASON_ETCD_ALONE_UNREACHED;
  switch (etcd->queried ? core->etcd_key.state : KEY_UNREAD) {
  case KEY_AHEAD: return REASON_ETCD_PEER_AHEAD;
  case KEY_OWN_CHILD: return REASON_ETCD_FORGOT;
  case KEY_ABSENT:
  case KEY_OLDER: return REASON_ETCD_UNKNOWN_GENERATION;
  case KEY_FOREIGN: return REASON_ETCD_FOREIGN_KEY;
  default: break;
  }
  if (core->config.takeover == TAKEOVER_MANUAL && !core_is_primary (core))
    return REASON_ETCD_MANUAL;
  return lease_wait_ms (core) > 0 ? REASON_ETCD_LEASE_WAITS : REASON_NONE;
}

void
etcd_check (const struct core *core)
{
  const struct gen_record *record = &core->record;

  if (!core_uses_etcd (core)) {
    assert (!core->etcd.in_flight);
    assert (core->etcd.ticket == 0);
    return;
  }
  if (core->etcd.allowed)
    assert (core->etcd.wanted != GEN_NONE);
  if (!etcd_key_is_undecided (core))
    return;
  /* While the outcome of a request to create a generation in etcd is unknown,
   * the node sends no hello and creates no other generation.
   */
  assert (record->attempt.gen.epoch == gen_current (record).epoch + 1);
  assert (core->change.kind == GEN_NONE);
  assert (core->phase != LINK_HELLO);
  assert (record->data == DATA_CURRENT || record->data == DATA_FAILED);
  if (core->etcd.in_flight && core->etcd.swap == SWAP_ATTEMPT)
    assert (core->saving.durable >= core->etcd.version || core->disk.failed);
}
