/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * report.c: each host tells the others about its pools, nodes and problems.
 */
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/clock.h"
#include "cluster.h"
#include "duetctl/decide/ledger.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/thin-status.h"
#include "duetctl/host/world-store.h"
#include "duetctl/load/guest-load.h"
#include "health/cluster-view.h"
#include "host-rooms.h"
#include "queue.h"
#include "shutdown.h"
#include "spares.h"
#include "version.h"

/* LAST is from the previous report. */
static struct reported_copy
describe_copy (const struct volume_conf *conf, const struct volume_row *row,
               const struct report *last)
{
  const struct node_state *node = &row->status.state;
  struct reported_copy copy = {
    .exists = true,
    .key = lists_copy_text (id_text (conf->key, (char[ID_TEXT]){ "" })),
    .serial = conf->serial,
    .bytes = row->facts.used_bytes + row->status.snapshots.disk_bytes,
    .is_in_sync = node->is_in_sync && row->status.snapshots.single == 0,
    .is_in_use = row->placement.is_in_use,
    .is_paused = node->is_paused,
    .has_direct = node->answers,
    .direct_connections = node->direct_connections,
    .reported_s = (uint64_t) time (NULL),
    .is_alone = node->state == STATE_SOLO && !node->is_paused &&
      (!node->is_connected || node->peer_state == STATE_FAILED),
  };
  const struct reported_copy *before = reported_copy (last, copy.key);
  uint64_t now_ms = clock_ms ();

  copy_facts_set (&copy.facts, &row->facts);
  node_resync_set (&copy.resync, &row->status.resync);
  if (copy.is_alone) {
    copy.alone_since_ms = before->is_alone && before->serial == conf->serial
      ? before->alone_since_ms
      : now_ms;
    copy.alone_ms = now_ms - copy.alone_since_ms;
  }
  return copy;
}

/* Adds how much of each moving volume has arrived in FOLDER. */
static void
add_arrivals (struct report *report, const char *folder)
{
  AUTO (strings, paths) = files_glob (files_text ("%s/*." COPY_NEW, folder));
  struct stat file;

  vector_foreach (path, paths)
    if (lstat (*path, &file) == 0)
      *lists_count (&report->arrived, basename (*path),
                    0) = (uint64_t) file.st_blocks * 512;
}

/* Until add_copies runs, all data in the pool counts as other data.  A file
 * that this host could not delete or rename has lost its name all the same.
 */
static void
add_pool (const struct cluster *cluster, struct pool_results probes,
          struct report *report, const char *pool)
{
  char folder[POOL_PATH];
  bool is_down = pool_health_was_down (probes, cluster->pair, pool, NULL);
  struct pool_facts state = pool_measure (
    cluster->pair, pool, cluster_host_name (cluster, cluster->me),
    pool_state_find (probes, pool).state);

  /* Such a pool has no usable room. */
  if (state.is_mounted &&
      (is_down || !pool_is_writable (cluster->pair, pool))) {
    state.is_read_only = state.has_free = true;
    state.free_bytes = 0;
  }
  lists_set_text (&state.name, pool);
  vector_add (&report->pools, state);
  if (is_down)
    return;
  AUTO (strings, paths) = files_glob (
    files_text ("%s/*.img", pools_data_folder (cluster->pair, pool, folder)));
  AUTO (left_notes, left) = left_files_load ();

  add_arrivals (report, folder);
  vector_foreach (path, paths) {
    if (left_files_names (left, *path))
      continue;
    char *name = files_text ("%s/%s", pool, basename (*path));

    *strrchr (name, '.') = '\0';
    flags_put (&report->other_data, name, true);
  }
}

/* Was COPY in sync when the timer last asked its node? */
static bool
is_recently_in_sync (const struct reported_copy *copy)
{
  enum { RECENT_S = 15 };

  return copy->is_in_sync &&
    (uint64_t) time (NULL) - copy->reported_s <= RECENT_S;
}

/* A command does not wait for the nodes of the volumes that it leaves alone. */
static bool
add_copies (const struct cluster *cluster, struct pool_results probes,
            struct report *report, const struct report *last)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  char key[ID_TEXT];

  if (!volumes_list (&volumes))
    return false;
  CLEANUP_FREE struct volume *chosen = calloc (volumes.count + 1,
                                               sizeof *chosen);
  struct volumes asked = { .list = chosen };

  if (chosen == NULL)
    abort ();
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume_conf *conf = volumes.list[i].conf;

    if (conf == NULL || conf->key == 0 || conf_is_elsewhere (conf))
      continue;
    const struct reported_copy *before = reported_copy (
      last, id_text (conf->key, key));

    if (cluster_skips (cluster, key) && is_recently_in_sync (before)) {
      struct reported_copy copy = {};

      reported_copy_set (&copy, before);
      lists_set_text (&copy.key, key);
      vector_add (&report->copies, copy);
    }
    else
      chosen[asked.count++] = volumes.list[i];
    flags_remove (
      &report->other_data,
      files_text ("%s/%s", pools_of_volume (conf), volumes.list[i].name));
  }
  CLEANUP_ROWS struct volume_rows rows = rows_ask (&asked, probes, -1);

  for (size_t i = 0; i < rows.count; i++)
    vector_add (&report->copies,
                describe_copy (chosen[i].conf, &rows.at[i], last));
  if (asked.count == report->copies.count)
    report->load = guest_load_measure (cluster->pair, &volumes, &rows);
  if (!report->load.exists)
    guest_load_set (&report->load, &last->load);
  return rows.at != NULL;
}

/* This host may have both a spare and a current copy of a volume. */
static void
add_spares (struct cluster *cluster, struct report *report)
{
  report->spares = spares_describe (cluster);
  cluster_note_report (cluster, report);
  AUTO (reported_spares, spares) = spares_of_cluster (cluster);

  spare_answers_compare (cluster, spares);
  spare_answers_add (cluster, report->copies, spares);
}

/* Such a host cannot write VOLUME.conf, so a new node would not start there. */
static bool
has_full_system_disk (void)
{
  enum { FULL_BYTES = 1 << 20 };
  struct statvfs disk;

  /* Root can also use the reserved blocks. */
  return statvfs (conf_folder (), &disk) == 0 && disk.f_blocks > 0 &&
    (uint64_t) disk.f_bfree * disk.f_frsize < FULL_BYTES;
}

/* Sets the findings of REPORT, from the last runs of the timer and the monitor.
 * Those of the pools are new, so the end of a disk's replacement counts at
 * once.
 */
static void
add_findings (const struct cluster *cluster, struct pool_results probes,
              struct report *report)
{
  AUTO (saved_timer, timer) = {};
  AUTO (saved_monitor, monitor) = {};
  struct world_parts parts = { .at = { [WORLD_TIMER] = AS (saved_timer, &timer),
                                       [WORLD_MONITOR] = AS (saved_monitor,
                                                             &monitor) } };

  world_file_read (&parts);
  report->has_findings = true;
  findings_add_all (&report->findings, &timer.findings, "");
  pool_health_add_findings (&report->findings, probes, cluster->pair);
  /* The other hosts learn of this one's problems only from its monitor.  A
   * result is missing for two minutes after each boot.
   */
  if (!files_exists (MONITOR_TIMER_LINK) ||
      (!monitor.exists && parts.age_ms[WORLD_MONITOR] != UINT64_MAX))
    findings_note (&report->findings, FINDING_NO_MONITOR,
                   cluster_host_name (cluster, cluster->me));
  report->has_checked = timer.exists;
  report->checked = timer.checked;
  report->has_monitor = monitor.exists;
  findings_add_all (&report->monitor, &monitor.findings, "");
  report->sends_no_mails = monitor.is_silent;
}

bool
report_send (struct cluster *cluster)
{
  AUTO (strings, pools) = pool_list (cluster->pair);
  AUTO (pool_results, probes) = pool_state_load ();
  AUTO (report, last) = {};
  AUTO (report, report) = {
    .exists = true,
    .host = lists_copy_text (cluster->me),
    .version = lists_copy_text (duet_version),
    .has_version = true,
    .time_s = (uint64_t) time (NULL),
    .revision = cluster->record.revision,
    .has_full_system_disk = has_full_system_disk (),
    .knows_maintenance = true,
    .knows_jobs = true,
    .unpacks = true, /* report_pack_encode also checks the copy of this one */
  };

  /* It is in /run, so the wait for a rebuild begins again after a boot. */
  world_file_load (WORLD_REPORT, AS (report, &last));
  add_findings (cluster, probes, &report);
  report.guests = hints_describe_guests (cluster, &last);
  if (world_file_load (WORLD_SHUTDOWN,
                       AS (reported_shutdown, &report.shutdown))) {
    /* The timers have stopped, so they would not withdraw a solved problem. */
    report.has_findings = report.has_monitor = false;
  }
  thin_status_renew ();
  vector_foreach (pool, pools)
    add_pool (cluster, probes, &report, *pool);
  if (!add_copies (cluster, probes, &report, &last))
    return false;
  add_spares (cluster, &report);
  return world_store (WORLD_REPORT, AS (report, &report)) &&
    cluster_report (cluster, &report);
}

void
report_findings (const struct cluster *cluster, const struct findings *findings,
                 uint64_t revision)
{
  struct report *report = vector_find (cluster->reports, host, cluster->me);
  struct saved_timer saved = { *findings, revision, .exists = true };
  AUTO (pool_results, probes) = pool_state_load ();
  AUTO (report, fresh) = {};

  world_store (WORLD_TIMER, AS (saved_timer, &saved));
  add_findings (cluster, probes, &fresh);
  if (report == NULL)
    return;
  findings_set (&report->findings, &fresh.findings);
  report->checked = revision;
  report->has_checked = true;
}

/* ---------------------------------------------------------- the other hosts */

/* After a failover, the last report of the former primary still exists.  This
 * host's own report has no stamp just after it was sent, and is the newest.
 */
static bool
is_newer (const struct cluster *cluster, const char *host, const char *other)
{
  uint64_t stamp = cluster_report_of (cluster, host)->stamp;
  uint64_t before = cluster_report_of (cluster, other)->stamp;

  return stamp == 0 || (before != 0 && stamp > before);
}

const char *
report_best_host (const struct cluster *cluster, const char *key)
{
  const char *best = "";

  vector_foreach (host, cluster_entry (cluster, key)->hosts) {
    const struct reported_copy *copy = view_copy (cluster, key, host->key);
    const struct reported_copy *other = view_copy (cluster, key, best);

    if (!copy->exists)
      continue;
    if (other->facts.state_name == NULL ||
        (reported_state (copy).is_in_charge &&
         (!reported_state (other).is_in_charge ||
          is_newer (cluster, host->key, best))))
      best = host->key;
  }
  return best;
}

static void
add_kept_spares (const struct cluster *cluster, struct findings *findings)
{
  AUTO (reported_spares, spares) = spares_of_cluster (cluster);

  vector_foreach (spare, spares)
    if (spare->advice[0] != '\0')
      findings_note (findings, FINDING_KEPT_COPY, spare->host, spare->file,
                     spare->name[0] != '\0' ? files_text (" of %s", spare->name)
                                            : "",
                     spare->reason, spare->advice);
}

/* A move to another pool has failed, or was cancelled, between the copies. */
static void
add_half_moved_volumes (const struct cluster *cluster,
                        struct findings *findings)
{
  vector_foreach (entry, cluster->record.volumes) {
    const char *host = cluster_record_find_outside (entry, entry->pool, "");

    if (host[0] != '\0' && entry->hosts.count == CONF_NODES &&
        cluster_record_wanted_pool (&cluster->record, entry->key)[0] == '\0')
      findings_note (findings, FINDING_TWO_POOLS, entry->name, entry->pool,
                     cluster_record_pool_on (entry, host));
  }
}

/* Such a host holds back "duetctl apply", and each unfinished task of it. */
static void
add_half_added_hosts (const struct cluster *cluster, struct findings *findings)
{
  const struct record *stored = record_stored ();
  char id[ID_TEXT];

  for (size_t i = 0; i < stored->host_count; i++) {
    const char *name = stored->hosts[i].name;

    if (!cluster_record_has_host (&cluster->record,
                                  id_text (stored->hosts[i].id, id)))
      findings_note (findings, FINDING_HOST_HALF_ADDED, name);
  }
}

static void
check_host (const struct cluster *cluster, const char *id,
            struct findings *findings)
{
  struct world_host host = view_describe_host (cluster,
                                               cluster_host (cluster, id));
  const struct report *report = cluster_report_of (cluster, id);

  if (record_has_retired (strtoull (id, NULL, 16)))
    findings_note (findings, FINDING_HOST_RETIRED, host.name);
  else if (host.is_up == FACT_NO && host.is_in_maintenance)
    findings_note (findings, FINDING_HOST_IN_MAINTENANCE, host.name);
  else if (host.is_up == FACT_NO)
    findings_note (findings, FINDING_HOST_AWAY, host.name);
  else if (host.is_leaving)
    findings_note (findings, FINDING_HOST_LEAVES, host.name);
  findings_add_all (findings, &report->findings, "");
}

static struct findings
list_findings (const struct cluster *cluster)
{
  struct findings findings = { NULL };

  if (cluster->record.is_frozen) {
    CLEANUP_ADVICE struct advice *advice = cluster_advise_unfinished (cluster);

    findings_advise (&findings, FINDING_RECORD_FROZEN, advice);
  }
  else
    add_half_added_hosts (cluster, &findings);
  vector_foreach (host, cluster->record.hosts)
    check_host (cluster, host->id, &findings);
  add_kept_spares (cluster, &findings);
  add_half_moved_volumes (cluster, &findings);
  host_rooms_judge (cluster, &findings);
  return findings;
}

/* Does a report have facts from before the end of HOST's maintenance? */
static bool
is_returning (const struct cluster *cluster, const struct cluster_host *host)
{
  vector_foreach (report, cluster->reports)
    if ((report->has_checked ? report->checked : report->revision) <
        host->returned)
      return true;
  return false;
}

struct view_hosts
report_hosts (const struct cluster *cluster)
{
  const struct maintenance *maintenance = &cluster->record.maintenance;
  struct view_hosts list = {};

  vector_foreach (host, cluster->record.hosts) {
    struct world_host item = view_describe_host (cluster, host);

    item.name = lists_copy_text (item.name);
    item.id = lists_copy_text (item.id);
    item.room = lists_copy_text (item.room);
    item.state = lists_copy_text (item.state);
    item.has_copies = true;
    vector_foreach (entry, cluster->record.volumes)
      item.copies += entry_has_host (entry, host->id);
    if (item.is_in_maintenance)
      item.maintenance = schema_dump (AS (maintenance, maintenance));
    else
      item.is_returning = is_returning (cluster, host);
    vector_add (&list, item);
  }
  return list;
}

/* VIEW has the hosts already. */
static void
add_volume (const struct cluster *cluster, struct saved_view *view,
            const struct cluster_entry *entry)
{
  const char *best = report_best_host (cluster, entry->key);
  const struct world_host *source = vector_find (view->hosts, id, best);

  if (source != NULL && source->has_age)
    cluster_view_add_volume (view, entry->name,
                             &view_copy (cluster, entry->key, best)->facts,
                             source->seen_ms);
  vector_foreach (host, entry->hosts) {
    const struct reported_copy *copy = view_copy (cluster, entry->key,
                                                  host->key);

    if (copy->exists)
      cluster_view_add_node (view, entry->name,
                             cluster_host_name (cluster, host->key),
                             &copy->facts, copy->bytes);
  }
}

/* Gives each pool of HOST its margin for a rebuild. */
static void
add_margins (const struct cluster *cluster, struct world_host *host)
{
  int index = view_index (cluster, host->id);
  struct ledger ledger;

  if (index == NO_HOST)
    return;
  vector_foreach (pool, host->pools) {
    ledger_open (&ledger, &cluster->view, view_pool_index (cluster, pool->name),
                 NULL);
    pool->margin_bytes = ledger_margin (&ledger, index);
    pool->has_margin = pool->margin_bytes != INT64_MAX;
  }
}

/* Adds what the hosts report about themselves.  The first one that can send
 * mails does so.
 */
static void
add_hosts (const struct cluster *cluster, struct saved_view *view,
           const struct saved_view *before)
{
  CLEANUP_VIEW struct cluster own = view_borrow (cluster);
  bool has_sender = false;

  view_build (&own);
  vector_foreach (host, view->hosts) {
    const struct report *report = cluster_report_of (cluster, host->id);
    bool is_me = strcmp (host->id, cluster->me) == 0;

    if (!report->exists)
      continue;
    cluster_view_add_report (host, report->version, &report->pools,
                             &report->load, report->time_s);
    cluster_view_stamp (host, before, report->stamp);
    add_margins (&own, host);
    if (!has_sender && report->has_monitor && !report->sends_no_mails) {
      has_sender = true;
      view->sender = lists_copy_text (is_me ? "" : host->name);
    }
    if (!is_me)
      findings_add_all_of_host (&view->monitor, &report->monitor, host->name);
  }
}

static struct saved_view
load_view (void)
{
  struct saved_view view = {};

  world_file_load (WORLD_CLUSTER, AS (saved_view, &view));
  return view;
}

/* Replaces SAVED with the view of CLUSTER, and stores that. */
static void
publish (const struct cluster *cluster, struct saved_view *saved)
{
  AUTO (saved_view, before) = *saved;
  AUTO (reported_spares, spares) = spares_of_cluster (cluster);
  struct saved_view view = {
    .exists = true,
    .has_volumes = true,
    .findings = list_findings (cluster),
    .hosts = report_hosts (cluster),
    .jobs = job_list_build (cluster),
    .hints = hints_list (cluster),
    .spares = schema_dump (AS (reported_spares, &spares)),
  };

  add_hosts (cluster, &view, &before);
  vector_foreach (entry, cluster->record.volumes)
    add_volume (cluster, &view, entry);
  job_list_mark_stuck (&view, &before, clock_ms ());
  if (queue_view_find_rebalance (cluster) != NULL) {
    AUTO (queue_status, queue) = queue_view_describe (
      cluster, queue_view_find_rebalance (cluster));

    schema_copy (AS (view_queue, &view.queue), AS (queue_status, &queue));
  }
  world_store (WORLD_CLUSTER, AS (saved_view, &view));
  *saved = view;
}

void
report_publish (const struct cluster *cluster)
{
  AUTO (saved_view, view) = load_view ();

  publish (cluster, &view);
}

void
report_failure (const struct findings *findings)
{
  struct saved_view view = { .exists = true, .findings = *findings };

  world_store (WORLD_CLUSTER, AS (saved_view, &view));
}

/* Programs poll the list, so it does not wait for an etcd that the last
 * scheduled run could not reach.
 */
static bool
open_quietly (struct cluster *cluster, const struct saved_view *view)
{
  complain_silence (true);
  bool is_open = view->has_volumes && cluster_open (cluster);

  complain_silence (false);
  return is_open;
}

void
report_refresh (struct saved_view *view)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!open_quietly (&cluster, view))
    return;
  complain_silence (true);
  publish (&cluster, view);
  complain_silence (false);
}

struct cluster_record
report_newest_record (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  AUTO (saved_view, view) = load_view ();
  struct cluster_record record = {};

  if (!open_quietly (&cluster, &view))
    return cluster_record_load ();
  cluster_record_set (&record, &cluster.record);
  return record;
}

struct pool_hosts
report_pool (const struct world_sources *sources, const char *pool)
{
  const struct volume_conf *pair = sources->pair;
  int me = conf_this_node (pair, (char[CONF_HOST]){ "" });
  struct pool_hosts hosts = {};

  if (me != -1)
    vector_add (&hosts,
                pool_measure (pair, pool, pair->nodes[me].name,
                              pool_state_find (sources->probes, pool).state));
  for (int i = 0; i < pair->node_count; i++) {
    const struct pool_facts *found = &(
      struct pool_facts){ .host = pair->nodes[i].name };
    struct pool_facts facts = {};

    if (i == me)
      continue;
    vector_foreach (host, sources->view.hosts)
      if (names_is_host (host->name, pair->nodes[i].name) &&
          vector_find (host->pools, name, pool) != NULL)
        found = vector_find (host->pools, name, pool);
    pool_facts_set (&facts, found);
    if (facts.state_name == NULL)
      facts.state_name = lists_copy_text ("unknown");
    vector_add (&hosts, facts);
  }
  return hosts;
}

struct reported_spares
report_saved_spares (const struct saved_view *view)
{
  struct reported_spares spares = {};

  schema_read (AS (reported_spares, &spares), view->spares);
  return spares;
}

void
report_show_spares (const struct saved_view *view)
{
  AUTO (reported_spares, spares) = report_saved_spares (view);

  vector_foreach (spare, spares) {
    CLEANUP_FREE char *place = spares_format (spare);

    printf ("%s copy%s%s: %s: %s\n",
            strcmp (spare->key, "") == 0 ? "unused" : "superseded",
            spare->name[0] != '\0' ? " of " : "", spare->name, place,
            spare->reason);
  }
}
