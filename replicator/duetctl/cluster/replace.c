/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * replace.c: changes one of the two hosts of a volume.
 *
 * The host that keeps its copy restarts its node with the next placement=
 * first.  From then on, the former peer cannot connect.  The record changes
 * only if that node is still the only member.  So a superseded copy is never a
 * current one.  After an interruption, sync.c cancels the change before it
 * undoes the restart.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/run/reach.h"
#include "health/problems.h"

enum { SERVE_MS = 10000, POLL_MS = 20 };

static bool
reserve (struct cluster *cluster, void *argument)
{
  struct replacement *change = argument;
  const struct place_volume *volume = view_volume (cluster, change->key);
  json_t *entry = cluster_entry (cluster, change->key);
  int me = view_index (cluster, cluster->me);

  if (volume == NULL || !place_has_copy (volume, me) ||
      !place_has_copy (volume, change->from))
    return fail_with (false, "the volume has changed meanwhile: duetctl list.");
  /* A rebuild takes the place of a move whose host is lost. */
  if (change->from == me && entry_next (entry) != NULL)
    return fail_with (false, "one of its copies is being moved.  Try later.");
  change->to = view_choose (cluster, volume, change->to);
  change->serial = number_at (cluster->record, "revision");
  json_object_update_new (
    entry,
    json_pack ("{s:b, s:o, s:{s:s, s:s, s:s, s:o}}", "filling", true, "bytes",
               number_json (volume->bytes[me]), "next", "owner", cluster->me,
               "from", view_host (cluster, change->from), "to",
               view_host (cluster, change->to), "serial",
               number_json (change->serial)));
  return change->to != NO_HOST;
}

bool
replace_begin (struct cluster *cluster, struct replacement *change)
{
  return cluster_update (cluster, reserve, change);
}

/* Returns the hosts after CHANGE, unless it was cancelled. */
static json_t *
next_hosts (const struct cluster *cluster, const struct replacement *change)
{
  const json_t *entry = cluster_entry (cluster, change->key);

  if (number_at (entry_next (entry), "serial") != change->serial)
    return fail_with (NULL, "another change of the volume was faster.");
  return json_pack ("{s:O, s:o}", cluster->me,
                    json_object_get (entry_hosts (entry), cluster->me),
                    text_at (entry_next (entry), "to"),
                    number_json (change->serial));
}

static bool
commit (struct cluster *cluster, void *argument)
{
  const struct replacement *change = argument;
  json_t *entry = cluster_entry (cluster, change->key);

  if (json_object_set_new (entry, "hosts", next_hosts (cluster, change)) != 0)
    return false;
  set_number (entry, "serial", change->serial);
  json_object_set_new (entry, "text",
                       restart_applied_text (text_at (entry, "name")));
  json_object_del (entry, "next");
  return true;
}

static bool
await_only_member (struct cluster *cluster, const struct replacement *change)
{
  const json_t *entry = cluster_entry (cluster, change->key);

  for (uint64_t until_ms = clock_ms () + SERVE_MS; clock_ms () < until_ms;
       run_sleep_ms (POLL_MS)) {
    json_auto_t *status = volume_ask_status (text_at (entry, "name"), NULL);
    struct place_generation now = {
      .of_node = id_at (json_object_get (status, "generation"), "id")
    };

    if (!is_true (status, "serving"))
      continue;
    cluster_read_generation (cluster, text_at (status, "volume"), &now);
    /* A volume with one host has no key, and no other copy. */
    if (json_object_size (entry_hosts (entry)) == 1 ||
        place_may_commit (&now, change->paused))
      return true;
  }
  return fail_with (false,
                    "%s: etcd does not confirm that %s has the only current "
                    "copy.  See: duetctl status %s",
                    text_at (entry, "name"),
                    cluster_host_name (cluster, cluster->me),
                    text_at (entry, "name"));
}

/* The first test spares the clients a restart that would be undone. */
bool
replace_commit (struct cluster *cluster, struct replacement *change)
{
  const char *name = text_at (cluster_entry (cluster, change->key), "name");
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  json_auto_t *hosts = next_hosts (cluster, change);

  if (conf == NULL || conf->key != strtoull (change->key, NULL, 16))
    return fail_with (false, "the volume has changed meanwhile: duetctl list.");
  if (hosts == NULL || !await_only_member (cluster, change))
    return false;
  if (!sync_prepare_restart (cluster, change->key, hosts, change->serial))
    return false;
  bool restarted = sync_write_conf (cluster, change->key, hosts,
                                    change->serial) &&
    units_run_job ("restart", "duet", name);

  /* After a failed start, sync.c starts the node with its former peer. */
  if (!restarted)
    return false;
  restart_end (name);
  return await_only_member (cluster, change) &&
    cluster_update (cluster, commit, change);
}

bool
replace_rebuild (struct cluster *cluster, struct replacement *change)
{
  int lock = sync_lock ();
  bool done = lock != -1 && replace_begin (cluster, change) &&
    replace_commit (cluster, change);

  cleanup_close (&lock);
  return calls_sync_all (cluster, change->key) && done;
}

/* ---------------------------------------------------------------- by itself */

static uint64_t
rebuild_after_ms (const struct cluster *cluster)
{
  const char *value = conf_value (cluster->pair, "rebuild-after");
  uint64_t ms = options_default (&file_table, "rebuild-after");

  if (value != NULL)
    values_time (value, 1000, &ms);
  return ms;
}

/* Adds to PROBLEMS why a lost copy cannot be rebuilt.  Such a volume then counts
 * as paused in VIEW, so that it does not hold back the others.
 */
static void
find_obstacles (struct cluster *cluster, struct place_view *view,
                json_t *problems)
{
  int me = view_index (cluster, cluster->me);

  complain_collect (true);
  for (size_t i = 0; i < view->count; i++) {
    struct place_volume *volume = &view->volumes[i];
    const char *name = text_at (cluster_entry (cluster, volume->key), "name");

    if (!place_is_lost (volume, me, rebuild_after_ms (cluster)) ||
        (view_choose (cluster, volume, NO_HOST) != NO_HOST &&
         restart_check (name, NULL)))
      continue;
    json_auto_t *why = complain_take ();

    problems_add (problems, PROBLEM_UNFINISHED, name,
                  "its second copy is not rebuilt, because %s",
                  json_string_value (why));
    volume->is_paused = true;
  }
  complain_collect (false);
}

static bool
rebuild_next (struct cluster *cluster, json_t *problems)
{
  struct place_view *view = view_build (cluster);
  struct replacement change = { .to = NO_HOST };
  const struct place_volume *volume;
  int me = view_index (cluster, cluster->me);

  find_obstacles (cluster, view, problems);
  /* The report of a host outlasts it by some seconds. */
  while ((volume = place_next_rebuild (view, me, rebuild_after_ms (cluster),
                                       &change.to)) != NULL &&
         !reach_has_ssh (calls_node (cluster, view_host (cluster, change.to))))
    view->hosts[change.to].is_up = false;
  if (volume == NULL)
    return false;
  snprintf (change.key, ID_TEXT, "%s", volume->key);
  change.from = place_peer (volume, me);
  complain ("%s has lost a copy, and gets a new one on %s.",
            text_at (cluster_entry (cluster, change.key), "name"),
            view_name (cluster, change.to));
  return replace_rebuild (cluster, &change);
}

void
replace_lost_copies (struct cluster *cluster, json_t *problems)
{
  while (rebuild_next (cluster, problems))
    ;
}
