/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-refill.c: the nodes do the work, so this command can end at any time.
 */
#include "pool-refill.h"

#include "base/clock.h"
#include "duetctl/host/await.h"
#include "duetctl/host/files.h"
#include "duetctl/host/pool.h"
#include "duetctl/output/waiting.h"
#include "pool-copies.h"

enum {
  POLL_MS = 500,
  STALL_MS = 60000,     /* the longest wait for a node that receives nothing */
  FULL_STALL_MS = 5000, /* the same for snapshots, once the disk was full */
};

bool
pool_refill_start (const struct volumes *volumes)
{
  bool done = true;

  for (size_t i = 0; i < volumes->count; i++) {
    const char *name = volumes->list[i].name;
    AUTO (node_status, status) = volume_ask_status (name,
                                                    volumes->list[i].conf);

    if (nodes_is_enabled (name))
      done &= pool_prepare_unit (name) &&
        units_run_job (status.state.state == STATE_FAILED ? "restart" : "start",
                       "duet", name);
  }
  return done;
}

struct refill {
  struct strings lost;
  struct counts active_ms; /* by name: when the node was last receiving */
  struct flags ended;      /* by name: true if the copy is complete */
  bool lacks_room;
  struct progress progress;
};

/* Without an arbiter, an idle peer waits for a client to choose its copy.  The
 * command has checked that the old disk is not newer, or the user has given
 * that disk up.
 */
static void
promote_peer (const struct volume *volume)
{
  remote_run_quietly (volume_via (volume->conf),
                      volume_other_node (volume->conf),
                      WORDS ("promote", "--force", volume->name));
}

static void
end_volume (struct refill *refill, const char *name,
            const struct node_status *status, bool is_complete)
{
  terminal_clear_line ();
  if (is_complete)
    printf ("%s: both copies are in sync, with all snapshots\n", name);
  else if (status->state.is_in_sync)
    complain ("%s is not refilled: some snapshots do not arrive (%s).  For the "
              "cause, run: duetctl status %s",
              name, status->snapshots.single_names, name);
  else
    complain ("%s is not refilled: %s.", name,
              status->exists ? REASON_OF (status) : "its node does not answer");
  flags_put (&refill->ended, name, is_complete);
}

/* Returns the bytes that the volume of STATUS still has to get. */
static uint64_t
bytes_left (const struct node_status *status)
{
  uint64_t done, total;

  if (node_status_resync (status, &done, &total))
    return total - done;
  return status->state.is_in_sync ? 0 : status->size_bytes;
}

static void
poll_volume (struct refill *refill, const struct volume *volume)
{
  const char *name = volume->name;
  AUTO (node_status, status) = volume_ask_status (name, volume->conf);
  const struct node_state node = status.state;
  bool is_active = status.snapshots.receiving != NULL ||
    (node.state == STATE_SYNCING && node.is_connected);
  uint64_t stall_ms = node.is_in_sync && refill->lacks_room ? FULL_STALL_MS
                                                            : STALL_MS;
  bool lacks_room = status.reason == REASON_DATA_NO_SPACE ||
    status.reason == REASON_METADATA_FULL;

  refill->progress.total_bytes += status.size_bytes;
  if (vector_find (refill->ended, key, name) != NULL)
    return;
  refill->progress.left_bytes += bytes_left (&status);
  uint64_t *active_ms = lists_count (&refill->active_ms, name, clock_ms ());

  if (is_active)
    *active_ms = clock_ms ();
  if (status.reason == REASON_BLANK_HERE_NOT_CHOSEN &&
      conf_find (volume->conf, "etcd") == NULL)
    promote_peer (volume);
  if (await_two_copies (&node))
    end_volume (refill, name, &status, true);
  else if (lacks_room || status.reason == REASON_VOLUME_LOST ||
           clock_ms () > *active_ms + stall_ms) {
    refill->lacks_room |= lacks_room;
    end_volume (refill, name, &status, false);
  }
}

/* Returns the result, or -1 while a copy is being filled.  The volumes are
 * listed each time, because a cluster can rename or move them meanwhile.
 */
static int
poll_pool (struct refill *refill, const struct volume_conf *pair,
           const char *pool)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  char mount[POOL_PATH];
  bool waits = false, has_failed = false;

  if (!pool_copies_list (pair, pool, mount, &volumes))
    return EXIT_REFUSED;
  refill->progress.total_bytes = refill->progress.left_bytes = 0;
  for (size_t i = 0; i < volumes.count; i++) {
    const char *name = volumes.list[i].name;

    if (volumes.list[i].conf->node_count < CONF_NODES ||
        !nodes_is_enabled (name))
      continue;
    poll_volume (refill, &volumes.list[i]);
    waits |= vector_find (refill->ended, key, name) == NULL;
    has_failed |= !flags_is_set (refill->ended, name) &&
      !lists_has_text (refill->lost, name);
  }
  if (waits || !has_failed)
    return waits ? -1 : EXIT_OK;
  return refill->lacks_room ? POOL_REFILL_NO_ROOM : EXIT_REFUSED;
}

int
pool_refill_await (const struct volume_conf *pair, const char *pool,
                   struct strings lost)
{
  struct refill refill = { .lost = lost };
  int status;

  printf ("pool %s: the nodes refill the new disk.\n", pool);
  waiting_set_step ("refilling the pool %s", pool);
  progress_watch_interrupt ();
  while ((status = poll_pool (&refill, pair, pool)) == -1 &&
         !run_timed_out ()) {
    progress_show (&refill.progress,
                   refill.progress.left_bytes > 0 ? "refill" : "snapshots");
    progress_check_interrupt ("the nodes continue in the background.  To wait "
                              "for them, run the command again.");
    run_sleep_ms (POLL_MS);
  }
  terminal_clear_line ();
  counts_clear (&refill.active_ms);
  flags_clear (&refill.ended);
  return status != -1 ? status : EXIT_TIMEOUT;
}
