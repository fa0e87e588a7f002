/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catch-up.c: fetches pair.conf and the keys from a host with newer ones.
 *
 * This host may have been restored from a backup, or a command may have ended
 * before it reached this host.  A removed host gets nothing, because the record
 * does not name it.  Each step can be repeated, and pair.conf is stored last.
 */
#include "catch-up.h"

#include "duetctl/apply/apply.h"
#include "duetctl/host/applied.h"
#include "duetctl/host/task.h"
#include "duetctl/run/reach.h"
#include "etcd-move.h"

static struct request_etcd
describe_etcd (const struct volume_conf *pair)
{
  return (struct request_etcd){ true,
                                lists_copy_text (conf_value (pair, "etcd-ca")),
                                instance_get_urls (pair) };
}

static bool
has_etcd (const struct volume_conf *pair, const char *ca)
{
  const char *own = conf_value (pair, "etcd-ca");

  return own != NULL && ca != NULL && strcmp (own, ca) == 0;
}

bool
catch_up_has_same_etcd (const struct volume_conf *a,
                        const struct volume_conf *b)
{
  return has_etcd (a, conf_value (b, "etcd-ca"));
}

/* Without the applied text, only the host list shows what this host has had. */
static bool
has_missed (const struct volume_conf *pair, const char *name)
{
  if (volume_find_node (pair, name) != NULL)
    return false;
  CLEANUP_CONF struct volume_conf *applied = applied_conf (pair);

  return applied != NULL ? volume_find_node (applied, name) == NULL
                         : record_find_name (name) == NULL;
}

bool
catch_up_lacks_host (const struct volume_conf *pair,
                     const struct cluster_record *record)
{
  vector_foreach (host, record->hosts)
    if (has_missed (pair, host->name))
      return true;
  return false;
}

/* The record gets a new host only after all hosts have its line. */
static bool
offers_new_host (const struct volume_conf *pair,
                 const struct request_offer *offer)
{
  const char *text = lists_get (offer->files, pair->path);
  CLEANUP_CONF struct volume_conf *next = edit_parse (text != NULL ? text : "");

  for (int i = 0; next != NULL && i < next->node_count; i++)
    if (has_missed (pair, next->nodes[i].name))
      return true;
  return false;
}

/* --------------------------------------------------------- the other host */

/* The new etcd may need the member of the asking host for its quorum.  So
 * without etcd, this host offers its copy of the record, if that has moved to
 * this etcd after the REVISION of the asking host.
 */
static bool
find_record (struct cluster *cluster, uint64_t revision)
{
  complain_silence (true);
  bool is_read = cluster_read (cluster);

  complain_silence (false);
  if (is_read)
    return true;
  cluster->record = cluster_record_load ();
  struct etcd_move move = etcd_move_parse (&cluster->record, cluster->pair);

  return move.is_current && move.revision > revision;
}

bool
catch_up_answer (struct cluster *cluster, const struct request *request,
                 struct request_offer *offer)
{
  const struct volume_conf *pair = cluster->pair;

  offer->etcd = describe_etcd (pair);
  if (schema_equal (AS (request_etcd, &offer->etcd),
                    AS (request_etcd, &request->etcd)) &&
      request->host_count >= (uint64_t) pair->node_count)
    return false;
  if (!find_record (cluster,
                    request->has_revision ? request->revision : UINT64_MAX) ||
      cluster->record.is_frozen ||
      record_has_retired (strtoull (request->host, NULL, 16)) ||
      !cluster_record_has_host (&cluster->record, request->host) ||
      !shared_files_read (pair, &offer->files))
    return false;
  CLEANUP_FREE char *text = applied_text (pair);

  if (text != NULL)
    lists_set (&offer->files, pair->path, text);
  offer->host_list = record_to_file (record_stored ());
  cluster_record_set (&offer->record, &cluster->record);
  return true;
}

/* ---------------------------------------------------------------- this host */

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
static void
drop_own_changes (struct cluster *cluster)
{
  vector_foreach (entry, cluster->record.volumes)
    if (strcmp (entry->next.owner, cluster->me) == 0)
      cluster_next_clear (&entry->next);
}

/* No VOLUME.conf may name a host that the new pair.conf lacks.  A node with
 * other hosts stops first, because it may be unable to restart until then.
 */
static bool
follow_record (struct cluster *cluster, const struct cluster_record *record)
{
  vector_foreach (entry, record->volumes) {
    const char *name = entry->name;
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

    if (conf != NULL && !conf_is_elsewhere (conf) &&
        conf->serial != entry->serial && !units_run_job ("stop", "duet", name))
      return false;
  }
  /* The next run repeats what has failed for a volume. */
  cluster_record_set (&cluster->record, record);
  drop_own_changes (cluster);
  sync_volumes (cluster);
  vector_foreach (error, cluster->errors)
    complain ("%s", error->value);
  bool fits = check_placements (cluster);

  cluster_record_clear (&cluster->record);
  return fits;
}

static bool
store_files (const struct request_offer *offer)
{
  return conf_files_write (instance_urls_path (offer->etcd.ca),
                           files_text ("%s\n", offer->etcd.urls)) &&
    applied_store (offer->files, true);
}

/* The move is over for the other hosts, so the previous etcd is of no use. */
static void
leave_previous_etcd (const struct cluster *cluster,
                     const struct cluster_record *record)
{
  struct instance previous;
  bool is_done = true;

  vector_foreach (entry, record->volumes)
    if (entry_has_host (entry, cluster->me))
      is_done &= etcd_move_restart (entry->name);
  if (is_done &&
      instance_read (conf_value (cluster->pair, "etcd-ca"), &previous))
    instance_delete_file (previous.id);
}

/* Returns true if pair.conf was replaced. */
static bool
adopt (struct cluster *cluster, const char *source,
       const struct request_offer *offer)
{
  CLEANUP_CLOSE int pair_lock = lock_try_pair ();

  /* A running command has the lock, and stores the files itself. */
  if (pair_lock == -1)
    return false;
  CLEANUP_CLOSE int lock = sync_lock ();
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  AUTO (cluster_record, stored) = cluster_record_load ();

  if (lock == -1 || !catch_up_has_same_etcd (pair, cluster->pair) ||
      offer->record.revision < stored.revision)
    return false;
  /* A removed host must lose its login here before the new keys arrive. */
  if (!change_adopt_record (&offer->host_list))
    return false;
  complain ("this host has missed a change of the cluster.  It takes %s and "
            "the keys from %s.",
            cluster->pair->path, source);
  /* A backup may have the task of a change that has long been complete. */
  task_end (PAIR_NAME, TASK_APPLY);
  if (has_etcd (cluster->pair, offer->etcd.ca))
    return store_files (offer);
  if (!follow_record (cluster, &offer->record) || !store_files (offer))
    return false;
  CLEANUP_CONF struct volume_conf *next = conf_files_read_pair ();
  struct etcd_move move = etcd_move_parse (&offer->record, next);

  if (next != NULL && etcd_move_part (&move, cluster->me) == PHASE_PART_NONE)
    leave_previous_etcd (cluster, &offer->record);
  return true;
}

/* An interrupted host may have stored the record without its pair.conf.  Then
 * it knows only the revisions before that move.
 */
static uint64_t
find_known_revision (const struct volume_conf *pair)
{
  AUTO (cluster_record, stored) = cluster_record_load ();
  struct etcd_move move = etcd_move_parse (&stored, pair);

  return move.revision == 0 || move.is_current ? stored.revision
                                               : move.revision - 1;
}

bool
catch_up_fetch (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!cluster_connect (&cluster, conf_files_read_pair (), NULL))
    return false;
  const struct volume_conf *pair = cluster.pair;
  AUTO (request_etcd, etcd) = describe_etcd (pair);
  const struct request request = {
    .host = cluster.me,
    .etcd = etcd,
    .host_count = (uint64_t) pair->node_count,
    .revision = find_known_revision (pair),
    .has_revision = true,
  };

  volume_foreach_other (node, pair) {
    AUTO (request_offer, offer) = {};

    /* pair.conf may still list a host that is retired. */
    if (record_find_name (node->name) != NULL && reach_has_ssh (node))
      request_ask (volume_via (pair), node, REQ_NEWER_FILES,
                   AS (request, &request), AS (request_offer, &offer));
    if (offer.files.count == 0 || offer.etcd.ca == NULL ||
        offer.host_list.id != record_stored ()->id)
      continue;
    /* All members that this host knew may have been replaced. */
    if (has_etcd (pair, offer.etcd.ca) && !offers_new_host (pair, &offer))
      instance_store_urls (pair, offer.etcd.urls);
    else if (adopt (&cluster, node->name, &offer))
      return true;
  }
  return false;
}

/* ----------------------------------------------------------------- problems */

/* Returns a host of the record without a line in pair.conf, or NULL. */
static const char *
find_unlisted_host (const struct cluster *cluster)
{
  vector_foreach (host, cluster->record.hosts)
    if (calls_node (cluster, host->id) == NULL)
      return host->name;
  return NULL;
}

/* Without the file, nothing is known to be missing. */
static bool
lacks_login (const struct cluster *cluster)
{
  AUTO (cluster_hosts, known) = {};
  bool is_stored = files_load (CLUSTER_LOGINS, AS (cluster_hosts, &known));

  vector_foreach (host, cluster->record.hosts)
    if (is_stored && vector_find (known, id, host->id) == NULL)
      return true;
  return false;
}

void
catch_up_check (const struct cluster *cluster, struct findings *findings)
{
  const char *me = cluster_host_name (cluster, cluster->me);
  const char *unlisted = find_unlisted_host (cluster);

  if (unlisted != NULL)
    findings_note (findings, FINDING_FILE_LACKS_HOST, me, cluster->pair->path,
                   unlisted);
  else if (lacks_login (cluster))
    findings_note (findings, FINDING_MISSED_ADDITION, me);
}
