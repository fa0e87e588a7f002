/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * drills.c: one misfortune strikes a healthy cluster, at a random time and
 * place.  No call fails meanwhile, so a drill can demand more than a run with
 * random faults: that a command succeeds, or that none is needed.
 */
#include "admin.h"
#include "pool-moves.h"
#include "queue.h"
#include "rooms.h"

#define APPLY_TASK "/etc/duet/pair.applying"

enum {
  REBUILD_MS = 60 * SECOND,
  PATIENCE_MS = 200 * SECOND,
  FOREVER_MS = 100000 * SECOND,
};

const char *drills_wanted = "";

/* Each drill gets a node that is in sync. */
typedef void drill (struct node *node);

static void
expect_without_command (char *(*find_problem) (void) )
{
  CLEANUP_FREE char *problem = recovery_wait (find_problem, PATIENCE_MS);

  require (problem == NULL, "unattended: %s", problem);
}

static struct host *
any_member_host (void)
{
  return world.etcd->members[pick (world.etcd->member_count)].host;
}

/* ------------------------------------------------------------------- copies */

/* The host of NODE returns after its copy was rebuilt elsewhere. */
static void
supersede (struct node *node)
{
  world_cut_power (node->host, REBUILD_MS);
  process_sleep (REBUILD_MS);
}

static void
supersede_last_snapshot (struct node *node)
{
  node->volume->snapshots[0] = splitmix_next (&world.random) | 1;
  node_snapshot_create (node, "daily", node->volume->snapshots[0]);
  node_snapshots (node->peer)->count = 0;
  supersede (node);
}

static void
supersede_last_good_block (struct node *node)
{
  node->peer->data->bad_blocks |= 1u << world_write (node->volume);
  supersede (node);
}

/* A host misses a rebuild and a rename, and its node cannot start again. */
static void
rename_broken_copy (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;
  const struct model_volume *volume = node->volume;
  CLEANUP_FREE char *file = strdup (node->file);

  world_cut_power (host, 2 * REBUILD_MS);
  disk_remove (host->disk, file);
  process_sleep (REBUILD_MS);
  command_await (command (other, "rename %s renamed", volume->name));
}

/* The undo of a rename has disabled only the node, and has renamed only the
 * files in the pool.
 */
static void
interrupt_undo_of_rename (struct node *node)
{
  static const char task[] = "{\"new_name\":\"renamed\",\"here\":true}";
  struct host *host = node->host;
  const char *name = files_text ("%s", node->name);
  const char *file = files_text ("%s", node->file);
  const char *folder = files_text ("%.*s", (int) (strrchr (file, '/') - file),
                                   file);

  command_expect_success (command (host, "rename %s renamed", name));
  node_stop (node_find (host, "renamed"));
  disk_remove (host->disk, files_text (NODES_UNIT_LINK ("%s"), "renamed"));
  disk_store (host->disk, files_text ("/etc/duet/%s.renaming", name), task,
              strlen (task));
  for (const char *const *end = WORDS ("", ".duet", ".snapshots"); *end != NULL;
       end++)
    disk_rename (host->disk, files_text ("%s/renamed.img%s", folder, *end),
                 files_text ("%s%s", file, *end));
  process_sleep (REBUILD_MS);
  require (disk_find (host->disk, file) == NULL,
           "unattended: a copy keeps its former name");
}

/* The peer is restored from a backup, and serves old data. */
static void
supersede_newest_write (struct node *node)
{
  struct host *other = node->peer->host;

  world_back_up_host (other);
  world_write (node->volume);
  world_restore_disk (other, 0);
  supersede (node);
}

/* The superseded copy is then the only complete one. */
static void
lose_source_of_rebuild (struct node *node)
{
  struct host *source = node->peer->host;

  world_write (node->volume);
  world_cut_power (node->host, FOREVER_MS);
  for (uint64_t until_ms = world.now_ms + PATIENCE_MS;
       has_key (entry_hosts (entry_of (node->volume)), node->host->id);
       process_sleep (20))
    require (world.now_ms < until_ms, "unattended: %s is not rebuilt",
             node->name);
  world_lose_host (source);
  recovery_end_faults ();
  process_sleep (30 * SECOND);
  struct process *removal = command (node->host, "host remove %s --force --yes",
                                     source->name);

  command_await (removal);
  CLEANUP_FREE char *plan = pipe_take (removal->output);

  /* The rebuild of another volume may cause a refusal without a plan. */
  require (plan[0] == '\0' || strstr (plan, "." COPY_SUPERSEDED) != NULL,
           "report: a forced removal does not name the superseded copy");
}

static struct process *
start_move (const struct node *node)
{
  return command (any_running_host (), "move %s --from=%s", node->name,
                  node->host->name);
}

/* Waits until the first round of MOVE has sent the last block of NODE. */
static void
await_first_round (const struct process *move, const struct node *node)
{
  for (; !move->is_done; process_sleep (1))
    host_foreach (host)
      disk_foreach (file, host->disk)
        if (ends_with (file->path, "." COPY_NEW) &&
            disk_read_block (file->inode, BLOCKS - 1) != 0)
          return;
  violation ("status: the move of %s sends nothing", node->name);
}

/* A rollback to a smaller size zeroes the end of the file. */
static void
roll_back_during_move (struct node *node)
{
  while (world_write (node->volume) != BLOCKS - 1)
    ;
  struct process *move = start_move (node);

  await_first_round (move, node);
  node->volume->is_shrunk = true;
  node->volume->writes[BLOCKS - 1] = 0;
  disk_write_block (node->data, BLOCKS - 1, 0);
  disk_write_block (node->peer->data, BLOCKS - 1, 0);
  command_expect_success (move);
}

/* Then the files of the move are all that is left of the volume. */
static void
lose_both_hosts_during_move (struct node *node)
{
  struct host *other = node->peer->host;

  while (world_write (node->volume) != BLOCKS - 1)
    ;
  await_first_round (start_move (node), node);
  world_lose_host (node->host);
  world_lose_host (other);
  process_sleep (2 * REBUILD_MS);
}

/* The hosts that know of a move's commit are lost, and its source is restored.
 */
static void
lose_commit_of_move (struct node *node)
{
  struct model_volume *volume = node->volume;
  struct host *source = node->host, *target = NULL;

  world_back_up_host (source);
  world_write (volume);
  struct process *move = start_move (node);

  while (!move->is_done &&
         has_key (entry_hosts (entry_of (volume)), source->id)) {
    if (entry_next (entry_of (volume)) != NULL)
      target = world_find_host (text_at (entry_next (entry_of (volume)), "to"));
    process_sleep (1);
  }
  host_foreach (host)
    if (host != source && host != target && is_recorded_host (host))
      world_lose_host (host);
  world_restore_host (source);
  /* The restored record names this copy again. */
  volume->is_restored = volume->was_restored = true;
}

/* The new copy gets a wrong block, which only a comparison can show. */
static void
move_onto_faulty_disk (struct node *node)
{
  bool has_old_copy = false;

  world_write (node->volume);
  node->volume->copies_differ = true;
  require (command_await (start_move (node)) != EXIT_OK,
           "status: a move succeeds, but the copies differ");
  process_sleep (REBUILD_MS);
  disk_foreach (file, node->host->disk)
    has_old_copy |= ends_with (file->path, "." COPY_SUPERSEDED);
  require (has_old_copy,
           "data: the old copy is deleted, but the others differ");
  node->volume->copies_differ = false;
}

/* The node gives up the snapshots of a move. */
static void
move_from_tight_pool (struct node *node)
{
  node_snapshot_create (node, "daily", splitmix_next (&world.random) | 1);
  node->snapshots_fill_pool = true;
  command_expect_success (start_move (node));
  require (node->volume->members[0] != node->record.node &&
             node->volume->members[1] != node->record.node,
           "room: a move goes on with snapshots that fill the pool");
}

/* The image of the leaving host has a snapshot of the cancelled move. */
static void
restore_snapshot_of_move (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;
  struct process *move = command (host, "move %s --from=%s", node->name,
                                  host->name);

  while (!move->is_done && node_snapshots (node)->count == 0)
    process_sleep (1);
  world_back_up_host (host);
  world_back_up_host (other);
  if (queue_find_unit (host, node->volume) != NULL)
    process_kill (queue_find_unit (host, node->volume));
  command_await (
    command (host, "jobs cancel %" PRIu64, move->job->recorded_job));
  recovery_follow_advice ();
  world_restore_disk (host, 0);
  world_restore_disk (other, 0);
  rules_note_damage ();
}

static void
move_with_bad_block (struct node *node)
{
  struct inode *data = pick (2) ? node->data : node->peer->data;

  data->bad_blocks |= 1u << world_write (node->volume);
  command_expect_success (start_move (node));
}

/* The name of a deleted volume is free before the timer has checked the pool.
 */
static void
create_beside_read_only_pool (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  command_expect_success (
    command (other, "create again 1M --to=%s,%s", host->name, other->name));
  host->trouble_ends_ms[POOL_READ_ONLY] = world.now_ms + FOREVER_MS;
  command_expect_success (command (other, "delete again --data --yes"));
  command_expect_success (command (other, "create again 1M"));
  process_sleep (15 * SECOND);
  command_expect_success (command (any_running_host (), "create new 1M"));
  recovery_end_faults ();
}

/* The rule for the record forbids this deletion. */
static void
delete_template_after_return (struct node *node)
{
  struct host *host = node->host;

  command_expect_success (command (host, "create base-7-disk-0 1M"));
  world_cut_power (host, FOREVER_MS);
  command_expect_success (
    command (any_running_host (), "create vm-8-disk-0.base-7-disk-0 1M"));
  host->trouble_ends_ms[HOST_OFF] = 0;
  process_sleep (200);
  command_await (command (host, "delete base-7-disk-0 --data --yes"));
}

/* --------------------------------------------------------------------- etcd */

static void
lose_member (struct node *node UNUSED)
{
  if (pick (2))
    world_lose_host (any_member_host ());
  else
    quorum_lose_data (any_member_host ());
  if (world.host_count > 3)
    expect_without_command (health_check_etcd);
}

/* The new member is a voter, but the command cannot know that. */
static void
lose_answer_to_promotion (struct node *node)
{
  quorum_lose_data (any_member_host ());
  world.etcd->silent_ms = REBUILD_MS;
  struct process *repair = command (node->host, "host repair --yes");

  while (!repair->is_done && world.etcd->silent_until_ms == 0)
    process_sleep (10);
  struct model_etcd promoted = *world.etcd;

  command_await (repair);
  world.etcd->silent_ms = 0;
  for (size_t i = 0; i < promoted.member_count; i++)
    require (i < world.etcd->member_count &&
               is_word (promoted.members[i].id, world.etcd->members[i].id),
             "gate: a working voter of etcd is removed");
}

static void
lose_quorum (struct node *node UNUSED)
{
  bool loses_hosts = pick (2);
  const struct host *survivor = any_member_host ();

  member_foreach (member, world.etcd)
    if (member->host != survivor && loses_hosts)
      world_lose_host (member->host);
    else if (member->host != survivor)
      quorum_lose_data (member->host);
}

/* These two last until the administrator follows an advice. */
static void
close_ports (struct node *node UNUSED)
{
  any_member_host ()->trouble_ends_ms[PORTS_CLOSED] = world.now_ms + FOREVER_MS;
}

static void
fill_etcd (struct node *node UNUSED)
{
  world.etcd->full_until_ms = world.now_ms + FOREVER_MS;
}

/* -------------------------------------------------------------------- hosts */

static void
leave_question_open (struct node *node)
{
  command_await (command (node->host, "host repair"));
}

static void
service_host (struct node *node)
{
  enum { AWAY_MS = 100 * SECOND };
  struct host *host = node->host;
  struct model_etcd before = *world.etcd;

  command_expect_success (
    command (any_running_host (), "host maintenance %s", host->name));
  world_cut_power (host, AWAY_MS);
  process_sleep (AWAY_MS);
  command_expect_success (
    command (any_running_host (), "host maintenance --wait"));
  require (has_key (entry_hosts (entry_of (node->volume)), host->id),
           "maintenance: %s has lost its copy", host->name);
  for (size_t i = 0; i < before.member_count; i++)
    require (is_word (before.members[i].id, world.etcd->members[i].id),
             "maintenance: %s has lost its member of etcd", host->name);
}

/* First the peer lacks a snapshot, and then a maintenance meets a move. */
static void
service_needed_host (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;
  const char *name = files_text ("%s", node->name);

  node->volume->snapshots[0] = splitmix_next (&world.random) | 1;
  node_snapshot_create (node, "daily", node->volume->snapshots[0]);
  node_snapshots (node->peer)->count = 0;
  node->peer->fetches_ms = world.now_ms + 2 * REBUILD_MS;
  rules_note_damage ();
  admin_begin_maintenance (host);
  process_sleep (2 * REBUILD_MS - 10 * SECOND);
  admin_ask_health ();
  process_sleep (30 * SECOND);
  unsigned first = pick (2);

  for (unsigned i = 0; i < 2; i++, process_sleep (pick (200)))
    if (i == first)
      command (other, "move %s --from=%s", name, other->name);
    else
      command (host, "host maintenance --timeout=60");
  recovery_end_faults ();
}

/* As a tool does that runs a command on all hosts at once. */
static void
restart_on_both_hosts (struct node *node)
{
  const char *name = files_text ("%s", node->name);
  struct host *hosts[] = { node->host, node->peer->host };
  struct process *first = pick (2)
    ? command (hosts[0], "restart %s", name)
    : command (any_running_host (), "set %s dead=3s --yes", name);

  process_sleep (pick (2u << pick (12)));
  struct process *second = command (hosts[1], "restart %s", name);

  command_expect_success (first);
  command_expect_success (second);
  CLEANUP_FREE char *output = pipe_take (second->output);

  require (strstr (output, "the peer serves; restarting") != NULL,
           "gate: a node is restarted while another host restarts its peer");
}

/* The volume loses its name while the host of an unfinished "set" is off. */
static void
outlive_volume_with_task (struct node *node)
{
  const char *name = files_text ("%s", node->name);
  struct host *host = node->host, *other = node->peer->host;
  struct process *change = command (host, "set %s dead=3s --yes", name);

  while (!change->is_done && disk_find (host->disk, APPLY_TASK) == NULL)
    process_sleep (1);
  world_cut_power (host, 20 * SECOND);
  command_expect_success (pick (2)
                            ? command (other, "rename %s renamed", name)
                            : command (other, "delete %s --data --yes", name));
}

static void
remove_dead_host_without_room (struct node *node)
{
  host_foreach (host)
    host->trouble_ends_ms[POOL_TIGHT] = world.now_ms + FOREVER_MS;
  for (int i = 0; i < 4 * BLOCKS; i++)
    world_write (node->volume);
  world_lose_host (node->host);
  process_sleep (REBUILD_MS);
  command_expect_success (
    command (any_running_host (), "host remove %s --yes", node->host->name));
  recovery_end_faults ();
}

/* The nodes of a volume cannot connect, and a third host is lost. */
static void
remove_dead_host_beside_broken_copy (struct node *node)
{
  struct host *broken = node->host, *other = node->peer->host, *lost;
  CLEANUP_FREE char *metadata = format_text ("%s.duet", node->file);

  do
    lost = any_other_host (broken);
  while (lost == other);
  world_cut_power (broken, 10 * SECOND);
  disk_remove (broken->disk, metadata);
  process_sleep (20 * SECOND);
  world_lose_host (lost);
  command_await (command (other, "host remove %s --force --yes", lost->name));
  require (!is_recorded_host (lost),
           "status: a volume blocks the removal of %s", lost->name);
}

static char *
find_host_with_previous_etcd (void)
{
  host_foreach (host)
    if (!host->is_lost && is_recorded_host (host) &&
        quorum_find (disk_text (host->disk, PAIR_FILE)) != world.etcd)
      return format_text ("%s uses a previous etcd", host->name);
  return NULL;
}

static char *
find_volume_without_service (void)
{
  model_volume_foreach (volume)
    for (int i = 0; i < 2; i++)
      if (volume->hosts[i] != NULL && volume->hosts[i]->is_on &&
          node_find_server (volume->key) == NULL)
        return format_text ("%s is not served", volume->name);
  return NULL;
}

static struct process *
start_removal (struct host *host)
{
  host->is_unwanted = true;
  return command (any_other_host (host), "host remove %s --yes", host->name);
}

static void
restore_to_before_removal (struct node *node UNUSED)
{
  struct host *removed = any_host (), *host = any_other_host (removed);

  world_back_up_host (host);
  command_expect_success (start_removal (removed));
  world_restore_host (host);
  if (pick (2)) {
    process_sleep (5 * SECOND);
    struct process *repair = command (any_other_host (host),
                                      "host repair --yes");

    command_await (repair);
    require (list_find (repair->job->advice, "about", removed->name) == NULL,
             "record: a restore brings the removed %s back", removed->name);
  }
  if (world.host_count > 3)
    expect_without_command (find_host_with_previous_etcd);
}

/* The restored host does not know one of the hosts of a new volume. */
static void
restore_to_before_addition (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  if (world.host_count == HOSTS_MAX)
    return;
  const char *added = admin_spare_host ()->name;

  world_back_up_host (host);
  command_expect_success (command (other, "host add root@%s --yes", added));
  command_expect_success (
    command (other, "create new 1M --to=%s,%s", other->name, added));
  world_restore_host (host);
  /* Then no command can repair the restored host before the removal. */
  if (pick (2))
    world_lose_host (other);
  process_sleep (pick (20 * SECOND));
  command_await (
    command (host, "move %s --from=%s --to=%s", node->name, host->name, added));
  if (!other->is_lost || pick (2))
    return;
  command_await (
    command (host, "host remove %s %s --force --yes", other->name, added));
  require (is_recorded_host (world_find_host (added)),
           "status: --force has given up %s, which runs", added);
}

/* Returns when all hosts have the new pair.conf.  Their nodes still use the
 * previous etcd.
 */
static struct process *
remove_until_files_are_stored (void)
{
  struct model_etcd *previous = world.etcd;
  struct process *removal = start_removal (any_host ());

  while (!removal->is_done && world.etcd == previous)
    process_sleep (10);
  for (char *problem;
       !removal->is_done && (problem = find_host_with_previous_etcd ()) != NULL;
       free (problem))
    process_sleep (10);
  return removal;
}

/* The timers restart the nodes for the new etcd, and must ignore the edit. */
static void
edit_during_removal (struct node *node UNUSED)
{
  world_cut_power (remove_until_files_are_stored ()->host, FOREVER_MS);
  admin_edit_without_apply ();
  process_sleep (REBUILD_MS);
  recovery_end_faults ();
}

/* The host of the command stays off for long. */
static void
black_out_during_removal (struct node *node UNUSED)
{
  struct model_etcd *previous = world.etcd;
  struct process *removal = remove_until_files_are_stored ();

  process_sleep (pick (300));
  host_foreach (host)
    world_cut_power (host, host == removal->host ? FOREVER_MS : 0);
  process_sleep (SECOND);
  if (quorum_exists (previous) && quorum_exists (world.etcd))
    expect_without_command (find_volume_without_service);
  if (pick (2))
    world_lose_host (removal->host);
  recovery_end_faults ();
}

static bool
has_stopped_node (const struct model_volume *volume)
{
  object_foreach (id, since, entry_hosts (entry_of (volume)))
    if (node_find (world_find_host (id), volume->name) == NULL)
      return true;
  return false;
}

static char *
find_stopped_node (void)
{
  model_volume_foreach (volume)
    object_foreach (id, since, entry_hosts (entry_of (volume)))
      if (world_find_host (id)->is_on &&
          node_find (world_find_host (id), volume->name) == NULL)
        return format_text ("a node of %s stays stopped", volume->name);
  return NULL;
}

/* The command's host is lost between the stop and the start of a node. */
static void
lose_host_during_restart (struct node *node)
{
  struct process *removal = remove_until_files_are_stored ();

  while (!removal->is_done && !has_stopped_node (node->volume))
    process_sleep (1);
  world_lose_host (removal->host);
  if (quorum_exists (world.etcd))
    expect_without_command (find_stopped_node);
}

/* The previous etcd still runs, and must not let the restored node serve. */
static void
restore_during_removal (struct node *node)
{
  struct model_etcd *previous = world.etcd;
  uint64_t id = node->record.volume;
  struct host *host = node->host;

  world_back_up_host (host);
  struct process *removal = remove_until_files_are_stored ();

  if (pick (2))
    previous->full_until_ms = world.now_ms + FOREVER_MS;
  while (!removal->is_done && quorum_exists (previous) &&
         etcd_model_key (previous, id)->gen.epoch != 0)
    process_sleep (1);
  require (!removal->is_done, "data: a volume keeps its key in two etcds");
  /* The command deletes this file in its last step. */
  const char *file = files_text ("/etc/duet/witness-%s.pem", previous->id);

  host_foreach (one)
    require (!is_recorded_host (one) || disk_find (one->disk, file) != NULL,
             "data: a volume has a key in two etcds");
  world_restore_host (host);
  recovery_end_faults ();
}

static bool
has_frozen_record (const struct host *host)
{
  json_auto_t *record = disk_load (host->disk, "/etc/duet/cluster.json");

  return is_true (record, "frozen");
}

static char *
find_unfrozen_record (void)
{
  if (is_true (world.record, "frozen"))
    return NULL;
  return format_text ("etcd takes changes that the next one will undo");
}

/* A full etcd recovers after its repair was interrupted. */
static void
recover_during_repair (struct node *node)
{
  world.etcd->full_until_ms = world.now_ms + FOREVER_MS;
  struct process *repair = command (node->host, "host repair --yes");

  while (!repair->is_done && !has_frozen_record (repair->host))
    process_sleep (1);
  world_cut_power (repair->host, SECOND);
  recovery_end_faults ();
  expect_without_command (find_unfrozen_record);
}

/* etcd begins to refuse writes while a removal fences the dropped copies. */
static void
fill_etcd_during_removal (struct node *node)
{
  struct model_etcd *previous = world.etcd;
  struct host *lost = node->host, *other = node->peer->host;

  world_lose_host (lost);
  struct process *removal = command (other, "host remove %s --force --yes",
                                     lost->name);

  while (!removal->is_done && !is_true (world.record, "frozen"))
    process_sleep (1);
  process_sleep (pick (100));
  previous->full_until_ms = world.now_ms + FOREVER_MS;
  if (command_await (removal) != EXIT_OK)
    command_expect_success (
      command (other, "host remove %s --force --yes", lost->name));
}

static void
kill_repair_with_task (struct host *host)
{
  struct process *repair = command (host, "host repair --yes");

  while (!repair->is_done && disk_find (host->disk, APPLY_TASK) == NULL)
    process_sleep (1);
  process_kill (repair);
}

/* Two hosts have the task of a repair, because one of them was restored. */
static void
restore_second_task (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  kill_repair_with_task (host);
  world_back_up_host (host);
  expect_without_command (health_find_problem);
  kill_repair_with_task (other);
  world_restore_host (host);
}

static void
await_phase (const struct process *change, enum phase phase)
{
  while (!change->is_done && health_find_phase (change->host) != phase)
    process_sleep (1);
  require (!change->is_done, "%s misses the phase %s", change->job->line,
           phase_name (phase));
}

static struct process *
start_addition (struct host *host)
{
  return command (host, "host add root@%s --yes", admin_spare_host ()->name);
}

/* The new host is lost before it has got any key, so no node restarts. */
static void
add_another_host (struct node *node)
{
  const struct model_etcd *etcd = world.etcd;

  if (world.host_count == HOSTS_MAX)
    return;
  struct process *first = start_addition (node->host);

  await_phase (first, PHASE_LISTED);
  world_lose_host (admin_spare_host ());
  command_await (first);
  command_expect_success (start_addition (any_running_host ()));
  require (world.etcd == etcd, "status: a cancelled addition replaces etcd");
}

static void
kill_addition (struct node *node)
{
  if (world.host_count == HOSTS_MAX)
    return;
  struct process *addition = start_addition (node->host);

  await_phase (addition, PHASE_APPLYING);
  process_kill (addition);
  expect_without_command (health_find_problem);
}

/* The task of a removal waits for a lost host, which another host removes. */
static void
replace_interrupted_change (struct node *node)
{
  struct process *removal = start_removal (node->host);
  struct host *lost = NULL, *other = NULL;

  while (!removal->is_done &&
         disk_find (removal->host->disk, APPLY_TASK) == NULL)
    process_sleep (1);
  host_foreach (host)
    if (host != removal->host && !host->is_unwanted)
      *(lost == NULL ? &lost : &other) = host;
  if (other == NULL)
    return;
  world_lose_host (lost);
  command_await (removal);
  process_sleep (pick (REBUILD_MS));
  command_expect_success (
    command (other, "host remove %s --force --yes", lost->name));
}

/* The host has to fetch pair.conf before it can apply its own edit. */
static void
edit_on_restored_host (struct node *node UNUSED)
{
  struct host *removed = any_host (), *host = any_other_host (removed);

  if (world.host_count == 3)
    return;
  world_back_up_host (host);
  command_expect_success (start_removal (removed));
  world_restore_host (host);
  drills_renumber (host);
  drills_edit_addresses (host);
  process_sleep (5 * SECOND + pick (REBUILD_MS));
  command_expect_success (command (host, "apply --yes"));
}

/* A host fails after any step of a change. */
static void
interrupt_change (struct node *node)
{
  const char *spare = admin_spare_host ()->name;
  struct process *change = pick (3) != 0
    ? start_removal (any_host ())
    : command (node->host, "host add root@%s --yes", spare);

  while (!change->is_done && change->job->changed == NULL)
    process_sleep (10);
  process_sleep (pick (2 * SECOND));
  struct host *host = pick (2) ? change->host : any_host ();

  if (pick (2))
    world_lose_host (host);
  else
    world_cut_power (host, pick (REBUILD_MS));
  recovery_end_faults ();
}

void
drills_renumber (struct host *host)
{
  trace ("NEW ADDRESS of %s", host->name);
  snprintf (host->address, ADDRESS_TEXT, "%s.%s",
            starts_with (host->address, "192.") ? "198.51.100" : "192.0.2",
            host->name + 1);
}

void
drills_edit_addresses (struct host *editor)
{
  trace ("EDIT of the addresses on %s", editor->name);
  host_foreach (host) {
    const char *text = disk_text (editor->disk, PAIR_FILE);
    const char *line = strstr (text, files_text ("node=%s ", host->name));

    if (line == NULL)
      continue;
    text = files_text ("%.*snode=%s %s%s", (int) (line - text), text,
                       host->name, host->address, strchr (line, '\n'));
    disk_store (editor->disk, PAIR_FILE, text, strlen (text));
  }
}

static void
change_addresses (struct node *node)
{
  struct host *editor = any_host ();
  bool changes_all = pick (2);

  host_foreach (host)
    if (changes_all || host == node->host)
      drills_renumber (host);
  drills_edit_addresses (editor);
  process_sleep (pick (REBUILD_MS));
  if (pick (2)) {
    struct process *first = command (editor, "apply --yes");

    process_await (first, pick (REBUILD_MS));
    process_kill (first);
  }
  command_expect_success (command (editor, "apply --yes"));
}

static void
change_keys (struct node *node)
{
  struct process *change = command (any_running_host (),
                                    "apply --new-keys --yes");

  if (pick (2)) {
    command_expect_success (change);
    return;
  }
  process_sleep (pick (10 * SECOND));
  world_cut_power (node->host, pick (REBUILD_MS));
  command_await (change);
}

#define DRILL(name) \
  {                 \
#name, name     \
  }

static const struct {
  const char *name;
  drill *run;
} drills[] = {
  DRILL (supersede_last_snapshot),
  DRILL (supersede_last_good_block),
  DRILL (supersede_newest_write),
  DRILL (rename_broken_copy),
  DRILL (interrupt_undo_of_rename),
  DRILL (lose_source_of_rebuild),
  DRILL (restore_snapshot_of_move),
  DRILL (move_with_bad_block),
  DRILL (move_onto_faulty_disk),
  DRILL (move_from_tight_pool),
  DRILL (roll_back_during_move),
  DRILL (rebalance_without_its_host),
  DRILL (rebalance_after_wait),
  DRILL (cancel_running_move),
  DRILL (give_up_queued_move),
  DRILL (kill_command_of_move),
  DRILL (interrupt_unit_of_move),
  DRILL (cancel_job_of_move),
  DRILL (cancel_removal),
  DRILL (repeat_failed_removal),
  DRILL (remove_host_in_maintenance),
  DRILL (pause_after_queued_rebuild),
  DRILL (remove_two_hosts),
  DRILL (cancel_rebuild),
  DRILL (move_to_pool),
  DRILL (lose_host_between_pools),
  DRILL (return_in_other_pool),
  DRILL (lose_room),
  DRILL (lose_witness),
  DRILL (empty_room),
  DRILL (cancel_separation),
  DRILL (interrupt_addition_of_witness),
  DRILL (lose_both_hosts_during_move),
  DRILL (lose_commit_of_move),
  DRILL (create_beside_read_only_pool),
  DRILL (delete_template_after_return),
  DRILL (lose_member),
  DRILL (lose_answer_to_promotion),
  DRILL (lose_quorum),
  DRILL (close_ports),
  DRILL (fill_etcd),
  DRILL (leave_question_open),
  DRILL (service_host),
  DRILL (restart_on_both_hosts),
  DRILL (outlive_volume_with_task),
  DRILL (remove_dead_host_without_room),
  DRILL (remove_dead_host_beside_broken_copy),
  DRILL (restore_to_before_removal),
  DRILL (restore_to_before_addition),
  DRILL (edit_during_removal),
  DRILL (black_out_during_removal),
  DRILL (lose_host_during_restart),
  DRILL (restore_during_removal),
  DRILL (recover_during_repair),
  DRILL (fill_etcd_during_removal),
  DRILL (restore_second_task),
  DRILL (add_another_host),
  DRILL (kill_addition),
  DRILL (replace_interrupted_change),
  DRILL (edit_on_restored_host),
  DRILL (interrupt_change),
  DRILL (change_addresses),
  DRILL (change_keys),
  DRILL (break_idle_disk),
  DRILL (change_volumes_without_pool),
  DRILL (lose_both_disks),
  DRILL (replace_working_disk),
  DRILL (break_released_disk),
  DRILL (service_needed_host),
  DRILL (calm_move),
  DRILL (calm_rebalance),
  DRILL (calm_maintenance),
  DRILL (calm_restarts),
  DRILL (calm_switchover_and_snapshot),
  DRILL (calm_deletion),
  DRILL (name_dead_host),
  DRILL (name_dead_disk),
  DRILL (follow_printed_advice),
  DRILL (meet_other_operation),
  DRILL (purge_and_undelete),
};

const char *
drills_name (unsigned index)
{
  return index < sizeof drills / sizeof drills[0] ? drills[index].name : NULL;
}

void
drills_run_one (void)
{
  const unsigned count = sizeof drills / sizeof drills[0];
  unsigned chosen = pick (count);

  for (unsigned i = 0; !starts_with (drills[chosen].name, drills_wanted); i++) {
    require (i < count, "there is no drill %s", drills_wanted);
    chosen = i;
  }
  recovery_end_faults ();
  expect_without_command (health_find_problem);
  process_sleep (12 * SECOND);
  trace ("DRILL %s", drills[chosen].name);
  drills[chosen].run (any_node ());
}
