/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-admin.c: the administrator: asks nodes for this and that at any
 * moment, and looks whether each command is answered once, in time, and
 * truly.
 */
#include "sim.h"

enum { SLACK_MS = 200 };

static const char *const names[] = {
  [ADMIN_SWITCH] = "switchover",
  [ADMIN_FORCE] = "promotion by force",
  [ADMIN_DISCARD] = "its copy to be given up",
  [ADMIN_VERIFY] = "a comparison",
  [ADMIN_VERIFY_STOP] = "the end of the comparison",
  [ADMIN_PAUSE] = "the link to be paused",
  [ADMIN_RESUME] = "the link to be made again",
  [ADMIN_RESYNC] = "a full resync",
  [ADMIN_RESIZE] = "a larger volume",
  [ADMIN_SNAPSHOT] = "a snapshot",
  [ADMIN_SAVE] = "a write of the metadata",
};

static void
overdue (struct sim *sim, const struct sim_event *event)
{
  const struct node *node = &sim->nodes[event->node];
  struct sim_event later = *event;
  struct core_view view;

  if (!node->wanting || node->wanted_number != event->a)
    return;
  /* What it must write first waits for the disk, and the status says so. */
  core_view (node->core, &view);
  if (view.disk_late_ms > 0) {
    sim_after (sim, SLACK_MS * SIM_MS, later);
    return;
  }
  if (node->pause_until + SLACK_MS * SIM_MS > sim->now_us) {
    sim_at (sim, node->pause_until + 2 * SLACK_MS * SIM_MS, later);
    return;
  }
  sim_fail (sim, "%c does not answer its administrator", 'A' + node->index);
}

static void
hear (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  struct sim_event late = node_event (node, overdue);
  struct core_event wanted = { .type = EV_ADMIN,
                               .command = node->wanted,
                               .slot = node->wanted_number };
  uint64_t limit_ms = 2 * sim->dead_ms + CORE_RETRY_MS;

  /* Snapshot commands wait for slow disks, and a switchover waits for them. */
  if (sim->snapshots &&
      (node->wanted.kind == ADMIN_SNAPSHOT ||
       node->wanted.kind == ADMIN_SWITCH))
    limit_ms = 8 * (CORE_STALL_FACTOR * sim->dead_ms + CORE_RETRY_MS);
  node->wanted_in_doubt = core_record (node->core)->data == DATA_FAILED ||
    core_record (node->core)->data == DATA_SYNCING ||
    core_record (node->core)->doubt.given_up;
  late.a = node->wanted_number;
  sim_after (sim, (limit_ms + limit_ms / 50 + SLACK_MS) * SIM_MS, late);
  node_step (sim, node, &wanted);
}

void
admin_ask (struct sim *sim, struct node *node,
           const struct core_command *wanted)
{
  struct sim_event heard = node_event (node, hear);

  if (!node->alive || node->wanting)
    return;
  sim_trace (sim, "%c: the administrator asks for %s", 'A' + node->index,
             names[wanted->kind]);
  node->wanting = true;
  node->wanted = *wanted;
  node->given_up |= wanted->kind == ADMIN_DISCARD;
  node->wanted_us = sim->now_us;
  node->size_at_command = node->disk.record.size;
  node->wanted_number++;
  if (node->pause_until > sim->now_us)
    sim_at (sim, node->pause_until, heard);
  else
    hear (sim, &heard);
}

/* It said yes: is it so? */
static void
check_switched (struct sim *sim, const struct node *node)
{
  struct core_view view;
  bool primary;

  core_view (node->core, &view);
  primary = view.record.primary == view.record.node;
  if (!view.linked || !view.record.both || view.record.primary == 0)
    sim_fail (sim, "%c switched and is not one of a pair", 'A' + node->index);
  if (node->wanted.to != ADMIN_TO_OTHER &&
      primary != (node->wanted.to == ADMIN_TO_ME))
    sim_fail (sim, "%c switched, but to the wrong side", 'A' + node->index);
}

/* Paused: alone or of no account, durably; and nobody links to it. */
static void
check_paused (struct sim *sim, const struct node *node)
{
  const struct gen_record *record = &node->disk.record;
  struct core_view view;

  core_view (node->core, &view);
  if (!view.paused || view.linked)
    sim_fail (sim, "%c is paused and is not", 'A' + node->index);
  if (record->both && !record->outdated && record->data == DATA_CURRENT)
    sim_fail (sim, "%c is paused and may yet be chosen", 'A' + node->index);
}

/* Every region of the peer's copy is suspect, also after a power cut.  Regions
 * that a resize has added during the command are exempt.
 */
static void
check_marked (struct sim *sim, const struct node *node)
{
  struct core_view view;
  uint64_t i,
    regions = (node->size_at_command - 1) / node->disk.record.region_size + 1;

  core_view (node->core, &view);
  /* It may be over by now. */
  if (core_record (node->core)->both && view.linked && !view.resyncing)
    return;
  if (core_record (node->core)->both || node->disk.record.both)
    sim_fail (sim, "%c doubts its peer's copy, a member", 'A' + node->index);
  for (i = 0; i < regions; i++)
    if (!(node->disk.map[i / 8] >> (i % 8) & 1))
      sim_fail (sim, "%c doubts its peer's copy, but not region %llu",
                'A' + node->index, (unsigned long long) i);
}

static void
check_granted (struct sim *sim, const struct node *node)
{
  const struct gen_record *record = core_record (node->core);

  /* With etcd, the command only chooses a failed copy: etcd_check_record checks
   * that etcd has approved the generation.
   */
  if (sim->model->arbiter == ARBITER_ETCD && node->wanted.kind == ADMIN_FORCE &&
      node->wanted_in_doubt && !record->both &&
      record->history[0].kind != GEN_FORCE)
    return;
  if (sim->model->arbiter == ARBITER_ETCD && !sim->blackout.has_begun &&
      (node->wanted.kind == ADMIN_FORCE || node->wanted.kind == ADMIN_DISCARD))
    sim_fail (sim, "%c does %s, past etcd", 'A' + node->index,
              names[node->wanted.kind]);
  switch (node->wanted.kind) {
  case ADMIN_SWITCH: check_switched (sim, node); break;
  case ADMIN_FORCE:
    if (record->both || record->outdated || record->primary != record->node ||
        node->disk.record.history[0].kind != GEN_FORCE)
      sim_fail (sim, "%c was promoted and is not", 'A' + node->index);
    break;
  case ADMIN_DISCARD:
    if (!node->disk.record.outdated)
      sim_fail (sim, "%c gives its copy up, but not durably",
                'A' + node->index);
    break;
  case ADMIN_PAUSE: check_paused (sim, node); break;
  case ADMIN_RESYNC: check_marked (sim, node); break;
  case ADMIN_SNAPSHOT: snapshot_granted (sim, node); break;
  case ADMIN_RESUME:
  case ADMIN_RESIZE:
  case ADMIN_VERIFY:
  case ADMIN_VERIFY_STOP:
  case ADMIN_SAVE:
  case ADMIN_KINDS: break;
  }
}

void
admin_done (struct sim *sim, struct node *node,
            const struct core_action *action)
{
  if (!node->wanting || action->slot != node->wanted_number)
    sim_fail (sim, "%c answers a wanted that nobody had", 'A' + node->index);
  if ((action->error == 0) != (action->reason == REASON_NONE))
    sim_fail (sim, "%c says no without a reason", 'A' + node->index);
  node->wanting = false;
  follow_check_command (sim, node, action);
  sim->commands_granted += action->error == 0;
  if (action->error == 0)
    check_granted (sim, node);
}

static void
ask_for_one_copy (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->node];
  const struct core_command wanted = { .kind = ADMIN_VERIFY,
                                       .one_copy = true,
                                       .accept = sim->now_us % 3 == 0,
                                       .rate = sim->now_us % 2 << 22 };

  if (!core_record (node->core)->both)
    admin_ask (sim, node, &wanted);
}

/* Called when NODE has saved its record.  In one run of seven, a node that
 * serves alone verifies its copy.
 */
void
admin_note_record (struct sim *sim, struct node *node)
{
  if (sim->options.script == NULL && sim->options.seed % 7 == 3 &&
      sim->phase < PHASE_HEAL && !core_record (node->core)->both)
    sim_after (sim, sim_below (sim, 5 * SIM_MS),
               node_event (node, ask_for_one_copy));
}

/* Copies that nobody has spoilt are the same wherever no write runs. */
void
admin_check_verify (struct sim *sim, const struct node *node)
{
  struct core_view view;

  core_view (node->core, &view);
  if ((view.verify.one_copy || !sim->spoilt) &&
      view.verify.different_blocks > 0)
    sim_fail (sim, "%c finds a difference at %llu, and nobody made one",
              'A' + node->index,
              (unsigned long long) view.verify.list[0].offset);
}

/* In the end no link stays paused. */
void
admin_resume (struct sim *sim)
{
  struct core_command wanted = { .kind = ADMIN_RESUME };
  struct core_view view;
  int n;

  for (n = 0; n < SIM_NODES; n++) {
    if (!sim->nodes[n].alive)
      continue;
    core_view (sim->nodes[n].core, &view);
    if (view.paused)
      admin_ask (sim, &sim->nodes[n], &wanted);
  }
}

/* After failures that an older release has recorded, the operator follows the
 * advice of the status.  No acknowledged write may be lost by that.
 */
void
admin_choose_copy (struct sim *sim)
{
  struct core_command wanted = { .kind = ADMIN_FORCE };
  struct core_view view;

  for (int n = 0; n < SIM_NODES; n++)
    if (!sim->nodes[n].alive || sim->nodes[n].wanting)
      return;
  for (int i = 0; i < SIM_NODES; i++) {
    struct node *node = &sim->nodes[(sim->options.seed / 2 + (unsigned) i) % 2];

    core_view (node->core, &view);
    if (view.reason == REASON_NO_WHOLE_HERE ||
        view.reason == REASON_DIVERGED_FAILED) {
      admin_ask (sim, node, &wanted);
      return;
    }
  }
}

/* In the end the operator decides what nobody else can: one of two copies
 * that were written apart is given up, or, if both were, one is kept.
 */
void
admin_resolve (struct sim *sim)
{
  const struct gen_record *a = core_record (sim->nodes[0].core);
  const struct gen_record *b = core_record (sim->nodes[1].core);
  struct core_command wanted = { .kind = ADMIN_DISCARD };
  int loser = (int) (sim->options.seed / 2 % SIM_NODES);

  if (a->outdated && b->outdated)
    wanted.kind = ADMIN_FORCE;
  else if (!check_diverged (sim))
    return;
  admin_ask (sim, &sim->nodes[loser], &wanted);
}
