/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-fault.c: the faults of a run strike: after a time, or a little after
 * the nth action of some type at a node, or its nth frame of some type,
 * which is how the narrow moments are hit.  And what was broken is
 * repaired.
 */
#include <assert.h>

#include "sim.h"

/* --- repair ------------------------------------------------------------- */

static void
restart_node (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->a];

  sim->repairs--;
  if (!node->alive && !node->off)
    node_start (sim, node);
}

static void
restart_client (struct sim *sim, const struct sim_event *event)
{
  sim->repairs--;
  load_start (sim, &sim->clients[event->a], event->b != 0);
}

/* True when NODE had failed. */
static bool
mend (struct sim *sim, struct node *node)
{
  struct core_view view;

  if (!node->alive)
    return false;
  core_view (node->core, &view);
  if (view.state != STATE_FAILED || node_poll_return (sim, node) ||
      view.reason == REASON_FAILED_EARLIER || view.refused)
    return false;
  node_crash (sim, node, false);
  past_mend (sim, node);
  node_start (sim, node);
  return true;
}

static void
restart_failed (struct sim *sim, const struct sim_event *event)
{
  sim->repairs--;
  mend (sim, &sim->nodes[event->a]);
}

static void
repair_disk (struct sim *sim, const struct sim_event *event)
{
  struct disk *disk = &sim->nodes[event->a].disk;

  sim->repairs--;
  disk->fail_read = disk->fail_write = disk->fail_space = false;
  disk->fail_sync = disk->fail_meta = disk->thin = false;
  disk->slow_us = 0;
}

static void
repair_after (struct sim *sim, uint64_t delay_us, sim_handler *run, uint32_t a,
              uint32_t b)
{
  sim->repairs++;
  sim_after (sim, delay_us,
             (struct sim_event){ .run = run, .node = -1, .a = a, .b = b });
}

/* All disks work again, but a write may have met a bad one while its node
 * waited for a peer that was stopped: that fails when the peer goes on.
 */
void
fault_mend_late (struct sim *sim)
{
  int n;

  for (n = 0; n < SIM_NODES && (sim->store_fault || sim->disk_hung); n++)
    if (sim->nodes[n].alive && !node_poll_return (sim, &sim->nodes[n]) &&
        !sim->nodes[n].mended_late)
      sim->nodes[n].mended_late = mend (sim, &sim->nodes[n]);
}

/* --- strike ------------------------------------------------------------- */

static void
strike_stop (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->a];

  if (node->alive && node->life == event->b)
    node_crash (sim, node, event->c != 0);
}

/* Some nodes get the time for all steps of a clean stop, or even wait in vain
 * for their last acknowledgements.
 */
static uint64_t
stop_time_us (struct sim *sim)
{
  static const uint64_t more_ms[] = { 0, 0, 30, 130 };

  return sim_delay (sim, 5 * SIM_MS) + more_ms[sim_below (sim, 4)] * SIM_MS;
}

static void
strike_node (struct sim *sim, const struct fault *fault, int index,
             enum fault_kind kind)
{
  struct node *node = &sim->nodes[index];
  struct core_event stop = { .type = EV_STOP };
  uint64_t delay = 0;

  if (kind == FAULT_STOP && node->alive && !node->stopping) {
    sim_trace (sim, "%c: is told to stop", 'A' + index);
    node->stopping = true;
    delay = stop_time_us (sim);
    node_step (sim, node, &stop);
    sim_after (sim, delay,
               (struct sim_event){ .run = strike_stop,
                                   .node = -1,
                                   .a = (uint32_t) index,
                                   .b = node->life,
                                   .c = fault->dice % 3 == 0 });
  }
  else
    node_crash (sim, node, kind == FAULT_POWER);
  repair_after (sim, delay + 1 + fault->length_us, restart_node,
                (uint32_t) index, 0);
}

/* Cuts the power of NODE for a moment, outside the plan of faults. */
void
fault_reboot (struct sim *sim, int node)
{
  struct fault fault = { .length_us = sim_below (sim, 100 * SIM_MS) };

  strike_node (sim, &fault, node, FAULT_POWER);
}

static void
restart_cleanly (struct sim *sim, const struct sim_event *event)
{
  struct fault fault = { .length_us = sim_below (sim, 50 * SIM_MS), .dice = 1 };

  sim->repairs--;
  if (sim->nodes[event->a].alive && !sim->nodes[event->a].stopping)
    strike_node (sim, &fault, (int) event->a, FAULT_STOP);
}

/* In every other stop, the peer restarts while it is alone, as in a move.  It
 * is back first, as the models with one fault at a time require.
 */
static void
strike_stop_of (struct sim *sim, const struct fault *fault)
{
  struct fault away = *fault;

  if (fault->dice % 2 == 1) {
    away.length_us += 300 * SIM_MS;
    repair_after (sim, sim_below (sim, away.length_us), restart_cleanly,
                  (uint32_t) (1 - fault->node), 0);
    away.length_us += 300 * SIM_MS;
  }
  strike_node (sim, &away, fault->node, FAULT_STOP);
}

static void
strike_both (struct sim *sim, const struct fault *fault)
{
  struct fault other = *fault;

  strike_node (sim, fault, 0, fault->dice % 2 ? FAULT_POWER : FAULT_CRASH);
  other.length_us = sim_below (sim, 2000 * SIM_MS);
  strike_node (sim, &other, 1, fault->dice % 3 ? FAULT_POWER : FAULT_CRASH);
}

/* Node and client die at once, and are back soon: what was in flight is
 * nobody's to send again.
 */
static void
strike_together (struct sim *sim, const struct fault *fault)
{
  struct fault soon = *fault;
  struct client *client = &sim->clients[fault->client % sim->client_count];

  soon.length_us = fault->length_us % (20 * SIM_MS);
  load_crash (sim, client);
  repair_after (sim, soon.length_us / 2, restart_client,
                (uint32_t) client->index, 0);
  strike_node (sim, &soon, fault->node,
               fault->dice % 2 ? FAULT_POWER : FAULT_CRASH);
}

/* A node is away while the client loses session after session, each
 * before its first answer: a long history without the peer.
 */
static void
strike_flap (struct sim *sim, const struct fault *fault)
{
  struct fault away = *fault;

  away.length_us += 500 * SIM_MS;
  strike_node (sim, &away, fault->node, FAULT_CRASH);
  sim->clients[0].flaps = 2 + fault->dice % 20 * 3;
}

static void
forget_and_turn (struct sim *sim, const struct sim_event *event)
{
  struct client *client = &sim->clients[0];

  sim->repairs--;
  load_crash (sim, client);
  client->flaps = client->wanders = 0;
  client->cut_until[0] = client->cut_until[1] = 0;
  client->cut_until[event->a] = sim->now_us + 300 * SIM_MS;
  load_start (sim, client, true);
}

/* The primary does not see that the link is dead.  The client goes to the
 * other node, and comes back without memory.
 */
static void
strike_deaf (struct sim *sim, const struct fault *fault)
{
  struct client *client = &sim->clients[0];
  uint64_t length_us = 80 * SIM_MS + fault->length_us % (500 * SIM_MS);
  uint32_t i;

  if (!client->live)
    return;
  link_deafen (sim, client->node);
  sim->refuse_until = sim->now_us + 2 * length_us;
  for (i = 0; i < client->nbd_count; i++)
    nbd_cut (sim, client->nbd[i]);
  client->cut_until[client->node] = sim->now_us + length_us;
  repair_after (sim, length_us, forget_and_turn, 1 - (uint32_t) client->node,
                0);
}

/* The nodes are cut off from each other, and see it.  The client, perhaps
 * without memory from the beginning, makes a generation at one, which never
 * answers it, goes to the other, perhaps back again, and then it comes
 * without memory, perhaps.
 */
static void
strike_wander (struct sim *sim, const struct fault *fault)
{
  uint64_t length_us = 700 * SIM_MS + fault->length_us % (800 * SIM_MS);
  struct client *client = &sim->clients[0];
  int n;

  for (n = 0; n < SIM_NODES; n++)
    if (sim->nodes[n].alive)
      link_close (sim, &sim->nodes[n], true);
  sim->partition_until = sim->now_us + 2 * length_us;
  if (fault->dice % 3 == 2) {
    load_crash (sim, client);
    load_start (sim, client, true);
  }
  client->flaps = client->wanders = 1 + (fault->dice % 5 != 0);
  if (fault->dice % 4 != 2)
    return;
  repair_after (sim, length_us, forget_and_turn, (uint32_t) fault->node, 0);
}

/* The disk of node EVENT->a works for other volumes until the time EVENT->c. */
static void
work_for_others (struct sim *sim, const struct sim_event *event)
{
  struct node *node = &sim->nodes[event->a];

  if (node->alive && node->pause_until <= sim->now_us &&
      core_disk_is_late (node->core))
    node_step (sim, node, &(struct core_event){ .type = EV_STORE_BUSY });
  if (sim->now_us < event->c)
    sim_after (sim, sim->dead_ms * SIM_MS / 2, *event);
}

/* As good as hanging: the node gives its role away, and returns when the
 * last operation must have ended.  A disk that is only busy keeps its role.
 */
static void
strike_hang (struct sim *sim, const struct fault *fault)
{
  uint64_t slow_us = 12 * sim->dead_ms * SIM_MS;

  sim->disk_hung = true;
  sim->nodes[fault->node].disk.slow_us = slow_us;
  if (fault->nth % 3 == 0)
    sim_after (
      sim, 0,
      (struct sim_event){ .run = work_for_others,
                          .node = -1,
                          .a = (uint32_t) fault->node,
                          .c = sim->now_us + fault->length_us + 2 * slow_us });
  repair_after (sim, fault->length_us + 2 * slow_us, restart_failed,
                (uint32_t) fault->node, 0);
}

/* Not so slow that a disk counts as hanging, which takes ten times dead=;
 * and where both nodes must hear of each other, not so slow that a
 * handshake, which waits for some operations, ends at dead=.
 */
static uint64_t
slowest (const struct sim *sim)
{
  uint64_t dead_us = sim->dead_ms * SIM_MS;

  return sim->model->partition ? dead_us : dead_us / 8;
}

/* The administrator, who knows of nothing. */
static void
strike_switch (struct sim *sim, const struct fault *fault)
{
  struct core_command wanted = { .kind = ADMIN_SWITCH };

  if (fault->dice % 3 == 1)
    wanted.to = fault->dice % 2 ? ADMIN_TO_ME : ADMIN_TO_PEER;
  wanted.end_plain = fault->dice % 2 == 0;
  admin_ask (sim, &sim->nodes[fault->node], &wanted);
  snapshot_beside_switch (sim);
}

/* The other disk is full, too, for a time of its own. */
static void
fill_other (struct sim *sim, const struct fault *fault)
{
  uint32_t other = 1 - (uint32_t) fault->node;
  struct disk *disk = &sim->nodes[other].disk;
  uint64_t length_us = sim_below (sim, 2 * fault->length_us + 1);

  disk->fail_space = disk->fail_write = true;
  disk->shared = sim_chance (sim, 2);
  repair_after (sim, length_us, repair_disk, other, 0);
  repair_after (sim, length_us + 300 * SIM_MS, restart_failed, other, 0);
}

static void
fill_other_later (struct sim *sim, const struct sim_event *event)
{
  sim->repairs--;
  if (sim->phase == PHASE_RUN)
    fill_other (sim, &sim->faults[event->a]);
}

static void
strike_disk (struct sim *sim, const struct fault *fault)
{
  struct disk *disk = &sim->nodes[fault->node].disk;

  /* Who hangs for so long is as good as dead, for which the models without
   * partitions would have to wait until the pair is whole.
   */
  if (fault->kind == FAULT_SLOW && fault->dice % 4 == 0 &&
      sim->model->partition)
    strike_hang (sim, fault);
  else if (fault->kind == FAULT_SLOW && fault->dice % 8 == 2 &&
           sim->model->partition)
    missing_strike (sim, fault->node);
  else if (fault->kind == FAULT_SLOW) {
    disk->slow_us = 1000 + fault->length_us / 8 % slowest (sim);
    sectors_strike (sim, fault->node, fault->dice);
  }
  else {
    sim->store_fault = true;
    disk->fail_read = fault->kind == FAULT_READ;
    disk->fail_space = fault->kind == FAULT_SPACE;
    disk->fail_write = disk->fail_space || fault->kind == FAULT_WRITE;
    disk->fail_sync = fault->kind == FAULT_SYNC;
    disk->fail_meta = fault->kind == FAULT_META;
    disk->shared = disk->fail_space && sim_chance (sim, 2);
    if (disk->fail_space && sim->model->store && sim_chance (sim, 2))
      repair_after (sim, sim_delay (sim, 500), fill_other_later,
                    (uint32_t) (fault - sim->faults), 0);
    repair_after (sim, 2 * fault->length_us + 300 * SIM_MS, restart_failed,
                  (uint32_t) fault->node, 0);
    /* Some administrators see it coming. */
    if (fault->dice % 3 == 0)
      strike_switch (sim, fault);
  }
  repair_after (sim, fault->length_us, repair_disk, (uint32_t) fault->node, 0);
}

/* The ways in which only writes fail. */
enum { DISKS_FULL = 5, DISKS_BAD = 7 };

/* The disk of the node EVENT->a fails in the way EVENT->b. */
static void
break_disk (struct sim *sim, const struct sim_event *event)
{
  enum { WRITE = 1, SYNC = 2, META = 4, FULL = 8 };
  static const unsigned ways[] = {
    SYNC,
    SYNC | FULL,
    SYNC | META,
    SYNC | FULL | META,
    META,
    [DISKS_FULL] = WRITE | FULL,
    WRITE | SYNC | META,
    [DISKS_BAD] = WRITE,
  };
  unsigned way = ways[event->b % (sizeof ways / sizeof ways[0])];
  struct disk *disk = &sim->nodes[event->a].disk;

  sim->repairs--;
  if (sim->phase != PHASE_RUN)
    return;
  sim_trace (sim, "%c: its disk fails%s%s%s%s", 'A' + (int) event->a,
             way & WRITE ? " writes" : "", way & SYNC ? " syncs" : "",
             way & META ? " metadata" : "", way & FULL ? ", is full" : "");
  disk->fail_write = (way & WRITE) != 0;
  disk->fail_sync = (way & SYNC) != 0;
  disk->fail_meta = (way & META) != 0;
  disk->fail_space = disk->fail_write && (way & FULL) != 0;
  disk->thin = disk->fail_sync && (way & FULL) != 0;
}

static void
reset_host (struct sim *sim, const struct sim_event *event)
{
  sim->repairs--;
  if (sim->phase == PHASE_RUN)
    fault_reboot (sim, (int) event->a);
}

/* Both disks fail, as two thin pools with the same data do: at the same time,
 * or one after the other.  Later they work again, and the administrator
 * restarts the failed nodes or resets the hosts.
 */
static void
strike_disks (struct sim *sim, const struct fault *fault)
{
  uint64_t later_us = sim_chance (sim, 2) ? 0
    : sim_chance (sim, 2)                 ? sim_delay (sim, 2 * SIM_MS)
                                          : sim_below (sim, 1500 * SIM_MS);
  uint64_t end_us = later_us + 1 + fault->length_us;
  bool same_way = sim_chance (sim, 2), reset = sim_chance (sim, 2);

  /* A failed disk cannot save the write counter that reveals an old clone.  The
   * writes of the last second are then lost, which is a known limit.
   */
  if (sim->clone.runs)
    return;
  sim->store_fault = true;
  sim->busy_until = sim->now_us + later_us + 20 * SIM_MS;
  for (uint32_t n = 0; n < SIM_NODES; n++) {
    repair_after (sim, (int) n == fault->node ? 0 : later_us, break_disk, n,
                  same_way ? fault->dice : (uint32_t) sim_random (sim));
    repair_after (sim, end_us, repair_disk, n, 0);
    repair_after (sim, end_us + 1 + sim_below (sim, 300 * SIM_MS),
                  reset ? reset_host : restart_failed, n, 0);
  }
}

/* Now and then for as long as a disk may hang.  What waits for an earlier
 * pause to end has been put off until then: this one does not end it.
 */
static void
strike_pause (struct sim *sim, const struct fault *fault)
{
  struct node *node = &sim->nodes[fault->node];
  uint64_t until = sim->now_us + fault->length_us;

  if (fault->dice % 3 == 0)
    until += CORE_STALL_FACTOR * sim->dead_ms * SIM_MS;
  if (node->alive && until > node->pause_until)
    node->pause_until = until;
}

static void
strike_wanted (struct sim *sim, const struct fault *fault, enum core_admin kind)
{
  struct core_command wanted = {
    .kind = kind,
    .any_copy = sim->model->force && fault->dice % 2 == 0,
  };

  admin_ask (sim, &sim->nodes[fault->node], &wanted);
}

static void
strike_verify (struct sim *sim, const struct fault *fault)
{
  struct core_command wanted = { .kind = ADMIN_VERIFY,
                                 .repair = fault->nth % 2 == 0,
                                 .one_copy = true,
                                 .rate = fault->nth % 3 == 0 ? 1 << 20 : 0 };

  if (fault->nth % 8 == 7)
    wanted.kind = ADMIN_VERIFY_STOP;
  admin_ask (sim, &sim->nodes[fault->node], &wanted);
}

/* Its node may not have noticed yet. */
static bool
disk_fails (const struct sim *sim, int node)
{
  const struct disk *disk = &sim->nodes[node].disk;

  return disk->fail_read || disk->fail_write || disk->fail_sync ||
    disk->fail_meta || disk->sync_failed || disk->record.data == DATA_FAILED;
}

static void
resume (struct sim *sim, const struct sim_event *event)
{
  struct core_command wanted = { .kind = ADMIN_RESUME };

  admin_ask (sim, &sim->nodes[event->a], &wanted);
}

/* Paused for a while, or for so long that all is repaired first. */
static void
strike_hold (struct sim *sim, const struct fault *fault)
{
  struct sim_event later = { .run = resume,
                             .node = -1,
                             .a = (uint32_t) fault->node };

  if (fault->dice % 3 == 0) {
    /* Whose copy is doubted steps back: the other one must not fail. */
    if (!disk_fails (sim, 0) && !disk_fails (sim, 1))
      strike_wanted (sim, fault, ADMIN_RESYNC);
    return;
  }
  strike_wanted (sim, fault, ADMIN_PAUSE);
  if (fault->dice % 4 != 0)
    sim_after (sim, fault->length_us, later);
}

static void
cut_again (struct sim *sim, const struct sim_event *event)
{
  (void) event;
  link_cut (sim);
}

/* Now and then the connection that follows is lost, too, perhaps before the
 * nodes have greeted each other.
 */
static void
strike_cut (struct sim *sim, const struct fault *fault)
{
  link_cut (sim);
  if (fault->dice % 4 == 0)
    sim_after (sim, fault->length_us % (3 * SIM_MS),
               (struct sim_event){ .run = cut_again, .node = -1 });
}

static void
strike_client (struct sim *sim, const struct fault *fault)
{
  struct client *client = &sim->clients[fault->client % sim->client_count];
  uint32_t i;

  switch (fault->kind) {
  case FAULT_CLIENT_CUT:
    for (i = 0; client->live && i < client->nbd_count; i++)
      nbd_cut (sim, client->nbd[i]);
    break;
  case FAULT_CLIENT_STALL:
    nbd_stall_one (sim, client, fault->dice,
                   5 * SIM_MS + fault->length_us % (300 * SIM_MS));
    break;
  case FAULT_CLIENT_LATE:
    nbd_delay_next (sim, client, fault->length_us % (1000 * SIM_MS));
    break;
  case FAULT_CLIENT_PARTITION:
    client->cut_until[fault->node] = sim->now_us + fault->length_us;
    if (fault->busy)
      sim->busy_until = client->cut_until[fault->node];
    break;
  default:
    load_crash (sim, client);
    repair_after (sim, fault->length_us, restart_client,
                  (uint32_t) client->index,
                  fault->kind == FAULT_CLIENT_AMNESIA);
    break;
  }
}

/* A node is cut off from etcd, or from everybody; or all nodes from etcd;
 * or a node does not hear its peer, which hears it.
 */
static void
strike_etcd (struct sim *sim, const struct fault *fault)
{
  struct node *node = &sim->nodes[fault->node];
  uint64_t until = sim->now_us + fault->length_us;
  int c;

  if (fault->kind == FAULT_ONE_WAY) {
    node->deaf_until = until;
    return;
  }
  node->etcd_cut_until = until;
  if (fault->kind == FAULT_ETCD_DOWN)
    sim->nodes[1 - fault->node].etcd_cut_until = until;
  if (fault->kind != FAULT_ISOLATE)
    return;
  sim->partition_until = until;
  /* Its clients may be on its side. */
  for (c = 0; c < sim->client_count; c++)
    if (sim_chance (sim, 2))
      sim->clients[c].cut_until[fault->node] = until;
}

static void
strike (struct sim *sim, const struct fault *fault)
{
  static const char *const names[FAULT_KINDS] = {
    "crash",
    "power",
    "stop",
    "both",
    "cut",
    "partition",
    "pause",
    "client-cut",
    "client-partition",
    "client-crash",
    "client-amnesia",
    "slow",
    "idle",
    "read",
    "write",
    "space",
    "sync",
    "together",
    "refuse",
    "noise",
    "flap",
    "wander",
    "deaf",
    "meta",
    "switch",
    "client-stall",
    "client-late",
    "force",
    "discard",
    "verify",
    "hold",
    "resize",
    "etcd-cut",
    "etcd-down",
    "isolate",
    "one-way",
    "disks",
  };

  sim_trace (sim, "fault: %s node %c client %d length %llu us",
             names[fault->kind], 'A' + fault->node, fault->client,
             (unsigned long long) fault->length_us);
  switch (fault->kind) {
  case FAULT_CRASH:
  case FAULT_POWER: strike_node (sim, fault, fault->node, fault->kind); break;
  case FAULT_STOP: strike_stop_of (sim, fault); break;
  case FAULT_BOTH: strike_both (sim, fault); break;
  case FAULT_TOGETHER: strike_together (sim, fault); break;
  case FAULT_CUT: strike_cut (sim, fault); break;
  case FAULT_NOISE: link_noise (sim, fault->node); break;
  case FAULT_REFUSE:
    sim->refuse_until = sim->now_us + fault->length_us;
    link_cut (sim);
    break;
  case FAULT_FLAP: strike_flap (sim, fault); break;
  case FAULT_WANDER: strike_wander (sim, fault); break;
  case FAULT_DEAF: strike_deaf (sim, fault); break;
  case FAULT_PARTITION:
    sim->partition_until = sim->now_us + fault->length_us;
    break;
  case FAULT_PAUSE: strike_pause (sim, fault); break;
  case FAULT_SWITCH: strike_switch (sim, fault); break;
  case FAULT_FORCE: strike_wanted (sim, fault, ADMIN_FORCE); break;
  case FAULT_VERIFY: strike_verify (sim, fault); break;
  case FAULT_HOLD: strike_hold (sim, fault); break;
  case FAULT_RESIZE: resize_strike (sim, fault); break;
  case FAULT_DISCARD: strike_wanted (sim, fault, ADMIN_DISCARD); break;
  case FAULT_ETCD_CUT:
  case FAULT_ETCD_DOWN:
  case FAULT_ISOLATE:
  case FAULT_ONE_WAY: strike_etcd (sim, fault); break;
  case FAULT_DISKS: strike_disks (sim, fault); break;
  case FAULT_IDLE: sim->idle_until = sim->now_us + 14000 * SIM_MS; break;
  case FAULT_SLOW:
    if (hang_applies (sim))
      hang_strike (sim, fault->node);
    else
      strike_disk (sim, fault);
    break;
  case FAULT_READ:
  case FAULT_WRITE:
  case FAULT_SPACE:
  case FAULT_META:
  case FAULT_SYNC: strike_disk (sim, fault); break;
  default: strike_client (sim, fault); break;
  }
}

/* --- when --------------------------------------------------------------- */

static void arm (struct sim *sim, const struct sim_event *event);

/* Faults that must not meet another one. */
static bool
wants_whole_pair (const struct fault *fault)
{
  switch (fault->kind) {
  case FAULT_CRASH:
  case FAULT_POWER:
  case FAULT_STOP:
  case FAULT_CUT:
  case FAULT_NOISE:
  case FAULT_READ:
  case FAULT_WRITE:
  case FAULT_SPACE:
  case FAULT_SYNC:
  case FAULT_META: return true;
  default: return false;
  }
}

static bool
is_store (enum fault_kind kind)
{
  return kind == FAULT_READ || kind == FAULT_WRITE || kind == FAULT_SPACE ||
    kind == FAULT_SYNC || kind == FAULT_META;
}

/* Both nodes are there and about to make a link: where the network holds,
 * they do so in time.
 */
static bool
greeting (const struct sim *sim)
{
  struct core_view view;
  int n;

  for (n = 0; n < SIM_NODES; n++)
    if (!sim->nodes[n].alive)
      return false;
  core_view (sim->nodes[0].core, &view);
  if (view.linked)
    core_view (sim->nodes[1].core, &view);
  return !view.linked;
}

static bool
ends_a_node (const struct fault *fault)
{
  switch (fault->kind) {
  case FAULT_CRASH:
  case FAULT_POWER:
  case FAULT_STOP:
  case FAULT_BOTH:
  case FAULT_TOGETHER:
  case FAULT_FLAP: return true;
  default: return false;
  }
}

/* With durability=flush a node that ends while the other one's disk fails
 * leaves no copy of which it is known that it lacks nothing.
 */
static bool
takes_the_whole_copy (const struct sim *sim, const struct fault *fault)
{
  int n;

  if (!flush_mode (sim) || !ends_a_node (fault))
    return false;
  for (n = 0; n < SIM_NODES; n++)
    if ((n != fault->node || fault->kind == FAULT_BOTH) && disk_fails (sim, n))
      return true;
  return false;
}

static bool
may_strike (struct sim *sim, const struct fault *fault)
{
  const char *why;

  if (takes_the_whole_copy (sim, fault))
    return false;
  if (fault->kind == FAULT_SLOW && hang_applies (sim))
    return hang_may_strike (sim);
  if (fault->kind == FAULT_SLOW && !sim->model->partition)
    return !greeting (sim);
  if (!wants_whole_pair (fault))
    return true;
  if (sim->model->partition && !(sim->model->store && is_store (fault->kind)))
    return true;
  return sim->repairs == 0 && check_converged (sim, &why);
}

/* Kills the process of NODE for a moment, outside the plan of faults. */
void
fault_kill (struct sim *sim, int node)
{
  struct fault fault = { .kind = FAULT_CRASH,
                         .node = node,
                         .length_us = sim_below (sim, 100 * SIM_MS) };

  if (may_strike (sim, &fault))
    strike_node (sim, &fault, node, FAULT_CRASH);
}

/* Lets the writes of both disks fail, outside the plan of faults. */
void
fault_refuse_writes (struct sim *sim)
{
  struct fault fault = { .kind = FAULT_DISKS };

  fault.node = (int) sim_below (sim, SIM_NODES);
  fault.length_us = sim_below (sim, 1000 * SIM_MS);
  fault.dice = sim_chance (sim, 2) ? DISKS_FULL : DISKS_BAD;
  strike (sim, &fault);
}

static void
fire (struct sim *sim, const struct sim_event *event)
{
  const struct fault *fault = &sim->faults[event->a];

  if (sim->phase != PHASE_RUN || event->a != sim->fault_next)
    return;
  if (!may_strike (sim, fault)) {
    sim_after (sim, 20 * SIM_MS, *event);
    return;
  }
  sim->fault_armed = false;
  sim->fault_next++;
  strike (sim, fault);
  fault_begin (sim);
}

static void
arm (struct sim *sim, const struct sim_event *event)
{
  struct sim_event late = *event;

  late.run = fire;
  if (sim->faults[event->a].action < 0) {
    fire (sim, &late);
    return;
  }
  sim->fault_armed = true;
  /* The moment may never come. */
  sim_after (sim, 4000 * SIM_MS, late);
}

/* Wait for the next fault. */
void
fault_begin (struct sim *sim)
{
  struct sim_event event = { .run = arm, .node = -1, .a = sim->fault_next };

  if (sim->fault_next < sim->fault_count)
    sim_after (sim, sim->faults[sim->fault_next].wait_us, event);
}

void
fault_on_action (struct sim *sim, int node, const struct core_action *action)
{
  struct fault *fault = &sim->faults[sim->fault_next];

  if (!sim->fault_armed || fault->at != node ||
      fault->action != (int) action->type ||
      (fault->frame != 0 && fault->frame != action->frame.type) ||
      --fault->nth > 0)
    return;
  sim->fault_armed = false;
  sim_after (
    sim, fault->delay_us,
    (struct sim_event){ .run = fire, .node = -1, .a = sim->fault_next });
}

/* No more faults: everything is repaired now, but a node that is stopped
 * wakes up when its time has come, and so does what waits in it.  Only a
 * path between clients and a node may stay cut, for which the other path
 * must do.
 */
void
fault_heal (struct sim *sim)
{
  int n, c;
  struct core_view view;

  sim->fault_next = sim->fault_count;
  sim->fault_armed = false;
  sim->idle_until = 0;
  sim->refuse_until = 0;
  if (sim->partition_until > sim->now_us)
    sim->partition_until = sim->now_us;
  for (n = 0; n < SIM_NODES; n++) {
    struct node *node = &sim->nodes[n];
    struct disk *disk = &node->disk;

    disk->fail_read = disk->fail_write = disk->fail_space = false;
    disk->fail_sync = disk->fail_meta = disk->thin = false;
    disk->slow_us = 0;
    disk->room = SIM_CELLS;
    node->etcd_cut_until = node->deaf_until = 0;
    if (node->alive) {
      core_view (node->core, &view);
      if ((view.state == STATE_FAILED && !node_poll_return (sim, node)) ||
          node->alone)
        node_crash (sim, node, false);
    }
    if (!node->alive) {
      past_mend (sim, node);
      node_start (sim, node);
    }
  }
  for (c = 0; c < sim->client_count; c++) {
    sim->clients[c].flaps = 0;
    sim->clients[c].late_us = 0;
    for (n = 0; n < SIM_NODES; n++)
      sim->clients[c].cut_until[n] = n == sim->cut_for_good ? SIM_NEVER / 2 : 0;
    /* It may know generations that were given up. */
    if (sim->model->force)
      load_crash (sim, &sim->clients[c]);
    load_start (sim, &sim->clients[c], sim->model->force);
  }
}
