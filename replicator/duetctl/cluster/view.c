/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * view.c: converts the record and the reports for decide/place.h, and explains
 * its refusals.
 */
#include "cluster.h"
#include "duetctl/host/maintenance.h"

enum { START_MS = 30000 }; /* for a new node to connect */

int
view_index (const struct cluster *cluster, const char *host)
{
  const struct cluster_hosts hosts = cluster->record.hosts;

  for (size_t i = 0; i < hosts.count && i < HOSTS_MAX; i++)
    if (strcmp (hosts.at[i].id, host) == 0)
      return (int) i;
  return NO_HOST;
}

const char *
view_host (const struct cluster *cluster, int index)
{
  const struct cluster_hosts hosts = cluster->record.hosts;

  return (size_t) index < hosts.count ? hosts.at[index].id : "";
}

static int
find_host (const struct cluster *cluster, const char *name)
{
  vector_foreach (host, cluster->record.hosts)
    if (names_is_host (host->name, name))
      return view_index (cluster, host->id);
  return NO_HOST;
}

int
view_find_host (const struct cluster *cluster, const char *name)
{
  int host = find_host (cluster, name);

  if (host == NO_HOST)
    complain ("%s: the cluster has no such host: duetctl host.", name);
  return host;
}

const char *
view_find_removed_host (const struct cluster *cluster,
                        const struct volume_conf *conf)
{
  if (conf == NULL || conf->key == 0)
    return NULL;
  for (int i = 0; i < conf->node_count; i++)
    if (find_host (cluster, conf->nodes[i].name) == NO_HOST)
      return conf->nodes[i].name;
  return NULL;
}

bool
view_has_name (const struct cluster *cluster, const char *key)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (
    cluster_entry (cluster, key)->name);

  return conf != NULL && conf->key == strtoull (key, NULL, 16);
}

bool
view_keeps_copy (const struct cluster *cluster,
                 const struct cluster_entry *entry,
                 const struct volume_conf *conf)
{
  return conf != NULL && !conf_is_elsewhere (conf) &&
    entry_has_host (entry, cluster->me) &&
    entry_since (entry, cluster->me) <= conf->serial;
}

bool
view_find_volume (const struct cluster *cluster, const char *name,
                  char key[ID_TEXT])
{
  vector_foreach (entry, cluster->record.volumes)
    if (strcmp (entry->name, name) == 0)
      return snprintf (key, ID_TEXT, "%s", entry->key) > 0;
  return false;
}

const struct reported_copy *
view_copy (const struct cluster *cluster, const char *key, const char *host)
{
  static const struct reported_copy none;
  const struct reported_copy *copy = reported_copy (
    cluster_report_of (cluster, host), key);

  return copy->serial == cluster_entry (cluster, key)->serial ? copy : &none;
}

uint64_t
view_rebuild_after_ms (const struct cluster *cluster)
{
  const char *value = conf_value (cluster->pair, "rebuild-after");
  uint64_t ms = options_default (&file_table, "rebuild-after");

  if (value != NULL)
    values_time (value, 1000, &ms);
  return ms;
}

unsigned
view_pool_index (const struct cluster *cluster, const char *pool)
{
  char name[POOL_NAME];
  unsigned index = 1;

  for (size_t i = 0; i < cluster->pair->count; i++)
    if (pools_get_name (&cluster->pair->lines[i], name) &&
        ++index < PLACE_POOLS && strcmp (name, pool) == 0)
      return index;
  return strcmp (pool, POOL_DEFAULT) == 0;
}

static void
set_pool (const struct cluster *cluster, struct place_volume *volume,
          const char *name, const char *pool)
{
  volume->pool = view_pool_index (cluster, pool);
  for (int i = 0; i < cluster->view.host_count; i++) {
    const struct report *report = cluster_report_of (cluster,
                                                     view_host (cluster, i));

    volume->is_blocked[i] = flags_is_set (report->other_data,
                                          files_text ("%s/%s", pool, name));
  }
}

/* A lost copy is rebuilt in the pool of the other one, which is known to work.
 */
const char *
view_pool (const struct cluster *cluster, const struct place_volume *volume)
{
  const struct cluster_entry *entry = cluster_entry (cluster, volume->key);
  const char *wanted = cluster_record_wanted_pool (&cluster->record,
                                                   volume->key);

  if (volume->source != NO_HOST && !volume->is_filling)
    return cluster_record_pool_on (entry, view_host (cluster, volume->source));
  return entry->next.exists || wanted[0] == '\0' ? entry_next_pool (entry)
                                                 : wanted;
}

void
view_set_pool (const struct cluster *cluster, struct place_volume *volume,
               const char *pool, const char *wanted)
{
  const struct cluster_entry *entry = cluster_entry (cluster, volume->key);

  set_pool (cluster, volume, entry->name, pool);
  volume->changes_pool = strcmp (pool, wanted) == 0;
  for (int i = 0; i < cluster->view.host_count; i++)
    volume->is_in_other_pool[i] = place_has_copy (volume, i) &&
      strcmp (cluster_record_pool_on (entry, view_host (cluster, i)), pool) !=
        0;
}

struct place_volume
view_new_volume (const struct cluster *cluster, const char *name,
                 const char *pool)
{
  const char *base = strchr (name, '.');
  struct place_volume volume = {
    .guest = names_guest (name),
    .base = base != NULL ? names_guest (base + 1) : 0,
    .hosts = { NO_HOST, NO_HOST },
    .target = NO_HOST,
    .source = NO_HOST,
  };

  set_pool (cluster, &volume, name, pool);
  return volume;
}

static void
add_copy (struct place_volume *volume, int host,
          const struct reported_copy *copy)
{
  struct node_state node = reported_state (copy);

  volume->bytes[host] = copy->bytes;
  if (copy->facts.size_bytes > volume->size_bytes)
    volume->size_bytes = copy->facts.size_bytes;
  volume->is_in_use |= copy->is_in_use;
  volume->is_paused |= node.is_paused;
  volume->has_direct_client |= node.direct_connections > 0;
  volume->is_in_sync &= copy->is_in_sync;
  volume->has_two_members &= node.state == STATE_PRIMARY ||
    node.state == STATE_BACKUP;
  if (node.state == STATE_SOLO && node.is_ready) {
    volume->source = host;
    volume->alone_ms = copy->alone_ms;
  }
}

static struct place_volume
describe_volume (struct cluster *cluster, const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  struct place_volume volume = view_new_volume (cluster, entry->name,
                                                entry->pool);
  int count = 0;

  volume.key = key;
  volume.size_bytes = entry->first_size;
  volume.stays_in_room = entry->stays_in_room;
  volume.target = view_index (cluster, entry->next.to);
  volume.is_in_sync = entry->hosts.count == CONF_NODES;
  volume.has_two_members = volume.is_in_sync;
  vector_foreach (host, entry->hosts) {
    int index = view_index (cluster, host->key);

    if (index != NO_HOST && count < CONF_NODES) {
      volume.hosts[count++] = index;
      volume.is_paused |= cluster->view.hosts[index].is_in_maintenance &&
        reported_state (view_copy (cluster, key, host->key)).state !=
          STATE_SOLO;
      add_copy (&volume, index, view_copy (cluster, key, host->key));
    }
  }
  for (int i = 0; i < cluster->view.host_count; i++) {
    const struct report *report = cluster_report_of (cluster,
                                                     view_host (cluster, i));

    volume.is_wanted[i] = vector_find (report->guests, key, key) != NULL;
    vector_foreach (spare, report->spares)
      if (strcmp (spare->key, key) == 0 && spare->is_redundant)
        volume.spare_bytes[i] += spare->bytes;
  }
  /* Just after a change of hosts, no report has the size. */
  if (entry->is_filling && count > 0 && volume.bytes[volume.hosts[0]] == 0)
    volume.bytes[volume.hosts[0]] = entry->filling_bytes;
  volume.is_filling = entry->is_filling && volume.source != NO_HOST &&
    volume.alone_ms < START_MS;
  view_set_pool (cluster, &volume, view_pool (cluster, &volume),
                 cluster_record_wanted_pool (&cluster->record, key));
  return volume;
}

static void
add_move (struct cluster *cluster, const struct queued_move *move)
{
  struct place_volume *volume = view_find_key (&cluster->view, move->key);
  int from = view_index (cluster, move->from);
  int to = view_index (cluster, move->to);

  if (volume == NULL || from == NO_HOST || to == NO_HOST)
    return;
  volume->is_queued_for[to] = true;
  if (cluster_record_reason (move) == REBALANCE_EMPTY)
    cluster->view.pools[from][volume->pool].is_draining = true;
}

struct world_host
view_describe_host (const struct cluster *cluster,
                    const struct cluster_host *host)
{
  bool is_up = cluster_has_report (cluster, host->id);
  bool is_leaving = cluster_record_is_leaving (&cluster->record, host->id);
  const char *state = is_leaving ? "leaving" : "up";

  return (struct world_host){
    .name = host->name,
    .id = host->id,
    .room = cluster_record_room (&cluster->record, host->name),
    .state = is_up ? state : "away",
    .is_up = is_up ? FACT_YES : FACT_NO,
    .is_leaving = is_leaving,
    .is_in_maintenance = maintenance_has_host (&cluster->record.maintenance,
                                               host->name),
  };
}

struct place_view *
view_build (struct cluster *cluster)
{
  struct place_view *view = &cluster->view;

  free (view->volumes);
  *view = (struct place_view){
    .volumes = calloc (cluster->record.volumes.count + 1,
                       sizeof *view->volumes),
  };
  if (view->volumes == NULL)
    abort ();
  vector_foreach (recorded, cluster->record.hosts) {
    const struct report *report = cluster_report_of (cluster, recorded->id);

    if (view->host_count == HOSTS_MAX)
      break;
    int host = view->host_count++;

    view->hosts[host] = view_describe_host (cluster, recorded);
    vector_foreach (pool, report->pools) {
      unsigned index = view_pool_index (cluster, pool->name);

      view->pools[host][index] = (struct place_pool){
        .free_bytes = pool->free_bytes,
        .total_bytes = index > 0 ? pool->total_bytes : 0,
        .is_read_only = pool->is_read_only || report->has_full_system_disk ||
          !report->has_version,
      };
    }
  }
  vector_foreach (entry, cluster->record.volumes)
    view->volumes[view->count++] = describe_volume (cluster, entry->key);
  vector_foreach (job, cluster->record.jobs)
    vector_foreach (move, job->moves)
      add_move (cluster, move);
  return view;
}

struct cluster
view_borrow (const struct cluster *cluster)
{
  struct cluster borrowed = *cluster;

  borrowed.view = (struct place_view){ .volumes = NULL };
  return borrowed;
}

void
view_free (struct cluster *borrowed)
{
  free (borrowed->view.volumes);
}

struct place_volume *
view_find_key (const struct place_view *view, const char *key)
{
  view_foreach (volume, view)
    if (strcmp (volume->key, key) == 0)
      return volume;
  return NULL;
}

struct place_volume *
view_volume (struct cluster *cluster, const char *key)
{
  return view_find_key (view_build (cluster), key);
}

bool
view_check_move (const struct cluster *cluster,
                 const struct place_volume *volume, int from)
{
  const char *name = cluster_entry (cluster, volume->key)->name;
  enum gate_answer answer = place_ask_gate (&cluster->view, volume, from);

  if (answer == GATE_OTHER_IN_MAINTENANCE)
    return fail_with (
      false,
      "%s: %s would have its only current copy, and is in "
      "maintenance.  First run: duetctl host maintenance --wait",
      name, view_name (cluster, place_peer (volume, from)));
  return answer == GATE_OPEN ||
    fail_with (false,
               "%s: its other copy is not known to be current.  See: "
               "duetctl status %s",
               name, name);
}

const char *
view_explain_refusal (const struct cluster *cluster,
                      const struct place_volume *volume, int from, int host)
{
  static const char *const texts[] = {
    [PLACE_OK] = "has too little space for this and the earlier moves",
    [PLACE_HAS_COPY] = "has one already",
    [PLACE_WITNESS] = "is a witness",
    [PLACE_AWAY] = "is away",
    [PLACE_LEAVING] = "is being removed",
    [PLACE_MAINTENANCE] = "is in maintenance",
    [PLACE_NO_POOL] = "lacks the pool",
    [PLACE_READ_ONLY] = "cannot write to the pool",
    [PLACE_BLOCKED] = "has the data of a deleted volume of this name",
    [PLACE_FULL] = "has too little space",
  };
  enum place_refusal refusal = place_check_move (&cluster->view, volume, from,
                                                 host);
  const struct report *report = cluster_report_of (cluster,
                                                   view_host (cluster, host));

  return refusal == PLACE_READ_ONLY && report->has_full_system_disk
    ? "has a full system disk"
    : texts[refusal];
}

/* Returns the name of the pool INDEX, which some host has. */
static const char *
name_pool (const struct cluster *cluster, unsigned index)
{
  vector_foreach (report, cluster->reports)
    vector_foreach (pool, report->pools)
      if (view_pool_index (cluster, pool->name) == index)
        return pool->name;
  return POOL_DEFAULT;
}

/* FROM and WANTED are as for view_choose. */
static struct advice *
advise_place (const struct cluster *cluster, const struct place_volume *volume,
              int from, int wanted)
{
  const struct cluster_entry *entry = cluster_entry (cluster, volume->key);

  for (int i = 0; entry->exists && i < cluster->view.host_count; i++) {
    if ((wanted != NO_HOST && i != wanted) ||
        place_check_move (&cluster->view, volume, from, i) != PLACE_BLOCKED)
      continue;
    CLEANUP_FREE char *file = volume_file_in_pool (
      entry->name, cluster->pair, name_pool (cluster, volume->pool));

    return ADVISE ({ ADVICE_MOVE_LEFTOVER,
                     files_text ("%s:%s", view_name (cluster, i), file) });
  }
  return ADVISE ({ ADVICE_FREE_POOL, "" });
}

int
view_choose (const struct cluster *cluster, const struct place_volume *volume,
             int from, int wanted)
{
  const struct place_view *view = &cluster->view;
  int host = wanted != NO_HOST ? wanted
                               : place_choose_move (view, volume, from);
  CLEANUP_FREE char *reasons = NULL;

  if (host != NO_HOST &&
      place_check_move (view, volume, from, host) == PLACE_OK)
    return host;
  for (int i = 0; i < view->host_count; i++)
    if (wanted == NO_HOST || i == wanted)
      format_append (&reasons, "%s %s %s", reasons != NULL ? "," : "",
                     view_name (cluster, i),
                     view_explain_refusal (cluster, volume, from, i));
  return fail_advising (NO_HOST, advise_place (cluster, volume, from, wanted),
                        "there is no place for the copy:%s.", reasons);
}
