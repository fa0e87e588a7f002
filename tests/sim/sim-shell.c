/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-shell.c: carries out what the core asks for, each thing after a
 * delay of its own and in any order that the contract of core.h allows;
 * only frames keep their order.  Writes and reads of more than one
 * cell happen in two parts, so that a missing lock shows.
 */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "core-actions.h"
#include "sim.h"

static uint32_t *
copy_tags (struct sim *sim, const uint32_t *tags, uint32_t count)
{
  uint32_t *copy = sim_alloc (sim, count * sizeof *copy);

  memcpy (copy, tags, count * sizeof *copy);
  return copy;
}

/* --- a request's local part --------------------------------------------- */

static void
local_done (struct sim *sim, struct node *node, uint32_t number, int error,
            enum sector_answer answer)
{
  struct core_event event = { .type = EV_LOCAL_DONE,
                              .slot = number,
                              .error = error,
                              .lost = answer == SECTORS_LOST,
                              .again = answer == SECTORS_AGAIN };
  struct slot *slot = &node->slots[number];

  slot->local = false;
  if (sim->ops[slot->op].kind != OP_READ)
    node->local_writes--;
  node_step (sim, node, &event);
}

/* store.c reads no page cache whose fdatasync has failed. */
bool
store_read_fails (const struct node *node)
{
  return node->disk.fail_read || node->disk.sync_failed;
}

static void
local_failed (struct sim *sim, const struct sim_event *event)
{
  local_done (sim, &sim->nodes[event->node], event->a, (int) event->b,
              SECTORS_READ);
}

/* With write-back=yes, a flush succeeds beside a write that fails, as on a full
 * disk.  Only the proxy can then keep that success from the program.
 */
static bool
write_fails (const struct sim *sim, const struct node *node,
             const struct op *op)
{
  return node->disk.fail_write &&
    (op->kind != OP_FLUSH || !sim->model->write_back);
}

static void
local_part (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct slot *slot = &node->slots[event->a];
  const struct op *op = &sim->ops[slot->op];
  uint32_t from = event->b;
  uint32_t to = (uint32_t) event->c;
  struct sim_event rest = *event;
  bool write = op->kind != OP_READ;
  enum sector_answer answer;

  if (write ? write_fails (sim, node, op) : store_read_fails (node)) {
    /* Many a disk tries for long before it gives up. */
    rest.run = local_failed;
    rest.b = write && node->disk.fail_space ? ENOSPC : EIO;
    sim_after (sim, sim_chance (sim, 4) ? sim_below (sim, 20 * SIM_MS) : 0,
               rest);
    return;
  }
  if (!write) {
    answer = sectors_read (sim, node, event, op->first, op->count);
    if (answer == SECTORS_WAIT)
      return;
    if (answer != SECTORS_READ) {
      local_done (sim, node, event->a, EIO, answer);
      return;
    }
    rest.data = NULL;
  }
  if (write)
    disk_write (sim, node->index, op->first + from, to - from,
                op->values + from);
  else
    memcpy (slot->tags + from, node->disk.cache + op->first + from,
            (to - from) * sizeof (uint32_t));
  if (to < op->count) {
    rest.b = to;
    rest.c = op->count;
    sim_after (sim, sim_below (sim, 60) + node->disk.slow_us / 4, rest);
  }
  else if (slot->durable)
    node_wait_sync (
      sim, node,
      (struct waiter){ .done = { .type = EV_LOCAL_DONE, .slot = event->a } });
  else
    local_done (sim, node, event->a, 0, SECTORS_READ);
}

static void
act_local (struct sim *sim, struct node *node, const struct core_action *action)
{
  uint32_t number = action->slot;
  struct slot *slot = &node->slots[number];
  struct op *op = &sim->ops[slot->op];
  struct sim_event event = node_event (node, local_part);

  if (op_writes (op))
    once_check_write (sim, node, op);
  slot->local = true;
  slot->local_us = sim->now_us;
  slot->durable = action->durable;
  if (op->kind == OP_READ)
    slot->tags = sim_alloc (sim, op->count * sizeof *slot->tags);
  else
    node->local_writes++;
  event.a = number;
  event.c = sim_below (sim, op->count + 1);
  sim_after (sim, sim_delay (sim, 30) + node->disk.slow_us / 4, event);
}

static void
act_complete (struct sim *sim, struct node *node,
              const struct core_action *action)
{
  struct slot *slot = &node->slots[action->slot];
  struct nbd *nbd = slot->nbd;
  uint32_t op = slot->op;
  uint32_t *tags = action->error == 0 ? slot->tags : NULL;

  *slot = (struct slot){ .used = false };
  if (nbd != NULL) {
    if (sim->model->hosts && action->error == 0)
      writers_note_done (sim, nbd, &sim->ops[op]);
    /* A step may answer and then begin the next generation. */
    nbd_reply (sim, nbd, op, action->error, node->gen_before, tags);
    nbd_request_ended (sim, nbd);
  }
}

void
shell_read_freely (struct sim *sim, struct node *node, uint32_t number)
{
  const struct core_action answer = { .type = ACT_COMPLETE, .slot = number };
  struct slot *slot = &node->slots[number];
  const struct op *op = &sim->ops[slot->op];

  slot->tags = sim_alloc (sim, op->count * sizeof *slot->tags);
  memcpy (slot->tags, node->disk.cache + op->first,
          op->count * sizeof *slot->tags);
  node->data_before = core_record (node->core)->data;
  node->gen_before = gen_current (core_record (node->core));
  sim_mix (sim, number * 2 + (uint64_t) node->index);
  check_action (sim, node, &answer);
  shell_act (sim, node, &answer);
}

/* --- metadata and store ------------------------------------------------- */

/* As engine/disk-return.c: the write that EVENT ends is repeated later. */
static bool
waits_for_room (struct sim *sim, struct node *node,
                const struct sim_event *event)
{
  struct core_event full = { .type = EV_METADATA_FULL, .error = ENOSPC };

  if (!node->disk.fail_space || !node->disk.shared)
    return false;
  sim_after (sim, 20 * SIM_MS, *event);
  node_step (sim, node, &full);
  return true;
}

static void
record_durable (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct core_event done = { .type = EV_SB_DURABLE, .version = event->c };

  if (waits_for_room (sim, node, event))
    return;
  node->record_busy = false;
  if (node->disk.fail_meta)
    done.error = EIO;
  else {
    resize_record (sim, node, &node->record_next);
    node->disk.record = node->record_next;
  }
  check_map (sim);
  node_step (sim, node, &done);
}

static void
act_persist_record (struct sim *sim, struct node *node,
                    const struct core_action *action)
{
  struct sim_event event = node_event (node, record_durable);

  if (node->record_busy)
    sim_fail (sim, "two superblock writes at once at %c", 'A' + node->index);
  node->record_busy = true;
  node->record_next = *core_record (node->core);
  check_record (sim, node->index, &node->record_next);
  event.c = action->version;
  sim_after (sim, sim_delay (sim, 300) + node->disk.slow_us, event);
}

static void
map_durable (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct core_event done = { .type = EV_MAP_DURABLE };

  if (waits_for_room (sim, node, event))
    return;
  node->map_busy = false;
  if (node->disk.fail_meta)
    done.error = EIO;
  else {
    memcpy (node->disk.map, node->map_next, sizeof node->disk.map);
    node->disk.count = node->count_next;
    evidence_saved (&node->disk);
  }
  check_map (sim);
  node_step (sim, node, &done);
  clone_counted (sim);
}

static void
act_persist_map (struct sim *sim, struct node *node,
                 const struct core_action *action)
{
  if (node->map_busy || action->first != 0 || action->last != 0)
    sim_fail (sim, "bad or doubled map write at %c", 'A' + node->index);
  node->map_busy = true;
  node->count_next = core_count (node->core);
  evidence_begin_save (&node->disk);
  memcpy (node->map_next, core_map_page (node->core, 0), sizeof node->map_next);
  sim_after (sim, sim_delay (sim, 300) + node->disk.slow_us,
             node_event (node, map_durable));
}

/* The file system may miss a hole, and its answer is true at that moment.  The
 * range begins at cell event->a, and each bit stands for event->b cells.
 */
static void
holes_seen (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct core_event done = { .type = EV_HOLES, .version = event->c };
  uint8_t bits[BITMAPS_PAGE_BYTES] = { 0 };
  uint32_t cell = event->a, end, i;

  for (i = 0; cell < node->disk.cells; i++) {
    end = cell + event->b;
    while (cell < end && cell < node->disk.cells &&
           tag_value (node->disk.cache[cell]) == 0)
      cell++;
    if ((cell == end || cell == node->disk.cells) && !sim_chance (sim, 8))
      bits[i / 8] |= (uint8_t) (1 << i % 8);
    cell = end;
  }
  done.payload = bits;
  node_step (sim, node, &done);
}

static void
act_holes (struct sim *sim, struct node *node, const struct core_action *action)
{
  struct sim_event event = node_event (node, holes_seen);

  event.a = cell_at (action->offset);
  event.b = (uint32_t) action->blocks * SIM_BLOCK_CELLS;
  event.c = action->version;
  sim_after (sim, sim_delay (sim, 300) + node->disk.slow_us, event);
}

/* --- resync ------------------------------------------------------------- */

static void
chunk_free (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct chunk_buffer *chunk = &node->chunks[event->a];
  struct core_event done = { .type = EV_CHUNK_FREE, .slot = event->a };

  assert (chunk->done && chunk->queued > 0);
  if (--chunk->queued == 0)
    node_step (sim, node, &done);
}

static uint32_t
block_cells (const struct chunk_buffer *chunk, uint32_t block)
{
  uint32_t left = chunk->count - block * SIM_BLOCK_CELLS;

  return left < SIM_BLOCK_CELLS ? left : SIM_BLOCK_CELLS;
}

/* The hash of a cell that cannot be read. */
#define UNREADABLE UINT32_MAX

/* Which of the blocks that were read differ from the peer's hashes? */
static void
compare_chunk (struct chunk_buffer *chunk, uint64_t offset, uint64_t *blocks,
               uint64_t *zeros, uint64_t *peer_unreadable)
{
  uint32_t b, i, s;
  bool differs, zero;

  *blocks = *zeros = *peer_unreadable = 0;
  for (b = 0; b * SIM_BLOCK_CELLS < chunk->count; b++) {
    if (!(chunk->blocks >> b & 1))
      continue;
    differs = !chunk->compare;
    zero = true;
    for (i = 0; i < block_cells (chunk, b); i++) {
      s = b * SIM_BLOCK_CELLS + i;
      if (tag_value (chunk->tags[s]) != 0)
        zero = false;
      if (chunk->compare &&
          tag_value (chunk->tags[s]) !=
            chunk->hashes[s - cells_in (offset, chunk->hashes_offset - offset)])
        differs = true;
      if (chunk->compare &&
          chunk->hashes[s - cells_in (offset, chunk->hashes_offset - offset)] ==
            UNREADABLE)
        *peer_unreadable |= UINT64_C (1) << b;
    }
    if (chunk->unreadable >> b & 1) {
      *blocks |= UINT64_C (1) << b;
      continue;
    }
    if (differs)
      *blocks |= UINT64_C (1) << b;
    if (differs && zero)
      *zeros |= UINT64_C (1) << b;
  }
}

static void
chunk_done (struct sim *sim, struct node *node, uint32_t number, int error)
{
  struct chunk_buffer *chunk = &node->chunks[number];
  struct core_event done = { .type = EV_CHUNK_DONE,
                             .slot = number,
                             .error = error };

  if (error == 0)
    compare_chunk (chunk, cell_offset (chunk->first), &done.blocks, &done.zeros,
                   &done.peer_unreadable);
  done.unreadable = chunk->unreadable;
  /* No block has a checksum here, so accepting one changes no data. */
  done.accepted = chunk->accept && error == 0 ? 1 & ~chunk->unreadable : 0;
  chunk->done = true;
  node_step (sim, node, &done);
}

/* Blocks of the part that cannot be read are asked of the peer, one after the
 * other; what nobody can read is noted.
 */
static bool
chunk_waits (struct sim *sim, struct node *node, const struct sim_event *event)
{
  struct chunk_buffer *chunk = &node->chunks[event->a];
  struct sim_event at = *event;
  uint32_t cell, end, block;

  for (cell = event->b; cell < event->c; cell = end) {
    block = cell / SIM_BLOCK_CELLS;
    cell = block * SIM_BLOCK_CELLS;
    end = cell + block_cells (chunk, block);
    if (!(chunk->blocks >> block & 1) || (chunk->unreadable >> block & 1) ||
        !sectors_are_bad (&node->disk, chunk->first + cell, end - cell))
      continue;
    switch (sectors_read (sim, node, &at, chunk->first + cell, end - cell)) {
    case SECTORS_READ: break;
    case SECTORS_WAIT: return true;
    default: chunk->unreadable |= UINT64_C (1) << block; break;
    }
    at.data = NULL;
  }
  return false;
}

static void
chunk_part (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct chunk_buffer *chunk = &node->chunks[event->a];
  struct sim_event rest = *event;
  uint32_t from = event->b, to = (uint32_t) event->c;

  if (store_read_fails (node)) {
    chunk_done (sim, node, event->a, EIO);
    return;
  }
  if (chunk_waits (sim, node, event))
    return;
  rest.data = NULL;
  memcpy (chunk->tags + from, node->disk.cache + chunk->first + from,
          (to - from) * sizeof (uint32_t));
  if (to == chunk->count) {
    chunk_done (sim, node, event->a, 0);
    return;
  }
  rest.b = to;
  rest.c = chunk->count;
  sim_after (sim, sim_below (sim, 200) + node->disk.slow_us / 4, rest);
}

static void
act_chunk (struct sim *sim, struct node *node, const struct core_action *action)
{
  struct chunk_buffer *chunk = &node->chunks[action->slot];
  struct sim_event event = node_event (node, chunk_part);

  if (chunk->queued > 0 || (chunk->count > 0 && !chunk->done))
    sim_fail (sim, "chunk buffer %u is used twice", action->slot);
  if (action->offset % BITMAPS_CHUNK != 0)
    sim_fail (sim, "a chunk begins inside a chunk");
  chunk->done = false;
  chunk->first = cell_at (action->offset);
  chunk->count = cells_in (action->offset, action->length);
  chunk->blocks = action->blocks;
  chunk->unreadable = 0;
  chunk->compare = action->compare;
  chunk->accept = action->accept;
  chunk->tags = sim_alloc (sim, chunk->count * sizeof *chunk->tags);
  if (chunk->compare && chunk->hashes == NULL)
    sim_fail (sim, "a chunk is compared without hashes");
  event.a = action->slot;
  event.c = sim_below (sim, chunk->count + 1);
  sim_after (sim, sim_delay (sim, 100) + node->disk.slow_us / 4, event);
}

static void
send_content (struct sim *sim, struct node *node,
              const struct wire_frame *frame)
{
  struct packet *reply = sim_alloc (sim, sizeof *reply);
  uint32_t first = cell_at (frame->offset);
  uint32_t count = cells_in (frame->offset, frame->length);

  reply->frame = *frame;
  reply->frame.type = WIRE_READ_REPLY;
  if (sectors_are_bad (&node->disk, first, count))
    reply->frame.length = 0;
  else
    reply->tags = copy_tags (sim, node->disk.cache + first, count);
  reply->frame.payload_length = reply->frame.length;
  link_put (sim, node, node->pipe->id, reply);
}

void
shell_hash (struct sim *sim, struct node *node, const struct wire_frame *frame)
{
  struct packet *reply = sim_alloc (sim, sizeof *reply);
  uint32_t i, count = cells_in (frame->offset, frame->length);

  if (node->pipe == NULL)
    return;
  if (frame->type == WIRE_READ_REQUEST) {
    send_content (sim, node, frame);
    return;
  }
  reply->frame.type = WIRE_HASH_REPLY;
  reply->frame.offset = frame->offset;
  reply->frame.length = frame->length;
  reply->frame.arg = frame->arg;
  reply->frame.payload_length = (count + SIM_BLOCK_CELLS - 1) /
    SIM_BLOCK_CELLS * WIRE_HASH;
  reply->tags = copy_tags (sim, node->disk.cache + cell_at (frame->offset),
                           count);
  for (i = 0; i < count; i++)
    reply->tags[i] = sectors_are_bad (&node->disk, cell_at (frame->offset) + i,
                                      1)
      ? UNREADABLE
      : tag_value (reply->tags[i]);
  link_put (sim, node, node->pipe->id, reply);
}

/* --- link --------------------------------------------------------------- */

/* The contents that a data frame carries, by the frame's own rules. */
static uint32_t *
frame_tags (struct sim *sim, struct node *node,
            const struct core_action *action)
{
  const struct wire_frame *frame = &action->frame;
  uint32_t first = cell_at (frame->offset), i;
  uint32_t count = cells_in (frame->offset, frame->length);
  const struct op *op;
  struct chunk_buffer *chunk;
  struct sim_event freed = node_event (node, chunk_free);
  uint32_t *tags;

  if (frame->flags & WIRE_RESYNC) {
    chunk = &node->chunks[action->slot];
    if (!chunk->done || first < chunk->first ||
        first + count > chunk->first + chunk->count)
      sim_fail (sim, "a resync frame outside its chunk");
    tags = copy_tags (sim, chunk->tags + (first - chunk->first), count);
    if (frame->type == WIRE_WRITE) {
      chunk->queued++;
      freed.a = action->slot;
      sim_after (sim, sim_delay (sim, 100), freed);
    }
  }
  else {
    op = &sim->ops[node->slots[action->slot].op];
    if (!node->slots[action->slot].used || first < op->first ||
        first + count > op->first + op->count)
      sim_fail (sim, "a write frame outside its request");
    tags = copy_tags (sim, op->values + (first - op->first), count);
  }
  /* What nobody can read is known to the simulator. */
  if (frame->type == WIRE_ZERO && (frame->flags & WIRE_UNREADABLE) == 0)
    for (i = 0; i < count; i++)
      if (tag_value (tags[i]) != 0)
        tags[i] = TAG_ZERO;
  return tags;
}

static void
act_send (struct sim *sim, struct node *node, const struct core_action *action)
{
  struct packet *packet = sim_alloc (sim, sizeof *packet);

  packet->frame = action->frame;
  switch (action->frame.type) {
  case WIRE_WRITE:
  case WIRE_ZERO: packet->tags = frame_tags (sim, node, action); break;
  case WIRE_HELLO_FRAME:
  case WIRE_ADOPT:
    packet->hello = sim_alloc (sim, sizeof *packet->hello);
    *packet->hello = *core_hello (node->core);
    break;
  case WIRE_MARKS:
    packet->payload = sim_alloc (sim, BITMAPS_PAGE_BYTES);
    memcpy (packet->payload,
            core_map_page (node->core, (uint32_t) action->frame.offset),
            BITMAPS_PAGE_BYTES);
    break;
  case WIRE_HOLES_REQUEST:
    /* Release 0.8 neither sets nor reads these fields. */
    if (sim->options.script == NULL && sim->options.seed % 5 == 3)
      packet->frame.arg = packet->frame.length = 0;
    break;
  case WIRE_HOLES:
    packet->payload = sim_alloc (sim, BITMAPS_PAGE_BYTES);
    memcpy (packet->payload, core_holes (node->core), BITMAPS_PAGE_BYTES);
    break;
  case WIRE_HOLDER_FRAME:
    packet->payload = sim_alloc (sim, WIRE_HOLDER);
    wire_encode_holder (core_holder (node->core), packet->payload);
    break;
  case WIRE_SNAPSHOT:
    packet->payload = sim_alloc (sim, WIRE_SNAPSHOT_LABEL);
    break;
  case WIRE_CLEAR:
    packet->payload = sim_alloc (sim, WIRE_REGIONS_MAX * 8);
    memcpy (packet->payload, core_clear (node->core), WIRE_REGIONS_MAX * 8);
    break;
  default: break;
  }
  link_put (sim, node, action->link, packet);
}

static void
act_apply (struct sim *sim, struct node *node, const struct core_action *action)
{
  struct packet **at, *packet;
  struct job *job = sim_alloc (sim, sizeof *job);

  if (node->pipe == NULL || node->pipe->id != action->link)
    sim_fail (sim, "I8: %c applies a frame of a dead link", 'A' + node->index);
  if (action->type == ACT_APPLY) {
    for (at = &node->held; *at != NULL; at = &(*at)->next)
      if ((*at)->frame.seq == action->seq)
        break;
    if (*at == NULL)
      sim_fail (sim, "frame %llu is named but not held",
                (unsigned long long) action->seq);
    packet = *at;
    *at = packet->next;
    packet->next = NULL;
  }
  else {
    packet = sim_alloc (sim, sizeof *packet);
    packet->frame = action->frame;
  }
  if (action->type == ACT_SNAPSHOT) {
    packet->frame.type = WIRE_SNAPSHOT;
    packet->frame.arg = action->seq;
    packet->frame.offset = action->version;
    packet->frame.seq = action->length;
  }
  job->durable = action->durable;
  if (node->pipe->end[node->index].state != PIPE_UP)
    return;
  job->packet = packet;
  if (node->jobs_tail != NULL)
    node->jobs_tail->next = job;
  else
    node->jobs = job;
  node->jobs_tail = job;
  node_worker (sim, node);
}

static void
act_drop_link (struct sim *sim, struct node *node, uint32_t link)
{
  if (node->pipe != NULL && node->pipe->id == link &&
      node->pipe->end[node->index].state == PIPE_UP)
    link_close (sim, node, false);
}

/* --- client connections ------------------------------------------------- */

static void
act_conn (struct sim *sim, struct node *node, const struct core_action *action)
{
  struct nbd *nbd = node->conns[action->slot];

  assert (nbd != NULL);
  if (action->type == ACT_CONN_ENDED) {
    nbd->ended = true;
    if (sim->model->hosts)
      hosts_check_end (sim, node);
    /* The real servers keep a connection until they have refused a request. */
    if (action->granted || (!once_applies (sim) && sim_chance (sim, 2)))
      nbd_server_hangs_up (sim, nbd);
    return;
  }
  if (action->error != 0)
    node->conns[action->slot] = NULL;
  else {
    nbd->is_granted = action->granted;
    resize_shown (sim, node, nbd);
    restore_serves (sim, node);
    snapshot_let_in (sim, node);
  }
  nbd_opened (sim, nbd, action->error, action->frame.gen);
}

/* --- one action --------------------------------------------------------- */

static void
trace_action (struct sim *sim, const struct node *node,
              const struct core_action *action)
{
  char text[SIM_TRACE_WIDTH];

  if (sim_tracing (sim) &&
      core_action_text (node->core, action, text, sizeof text))
    sim_trace (sim, "%c    %s", 'A' + node->index, text);
}

void
shell_trace_event (struct sim *sim, const struct node *node,
                   const struct core_event *event)
{
  char text[SIM_TRACE_WIDTH];

  if (!sim_tracing (sim) || !core_event_text (event, text, sizeof text))
    return;
  if (event->type == EV_REQUEST)
    sim_trace (sim, "%c %s op %u", 'A' + node->index, text,
               node->slots[event->slot].op + 1);
  else
    sim_trace (sim, "%c %s", 'A' + node->index, text);
}

void
shell_act (struct sim *sim, struct node *node, const struct core_action *action)
{
  struct waiter waiter = { .beside_worker = false };

  trace_action (sim, node, action);
  switch (action->type) {
  case ACT_LOCAL: act_local (sim, node, action); break;
  case ACT_COMPLETE: act_complete (sim, node, action); break;
  case ACT_OPEN_DONE:
  case ACT_CONN_ENDED: act_conn (sim, node, action); break;
  case ACT_SEND: act_send (sim, node, action); break;
  case ACT_APPLY:
  case ACT_HASH: act_apply (sim, node, action); break;
  case ACT_PERSIST_SB: act_persist_record (sim, node, action); break;
  case ACT_PERSIST_MAP: act_persist_map (sim, node, action); break;
  case ACT_HOLES: act_holes (sim, node, action); break;
  case ACT_SYNC_STORE:
  case ACT_FLUSH_STORE:
    core_report (action, &waiter.done);
    node_wait_sync (sim, node, waiter);
    break;
  case ACT_GROW: resize_act (sim, node, action); break;
  case ACT_SNAPSHOT:
    if (action->slot == SNAPSHOT_FOR_PEER)
      act_apply (sim, node, action);
    else
      snapshot_act (sim, node, action);
    break;
  case ACT_CHUNK: act_chunk (sim, node, action); break;
  case ACT_CONNECT: link_dial (sim, node, action->version); break;
  case ACT_DROP_LINK:
    if (action->reason == REASON_PEER_SILENT && link_moves (sim, node, true))
      sim_fail (sim, "%c takes a slow link for a dead one", 'A' + node->index);
    act_drop_link (sim, node, action->link);
    break;
  case ACT_STATE: break;
  case ACT_ADMIN_DONE: admin_done (sim, node, action); break;
  case ACT_KEY_READ:
  case ACT_KEY_CAS: etcd_model_ask (sim, node, action); break;
  }
}
