/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-blackout.c: an old or changed copy starts before the good one.
 *
 * When a run has passed all its checks, both nodes lose power.  One of them is
 * restored, or only its data file is, or another program changes its data.
 * That node starts first, and clients may read or write.  Then the good copy
 * returns, while nodes crash and the link breaks.  The rules are:
 *
 *   - Only a command lets a resync overwrite the good copy.
 *   - The same holds for the other copy, once it has acknowledged a write.
 *   - If no client has sent a write, the good copy wins without a command.
 *   - If the copies have diverged, discarding either one repairs the pair.
 *   - If both data files were changed, the same holds for each of them.
 *   - If both were only moved or touched, the copies do not diverge.
 *   - If the good node has missed a switchover that etcd has approved, the pair
 *     may also keep both copies, or wait for "duetctl witness recover".
 */
#include "sim.h"

enum {
  COUNTERS_SYNCED_MS = 3000, /* then the write counters cover all writes */
  ALONE_MS = 6000,
  MISHAP_MS = 30,
  SWITCH_POLL_US = 100,
  SWITCH_POLLS = 1000,
};

static bool
has_blackout (const struct sim *sim)
{
  return sim->options.script == NULL && sim->options.seed % 8 == 1 &&
    !sim->model->force && !sim->model->split;
}

static struct node *
bad_node (struct sim *sim)
{
  return &sim->nodes[sim->options.seed / 8 % SIM_NODES];
}

static struct node *
good_node (struct sim *sim)
{
  return &sim->nodes[1 - bad_node (sim)->index];
}

/* Takes the image at a moment that depends only on the seed. */
void
blackout_note (struct sim *sim)
{
  if (has_blackout (sim) && !sim->images[bad_node (sim)->index].taken &&
      sim->op_count > sim->op_limit / 8 * (sim->options.seed / 16 % 8))
    restore_take (sim, bad_node (sim)->index);
}

/* --- the faults --------------------------------------------------------- */

static void
schedule (struct sim *sim, uint64_t longest_ms, sim_handler *run)
{
  sim->repairs++;
  sim_after (sim, sim_below (sim, longest_ms * SIM_MS),
             (struct sim_event){ .run = run, .node = -1 });
}

static void
change_data (struct sim *sim, struct node *node)
{
  uint32_t cell = 0;

  sim_trace (sim, "%c: another program changes its data", 'A' + node->index);
  while (cell + 1 < node->disk.cells && tag_value (node->disk.cache[cell]) == 0)
    cell++;
  restore_change (sim, node->index, cell, sim_chance (sim, 3));
  sim->blackout.differs = true;
}

static void
restore_machine (struct sim *sim, struct node *node)
{
  const struct node *good = good_node (sim);

  sim_trace (sim, "%c: its machine is restored", 'A' + node->index);
  restore_put (sim, node->index);
  for (uint32_t i = 0; i < SIM_REGIONS; i++)
    sim->blackout.differs |= sim->differing[i] > 0;
  /* The image does not show whether its solo writes have reached the peer. */
  sim->blackout.may_diverge |= !node->disk.record.both;
  /* With durability=flush, a restarted node may report no write counter.  If
   * its generation has left the peer's history, nothing shows the restore.
   */
  sim->blackout.may_diverge |= flush_mode (sim) &&
    !gen_knows (&good->disk.record, gen_current (&node->disk.record));
}

static void
restore_data_file (struct sim *sim, struct node *node)
{
  sim_trace (sim, "%c: its data file is restored", 'A' + node->index);
  restore_put_data (sim, node->index,
                    (enum put_back) sim_below (sim, PUT_BACK_WAYS));
  for (uint32_t i = 0; i < SIM_REGIONS; i++)
    sim->blackout.differs |= sim->differing[i] > 0;
}

/* Another program moves, touches or changes both data files.  If it changes
 * only one, that is the bad node's.
 */
static void
handle_both_files (struct sim *sim)
{
  struct blackout *blackout = &sim->blackout;
  uint64_t changed = sim_below (sim, SIM_NODES + 1);
  struct node *nodes[] = { bad_node (sim), good_node (sim) };
  const struct gen_record *good = &nodes[1]->disk.record;

  sim_trace (sim, "both data files are copied, and %d are changed",
             (int) changed);
  for (uint32_t i = 0; i < SIM_NODES; i++)
    if (i < changed)
      restore_change (sim, nodes[i]->index, i, true);
    else
      restore_distrust (sim, nodes[i]->index,
                        sim_chance (sim, 2) ? GEN_EVIDENCE_WEAK
                                            : GEN_EVIDENCE_OTHER_DISK);
  blackout->differs = changed > 0;
  /* After an interrupted switchover, one node may keep its doubt for longer. */
  blackout->may_diverge |= changed > 0 || good->attempt.kind != GEN_NONE ||
    !gen_id_equal (gen_current (good), gen_current (&nodes[0]->disk.record));
  blackout->both_changed = changed == SIM_NODES;
}

static void
mishap (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[sim_below (sim, SIM_NODES)];

  (void) event;
  sim->repairs--;
  if (sim_chance (sim, 2))
    link_cut (sim);
  else if (node->alive) {
    node_crash (sim, node, sim_chance (sim, 2));
    node_start (sim, node);
  }
  if (sim_chance (sim, 2))
    schedule (sim, MISHAP_MS, mishap);
}

static void
start_good_node (struct sim *sim, const struct sim_event *event)
{
  struct node *bad = bad_node (sim);

  (void) event;
  sim->repairs--;
  if (sim->blackout.changes_late || sim_chance (sim, 4)) {
    node_crash (sim, bad, true);
    if (sim->blackout.changes_late)
      change_data (sim, bad);
    node_start (sim, bad);
  }
  node_start (sim, good_node (sim));
  if (sim_chance (sim, 2))
    schedule (sim, MISHAP_MS, mishap);
}

/* The good copy has failed, or has resigned for a pause, at the last moment. */
static void
weaken (struct sim *sim, struct gen_record *record)
{
  if (sim_chance (sim, 2)) {
    sim->store_fault = true;
    record->data = DATA_FAILED;
    record->has_data = true;
  }
  /* With an incomplete other copy, the pair would wait for promote --force. */
  else if (record->primary != record->node &&
           bad_node (sim)->disk.record.data == DATA_CURRENT)
    record->outdated = true;
}

/* Could etcd have a generation that only the bad node knows?  After a restore,
 * nothing shows that it was unused.
 */
static bool
is_ahead_in_etcd (struct sim *sim)
{
  const struct gen_record *bad = &bad_node (sim)->disk.record;

  return sim->model->arbiter == ARBITER_ETCD &&
    (bad->attempt.kind != GEN_NONE ||
     !gen_knows (&good_node (sim)->disk.record, gen_current (bad)));
}

static void
cut_power (struct sim *sim, const struct sim_event *event)
{
  struct blackout *blackout = &sim->blackout;
  struct node *bad = bad_node (sim), *good = good_node (sim);
  /* A limit of write-counter.c: the image is older than the first counter. */
  bool is_too_early = flush_mode (sim) &&
    sim->images[bad->index].count.own == 0;
  bool restores = restore_fits (sim, bad->index) && !is_too_early &&
    !sim_chance (sim, 4);

  (void) event;
  sim->repairs--;
  blackout->may_wait = is_ahead_in_etcd (sim);
  sim->old_served = sim->may_split = true;
  blackout->may_diverge = blackout->changes_late = !restores &&
    sim_chance (sim, 2);
  blackout->may_diverge |= blackout->may_wait;
  node_crash (sim, good, true);
  if (!blackout->changes_late) {
    node_crash (sim, bad, true);
    bool has_both = sim_chance (sim, 4);

    if (has_both)
      handle_both_files (sim);
    else if (restores && sim_chance (sim, 3))
      restore_data_file (sim, bad);
    else if (restores)
      restore_machine (sim, bad);
    else
      change_data (sim, bad);
    if (!has_both && blackout->differs && sim_chance (sim, 4))
      weaken (sim, &good->disk.record);
    node_start (sim, bad);
  }
  blackout->is_open = bad->disk.record.data != DATA_SYNCING;
  if (sim_chance (sim, 2))
    sim->reads_percent = 100;
  sim->tried_until = sim->now_us + sim_below (sim, ALONE_MS * SIM_MS);
  schedule (sim, ALONE_MS, start_good_node);
}

/* Begins a switchover, and cuts the power as soon as etcd has approved it.
 * EVENT->a counts the calls.
 */
static void
cut_power_in_switchover (struct sim *sim, const struct sim_event *event)
{
  const struct core_command command = { .kind = ADMIN_SWITCH };
  struct sim_event next = *event;

  if (next.a++ == 0)
    admin_ask (sim, bad_node (sim), &command);
  if (next.a < SWITCH_POLLS &&
      gen_knows (&good_node (sim)->disk.record, sim->etcd.value.gen))
    sim_after (sim, SWITCH_POLL_US, next);
  else
    cut_power (sim, event);
}

/* Called at the end of a run.  Returns true if a blackout follows. */
bool
blackout_begin (struct sim *sim)
{
  const char *why;

  if (!has_blackout (sim) || sim->blackout.has_begun || sim->may_split ||
      !check_converged (sim, &why))
    return false;
  sim->blackout.has_begun = true;
  sim->read_next = 0;
  sim->repairs++;
  bool switches = sim->model->arbiter == ARBITER_ETCD && sim_chance (sim, 3);

  sim_after (
    sim, COUNTERS_SYNCED_MS * SIM_MS,
    (struct sim_event){ .run = switches ? cut_power_in_switchover : cut_power,
                        .node = -1 });
  return true;
}

/* --- the rules ---------------------------------------------------------- */

void
blackout_note_request (struct sim *sim, const struct op *op)
{
  sim->blackout.may_diverge |= sim->blackout.is_open && op_writes (op);
}

void
blackout_note_answer (struct sim *sim, const struct node *node,
                      const struct op *op)
{
  if (sim->blackout.is_open && node == bad_node (sim) && op_writes (op) &&
      !core_record (node->core)->both)
    sim->blackout.is_written = true;
}

/* NODE is about to record that a resync overwrites its copy. */
void
blackout_check_target (struct sim *sim, const struct node *node)
{
  struct blackout *blackout = &sim->blackout;
  bool is_good = node == good_node (sim);

  /* After a restore or a clone, the winner's next generations may have the
   * epochs of those given up.
   */
  if (blackout->is_open || sim->spoilt)
    sim->etcd.served[node->index] = 0;
  if (!blackout->is_open)
    return;
  blackout->is_open = false;
  if (node->given_up || sim->hosts.overruled)
    return;
  if ((is_good && blackout->differs) || blackout->both_changed)
    sim_fail (sim, "%c is overwritten with an old or changed copy",
              'A' + node->index);
  if (!is_good && blackout->is_written)
    sim_fail (sim, "%c is overwritten, although both copies were written",
              'A' + node->index);
}

/* Called when a node takes both copies for equal. */
void
blackout_check_equal (struct sim *sim)
{
  if (sim->blackout.is_open && sim->blackout.differs)
    sim_fail (sim, "an old or changed copy counts as in sync");
}

/* The operator follows the advice of a good node that waits for etcd's key. */
static void
recover_key (struct sim *sim)
{
  struct node *good = good_node (sim);
  struct core_view view;

  if (!sim->blackout.may_wait || !good->alive)
    return;
  core_view (good->core, &view);
  if (view.reason != REASON_ETCD_BOTH_BEHIND)
    return;
  sim->blackout.may_wait = false;
  etcd_recover (sim, good);
}

/* The operator discards a copy if they have diverged, but sometimes gives that
 * command on both nodes.  Returns true until the blackout's faults are over.
 */
bool
blackout_poll (struct sim *sim)
{
  const struct core_command discard = { .kind = ADMIN_DISCARD };
  const struct blackout *blackout = &sim->blackout;
  uint64_t loser = sim_below (sim, SIM_NODES);

  if (sim->repairs > 0)
    return true;
  recover_key (sim);
  if (!check_diverged (sim))
    return false;
  if (!blackout->may_diverge && !sim->hosts.overruled)
    sim_fail (sim, "the copies have diverged, although no client has written");
  admin_ask (sim, &sim->nodes[loser], &discard);
  if (sim_chance (sim, 8))
    admin_ask (sim, &sim->nodes[1 - loser], &discard);
  if (sim_chance (sim, 2))
    schedule (sim, MISHAP_MS, mishap);
  return false;
}
