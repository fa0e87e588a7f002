/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-commands.c: "duetctl host" lists the hosts.  With --scheduled, it is the
 * run of duet-cluster.timer.
 */
#include "duetctl/output/table.h"
#include "duetctl/cluster/catch-up.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/monitor/all-hosts.h"
#include "duetctl/monitor/pair-view.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/task.h"
#include "duetctl/cluster/host-change.h"
#include "duetctl/cluster/host-rooms.h"
#include "duetctl/cluster/members.h"
#include "duetctl/cluster/queue.h"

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
  if (!task_is_locked (PAIR_NAME)) {
    replace_queue_rebuilds (&cluster, &findings);
    host_rooms_queue_separation (&cluster);
  }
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

/* ----------------------------------------------------------------- the user */

/* Returns the hosts of the record, or without one those of pair.conf.  The
 * world says which of them are silent.
 */
static struct view_hosts
list_cluster_hosts (const struct cluster *cluster, const struct world *world)
{
  struct view_hosts list = report_hosts (cluster);

  vector_foreach (host, list) {
    const struct report *report = cluster_report_of (cluster, host->id);

    lists_set_text (&host->version, report->exists ? report->version : NULL);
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

static void
show_hosts (struct view_hosts list, bool has_rooms, bool is_cluster)
{
  AUTO (table, table) = table_new (
    files_text ("HOST,%s,STATE,%s,RELEASE", has_rooms ? "ROOM" : "",
                is_cluster ? "COPIES,ETCD" : ","));

  vector_foreach (host, list) {
    const char *copies = host->has_copies
      ? files_text ("%" PRIu64, host->copies)
      : "?";
    const char *etcd = !host->knows_member ? "?"
      : host->is_member                    ? "member"
                                           : "-";

    table_add_row (&table,
                   WORDS (host->name, world_has_room (host) ? host->room : "",
                          host->state, is_cluster ? copies : "",
                          is_cluster ? etcd : "",
                          format_or_dash (host->version)));
  }
  table_print (stdout, table, "lllrll", 0);
}

static int
show_pair (const struct command_line *line)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  CLEANUP_VOLUMES struct volumes volumes = {};
  AUTO (view_hosts, list) = {};

  overview.sources.pair = conf_files_read_pair ();
  if (overview.sources.pair == NULL || !volumes_list (&volumes))
    return EXIT_REFUSED;
  all_hosts_test (&overview.sources);
  all_hosts_check (&overview.sources, &volumes);
  all_hosts_judge (&overview, &volumes,
                   pair_view_login (overview.sources.pair));
  for (size_t i = 0; i < overview.world.host_count; i++) {
    const struct world_host *host = &overview.world.hosts[i];
    const char *state = host->is_up == FACT_NO ? "away" : "unknown";

    vector_add (
      &list,
      (struct world_host){
        .name = lists_copy_text (host->name),
        .state = lists_copy_text (host->is_up == FACT_YES ? "up" : state),
        .version = lists_copy_text (host->version) });
  }
  if (commands_needs_text (line, true, AS (view_hosts, &list))) {
    show_hosts (list, false, false);
    maintenance_show ();
  }
  return EXIT_OK;
}

int
run_host (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();

  if (is_given (line, OPTION_SCHEDULED))
    return run_scheduled ();
  if (!cluster_exists ())
    return show_pair (line);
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
  show_hosts (list, cluster.record.rooms.count > 0, true);
  maintenance_print (&cluster.record.maintenance);
  return is_open ? EXIT_OK : EXIT_UNREACHABLE;
}
