/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-node.c: a node's process and disk.  What the core asks for is noted
 * as under way, and its end is an event.
 */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "core-actions.h"
#include "explore.h"

/* Makes small numbers as different from each other as random ones. */
#define SCATTER UINT64_C (0x9e3779b97f4a7c15)

bool stepped[NODES];

/* ---------------------------------------------------------------- actions */

static void
act_send (unsigned node, const struct core_action *action)
{
  struct process *process = &world.nodes[node].process;
  const struct wire_frame *frame = &action->frame;
  uint8_t tags[BLOCKS] = { 0 };

  if (frame->type == WIRE_HELLO_FRAME)
    check_hello (node);
  if (frame->type == WIRE_WRITE && (frame->flags & WIRE_RESYNC)) {
    assert (action->slot < CHUNKS);
    memcpy (tags, process->chunks[action->slot].tags, sizeof tags);
    process->chunks[action->slot].free_due++;
  }
  else if (frame->type == WIRE_WRITE) {
    const struct slot *slot = &process->slots[action->slot];

    if (!slot->used || frame->offset != block_offset (slot->request.block))
      violation ("%c sends a write that is not its request's", letter (node));
    tags[slot->request.block] = slot->request.tag;
  }
  link_queue_frame (node, action, tags);
}

static void
act_apply (unsigned node, const struct core_action *action)
{
  struct process *process = &world.nodes[node].process;

  if (action->link != world.ends[node].id || world.ends[node].state == END_NONE)
    violation ("I8: %c applies a frame of a dead link", letter (node));
  assert (process->job_count < JOBS);
  struct job *job = &process->jobs[process->job_count++];

  job->hash = action->type == ACT_HASH;
  job->durable = action->durable;
  job->link = action->link;
  job->in.frame = action->frame;
  if (job->hash)
    return;
  if (process->held_count == 0 || process->held[0].frame.seq != action->seq)
    violation ("%c applies a frame that is not the next", letter (node));
  job->in = process->held[0];
  SHIFT (process->held, process->held_count);
}

static void
act_chunk (unsigned node, const struct core_action *action)
{
  assert (action->slot < CHUNKS);
  struct chunk_model *chunk = &world.nodes[node].process.chunks[action->slot];

  if (chunk->reading)
    violation ("%c reads two chunks into one buffer", letter (node));
  chunk->reading = true;
  chunk->compare = action->compare;
  chunk->offset = action->offset;
  chunk->blocks = action->blocks;
}

/* Returns report_count if the core has not asked for such a report. */
static uint32_t
find_report (const struct process *process, enum core_event_type type)
{
  uint32_t i = 0;

  while (i < process->report_count && process->reports[i].type != type)
    i++;
  return i;
}

static bool
owes (const struct process *process, enum core_event_type type)
{
  return find_report (process, type) < process->report_count;
}

/* A newer sync or search for holes counts for the one under way too. */
static void
act_store (unsigned node, const struct core_action *action)
{
  struct process *process = &world.nodes[node].process;
  struct core_event report;

  if (!core_report (action, &report))
    return;
  uint32_t i = find_report (process, report.type);

  if (i == process->report_count)
    process->report_count++;
  else if (report.type == EV_SB_DURABLE || report.type == EV_MAP_DURABLE)
    violation ("%c is asked to do the same twice at once", letter (node));
  assert (i < REPORTS);
  process->reports[i].type = report.type;
  process->reports[i].version = report.version;
  if (action->type == ACT_PERSIST_SB)
    process->next.record = *core_record (cores[node]);
  if (action->type == ACT_PERSIST_MAP) {
    process->next.map = core_map_page (cores[node], 0)[0];
    process->next.count = core_count (cores[node]);
  }
}

static void
act (unsigned node, const struct core_action *action, struct gen_id gen_before)
{
  struct process *process = &world.nodes[node].process;

  switch (action->type) {
  case ACT_LOCAL:
    check_local (node, action);
    process->slots[action->slot].local = true;
    process->slots[action->slot].durable = action->durable;
    break;
  case ACT_COMPLETE:
  case ACT_OPEN_DONE:
  case ACT_CONN_ENDED: server_act (node, action, gen_before); break;
  case ACT_SEND: act_send (node, action); break;
  case ACT_APPLY:
  case ACT_HASH: act_apply (node, action); break;
  case ACT_CHUNK: act_chunk (node, action); break;
  case ACT_KEY_READ:
  case ACT_KEY_CAS: key_ask (node, action); break;
  case ACT_CONNECT:
    process->dialing = true;
    process->dial_until_ms = world.now_ms + action->version;
    break;
  case ACT_DROP_LINK:
    process->hello_out = false;
    if (world.ends[node].id == action->link)
      link_close_end (node);
    break;
  default: act_store (node, action); break;
  }
}

/* Returns true if the core has more actions.  Its random numbers do not depend
 * on the order of earlier events, so that more states are equal.
 */
static bool
one_step (unsigned node, struct core_event *event)
{
  struct core *core = cores[node];
  uint32_t data_before = core->record.data;
  struct gen_id gen_before = gen_current (&core->record);
  char text[256];

  stepped[node] = true;
  if (telling && event->type != EV_TICK &&
      core_event_text (event, text, sizeof text))
    tell ("      %c %s", letter (node), text);
  event->now_ms = world.now_ms;
  event->random = core->config.boot ^ core->saving.version * SCATTER << 8;
  const struct core_actions *actions = core_step (core, event);

  core->random = 0;
  for (uint32_t i = 0; i < actions->count; i++) {
    const struct core_action *action = &actions->list[i];

    if (action->type == ACT_COMPLETE)
      check_complete (node, action, data_before);
    if (telling && core_action_text (core, action, text, sizeof text))
      tell ("      %c    %s", letter (node), text);
    act (node, action, gen_before);
  }
  return actions->more;
}

void
node_step (unsigned node, struct core_event *event)
{
  struct chunk_model *chunks = world.nodes[node].process.chunks;
  struct core_event closed;

  for (bool more = one_step (node, event); more;)
    more = one_step (node, &(struct core_event){ .type = EV_TICK });
  for (uint32_t i = 0; i < CHUNKS; i++)
    if (chunks[i].free_due > 0) {
      chunks[i].free_due = 0;
      one_step (node, &(struct core_event){ .type = EV_CHUNK_FREE, .slot = i });
    }
  while (server_close_one (node, &closed))
    one_step (node, &closed);
  core_place_tidy (node);
}

/* ------------------------------------------------------------------- disk */

static void
disk_put (struct node_model *n, unsigned block, uint8_t tag)
{
  n->cache[block] = tag;
  n->forgotten[block] = false;
  if (tag > n->newest[block])
    n->newest[block] = tag;
}

static void
disk_apply (struct node_model *n, const struct frame_in_flight *in)
{
  for (unsigned b = 0; b < BLOCKS; b++)
    if (block_offset (b) >= in->frame.offset &&
        block_offset (b) < in->frame.offset + in->frame.length)
      disk_put (n, b, in->tags[b]);
}

/* An fdatasync that fails loses track of what was dirty. */
static void
disk_sync (struct node_model *n, struct core_event *event, bool fails)
{
  n->process.sync_failed = fails = fails || n->process.sync_failed;
  event->error = fails ? EIO : 0;
  event->fatal = fails;
  for (unsigned b = 0; b < BLOCKS; b++)
    if (fails)
      n->forgotten[b] = n->cache[b] != n->durable[b];
    else if (!n->forgotten[b])
      n->durable[b] = n->cache[b];
}

static bool
writes_data (const struct slot *slot)
{
  return slot->local && !slot->request.read && slot->request.block != FLUSH;
}

static void
local_done (unsigned node, unsigned number, bool fails)
{
  struct node_model *n = &world.nodes[node];
  struct slot *slot = &n->process.slots[number];
  struct core_event event = { .type = EV_LOCAL_DONE, .slot = number };

  if (writes_data (slot))
    disk_put (n, slot->request.block, slot->request.tag);
  slot->local = false;
  if (slot->request.read) {
    slot->request.tag = n->cache[slot->request.block];
    event.error = fails ? EIO : 0;
  }
  else if (slot->durable || fails)
    disk_sync (n, &event, fails);
  node_step (node, &event);
}

static void
send_hashes (unsigned node, const struct job *job)
{
  const struct wire_frame *request = &job->in.frame;
  struct core_action reply = {
    .link = job->link,
    .frame = { .type = WIRE_HASH_REPLY,
               .offset = request->offset,
               .length = request->length,
               .arg = request->arg,
               .payload_length = request->length / BITMAPS_BLOCK * WIRE_HASH },
  };

  link_queue_frame (node, &reply, world.nodes[node].cache);
}

static void
job_done (unsigned node, bool fails)
{
  struct node_model *n = &world.nodes[node];
  struct job job = n->process.jobs[0];
  struct core_event event = { .type = EV_APPLIED,
                              .link = job.link,
                              .seq = job.in.frame.seq };

  SHIFT (n->process.jobs, n->process.job_count);
  if (job.hash) {
    send_hashes (node, &job);
    return;
  }
  disk_apply (n, &job.in);
  if (job.durable || fails)
    disk_sync (n, &event, fails);
  while (fails && n->process.job_count > 0)
    SHIFT (n->process.jobs, n->process.job_count);
  node_step (node, &event);
}

static void
save_record (struct node_model *n)
{
  n->disk.record = n->process.next.record;
  memset (&n->process.next.record, 0, sizeof n->disk.record);
}

static void
save_map (struct node_model *n)
{
  n->disk.map = n->process.next.map;
  n->disk.count = n->process.next.count;
}

static void
report_done (unsigned node, enum core_event_type type, bool fails)
{
  static const uint8_t no_holes[BITMAPS_PAGE_BYTES];
  struct node_model *n = &world.nodes[node];
  struct process *process = &n->process;
  uint32_t i = find_report (process, type);
  struct report *rest = &process->reports[i];
  uint32_t rest_count = process->report_count-- - i;
  struct core_event event = { .type = type,
                              .version = rest->version,
                              .payload = no_holes };

  SHIFT (rest, rest_count);
  if (type == EV_SB_DURABLE)
    save_record (n);
  if (type == EV_MAP_DURABLE)
    save_map (n);
  if (type == EV_STORE_SYNCED ||
      (type == EV_STORE_FLUSHED && bounds.plant != PLANT_SYNC))
    disk_sync (n, &event, fails);
  node_step (node, &event);
}

/* Reports the blocks of the chunk that were asked for, or that differ from the
 * peer's hashes.  Blocks that are not in this world are zero on both nodes.
 */
static void
chunk_done (unsigned node, unsigned number)
{
  struct node_model *n = &world.nodes[node];
  struct chunk_model *chunk = &n->process.chunks[number];
  struct core_event event = { .type = EV_CHUNK_DONE, .slot = number };

  event.blocks = event.zeros = chunk->compare ? 0 : chunk->blocks;
  for (unsigned b = 0; b < BLOCKS; b++) {
    uint64_t at = block_offset (b);

    if (at < chunk->offset || at >= chunk->offset + BITMAPS_CHUNK)
      continue;
    uint64_t bit = UINT64_C (1) << (at - chunk->offset) / BITMAPS_BLOCK;

    chunk->tags[b] = n->cache[b];
    if (chunk->compare && chunk->tags[b] != chunk->hashes[b])
      event.blocks |= bit;
    if (chunk->tags[b] != 0)
      event.zeros &= ~bit;
    else
      event.zeros |= event.blocks & bit;
  }
  chunk->reading = false;
  node_step (node, &event);
  if (!chunk->reading)
    memset (chunk, 0, sizeof *chunk);
}

/* ------------------------------------------------------------------- life */

void
node_blank (unsigned node)
{
  struct gen_record *record = &world.nodes[node].disk.record;

  record->node = 1 + node;
  record->size = block_offset (BLOCKS - 1) + BITMAPS_BLOCK;
  record->region_size = BITMAPS_CHUNK;
  record->data = DATA_BLANK;
}

static void
configure (unsigned node, struct core_config *config)
{
  struct node_model *n = &world.nodes[node];

  memset (config, 0, sizeof *config);
  config->heartbeat_ms = BEAT_MS;
  config->dead_ms = DEAD_MS;
  config->takeover = TAKEOVER_PROXY;
  config->version = WIRE_OLDEST_VERSION;
  config->boot = (++n->lives * NODES + node) * SCATTER;
  config->cache_id = 1 + n->boots;
  if (bounds.setup == SETUP_PLAIN)
    return;
  config->durability = DURABILITY_FLUSH;
  config->flush_bytes = 1 << 20;
  config->flush_ms = 5000;
  config->clients = CLIENTS_ONE;
  config->primary = PRIMARY_HOLDER;
  config->primary_delay_ms = DEAD_MS / 2;
  config->host[0] = (char) ('a' + node);
  if (bounds.setup != SETUP_ETCD)
    return;
  config->arbiter = ARBITER_ETCD;
  config->lease_ms = DEAD_MS;
  config->grace_ms = core_grace_min (DEAD_MS);
}

static void
start (unsigned node)
{
  struct node_model *n = &world.nodes[node];
  struct core_config config;

  /* The store drops clean pages that a failed sync left, see store.h. */
  for (unsigned b = 0; b < BLOCKS; b++)
    if (n->forgotten[b])
      disk_put (n, b, n->durable[b]);
  if (bounds.plant != PLANT_NONE)
    n->at_start = n->disk;
  n->process.alive = true;
  memset (n->process.connections, NONE, sizeof n->process.connections);
  configure (node, &config);
  core_place_start (node, &config);
  core_load_count (cores[node], n->disk.count);
  node_step (node, &(struct core_event){ .type = EV_START });
}

/* The detail of a death: what was under way and has happened, one bit each. */
enum {
  DIED_LONG = 1, /* the node stays down for a while */
  DIED_RECORD = 2,
  DIED_MAP = 4,
  DIED_DATA = 8, /* all writes are in the cache; without power, on the disk */
  DIED_ALL = 15,
};

static void
offer_deaths (unsigned node, enum choice_kind kind, struct choices *choices)
{
  const struct node_model *n = &world.nodes[node];
  const struct process *process = &n->process;
  unsigned mask = kind == F_KILL ? DIED_LONG : 0;

  mask |= owes (process, EV_SB_DURABLE) ? DIED_RECORD : 0;
  mask |= owes (process, EV_MAP_DURABLE) ? DIED_MAP : 0;
  for (unsigned i = 0; i < SLOTS; i++)
    mask |= writes_data (&process->slots[i]) ? DIED_DATA : 0;
  if (process->job_count > 0 ||
      (kind == F_POWER && memcmp (n->cache, n->durable, BLOCKS) != 0))
    mask |= DIED_DATA;
  for (unsigned detail = 0; detail <= DIED_ALL; detail++)
    if ((detail & ~mask) == 0)
      offer (choices, kind, node, detail);
}

static void
finish_writes (struct node_model *n)
{
  const struct process *process = &n->process;

  for (const struct slot *slot = process->slots; slot < process->slots + SLOTS;
       slot++)
    if (writes_data (slot))
      disk_put (n, slot->request.block, slot->request.tag);
  for (uint32_t i = 0; i < process->job_count; i++)
    if (!process->jobs[i].hash)
      disk_apply (n, &process->jobs[i].in);
}

static void
die (unsigned node, unsigned detail, bool has_power)
{
  struct node_model *n = &world.nodes[node];

  if (detail & DIED_RECORD)
    save_record (n);
  if (detail & DIED_MAP)
    save_map (n);
  if (detail & DIED_DATA)
    finish_writes (n);
  if (bounds.plant == PLANT_SUPERBLOCK)
    n->disk.record = n->at_start.record;
  if (bounds.plant == PLANT_MAP)
    n->disk.map = n->at_start.map;
  key_abandon (node);
  memset (&n->process, 0, sizeof n->process);
  n->until_ms[STALL_FROZEN] = 0;
  cores[node] = NULL;
  link_node_died (node, has_power);
  server_node_died (node);
  world_stall (node, STALL_DOWN, detail & DIED_LONG ? LONG_MS : 0);
}

static void
lose_power (unsigned node, unsigned detail)
{
  struct node_model *n = &world.nodes[node];

  die (node, detail | DIED_LONG, false);
  if (detail & DIED_DATA)
    disk_sync (n, &(struct core_event){ 0 }, false);
  for (unsigned b = 0; b < BLOCKS; b++)
    disk_put (n, b, n->durable[b]);
  n->boots++;
  world_stall (node, STALL_OFF, LONG_MS);
}

/* ---------------------------------------------------------------- choices */

/* The detail of F_STORE is a slot, or one of these. */
enum { FAILS_JOB = SLOTS, FAILS_FLUSH };

static void
offer_disk_events (unsigned node, struct choices *choices)
{
  const struct process *process = &world.nodes[node].process;

  if (process->job_count > 0)
    offer (choices, E_JOB, node, 0);
  for (unsigned i = 0; i < SLOTS; i++)
    if (process->slots[i].local)
      offer (choices, E_LOCAL, node, i);
  for (unsigned i = 0; i < process->report_count; i++)
    offer (choices, E_REPORT, node, process->reports[i].type);
  for (unsigned i = 0; i < CHUNKS; i++)
    if (process->chunks[i].reading)
      offer (choices, E_CHUNK, node, i);
}

void
node_events (unsigned node, struct choices *choices)
{
  const struct process *process = &world.nodes[node].process;

  if (!process->alive && !is_stalled (node, STALL_DOWN))
    offer (choices, E_START, node, 0);
  if (!is_running (node))
    return;
  if (!is_stalled (node, STALL_DISK))
    offer_disk_events (node, choices);
  if (process->ticked_ms != world.now_ms &&
      core_deadline (cores[node]) <= world.now_ms)
    offer (choices, E_TICK, node, 0);
  if (process->has_error && !is_stalled (node, STALL_DOWN))
    offer (choices, E_RESTART, node, 0);
}

void
node_faults (unsigned node, struct choices *choices)
{
  const struct process *process = &world.nodes[node].process;

  if (process->alive && kind_allowed (F_KILL))
    offer_deaths (node, F_KILL, choices);
  if (!is_stalled (node, STALL_OFF) && kind_allowed (F_POWER))
    offer_deaths (node, F_POWER, choices);
  if (!kind_allowed (F_STORE) || !is_running (node) || cores[node]->disk.failed)
    return;
  for (unsigned i = 0; i < SLOTS; i++)
    if (process->slots[i].local)
      offer (choices, F_STORE, node, i);
  if (process->job_count > 0 && !process->jobs[0].hash)
    offer (choices, F_STORE, node, FAILS_JOB);
  if (owes (process, EV_STORE_FLUSHED))
    offer (choices, F_STORE, node, FAILS_FLUSH);
}

static void
fail_store (unsigned node, unsigned detail)
{
  if (detail == FAILS_FLUSH)
    report_done (node, EV_STORE_FLUSHED, true);
  else if (detail == FAILS_JOB)
    job_done (node, true);
  else
    local_done (node, detail, true);
  world.nodes[node].process.has_error = true;
  world_stall (node, STALL_DOWN, LONG_MS);
}

bool
node_choose (choice c)
{
  unsigned node = choice_node (c), detail = choice_detail (c);

  switch (choice_kind (c)) {
  case E_START: start (node); break;
  case E_RESTART: die (node, 0, true); break;
  case E_TICK:
    world.nodes[node].process.ticked_ms = world.now_ms;
    node_step (node, &(struct core_event){ .type = EV_TICK });
    break;
  case E_JOB: job_done (node, false); break;
  case E_LOCAL: local_done (node, detail, false); break;
  case E_REPORT:
    report_done (node, (enum core_event_type) detail, false);
    break;
  case E_CHUNK: chunk_done (node, detail); break;
  case F_KILL: die (node, detail, true); break;
  case F_POWER: lose_power (node, detail); break;
  case F_STORE: fail_store (node, detail); break;
  default: return false;
  }
  return true;
}
