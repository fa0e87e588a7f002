/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.c: one run.  The administrator starts random commands while faults
 * strike.  Then the faults end, and the administrator does what duet advises.
 */
#include "admin.h"
#include "base/clock.h"
#include "duetctl/cluster/shutdown.h"
#include "duetctl/pair/pair.h"
#include "pool-moves.h"
#include "queue.h"
#include "rooms.h"

static const char *const names[] = { "data", "logs", "base-1-disk-0",
                                     "vm-2-disk-0.base-1-disk-0",
                                     "vm-2-disk-1" };

#define any_name() names[pick (sizeof names / sizeof names[0])]

static const char *
any_used_name (void)
{
  const struct model_volume *volume = any_volume ();

  return volume != NULL && pick (10) != 0 ? volume->name : any_name ();
}

/* ----------------------------------------------------------------- commands */

#define maybe(option, odds) (pick (odds) != 0 ? (option) : "")

static const char *
any_pool_option (void)
{
  return pick (3) == 0 ? "--pool=" NAMED_POOL : "";
}

static void
create_volume_somewhere (void)
{
  const char *first = any_host ()->name;
  const char *to = files_text ("--to=%s,%s", first, any_host ()->name);
  const char *options[] = { "", "", "--from=/root/image", "--keep", to };
  const char *name = any_name (), *option = options[pick (5)];

  const char *pool = any_pool_option ();

  command (any_running_host (), "create %s 1M %s %s", name, option, pool);
}

static void
delete_volume_somewhere (void)
{
  const char *name = any_used_name (), *yes = maybe ("--yes", 3);
  const char *option = pick (3) != 0 ? "--data --force" : "";

  command (any_running_host (), "delete %s %s %s", name, option, yes);
}

static void
rename_volume_somewhere (void)
{
  const char *name = any_used_name (), *next = any_name ();

  command (any_running_host (), "rename %s %s", name, next);
}

static void
move_volume (void)
{
  const char *name = any_used_name ();
  const char *from = maybe (files_text ("--from=%s", any_busy_host ()->name),
                            4);
  const char *to = pick (4) == 0 ? files_text ("--to=%s", any_host ()->name)
                                 : "";

  command (any_running_host (), "move %s %s %s", name, from, to);
}

static void
move_volume_to_pool (void)
{
  const char *name = any_used_name (), *pool = pools_name ((int) pick (POOLS));

  command (any_running_host (), "move %s --pool=%s", name, pool);
}

static void
show_lists (void)
{
  struct host *host = any_running_host ();

  process_start (host, program_duetctl, WORDS ("duetctl", "host"));
  process_start (host, program_duetctl,
                 WORDS ("duetctl", "list", pick (2) ? "--json" : NULL));
  process_start (host, program_duetctl, WORDS ("duetctl", "pool", "list"));
}

static int
run_health (struct process *process)
{
  int status = program_duetctl (process);

  if (status == EXIT_OK && is_recorded_host (process->host))
    rules_check_silence (process->host, process->began_ms);
  return status;
}

void
admin_ask_health (void)
{
  process_start (any_running_host (), run_health, WORDS ("duetctl", "health"));
}

static void
add_host (void)
{
  const char *yes = maybe ("--yes", 4);
  const char *new = pick (2) ? files_text ("root@%s", admin_spare_host ()->name)
                             : "";

  command (any_running_host (), "host add %s %s", new, yes);
}

/* At most two hosts are lost or removed, so that one stays. */
static bool
may_leave (struct host *host)
{
  int count = 0;

  host_foreach (one)
    count += one != host && (one->is_lost || one->is_unwanted);
  return count < 2;
}

static void
remove_host (void)
{
  struct host *host = any_busy_host ();
  const char *yes = maybe ("--yes", 4);

  if (!may_leave (host))
    return;
  host->is_unwanted = true;
  command (any_running_host (), "host remove %s %s", host->name, yes);
}

void
admin_begin_maintenance (struct host *host)
{
  const char *need = rules_find_need (host);
  struct process *process = command (
    any_running_host (), "host maintenance %s --timeout=120", host->name);

  /* A need that arises meanwhile is a new fault. */
  while (need != NULL && !process->is_done) {
    process_await (process, 20);
    if (rules_find_need (host) != need)
      need = NULL;
  }
  if (command_await (process) != EXIT_OK)
    return;
  require (need == NULL, "gate: the maintenance of %s loses %s", host->name,
           need);
  const char *option = pick (2) ? "--wait" : "--stop";

  world_cut_power (host, pick (60 * SECOND));
  command (any_running_host (), "host maintenance %s", option);
}

static void
begin_maintenance (void)
{
  admin_begin_maintenance (any_busy_host ());
}

/* Like the start of a proxy, with or without a hook of Proxmox VE before it. */
static int
run_guest (struct process *process)
{
  const struct takeover_request request = { .other = OTHER_FENCED };
  const char *name = process->words[0];

  if (pick (2) ? use_volume (&request, name, NULL) == EXIT_OK
               : known_names_await (name, clock_ms () + 20 * SECOND))
    rules_check_name (name);
  return EXIT_OK;
}

static void
start_guests (struct host *host)
{
  for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
    if (disk_find (host->disk, files_text ("/etc/duet/%s.conf", names[i])))
      process_start (host, run_guest, WORDS (names[i]));
}

static void
take_snapshot (void)
{
  struct node *node = any_node ();
  uint64_t id = splitmix_next (&world.random) | 1;

  if (node == NULL)
    return;
  uint64_t *slot = &rules_volume (node->key)->snapshots[pick (2)];

  trace ("SNAPSHOT of %s on %s", node->name, node->host->name);
  if (*slot == 0 && node_snapshot_create (node, "daily", id))
    *slot = id;
  else if (*slot != 0 && node_serves (node)) {
    node_snapshot_delete (node, *slot);
    *slot = 0;
  }
}

static void
switch_over (void)
{
  node_switch_over (any_node ());
}

/* ------------------------------------------------------ faults and mistakes */

static uint64_t
any_duration (void)
{
  return pick (pick (3) == 0 ? 15 * SECOND : 120 * SECOND);
}

static void
cut_power (void)
{
  world_cut_power (any_busy_host (), any_duration ());
}

/* The guests start as soon as the host is back. */
static void
reboot_with_guests (void)
{
  struct host *host = any_running_host ();

  process_join (
    process_start (host, program_duetctl, WORDS ("duetctl", SHUTDOWN_STEP)));
  world_cut_power (host, 10 * SECOND);
  rename_volume_somewhere ();
  process_sleep (10 * SECOND + 200);
  if (host->is_on)
    start_guests (host);
}

static void
begin_trouble (void)
{
  static const char *const texts[] = {
    [HOST_ISOLATED] = "ISOLATED",
    [POOL_TIGHT] = "TIGHT POOL",
    [POOL_FULL] = "FULL POOL",
    [POOL_READ_ONLY] = "READ-ONLY POOL",
    [SYSTEM_DISK_FULL] = "FULL SYSTEM DISK",
    [PORTS_CLOSED] = "CLOSED PORTS",
  };
  struct host *host = any_busy_host ();
  enum trouble kind = HOST_ISOLATED + pick (TROUBLES - HOST_ISOLATED);
  uint64_t ms = any_duration ();

  trace ("%s: %s for %" PRIu64 " s", texts[kind], host->name, ms / SECOND);
  host->trouble_ends_ms[kind] = world.now_ms + ms;
  if (kind == POOL_READ_ONLY)
    systemctl_crash_nodes (host);
}

static void
break_disk (void)
{
  const struct node *node = any_node ();
  unsigned fault = pick (DISK_DEAD + 1);

  if (node == NULL)
    return;
  int pool = pools_index (node->file);

  /* The default pool of a modelled host is no mount point. */
  if (fault == DISK_UNMOUNTED && pool == 0)
    fault = DISK_FAILS;
  node->volume->is_idle = pick (2);
  pools_break (node->host, pool, fault, any_duration ());
}

static void
replace_disk (void)
{
  const struct node *node = any_node ();

  if (node != NULL)
    recovery_replace_disk (node->host, pools_index (node->file));
}

/* A rebuild is due while few hosts have room for it. */
static void
crowd_pools (void)
{
  struct host *host = any_busy_host ();

  trace ("TIGHT POOLS");
  host_foreach (one)
    if (!one->is_on || pick (2))
      one->trouble_ends_ms[POOL_TIGHT] = world.now_ms + 120 * SECOND;
  world_cut_power (host, 90 * SECOND);
}

static void
disturb_etcd (void)
{
  bool is_down = pick (2);
  uint64_t ms = any_duration () / 2;

  trace ("ETCD %s for %" PRIu64 " s", is_down ? "DOWN" : "FULL", ms / SECOND);
  *(is_down ? &world.etcd_down_until_ms
            : &world.etcd->full_until_ms) = world.now_ms + ms;
}

static void
lose_host (void)
{
  struct host *host = any_busy_host ();

  if (may_leave (host))
    world_lose_host (host);
}

static void
lose_member (void)
{
  const struct host *host = any_host ();

  trace ("LOST DATA of etcd on %s", host->name);
  quorum_lose_data (host);
}

/* The first call saves an image of a host, and the second one restores it. */
static void
restore_host (void)
{
  static struct host *host;

  if (host == NULL) {
    host = any_busy_host ();
    world_back_up_host (host);
  }
  else if (!host->is_restored && !host->is_lost) {
    if (pick (2))
      cut_power ();
    world_restore_host (host);
  }
}

static void
damage_block (void)
{
  const struct node *node = any_node ();
  unsigned block = pick (BLOCKS);

  if (node == NULL || disk_read_block (node->data, block) == 0)
    return;
  trace ("BAD BLOCK %u of %s on %s", block, node->name, node->host->name);
  node->data->bad_blocks |= 1u << block;
  rules_note_damage ();
}

/* The node loses its snapshots, and its peer cannot send them for a while. */
static void
lose_snapshots (void)
{
  struct node *node = any_node ();

  if (node == NULL)
    return;
  trace ("LOST SNAPSHOTS of %s on %s", node->name, node->host->name);
  struct model_snapshots *snapshots = node_snapshots (node);

  /* A real node still lists a lost snapshot, so sync.c can delete it. */
  for (unsigned i = snapshots->count; i-- > 0;)
    if (node->volume->is_moving ||
        !starts_with (snapshots->list[i].name, MOVE_SNAPSHOT))
      snapshots->list[i] = snapshots->list[--snapshots->count];
  node->index->changed_ms = world.now_ms;
  node->fetches_ms = world.now_ms + any_duration ();
  rules_note_damage ();
}

void
admin_edit_without_apply (void)
{
  static const char line[] = BAD_SETTING "\n";
  const struct node *node = any_node ();

  if (node == NULL)
    return;
  struct inode *conf = disk_find (node->host->disk,
                                  files_text ("/etc/duet/%s.conf", node->name));

  if (conf == NULL || memmem (conf->bytes, conf->size, line, strlen (line)))
    return;
  trace ("BAD EDIT of %s on %s", node->name, node->host->name);
  disk_resize (conf, conf->size + strlen (line));
  memcpy (conf->bytes + conf->size - strlen (line), line, strlen (line));
}

static const struct action {
  void (*act) (void);
  unsigned weight;
  bool is_fault;
} actions[] = {
  { move_volume, 16, false },
  { create_volume_somewhere, 6, false },
  { delete_volume_somewhere, 4, false },
  { rename_volume_somewhere, 8, false },
  { show_lists, 1, false },
  { add_host, 3, false },
  { remove_host, 4, false },
  { begin_maintenance, 6, false },
  { take_snapshot, 5, false },
  { reboot_with_guests, 2, false },
  { switch_over, 2, true },
  { cut_power, 10, true },
  { begin_trouble, 10, true },
  { crowd_pools, 3, true },
  { disturb_etcd, 2, true },
  { lose_host, 2, true },
  { lose_member, 2, true },
  { restore_host, 8, true },
  { damage_block, 5, true },
  { lose_snapshots, 4, true },
  { admin_edit_without_apply, 2, true },
  { break_disk, 8, true },
  { replace_disk, 3, false },
  { move_volume_to_pool, 10, false },
};

enum { ACTIONS = sizeof actions / sizeof actions[0] };

bool admin_prefers_hosts;

static bool
changes_hosts (const struct action *action)
{
  return action->act == add_host || action->act == remove_host ||
    action->act == lose_host || action->act == restore_host;
}

/* Each seed leaves out some actions, so that the others meet more often. */
static unsigned
weight_of (size_t i)
{
  if (admin_prefers_hosts && changes_hosts (&actions[i]))
    return 3 * actions[i].weight;
  return (splitmix_hash (~world.seed) >> i & 1) != 0 ? 0 : actions[i].weight;
}

static void
act_at_random (bool only_faults)
{
  const struct action *chosen = &actions[0];
  unsigned sum = 0;

  for (size_t i = 0; i < ACTIONS; i++) {
    unsigned weight = weight_of (i);

    if (weight == 0 || (only_faults && !actions[i].is_fault))
      continue;
    sum += weight;
    if (pick (sum) < weight)
      chosen = &actions[i];
  }
  chosen->act ();
}

static uint64_t
record_revision (void)
{
  return number_at (world.record, "revision");
}

/* Waits for up to MS.  Faults often strike just after a transaction. */
static void
pass_time (uint64_t ms)
{
  uint64_t revision = record_revision ();

  for (uint64_t until_ms = world.now_ms + ms; world.now_ms < until_ms;) {
    process_sleep (200);
    if (record_revision () != revision && pick (4) == 0) {
      process_sleep (pick (SECOND));
      act_at_random (true);
      return;
    }
    revision = record_revision ();
  }
}

/* ------------------------------------------------------------------ the run */

/* A host with a full system disk must not disturb the other ones. */
static void
begin_cluster (void)
{
  struct host *full = pick (8) == 0 ? any_host () : NULL, *host;

  if (full != NULL)
    full->trouble_ends_ms[SYSTEM_DISK_FULL] = world.now_ms + 30 * SECOND;
  process_sleep (3 * SECOND);
  for (unsigned i = 0, count = 1 + pick (2 + pick (2)); i < count; i++) {
    while ((host = any_host ()) == full)
      ;
    const char *from = maybe ("--from=/root/image", 2);

    command_expect_success (
      command (host, "create %s 1M %s %s", names[i], from, any_pool_option ()));
  }
}

/* The cluster must accept commands again, and leave nothing behind. */
static void
use_healthy_cluster (void)
{
  /* A timer that has waited for an absent host may still begin a rebuild. */
  host_foreach (host)
    while (host->is_on && host->timer != NULL &&
           host->timer->began_ms + SECOND < world.now_ms) {
      process_sleep (SECOND);
      recovery_follow_advice ();
    }
  const struct model_volume *volume = any_volume ();

  if (volume == NULL || !health_has_current_copy (volume))
    return;
  command_expect_success (
    command (any_running_host (), "rename %s last", volume->name));
  command_expect_success (
    command (any_running_host (), "delete last --data --yes"));
  recovery_follow_advice ();
  host_foreach (host)
    require (!is_recorded_host (host) ||
               (disk_find (host->disk, DATA_FOLDER "/last.img") == NULL &&
                disk_find (host->disk, NAMED_MOUNT "/duet/last.img") == NULL),
             "status: %s keeps the data of a deleted volume", host->name);
}

struct host *
admin_spare_host (void)
{
  struct host *host = &world.hosts[world.host_count - 1];

  if (!is_recorded_host (host) && host->followed == 0 && !host->is_lost &&
      !host->is_unwanted)
    return host;
  host = world_add_host ();
  process_sleep (SECOND);
  return host;
}

int
admin_set_up (struct process *process UNUSED)
{
  CLEANUP_FREE char *others = NULL;

  process_sleep (SECOND);
  for (int i = 2; i < world.host_count; i++)
    format_append (&others, " root@%s", world.hosts[i].name);
  command_expect_success (command (world.hosts, "host add%s --yes", others));
  command_await_all ();
  host_foreach (host)
    world_cut_power (host, 0);
  return EXIT_OK;
}

static void
act_among_faults (void)
{
  static const unsigned odds[] = { 0, 200, 60, 20 };

  world.fault_odds = odds[pick (4)];
  for (unsigned count = 4 + pick (12); count > 0; count--) {
    admin_ask_health ();
    if (queue_is_used)
      queue_act ();
    if (rooms_are_used)
      rooms_act ();
    act_at_random (false);
    pass_time (pick (pick (2) ? 2 * SECOND : 25 * SECOND));
  }
  if (queue_is_used)
    queue_stop_guests ();
  recovery_end_faults ();
}

int
admin_run (struct process *process UNUSED)
{
  begin_cluster ();
  if (rooms_are_used)
    rooms_set_up ();
  if ((pick (3) == 0 && !admin_prefers_hosts && !queue_is_used &&
       !rooms_are_used) ||
      drills_wanted[0] != '\0')
    drills_run_one ();
  else
    act_among_faults ();
  recovery_follow_advice ();
  queue_await_end ();
  rooms_await_end ();
  if (pick (3) == 0)
    use_healthy_cluster ();
  return EXIT_OK;
}
