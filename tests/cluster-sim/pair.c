/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair.c: one run of a pair.  It gets two volumes, and a drill runs.  Then the
 * administrator does what duet advises.
 */
#include "pair.h"

static const struct {
  const char *name;
  void (*run) (struct node *node);
  unsigned seeds;
} drills[] = {
  { "meet_in_pair", meet_other_operation, 64 },
  { "purge_and_undelete_in_pair", purge_and_undelete, 100 },
  { "repeat_bad_meetings_in_pair", repeat_bad_meetings, 100 },
  { "undelete_after_killed_purge_in_pair", undelete_after_killed_purge, 5 },
  { "cut_power_after_first_link_in_pair", cut_power_after_first_link, 5 },
  { "create_after_killed_undelete_in_pair", create_after_killed_undelete, 5 },
  { "delete_after_killed_start_alone_in_pair", delete_after_killed_start_alone,
    5 },
};

enum { DRILLS = sizeof drills / sizeof drills[0] };

const char *
pair_drill_name (unsigned index, unsigned *seeds)
{
  if (index >= DRILLS)
    return NULL;
  *seeds = drills[index].seeds;
  return drills[index].name;
}

static unsigned
find_drill (const char *name)
{
  unsigned index = 0;

  while (index < DRILLS && !is_word (drills[index].name, name))
    index++;
  return index;
}

bool
pair_has_drill (const char *name)
{
  return find_drill (name) < DRILLS;
}

int
pair_set_up (struct process *process UNUSED)
{
  process_sleep (SECOND);
  command_expect_success (command (world.hosts, "apply --yes"));
  if (world.host_count > CONF_NODES) {
    struct host *witness = &world.hosts[CONF_NODES];

    command_expect_success (
      command (world.hosts, "witness add root@%s --yes", witness->name));
    witness->is_unwanted = true;
  }
  command_await_all ();
  host_foreach (host)
    world_cut_power (host, 0);
  return EXIT_OK;
}

static void
create_volume_with_data (const char *name)
{
  const char *from = pick (2) ? "--from=/root/image" : "";
  const char *pool = pick (3) == 0 ? "--pool=" NAMED_POOL : "";

  command_expect_success (
    command (any_host (), "create %s 1M %s %s", name, from, pool));
  world_write (pair_health_find_node (name)->volume);
}

static void
expect_no_problem (void)
{
  host_foreach (host)
    if (is_recorded_host (host)) {
      json_auto_t *problems = pair_advice_list_problems (host);

      require (json_array_size (problems) == 0,
               "verdict: %s finds a problem in a healthy pair: %s", host->name,
               text_at (json_array_get (problems, 0), "text"));
    }
}

int
pair_run (struct process *process UNUSED)
{
  process_sleep (3 * SECOND);
  create_volume_with_data ("data");
  create_volume_with_data ("logs");
  char *problem = recovery_wait (pair_health_find_problem, 60 * SECOND);

  require (problem == NULL, "recovery: without a fault, %s", problem);
  expect_no_problem ();
  pair_rules_begin ();
  drills[find_drill (drills_wanted)].run (node_find (any_host (), "data"));
  recovery_follow_advice ();
  pair_rules_check_outcome ();
  return EXIT_OK;
}
