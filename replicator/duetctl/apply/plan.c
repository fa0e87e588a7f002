/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * plan.c: shows what "duetctl apply" will change, and refuses changes that are
 * not safe.  It changes nothing.
 */
#include "apply.h"
#include "conf/inherit.h"
#include "duetctl/run/reach.h"

static json_t *
volumes_of (const struct apply *apply, enum host host)
{
  return json_object_get (apply->surveys[host], "volumes");
}

json_t *
plan_volumes (const struct apply *apply)
{
  json_t *names = json_object ();

  for (enum host host = HERE; host < HOSTS; host++)
    object_foreach (name, volume, volumes_of (apply, host))
      if (!has_key (survey_volume (apply->surveys[HERE], name), "skipped") &&
          !has_key (survey_volume (apply->surveys[THERE], name), "skipped"))
        json_object_set_new (names, name, json_true ());
  return names;
}

/* ----------------------------------------------------------------- checks */

/* Does the skipped VOLUME use a key file that gets new keys? */
static bool
loses_key (const struct apply *apply, const json_t *volume)
{
  static const char *const keys[] = { "tls-psk", "nbd-tls-psk" };

  for (size_t i = 0; i < 2 && apply->key_name != NULL; i++) {
    const char *path = conf_value (apply->pair, keys[i]);

    if (path != NULL && strcmp (path, format_get_text (volume, keys[i])) == 0)
      return true;
  }
  return false;
}

static bool
check_volume (const struct apply *apply, enum host host, const char *name)
{
  const json_t *volume = survey_volume (apply->surveys[host], name);
  const json_t *other = survey_entries (apply, name)[apply_other_host (host)];
  const char *here = apply->nodes[host]->name;
  const char *there = apply->nodes[apply_other_host (host)]->name;
  const json_t *peer = json_object_get (json_object_get (volume, "status"),
                                        "peer");
  const char *peer_name = string_at (peer, "name");
  bool is_connected = is_true (peer, "connected");
  /* An interrupted command may have stopped or changed the other node. */
  bool is_continued = is_true (other, "has_copy") &&
    is_true (apply->surveys[HERE], "applying");

  if (string_at (volume, "refused") != NULL)
    complain ("%s on %s: %s", name, here, string_at (volume, "refused"));
  else if (loses_key (apply, volume))
    complain ("%s on %s uses the keys of pair.conf, but has other nodes.  Give "
              "it its own key files first.",
              name, here);
  else if (is_true (volume, "has_copy") && peer_name != NULL && is_connected &&
           !names_is_host (peer_name, there))
    complain ("%s on %s is still connected to %s.  Switch that host off before "
              "%s replaces it.",
              name, here, peer_name, there);
  else if (survey_changes_arbiter (volume) && !is_connected && !is_continued)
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

static bool
check_hosts (const struct apply *apply)
{
  const struct conf_node *peer = apply->nodes[THERE];
  bool moves = false;

  object_foreach (name, volume, volumes_of (apply, HERE))
    moves = moves || survey_changes (volume, "peer=") ||
      survey_changes (volume, "listen=");
  if (strcmp (format_get_text (apply->surveys[THERE], "node"), peer->name) != 0)
    complain ("%s %s leads to %s instead of %s.", apply->peer_via,
              reach_address (peer),
              format_get_text (apply->surveys[THERE], "node"), peer->name);
  else if (is_true (apply->surveys[THERE], "applying"))
    complain ("this command is not complete on %s.  Run it there.", peer->name);
  else if (json_object_size (volumes_of (apply, HERE)) == 0 &&
           json_object_size (volumes_of (apply, THERE)) > 0)
    complain ("%s has volumes, and this host has none.  Run the command on %s.",
              peer->name, peer->name);
  else
    return !moves || reach_check_port (peer, apply->pair->link_port);
  return false;
}

bool
plan_check (const struct apply *apply)
{
  for (enum host host = HERE; host < HOSTS; host++)
    object_foreach (name, volume, volumes_of (apply, host))
      if (!check_volume (apply, host, name))
        return false;
  return check_hosts (apply);
}

/* ---------------------------------------------------------------- showing */

/* Prints the settings of a node that are new, or those that are old. */
static void
show_settings (const json_t *volume, bool new)
{
  const char *title = new ? " with" : " without";

  object_foreach (setting, is_new, json_object_get (volume, "node"))
    if (json_is_true (is_new) == new) {
      printf ("%s %s", title, setting);
      title = "";
    }
}

/* Prints the steps for the VOLUME called NAME on HOST.  Returns false if there
 * are none.
 */
static bool
show_steps (const char *host, const char *name, const json_t *volume)
{
  bool converts = is_true (volume, "converts");
  bool starts = !is_true (volume, "runs");
  bool restarts = survey_needs_restart (volume);
  bool reloads = json_object_size (json_object_get (volume, "proxy")) > 0;

  if (converts)
    printf ("%s: on %s, remove the shared settings from %s.conf\n", name, host,
            name);
  if (starts)
    printf ("%s: on %s, %sstart the node\n", name, host,
            volume == NULL ? "add the volume and " : "");
  if (restarts) {
    printf ("%s: on %s, restart the node", name, host);
    show_settings (volume, true);
    show_settings (volume, false);
    printf ("%s\n", is_true (volume, "old_keys") ? " (changed keys)" : "");
  }
  if (reloads)
    printf ("%s: on %s, reload the proxy\n", name, host);
  return converts || starts || restarts || reloads;
}

static void
show_own_settings (const char *name, const json_t *volume)
{
  object_foreach (key, value, json_object_get (volume, "own"))
    if (inherit_is_for_new_volumes (key))
      printf ("%s: %s= in pair.conf is only for new volumes\n", name, key);
    else
      printf ("%s: keeps %s=%s, because %s.conf has this line\n", name, key,
              json_string_value (value), name);
}

static bool
show_volume (struct apply *apply, const char *name)
{
  const json_t *const *volumes = survey_entries (apply, name);
  bool here = is_true (volumes[HERE], "has_copy"), any = false;

  show_own_settings (name, volumes[volumes[HERE] != NULL ? HERE : THERE]);
  for (enum host host = HERE; host < HOSTS; host++)
    any = show_steps (apply->nodes[host]->name, name, volumes[host]) || any;
  if (converge_stops_both (apply, volumes))
    printf ("%s: clients wait while both nodes restart\n", name);
  if (here == is_true (volumes[THERE], "has_copy"))
    return any;
  printf ("%s: copy data and snapshots from %s to %s, which has no copy\n",
          name, apply->nodes[here ? HERE : THERE]->name,
          apply->nodes[here ? THERE : HERE]->name);
  json_object_set_new (apply->confirmed, name, json_true ());
  return true;
}

bool
plan_show (struct apply *apply)
{
  json_auto_t *names = plan_volumes (apply);
  bool any = apply->key_name != NULL;

  object_foreach (name, value,
                  json_object_get (apply->surveys[THERE], "files")) {
    printf ("copy %s to %s\n", name, apply->nodes[THERE]->name);
    any = true;
  }
  for (enum host host = HERE; host < HOSTS; host++)
    object_foreach (name, value, volumes_of (apply, host))
      if (string_at (value, "skipped") != NULL)
        printf ("%s: skipped, because on %s %s\n", name,
                apply->nodes[host]->name, string_at (value, "skipped"));
  object_foreach (name, value, names)
    any = show_volume (apply, name) || any;
  if (json_object_size (apply->confirmed) > 0)
    printf ("If a lost copy had newer writes, these writes are lost.\n");
  if (apply->key_name != NULL)
    printf ("replace the keys; each node restarts three times while its peer "
            "serves\nClients on other machines then need the new key file.\n");
  return any;
}
