/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.c: reads the pair.conf and the keys that all hosts will get.
 */
#include <glib.h>

#include "apply.h"

/* Takes PAIR, which may be NULL, and reads its keys.  Returns false after
 * printing an error.
 */
static bool
load_pair (struct apply *apply, struct volume_conf *pair)
{
  char host[CONF_HOST], why[CONF_ERROR];
  int me;

  conf_free (apply->pair);
  apply->pair = pair;
  if (pair == NULL || !conf_files_check_places (pair))
    return false;
  me = conf_this_node (pair, host);
  if (me == -1)
    return fail_with (false, "%s", nodes_explain_unlisted (pair, why));
  if (pair->node_count != CONF_NODES && !conf_is_cluster (pair))
    return fail_with (false, "%s must have two node= lines.", pair->path);
  apply->host_count = (size_t) pair->node_count;
  for (int i = 0; i < pair->node_count; i++)
    apply->hosts[i].node = &pair->nodes[i == 0 ? me : i - (i <= me)];
  /* The survey reaches the hosts at the addresses of this file. */
  for (size_t i = 1; i < apply->host_count; i++)
    if (apply->change->targets[i].node != NULL)
      apply->change->targets[i].node = apply->hosts[i].node;
  apply->has_fresh_keys = false;
  return shared_files_read (pair, &apply->files);
}

bool
apply_use_pair (struct apply *apply, const char *text)
{
  if (!g_utf8_validate (text, -1, NULL))
    return fail_with (false, "the next pair.conf is not a text in UTF-8.");
  struct volume_conf *pair = edit_parse (text);

  if (pair == NULL)
    return false;
  if (apply->old_pair == NULL)
    apply->old_pair = format_text ("%s", lists_get (apply->files, pair->path));
  if (!load_pair (apply, pair))
    return false;
  lists_set (&apply->files, pair->path, text);
  return true;
}

void
apply_clear (struct apply *apply)
{
  conf_free (apply->pair);
  pairs_clear (&apply->files);
  flags_clear (&apply->confirmed);
  pairs_clear (&apply->rooms);
  free (apply->old_pair);
  apply_task_clear (&apply->task);
  free (apply->new_key_name);
  for (size_t i = 0; i < HOSTS_MAX; i++)
    surveyed_host_clear (&apply->hosts[i].survey);
  *apply = (struct apply){ .change = apply->change,
                           .line = apply->line,
                           .leave_etcd = apply->leave_etcd };
}

struct apply_task
apply_read_task (enum task_kind kind)
{
  struct apply_task task = {};

  task_read (PAIR_NAME, kind, AS (apply_task, &task));
  return task;
}

bool
apply_load (struct apply *apply, const char *peer_via)
{
  apply_clear (apply);
  apply->task = apply_read_task (TASK_APPLY);
  apply->peer_via = peer_via != NULL ? peer_via : "ssh";
  apply->key_name = apply->task.key_name;
  apply->changes_witness = apply->task.changes_witness;
  flags_set (&apply->confirmed, &apply->task.confirmed);
  return load_pair (apply, conf_files_read_pair ());
}

void
apply_add_hosts (struct apply *apply)
{
  change_add_hosts (apply->change, apply->pair, apply->peer_via);
}
