/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * replace.c: changes one of the two hosts of a volume.
 *
 * The host that keeps its copy restarts its node with the next placement=
 * first.  From then on, the former peer cannot connect.  The record changes
 * only if that node is still the only member.  So a superseded copy is never a
 * current one.  After an interruption, sync.c cancels the change before it
 * undoes the restart.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/decide/rooms.h"
#include "duetctl/history/history.h"
#include "duetctl/run/reach.h"
#include "queue.h"
#include "spares.h"

#define SCAN_FILE(key) files_text ("/run/duet-scan/%s.json", key)

enum { SERVE_MS = 10000, POLL_MS = 20, SCAN_MS = 5000 };

/* How far this host has read its copy of that serial. */
struct scan {
  uint64_t serial, offset;
};

#define SELF scan
static SCHEMA_STRUCT (scan, OBJECT, FIELD (serial, "serial"),
                      FIELD (offset, "offset"));
#undef SELF

/* A spare gives its room to the next copy only if all data of this host's copy
 * can be read.  Continues that test until UNTIL_MS, and sets *IS_DONE.
 */
static bool
scan_source (const struct cluster *cluster, const char *key, uint64_t until_ms,
             bool *is_done)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  CLEANUP_FREE char *file = view_own_file (cluster, entry, entry->name);
  struct scan scan = {};

  files_load (SCAN_FILE (key), AS (scan, &scan));
  if (scan.serial != entry->serial)
    scan = (struct scan){ .serial = entry->serial };
  bool good = copy_files_scan (file, &scan.offset, until_ms);

  *is_done = scan.offset == INT64_MAX;
  if (!good)
    return fail_advising (
      false, ADVISE ({ ADVICE_FREE_POOL, "" }),
      "A superseded copy may have these blocks, and no other host has space.");
  return files_save (SCAN_FILE (key), AS (scan, &scan));
}

/* Allows the new host to delete its spares, if it needs their room. */
static bool
note_eviction (struct cluster *cluster, const struct place_volume *volume,
               const struct replacement *change)
{
  bool is_done;

  if (!place_needs_eviction (&cluster->view, volume, change->to))
    return true;
  if (!scan_source (cluster, change->key, 0, &is_done) || !is_done)
    return fail_with (false, "%s has too little space now.  Try again.",
                      view_name (cluster, change->to));
  cluster_find_entry (cluster, change->key)->evicts = change->serial;
  return true;
}

/* If the user takes a working copy out of its room, it must not return by
 * itself, perhaps to a disk that is about to be exchanged.
 */
static bool
stays_in_room (const struct place_view *view, const struct place_volume *volume,
               const struct replacement *change)
{
  enum queue_kind kind = change->claim->kind;

  return (kind == QUEUE_FOR_MOVE || kind == QUEUE_FOR_REBALANCE) &&
    volume->has_two_members &&
    rooms_are_same (view->hosts, place_peer (volume, change->from),
                    change->to) &&
    (volume->stays_in_room ||
     (!rooms_has_both (view, volume) && !volume->changes_pool));
}

static bool
reserve (struct cluster *cluster, void *argument)
{
  struct replacement *change = argument;
  const struct place_volume *volume = view_volume (cluster, change->key);
  struct cluster_entry *entry = cluster_find_entry (cluster, change->key);
  int me = view_index (cluster, cluster->me);

  if (!queue_claim_holds (&cluster->record, change->claim))
    return fail_with (false, "the move was cancelled.");
  if (volume == NULL || !place_has_copy (volume, me) ||
      !place_has_copy (volume, change->from) ||
      !view_has_name (cluster, change->key))
    return fail_with (false, "the volume has changed meanwhile: duetctl list.");
  /* A rebuild takes the place of a move whose host is lost. */
  if (change->from == me && entry->next.exists)
    return fail_with (false, "one of its copies is being moved.  Try later.");
  /* A maintenance may have begun since the command has asked the gate.  If its
   * host is down already, the gate names another obstacle first.
   */
  int keeper = place_peer (volume, me);

  if (change->from == me && keeper != NO_HOST &&
      cluster->view.hosts[keeper].is_in_maintenance &&
      !view_check_move (cluster, volume, me))
    return false;
  change->to = view_choose (cluster, volume, change->from, change->to);
  change->serial = cluster->record.revision;
  entry->is_filling = true;
  entry->filling_bytes = volume->bytes[me];
  const char *pool = files_text ("%s", view_pool (cluster, volume));

  cluster_next_clear (&entry->next);
  entry->next = (struct cluster_next){ .exists = true,
                                       .serial = change->serial };
  if (strcmp (pool, entry->pool) != 0)
    snprintf (entry->next.pool, POOL_NAME, "%s", pool);
  entry->next.stays_in_room = stays_in_room (&cluster->view, volume, change);
  strcpy (entry->next.owner, cluster->me);
  snprintf (entry->next.from, ID_TEXT, "%s", view_host (cluster, change->from));
  snprintf (entry->next.to, ID_TEXT, "%s", view_host (cluster, change->to));
  return change->to != NO_HOST && note_eviction (cluster, volume, change);
}

char *
replace_name_target (const struct cluster *cluster,
                     const struct replacement *change)
{
  const struct cluster_entry *entry = cluster_entry (cluster, change->key);
  const char *pool = entry_next_pool (entry);
  const char *host = cluster_host_name (cluster, entry->next.to);

  if (strcmp (pool, cluster_record_pool_on (entry, entry->next.from)) == 0)
    return format_text ("%s", host);
  return format_text ("%s (pool %s)", host, pool);
}

bool
replace_begin (struct cluster *cluster, struct replacement *change)
{
  if (!cluster_update (cluster, reserve, change))
    return false;
  const struct cluster_entry *entry = cluster_entry (cluster, change->key);
  const char *from = entry->next.from;
  CLEANUP_FREE char *target = replace_name_target (cluster, change);

  history_note (strcmp (from, cluster->me) == 0 ? KIND_MOVE : KIND_REBUILD,
                entry->name, "begun: a new copy on %s%s%s", target,
                from[0] != '\0' ? " replaces the one on " : "",
                from[0] != '\0' ? cluster_host_name (cluster, from) : "");
  return true;
}

/* Returns the hosts after CHANGE, or none if it was cancelled. */
static struct counts
next_hosts (const struct cluster *cluster, const struct replacement *change)
{
  const struct cluster_entry *entry = cluster_entry (cluster, change->key);
  struct counts hosts = {};

  if (entry->next.serial != change->serial)
    complain ("another change of the volume was faster.");
  else if (entry_has_host (entry, cluster->me)) {
    lists_count (&hosts, cluster->me, entry_since (entry, cluster->me));
    lists_count (&hosts, entry->next.to, change->serial);
  }
  return hosts;
}

struct commitment {
  const struct replacement *change;
  /* This node before its restart, for the replaced copy's host. */
  struct cluster_keeper keeper;
};

static void
note_keeper (struct cluster_keepers *replaced, const char *host,
             struct cluster_keeper keeper)
{
  struct cluster_keeper *old = vector_find (*replaced, host, host);

  keeper.host = lists_copy_text (host);
  if (old == NULL)
    vector_add (replaced, keeper);
  else {
    cluster_keeper_clear (old);
    *old = keeper;
  }
}

/* The volume has the pool of its newest copy. */
static void
note_pools (struct cluster_entry *entry, const char *keeper)
{
  const char *kept = files_text ("%s", cluster_record_pool_on (entry, keeper));

  if (entry->next.pool[0] != '\0')
    lists_set_text (&entry->pool, entry->next.pool);
  pairs_clear (&entry->pools);
  if (strcmp (kept, entry->pool) != 0)
    lists_set (&entry->pools, keeper, kept);
}

static bool
commit (struct cluster *cluster, void *argument)
{
  const struct commitment *commitment = argument;
  const struct replacement *change = commitment->change;
  struct cluster_entry *entry = cluster_find_entry (cluster, change->key);
  AUTO (counts, hosts) = next_hosts (cluster, change);

  if (hosts.count == 0)
    return false;
  const char *from = entry->next.from;
  const char *text = restart_applied_text (entry->name);

  note_pools (entry, cluster->me);
  counts_set (&entry->hosts, &hosts);
  if (from[0] != '\0')
    note_keeper (&entry->replaced, from, commitment->keeper);
  if (strcmp (from, entry->next.owner) == 0) {
    entry->moved.exists = true;
    entry->moved.serial = change->serial;
    strcpy (entry->moved.from, from);
  }
  entry->serial = change->serial;
  entry->stays_in_room = entry->next.stays_in_room;
  if (text != NULL) {
    free ((char *) entry->text);
    entry->text = text;
  }
  cluster_next_clear (&entry->next);
  return true;
}

static bool
await_only_member (struct cluster *cluster, const struct replacement *change)
{
  const struct cluster_entry *entry = cluster_entry (cluster, change->key);

  for (uint64_t until_ms = clock_ms () + SERVE_MS; clock_ms () < until_ms;
       run_sleep_ms (POLL_MS)) {
    AUTO (node_status, status) = volume_ask_status (entry->name, NULL);
    struct node_state node = status.state;
    struct place_generation now = { .of_node = node.generation,
                                    .is_undecided = node.awaits_generation };

    if (!node.is_serving)
      continue;
    cluster_read_generation (cluster, status.volume_id, &now);
    /* A volume with one host has no key, and no other copy. */
    if (entry->hosts.count == 1 || place_may_commit (&now, change->paused))
      return true;
  }
  return fail_with (false,
                    "%s: etcd does not confirm that %s has the only current "
                    "copy.  See: duetctl status %s",
                    entry->name, cluster_host_name (cluster, cluster->me),
                    entry->name);
}

/* The first test spares the clients a restart that would be undone. */
bool
replace_commit (struct cluster *cluster, struct replacement *change)
{
  const char *name = cluster_entry (cluster, change->key)->name;
  AUTO (counts, hosts) = next_hosts (cluster, change);

  if (!view_has_name (cluster, change->key))
    return fail_with (false, "the volume has changed meanwhile: duetctl list.");
  if (hosts.count == 0 || !await_only_member (cluster, change))
    return false;
  if (!sync_prepare_restart (cluster, change->key, hosts, change->serial))
    return false;
  struct cluster_keeper keeper = spare_answers_describe_keeper (name);
  bool restarted = sync_write_conf (cluster, change->key, name, hosts,
                                    change->serial) &&
    units_run_job ("restart", "duet", name);

  /* After a failed start, sync.c starts the node with its former peer. */
  if (!restarted)
    return false;
  restart_end (name);
  return await_only_member (cluster, change) &&
    cluster_update (cluster, commit, &(struct commitment){ change, keeper });
}

bool
replace_rebuild (struct cluster *cluster, struct replacement *change)
{
  const struct place_volume *volume = view_volume (cluster, change->key);

  if (volume != NULL && change->to != NO_HOST &&
      place_needs_eviction (&cluster->view, volume, change->to) &&
      !scan_source (cluster, change->key, UINT64_MAX, &(bool){ false }))
    return false;
  int lock = sync_lock ();
  bool done = lock != -1 && replace_begin (cluster, change) &&
    replace_commit (cluster, change);

  cleanup_close (&lock);
  return calls_sync_all (cluster, change->key) && done;
}

/* ---------------------------------------------------------------- by itself */

/* Like view_choose.  The report of a host outlasts it by some seconds. */
static int
choose_running_host (struct cluster *cluster, const struct place_volume *volume)
{
  int from = place_peer (volume, view_index (cluster, cluster->me)), to;

  while ((to = view_choose (cluster, volume, from, NO_HOST)) != NO_HOST &&
         !reach_has_ssh (calls_node (cluster, view_host (cluster, to))))
    cluster->view.hosts[to].is_up = FACT_NO;
  return to;
}

bool
replace_lost_copy (struct cluster *cluster, const struct queue_claim *claim)
{
  const char *key = claim->key;
  const struct place_volume *volume = view_volume (cluster, key);
  struct replacement change = {
    .from = place_peer (volume, view_index (cluster, cluster->me)),
    .to = choose_running_host (cluster, volume),
    .claim = claim,
  };

  if (change.to == NO_HOST)
    return false;
  snprintf (change.key, ID_TEXT, "%s", key);
  printf ("%s has lost a copy, and gets a new one on %s.\n", claim->name,
          view_name (cluster, change.to));
  return replace_rebuild (cluster, &change);
}

/* Returns the job that rebuilds the copy of VOLUME on FROM, or NULL. */
static const struct cluster_job *
find_rebuild (const struct cluster *cluster, const struct place_volume *volume,
              int from)
{
  vector_foreach (job, cluster->record.jobs)
    vector_foreach (move, job->moves)
      if (cluster_record_kind (job) == QUEUE_FOR_REBUILD &&
          strcmp (move->key, volume->key) == 0 &&
          view_index (cluster, move->from) == from)
        return job;
  return NULL;
}

/* Sets *IS_DUE if the rebuild of VOLUME has to be queued now. */
static bool
check_rebuild (struct cluster *cluster, const struct place_volume *volume,
               uint64_t until_ms, bool *is_due)
{
  const char *name = cluster_entry (cluster, volume->key)->name;
  const struct cluster_job *job = find_rebuild (
    cluster, volume, place_peer (volume, volume->source));
  int to = choose_running_host (cluster, volume);

  *is_due = false;
  if (to == NO_HOST || !restart_check (name, NULL))
    return false;
  if (job != NULL)
    return !job->is_cancelled ||
      fail_advising (
        false,
        ADVISE ({ ADVICE_REBUILD,
                  files_text ("%s --to=%s", name, view_name (cluster, to)) }),
        "job %" PRIu64 " was cancelled.", job->id);
  if (place_needs_eviction (&cluster->view, volume, to))
    return scan_source (cluster, volume->key, until_ms, is_due);
  *is_due = true;
  return true;
}

/* Adds the rebuild of VOLUME to MOVES, or to FINDINGS why it cannot begin. */
static void
plan_rebuild (struct cluster *cluster, const struct place_volume *volume,
              uint64_t until_ms, struct queued_moves *moves,
              struct findings *findings)
{
  CLEANUP_ADVICE struct advice *advice = NULL;
  bool is_due;

  complain_collect (true);
  bool good = check_rebuild (cluster, volume, until_ms, &is_due);
  CLEANUP_FREE char *why = complain_take_advised (&advice);

  complain_collect (false);
  if (!good)
    findings_advise (findings, FINDING_NOT_REBUILT, advice,
                     cluster_entry (cluster, volume->key)->name, why);
  else if (is_due)
    vector_add (moves,
                queue_edit_new_move (cluster, volume,
                                     place_peer (volume, volume->source),
                                     NO_HOST));
}

/* Such a copy never joins again, so a wait for rebuild-after= gains nothing. */
static void
report_refused_copies (struct cluster *cluster, struct findings *findings)
{
  const struct place_view *view = view_build (cluster);
  int me = view_index (cluster, cluster->me);

  for (size_t i = 0; i < view->count; i++) {
    const struct place_volume *volume = &view->volumes[i];
    int peer = place_peer (volume, me);

    if (volume->source != me || peer == NO_HOST ||
        view->hosts[peer].is_up != FACT_YES)
      continue;
    const char *name = cluster_entry (cluster, volume->key)->name;
    const char *host = view_name (cluster, peer);
    AUTO (node_status, status) = volume_ask_status (name, NULL);

    if (status.reason == REASON_OTHER_PEER_HERE ||
        status.reason == REASON_OTHER_PEER_THERE)
      findings_note (findings, FINDING_COPY_OF_OTHER_PEER, name, host);
  }
}

void
replace_queue_rebuilds (struct cluster *cluster, struct findings *findings)
{
  const struct place_view *view = view_build (cluster);
  int me = view_index (cluster, cluster->me);
  uint64_t until_ms = clock_ms () + SCAN_MS;
  AUTO (queued_moves, moves) = {};

  view_foreach (volume, view)
    if (place_is_lost (volume, me, view_rebuild_after_ms (cluster)))
      plan_rebuild (cluster, volume, until_ms, &moves, findings);
  if (moves.count > 0 && !cluster->record.is_frozen)
    queue_edit_add (cluster, QUEUE_FOR_REBUILD, moves, (struct strings){});
  if (cluster->record.exists)
    report_refused_copies (cluster, findings);
}
