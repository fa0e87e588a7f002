/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catch-up.c: fetches pair.conf and the keys from a host with newer ones.
 *
 * This host may have been restored from a backup, or a command may have ended
 * before it reached this host.  A removed host gets nothing, because the record
 * does not name it.  Each step can be repeated, and pair.conf is stored last.
 */
#include <sys/stat.h>

#include "catch-up.h"
#include "duetctl/host/task.h"
#include "duetctl/run/reach.h"
#include "duetctl/apply/apply.h"
#include "etcd-move.h"
#include "health/problems.h"

static json_t *
describe_etcd (const struct volume_conf *pair)
{
  CLEANUP_FREE char *urls = instance_get_urls (pair);

  return json_pack ("{s:s?, s:s}", "ca", conf_value (pair, "etcd-ca"), "urls",
                    urls);
}

static uint64_t
get_age_s (const char *path)
{
  time_t now = time (NULL);
  struct stat file;

  if (stat (path, &file) == -1 || file.st_mtime > now)
    return 0;
  return (uint64_t) (now - file.st_mtime);
}

bool
catch_up_lacks_host (const struct volume_conf *pair, const json_t *record)
{
  object_foreach (id, host, typed_record (record).hosts)
    if (volume_find_node (pair, typed_host (host).name) == NULL)
      return true;
  return false;
}

/* The new etcd may need the member of the asking host for its quorum.  So
 * without etcd, this host offers its copy of the record, if that has moved to
 * this etcd after the revision in the REQUEST.
 */
static bool
find_record (struct cluster *cluster, const json_t *request)
{
  complain_silence (true);
  bool is_read = cluster_read (cluster);

  complain_silence (false);
  if (is_read || !has_key (request, "revision"))
    return is_read;
  cluster->record = files_load (CLUSTER_COPY);
  return etcd_move_is_after (cluster->record, cluster->pair,
                             number_at (request, "revision"));
}

json_t *
catch_up_answer (struct cluster *cluster, const json_t *request)
{
  json_auto_t *etcd = describe_etcd (cluster->pair);
  bool has_more_hosts = number_at (request, "host_count") <
    (uint64_t) cluster->pair->node_count;

  if (json_equal (etcd, json_object_get (request, "etcd")) && !has_more_hosts)
    return json_object ();
  if (!find_record (cluster, request) ||
      typed_record (cluster->record).is_frozen ||
      record_has_retired (id_at (request, "host")) ||
      !has_key (cluster_hosts (cluster), text_at (request, "host")))
    return json_object ();
  return json_pack ("{s:O, s:O, s:o, s:o, s:o}", "etcd", etcd, "record",
                    cluster->record, "hosts", record_json (record_stored ()),
                    "files", shared_files_read (cluster->pair), "age_s",
                    number_json (get_age_s (cluster->pair->path)));
}

/* Prints an error if the cluster's record lacks a host of a VOLUME.conf. */
static bool
check_placements (const struct cluster *cluster)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume_conf *conf = volumes.list[i].conf;
    const char *host = view_find_removed_host (cluster, conf);

    if (host != NULL)
      return fail_with (false, "%s still names the removed host %s.",
                        conf->path, host);
  }
  return true;
}

/* This host has begun these changes before it was restored.  It can cancel them
 * only when it has the present etcd.
 */
static json_t *
copy_without_own_changes (const json_t *record, const char *me)
{
  json_t *copy = json_deep_copy (record);

  object_foreach (key, entry, json_object_get (copy, "volumes"))
    if (strcmp (typed_next (entry).owner, me) == 0)
      json_object_del (entry, "next");
  return copy;
}

/* No VOLUME.conf may name a host that the new pair.conf lacks.  A node with
 * other hosts stops first, because it may be unable to restart until then.
 */
static bool
follow_record (struct cluster *cluster, json_t *record)
{
  object_foreach (key, entry, typed_record (record).volumes) {
    const char *name = typed_entry (entry).name;
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

    if (conf != NULL && !conf_is_elsewhere (conf) &&
        conf->serial != typed_entry (entry).serial &&
        !units_run_job ("stop", "duet", name))
      return false;
  }
  /* The next run repeats what has failed for a volume. */
  cluster->record = copy_without_own_changes (record, cluster->me);
  json_auto_t *errors = sync_volumes (cluster);

  object_foreach (key, text, errors)
    complain ("%s", json_string_value (text));
  bool fits = check_placements (cluster);

  json_decrefp (&cluster->record);
  return fits;
}

static bool
store_files (const json_t *answer)
{
  const json_t *etcd = json_object_get (answer, "etcd");

  if (!conf_files_write (instance_urls_path (text_at (etcd, "ca")),
                         files_text ("%s\n", text_at (etcd, "urls"))))
    return false;
  return conf_files_write_all (json_object_get (answer, "files"));
}

/* The move is over for the other hosts, so the previous etcd is of no use. */
static void
leave_previous_etcd (const struct cluster *cluster, const json_t *record)
{
  struct instance previous;
  bool is_done = true;

  object_foreach (key, entry, typed_record (record).volumes)
    if (has_key (entry_hosts (entry), cluster->me))
      is_done &= etcd_move_restart (typed_entry (entry).name);
  if (is_done &&
      instance_read (conf_value (cluster->pair, "etcd-ca"), &previous))
    instance_delete_file (previous.id);
}

static bool
has_same_etcd (const struct cluster *cluster, const json_t *answer)
{
  const char *own = conf_value (cluster->pair, "etcd-ca");

  return own != NULL && text_is (json_object_get (answer, "etcd"), "ca", own);
}

/* If the user has deleted the host's line, this host has the newer file. */
static bool
has_missed_addition (const struct cluster *cluster, const json_t *answer)
{
  return catch_up_lacks_host (cluster->pair,
                              json_object_get (answer, "record")) &&
    get_age_s (cluster->pair->path) > number_at (answer, "age_s");
}

static void
adopt (struct cluster *cluster, const char *source, const json_t *answer)
{
  json_t *record = json_object_get (answer, "record");
  CLEANUP_CLOSE int pair_lock = lock_try_pair ();

  /* A running command has the lock, and stores the files itself. */
  if (pair_lock == -1)
    return;
  CLEANUP_CLOSE int lock = sync_lock ();
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  json_auto_t *before = describe_etcd (cluster->pair);
  json_auto_t *now = pair != NULL ? describe_etcd (pair) : NULL;
  json_auto_t *stored = files_load (CLUSTER_COPY);

  if (lock == -1 || !json_equal (before, now) ||
      typed_record (record).revision < typed_record (stored).revision)
    return;
  /* A removed host must lose its login here before the new keys arrive. */
  if (!change_adopt_record (json_object_get (answer, "hosts")))
    return;
  complain ("this host has missed a change of the cluster.  It takes %s and "
            "the keys from %s.",
            cluster->pair->path, source);
  /* A backup may have the task of a change that has long been complete. */
  task_end (PAIR_NAME, TASK_APPLY);
  if (has_same_etcd (cluster, answer)) {
    store_files (answer);
    return;
  }
  if (!follow_record (cluster, record) || !store_files (answer))
    return;
  CLEANUP_CONF struct volume_conf *next = conf_files_read_pair ();

  if (next != NULL && !etcd_move_awaits (record, next, cluster->me))
    leave_previous_etcd (cluster, record);
}

/* A cluster of 0.6 has no list until its next "duetctl host add". */
static bool
lacks_login (const struct cluster *cluster)
{
  json_auto_t *known = files_load (CLUSTER_LOGINS);

  object_foreach (id, host, cluster_hosts (cluster))
    if (known != NULL && !has_key (known, id))
      return true;
  return false;
}

void
catch_up_check (const struct cluster *cluster, json_t *problems)
{
  const char *me = cluster_host_name (cluster, cluster->me);

  if (catch_up_lacks_host (cluster->pair, cluster->record))
    problems_advise (
      problems, PROBLEM_UNFINISHED,
      files_text ("%s:%s", me, cluster->pair->path),
      ADVISE ({ ADVICE_REPAIR_ELSEWHERE, me }),
      "this file lacks a host, as after a restore from a backup");
  else if (lacks_login (cluster))
    problems_advise (
      problems, PROBLEM_UNFINISHED, files_text ("%s:ssh", me),
      ADVISE ({ ADVICE_REPAIR_ELSEWHERE, me }),
      "this host has missed the addition of another one, and may lack its "
      "keys for ssh");
}

/* A command stores pair.conf on all hosts at once.  So a file with an edit that
 * is not applied is newer than the others, and this host takes the oldest one.
 */
void
catch_up_run (struct cluster *cluster)
{
  json_auto_t *stored = files_load (CLUSTER_COPY);
  json_auto_t *request = json_pack (
    "{s:s, s:o, s:s, s:o, s:i}", "step", "files", "revision",
    number_json (etcd_move_known_revision (stored, cluster->pair)), "host",
    cluster->me, "etcd", describe_etcd (cluster->pair), "host_count",
    cluster->pair->node_count);
  json_auto_t *oldest = NULL;
  const char *source = NULL;

  volume_foreach_other (node, cluster->pair) {
    json_auto_t *answer = reach_has_ssh (node)
      ? remote_send (volume_via (cluster->pair), node,
                     WORDS ("host", "--second"), request)
      : NULL;
    const json_t *etcd = json_object_get (answer, "etcd");

    if (!has_key (answer, "files") ||
        id_at (json_object_get (answer, "hosts"), "id") != record_stored ()->id)
      continue;
    /* All members that this host knew may have been replaced. */
    if (has_same_etcd (cluster, answer) &&
        !has_missed_addition (cluster, answer)) {
      instance_store_urls (cluster->pair, text_at (etcd, "urls"));
      return;
    }
    if (oldest == NULL ||
        number_at (answer, "age_s") > number_at (oldest, "age_s")) {
      json_decref (oldest);
      oldest = json_incref (answer);
      source = node->name;
    }
  }
  if (oldest != NULL)
    adopt (cluster, source, oldest);
}
