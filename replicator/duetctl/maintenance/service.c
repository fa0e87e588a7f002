/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * service.c: stores which host is in maintenance: in a cluster with one
 * transaction, and in a pair on this host first and then on the other one.
 */
#include "service.h"

#include <sys/file.h>
#include <time.h>

#include "duetctl/history/history.h"
#include "duetctl/host/gate-facts.h"

/* This file is missing once the host in maintenance has restarted. */
#define SAME_BOOT_FILE "/run/duet-maintenance"
#define LOCK_FILE      "/run/duet-maintenance.lock"

int
service_open (struct service *service)
{
  struct cluster *cluster = &service->cluster;
  char host[CONF_HOST];

  if (!cluster_exists ()) {
    cluster->pair = conf_files_read_pair ();
    if (cluster->pair == NULL)
      return EXIT_REFUSED;
    service->state = maintenance_load ();
  }
  else if (cluster_open (cluster))
    maintenance_set (&service->state, &cluster->record.maintenance);
  else
    return cluster->etcd != NULL ? EXIT_UNREACHABLE : EXIT_REFUSED;
  int me = conf_this_node (cluster->pair, host);

  if (me == -1)
    return fail_with (EXIT_REFUSED, "%s has no line node=%s.",
                      cluster->pair->path, host);
  service->me = &cluster->pair->nodes[me];
  return EXIT_OK;
}

void
service_close (struct service *service)
{
  cluster_close (&service->cluster);
  maintenance_clear (&service->state);
  service_answers_clear (&service->answers);
  maintenance_offsets_clear (&service->offsets);
}

/* ---------------------------------------------------------------- the state */

#define SELF service_change
SCHEMA_STRUCT (service_change, OBJECT, FIELD (host, "host", .is_needed = true),
               FIELD_OF (maintenance, state, "state"));
#undef SELF

/* A host that was removed blocks no other one. */
static bool
apply_change (const struct volume_conf *pair, struct maintenance *state,
              const struct service_change *change)
{
  bool is_same = names_is_host (state->host, change->host);

  if (!is_same && change->state.exists && maintenance_is_active (state) &&
      volume_find_node (pair, state->host) != NULL)
    return fail_with (false,
                      "%s is in maintenance until %s, so nothing was changed.  "
                      "To wait for its end: duetctl host maintenance --wait",
                      state->host, maintenance_end (state));
  if (is_same || change->state.exists)
    maintenance_set (state, &change->state);
  return true;
}

bool
service_check_moves (const struct cluster *cluster)
{
  bool good = true;

  vector_foreach (entry, cluster->record.volumes) {
    bool arrives = strcmp (entry->next.to, cluster->me) == 0;
    enum gate_answer answer = GATE_ASK (
      GATE_MAINTENANCE,
      .is_moving = arrives ||
        (entry->next.exists && entry_has_host (entry, cluster->me)));

    if (answer != GATE_OPEN)
      good = fail_with (
        false, "%s: %s.", entry->name,
        arrives
          ? "a copy is on its way to this host.  Wait until the move has ended"
          : ADVICE_FOR (gate_explain (answer), entry->name));
  }
  return good;
}

/* A move may have begun since the command has checked the record. */
static bool
edit_record (struct cluster *cluster, void *argument)
{
  const struct service_change *change = argument;
  struct maintenance *state = &cluster->record.maintenance;
  bool existed = state->exists;

  if (change->state.exists && !service_check_moves (cluster))
    return false;
  if (!apply_change (cluster->pair, state, change))
    return false;
  vector_foreach (host, cluster->record.hosts)
    if (existed && !state->exists && names_is_host (host->name, change->host))
      host->returned = cluster->record.revision;
  return true;
}

static bool
edit_file (const struct volume_conf *pair, const struct service_change *change)
{
  FILE *lock = files_lock (LOCK_FILE, LOCK_EX);
  AUTO (maintenance, state) = {};

  if (lock == NULL)
    return false;
  files_load (MAINTENANCE_FILE, AS (maintenance, &state));
  bool good = apply_change (pair, &state, change) &&
    files_save (MAINTENANCE_FILE, AS (maintenance, &state));
  fclose (lock);
  return good;
}

int
service_follow (struct service_change *change)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();

  return pair != NULL && edit_file (pair, change) ? EXIT_OK : EXIT_REFUSED;
}

static bool
send_to_peer (const struct volume_conf *pair,
              const struct service_change *change)
{
  const struct conf_node *peer = volume_other_node (pair);
  const char *via = conf_value (pair, "peer-via");

  if (peer == NULL || via == NULL || strcmp (via, "none") == 0)
    return fail_with (false,
                      "a maintenance needs an ssh login on the other host.  "
                      "Without one, run: duetctl switchover --all");
  if (remote_reach (via, peer) != PEER_READY)
    return fail_with (false, "%s does not answer.  Start it, and try again.",
                      peer->name);
  if (request_run (via, peer, REQ_STORE_MAINTENANCE,
                   AS (service_change, change)) == EXIT_OK)
    return true;
  return fail_with (false,
                    "%s has not stored the change.  It may be in maintenance "
                    "itself: see duetctl list there.",
                    peer->name);
}

static bool
store_in_cluster (struct cluster *cluster, struct service_change *change)
{
  if (!cluster_update (cluster, edit_record, change))
    return false;
  /* The list and the mail read this host's copy of the record. */
  sync_host (cluster);
  return true;
}

bool
service_begin (struct service *service, uint64_t wanted_s)
{
  const struct volume_conf *pair = service->cluster.pair;
  const char *me = service->me->name;
  const struct service_change undo = {
    me,
    maintenance_has_host (&service->state, me) ? service->state
                                               : (struct maintenance){}
  };
  struct downtime next = downtime_renew (maintenance_time (&undo.state),
                                         wanted_s, (uint64_t) time (NULL));
  struct service_change change = { me,
                                   { .exists = true,
                                     .since_s = next.since_s,
                                     .until_s = next.until_s,
                                     .offsets = service->offsets } };

  snprintf (change.state.host, CONF_HOST, "%s", me);
  if (!files_save_text (SAME_BOOT_FILE, "", 0600))
    return false;
  if (conf_is_cluster (pair)) {
    if (!store_in_cluster (&service->cluster, &change))
      return false;
    /* This host may be off before the timers of the others run. */
    complain_silence (true);
    calls_sync_all (&service->cluster, "");
    complain_silence (false);
  }
  else if (!edit_file (pair, &change))
    return false;
  else if (!send_to_peer (pair, &change)) {
    edit_file (pair, &undo);
    return false;
  }
  maintenance_set (&service->state, &change.state);
  return true;
}

bool
service_end (struct service *service)
{
  const struct volume_conf *pair = service->cluster.pair;
  const char *host = service->state.host;
  struct service_change change = { .host = host };

  if (conf_is_cluster (pair))
    return store_in_cluster (&service->cluster, &change);
  /* The host in maintenance keeps its file until the other one has none, so
   * that it tries again.  If it is off now, it ends its own when it is back.
   */
  if (names_is_host (host, service->me->name))
    return send_to_peer (pair, &change) && edit_file (pair, &change);
  complain_silence (true);
  send_to_peer (pair, &change);
  complain_silence (false);
  return edit_file (pair, &change);
}

/* ------------------------------------------------------------------ the end */

/* A node whose unit the administrator has disabled will not come back. */
static bool
are_copies_in_sync (void)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *volume = &volumes.list[i];

    if (volume_other_node (volume->conf) == NULL)
      continue;
    AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);

    if (!status.exists && !units_is_enabled (NODE_UNIT (volume->name)))
      continue;
    struct node_state node = status.state;
    struct gate_question question = gate_facts_of_node (GATE_RELEASE, &node);

    question.has_own_snapshots = node.single_snapshots > 0;
    if (gate_ask (&question) != GATE_OPEN)
      return false;
  }
  return true;
}

void
service_review (void)
{
  CLEANUP_SERVICE struct service service = { .me = NULL };
  AUTO (maintenance, stored) = maintenance_load ();

  if (!stored.exists || service_open (&service) != EXIT_OK)
    return;
  if (!names_is_host (service.state.host, service.me->name))
    return;
  if (maintenance_is_active (&service.state) && files_exists (SAME_BOOT_FILE))
    return;
  if (conf_is_cluster (service.cluster.pair) &&
      !etcd_hosts_is_back (&service.cluster))
    return;
  if (are_copies_in_sync () && service_end (&service))
    history_note (KIND_HOST, NULL, "the maintenance of this host has ended");
}
