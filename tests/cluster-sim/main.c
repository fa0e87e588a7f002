/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * main.c: runs seeds.  Each seed gets a process of its own, so that it starts
 * with fresh memory and static variables.  Without arguments, the program is a
 * test of `make check`.
 */
#include <getopt.h>
#include <sys/wait.h>

#include "pair.h"
#include "queue.h"
#include "rooms.h"

enum {
  DEFAULT_SEEDS = 50,
  SEEDS_PER_DRILL = 5,
#ifdef __SANITIZE_ADDRESS__
  SLOWNESS = 5, /* divides the numbers of seeds in a test */
#else
  SLOWNESS = 1,
#endif
  LONG_FACTOR = 10, /* for `make check-long` */
  LIMIT_S = 600,    /* of real time for one seed */
};

typeof (fork) __real_fork;
typeof (getenv) __real_getenv;
typeof (waitpid) __real_waitpid;

/* All seeds with the same number of hosts share their setup. */
static void
prepare_world (uint64_t seed, int count)
{
  static struct model_world setups[2][HOSTS_MAX + 1];
  bool is_pair = pair_has_drill (drills_wanted);
  struct model_world *setup = &setups[is_pair][count];

  world.seed = seed;
  if (setup->host_count == 0) {
    world_create ();
    world.is_pair = is_pair;
    while (world.host_count < count)
      world_add_host ();
    process_schedule (is_pair ? pair_set_up : admin_set_up);
    *setup = world;
  }
  world = *setup;
  world.seed = world.pool_seed = seed;
  world.random = splitmix_hash (seed);
}

static bool
run_seed (uint64_t seed, int host_count, int (*run) (struct process *))
{
  prepare_world (seed, host_count);
  pid_t child = __real_fork ();
  int status;

  if (child == 0) {
    alarm (LIMIT_S);
    process_schedule (run);
    world_end (EXIT_SUCCESS);
  }
  if (child == -1 || __real_waitpid (child, &status, 0) == -1) {
    perror ("cluster-sim");
    exit (EXIT_USAGE);
  }
  if (WIFSIGNALED (status))
    dprintf (STDOUT_FILENO, "FAILED seed %" PRIu64 ": %s\n", seed,
             strsignal (WTERMSIG (status)));
  return status == 0;
}

static int
choose_host_count (uint64_t seed)
{
  uint64_t random = splitmix_hash (seed);

  /* The third host of a pair is its witness. */
  if (pair_has_drill (drills_wanted))
    return CONF_NODES + (int) (random / 16 % 2);
  return 3 + (int) (random / 16 % (random % 16 == 0 ? HOSTS_MAX - 2 : 2));
}

/* WANTED is the name of a change, or "" for all. */
static bool
run_interruptions (uint64_t seed, const char *wanted)
{
  bool good = true, has_run = false;
  int host_count;

  for (unsigned i = 0;
       (interruptions.change = interruptions_change (i, &host_count)) != NULL;
       i++)
    if (wanted[0] == '\0' || is_word (interruptions.change, wanted)) {
      good &= run_seed (seed, host_count, interruptions_run);
      has_run = true;
    }
  if (!has_run)
    dprintf (STDERR_FILENO, "cluster-sim: there is no change %s\n", wanted);
  return good && has_run;
}

static bool
run_seeds (uint64_t first, uint64_t count, bool keeps_going)
{
  uint64_t done = 0, failed = 0;

  for (; done < count && (failed == 0 || keeps_going); done++)
    failed += !run_seed (first + done, choose_host_count (first + done),
                         pair_has_drill (drills_wanted) ? pair_run : admin_run);
  dprintf (STDOUT_FILENO,
           "%" PRIu64 " seeds from %" PRIu64 ", %" PRIu64 " failed%s%s%s%s%s\n",
           done, first, failed, drills_wanted[0] != '\0' ? ", --drill " : "",
           drills_wanted, admin_prefers_hosts ? ", --host-changes" : "",
           queue_is_used ? ", --queue" : "", rooms_are_used ? ", --rooms" : "");
  return failed == 0;
}

/* Random seeds reach only some drills, and few changes of the hosts. */
static bool
run_as_test (void)
{
  const char *is_long = __real_getenv ("LONG");
  uint64_t count = DEFAULT_SEEDS / SLOWNESS;

  interruptions.share = SLOWNESS;
  if (is_long != NULL && is_long[0] != '\0') {
    count *= LONG_FACTOR;
    interruptions.grain = AT_ALL_PHASES;
  }
  if (!run_seeds (1, count, false))
    return false;
  for (unsigned i = 0; drills_name (i) != NULL; i++) {
    drills_wanted = drills_name (i);
    unsigned seeds = is_word (drills_wanted, "follow_printed_advice")
      ? ADVICE_COUNT
      : SEEDS_PER_DRILL;

    if (!run_seeds (1, seeds / SLOWNESS, false))
      return false;
  }
  for (unsigned i = 0, seeds;
       (drills_wanted = pair_drill_name (i, &seeds)) != NULL; i++)
    if (!run_seeds (1, seeds / SLOWNESS, false))
      return false;
  drills_wanted = "";
  queue_is_used = true;
  if (!run_seeds (1, count, false))
    return false;
  rooms_are_used = true;
  if (!run_seeds (1, count, false))
    return false;
  queue_is_used = rooms_are_used = false;
  admin_prefers_hosts = true;
  return run_seeds (1, count, false) && run_interruptions (1, "");
}

int
main (int argc, char **argv)
{
  static const struct option options[] = {
    { "seed", required_argument, NULL, 's' },
    { "seeds", required_argument, NULL, 'n' },
    { "drill", required_argument, NULL, 'd' },
    { "host-changes", no_argument, NULL, 'h' },
    { "queue", no_argument, NULL, 'q' },
    { "rooms", no_argument, NULL, 'r' },
    { "interrupt", optional_argument, NULL, 'i' },
    { "all-phases", no_argument, NULL, 'p' },
    { "all-steps", no_argument, NULL, 'a' },
    { "only", required_argument, NULL, 'o' },
    { "keep-going", no_argument, NULL, 'k' },
    { "trace", no_argument, NULL, 't' },
    { NULL, 0, NULL, 0 },
  };
  uint64_t first = 1, count = 0;
  bool has_seed = false, keeps_going = false;
  const char *change = NULL;

  if (argc == 1)
    return !run_as_test ();
  for (int option;
       (option = getopt_long (argc, argv, "", options, NULL)) != -1;)
    switch (option) {
    case 's':
      first = strtoull (optarg, NULL, 10);
      has_seed = true;
      break;
    case 'n': count = strtoull (optarg, NULL, 10); break;
    case 'd': drills_wanted = optarg; break;
    case 'h': admin_prefers_hosts = true; break;
    case 'q': queue_is_used = true; break;
    case 'r': rooms_are_used = true; break;
    case 'i': change = optarg != NULL ? optarg : ""; break;
    case 'p': interruptions.grain = AT_ALL_PHASES; break;
    case 'a': interruptions.grain = AT_ALL_STEPS; break;
    case 'o': interruptions.only = (unsigned) strtoul (optarg, NULL, 10); break;
    case 'k': keeps_going = true; break;
    case 't': world.is_traced = true; break;
    default:
      fprintf (
        stderr,
        "usage: cluster-sim [--seed FIRST] [--seeds COUNT] "
        "[--drill NAME] [--host-changes] [--queue] [--rooms] "
        "[--keep-going] [--trace]\n"
        "       cluster-sim --interrupt[=CHANGE] [--all-phases | --all-steps] "
        "[--seed SEED] [--only NUMBER] [--trace]\n");
      return EXIT_USAGE;
    }
  if (change != NULL)
    return !run_interruptions (first, change);
  if (count == 0)
    count = has_seed ? 1 : DEFAULT_SEEDS;
  return !run_seeds (first, count, keeps_going);
}
