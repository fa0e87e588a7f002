/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-snapshot.c: an operator creates, deletes and rolls back snapshots at
 * random moments, on either node.  These rules are checked:
 *
 * No write runs while the primary's store creates a snapshot.
 *
 * A snapshot has the same content on both nodes.  If the command succeeded,
 * each member has the snapshot.
 *
 * No client is accepted after a rollback has begun, until it ends.
 *
 * A deleted snapshot is eventually removed from both nodes, even if one node
 * was down.
 *
 * A snapshot shows the whole volume at one moment between the command and its
 * reply.  That moment is after the start of each write that the snapshot
 * contains, and before the acknowledgement of each write that it is missing.
 * The end of the run checks that such a moment exists.
 *
 * A snapshot that is created in steps shows each moment between the reply to
 * HOLD and the command COMMIT.  The snapshots of other volumes rely on that.
 */
#include <errno.h>
#include <string.h>

#include "sim.h"

enum {
  ROLLBACK = 1000, /* ids of rollbacks begin above all snapshot ids */
  /* An event has the operation in these low bits, and the size limit in blocks
   * above them.
   */
  OP_BITS = 8,
};

struct cut *
snapshot_find (struct sim *sim, uint64_t id)
{
  uint32_t i;

  for (i = 0; i < sim->cut_count; i++)
    if (sim->cuts[i].id == id)
      return &sim->cuts[i];
  sim_fail (sim, "a snapshot that nobody has asked for");
}

/* --- the store ---------------------------------------------------------- */

static int
error_of (const struct node *node, const struct cut *cut, uint64_t op)
{
  if (op != WIRE_SNAPSHOT_MAKE)
    return cut->tags[node->index] == NULL ? ENOENT : 0;
  return cut->tags[node->index] != NULL ? EEXIST
    : node->disk.fail_space             ? ENOSPC
    : node->disk.sync_failed            ? EIO
                                        : 0;
}

/* Compares the snapshot on both nodes.  If one copy has grown already, its
 * additional part must be zeros.
 */
static void
check_same (struct sim *sim, const struct cut *cut)
{
  uint32_t i, values[2];
  int n;

  if (cut->tags[0] == NULL || cut->tags[1] == NULL || sim->spoilt)
    return;
  for (i = 0; i < cut->cells[0] || i < cut->cells[1]; i++) {
    for (n = 0; n < 2; n++)
      values[n] = i < cut->cells[n] ? tag_value (cut->tags[n][i]) : 0;
    if (values[0] != values[1])
      sim_fail (sim, "a snapshot has %u in cell %u on A and %u on B", values[0],
                i, values[1]);
  }
}

/* Applies a snapshot operation to NODE's store.  Returns an errno, or 0. */
static int
apply_to_store (struct sim *sim, struct node *node, uint64_t id,
                uint32_t encoded_op, bool for_peer)
{
  uint64_t op = encoded_op % (1 << OP_BITS);
  uint64_t limit = (uint64_t) (encoded_op >> OP_BITS) * BITMAPS_BLOCK;
  struct core_event recorded = { .type = EV_SNAPSHOTS,
                                 .seq = id,
                                 .bytes = limit };

  if (op == WIRE_SNAPSHOT_ROLLBACK) {
    if (node->disk.sync_failed)
      return EIO;
    node->disk.rollback = id;
    node->disk.limit = limit;
    node_step (sim, node, &recorded);
    return 0;
  }
  struct cut *cut = snapshot_find (sim, id);
  int n = node->index, error = error_of (node, cut, op);

  if (op == WIRE_SNAPSHOT_DELETE && (error == 0 || !for_peer))
    cut->missed[n] = true;
  if (error != 0)
    return error;
  if (op == WIRE_SNAPSHOT_DELETE)
    cut->tags[n] = NULL;
  if (op != WIRE_SNAPSHOT_MAKE)
    return 0;
  cut->cells[n] = cell_at (node->disk.record.size);
  cut->tags[n] = sim_alloc (sim, cut->cells[n] * sizeof *cut->tags[n]);
  memcpy (cut->tags[n], node->disk.cache, cut->cells[n] * sizeof *cut->tags[n]);
  check_same (sim, cut);
  return 0;
}

/* Is a write running on NODE's disk?  Flushes do not count. */
static bool
is_writing (const struct sim *sim, const struct node *node)
{
  uint32_t i;

  for (i = 0; i < SIM_SLOTS; i++)
    if (node->slots[i].used && node->slots[i].local &&
        sim->ops[node->slots[i].op].kind != OP_READ &&
        sim->ops[node->slots[i].op].kind != OP_FLUSH)
      return true;
  return false;
}

static void
on_local_done (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct core_event done = { .type = EV_SNAPSHOT,
                             .slot = event->b,
                             .seq = event->c };

  if (event->a == WIRE_SNAPSHOT_MAKE && is_writing (sim, node))
    sim_fail (sim, "%c writes while it makes a snapshot", 'A' + node->index);
  if (done.slot == SNAPSHOT_OVERRULED)
    node->disk.overruled = event->c;
  else
    done.error = apply_to_store (sim, node, event->c, event->a, false);
  node_step (sim, node, &done);
}

static void
on_done_for_peer (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct core_event done = { .type = EV_SNAPSHOT,
                             .slot = SNAPSHOT_FOR_PEER,
                             .link = event->b,
                             .seq = event->c };

  done.error = apply_to_store (sim, node, event->c, event->a, true);
  node_step (sim, node, &done);
  node_worker_next (sim, node);
}

static uint32_t
encode_op (uint64_t op, uint64_t limit)
{
  return (uint32_t) (op | limit / BITMAPS_BLOCK << OP_BITS);
}

void
snapshot_act (struct sim *sim, struct node *node,
              const struct core_action *action)
{
  struct sim_event event = node_event (node, on_local_done);

  event.a = encode_op (action->version, action->length);
  event.b = action->slot;
  event.c = action->seq;
  if (action->version == WIRE_SNAPSHOT_MAKE && is_writing (sim, node))
    sim_fail (sim, "%c makes a snapshot while a write runs", 'A' + node->index);
  sim_after (sim, sim_delay (sim, 1000) + node->disk.slow_us, event);
}

/* Carries out the peer's snapshot command, in order with its data frames. */
void
snapshot_apply (struct sim *sim, struct node *node,
                const struct wire_frame *frame)
{
  struct sim_event event = node_event (node, on_done_for_peer);

  event.a = encode_op (frame->offset, frame->seq);
  event.b = node->pipe->id;
  event.c = frame->arg;
  sim_after (sim, sim_delay (sim, 1000) + node->disk.slow_us, event);
}

/* --- deletions that the peer has missed --------------------------------- */

/* Returns a snapshot that NODE has deleted and its peer still has, or NULL. */
static struct cut *
missed_by_peer (struct sim *sim, int node)
{
  for (uint32_t i = 0; i < sim->cut_count; i++)
    if (sim->cuts[i].missed[node] && sim->cuts[i].tags[1 - node] != NULL)
      return &sim->cuts[i];
  return NULL;
}

/* Periodically reports deletions that the peer has missed.  The engine uses the
 * list that the peer has sent; the simulator reads the peer's state directly.
 */
static void
report_missed (struct sim *sim, const struct sim_event *event)
{
  struct core_event missed = { .type = EV_SNAPSHOT_MISSED,
                               .version = WIRE_SNAPSHOT_DELETE };

  for (int n = 0; n < SIM_NODES; n++) {
    struct node *node = &sim->nodes[n];
    const struct cut *cut = missed_by_peer (sim, n);

    if (cut == NULL || !node->alive || !core_may_send_missed (node->core))
      continue;
    missed.seq = cut->id;
    node_step (sim, node, &missed);
  }
  sim_after (sim, 20 * SIM_MS + sim_below (sim, 100 * SIM_MS), *event);
}

/* Have all deletions reached both nodes? */
bool
snapshot_settled (struct sim *sim)
{
  for (int n = 0; n < SIM_NODES; n++)
    if (missed_by_peer (sim, n) != NULL)
      return false;
  return true;
}

/* --- the operator ------------------------------------------------------- */

static void
request_snapshot (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[sim_below (sim, SIM_NODES)];
  struct core_command wanted = { .kind = ADMIN_SNAPSHOT };
  struct cut *cut;

  if (sim->phase != PHASE_RUN || sim->cut_count == SIM_CUTS)
    return;
  sim_after (sim, sim_below (sim, 400 * SIM_MS), *event);
  if (!node->alive || node->wanting)
    return;
  if (sim->cut_count > 0 && sim_chance (sim, 4)) {
    wanted.snapshot = WIRE_SNAPSHOT_DELETE;
    cut = &sim->cuts[sim_below (sim, sim->cut_count)];
    if (cut->tags[node->index] == NULL)
      return; /* this node does not have the snapshot */
    wanted.id = cut->id;
    cut->deleted = true;
  }
  else {
    wanted.snapshot = sim_chance (sim, 3) ? WIRE_SNAPSHOT_RESERVE
                                          : WIRE_SNAPSHOT_MAKE;
    wanted.id = sim->cuts[sim->cut_count].id = sim->cut_count + 1;
    sim->cuts[sim->cut_count++].asked = ++sim->order;
  }
  node->wanted_gen = gen_current (core_record (node->core));
  admin_ask (sim, node, &wanted);
}

/* Makes the present the moment that CUT must show.  The next order number is
 * kept for cut->answered.
 */
static void
choose_moment (struct sim *sim, struct cut *cut)
{
  cut->asked = ++sim->order;
  sim->order++;
}

/* Requests the step event->a of snapshot event->c, or sometimes cancels it. */
static void
request_step (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct core_command wanted = { .kind = ADMIN_SNAPSHOT,
                                 .snapshot = (enum wire_snapshot) event->a,
                                 .id = event->c };

  if (node->wanting) {
    sim_after (sim, 5 * SIM_MS, *event);
    return;
  }
  if (sim_chance (sim, 8))
    wanted.snapshot = WIRE_SNAPSHOT_CANCEL;
  if (wanted.snapshot == WIRE_SNAPSHOT_COMMIT && sim_chance (sim, 2))
    choose_moment (sim, snapshot_find (sim, wanted.id));
  node->wanted_gen = gen_current (core_record (node->core));
  admin_ask (sim, node, &wanted);
}

/* Schedules the step after the one that has succeeded on NODE.  Meanwhile the
 * other volumes of the group would carry out their step.
 */
static void
schedule_step (struct sim *sim, const struct node *node)
{
  struct sim_event event = node_event (node, request_step);

  event.a = node->wanted.snapshot + 1;
  event.c = node->wanted.id;
  if (node->wanted.snapshot == WIRE_SNAPSHOT_HOLD)
    choose_moment (sim, snapshot_find (sim, node->wanted.id));
  sim_after (sim, sim_below (sim, (sim_chance (sim, 4) ? 400 : 20) * SIM_MS),
             event);
}

/* Asks the serving node to record a rollback to snapshot ID.  ID 0 ends it. */
static void
request_rollback (struct sim *sim, uint64_t id)
{
  struct core_command wanted = { .kind = ADMIN_SNAPSHOT,
                                 .snapshot = WIRE_SNAPSHOT_ROLLBACK,
                                 .id = id };
  struct core_view view;
  int n;

  sim->rollback = 0;
  for (n = 0; n < SIM_NODES; n++) {
    struct node *node = &sim->nodes[n];

    if (!node->alive || node->wanting)
      continue;
    core_view (node->core, &view);
    if (!view.serving || (id == 0 && view.rollback == 0))
      continue;
    node->wanted_gen = gen_current (core_record (node->core));
    /* Shrink the volume during the rollback, unless clients without a proxy may
     * be connected: they would notice the smaller size.
     */
    wanted.size = id != 0 && sim->model->plain_max == 0
      ? BITMAPS_BLOCK * (1 + id % 7)
      : INT64_MAX;
    sim->rollback_asked_us = sim->now_us;
    admin_ask (sim, node, &wanted);
    return;
  }
}

static uint64_t
choose_rollback_id (struct sim *sim)
{
  return sim->phase == PHASE_RUN && sim->rollback == 0
    ? ROLLBACK + sim_below (sim, 1000)
    : 0;
}

/* Begins or ends a rollback, and schedules itself again, so that each rollback
 * ends eventually.
 */
static void
toggle_rollback (struct sim *sim, const struct sim_event *event)
{
  uint64_t id = choose_rollback_id (sim);

  sim_after (sim,
             id != 0 ? sim_below (sim, 300 * SIM_MS)
                     : 50 * SIM_MS + sim_below (sim, 900 * SIM_MS),
             *event);
  request_rollback (sim, id);
}

static void
rollback_during_switchover (struct sim *sim, const struct sim_event *event)
{
  uint64_t id = choose_rollback_id (sim);

  (void) event;
  if (id != 0)
    request_rollback (sim, id);
}

static bool
has_rollbacks (const struct sim *sim)
{
  return sim->snapshots && sim->options.seed % 8 == 2;
}

/* Schedules a rollback that races with the switchover that was just requested.
 */
void
snapshot_beside_switch (struct sim *sim)
{
  if (has_rollbacks (sim))
    sim_after (
      sim, 50 + sim_below (sim, 500),
      (struct sim_event){ .run = rollback_during_switchover, .node = -1 });
}

/* Checks that NODE has not accepted a client during a rollback.  A node that
 * does not know the rollback's generation is exempt: it has diverged, or was
 * suspended.
 */
void
snapshot_let_in (struct sim *sim, const struct node *node)
{
  if (sim->rollback != 0 &&
      gen_knows (core_record (node->core), sim->rollback_gen) &&
      !sim->model->split && !sim->may_split && !sim->spoilt)
    sim_fail (sim, "%c serves while the volume is rolled back",
              'A' + node->index);
  if (node->disk.limit != 0)
    sim_fail (sim, "%c serves %llu bytes of the volume after a rollback",
              'A' + node->index, (unsigned long long) node->disk.limit);
}

void
snapshot_begin_run (struct sim *sim)
{
  if (has_rollbacks (sim))
    sim_after (sim, sim_below (sim, 600 * SIM_MS),
               (struct sim_event){ .run = toggle_rollback, .node = -1 });
  if (!sim->snapshots)
    return;
  sim_after (sim, sim_below (sim, 600 * SIM_MS),
             (struct sim_event){ .run = request_snapshot, .node = -1 });
  sim_after (sim, sim_below (sim, 100 * SIM_MS),
             (struct sim_event){ .run = report_missed, .node = -1 });
}

/* Checks the result of a snapshot command that has succeeded on NODE. */
void
snapshot_granted (struct sim *sim, const struct node *node)
{
  struct cut *cut;
  const struct node *peer = &sim->nodes[1 - node->index];
  const struct gen_record *record = core_record (node->core);
  struct gen_id gen = gen_current (record);
  struct gen_id there = gen_current (&peer->disk.record);
  struct core_view view;

  /* A solo node may not know that its peer has started another generation.  A
   * peer that has written there can win even with a lower epoch.
   */
  bool has_missed_writes = !gen_holds (record, there) &&
    gen_written_alone (&peer->disk.record);
  bool is_authoritative = record->both ||
    (record->answered && !has_missed_writes &&
     (there.epoch < gen.epoch || gen_id_equal (there, gen)));

  /* Both nodes are members, and were linked all the time. */
  core_view (node->core, &view);
  bool both_members = view.linked && record->both &&
    gen_id_equal (node->wanted_gen, gen) &&
    gen_id_equal (gen_current (&peer->disk.record), gen) &&
    node->link_up_us < node->wanted_us;

  if (node->wanted.snapshot == WIRE_SNAPSHOT_ROLLBACK) {
    if (both_members && peer->disk.limit != node->disk.limit)
      sim_fail (sim, "%c has not noted the size after a rollback",
                'B' - node->index);
    /* A frozen node may answer after its peer has got a later command. */
    if (node->wanted_us < sim->rollback_asked_us)
      return;
    sim->rollback = is_authoritative ? node->wanted.id : 0;
    sim->rollback_gen = gen;
    return;
  }
  if (node->wanted.snapshot == WIRE_SNAPSHOT_CANCEL)
    return;
  if (node->wanted.snapshot == WIRE_SNAPSHOT_RESERVE ||
      node->wanted.snapshot == WIRE_SNAPSHOT_HOLD) {
    schedule_step (sim, node);
    return;
  }
  cut = snapshot_find (sim, node->wanted.id);
  bool a = cut->tags[0] != NULL, b = cut->tags[1] != NULL;

  if (node->wanted.snapshot == WIRE_SNAPSHOT_DELETE) {
    /* The deletion may have raced with the creation of the snapshot. */
    if (cut->tags[node->index] != NULL && cut->answered != 0)
      sim_fail (sim, "%c has deleted a snapshot and has it", 'A' + node->index);
    cut->gone = true;
    return;
  }
  if (is_authoritative)
    cut->answered = node->wanted.snapshot == WIRE_SNAPSHOT_COMMIT
      ? cut->asked + 1
      : ++sim->order;
  if (cut->deleted)
    return;
  if (!a && !b)
    sim_fail (sim, "%c has made a snapshot that nobody has", 'A' + node->index);
  if (both_members && !(a && b))
    sim_fail (sim, "%c has made a snapshot that only one member has",
              'A' + node->index);
}

/* --- point-in-time consistency ------------------------------------------ */

/* Returns the write that produced CELL of a snapshot, or NULL if unknown. */
static const struct op *
writer (const struct sim *sim, const uint32_t *tags, uint32_t cell)
{
  uint32_t value = tag_value (tags[cell]);

  return value == 0 || value > sim->op_count ? NULL : &sim->ops[value - 1];
}

/* Is CELL from a write that was acknowledged before OP began? */
static bool
shows_older (const struct sim *sim, const uint32_t *tags, uint32_t cell,
             const struct op *op)
{
  const struct op *there = writer (sim, tags, cell);

  return there != NULL && there != op && there->answered != 0 &&
    there->error == 0 && there->answered < op->invoked;
}

static void
check_point_in_time (struct sim *sim, const struct cut *cut, int n)
{
  const uint32_t *tags = cut->tags[n];
  uint32_t after = cut->asked, before = cut->answered, i, cell;
  const struct op *op;

  for (cell = 0; cell < cut->cells[n]; cell++) {
    op = writer (sim, tags, cell);
    if (op != NULL && op->invoked > after)
      after = op->invoked;
  }
  for (i = 0; i < sim->op_count; i++) {
    op = &sim->ops[i];
    if (op->kind == OP_READ || op->kind == OP_FLUSH || op->answered == 0 ||
        op->error != 0 || op->answered >= before)
      continue;
    for (cell = op->first; cell < op->first + op->count && cell < cut->cells[n];
         cell++)
      if (shows_older (sim, tags, cell, op)) {
        before = op->answered;
        break;
      }
  }
  if (after >= before)
    sim_fail (sim,
              "snapshot %llu is of no moment: it shows what began at %u, and"
              " lacks what was answered at %u (asked for at %u, answered %u)",
              (unsigned long long) cut->id, after, before, cut->asked,
              cut->answered);
}

void
snapshot_check_end (struct sim *sim)
{
  uint32_t i;
  int n;

  for (i = 0; i < sim->cut_count; i++)
    for (n = 0; n < SIM_NODES; n++)
      if (sim->cuts[i].gone && sim->cuts[i].tags[n] != NULL)
        sim_fail (sim, "snapshot %llu was deleted, and %c has it",
                  (unsigned long long) sim->cuts[i].id, 'A' + n);
  if (sim->model->split || sim->may_split || sim->spoilt || flush_mode (sim))
    return;
  for (i = 0; i < sim->cut_count; i++)
    for (n = 0; n < SIM_NODES; n++)
      if (sim->cuts[i].answered != 0 && sim->cuts[i].tags[n] != NULL)
        check_point_in_time (sim, &sim->cuts[i], n);
}
