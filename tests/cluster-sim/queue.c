/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue.c: guests that migrate, the commands and the unit of the queue, its
 * rules, and its drills.
 */
#include "queue.h"

#include "admin.h"
#include "duetctl/cluster/queue.h"
#include "duetctl/host/maintenance.h"

enum { QUEUE_MS = 900 * SECOND };

bool queue_is_used;

static struct process *units[ALL_HOSTS];
static struct {
  struct host *guest; /* NULL: it does not run */
  bool has_direct_client;
  bool was_queued;
  bool must_stay; /* it has had that client since before it was queued */
} states[VOLUMES_MAX];

#define unit_of(host)    units[(host) -world.hosts]
#define state_of(volume) states[(volume) -model_volumes.list]
#define volume_of(key)   rules_volume (strtoull (key, NULL, 16))
#define queue_of(record) json_object_get (record, "queue")
#define moves_of(record) json_object_get (queue_of (record), "moves")
#define count_of(record, list) \
  json_array_size (json_object_get (queue_of (record), list))
#define has_moves(record) (count_of (record, "moves") > 0)
#define has_copy(volume, host) \
  has_key (entry_hosts (entry_of (volume)), (host)->id)

void
queue_start_unit (void)
{
  struct process **unit = &unit_of (running->host);

  if (*unit != NULL && !(*unit)->is_done)
    return;
  *unit = process_start (running->host, program_duetctl,
                         WORDS ("duetctl", "rebalance", "--scheduled"));
  (*unit)->job = NULL;
}

int
queue_count_direct_clients (const struct node *node)
{
  return state_of (node->volume).has_direct_client;
}

/* -------------------------------------------------------------------- rules */

static bool
is_claimed (const json_t *record, uint64_t id, const json_t *move)
{
  list_foreach (one, moves_of (record))
    if (number_at (queue_of (record), "id") == id &&
        number_at (one, "number") == number_at (move, "number"))
      return number_at (one, "attempts") == number_at (move, "attempts");
  return false;
}

static void
check_claims (const json_t *before, const json_t *after)
{
  AUTO (maintenance, maintenance) = {};

  schema_parse (AS (maintenance, &maintenance),
                json_object_get (after, "maintenance"));
  list_foreach (move, moves_of (after)) {
    const struct model_volume *volume = volume_of (text_at (move, "key"));
    unsigned attempts = (unsigned) number_at (move, "attempts");

    state_of (volume).was_queued = true;
    if (number_at (move, "began_s") == 0 ||
        is_claimed (before, number_at (queue_of (after), "id"), move))
      continue;
    trace ("CLAIM of %s, attempt %u", volume->name, attempts);
    require (!is_true (queue_of (after), "paused"),
             "queue: a move begins during a pause");
    require (!maintenance_is_active (&maintenance),
             "queue: a move begins during a maintenance");
    require (attempts <= QUEUE_ATTEMPTS, "queue: a move is tried too often");
  }
}

/* A move, unlike a rebuild, is owned by the host that it leaves. */
static void
check_new_moves (const json_t *before, const json_t *after)
{
  object_foreach (key, entry, json_object_get (after, "volumes")) {
    const json_t *next = entry_next (entry);
    const struct model_volume *volume = volume_of (key);
    bool is_move = is_word (text_at (next, "owner"), text_at (next, "from"));

    if (number_at (next, "serial") != number_at (after, "revision") ||
        json_equal (entry,
                    json_object_get (json_object_get (before, "volumes"), key)))
      continue;
    require (!is_move || state_of (volume).was_queued,
             "queue: %s moves without a command", volume->name);
    require (!is_move || !state_of (volume).must_stay,
             "queue: the move of %s disconnects a client", volume->name);
    require (is_move || running == NULL || running != unit_of (running->host),
             "queue: the move of %s gives up an outdated copy", volume->name);
  }
}

static uint64_t
count_all (const json_t *record)
{
  return number_at (queue_of (record), "done") +
    number_at (queue_of (record), "skipped") + count_of (record, "failed") +
    count_of (record, "moves");
}

static void
check_done (const json_t *before, const json_t *after)
{
  const json_t *old = queue_of (before), *new = queue_of (after);
  uint64_t arrived = 0;

  if (number_at (old, "id") != number_at (new, "id"))
    return;
  list_foreach (move, moves_of (before)) {
    const json_t *hosts = entry_hosts (
      entry_of (volume_of (text_at (move, "key"))));

    arrived += has_key (hosts, text_at (move, "to")) &&
      !has_key (hosts, text_at (move, "from"));
  }
  require (number_at (new, "done") <= number_at (old, "done") + arrived,
           "queue: a move counts as done without its copy");
  require (count_all (before) == count_all (after), "queue: a move disappears");
}

void
queue_check_transaction (const struct job *job, const json_t *before,
                         const json_t *after)
{
  require (
    number_at (queue_of (before), "id") == number_at (queue_of (after), "id") ||
      (job != NULL && is_word (job->verb, "rebalance") && !has_moves (before)),
    "queue: the plan is replaced");
  check_claims (before, after);
  check_done (before, after);
  if (job == NULL)
    check_new_moves (before, after);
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
  state_of (volume).must_stay = !state_of (volume).was_queued;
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

  if (!has_moves (world.record) || pick (12) == 0)
    start_plan ();
  else if (pick (3) == 0) {
    const char *verb = verbs[pick (sizeof verbs / sizeof verbs[0])];

    command (any_running_host (), "rebalance %s", verb);
  }
  else if (pick (10) == 0)
    migrate_guests ();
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
    state_of (volume).has_direct_client = state_of (volume).must_stay = false;
  }
  connect_guests ();
}

static bool
is_busy (void)
{
  host_foreach (host)
    if (unit_of (host) != NULL && !unit_of (host)->is_done)
      return true;
  return has_moves (world.record);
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
    if (has_moves (world.record) &&
        (has_stuck_volume () || is_true (queue_of (world.record), "paused")))
      command_await (command (any_running_host (), "rebalance %s",
                              has_stuck_volume () ? "cancel" : "resume"));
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

  while (!has_moves (world.record)) {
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
  require (number_at (entry_of (volume), "serial") == serial &&
             has_moves (world.record),
           "queue: the move of %s does not wait for %s", volume->name,
           obstacle);
}

/* The obstacle arises before a timer has seen the plan. */
void
rebalance_after_wait (struct node *node)
{
  struct model_volume *volume = node->volume;
  struct host *guest = migrate_away (node), *host = node->host;

  host_foreach (one)
    one->timer_ms = world.now_ms + 25 * SECOND;
  host_foreach (one)
    if (one->timer != NULL)
      process_kill (one->timer);
  struct process *plan = queue_plan (guest);
  unsigned kind = pick (4);

  if (kind == 0)
    command_expect_success (command (any_host (), "rebalance pause"));
  else if (kind == 1)
    command_expect_success (command (host, "host maintenance %s", guest->name));
  else if (kind == 2)
    command_expect_success (command (host, "pause %s", volume->name));
  else {
    connect_directly (volume);
    state_of (volume).must_stay = true;
  }
  expect_no_move (volume, "its obstacle");
  state_of (volume).has_direct_client = state_of (volume).must_stay = false;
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
             count_of (world.record, "failed") > 0 && !has_copy (volume, guest),
           "status: a move into a full pool is not given up");
  queue_stop_guests ();
  recovery_end_faults ();
}
