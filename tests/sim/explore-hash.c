/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-hash.c: which states count as equal.
 *
 * The hash covers the whole world and both cores, also what is added to the
 * core later.  Before that, these values are made equal in equal states:
 *
 *   - clocks, deadlines and ages: only whether a deadline has passed counts
 *   - random numbers: generations and volumes are numbered in the order in
 *     which they appear
 *   - numbers that only grow (versions, sequences, sessions, attempts, epochs,
 *     links): only their differences or their order count
 *   - in a history, what is older than the newest generation that all records
 *     have: gen_decide never needs it
 *   - reasons and numbers that only the status shows
 *   - unused entries
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define OWNED /* the copies are changed */
#include "explore.h"

enum { RECORDS = 24, NAMES = 128 };

/* What the numbers in the present state are relative to. */
static struct form {
  struct gen_id names[NAMES];
  uint32_t name_count;
  uint64_t sessions[NAMES];
  uint32_t session_count;
  struct gen_record *records[RECORDS];
  uint32_t record_count;
  struct gen_id base;      /* newest generation that all records know */
  struct gen_record known; /* node A's, with its whole history */
  uint64_t sent_base[NODES], applied_base[NODES];
} form;

/* --- sessions ----------------------------------------------------------- */

static void
note_session (uint64_t session)
{
  uint32_t i, j;

  for (i = 0; i < form.session_count && form.sessions[i] < session; i++)
    continue;
  if (session == 0 || (i < form.session_count && form.sessions[i] == session))
    return;
  assert (form.session_count < NAMES);
  for (j = form.session_count++; j > i; j--)
    form.sessions[j] = form.sessions[j - 1];
  form.sessions[i] = session;
}

static uint64_t
session_rank (uint64_t session)
{
  uint32_t i;

  if (session == 0)
    return 0;
  for (i = 0; i < form.session_count; i++)
    if (form.sessions[i] == session)
      return i + 1;
  assert (false);
  return 0;
}

/* --- generations -------------------------------------------------------- */

static uint64_t
name_of (struct gen_id gen)
{
  uint32_t i;

  for (i = 0; i < form.name_count; i++)
    if (gen_id_equal (form.names[i], gen))
      return i + 1;
  assert (form.name_count < NAMES);
  form.names[form.name_count++] = gen;
  return form.name_count;
}

static void
rename_gen (struct gen_id *gen)
{
  if (gen->epoch == 0)
    return;
  /* Older than what all know, and on the way to it: known to all. */
  if (gen->epoch < form.base.epoch && gen_knows (&form.known, *gen))
    *gen = (struct gen_id){ .epoch = UINT64_MAX, .id = 0 };
  else
    *gen = (struct gen_id){ .epoch = gen->epoch - form.base.epoch + 1,
                            .id = name_of (*gen) };
}

static void
add_record (struct gen_record *record)
{
  assert (form.record_count < RECORDS);
  form.records[form.record_count++] = record;
}

static bool
all_know (struct gen_id gen)
{
  uint32_t i;

  for (i = 0; i < form.record_count; i++)
    if (!gen_knows (form.records[i], gen))
      return false;
  return true;
}

static void
find_base (void)
{
  const struct gen_record *record = form.records[0];
  uint32_t i;

  form.base = (struct gen_id){ 0, 0 };
  for (i = 0; i < record->history_count; i++)
    if (all_know (record->history[i].gen)) {
      form.base = record->history[i].gen;
      break;
    }
}

/* Cut the history below the base; remember in an unused bit whether it is
 * that of a volume just born, which has no past in any case.
 */
static void
cut_history (struct gen_record *record)
{
  uint32_t i;

  for (i = 0; i < record->history_count; i++)
    if (gen_id_equal (record->history[i].gen, form.base))
      break;
  if (i < record->history_count) {
    if (record->history_count > i + 1)
      record->has_data = true;
    record->history_count = i + 1;
    if (i > 0) {
      record->history[i].client = record->history[i].session = 0;
      record->history[i].kind = GEN_NONE;
    }
  }
  for (i = 0; i < record->history_count; i++)
    if (record->history[i].client != 0)
      note_session (record->history[i].session);
  memset (&record->history[i], 0,
          (GEN_HISTORY - i) * sizeof record->history[0]);
}

static void
rename_record (struct gen_record *record)
{
  uint32_t i;

  if (record->volume != 0)
    record->volume = name_of ((struct gen_id){ 0, record->volume });
  for (i = 0; i < record->history_count; i++) {
    rename_gen (&record->history[i].gen);
    record->history[i].session = session_rank (record->history[i].session);
  }
}

/* --- the core's numbers ------------------------------------------------- */

static bool
linked (const struct core *core)
{
  return core->phase == LINK_DRAINING || core->phase == LINK_HELLO ||
    core->phase == LINK_DECIDED;
}

/* Frames in each direction count from the last one acknowledged. */
static void
find_bases (void)
{
  unsigned n;

  for (n = 0; n < NODES; n++) {
    const struct core *core = cores[n];

    form.sent_base[n] = core != NULL && linked (core) ? core->stream.acked_seq
                                                      : 0;
  }
  for (n = 0; n < NODES; n++) {
    bool same = world.ends[0].id == world.ends[1].id;
    const struct core *core = cores[n], *source = cores[1 - n];

    form.applied_base[n] = 0;
    if (same && source != NULL && linked (source))
      form.applied_base[n] = source->stream.acked_seq;
    else if (core != NULL)
      form.applied_base[n] = core->target.applied_seq;
  }
}

static void
plain_link (struct core *c)
{
  bool decided = c->phase == LINK_DECIDED;

  if (!linked (c)) {
    c->stream.tx_seq = c->stream.acked_seq = 0;
    c->target.rx_seq = c->target.issued_seq = c->target.applied_seq =
      c->target.reply_seq = 0;
    c->peer.identified = c->phase == LINK_DROPPING && c->peer.identified;
  }
  if (!c->peering.hello_received || !linked (c))
    memset (&c->peer.hello, 0, sizeof c->peer.hello);
  c->peer.hello.boot = 0;
  if (decided) {
    memset (c->peer.hello.record.history, 0,
            sizeof c->peer.hello.record.history);
    c->peer.hello.record.history_count = 0;
  }
  if (!decided)
    c->target.gen = (struct gen_id){ 0, 0 };
  if (c->change.kind == GEN_NONE || c->change.adopts)
    memset (&c->previous, 0, sizeof c->previous);
  c->change.link = c->change.kind != GEN_NONE && c->change.link == c->link;
  c->link = 0;
  if (c->peering.switching != SWITCH_ASKED)
    c->switchover.client = c->switchover.session = 0;
  c->switchover.next_ms = c->now_ms < c->switchover.next_ms;
  c->peering.switch_deadline_ms = 0;
  c->disk.awake_ms = 0;
  c->alone.search_until_ms = c->alone.search_until_ms != 0;
  c->heartbeat.answer_ms = c->heartbeat.received_ms = c->heartbeat.sent_ms = 0;
  c->heartbeat.ping_ms = c->heartbeat.rtt_ms = c->heartbeat.progress_ms = 0;
  c->heartbeat.base_rtt_ms = c->heartbeat.back_ms = 0;
  c->disk.map_ms = c->disk.sync_ms = c->target.since_ms = c->requests
                                                            .local_ms = 0;
  c->peer.refused = c->peer.lost = REASON_NONE;
  if (!c->alone.for_plain)
    c->alone.attempt = 0;
}

/* What only arbiter=etcd or durability=flush looks at, neither of which is
 * here; and what is for people.
 */
static void
plain_modes (struct core *c)
{
  assert (c->config.arbiter == ARBITER_CLIENT);
  assert (c->config.durability == DURABILITY_WRITE);
  memset (&c->etcd, 0, sizeof c->etcd);
  c->etcd.start_ms = c->lease.granted_ms = c->lease.ends_ms = 0;
  c->lease.first_ping = 0;
  memset (c->lease.pinged_ms, 0, sizeof c->lease.pinged_ms);
  c->lease.closing = c->lease.peer_resigned = false;
  memset (&c->flush, 0, sizeof c->flush);
  c->target.durable_seq = c->target.ack_seq =
    0; /* the same as applied_seq, reply_seq */
  memset (&c->reported, 0, sizeof c->reported);
}

static void
plain_sync (struct core *c)
{
  struct resync *resync = &c->resync;

  if (resync->phase == SYNC_OFF) {
    resync->bitmaps_page = 0;
    resync->cursor = 0;
  }
  resync->done_bytes = resync->total_bytes = resync->started_ms = 0;
  resync->client_bytes = 0;
  memset (&c->speed, 0, sizeof c->speed);
  c->clearing.next_ms = c->clearing.in_sync_ms = 0;
  c->record.compared.whole_s = 0;
  c->record.compared.found_s = 0;
  c->this_link.missing_bytes = c->this_link.missing_max_bytes = 0;
}

static void
plain_versions (struct core *c, struct node_model *n)
{
  struct saving *saving = &c->saving;
  uint32_t i;

  for (i = 0; i < n->report_count; i++) {
    struct core_event *report = &n->reports[i];

    if (report->type == EV_SB_DURABLE)
      report->version = saving->version - report->version;
    if (report->type == EV_STORE_SYNCED)
      report->version = c->disk.sync_version - report->version;
    report->link = 0;
  }
  saving->writing = saving->writing != 0 ? 1 + saving->version - saving->writing
                                         : 0;
  saving->binding = saving->binding > saving->durable
    ? 1 + saving->version - saving->binding
    : 0;
  saving->serving = saving->serving > saving->durable
    ? 1 + saving->version - saving->serving
    : 0;
  saving->durable = saving->version - saving->durable;
  c->disk.sync_durable = c->disk.sync_version - c->disk.sync_durable;
  saving->version = c->disk.sync_version = 0;
  saving->began_ms = saving->overwrites = 0;
}

static uint64_t
at_most (uint64_t number, uint64_t most)
{
  return number < most ? number : most;
}

static void
plain_connections (struct core *c)
{
  struct reconnect *reconnect = &c->reconnect;
  uint32_t i;

  for (i = 0; i < SLOTS; i++) {
    struct conn *conn = &c->conns.list[i];

    if (conn->state == CONN_FREE) {
      memset (conn, 0, sizeof *conn);
      continue;
    }
    conn->deadline_ms = 0;
    if (conn->attempt != 0) {
      uint64_t state = conn->attempt > c->reconnect.number ? 3 : 2;

      conn->attempt = conn->attempt <= c->reconnect.failed ? 1 : state;
    }
    if (conn->ping != 0)
      conn->ping = conn->ping <= c->heartbeat.pong_token
        ? 1
        : 2 + at_most (c->heartbeat.ping_token - conn->ping, 3);
    if (conn->state != CONN_OPENING)
      conn->attempt = conn->ping = conn->asked_switch = 0;
    conn->open.session = session_rank (conn->open.session);
    rename_gen (&conn->open.shown);
  }
  for (i = 0; i < 2; i++) {
    c->sessions.list[i].used_ms = 0;
    c->sessions.list[i].session = session_rank (c->sessions.list[i].session);
  }
  reconnect->wanted = reconnect->wanted > reconnect->number;
  /* Nobody is paused here, so none is held. */
  reconnect->number = reconnect->failed = reconnect->found_newer = 0;
  reconnect->reached &= c->phase != LINK_NONE;
  reconnect->patient = reconnect->next_ms = reconnect->delay_ms = 0;
  c->heartbeat.ping_token = c->heartbeat.pong_token = 0;
}

static void
plain_requests (struct core *c, unsigned node)
{
  uint64_t sent = form.sent_base[node], applied = form.applied_base[node];
  static struct sent none;
  uint32_t i;
  uint64_t seq;

  for (i = 0; i < SLOTS; i++) {
    struct request *r = &c->requests.list[i];

    if (r->state == R_FREE)
      memset (r, 0, sizeof *r);
    r->last_seq = r->peer_needed ? r->last_seq - sent : 0;
    r->local_ms = 0;
  }
  for (i = 0; i < c->unacked.count; i++) {
    c->unacked.frames[i].seq -= sent;
    c->unacked.frames[i].sent_ms = 0;
  }
  c->unacked.frames[i] = none;
  for (i = 0; i < 24; i++) {
    seq = c->target.issued_seq + 1 + i;
    if (linked (c) && seq <= c->target.rx_seq)
      c->target.frames[i] = c->target.frames[seq];
    else
      c->target.frames[i].offset = c->target.frames[i].length = 0;
  }
  for (i = 0; i < CHUNKS; i++) {
    struct chunk *chunk = &c->chunks[i];

    chunk->since_ms = chunk->client_bytes = 0;
    if (chunk->state == CHUNK_FREE)
      *chunk = (struct chunk){ .buffer_busy = chunk->buffer_busy };
  }
  if (!linked (c))
    return;
  c->stream.tx_seq -= sent;
  c->stream.deferred_seq = c->stream.deferred_seq > sent
    ? c->stream.deferred_seq - sent
    : 0;
  c->stream.acked_seq = 0;
  c->target.rx_seq -= applied;
  c->target.issued_seq -= applied;
  c->target.applied_seq -= applied;
  c->target.reply_seq -= applied;
}

/* What is known of the peer's copy: whether there is a time, not which. */
static void
plain_copy (struct counters *known)
{
  known->wrote_ms = known->wrote_ms != 0;
  known->counting_ms = known->counting_ms != 0;
  known->missed_ms = known->missed_ms != 0;
  rename_gen (&known->gen);
}

static void
plain_core (unsigned node)
{
  struct core *c = cores[node];
  uint64_t drain = c->resync.phase == SYNC_DRAIN &&
      c->resync.drain_seq > c->stream.acked_seq
    ? c->resync.drain_seq - c->stream.acked_seq
    : 0;

  plain_link (c);
  plain_modes (c);
  plain_sync (c);
  c->resync.drain_seq = drain;
  plain_versions (c, &world.nodes[node]);
  plain_connections (c);
  plain_requests (c, node);
  plain_copy (&c->counters);
  memset (&c->config, 0, sizeof c->config);
  memset (&c->hello, 0, sizeof c->hello);
  c->now_ms = c->random = 0;
  c->disk.reason = REASON_NONE;
  c->disk.late = c->heartbeat.late = false;
  c->ranges = NULL;
  c->bitmaps = NULL;
  rename_gen (&c->target.gen);
  c->switchover.session = session_rank (c->switchover.session);
}

/* --- what is put together ----------------------------------------------- */

static void
gather (void)
{
  unsigned n;
  uint32_t i;

  form.known = world.nodes[0].record;
  form.name_count = form.session_count = form.record_count = 0;
  find_bases ();
  for (n = 0; n < NODES; n++) {
    struct end *end = &world.ends[n];
    struct core *c = cores[n];

    add_record (&world.nodes[n].record);
    if (node_owes (&world.nodes[n], EV_SB_DURABLE))
      add_record (&world.nodes[n].record_next);
    for (i = 0; i < HELLOS; i++)
      if (end->hello_used[i])
        add_record (&end->hellos[i].record);
    if (cores[n] == NULL)
      continue;
    add_record (&c->record);
    if (c->change.kind != GEN_NONE && !c->change.adopts)
      add_record (&c->previous);
    if (c->peering.hello_received && linked (c) && c->phase != LINK_DECIDED)
      add_record (&c->peer.hello.record);
  }
}

static void
gather_sessions (void)
{
  unsigned n;
  uint32_t i;

  note_session (world.client.session);
  for (i = 0; i < CONNS; i++)
    if (world.connections[i].used)
      note_session (world.connections[i].open.session);
  for (n = 0; n < NODES; n++) {
    if (cores[n] == NULL)
      continue;
    for (i = 0; i < SLOTS; i++)
      if (cores[n]->conns.list[i].state != CONN_FREE)
        note_session (cores[n]->conns.list[i].open.session);
    for (i = 0; i < 2; i++)
      note_session (cores[n]->sessions.list[i].session);
    if (cores[n]->peering.switching == SWITCH_ASKED)
      note_session (cores[n]->switchover.session);
  }
}

/* Connections in the order of their sessions. */
static void
sort_connections (void)
{
  static struct connection sorted[CONNS];
  uint8_t place[256];
  uint32_t count = 0, i, j, n;

  memset (place, NONE, sizeof place);
  memset (sorted, 0, sizeof sorted);
  for (i = 0; i < form.session_count; i++)
    for (j = 0; j < CONNS; j++)
      if (world.connections[j].used &&
          world.connections[j].open.session == form.sessions[i]) {
        place[j] = (uint8_t) count;
        sorted[count++] = world.connections[j];
      }
  memcpy (world.connections, sorted, sizeof sorted);
  world.client.asking = place[world.client.asking];
  world.client.live = place[world.client.live];
  for (n = 0; n < NODES; n++)
    for (i = 0; i < SLOTS; i++) {
      struct node_model *node = &world.nodes[n];

      node->connections[i] = place[node->connections[i]];
      if (node->slots[i].used)
        node->slots[i].connection = place[node->slots[i].connection];
    }
}

static void
plain_client (void)
{
  struct client_model *client = &world.client;
  uint32_t i, j;

  sort_connections ();
  client->session = session_rank (client->session);
  rename_gen (&client->shown);
  rename_gen (&client->acked);
  for (i = 0; i < CONNS; i++) {
    struct connection *c = &world.connections[i];

    c->open.session = session_rank (c->open.session);
    rename_gen (&c->open.shown);
    rename_gen (&c->gen);
    for (j = 0; j < c->to_client_count; j++)
      rename_gen (&c->to_client[j].gen);
  }
}

/* TO: the node that takes the frame. */
static void
plain_frame (struct frame_in_flight *in, unsigned to)
{
  const struct core *sender = cores[1 - to];
  struct wire_frame *frame = &in->frame;

  rename_gen (&frame->gen);
  if (frame->type == WIRE_WRITE || frame->type == WIRE_ZERO)
    frame->seq -= form.applied_base[to];
  if (frame->type == WIRE_ACK)
    frame->seq -= form.sent_base[to];
  if (frame->type == WIRE_PING && sender != NULL)
    frame->arg = at_most (sender->heartbeat.ping_token - frame->arg, 3);
  if (frame->type == WIRE_PONG && cores[to] != NULL)
    frame->arg = at_most (cores[to]->heartbeat.ping_token - frame->arg, 3);
  in->hello = 0;
}

/* Of each hello that is on its way, its record counts, in the order in which
 * they come.
 */
static void
plain_end (unsigned node)
{
  struct end *end = &world.ends[node];
  struct gen_record records[HELLOS];
  uint32_t i, count = 0;

  for (i = 0; i < end->count; i++) {
    struct frame_in_flight *in = &end->inbox[i];

    if (in->frame.type == WIRE_HELLO_FRAME || in->frame.type == WIRE_ADOPT)
      records[count++] = end->hellos[in->hello].record;
    plain_frame (in, node);
  }
  memset (end->hellos, 0, sizeof end->hellos);
  memset (end->hello_used, 0, sizeof end->hello_used);
  for (i = 0; i < count; i++)
    end->hellos[i].record = records[i];
}

static void
plain_node (unsigned node)
{
  struct node_model *n = &world.nodes[node];
  uint32_t i;

  for (i = 0; i < n->held_count; i++)
    plain_frame (&n->held[i], node);
  for (i = 0; i < n->job_count; i++) {
    plain_frame (&n->jobs[i].in, node);
    n->jobs[i].link = n->jobs[i].link == world.ends[node].id;
  }
  n->now_ms = 0;
}

/* Equal worlds become equal bytes.  The present world is of no use then. */
uint64_t
world_hash (void)
{
  unsigned n;
  uint32_t i;

  gather ();
  find_base ();
  for (i = 0; i < form.record_count; i++)
    cut_history (form.records[i]);
  gather_sessions ();
  for (i = 0; i < form.record_count; i++)
    rename_record (form.records[i]);
  for (n = 0; n < NODES; n++) {
    plain_end (n);
    plain_node (n);
  }
  for (n = 0; n < NODES; n++)
    if (cores[n] != NULL)
      plain_core (n);
  plain_client ();
  world.ends[1].id = world.ends[1].id == world.ends[0].id;
  world.ends[0].id = world.links = 0;
  world.random = 0;
  return core_hash (XXH3_64bits (&world, sizeof world));
}
