/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * meetings.c: two operations meet.  The seed chooses both, so that a range of
 * seeds has each ordered pair of them.  The second operation begins after any
 * step of the first one, and is about the same volume and its hosts.  After
 * some more steps, a command is killed, or a host loses its power.
 */
#include <sys/param.h>

#include "admin.h"
#include "duetctl/commands.h"
#include "duetctl/commands/audit.h"
#include "pool-moves.h"
#include "queue.h"
#include "rooms.h"

/* What an operation is about. */
static struct {
  char name[CONF_VOLUME];
  struct model_volume *volume;
  struct host *hosts[2]; /* had its copies at first */
  int pool;
  bool is_deleted; /* by after_deletion */
} subject;

static struct host *
own_host (void)
{
  struct host *host = subject.hosts[pick (2)];

  return host->is_on && is_recorded_host (host) ? host : any_running_host ();
}

/* --------------------------------------------------------------- operations */

/* Each returns the command that it has started, or NULL. */
typedef struct process *operation (const char *words);

static struct process *
run_anywhere (const char *words)
{
  return command (any_running_host (), "%s", words);
}

static struct process *
run_at_copy (const char *words)
{
  return command (own_host (), "%s", words);
}

static struct process *
after_deletion (const char *words)
{
  if (!subject.is_deleted)
    command_await (
      command (any_running_host (), "delete %s --yes", subject.name));
  subject.is_deleted = true;
  return run_anywhere (words);
}

static struct process *
run_for_host (const char *words)
{
  const char *name = own_host ()->name;
  const char *between = ends_with (words, "=") ? "" : " ";

  return command (any_running_host (), "%s%s%s", words, between, name);
}

static struct process *
add_host (const char *words)
{
  const char *name = admin_spare_host ()->name;

  return command (any_running_host (), "host add root@%s %s", name, words);
}

/* The host of the other copy stays, so that the volume survives. */
static struct process *
remove_host (const char *words)
{
  struct host *host = subject.hosts[0];

  host->is_unwanted = true;
  return command (any_other_host (host), "host remove %s %s", host->name,
                  words);
}

static struct process *
remove_lost_host (const char *words)
{
  world_lose_host (subject.hosts[0]);
  return remove_host (words);
}

static struct process *
await_job_of_timers (void)
{
  for (int i = 0; i < 600 && queue_find_busy_job () == NULL; i++)
    process_sleep (100);
  return NULL;
}

/* The timers queue a rebuild, if the host stays away for long enough. */
static struct process *
await_rebuild (const char *words UNUSED)
{
  world_cut_power (subject.hosts[0], 90 * SECOND);
  return await_job_of_timers ();
}

static struct process *
await_separation (const char *words UNUSED)
{
  command_await (rooms_name_all (subject.hosts));
  return await_job_of_timers ();
}

static struct process *
cancel_job (const char *words)
{
  uint64_t id = number_at (queue_find_busy_job (), "id");

  return command (any_running_host (), "%s %" PRIu64, words, MAX (id, 1));
}

static struct process *
replace_pool (const char *words)
{
  const json_t *entry = entry_of (subject.volume);
  const char *pool = entry != NULL ? text_at (entry, "pool")
                                   : pools_name (subject.pool);

  return command (own_host (), "pool replace %s %s", pool, words);
}

static struct process *
move_to_other_pool (const char *words)
{
  return command (any_running_host (), "%s%s", words,
                  pool_moves_other (subject.volume));
}

static struct process *
while_other_is_away (const char *words)
{
  struct host *host = any_running_host ();

  world_cut_power (any_other_host (host), pick (60 * SECOND));
  return run_anywhere (words);
}

static bool
has_spare_copies (const struct host *host)
{
  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] != NULL && host->nodes[i]->state != NODE_IN_SYNC)
      return false;
  return world_connects (subject.hosts[0], subject.hosts[1]) && host->is_on;
}

/* The disk dies only if each volume survives that. */
static struct process *
replace_dead_disk (const char *words)
{
  struct host *host = subject.hosts[0];

  if (has_spare_copies (host))
    pools_break (host, subject.pool, DISK_DEAD, 0);
  return command (host->is_on ? host : any_running_host (),
                  "pool replace %s %s", pools_name (subject.pool), words);
}

static struct process *
install_witness (const char *words)
{
  struct host *witness = world_add_host ();

  witness->is_unwanted = true;
  process_sleep (200);
  return command (any_running_host (), "%s root@%s --yes", words,
                  witness->name);
}

static struct process *
set_up_again (const char *words)
{
  struct host *host = any_running_host ();
  struct host *other = subject.hosts[host == subject.hosts[0]];

  return command (host, "setup root@%s %s", other->name, words);
}

enum { CLUSTER = 1, PAIR = 2, BOTH = CLUSTER | PAIR };

/* In WORDS, @ stands for the volume. */
static const struct listed_operation {
  const char *command; /* its name in the table of commands */
  unsigned worlds;
  operation *start;
  const char *words;
} operations[] = {
  { "create", BOTH, run_anywhere, "create @ 1M" },
  { "create", PAIR, run_anywhere, "create other 1M" },
  { "create", PAIR, while_other_is_away, "create other 1M" },
  { "delete", BOTH, run_anywhere, "delete @ --data --yes" },
  { "delete", PAIR, run_anywhere, "delete @ --yes" },
  { "delete", PAIR, while_other_is_away, "delete @ --yes --force" },
  { "delete", PAIR, while_other_is_away, "delete @ --data --yes --force" },
  { "undelete", BOTH, after_deletion, "undelete @" },
  { "purge", BOTH, after_deletion, "purge @ --yes" },
  { "rename", BOTH, run_anywhere, "rename @ other" },
  { "set", BOTH, run_anywhere, "set @ dead=3s --yes" },
  { "set", BOTH, run_anywhere, "set dead=2s --yes" },
  { "apply", BOTH, run_anywhere, "apply --new-keys --yes" },
  { "finish", BOTH, run_anywhere, "finish" },
  { "host add", BOTH, add_host, "--yes" },
  { "host add", CLUSTER, add_host, "--room=witness --yes" },
  { "host set", CLUSTER, await_separation, "" },
  { "host repair", BOTH, run_anywhere, "host repair --yes" },
  { "host remove", CLUSTER, remove_host, "--yes" },
  { "host remove", CLUSTER, remove_lost_host, "--yes" },
  { "host remove", CLUSTER, remove_lost_host, "--force --yes" },
  { "host maintenance", BOTH, run_for_host, "host maintenance --timeout=60" },
  { "move", CLUSTER, run_for_host, "move @ --from=" },
  { "move", CLUSTER, move_to_other_pool, "move @ --pool=" },
  { "move", CLUSTER, await_rebuild, "" },
  { "rebalance", CLUSTER, run_for_host,
    "rebalance --yes --timeout=60 --from=" },
  { "rebalance pause", CLUSTER, run_anywhere, "rebalance pause" },
  { "rebalance resume", CLUSTER, run_anywhere, "rebalance resume" },
  { "rebalance cancel", CLUSTER, run_anywhere, "rebalance cancel" },
  { "jobs cancel", CLUSTER, cancel_job, "jobs cancel" },
  { "pool add", PAIR, run_anywhere, "pool add fast " SPARE_MOUNT },
  { "pool remove", PAIR, run_anywhere, "pool remove " NAMED_POOL },
  { "pool replace", BOTH, replace_pool, "--timeout=100" },
  { "pool replace", PAIR, replace_dead_disk, "--timeout=100" },
  { "witness add", PAIR, install_witness, "witness add" },
  { "witness replace", PAIR, install_witness, "witness replace" },
  { "witness remove", PAIR, run_anywhere, "witness remove --yes" },
  { "setup", PAIR, set_up_again, "--yes" },
  { "teardown", PAIR, run_anywhere, "teardown --yes" },
  { "restart", BOTH, run_at_copy, "restart @" },
  { "upgrade", BOTH, run_at_copy, "upgrade @" },
  { "upgrade", BOTH, run_anywhere, "upgrade --hosts" },
  { "switchover", BOTH, run_at_copy, "switchover @" },
  { "pause", BOTH, run_at_copy, "pause @" },
  { "resume", BOTH, run_at_copy, "resume @" },
};

enum { OPERATIONS = sizeof operations / sizeof operations[0] };

/* These commands change something too, but the model lacks what they need.  A
 * name stands for its subcommands as well.
 */
static const char *const unmodelled[] = {
  /* The loss of a host of a pair, and other sites. */
  "witness recover",
  "mirror",
  /* Devices and holders. */
  "attach",
  "detach",
  "take",
  "release",
  /* Requests that a modelled node answers only in part. */
  "resize",
  "restore",
  "snapshot",
  "verify",
  "promote",
  "discard",
  "resync",
};

static bool
is_listed (const struct duetctl_command *one)
{
  for (size_t i = 0; i < OPERATIONS; i++)
    if (is_word (operations[i].command, one->name))
      return true;
  for (size_t i = 0; i < sizeof unmodelled / sizeof unmodelled[0]; i++)
    if (commands_is_of (one, unmodelled[i]))
      return true;
  return false;
}

static void
check_list (void)
{
  for (const struct duetctl_command *one = duetctl_commands; one->name != NULL;
       one++)
    require (audit_only_reads (one) || is_listed (one),
             "meeting: the list of operations lacks %s", one->name);
}

/* Takes the lowest digit from *NUMBER.  The base is the number of operations
 * that this world has.
 */
static const struct listed_operation *
choose (uint64_t *number)
{
  const struct listed_operation *own[OPERATIONS] = {};
  size_t count = 0;

  for (size_t i = 0; i < OPERATIONS; i++)
    if ((operations[i].worlds & (world.is_pair ? PAIR : CLUSTER)) != 0)
      own[count++] = &operations[i];
  size_t digit = *number % count;

  *number /= count;
  return own[digit];
}

/* Returns the first operation whose command is TEXT, or whose words are. */
static const struct listed_operation *
find (const char *text)
{
  const struct listed_operation *one = operations;

  while (!is_word (one->command, text) && !is_word (one->words, text))
    one++;
  return one;
}

static struct process *
start (const struct listed_operation *chosen)
{
  const char *words = chosen->words;
  const char *at = strchr (words, '@');

  return chosen->start (at == NULL ? words
                                   : files_text ("%.*s%s%s", (int) (at - words),
                                                 words, subject.name, at + 1));
}

/* ---------------------------------------------------------------- a meeting */

/* Most operations have a few steps, and a change of hosts has some hundred. */
static void
pass_steps (void)
{
  world.is_stepping = true;
  for (unsigned steps = pick (2u << pick (8));
       steps > 0 && (command_any_runs () || queue_find_busy_job () != NULL);
       steps--)
    process_await (&world.is_stepping, 200);
  world.is_stepping = false;
}

static void
kill_command (struct process *process)
{
  trace ("KILLED: %s", process->job->line);
  process_kill (process);
}

static void
interrupt (struct process *first, struct process *second)
{
  struct process *victim = pick (2) ? first : second;
  unsigned fault = pick (4);

  if (fault == 1 && victim != NULL && !victim->is_done)
    kill_command (victim);
  else if (fault >= 2) {
    struct host *host = fault == 2 && victim != NULL ? victim->host
                                                     : own_host ();

    world_cut_power (host, pick (60 * SECOND));
    process_sleep (pick (60 * SECOND));
  }
}

/* No advice ends a pause, because the administrator has wanted it. */
static void
end_pause (void)
{
  process_sleep (5 * SECOND);
  host_foreach (host)
    for (int i = 0; i < NODES_MAX && is_recorded_host (host); i++)
      if (host->nodes[i] != NULL && host->nodes[i]->is_paused)
        command_await (command (host, "resume %s", host->nodes[i]->name));
}

static void
meet (struct node *node, const struct listed_operation *one,
      const struct listed_operation *other)
{
  snprintf (subject.name, sizeof subject.name, "%s", node->name);
  subject.volume = node->volume;
  subject.hosts[0] = node->host;
  subject.hosts[1] = node->peer->host;
  subject.pool = pools_index (node->file);
  world_write (node->volume);
  struct process *first = start (one);

  pass_steps ();
  struct process *second = start (other);

  pass_steps ();
  interrupt (first, second);
  recovery_end_faults ();
  end_pause ();
}

void
meet_other_operation (struct node *node)
{
  uint64_t number = world.seed;
  const struct listed_operation *one = choose (&number);

  check_list ();
  meet (node, one, choose (&number));
}

/* Only a few steps of these two can go wrong, so they get more seeds. */
void
purge_and_undelete (struct node *node)
{
  const struct listed_operation *both[] = { find ("purge"), find ("undelete") };

  meet (node, both[world.seed % 2], both[1 - world.seed % 2]);
}

/* The same for other meetings that have once gone wrong in a pair. */
void
repeat_bad_meetings (struct node *node)
{
  static const char *const bad[][2] = {
    { "rename", "delete @ --yes" },
    { "delete @ --yes", "rename" },
    { "rename", "create other 1M" },
    { "host add", "delete @ --yes" },
  };
  const char *const *both = bad[world.seed % (sizeof bad / sizeof bad[0])];

  meet (node, find (both[0]), find (both[1]));
}
