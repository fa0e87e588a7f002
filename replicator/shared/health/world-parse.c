/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-parse.c: see world-parse.h.
 */
#include "world-parse.h"

#include "base/clock.h"
#include "base/host-names.h"
#include "base/json-lists.h"
#include "cluster-view.h"
#include "listed.h"
#include "node-details.h"
#include "node-state.h"
#include "world-file.h"

static void *
allocate (size_t count, size_t size)
{
  void *items = calloc (count + 1, size);

  if (items == NULL)
    abort ();
  return items;
}

/* -------------------------------------------------------------------- hosts */

/* The record has names in lower case, and without a domain. */
json_t *
world_parse_find_host (const json_t *view, const char *name)
{
  list_foreach (host, cluster_view_of (view).hosts)
    if (names_is_host (text_at (host, "host"), name))
      return host;
  return NULL;
}

static struct world_pool
parse_pool (const char *name, const json_t *pool)
{
  const json_t *margin = json_object_get (pool, "rebuild_margin_bytes");

  return (struct world_pool){
    .name = name,
    .folder = text_at (pool, "folder"),
    .state = string_at (pool, "state"),
    .is_measured = json_is_integer (json_object_get (pool, "total_bytes")),
    .free_bytes = listed_pool (pool).free_bytes,
    .total_bytes = listed_pool (pool).total_bytes,
    .has_margin = margin != NULL,
    .margin_bytes = json_integer_value (margin),
  };
}

static void
parse_host (struct world_host *host, const struct world_sources *sources,
            const struct conf_node *node)
{
  struct cluster_view view = cluster_view_of (sources->view);
  const json_t *saved = world_parse_find_host (sources->view, node->name);
  const char *name = saved != NULL ? text_at (saved, "host") : node->name;
  json_auto_t *system = cluster_view_describe_system (sources->view, name);
  const json_t *offset = json_object_get (system, "clock_offset_s");
  bool is_silent = silent_hosts_have (&sources->silent, node->name);

  *host = (struct world_host){
    .name = name,
    .version = string_at (json_object_get (view.systems, name), "version"),
    .is_up = is_silent || text_is (saved, "state", "away")   ? FACT_NO
      : saved == NULL || text_is (saved, "state", "unknown") ? FACT_UNKNOWN
                                                             : FACT_YES,
    .is_in_maintenance = has_key (saved, "maintenance"),
    .is_silent = is_silent,
    .is_returning = is_true (saved, "returning"),
    .is_back = has_key (sources->absences, name) &&
      clock_ms () - number_at (sources->absences, name) < WORLD_BACK_S * 1000,
    .report_age_s = number_at (system, "report_age_s"),
    .has_clock = json_is_integer (offset),
    .clock_offset_s = json_integer_value (offset),
  };
  /* The last report of a host that is down says nothing about its disks. */
  object_foreach (key, pool, json_object_get (view.pools, name))
    if (host->is_up != FACT_NO && host->pool_count < WORLD_POOLS)
      host->pools[host->pool_count++] = parse_pool (key, pool);
}

static void
parse_hosts (struct world *world, const struct world_sources *sources)
{
  const struct volume_conf *pair = sources->pair;
  int me = pair != NULL ? conf_this_node (pair, (char[CONF_HOST]){ "" }) : -1;

  for (int i = 0; pair != NULL && i < pair->node_count; i++) {
    parse_host (&world->hosts[world->host_count++], sources, &pair->nodes[i]);
    world->hosts[i].is_this = i == me;
  }
}

static void
parse_etcd (struct world_etcd *etcd, const json_t *saved)
{
  if (saved != NULL)
    etcd->is_writable = is_true (saved, "writable") ? FACT_YES : FACT_NO;
  list_foreach (member, json_object_get (saved, "members"))
    if (etcd->member_count < WORLD_MEMBERS)
      etcd->members[etcd->member_count++] = (struct world_member){
        text_at (member, "host"), text_is (member, "state", "up")
      };
}

/* ------------------------------------------------------------------ volumes */

/* NODE is the reported part of an entry of rows_json. */
static enum fact
parse_availability (const json_t *node)
{
  if (has_key (node, "available"))
    return is_true (node, "available") ? FACT_YES : FACT_NO;
  /* The entry of a node that does not answer has only a state. */
  struct node_state state = node_state_of (node);

  if (node != NULL && (!state.answers || state.state == STATE_FAILED))
    return FACT_NO;
  return FACT_UNKNOWN;
}

static struct world_copy
make_copy (size_t host, struct node_state state,
           const struct findings *findings)
{
  return (struct world_copy){
    .host = host,
    .is_damaged = findings_find (findings, PROBLEM_UNREADABLE, NULL) != NULL ||
      findings_find (findings, PROBLEM_LOST, NULL) != NULL,
    .is_current = state.is_in_charge || state.state == STATE_BACKUP ||
      state.state == STATE_CANDIDATE,
    .is_alone = state.state == STATE_SOLO,
  };
}

static struct world_copy
make_own_copy (size_t host, const struct volume_row *row)
{
  struct world_copy copy = make_copy (host, row->status.state, &row->findings);

  copy.is_available = row->facts.is_available ? FACT_YES : FACT_NO;
  copy.why_down = row->state == NULL ? row->facts.problem : NULL;
  return copy;
}

static struct world_copy
parse_copy (const struct world *world, size_t host, const json_t *node)
{
  struct listed_volume listed = listed_volume (node);
  CLEANUP_FINDINGS struct findings findings = findings_json_parse (
    listed.problems);
  struct world_copy copy = make_copy (host, node_state_of (node), &findings);

  if (world->hosts[host].report_age_s <= WORLD_AGE_S)
    copy.is_available = parse_availability (node);
  copy.why_down = listed.is_down ? listed.problem : NULL;
  return copy;
}

/* Each host of a pair has a copy.  Only one of two names may have a domain. */
static bool
has_copy (const struct volume_row *row, const char *host)
{
  for (size_t i = 0; i < CONF_NODES && row->hosts[i] != NULL; i++)
    if (names_is_host (row->hosts[i], host))
      return true;
  return row->hosts[0] == NULL &&
    (row->state == NULL || row->status.state.answers);
}

static void
add_reported_space (struct world_volume *volume, const json_t *node)
{
  uint64_t bytes = number_at (node, "bytes");
  uint64_t used_bytes = listed_volume (node).used_bytes;

  if (bytes > volume->bytes)
    volume->bytes = bytes;
  if (bytes > used_bytes + volume->snapshot_bytes)
    volume->snapshot_bytes = bytes - used_bytes;
}

/* NODES has the reports of the volume's hosts. */
static void
parse_volume (const struct world *world, struct world_volume *volume,
              const struct volume_row *row, const json_t *nodes)
{
  const struct row_facts *facts = &row->facts;

  *volume = (struct world_volume){
    .name = row->name,
    .pool = row->pool,
    .why_ill = facts->problem,
    .is_healthy = facts->is_healthy,
    .is_elsewhere = row->is_elsewhere,
    .is_checked = row->state != NULL,
    .is_down = row->state == NULL && facts->problem != NULL,
    .is_connected = row->status.state.is_connected,
    .is_in_sync = row->status.state.is_in_sync,
    .has_failed = row->status.state.state == STATE_FAILED,
    .bytes = facts->used_bytes > 0 ? (uint64_t) facts->used_bytes : 0,
    .snapshot_bytes = row->status.snapshots.disk_bytes,
    .size_bytes = facts->size_bytes > 0 ? (uint64_t) facts->size_bytes : 0,
  };
  findings_add_all (&volume->findings, &row->findings, "");
  for (size_t i = 0; i < world->host_count; i++) {
    const struct world_host *host = &world->hosts[i];
    const json_t *node = json_object_get (nodes, host->name);

    if (volume->copy_count == CONF_NODES || !has_copy (row, host->name))
      continue;
    add_reported_space (volume, node);
    volume->copies[volume->copy_count++] = host->is_this
      ? make_own_copy (i, row)
      : parse_copy (world, i, node);
  }
}

/* --------------------------------------------------------------------- jobs */

/* Returns NULL for a job that only a later release knows. */
static struct world_job *
add_job (struct world *world, const json_t *saved)
{
  for (enum job_kind kind = 0; kind < JOB_KINDS; kind++)
    if (text_is (saved, "kind", world_job_name (kind))) {
      world->jobs[world->job_count] = (struct world_job){
        .kind = kind,
        .volume = text_at (saved, "volume"),
        .from = text_at (saved, "from"),
        .to = text_at (saved, "to"),
        .done_bytes = number_at (saved, "done_bytes"),
        .total_bytes = number_at (saved, "total_bytes"),
        .bytes_per_second = number_at (saved, "bytes_per_second"),
        .is_stuck = is_true (saved, "stuck"),
      };
      return &world->jobs[world->job_count++];
    }
  return NULL;
}

/* A command that was killed has not ended its NOTICE, so that expires. */
static void
parse_notice (struct world *world, const json_t *notice, uint64_t began_ms)
{
  uint64_t now_ms = clock_ms (), ended_ms = number_at (notice, "ended_ms");
  struct world_job *job = now_ms < number_at (notice, "until_ms")
    ? add_job (world, notice)
    : NULL;

  if (job == NULL)
    return;
  for (size_t i = 0; i < world->host_count; i++)
    if (names_is_host (world->hosts[i].name, text_at (notice, "host")))
      job->from = job->to = world->hosts[i].name;
  job->has_ended = ended_ms != 0 && ended_ms < began_ms;
  job->ended_s = job->has_ended ? (now_ms - ended_ms) / 1000 : 0;
}

static void
parse_jobs (struct world *world, const struct world_sources *sources)
{
  const json_t *jobs = cluster_view_of (sources->view).jobs;
  const json_t *hints = json_object_get (sources->view, "hints");

  world->jobs = allocate (json_array_size (jobs) +
                            json_object_size (sources->notices),
                          sizeof *world->jobs);
  list_foreach (job, jobs)
    add_job (world, job);
  object_foreach (key, notice, sources->notices)
    parse_notice (world, notice, sources->began_ms);
  world->queue = string_at (json_object_get (sources->view, "queue"), "text");
  world->hints = allocate (json_array_size (hints), sizeof *world->hints);
  list_foreach (hint, hints)
    if (json_is_string (hint))
      world->hints[world->hint_count++] = json_string_value (hint);
}

/* ------------------------------------------------------------------ sources */

void
world_parse_load_cluster (struct world_sources *sources, struct findings *saved)
{
  bool is_cluster = conf_is_cluster (sources->pair);
  json_auto_t *file = is_cluster || saved != NULL ? world_file_read () : NULL;

  if (saved != NULL)
    *saved = findings_json_parse (world_file_monitor (file).findings);
  if (!is_cluster)
    return;
  sources->view = json_incref (world_file_part (file, WORLD_CLUSTER));
  struct cluster_view view = cluster_view_of (sources->view);

  sources->mails_elsewhere = view.mails_elsewhere;
  sources->others_have_findings = json_array_size (view.monitor) > 0;
}

void
world_parse_load_saved (struct world_sources *sources)
{
  json_auto_t *file = world_file_read ();

  sources->view = json_incref (
    world_file_part (file, world_file_view_part (sources->pair)));
  sources->etcd = json_incref (world_file_part (file, WORLD_ETCD));
  sources->findings = findings_json_parse (world_file_monitor (file).findings);
}

void
world_parse_load_notices (struct world_sources *sources)
{
  json_auto_t *file = world_file_read ();

  sources->absences = json_incref (world_file_part (file, WORLD_ABSENCES));
  sources->notices = json_incref (world_file_part (file, WORLD_NOTICES));
}

void
world_parse_free_sources (struct world_sources *sources)
{
  conf_free (sources->pair);
  json_decref (sources->view);
  json_decref (sources->etcd);
  json_decref (sources->absences);
  json_decref (sources->notices);
  json_decref (sources->answer);
  rows_free (&sources->volumes);
  findings_free (&sources->findings);
}

/* ---------------------------------------------------------------- the whole */

void
world_parse (struct world *world, const struct world_sources *sources)
{
  struct cluster_view view = cluster_view_of (sources->view);

  *world = (struct world){
    .here = sources->here,
    .is_cluster = conf_is_cluster (sources->pair),
    .has_view = sources->view != NULL,
    .knows_volumes = sources->volumes.list != NULL,
    .volumes = allocate (sources->volumes.count, sizeof *world->volumes),
    .is_checked_now = sources->is_checked_now,
    .of_cluster = findings_json_parse (view.problems),
    .of_other_hosts = findings_json_parse (view.monitor),
  };
  findings_add_all (&world->of_this_host, &sources->findings, "");
  parse_hosts (world, sources);
  parse_etcd (&world->etcd, sources->etcd);
  rows_foreach (row, &sources->volumes)
    parse_volume (world, &world->volumes[world->volume_count++], row,
                  json_object_get (view.nodes, row->name));
  parse_jobs (world, sources);
}

void
world_parse_free (struct world *world)
{
  for (size_t i = 0; i < world->volume_count; i++)
    findings_free (&world->volumes[i].findings);
  findings_free (&world->of_cluster);
  findings_free (&world->of_this_host);
  findings_free (&world->of_other_hosts);
  free (world->volumes);
  free (world->jobs);
  free (world->hints);
}
