/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-accept.c: accepts or refuses the connections of clients.  A client
 * that connects waits until the node knows the answer.  That may take a round
 * trip to the peer, a switchover, or a new solo generation.
 *
 * An accepted session belongs to the present generation and ends with it
 * (invariants I2 and I7 in docs/dev/architecture.md).
 *
 * The rules of arbiter=client, where a proxy "shows" (sends in its export name)
 * the newest generation in which it was served:
 *
 *   The proxy shows a generation that this copy does not know: refused, the
 *   copy may be outdated.
 *
 *   Primary with a link: accepted.  If the client shows no generation, only
 *   after a round trip to the backup.
 *
 *   Backup with a link: refused.  If the client cannot reach the primary, the
 *   backup first asks for the primary's role, at most once a second.
 *
 *   No link, and both copies still count as up to date: if a proxy shows a
 *   generation, the node tries to reach the peer.  If that fails, the node
 *   creates a solo generation and accepts the proxy.  The generation records
 *   this proxy's client id, and is reserved for that client.  Clients that show
 *   no generation are refused, except with takeover=any.
 *
 *   Solo: accepted if this node already served a client in the present
 *   generation, or if the proxy shows a generation.  If the present generation
 *   is reserved for another client, the node first creates a generation that
 *   any client may use.
 *
 * With clients=one, holder.c restricts which proxy may make a node serve alone.
 * While the volume has no holder, a proxy need not show a generation.  After a
 * boot, reboot.c decides first.
 *
 * With arbiter=etcd a client cannot make a node serve alone (etcd.c).
 */
#include "core/commands/link-pause.h"
#include "core/commands/status-view.h"
#include "core/commands/switchover.h"
#include "core/internal.h"
#include "core/pair/etcd.h"
#include "core/pair/liveness.h"
#include "core/pair/new-generation.h"
#include "core/state/action.h"
#include "core/state/alone.h"
#include "core/state/client-sessions.h"
#include "core/state/conns.h"
#include "core/state/disk.h"
#include "core/state/etcd-key.h"
#include "core/state/grant.h"
#include "core/state/holder.h"
#include "core/state/reboot.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/role.h"
#include "core/state/rollback.h"
#include "core/state/writer.h"
#include "client-accept.h"
#include "client-requests.h"
#include "flush.h"

/* Less than the proxy's ROUTE_OPEN_MS. */
enum { PROXY_ANSWER_MS = 2500 };

enum open_verdict { OPEN_NO, OPEN_WAIT, OPEN_YES };

struct open_answer {
  enum open_verdict verdict;
  enum reason reason;
};

#define ANSWER(v, r) ((struct open_answer){ (v), (r) })

static bool
older_session_runs (const struct core *core, const struct core_open *open)
{
  uint32_t i;

  for (i = 0; i < CORE_CONNS_MAX; i++) {
    const struct conn *conn = &core->conns.list[i];

    if ((conn->state == CONN_OPEN || conn->state == CONN_ENDED) &&
        conn->open.proxied && conn->open.client == open->client &&
        conn->open.session < open->session && conn->requests > 0)
      return true;
  }
  return false;
}

/* Is the present generation reserved for this client?  That is the case if the
 * node created the generation in order to accept this client's proxy.
 */
static bool
is_made_for (const struct core *core, const struct core_open *open)
{
  return open->proxied && core->record.history[0].client == open->client;
}

/* Creates a generation in which this node serves alone.  If there is no link,
 * one more attempt to reach the peer must fail first.  OWN is true if the
 * generation is reserved for this client.
 */
static struct open_answer
open_by_new_generation (struct core *core, struct conn *conn, bool own)
{
  bool alone_with_link = !core->record.both && core->phase == LINK_DECIDED;
  bool mine = core_is_primary (core);

  if (!alone_with_link) {
    if (core->phase != LINK_NONE || !role_is_drained (core))
      return ANSWER (OPEN_WAIT, REASON_LINK_CHANGING);
    if (!flush_is_synced (core))
      return ANSWER (OPEN_WAIT, REASON_OPEN_FLUSHING);
    if (conn->attempt == 0)
      conn->attempt = reconnect_ask (core);
    if (reconnect_found_newer (core, conn->attempt))
      return ANSWER (OPEN_NO,
                     core->peer.refused != REASON_NONE
                       ? core->peer.refused
                       : REASON_PAUSED_PEER_NEWER);
    if (!reconnect_has_failed (core, conn->attempt))
      return ANSWER (OPEN_WAIT, REASON_OPEN_CONNECTING);
  }
  else if (core->resync.phase == SYNC_JOIN)
    return ANSWER (OPEN_WAIT, REASON_JOINING_THERE);
  own = own && conn->open.proxied;
  new_generation_begin (core, mine ? GEN_SOLO : GEN_TAKEOVER,
                        own ? conn->open.client : 0,
                        own ? conn->open.session : 0);
  return ANSWER (OPEN_WAIT, REASON_OPEN_GENERATION);
}

/* Called when a second client connects while the solo generation is reserved
 * for the first client.  Creates a generation that any client may use, so that
 * the second client can be accepted.  The reserved generation would not be
 * safe: it is discarded if the first client moves to the peer before this node
 * answers any of its requests (generation.c).  The second client's writes would
 * then be lost.  The new one cannot be discarded, so it must not come while the
 * second client has to wait for the first one anyway.
 */
static struct open_answer
open_to_others (struct core *core, struct conn *conn)
{
  if (grant_delays (core, &conn->open))
    return ANSWER (OPEN_WAIT, REASON_BACKLOG);
  bool answered = core->record.answered;
  struct open_answer answer = open_by_new_generation (core, conn, false);

  if (answered)
    record_confirm (core);
  return answer;
}

static struct open_answer
refuse_promotion (const struct conn *conn)
{
  return ANSWER (OPEN_NO,
                 holder_is_passive (&conn->open) ? REASON_PROXY_IDLE
                                                 : REASON_HOLDER_CHOOSES);
}

/* Can the client vouch that this copy is current? */
static bool
has_proof (const struct core *core, const struct core_open *open)
{
  return open->fence ||
    (open->proxied && (open->shown.epoch != 0 || holder_is_free (core)));
}

static struct open_answer
open_solo (struct core *core, struct conn *conn)
{
  const struct generation *now = &core->record.history[0];
  struct gen_id shown = conn->open.shown;

  if (alone_searching (core))
    return core->alone.is_restored ? ANSWER (OPEN_NO, REASON_DIVERGED)
                                   : ANSWER (OPEN_WAIT, REASON_ALONE_SEARCHING);
  if (reboot_refuses (core, &conn->open))
    return ANSWER (OPEN_NO, REASON_REBOOTED);
  reboot_confirm (core);
  /* A proxy that has taken a free volume needs no further proof. */
  if (!has_proof (core, &conn->open) && !core->record.answered &&
      !(is_made_for (core, &conn->open) &&
        core->record.holder.client == conn->open.client) &&
      core->config.takeover != TAKEOVER_ANY)
    return ANSWER (OPEN_NO, REASON_CLIENT_UNKNOWN_SOLO);
  /* With clients=one, one client has the right to write.  Refuse all other
   * clients until this node has answered a request in this generation.  Before
   * that, the writer might not know of the generation, and could still make the
   * peer serve alone.
   */
  if (!core->record.answered && !holder_may_promote (core, &conn->open))
    return refuse_promotion (conn);
  /* While the peer is connected, its host is not switched off. */
  if (conn->open.fence && !core->record.overrules && core->phase == LINK_NONE) {
    record_overrule (core);
    return ANSWER (OPEN_WAIT, REASON_OPEN_CHANGE);
  }
  if (!is_made_for (core, &conn->open))
    return now->client == 0 ? ANSWER (OPEN_YES, REASON_NONE)
                            : open_to_others (core, conn);
  if (!gen_id_equal (shown, now->gen) && now->session != conn->open.session)
    return open_by_new_generation (core, conn, true);
  return ANSWER (OPEN_YES, REASON_NONE);
}

/* A switchover interrupts the primary, so etcd is asked first whether it would
 * allow the new generation.
 */
static struct open_answer
open_by_switch (struct core *core, struct conn *conn)
{
  if (core->peering.switching != SWITCH_NONE || !core->peering.peer_joined)
    return ANSWER (OPEN_WAIT, REASON_OPEN_SWITCH);
  if (conn->asked_switch)
    return ANSWER (OPEN_NO, REASON_PEER_KEEPS_ROLE);
  if (core->now_ms < core->switchover.next_ms && core->record.primary != 0)
    return ANSWER (OPEN_NO, REASON_PEER_ASKED_LATELY);
  if (core_uses_etcd (core)) {
    if (conn->read == 0)
      conn->read = etcd_read_soon (core);
    if (!etcd_read_done (core, conn->read))
      return ANSWER (OPEN_WAIT, REASON_ETCD_ASKING_SWITCH);
    if (!etcd_key_allows_switch (core))
      return ANSWER (OPEN_NO, REASON_ETCD_NO_SWITCH_NOW);
  }
  conn->asked_switch = true;
  switchover_request (core, conn, 0);
  return ANSWER (OPEN_WAIT, REASON_OPEN_ASKING_SWITCH);
}

static struct open_answer
open_linked (struct core *core, struct conn *conn)
{
  if (core->record.primary == 0 ||
      (!core_is_primary (core) && conn->open.unreachable))
    return open_by_switch (core, conn);
  if (!core_is_primary (core))
    return ANSWER (OPEN_NO, REASON_BACKUP);
  if (!core_may_serve (core) || core->peering.switching != SWITCH_NONE)
    return ANSWER (OPEN_WAIT, REASON_OPEN_PRIMARY_STARTS);
  /* With etcd, the ping below is unnecessary: by granting the lease, the peer
   * has already confirmed that this node is the primary.
   */
  if ((conn->open.proxied && conn->open.shown.epoch != 0) ||
      core_uses_etcd (core))
    return ANSWER (OPEN_YES, REASON_NONE);
  if (conn->ping == 0)
    conn->ping = liveness_ping (core);
  return core->heartbeat.pong_token >= conn->ping
    ? ANSWER (OPEN_YES, REASON_NONE)
    : ANSWER (OPEN_WAIT, REASON_OPEN_ASKING_PEER);
}

static struct open_answer
open_unlinked (struct core *core, struct conn *conn)
{
  struct open_answer answer;

  if (core->phase != LINK_NONE && core->phase != LINK_DECIDED)
    return ANSWER (OPEN_WAIT, REASON_LINK_CHANGING);
  if (core->phase == LINK_DECIDED)
    return core->peering.relation == REL_DIVERGED
      ? ANSWER (OPEN_NO, REASON_DIVERGED)
      : ANSWER (OPEN_WAIT, REASON_LINK_CHANGING);
  if (record_needs_peer (core))
    return ANSWER (OPEN_NO, status_view_outdated_reason (core));
  if (reboot_refuses (core, &conn->open))
    return ANSWER (OPEN_NO, REASON_REBOOTED);
  if (!has_proof (core, &conn->open) && core->config.takeover != TAKEOVER_ANY)
    return ANSWER (OPEN_NO, REASON_CLIENT_UNKNOWN);
  if (!core_is_primary (core) && core->config.takeover == TAKEOVER_MANUAL &&
      !conn->open.fence)
    return ANSWER (OPEN_NO, REASON_MANUAL);
  if (!holder_may_promote (core, &conn->open))
    return refuse_promotion (conn);
  answer = open_by_new_generation (core, conn, true);
  /* Until a solo node has answered a request in its new generation, it normally
   * refuses clients that report no generation.  Here the operator vouches that
   * the peer is switched off, so lift that restriction at once.
   */
  if (conn->open.fence && core->change.kind != GEN_NONE) {
    record_confirm (core);
    record_overrule (core);
  }
  return answer;
}

/* Refuses the client with the reason that the status shows. */
static struct open_answer
refuse_with_status (const struct core *core)
{
  enum reason reason = REASON_NONE;

  status_view_state (core, &reason);
  return ANSWER (OPEN_NO, reason);
}

/* Decides whether to accept a client with arbiter=etcd.  In this mode a client
 * cannot make a node serve alone, whichever generation it reports.
 */
static struct open_answer
open_with_etcd (struct core *core, struct conn *conn)
{
  enum reason reason = etcd_reason (core);

  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC)
    return open_linked (core, conn);
  if (core_may_serve (core))
    return ANSWER (OPEN_YES, REASON_NONE);
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_DIVERGED)
    return refuse_with_status (core);
  if (core->phase == LINK_NONE && record_needs_peer (core))
    reason = status_view_outdated_reason (core);
  if (core->record.both && core->phase == LINK_NONE && etcd_refuses (core))
    return ANSWER (OPEN_NO, reason);
  return ANSWER (OPEN_WAIT, reason != REASON_NONE ? reason : REASON_ETCD_WAITS);
}

static bool
may_be_stale (const struct core *core, const struct core_open *open)
{
  if (!open->proxied || open->shown.epoch == 0)
    return false;
  return core_uses_etcd (core)
    ? open->shown.epoch > gen_current (&core->record).epoch ||
      core_fate (core, open->shown) != GEN_VALID
    : !gen_holds (&core->record, open->shown);
}

static struct open_answer
open_try (struct core *core, struct conn *conn)
{
  const struct core_open *open = &conn->open;

  if (core->stopping)
    return ANSWER (OPEN_NO, REASON_STOPPING);
  if (core->disk.failed || core->record.data == DATA_FAILED)
    return refuse_with_status (core);
  if (core->record.data == DATA_SYNCING || core->peering.relation == REL_TARGET)
    return ANSWER (OPEN_NO, REASON_INCOMPLETE);
  if (core->record.outdated)
    return link_pause_reason (core) != REASON_NONE
      ? ANSWER (OPEN_NO, link_pause_reason (core))
      : ANSWER (OPEN_NO, REASON_DISCARDED);
  if (core->phase == LINK_DRAINING || core->phase == LINK_HELLO ||
      core->phase == LINK_DROPPING || core->change.kind != GEN_NONE ||
      !record_is_saved (core) || !disk_is_synced (core))
    return ANSWER (OPEN_WAIT, REASON_OPEN_CHANGE);
  if (open->proxied && older_session_runs (core, open))
    return ANSWER (OPEN_WAIT, REASON_OPEN_OLD_SESSION);
  if (core->record.data == DATA_BLANK &&
      core->peer.refused == REASON_VOLUME_LOST)
    return ANSWER (OPEN_NO, REASON_VOLUME_LOST);
  if (core->record.data == DATA_BLANK)
    return core->phase == LINK_NONE ? ANSWER (OPEN_NO, REASON_BLANK_UNMET)
                                    : ANSWER (OPEN_WAIT, REASON_CREATING);
  if (may_be_stale (core, open))
    return ANSWER (OPEN_NO, REASON_CLIENT_KNOWS_BETTER);
  if (holder_refusal (core, open) != REASON_NONE)
    return ANSWER (OPEN_NO, holder_refusal (core, open));
  if (core_uses_etcd (core))
    return open_with_etcd (core, conn);
  if (!core->record.both)
    return open_solo (core, conn);
  if (core->phase == LINK_DECIDED && core->peering.relation == REL_SYNC)
    return open_linked (core, conn);
  return open_unlinked (core, conn);
}

/* With clients=one, assigns a fencing token to an accepted client.  If the
 * client asked to take or release the exclusive right to write, does that too.
 * Returns false if the client must wait.
 */
static bool
admit (struct core *core, struct conn *conn)
{
  if (!holder_is_enforced (core))
    return true;
  /* The session begins without the volume, and its proxy learns why. */
  if (conn->open.take && core_may_serve (core) &&
      (conn->rival = writer_rival (core, conn)) != EXPORT_RIVAL_NONE)
    conn->open.take = false;
  if (!holder_assign_turn (core, conn))
    return false;
  /* The session would end at once, and its proxy would reconnect in a loop. */
  if (core_may_serve (core) && client_requests_is_replaced (core, conn))
    return false;
  if ((conn->open.take || conn->open.rollback != 0) &&
      (!core_may_serve (core) || !client_requests_acquire (core, conn)))
    return false;
  if (conn->open.release)
    holder_release (core, conn);
  return holder_is_saved (core, conn);
}

/* During a rollback, only the client that restores the snapshot is accepted.  A
 * serving node refuses the others without calling open_try, which could create
 * a generation for them.
 */
static struct open_answer
open_unless_rollback (struct core *core, struct conn *conn)
{
  enum reason reason = rollback_refusal (core, &conn->open);
  struct open_answer answer = { OPEN_YES, REASON_NONE };

  if (reason == REASON_NONE || !core_may_serve (core))
    answer = open_try (core, conn);
  if (reason == REASON_NONE && answer.verdict == OPEN_YES &&
      grant_delays (core, &conn->open))
    return ANSWER (OPEN_WAIT, REASON_BACKLOG);
  if (reason == REASON_NONE && answer.verdict == OPEN_YES &&
      !admit (core, conn))
    return ANSWER (OPEN_WAIT, REASON_HOLDER_SAVING);
  return reason != REASON_NONE && answer.verdict == OPEN_YES
    ? ANSWER (OPEN_NO, reason)
    : answer;
}

static void
accept_conn (struct core *core, uint32_t slot)
{
  struct conn *conn = conns_get (core, slot);

  conn->is_granted = grant_on_accept (core, &conn->open);
  holder_note_accepted (core, conn);
  conns_accept (core, slot,
                conn->rival != EXPORT_RIVAL_NONE ? conn->rival
                                                 : writer_rival (core, conn));
}

static void
answer_before_timeout (struct conn *conn)
{
  if (conn->deadline_ms > conn->began_ms + PROXY_ANSWER_MS)
    conn->deadline_ms = conn->began_ms + PROXY_ANSWER_MS;
}

/* Accepts or refuses each waiting client for which a decision is now possible.
 */
void
client_accept_advance (struct core *core)
{
  struct open_answer answer;
  uint32_t i;

  for (i = 0; i < CORE_CONNS_MAX && core->conns.opening > 0; i++) {
    if (core->conns.list[i].state != CONN_OPENING)
      continue;
    if (!action_has_room (core))
      return;
    answer = open_unless_rollback (core, conns_get (core, i));
    /* Without an answer, the proxy would ask the backup for a switchover.  The
     * new primary would begin the wait for a silent holder again.
     */
    if (answer.reason == REASON_BACKLOG && core->conns.list[i].open.proxied)
      answer_before_timeout (conns_get (core, i));
    if (answer.verdict == OPEN_WAIT &&
        core->now_ms >= core->conns.list[i].deadline_ms)
      answer.verdict = OPEN_NO;
    if (answer.verdict == OPEN_YES)
      accept_conn (core, i);
    else if (answer.verdict == OPEN_NO)
      conns_refuse (core, i, answer.reason);
  }
}

void
client_accept_on_open (struct core *core, const struct core_event *event)
{
  uint64_t begin_ms = alone_searching (core) ? core->alone.search_until_ms
                                             : core->now_ms;
  struct conn *conn = conns_add (core, event->slot, &event->open,
                                 begin_ms + core->config.dead_ms + 1000);
  enum reason reason;

  /* With clients=any, the proxy reports that the volume cannot be taken. */
  conn->open.fence &= core->config.clients == CLIENTS_ONE;
  /* The proxy must learn whether such a request may still take effect. */
  if (conn->open.take || conn->open.release)
    answer_before_timeout (conn);
  if (!event->open.proxied)
    return;
  reason = client_sessions_note (core, &event->open, &conn->newest);
  if (reason != REASON_NONE) {
    conns_refuse (core, event->slot, reason);
    return;
  }
  client_requests_fence (core, &event->open);
  writer_on_holder (core, &event->open);
}

uint64_t
client_accept_deadline (const struct core *core)
{
  uint64_t deadline = UINT64_MAX;
  uint32_t i;

  for (i = 0; i < CORE_CONNS_MAX && core->conns.opening > 0; i++)
    if (core->conns.list[i].state == CONN_OPENING &&
        core->conns.list[i].deadline_ms < deadline)
      deadline = core->conns.list[i].deadline_ms;
  return deadline;
}
