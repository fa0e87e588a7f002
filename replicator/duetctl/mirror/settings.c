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
#include "entry.h"
#include "source.h"

#define RESTORED                                                               \
  "takeover,clients,primary,primary-delay,overruled,overruled-keep,when-full," \
  "beat,dead,resync-rate,durability,flush-after,flush-every,lease,grace,"      \
  "cache,same-host,proxy-connections,proxy-timeout,proxy-give-up"

static struct pairs
all_lines (const struct volume_conf *conf)
{
  struct pairs lines = {};

  for (const struct conf_line *line = conf->lines;
       line < conf->lines + conf->count; line++)
    if (line->path == conf->path)
      lists_set (&lines, line->key, line->value);
  return lines;
}

/* Adds those of the mirror's SETTINGS that the pair accepts to LINES. */
static void
add_restorable (struct pairs *lines, struct pairs settings)
{
  AUTO (strings, keys) = lists_split (RESTORED);

  vector_foreach (key, keys) {
    CLEANUP_FREE char *value = lists_copy_text (lists_get (settings, *key));

    if (value != NULL && value[0] != '\0' && strlen (value) < VALUES_TEXT &&
        strchr (value, '\n') == NULL)
      lists_set (lines, *key, value);
  }
}

/* Gives both nodes a VOLUME.conf with LINES.  Both stop first, because some
 * settings must be equal.  PEER is NULL for a volume with one node.
 */
static bool
configure (const char *name, struct pairs lines, const struct conf_node *peer,
           const char *via)
{
  static const enum request_id steps[] = { REQ_STOP, REQ_STORE_CONF, REQ_START,
                                           REQ_RELOAD };
  CLEANUP_FREE char *text = format_text ("%s", INHERIT_COMMENT);

  vector_foreach (line, lines)
    format_append (&text, "%s=%s\n", line->key, line->value);
  for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
    const struct step_request step = { .step = steps[i],
                                       .volume = name,
                                       .text = text };

    if (!step_run_on_nodes (via, peer, step))
      return false;
  }
  return mirror_duetctl ("wait", peer != NULL ? "insync" : "serving", name,
                         "--timeout=60");
}

/* If the nodes refuse the SETTINGS, the new volume keeps the defaults.  So does
 * a volume whose other host is away.
 */
static bool
restore (const char *name, struct pairs settings, const char *via)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  const struct conf_node *peer = volume_other_node (conf);
  if (conf == NULL)
    return true;
  AUTO (pairs, old) = all_lines (conf);
  AUTO (pairs, new) = all_lines (conf);

  add_restorable (&new, settings);
  return schema_equal (AS (pairs, &old), AS (pairs, &new)) ||
    task_exists (name, TASK_CREATE) || configure (name, new, peer, via) ||
    configure (name, old, peer, via);
}

const char *
settings_pool (struct pairs settings)
{
  const char *pool = lists_get (settings, "in-pool");

  return pool != NULL && conf_is_volume (pool) ? pool : POOL_DEFAULT;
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
create_in_cluster (struct volume_request *request, struct pairs settings)
{
  AUTO (pairs, lines) = {};

  add_restorable (&lines, settings);
  request->settings = lines;
  bool is_created = lines.count > 0 && is_valid (request) &&
    cluster_change_volume (request) == EXIT_OK;

  /* If the nodes refuse the settings, the volume gets the defaults. */
  request->settings = (struct pairs){};
  return is_created || cluster_change_volume (request) == EXIT_OK;
}

bool
settings_create (const char *name, uint64_t size, struct pairs settings,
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
settings_show_missing (const char *name, const struct entry *entry)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (!entry->has_settings)
    printf ("%s: the mirror does not know its earlier pool and settings\n",
            name);
  vector_foreach (one, entry->settings) {
    const char *now = conf != NULL ? conf_value (conf, one->key) : NULL;
    char *line = files_text ("%s=%s", one->key, one->value);

    textfile_make_printable (line);
    if (now == NULL || strcmp (now, one->value) != 0)
      printf ("%s: this setting was not restored: %s\n", name, line);
  }
}
