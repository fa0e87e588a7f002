/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.c: guests that migrate, the commands and the units of the jobs, and
 * their drills.
 */
#include "queue.h"

#include "admin.h"

enum { QUEUE_MS = 900 * SECOND };

bool queue_is_used;

static bool holds_units; /* none starts */
static struct {
  struct host *guest; /* NULL: it does not run */
  bool has_direct_client;
  struct process *units[ALL_HOSTS];
} states[VOLUMES_MAX];

#define state_of(volume)      states[(volume) -model_volumes.list]
#define unit_of(host, volume) state_of (volume).units[(host) -world.hosts]
#define last_plan()           queue_last_job (world.record, "rebalance")
#define has_plan()            (count_of (last_plan (), "moves") > 0)
#define has_copy(volume, host) \
  has_key (entry_hosts (entry_of (volume)), (host)->id)

struct process *
queue_find_unit (const struct host *host, const struct model_volume *volume)
{
  struct process *unit = unit_of (host, volume);

  return unit != NULL && !unit->is_done ? unit : NULL;
}

void
queue_start_unit (uint64_t key)
{
  const struct model_volume *volume = rules_volume (key);

  if (holds_units || queue_find_unit (running->host, volume) != NULL)
    return;
  struct process *unit = process_start (
    running->host, program_duetctl,
    WORDS ("duetctl", "move", "--scheduled",
           id_text (key, (char[ID_TEXT]){ "" })));

  unit->job = NULL;
  unit_of (running->host, volume) = unit;
}

int
queue_count_direct_clients (const struct node *node)
{
  return state_of (node->volume).has_direct_client;
}

const json_t *
queue_find_busy_job (void)
{
  list_foreach (job, jobs_of (world.record))
    if (count_of (job, "moves") > 0)
      return job;
  return NULL;
}

static struct process *
cancel (const json_t *job)
{
  uint64_t id = number_at (job, "id");

  return command (any_running_host (), "jobs cancel %" PRIu64, id);
}

/* -------------------------------------------------------- the administrator */

/* Lists the connections of the guests as the kernel does. */
static void
connect_guests (void)
{
  host_foreach (host) {
    CLEANUP_FREE char *text = strdup ("");

    model_volume_foreach (volume)
      if (volume->is_recorded && state_of (volume).guest == host)
        format_append (&text, "0: 3 0 0 0001 03 1 " PROXY_SOCKET "\n",
                       volume->name);
    disk_store (host->disk, "/proc/net/unix", text, strlen (text));
  }
}

static void
migrate_guests (void)
{
  model_volume_foreach (volume)
    if (volume->is_recorded && pick (3) != 0) {
      state_of (volume).guest = pick (6) != 0 ? any_host () : NULL;
      trace ("GUEST of %s on %s", volume->name,
             state_of (volume).guest != NULL ? state_of (volume).guest->name
                                             : "no host");
    }
  connect_guests ();
}

static void
connect_directly (struct model_volume *volume)
{
  if (volume == NULL)
    return;
  trace ("DIRECT CLIENT of %s", volume->name);
  state_of (volume).has_direct_client = true;
  queue_hold_volume (volume, true);
}

static void
start_plan (void)
{
  const char *yes = pick (5) != 0 ? "--yes" : "";
  const char *pool = pick (4) == 0 ? "--pool=" NAMED_POOL : "";
  const char *from = pick (3) == 0
    ? files_text ("--from=%s %s", any_busy_host ()->name, pool)
    : "";

  migrate_guests ();
  command (any_running_host (), "rebalance --timeout=40 %s %s", yes, from);
}

void
queue_act (void)
{
  static const char *const verbs[] = { "pause",  "resume", "resume",
                                       "cancel", "status", "status --json" };

  if (!has_plan () || pick (12) == 0)
    start_plan ();
  else if (pick (3) == 0) {
    const char *verb = verbs[pick (sizeof verbs / sizeof verbs[0])];

    command (any_running_host (), "rebalance %s", verb);
  }
  else if (pick (10) == 0)
    migrate_guests ();
  command (any_running_host (), "jobs %s", pick (2) ? "--json" : "");
  if (pick (25) == 0)
    connect_directly (any_volume ());
  /* The next fault then often meets a running move. */
  process_sleep (pick (15 * SECOND));
}

void
queue_stop_guests (void)
{
  model_volume_foreach (volume) {
    state_of (volume).guest = NULL;
    state_of (volume).has_direct_client = false;
    queue_hold_volume (volume, false);
  }
  connect_guests ();
}

static bool
is_busy (void)
{
  host_foreach (host)
    model_volume_foreach (volume)
      if (queue_find_unit (host, volume) != NULL)
        return true;
  return queue_find_busy_job () != NULL;
}

/* Such a volume needs a decision of the administrator, and its move waits. */
static bool
has_stuck_volume (void)
{
  model_volume_foreach (volume)
    if (volume->is_recorded && !health_has_current_copy (volume))
      return true;
  return false;
}

void
queue_await_end (void)
{
  uint64_t until_ms = world.now_ms + QUEUE_MS;

  while (is_busy ()) {
    require (world.now_ms < until_ms, "recovery: the queue does not end");
    if (queue_find_busy_job () != NULL && has_stuck_volume ())
      command_await (cancel (queue_find_busy_job ()));
    else if (has_plan () && is_true (last_plan (), "paused"))
      command_await (command (any_running_host (), "rebalance resume"));
    process_sleep (10 * SECOND);
    recovery_follow_advice ();
  }
}

/* ------------------------------------------------------------------- drills */

/* The guest of NODE migrates to a host without a copy, which is returned. */
static struct host *
migrate_away (const struct node *node)
{
  struct host *host;

  while (has_copy (node->volume, host = any_host ()))
    ;
  state_of (node->volume).guest = host;
  connect_guests ();
  return host;
}

static struct process *
queue_plan (struct host *host)
{
  struct process *process = command (host, "rebalance --yes");

  while (!has_plan ()) {
    require (!process->is_done, "status: rebalance queues nothing: %s",
             process->job->output.bytes);
    process_sleep (1);
  }
  return process;
}

static void
expect_local_copy (const struct model_volume *volume)
{
  for (uint64_t until_ms = world.now_ms + QUEUE_MS; is_busy ();
       process_sleep (SECOND))
    require (world.now_ms < until_ms, "unattended: the queue does not end");
  require (has_copy (volume, state_of (volume).guest),
           "unattended: the guest of %s gets no copy", volume->name);
  queue_stop_guests ();
}

void
queue_follow_guest (struct node *node)
{
  const struct model_volume *volume = node->volume;

  queue_plan (migrate_away (node));
  expect_local_copy (volume);
}

/* The host of the command loses its power at any step of the move.  It returns
 * before a rebuild would give the volume other hosts.
 */
void
rebalance_without_its_host (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *host = any_host ();

  migrate_away (node);
  queue_plan (host);
  process_sleep (pick (20 * SECOND));
  world_cut_power (host, pick (10 * SECOND));
  expect_local_copy (volume);
}

static void
expect_no_move (const struct model_volume *volume, const char *obstacle)
{
  uint64_t serial = number_at (entry_of (volume), "serial");

  process_sleep (100 * SECOND);
  require (number_at (entry_of (volume), "serial") == serial && has_plan (),
           "queue: the move of %s does not wait for %s", volume->name,
           obstacle);
}

/* The obstacle arises before a host has begun the move. */
void
rebalance_after_wait (struct node *node)
{
  struct model_volume *volume = node->volume;
  struct host *guest = migrate_away (node), *host = node->host;

  holds_units = true;
  unsigned kind = pick (4);

  queue_hold_volume (volume, kind == 3);
  struct process *plan = queue_plan (guest);

  if (kind == 0)
    command_expect_success (command (any_host (), "rebalance pause"));
  else if (kind == 1)
    command_expect_success (command (host, "host maintenance %s", guest->name));
  else if (kind == 2)
    command_expect_success (command (host, "pause %s", volume->name));
  else
    state_of (volume).has_direct_client = true;
  holds_units = false;
  expect_no_move (volume, "its obstacle");
  state_of (volume).has_direct_client = false;
  queue_hold_volume (volume, false);
  if (kind == 0)
    command_expect_success (command (any_host (), "rebalance resume"));
  else if (kind == 1)
    command_expect_success (command (host, "host maintenance --stop"));
  else if (kind == 2)
    command_expect_success (command (host, "resume %s", volume->name));
  command_expect_success (plan);
  expect_local_copy (volume);
}

/* If the cancellation has come in time, the copy must stay where it is. */
void
cancel_running_move (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *guest = migrate_away (node);
  struct process *plan = queue_plan (any_host ());

  while (!volume->is_moving)
    process_sleep (1);
  command_expect_success (command (any_host (), "rebalance cancel"));
  bool has_moved = has_copy (volume, guest);

  require (!volume->is_moving, "status: a cancelled move still runs");
  require (command_await (plan) == EXIT_REFUSED,
           "status: a cancelled plan succeeds");
  process_sleep (60 * SECOND);
  require (has_copy (volume, guest) == has_moved,
           "queue: a cancelled move is completed");
  queue_stop_guests ();
}

/* The room that the plan has counted on is taken. */
void
give_up_queued_move (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *guest = migrate_away (node);

  for (int i = 0; i < 4 * BLOCKS; i++)
    world_write (node->volume);
  struct process *plan = queue_plan (any_host ());

  guest->trouble_ends_ms[POOL_FULL] = world.now_ms + QUEUE_MS;
  require (command_await (plan) == EXIT_REFUSED &&
             count_of (last_plan (), "failed") > 0 && !has_copy (volume, guest),
           "status: a move into a full pool is not given up");
  queue_stop_guests ();
  recovery_end_faults ();
}

/* ------------------------------------------------ drills for the other jobs */

/* Returns when the job of the move is stored. */
static struct process *
queue_move (const struct node *node)
{
  struct process *move = command (any_running_host (), "move %s --from=%s",
                                  node->name, node->host->name);

  while (move->job->recorded_job == 0) {
    require (!move->is_done, "status: move queues nothing: %s",
             move->job->output.bytes);
    process_sleep (1);
  }
  return move;
}

static void
expect_copy (const struct model_volume *volume, const struct host *host,
             bool stays)
{
  for (uint64_t until_ms = world.now_ms + QUEUE_MS; is_busy ();
       process_sleep (SECOND))
    require (world.now_ms < until_ms, "unattended: a job does not end");
  require (has_copy (volume, host) == stays,
           "unattended: the copy of %s on %s %s", volume->name, host->name,
           stays ? "has moved" : "stays");
}

/* The command may be repeated, and then shows the same job. */
void
kill_command_of_move (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *host = node->host;
  struct process *first = queue_move (node);

  process_sleep (pick (pick (2) ? 20 : 2 * SECOND));
  process_kill (first);
  if (!volume->is_moving && has_copy (volume, host) && pick (2)) {
    struct process *second = command_start (first->host, first->job->line);

    command_expect_success (second);
    require (number_at (queue_last_job (world.record, "move"), "id") ==
               first->job->recorded_job,
             "queue: a repeated move adds another job");
  }
  expect_copy (volume, host, false);
}

void
interrupt_unit_of_move (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *host = node->host;
  struct process *move = queue_move (node);

  while (!volume->is_moving)
    process_sleep (1);
  process_sleep (pick (500));
  if (pick (2) && host != move->host)
    world_cut_power (host, pick (10 * SECOND));
  else if (queue_find_unit (host, volume) != NULL)
    process_kill (queue_find_unit (host, volume));
  command_expect_success (move);
  expect_copy (volume, host, false);
}

void
cancel_job_of_move (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *host = node->host;
  struct process *move = queue_move (node);

  process_sleep (pick (300));
  command_expect_success (
    cancel (queue_find_job (world.record, move->job->recorded_job)));
  require (!volume->is_moving, "status: a cancelled move still runs");
  require (command_await (move) == EXIT_REFUSED,
           "status: a cancelled move succeeds");
  expect_copy (volume, host, has_copy (volume, host));
  process_sleep (30 * SECOND);
  const json_t *job = queue_find_job (world.record, move->job->recorded_job);

  require (number_at (job, "done") == !has_copy (volume, host),
           "status: a cancelled job miscounts its move");
}

void
cancel_removal (struct node *node)
{
  struct host *host = node->host;
  struct process *removal = command (node->peer->host, "host remove %s --yes",
                                     host->name);

  while (!queue_is_leaving (host))
    process_sleep (1);
  command_expect_success (cancel (queue_last_job (world.record, "removal")));
  require (command_await (removal) == EXIT_REFUSED && is_recorded_host (host) &&
             !queue_is_leaving (host),
           "status: a cancelled removal goes on");
}

/* The copy has moved, but its move has failed. */
void
repeat_failed_removal (struct node *node)
{
  struct model_volume *volume = node->volume;
  struct host *host = node->host;

  host->is_unwanted = true;
  world_write (volume);
  volume->copies_differ = true;
  struct process *removal = command (node->peer->host, "host remove %s --yes",
                                     host->name);

  require (command_await (removal) != EXIT_OK,
           "status: a removal succeeds, but the copies differ");
  volume->copies_differ = false;
  command_expect_success (command_start (removal->host, removal->job->line));
}

/* The copy is outdated at the command, catches up, and is then paused. */
void
pause_after_queued_rebuild (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *host = node->host, *other = node->peer->host;

  command_expect_success (command (host, "pause %s", volume->name));
  process_sleep (SECOND);
  struct host *outdated = node_find_server (volume->key)->host == host ? other
                                                                       : host;

  holds_units = true;
  require (command_await (command (host, "move %s --from=%s", volume->name,
                                   outdated->name)) == EXIT_TIMEOUT,
           "status: move does not say that its job waits");
  command_expect_success (command (host, "resume %s", volume->name));
  process_sleep (60 * SECOND);
  command_expect_success (command (outdated, "pause %s", volume->name));
  process_sleep (20 * SECOND);
  holds_units = false;
  process_sleep (60 * SECOND);
  require (has_copy (volume, outdated), "queue: a job ends a later pause");
  command_expect_success (command (outdated, "resume %s", volume->name));
  expect_copy (volume, outdated, false);
}

/* The first removal neither holds the second one back, nor is cancelled. */
void
remove_two_hosts (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *first = node->host, *desk = node->peer->host;

  if (world.host_count == HOSTS_MAX)
    return;
  struct host *second = admin_spare_host ();

  command_expect_success (
    command (desk, "host add root@%s --yes", second->name));
  first->is_unwanted = second->is_unwanted = holds_units = true;
  command_await (command (desk, "host remove %s --yes", first->name));
  command_expect_success (command (desk, "host remove %s --yes", second->name));
  require (queue_is_leaving (first), "queue: a removal cancels another one");
  holds_units = false;
  expect_copy (volume, first, false);
}

/* A new machine may get its name. */
void
remove_host_in_maintenance (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  command_expect_success (command (other, "host maintenance %s", host->name));
  world_lose_host (host);
  process_sleep (60 * SECOND);
  command_expect_success (
    command (other, "host remove %s --force --yes", host->name));
  require (!has_key (world.record, "maintenance"),
           "maintenance: it outlasts its host");
}

void
cancel_rebuild (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *lost = node->host, *source = node->peer->host;

  world_write (node->volume);
  world_lose_host (lost);
  holds_units = true;
  process_sleep (100 * SECOND);
  command_expect_success (cancel (queue_last_job (world.record, "rebuild")));
  holds_units = false;
  process_sleep (200 * SECOND);
  require (has_copy (volume, lost), "queue: a cancelled rebuild begins");
  if (pick (2)) {
    command_expect_success (
      command (source, "host remove %s --force --yes", lost->name));
    process_sleep (100 * SECOND);
    require (json_object_size (entry_hosts (entry_of (volume))) == 2,
             "unattended: a cancellation outlasts its host");
    return;
  }
  struct process *health = process_start (source, program_duetctl,
                                          WORDS ("duetctl", "health"));

  process_join (health);
  CLEANUP_FREE char *text = pipe_take (health->output);
  char *advised = strstr (text, files_text ("duetctl move %s ", volume->name));

  require (advised != NULL, "report: health hides a cancelled rebuild: %s",
           text);
  advised[strcspn (advised, "\n")] = '\0';
  command_expect_success (command_start (source, advised));
  require (!has_copy (volume, lost), "advice: %s rebuilds nothing", advised);
}
