/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * repeated.c: with --if-exists, --if-not-exists or --if-needed, a finished
 * state is a success.  In case of doubt, such as after an interrupted command,
 * the command runs as without the option.
 */
#include "duetctl/backup/snapshot.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "duetctl/mirror/mirror.h"
#include "duetctl/record/record.h"
#include "duetctl/volume/deleted.h"

enum { HAS_WORK = -1 };

static int
finished (const char *name, const char *state)
{
  printf ("%s: %s, so nothing was changed\n", name, state);
  outcome_note (false);
  return EXIT_OK;
}

/* ------------------------------------------------------------------ volumes */

static bool
has_task (const char *name)
{
  for (enum task_kind kind = 0; kind < TASK_KINDS; kind++)
    if (task_exists (name, kind))
      return true;
  return false;
}

/* This host may have missed the last change of the cluster. */
static bool
is_in_record (const char *name, bool fallback)
{
  AUTO (cluster_record, record) = report_newest_record ();

  return record.exists ? vector_find (record.volumes, name, name) != NULL
                       : fallback;
}

static bool
is_gone (const struct command_line *line, const char *name)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const struct conf_node *peer = volume_other_node (pair);

  if (!conf_is_volume (name) || is_volume (name) || has_task (name))
    return false;
  if (conf_is_cluster (pair))
    return !is_in_record (name, true);
  /* A deletion that the other host has missed would have left a task. */
  return peer == NULL || line->peer_via == NULL ||
    !volume_is_on_peer (line->peer_via, peer, name, false);
}

/* A volume may have grown since.  SIZE may be NULL. */
static int
check_created (const struct command_line *line, const char *name,
               const char *size)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  const char *pool = line->options[OPTION_POOL];
  uint64_t wanted = 0;

  if (conf == NULL || volume_is_pair_conf (name, conf) || has_task (name) ||
      !is_in_record (name, true) ||
      (size != NULL && values_size (size, &wanted) != NULL))
    return HAS_WORK;
  if (pool != NULL && strcmp (pool, pools_of_volume (conf)) != 0)
    return fail_with (EXIT_REFUSED, "%s exists, but in the pool %s.", name,
                      pools_of_volume (conf));
  AUTO (node_status, status) = find_node_status (name);

  if (!status.exists)
    return fail_with (EXIT_UNREACHABLE,
                      "%s exists, but its node does not answer.  See: duetctl "
                      "list",
                      name);
  if (status.size_bytes < wanted)
    return fail_with (EXIT_REFUSED,
                      "%s exists, but has only %s.  To enlarge it: duetctl "
                      "resize %s %s",
                      name, SIZE_OF (status.size_bytes), size, name);
  return finished (name, "the volume exists");
}

static int
check_create (const struct command_line *line)
{
  return check_created (line, line->words[0], line->words[1]);
}

static int
check_restore (const struct command_line *line)
{
  return line->words[1] != NULL ? check_created (line, line->words[1], NULL)
                                : HAS_WORK;
}

static int
check_delete (const struct command_line *line)
{
  return is_gone (line, line->words[0])
    ? finished (line->words[0], "there is no such volume")
    : HAS_WORK;
}

static int
check_purge (const struct command_line *line)
{
  AUTO (deleted_list, list) = deleted_list_all (line->peer_via);
  const char *pool = line->options[OPTION_POOL];

  vector_foreach (copy, list.copies)
    if (strcmp (copy->name, line->words[0]) == 0 &&
        (pool == NULL || strcmp (pool, copy->pool) == 0))
      return HAS_WORK;
  return list.exists &&
      (list.missing_hosts.count == 0 || line->peer_via == NULL)
    ? finished (line->words[0], "no deleted volume has this name")
    : HAS_WORK;
}

static int
check_rename (const struct command_line *line)
{
  return is_gone (line, line->words[0]) && is_volume (line->words[1]) &&
      !has_task (line->words[1])
    ? finished (line->words[0], "only the new name exists")
    : HAS_WORK;
}

/* ------------------------------------------------------ nodes and snapshots */

/* The command itself reports a node that is missing. */
static struct pairs
find_sockets (const struct command_line *line)
{
  struct pairs sockets = {};
  char name[CONF_VOLUME];

  complain_silence (true);
  if (is_given (line, OPTION_VOLUMES))
    sockets = snapshot_group_sockets (line->options[OPTION_VOLUMES]);
  else if (line->socket != NULL)
    lists_set (&sockets, "", line->socket);
  else {
    CLEANUP_FREE char *socket = line->command->scope == SCOPE_NODE
      ? find_node (line->volume, name)
      : find_node_current (line->volume, name);

    lists_set (&sockets, "", socket);
  }
  complain_silence (false);
  return sockets;
}

static struct node_status
ask_node (const struct command_line *line)
{
  AUTO (pairs, sockets) = find_sockets (line);

  return sockets.count > 0 ? ask_status_quietly (sockets.at[0].value)
                           : node_status_none ();
}

static int
check_resize (const struct command_line *line)
{
  AUTO (node_status, node) = ask_node (line);
  uint64_t bytes;

  return values_size (line->words[0], &bytes) == NULL && bytes > 0 &&
      bytes <= node.size_bytes && !node.state.is_resizing
    ? finished (line->words[0], "the volume is large enough")
    : HAS_WORK;
}

static int
check_pause (const struct command_line *line)
{
  AUTO (node_status, node) = ask_node (line);
  bool pauses = strcmp (line->command->name, "pause") == 0;

  return node.exists &&
      (pauses ? node.state.is_paused : node.state.is_connected)
    ? finished (line->command->name,
                pauses ? "the link is paused" : "the nodes are connected")
    : HAS_WORK;
}

/* Counts the volumes of the command that have the snapshot, and that lack it.
 * With ONLY_KEPT, a released snapshot counts as missing.  Returns false if one
 * cannot be asked.
 */
static bool
count_snapshots (const struct command_line *line, bool only_kept,
                 size_t *having, size_t *lacking)
{
  AUTO (pairs, sockets) = find_sockets (line);

  vector_foreach (socket, sockets) {
    AUTO (snapshot_list, list) = ask_snapshots_quietly (socket->value);
    bool has_it = false;

    if (!list.exists)
      return false;
    vector_foreach (one, list.items)
      has_it |= snapshot_is (one, line->words[0]) &&
        (!only_kept || strcmp (one->state, "kept") == 0 ||
         strcmp (one->peer_state, "kept") == 0);
    ++*(has_it ? having : lacking);
  }
  return sockets.count > 0;
}

static int
check_snapshot_create (const struct command_line *line)
{
  size_t having = 0, lacking = 0;

  return count_snapshots (line, true, &having, &lacking) && lacking == 0
    ? finished (line->words[0], "the snapshot exists")
    : HAS_WORK;
}

static int
check_snapshot_delete (const struct command_line *line)
{
  bool releases = strcmp (line->command->name, "snapshot release") == 0;
  size_t having = 0, lacking = 0;

  return count_snapshots (line, releases, &having, &lacking) && having == 0
    ? finished (line->words[0],
                releases ? "no such snapshot has content"
                         : "there is no such snapshot")
    : HAS_WORK;
}

/* ------------------------------------------------- hosts, pools and mirrors */

static int
check_pool_remove (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const char *name = line->words[0];

  return pair != NULL && !has_task (PAIR_NAME) &&
      strcmp (name, POOL_DEFAULT) != 0 && pools_find (pair, name) == NULL
    ? finished (name, "there is no such pool")
    : HAS_WORK;
}

/* Are all named hosts in the cluster, or none of them, as the command wants? */
static int
check_hosts (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  bool adds = line->command->run == run_host_add;

  if (line->words[0] == NULL || !conf_is_cluster (pair) || has_task (PAIR_NAME))
    return HAS_WORK;
  AUTO (cluster_record, record) = report_newest_record ();
  AUTO (strings, names) = lists_split (line->words[0]);

  if (!record.exists || record.is_frozen)
    return HAS_WORK;
  vector_foreach (given, names) {
    const char *at = strrchr (*given, '@'),
               *name = at != NULL ? at + 1 : *given;
    bool is_recorded = false;

    vector_foreach (host, record.hosts)
      is_recorded |= names_is_host (host->name, name) &&
        !(adds && cluster_record_is_leaving (&record, host->id));
    if (is_recorded != adds || (volume_find_node (pair, name) != NULL) != adds)
      return HAS_WORK;
  }
  return finished (line->words[0],
                   adds ? "in the cluster already" : "not in the cluster");
}

static int
check_teardown (const struct command_line *)
{
  return !is_volume (PAIR_NAME) && record_stored ()->host_count == 0
    ? finished ("teardown", "this host is in no pair or cluster")
    : HAS_WORK;
}

static int
check_mirror_remove (const struct command_line *line)
{
  mirror_auto_t mirror = { .name = NULL };
  const char *name = line->words[0];

  if (!mirror_read (&mirror, name))
    return EXIT_REFUSED;
  return mirror.catalog == NULL && !files_exists (mirror_path (name, ""))
    ? finished (name, "there is no such mirror")
    : HAS_WORK;
}

static int
check_detach (const struct command_line *line)
{
  const char *name = line->words[0];
  CLEANUP_FREE char *device = nbd_device_path (name);

  return device == NULL &&
      (!units_has_systemd () || !units_is_active (ATTACH_UNIT (name)))
    ? finished (name, "it is not attached")
    : HAS_WORK;
}

int
repeated_check (const struct command_line *line)
{
  static const struct {
    int (*run) (const struct command_line *);
    int (*check) (const struct command_line *);
  } checks[] = {
    { run_create, check_create },
    { run_undelete, check_create },
    { run_restore, check_restore },
    { run_delete, check_delete },
    { run_purge, check_purge },
    { run_rename, check_rename },
    { run_resize, check_resize },
    { run_request, check_pause },
    { run_snapshot_create, check_snapshot_create },
    { run_snapshot_delete, check_snapshot_delete },
    { run_group_delete, check_snapshot_delete },
    { run_pool_remove, check_pool_remove },
    { run_host_add, check_hosts },
    { run_host_remove, check_hosts },
    { run_teardown, check_teardown },
    { run_mirror_remove, check_mirror_remove },
    { run_detach, check_detach },
  };

  if (!is_given (line, OPTION_IF_EXISTS) &&
      !is_given (line, OPTION_IF_NOT_EXISTS) &&
      !is_given (line, OPTION_IF_NEEDED))
    return HAS_WORK;
  /* Without access, each volume would seem to be gone. */
  for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++)
    if (checks[i].run == line->command->run)
      return line->socket != NULL || volumes_check_access ()
        ? checks[i].check (line)
        : EXIT_REFUSED;
  return HAS_WORK;
}
