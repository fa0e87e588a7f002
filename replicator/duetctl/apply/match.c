/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * match.c: gives the surveys of one volume to decide/plan.h, with the aim that
 * its nodes match pair.conf.
 */
#include "duetctl/host/maintenance.h"
#include "executor.h"

bool
match_needs_both (const char *setting)
{
  static const char *const keys[] = {
    "listen=", "peer=",       "nbd-listen=", "nbd-port=", "tls-",
    "--tls",   "insecure=",   "arbiter=",    "etcd",      "lease=",
    "grace=",  "durability=", "clients=",
  };

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    if (strncmp (setting, keys[i], strlen (keys[i])) == 0)
      return true;
  return false;
}

static struct plan_node
describe_node (const struct apply *apply, const struct surveyed_volume *entry)
{
  const struct node_arbiter *arbiter = &entry->status.arbiter;
  struct plan_node node = {
    .state = entry->status.state,
    .has_copy = entry->has_copy,
    .needs_conf = !entry->exists || entry->converts || entry->edits,
    .is_stopped = !entry->runs,
    .is_outdated = survey_needs_restart (entry),
    /* Only the stages of --new-keys overlap. */
    .breaks_link = entry->has_old_keys && apply->key_name == NULL,
    .has_old_etcd = new_etcd_is_pending (entry),
    .has_lost_etcd = survey_changes_arbiter (entry) && arbiter->is_etcd &&
      !arbiter->is_reached,
  };

  vector_foreach (setting, entry->node)
    node.breaks_link |= match_needs_both (setting->key);
  return node;
}

/* Adds what only counts for a restart, and needs further files.  A change of
 * hosts cancels the moves.
 */
static void
add_jobs (const struct apply *apply, const struct apply_volume *volume,
          struct plan_world *world)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume->name);
  AUTO (cluster_record, record) = cluster_record_load ();
  AUTO (maintenance, maintenance) = maintenance_load ();
  const struct cluster_entry *entry = vector_find (record.volumes, name,
                                                   volume->name);
  const char *primary = conf_value (conf, "primary");

  world->follows_holder = primary != NULL && strcmp (primary, "holder") == 0;
  world->is_moving = entry != NULL && entry->next.serial != 0 &&
    apply->change->request.kind == REQUEST_APPLY;
  for (int i = 0; i < PLAN_NODES; i++)
    world->nodes[i].is_in_maintenance = maintenance_has_host (
      &maintenance, volume->hosts[i]->node->name);
}

struct plan_world
match_describe (const struct apply *apply, const struct apply_volume *volume)
{
  struct plan_world world = {
    .aim = PLAN_MATCH,
    .nodes = { describe_node (apply, volume->entries[0]),
               describe_node (apply, volume->entries[1]) },
    .is_cluster = conf_is_cluster (apply->pair),
    .is_single = volume->hosts[0] == volume->hosts[1],
    .is_confirmed = flags_is_set (apply->confirmed, volume->name),
    .is_repair = apply->is_repair ||
      apply->change->request.kind == REQUEST_RESUME,
  };

  if (world.nodes[0].is_outdated || world.nodes[1].is_outdated)
    add_jobs (apply, volume, &world);
  return world;
}

/* The survey does not show the next stage of new keys, or what is left of a
 * previous etcd.
 */
bool
match_is_needed (const struct apply *apply, const char *name)
{
  struct apply_volume volume = survey_find_nodes (apply, name);
  struct plan_world world = match_describe (apply, &volume);

  apply_foreach (host, apply)
    if (survey_needs_reload (apply, &volume, host))
      return true;
  return apply->key_name != NULL || apply->has_fresh_keys ||
    apply->changes_witness || !plan_is_reached (&world);
}

static int
observe (struct executor *executor)
{
  struct apply *apply = executor->apply;
  struct apply_volume *volume = &executor->volume;
  const struct apply_host *first = volume->hosts[0];

  if (!step_survey (apply, volume->name)) {
    executor->stops_job = true;
    return EXIT_REFUSED;
  }
  *volume = survey_find_nodes (apply, volume->name);
  if (!volume->entries[0]->exists && !volume->entries[1]->exists)
    return EXIT_NO_VOLUME;
  for (int i = 0; i < PLAN_NODES; i++)
    if (volume->entries[i]->exists ? !volume->entries[i]->is_examined
                                   : conf_is_cluster (apply->pair))
      return fail_with (EXIT_REFUSED,
                        "%s: its configuration has changed meanwhile.",
                        volume->name);
  /* A rebuild may have replaced a host during a wait. */
  if (volume->hosts[0] != first) {
    free (executor->control);
    executor->control = NULL;
  }
  executor->world = match_describe (apply, volume);
  return EXIT_OK;
}

bool
match_volume (struct apply *apply, const char *name, bool *stops_job)
{
  /* The surveys of all volumes stay as they are. */
  struct apply own = *apply;
  struct executor executor = { .apply = &own,
                               .volume.name = name,
                               .claimed_from = apply->pair,
                               .observe = observe };

  for (size_t i = 0; i < own.host_count; i++)
    own.hosts[i].survey = (struct surveyed_host){};
  int status = executor_run (&executor);

  for (size_t i = 0; i < own.host_count; i++)
    surveyed_host_clear (&own.hosts[i].survey);
  free (executor.control);
  apply->peer_is_lost = own.peer_is_lost;
  apply->has_stopped_etcd = own.has_stopped_etcd;
  *stops_job = executor.stops_job;
  return status == EXIT_OK || status == EXIT_NO_VOLUME;
}
