/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-restore.c: nodes whose machines are restored or cloned.
 *
 * Restore: a node's data and metadata are replaced by a crash-consistent image
 * from an earlier moment.  This happens when the pair is in sync and idle.  The
 * peer stays up, unless etcd can detect the old copy.
 *
 * Clone: a clone of a node, in its present or an earlier state, takes over the
 * link to the peer.  Clients do not know the clone, and the peer refuses the
 * original.  Later the clone is stopped, and sometimes the peer crashes.  The
 * original is not simulated while the clone runs.
 *
 * The peer may fail before it has resynced an old copy of the newest
 * generation.  If that copy goes solo, it serves old data until the peer
 * returns.  This is a known limit, so the data that clients see in such a run
 * is not checked.  sim-blackout.c checks that the peer's copy survives.
 */
#include <assert.h>
#include <string.h>

#include "sim.h"

/* After this time, the write counters of both nodes cover all writes.  Only the
 * restore of a primary has to wait for that.
 */
enum { COUNTERS_SYNCED_MS = 3000 };

static bool
run_allows_images (const struct sim *sim)
{
  return sim->options.script == NULL && sim->options.seed % 2 == 0 &&
    !sim->model->force && !sim->model->split && !sim->may_split;
}

/* Is a restore due in this run?  Seeds divisible by 4 get a clone instead. */
static bool
is_restore_due (const struct sim *sim)
{
  return run_allows_images (sim) && sim->options.seed % 4 == 2 &&
    sim->restores < 2;
}

/* Does NODE's image belong to the present pair and size?  Other images are not
 * restored.
 */
bool
restore_fits (const struct sim *sim, int node)
{
  const struct gen_record *then = &sim->images[node].record;
  const struct gen_record *now = &sim->nodes[node].disk.record;

  return sim->images[node].taken && then->data != DATA_BLANK &&
    then->size == now->size && then->node == now->node &&
    then->peer == sim->nodes[1 - node].disk.record.node;
}

static void
take_image (const struct disk *disk, struct image *image)
{
  image->taken = true;
  image->record = disk->record;
  image->count = disk->count;
  image->times = disk->evidence.durable_times;
  image->fingerprint = disk->evidence.saved;
  memcpy (image->map, disk->map, sizeof image->map);
  memcpy (image->tags, disk->durable, sizeof image->tags);
}

/* Returns true if the record NOW has the generation that the older record THEN
 * had, or had requested from etcd.
 */
static bool
same_generation (const struct gen_record *now, const struct gen_record *then)
{
  return gen_id_equal (gen_current (now), gen_current (then)) ||
    gen_id_equal (gen_current (now), then->attempt.gen);
}

/* Was IMAGE taken of a node that wrote alone after a start, and did so again
 * after another start?  Then NOW cannot show that it has the image's writes.
 */
static bool
is_ambiguous (const struct gen_record *now, const struct gen_record *image)
{
  uint32_t i = gen_fork (now, image);

  return image->doubt.written &&
    (i == now->history_count ||
     now->history[i].session != image->history[gen_fork (image, now)].session);
}

/* Does NODE's image remember a counter of the peer that the peer has dropped,
 * because its data was changed?  Then both copies are doubtful, and are kept.
 */
static bool
doubts_peer (const struct sim *sim, int node, const struct image *image)
{
  const struct disk *peer = &sim->nodes[1 - node].disk;

  return peer->forgot_count && peer->count.own < image->count.peer;
}

static void
restore_data (struct sim *sim, struct node *node, const struct image *image)
{
  struct disk *disk = &node->disk;

  assert (!node->alive);
  sim->spoilt = true;
  for (uint32_t cell = 0; cell < sim->cells; cell++) {
    disk->cache[cell] = disk->durable[cell] = image->tags[cell];
    disk->kept[cell] = disk->written[cell];
    check_cell (sim, cell);
  }
  memset (disk->dirty, 0, sizeof disk->dirty);
}

static void
restore_image (struct sim *sim, struct node *node, const struct image *image)
{
  struct disk *disk = &node->disk;

  node->old = same_generation (&sim->nodes[1 - node->index].disk.record,
                               &image->record);
  sim->may_split |= is_ambiguous (&sim->nodes[1 - node->index].disk.record,
                                  &image->record);
  sim->may_split |= doubts_peer (sim, node->index, image);
  sim->blackout.may_diverge |= doubts_peer (sim, node->index, image);
  disk->record = image->record;
  disk->count = image->count;
  disk->cells = cell_at (image->record.size);
  memcpy (disk->map, image->map, sizeof image->map);
  disk->evidence.times = disk->evidence.durable_times = image->times;
  disk->evidence.saved = image->fingerprint;
  restore_data (sim, node, image);
}

void
restore_take (struct sim *sim, int node)
{
  take_image (&sim->nodes[node].disk, &sim->images[node]);
}

void
restore_put (struct sim *sim, int node)
{
  restore_image (sim, &sim->nodes[node], &sim->images[node]);
}

/* Puts back only the data file of NODE's image.  The metadata stays. */
void
restore_put_data (struct sim *sim, int node, enum put_back way)
{
  evidence_put_back (sim, &sim->nodes[node].disk, &sim->images[node], way);
  restore_data (sim, &sim->nodes[node], &sim->images[node]);
}

/* As distrust in store/store-open.c. */
void
restore_distrust (struct sim *sim, int node, enum gen_evidence evidence)
{
  struct disk *disk = &sim->nodes[node].disk;

  for (uint32_t i = 0; i * sim->region_cells < disk->cells; i++)
    disk->map[i / 8] |= (uint8_t) (1u << i % 8);
  disk->count.own = 0;
  disk->forgot_count = true;
  gen_distrust (&disk->record, evidence);
}

/* Another program zeroes CELL, and the store notices it at the next start.
 * If CERTAIN is false, only the file's modification time shows the change.
 */
void
restore_change (struct sim *sim, int node, uint32_t cell, bool certain)
{
  struct disk *disk = &sim->nodes[node].disk;

  assert (!sim->nodes[node].alive);
  sim->spoilt = true;
  disk->cache[cell] = disk->durable[cell] = TAG_ZERO;
  check_cell (sim, cell);
  disk->evidence.is_tampered = true;
  restore_distrust (sim, node,
                    certain ? GEN_EVIDENCE_CONTENT : GEN_EVIDENCE_WEAK);
}

/* The original of a clone that has missed only switchovers adopts them before
 * its data is compared.  It is then an old copy of the newest generation.
 */
static bool
is_adopted_original (const struct sim *sim, const struct node *node)
{
  return sim->clone.missed.epoch != 0 && sim->clone.node == node->index &&
    gen_knows (core_record (node->core), sim->clone.missed);
}

/* Called when NODE creates a generation or accepts a client.  Records whether a
 * restored copy serves without its peer.
 */
void
restore_serves (struct sim *sim, const struct node *node)
{
  struct core_view view;

  core_view (node->core, &view);
  if (view.linked || sim->old_served ||
      (!node->old && !is_adopted_original (sim, node)))
    return;
  sim_trace (sim, "%c goes on alone with an old copy", 'A' + node->index);
  sim->old_served = sim->may_split = true;
}

/* Called when both copies are equal, so neither counts as restored any more. */
void
restore_over (struct sim *sim)
{
  sim->nodes[0].old = sim->nodes[1].old = false;
  sim->clone.missed.epoch = 0;
}

/* Occasionally takes an image of a node's disk while clients write. */
void
restore_note (struct sim *sim)
{
  int node = (int) (sim->now_us / SIM_MS % SIM_NODES);
  const struct disk *disk = &sim->nodes[node].disk;
  struct image *image = &sim->images[node];
  uint32_t one_in = sim->options.seed % 8 == 0 ? 4 : 32;

  if (!run_allows_images (sim) || (image->taken && !sim_chance (sim, one_in)))
    return;
  take_image (disk, image);
}

/* Is NODE the primary, in the same generation as in its image?  Then only the
 * write counters can reveal a restore.
 */
static bool
is_still_primary (const struct sim *sim, int node)
{
  const struct gen_record *record = core_record (sim->nodes[node].core);

  return (record->primary == 0 || record->primary == record->node) &&
    same_generation (record, &sim->images[node].record);
}

/* Restarts a node that was crashed during a restore or after a clone. */
static void
restart (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->a];

  sim->repairs--;
  if (!node->alive)
    node_start (sim, node);
}

static void
schedule_repair (struct sim *sim, uint64_t longest_ms, sim_handler *run,
                 int node)
{
  sim->repairs++;
  sim_after (
    sim, 10 * SIM_MS + sim_below (sim, longest_ms * SIM_MS),
    (struct sim_event){ .run = run, .node = -1, .a = (uint32_t) node });
}

/* Does etcd's key show that IMAGE is outdated?  Not if IMAGE has a pending
 * request for a generation, because the key may hold that generation.
 */
static bool
etcd_shows_outdated (const struct sim *sim, const struct image *image)
{
  const struct gen_record *now = core_record (sim->nodes[0].core);

  return sim->model->arbiter == ARBITER_ETCD &&
    image->record.attempt.kind == GEN_NONE &&
    !gen_id_equal (gen_current (now), gen_current (&image->record));
}

/* Called when the pair is in sync.  Returns true if a node was restored, or if
 * a restore is waiting for the write counters.
 */
bool
restore_node (struct sim *sim)
{
  int node = (int) (sim->options.seed / 4 + sim->restores) % SIM_NODES;
  struct node *n = &sim->nodes[node];
  const struct image *image = &sim->images[node];

  if (!is_restore_due (sim) || !restore_fits (sim, node))
    return false;
  /* A frozen peer could not reveal the restore. */
  if (sim->nodes[1 - node].pause_until > sim->now_us)
    return true;
  if (sim->settled_us == 0)
    sim->settled_us = sim->now_us;
  if (is_still_primary (sim, node) &&
      sim->now_us < sim->settled_us + COUNTERS_SYNCED_MS * SIM_MS)
    return true;
  /* If the restore removes a generation that only this node and etcd know, the
   * pair waits for duetctl witness recover.
   */
  if (n->disk.record.attempt.kind != GEN_NONE)
    return true;
  sim->settled_us = 0;
  sim->restores++;
  if (etcd_shows_outdated (sim, image) && sim_chance (sim, 2)) {
    node_crash (sim, &sim->nodes[1 - node], sim_chance (sim, 2));
    schedule_repair (sim, 5000, restart, 1 - node);
  }
  node_crash (sim, n, true);
  sim_trace (sim, "%c: its machine is restored from a snapshot", 'A' + node);
  restore_image (sim, n, image);
  node_start (sim, n);
  sim->phase_us = sim->now_us;
  /* Clients try the restored node at once. */
  sim->tried_until = sim->now_us + sim_below (sim, 100 * SIM_MS);
  return true;
}

/* --- clones ------------------------------------------------------------- */

/* May a clone start?  The pair must be in sync, so that the clone does not get
 * the only complete copy.  An older release does not record that a failed copy
 * is intact, so the original would be the only usable one.
 */
static bool
may_clone (struct sim *sim)
{
  const char *why;

  return run_allows_images (sim) && sim->options.seed % 4 == 0 &&
    !sim->model->store && !sim->old_release && !sim->clone.made &&
    sim->op_count > sim->op_limit / 4 && sim->repairs == 0 &&
    check_converged (sim, &why);
}

/* Is NODE's write counter higher than the value that it has reported to its
 * peer?  Then a clone may reach the same counter with different data.
 */
static bool
has_unreported_count (const struct sim *sim, int node)
{
  return sim->nodes[node].disk.count.own >
    core_count (sim->nodes[1 - node].core).peer;
}

/* A quarter of the runs with clones wait for an unreported write counter. */
static bool
waits_for_count (const struct sim *sim)
{
  return sim->options.seed % 16 == 12;
}

/* Is it time to start the clone?  Half of the runs with clones wait for a
 * switchover after the images were taken, but only for three quarters of the
 * run.
 */
static bool
is_clone_due (const struct sim *sim)
{
  const struct gen_record *record = core_record (sim->nodes[0].core);
  int node;

  if (waits_for_count (sim))
    return sim->op_count > sim->op_limit / 16 * 13 &&
      (has_unreported_count (sim, 0) || has_unreported_count (sim, 1));
  if (sim->options.seed % 8 != 0 || sim->op_count > sim->op_limit / 4 * 3)
    return true;
  for (node = 0; node < SIM_NODES; node++)
    if (record->history[0].kind != GEN_SWITCH || !sim->images[node].taken ||
        gen_id_equal (gen_current (record),
                      gen_current (&sim->images[node].record)))
      return false;
  return true;
}

/* NODE has recorded a failure of its disk just before it crashed. */
static void
fail_copy (struct sim *sim, struct node *node)
{
  struct gen_record *record = &node->disk.record;

  if (record->data != DATA_CURRENT)
    return;
  sim_trace (sim, "%c: its disk had failed, and works again",
             'A' + node->index);
  sim->store_fault = true;
  record->data = DATA_FAILED;
  record->has_data = true;
}

static bool
is_usable (const struct gen_record *record)
{
  return record->data == DATA_CURRENT && !record->outdated;
}

/* Does PEER need the copy of CLONE?  If that copy were destroyed, the pair
 * would rightly wait for duetctl promote --force.
 */
static bool
depends_on_clone (const struct node *peer, const struct node *clone)
{
  return !is_usable (&peer->disk.record) ||
    (peer->alive && !is_usable (core_record (peer->core))) ||
    clone->disk.record.attempt.kind != GEN_NONE ||
    !gen_knows (&peer->disk.record, gen_current (&clone->disk.record));
}

static void
repair_metadata (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->a];

  sim->repairs--;
  node->disk.fail_meta = false;
  if (node->alive) {
    node_crash (sim, node, false);
    node_start (sim, node);
  }
}

/* The original of a clone cannot record that its peer has refused it. */
static void
break_metadata (struct sim *sim, struct node *node)
{
  sim_trace (sim, "%c: its metadata cannot be written", 'A' + node->index);
  sim->store_fault = node->disk.fail_meta = true;
  schedule_repair (sim, 1000, repair_metadata, node->index);
}

static void
end_clone (struct sim *sim, const struct sim_event *event)
{
  struct clone *clone = &sim->clone;
  struct node *node = &sim->nodes[event->a];
  struct node *other = &sim->nodes[1 - node->index];
  bool was_alive = node->alive;

  sim->repairs--;
  if (depends_on_clone (other, node)) {
    schedule_repair (sim, 100, end_clone, node->index);
    return;
  }
  clone->runs = false;
  if (clone->first.record.size != node->disk.record.size)
    return; /* the volume has grown, so the clone replaces the original */
  node_crash (sim, node, true);
  sim_trace (sim, "%c: its clone is ended", 'A' + node->index);
  restore_image (sim, node, &clone->first);
  node->old = false; /* the original finds out when the peer refuses it */
  node->replaced = clone->linked;
  if (!gen_knows (&clone->first.record, gen_current (&other->disk.record)))
    clone->missed = gen_current (&other->disk.record);
  if (was_alive)
    node_start (sim, node);
  if (was_alive && clone->linked && sim->both_fail && !sim->old_release &&
      sim_chance (sim, 2))
    break_metadata (sim, node);
  if (!other->alive || !clone->linked || sim_chance (sim, 3))
    return;
  node_crash (sim, other, sim_chance (sim, 2));
  if (sim->both_fail && !sim->old_release && sim_chance (sim, 2))
    fail_copy (sim, other);
  schedule_repair (sim, 3000, restart, other->index);
}

/* Is NODE replaced by a clone, which clients cannot reach? */
bool
clone_hides (const struct sim *sim, int node)
{
  return sim->clone.runs && sim->clone.node == node;
}

/* Called when a link is up.  Once the clone has linked to the peer, the peer
 * refuses the original.
 */
void
clone_linked (struct sim *sim)
{
  sim->clone.linked |= sim->clone.runs;
}

/* Starts a clone if the conditions are met.  Called periodically. */
void
clone_look (struct sim *sim)
{
  struct clone *clone = &sim->clone;
  struct node *node;
  bool is_old;

  if (!may_clone (sim) || !is_clone_due (sim))
    return;
  clone->node = (int) sim_below (sim, SIM_NODES);
  if (waits_for_count (sim) && has_unreported_count (sim, 1 - clone->node))
    clone->node = 1 - clone->node;
  clone->made = clone->runs = true;
  node = &sim->nodes[clone->node];
  is_old = sim->images[clone->node].taken &&
    (waits_for_count (sim) || sim_chance (sim, 2)) &&
    !is_still_primary (sim, clone->node);
  node_crash (sim, node, true);
  take_image (&node->disk, &clone->first);
  sim_trace (sim, "%c: has a clone, which is linked in its place",
             'A' + clone->node);
  if (is_old && restore_fits (sim, clone->node))
    restore_image (sim, node, &sim->images[clone->node]);
  sim->spoilt = true;
  node_start (sim, node);
  schedule_repair (sim, 3000, end_clone, clone->node);
}

/* Called when a write counter has increased.  No clone starts after PHASE_HEAL,
 * because the copies are compared then.
 */
void
clone_counted (struct sim *sim)
{
  if (waits_for_count (sim) && sim->phase <= PHASE_HEAL)
    clone_look (sim);
}
