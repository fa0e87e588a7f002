/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * vote.c: gives the cluster an etcd that fits its hosts.
 *
 * The members of an instance never change.  A removed host has its key, so the
 * cluster moves to a new instance, as a pair moves to a new witness.  The same
 * move repairs an etcd that has lost members, or even its quorum.
 */
#include "cluster.h"
#include "conf/uri.h"
#include "duetctl/host/task.h"
#include "duetctl/witness/instance.h"
#include "health/problems.h"

enum {
  /* After this step of the revision, each host refuses the previous etcd. */
  REVISION_STEP = 1000000,
};

/* ------------------------------------------------------------------ members */

/* Returns the URLs of the member on NODE, or NULL.  The caller frees them. */
static char *
urls_of (const struct volume_conf *pair, const struct conf_node *node)
{
  json_auto_t *urls = list_split (conf_value (pair, "etcd"));
  json_auto_t *addresses = list_split (node->address);
  char host[URI_HOST], *text = NULL;

  list_foreach (url, urls)
    list_foreach (address, addresses)
      if (strstr (
            json_string_value (url),
            files_text ("/%s:",
                        uri_format_host (json_string_value (address), host))))
        format_append (&text, text != NULL ? ",%s" : "%s",
                       json_string_value (url));
  return text;
}

bool
vote_is_member (const struct cluster *cluster, const char *host)
{
  const struct conf_node *node = calls_node (cluster, host);
  CLEANUP_FREE char *urls = node != NULL ? urls_of (cluster->pair, node) : NULL;

  return urls != NULL;
}

/* Counts the members.  Those on ASKED, or all if it is NULL, must answer. */
static size_t
count_members (const struct volume_conf *pair, const struct conf_node *asked)
{
  size_t count = 0;

  complain_silence (true);
  for (int i = 0; i < pair->node_count; i++) {
    CLEANUP_FREE char *urls = urls_of (pair, &pair->nodes[i]);
    CLEANUP_CLUSTER struct cluster member = { .pair = NULL };

    count += urls != NULL &&
      ((asked != NULL && asked != &pair->nodes[i]) ||
       (cluster_connect (&member, conf_files_read_pair (), urls) &&
        cluster_read (&member)));
  }
  complain_silence (false);
  return count;
}

void
vote_check (const struct cluster *cluster, json_t *problems)
{
  const struct conf_node *own = calls_node (cluster, cluster->me);

  if (cluster->pair->node_count < INSTANCE_MEMBERS)
    problems_add (problems, PROBLEM_ETCD, "cluster",
                  "with fewer than three hosts, no volume survives the loss of "
                  "one.  Run: duetctl host add root@HOST");
  else if (own != NULL && count_members (cluster->pair, own) < INSTANCE_MEMBERS)
    problems_add (
      problems, PROBLEM_ETCD, own->name,
      "a member of etcd does not answer: see journalctl -u "
      "'duet-witness-*' there.  To repair it, run: duetctl host add");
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
    path, text_at (volume, "text"), NULL, error);

  if (conf == NULL || id_at (volume, "id") == 0)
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
                    "id", text_at (volume, "id"), "pool",
                    pools_of_volume (conf), "text", text_at (volume, "text"),
                    "serial", 0, "hosts", id_text (ids[0], first), 0,
                    id_text (ids[1], second), 0);
}

static json_t *
record_of_pair (struct apply *apply)
{
  json_auto_t *names = step_survey (apply, NULL) ? plan_volumes (apply) : NULL;
  json_auto_t *volumes = json_object ();

  apply_foreach (host, apply)
    object_foreach (name, volume, json_object_get (host->survey, "volumes"))
      if (has_key (volume, "skipped") &&
          !text_is (volume, "skipped", SURVEY_FOREIGN))
        return fail_with (NULL, "%s: %s.  First run on %s: duetctl finish",
                          name, text_at (volume, "skipped"), host->node->name);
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
newest_record (const struct apply *apply)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  complain_silence (true);
  json_auto_t *newest = cluster_open (&cluster) ? json_incref (cluster.record)
                                                : NULL;

  complain_silence (false);
  apply_foreach (host, apply) {
    json_auto_t *copy = calls_ask (apply->pair, host->node,
                                   json_pack ("{s:s}", "step", "record"));

    if (copy == NULL)
      return NULL;
    if (number_at (copy, "revision") > number_at (newest, "revision")) {
      json_decref (newest);
      newest = json_incref (copy);
    }
  }
  return newest != NULL
    ? json_incref (newest)
    : fail_with (NULL, "neither etcd nor a host has the cluster's record.");
}

/* The move to another etcd needs connected nodes. */
static bool
check_connected (const struct apply *apply, const json_t *entry)
{
  const struct change *change = apply->change;
  unsigned staying = 0, connected = 0;
  char id[ID_TEXT];

  for (size_t i = 0; i < change->facts.count; i++)
    if (has_key (entry_hosts (entry), id_text (change->plan.ids[i], id))) {
      const struct volume_copy *copy = decide_find_copy (
        &change->facts.machines[i], id_at (entry, "id"),
        text_at (entry, "name"));

      staying++;
      connected += copy != NULL && copy->is_connected;
    }
  return staying < CONF_NODES || connected == staying ||
    fail_with (false,
               "%s: its nodes are not connected.  Repair that first: duetctl "
               "status %s",
               text_at (entry, "name"), text_at (entry, "name"));
}

json_t *
vote_find_record (struct apply *apply)
{
  json_auto_t *record = cluster_exists () ? newest_record (apply)
                                          : record_of_pair (apply);

  object_foreach (key, entry, json_object_get (record, "volumes"))
    if (apply->task == NULL && !apply->has_new_addresses &&
        !is_true (record, "frozen") && !check_connected (apply, entry))
      return NULL;
  return json_incref (record);
}

/* Gives RECORD the hosts of APPLY, and drops the copies on all others. */
static bool
keep_hosts (const struct apply *apply, json_t *record, bool gives_up)
{
  json_auto_t *volumes = json_copy (json_object_get (record, "volumes"));
  uint64_t revision = number_at (record, "revision") + REVISION_STEP;

  set_number (record, "revision", revision);
  json_object_set_new (record, "hosts", list_hosts (apply));
  object_foreach (key, entry, volumes) {
    json_auto_t *hosts = json_copy (entry_hosts (entry));

    json_object_del (entry, "next");
    object_foreach (host, since, hosts) {
      if (has_key (json_object_get (record, "hosts"), host))
        continue;
      if (!gives_up)
        return fail_with (false,
                          "%s has a copy on a removed host.  Repeat that "
                          "command: duetctl host remove --force",
                          text_at (entry, "name"));
      json_object_del (entry_hosts (entry), host);
      set_number (entry, "serial", revision);
    }
    if (json_object_size (entry_hosts (entry)) == 0)
      json_object_del (json_object_get (record, "volumes"), key);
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
    json_auto_t *answer = calls_ask (apply->pair, host->node,
                                     json_incref (shared));

    if (answer == NULL)
      return false;
  }
  return true;
}

/* Ends all changes in the previous etcd, and returns the record for the next.
 * Each host follows it first, because no VOLUME.conf may name a removed host.
 */
static json_t *
close_record (const struct apply *apply, bool gives_up)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  complain_silence (true);
  if (cluster_connect (&cluster, conf_files_read_pair (), NULL))
    cluster_update (&cluster, freeze, NULL);
  complain_silence (false);
  json_auto_t *record = newest_record (apply);

  json_object_set_new (record, "frozen", json_true ());
  if (record == NULL || !keep_hosts (apply, record, gives_up) ||
      !ask_all (apply,
                json_pack ("{s:s, s:O}", "step", "follow", "record", record)))
    return NULL;
  json_object_del (record, "frozen");
  set_number (record, "revision", number_at (record, "revision") + 1);
  return json_incref (record);
}

/* PAIR_RECORD is NULL if this is a cluster already. */
static int
move_to_new_etcd (struct apply *apply, json_t *pair_record, bool gives_up)
{
  CLEANUP_CLUSTER struct cluster next = { .pair = NULL };
  struct instance instance = { .path = "" };
  json_auto_t *record = NULL;
  int status = EXIT_REFUSED;

  if (instance_install_on_hosts (apply, &instance) &&
      instance_use (apply, &instance))
    record = pair_record != NULL ? json_incref (pair_record)
                                 : close_record (apply, gives_up);
  json_object_set_new (record, "hosts", list_hosts (apply));
  if (record != NULL &&
      cluster_connect (
        &next, edit_parse (text_at (apply->files, apply->pair->path)), NULL) &&
      cluster_seed (&next, record))
    status = apply_execute (apply);
  if (instance.path[0] != '\0' && !instance_undo (apply, instance.id))
    task_finish_later ();
  return status;
}

static bool
is_good_enough (const struct apply *apply)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  size_t members;

  complain_silence (true);
  bool is_open = !apply->change->plan.needs_witness && cluster_open (&cluster);

  complain_silence (false);
  if (!is_open || is_true (cluster.record, "frozen"))
    return false;
  members = count_members (apply->pair, NULL);
  return members == INSTANCE_MEMBERS || members == apply->host_count;
}

static bool
set_hosts (struct cluster *cluster, void *apply)
{
  return json_object_set_new (cluster->record, "hosts", list_hosts (apply)) ==
    0;
}

int
vote_apply (struct apply *apply, const char *text, bool gives_up)
{
  json_auto_t *pair_record = cluster_exists () ? NULL : record_of_pair (apply);
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  int status;

  record_forget ();
  if ((pair_record == NULL && !cluster_exists ()) ||
      !apply_use_pair (apply, text) ||
      !ask_all (apply, json_pack ("{s:s}", "step", "join")))
    return EXIT_REFUSED;
  apply->changes_witness = true;
  status = is_good_enough (apply)
    ? apply_execute (apply)
    : move_to_new_etcd (apply, pair_record, gives_up);
  if (status != EXIT_OK)
    return status;
  if (!cluster_open (&cluster) ||
      !cluster_update (&cluster, set_hosts, apply) ||
      !calls_sync_all (&cluster, ""))
    return EXIT_REFUSED;
  object_foreach (id, host, cluster_hosts (&cluster))
    if (!has_key (cluster.reports, id))
      status = fail_with (EXIT_REFUSED, "%s does not report to the cluster.",
                          text_at (host, "name"));
  return status;
}
