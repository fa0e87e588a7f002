/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * advice-drills.c: for each kind of advice that has a command, a situation in
 * which duet prints it.  The administrator runs the command as it is printed,
 * and it must succeed.  The seed chooses the kind.
 */
#include "admin.h"
#include "pool-moves.h"
#include "queue.h"
#include "rooms.h"

enum { PATIENCE_MS = 200 * SECOND, FOREVER_MS = 100000 * SECOND };

/* Where the advice was printed.  It is run there, unless it says otherwise. */
static struct host *desk;
static enum advice_id wanted;

/* Returns the wanted step in ADVICE if OUTPUT has its sentence, or NULL. */
static json_t *
find_printed (const json_t *advice, const char *output)
{
  json_t *step = list_find (advice, "id", advice_name (wanted));

  return step != NULL && output != NULL &&
      strstr (output, text_at (step, "text")) != NULL
    ? json_incref (step)
    : NULL;
}

static json_t *
from_health (struct host *host)
{
  desk = host;
  for (uint64_t until_ms = world.now_ms + PATIENCE_MS;;
       process_sleep (5 * SECOND)) {
    struct process *health = process_start (
      host, program_duetctl, WORDS ("duetctl", "health", "--json"));

    process_join (health);
    CLEANUP_FREE char *output = pipe_take (health->output);
    json_auto_t *verdict = json_loads (output, 0, NULL);

    list_foreach (problem, json_object_get (verdict, "problems")) {
      json_t *step = find_printed (json_object_get (problem, "advice"),
                                   text_at (problem, "text"));

      if (step != NULL)
        return step;
    }
    require (world.now_ms < until_ms, "advice: health lacks %s: %s",
             advice_name (wanted), output);
  }
}

static json_t *
from_refusal (struct process *refused)
{
  desk = refused->host;
  command_await (refused);
  json_t *step = find_printed (refused->job->advice,
                               refused->job->output.bytes);

  require (step != NULL, "advice: %s lacks %s: %s", refused->job->line,
           advice_name (wanted), refused->job->output.bytes);
  return step;
}

/* So that three hosts stay after a removal. */
static void
have_four_hosts (struct node *node)
{
  if (world.host_count == 3)
    command_expect_success (command (node->host, "host add root@%s --yes",
                                     admin_spare_host ()->name));
}

/* -------------------------------------------------------------------- hosts */

static json_t *
lose_host (struct node *node)
{
  struct host *lost = node->host, *other = node->peer->host;

  have_four_hosts (node);
  world_lose_host (lost);
  return from_health (other);
}

/* The host of NODE stays, and loses the quorum. */
static struct host *
lose_two_members (struct node *node)
{
  struct host *host = node->host;
  int lost = 0;

  member_foreach (member, world.etcd)
    if (member->host != host && lost++ < 2)
      world_lose_host (member->host);
  return host;
}

static json_t *
lose_quorum_for_removal (struct node *node)
{
  return from_health (lose_two_members (node));
}

static json_t *
remove_without_quorum (struct node *node)
{
  struct host *host = lose_two_members (node);
  CLEANUP_FREE char *names = recovery_list_lost (host);

  process_sleep (40 * SECOND);
  return from_refusal (command (host, "host remove %s --yes", names));
}

static json_t *
force_running_host (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  have_four_hosts (node);
  host->is_unwanted = true;
  return from_refusal (
    command (other, "host remove %s --force --yes", host->name));
}

static json_t *
interrupt_removal (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  have_four_hosts (node);
  host->is_unwanted = wanted == ADVICE_CONTINUE_REMOVAL;
  struct process *removal = command (other, "host remove %s --yes", host->name);

  while (!queue_is_leaving (host))
    process_sleep (1);
  process_kill (removal);
  return from_health (other);
}

/* The new host is off when it should get its files. */
static json_t *
interrupt_addition (struct node *node)
{
  struct host *host = node->host;

  if (world.host_count == HOSTS_MAX)
    return NULL;
  struct host *added = admin_spare_host ();
  struct process *addition = command (host, "host add root@%s --yes",
                                      added->name);

  while (health_find_phase (host) != PHASE_LISTED)
    process_sleep (1);
  world_cut_power (added, 30 * SECOND);
  command_await (addition);
  process_sleep (40 * SECOND);
  return from_health (host);
}

static json_t *
interrupt_repair (struct node *node)
{
  struct host *host = node->host;

  world.etcd->full_until_ms = world.now_ms + FOREVER_MS;
  struct process *repair = command (host, "host repair --yes");

  while (health_find_phase (host) != PHASE_FROZEN && !repair->is_done)
    process_sleep (1);
  process_kill (repair);
  world.etcd->full_until_ms = 0;
  return from_health (host);
}

static json_t *
keep_two_hosts (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  if (world.host_count == HOSTS_MAX)
    return NULL;
  host_foreach (one)
    if (one != host && one != other) {
      one->is_unwanted = true;
      command_expect_success (
        command (host, "host remove %s --yes", one->name));
    }
  return from_health (host);
}

/* Plain reports would fill it much sooner. */
static json_t *
fill_etcd (struct node *node)
{
  process_sleep (30 * SECOND);
  key_foreach (key, world.etcd)
    require (key->expires_ms <= world.now_ms ||
               strstr (json_string_value (key->text), "\"copies\"") == NULL,
             "etcd: the report %s is not compressed", key->name);
  world.etcd->full_until_ms = world.now_ms + FOREVER_MS;
  return from_health (node->host);
}

static json_t *
restore_before_addition (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  if (world.host_count == HOSTS_MAX)
    return NULL;
  world_back_up_host (host);
  command_expect_success (
    command (other, "host add root@%s --yes", admin_spare_host ()->name));
  world_restore_host (host);
  return from_health (other);
}

/* The advice to edit the addresses includes that edit. */
static json_t *
change_address (struct node *node)
{
  struct host *host = node->host;

  drills_renumber (host);
  if (wanted == ADVICE_APPLY)
    drills_edit_addresses (host);
  json_t *step = from_health (host);

  drills_edit_addresses (host);
  return step;
}

/* -------------------------------------------------------------------- rooms */

static json_t *
name_one_room (struct node *node)
{
  command_expect_success (
    command (node->host, "host set %s --room=east", node->host->name));
  return from_health (node->host);
}

static json_t *
name_two_rooms (struct node *node)
{
  struct host *hosts[] = { node->host, node->peer_host };

  if (world.host_count == HOSTS_MAX)
    return NULL;
  command_expect_success (rooms_name_all (hosts));
  if (wanted == ADVICE_SEPARATE)
    command_expect_success (command (hosts[0], "create new 1M --to=%s,%s",
                                     hosts[0]->name, hosts[1]->name));
  process_sleep (100 * SECOND);
  return from_health (hosts[0]);
}

/* ------------------------------------------------------- volumes and copies */

static json_t *
lose_etcd_during_creation (struct node *node)
{
  uint64_t revision = number_at (world.record, "revision");
  struct process *creation = command (node->host, "create new 1M");

  while (creation->job->added == 0 ||
         number_at (world.record, "revision") == revision)
    process_sleep (1);
  world.etcd_down_until_ms = world.now_ms + FOREVER_MS;
  json_t *step = from_refusal (creation);

  world.etcd_down_until_ms = 0;
  process_sleep (30 * SECOND);
  return step;
}

static json_t *
keep_superseded_copy (struct node *node)
{
  struct host *other = node->peer->host;

  node->volume->snapshots[0] = splitmix_next (&world.random) | 1;
  node_snapshot_create (node, "daily", node->volume->snapshots[0]);
  node_snapshots (node->peer)->count = 0;
  world_cut_power (node->host, 90 * SECOND);
  return from_health (other);
}

/* The copy that stays has a bad block, and somebody stops its repair. */
static json_t *
cancel_comparison (struct node *node)
{
  node->peer->data->bad_blocks |= 1u << world_write (node->volume);
  struct process *move = command (node->host, "move %s --from=%s", node->name,
                                  node->host->name);

  for (; !move->is_done; process_sleep (1))
    for (struct node *one = node; one != NULL;
         one = one == node ? node->peer : NULL)
      if (is_true (one->verify, "active"))
        one->verify = json_pack ("{s:s}", "ended", "it was stopped");
  return from_refusal (move);
}

/* The first move waits for its host. */
static json_t *
move_twice (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;
  const char *name = node->volume->name;
  struct process *first = command (other, "move %s --from=%s", name,
                                   host->name);

  while (first->job->recorded_job == 0)
    process_sleep (1);
  process_kill (first);
  world_cut_power (host, 100 * SECOND);
  return from_refusal (command (other, "move %s --from=%s", name, other->name));
}

static json_t *
cancel_move_to_pool (struct node *node)
{
  struct host *host = node->host;

  return pool_moves_stop_halfway (node) ? from_health (host) : NULL;
}

/* The second kind is advised when the command has asked for the new disk. */
static json_t *
break_disk (struct node *node)
{
  struct host *host = node->host;
  int pool = pools_index (node->file);

  pools_break (host, pool, DISK_DEAD, FOREVER_MS);
  process_sleep (120 * SECOND);
  if (wanted == ADVICE_REPLACE_DISK)
    return from_health (host);
  command_expect_success (command (host, "pool replace %s", pools_name (pool)));
  json_t *step = from_health (host);

  require (pools_exchange_disk (host, pool), "advice: the old disk is in use");
  return step;
}

/* ---------------------------------------------------------------- the drill */

/* These return the printed step, or NULL if the cluster is too large. */
static json_t *(*const situations[ADVICE_COUNT]) (struct node *) = {
  [ADVICE_REMOVE_LOST] = lose_host,
  [ADVICE_REMOVE_ANY_LOST] = lose_quorum_for_removal,
  [ADVICE_GIVE_UP] = remove_without_quorum,
  [ADVICE_REMOVE_RUNNING] = force_running_host,
  [ADVICE_CONTINUE_REMOVAL] = interrupt_removal,
  [ADVICE_KEEP_HOST] = interrupt_removal,
  [ADVICE_CONTINUE_CHANGE] = interrupt_repair,
  [ADVICE_CONTINUE_ADDITION] = interrupt_addition,
  [ADVICE_CANCEL_ADDITION] = interrupt_addition,
  [ADVICE_ADD_HOST] = keep_two_hosts,
  [ADVICE_ADD_WITNESS] = name_two_rooms,
  [ADVICE_SET_ROOM] = name_one_room,
  [ADVICE_SEPARATE] = name_two_rooms,
  [ADVICE_REPAIR] = fill_etcd,
  [ADVICE_REPAIR_ELSEWHERE] = restore_before_addition,
  [ADVICE_APPLY] = change_address,
  [ADVICE_EDIT_ADDRESSES] = change_address,
  [ADVICE_DELETE_VOLUME] = lose_etcd_during_creation,
  [ADVICE_MOVE_TO_POOL] = cancel_move_to_pool,
  [ADVICE_CANCEL_JOB] = move_twice,
  [ADVICE_VERIFY] = cancel_comparison,
  [ADVICE_DELETE_FILES] = keep_superseded_copy,
  [ADVICE_REPLACE_DISK] = break_disk,
  [ADVICE_CONTINUE_REPLACEMENT] = break_disk,
};

/* The model lacks these situations.  long-cluster-advice runs the first kind,
 * and long-recovery-page-cluster the second one.
 */
static bool
needs_whole_hosts (enum advice_id id)
{
  return id == ADVICE_REBUILD || id == ADVICE_TRUST_NAMES;
}

/* Returns the command of STEP, with values for the words in capital letters. */
static char *
complete (const json_t *step)
{
  const char *line = text_at (step, "command");
  const char *lost = strstr (line, "LOST-HOSTS"), *new = strstr (line, "HOST");
  CLEANUP_FREE char *names = recovery_list_lost (desk);

  if (ends_with (line, "=ROOM"))
    return format_text ("%.*s=west", (int) strcspn (line, "="), line);
  if (lost != NULL)
    return format_text ("%.*s%s", (int) (lost - line), line, names);
  if (new != NULL)
    return format_text ("%.*s%s", (int) (new - line), line,
                        admin_spare_host ()->name);
  return strdup (line);
}

/* The subject of the problem says on which host the files are. */
static void
delete_files (const json_t *step)
{
  require (is_word (text_at (step, "command"),
                    files_text ("rm -r %s*", text_at (step, "about"))),
           "advice: %s is not modelled", text_at (step, "command"));
  host_foreach (host)
    if (disk_find (host->disk, text_at (step, "about")) != NULL)
      recovery_delete_by_hand (host, text_at (step, "about"));
  CLEANUP_FREE char *problem = recovery_wait (health_find_problem, PATIENCE_MS);

  require (problem == NULL, "advice: after the deletion, %s", problem);
}

static void
run_as_printed (const json_t *step)
{
  CLEANUP_FREE char *line = complete (step);
  struct process *process = command_start (desk, line);

  process->job->is_agreed = true;
  /* Without a quorum, the command explains what --force would lose. */
  if (wanted == ADVICE_REMOVE_ANY_LOST && command_await (process) != EXIT_OK) {
    wanted = ADVICE_GIVE_UP;
    json_auto_t *next = from_refusal (process);

    run_as_printed (next);
    return;
  }
  require (command_await (process) == EXIT_OK, "advice: %s fails: %s", line,
           process->job->output.bytes);
}

void
follow_printed_advice (struct node *node)
{
  wanted = (enum advice_id) (world.seed % ADVICE_COUNT);
  CLEANUP_ADVICE struct advice *kind = ADVISE ({ wanted, "" });

  if (advice_command (kind, (char[ADVICE_TEXT]){ "" }) == NULL ||
      needs_whole_hosts (wanted))
    return;
  require (situations[wanted] != NULL, "advice: no drill runs %s",
           advice_name (wanted));
  json_auto_t *step = situations[wanted](node);

  if (step != NULL && wanted == ADVICE_DELETE_FILES)
    delete_files (step);
  else if (step != NULL)
    run_as_printed (step);
  require (wanted != ADVICE_VERIFY || node->peer->data->bad_blocks == 0,
           "advice: the verify has not repaired the block");
  recovery_end_faults ();
}
