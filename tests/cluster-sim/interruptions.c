/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * interruptions.c: runs one change of hosts, and stops it at each of its
 * phases.  There the simulator forks once for each fault and each host.  Each
 * child must get a healthy cluster by duet's advice, and the parent continues.
 */
#include <sys/wait.h>
#include <xxhash.h>

#include "admin.h"
#include "health/advice.h"

enum {
  AWAY_MS = 45 * SECOND, /* long enough for a rebuild to begin */
  LIMIT_S = 600,         /* of real time, from one interruption to the next */
};

typeof (fork) __real_fork;
typeof (waitpid) __real_waitpid;

struct interruptions interruptions = { .share = 1 };

/* The commands run on h1.  That host has a copy, and a member of etcd. */
#define h(number) (&world.hosts[(number) -1])

/* ------------------------------------------------------------------ changes */

static struct process *
add (void)
{
  return command (h (1), "host add root@%s --yes", admin_spare_host ()->name);
}

/* With two hosts, etcd lacks a member. */
static struct process *
add_member (void)
{
  h (3)->is_unwanted = true;
  command_expect_success (command (h (1), "host remove h3 --yes"));
  return add ();
}

static struct process *
remove_running (void)
{
  h (3)->is_unwanted = true;
  return command (h (1), "host remove h3 --yes");
}

static struct process *
remove_lost (void)
{
  world_lose_host (h (3));
  process_sleep (5 * SECOND);
  return command (h (1), "host remove h3 --force --yes");
}

static struct process *
repair_member (void)
{
  quorum_lose_data (h (2));
  return command (h (1), "host repair --yes");
}

static struct process *
repair_quorum (void)
{
  quorum_lose_data (h (2));
  quorum_lose_data (h (3));
  return command (h (1), "host repair --yes");
}

static struct process *
change_address (void)
{
  drills_renumber (h (2));
  drills_edit_addresses (h (1));
  return command (h (1), "apply --yes");
}

static struct process *
change_network (void)
{
  host_foreach (host)
    drills_renumber (host);
  drills_edit_addresses (h (1));
  return command (h (1), "apply --yes");
}

#define BIT(name) (1u << PHASE_##name)
#define NEW_ETCD  (BIT (INSTALLING) | BIT (FROZEN) | BIT (NODES) | BIT (STABLE))

static const struct host_change {
  const char *name;
  struct process *(*start) (void);
  int host_count;
  unsigned phases; /* a change that misses one of them tests too little */
} changes[] = {
  { "add", add, 3, BIT (LISTED) | BIT (APPLYING) | BIT (JOINING) },
  { "add-member", add_member, 3, BIT (LISTED) | BIT (JOINING) },
  { "remove", remove_running, 4, BIT (EMPTYING) | BIT (LISTED) | NEW_ETCD },
  { "remove-lost", remove_lost, 4, BIT (LISTED) | NEW_ETCD },
  { "repair-member", repair_member, 3, BIT (APPLYING) },
  { "repair-quorum", repair_quorum, 3, NEW_ETCD },
  { "address", change_address, 3, NEW_ETCD },
  { "network", change_network, 3, NEW_ETCD },
};

const char *
interruptions_change (unsigned index, int *host_count)
{
  if (index >= sizeof changes / sizeof changes[0])
    return NULL;
  *host_count = changes[index].host_count;
  return changes[index].name;
}

/* ------------------------------------------------------------------- faults */

/* Each gets the command that runs, and the host that it is about. */
typedef void fault (struct process *change, struct host *host);

static void
kill_command (struct process *change, struct host *host UNUSED)
{
  process_kill (change);
}

static void
cut_power (struct process *change UNUSED, struct host *host)
{
  world_cut_power (host, AWAY_MS);
  process_sleep (AWAY_MS);
}

static void
lose_host (struct process *change UNUSED, struct host *host)
{
  world_lose_host (host);
}

/* The administrator stays on HOST, and does not wait for the timers. */
static void
lose_and_remove (struct process *change, struct host *host)
{
  struct host *lost = change->host;
  CLEANUP_ADVICE struct advice *steps = ADVISE (
    { ADVICE_REMOVE_LOST, lost->name });
  json_auto_t *advice = findings_json_advice (steps);

  world_lose_host (lost);
  if (host == lost || host->is_unwanted || !is_recorded_host (host))
    return;
  /* With new addresses, the edit of pair.conf may be lost too. */
  if (is_word (change->job->verb, "apply"))
    drills_edit_addresses (host);
  recovery_run_advised (host, advice);
  require (!is_recorded_host (lost), "recovery: %s cannot remove %s",
           host->name, lost->name);
  /* While a running host leaves, etcd survives the loss of another one. */
  model_volume_foreach (volume)
    require (!volume->is_forced || !is_word (interruptions.change, "remove"),
             "recovery: the loss of one host needs --force");
}

static void
edit_address (struct process *change UNUSED, struct host *host)
{
  if (!is_recorded_host (host) || host->is_unwanted)
    return;
  drills_renumber (host);
  drills_edit_addresses (host);
  command_await (command (host, "apply --yes"));
}

/* A second change waits, and then finds nothing to repair. */
static void
run_beside (struct process *change, struct host *host)
{
  if (!is_recorded_host (host) || host->is_unwanted)
    return;
  command (host, "create beside 1M");
  command (host, "host repair --yes");
  command_await (change);
}

static const struct {
  const char *name;
  fault *strike;
  bool is_for_each_host;
} faults[] = {
  { "the command is killed on", kill_command, false },
  { "power cut of", cut_power, true },
  { "loss of", lose_host, true },
  { "loss of h1, and its removal on", lose_and_remove, true },
  { "new address of", edit_address, true },
  { "other commands on", run_beside, true },
};

/* ------------------------------------------------------------------ the run */

struct run {
  const struct host_change *change;
  struct process *command;
  enum phase phases[ALL_HOSTS];
  unsigned seen; /* a bit for each phase */
  uint64_t state;
  unsigned count, tried, failed;
};

/* Returns a hash of all that a change of hosts changes. */
static uint64_t
hash_state (void)
{
  uint64_t hash = number_at (world.record, "revision");

  host_foreach (host) {
    disk_foreach (file, host->disk)
      if (!starts_with (file->path, "/run/") &&
          pools_index (file->path) == -1 && !ends_with (file->path, ".new"))
        hash += XXH3_64bits_withSeed (file->inode->bytes, file->inode->size,
                                      file->hash);
  }
  return hash + world.etcd->member_count;
}

/* Returns the host whose new phase or state is to be interrupted, or NULL. */
static struct host *
find_progress (struct run *run)
{
  uint64_t state = hash_state ();
  struct host *found = interruptions.grain == AT_ALL_STEPS ? h (1) : NULL;

  if (state == run->state)
    return NULL;
  run->state = state;
  host_foreach (host) {
    enum phase *before = &run->phases[host - world.hosts];
    enum phase phase = health_find_phase (host);

    if (phase == *before || !host->is_on)
      continue;
    if (interruptions.grain != AT_FIRST_PHASES ||
        (run->seen & 1u << phase) == 0)
      found = host;
    run->seen |= 1u << phase;
    *before = phase;
  }
  return found;
}

static void
try_fault (struct run *run, size_t i, struct host *host,
           const struct host *cause)
{
  int status;

  run->count++;
  if (interruptions.only != 0 ? run->count != interruptions.only
                              : run->count % interruptions.share != 0)
    return;
  run->tried++;
  alarm (LIMIT_S);
  pid_t child = __real_fork ();

  if (child == 0) {
    alarm (LIMIT_S);
    snprintf (world.variant, sizeof world.variant,
              " --interrupt=%s --only %u (%s is %s; %s %s)", run->change->name,
              run->count, cause->name,
              phase_name (run->phases[cause - world.hosts]), faults[i].name,
              host->name);
    trace ("INTERRUPTION%s", world.variant);
    world.is_stepping = false;
    faults[i].strike (run->command, host);
    recovery_end_faults ();
    recovery_follow_advice ();
    world_end (EXIT_SUCCESS);
  }
  require (child != -1 && __real_waitpid (child, &status, 0) != -1,
           "fork has failed");
  require (!WIFSIGNALED (status), "--interrupt=%s --only %u: %s",
           run->change->name, run->count, strsignal (WTERMSIG (status)));
  run->failed += status != 0;
  if (interruptions.only != 0)
    world_end (status != 0);
}

static void
try_faults (struct run *run, const struct host *cause)
{
  for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
    host_foreach (host)
      if (faults[i].is_for_each_host ? host->is_on : host == h (1))
        try_fault (run, i, host, cause);
}

static void
create_volumes (void)
{
  process_sleep (3 * SECOND);
  command_expect_success (command (h (1), "create data 1M --to=h1,h2"));
  command_expect_success (command (h (1), "create logs 1M --to=h2,h3"));
  recovery_follow_advice ();
  model_volume_foreach (volume)
    world_write (volume);
  process_sleep (12 * SECOND);
}

int
interruptions_run (struct process *process UNUSED)
{
  struct run run = { .change = changes };

  while (!is_word (run.change->name, interruptions.change))
    run.change++;
  create_volumes ();
  run.command = run.change->start ();
  host_foreach (host)
    run.phases[host - world.hosts] = health_find_phase (host);
  world.is_stepping = true;
  while (!run.command->is_done) {
    process_await (&world.is_stepping, SECOND);
    const struct host *cause = find_progress (&run);

    if (cause != NULL)
      try_faults (&run, cause);
  }
  world.is_stepping = false;
  command_expect_success (run.command);
  recovery_follow_advice ();
  require ((run.change->phases & ~run.seen) == 0,
           "--interrupt=%s misses a phase", run.change->name);
  dprintf (STDOUT_FILENO, "%u interruptions of %s, %u failed\n", run.tried,
           run.change->name, run.failed);
  if (run.failed > 0)
    world_end (EXIT_FAILURE);
  return EXIT_OK;
}
