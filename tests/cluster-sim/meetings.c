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
  command_await (
    command (any_running_host (), "delete %s --yes", subject.name));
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
  const char *pool = entry != NULL ? text_at (entry, "pool") : "default";

  return command (own_host (), "pool replace %s %s", pool, words);
}

static struct process *
move_to_other_pool (const char *words)
{
  return command (any_running_host (), "%s%s", words,
                  pool_moves_other (subject.volume));
}

/* In WORDS, @ stands for the volume. */
static const struct {
  const char *command; /* its name in the table of commands */
  operation *start;
  const char *words;
} operations[] = {
  { "create", run_anywhere, "create @ 1M" },
  { "delete", run_anywhere, "delete @ --data --yes" },
  { "undelete", after_deletion, "undelete @" },
  { "purge", after_deletion, "purge @ --yes" },
  { "rename", run_anywhere, "rename @ other" },
  { "set", run_anywhere, "set @ dead=3s --yes" },
  { "set", run_anywhere, "set dead=2s --yes" },
  { "apply", run_anywhere, "apply --new-keys --yes" },
  { "finish", run_anywhere, "finish" },
  { "host add", add_host, "--yes" },
  { "host add", add_host, "--room=witness --yes" },
  { "host set", await_separation, "" },
  { "host repair", run_anywhere, "host repair --yes" },
  { "host remove", remove_host, "--yes" },
  { "host remove", remove_lost_host, "--yes" },
  { "host remove", remove_lost_host, "--force --yes" },
  { "host maintenance", run_for_host, "host maintenance --timeout=60" },
  { "move", run_for_host, "move @ --from=" },
  { "move", move_to_other_pool, "move @ --pool=" },
  { "move", await_rebuild, "" },
  { "rebalance", run_for_host, "rebalance --yes --timeout=60 --from=" },
  { "rebalance pause", run_anywhere, "rebalance pause" },
  { "rebalance resume", run_anywhere, "rebalance resume" },
  { "rebalance cancel", run_anywhere, "rebalance cancel" },
  { "jobs cancel", cancel_job, "jobs cancel" },
  { "pool replace", replace_pool, "--timeout=100" },
  { "restart", run_at_copy, "restart @" },
  { "upgrade", run_at_copy, "upgrade @" },
  { "upgrade", run_anywhere, "upgrade --hosts" },
  { "switchover", run_at_copy, "switchover @" },
  { "pause", run_at_copy, "pause @" },
  { "resume", run_at_copy, "resume @" },
};

enum { OPERATIONS = sizeof operations / sizeof operations[0] };

/* These commands change something too, but the model lacks what they need.  A
 * name stands for its subcommands as well.
 */
static const char *const unmodelled[] = {
  /* Pairs, and other sites. */
  "setup",
  "teardown",
  "witness",
  "mirror",
  /* Mount points, devices and holders. */
  "pool add",
  "pool remove",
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

static struct process *
start (uint64_t number)
{
  const char *words = operations[number % OPERATIONS].words;
  const char *at = strchr (words, '@');

  return operations[number % OPERATIONS].start (
    at == NULL ? words
               : files_text ("%.*s%s%s", (int) (at - words), words,
                             subject.name, at + 1));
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
interrupt (struct process *first, struct process *second)
{
  struct process *victim = pick (2) ? first : second;
  unsigned fault = pick (4);

  if (fault == 1 && victim != NULL && !victim->is_done)
    process_kill (victim);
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

void
meet_other_operation (struct node *node)
{
  check_list ();
  snprintf (subject.name, sizeof subject.name, "%s", node->name);
  subject.volume = node->volume;
  subject.hosts[0] = node->host;
  subject.hosts[1] = node->peer->host;
  world_write (node->volume);
  struct process *first = start (world.seed);

  pass_steps ();
  struct process *second = start (world.seed / OPERATIONS);

  pass_steps ();
  interrupt (first, second);
  recovery_end_faults ();
  end_pause ();
}
