/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-text.c: keeps the user's lines in each host's VOLUME.conf.
 *
 * When a copy changes its host, the record gets the text of the host that keeps
 * its copy.  The new node needs these settings.  But the user may have edited
 * the file on each host, for example for its proxy.  So a host takes over only
 * what has changed in the record.
 */
#include "volume-text.h"
#include "duetctl/apply/apply.h"

static bool
is_own_line (const struct volume_conf *conf, const struct conf_line *line)
{
  return line->path == conf->path;
}

/* Returns the values that the file itself has for KEY. */
static struct strings
values_of (const struct volume_conf *conf, const char *key)
{
  struct strings values = {};
  char plain[VALUES_TEXT];

  for (size_t i = 0; i < conf->count; i++)
    if (is_own_line (conf, &conf->lines[i]) &&
        strcmp (conf->lines[i].key, key) == 0)
      lists_add_text (&values, "%s", conf_plain_value (&conf->lines[i], plain));
  return values;
}

struct versions {
  const struct volume_conf *own, *before, *after;
};

/* in-pool= shows where the present files are, so only sync.c changes it. */
static bool
follows_record (const struct versions *versions, const char *key)
{
  AUTO (strings, own) = values_of (versions->own, key);
  AUTO (strings, before) = values_of (versions->before, key);
  AUTO (strings, after) = values_of (versions->after, key);

  return strcmp (key, "in-pool") != 0 &&
    schema_equal (AS (strings, &own), AS (strings, &before)) &&
    !schema_equal (AS (strings, &before), AS (strings, &after));
}

static void
append_line (char **result, const char *text, unsigned number)
{
  while (--number > 0)
    text += strcspn (text, "\n") + 1;
  format_append (result, "%.*s\n", (int) strcspn (text, "\n"), text);
}

static struct volume_conf *
parse (const char *path, const char *text)
{
  return conf_parse_in_pair (path, text, NULL, (char[CONF_ERROR]){ "" });
}

char *
volume_text_merge (const char *path, const char *own, const char *before,
                   const char *after)
{
  CLEANUP_CONF struct volume_conf *mine = parse (path, own);
  CLEANUP_CONF struct volume_conf *old = parse (path, before);
  CLEANUP_CONF struct volume_conf *new = parse (path, after);
  const struct versions versions = { mine, old, new };
  const char *lines[CONF_LINES_MAX] = { NULL };

  if (mine == NULL || old == NULL || new == NULL)
    return NULL;
  for (size_t i = 0; i < mine->count; i++)
    if (is_own_line (mine, &mine->lines[i]) &&
        follows_record (&versions, mine->lines[i].key))
      lines[i] = "";
  char *result = edit_pair (mine, own, lines);

  for (size_t i = 0; i < new->count; i++)
    if (is_own_line (new, &new->lines[i]) &&
        follows_record (&versions, new->lines[i].key))
      append_line (&result, after, new->lines[i].line);
  CLEANUP_CONF struct volume_conf *merged = parse (path, result);

  if (merged != NULL)
    return result;
  free (result);
  return NULL;
}

/* A node that keeps its copy is the origin of the record's text.  A file that
 * cannot be merged stays as it is.
 */
static bool
follow_volume (const struct cluster *cluster,
               const struct cluster_record *stored,
               const struct volume_conf *conf)
{
  char key[ID_TEXT];
  const struct cluster_entry *entry = cluster_entry (cluster,
                                                     id_text (conf->key, key));
  const char *after = entry->text;
  const char *before = cluster_record_entry (stored, key)->text;

  if (before == NULL || after == NULL || strcmp (before, after) == 0 ||
      view_keeps_copy (cluster, entry, conf))
    return true;
  CLEANUP_FREE char *own = conf_files_text (conf->path);
  CLEANUP_FREE char *merged = own != NULL
    ? volume_text_merge (conf->path, own, before, after)
    : NULL;

  return merged == NULL || conf_files_write (conf->path, merged);
}

bool
volume_text_follow (const struct cluster *cluster,
                    const struct cluster_record *stored)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    if (volumes.list[i].conf != NULL && volumes.list[i].conf->key != 0 &&
        !follow_volume (cluster, stored, volumes.list[i].conf))
      return false;
  return true;
}
