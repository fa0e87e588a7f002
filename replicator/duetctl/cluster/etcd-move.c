/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-move.c: finishes an interrupted move to a new etcd.
 *
 * The command reserves the key of each volume in the new etcd
 * (apply/new-etcd.c), and no node continues alone with a reserved key.  So each
 * host takes the keys of its volumes over from the previous etcd, and restarts
 * the nodes that still use that one.  A volume then serves even if its other
 * host is lost.  Without the previous etcd, a key is released when both hosts
 * have restarted their nodes.
 *
 * The record lists the hosts that are not done; see docs/disk-format.md.
 */
#include "arbiter/arbiter.h"
#include "conf/server-command.h"
#include "duetctl/decide/etcd-plan.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/apply/apply.h"
#include "duetctl/volume/create.h"
#include "etcd-move.h"
#include "health/problems.h"

#define move_of(record)  json_object_get (record, "etcd_move")
#define hosts_of(record) json_object_get (move_of (record), "hosts")

/* What a host has yet to move. */
#define NODES "nodes"
#define KEYS  "keys"

struct work {
  struct cluster *cluster;
  struct arbiter *next, *previous; /* the second one may be NULL */
  json_t *problems;
  bool has_nodes, has_keys; /* that have not moved */
};

/* --------------------------------------------------------------- the record */

void
etcd_move_begin (json_t *record, const char *from, const char *to,
                 bool has_keys)
{
  json_t *hosts = json_object ();

  object_foreach (id, host, typed_record (record).hosts)
    json_object_set_new (hosts, id, json_string (NODES));
  json_object_set_new (record, "etcd_move",
                       json_pack ("{s:s*, s:s, s:b, s:O, s:o}", "from", from,
                                  "to", to, "has_keys", has_keys, "revision",
                                  json_object_get (record, "revision"), "hosts",
                                  hosts));
}

void
etcd_move_end (json_t *record)
{
  json_object_clear (hosts_of (record));
}

/* An earlier release carries the entry unchanged into the next etcd. */
static bool
is_for_this_etcd (const json_t *record, const struct volume_conf *pair)
{
  struct instance current;

  return instance_read (conf_value (pair, "etcd-ca"), &current) &&
    text_is (move_of (record), "to", current.id);
}

bool
etcd_move_is_after (const json_t *record, const struct volume_conf *pair,
                    uint64_t revision)
{
  return number_at (move_of (record), "revision") > revision &&
    is_for_this_etcd (record, pair);
}

uint64_t
etcd_move_known_revision (const json_t *record, const struct volume_conf *pair)
{
  if (move_of (record) == NULL || is_for_this_etcd (record, pair))
    return typed_record (record).revision;
  return number_at (move_of (record), "revision") - 1;
}

bool
etcd_move_awaits (const json_t *record, const struct volume_conf *pair,
                  const char *host)
{
  return has_key (hosts_of (record), host) && is_for_this_etcd (record, pair);
}

static bool
note_progress (struct cluster *cluster, void *argument)
{
  const struct work *work = argument;

  if (!work->has_keys)
    json_object_del (hosts_of (cluster->record), cluster->me);
  else if (has_key (hosts_of (cluster->record), cluster->me))
    json_object_set_new (hosts_of (cluster->record), cluster->me,
                         json_string (KEYS));
  return true;
}

/* ---------------------------------------------------------------- the nodes */

/* Two instances may have the same URLs, but never the same file. */
static bool
is_node_stale (const char *name)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  json_auto_t *words = unit_state_command (units_main_pid ("duet", name));
  const char *start = "etcd-ca=", *wanted = conf_value (pair, "etcd-ca");

  list_foreach (one, words) {
    const char *word = json_string_value (one);

    if (wanted != NULL && strncmp (word, start, strlen (start)) == 0)
      return strcmp (word + strlen (start), wanted) != 0;
  }
  return false;
}

static bool
restart_node (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (name);
  struct command *command;
  bool is_prepared, runs;

  if (conf == NULL)
    return false;
  command = server_command_new (conf, name, false);
  is_prepared = command->error != NULL ? fail_with (false, "%s", command->error)
                                       : restart_prepare_etcd (name, command);
  server_command_free (command);
  if (!is_prepared)
    return false;
  runs = units_run_job ("restart", "duet", name);
  restart_end (name);
  if (!runs)
    return false;
  /* A proxy refuses a reload while no node serves.  It rereads its key anyway.
   */
  complain_silence (true);
  units_reload_proxy (name);
  complain_silence (false);
  return true;
}

bool
etcd_move_restart (const char *name)
{
  return !is_node_stale (name) || restart_node (name);
}

/* The command stops one node of a volume before it restarts the other one. */
static void
start_stopped_node (const char *name)
{
  if (units_is_enabled (NODE_UNIT (name)))
    units_start_if_inactive (NODE_UNIT (name));
}

/* ----------------------------------------------------------------- the keys */

static const char *
find_peer (const struct cluster *cluster, const json_t *entry)
{
  object_foreach (host, since, entry_hosts (entry))
    if (strcmp (host, cluster->me) != 0)
      return host;
  return NULL;
}

/* The record has no id until both copies of a new volume are complete.  Returns
 * 0 if this host's copy has none either.
 */
static uint64_t
find_id (const struct cluster *cluster, const json_t *entry)
{
  CLEANUP_FREE char *file = volume_file_in_pool (
    typed_entry (entry).name, cluster->pair, typed_entry (entry).pool);
  char id[ID_TEXT];

  if (has_key (entry, "id"))
    return id_at (entry, "id");
  return existing_volume_id (NULL, file, id) ? strtoull (id, NULL, 16) : 0;
}

/* If the volume has changed its hosts since the move began, the key in the
 * previous etcd is outdated.
 */
static enum arbiter_transfer
transfer_key (const struct work *work, const json_t *entry, uint64_t id)
{
  bool is_unchanged = typed_entry (entry).serial <
    number_at (move_of (work->cluster->record), "revision");

  return arbiter_transfer (work->next, is_unchanged ? work->previous : NULL,
                           id);
}

static void
restart_for_move (struct work *work, const char *name)
{
  complain ("%s: its node restarts, to finish the move to the new etcd.", name);
  complain_collect (true);
  bool is_done = restart_node (name);
  json_auto_t *why = complain_take ();

  complain_collect (false);
  work->has_nodes |= !is_done;
  if (!is_done)
    problems_add (work->problems, PROBLEM_UNFINISHED, name,
                  "its node cannot restart for the new etcd: %s",
                  json_string_value (why));
}

static void
move_volume (struct work *work, const json_t *entry, uint64_t id,
             const char *peer)
{
  const struct cluster *cluster = work->cluster;
  const char *name = typed_entry (entry).name;
  enum arbiter_transfer result = transfer_key (work, entry, id);
  struct etcd_volume volume = {
    .has_key = result == KEY_TRANSFER_DONE,
    .is_node_stale = is_node_stale (name),
    .is_peer_up = has_key (cluster->reports, peer),
    .has_peer_moved = !text_is (hosts_of (cluster->record), peer, NODES),
  };
  unsigned steps = etcd_plan_volume (&volume);

  if (result == KEY_TRANSFER_UNKNOWN) {
    work->has_nodes |= volume.is_node_stale;
    work->has_keys = true;
    return;
  }
  if ((steps & ETCD_PLAN_RESTART) != 0)
    restart_for_move (work, name);
  else
    work->has_nodes |= volume.is_node_stale;
  if ((steps & ETCD_PLAN_RELEASE) != 0)
    work->has_keys |= is_node_stale (name) || !arbiter_release (work->next, id);
  if ((steps & ETCD_PLAN_WAIT) == 0)
    return;
  work->has_keys = true;
  const char *host = cluster_host_name (cluster, peer);

  problems_advise (
    work->problems, PROBLEM_UNFINISHED, name,
    ADVISE ({ ADVICE_START_HOST, host }, { ADVICE_REPAIR, "" },
            { ADVICE_GIVE_UP, host }),
    "it cannot fail over, because its move to the new etcd was interrupted");
}

static void
move_volumes (struct work *work)
{
  struct cluster *cluster = work->cluster;

  object_foreach (key, entry, cluster_volumes (cluster)) {
    const char *peer = find_peer (cluster, entry);

    if (!has_key (entry_hosts (entry), cluster->me))
      continue;
    /* A reserved key would hold back the rebuild. */
    if (peer == NULL) {
      work->has_keys |= !arbiter_release (work->next, find_id (cluster, entry));
      continue;
    }
    /* A node that fails to start is reported as down. */
    start_stopped_node (typed_entry (entry).name);
    uint64_t id = find_id (cluster, entry);

    if (id != 0)
      move_volume (work, entry, id, peer);
    else
      work->has_nodes |= !etcd_move_restart (typed_entry (entry).name);
  }
  if (!work->has_nodes &&
      !(work->has_keys &&
        text_is (hosts_of (cluster->record), cluster->me, KEYS)))
    cluster_update (cluster, note_progress, work);
}

void
etcd_move_continue (struct cluster *cluster, json_t *problems)
{
  const json_t *move = move_of (cluster->record);
  const char *from = text_at (move, "from");
  bool has_part = has_key (hosts_of (cluster->record), cluster->me);
  struct work work = { .cluster = cluster, .problems = problems };
  struct instance previous;
  char error[OPTION_ERROR];

  if (!is_for_this_etcd (cluster->record, cluster->pair) ||
      (!has_part &&
       (json_object_size (hosts_of (cluster->record)) > 0 ||
        !instance_read_id (from, &previous))))
    return;
  /* While the command runs, it has this lock on all hosts. */
  CLEANUP_CLOSE int lock = lock_try_pair ();

  if (lock == -1)
    return;
  if (!has_part) {
    instance_delete_file (from);
    return;
  }
  if (!is_true (move, "has_keys") && instance_read_id (from, &previous))
    instance_remove_member (from);
  CLEANUP_CLOSE int units_lock = sync_lock ();

  if (units_lock == -1)
    return;
  work.next = survey_open_etcd (cluster->pair, error, sizeof error);
  if (work.next == NULL)
    return;
  work.previous = is_true (move, "has_keys") ? new_etcd_open_previous (from)
                                             : NULL;
  move_volumes (&work);
  arbiter_free (work.previous);
  arbiter_free (work.next);
}
