/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * settings.c: the settings of a volume travel to the mirror, and back with
 * "mirror return".  The mirror is not trusted, so the pair takes no setting
 * that names a file, a host or a program, or that weakens its security.
 */
#include "conf/inherit.h"
#include "duetctl/apply/apply.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/host/task.h"
#include "duetctl/volume/create.h"
#include "source.h"

/* "duetctl create" chooses these again. */
#define CHOSEN \
  "node,placement,size,existing,moved,link-port,nbd-port,http,proxy-http"
#define RESTORED                                                               \
  "takeover,clients,primary,primary-delay,overruled,overruled-keep,when-full," \
  "beat,dead,resync-rate,durability,flush-after,flush-every,lease,grace,"      \
  "cache,same-host,proxy-connections,proxy-timeout,proxy-give-up"

json_t *
settings_of (const struct volume_conf *conf, bool all)
{
  json_auto_t *skipped = all ? NULL : list_split (CHOSEN);
  json_t *lines = json_object ();

  for (const struct conf_line *line = conf->lines;
       line < conf->lines + conf->count; line++)
    if (line->path == conf->path && !list_has_text (skipped, line->key))
      json_object_set_new (lines, line->key, text_json (line->value));
  return lines;
}

/* Returns those of the mirror's SETTINGS that the pair accepts. */
static json_t *
restorable (const json_t *settings)
{
  json_auto_t *keys = list_split (RESTORED);
  json_t *lines = json_object ();

  list_foreach (key, keys) {
    const char *value = text_at (settings, json_string_value (key));

    if (value[0] != '\0' && strlen (value) < VALUES_TEXT &&
        strchr (value, '\n') == NULL)
      json_object_set_new (lines, json_string_value (key), text_json (value));
  }
  return lines;
}

/* Gives both nodes a VOLUME.conf with LINES.  Both stop first, because some
 * settings must be equal.  PEER is NULL for a volume with one node.
 */
static bool
configure (const char *name, json_t *lines, const struct conf_node *peer,
           const char *via)
{
  static const char *const steps[] = { "stop", "conf", "start", "reload" };
  CLEANUP_FREE char *text = format_text ("%s", INHERIT_COMMENT);

  object_foreach (key, value, lines)
    format_append (&text, "%s=%s\n", key, json_string_value (value));
  for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
    if (!step_run_on_nodes (via, peer,
                            json_pack ("{s:s, s:s, s:s}", "step", steps[i],
                                       "volume", name, "text", text)))
      return false;
  return mirror_duetctl ("wait", peer != NULL ? "insync" : "serving", name,
                         "--timeout=60");
}

/* If the nodes refuse the SETTINGS, the new volume keeps the defaults.  So does
 * a volume whose other host is away.
 */
static bool
restore (const char *name, json_t *settings, const char *via)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  const struct conf_node *peer = volume_other_node (conf);
  json_auto_t *old = conf != NULL ? settings_of (conf, true) : NULL;
  json_auto_t *new = json_copy (old), *restored = restorable (settings);

  json_object_update (new, restored);
  return conf == NULL || json_equal (old, new) ||
    task_exists (name, TASK_CREATE) || configure (name, new, peer, via) ||
    configure (name, old, peer, via);
}

const char *
settings_pool (const json_t *settings)
{
  const char *pool = text_at (settings, "in-pool");

  return conf_is_volume (pool) ? pool : POOL_DEFAULT;
}

/* A host cannot remove a volume whose VOLUME.conf is invalid. */
static bool
is_valid (const struct volume_request *request)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  CLEANUP_FREE char *path = conf_path (request->name);

  if (pair == NULL || path == NULL)
    return false;
  CLEANUP_FREE char *text = new_conf_text (
    &(struct creation){ .request = request, .pair = pair });
  CLEANUP_CONF struct volume_conf *conf = conf_parse_in_pair (
    path, text, NULL, (char[CONF_ERROR]){ "" });

  return conf != NULL;
}

/* The record gets the SETTINGS with the volume, so that all hosts have them. */
static bool
create_in_cluster (struct volume_request *request, const json_t *settings)
{
  json_auto_t *lines = restorable (settings);

  request->settings = lines;
  bool is_created = json_object_size (lines) > 0 && is_valid (request) &&
    cluster_change_volume (request) == EXIT_OK;

  /* If the nodes refuse the settings, the volume gets the defaults. */
  request->settings = NULL;
  return is_created || cluster_change_volume (request) == EXIT_OK;
}

bool
settings_create (const char *name, uint64_t size, json_t *settings,
                 const char *hosts, const char *via)
{
  const char *pool = settings_pool (settings);
  struct volume_request request = {
    .name = name,
    .size = values_size_text (size, (char[VALUES_TEXT]){ "" }),
    .pool = strcmp (pool, POOL_DEFAULT) != 0 ? pool : NULL,
    .hosts = hosts,
    .peer_via = via,
    .number = -1,
  };

  if (hosts != NULL)
    return create_in_cluster (&request, settings);
  return mirror_duetctl (
           "create", name, request.size, files_text ("--peer-via=%s", via),
           request.pool != NULL ? files_text ("--pool=%s", pool) : NULL) &&
    restore (name, settings, via);
}

void
settings_show_missing (const char *name, json_t *settings)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (!json_is_object (settings))
    printf ("%s: the mirror does not know its earlier pool and settings\n",
            name);
  object_foreach (key, value, settings) {
    const char *now = conf != NULL ? conf_value (conf, key) : NULL;
    char *line = files_text ("%s=%s", key, text_at (settings, key));

    textfile_make_printable (line);
    if (now == NULL || strcmp (now, text_at (settings, key)) != 0)
      printf ("%s: this setting was not restored: %s\n", name, line);
  }
}
