/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-move.c: moves the keys and the nodes of the volumes to a new etcd.
 *
 * The command reserves the key of each volume in the new etcd
 * (apply/new-etcd.c), and no node continues alone with a reserved key.  Then
 * each key is closed in the previous etcd, its value is copied to the new one,
 * and the nodes restart.  A volume then serves even if its other host is lost.
 * Without the previous etcd, a key is released when both nodes have restarted.
 *
 * The command does that for one volume after the other.  If it ends early, each
 * host does it for its own volumes.
 *
 * The record lists the hosts that are not done; see docs/dev/disk-format.md.
 */
#include "arbiter/arbiter.h"
#include "conf/server-command.h"
#include "duetctl/decide/etcd-plan.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/apply/apply.h"
#include "duetctl/output/waiting.h"
#include "duetctl/volume/create.h"
#include "etcd-move.h"

enum { ATTEMPTS = 2 }; /* the second one outlasts the election of a leader */

/* What a host has yet to move. */
#define NODES "nodes"
#define KEYS  "keys"

struct work {
  struct cluster *cluster;
  struct etcd_move move;
  struct arbiter *next, *previous; /* the second one may be NULL */
  struct findings *findings;
  bool has_nodes, has_keys; /* that have not moved */
};

#define CLEANUP_WORK __attribute__ ((cleanup (close_work)))

/* --------------------------------------------------------------- the record */

/* A record may still have the entry of a move to an earlier etcd. */
struct etcd_move
etcd_move_parse (const struct cluster_record *record,
                 const struct volume_conf *pair)
{
  const struct cluster_etcd_move *move = &record->etcd_move;
  struct instance current;

  return (struct etcd_move){
    .from = move->from != NULL ? move->from : "",
    .revision = move->revision,
    .has_keys = move->has_keys,
    .is_current = move->exists &&
      instance_read (conf_value (pair, "etcd-ca"), &current) &&
      strcmp (move->to, current.id) == 0,
    .parts = move->parts,
  };
}

enum phase_part
etcd_move_part (const struct etcd_move *move, const char *host)
{
  const char *part = lists_get (move->parts, host);

  if (!move->is_current || part == NULL)
    return PHASE_PART_NONE;
  return strcmp (part, KEYS) == 0 ? PHASE_PART_KEYS : PHASE_PART_NODES;
}

void
etcd_move_begin (struct cluster_record *record, const char *from,
                 const char *to, bool has_keys)
{
  cluster_etcd_move_set (&record->etcd_move,
                         &(struct cluster_etcd_move){ true, from, to,
                                                      record->revision,
                                                      .has_keys = has_keys });
  vector_foreach (host, record->hosts)
    lists_set (&record->etcd_move.parts, host->id, NODES);
}

void
etcd_move_end (struct cluster_record *record)
{
  pairs_clear (&record->etcd_move.parts);
}

static bool
note_progress (struct cluster *cluster, void *argument)
{
  const struct work *work = argument;
  struct pairs *parts = &cluster->record.etcd_move.parts;

  if (lists_get (*parts, cluster->me) != NULL)
    lists_set (parts, cluster->me, work->has_keys ? KEYS : NULL);
  return true;
}

/* ---------------------------------------------------------------- the nodes */

/* Two instances may have the same URLs, but never the same file. */
static bool
is_node_stale (const char *name)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  AUTO (strings, words) = unit_state_command (units_main_pid ("duet", name));
  const char *start = "etcd-ca=", *wanted = conf_value (pair, "etcd-ca");

  vector_foreach (one, words) {
    const char *word = *one;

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

/* Returns a client of the instance ID, or NULL if that does not answer. */
static struct arbiter *
open_previous (const char *id)
{
  struct arbiter_answer answer = { .result = ARBITER_UNREACHABLE };
  struct instance instance;
  char error[OPTION_ERROR];
  struct arbiter *arbiter;

  if (!instance_read_id (id, &instance))
    return NULL;
  arbiter = arbiter_new (
    &(struct arbiter_config){ .etcd = { .urls = instance.url,
                                        .ca = instance.path,
                                        .cert = instance.path,
                                        .cert_key = instance.path },
                              .prefix = CLUSTER_PREFIX },
    error, sizeof error);
  if (arbiter != NULL)
    arbiter_read (arbiter, 0, &answer);
  if (answer.result == ARBITER_DONE)
    return arbiter;
  arbiter_free (arbiter);
  return NULL;
}

/* Connects to both etcds.  Returns false after printing an error. */
static bool
open_work (struct work *work, bool needs_previous)
{
  char error[OPTION_ERROR];

  work->next = survey_open_etcd (work->cluster->pair, error, sizeof error);
  if (work->next == NULL)
    return fail_with (false, "%s", error);
  if (needs_previous && work->move.has_keys)
    work->previous = open_previous (work->move.from);
  return true;
}

static void
close_work (struct work *work)
{
  arbiter_free (work->previous);
  arbiter_free (work->next);
}

bool
etcd_move_close_key (struct arbiter *previous, uint64_t id)
{
  for (int i = 0; i < ATTEMPTS; i++)
    if (arbiter_close (previous, id))
      return true;
  return false;
}

static const char *
find_peer (const struct cluster *cluster, const struct cluster_entry *entry)
{
  vector_foreach (host, entry->hosts)
    if (strcmp (host->key, cluster->me) != 0)
      return host->key;
  return NULL;
}

/* The record has no id until both copies of a new volume are complete.  Returns
 * 0 if this host's copy has none either.
 */
static uint64_t
find_id (const struct cluster *cluster, const struct cluster_entry *entry)
{
  CLEANUP_FREE char *file = view_own_file (cluster, entry, entry->name);
  char id[ID_TEXT];

  if (entry_id (entry) != 0)
    return entry_id (entry);
  return existing_volume_id (NULL, file, id) ? strtoull (id, NULL, 16) : 0;
}

/* If the volume has lost a host, or has changed its hosts since the move began,
 * the key in the previous etcd is outdated.
 */
static enum arbiter_transfer
transfer_key (const struct work *work, const struct cluster_entry *entry,
              uint64_t id)
{
  bool is_unchanged = entry->serial < work->move.revision &&
    entry->hosts.count == CONF_NODES;

  return arbiter_transfer (work->next, is_unchanged ? work->previous : NULL,
                           id);
}

/* ----------------------------------------------------------- in the command */

/* A host that is restored from a backup would use the previous etcd again.  If
 * a key stays open there, that etcd stops on all hosts.  Running nodes still
 * need its file.
 */
static bool
stop_previous (struct apply *apply, const char *id)
{
  if (apply->has_stopped_etcd)
    return true;
  waiting_set_step ("stopping the previous etcd");
  apply->has_stopped_etcd = step_run_all (
    apply,
    (struct step_request){
      .step = REQ_FORGET_ETCD, .witness = id, .keeps_file = true });
  return apply->has_stopped_etcd;
}

bool
etcd_move_key (struct apply *apply, const char *name, uint64_t id,
               bool *has_left)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  CLEANUP_WORK struct work work = { .cluster = &cluster };
  struct instance previous;
  char key[ID_TEXT];

  if (!cluster_open (&cluster))
    return false;
  work.move = etcd_move_parse (&cluster.record, cluster.pair);
  *has_left = work.move.is_current &&
    instance_read_id (work.move.from, &previous);
  if (!*has_left || id == 0)
    return true;
  if (!open_work (&work, !apply->has_stopped_etcd))
    return false;
  /* A key that is not copied stays reserved until both nodes have restarted. */
  for (int i = 0; i < ATTEMPTS && view_find_volume (&cluster, name, key); i++)
    if (transfer_key (&work, cluster_entry (&cluster, key), id) !=
        KEY_TRANSFER_UNKNOWN)
      break;
  if (work.previous != NULL && etcd_move_close_key (work.previous, id))
    return true;
  return stop_previous (apply, previous.id);
}

/* ------------------------------------------------------------- on each host */

static void
restart_for_move (struct work *work, const char *name)
{
  complain ("%s: its node restarts, to finish the move to the new etcd.", name);
  complain_collect (true);
  bool is_done = restart_node (name);
  CLEANUP_FREE char *why = complain_take ();

  complain_collect (false);
  work->has_nodes |= !is_done;
  if (!is_done)
    findings_note (work->findings, FINDING_NO_RESTART_FOR_ETCD, name, why);
}

static void
move_volume (struct work *work, const struct cluster_entry *entry, uint64_t id,
             const char *peer)
{
  const struct cluster *cluster = work->cluster;
  const char *name = entry->name;
  enum arbiter_transfer result = transfer_key (work, entry, id);
  struct etcd_volume volume = {
    .has_key = result == KEY_TRANSFER_DONE,
    .is_node_stale = is_node_stale (name),
    .is_peer_up = cluster_has_report (cluster, peer),
    .has_peer_moved = etcd_move_part (&work->move, peer) != PHASE_PART_NODES,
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
  findings_note (work->findings, FINDING_HALF_MOVED_KEY, name,
                 cluster_host_name (cluster, peer));
}

static void
move_volumes (struct work *work)
{
  struct cluster *cluster = work->cluster;

  vector_foreach (entry, cluster->record.volumes) {
    const char *peer = find_peer (cluster, entry);

    if (!entry_has_host (entry, cluster->me))
      continue;
    /* A reserved key would hold back the rebuild. */
    if (peer == NULL) {
      work->has_keys |= !arbiter_release (work->next, find_id (cluster, entry));
      continue;
    }
    /* A node that fails to start is reported as down. */
    start_stopped_node (entry->name);
    uint64_t id = find_id (cluster, entry);

    if (id != 0)
      move_volume (work, entry, id, peer);
    else
      work->has_nodes |= !etcd_move_restart (entry->name);
  }
  if (!work->has_nodes &&
      !(work->has_keys &&
        etcd_move_part (&work->move, cluster->me) == PHASE_PART_KEYS))
    cluster_update (cluster, note_progress, work);
}

void
etcd_move_volumes (struct cluster *cluster, struct findings *findings)
{
  CLEANUP_CLOSE int lock = sync_lock ();
  CLEANUP_WORK struct work work = {
    .cluster = cluster,
    .move = etcd_move_parse (&cluster->record, cluster->pair),
    .findings = findings,
  };

  if (lock != -1 && open_work (&work, true))
    move_volumes (&work);
}
