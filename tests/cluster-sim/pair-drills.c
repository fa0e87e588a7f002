/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-drills.c: interruptions in a pair at moments that a meeting rarely hits.
 */
#include "pair.h"

/* The purge has deleted the data on one host, but not yet its metadata. */
void
undelete_after_killed_purge (struct node *node)
{
  command_expect_success (command (any_host (), "delete %s --yes", node->name));
  disk_remove (node->host->disk, node->file);
  command_expect_success (command (any_host (), "undelete %s", node->name));
}

/* Waits until PROCESS has started the node NAME on HOST. */
static struct node *
await_node (const struct process *process, const struct host *host,
            const char *name)
{
  while (node_find (host, name) == NULL) {
    require (!process->is_done, "status: %s starts no node",
             process->job->line);
    process_sleep (1);
  }
  return node_find (host, name);
}

/* The other node then serves alone. */
void
cut_power_after_first_link (struct node *node)
{
  struct process *process = command (node->host, "create other 1M");
  const struct node *new = await_node (process, node->host, "other");

  while (new->state != NODE_IN_SYNC)
    process_sleep (1);
  world_cut_power (node->host, 20 * SECOND);
}

/* The other node runs already, and the creation cancels the undelete. */
void
create_after_killed_undelete (struct node *node)
{
  struct host *host = node->host, *other = node->peer->host;

  command_expect_success (command (host, "delete %s --yes", node->name));
  struct process *process = command (host, "undelete %s", node->name);

  await_node (process, other, node->name);
  process_kill (process);
  command_await (command (host, "create %s 1M", node->name));
}

/* Without the other host, a volume begins with a VOLUME.conf of one node. */
void
delete_after_killed_start_alone (struct node *node)
{
  struct host *host = node->host;

  world_cut_power (node->peer->host, 60 * SECOND);
  struct process *process = command (host, "create other 1M");

  await_node (process, host, "other");
  process_kill (process);
  command_expect_success (command (host, "delete other --yes"));
}
