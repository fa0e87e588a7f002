/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-model.h: an event-driven model of two cores, their disks, the link and a
 * client.  It shows how long a resync takes, and how long the client waits
 * meanwhile.  Time is simulated, so the same seed gives the same results.
 * Include this header in only one file of a program.
 *
 * A disk carries out one transfer after the other.  Writes go to the page cache
 * at once, and an fdatasync writes the whole cache for all waiting requests,
 * as in store/commit-fdatasync.c.  A link sends one frame after the other.
 */
#ifndef DUET_PAIR_MODEL_H
#define DUET_PAIR_MODEL_H

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "core/internal.h"
#include "core/resync/resync-queue.h"
#include "splitmix.h"

struct model_disk {
  uint32_t bytes_per_us;
  uint32_t sync_us; /* of an fdatasync that has nothing to write */
};

struct model_pair {
  /* If peers_disk is all zeros, both nodes share one disk. */
  struct model_disk disk, peers_disk;
  uint32_t link_kib_per_ms; /* about MB/s */
  uint32_t link_us;         /* one way */
  uint32_t depth;           /* of the client; 0: there is none */
  uint32_t think_us;        /* between its requests */
  uint64_t area_bytes;      /* that the client writes to */
  uint64_t missed_bytes;    /* by the target */
  bool reconcile; /* both nodes restart instead, and compare missed_bytes */
  uint32_t equal; /* percentage of the compared chunks that are equal */
  uint64_t rate;  /* resync-rate= */
  /* The source gets this budget during the first budget_ms of the resync. */
  struct core_budget budget;
  uint64_t budget_ms;
  /* The source is in a resync queue, and another volume has an active client.
   * Needs a depth of 0.  The result "resync" is then how long that client's
   * writes wait for the link.
   */
  bool has_neighbour;
  uint64_t seed;
};

struct model_times {
  uint32_t count; /* of the client's writes */
  uint32_t p50_us, p99_us, longest_us;
};

struct model_result {
  struct model_times in_sync, alone, resync;
  uint64_t resync_ms; /* 0: it did not end within the hour */
};

#define SECOND_US UINT64_C (1000000)

enum {
  NODES = 2,
  BLOCK = 4096,
  REGION = 4 * 1024 * 1024,
  REQUEST_US = 20, /* from a reply to the client's next request */
  TIMES_MAX = 1 << 20,
  BUDGET_POLL_MS = 10,
};

/* A scheduled event for a node.  If "synced" is true, the item is the end of
 * the node's fdatasync instead.
 */
struct item {
  uint64_t at_us, order;
  uint32_t node;
  struct core_event event;
  struct wire_frame frame;
  bool synced, begins; /* begins: the client's next request */
  void *data;
};

struct drive {
  struct model_disk model;
  uint64_t free_us;
};

/* An event that is delivered after the next fdatasync. */
struct waiter {
  enum core_event_type type;
  uint32_t slot, link;
  uint64_t number, since_us;
};

struct node {
  struct core *core;
  struct drive *drive;
  uint64_t tick_us, link_free_us;
  uint64_t cached_bytes; /* written, not synced */
  bool syncing;
  struct waiter waiting[CORE_REQUESTS_MAX * 2], served[CORE_REQUESTS_MAX * 2];
  uint32_t waiting_count, served_count;
  uint32_t lengths[CORE_SENT_MAX]; /* of the peer's frames, by number */
};

static struct world {
  const struct model_pair *pair;
  uint64_t now_us, order, random;
  struct item **items; /* a heap */
  uint32_t item_count, item_room;
  struct drive drives[NODES];
  struct node nodes[NODES];
  uint32_t link;
  bool cut, linked, open;
  uint64_t began_us[CORE_REQUESTS_MAX];
  uint32_t times[TIMES_MAX], time_count;
} * world;

/* ------------------------------------------------------------ the queue */

static bool
is_before (const struct item *a, const struct item *b)
{
  return a->at_us != b->at_us ? a->at_us < b->at_us : a->order < b->order;
}

static struct item *
later (uint64_t at_us, uint32_t node, struct core_event event)
{
  struct item *item = calloc (1, sizeof *item);
  uint32_t at = world->item_count++, up;

  assert (item != NULL);
  if (at == world->item_room) {
    world->item_room += 1024;
    world->items = realloc (world->items,
                            world->item_room * sizeof (struct item *));
    assert (world->items != NULL);
  }
  item->at_us = at_us;
  item->order = ++world->order;
  item->node = node;
  item->event = event;
  for (; at > 0 && is_before (item, world->items[up = (at - 1) / 2]); at = up)
    world->items[at] = world->items[up];
  world->items[at] = item;
  return item;
}

static struct item *
take (void)
{
  struct item *first = world->items[0];
  struct item *last = world->items[--world->item_count];
  uint32_t at = 0, down;

  while ((down = 2 * at + 1) < world->item_count) {
    if (down + 1 < world->item_count &&
        is_before (world->items[down + 1], world->items[down]))
      down++;
    if (is_before (last, world->items[down]))
      break;
    world->items[at] = world->items[down];
    at = down;
  }
  world->items[at] = last;
  return first;
}

/* ------------------------------------------------------------- the disks */

/* Queues a transfer of BYTES, and returns the time at which it ends. */
static uint64_t
transfer (struct drive *drive, uint64_t bytes)
{
  if (drive->free_us < world->now_us)
    drive->free_us = world->now_us;
  drive->free_us += bytes / drive->model.bytes_per_us;
  return drive->free_us;
}

static void
sync_next (uint32_t number)
{
  struct node *node = &world->nodes[number];

  if (node->syncing || node->waiting_count == 0)
    return;
  memcpy (node->served, node->waiting,
          node->waiting_count * sizeof node->waiting[0]);
  node->served_count = node->waiting_count;
  node->waiting_count = 0;
  node->syncing = true;
  node->drive->free_us = transfer (node->drive, node->cached_bytes) +
    node->drive->model.sync_us / 4;
  node->cached_bytes = 0;
  later (node->drive->free_us + node->drive->model.sync_us * 3 / 4, number,
         (struct core_event){ .type = EV_TICK })
    ->synced = true;
}

static void
wait_sync (uint32_t number, struct waiter waiter)
{
  struct node *node = &world->nodes[number];
  struct waiter *last = node->waiting_count > 0
    ? &node->waiting[node->waiting_count - 1]
    : NULL;

  if (waiter.type == EV_APPLIED && last != NULL && last->type == EV_APPLIED &&
      last->link == waiter.link)
    last->number = waiter.number;
  else {
    assert (node->waiting_count < CORE_REQUESTS_MAX * 2);
    waiter.since_us = world->now_us;
    node->waiting[node->waiting_count++] = waiter;
  }
  sync_next (number);
}

/* -------------------------------------------------------------- the link */

static void *
copy_of (const void *bytes, size_t size)
{
  void *copy = malloc (size);

  assert (copy != NULL);
  return memcpy (copy, bytes, size);
}

static void
put (uint32_t from, const struct wire_frame *frame, const void *data,
     size_t size)
{
  struct node *node = &world->nodes[from];
  uint64_t bytes = WIRE_HEADER + frame->payload_length;
  struct item *item;

  if (node->link_free_us < world->now_us)
    node->link_free_us = world->now_us;
  node->link_free_us += bytes * 1000 / 1024 / world->pair->link_kib_per_ms;
  item = later (node->link_free_us + world->pair->link_us, 1 - from,
                (struct core_event){ .type = EV_FRAME, .link = world->link });
  item->frame = *frame;
  if (size > 0)
    item->data = copy_of (data, size);
}

static void
send (uint32_t from, const struct core_action *action)
{
  const struct core *core = world->nodes[from].core;
  const struct wire_frame *frame = &action->frame;

  switch ((enum wire_type) frame->type) {
  case WIRE_HELLO_FRAME:
  case WIRE_ADOPT:
    put (from, frame, core_hello (core), sizeof *core_hello (core));
    break;
  case WIRE_MARKS:
    put (from, frame, core_map_page (core, (uint32_t) frame->offset),
         BITMAPS_PAGE_BYTES);
    break;
  case WIRE_CLEAR:
    put (from, frame, core_clear (core), frame->payload_length);
    break;
  case WIRE_HOLES:
    put (from, frame, core_holes (core), BITMAPS_PAGE_BYTES);
    break;
  default: put (from, frame, NULL, 0); break;
  }
}

static void
connect_nodes (void)
{
  struct core_event up = { .type = EV_LINK_UP, .link = ++world->link };
  uint32_t i;

  world->linked = true;
  for (i = 0; i < NODES; i++)
    later (world->now_us + 2 * world->pair->link_us, i, up);
}

/* ------------------------------------------------------------ the client */

static void
begin_request (uint32_t slot, uint64_t after_us)
{
  struct core_event event = { .type = EV_REQUEST, .slot = slot };

  event.request.kind = REQ_WRITE;
  event.request.length = BLOCK;
  event.request.offset = splitmix_next (&world->random) %
    (world->pair->area_bytes / BLOCK) * BLOCK;
  later (world->now_us + after_us, 0, event)->begins = true;
}

static void
answered (uint32_t slot)
{
  if (world->time_count < TIMES_MAX)
    world->times[world->time_count++] = (uint32_t) (world->now_us -
                                                    world->began_us[slot]);
  begin_request (slot, REQUEST_US + world->pair->think_us);
}

/* --------------------------------------------------------------- a step */

static void
act (uint32_t number, const struct core_action *action)
{
  struct node *node = &world->nodes[number];
  struct core_event done = { .slot = action->slot, .version = action->version };
  struct wire_frame reply;
  uint64_t blocks;

  switch (action->type) {
  case ACT_LOCAL:
    node->cached_bytes += BLOCK;
    wait_sync (number,
               (struct waiter){ .type = EV_LOCAL_DONE, .slot = action->slot });
    break;
  case ACT_SYNC_STORE:
    wait_sync (
      number,
      (struct waiter){ .type = EV_STORE_SYNCED, .number = action->version });
    break;
  case ACT_APPLY:
    node->cached_bytes += node->lengths[action->seq % CORE_SENT_MAX];
    wait_sync (number,
               (struct waiter){ .type = EV_APPLIED,
                                .link = action->link,
                                .number = action->seq });
    break;
  case ACT_PERSIST_SB:
  case ACT_PERSIST_MAP:
    done.type = action->type == ACT_PERSIST_SB ? EV_SB_DURABLE : EV_MAP_DURABLE;
    later (transfer (node->drive, BLOCK) + node->drive->model.sync_us, number,
           done);
    break;
  case ACT_COMPLETE: answered (action->slot); break;
  case ACT_OPEN_DONE: world->open = action->error == 0; break;
  case ACT_CHUNK:
    done.type = EV_CHUNK_DONE;
    done.blocks = action->blocks;
    if (action->compare)
      done.blocks = splitmix_next (&world->random) % 100 < world->pair->equal
        ? 0
        : action->blocks;
    blocks = (uint64_t) __builtin_popcountll (action->blocks);
    later (transfer (node->drive, blocks * BITMAPS_BLOCK), number, done);
    break;
  case ACT_HASH:
    reply = action->frame;
    reply.type = WIRE_HASH_REPLY;
    reply.payload_length = reply.length / BITMAPS_BLOCK * WIRE_HASH;
    transfer (node->drive, reply.length);
    put (number, &reply, NULL, 0);
    break;
  case ACT_HOLES: {
    static const uint8_t none[BITMAPS_PAGE_BYTES];

    done.type = EV_HOLES;
    later (world->now_us, number, done)->data = copy_of (none, sizeof none);
    break;
  }
  case ACT_SEND:
    send (number, action);
    if ((action->frame.flags & WIRE_RESYNC) != 0 &&
        action->frame.type == WIRE_WRITE) {
      done.type = EV_CHUNK_FREE;
      later (node->link_free_us, number, done);
    }
    break;
  case ACT_CONNECT:
    done.type = EV_CONNECT_FAILED;
    if (world->cut || number == 1)
      later (world->now_us + SECOND_US / 100, number, done);
    else if (!world->linked)
      connect_nodes ();
    break;
  case ACT_CONN_ENDED:
  case ACT_DROP_LINK: abort ();
  default: break;
  }
}

static void
step (uint32_t number, struct core_event *event)
{
  struct node *node = &world->nodes[number];
  const struct core_actions *actions;
  uint64_t due_ms;
  uint32_t i;

  event->now_ms = 1 + world->now_us / 1000;
  event->random = splitmix_next (&world->random);
  event->path.received_ms = event->path.taken_ms = event->now_ms;
  actions = core_step (node->core, event);
  for (i = 0; i < actions->count; i++)
    act (number, &actions->list[i]);
  due_ms = core_deadline (node->core);
  if (actions->more)
    node->tick_us = world->now_us;
  else if (due_ms < UINT64_MAX)
    node->tick_us = due_ms > event->now_ms ? (due_ms - 1) * 1000
                                           : world->now_us;
  else
    return;
  later (node->tick_us, number, (struct core_event){ .type = EV_TICK });
}

static void
synced (uint32_t number)
{
  struct node *node = &world->nodes[number];
  uint32_t i;

  for (i = 0; i < node->served_count; i++) {
    const struct waiter *waiter = &node->served[i];
    struct core_event done = { .type = waiter->type,
                               .slot = waiter->slot,
                               .link = waiter->link,
                               .seq = waiter->number,
                               .version = waiter->number,
                               .took_us = world->now_us - waiter->since_us };

    step (number, &done);
  }
  node->syncing = false;
  sync_next (number);
}

static void
run_one (void)
{
  struct item *item = take ();
  struct node *node = &world->nodes[item->node];

  world->now_us = item->at_us;
  if (item->synced)
    synced (item->node);
  else if (item->event.type != EV_TICK || item->at_us == node->tick_us) {
    if (item->begins)
      world->began_us[item->event.slot] = world->now_us;
    item->event.frame = &item->frame;
    item->event.hello = item->data;
    item->event.payload = item->data;
    if (item->event.type == EV_FRAME && item->event.link == world->link &&
        (item->frame.type == WIRE_WRITE || item->frame.type == WIRE_ZERO))
      node->lengths[item->frame.seq % CORE_SENT_MAX] = item->frame.length;
    step (item->node, &item->event);
  }
  free (item->data);
  free (item);
}

/* -------------------------------------------------------------- the run */

static void
run_for (uint64_t us)
{
  uint64_t end_us = world->now_us + us;

  while (world->items[0]->at_us < end_us)
    run_one ();
}

static bool
in_sync (void)
{
  struct core_view view;

  core_view (world->nodes[0].core, &view);
  return view.state == STATE_PRIMARY && !view.resyncing;
}

static int
compare_times (const void *a, const void *b)
{
  const uint32_t *x = a, *y = b;

  return (*x > *y) - (*x < *y);
}

/* Returns the latencies of the writes answered since the last call. */
static struct model_times
times (void)
{
  uint32_t count = world->time_count;

  world->time_count = 0;
  if (count == 0)
    return (struct model_times){ 0 };
  qsort (world->times, count, sizeof world->times[0], compare_times);
  return (struct model_times){ count, world->times[count / 2],
                               world->times[count - 1 - count / 100],
                               world->times[count - 1] };
}

static void
start_nodes (struct gen_record records[NODES], const uint8_t *map,
             uint64_t map_bytes)
{
  const struct model_pair *pair = world->pair;
  struct core_config config = { .version = WIRE_OLDEST_VERSION,
                                .heartbeat_ms = 1000,
                                .dead_ms = 60000,
                                .takeover = TAKEOVER_ANY,
                                .resync_rate = pair->rate };
  struct core_event event = { .type = EV_START };
  uint32_t i;

  for (i = 0; i < NODES; i++) {
    config.boot = splitmix_next (&world->random);
    world->nodes[i] = (struct node){
      .core = core_new (&config, &records[i], map, map_bytes),
      .drive = &world->drives[pair->peers_disk.bytes_per_us == 0 ? 0 : i],
    };
    assert (world->nodes[i].core != NULL);
    step (i, &event);
  }
}

/* Runs until the node accepts the client, then starts the client's writes. */
static void
open_client (void)
{
  struct core_event event = { .type = EV_OPEN };
  uint32_t i;

  world->open = false;
  step (0, &event);
  while (!world->open)
    run_one ();
  for (i = 0; i < world->pair->depth; i++)
    begin_request (i, 0);
}

/* Stops both nodes, and drops all scheduled events. */
static void
stop_nodes (void)
{
  uint32_t i;

  while (world->item_count > 0) {
    struct item *item = take ();

    free (item->data);
    free (item);
  }
  for (i = 0; i < NODES; i++)
    core_free (world->nodes[i].core);
}

static void
start (void)
{
  struct gen_record records[NODES];
  uint32_t i;

  world->drives[0].model = world->pair->disk;
  world->drives[1].model = world->pair->peers_disk;
  for (i = 0; i < NODES; i++)
    records[i] = (struct gen_record){ .node = i + 1,
                                      .size = world->pair->missed_bytes,
                                      .region_size = REGION,
                                      .data = DATA_BLANK };
  start_nodes (records, NULL, 0);
  run_for (SECOND_US);
  open_client ();
  run_for (2 * SECOND_US);
  assert (in_sync ());
}

static void
miss_all (void)
{
  struct core_event down = { .type = EV_LINK_DOWN, .link = world->link };

  world->cut = true;
  world->linked = false;
  step (0, &down);
  step (1, &down);
  run_for (SECOND_US / 2);
  times ();
  run_for (2 * SECOND_US);
  bitmaps_dirty (world->nodes[0].core->bitmaps, 0, world->pair->missed_bytes);
  world->cut = false;
}

/* Restarts both nodes with all regions dirty, as after a crash under load. */
static void
restart (void)
{
  static uint8_t map[BITMAPS_PAGE_BYTES];
  struct gen_record records[NODES];
  uint32_t i;

  assert (world->pair->missed_bytes / REGION <= sizeof map * 8);
  for (i = 0; i < world->pair->missed_bytes / REGION; i++)
    map[i / 8] |= (uint8_t) (1 << i % 8);
  for (i = 0; i < NODES; i++)
    records[i] = *core_record (world->nodes[i].core);
  stop_nodes ();
  world->linked = false;
  start_nodes (records, map, sizeof map);
  open_client ();
}

/* Runs the resync with the budget that the host's queue computes. */
static void
run_with_neighbour (void)
{
  enum { WRITE_EVERY_US = 997 };
  struct node *node = &world->nodes[0];
  struct resync_queue queue = { .position = 0 };
  struct queue_entry entries[] = { { 0 }, { .version = QUEUE_VERSION } };
  uint64_t due_ms = 0;

  while (!in_sync () && world->time_count < TIMES_MAX) {
    uint64_t now_us = world->now_us + WRITE_EVERY_US;
    struct core_event event = { .type = EV_BUDGET, .budget = &queue.budget };
    struct queue_input input = { .now_ms = now_us / 1000 };
    struct core_view view;

    run_for (WRITE_EVERY_US);
    world->now_us = now_us;
    world->times[world->time_count++] = node->link_free_us > now_us
      ? (uint32_t) (node->link_free_us - now_us)
      : 0;
    core_view (node->core, &view);
    if (input.now_ms < due_ms || !view.resyncing)
      continue;
    input.work = WORK_RESYNC;
    input.left_bytes = view.dirty_bytes;
    input.work_bytes = core_resync_work (node->core);
    entries[1].request_ms = input.now_ms;
    due_ms = input.now_ms + resync_queue_update (&queue, &input, entries, 2, 0);
    step (0, &event);
  }
}

static struct model_result
model_run (const struct model_pair *pair)
{
  struct model_result result = { 0 };
  uint64_t begun_us;

  world = calloc (1, sizeof *world);
  assert (world != NULL);
  world->pair = pair;
  world->random = pair->seed;
  start ();
  result.in_sync = times ();
  if (pair->reconcile)
    restart ();
  else {
    miss_all ();
    result.alone = times ();
  }
  begun_us = world->now_us;
  for (uint64_t ms = 0; ms < pair->budget_ms; ms += BUDGET_POLL_MS)
    later (begun_us + ms * 1000, 0,
           (struct core_event){ .type = EV_BUDGET, .budget = &pair->budget });
  if (pair->has_neighbour)
    run_with_neighbour ();
  while (!in_sync () && world->now_us - begun_us < 3600 * SECOND_US)
    run_one ();
  if (in_sync ())
    result.resync_ms = (world->now_us - begun_us) / 1000;
  result.resync = times ();
  stop_nodes ();
  free (world->items);
  free (world);
  return result;
}

#endif /* DUET_PAIR_MODEL_H */
