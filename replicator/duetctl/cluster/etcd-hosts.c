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
#include "members.h"

enum {
  MEMBER_MS = 20000, /* how long to wait for the members of a new etcd */
  RETRY_MS = 200,
  /* After this step of the revision, each host refuses the previous etcd. */
  REVISION_STEP = 1000000,
  CONNECT_MS = 3000,
};

/* ------------------------------------------------------------------ members */

/* Returns the URLs of the member on NODE, or NULL.  The caller frees them. */
static char *
urls_of (const struct volume_conf *pair, const struct conf_node *node)
{
  CLEANUP_FREE char *urls = instance_get_urls (pair);

  return instance_select_urls (urls, node);
}

bool
etcd_hosts_is_member (const struct cluster *cluster, const char *host)
{
  const struct conf_node *node = calls_node (cluster, host);
  CLEANUP_FREE char *urls = node != NULL ? urls_of (cluster->pair, node) : NULL;

  return urls != NULL;
}

/* Is NODE a member that answers? */
static bool
is_working (const struct volume_conf *pair, const struct conf_node *node)
{
  CLEANUP_FREE char *urls = urls_of (pair, node);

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

  object_foreach (id, host, cluster_hosts (cluster))
    members += etcd_hosts_is_member (cluster, id);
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
  if (!is_open || typed_record (cluster.record).is_frozen)
    return false;
  return !refuses_writes (&cluster) &&
    members_can_serve (&cluster, apply->pair);
}

/* --------------------------------------------------------------- the record */

static json_t *
list_hosts (const struct apply *apply)
{
  const struct record *record = &apply->change->plan.record;
  json_t *hosts = json_object ();
  char id[ID_TEXT];

  for (size_t i = 0; i < record->host_count; i++)
    json_object_set_new (hosts, id_text (record->hosts[i].id, id),
                         json_pack ("{s:s}", "name", record->hosts[i].name));
  return hosts;
}

/* Returns the entry for a volume of the pair, from its VOLUME in the survey. */
static json_t *
adopt_volume (const struct apply *apply, const char *name, const json_t *volume)
{
  static const char *const fixed[] = { "file",    "meta",       "control",
                                       "arbiter", "etcd",       "etcd-prefix",
                                       "tls-psk", "nbd-tls-psk" };
  const uint64_t *ids = apply->change->plan.ids;
  char error[CONF_ERROR], first[ID_TEXT], second[ID_TEXT];
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_CONF struct volume_conf *conf = conf_parse_in_pair (
    path, surveyed_volume (volume).text, NULL, error);

  if (conf == NULL || surveyed_volume (volume).id == 0)
    return fail_with (NULL, "%s has no copy here.  First run: duetctl apply",
                      name);
  for (size_t i = 0; i < sizeof fixed / sizeof fixed[0]; i++) {
    const struct conf_line *line = conf_find (conf, fixed[i]);

    if (line != NULL && line->path == conf->path)
      return fail_with (NULL,
                        "%s has its own %s=, so it could not move to another "
                        "host.  Remove that line, or copy the volume: duetctl "
                        "create --from",
                        path, fixed[i]);
  }
  return json_pack ("{s:s, s:s, s:s, s:s, s:i, s:{s:i, s:i}}", "name", name,
                    "id", surveyed_volume (volume).id_text, "pool",
                    pools_of_volume (conf), "text",
                    surveyed_volume (volume).text, "serial", 0, "hosts",
                    id_text (ids[0], first), 0, id_text (ids[1], second), 0);
}

static json_t *
record_of_pair (struct apply *apply)
{
  json_auto_t *names = step_survey (apply, NULL) ? plan_volumes (apply) : NULL;
  json_auto_t *volumes = json_object ();

  apply_foreach (host, apply)
    object_foreach (name, volume, surveyed_host (host->survey).volumes)
      if (surveyed_volume (volume).skipped != NULL &&
          strcmp (surveyed_volume (volume).skipped, SURVEY_FOREIGN) != 0)
        return fail_with (NULL, "%s: %s.  First run on %s: duetctl finish",
                          name, surveyed_volume (volume).skipped,
                          host->node->name);
  object_foreach (name, id, names)
    if (json_object_set_new (
          volumes, json_string_value (id),
          adopt_volume (apply, name,
                        survey_volume (apply->hosts[0].survey, name))) != 0)
      return NULL;
  return names != NULL ? json_pack ("{s:i, s:i, s:O}", "format", 1, "revision",
                                    1, "volumes", volumes)
                       : NULL;
}

/* If etcd does not answer, the copies have all that these hosts have acted on.
 */
static json_t *
newest_record (struct apply *apply)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  waiting_set_step ("reading the cluster's record from etcd and the hosts");
  complain_silence (true);
  json_auto_t *newest = cluster_open (&cluster) ? json_incref (cluster.record)
                                                : NULL;

  complain_silence (false);
  apply_foreach (host, apply) {
    json_auto_t *copy = calls_ask (apply->pair, host->node,
                                   json_pack ("{s:s}", "step", "record"));

    if (copy == NULL)
      return NULL;
    if (typed_record (copy).revision > typed_record (newest).revision) {
      json_decref (newest);
      newest = json_incref (copy);
    }
  }
  apply->has_lost_etcd = cluster.record == NULL ||
    typed_record (newest).is_frozen;
  return newest != NULL
    ? json_incref (newest)
    : fail_with (NULL, "neither etcd nor a host has the cluster's record.");
}

static bool
is_connected (const struct node_state *node)
{
  return node->is_connected;
}

/* The survey is some seconds old, and a node may have just restarted. */
static bool
connects_soon (const json_t *entry)
{
  json_auto_t *status = AWAIT (.volume = typed_entry (entry).name,
                               .is_on_any_host = true, .is_over = is_connected,
                               .limit_ms = CONNECT_MS);

  return node_state_of (status).is_connected;
}

/* If the previous etcd fails during the move, a node that serves alone has to
 * wait for its peer.  A volume without service has nothing to lose, and the new
 * node of a move or a rebuild connects by itself.
 */
static bool
check_connected (const struct apply *apply, const json_t *entry)
{
  const struct change *change = apply->change;
  unsigned staying = 0, connected = 0;
  bool is_served = false;
  char id[ID_TEXT];

  for (size_t i = 0; i < change->facts.count; i++)
    if (has_key (entry_hosts (entry), id_text (change->plan.ids[i], id))) {
      const struct volume_copy *copy = decide_find_copy (
        &change->facts.machines[i], entry_id (entry), typed_entry (entry).name);

      staying++;
      connected += copy != NULL && copy->is_connected;
      is_served |= copy != NULL && copy->is_ready;
    }
  return staying < CONF_NODES || connected == staying || !is_served ||
    typed_entry (entry).is_filling || connects_soon (entry) ||
    fail_with (false,
               "%s: its nodes are not connected.  Repair that first: duetctl "
               "status %s",
               typed_entry (entry).name, typed_entry (entry).name);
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
check_all_connected (const struct apply *apply, const json_t *record)
{
  if (apply->task != NULL || apply->has_new_addresses || apply->has_lost_etcd ||
      only_removes_lost_hosts (apply->change))
    return true;
  object_foreach (key, entry, typed_record (record).volumes)
    if (!check_connected (apply, entry))
      return false;
  return true;
}

json_t *
etcd_hosts_find_record (struct apply *apply)
{
  json_auto_t *record = cluster_exists () ? newest_record (apply)
                                          : record_of_pair (apply);
  complain_silence (true);
  bool is_connected = check_all_connected (apply, record);

  complain_silence (false);
  /* Unconnected nodes may need this repair, or a new host for a rebuild. */
  if (is_connected || (cluster_exists () && can_keep_etcd (apply)))
    return json_incref (record);
  return check_all_connected (apply, record) ? json_incref (record) : NULL;
}

/* Gives RECORD the hosts of APPLY, and drops the copies on all others. */
static bool
keep_hosts (const struct apply *apply, json_t *record, bool gives_up,
            bool is_intact)
{
  json_auto_t *volumes = json_copy (typed_record (record).volumes);
  json_auto_t *before = json_incref (typed_record (record).hosts);
  uint64_t revision = typed_record (record).revision + REVISION_STEP;

  set_number (record, "revision", revision);
  json_object_set_new (record, "hosts", list_hosts (apply));
  object_foreach (key, entry, volumes) {
    json_auto_t *hosts = json_copy (entry_hosts (entry));
    const char *removed = "";
    size_t leaving = 0;

    json_object_del (entry, "next");
    object_foreach (host, since, hosts)
      if (!has_key (typed_record (record).hosts, host)) {
        removed = typed_host (json_object_get (before, host)).name;
        json_object_del (entry_hosts (entry), host);
        leaving++;
      }
    enum place_fate fate = place_after_removal (json_object_size (hosts),
                                                leaving, gives_up);

    if (fate == PLACE_MUST_MOVE)
      return fail_advising (false, ADVISE ({ ADVICE_GIVE_UP, removed }),
                            "%s has a copy on a removed host.",
                            typed_entry (entry).name);
    /* The record may lack a move, whose snapshots sync.c then deletes. */
    if (fate == PLACE_UNTOUCHED && !is_intact)
      json_object_set_new (entry, "filling", json_true ());
    if (fate == PLACE_LOSES_COPY)
      set_number (entry, "serial", revision);
    if (fate == PLACE_FORGOTTEN)
      json_object_del (typed_record (record).volumes, key);
  }
  return true;
}

/* ----------------------------------------------------------------- the move */

static bool
freeze (struct cluster *cluster, void *unused)
{
  (void) unused;
  return json_object_set_new (cluster->record, "frozen", json_true ()) == 0;
}

/* Frees REQUEST. */
static bool
ask_all (const struct apply *apply, json_t *request)
{
  json_auto_t *shared = request;

  apply_foreach (host, apply) {
    waiting_set_step ("waiting for %s to follow the record", host->node->name);
    json_auto_t *answer = calls_ask (apply->pair, host->node,
                                     json_incref (shared));

    if (answer == NULL)
      return false;
  }
  return true;
}

/* Only "duetctl host add" has exchanged the keys for ssh. */
static bool
join_all (const struct apply *apply)
{
  json_t *request = json_pack ("{s:s}", "step", "join");

  if (apply->change->request.kind == REQUEST_SETUP)
    json_object_set_new (request, "logins", list_hosts (apply));
  return ask_all (apply, request);
}

/* A removed host may have returned, and may be in sync again.  It would take
 * over with the etcd of PAIR when its peer restarts without it.
 */
static bool
fence_dropped_copies (const struct volume_conf *pair, const json_t *record)
{
  char error[CONF_ERROR];
  struct arbiter *arbiter = survey_open_etcd (pair, error, sizeof error);
  const char *unfenced = NULL;

  if (arbiter == NULL)
    return fail_with (false, "%s", error);
  object_foreach (key, entry, typed_record (record).volumes)
    if (unfenced == NULL && json_object_size (entry_hosts (entry)) == 1 &&
        entry_id (entry) != 0 &&
        !etcd_move_close_key (arbiter, entry_id (entry)))
      unfenced = typed_entry (entry).name;
  arbiter_free (arbiter);
  return unfenced == NULL ||
    fail_with (false, "%s: etcd has not fenced its copy on the removed host.",
               unfenced);
}

/* Ends all changes in the previous etcd, and returns the record for the next.
 * Each host follows it first, because no VOLUME.conf may name a removed host.
 * Sets *IS_INTACT if that etcd takes writes, and has lost no data.
 */
static json_t *
close_record (struct apply *apply, bool gives_up, bool *is_intact)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  /* Such a task would bring back an etcd with an older record. */
  if (!step_survey (apply, PAIR_NAME) || !step_replace_tasks (apply))
    return NULL;
  waiting_set_step ("closing the record in the previous etcd");
  complain_silence (true);
  if (cluster_connect (&cluster, conf_files_read_pair (), NULL))
    cluster_update (&cluster, freeze, NULL);
  complain_silence (false);
  json_auto_t *record = newest_record (apply);

  /* An earlier command may have frozen the record, before an alarm began. */
  *is_intact = typed_record (cluster.record).is_frozen &&
    typed_record (cluster.record).revision == typed_record (record).revision &&
    !refuses_writes (&cluster);
  json_object_set_new (record, "frozen", json_true ());
  if (record == NULL || !keep_hosts (apply, record, gives_up, *is_intact))
    return NULL;
  if (gives_up && *is_intact && !fence_dropped_copies (cluster.pair, record))
    return NULL;
  if (!ask_all (apply,
                json_pack ("{s:s, s:O}", "step", "follow", "record", record)))
    return NULL;
  json_object_del (record, "frozen");
  set_number (record, "revision", typed_record (record).revision + 1);
  return json_incref (record);
}

/* PAIR_RECORD is NULL if this is a cluster already. */
static int
move_to_new_etcd (struct apply *apply, json_t *pair_record, bool gives_up)
{
  CLEANUP_CLUSTER struct cluster next = { .pair = NULL };
  struct instance instance = { .path = "" }, previous;
  bool has_previous = pair_record == NULL &&
    instance_read (conf_value (apply->pair, "etcd-ca"), &previous);
  json_auto_t *record = NULL;
  int status = EXIT_REFUSED;
  bool is_intact = false;

  if (instance_install_on_hosts (apply, &instance) &&
      instance_use (apply, &instance))
    record = pair_record != NULL ? json_incref (pair_record)
                                 : close_record (apply, gives_up, &is_intact);
  if (record != NULL) {
    json_object_set_new (record, "hosts", list_hosts (apply));
    etcd_move_begin (record, has_previous ? previous.id : NULL, instance.id,
                     is_intact);
  }
  if (record != NULL &&
      cluster_connect (
        &next, edit_parse (text_at (apply->files, apply->pair->path)), NULL) &&
      cluster_seed (&next, record))
    status = apply_execute (apply);
  if (instance.path[0] != '\0' && !instance_undo (apply, instance.id))
    task_finish_later ();
  return status;
}

/* A new host may find none of the members that pair.conf lists. */
static int
keep_etcd (struct apply *apply)
{
  const char *path = instance_urls_path (conf_value (apply->pair, "etcd-ca"));

  if (files_exists (path))
    json_object_set_new (apply->files, path, conf_files_text (path));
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
    CLEANUP_FREE char *urls = urls_of (cluster->pair, node);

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
  return json_object_set_new (cluster->record, "hosts", list_hosts (apply)) ==
    0;
}

static bool
end_change (struct cluster *cluster, void *apply)
{
  etcd_move_end (cluster->record);
  return set_hosts (cluster, apply);
}

/* Two members are a quorum, so a new etcd also works without the third. */
static bool
check_new_members (const struct cluster *cluster)
{
  uint64_t until_ms = clock_ms () + MEMBER_MS;
  bool all_work = true;

  waiting_set_step ("testing the members of etcd");
  object_foreach (id, host, cluster_hosts (cluster)) {
    bool works = !etcd_hosts_is_member (cluster, id);

    while (!works && !(works = etcd_hosts_is_working (cluster, id)) &&
           clock_ms () < until_ms)
      run_sleep_ms (RETRY_MS);
    if (!works)
      all_work = fail_with (
        false,
        "the member of etcd on %s does not answer.  There, check the TCP ports "
        "2390 to 2419, and see journalctl -u 'duet-witness-*'.",
        typed_host (host).name);
  }
  return all_work;
}

int
etcd_hosts_apply (struct apply *apply, const char *text, bool gives_up)
{
  json_auto_t *pair_record = cluster_exists () ? NULL : record_of_pair (apply);
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  int status;

  record_forget ();
  if ((pair_record == NULL && !cluster_exists ()) ||
      !apply_use_pair (apply, text) || !join_all (apply))
    return EXIT_REFUSED;
  apply->changes_witness = true;
  apply->leave_etcd = etcd_move_key;
  bool keeps_etcd = can_keep_etcd (apply);
  json_auto_t *stored = files_load (CLUSTER_COPY);

  /* etcd_hosts_find_record may have expected to keep this etcd. */
  if (!keeps_etcd && pair_record == NULL &&
      !apply->change->plan.needs_witness &&
      !check_all_connected (apply, stored))
    return EXIT_REFUSED;
  status = keeps_etcd ? keep_etcd (apply)
                      : move_to_new_etcd (apply, pair_record, gives_up);
  /* A broken volume must not keep the others from a host or a member. */
  if (status != EXIT_OK &&
      (!keeps_etcd || !apply->has_stored_files || apply->peer_is_lost))
    return status;
  if (!cluster_open (&cluster) ||
      !cluster_update (&cluster, status == EXIT_OK ? end_change : set_hosts,
                       apply))
    return EXIT_REFUSED;
  if (keeps_etcd && !members_repair (&cluster))
    return EXIT_REFUSED;
  prepare_successors (apply, &cluster);
  waiting_set_step ("waiting for the reports of the hosts");
  if (!calls_sync_all (&cluster, ""))
    return EXIT_REFUSED;
  object_foreach (id, host, cluster_hosts (&cluster))
    if (!has_key (cluster.reports, id))
      status = fail_with (EXIT_REFUSED, "%s does not report to the cluster.",
                          typed_host (host).name);
  return keeps_etcd || check_new_members (&cluster) ? status : EXIT_REFUSED;
}
