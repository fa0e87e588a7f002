/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.c: one run.  The administrator starts random commands while faults
 * strike.  Then the faults end, and the administrator does what duet advises.
 */
#include "base/clock.h"
#include "duetctl/cluster/shutdown.h"
#include "duetctl/pair/pair.h"
#include "health/cluster-view.h"
#include "world.h"

enum {
  COMMANDS_MAX = 128,
  COMMAND_MS = 1200 * SECOND, /* a command that takes longer hangs */
  RECOVERY_MS = 400 * SECOND,
  ROUND_MS = 5 * SECOND,
};

static const char *const names[] = { "data", "logs", "base-1-disk-0",
                                     "vm-2-disk-0.base-1-disk-0",
                                     "vm-2-disk-1" };

static struct process *commands[COMMANDS_MAX];
static size_t command_count;

#define any_name() names[pick (sizeof names / sizeof names[0])]
#define any_host() (&world.hosts[pick (world.host_count)])

static struct host *
any_running_host (void)
{
  for (;; process_sleep (100)) {
    struct host *host = any_host ();

    if (host->is_on)
      return host;
  }
}

/* Returns NULL if the record has no volume. */
static struct model_volume *
any_volume (void)
{
  struct model_volume *chosen = NULL;
  unsigned count = 0;

  model_volume_foreach (volume)
    if (volume->is_recorded && pick (++count) == 0)
      chosen = volume;
  return chosen;
}

static const char *
any_used_name (void)
{
  const struct model_volume *volume = any_volume ();

  return volume != NULL && pick (10) != 0 ? volume->name : any_name ();
}

/* Returns NULL if no node serves the chosen volume. */
static struct node *
any_node (void)
{
  const struct model_volume *volume = any_volume ();
  struct node *server = volume != NULL && volume->is_created
    ? node_find_server (volume->key)
    : NULL;

  return server != NULL && server->peer != NULL && pick (2) ? server->peer
                                                            : server;
}

/* Faults are most interesting on a host with a copy. */
static struct host *
any_busy_host (void)
{
  const struct node *node = pick (3) != 0 ? any_node () : NULL;

  return node != NULL ? node->host : any_host ();
}

/* ----------------------------------------------------------------- commands */

/* The question stays open for a while. */
WRAP (bool, terminal_confirm, const char *question UNUSED)
{
  process_sleep (pick (40 * SECOND));
  return pick (4) != 0;
}

static int
run_job (struct process *process)
{
  struct job *job = process->job;
  int status = program_duetctl (process);

  trace ("EXIT %d: %s %s", status, job->verb, job->name);
  rules_check_status (job, status);
  if (status == EXIT_OK && job->volume != NULL)
    job->volume->is_created = true;
  return status;
}

/* WORDS are "duetctl", the command, the volume, and more. */
static struct process *
start_command (struct host *host, const char *const *words)
{
  struct process *process = process_start (host, run_job, words);
  struct job *job = process->job = world_allocate (sizeof *job);
  CLEANUP_FREE char *line = NULL;

  job->verb = strdup (words[1]);
  job->name = strdup (words[2]);
  for (size_t i = 0; words[i] != NULL; i++) {
    job->erases |= strcmp (words[i], "--data") == 0;
    job->keeps |= strcmp (words[i], "--keep") == 0;
    format_append (&line, " %s", words[i]);
  }
  trace ("COMMAND %s/%d:%s", host->name, process->pid, line);
  require (command_count < COMMANDS_MAX, "there are too many commands");
  return commands[command_count++] = process;
}

#define command(host, ...) start_command (host, WORDS ("duetctl", __VA_ARGS__))

static int
await_command (struct process *process)
{
  if (!process->is_done)
    process_await (process, COMMAND_MS);
  require (process->is_done, "recovery: %s %s hangs", process->job->verb,
           process->job->name);
  return process->status;
}

static void
expect_success (struct process *process)
{
  const struct job *job = process->job;

  require (await_command (process) == EXIT_OK,
           "status: %s %s fails in a healthy cluster: %s", job->verb, job->name,
           job->output.bytes);
}

static void
create_volume_somewhere (void)
{
  const char *to = files_text ("--to=%s,%s", any_host ()->name,
                               any_host ()->name);
  const char *options[] = { NULL, NULL, "--from=/root/image", "--keep", to };

  command (any_running_host (), "create", any_name (), "1M", options[pick (5)]);
}

static void
delete_volume_somewhere (void)
{
  const char *options[] = { "--data", "--data", "--if-unused" };

  command (any_running_host (), "delete", any_used_name (), options[pick (3)],
           pick (3) != 0 ? "--yes" : NULL);
}

static void
rename_volume_somewhere (void)
{
  command (any_running_host (), "rename", any_used_name (), any_name ());
}

static void
move_volume (void)
{
  const char *from = files_text ("--from=%s", any_busy_host ()->name);
  const char *to = files_text ("--to=%s", any_host ()->name);

  command (any_running_host (), "move", any_used_name (),
           pick (4) != 0 ? from : NULL, pick (4) == 0 ? to : NULL);
}

static void
list_hosts (void)
{
  process_start (any_running_host (), program_duetctl,
                 WORDS ("duetctl", "host"));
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
    [SYSTEM_DISK_FULL] = "FULL SYSTEM DISK"
  };
  struct host *host = any_busy_host ();
  enum trouble kind = HOST_ISOLATED + pick (TROUBLES - HOST_ISOLATED);
  uint64_t ms = any_duration ();

  trace ("%s: %s for %" PRIu64 " s", texts[kind], host->name, ms / SECOND);
  host->trouble_ends_ms[kind] = world.now_ms + ms;
  for (int i = 0; i < NODES_MAX && kind == POOL_READ_ONLY; i++)
    if (host->nodes[i] != NULL)
      node_stop (host->nodes[i]);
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
            : &world.etcd_full_until_ms) = world.now_ms + ms;
}

/* Two hosts remain, and two members of etcd. */
static void
lose_host (void)
{
  struct host *host = any_busy_host ();
  int lost = 0, lost_members = host < world.hosts + 3;

  host_foreach (one) {
    lost += one->is_lost;
    lost_members += one->is_lost && one < world.hosts + 3;
  }
  if (lost >= 2 || world.host_count - lost <= 2 || lost_members > 1)
    return;
  trace ("LOST: %s", host->name);
  world_cut_power (host, 0);
  host->is_lost = true;
  host->disk->count = 0;
  rules_note_damage ();
}

/* The first call saves an image of a host, and the second one restores it. */
static void
restore_host (void)
{
  static struct host *host;

  if (host == NULL) {
    host = any_busy_host ();
    trace ("BACKUP of %s", host->name);
    host->backup = disk_copy_durable (host->disk);
  }
  else if (!world.has_restored && !host->is_lost) {
    trace ("RESTORE of %s", host->name);
    if (pick (2))
      cut_power ();
    world_cut_power (host, pick (5 * SECOND));
    host->disk = host->backup;
    world.has_restored = true;
    rules_note_damage ();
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
  node_snapshots (node)->count = 0;
  node->index->changed_ms = world.now_ms;
  node->fetches_ms = world.now_ms + any_duration ();
  rules_note_damage ();
}

static void
edit_without_apply (void)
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
  { list_hosts, 1, false },
  { take_snapshot, 5, false },
  { reboot_with_guests, 2, false },
  { switch_over, 2, true },
  { cut_power, 10, true },
  { begin_trouble, 10, true },
  { crowd_pools, 3, true },
  { disturb_etcd, 2, true },
  { lose_host, 2, true },
  { restore_host, 8, true },
  { damage_block, 5, true },
  { lose_snapshots, 4, true },
  { edit_without_apply, 2, true },
};

enum { ACTIONS = sizeof actions / sizeof actions[0] };

/* Each seed leaves out some actions, so that the others meet more often. */
static void
act_at_random (bool only_faults)
{
  uint64_t omitted = splitmix_hash (~world.seed);
  const struct action *chosen = &actions[0];
  unsigned sum = 0;

  for (size_t i = 0; i < ACTIONS; i++) {
    if ((omitted >> i & 1) != 0 || (only_faults && !actions[i].is_fault))
      continue;
    sum += actions[i].weight;
    if (pick (sum) < actions[i].weight)
      chosen = &actions[i];
  }
  chosen->act ();
}

static uint64_t
record_revision (void)
{
  return number_at (etcd_model_record (), "revision");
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

/* ----------------------------------------------------------------- recovery */

static void
undo_edits (struct host *host)
{
  disk_foreach (file, host->disk) {
    uint8_t *line = ends_with (file->path, ".conf")
      ? memmem (file->inode->bytes, file->inode->size, BAD_SETTING,
                strlen (BAD_SETTING))
      : NULL;

    if (line != NULL)
      *line = '#';
  }
}

/* After such a fault, systemd or the administrator starts the failed nodes. */
static void
end_faults (void)
{
  trace ("THE FAULTS END");
  world.fault_odds = 0;
  world.etcd_down_until_ms = world.etcd_full_until_ms = 0;
  host_foreach (host) {
    memset (host->trouble_ends_ms, 0, sizeof host->trouble_ends_ms);
    undo_edits (host);
  }
  for (size_t i = 0; i < command_count; i++)
    await_command (commands[i]);
  host_foreach (host)
    if (host->is_on)
      process_start (host, systemctl_start_nodes, NULL);
}

/* The administrator has saved these files, or does not need them. */
static void
delete_by_hand (struct host *host, const char *start)
{
  trace ("ADVICE on %s: rm -r %s*", host->name, start);
  rules_check_unused (host, start);
  disk_remove_all (host->disk, start);
  rules_note_damage ();
}

/* Deletes the file whose path ends where TEXT has ADVICE, if it has that. */
static void
delete_named (struct host *host, const char *text, const char *advice)
{
  const char *end = strstr (text, advice);

  if (end == NULL)
    return;
  const char *start = memrchr (text, ' ', (size_t) (end - text));

  delete_by_hand (host,
                  files_text ("%.*s", (int) (end - start - 1), start + 1));
}

/* Deletes the files of HOST for which "duetctl list" advises that. */
static void
follow_advice (struct host *host)
{
  json_auto_t *view = disk_load (host->disk, CLUSTER_VIEW_FILE);

  list_foreach (problem, json_object_get (view, "problems")) {
    const char *text = text_at (problem, "text");

    if (!starts_with (text_at (problem, "subject"), host->name))
      continue;
    if (strstr (text, "delete it: rm -r ") != NULL)
      delete_named (host, strstr (text, "rm -r "), "*");
    delete_named (host, text, " is left from a deleted volume");
    delete_named (host, text, " already exists: remove it");
  }
}

static void
await_health (void)
{
  uint64_t until_ms = world.now_ms + RECOVERY_MS;

  for (;; process_sleep (ROUND_MS)) {
    CLEANUP_FREE char *problem = health_find_problem ();

    if (problem == NULL)
      return;
    require (world.now_ms < until_ms, "recovery: %s", problem);
    host_foreach (host)
      if (host->is_on)
        follow_advice (host);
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
  for (unsigned i = 0, count = 1 + pick (3); i < count; i++) {
    while ((host = any_host ()) == full)
      ;
    expect_success (command (host, "create", names[i], "1M",
                             pick (2) ? "--from=/root/image" : NULL));
  }
}

/* The cluster must accept commands again, and leave nothing behind. */
static void
use_healthy_cluster (void)
{
  const struct model_volume *volume = any_volume ();

  if (volume == NULL || !health_has_current_copy (volume))
    return;
  expect_success (
    command (any_running_host (), "rename", volume->name, "last"));
  expect_success (
    command (any_running_host (), "delete", "last", "--data", "--yes"));
  await_health ();
  host_foreach (host)
    require (disk_find (host->disk, DATA_FOLDER "/last.img") == NULL,
             "status: %s keeps the data of a deleted volume", host->name);
}

int
admin_run (struct process *process UNUSED)
{
  static const unsigned odds[] = { 0, 200, 60, 20 };

  begin_cluster ();
  world.fault_odds = odds[pick (4)];
  for (unsigned count = 4 + pick (12); count > 0; count--) {
    act_at_random (false);
    pass_time (pick (pick (2) ? 2 * SECOND : 25 * SECOND));
  }
  end_faults ();
  await_health ();
  use_healthy_cluster ();
  world_end (EXIT_SUCCESS);
}
