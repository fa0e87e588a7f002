/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health.c: the state that a cluster must reach once all faults have ended.
 */
#include "health/pool-state.h"
#include "pool-moves.h"
#include "queue.h"

static bool
has_member (struct host *host, const struct model_volume *volume)
{
  struct gen_record record;

  disk_foreach (file, host->disk)
    if (ends_with (file->path, ".duet") &&
        node_read_record (file->inode, &record) &&
        record.data == DATA_CURRENT &&
        gen_id_equal (gen_current (&record), volume->gen) &&
        (record.node == volume->members[0] ||
         record.node == volume->members[1]))
      return true;
  return false;
}

bool
health_has_current_copy (const struct model_volume *volume)
{
  const json_t *entry = entry_of (volume);
  bool has_lost_host = false, has_copy = false;

  object_foreach (host_id, since, entry_hosts (entry)) {
    struct host *host = world_find_host (host_id);
    const struct node *node = node_find (host, volume->name);

    if (node != NULL && node_has_diverged (node))
      return false;
    /* After a new disk, the nodes cannot know that there was no data yet. */
    has_lost_host |= host->is_lost || (node != NULL && node->has_existed);
    has_copy |= has_member (host, volume);
  }
  /* The nodes of a new volume may have yet to meet. */
  return has_copy ||
    (volume->gen.epoch == 0 && number_at (entry, "serial") == FIRST_SERIAL &&
     !has_lost_host && !volume->was_restored && !volume->creator->keeps);
}

static char *
check_nodes (const struct model_volume *volume)
{
  const json_t *entry = entry_of (volume);
  struct node *server = node_find_server (volume->key);

  if (server == NULL || server->state != NODE_IN_SYNC)
    return format_text ("%s does not have two copies in sync", volume->name);
  if (!has_key (entry_hosts (entry), server->host->id) ||
      !has_key (entry_hosts (entry), server->peer->host->id) ||
      server->serial != number_at (entry, "serial"))
    return format_text ("%s runs on other hosts than recorded", volume->name);
  if (server->etcd->instance != world.etcd ||
      server->peer->etcd->instance != world.etcd ||
      !node_is_confirmed (server) || !node_is_confirmed (server->peer))
    return format_text ("%s could not fail over", volume->name);
  if (entry_next (entry) != NULL || is_true (entry, "filling"))
    return format_text ("%s has an unfinished change", volume->name);
  for (unsigned i = 0; i < node_snapshots (server)->count; i++)
    if (starts_with (node_snapshots (server)->list[i].name, MOVE_SNAPSHOT))
      return format_text ("%s keeps a snapshot of a move", volume->name);
  for (unsigned block = 0; block < BLOCKS && !volume->is_restored; block++)
    if (volume->writes[block] != 0 && (volume->lost_blocks >> block & 1) == 0 &&
        volume->writes[block] != disk_read_block (server->data, block))
      return format_text ("%s serves old data", volume->name);
  return NULL;
}

static char *
check_configuration (struct host *host, const struct model_volume *volume)
{
  const json_t *entry = entry_of (volume);
  bool has_copy = has_key (entry_hosts (entry), host->id);

  running->host = host;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume->name);

  running->host = NULL;
  if (conf == NULL || conf->key != volume->key ||
      conf->serial != number_at (entry, "serial"))
    return format_text ("%s has not followed %s", host->name, volume->name);
  const struct node *node = node_find (host, volume->name);
  const char *pool = has_copy ? pool_moves_pool_on (entry, host->id)
                              : text_at (entry, "pool");

  if (!is_word (pools_of_volume (conf), pool) ||
      (node != NULL && !is_word (pools_name (pools_index (node->file)), pool)))
    return format_text ("%s has %s in the wrong pool", host->name,
                        volume->name);
  if (systemctl_is_enabled (host, NODE_UNIT (volume->name)) != has_copy ||
      !systemctl_is_enabled (host, SOCKET_UNIT (volume->name)))
    return format_text ("%s has wrong units for %s", host->name, volume->name);
  return NULL;
}

/* Does PATH belong to a recorded volume that needs --force? */
static bool
is_of_stuck_volume (const char *path)
{
  model_volume_foreach (volume)
    if (volume->is_recorded && !health_has_current_copy (volume) &&
        (strstr (path, id_text (volume->key, (char[ID_TEXT]){ "" })) != NULL ||
         strstr (path, files_text ("/%s.", volume->name)) != NULL))
      return true;
  return false;
}

static bool
is_recorded_conf (const char *path)
{
  model_volume_foreach (volume)
    if (volume->is_recorded &&
        ends_with (path, files_text ("/%s.conf", volume->name)))
      return true;
  return ends_with (path, "/pair.conf");
}

static bool
is_left_over (const char *path)
{
  if (ends_with (path, ".conf"))
    return starts_with (path, "/etc/duet/") && !is_recorded_conf (path);
  if (ends_with (path, ".replacing") || ends_with (path, "/cluster-left.json"))
    return true;
  return (ends_with (path, ".placing") || ends_with (path, ".renaming") ||
          ends_with (path, ".applying") || ends_with (path, "." COPY_NEW) ||
          ends_with (path, "." COPY_SUPERSEDED)) &&
    !is_of_stuck_volume (path);
}

static bool
has_restored_host (void)
{
  host_foreach (host)
    if (host->is_restored)
      return true;
  return false;
}

static char *
check_membership (const struct host *host)
{
  if (host->is_lost || queue_is_leaving (host))
    return format_text ("%s is not removed", host->name);
  if (quorum_find (disk_text (host->disk, PAIR_FILE)) != world.etcd)
    return format_text ("%s uses a previous etcd", host->name);
  host_foreach (other) {
    bool has_login = disk_find (host->disk, login_of (other->name)) != NULL;
    bool has_link_key = is_word (disk_text (host->disk, LINK_KEY_FILE),
                                 disk_text (other->disk, LINK_KEY_FILE));

    if (other != host && is_recorded_host (other) && !other->is_lost &&
        (!has_login || !has_link_key))
      return format_text ("%s has no access to %s", other->name, host->name);
    /* After a restore, no host may know OTHER.  A login that the administrator
     * has given it on a new host then stays; see docs/concepts.md.
     */
    if (has_login && has_restored_host () && !is_recorded_host (other))
      has_login = strstr (disk_text (host->disk, "/etc/duet/pair.json"),
                          other->id) != NULL;
    if (!is_recorded_host (other) && other->followed != 0 &&
        (has_login || has_link_key))
      return format_text ("the removed %s has access to %s", other->name,
                          host->name);
  }
  return NULL;
}

char *
health_check_etcd (void)
{
  if (world.etcd->member_count != 3 || world.etcd->full_until_ms > world.now_ms)
    return strdup ("etcd lacks a member, or refuses writes");
  member_foreach (member, world.etcd)
    if (member->is_learner || !quorum_is_connected (member) ||
        has_trouble (member->host, PORTS_CLOSED))
      return format_text ("etcd's member at %s does not work", member->address);
  return is_true (world.record, "frozen") ? strdup ("the record is frozen")
                                          : NULL;
}

enum phase
health_find_phase (struct host *host)
{
  struct model_etcd *etcd = quorum_find (disk_text (host->disk, PAIR_FILE));

  running->host = host;
  record_forget ();
  CLEANUP_CLUSTER struct cluster cluster = {
    .pair = volume_read_conf (PAIR_NAME),

  };
  struct phase_view view = { .has_record = false };

  strcpy (cluster.me, host->id);
  if (etcd == world.etcd && is_recorded_host (host))
    schema_parse (AS (cluster_record, &cluster.record), world.record);
  if (cluster.pair != NULL)
    view = host_change_view (&cluster);
  running->host = NULL;
  return phase_of (&view);
}

static char *
check_host (struct host *host)
{
  json_auto_t *saved = disk_load (host->disk, WORLD_FILE);
  char *problem = NULL;

  for (int pool = 0; pool < POOLS; pool++) {
    const json_t *checked = json_object_get (
      json_object_get (json_object_get (saved, "pools"), "value"),
      pools_name (pool));

    if (pools_is_broken (host, pool) || has_key (checked, "cause"))
      return format_text ("a pool of %s is down", host->name);
  }
  model_volume_foreach (volume)
    if (problem == NULL && volume->is_recorded &&
        health_has_current_copy (volume))
      problem = check_configuration (host, volume);
  disk_foreach (file, host->disk)
    if (problem == NULL && is_left_over (file->path))
      problem = format_text ("%s keeps %s", host->name, file->path);
  if (problem != NULL)
    return problem;
  enum phase phase = health_find_phase (host);

  return phase != PHASE_STABLE
    ? format_text ("%s is in the phase %s", host->name, phase_name (phase))
    : NULL;
}

char *
health_find_problem (void)
{
  char *problem = health_check_etcd ();

  host_foreach (host)
    if (problem == NULL && is_recorded_host (host))
      problem = check_membership (host);
  model_volume_foreach (volume)
    if (problem == NULL && volume->is_recorded &&
        health_has_current_copy (volume))
      problem = check_nodes (volume);
  host_foreach (host)
    if (problem == NULL && is_recorded_host (host))
      problem = check_host (host);
  return problem;
}
