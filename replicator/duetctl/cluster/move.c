/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move.c: moves a copy to another host or pool while clients write.
 *
 * The host that gives up its copy sends the files of its node, while that node
 * stays a member.  Snapshots show what has changed meanwhile, and each round
 * sends that.  Then the node stops, and the last round follows.  For its peer,
 * the same node returns at a new address, and gets an ordinary resync.
 *
 * If these files cannot be the source (move-check.c), the node stops without
 * any round.  The new node is then blank, and the peer's resync fills it.
 */
#include "move.h"
#include "base/clock.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/change/change.h"
#include "duetctl/host/host.h"
#include "duetctl/host/await.h"
#include "spares.h"

enum {
  ATTEMPTS = 3,
  LAST_BYTES = 32 << 20, /* so few changes need no further round */
  POLL_MS = 50,
  RETRY_MS = 1000,
  SWITCH_MS = 10000,
  CONNECT_MS = 60000,
};

struct move {
  struct cluster *cluster;
  struct replacement change;
  const char *name;
  const struct conf_node *keeper; /* has the other copy */
  bool uses_other;                /* the keeper is the source */
  struct queue_claim *claim;
  bool has_read_keeper, has_warned, is_withdrawn;
  /* The present attempt. */
  int pair_lock; /* from the stop of the node until the hosts have followed */
  char *control, *other_control;
  struct transfer *transfer;
  char snapshot[CONF_HOST]; /* the newest one */
  bool releases;
  uint64_t epoch;
  enum move_verdict verdict;
  const char *why; /* for the verdict */
};

/* ----------------------------------------------------- what a move may harm */

/* RECORD is the newest one that this host knows. */
static bool
check_wanted (struct move *move, const struct cluster_record *record)
{
  if (!move->is_withdrawn && !queue_claim_holds (record, move->claim)) {
    complain ("%s: its move was cancelled.", move->name);
    move->is_withdrawn = true;
  }
  return !move->is_withdrawn;
}

/* The timer keeps this host's copy of the record up to date. */
static bool
is_still_wanted (void *opaque)
{
  struct move *move = opaque;
  AUTO (cluster_record, record) = cluster_record_load ();

  return check_wanted (move, &record);
}

/* Both nodes restart, and only a proxy connects again by itself.  NODE is the
 * one on HOST.
 */
static bool
check_direct_clients (struct move *move, const struct node_state *node,
                      const char *host)
{
  if (move->has_warned || node->direct_connections == 0)
    return true;
  if (queue_is_planned (move->claim->kind))
    return fail_with (false,
                      "%s: the move would disconnect a client without a proxy "
                      "from %s.",
                      move->name, host);
  queue_claim_report (
    move->claim,
    "%s: WARNING: the node on %s has a client without a proxy.  The end "
    "of the move disconnects such a client",
    move->name, host);
  move->has_warned = true;
  return true;
}

static bool
check_both_nodes (struct move *move)
{
  AUTO (node_status, own) = ask_status_quietly (move->control);
  AUTO (node_status, other) = ask_status_quietly (move->other_control);

  return check_direct_clients (move, &other.state, move->keeper->name) &&
    check_direct_clients (move, &own.state,
                          cluster_host_name (move->cluster, move->cluster->me));
}

/* This host has the only current copy, and the other one is given up.  If that
 * is paused, the user may want to keep its older data.
 */
static bool
warn_of_rebuild (struct move *move)
{
  AUTO (node_status, status) = volume_ask_status (move->name, NULL);

  if (status.state.is_paused)
    queue_claim_report (
      move->claim,
      "%s: WARNING: it is paused.  The move gives up the older data on "
      "%s, and ends the pause",
      move->name, view_name (move->cluster, move->change.from));
  return check_direct_clients (move, &status.state, move->keeper->name);
}

/* --------------------------------------------- on the host that is emptied */

static bool
reach_keeper (struct move *move)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (move->name);

  free (move->other_control);
  move->other_control = find_node_on (move->name, conf, move->keeper);
  return move->other_control != NULL;
}

/* Returns false if this attempt must end, and sets the verdict. */
static bool
check_source (void *opaque)
{
  struct move *move = opaque;

  if (!is_still_wanted (move))
    return false;
  AUTO (node_status, own) = ask_status_quietly (move->control);
  AUTO (snapshot_list, snapshots) = ask_snapshots_quietly (move->control);
  const struct move_state state = { .leaving = &own,
                                    .snapshots = snapshots,
                                    .epoch = move->epoch,
                                    .snapshot = move->snapshot };

  move->verdict = move_check_source (&state, &move->why);
  move->epoch = own.state.epoch;
  return move->verdict == MOVE_CONTINUE;
}

static bool
use_other (struct move *move, const char *why)
{
  move->verdict = MOVE_USE_OTHER;
  move->why = why;
  return false;
}

/* Sets the RANGES of the data file that may have changed between SINCE and the
 * snapshot UNTIL, or NULL for now.  A list of changes ends with the volume.
 * But a rollback that shrinks the volume zeroes the file beyond that end.
 */
static bool
ask_ranges (const struct move *move, const char *since, const char *until,
            struct byte_ranges *ranges)
{
  AUTO (snapshot_changes, changes) = snapshot_ask_changes (move->control, since,
                                                           until, &(int){ 0 });

  byte_ranges_set (ranges, &changes.ranges);
  vector_add (ranges, (struct byte_range){ changes.size_bytes, INT64_MAX });
  return changes.exists;
}

/* A node refuses this during some other commands.  If older snapshots have
 * content, the new one keeps their files unchanged.  Otherwise its list of
 * changes is enough.
 */
static bool
create_snapshot (struct move *move, unsigned round)
{
  char name[CONF_HOST];
  bool done = false;

  snprintf (name, sizeof name, MOVE_SNAPSHOT "%" PRIu64 "-%u",
            move->change.serial, round);
  for (int tries = 1; !done && tries <= ATTEMPTS; tries++) {
    if (tries < ATTEMPTS)
      complain_silence (true);
    done = ask_to (move->control, snapshot_request ("create", name)) == EXIT_OK;
    if (tries < ATTEMPTS)
      complain_silence (false);
    if (!done)
      run_sleep_ms (RETRY_MS);
    if (!done && !check_source (move))
      return false;
  }
  if (!done)
    return use_other (move, "no snapshot can be created to track the changes");
  strcpy (move->snapshot, name);
  return !move->releases ||
    ask_to (move->control, snapshot_request ("release", name)) == EXIT_OK;
}

static bool
send_round (struct move *move, unsigned round)
{
  char previous[CONF_HOST];
  AUTO (byte_ranges, ranges) = {};

  strcpy (previous, move->snapshot);
  if (!create_snapshot (move, round))
    return false;
  if (round > 0 && !ask_ranges (move, previous, move->snapshot, &ranges))
    return false;
  return transfer_round (move->transfer, round > 0 ? &ranges : NULL, false);
}

/* The end of a move restarts the nodes, which would interrupt a rollback.  If
 * no client writes the snapshot back, the rollback is interrupted already.
 */
static bool
await_rollback (struct move *move)
{
  for (uint64_t until_ms = clock_ms () + SWITCH_MS; check_source (move);
       run_sleep_ms (RETRY_MS)) {
    AUTO (node_status, own) = ask_status_quietly (move->control);
    AUTO (node_status, other) = ask_status_quietly (move->other_control);

    if (own.state.connections + other.state.connections > 0)
      until_ms = clock_ms () + SWITCH_MS;
    if (!own.state.is_rolling_back || clock_ms () >= until_ms)
      return true;
  }
  return false;
}

static bool
fill (struct move *move)
{
  AUTO (snapshot_list, snapshots) = ask_snapshots_quietly (move->control);
  unsigned rounds = move_check_rounds (snapshots.items);
  uint64_t left = UINT64_MAX;

  move->releases = !move_check_has_content (snapshots.items);
  for (unsigned round = 0; round == 0 || (round < rounds && left > LAST_BYTES);
       round++) {
    if (!send_round (move, round) || !await_rollback (move))
      return false;
    AUTO (snapshot_changes, changes) = snapshot_ask_changes (
      move->control, move->snapshot, NULL, &(int){ 0 });

    if (!changes.exists)
      return false;
    if (snapshot_changed_bytes (&changes) >= left)
      break;
    left = snapshot_changed_bytes (&changes);
  }
  return true;
}

/* A node refuses these requests while it waits for etcd.  A busy primary
 * ignores its backup's pause.  That attempt ends only after twice dead=, which
 * can be longer than SWITCH_MS.
 */
static bool
ask_until_accepted (const struct move *move, bool pauses)
{
  uint64_t until_ms = clock_ms () + SWITCH_MS;

  for (int tries = 0; tries < ATTEMPTS || clock_ms () < until_ms; tries++) {
    struct node_result result = pauses
      ? ask_quietly (move->control, REQUEST ("pause"), NO_STRUCT)
      : switchover_ask (move->control, "peer", false, NULL);

    if (result.exists && !result.is_refused)
      return true;
    run_sleep_ms (POLL_MS);
  }
  return false;
}

static bool
serves_alone (const struct node_state *node)
{
  return node->state == STATE_SOLO && node->is_serving;
}

/* Lets the peer continue alone.  The pause marks this copy as outdated, so that
 * neither it nor its successor can take over before a resync.
 */
static bool
pause_link (struct move *move)
{
  AUTO (node_status, own) = ask_status_quietly (move->control);

  if (!own.state.is_in_sync)
    return fail_with (false, "%s is no longer in sync: %s.", move->name,
                      REASON_OF (&own));
  ask_until_accepted (move, false);
  AUTO (node_status, before) = ask_status_quietly (move->other_control);

  if (before.state.is_in_charge && ask_until_accepted (move, true)) {
    AUTO (node_status, after) = AWAIT (.control = move->other_control,
                                       .is_over = serves_alone,
                                       .limit_ms = SWITCH_MS);
    struct node_state keeper = after.state;

    move->change.paused = keeper.generation;
    if (serves_alone (&keeper))
      return true;
  }
  return fail_with (false,
                    "%s: %s does not serve it alone.  This shows why: duetctl "
                    "switchover %s --to=%s",
                    move->name, move->keeper->name, move->name,
                    move->keeper->name);
}

/* Writes the next serial to VOLUME.conf, and then stops the node.  If the host
 * reboots now, its old node cannot connect to the peer.  Sets *RANGES to what
 * is not sent yet, unless RANGES is NULL.  "duetctl apply" and a change of
 * hosts have to wait from here on, because they would start the node again.
 */
static bool
stop_node (struct move *move, struct byte_ranges *ranges)
{
  move->pair_lock = lock_share_pair ();
  CLEANUP_CLOSE int lock = move->pair_lock != -1 ? sync_lock () : -1;

  if (lock == -1)
    return false;
  if (!cluster_read (move->cluster) ||
      !check_wanted (move, &move->cluster->record))
    return false;
  const struct cluster_entry *entry = cluster_entry (move->cluster,
                                                     move->change.key);

  if (entry->next.serial != move->change.serial)
    return fail_with (false, "%s: its move was cancelled.", move->name);
  if (!reach_keeper (move) || (ranges != NULL && !check_source (move)) ||
      !check_both_nodes (move))
    return false;
  /* If the copy stays on this host, the next serial is that of its new node.
   * No node has the one before it, because a claim precedes each change.
   */
  uint64_t serial = move->change.serial -
    (move->change.to == move->change.from);

  if (!sync_write_conf (move->cluster, move->change.key, entry->name,
                        entry->hosts, serial) ||
      !pause_link (move))
    return false;
  if (ranges != NULL && !ask_ranges (move, move->snapshot, NULL, ranges))
    return use_other (move, "its list of changes is not available");
  return units_run_job ("stop", "duet", move->name);
}

static bool
commit (const struct move *move)
{
  const struct request request = { REQ_COMMIT, .key = move->change.key,
                                   .serial = move->change.serial,
                                   .paused = move->change.paused };

  return calls_ask (move->cluster->pair, move->keeper, &request, NO_STRUCT);
}

static bool
send_files (struct move *move)
{
  AUTO (byte_ranges, ranges) = {};

  transfer_set_guard (move->transfer, check_source, move);
  if (!fill (move)) {
    /* A request may have failed for a reason that the check knows. */
    if (move->verdict == MOVE_CONTINUE)
      check_source (move);
    return false;
  }
  transfer_set_guard (move->transfer, NULL, NULL);
  return stop_node (move, &ranges) &&
    transfer_round (move->transfer, &ranges, true);
}

static bool
send_copy (struct move *move)
{
  bool done;

  if (!check_source (move) || !replace_begin (move->cluster, &move->change))
    return false;
  CLEANUP_FREE char *target = replace_name_target (move->cluster,
                                                   &move->change);

  queue_claim_report (move->claim, "%s: sending its copy from %s to %s",
                      move->name, view_name (move->cluster, move->change.from),
                      target);
  move->transfer = transfer_open (move->cluster, &move->change);
  done = send_files (move) && commit (move);
  if (transfer_is_unreadable (move->transfer))
    use_other (move, "its files cannot be read");
  if (transfer_is_full (move->transfer))
    use_other (move, "its files would fill the pool of the new host");
  transfer_close (move->transfer);
  return done;
}

/* The leaving copy stays current if it has something that the keeper lacks. */
static bool
check_keeper (const struct move *move)
{
  AUTO (node_status, own) = ask_status_quietly (move->control);
  AUTO (node_status, other) = ask_status_quietly (move->other_control);
  AUTO (snapshot_list, snapshots) = ask_snapshots_quietly (move->control);
  const struct move_state state = { .leaving = &own, .keeper = &other };
  const char *missing = move_check_missing (snapshots.items, false);
  enum gate_answer answer = GATE_ASK (
    GATE_MOVE, GATE_CURRENT, GATE_CURRENT, .has_own_snapshots = missing != NULL,
    .has_own_blocks = move_check_keeper_is_damaged (&state));

  if (answer == GATE_LAST_SNAPSHOT)
    return fail_with (
      false,
      "%s: the copy on %s lacks the snapshot %s.  Make space there, or delete "
      "that snapshot.",
      move->name, move->keeper->name, missing);
  if (answer != GATE_OPEN)
    return fail_advising (false, ADVISE ({ ADVICE_VERIFY, move->name }),
                          "%s: the copy on %s has blocks that cannot be read.",
                          move->name, move->keeper->name);
  return true;
}

static bool
rebuild_from_keeper (struct move *move)
{
  if (!check_keeper (move) || !replace_begin (move->cluster, &move->change))
    return false;
  CLEANUP_FREE char *target = replace_name_target (move->cluster,
                                                   &move->change);

  queue_claim_report (
    move->claim,
    "%s: %s sends its copy to %s, and has the only current one until "
    "that is complete",
    move->name, move->keeper->name, target);
  return stop_node (move, NULL) && commit (move);
}

/* The guests must not wait for this room until the nodes are in sync again.  If
 * a node does not answer, sync.c deletes its snapshots later.
 */
static void
delete_snapshots (const struct move *move, const char *control)
{
  if (control == NULL)
    return;
  AUTO (snapshot_list, snapshots) = ask_snapshots_quietly (control);
  char start[CONF_HOST];

  snprintf (start, sizeof start, MOVE_SNAPSHOT "%" PRIu64 "-",
            move->change.serial);
  vector_foreach (one, snapshots.items)
    if (strncmp (one->name, start, strlen (start)) == 0)
      ask_quietly (control, snapshot_request ("delete", one->id), NO_STRUCT);
}

static bool
read_keeper_once (struct move *move)
{
  if (!move->has_read_keeper)
    move->has_read_keeper = move_keeper_repair (
      move->cluster, move->claim, move->keeper, move->control,
      move->other_control, is_still_wanted, move);
  return move->has_read_keeper;
}

/* Without the lock, the last step cancels a move that has failed. */
static bool
move_from_here (struct move *move)
{
  FILE *lock = copy_files_lock (move->change.key);
  bool done;

  if (lock == NULL)
    return fail_with (false, "%s is being moved already.", move->name);
  /* A volume that no client has used has no primary, which snapshots need. */
  create_use_once (move->name);
  move->snapshot[0] = '\0';
  move->epoch = 0;
  move->pair_lock = -1;
  move->control = find_node (move->name, (char[CONF_VOLUME]){ "" });
  done = move->control != NULL && reach_keeper (move) &&
    check_both_nodes (move) && read_keeper_once (move) &&
    (move->uses_other ? rebuild_from_keeper (move) : send_copy (move));
  if (!done) {
    delete_snapshots (move, move->control);
    delete_snapshots (move, move->other_control);
  }
  fclose (lock);
  free (move->control);
  free (move->other_control);
  move->control = move->other_control = NULL;
  done = calls_sync_all (move->cluster, move->change.key) && done;
  cleanup_close (&move->pair_lock);
  return done;
}

/* Returns true if another attempt follows the one that has failed. */
static bool
prepare_next (struct move *move, int attempt)
{
  enum move_verdict verdict = move->verdict;

  move->verdict = MOVE_CONTINUE;
  if (verdict == MOVE_CONTINUE || move->is_withdrawn)
    return false;
  if (verdict == MOVE_RESTART && attempt >= ATTEMPTS)
    return fail_with (false, "%s: %s.", move->name, move->why);
  move->uses_other = verdict == MOVE_USE_OTHER;
  if (move->uses_other)
    queue_claim_report (
      move->claim, "%s: the copy on %s cannot be the source, because %s",
      move->name, cluster_host_name (move->cluster, move->cluster->me),
      move->why);
  else
    queue_claim_report (move->claim, "%s: the move begins again, because %s",
                        move->name, move->why);
  AUTO (node_status, last) = AWAIT (.volume = move->name,
                                    .is_over = await_in_sync,
                                    .limit_ms = SWITCH_MS,
                                    .has_progress = await_resync_runs);

  return true;
}

/* ------------------------------------------------------------- the new copy */

/* A keeper whose pool is full may never get the snapshots that it lacks. */
static bool
has_sent_all (const char *control, const struct node_state *node)
{
  if (!node->is_in_sync)
    return false;
  AUTO (snapshot_list, snapshots) = ask_snapshots_quietly (control);

  return snapshots.exists && move_check_missing (snapshots.items, true) == NULL;
}

/* Waits for as long as the nodes are connected. */
static bool
await_new_copy (struct move *move)
{
  uint64_t until_ms = clock_ms () + CONNECT_MS;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (move->name);
  CLEANUP_FREE char *control = find_node_on (move->name, conf, move->keeper);

  while (control != NULL && clock_ms () < until_ms) {
    AUTO (node_status, status) = ask_status_quietly (control);

    if (has_sent_all (control, &status.state))
      return true;
    if (status.state.is_connected && !status.state.lacks_etcd)
      until_ms = clock_ms () + CONNECT_MS;
    run_sleep_ms (POLL_MS);
  }
  return fail_with (false,
                    "%s: the new copy is not in sync, so the old one stays.  "
                    "See: duetctl status %s",
                    move->name, move->name);
}

static bool
has_compared (const struct node_state *node)
{
  return !node->is_verifying;
}

static bool
has_waiting_spare (const struct cluster *cluster, const char *key)
{
  AUTO (reported_spares, spares) = spares_of_cluster (cluster);

  vector_foreach (spare, spares)
    if (strcmp (spare->key, key) == 0 && spare->waits)
      return true;
  return false;
}

/* Waits until the current copies are compared, and the superseded ones are
 * deleted.  Reports those that stay.  In each round, the hosts act on the
 * reports of the previous one.
 */
static bool
await_spares (const struct move *move)
{
  enum { ROUNDS = 8 };
  struct cluster *cluster = move->cluster;
  const char *key = move->change.key;
  const char *name = files_text ("%s", cluster_entry (cluster, key)->name);
  uint64_t different_blocks = 0;

  for (int round = 0; round < ROUNDS; round++) {
    if (!calls_sync_all (cluster, key))
      return false;
    AUTO (node_status, status) = AWAIT (.volume = name, .is_on_any_host = true,
                                        .is_over = has_compared,
                                        .limit_ms = AWAIT_NO_LIMIT);

    different_blocks = status.verify.different_blocks;
    if (!has_waiting_spare (cluster, key))
      break;
  }
  AUTO (reported_spares, spares) = spares_of_cluster (cluster);

  vector_foreach (spare, spares) {
    CLEANUP_FREE char *place = spares_format (spare);

    if (strcmp (spare->key, key) == 0)
      queue_claim_report (
        move->claim,
        "%s: the old copy %s stays, because %s.  See: duetctl list", name,
        place, spare->reason);
  }
  return different_blocks == 0 ||
    fail_with (false, "%s: its current copies differ.  See: duetctl list",
               name);
}

/* A rebuild may have replaced the new copy meanwhile. */
static bool
check_result (const struct move *move)
{
  const struct queue_claim *claim = move->claim;

  return entry_has_host (cluster_entry (move->cluster, claim->key),
                         claim->to) ||
    fail_with (false, "%s: its copy has left %s again.  See: duetctl list",
               move->name, cluster_host_name (move->cluster, claim->to));
}

/* ----------------------------------------------------------- the whole move */

bool
move_check_hosts (const struct cluster *cluster,
                  const struct place_volume *volume, int from, int *to)
{
  if (!place_has_copy (volume, from))
    return fail_with (false, "%s has no copy on %s: duetctl list.",
                      cluster_entry (cluster, volume->key)->name,
                      view_name (cluster, from));
  if (!view_check_move (cluster, volume, from))
    return false;
  *to = view_choose (cluster, volume, from, *to);
  return *to != NO_HOST && calls_check_host (cluster, *to) &&
    calls_check_host (cluster, place_peer (volume, from));
}

/* The queue has judged the move by reports that can be some seconds old. */
static bool
check_runner (const struct move *move, const struct place_volume *volume)
{
  const struct cluster *cluster = move->cluster;

  move->claim->must_wait = !place_has_copy (volume, move->change.from) ||
    (!volume->has_two_members && !move->claim->gives_up) ||
    place_runner (volume, move->change.from) !=
      view_index (cluster, cluster->me);
  return !move->claim->must_wait ||
    fail_with (false, "%s: its copies have changed meanwhile.", move->name);
}

/* Returns the volume as the hosts report it now, if it can move. */
static const struct place_volume *
plan (struct move *move)
{
  struct cluster *cluster = move->cluster;
  struct replacement *change = &move->change;

  if (!calls_sync_all (cluster, change->key) ||
      !check_wanted (move, &cluster->record))
    return NULL;
  const struct place_volume *volume = view_volume (cluster, change->key);

  if (volume == NULL ||
      strcmp (cluster_entry (cluster, change->key)->name, move->name) != 0) {
    move->claim->must_wait = true;
    return fail_with (NULL, "%s was deleted or renamed meanwhile.", move->name);
  }
  change->from = view_index (cluster, move->claim->from);
  change->to = view_index (cluster, move->claim->to);
  if (!check_runner (move, volume) ||
      !move_check_hosts (cluster, volume, change->from, &change->to))
    return NULL;
  snprintf (move->claim->to, ID_TEXT, "%s", view_host (cluster, change->to));
  move->keeper = calls_node (
    cluster, view_host (cluster, place_peer (volume, change->from)));
  return volume;
}

bool
move_copy (struct cluster *cluster, struct queue_claim *claim)
{
  struct move move = { .cluster = cluster,
                       .change.claim = claim,
                       .name = claim->name,
                       .claim = claim };

  strcpy (move.change.key, claim->key);
  for (int attempt = 1;; attempt++) {
    const struct place_volume *volume = plan (&move);

    if (volume == NULL)
      return false;
    if (volume->has_two_members
          ? move_from_here (&move)
          : warn_of_rebuild (&move) && replace_rebuild (cluster, &move.change))
      break;
    if (!prepare_next (&move, attempt))
      return fail_advising (false, ADVISE ({ ADVICE_REPEAT, "" }),
                            "The move is not complete.  Check duetctl list.");
  }
  if (!await_new_copy (&move) || !await_spares (&move) || !check_result (&move))
    return false;
  queue_claim_report (claim, "%s: its copies on %s and %s are in sync.",
                      move.name, move.keeper->name,
                      cluster_host_name (cluster, claim->to));
  return true;
}
