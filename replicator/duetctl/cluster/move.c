/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move.c: moves a copy to another host while clients write.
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
#include "duetctl/host/host.h"
#include "duetctl/host/await.h"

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
  const struct move_guard *guard; /* NULL: the user runs the move */
  bool has_read_keeper, has_warned, is_withdrawn;
  /* The present attempt. */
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
  if (move->guard != NULL && !move->is_withdrawn &&
      !move->guard->is_wanted (record, move->guard->argument)) {
    complain ("%s: its move has left the queue.", move->name);
    move->is_withdrawn = true;
  }
  return !move->is_withdrawn;
}

/* The timer keeps this host's copy of the record up to date. */
static bool
is_still_wanted (void *opaque)
{
  struct move *move = opaque;
  AUTO (cluster_record, record) = move->guard != NULL
    ? cluster_record_load ()
    : (struct cluster_record){};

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
  if (move->guard != NULL)
    return fail_with (false,
                      "%s: the move would disconnect a client without a proxy "
                      "from %s.",
                      move->name, host);
  printf ("%s: WARNING: the node on %s has a client without a proxy.  The end "
          "of the move disconnects such a client\n",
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

/* The move was meant for two current copies, but VOLUME has only one now. */
static bool
check_second_copy (const struct move *move, const struct place_volume *volume)
{
  if (volume->is_paused)
    return fail_with (false,
                      "%s was paused meanwhile, so its copy stays.  To go on, "
                      "first run: duetctl resume %s",
                      move->name, move->name);
  return move->guard == NULL ||
    fail_with (false, "%s is no longer in sync.", move->name);
}

/* This host has the only current copy, and the other one is given up.  If that
 * is paused, the user may want to keep its older data.
 */
static bool
warn_of_rebuild (struct move *move)
{
  AUTO (node_status, status) = volume_ask_status (move->name, NULL);

  if (status.state.is_paused)
    printf ("%s: WARNING: it is paused.  The move gives up the older data on "
            "%s, and ends the pause\n",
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
 * is not sent yet, unless RANGES is NULL.
 */
static bool
stop_node (struct move *move, struct byte_ranges *ranges)
{
  CLEANUP_CLOSE int lock = sync_lock ();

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
  if (!sync_write_conf (move->cluster, move->change.key, entry->name,
                        entry->hosts, move->change.serial) ||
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
  printf ("%s: sending its copy from %s to %s\n", move->name,
          view_name (move->cluster, move->change.from),
          view_name (move->cluster, move->change.to));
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
    return fail_with (false,
                      "%s: the copy on %s lacks the snapshot %s.  Make room "
                      "there, or delete that snapshot.",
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
  printf ("%s: %s sends its copy to %s, and has the only current one until "
          "that is complete\n",
          move->name, move->keeper->name,
          view_name (move->cluster, move->change.to));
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
      move->cluster, move->change.key, move->keeper, move->control,
      move->other_control, is_still_wanted, move);
  return move->has_read_keeper;
}

static bool
check_releases (const struct move *move)
{
  const struct cluster *cluster = move->cluster;
  const char *via = volume_via (cluster->pair);

  return request_check_release (
           via, calls_node (cluster, view_host (cluster, move->change.to))) &&
    request_check_release (via, move->keeper);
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
  move->control = find_node (move->name, (char[CONF_VOLUME]){ "" });
  done = move->control != NULL && check_releases (move) &&
    reach_keeper (move) && check_both_nodes (move) && read_keeper_once (move) &&
    (move->uses_other ? rebuild_from_keeper (move) : send_copy (move));
  if (!done) {
    delete_snapshots (move, move->control);
    delete_snapshots (move, move->other_control);
  }
  fclose (lock);
  free (move->control);
  free (move->other_control);
  move->control = move->other_control = NULL;
  return calls_sync_all (move->cluster, move->change.key) && done;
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
    printf ("%s: the copy on %s cannot be the source, because %s\n", move->name,
            cluster_host_name (move->cluster, move->cluster->me), move->why);
  else
    printf ("%s: the move begins again, because %s\n", move->name, move->why);
  AUTO (node_status, last) = AWAIT (.volume = move->name,
                                    .is_over = await_in_sync,
                                    .limit_ms = SWITCH_MS,
                                    .has_progress = await_resync_runs);

  return true;
}

/* -------------------------------------------------------------- on any host */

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
  struct progress progress = { .since_ms = 0 };
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (move->name);
  CLEANUP_FREE char *control = find_node_on (move->name, conf, move->keeper);

  while (control != NULL && clock_ms () < until_ms) {
    AUTO (node_status, status) = ask_status_quietly (control);

    if (has_sent_all (control, &status.state)) {
      terminal_clear_line ();
      return true;
    }
    if (status.state.is_connected && !status.state.lacks_etcd)
      until_ms = clock_ms () + CONNECT_MS;
    progress_show_waiting (&progress, &status);
    run_sleep_ms (POLL_MS);
  }
  return fail_with (false,
                    "%s: the new copy is not in sync, so the old one stays.  "
                    "See: duetctl status %s",
                    move->name, move->name);
}

/* By default, the copy that is outdated or does not serve comes to this host.
 */
static bool
choose_hosts (struct move *move, const struct place_volume *volume,
              const char *from, const char *to)
{
  const struct cluster *cluster = move->cluster;
  struct replacement *change = &move->change;
  const struct reported_copy *second = view_copy (
    cluster, change->key, view_host (cluster, volume->hosts[1]));

  change->from = from != NULL
    ? view_find_host (cluster, from)
    : volume->hosts[!reported_state (second).is_in_charge];
  change->to = to != NULL ? view_find_host (cluster, to)
    : from == NULL        ? view_index (cluster, cluster->me)
                          : NO_HOST;
  if ((from != NULL && change->from == NO_HOST) ||
      (to != NULL && change->to == NO_HOST))
    return false;
  if (!place_has_copy (volume, change->from))
    return fail_with (false, "%s has no copy on %s: duetctl list.", move->name,
                      from);
  if (!view_check_move (cluster, volume, change->from))
    return false;
  move->keeper = calls_node (
    cluster, view_host (cluster, place_peer (volume, change->from)));
  change->to = view_choose (cluster, volume, change->to);
  if (change->to == NO_HOST || !calls_check_host (cluster, change->to))
    return false;
  return calls_check_host (cluster, place_peer (volume, change->from));
}

static bool
forward (const struct move *move, int host)
{
  const struct cluster *cluster = move->cluster;
  const char *from = files_text ("--from=%s",
                                 view_name (cluster, move->change.from));
  const char *to = files_text ("--to=%s", view_name (cluster, move->change.to));

  if (!calls_check_host (cluster, host))
    return false;
  return remote_forward (volume_via (cluster->pair),
                         calls_node (cluster, view_host (cluster, host)),
                         WORDS ("move", move->name, to,
                                move->change.from != NO_HOST ? from : NULL)) ==
    EXIT_OK;
}

static bool
fail_incomplete (const struct move *move)
{
  return fail_advising (false, ADVISE ({ ADVICE_REPEAT, "" }),
                        "%s: the move is not complete.  Check duetctl list.",
                        move->name);
}

/* Returns the volume as the hosts report it now, if it can move. */
static const struct place_volume *
plan (struct move *move, const char *from, const char *to)
{
  const struct place_volume *volume = calls_sync_all (move->cluster,
                                                      move->change.key)
    ? view_volume (move->cluster, move->change.key)
    : NULL;

  if (volume == NULL || !choose_hosts (move, volume, from, to))
    return fail_with (NULL, "%s: nothing was changed.", move->name);
  return volume;
}

/* A rebuild may have replaced the new copy while the command has waited. */
static bool
check_result (const struct move *move, const char *to)
{
  const struct place_volume *volume = view_volume (move->cluster,
                                                   move->change.key);
  int host = view_find_host (move->cluster, to);

  return (volume != NULL && host != NO_HOST && place_has_copy (volume, host)) ||
    fail_with (false, "%s: its copy has left %s again.  See: duetctl list",
               move->name, to);
}

bool
move_copy_guarded (struct cluster *cluster, const char *name, const char *from,
                   const char *to, const struct move_guard *guard)
{
  struct move move = { .cluster = cluster, .name = name, .guard = guard };
  const char *key = move.change.key;
  char chosen_from[CONF_HOST], chosen_to[CONF_HOST];

  if (!view_find_volume (cluster, name, move.change.key))
    return fail_with (
      false, "%s: the cluster has no such volume: duetctl list.", name);
  for (int attempt = 1;; attempt++) {
    const struct place_volume *volume = plan (&move, from, to);

    if (volume == NULL)
      return false;
    bool has_two = volume->has_two_members;
    int driver = has_two ? move.change.from : volume->source;

    if (!has_two && (guard != NULL || attempt > 1) &&
        !check_second_copy (&move, volume))
      return false;
    if (driver != view_index (cluster, cluster->me))
      return forward (&move, driver);
    snprintf (chosen_from, CONF_HOST, "%s",
              view_name (cluster, move.change.from));
    snprintf (chosen_to, CONF_HOST, "%s", view_name (cluster, move.change.to));
    from = chosen_from;
    to = chosen_to;
    if (has_two
          ? move_from_here (&move)
          : warn_of_rebuild (&move) && replace_rebuild (cluster, &move.change))
      break;
    if (!prepare_next (&move, attempt))
      return fail_incomplete (&move);
  }
  if (!await_new_copy (&move) || !calls_await_spares (cluster, key) ||
      !check_result (&move, to))
    return false;
  printf ("%s: its copies on %s and %s are in sync.\n", name, move.keeper->name,
          to);
  return true;
}

bool
move_copy (struct cluster *cluster, const char *name, const char *from,
           const char *to)
{
  return move_copy_guarded (cluster, name, from, to, NULL);
}
