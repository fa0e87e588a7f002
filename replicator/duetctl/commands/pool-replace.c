/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-replace.c: "duetctl pool replace".  The first call reads and repairs the
 * copies that stay, and stops the nodes of the old disk.  A call that finds a
 * new file system refills it.  No step deletes a file, so each one can be
 * repeated or cancelled.
 */
#include "base/clock.h"
#include "base/free-space.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/host/claim.h"
#include "duetctl/host/compare.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool-replacement.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/output/waiting.h"
#include "duetctl/pair/pool-copies.h"
#include "duetctl/pair/pool-refill.h"
#include "duetctl/volume/volumes.h"
#include "duetctl/commands/answers.h"

enum { TAKEOVER_MS = 30000, POLL_MS = 500 };

struct work {
  const struct volume_conf *pair;
  const char *pool;
  char mount[POOL_PATH];
  struct volumes volumes;
  struct pool_replacement progress;
  bool will_read; /* read_copies may still repair unreadable blocks */
};

/* Returns false after printing what the volumes would lose. */
static bool
check_losses (const struct work *work)
{
  AUTO (pairs, losses) = {};
  CLEANUP_FREE char *names = NULL;
  bool is_confirmed = true;

  if (!pool_copies_find_losses (work->pair, work->pool, &work->progress,
                                work->will_read, &losses))
    return false;
  vector_foreach (loss, losses) {
    const char *name = loss->key;
    format_append (&names, "%s%s", names != NULL ? "," : "", name);
    if (!lists_has_text (work->progress.lose, name))
      is_confirmed = fail_with (false, "%s: %s.", name, loss->value);
  }
  if (!is_confirmed)
    complain ("pool %s: its disk cannot be replaced now.  Start the other "
              "hosts, and wait until duetctl list shows the copies in sync.  "
              "To give that data up instead, run: duetctl pool replace %s "
              "--lose=%s",
              work->pool, work->pool, names);
  return is_confirmed;
}

/* The peers need a moment to continue alone. */
static bool
await_peers (const struct work *work)
{
  bool are_safe;

  complain_silence (true);
  for (uint64_t until_ms = clock_ms () + TAKEOVER_MS;
       !(are_safe = check_losses (work)) && clock_ms () < until_ms;)
    run_sleep_ms (POLL_MS);
  complain_silence (false);
  return are_safe || check_losses (work);
}

/* In a cluster, volumes may have been renamed or deleted meanwhile. */
static bool
start_nodes (struct work *work)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (cluster_exists () && cluster_open (&cluster))
    sync_host (&cluster);
  volumes_free (&work->volumes);
  work->volumes = (struct volumes){ .count = 0 };
  if (pool_copies_list (work->pair, work->pool, work->mount, &work->volumes) &&
      pool_refill_start (&work->volumes))
    return true;
  return fail_with (false,
                    "pool %s: not all its nodes have started.  Fix the cause, "
                    "and run the command again.",
                    work->pool);
}

static int
cancel (struct work *work)
{
  if (!pool_replacement_end (work->pool) || !start_nodes (work))
    return EXIT_REFUSED;
  printf ("pool %s: no replacement is pending, and its nodes are started.\n",
          work->pool);
  return EXIT_OK;
}

/* Can the old disk still supply the blocks that the other copy cannot read? */
static bool
is_current (const struct work *work, const struct volume *volume)
{
  AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);

  return status.state.is_in_sync &&
    !pool_health_is_down (volume->conf, work->pool, NULL);
}

/* A bad sector of the other copy stays unnoticed until something reads it.  The
 * refill would be too late for that.
 */
static bool
read_volume (struct work *work, const struct volume *volume)
{
  const char *name = volume->name;
  const struct conf_node *peer = volume_other_node (volume->conf);
  CLEANUP_FREE char *own = volume_control (name, volume->conf);
  CLEANUP_FREE char *keeper = find_node_on (name, volume->conf, peer);
  AUTO (node_status, status) = volume_ask_status (name, volume->conf);
  struct comparison result = { .is_complete = false };

  printf ("%s: reading and repairing the copy that stays on %s\n", name,
          peer->name);
  waiting_set_step ("reading the copy of %s on %s", name, peer->name);
  /* Until a client comes, the nodes may have no primary. */
  if (!status.state.is_in_charge && !status.state.peer_is_in_charge)
    create_use_once (name);
  if (keeper != NULL)
    result = compare_copies (name, own, keeper);
  if (result.different_blocks > 0)
    return fail_with (
      false,
      "%s: its copies differ, so the old disk may have the only good "
      "content of a block.  First run: duetctl verify %s --repair "
      "--from=HOST.  To give that content up instead, add --lose=%s",
      name, name, name);
  if (result.is_complete)
    *lists_count (&work->progress.unreadable, name, 0) = result.lost_bytes;
  /* The old disk may have failed under this load. */
  return result.is_complete || !is_current (work, volume) ||
    fail_with (
           false,
           "%s: the copy on %s was not read to its end, and may have bad "
           "sectors.  Run the command again.  To take that risk instead, add "
           "--lose=%s",
           name, peer->name, name);
}

static bool
read_copies (struct work *work)
{
  work->will_read = true;
  bool are_read = check_losses (work);

  work->will_read = false;
  for (size_t i = 0; i < work->volumes.count && are_read; i++) {
    const struct volume *volume = &work->volumes.list[i];

    if (pool_copies_is_stored_in (work->mount, volume) &&
        volume_other_node (volume->conf) != NULL &&
        !lists_has_text (work->progress.lose, volume->name) &&
        is_current (work, volume))
      are_read = read_volume (work, volume);
  }
  return are_read;
}

/* Remembers which nodes and generations belong to the old disk. */
static bool
note_copies (struct work *work)
{
  struct pool_replacement *progress = &work->progress;
  AUTO (pool_copies, copies) = {};

  if (!pool_copies_describe (work->pair, work->pool, &copies))
    return false;
  vector_foreach (copy, copies) {
    if (copy->has_metadata && !lists_has_text (progress->old_nodes, copy->node))
      lists_add_text (&progress->old_nodes, "%s", copy->node);
    if (copy->generation != NULL)
      lists_set (&progress->generations, copy->name, copy->generation);
  }
  return true;
}

/* A node that is not current serves nobody, and another command may wait for
 * it.  Adds the files to close to LOCKS.
 */
static bool
claim_volumes (const struct work *work, struct numbers *locks)
{
  for (size_t i = 0; i < work->volumes.count; i++) {
    const struct volume *volume = &work->volumes.list[i];

    if (!is_current (work, volume))
      continue;
    int lock = claim_take (
      &(struct claim){ volume->name, work->pair, volume_via (work->pair) });

    if (lock == -1)
      return false;
    vector_add (locks, (uint64_t) lock);
  }
  return true;
}

static bool
stop_claimed_nodes (struct work *work)
{
  bool are_stopped = true;

  if (!note_copies (work) || !check_losses (work) ||
      !pool_replacement_save (work->pool, &work->progress))
    return false;
  for (size_t i = 0; i < work->volumes.count; i++)
    are_stopped &= pool_copies_stop_node (&work->volumes.list[i]);
  return are_stopped ||
    fail_with (false,
               "pool %s: a node may still run.  Fix the cause, and run the "
               "command again.",
               work->pool);
}

static bool
stop_nodes (struct work *work)
{
  AUTO (numbers, locks) = {};

  waiting_set_step ("stopping the nodes of the pool");
  bool are_stopped = claim_volumes (work, &locks) && stop_claimed_nodes (work);

  vector_foreach (lock, locks)
    close ((int) *lock);
  return are_stopped;
}

/* The check is repeated, because a peer may have failed just after it. */
static int
release_old_disk (struct work *work)
{
  work->progress.refills = false;
  if (!note_copies (work))
    return EXIT_REFUSED;
  if (!read_copies (work))
    return run_timed_out () ? EXIT_TIMEOUT : EXIT_REFUSED;
  /* The reading can take hours. */
  volumes_free (&work->volumes);
  work->volumes = (struct volumes){ .count = 0 };
  if (!pool_copies_list (work->pair, work->pool, work->mount, &work->volumes) ||
      !stop_nodes (work))
    return EXIT_REFUSED;
  if (!await_peers (work)) {
    cancel (work);
    return EXIT_REFUSED;
  }
  printf ("pool %s: its nodes on this host are stopped.  Unmount %s, and mount "
          "a new file system there.  Then run: duetctl pool replace %s\n"
          "To use the files that are mounted there instead, add --stop.\n",
          work->pool, work->mount, work->pool);
  return EXIT_OK;
}

/* The list shows the last report of this host. */
static void
renew_report (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (cluster_exists () && cluster_open (&cluster) && sync_host (&cluster))
    report_publish (&cluster);
}

/* This is only a warning, because a copy can need less room than its source,
 * as with compression.
 */
static void
warn_about_room (const struct work *work)
{
  uint64_t needed = pool_copies_count_missing (&work->volumes, work->pool,
                                               work->mount);
  struct free_space space;

  if (free_space_of_path (work->mount, &space) && needed > space.free_bytes)
    complain ("warning: pool %s: the new disk seems too small.  Its copies "
              "need another %s, and %s are free.",
              work->pool, SIZE_OF (needed), SIZE_OF (space.free_bytes));
}

static int
refill (struct work *work)
{
  work->progress.refills = true;
  if ((!work->progress.has_begun && !check_losses (work)) ||
      !pool_replacement_save (work->pool, &work->progress) ||
      !start_nodes (work))
    return EXIT_REFUSED;
  warn_about_room (work);
  int status = pool_refill_await (work->pair, work->pool, work->progress.lose);

  if (status == POOL_REFILL_NO_ROOM)
    return fail_with (
      EXIT_REFUSED,
      "pool %s: the new disk is full, and the copies that are in sync stay.  "
      "Make space on it, and repeat the command.  To exchange it for a larger "
      "one, first run: duetctl pool replace %s --stop",
      work->pool, work->pool);
  if (status != EXIT_OK)
    return fail_with (status,
                      "pool %s: the new disk does not have all copies yet.  "
                      "The nodes continue.  To wait again, repeat the command.",
                      work->pool);
  if (!pool_replacement_end (work->pool))
    return EXIT_REFUSED;
  renew_report ();
  printf ("pool %s: the replacement is complete.\n", work->pool);
  return EXIT_OK;
}

/* A mount of the new disk starts its nodes, so it may have copies already. */
static bool
has_old_copy (const struct work *work, struct pool_copies copies)
{
  vector_foreach (copy, copies) {
    bool is_old = work->progress.has_begun ? copy->has_metadata &&
        lists_has_text (work->progress.old_nodes, copy->node)
                                           : !copy->is_blank;

    if (is_old)
      return true;
  }
  return false;
}

static int
replace (struct work *work)
{
  struct strings pools = { &work->pool, 1 };
  struct pool_probe probe;

  if (!pool_health_check (work->pair, pools, &probe))
    return EXIT_REFUSED;
  AUTO (pool_copies, copies) = {};

  if (!pool_copies_describe (work->pair, work->pool, &copies))
    return EXIT_REFUSED;
  return pool_may_be_new (&probe, work->progress.has_begun) &&
      !has_old_copy (work, copies)
    ? refill (work)
    : release_old_disk (work);
}

static int
replace_locked (const struct command_line *line, struct work *work)
{
  AUTO (strings, lose) = is_given (line, OPTION_LOSE)
    ? lists_split (line->options[OPTION_LOSE])
    : (struct strings){};

  work->progress = pool_replacement_load (work->pool);
  vector_foreach (name, lose)
    lists_add_text (&work->progress.lose, "%s", *name);
  int status = is_given (line, OPTION_STOP) ? cancel (work) : replace (work);

  pool_replacement_clear (&work->progress);
  return status;
}

static bool
check_pool_exists (const struct volume_conf *pair, const char *pool)
{
  AUTO (strings, pools) = pool_list (pair);

  return pair != NULL &&
    (lists_has_text (pools, pool) ||
     fail_with (false, "pool %s: %s has no such pool.  See: duetctl pool list",
                pool, pair->path));
}

int
answer_pool_copies (struct request_subject *pool)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  AUTO (pool_copies, copies) = {};

  return check_pool_exists (pair, pool->name) &&
      pool_copies_describe (pair, pool->name, &copies)
    ? answers_reply (AS (pool_copies, &copies))
    : EXIT_REFUSED;
}

int
run_pool_replace (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  struct work work = { .pair = pair, .pool = line->words[0] };

  if (!check_pool_exists (pair, work.pool))
    return EXIT_REFUSED;
  setlinebuf (stdout);
  run_set_timeout (line->timeout_ms);
  CLEANUP_CLOSE int lock = task_lock (files_text (".pool-%s", work.pool),
                                      false);
  int status = lock != -1 &&
      pool_copies_list (pair, work.pool, work.mount, &work.volumes)
    ? replace_locked (line, &work)
    : EXIT_REFUSED;

  volumes_free (&work.volumes);
  return status;
}
