/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * job-list.c: finds the running moves, creations, rebuilds and resyncs in the
 * record and the reports.
 */
#include "cluster.h"
#include "health/cluster-view.h"

/* The progress is from reports, which can be half a minute old. */
enum { STUCK_MS = 60000 };

static json_t *
new_job (const struct cluster *cluster, const struct cluster_entry *entry,
         const char *kind, const char *from, const char *to)
{
  return json_pack ("{s:s, s:s, s:s, s:s}", "volume", entry->name, "kind", kind,
                    "from", cluster_host_name (cluster, from), "to",
                    cluster_host_name (cluster, to));
}

/* The record names the next host of the volume KEY, which has no node yet. */
static json_t *
describe_next (const struct cluster *cluster, const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  struct cluster_next next = entry->next;
  uint64_t done = number_at (
    cluster_report_of (cluster, next.to).arrived,
    files_text ("%s-%" PRIu64 "." COPY_NEW, key, next.serial));
  uint64_t total = listed_volume (view_copy (cluster, key, next.owner))
                     .used_bytes;
  bool is_move = strcmp (next.from, next.owner) == 0;
  json_t *job = new_job (cluster, entry, is_move ? "move" : "rebuild",
                         next.owner, next.to);

  if (is_move) {
    set_number (job, "done_bytes", done < total ? done : total);
    set_number (job, "total_bytes", total);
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

  if (entry->is_filling || end == 0)
    return entry->is_filling;
  return (cluster_report_of (cluster, source).revision < end &&
          source[0] != '\0' &&
          !typed_copy (view_copy (cluster, key, source)).is_in_sync) ||
    (cluster_report_of (cluster, cluster->me).revision < end &&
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

/* Returns the job that fills a new copy of the volume KEY, or NULL. */
static json_t *
describe_filling (const struct cluster *cluster, const char *key,
                  const char *source)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);

  const json_t *copy = view_copy (cluster, key, source);

  if (entry->moved.exists && entry->moved.serial == entry->serial)
    return new_job (cluster, entry, "move", entry->moved.from,
                    find_newest (entry));
  if (entry->first_size != 0 && entry->serial == FIRST_SERIAL) {
    const char *from = source[0] != '\0' ? source : find_other (entry, "");

    return new_job (cluster, entry, "create", from, find_other (entry, from));
  }
  struct node_state node = node_state_of (copy);
  const char *to = node.is_in_charge ? find_other (entry, source)
                                     : find_newest (entry);

  /* The nodes may not have connected yet, or not have reported again. */
  return listed_volume (copy).resync != NULL ||
      (entry->has_id && node.state != STATE_PRIMARY &&
       node.state != STATE_BACKUP)
    ? new_job (cluster, entry, "rebuild", find_other (entry, to), to)
    : NULL;
}

/* Returns NULL unless a node of the volume KEY sends data to the other one, or
 * is about to fill a new copy.
 */
static json_t *
describe_resync (const struct cluster *cluster, const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  const char *source = report_best_host (cluster, key);
  const json_t *resync = listed_volume (view_copy (cluster, key, source))
                           .resync;
  json_t *job = NULL;

  if (entry->hosts.count == CONF_NODES && is_filling (cluster, key, source))
    job = describe_filling (cluster, key, source);
  else if (resync != NULL)
    job = new_job (cluster, entry, "resync", source,
                   find_other (entry, source));
  if (job != NULL && resync != NULL && !typed_resync (resync).waits) {
    set_number (job, "bytes_per_second",
                typed_resync (resync).bytes_per_second);
    set_number (job, "done_bytes", typed_resync (resync).done_bytes);
    set_number (job, "total_bytes", typed_resync (resync).total_bytes);
  }
  return job;
}

json_t *
job_list_build (const struct cluster *cluster)
{
  json_t *jobs = json_array ();

  vector_foreach (entry, cluster->record.volumes)
    json_array_append_new (jobs,
                           entry->next.exists
                             ? describe_next (cluster, entry->key)
                             : describe_resync (cluster, entry->key));
  return jobs;
}

void
job_list_mark_stuck (json_t *view, const json_t *before, uint64_t now_ms)
{
  json_t *marks = child_at (view, "progress", json_object ());

  list_foreach (job, cluster_view_of (view).jobs) {
    const char *mark = files_text ("%s %s %s %" PRIu64, text_at (job, "volume"),
                                   text_at (job, "kind"), text_at (job, "to"),
                                   number_at (job, "done_bytes"));
    const json_t *last = json_object_get (before, "progress");
    uint64_t since_ms = has_key (last, mark) ? number_at (last, mark) : now_ms;

    set_number (marks, mark, since_ms);
    if (now_ms - since_ms >= STUCK_MS)
      json_object_set_new (job, "stuck", json_true ());
  }
}
