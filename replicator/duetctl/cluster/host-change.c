/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-change.c: reads the view of decide/phase.h, and carries out its steps.
 */
#include "host-change.h"

#include "base/clock.h"
#include "catch-up.h"
#include "duetctl/apply/apply.h"
#include "duetctl/host/applied.h"
#include "duetctl/host/await.h"
#include "duetctl/host/task.h"
#include "duetctl/run/reach.h"
#include "etcd-move.h"

/* A host may have to fetch the files, restart its nodes, and then release the
 * keys for which the other hosts have restarted theirs.
 */
enum { ROUNDS = 4 };
/* The locks of a command on a lost host end within one heartbeat. */
enum { LOCK_MS = 3000, SERVICE_MS = 30000 };

/* ----------------------------------------------------------------- the view */

static bool
list_differs (const struct volume_conf *pair)
{
  const struct record *list = record_stored ();

  for (size_t i = 0; i < list->host_count; i++)
    if (volume_find_node (pair, list->hosts[i].name) == NULL)
      return true;
  return list->host_count != (size_t) pair->node_count;
}

static bool
is_in_record (const struct cluster *cluster, const struct record_host *host)
{
  return cluster_record_has_host (&cluster->record,
                                  id_text (host->id, (char[ID_TEXT]){ "" }));
}

struct phase_view
host_change_view (const struct cluster *cluster)
{
  AUTO (cluster_record, copy) = cluster_record_load ();
  CLEANUP_CONF struct volume_conf *applied = applied_conf (cluster->pair);
  struct etcd_move move = etcd_move_parse (&cluster->record, cluster->pair);
  const struct record *list = record_stored ();
  struct instance previous;
  struct phase_view view = {
    .is_locked = task_is_locked (PAIR_NAME),
    .has_install_task = task_exists (PAIR_NAME, TASK_WITNESS),
    .has_apply_task = task_exists (PAIR_NAME, TASK_APPLY),
    .list_differs = list_differs (applied != NULL ? applied : cluster->pair),
    .is_copy_frozen = copy.is_frozen,
    .has_record = cluster->record.exists,
    .is_frozen = cluster->record.is_frozen,
    .conf_lacks_host = catch_up_lacks_host (cluster->pair, &cluster->record),
    .part = etcd_move_part (&move, cluster->me),
    .has_previous = move.is_current && instance_read_id (move.from, &previous),
    .previous_has_keys = move.has_keys,
  };

  vector_foreach (host, cluster->record.hosts) {
    view.has_leaving_host |= cluster_record_is_leaving (&cluster->record,
                                                        host->id);
    view.others_have_parts |= strcmp (host->id, cluster->me) != 0 &&
      etcd_move_part (&move, host->id) != PHASE_PART_NONE;
  }
  for (size_t i = 0; i < list->host_count; i++)
    view.record_lacks_host |= !is_in_record (cluster, &list->hosts[i]);
  return view;
}

/* ---------------------------------------------------------------- the steps */

static bool
add_host (struct cluster *cluster, void *argument)
{
  const struct record_host *host = argument;

  if (!is_in_record (cluster, host))
    cluster_record_add_host (&cluster->record.hosts, host->id, host->name);
  return true;
}

/* A new host gets its files last.  Only a host of a cluster lists its clients.
 */
static bool
has_files (const struct volume_conf *pair, const struct record_host *host)
{
  const struct conf_node *node = volume_find_node (pair, host->name);

  return reach_has_ssh (node) &&
    request_ask (volume_via (pair), node, REQ_USED, NO_STRUCT, NO_STRUCT);
}

static void
admit_hosts (struct cluster *cluster)
{
  const struct record *list = record_stored ();

  for (size_t i = 0; i < list->host_count && cluster->record.exists; i++) {
    struct record_host host = list->hosts[i];

    if (!is_in_record (cluster, &host) && has_files (cluster->pair, &host))
      cluster_update (cluster, add_host, &host);
  }
}

/* A running command has the lock on all hosts.  It may have ended since the
 * view was read, so the step counts only if a new view confirms it.
 */
static void
take_locked_step (struct cluster *cluster, enum phase_step step, unsigned done,
                  struct findings *findings)
{
  CLEANUP_CLOSE int lock = lock_try_pair ();
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  record_forget ();
  if (lock == -1 || !catch_up_has_same_etcd (pair, cluster->pair) ||
      !cluster_read (cluster))
    return;
  struct phase_view view = host_change_view (cluster);
  struct etcd_move move = etcd_move_parse (&cluster->record, cluster->pair);

  view.is_locked = false;
  if (phase_next_step (&view, done | 1u << PHASE_STEP_RESUME) != step)
    return;
  switch (step) {
  case PHASE_STEP_STOP_PREVIOUS: instance_remove_member (move.from); break;
  case PHASE_STEP_MOVE_VOLUMES: etcd_move_volumes (cluster, findings); break;
  case PHASE_STEP_ADMIT: admit_hosts (cluster); break;
  case PHASE_STEP_DELETE_PREVIOUS: instance_delete_file (move.from); break;
  default: break;
  }
}

bool
host_change_continue (struct cluster *cluster, struct findings *findings)
{
  for (unsigned done = 0;;) {
    struct phase_view view = host_change_view (cluster);
    enum phase_step step = phase_next_step (&view, done);

    if (step == PHASE_STEP_NONE)
      return false;
    if (step == PHASE_STEP_RESUME)
      task_finish_later ();
    else if (step == PHASE_STEP_FREEZE)
      cluster_repeat_freeze (cluster);
    else if (step != PHASE_STEP_FETCH)
      take_locked_step (cluster, step, done, findings);
    else if (catch_up_fetch ())
      return true;
    done |= 1u << step;
  }
}

static bool
has_other_addresses (const struct volume_conf *pair,
                     const struct volume_conf *applied)
{
  for (int i = 0; applied != NULL && i < pair->node_count; i++) {
    const struct conf_node *node = volume_find_node (applied,
                                                     pair->nodes[i].name);

    if (node != NULL && strcmp (node->address, pair->nodes[i].address) != 0)
      return true;
  }
  return false;
}

void
host_change_check_addresses (const struct volume_conf *pair,
                             struct findings *findings)
{
  CLEANUP_CONF struct volume_conf *applied = applied_conf (pair);
  char here[CONF_HOST];
  int me = conf_this_node (pair, here);

  if (me == -1 || task_is_locked (PAIR_NAME))
    return;
  if (has_other_addresses (pair, applied))
    findings_note (findings, FINDING_NEW_ADDRESSES, here, pair->path);
  else if (!survey_has_address (&pair->nodes[me]))
    findings_note (findings, FINDING_OLD_ADDRESSES, here, pair->path);
}

/* ------------------------------------------------------------- the commands */

bool
host_change_answer (struct request_advance *answer)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  CLEANUP_FINDINGS struct findings unused = { NULL };

  if (!cluster_connect (&cluster, conf_files_read_pair (), NULL))
    return false;
  complain_silence (true);
  cluster_read (&cluster);
  complain_silence (false);
  struct phase_view view = host_change_view (&cluster);

  /* The other hosts move their volumes only if this one reports. */
  if (view.part != PHASE_PART_NONE && !view.is_locked)
    sync_host (&cluster);
  bool has_fetched = host_change_continue (&cluster, &unused);

  /* The timer may do the same steps meanwhile. */
  bool is_locked = view.is_locked || task_is_locked (PAIR_NAME);
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  has_fetched |= !catch_up_has_same_etcd (pair, cluster.pair);
  /* This is the view from before the steps, so a last round confirms them. */
  answer->is_locked = is_locked;
  answer->is_unfinished = is_locked || has_fetched ||
    view.part != PHASE_PART_NONE || view.others_have_parts;
  return true;
}

/* Returns true if a change may have steps left. */
static bool
advance (const struct volume_conf *pair, const struct conf_node *node)
{
  struct request_advance answer = {};

  complain_silence (true);
  calls_ask (pair, node, &(struct request){ .id = REQ_ADVANCE },
             AS (request_advance, &answer));
  complain_silence (false);
  if (answer.is_locked)
    run_sleep_ms (LOCK_MS);
  return answer.is_unfinished;
}

/* The command must not take a node that has just restarted for a broken one. */
static void
await_service (void)
{
  AUTO (cluster_record, record) = cluster_record_load ();
  uint64_t until_ms = clock_ms () + SERVICE_MS;

  vector_foreach (entry, record.volumes) {
    uint64_t now_ms = clock_ms ();

    if (now_ms >= until_ms)
      break;
    AUTO (node_status, last) = AWAIT (.volume = entry->name,
                                      .is_on_any_host = true,
                                      .is_over = await_current,
                                      .limit_ms = until_ms - now_ms);
  }
}

void
host_change_advance_all (void)
{
  int round = 0;

  for (; round < ROUNDS && cluster_exists (); round++) {
    lock_await_pair ();
    record_forget ();
    CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
    int me = pair != NULL ? conf_this_node (pair, (char[CONF_HOST]){ "" }) : -1;

    if (me == -1 || record_retires_this_host () ||
        !advance (pair, &pair->nodes[me]))
      break;
    volume_foreach_other (node, pair)
      if (record_find_name (node->name) != NULL && reach_has_ssh (node))
        advance (pair, node);
  }
  record_forget ();
  if (round > 0)
    await_service ();
}
