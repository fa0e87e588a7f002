/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-hosts.c: clients=one: a virtual machine that moves between hosts, each
 * with its own proxy.  The real turns.c decides which programs may use the
 * volume.
 *
 * A cluster manager migrates the machine, cancels migrations, and starts the
 * machine elsewhere while its host hangs, is off, or has lost its network.  So
 * the same machine may run on two hosts for a while (sim-writers.c).  Proxies
 * restart with a saved state of any age.
 *
 * The manager also stops the machine and releases the volume.  The machine then
 * starts on any host, and may only read for a while.  A backup program reads on
 * another host, and proxies without a program send requests of their own.
 *
 * The rules that are checked: once a client has written, clients that were
 * attached earlier get no successful replies, and their writes are not applied.
 * A proxy without a program makes no node serve alone.  With overruled=resync,
 * a fenced host's copy is kept in a snapshot, and does not stay diverged.
 */
#include <assert.h>

#include "sim.h"

enum {
  MANAGER_US = 150000, /* typical time between two decisions */
  MOVE_POLL_US = 2000,
  /* After this many polls, the destination starts even if the source is busy.
   */
  MOVE_POLLS = 200,
  CLAIM_POLL_US = 20000,
  CLAIM_POLLS = 200,
};

static struct host *
host_of (struct client *client)
{
  return &client->host;
}

static struct sim_event
host_event (const struct client *client, sim_handler *run)
{
  return (struct sim_event){
    .run = run, .node = -1, .a = (uint32_t) client->index, .b = client->life
  };
}

/* Do both nodes know of a holder?  If one does not, a program on any host can
 * make that node serve alone.
 */
static bool
is_held (const struct sim *sim)
{
  for (int i = 0; i < SIM_NODES; i++)
    if (sim->nodes[i].disk.record.holder.host[0] == '\0')
      return false;
  return true;
}

/* --- the proxy's turn file ---------------------------------------------- */

static void
on_saved (struct sim *sim, const struct sim_event *event)
{
  struct client *client = &sim->clients[event->a];
  const struct turns *saved = event->data;

  if (!client->alive || client->life != event->b)
    return;
  client->host.saving = false;
  client->host.files[client->host.file_count++ % SIM_TURN_FILES] = *saved;
  turns_saved (&client->host.turns, saved->change);
  hosts_step (sim, client);
  proxy_resume (sim, client);
}

static void
save_if_due (struct sim *sim, struct client *client)
{
  struct sim_event event = host_event (client, on_saved);
  struct turns *now;

  if (client->host.saving || !turns_is_due (&client->host.turns))
    return;
  client->host.saving = true;
  now = sim_alloc (sim, sizeof *now);
  *now = client->host.turns;
  event.data = now;
  event.host = client->index + 1;
  sim_after (sim, sim_delay (sim, 300), event);
}

/* Saves the proxy's turn.  Opens a new session if the turn or claim has
 * changed.
 */
void
hosts_step (struct sim *sim, struct client *client)
{
  writers_judge (sim, client);
  save_if_due (sim, client);
  if (client->live && client->host.version != client->host.turns.version)
    proxy_reopen (sim, client);
}

/* --- the virtual machine ------------------------------------------------ */

static void
forget_requests (struct sim *sim, struct client *client)
{
  for (int i = 0; i < SIM_OUTSTANDING && flush_mode (sim); i++)
    if (client->ops[i] != NO_OP && op_writes (&sim->ops[client->ops[i]]) &&
        !client->answered[i])
      unflushed_release (client->keeper.unflushed,
                         sim->ops[client->ops[i]].count);
  load_dropped (sim, client);
  proxy_forget (client);
}

/* The session ends too, so that no answer to these requests arrives. */
static void
drop_requests (struct sim *sim, struct client *client)
{
  if (load_waiting (client) == 0)
    return;
  if (sim->model->write_back)
    write_back_drop_requests (sim, client);
  else
    forget_requests (sim, client);
  if (client->live)
    proxy_reopen (sim, client);
}

static void
machine_attach (struct sim *sim, struct client *client)
{
  struct host *host = host_of (client);

  assert (host->program == NULL);
  drop_requests (sim, client); /* those of the proxy itself */
  host->pid = ++sim->pids;
  host->is_announced = false;
  host->program = turns_attach (&host->turns,
                                (struct program_id){ .pid = host->pid });
  sim_trace (sim, "client %d: machine %llu is attached", client->index,
             (unsigned long long) host->pid);
  hosts_step (sim, client);
}

static void
machine_leave (struct sim *sim, struct client *client)
{
  struct host *host = host_of (client);

  if (host->program == NULL)
    return;
  sim_trace (sim, "client %d: machine %llu ends", client->index,
             (unsigned long long) host->pid);
  writers_end_second (sim, client);
  turns_detach (&host->turns, host->program, true, sim->now_us / SIM_MS);
  host->program = NULL;
  host->runs_until = 0;
  drop_requests (sim, client);
  host->runs = host->quiet = host->is_backup = false;
  hosts_step (sim, client);
}

void
hosts_give_up (struct sim *sim, struct client *client)
{
  sim_trace (sim, "client %d: machine %llu is refused", client->index,
             (unsigned long long) client->host.pid);
  machine_leave (sim, client);
  for (int i = 0; i < sim->client_count; i++)
    if (sim->clients[i].alive && sim->clients[i].host.turns.writing)
      sim->hosts.at = i;
}

void
hosts_run (struct sim *sim, struct client *client)
{
  if (!client->alive)
    return;
  if (client->host.is_backup)
    machine_leave (sim, client);
  if (host_of (client)->program == NULL)
    machine_attach (sim, client);
  sim_trace (sim, "client %d: machine %llu runs", client->index,
             (unsigned long long) client->host.pid);
  client->host.runs = true;
  client->host.quiet = false;
}

bool
hosts_only_reads (const struct sim *sim, const struct client *client)
{
  return client->host.is_backup || sim->now_us < client->host.reads_until;
}

/* Does a proxy without a program send a request now?  It does so in each new
 * generation.
 */
bool
hosts_proxy_probes (const struct sim *sim, const struct client *client)
{
  return sim->phase == PHASE_RUN && sim->op_count < SIM_OPS / 2 &&
    client->op_count == 0 && client->live &&
    last_served_differs (&client->last_served, client->served);
}

/* Called when the programs of CLIENT were fenced. */
static void
give_up_writes (struct sim *sim, struct client *client)
{
  write_back_fenced (sim, client);
  proxy_give_up (sim, client);
}

/* The copy that served this host was discarded, and the other one differs. */
void
hosts_lost (struct sim *sim, struct client *client)
{
  turns_fence_all (&client->host.turns);
  give_up_writes (sim, client);
  if (client->host.program != NULL && client->host.program->fenced)
    machine_leave (sim, client);
  hosts_step (sim, client);
}

static bool
is_taking (const struct sim *sim)
{
  for (int i = 0; i < sim->client_count; i++)
    if (sim->clients[i].host.is_taking)
      return true;
  return false;
}

/* Stops the virtual machine if it is fenced.  Fails the run if there was no
 * reason to fence it.
 */
static void
fence (struct sim *sim, struct client *client)
{
  if (client->host.program == NULL || !client->host.program->fenced)
    return;
  sim_trace (sim, "client %d: machine %llu is fenced", client->index,
             (unsigned long long) client->host.pid);
  /* Two solo nodes may have given the same turn to two hosts. */
  bool is_shared = client->host.is_backup ||
    (sim->hosts.senders & ~(1u << client->index)) != 0;

  if (sim->hosts.sent + is_shared <= client->host.shown && !is_taking (sim) &&
      !sim->may_split)
    sim_fail (sim, "clients=one: client %d is fenced, and nobody has written",
              client->index);
  machine_leave (sim, client);
}

/* --- the proxy's sessions ----------------------------------------------- */

void
hosts_ask (struct client *client, struct core_open *open)
{
  struct export_ask ask = { .client = client->id };
  struct host *host = host_of (client);

  host->asked = turns_ask (&host->turns, &ask);
  host->shown = ask.turn;
  open->turn = ask.turn;
  open->take = ask.claim == EXPORT_CLAIM_TAKE ||
    ask.claim == EXPORT_CLAIM_FENCE;
  open->fence = ask.claim == EXPORT_CLAIM_FENCE;
  open->release = ask.claim == EXPORT_CLAIM_RELEASE;
  open->idle = host->program == NULL;
  open->defers = ask.defers;
  open->writing = ask.writing;
  open->vouches = ask.vouches;
  if (open->take ? !host->turns.is_trying : host->turns.incoming_ms != 0)
    host->replacing_session = open->session;
  open->host[0] = (char) ('a' + client->index);
  host->is_taking |= open->take;
}

void
hosts_adopted (struct sim *sim, struct client *client, struct nbd *nbd)
{
  struct host *host = host_of (client);

  host->version = host->asked;
  if (turns_has_ended (&host->turns)) {
    early_check_turn_end (sim, client);
    proxy_give_up (sim, client);
  }
  if (turns_accepted (&host->turns, host->version, nbd->turn, nbd->rival,
                      sim->now_us / SIM_MS))
    proxy_record_generation (sim, client);
  nbd->open.turn = nbd->turn;
  nbd->open.take = nbd->open.fence = nbd->open.release = false;
  save_if_due (sim, client);
}

void
hosts_refused (struct sim *sim, struct client *client, const struct nbd *nbd)
{
  struct host *host = host_of (client);

  if (!nbd->fenced || !turns_fenced (&host->turns, host->asked))
    return;
  give_up_writes (sim, client);
  fence (sim, client);
  hosts_step (sim, client);
}

bool
hosts_may_send (const struct client *client)
{
  const struct host *host = &client->host;

  return host->version == host->turns.version &&
    (host->program == NULL || turns_may_send (&host->turns, host->program));
}

bool
hosts_may_write (const struct client *client)
{
  return turns_may_write (&client->host.turns, client->host.program);
}

/* The proxy has recorded the generation of its session. */
void
hosts_served (struct sim *sim, struct client *client)
{
  client->host.was_off = false;
  turns_served (&client->host.turns);
  save_if_due (sim, client);
}

/* Records the turn (fencing token) with which OP is sent.  If the program has
 * taken the volume meanwhile, OP is resent with a newer turn.  If the client
 * has failed over from a solo node, the other node may have assigned an older
 * turn.
 */
void
hosts_sent (struct sim *sim, struct client *client, struct op *op)
{
  if (client->host.program != NULL && op->answered == 0 &&
      op->early.promised == 0)
    client->host.program->began = true;
  op->turn = client->host.turns.turn;
  if (op->pid == 0)
    op->pid = client->host.pid;
  if (!op_writes (op) || op->turn < sim->hosts.sent)
    return;
  if (op->turn > sim->hosts.sent)
    sim->hosts.senders = 0;
  sim->hosts.sent = op->turn;
  sim->hosts.senders |= 1u << client->index;
}

void
hosts_start (struct sim *sim, struct client *client, bool state_lost)
{
  struct host *host = host_of (client);
  const struct turns *file;
  bool was_backup = host->is_backup, had_ended = host->program == NULL;
  uint64_t runs_until = host->runs_until;
  uint32_t age = 0, i;

  turns_init (&host->turns, true);
  host->program = host->second = NULL;
  host->runs_until = 0;
  host->runs = host->quiet = host->saving = host->is_backup = false;
  host->is_releasing = false;
  host->pid = was_backup ? 0 : host->pid;
  if (state_lost)
    host->file_count = 0;
  /* A node without a holder accepts a proxy that has lost its state file. */
  if (state_lost && client->life > 1 && !is_held (sim) &&
      sim->model->arbiter != ARBITER_ETCD)
    sim->may_split = true;
  if (host->file_count == 0) {
    write_back_start (sim, client, !state_lost);
    return;
  }
  /* Sometimes the host was restored from a backup, with an older turn file. */
  if (sim_chance (sim, 6))
    age = (uint32_t) sim_below (
      sim,
      host->file_count < SIM_TURN_FILES ? host->file_count : SIM_TURN_FILES);
  file = &host->files[(host->file_count - 1 - age) % SIM_TURN_FILES];
  host->turns.turn = file->turn;
  if (age == 0 && !host->was_off) {
    host->turns.vouches = file->vouches;
    host->turns.incoming_ms = file->incoming_ms;
  }
  host->is_announced = false;
  write_back_start (sim, client, age == 0);
  /* The virtual machine may have survived the restart of the proxy. */
  for (i = 1; i < TURNS_PROGRAMS &&
       (sim->model->write_back ? !sim_chance (sim, 6) : sim_chance (sim, 2));
       i++)
    if (program_is_known (&file->programs[i]) &&
        file->programs[i].id.pid == host->pid) {
      turns_restore (&host->turns, file->programs[i].id,
                     file->programs[i].fenced, file->programs[i].role,
                     sim->now_us / SIM_MS);
      host->runs_until = host->turns.writing && age == 0 ? runs_until : 0;
      host->program = turns_attach (&host->turns, file->programs[i].id);
      host->runs = true;
      /* A machine that had released the volume returns from an older state of
       * its host.  Without a holder, another machine may run at the same time.
       */
      if (had_ended && !is_held (sim) && sim->model->arbiter != ARBITER_ETCD)
        sim->may_split = true;
      sim_trace (sim, "client %d: machine %llu is there again", client->index,
                 (unsigned long long) host->pid);
      fence (sim, client);
      return;
    }
}

/* --- the cluster manager ------------------------------------------------ */

static struct client *
other_host (struct sim *sim, const struct client *client)
{
  return &sim->clients[(client->index + 1 +
                        (int) sim_below (sim,
                                         (uint64_t) sim->client_count - 1)) %
                       sim->client_count];
}

/* Live migration: the destination is attached already, and the machine stops on
 * the first host before it runs on the destination.  Some migrations are
 * cancelled.
 */
static void
poll_migration (struct sim *sim, const struct sim_event *event)
{
  struct client *from = &sim->clients[event->a & 0xff];
  struct client *to = &sim->clients[event->a >> 8];
  struct sim_event again = *event;

  if (!to->alive || to->life != event->b || to->host.program == NULL ||
      to->host.runs) {
    from->host.quiet = false;
    return;
  }
  from->host.quiet = true;
  if (from->alive && from->host.runs && load_waiting (from) > 0 &&
      event->c < MOVE_POLLS) {
    again.c++;
    sim_after (sim, MOVE_POLL_US, again);
    return;
  }
  if (sim_chance (sim, 4) && from->alive && from->host.runs) {
    sim_trace (sim, "the migration to client %d is cancelled", to->index);
    from->host.quiet = false;
    machine_leave (sim, to);
    return;
  }
  if (from->alive && load_waiting (from) == 0)
    machine_leave (sim, from);
  from->host.quiet = false;
  sim->hosts.at = to->index;
  hosts_run (sim, to);
}

static void
migrate (struct sim *sim, struct client *from, struct client *to)
{
  struct sim_event event = host_event (to, poll_migration);

  if (!to->alive || to->host.program != NULL)
    return;
  machine_attach (sim, to);
  writers_announce (sim, to);
  event.a = (uint32_t) from->index | (uint32_t) to->index << 8;
  sim_after (sim, sim_delay (sim, 30 * SIM_MS), event);
}

/* Starts the machine at TO, although it may still run elsewhere. */
static void
start_again (struct sim *sim, struct client *to)
{
  uint64_t choice = sim_below (sim, 8);

  sim->hosts.at = to->index;
  hosts_run (sim, to);
  if (to->host.program == NULL)
    return;
  if (choice < 3)
    writers_announce (sim, to);
  else if (choice < 6)
    turns_claim (&to->host.turns, EXPORT_CLAIM_TAKE);
  else if (choice < 7)
    turns_try (&to->host.turns);
  hosts_step (sim, to);
}

/* Freezes the host FROM with its in-flight requests, and sometimes its node.
 * Starts the machine on TO meanwhile.  With durability=flush, the other node
 * may lose its cache instead, so that only FROM has the unflushed writes.
 */
static void
freeze_host (struct sim *sim, struct client *from, struct client *to)
{
  uint64_t until = sim->now_us + 50 * SIM_MS + sim_below (sim, 2000 * SIM_MS);
  struct node *node = &sim->nodes[from->index % SIM_NODES];

  sim_trace (sim, "client %d: its host hangs", from->index);
  from->hangs_until = until + (sim_chance (sim, 8) ? 5000 * SIM_MS : 0);
  if (sim_chance (sim, 2) && node->alive && node->pause_until < until)
    node->pause_until = until;
  if (flush_mode (sim) && sim->repairs == 0 && sim_chance (sim, 3)) {
    /* The proxy may miss the failover, the resync and the way back. */
    from->hangs_until += sim_below (sim, 3000 * SIM_MS);
    fault_reboot (sim, 1 - node->index);
    return;
  }
  start_again (sim, to);
}

/* Without etcd, the next host is fenced only after the node of the last one is
 * linked, and has durably recorded the result.
 */
static void
await_link (struct sim *sim, const struct sim_event *event)
{
  const struct node *node = &sim->nodes[event->a];
  struct core_view view = { .linked = false };

  if (node->alive)
    core_view (node->core, &view);
  if ((!view.linked || view.record.data != node->disk.record.data) &&
      sim->model->arbiter != ARBITER_ETCD)
    sim_after (sim, CLAIM_POLL_US, *event);
  else
    sim->repairs--;
}

static void
switch_on (struct sim *sim, const struct sim_event *event)
{
  struct client *to = &sim->clients[event->a >> 8];
  struct client *off = &sim->clients[event->a & 0xff];
  struct node *node = &sim->nodes[off->index % SIM_NODES];
  struct sim_event again = *event;

  if (to->alive && to->life == event->b &&
      to->host.turns.claim != EXPORT_CLAIM_WRITES) {
    if (event->c < CLAIM_POLLS) {
      again.c++;
      sim_after (sim, CLAIM_POLL_US, again);
      return;
    }
    turns_claim (&to->host.turns, EXPORT_CLAIM_WRITES);
    hosts_step (sim, to);
  }
  sim_trace (sim, "client %d: its host is switched on", off->index);
  node->off = false;
  if (!node->alive)
    node_start (sim, node);
  off->off = false;
  load_start (sim, off, false);
  await_link (sim,
              &(struct sim_event){
                .run = await_link, .node = -1, .a = (uint32_t) node->index });
  /* The host may boot without its network, and start the machine as always. */
  if (sim->phase != PHASE_RUN || sim->model->arbiter == ARBITER_ETCD ||
      sim_chance (sim, 2))
    return;
  sim->partition_until = off->cut_until[1 - node->index] = sim->now_us +
    sim_delay (sim, 1500 * SIM_MS);
  hosts_run (sim, off);
}

/* Without etcd, a host may be switched off only while both nodes are in sync.
 * Otherwise the other node takes over with an outdated copy.  That is tried
 * once in a run with overruled=resync, and writes may then be lost.
 */
static bool
may_switch_off (struct sim *sim, const struct node *node)
{
  struct core_view view;

  if (sim->model->arbiter == ARBITER_ETCD)
    return true;
  core_view (node->core, &view);
  if (view.linked)
    return view.state == STATE_PRIMARY || view.state == STATE_BACKUP;
  if (sim->overruled == OVERRULED_KEEP || view.state != STATE_SOLO ||
      sim->may_split)
    return false;
  sim->hosts.overruled = sim->may_split = true;
  return true;
}

/* Fences the host OFF by switching it off.  The host TO takes the volume. */
static void
fence_host (struct sim *sim, struct client *off, struct client *to)
{
  struct node *node = &sim->nodes[off->index % SIM_NODES];
  struct sim_event event = host_event (to, switch_on);

  if (!off->alive || !to->alive || !node->alive || sim->repairs > 0 ||
      !may_switch_off (sim, node))
    return;
  sim_trace (sim, "client %d: its host is switched off", off->index);
  load_crash (sim, off);
  write_back_crash_host (sim, off);
  off->off = off->host.was_off = node->was_fenced = true;
  off->host.runs_until = 0;
  node_crash (sim, node, true);
  node->off = true;
  turns_claim (&to->host.turns, EXPORT_CLAIM_FENCE);
  hosts_step (sim, to);
  sim->hosts.at = to->index;
  hosts_run (sim, to);
  sim->repairs++;
  event.a = (uint32_t) off->index | (uint32_t) to->index << 8;
  sim_after (sim, sim_delay (sim, 300 * SIM_MS), event);
}

/* As in claim.c, a release waits for the writes of the last program. */
void
hosts_release_if_due (struct client *client)
{
  if (!client->host.is_releasing || client->host.turns.owes)
    return;
  client->host.is_releasing = false;
  turns_claim (&client->host.turns, EXPORT_CLAIM_RELEASE);
}

/* Stops the machine and releases the volume, unless it is attached elsewhere.
 */
static void
stop_machine (struct sim *sim, struct client *at, struct client *next)
{
  for (int i = 0; i < sim->client_count; i++)
    if (i != at->index && sim->clients[i].host.program != NULL &&
        !sim->clients[i].host.is_backup)
      return;
  if (load_waiting (at) > 0 && !sim_chance (sim, 4))
    return;
  machine_leave (sim, at);
  at->host.is_releasing = true;
  hosts_release_if_due (at);
  hosts_step (sim, at);
  sim->hosts.stopped_until = sim->now_us + sim_delay (sim, 600 * SIM_MS);
  sim->hosts.next = next->index;
}

static bool
is_in_sync (struct sim *sim)
{
  const char *why;

  return check_converged (sim, &why);
}

/* Starts the stopped machine.  Like the plugin for Proxmox VE, the manager
 * starts it on another host only while the nodes are in sync.
 */
static void
start_machine (struct sim *sim)
{
  struct client *at = &sim->clients[sim->hosts.at];

  at->host.is_releasing = false;
  if (at->alive && at->host.turns.claim == EXPORT_CLAIM_RELEASE)
    turns_claim (&at->host.turns, EXPORT_CLAIM_WRITES);
  if (at->alive)
    hosts_step (sim, at);
  if (is_in_sync (sim))
    at = &sim->clients[sim->hosts.at = sim->hosts.next];
  sim->hosts.stopped_until = 0;
  if (!at->alive)
    return;
  at->host.reads_until = sim->now_us + sim_below (sim, 1000 * SIM_MS);
  if (sim_chance (sim, 2))
    turns_claim (&at->host.turns, EXPORT_CLAIM_TAKE);
  hosts_run (sim, at);
  hosts_step (sim, at);
}

/* Starts or ends a backup program on CLIENT's host. */
static void
toggle_backup (struct sim *sim, struct client *client)
{
  if (client->host.is_backup)
    machine_leave (sim, client);
  else if (client->alive && client->host.program == NULL &&
           sim->phase == PHASE_RUN) {
    hosts_run (sim, client);
    client->host.is_backup = true;
  }
}

static void
manage (struct sim *sim, const struct sim_event *event)
{
  struct client *at = &sim->clients[sim->hosts.at];
  struct client *to = other_host (sim, at);
  uint64_t choice = sim_below (sim, 10);

  sim_after (sim, sim_delay (sim, MANAGER_US), *event);
  if (to->host.is_backup ? choice < 3 || sim->phase != PHASE_RUN : choice == 0)
    toggle_backup (sim, to);
  if (sim->hosts.stopped_until != 0) {
    if (sim->now_us >= sim->hosts.stopped_until || sim->phase != PHASE_RUN)
      start_machine (sim);
    return;
  }
  /* Until both nodes know of a holder, they cannot tell which of two machines
   * is newer, so only one is started.
   */
  if (sim->hosts.written == 0 || !is_held (sim) || sim->phase != PHASE_RUN) {
    if (at->alive && (!at->host.runs || at->host.is_backup))
      hosts_run (sim, at);
    return;
  }
  if (!at->alive || at->hangs_until > sim->now_us || !to->alive ||
      to->hangs_until > sim->now_us)
    return;
  if (!at->host.runs || at->host.is_backup)
    hosts_run (sim, at);
  else if (choice < 4)
    migrate (sim, at, to);
  else if (choice < 6)
    freeze_host (sim, at, to);
  else if (choice < 7)
    fence_host (sim, at, to);
  else if (choice < 8)
    start_again (sim, to);
  else if (choice < 9)
    stop_machine (sim, at, sim_chance (sim, 2) ? at : to);
}

void
hosts_begin (struct sim *sim)
{
  /* Only the node that has discarded a generation can report that, so proxies
   * must reach both nodes in the end.
   */
  if (sim->model->arbiter != ARBITER_ETCD)
    sim->cut_for_good = -1;
  writers_begin (sim);
  sim_after (sim, sim_below (sim, 20 * SIM_MS),
             (struct sim_event){ .run = manage, .node = -1 });
}

/* A switchover that PEER has missed does not count as an idle generation. */
static bool
forks_at_switchover (const struct gen_record *record,
                     const struct gen_record *peer)
{
  return !record->both && record->idle > 0 &&
    record->history[record->idle].kind == GEN_SWITCH &&
    !gen_knows (peer, record->history[record->idle].gen);
}

/* Has the node opened the holder's generation to other clients, after a write?
 * That generation is no longer discarded if the holder moves to the peer.
 */
static bool
has_opened_after_write (const struct gen_record *record)
{
  return record->history_count > 1 && record->idle <= 1 &&
    record->history[0].client == 0 && record->history[1].client != 0 &&
    record->history[1].client == record->holder.client;
}

/* Has the holder that RECORD has replaced moved on to the peer's branch?  If
 * its host is on, it can also do that later, having missed this node's answer.
 */
static bool
has_fenced_too_late (const struct sim *sim, const struct gen_record *record,
                     const struct gen_record *peer, bool is_off)
{
  for (int i = 0; i < sim->client_count; i++) {
    struct gen_id served = sim->clients[i].last_served.generation;

    if (record->holder.fenced[0] == 'a' + i && gen_knows (peer, served) &&
        (!gen_knows (record, served) || (!is_off && record->answered)))
      return true;
  }
  return false;
}

/* Allows a split brain in this run if the solo NODE accepts a client other than
 * the holder, while the holder's proxy could still make the other node solo.
 * Only etcd prevents that.
 *
 * The same applies if the volume has no holder, and the machine is accepted in
 * a generation that is open to all clients.  The machine may begin a write
 * there, get no answer, and make the other node solo.
 */
static void
allow_split_if_other_client (struct sim *sim, const struct node *node,
                             const struct nbd *nbd)
{
  const struct gen_record *record = core_record (node->core);
  const struct gen_record *peer = &sim->nodes[1 - node->index].disk.record;
  bool never_writes = (nbd->open.idle && !nbd->open.take) ||
    sim->clients[nbd->client].host.is_backup;
  int i;

  if (forks_at_switchover (record, peer) ||
      (!record->both && forks_at_switchover (peer, record)))
    sim->may_split = true;
  /* A take has made the other client the holder already. */
  if (nbd->open.take && !record->both && sim->model->arbiter != ARBITER_ETCD &&
      has_fenced_too_late (sim, record, peer, nbd->open.fence))
    sim->may_split = true;
  if (record->both || sim->model->arbiter == ARBITER_ETCD ||
      (never_writes && !has_opened_after_write (record)) ||
      record->holder.client == nbd->open.client)
    return;
  if (record->holder.host[0] == '\0' && record->history[0].client == 0 &&
      !gen_id_equal (nbd->open.shown, gen_current (record)))
    sim->may_split = true;
  /* A proxy that is killed remembers only what its file has. */
  for (i = 0; i < sim->client_count; i++)
    if (sim->clients[i].id == record->holder.client &&
        (gen_knows (peer, sim->clients[i].last_served.generation) ||
         gen_knows (peer, sim->clients[i].saved)))
      sim->may_split = true;
}

/* --- checks ------------------------------------------------------------- */

/* Checks that NODE has not begun to serve alone for a proxy without a program.
 */
static void
check_not_promoted (struct sim *sim, const struct node *node,
                    const struct nbd *nbd)
{
  const struct gen_record *record = core_record (node->core);

  if (nbd->open.idle && !nbd->open.take && !record->both && !record->answered &&
      record->history[0].client == nbd->open.client &&
      record->history[0].session == nbd->open.session)
    sim_fail (sim, "clients=one: %c serves alone for a proxy without clients",
              'A' + node->index);
}

/* Does the answer to OP commit the pair to its generation?  While the volume
 * has no holder, both nodes may answer reads alone.
 */
bool
hosts_binds (const struct sim *sim, const struct op *op)
{
  return op_writes (op) || (!op->aside && is_held (sim));
}

/* Called if a run ends with diverged copies. */
void
hosts_check_diverged (struct sim *sim)
{
  const struct gen_record *a = core_record (sim->nodes[0].core);
  const struct gen_record *b = core_record (sim->nodes[1].core);

  /* A restored copy may repeat an old take --fence, which does not count. */
  if (sim->overruled == OVERRULED_RESYNC && a->overrules != b->overrules &&
      sim->restores == 0)
    sim_fail (sim, "clients=one: an overruled copy stays diverged");
}

/* Called before a resync writes to NODE's copy. */
void
hosts_check_overwrite (struct sim *sim, const struct node *node)
{
  const struct gen_record *record = core_record (node->core);

  if (record->discarded.overruled && record->data == DATA_SYNCING &&
      record->discarded.ids[0] == gen_current (record).id &&
      node->disk.overruled != record->discarded.ids[0])
    sim_fail (sim, "%c overwrites an overruled copy without a snapshot",
              'A' + node->index);
}

void
hosts_check_open (struct sim *sim, struct node *node, struct nbd *nbd,
                  const struct core_action *action)
{
  int i;

  nbd->turn = action->seq;
  nbd->rival = (enum export_rival) action->first;
  nbd->fenced = action->reason == REASON_FENCED;
  if (action->error == 0 && nbd->open.take)
    sim->clients[nbd->client].host.is_taking = false;
  /* A take can also have its effect after the proxy has given up on it. */
  const struct gen_holder *holder = &core_record (node->core)->holder;

  if (nbd->open.take && holder->turn > sim->hosts.sent)
    sim->hosts.sent = holder->turn;
  if (nbd->open.take && holder->turn == sim->hosts.sent &&
      holder->client == nbd->open.client)
    sim->hosts.senders |= 1u << nbd->client;
  if (action->error != 0)
    return;
  check_not_promoted (sim, node, nbd);
  writers_check_open (sim, node, nbd);
  allow_split_if_other_client (sim, node, nbd);
  if (nbd->turn == nbd->open.turn)
    return;
  if (nbd->turn <= nbd->given && !sim->may_split)
    sim_fail (sim, "clients=one: %c gives turn %llu after turn %llu",
              'A' + node->index, (unsigned long long) nbd->turn,
              (unsigned long long) nbd->given);
  for (i = 0; i < SIM_NODES; i++)
    if ((i == node->index || core_record (node->core)->both) &&
        nbd->turn > sim->hosts.given[i])
      sim->hosts.given[i] = nbd->turn;
}

/* Called when NODE ends a connection.  A proxy then reconnects without a pause,
 * so the node must not accept it only to end it again.
 */
void
hosts_check_end (struct sim *sim, const struct node *node)
{
  enum { QUICK_US = 10 * SIM_MS, QUICK_ENDS_MAX = 40 };

  if (sim->now_us > sim->hosts.end_us + QUICK_US)
    sim->hosts.quick_ends = 0;
  sim->hosts.quick_ends += sim->now_us != sim->hosts.end_us;
  sim->hosts.end_us = sim->now_us;
  if (sim->hosts.quick_ends > QUICK_ENDS_MAX)
    sim_fail (sim, "%c accepts and ends sessions in a busy loop",
              'A' + node->index);
}

/* Called when both copies are equal.  From now on, each node knows the turns
 * that its peer assigned while solo.  Before that, both nodes may assign the
 * same turn, which is harmless (core/state/holder.c).
 */
void
hosts_equal (struct sim *sim)
{
  uint64_t *given = sim->hosts.given;

  if (given[0] < given[1])
    given[0] = given[1];
  given[1] = given[0];
}

/* Checks that NODE starts writes in the order of their turns.  The check is per
 * node, because a node that has not noticed a takeover may still start old
 * writes.  Those are never acknowledged, and a resync overwrites them.
 */
void
hosts_check_local (struct sim *sim, struct node *node, const struct op *op)
{
  if (!op_writes (op))
    return;
  if (op->turn < node->written_turn && !sim->may_split)
    sim_fail (sim,
              "clients=one: %c begins a write of turn %llu after one of turn"
              " %llu",
              'A' + node->index, (unsigned long long) op->turn,
              (unsigned long long) node->written_turn);
  node->written_turn = op->turn;
}

/* Called just before OP succeeds.  If OP is a write, in-flight or failed writes
 * with an older turn must not take effect after this moment.
 */
void
hosts_end_older (struct sim *sim, const struct op *op)
{
  uint32_t i;

  if (!op_writes (op))
    return;
  for (i = 0; i < sim->op_count; i++) {
    struct op *old = &sim->ops[i];

    if (old->turn != 0 && old->turn < op->turn && old->over == 0 &&
        (old->answered == 0 || old->error != 0))
      old->over = ++sim->order;
  }
}

/* Checks that the successful OP is not from a fenced client.  Without etcd, a
 * primary that was suspended answers reads until it notices the takeover.  The
 * data of such reads is not checked.
 */
void
hosts_check_answer (struct sim *sim, struct op *op)
{
  bool writes = op_writes (op);
  bool newer = op->turn > sim->hosts.written;
  bool has_etcd = sim->model->arbiter == ARBITER_ETCD;

  op->stale = op->aside && !has_etcd;
  if (op->aside)
    return;
  if (op->turn != sim->hosts.written && !(newer && (writes || has_etcd)) &&
      op->invoked > sim->hosts.written_order) {
    if ((writes || has_etcd) && !sim->may_split)
      sim_fail (sim,
                "clients=one: op %u of turn %llu is answered, and a client with"
                " turn %llu had written before",
                (uint32_t) (op - sim->ops) + 1, (unsigned long long) op->turn,
                (unsigned long long) sim->hosts.written);
    op->stale = !writes;
  }
  /* After a split, each node may have given this turn to one of the hosts. */
  if (!writes && !has_etcd && sim->may_split &&
      op->turn == sim->hosts.written && op->client != sim->hosts.writer &&
      op->invoked > sim->hosts.written_order)
    op->stale = true;
  if (writes && op->turn > sim->hosts.written) {
    sim->hosts.writer = op->client;
    sim->hosts.written = op->turn;
    sim->hosts.written_order = op->answered;
  }
}
