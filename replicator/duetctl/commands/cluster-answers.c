/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-answers.c: the handlers of the requests between the hosts of a
 * cluster, and of a notice.
 */
#include "answers.h"
#include "duetctl/cluster/catch-up.h"
#include "duetctl/cluster/host-change.h"
#include "duetctl/cluster/move.h"
#include "duetctl/cluster/spares.h"
#include "duetctl/host/location.h"
#include "duetctl/host/notice.h"
#include "duetctl/host/pool.h"
#include "duetctl/status/clients.h"

static bool
connect_cluster (struct cluster *cluster)
{
  return cluster_connect (cluster, conf_files_read_pair (), NULL);
}

static const char *
key_of (const struct request *request)
{
  return request->key != NULL ? request->key : "";
}

int
answer_notice (struct request *request)
{
  notice_receive (request);
  return answers_reply_empty ();
}

int
answer_is_empty (struct request_subject *volume)
{
  CLEANUP_LOCATION struct location location = location_find (volume->name);

  return location.is_here && location_is_empty (&location, 0) ? EXIT_OK
                                                              : EXIT_REFUSED;
}

int
answer_sync (struct request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!connect_cluster (&cluster) || !sync_changes (&cluster, key_of (request)))
    return EXIT_REFUSED;
  report_publish (&cluster);
  queue_run_start (&cluster);
  return answers_reply (AS (pairs, &cluster.errors));
}

/* -------------------------------------------------------- a change of hosts */

int
answer_join (struct request *request)
{
  if (request->logins.count > 0 &&
      !files_save (CLUSTER_LOGINS, AS (cluster_hosts, &request->logins)))
    return EXIT_REFUSED;
  return units_set_enabled (WORDS ("--now", "duet-cluster.timer"), true)
    ? answers_reply_empty ()
    : EXIT_REFUSED;
}

int
answer_record (struct request *)
{
  AUTO (cluster_record, record) = cluster_record_load ();

  return record.exists ? answers_reply (AS (cluster_record, &record))
                       : answers_reply_empty ();
}

int
answer_hosts (struct request *)
{
  AUTO (record_file, file) = record_to_file (record_stored ());

  return answers_reply (AS (record_file, &file));
}

/* A host that is about to join has nothing to follow yet. */
int
answer_follow (struct request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  CLEANUP_CLOSE int lock = sync_lock ();

  if (!cluster_exists ())
    return answers_reply_empty ();
  if (lock == -1 || !connect_cluster (&cluster))
    return EXIT_REFUSED;
  cluster_record_set (&cluster.record, &request->record);
  sync_volumes (&cluster);
  vector_foreach (error, cluster.errors)
    complain ("on %s: %s", cluster_host_name (&cluster, cluster.me),
              error->value);
  return answers_reply (AS (pairs, &cluster.errors));
}

int
answer_advance (struct request *)
{
  struct request_advance advance = {};

  return host_change_answer (&advance)
    ? answers_reply (AS (request_advance, &advance))
    : EXIT_REFUSED;
}

int
answer_newer_files (struct request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  AUTO (request_offer, offer) = {};

  if (!connect_cluster (&cluster))
    return EXIT_REFUSED;
  return catch_up_answer (&cluster, request, &offer)
    ? answers_reply (AS (request_offer, &offer))
    : answers_reply_empty ();
}

int
answer_remains (struct request *)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  AUTO (request_remains, remains) = {};
  struct copy_contents contents;

  if (!connect_cluster (&cluster))
    return EXIT_REFUSED;
  cluster.record = cluster_record_load ();
  vector_foreach (entry, cluster.record.volumes) {
    CLEANUP_FREE char *file = view_own_file (&cluster, entry, entry->name);

    if (!entry_has_host (entry, cluster.me))
      continue;
    copy_files_read (file, &contents);
    if (contents.meta.record.data != DATA_CURRENT)
      lists_add_text (&remains.incomplete, "%s", entry->key);
  }
  remains.spares = spares_describe (&cluster);
  return answers_reply (AS (request_remains, &remains));
}

/* Lists the volumes that have a client here, if this is a cluster's host. */
int
answer_used (struct request *)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  AUTO (strings, names) = {};

  if (!cluster_exists () || record_retires_this_host () ||
      !volumes_list (&volumes))
    return EXIT_REFUSED;
  for (size_t i = 0; i < volumes.count; i++)
    if (clients_exist_here (volumes.list[i].name))
      lists_add_text (&names, "%s", volumes.list[i].name);
  return answers_reply (AS (strings, &names));
}

/* ------------------------------------------------------------------- a move */

int
answer_receive_copy (struct request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  const char *key = key_of (request);

  setlinebuf (stdout);
  if (!cluster_open (&cluster))
    return EXIT_REFUSED;
  const struct cluster_entry *entry = cluster_entry (&cluster, key);

  if (entry->next.serial != request->serial ||
      strcmp (entry->next.to, cluster.me) != 0)
    return fail_with (EXIT_REFUSED,
                      "the record has no such move to this host.");
  return pool_prepare_folder (cluster.pair, entry_next_pool (entry)) &&
      transfer_receive (copy_spare_path (cluster.pair, entry_next_pool (entry),
                                         key, request->serial, COPY_NEW))
    ? EXIT_OK
    : EXIT_REFUSED;
}

int
answer_scan (struct request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct request_scan scan = { request->offset };

  return connect_cluster (&cluster) && cluster_read (&cluster) &&
      move_keeper_scan (&cluster, key_of (request), &scan.offset)
    ? answers_reply (AS (request_scan, &scan))
    : EXIT_REFUSED;
}

int
answer_commit (struct request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct replacement change = { .serial = request->serial,
                                .paused = request->paused };

  if (!connect_cluster (&cluster))
    return EXIT_REFUSED;
  CLEANUP_CLOSE int lock = sync_lock ();

  snprintf (change.key, ID_TEXT, "%s", key_of (request));
  return lock != -1 && cluster_read (&cluster) &&
      replace_commit (&cluster, &change)
    ? answers_reply_empty ()
    : EXIT_REFUSED;
}
