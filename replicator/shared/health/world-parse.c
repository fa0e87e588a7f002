/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-parse.c: see world-parse.h.
 */
#include "world-parse.h"

#include "base/clock.h"
#include "base/host-names.h"
#include "cluster-view.h"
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

/* Does the host NAME report that it lacks a link to this one?  If it is silent,
 * the network between the two has failed then, and not the host.
 */
static bool
misses_this_host (const struct world_sources *sources, const char *name)
{
  vector_foreach (volume, sources->view.nodes) {
    bool is_here = false, is_missed = false;

    vector_foreach (copy, volume->hosts) {
      is_here |= names_is_host (copy->key, sources->here);
      is_missed |= names_is_host (copy->key, name) && copy->facts.lacks_link;
    }
    if (is_here && is_missed)
      return true;
  }
  return false;
}

/* HOST borrows from the view. */
static void
parse_host (struct world_host *host, const struct world_sources *sources,
            const struct conf_node *node)
{
  const struct world_host *saved = cluster_view_find_host (&sources->view,
                                                           node->name);

  *host = saved != NULL
    ? *saved
    : (struct world_host){ .name = node->name, .state = "unknown" };
  const struct count *absence = vector_find (sources->absences, key,
                                             host->name);

  host->is_silent = silent_hosts_have (&sources->silent, node->name) &&
    !(conf_is_cluster (sources->pair) && strcmp (host->state, "up") == 0 &&
      misses_this_host (sources, node->name));
  if (host->is_silent)
    host->state = "away";
  host->is_up = strcmp (host->state, "away") == 0 ? FACT_NO
    : strcmp (host->state, "unknown") == 0        ? FACT_UNKNOWN
                                                  : FACT_YES;
  host->is_in_maintenance = host->maintenance != NULL;
  host->is_back = absence != NULL &&
    clock_ms () - absence->value < WORLD_BACK_S * 1000;
  host->report_age_s = host->has_age ? cluster_view_age_s (host->seen_ms) : 0;
  /* The last report of a host that is down says nothing about its disks. */
  if (host->is_up == FACT_NO)
    host->pools = (struct pool_map){};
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
parse_etcd (struct world_etcd *etcd, const struct saved_etcd *saved)
{
  if (saved->exists)
    etcd->is_writable = saved->is_writable ? FACT_YES : FACT_NO;
  vector_foreach (member, saved->members)
    if (etcd->member_count < WORLD_MEMBERS)
      etcd->members[etcd->member_count++] = (struct world_member){
        member->host, strcmp (member->state, "up") == 0
      };
}

/* ------------------------------------------------------------------ volumes */

static enum fact
parse_availability (const struct copy_facts *copy)
{
  struct node_state state = items_state (copy);

  if (copy->knows_available)
    return copy->is_available ? FACT_YES : FACT_NO;
  /* The entry of a node that does not answer has only a state. */
  return !state.answers || state.state == STATE_FAILED ? FACT_NO : FACT_UNKNOWN;
}

static struct world_copy
make_copy (size_t host, struct node_state state, const struct copy_facts *facts)
{
  const struct findings *findings = &facts->findings;

  return (struct world_copy){
    .host = host,
    .is_damaged = findings_find (findings, PROBLEM_UNREADABLE, NULL) != NULL ||
      findings_find (findings, PROBLEM_LOST, NULL) != NULL,
    .is_current = state.is_in_charge || state.state == STATE_BACKUP ||
      state.state == STATE_CANDIDATE,
    .is_alone = state.state == STATE_SOLO,
    .lacks_link = facts->lacks_link,
  };
}

static struct world_copy
make_own_copy (size_t host, const struct volume_row *row)
{
  struct world_copy copy = make_copy (host, row->status.state, &row->facts);

  copy.is_available = row->facts.is_available ? FACT_YES : FACT_NO;
  copy.why_down = row->facts.state_name == NULL ? row->facts.problem : NULL;
  return copy;
}

static struct world_copy
parse_copy (const struct world *world, size_t host,
            const struct view_copy *node)
{
  if (node == NULL)
    return (struct world_copy){ .host = host };
  const struct copy_facts *facts = &node->facts;
  struct world_copy copy = make_copy (host, items_state (facts), facts);

  /* A pair asks again after each problem or event. */
  if (!world->is_cluster || world->hosts[host].report_age_s <= WORLD_AGE_S)
    copy.is_available = parse_availability (facts);
  copy.why_down = items_is_down (facts) ? facts->problem : NULL;
  return copy;
}

/* Each host of a pair has a copy.  Only one of two names may have a domain. */
static bool
has_copy (const struct volume_row *row, const char *host)
{
  vector_foreach (name, row->placement.hosts)
    if (names_is_host (*name, host))
      return true;
  return !row->placement.exists &&
    (row->facts.state_name == NULL || row->status.state.answers);
}

static void
add_reported_space (struct world_volume *volume, const struct view_copy *node)
{
  uint64_t bytes = node->bytes, used_bytes = node->facts.used_bytes;

  if (bytes > volume->bytes)
    volume->bytes = bytes;
  if (bytes > used_bytes + volume->snapshot_bytes)
    volume->snapshot_bytes = bytes - used_bytes;
}

/* NODES has the reports of the volume's hosts.  It may be NULL. */
static void
parse_volume (const struct world *world, struct world_volume *volume,
              const struct volume_row *row, const struct view_nodes *nodes)
{
  const struct copy_facts *facts = &row->facts;

  *volume = (struct world_volume){
    .name = row->name,
    .pool = row->pool,
    .why_ill = facts->problem,
    .is_healthy = facts->is_healthy,
    .is_elsewhere = row->is_elsewhere,
    .has_silent_node = row->has_silent_node,
    .is_disabled = row->is_disabled,
    .is_checked = row->facts.state_name != NULL,
    .is_down = row->facts.state_name == NULL && facts->problem != NULL,
    .is_connected = row->status.state.is_connected,
    .is_in_sync = row->status.state.is_in_sync,
    .has_failed = row->status.state.state == STATE_FAILED,
    .bytes = facts->used_bytes,
    .snapshot_bytes = row->status.snapshots.disk_bytes,
    .size_bytes = facts->size_bytes,
  };
  findings_add_all (&volume->findings, &row->facts.findings, "");
  for (size_t i = 0; i < world->host_count; i++) {
    const struct world_host *host = &world->hosts[i];
    const struct view_copy *node = nodes != NULL
      ? vector_find (nodes->hosts, key, host->name)
      : NULL;

    if (volume->copy_count == CONF_NODES || !has_copy (row, host->name))
      continue;
    if (node != NULL)
      add_reported_space (volume, node);
    volume->copies[volume->copy_count++] = host->is_this
      ? make_own_copy (i, row)
      : parse_copy (world, i, node);
  }
}

/* --------------------------------------------------------------------- jobs */

/* Returns NULL for a job that only a later release knows. */
static struct world_job *
add_job (struct world *world, const struct view_job *saved)
{
  for (enum job_kind kind = 0; kind < JOB_KINDS; kind++)
    if (strcmp (saved->kind, world_job_name (kind)) == 0) {
      world->jobs[world->job_count] = (struct world_job){
        .kind = kind,
        .volume = saved->volume,
        .from = saved->from,
        .to = saved->to,
        .done_bytes = saved->done_bytes,
        .total_bytes = saved->total_bytes,
        .bytes_per_second = saved->bytes_per_second,
        .is_stuck = saved->is_stuck,
      };
      return &world->jobs[world->job_count++];
    }
  return NULL;
}

/* A command that was killed has not ended its NOTICE, so that expires. */
static void
parse_notice (struct world *world, const struct view_job *notice,
              uint64_t began_ms)
{
  uint64_t now_ms = clock_ms (), ended_ms = notice->ended_ms;
  struct world_job *job = now_ms < notice->until_ms ? add_job (world, notice)
                                                    : NULL;

  if (job == NULL)
    return;
  for (size_t i = 0; i < world->host_count; i++)
    if (names_is_host (world->hosts[i].name, notice->host))
      job->from = job->to = world->hosts[i].name;
  job->has_ended = ended_ms != 0 && ended_ms < began_ms;
  job->ended_s = job->has_ended ? (now_ms - ended_ms) / 1000 : 0;
}

static void
parse_jobs (struct world *world, const struct world_sources *sources)
{
  const struct saved_view *view = &sources->view;

  world->jobs = allocate (view->jobs.count + sources->notices.count,
                          sizeof *world->jobs);
  vector_foreach (job, view->jobs)
    add_job (world, job);
  vector_foreach (notice, sources->notices)
    parse_notice (world, notice, sources->began_ms);
  world->queue = view->queue.exists ? view->queue.text : NULL;
  world->hints = view->hints.at;
  world->hint_count = view->hints.count;
}

/* ------------------------------------------------------------------ sources */

void
world_parse_load (struct world_sources *sources)
{
  struct world_parts parts = {
    .at[WORLD_PROBES] = AS (pool_results, &sources->probes),
    .at[WORLD_BACKUPS] = AS (schedule_failures, &sources->backups),
    .at[WORLD_ETCD] = AS (saved_etcd, &sources->etcd),
    .at[WORLD_MONITOR] = AS (saved_monitor, &sources->monitor),
    .at[WORLD_ANSWER] = AS (pair_answer, &sources->answer),
  };

  parts.at[world_file_view_part (sources->pair)] = AS (saved_view,
                                                       &sources->view);
  world_file_read (&parts);
  /* The other host's clock has gone on since its answer came. */
  if (!sources->answer.exists)
    return;
  sources->answer.time_s += parts.age_ms[WORLD_ANSWER] / 1000;
  sources->answer.saved_ms = clock_ms () - parts.age_ms[WORLD_ANSWER];
}

void
world_parse_load_notices (struct world_sources *sources)
{
  world_file_read (&(struct world_parts){
    .at[WORLD_ABSENCES] = AS (counts, &sources->absences),
    .at[WORLD_NOTICES] = AS (view_notices, &sources->notices) });
}

void
world_parse_free_sources (struct world_sources *sources)
{
  conf_free (sources->pair);
  saved_view_clear (&sources->view);
  saved_etcd_clear (&sources->etcd);
  saved_monitor_clear (&sources->monitor);
  pool_results_clear (&sources->probes);
  schedule_failures_clear (&sources->backups);
  counts_clear (&sources->absences);
  view_notices_clear (&sources->notices);
  pair_answer_clear (&sources->answer);
  volume_rows_clear (&sources->volumes);
  findings_free (&sources->findings);
}

/* ---------------------------------------------------------------- the whole */

void
world_parse (struct world *world, const struct world_sources *sources)
{
  const struct saved_view *view = &sources->view;

  *world = (struct world){
    .here = sources->here,
    .is_cluster = conf_is_cluster (sources->pair),
    .has_view = view->exists || sources->pair == NULL,
    .knows_volumes = sources->volumes.at != NULL,
    .volumes = allocate (sources->volumes.count, sizeof *world->volumes),
    .is_checked_now = sources->is_checked_now,
  };
  findings_add_all (&world->of_cluster, &view->findings, "");
  findings_add_all (&world->of_other_hosts, &view->monitor, "");
  findings_add_all (&world->of_this_host,
                    sources->is_checked_now ? &sources->findings
                                            : &sources->monitor.findings,
                    "");
  parse_hosts (world, sources);
  parse_etcd (&world->etcd, &sources->etcd);
  rows_foreach (row, &sources->volumes)
    parse_volume (world, &world->volumes[world->volume_count++], row,
                  vector_find (view->nodes, volume, row->name));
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
}
