/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * main.c: runs seeds.  Each seed gets a process of its own, so that it starts
 * with fresh memory and static variables.
 */
#include <getopt.h>
#include <sys/wait.h>

#include "admin.h"

enum {
  DEFAULT_SEEDS = 50,
  LIMIT_S = 600, /* of real time for one seed */
};

__typeof__ (fork) __real_fork;
__typeof__ (waitpid) __real_waitpid;

/* All seeds with the same number of hosts share the setup of their cluster. */
static void
prepare_world (uint64_t seed)
{
  static struct world clusters[HOSTS_MAX + 1];
  uint64_t random = splitmix_hash (seed);
  int count = 3 + (int) (random / 16 % (random % 16 == 0 ? HOSTS_MAX - 2 : 2));

  world.seed = seed;
  if (clusters[count].host_count == 0) {
    world_create ();
    while (world.host_count < count)
      world_add_host ();
    process_schedule (admin_set_up);
    clusters[count] = world;
  }
  world = clusters[count];
  world.seed = world.pool_seed = seed;
  world.random = random;
}

static bool
run_seed (uint64_t seed)
{
  prepare_world (seed);
  pid_t child = __real_fork ();
  int status;

  if (child == 0) {
    alarm (LIMIT_S);
    process_schedule (admin_run);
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

int
main (int argc, char **argv)
{
  static const struct option options[] = {
    { "seed", required_argument, NULL, 's' },
    { "seeds", required_argument, NULL, 'n' },
    { "drill", required_argument, NULL, 'd' },
    { "host-changes", no_argument, NULL, 'h' },
    { "keep-going", no_argument, NULL, 'k' },
    { "trace", no_argument, NULL, 't' },
    { NULL, 0, NULL, 0 },
  };
  uint64_t first = 1, count = 0, done = 0, failed = 0;
  bool has_seed = false, keeps_going = false;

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
    case 'k': keeps_going = true; break;
    case 't': world.is_traced = true; break;
    default:
      fprintf (stderr,
               "usage: cluster-sim [--seed FIRST] [--seeds COUNT] "
               "[--drill NAME] [--host-changes] [--keep-going] [--trace]\n");
      return EXIT_USAGE;
    }
  if (count == 0)
    count = has_seed ? 1 : DEFAULT_SEEDS;
  for (; done < count && (failed == 0 || keeps_going); done++)
    failed += !run_seed (first + done);
  printf ("%" PRIu64 " seeds from %" PRIu64 ", %" PRIu64 " failed\n", done,
          first, failed);
  return failed > 0;
}
