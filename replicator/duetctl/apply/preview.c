/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * preview.c: shows what "duetctl apply" will change, and refuses changes that
 * are not safe.  It changes nothing.
 */
#include "apply.h"
#include "conf/inherit.h"
#include "duetctl/run/reach.h"

struct pairs
preview_volumes (const struct apply *apply)
{
  struct pairs names = {};

  apply_foreach (host, apply)
    vector_foreach (entry, host->survey.volumes) {
      const char *id = lists_get (names, entry->name);

      if (id == NULL || id[0] == '\0')
        lists_set (&names, entry->name, entry->id);
    }
  apply_foreach (host, apply)
    vector_foreach (entry, host->survey.volumes)
      if (entry->skipped != NULL)
        lists_set (&names, entry->name, NULL);
  return names;
}

void
preview_add_single_copies (const struct apply *apply, struct flags *names)
{
  AUTO (pairs, all) = preview_volumes (apply);

  vector_foreach (one, all) {
    struct apply_volume volume = survey_find_nodes (apply, one->key);

    if (volume.entries[0]->has_copy != volume.entries[1]->has_copy)
      flags_put (names, one->key, true);
  }
}

/* ----------------------------------------------------------------- checks */

/* Does the skipped VOLUME use a key file that gets new keys? */
static bool
loses_key (const struct apply *apply, const struct surveyed_volume *volume)
{
  static const char *const keys[] = { "tls-psk", "nbd-tls-psk" };
  const char *used[] = { volume->psk, volume->nbd_psk };

  for (size_t i = 0;
       i < 2 && (apply->key_name != NULL || apply->has_fresh_keys); i++) {
    const char *path = conf_value (apply->pair, keys[i]);

    if (path != NULL && used[i] != NULL && strcmp (path, used[i]) == 0)
      return true;
  }
  return false;
}

/* May the arbiter of a volume change while its nodes are not connected? */
static bool
may_change_arbiter (const struct apply *apply,
                    const struct surveyed_volume *other)
{
  /* A cluster has made its own check, before it has installed the next etcd. */
  if (conf_is_cluster (apply->pair))
    return true;
  /* An interrupted command may have stopped or changed the OTHER node. */
  return apply->hosts[0].survey.is_applying && other->has_copy;
}

static bool
check_node (const struct apply *apply, const struct apply_volume *nodes, int i)
{
  const struct surveyed_volume *volume = nodes->entries[i],
                               *other = nodes->entries[1 - i];
  const char *name = nodes->name, *here = nodes->hosts[i]->node->name;
  bool is_connected = volume->status.state.is_connected;

  if (loses_key (apply, volume))
    complain ("%s on %s uses the keys of pair.conf, but has other nodes.  Give "
              "it its own key files first.",
              name, here);
  else if (survey_changes_arbiter (volume) && !is_connected &&
           !may_change_arbiter (apply, other))
    complain ("%s: the arbiter can change only while the nodes are connected.  "
              "Undo that change in pair.conf until they are.",
              name);
  else if (survey_changes (volume, "file=") ||
           survey_changes (volume, "meta=") ||
           survey_changes (volume, "control=") ||
           survey_changes (volume, "region="))
    complain ("%s on %s: this command cannot change the files of a running "
              "node.  Undo the change, or restart the node yourself.",
              name, here);
  else
    return true;
  return false;
}

/* The other refusals of the plan concern one volume, and the command continues
 * with the next one.
 */
static bool
check_gate (const struct apply *apply, const struct apply_volume *volume)
{
  struct plan_world world = match_describe (apply, volume);
  struct plan plan = plan_next_steps (&world, &(struct plan_past){});

  return plan.refusal != PLAN_GATE_CLOSED ||
    fail_with (false, "%s: its node on %s must restart, but %s.", volume->name,
               volume->hosts[plan.refused_node]->node->name,
               ADVICE_FOR (gate_explain (plan.gate), volume->name));
}

/* In a cluster, a command replaces the task of another host.  duet-finish does
 * so only if it would change no file there, because that task may be newer.
 */
static bool
check_task (const struct apply *apply, const struct apply_host *host)
{
  if (host == apply->hosts || !host->survey.is_applying)
    return true;
  if (apply->change->request.is_cluster &&
      (apply->change->request.kind != REQUEST_RESUME ||
       host->survey.files.count == 0))
    return true;
  return fail_with (false, "this command is not complete on %s.  Run it there.",
                    host->node->name);
}

static bool
check_host (const struct apply *apply, const struct apply_host *host)
{
  const char *name = host->node->name;
  const char *found = host->survey.node;

  if (strcmp (found, name) != 0)
    return fail_with (false, "%s %s leads to %s instead of %s.",
                      apply->peer_via, reach_address (host->node), found, name);
  return check_task (apply, host);
}

bool
preview_check_same_files (const struct apply *apply)
{
  apply_foreach (host, apply)
    if (host->survey.files.count > 0)
      return fail_with (false,
                        "pair.conf or a key differs on %s.  First run duetctl "
                        "apply on the host with the right files.",
                        host->node->name);
  return true;
}

/* "duetctl set" must not do any other work of "duetctl apply". */
static bool
check_setting (const struct apply *apply)
{
  bool is_found = false;

  if (!preview_check_same_files (apply))
    return false;
  apply_foreach (host, apply) {
    const struct surveyed_volume *entry = survey_volume (&host->survey,
                                                         apply->volume);
    const char *why = entry->converts
      ? "it does not inherit from pair.conf: run duetctl apply first"
      : entry->skipped;

    if (why != NULL)
      return fail_with (false, "%s on %s: %s.", apply->volume, host->node->name,
                        why);
    is_found |= entry->exists;
  }
  return is_found ||
    fail_with (false, "there is no volume %s.  See: duetctl list",
               apply->volume);
}

bool
preview_check (const struct apply *apply)
{
  if (apply->volume != NULL && !check_setting (apply))
    return false;
  apply_foreach (host, apply) {
    vector_foreach (entry, host->survey.volumes) {
      const char *name = entry->name;
      struct apply_volume volume = survey_find_nodes (apply, name);

      /* In a cluster, this may be a host without a copy. */
      if (entry->refused != NULL)
        return fail_with (false, "%s on %s: %s", name, host->node->name,
                          entry->refused);
      if (!check_node (apply, &volume, host == volume.hosts[1]) ||
          !check_gate (apply, &volume))
        return false;
    }
    if (!check_host (apply, host))
      return false;
  }
  return true;
}

bool
preview_check_connected (const struct apply *apply)
{
  AUTO (pairs, names) = preview_volumes (apply);

  if (apply->hosts[0].survey.is_applying)
    return true;
  apply_foreach (host, apply)
    vector_foreach (one, names) {
      const char *name = one->key;
      const struct node_state *node = &survey_volume (&host->survey, name)
                                         ->status.state;

      if (node->answers && !node->is_connected)
        return fail_with (false,
                          "%s: the witness can change only while the nodes are "
                          "connected.  See: duetctl status %s",
                          name, name);
    }
  return true;
}

/* ---------------------------------------------------------------- showing */

/* Prints the settings of a node that are new, or those that are old. */
static void
show_settings (const struct surveyed_volume *volume, bool new)
{
  const char *title = new ? " with" : " without";

  vector_foreach (setting, volume->node)
    if (setting->value == new) {
      printf ("%s %s", title, setting->key);
      title = "";
    }
}

/* Prints the steps for the VOLUME called NAME on HOST.  Returns false if there
 * are none.
 */
static bool
show_steps (const char *host, const char *name,
            const struct surveyed_volume *volume)
{
  bool converts = volume->converts, edits = volume->edits;
  bool starts = !volume->runs;
  bool restarts = survey_needs_restart (volume);
  bool reloads = volume->proxy.count > 0;

  if (converts)
    printf ("%s: on %s, remove the shared settings from %s.conf\n", name, host,
            name);
  if (edits)
    printf ("%s: on %s, change %s.conf\n", name, host, name);
  if (starts)
    printf ("%s: on %s, %sstart the node\n", name, host,
            !volume->exists ? "add the volume and " : "");
  if (restarts) {
    printf ("%s: on %s, restart the node", name, host);
    show_settings (volume, true);
    show_settings (volume, false);
    printf ("%s\n", volume->has_old_keys ? " (changed keys)" : "");
  }
  if (reloads)
    printf ("%s: on %s, reload the proxy\n", name, host);
  return converts || edits || starts || restarts || reloads;
}

static void
show_own_settings (const char *name, const struct surveyed_volume *volume)
{
  vector_foreach (own, volume->own)
    if (inherit_is_for_new_volumes (own->key))
      printf ("%s: %s= in pair.conf is only for new volumes\n", name, own->key);
    else
      printf ("%s: keeps %s=%s, because %s.conf has this line\n", name,
              own->key, own->value, name);
}

static bool
show_volume (const struct apply *apply, const char *name)
{
  struct apply_volume volume = survey_find_nodes (apply, name);
  struct plan_world world = match_describe (apply, &volume);
  int source = !volume.entries[0]->has_copy;
  bool any = false;

  show_own_settings (name, volume.entries[!volume.entries[0]->exists]);
  for (int i = 0; i < CONF_NODES; i++)
    any |= show_steps (volume.hosts[i]->node->name, name, volume.entries[i]);
  if (plan_stops_both (&world))
    printf ("%s: clients wait while both nodes restart\n", name);
  if (!volume.entries[source]->has_copy || volume.entries[1 - source]->has_copy)
    return any;
  printf ("%s: copy data and snapshots from %s to %s, which has no copy\n",
          name, volume.hosts[source]->node->name,
          volume.hosts[1 - source]->node->name);
  return true;
}

/* Does a retired host keep a key, or need none? */
static bool
keeps_access (const struct change *change)
{
  const uint64_t *secrets = change->facts.machines[0].secrets;
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  bool keeps = secrets[SECRET_LINK] == 0 || secrets[SECRET_NBD] == 0;

  volumes_list (&volumes);
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume_conf *conf = volumes.list[i].conf;

    keeps |= conf != NULL && conf->pair != NULL &&
      (!inherit_is_same (conf, conf->pair, "tls-psk") ||
       !inherit_is_same (conf, conf->pair, "nbd-tls-psk"));
  }
  return keeps;
}

bool
preview_show_retired (const struct change *change)
{
  const struct decision *plan = &change->plan;
  bool is_there = false;

  for (size_t i = 0; i < change->facts.count; i++)
    is_there |= plan->standings[i] == STANDING_MOVED ||
      (change->facts.machines[i].role == ROLE_FORMER &&
       decide_changes (plan, i));
  for (size_t i = 0; i < plan->retiring; i++)
    printf ("  RETIRE the machine that has been %s: it loses its login here, "
            "and keeps its data\n",
            plan->record.retired[i].name);
  if (plan->retiring > 0 && !is_there)
    printf ("    (it does not answer, so make sure that it is off)\n");
  if (plan->needs_keys)
    printf (
      "  replace the keys; clients on other machines need the new file\n");
  if (plan->retiring > 0 && keeps_access (change))
    printf ("  WARNING: it keeps access to each volume that does not use the "
            "pre-shared keys of pair.conf.  Do not switch it on\n");
  return plan->retiring > 0 || plan->needs_keys;
}

bool
preview_show (const struct apply *apply)
{
  AUTO (pairs, names) = preview_volumes (apply);
  AUTO (flags, single) = {};
  bool any = apply->key_name != NULL;

  apply_foreach (host, apply) {
    if (host != apply->hosts && host->survey.is_applying) {
      printf ("replace the interrupted command on %s\n", host->node->name);
      any = true;
    }
    vector_foreach (file, host->survey.files)
      if (host != apply->hosts) {
        printf ("copy %s to %s\n", file->key, host->node->name);
        any = true;
      }
    vector_foreach (entry, host->survey.volumes)
      if (entry->skipped != NULL)
        printf ("%s: skipped, because on %s %s\n", entry->name,
                host->node->name, entry->skipped);
  }
  vector_foreach (one, names)
    any |= show_volume (apply, one->key);
  preview_add_single_copies (apply, &single);
  if (single.count > 0)
    printf ("If a lost copy had newer writes, these writes are lost.\n");
  if (apply->key_name != NULL)
    printf ("replace the keys; each node restarts three times while its peer "
            "serves\nClients on other machines then need the new key file.\n");
  return any;
}
