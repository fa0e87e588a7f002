/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-commands.c: "duetctl host" and "duetctl move".  The first one lists the
 * hosts.  With --scheduled, it is the run of duet-cluster.timer.  With
 * --second, it answers a request of calls.c.
 */
#include "duetctl/output/table.h"
#include "duetctl/cluster/catch-up.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/monitor/all-hosts.h"
#include "duetctl/host/location.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/host/notice.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/status/clients.h"
#include "duetctl/cluster/host-change.h"
#include "duetctl/cluster/members.h"
#include "duetctl/cluster/queue.h"
#include "duetctl/cluster/spares.h"
#include "duetctl/cluster/move.h"

/* ---------------------------------------------------------------- the timer */

/* This host could not read the record, or not report.  WHY has the errors. */
static void
report_no_etcd (const struct cluster *cluster, const char *why,
                const struct advice *advice)
{
  CLEANUP_FINDINGS struct findings findings = { NULL }, unused = { NULL };
  AUTO (pool_results, probes) = pool_state_load ();

  if (cluster->record.exists)
    etcd_check_writes (cluster, &findings);
  if (why[0] != '\0')
    findings_advise (&findings, FINDING_NO_ETCD, advice, why);
  else
    findings_note (&findings, FINDING_ETCD_SILENT);
  pool_health_add_findings (&findings, probes, cluster->pair);
  if (cluster->pair != NULL)
    host_change_check_addresses (cluster->pair, &findings);
  report_failure (&findings);
  if (cluster->pair != NULL && !cluster->record.exists)
    calls_confirm_names (cluster);
  if (cluster->etcd != NULL)
    etcd_check_members (cluster, false, &unused);
}

static void
add_errors (const struct cluster *cluster, struct findings *findings)
{
  for (size_t i = 0; i < cluster->errors.count; i++)
    findings_advise (findings, FINDING_NOT_FOLLOWED, cluster->advice.at[i],
                     cluster_host_name (cluster, cluster->me),
                     cluster->errors.at[i].value);
}

/* Sets *HAS_NEW_FILES if the run has ended early, with another pair.conf. */
static int
run_once (bool *has_new_files)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  CLEANUP_FINDINGS struct findings findings = { NULL };
  CLEANUP_ADVICE struct advice *advice = NULL;

  if (!cluster_exists () || record_retires_this_host ())
    return EXIT_OK;
  complain_collect (true);
  bool is_synced = cluster_connect (&cluster, conf_files_read_pair (), NULL) &&
    sync_host (&cluster);
  CLEANUP_FREE char *why = complain_take_advised (&advice);

  complain_collect (false);
  if (!is_synced) {
    report_no_etcd (&cluster, why, advice);
    *has_new_files = cluster.etcd != NULL &&
      host_change_continue (&cluster, &findings);
    return EXIT_UNREACHABLE;
  }
  uint64_t revision = cluster.record.revision;

  add_errors (&cluster, &findings);
  host_change_check_addresses (cluster.pair, &findings);
  *has_new_files = host_change_continue (&cluster, &findings);
  if (*has_new_files)
    return EXIT_UNREACHABLE;
  move_snapshots_check (&cluster);
  members_watch (&cluster, &findings);
  if (!cluster.record.exists)
    return EXIT_UNREACHABLE;
  etcd_hosts_check (&cluster, &findings);
  /* A change of hosts stores pair.conf, and starts and stops members. */
  if (!task_is_locked (PAIR_NAME)) {
    catch_up_check (&cluster, &findings);
    etcd_check_members (&cluster, true, &findings);
  }
  /* "duetctl apply" restarts nodes, and expects them to keep their hosts. */
  if (!task_is_locked (PAIR_NAME))
    replace_lost_copies (&cluster, &findings);
  queue_run_watch (&cluster);
  if (!cluster.record.exists)
    return EXIT_UNREACHABLE;
  report_findings (&cluster, &findings, revision);
  report_publish (&cluster);
  return EXIT_OK;
}

static int
run_scheduled (void)
{
  bool has_new_files = false;
  int status = run_once (&has_new_files);

  return has_new_files ? run_once (&has_new_files) : status;
}

/* ---------------------------------------------------------- the other hosts */

/* Each step prints its answer, or returns false. */
static bool
reply (struct schema_ref answer)
{
  terminal_show_json (answer);
  return true;
}

#define reply_empty() reply (AS (pairs, &(struct pairs){}))

static bool
join (struct cluster_hosts logins)
{
  if (logins.count > 0 &&
      !files_save (CLUSTER_LOGINS, AS (cluster_hosts, &logins)))
    return false;
  return units_set_enabled (WORDS ("--now", "duet-cluster.timer"), true);
}

/* A host that is about to join has nothing to follow yet. */
static bool
follow (struct cluster *cluster, const struct cluster_record *record)
{
  CLEANUP_CLOSE int lock = sync_lock ();

  if (!cluster_exists ())
    return reply_empty ();
  if (lock == -1 || !cluster_connect (cluster, conf_files_read_pair (), NULL))
    return false;
  cluster_record_set (&cluster->record, record);
  sync_volumes (cluster);
  vector_foreach (error, cluster->errors)
    complain ("on %s: %s", cluster_host_name (cluster, cluster->me),
              error->value);
  return reply (AS (pairs, &cluster->errors));
}

static bool
show_record (void)
{
  AUTO (cluster_record, record) = cluster_record_load ();

  return record.exists ? reply (AS (cluster_record, &record)) : reply_empty ();
}

static bool
list_remains (struct cluster *cluster)
{
  AUTO (request_remains, remains) = {};
  struct copy_contents contents;

  cluster->record = cluster_record_load ();
  vector_foreach (entry, cluster->record.volumes) {
    CLEANUP_FREE char *file = volume_file_in_pool (entry->name, cluster->pair,
                                                   entry->pool);

    if (!entry_has_host (entry, cluster->me))
      continue;
    copy_files_read (file, &contents);
    if (contents.meta.record.data != DATA_CURRENT)
      lists_add_text (&remains.incomplete, "%s", entry->key);
  }
  remains.spares = spares_describe (cluster);
  return reply (AS (request_remains, &remains));
}

static bool
describe_data (const char *volume)
{
  CLEANUP_LOCATION struct location location = location_find (volume);
  struct location_empty answer = { .is_answer = true,
                                   .is_empty = location.is_here &&
                                     location_is_empty (&location, 0) };

  return reply (AS (location_empty, &answer));
}

static bool
answer (const struct request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct replacement change = { .serial = request->serial,
                                .paused = request->paused };
  const char *step = request->step;
  const char *key = request->key != NULL ? request->key : "";
  struct request_scan scan = { request->offset };
  struct request_advance advance = {};

  if (strcmp (step, "notice") == 0) {
    notice_receive (&(struct notice_request){
      step, request->state, request->kind, request->volume, request->host });
    return reply_empty ();
  }
  if (strcmp (step, "join") == 0)
    return join (request->logins) && reply_empty ();
  if (strcmp (step, "record") == 0)
    return show_record ();
  if (strcmp (step, "hosts") == 0) {
    AUTO (record_file, file) = record_to_file (record_stored ());

    return reply (AS (record_file, &file));
  }
  if (strcmp (step, "empty") == 0)
    return describe_data (request->volume);
  if (strcmp (step, "follow") == 0)
    return follow (&cluster, &request->record);
  if (strcmp (step, "advance") == 0)
    return host_change_answer (&advance) &&
      reply (AS (request_advance, &advance));
  if (!cluster_connect (&cluster, conf_files_read_pair (), NULL))
    return false;
  if (strcmp (step, "files") == 0) {
    AUTO (request_offer, offer) = {};

    return catch_up_answer (&cluster, request, &offer)
      ? reply (AS (request_offer, &offer))
      : reply_empty ();
  }
  if (strcmp (step, "remains") == 0)
    return list_remains (&cluster);
  if (strcmp (step, "scan") == 0)
    return cluster_read (&cluster) &&
      move_keeper_scan (&cluster, key, &scan.offset) &&
      reply (AS (request_scan, &scan));
  if (strcmp (step, "sync") == 0) {
    if (!sync_changes (&cluster, key))
      return false;
    report_publish (&cluster);
    return reply (AS (pairs, &cluster.errors));
  }
  CLEANUP_CLOSE int lock = sync_lock ();

  snprintf (change.key, ID_TEXT, "%s", key);
  return strcmp (step, "commit") == 0 && lock != -1 &&
    cluster_read (&cluster) && replace_commit (&cluster, &change) &&
    reply_empty ();
}

/* Lists the volumes that have a client here, if this is a cluster's host. */
static bool
list_used (void)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  AUTO (strings, names) = {};

  if (!cluster_exists () || record_retires_this_host () ||
      !volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    if (clients_exist_here (volumes.list[i].name))
      lists_add_text (&names, "%s", volumes.list[i].name);
  return reply (AS (strings, &names));
}

static int
run_second (const struct command_line *line)
{
  AUTO (request, request) = {};

  remote_read_input (AS (request, &request));
  return (is_given (line, OPTION_UNUSED) ? list_used () : answer (&request))
    ? EXIT_OK
    : EXIT_REFUSED;
}

/* ----------------------------------------------------------------- the user */

/* Returns the hosts of the record, or without one those of pair.conf.  The
 * world says which of them are silent.
 */
static struct view_hosts
list_cluster_hosts (const struct cluster *cluster, const struct world *world)
{
  struct view_hosts list = report_hosts (cluster);

  vector_foreach (host, list) {
    host->knows_member = true;
    host->is_member = etcd_hosts_is_member (cluster, host->id);
  }
  for (size_t i = 0; i < world->host_count; i++) {
    const struct world_host *tested = &world->hosts[i];

    if (!cluster->record.exists)
      vector_add (&list,
                  (struct world_host){ .name = lists_copy_text (tested->name),
                                       .state = lists_copy_text ("up") });
    vector_foreach (host, list)
      if (tested->is_silent && names_is_host (host->name, tested->name))
        lists_set_text (&host->state, "away");
  }
  return list;
}

int
run_host (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();

  if (is_given (line, OPTION_SCHEDULED))
    return run_scheduled ();
  if (is_given (line, OPTION_SECOND))
    return run_second (line);
  bool is_open = cluster_open (&cluster);

  if (!is_open && cluster.etcd == NULL)
    return EXIT_REFUSED;
  if (!is_open && (cluster.record.exists || is_given (line, OPTION_JSON)))
    return EXIT_UNREACHABLE;
  overview.sources.pair = volume_read_conf (PAIR_NAME);
  world_parse_load (&overview.sources);
  all_hosts_test (&overview.sources);
  overview_judge (&overview);
  AUTO (view_hosts, list) = list_cluster_hosts (&cluster, &overview.world);

  if (!commands_needs_text (line, true, AS (view_hosts, &list)))
    return EXIT_OK;
  AUTO (table, table) = table_new ("HOST,STATE,COPIES,ETCD");

  vector_foreach (host, list)
    table_add_row (
      &table,
      WORDS (host->name, host->state,
             host->has_copies ? files_text ("%" PRIu64, host->copies) : "?",
             !host->knows_member ? "?"
               : host->is_member ? "member"
                                 : "-"));
  table_print (stdout, table, "llrl", 0);
  maintenance_print (&cluster.record.maintenance);
  return is_open ? EXIT_OK : EXIT_UNREACHABLE;
}

static bool
receive (const struct cluster *cluster, const char *key, const char *number)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  uint64_t serial = entry->next.serial;

  if (number == NULL || serial != strtoull (number, NULL, 10) ||
      strcmp (entry->next.to, cluster->me) != 0)
    return fail_with (false, "the record has no such move to this host.");
  return pool_prepare_folder (cluster->pair, entry->pool) &&
    transfer_receive (
           copy_spare_path (cluster->pair, entry->pool, key, serial, COPY_NEW));
}

int
run_move (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  setlinebuf (stdout);
  if (!cluster_open (&cluster))
    return cluster.etcd != NULL ? EXIT_UNREACHABLE : EXIT_REFUSED;
  return (is_given (line, OPTION_SECOND)
            ? receive (&cluster, line->words[0], line->options[OPTION_NUMBER])
            : move_copy (&cluster, line->words[0], line->options[OPTION_FROM],
                         line->options[OPTION_TO]))
    ? EXIT_OK
    : EXIT_REFUSED;
}
