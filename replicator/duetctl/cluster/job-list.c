/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * job-list.c: finds the running moves, creations, rebuilds and resyncs in the
 * record and the reports.
 */
#include "cluster.h"
#include "health/cluster-view.h"

/* The progress is from reports, which can be half a minute old. */
enum { STUCK_MS = 60000 };

static struct view_job
new_job (const struct cluster *cluster, const struct cluster_entry *entry,
         const char *kind, const char *from, const char *to)
{
  return (struct view_job){
    .volume = lists_copy_text (entry->name),
    .kind = lists_copy_text (kind),
    .from = lists_copy_text (cluster_host_name (cluster, from)),
    .to = lists_copy_text (cluster_host_name (cluster, to))
  };
}

/* The record names the next host of the volume KEY, which has no node yet. */
static struct view_job
describe_next (const struct cluster *cluster, const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  struct cluster_next next = entry->next;
  uint64_t done = reported_arrival (cluster_report_of (cluster, next.to), key,
                                    next.serial);
  uint64_t total = view_copy (cluster, key, next.owner)->facts.used_bytes;
  bool is_move = strcmp (next.from, next.owner) == 0;
  struct view_job job = new_job (cluster, entry, is_move ? "move" : "rebuild",
                                 next.owner, next.to);

  if (is_move) {
    job.done_bytes = done < total ? done : total;
    job.total_bytes = total;
  }
  return job;
}

/* Has this host's VOLUME.conf yet to follow ENTRY? */
static bool
lags_behind (const struct cluster_entry *entry)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (entry->name);

  return conf != NULL && conf->serial != entry->serial;
}

/* For this host, a job lasts until its facts are newer than the job's end. */
static bool
is_filling (const struct cluster *cluster, const char *key, const char *source)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  uint64_t end = entry->filled;

  /* A cancelled change leaves the mark, but the copies were complete before. */
  if (entry->is_filling || end == 0)
    return entry->is_filling && end < entry->serial;
  return (cluster_report_of (cluster, source)->revision < end &&
          source[0] != '\0' && !view_copy (cluster, key, source)->is_in_sync) ||
    (cluster_report_of (cluster, cluster->me)->revision < end &&
     lags_behind (entry));
}

/* Returns the host that has got its copy last. */
static const char *
find_newest (const struct cluster_entry *entry)
{
  vector_foreach (host, entry->hosts)
    if (host->value == entry->serial)
      return host->key;
  return "";
}

static const char *
find_other (const struct cluster_entry *entry, const char *host)
{
  vector_foreach (one, entry->hosts)
    if (strcmp (one->key, host) != 0)
      return one->key;
  return "";
}

/* Returns the job that fills a new copy of the volume KEY, or none. */
static struct view_job
describe_filling (const struct cluster *cluster, const char *key,
                  const char *source)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  const struct reported_copy *copy = view_copy (cluster, key, source);

  if (entry->moved.exists && entry->moved.serial == entry->serial)
    return new_job (cluster, entry, "move", entry->moved.from,
                    find_newest (entry));
  if (entry->first_size != 0 && entry->serial == FIRST_SERIAL) {
    const char *from = source[0] != '\0' ? source : find_other (entry, "");

    return new_job (cluster, entry, "create", from, find_other (entry, from));
  }
  struct node_state node = reported_state (copy);
  const char *to = node.is_in_charge ? find_other (entry, source)
                                     : find_newest (entry);

  /* The nodes may not have connected yet, or not have reported again. */
  return copy->resync.exists ||
      (entry->has_id && node.state != STATE_PRIMARY &&
       node.state != STATE_BACKUP)
    ? new_job (cluster, entry, "rebuild", find_other (entry, to), to)
    : (struct view_job){};
}

/* Returns no job unless a node of the volume KEY sends data to the other one,
 * or is about to fill a new copy.
 */
static struct view_job
describe_resync (const struct cluster *cluster, const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  const char *source = report_best_host (cluster, key);
  const struct node_resync *resync = &view_copy (cluster, key, source)->resync;
  struct view_job job = {};

  if (entry->hosts.count == CONF_NODES && is_filling (cluster, key, source))
    job = describe_filling (cluster, key, source);
  else if (resync->exists)
    job = new_job (cluster, entry, "resync", source,
                   find_other (entry, source));
  if (resync->exists && !resync->waits) {
    job.bytes_per_second = resync->bytes_per_second;
    job.done_bytes = resync->done_bytes;
    job.total_bytes = resync->total_bytes;
  }
  return job;
}

struct view_jobs
job_list_build (const struct cluster *cluster)
{
  struct view_jobs jobs = {};

  vector_foreach (entry, cluster->record.volumes) {
    struct view_job job = entry->next.exists
      ? describe_next (cluster, entry->key)
      : describe_resync (cluster, entry->key);

    if (job.kind != NULL)
      vector_add (&jobs, job);
  }
  return jobs;
}

void
job_list_mark_stuck (struct saved_view *view, const struct saved_view *before,
                     uint64_t now_ms)
{
  vector_foreach (job, view->jobs) {
    const char *mark = files_text ("%s %s %s %" PRIu64, job->volume, job->kind,
                                   job->to, job->done_bytes);
    const struct count *last = vector_find (before->progress, key, mark);
    uint64_t since_ms = last != NULL ? last->value : now_ms;

    lists_count (&view->progress, mark, since_ms);
    job->is_stuck = now_ms - since_ms >= STUCK_MS;
  }
}
