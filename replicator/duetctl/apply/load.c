/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.c: reads the pair.conf and the keys that all hosts will get.
 */
#include "apply.h"
#include "duetctl/host/task.h"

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
  json_decref (apply->files);
  apply->files = shared_files_read (pair);
  apply->has_fresh_keys = false;
  return apply->files != NULL;
}

bool
apply_use_pair (struct apply *apply, const char *text)
{
  struct volume_conf *pair = edit_parse (text);

  if (pair == NULL)
    return false;
  if (apply->old_pair == NULL)
    apply->old_pair = json_incref (json_object_get (apply->files, pair->path));
  return load_pair (apply, pair) &&
    json_object_set_new (apply->files, pair->path, json_string (text)) == 0;
}

void
apply_clear (struct apply *apply)
{
  conf_free (apply->pair);
  json_decref (apply->files);
  json_decref (apply->confirmed);
  json_decref (apply->old_pair);
  json_decref (apply->task);
  free (apply->new_key_name);
  apply_foreach (host, apply)
    json_decref (host->survey);
  *apply = (struct apply){ .change = apply->change,
                           .line = apply->line,
                           .leave_etcd = apply->leave_etcd };
}

struct apply_task
apply_parse_task (const json_t *task)
{
  return (struct apply_task){
    .peer_via = text_at (task, "peer_via"),
    .pair = text_at (task, "pair"),
    .old_pair = json_object_get (task, "old_pair"),
    .confirmed = json_object_get (task, "confirmed"),
    .key_name = string_at (task, "key_name"),
    .volume = string_at (task, "volume"),
    .setting = string_at (task, "setting"),
    .changes_witness = is_true (task, "changes_witness"),
    .witness = text_at (task, "witness"),
  };
}

bool
apply_load (struct apply *apply, const char *peer_via)
{
  apply_clear (apply);
  apply->task = task_read (PAIR_NAME, TASK_APPLY);
  struct apply_task task = apply_parse_task (apply->task);

  apply->peer_via = peer_via != NULL ? peer_via : "ssh";
  apply->confirmed = json_object ();
  apply->key_name = task.key_name;
  apply->changes_witness = task.changes_witness;
  json_object_update (apply->confirmed, task.confirmed);
  return load_pair (apply, conf_files_read_pair ());
}

void
apply_add_hosts (struct apply *apply)
{
  change_add_hosts (apply->change, apply->pair, apply->peer_via);
}
