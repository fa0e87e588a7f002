/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-moves.c: the drills in which a volume moves to another pool.
 */
#include "pool-moves.h"

#include "admin.h"
#include "queue.h"

enum { PATIENCE_MS = 900 * SECOND };

const char *
pool_moves_pool_on (const json_t *entry, const char *id)
{
  const json_t *pools = json_object_get (entry, "pools");

  return has_key (pools, id) ? text_at (pools, id) : text_at (entry, "pool");
}

const char *
pool_moves_other (const struct model_volume *volume)
{
  return pools_name (volume == NULL ||
                     !text_is (entry_of (volume), "pool", NAMED_POOL));
}

/* A disk of Proxmox VE must stay in its pool. */
static bool
may_move (const struct model_volume *volume)
{
  if (names_guest (volume->name) == 0)
    return true;
  require (command_await (command (any_running_host (), "move %s --pool=%s",
                                   volume->name, pool_moves_other (volume))) ==
             EXIT_REFUSED,
           "pool: %s leaves its storage", volume->name);
  return false;
}

/* Returns when the job is stored. */
static struct process *
queue_move (const struct model_volume *volume, const char *pool)
{
  struct process *move = command (any_running_host (), "move %s --pool=%s",
                                  volume->name, pool);

  while (move->job->recorded_job == 0) {
    require (!move->is_done, "status: move queues nothing: %s",
             move->job->output.bytes);
    process_sleep (1);
  }
  return move;
}

static void
await_first_copy (const struct model_volume *volume, const char *pool)
{
  for (uint64_t until_ms = world.now_ms + PATIENCE_MS;
       !text_is (entry_of (volume), "pool", pool); process_sleep (1))
    require (world.now_ms < until_ms, "unattended: %s does not reach %s",
             volume->name, pool);
}

static void
await_jobs (void)
{
  for (uint64_t until_ms = world.now_ms + PATIENCE_MS;
       queue_find_busy_job () != NULL; process_sleep (SECOND))
    require (world.now_ms < until_ms, "unattended: a job does not end");
}

/* A fault can make the move fail.  The job then says so, and the same command
 * completes it.
 */
static void
expect_in_pool (const struct model_volume *volume, const struct process *move,
                const char *pool)
{
  await_jobs ();
  const json_t *job = queue_find_job (world.record, move->job->recorded_job);

  if (count_of (job, "failed") > 0) {
    recovery_follow_advice ();
    process_sleep (15 * SECOND);
    command_expect_success (
      command_start (any_running_host (), move->job->line));
  }
  require (text_is (entry_of (volume), "pool", pool) &&
             !has_key (entry_of (volume), "pools"),
           "pool: %s has a copy outside %s", volume->name, pool);
}

/* The volume moves there and back. */
void
move_to_pool (struct node *node)
{
  struct model_volume *volume = node->volume;
  struct host *hosts[] = { node->host, node->peer->host };

  if (!may_move (volume))
    return;
  node_snapshot_create (node, "daily", splitmix_next (&world.random) | 1);
  for (int round = 0; round < 2; round++) {
    const char *pool = pool_moves_other (volume);
    struct process *move = queue_move (volume, pool);
    struct host *host = hosts[pick (2)];
    unsigned fault = pick (4);

    if (pick (2))
      await_first_copy (volume, pool);
    process_sleep (pick (pick (2) ? 300 : 3 * SECOND));
    world_write (volume);
    if (fault == 0)
      command_expect_success (move);
    else if (fault == 1 && !move->is_done)
      process_kill (move);
    else if (fault == 2 && queue_find_unit (host, volume) != NULL)
      process_kill (queue_find_unit (host, volume));
    else if (fault == 3)
      world_cut_power (host, pick (10 * SECOND));
    expect_in_pool (volume, move, pool);
    recovery_follow_advice ();
    process_sleep (15 * SECOND);
  }
}

/* Either copy is rebuilt elsewhere, and the job goes on. */
void
lose_host_between_pools (struct node *node)
{
  struct model_volume *volume = node->volume;
  struct host *host = pick (2) ? node->host : node->peer->host;
  const char *pool = pool_moves_other (volume);

  if (!may_move (volume))
    return;
  struct process *move = queue_move (volume, pool);

  await_first_copy (volume, pool);
  process_sleep (pick (2 * SECOND));
  world_write (volume);
  world_cut_power (host, 300 * SECOND);
  process_sleep (310 * SECOND);
  expect_in_pool (volume, move, pool);
}

/* The files on a dead disk must not keep a copy in another pool from its host.
 */
void
return_in_other_pool (struct node *node)
{
  const struct model_volume *volume = node->volume;
  struct host *host = node->host, *other = node->peer->host;

  if (!may_move (volume))
    return;
  pools_break (host, pools_index (node->file), DISK_DEAD, 10 * PATIENCE_MS);
  process_sleep (PATIENCE_MS);
  command_expect_success (command (other, "move %s --pool=%s", volume->name,
                                   pool_moves_other (volume)));
  command_expect_success (
    command (other, "move %s --to=%s", volume->name, host->name));
  command_expect_success (
    command (other, "move %s --from=%s", volume->name, host->name));
  disk_foreach (file, host->disk)
    require (!ends_with (file->path, "." COPY_SUPERSEDED), "pool: %s keeps %s",
             host->name, file->path);
  recovery_end_faults ();
}

bool
pool_moves_stop_halfway (struct node *node)
{
  const struct model_volume *volume = node->volume;
  const char *pool = pool_moves_other (volume);

  if (!may_move (volume))
    return false;
  const struct process *move = queue_move (volume, pool);

  await_first_copy (volume, pool);
  command_await (command (any_running_host (), "jobs cancel %" PRIu64,
                          move->job->recorded_job));
  process_sleep (30 * SECOND);
  return has_key (entry_of (volume), "pools");
}
