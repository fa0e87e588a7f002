/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move.c: moves a copy to another host while clients write.
 *
 * The host that gives up its copy sends the files of its node, while that node
 * stays a member.  Snapshots show what has changed meanwhile, and each round
 * sends that.  Then the node stops, and the last round follows.  For its peer,
 * the same node returns at a new address, and gets an ordinary resync.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/duetctl.h"

enum {
  ROUNDS = 8,
  LAST_BYTES = 32 << 20, /* so few changes need no further round */
  POLL_MS = 50,
  SWITCH_MS = 10000,
  CONNECT_MS = 60000,
};

struct move {
  struct cluster *cluster;
  struct replacement change;
  const char *name;
  const struct conf_node *keeper; /* has the other copy */
  char *control, *other_control;
  struct transfer *transfer;
  char snapshot[CONF_HOST]; /* the newest one */
  bool releases;
};

/* --------------------------------------------- on the host that is emptied */

static json_t *
ask_changes (const struct move *move, const char *since)
{
  return snapshot_ask_changes (move->control, since, NULL, &(int){ 0 });
}

/* If older snapshots have content, the new one keeps their files unchanged.
 * Otherwise its list of changes is enough.
 */
static bool
send_round (struct move *move, int round)
{
  const char *previous = files_text ("%s", move->snapshot);
  json_auto_t *changes = NULL;

  snprintf (move->snapshot, sizeof move->snapshot,
            MOVE_SNAPSHOT "%" PRIu64 "-%d", move->change.serial, round);
  return ask_to (move->control, snapshot_request ("create", move->snapshot)) ==
    EXIT_OK &&
    (!move->releases ||
     ask_to (move->control, snapshot_request ("release", move->snapshot)) ==
       EXIT_OK) &&
    (round == 0 || (changes = ask_changes (move, previous)) != NULL) &&
    transfer_round (move->transfer, json_object_get (changes, "ranges"), false);
}

static bool
fill (struct move *move)
{
  json_auto_t *snapshots = snapshot_list (move->control, NULL, &(int){ 0 });
  uint64_t left = UINT64_MAX;

  move->releases = list_find (snapshots, "state", "kept") == NULL;
  for (int round = 0; round < ROUNDS && left > LAST_BYTES; round++) {
    json_auto_t *changes = send_round (move, round)
      ? ask_changes (move, move->snapshot)
      : NULL;

    if (changes == NULL)
      return false;
    if (snapshot_changed_bytes (changes) >= left)
      break;
    left = snapshot_changed_bytes (changes);
  }
  return true;
}

/* A node refuses these requests while it waits for etcd. */
static bool
ask_until_accepted (const struct move *move, bool pauses)
{
  for (uint64_t until_ms = clock_ms () + SWITCH_MS; clock_ms () < until_ms;
       run_sleep_ms (POLL_MS)) {
    json_auto_t *answer = pauses
      ? ask_quietly (move->control, json_pack ("{s:s}", "command", "pause"))
      : switchover_ask (move->control, "peer", false);

    if (answer != NULL && !has_key (answer, "error"))
      return true;
  }
  return false;
}

/* Lets the peer continue alone.  The pause marks this copy as outdated, so that
 * neither it nor its successor can take over before a resync.
 */
static bool
pause_link (struct move *move)
{
  json_auto_t *own = ask_status_quietly (move->control);

  if (!format_status_is (own, "insync"))
    return fail_with (false, "%s is no longer in sync: %s.", move->name,
                      format_get_text (own, "reason"));
  ask_until_accepted (move, false);
  json_auto_t *before = ask_status_quietly (move->other_control), *after = NULL;

  if (format_is_in_charge (before) && ask_until_accepted (move, true))
    for (uint64_t until_ms = clock_ms () + SWITCH_MS; clock_ms () < until_ms;
         run_sleep_ms (POLL_MS)) {
      json_decref (after);
      after = ask_status_quietly (move->other_control);
      move->change.paused = id_at (json_object_get (after, "generation"), "id");
      if (format_status_is (after, "solo") && is_true (after, "serving"))
        return true;
    }
  return fail_with (false,
                    "%s: %s does not serve it alone.  This shows why: duetctl "
                    "switchover %s --to=%s",
                    move->name, move->keeper->name, move->name,
                    move->keeper->name);
}

/* With the new serial, the node cannot connect if it starts again.  Returns the
 * changes that are not sent yet.
 */
static json_t *
stop_node (struct move *move)
{
  CLEANUP_CLOSE int lock = sync_lock ();
  const json_t *entry = lock != -1 && cluster_read (move->cluster)
    ? cluster_entry (move->cluster, move->change.key)
    : NULL;
  json_auto_t *changes = NULL;

  if (number_at (entry_next (entry), "serial") != move->change.serial)
    return fail_with (NULL, "%s: its move was cancelled.", move->name);
  return sync_write_conf (move->cluster, move->change.key, entry_hosts (entry),
                          move->change.serial) &&
      pause_link (move) &&
      (changes = ask_changes (move, move->snapshot)) != NULL &&
      units_run_job ("stop", "duet", move->name)
    ? json_incref (changes)
    : NULL;
}

static bool
send_copy (struct move *move)
{
  json_auto_t *changes = NULL, *answer = NULL;

  printf ("%s: sending its copy from %s to %s\n", move->name,
          view_name (move->cluster, move->change.from),
          view_name (move->cluster, move->change.to));
  move->transfer = transfer_open (move->cluster, &move->change);
  if (fill (move)) {
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (move->name);

    move->other_control = find_node_on (move->name, conf, move->keeper);
  }
  if (move->other_control != NULL && (changes = stop_node (move)) != NULL &&
      transfer_round (move->transfer, json_object_get (changes, "ranges"),
                      true))
    answer = calls_ask (move->cluster->pair, move->keeper,
                        json_pack ("{s:s, s:s, s:o, s:o}", "step", "commit",
                                   "key", move->change.key, "serial",
                                   number_json (move->change.serial), "paused",
                                   id_json (move->change.paused)));
  transfer_close (move->transfer);
  return answer != NULL;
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
  move->control = find_node (move->name, (char[CONF_VOLUME]){ "" });
  done = move->control != NULL &&
    replace_begin (move->cluster, &move->change) && send_copy (move);
  fclose (lock);
  free (move->control);
  free (move->other_control);
  return calls_sync_all (move->cluster, move->change.key) && done;
}

/* -------------------------------------------------------------- on any host */

/* Waits for as long as the nodes are connected. */
static bool
await_two_copies (struct move *move)
{
  uint64_t until_ms = clock_ms () + CONNECT_MS;
  struct progress progress = { .since_ms = 0 };
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (move->name);
  CLEANUP_FREE char *control = find_node_on (move->name, conf, move->keeper);

  while (control != NULL && clock_ms () < until_ms) {
    json_auto_t *status = ask_status_quietly (control);
    const json_t *snapshots = json_object_get (status, "snapshots");

    if (format_status_is (status, "insync") &&
        number_at (snapshots, "one_copy") == 0) {
      terminal_clear_line ();
      return true;
    }
    if (peer_is (status, "connected") &&
        string_at (json_object_get (status, "arbiter"), "reason") == NULL)
      until_ms = clock_ms () + CONNECT_MS;
    progress_show_waiting (&progress, status);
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
  const json_t *second = view_copy (cluster, change->key,
                                    view_host (cluster, volume->hosts[1]));

  change->from = from != NULL ? view_find_host (cluster, from)
                              : volume->hosts[!format_is_in_charge (second)];
  change->to = to != NULL ? view_find_host (cluster, to)
    : from == NULL        ? view_index (cluster, cluster->me)
                          : NO_HOST;
  if ((from != NULL && change->from == NO_HOST) ||
      (to != NULL && change->to == NO_HOST))
    return false;
  if (!place_has_copy (volume, change->from))
    return fail_with (false, "%s has no copy on %s: duetctl list.", move->name,
                      from);
  if (!volume->is_in_sync &&
      (volume->source == NO_HOST || volume->source == change->from))
    return fail_with (false,
                      "%s: its other copy is not known to be current.  See: "
                      "duetctl status %s",
                      move->name, move->name);
  move->keeper = calls_node (
    cluster, view_host (cluster, place_peer (volume, change->from)));
  change->to = view_choose (cluster, volume, change->to);
  return change->to != NO_HOST && move->keeper != NULL;
}

static bool
forward (const struct move *move, int host)
{
  const struct cluster *cluster = move->cluster;
  const char *from = files_text ("--from=%s",
                                 view_name (cluster, move->change.from));
  const char *to = files_text ("--to=%s", view_name (cluster, move->change.to));

  return remote_forward (volume_via (cluster->pair),
                         calls_node (cluster, view_host (cluster, host)),
                         WORDS ("move", move->name, to,
                                move->change.from != NO_HOST ? from : NULL)) ==
    EXIT_OK;
}

bool
move_copy (struct cluster *cluster, const char *name, const char *from,
           const char *to)
{
  struct move move = { .cluster = cluster, .name = name };
  const char *key = move.change.key;
  const struct place_volume *volume;

  if (!view_find_volume (cluster, name, move.change.key))
    return fail_with (
      false, "%s: the cluster has no such volume: duetctl list.", name);
  if (!calls_sync_all (cluster, key) ||
      (volume = view_volume (cluster, key)) == NULL ||
      !choose_hosts (&move, volume, from, to))
    return fail_with (false, "%s: nothing was changed.", name);
  int driver = volume->is_in_sync ? move.change.from : volume->source;

  if (driver != view_index (cluster, cluster->me))
    return forward (&move, driver);
  if (!(volume->is_in_sync ? move_from_here (&move)
                           : replace_rebuild (cluster, &move.change)))
    return fail_with (false,
                      "%s: the move is not complete.  Check duetctl list, fix "
                      "the cause, and run the command again.",
                      name);
  if (!await_two_copies (&move) || !calls_sync_all (cluster, key))
    return false;
  json_decref (sync_host (cluster));
  printf ("%s: its copies on %s and %s are in sync.\n", name, move.keeper->name,
          view_name (cluster, move.change.to));
  return true;
}
