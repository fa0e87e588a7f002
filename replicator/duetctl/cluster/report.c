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
#include "queue.h"
#include "shutdown.h"
#include "spares.h"
#include "version.h"

/* The previous report.  It is in /run, so the wait for a rebuild begins again
 * after a boot.
 */
#define LAST_REPORT "/run/duet-report.json"

/* ENTRY is from rows_json, and LAST is from the previous report. */
static json_t *
describe_copy (const struct volume_conf *conf, const json_t *entry,
               const json_t *last)
{
  struct listed_volume volume = listed_volume (entry);
  struct node_snapshots snapshots = node_details_snapshots (entry);
  struct node_state node = node_state_of (entry);
  json_t *copy = json_pack (
    "{s:o, s:o, s:b, s:b, s:b}", "serial", number_json (conf->serial), "bytes",
    number_json (volume.used_bytes + snapshots.disk_bytes), "in_sync",
    node.is_in_sync && snapshots.single == 0, "in_use", volume.is_in_use,
    "paused", node.is_paused);
  uint64_t now_ms = clock_ms (), since_ms = typed_copy (last).alone_since_ms;

  cluster_view_copy_keys (copy, entry);
  if (node.answers)
    set_number (copy, "direct_connections", node.direct_connections);
  json_object_set (copy, "resync", volume.resync);
  if (node.state == STATE_SOLO && !node.is_paused &&
      (!node.is_connected || node.peer_state == STATE_FAILED)) {
    if (since_ms == 0 || typed_copy (last).serial != conf->serial)
      since_ms = now_ms;
    set_number (copy, "since_ms", since_ms);
    set_number (copy, "alone_ms", now_ms - since_ms);
  }
  return copy;
}

/* Adds how much of each moving volume has arrived in FOLDER. */
static void
add_arrivals (json_t *report, const char *folder)
{
  json_auto_t *paths = files_glob (files_text ("%s/*." COPY_NEW, folder));
  struct stat file;

  list_foreach (path, paths)
    if (lstat (json_string_value (path), &file) == 0)
      set_number (child_at (report, "arrived", json_object ()),
                  basename (json_string_value (path)),
                  (uint64_t) file.st_blocks * 512);
}

/* Until add_copies runs, all data in the pool counts as other data.  A file
 * that this host could not delete or rename has lost its name all the same.
 */
static void
add_pool (const struct cluster *cluster, json_t *report, const char *pool)
{
  char folder[POOL_PATH];
  bool is_down = pool_health_is_down (cluster->pair, pool, NULL);
  json_t *state = pool_measure (cluster->pair, pool,
                                cluster_host_name (cluster, cluster->me));

  /* Such a pool has no usable room. */
  if (listed_pool (state).is_mounted &&
      (is_down || !pool_is_writable (cluster->pair, pool)))
    json_object_update_new (
      state, json_pack ("{s:b, s:i}", "read_only", true, "free_bytes", 0));
  json_object_set_new (typed_report (report).pools, pool, state);
  if (is_down)
    return;
  json_auto_t *paths = files_glob (
    files_text ("%s/*.img", pools_data_folder (cluster->pair, pool, folder)));
  AUTO (left_notes, left) = left_files_load ();

  add_arrivals (report, folder);
  list_foreach (path, paths) {
    if (left_files_names (left, json_string_value (path)))
      continue;
    char *name = files_text ("%s/%s", pool,
                             basename (json_string_value (path)));

    *strrchr (name, '.') = '\0';
    json_object_set_new (typed_report (report).other_data, name, json_true ());
  }
}

/* Was COPY in sync when the timer last asked its node? */
static bool
is_recently_in_sync (const json_t *copy)
{
  enum { RECENT_S = 15 };

  return typed_copy (copy).is_in_sync &&
    (uint64_t) time (NULL) - typed_copy (copy).reported_s <= RECENT_S;
}

/* A command does not wait for the nodes of the volumes that it leaves alone. */
static bool
add_copies (const struct cluster *cluster, json_t *report, const json_t *last)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  json_t *copies = typed_report (report).copies;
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
    json_t *before = json_object_get (last, id_text (conf->key, key));

    if (cluster_skips (cluster, key) && is_recently_in_sync (before))
      json_object_set (copies, key, before);
    else
      chosen[asked.count++] = volumes.list[i];
    json_object_del (
      typed_report (report).other_data,
      files_text ("%s/%s", pools_of_volume (conf), volumes.list[i].name));
  }
  CLEANUP_ROWS struct volume_rows rows = rows_ask (&asked, -1);
  json_auto_t *list = rows_json (&rows);

  list_foreach (entry, list) {
    const struct volume_conf *conf = chosen[entry_i].conf;

    id_text (conf->key, key);
    json_object_set_new (
      copies, key, describe_copy (conf, entry, json_object_get (last, key)));
  }
  if (asked.count == json_object_size (copies))
    json_object_set_new (report, "load",
                         guest_load_measure (cluster->pair, &volumes, &rows));
  return list != NULL;
}

/* This host may have both a spare and a current copy of a volume. */
static void
add_spares (struct cluster *cluster, json_t *report)
{
  json_object_set_new (report, "spares", spares_describe (cluster));
  json_object_set (cluster->reports, cluster->me, report);
  json_auto_t *spares = spares_of_cluster (cluster);

  spare_answers_compare (cluster, spares);
  spare_answers_add (cluster, typed_report (report).copies, spares);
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

/* The other hosts learn of this one's problems only from its monitor.  A result
 * is missing for two minutes after each boot.
 */
static bool
lacks_monitor (const json_t *file)
{
  return !files_exists (MONITOR_TIMER_LINK) ||
    (world_file_monitor (file).findings == NULL &&
     world_file_age_ms (file, WORLD_MONITOR) != UINT64_MAX);
}

/* Adds the present findings of the pools to those of the timer's last run.  So
 * the end of a disk's replacement counts at once.  FILE is the world's file.
 */
static json_t *
list_own_findings (const struct cluster *cluster, const json_t *file)
{
  CLEANUP_FINDINGS struct findings findings = findings_json_parse (
    typed_report (world_file_part (file, WORLD_TIMER)).problems);

  pool_health_add_findings (&findings, cluster->pair);
  if (lacks_monitor (file))
    findings_note (&findings, FINDING_NO_MONITOR,
                   cluster_host_name (cluster, cluster->me));
  return findings_json (&findings);
}

bool
report_send (struct cluster *cluster)
{
  json_auto_t *last = files_load (LAST_REPORT), *file = world_file_read ();
  const json_t *of_timer = world_file_part (file, WORLD_TIMER);
  json_auto_t *report = json_pack (
    "{s:s, s:o, s:{}, s:{}, s:{}, s:o?, s:O*}", "host", cluster->me, "revision",
    number_json (cluster->record.revision), "pools", "copies", "other_data",
    "problems", list_own_findings (cluster, file), "monitor",
    world_file_monitor (file).findings);
  json_auto_t *pools = pool_list (cluster->pair);

  json_object_set (report, "checked", json_object_get (of_timer, "checked"));
  json_object_set (report, "load", json_object_get (last, "load"));
  /* Without this key, 0.8 warns that this host ignores a maintenance. */
  json_object_set_new (report, "knows_maintenance", json_true ());
  json_object_set_new (report, "guests", hints_describe_guests (cluster, last));
  json_object_set_new (report, "version", json_string (duet_version));
  set_number (report, "time_s", (uint64_t) time (NULL));
  if (files_exists (SHUTDOWN_FILE)) {
    json_object_set_new (report, "shutdown", files_load (SHUTDOWN_FILE));
    /* The timers have stopped, so they would not withdraw a solved problem. */
    json_object_del (report, "problems");
    json_object_del (report, "monitor");
  }
  if (world_file_monitor (file).is_silent)
    json_object_set_new (report, "no_mails", json_true ());
  if (has_full_system_disk ())
    json_object_set_new (report, "system_disk_full", json_true ());
  thin_status_renew ();
  list_foreach (pool, pools)
    add_pool (cluster, report, json_string_value (pool));
  if (!add_copies (cluster, report, typed_report (last).copies))
    return false;
  add_spares (cluster, report);
  return files_save (LAST_REPORT, report) && cluster_report (cluster, report);
}

void
report_findings (const struct cluster *cluster, const struct findings *findings,
                 uint64_t revision)
{
  json_t *report = json_object_get (cluster->reports, cluster->me);
  json_auto_t *saved = json_pack ("{s:o, s:o}", "problems",
                                  findings_json (findings), "checked",
                                  number_json (revision));

  world_store (WORLD_TIMER, saved);
  json_auto_t *file = world_file_read ();

  json_object_set_new (report, "problems", list_own_findings (cluster, file));
  set_number (report, "checked", revision);
}

/* ---------------------------------------------------------- the other hosts */

/* After a failover, the last report of the former primary still exists.  This
 * host's own report has no stamp just after it was sent, and is the newest.
 */
static bool
is_newer (const struct cluster *cluster, const char *host, const char *other)
{
  uint64_t stamp = cluster_report_of (cluster, host).stamp;
  uint64_t before = cluster_report_of (cluster, other).stamp;

  return stamp == 0 || (before != 0 && stamp > before);
}

const char *
report_best_host (const struct cluster *cluster, const char *key)
{
  const char *best = "";

  vector_foreach (host, cluster_entry (cluster, key)->hosts) {
    const json_t *copy = view_copy (cluster, key, host->key);
    const json_t *other = view_copy (cluster, key, best);

    if (copy == NULL)
      continue;
    if (!listed_volume (other).has_state ||
        (node_state_of (copy).is_in_charge &&
         (!node_state_of (other).is_in_charge ||
          is_newer (cluster, host->key, best))))
      best = host->key;
  }
  return best;
}

static void
add_kept_spares (const struct cluster *cluster, struct findings *findings)
{
  json_auto_t *spares = spares_of_cluster (cluster);

  list_foreach (one, spares) {
    struct typed_spare spare = typed_spare (one);

    if (spare.advice[0] != '\0')
      findings_note (findings, FINDING_KEPT_COPY, spare.host, spare.file,
                     spare.name[0] != '\0' ? files_text (" of %s", spare.name)
                                           : "",
                     spare.reason, spare.advice);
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
  struct cluster_host host = *cluster_host (cluster, id);
  const json_t *report = json_object_get (cluster->reports, id);

  if (record_has_retired (strtoull (id, NULL, 16)))
    findings_note (findings, FINDING_HOST_RETIRED, host.name);
  else if (report == NULL &&
           maintenance_has_host_typed (&cluster->record.maintenance, host.name))
    findings_note (findings, FINDING_HOST_IN_MAINTENANCE, host.name);
  else if (report == NULL)
    findings_note (findings, FINDING_HOST_AWAY, host.name);
  else if (host.is_leaving)
    findings_note (findings, FINDING_HOST_LEAVES, host.name);
  findings_json_merge (findings, typed_report (report).problems, NULL);
}

static json_t *
list_findings (const struct cluster *cluster)
{
  CLEANUP_FINDINGS struct findings findings = { NULL };

  if (cluster->record.is_frozen) {
    CLEANUP_ADVICE struct advice *advice = cluster_advise_unfinished (cluster);

    findings_advise (&findings, FINDING_RECORD_FROZEN, advice);
  }
  else
    add_half_added_hosts (cluster, &findings);
  vector_foreach (host, cluster->record.hosts)
    check_host (cluster, host->id, &findings);
  add_kept_spares (cluster, &findings);
  return findings_json (&findings);
}

/* Does a report have facts from before the end of HOST's maintenance? */
static bool
is_returning (const struct cluster *cluster, const struct cluster_host *host)
{
  object_foreach (id, report, cluster->reports)
    if (typed_report (report).checked < host->returned)
      return true;
  return false;
}

json_t *
report_hosts (const struct cluster *cluster)
{
  json_t *list = json_array ();

  vector_foreach (host, cluster->record.hosts) {
    const char *state = host->is_leaving ? "leaving" : "up";
    int copies = 0;

    vector_foreach (entry, cluster->record.volumes)
      copies += entry_has_host (entry, host->id);
    json_array_append_new (
      list,
      json_pack ("{s:s, s:s, s:s, s:i}", "host", host->name, "id", host->id,
                 "state", has_key (cluster->reports, host->id) ? state : "away",
                 "copies", copies));
    if (maintenance_has_host_typed (&cluster->record.maintenance, host->name))
      json_object_set_new (
        json_array_get (list, json_array_size (list) - 1), "maintenance",
        schema_render (AS (maintenance, &cluster->record.maintenance)));
    else if (is_returning (cluster, host))
      json_object_set_new (json_array_get (list, json_array_size (list) - 1),
                           "returning", json_true ());
  }
  return list;
}

/* SEEN has the result of cluster_view_stamp for each host. */
static void
add_volume (const struct cluster *cluster, json_t *view, const char *key,
            const json_t *seen)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  const char *name = entry->name;
  const char *best = report_best_host (cluster, key);
  json_t *copy = json_copy (view_copy (cluster, key, best));

  json_object_set (copy, "seen_ms", json_object_get (seen, best));
  json_object_set_new (cluster_view_of (view).volumes, name, copy);
  vector_foreach (host, entry->hosts)
    cluster_view_add_node (view, name, cluster_host_name (cluster, host->key),
                           view_copy (cluster, key, host->key));
}

/* Returns the pools of the host ID, each with its "rebuild_margin_bytes". */
static json_t *
describe_pools (const struct cluster *cluster, const struct place_view *view,
                const char *id)
{
  json_t *pools = json_deep_copy (cluster_report_of (cluster, id).pools);
  int host = view_index (cluster, id);
  struct ledger ledger;

  object_foreach (name, pool, host != NO_HOST ? pools : NULL) {
    ledger_open (&ledger, view, view_pool_index (cluster, name), NULL);
    int64_t margin = ledger_margin (&ledger, host);

    if (margin != INT64_MAX)
      json_object_set_new (pool, "rebuild_margin_bytes", json_integer (margin));
  }
  return pools;
}

void
report_publish (const struct cluster *cluster)
{
  json_auto_t *before = world_file_load (WORLD_CLUSTER), *seen = json_object ();
  json_auto_t *view = json_pack ("{s:{}, s:{}, s:o}", "volumes", "pools",
                                 "problems", list_findings (cluster));
  CLEANUP_FINDINGS struct findings of_others = { NULL };
  struct cluster borrowed = view_borrow (cluster);

  view_build (&borrowed);
  vector_foreach (host, cluster->record.hosts) {
    const json_t *report = json_object_get (cluster->reports, host->id);
    bool is_me = strcmp (host->id, cluster->me) == 0;

    json_object_set_new (cluster_view_of (view).pools, host->name,
                         describe_pools (cluster, &borrowed.view, host->id));
    cluster_view_add_system (view, host->name, report);
    set_number (seen, host->id,
                cluster_view_stamp (view, before, host->name,
                                    typed_report (report).stamp));
    if (typed_report (report).sends_mails)
      child_at (view, "mails_elsewhere", json_boolean (!is_me));
    if (!is_me)
      findings_json_merge (&of_others, typed_report (report).monitor,
                           host->name);
  }
  view_free (&borrowed);
  json_object_set_new (view, "monitor", findings_json (&of_others));
  vector_foreach (entry, cluster->record.volumes)
    add_volume (cluster, view, entry->key, seen);
  json_object_set_new (view, "hosts", report_hosts (cluster));
  json_object_set_new (view, "jobs", job_list_build (cluster));
  job_list_mark_stuck (view, before, clock_ms ());
  json_object_set_new (view, "hints", hints_list (cluster));
  if (queue_is_active (&cluster->record))
    json_object_set_new (view, "queue", queue_view_describe (cluster));
  json_object_set_new (view, "spares", spares_of_cluster (cluster));
  world_store (WORLD_CLUSTER, view);
}

void
report_failure (const struct findings *findings)
{
  json_auto_t *view = json_pack ("{s:o}", "problems", findings_json (findings));

  world_store (WORLD_CLUSTER, view);
}

/* Programs poll the list, so it does not wait for an etcd that the last
 * scheduled run could not reach.
 */
static bool
open_quietly (struct cluster *cluster)
{
  json_auto_t *view = world_file_load (WORLD_CLUSTER);

  complain_silence (true);
  bool is_open = cluster_view_of (view).volumes != NULL &&
    cluster_open (cluster);

  complain_silence (false);
  return is_open;
}

void
report_refresh (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!open_quietly (&cluster))
    return;
  complain_silence (true);
  report_publish (&cluster);
  complain_silence (false);
}

struct cluster_record
report_newest_record_typed (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct cluster_record record = {};

  if (!open_quietly (&cluster))
    return cluster_record_load ();
  cluster_record_set (&record, &cluster.record);
  return record;
}

json_t *
report_newest_record (void)
{
  AUTO (cluster_record, record) = report_newest_record_typed ();

  return schema_render (AS (cluster_record, &record));
}

json_t *
report_pool (const struct volume_conf *pair, const char *pool)
{
  json_auto_t *view = world_file_load (WORLD_CLUSTER);
  int me = conf_this_node (pair, (char[CONF_HOST]){ "" });
  json_t *hosts = json_array ();

  for (int i = 0; i < pair->node_count; i++) {
    const char *name = pair->nodes[i].name;
    json_auto_t *state = json_pack ("{s:s, s:n, s:n, s:s, s:n, s:n}", "host",
                                    name, "folder", "mounted", "state",
                                    "unknown", "free_bytes", "total_bytes");

    object_foreach (host, pools, cluster_view_of (view).pools)
      if (names_is_host (host, name))
        json_object_update (state, json_object_get (pools, pool));
    if (i == me)
      json_array_insert_new (hosts, 0, pool_measure (pair, pool, name));
    else
      json_array_append (hosts, state);
  }
  return hosts;
}

void
report_add_spares (json_t *list)
{
  json_auto_t *view = world_file_load (WORLD_CLUSTER);

  list_foreach (spare, cluster_view_of (view).spares) {
    json_t *volume = listed_find_volume (list, typed_spare (spare).name);

    if (volume != NULL && strcmp (typed_spare (spare).key, "") != 0)
      json_array_append_new (
        child_at (volume, "superseded", json_array ()),
        json_pack ("{s:s, s:s, s:o, s:o, s:b, s:s}", "host",
                   typed_spare (spare).host, "file", typed_spare (spare).file,
                   "bytes", number_json (typed_spare (spare).bytes), "written",
                   number_json (typed_spare (spare).written_s), "waits",
                   typed_spare (spare).waits, "reason",
                   typed_spare (spare).reason));
  }
}

void
report_show_spares (void)
{
  json_auto_t *view = world_file_load (WORLD_CLUSTER);

  list_foreach (spare, cluster_view_of (view).spares) {
    CLEANUP_FREE char *place = spares_format (spare);

    printf ("%s copy%s%s: %s: %s\n",
            strcmp (typed_spare (spare).key, "") == 0 ? "unused" : "superseded",
            typed_spare (spare).name[0] != '\0' ? " of " : "",
            typed_spare (spare).name, place, typed_spare (spare).reason);
  }
}
