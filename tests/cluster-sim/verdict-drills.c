/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-drills.c: the drills (drills.c) that check what "duetctl health" says
 * on each host: nothing during planned work, and one cause after one fault.
 */
#include "admin.h"
#include "queue.h"

enum { FOREVER_MS = 100000 * SECOND };

static bool is_watching;

/* Returns "KIND: SUBJECT; " for each problem, or "" if all is well.  Returns
 * NULL if HOST has lost its power.  The caller frees the result.
 */
static char *
ask_causes (struct host *host)
{
  struct process *health = process_start (
    host, program_duetctl, WORDS ("duetctl", "health", "--json"));

  process_join (health);
  CLEANUP_FREE char *output = pipe_take (health->output);
  json_auto_t *verdict = json_loads (output, 0, NULL);
  char *causes = verdict != NULL ? strdup ("") : NULL;

  require (verdict != NULL || !host->is_on, "verdict: %s", output);
  list_foreach (problem, json_object_get (verdict, "problems")) {
    trace ("PROBLEM on %s: %s", host->name, text_at (problem, "text"));
    format_append (&causes, "%s: %s; ", text_at (problem, "kind"),
                   text_at (problem, "subject"));
  }
  return causes;
}

/* ------------------------------------------------------------- planned work */

static int
watch (struct process *process)
{
  for (; is_watching; process_sleep (pick (pick (2) ? 100 : SECOND))) {
    CLEANUP_FREE char *causes = ask_causes (process->host);

    require (causes == NULL || causes[0] == '\0', "calm: %s reports %s",
             process->host->name, causes);
  }
  return EXIT_OK;
}

static void
begin_watching (void)
{
  is_watching = true;
  host_foreach (host)
    process_start (host, watch, NULL);
}

/* The reports from the time of the work are still there for a while. */
static void
end_watching (void)
{
  process_sleep (15 * SECOND);
  is_watching = false;
}

void
calm_move (struct node *node)
{
  begin_watching ();
  command_expect_success (command (any_running_host (), "move %s --from=%s",
                                   node->name, node->host->name));
  end_watching ();
}

void
calm_rebalance (struct node *node)
{
  begin_watching ();
  queue_follow_guest (node);
  end_watching ();
}

void
calm_maintenance (struct node *node)
{
  struct host *host = node->host;

  begin_watching ();
  command_expect_success (
    command (any_running_host (), "host maintenance %s", host->name));
  world_cut_power (host, pick (20 * SECOND));
  process_sleep (25 * SECOND);
  command_expect_success (
    command (any_running_host (), "host maintenance --wait"));
  end_watching ();
}

/* As in an upgrade, one host follows the other. */
void
calm_restarts (struct node *node)
{
  struct host *hosts[] = { node->host, node->peer->host };
  const char *name = node->volume->name;

  begin_watching ();
  for (size_t i = 0; i < CONF_NODES; i++)
    command_expect_success (command (hosts[i], "restart %s", name));
  command_expect_success (
    command (any_running_host (), "set %s dead=3s --yes", name));
  end_watching ();
}

void
calm_switchover_and_snapshot (struct node *node)
{
  begin_watching ();
  command_expect_success (command (node->host, "switchover %s", node->name));
  node->volume->snapshots[0] = splitmix_next (&world.random) | 1;
  node_snapshot_create (node, "daily", node->volume->snapshots[0]);
  end_watching ();
}

void
calm_deletion (struct node *node)
{
  begin_watching ();
  command_expect_success (
    command (any_running_host (), "delete %s --data --yes", node->name));
  end_watching ();
}

/* ---------------------------------------------------------------- one fault */

/* The reports need some time.  Rebuilds begin meanwhile, and change nothing. */
static void
expect_one_cause (const char *cause)
{
  uint64_t until_ms = world.now_ms + 80 * SECOND;

  for (process_sleep (45 * SECOND); world.now_ms < until_ms;
       process_sleep (pick (10 * SECOND)))
    host_foreach (host) {
      CLEANUP_FREE char *causes = host->is_on ? ask_causes (host) : NULL;

      require (causes == NULL || is_word (causes, cause),
               "cause: %s reports \"%s\" instead of \"%s\"", host->name, causes,
               cause);
    }
  recovery_end_faults ();
}

void
name_dead_host (struct node *node)
{
  struct host *host = node->host;

  world_cut_power (host, 100 * SECOND);
  expect_one_cause (files_text ("node down: %s; ", host->name));
}

void
name_dead_disk (struct node *node)
{
  struct host *host = node->host;
  int pool = pools_index (node->file);

  pools_break (host, pool, DISK_DEAD, FOREVER_MS);
  expect_one_cause (
    files_text ("pool failed: pool %s on %s; ", pools_name (pool), host->name));
}
