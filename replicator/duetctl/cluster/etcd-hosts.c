/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-hosts.c: gives the cluster an etcd that fits its hosts.
 *
 * members.c replaces single members.  But a removed host has the key of the
 * instance, so the cluster then moves to a new one, as a pair moves to a new
 * witness.  The same move repairs an etcd that has lost its quorum.
 */
#include "arbiter/arbiter.h"
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/host/await.h"
#include "duetctl/host/task.h"
#include "duetctl/output/waiting.h"
#include "duetctl/apply/apply.h"
#include "etcd-move.h"
#include "host-rooms.h"
#include "members.h"
#include "queue.h"

enum {
  MEMBER_MS = 20000, /* how long to wait for the members of a new etcd */
  RETRY_MS = 200,
  /* After this step of the revision, each host refuses the previous etcd. */
  REVISION_STEP = 1000000,
  CONNECT_MS = 3000,
};

/* ------------------------------------------------------------------ members */

bool
etcd_hosts_is_member (const struct cluster *cluster, const char *host)
{
  return instance_has_member (cluster->pair, cluster_host_name (cluster, host));
}

/* Is NODE a member that answers? */
static bool
is_working (const struct volume_conf *pair, const struct conf_node *node)
{
  CLEANUP_FREE char *urls = instance_urls_of (pair, node);

  return cluster_answers_at (urls);
}

bool
etcd_hosts_is_working (const struct cluster *cluster, const char *host)
{
  return is_working (cluster->pair, calls_node (cluster, host));
}

bool
etcd_hosts_is_back (const struct cluster *cluster)
{
  return !etcd_hosts_is_member (cluster, cluster->me) ||
    etcd_hosts_is_working (cluster, cluster->me);
}

void
etcd_hosts_check (const struct cluster *cluster, struct findings *findings)
{
  size_t members = 0;

  vector_foreach (host, cluster->record.hosts)
    members += etcd_hosts_is_member (cluster, host->id);
  if (cluster->pair->node_count < INSTANCE_MEMBERS)
    findings_note (findings, FINDING_FEW_HOSTS);
  else if (members < INSTANCE_MEMBERS)
    findings_note (findings, FINDING_FEW_MEMBERS);
}

/* An etcd with an alarm answers reads, and refuses writes. */
static bool
refuses_writes (const struct cluster *cluster)
{
  etcd_read (cluster->etcd, CLUSTER_PREFIX, &(struct etcd_value){ .size = 0 });
  return etcd_write_refusal (cluster->etcd)[0] != '\0';
}

/* Can the hosts of APPLY keep the present etcd? */
static bool
can_keep_etcd (const struct apply *apply)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (apply->change->plan.needs_witness || apply->has_new_addresses)
    return false;
  waiting_set_step ("testing the members of etcd");
  complain_silence (true);
  bool is_open = cluster_open (&cluster);

  complain_silence (false);
  if (!is_open || cluster.record.is_frozen)
    return false;
  return !refuses_writes (&cluster) &&
    members_can_serve (&cluster, apply->pair);
}

/* --------------------------------------------------------------- the record */

/* A host that stays keeps its other fields, also those of later releases. */
static void
list_hosts (const struct apply *apply, struct cluster_hosts *hosts)
{
  const struct record *record = &apply->change->plan.record;
  AUTO (cluster_hosts, before) = *hosts;

  *hosts = (struct cluster_hosts){};
  for (size_t i = 0; i < record->host_count; i++) {
    cluster_record_add_host (hosts, record->hosts[i].id, record->hosts[i].name);
    struct cluster_host *host = &hosts->at[i];
    struct cluster_host *known = vector_find (before, id, host->id);

    if (known != NULL) {
      host->returned = known->returned;
      host->unknown = known->unknown;
      known->unknown = NULL;
    }
  }
}

/* "host repair" cancels each removal, but "host remove" leaves the others
 * alone.  A maintenance ends with its host, because a new one may get the name.
 */
static void
replace_hosts (const struct apply *apply, struct cluster_record *record)
{
  list_hosts (apply, &record->hosts);
  host_rooms_set (record, apply->rooms);
  host_rooms_prune (record);
  queue_edit_follow_hosts (record, apply->change->request.leaving.count == 0);
  vector_foreach (host, record->hosts)
    if (names_is_host (host->name, record->maintenance.host))
      return;
  maintenance_clear (&record->maintenance);
}

/* Adds a volume of the pair to RECORD, from its VOLUME in the survey. */
static bool
adopt_volume (const struct apply *apply, struct cluster_record *record,
              const char *key, const char *name,
              const struct surveyed_volume *volume)
{
  static const char *const fixed[] = { "file",    "meta",       "control",
                                       "arbiter", "etcd",       "etcd-prefix",
                                       "tls-psk", "nbd-tls-psk" };
  const uint64_t *ids = apply->change->plan.ids;
  char error[CONF_ERROR], id[ID_TEXT];
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_CONF struct volume_conf *conf = conf_parse_in_pair (
    path, volume->text, NULL, error);

  if (conf == NULL || volume->id[0] == '\0')
    return fail_with (false, "%s has no copy here.  First run: duetctl apply",
                      name);
  for (size_t i = 0; i < sizeof fixed / sizeof fixed[0]; i++) {
    const struct conf_line *line = conf_find (conf, fixed[i]);

    if (line != NULL && line->path == conf->path)
      return fail_with (false,
                        "%s has its own %s=, so it could not move to another "
                        "host.  Remove that line, or copy the volume: duetctl "
                        "create NEW --from=snapshot/NAME@%s",
                        path, fixed[i], name);
  }
  struct cluster_entry entry = {
    .exists = true,
    .key = format_text ("%s", key),
    .name = format_text ("%s", name),
    .pool = format_text ("%s", pools_of_volume (conf)),
    .text = format_text ("%s", volume->text),
    .has_id = true,
  };

  strcpy (entry.id, volume->id);
  for (int i = 0; i < CONF_NODES; i++)
    lists_count (&entry.hosts, id_text (ids[i], id), 0);
  vector_add (&record->volumes, entry);
  return true;
}

static bool
record_of_pair (struct apply *apply, struct cluster_record *record)
{
  bool is_surveyed = step_survey (apply, NULL);
  AUTO (pairs, names) = is_surveyed ? preview_volumes (apply)
                                    : (struct pairs){};

  apply_foreach (host, apply)
    vector_foreach (volume, host->survey.volumes)
      if (volume->skipped != NULL &&
          strcmp (volume->skipped, SURVEY_FOREIGN) != 0)
        return fail_with (false, "%s: %s.  First run on %s: duetctl finish",
                          volume->name, volume->skipped, host->node->name);
  vector_foreach (one, names)
    if (!adopt_volume (apply, record, one->value, one->key,
                       survey_volume (&apply->hosts[0].survey, one->key)))
      return false;
  record->format = record->revision = 1;
  return record->exists = is_surveyed;
}

/* If etcd does not answer, the copies have all that these hosts have acted on.
 */
static bool
newest_record (struct apply *apply, struct cluster_record *newest)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  waiting_set_step ("reading the cluster's record from etcd and the hosts");
  complain_silence (true);
  if (cluster_open (&cluster))
    cluster_record_set (newest, &cluster.record);
  complain_silence (false);
  apply_foreach (host, apply) {
    AUTO (cluster_record, copy) = {};

    if (!calls_ask (apply->pair, host->node,
                    &(struct request){ .id = REQ_RECORD },
                    AS (cluster_record, &copy)))
      return false;
    if (copy.revision > newest->revision)
      cluster_record_set (newest, &copy);
  }
  apply->has_lost_etcd = !cluster.record.exists || newest->is_frozen;
  return newest->exists ||
    fail_with (false, "neither etcd nor a host has the cluster's record.");
}

static bool
is_connected (const struct node_state *node)
{
  return node->is_connected;
}

/* The survey is some seconds old, and a node may have just restarted. */
static bool
connects_soon (const struct cluster_entry *entry)
{
  AUTO (node_status,
        status) = AWAIT (.volume = entry->name, .is_on_any_host = true,
                         .is_over = is_connected, .limit_ms = CONNECT_MS);

  return status.state.is_connected;
}

/* If the previous etcd fails during the move, a node that serves alone has to
 * wait for its peer.  A volume without service has nothing to lose, and the new
 * node of a move or a rebuild connects by itself.
 */
static bool
check_connected (const struct apply *apply, const struct cluster_entry *entry)
{
  const struct change *change = apply->change;
  unsigned staying = 0, connected = 0;
  bool is_served = false;
  char id[ID_TEXT];

  for (size_t i = 0; i < change->facts.count; i++)
    if (entry_has_host (entry, id_text (change->plan.ids[i], id))) {
      const struct volume_copy *copy = decide_find_copy (
        &change->facts.machines[i], entry_id (entry), entry->name);

      staying++;
      connected += copy != NULL && copy->is_connected;
      is_served |= copy != NULL && copy->is_ready;
    }
  return staying < CONF_NODES || connected == staying || !is_served ||
    entry->is_filling || connects_soon (entry) ||
    fail_with (false,
               "%s: its nodes are not connected.  Repair that first: duetctl "
               "status %s",
               entry->name, entry->name);
}

static bool
only_removes_lost_hosts (const struct change *change)
{
  for (size_t i = 0; i < change->facts.count; i++)
    if (change->facts.machines[i].role == ROLE_FORMER &&
        decide_changes (&change->plan, i))
      return false;
  return change->request.leaving.count > 0;
}

/* The repair of a volume may need a working etcd and all hosts.  So a change
 * that restores these must not wait for that repair.
 */
static bool
check_all_connected (const struct apply *apply,
                     const struct cluster_record *record)
{
  if (apply->task.exists || apply->has_new_addresses || apply->has_lost_etcd ||
      only_removes_lost_hosts (apply->change))
    return true;
  vector_foreach (entry, record->volumes)
    if (!check_connected (apply, entry))
      return false;
  return true;
}

struct cluster_record
etcd_hosts_find_record (struct apply *apply)
{
  struct cluster_record record = {};

  if (!(cluster_exists () ? newest_record : record_of_pair) (apply, &record))
    cluster_record_clear (&record);
  complain_silence (true);
  bool is_connected = check_all_connected (apply, &record);

  complain_silence (false);
  /* Unconnected nodes may need this repair, or a new host for a rebuild. */
  if (!is_connected && !(cluster_exists () && can_keep_etcd (apply)) &&
      !check_all_connected (apply, &record))
    cluster_record_clear (&record);
  return record;
}

/* Gives RECORD the hosts of APPLY, and drops the copies on all others. */
static bool
keep_hosts (const struct apply *apply, struct cluster_record *record,
            bool gives_up, bool is_intact)
{
  AUTO (cluster_record, before) = {};

  cluster_record_set (&before, record);
  record->revision += REVISION_STEP;
  replace_hosts (apply, record);
  vector_foreach (old, before.volumes) {
    struct cluster_entry *entry = vector_find (record->volumes, key, old->key);
    const char *removed = "";
    size_t leaving = 0;

    cluster_next_clear (&entry->next);
    vector_foreach (host, old->hosts)
      if (!cluster_record_has_host (record, host->key)) {
        removed = cluster_record_host (&before, host->key)->name;
        lists_remove_count (&entry->hosts, host->key);
        leaving++;
      }
    enum place_fate fate = place_after_removal (old->hosts.count, leaving,
                                                gives_up);

    if (fate == PLACE_MUST_MOVE)
      return fail_advising (false, ADVISE ({ ADVICE_GIVE_UP, removed }),
                            "%s has a copy on a removed host.", entry->name);
    /* The record may lack a move, whose snapshots sync.c then deletes. */
    if (fate == PLACE_UNTOUCHED && !is_intact)
      entry->is_filling = true;
    if (fate == PLACE_LOSES_COPY)
      entry->serial = record->revision;
    if (fate == PLACE_FORGOTTEN)
      cluster_record_remove_entry (record, old->key);
  }
  return true;
}

/* ----------------------------------------------------------------- the move */

static bool
freeze (struct cluster *cluster, void *unused)
{
  (void) unused;
  cluster->record.is_frozen = true;
  return true;
}

static bool
ask_all (const struct apply *apply, const struct request *request)
{
  apply_foreach (host, apply) {
    waiting_set_step ("waiting for %s to follow the record", host->node->name);
    if (!calls_ask (apply->pair, host->node, request, NO_STRUCT))
      return false;
  }
  return true;
}

/* Only "duetctl host add" has exchanged the keys for ssh. */
static bool
join_all (const struct apply *apply)
{
  AUTO (cluster_hosts, logins) = {};

  if (apply->change->request.kind == REQUEST_SETUP)
    list_hosts (apply, &logins);
  return ask_all (apply, &(struct request){ REQ_JOIN, .logins = logins });
}

/* A removed host may have returned, and may be in sync again.  It would take
 * over with the etcd of PAIR when its peer restarts without it.
 */
static bool
fence_dropped_copies (const struct volume_conf *pair,
                      const struct cluster_record *record)
{
  char error[CONF_ERROR];
  struct arbiter *arbiter = survey_open_etcd (pair, error, sizeof error);
  const char *unfenced = NULL;

  if (arbiter == NULL)
    return fail_with (false, "%s", error);
  vector_foreach (entry, record->volumes)
    if (unfenced == NULL && entry->hosts.count == 1 && entry_id (entry) != 0 &&
        !etcd_move_close_key (arbiter, entry_id (entry)))
      unfenced = entry->name;
  arbiter_free (arbiter);
  return unfenced == NULL ||
    fail_with (false, "%s: etcd has not fenced its copy on the removed host.",
               unfenced);
}

/* Ends all changes in the previous etcd, and sets the RECORD for the next.
 * Each host follows it first, because no VOLUME.conf may name a removed host.
 * Sets *IS_INTACT if that etcd takes writes, and has lost no data.
 */
static bool
close_record (struct apply *apply, struct cluster_record *record, bool gives_up,
              bool *is_intact)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  /* Such a task would bring back an etcd with an older record. */
  if (!step_survey (apply, PAIR_NAME) || !step_replace_tasks (apply))
    return false;
  waiting_set_step ("closing the record in the previous etcd");
  complain_silence (true);
  if (cluster_connect (&cluster, conf_files_read_pair (), NULL))
    cluster_update (&cluster, freeze, NULL);
  complain_silence (false);
  if (!newest_record (apply, record))
    return false;
  /* An earlier command may have frozen the record, before an alarm began. */
  *is_intact = cluster.record.is_frozen &&
    cluster.record.revision == record->revision && !refuses_writes (&cluster);
  record->is_frozen = true;
  if (!keep_hosts (apply, record, gives_up, *is_intact))
    return false;
  if (gives_up && *is_intact && !fence_dropped_copies (cluster.pair, record))
    return false;
  if (!ask_all (apply, &(struct request){ REQ_FOLLOW, .record = *record }))
    return false;
  record->is_frozen = false;
  record->revision++;
  return true;
}

/* RECORD is that of a pair, or empty if this is a cluster already. */
static int
move_to_new_etcd (struct apply *apply, struct cluster_record *record,
                  bool gives_up)
{
  CLEANUP_CLUSTER struct cluster next = { .pair = NULL };
  struct instance instance = { .path = "" }, previous;
  bool has_previous = !record->exists &&
    instance_read (conf_value (apply->pair, "etcd-ca"), &previous);
  int status = EXIT_REFUSED;
  bool is_intact = false;

  if (instance_install_on_hosts (apply, &instance) &&
      instance_use (apply, &instance) &&
      (record->exists || close_record (apply, record, gives_up, &is_intact))) {
    replace_hosts (apply, record);
    etcd_move_begin (record, has_previous ? previous.id : NULL, instance.id,
                     is_intact);
    if (cluster_connect (
          &next, edit_parse (lists_get (apply->files, apply->pair->path)),
          NULL) &&
        cluster_seed (&next, record))
      status = apply_execute (apply);
  }
  if (instance.path[0] != '\0' && !instance_undo (apply, instance.id))
    task_finish_later ();
  return status;
}

static bool
set_rooms (struct cluster *cluster, void *apply)
{
  host_rooms_set (&cluster->record, ((const struct apply *) apply)->rooms);
  return true;
}

/* After an interruption, a timer adds the new host, so its room comes first.
 * That host may find none of the members that pair.conf lists.
 */
static int
keep_etcd (struct apply *apply)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (apply->rooms.count > 0 &&
      !(cluster_open (&cluster) && cluster_update (&cluster, set_rooms, apply)))
    return EXIT_REFUSED;
  const char *path = instance_urls_path (conf_value (apply->pair, "etcd-ca"));

  CLEANUP_FREE char *text = shared_files_text (path);

  if (text != NULL)
    lists_set (&apply->files, path, text);
  return apply_execute (apply);
}

/* Any host may have to take the place of a member, when apt may not work. */
static void
prepare_successors (const struct apply *apply, const struct cluster *cluster)
{
  struct instance instance;

  if (!instance_read (conf_value (cluster->pair, "etcd-ca"), &instance))
    return;
  for (size_t i = 0; i < apply->host_count; i++) {
    const struct conf_node *node = apply->hosts[i].node;
    CLEANUP_FREE char *urls = instance_urls_of (cluster->pair, node);

    waiting_set_step ("installing the package of etcd on %s", node->name);
    if (urls == NULL &&
        !instance_prepare_host (&instance, &apply->change->targets[i]))
      printf ("WARNING: %s cannot replace a lost member of etcd.  Install the "
              "package etcd-server there.\n",
              node->name);
  }
}

static bool
set_hosts (struct cluster *cluster, void *apply)
{
  replace_hosts (apply, &cluster->record);
  return true;
}

static bool
end_change (struct cluster *cluster, void *apply)
{
  etcd_move_end (&cluster->record);
  return set_hosts (cluster, apply);
}

/* Two members are a quorum, so a new etcd also works without the third. */
static bool
check_new_members (const struct cluster *cluster)
{
  uint64_t until_ms = clock_ms () + MEMBER_MS;
  bool all_work = true;

  waiting_set_step ("testing the members of etcd");
  vector_foreach (host, cluster->record.hosts) {
    bool works = !etcd_hosts_is_member (cluster, host->id);

    while (!works && !(works = etcd_hosts_is_working (cluster, host->id)) &&
           clock_ms () < until_ms)
      run_sleep_ms (RETRY_MS);
    if (!works)
      all_work = fail_with (
        false,
        "the member of etcd on %s does not answer.  There, check the TCP ports "
        "2390 to 2419, and see journalctl -u 'duet-witness-*'.",
        host->name);
  }
  return all_work;
}

int
etcd_hosts_apply (struct apply *apply, const char *text, bool gives_up)
{
  AUTO (cluster_record, record) = {};
  bool is_pair = !cluster_exists () && record_of_pair (apply, &record);
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  int status;

  record_forget ();
  if ((!is_pair && !cluster_exists ()) || !apply_use_pair (apply, text) ||
      !join_all (apply))
    return EXIT_REFUSED;
  apply->changes_witness = true;
  apply->leave_etcd = etcd_move_key;
  bool keeps_etcd = can_keep_etcd (apply);
  AUTO (cluster_record, stored) = cluster_record_load ();

  /* etcd_hosts_find_record may have expected to keep this etcd. */
  if (!keeps_etcd && !is_pair && !apply->change->plan.needs_witness &&
      !check_all_connected (apply, &stored))
    return EXIT_REFUSED;
  status = keeps_etcd ? keep_etcd (apply)
                      : move_to_new_etcd (apply, &record, gives_up);
  /* A broken volume must not keep the others from a host or a member. */
  if (status != EXIT_OK &&
      (!keeps_etcd || !apply->has_stored_files || apply->peer_is_lost))
    return status;
  /* The end of the move tells other commands that each host has adopted the
   * volumes of the pair.
   */
  if (!cluster_open (&cluster) || (is_pair && !calls_sync_all (&cluster, "")) ||
      !cluster_update (&cluster, status == EXIT_OK ? end_change : set_hosts,
                       apply))
    return EXIT_REFUSED;
  if (keeps_etcd && !members_repair (&cluster))
    return EXIT_REFUSED;
  prepare_successors (apply, &cluster);
  waiting_set_step ("waiting for the reports of the hosts");
  if (!calls_sync_all (&cluster, ""))
    return EXIT_REFUSED;
  vector_foreach (host, cluster.record.hosts)
    if (!cluster_has_report (&cluster, host->id))
      status = fail_with (EXIT_REFUSED, "%s does not report to the cluster.",
                          host->name);
  return keeps_etcd || check_new_members (&cluster) ? status : EXIT_REFUSED;
}
