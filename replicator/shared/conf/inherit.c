/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * inherit.c: adds the settings of pair.conf to a volume, and removes them from
 * a complete file.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "inherit.h"
#include "pools.h"
#include "volumes.h"

/* The two comment lines at the top of a complete file from "duetctl create". */
static const char *const create_comment[] = { "# Made by \"duetctl create\"",
                                              "# clients of the volume have" };

static bool
begins_with (const char *text, const char *start)
{
  return strncmp (text, start, strlen (start)) == 0;
}

static const char *
file_name (const char *path)
{
  const char *slash = strrchr (path, '/');

  return slash != NULL ? slash + 1 : path;
}

bool
inherit_is_pair_file (const struct volume_conf *conf)
{
  return strcmp (file_name (conf->path), PAIR_NAME ".conf") == 0;
}

bool
inherit_is_wanted (const struct volume_conf *conf)
{
  /* Without link-port=, an empty file would get the ports of another volume. */
  return conf_find (conf, "node") == NULL &&
    conf_find (conf, "link-port") != NULL && !inherit_is_pair_file (conf);
}

char *
inherit_pair_path (const struct volume_conf *conf)
{
  int folder = (int) (file_name (conf->path) - conf->path);
  char *path;

  return asprintf (&path, "%.*s" PAIR_NAME ".conf", folder, conf->path) != -1
    ? path
    : NULL;
}

static bool
is_listed (const char *key, const char *const *list)
{
  while (*list != NULL && strcmp (key, *list) != 0)
    list++;
  return *list != NULL;
}

bool
inherit_is_for_new_volumes (const char *key)
{
  static const char *const keys[] = {
    "link-port",         "nbd-port", "http",   "http-expose", "proxy-http",
    "proxy-http-expose", "clients",  "region", NULL
  };

  return is_listed (key, keys);
}

static bool
is_for_one_volume (const char *key)
{
  static const char *const keys[] = { "file",      "meta",        "size",
                                      "control",   "proxy-state", "in-pool",
                                      "placement", NULL };

  return is_listed (key, keys);
}

bool
inherit_is_for_hosts (const char *key)
{
  static const char *const keys[] = { "peer-via", "host-http",
                                      "host-http-expose", "backup-folder",
                                      NULL };

  return is_listed (key, keys);
}

bool
inherit_is_inherited (const char *key)
{
  return !inherit_is_for_new_volumes (key) && !is_for_one_volume (key) &&
    !inherit_is_for_hosts (key);
}

/* Does only duetctl read LINE, and only in pair.conf?  A converted file may
 * repeat a line of pair.conf, which does no harm.
 */
static bool
is_only_for_pair (const struct volume_conf *conf, const struct conf_line *line)
{
  char pool[POOL_NAME];

  if (pools_get_name (line, pool))
    return pools_find (conf->pair, pool) == NULL;
  return (inherit_is_for_hosts (line->key) ||
          strcmp (line->key, "rebuild-after") == 0) &&
    !inherit_is_same (conf, conf->pair, line->key);
}

const struct conf_line *
inherit_find_misplaced (const struct volume_conf *conf, const char **place)
{
  /* Volumes inherit these, but only one of them could listen there. */
  static const char *const addresses[] = { "local-socket", "nbd-listen", NULL };
  bool is_pair = inherit_is_pair_file (conf);

  *place = is_pair ? "is for one volume, and this file is for all volumes: "
                     "move the line to VOLUME.conf"
                   : "is for all volumes, and has no effect in this file: move "
                     "the line to pair.conf";
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    if (is_pair
          ? is_for_one_volume (line->key) || is_listed (line->key, addresses)
          : conf->pair != NULL && line->path == conf->path &&
            is_only_for_pair (conf, line))
      return line;
  }
  return NULL;
}

bool
inherit_is_for_arbiter (const struct conf_line *line)
{
  const char *needs = line->option != NULL ? line->option->needs : NULL;

  return strcmp (line->key, "arbiter") == 0 ||
    (needs != NULL && strcmp (needs, "arbiter=etcd") == 0);
}

/* Makes the host NAME, which has LENGTH bytes, the next node of CONF. */
static bool
add_host (struct volume_conf *conf, const char *name, size_t length)
{
  for (int i = 0; i < conf->pair->node_count; i++) {
    const struct conf_node *host = &conf->pair->nodes[i];

    if (strcspn (host->name, ".") == length &&
        strncasecmp (host->name, name, length) == 0 &&
        (conf->node_count == 0 || conf->nodes[0].line != host->line)) {
      conf->nodes[conf->node_count++] = *host;
      return true;
    }
  }
  return false;
}

bool
inherit_place (struct volume_conf *conf, char wrong[CONF_ERROR / 2])
{
  const char *value = conf_value (conf, "placement"), *at = value;
  bool good = conf->pair != NULL && conf_is_cluster (conf);
  int end = 0;

  if (value == NULL)
    return true;
  conf->node_count = 0;
  do {
    size_t length = strcspn (at, ",/");

    good = good && add_host (conf, at, length);
    at += length;
  } while (good && *at == ',' && conf->node_count < CONF_NODES && *++at != 0);
  sscanf (at, "/%16" SCNx64 ".%18" SCNu64 "%n", &conf->key, &conf->serial,
          &end);
  if (good && end > 0 && at[end] == '\0' && conf->key != 0)
    return true;
  snprintf (wrong, CONF_ERROR / 2,
            "placement=%.200s: this does not fit the hosts of a cluster in "
            "pair.conf.  Undo an edit of this line, and use duetctl move "
            "VOLUME.  If this host was restored, run on another one: duetctl "
            "host repair",
            value);
  return false;
}

bool
inherit_lines (struct volume_conf *conf)
{
  const struct volume_conf *pair = conf->pair;
  const char *placement = conf_value (conf, "placement");
  bool is_single = placement != NULL && strchr (placement, ',') == NULL;

  /* Without placement=, the hosts are those of the pair that has grown. */
  memcpy (conf->nodes, pair->nodes, sizeof conf->nodes);
  conf->node_count = pair->node_count > 1 ? CONF_NODES : 1;
  for (size_t i = 0; i < pair->count; i++) {
    const struct conf_line *line = &pair->lines[i];
    const struct conf_line *first = conf_find (conf, line->key);

    if (!inherit_is_inherited (line->key) ||
        (is_single && inherit_is_for_arbiter (line)) ||
        (first != NULL && first->path == conf->path))
      continue;
    if (conf->count == CONF_LINES_MAX)
      return false;
    conf->lines[conf->count++] = *line;
  }
  return true;
}

/* ------------------------------------------------------------- conversion */

/* Returns the next line with KEY at or after *INDEX, or NULL. */
static const struct conf_line *
next_line (const struct volume_conf *conf, const char *key, size_t *index)
{
  while (*index < conf->count)
    if (strcmp (conf->lines[(*index)++].key, key) == 0)
      return &conf->lines[*index - 1];
  return NULL;
}

bool
inherit_is_same (const struct volume_conf *a, const struct volume_conf *b,
                 const char *key)
{
  char plain_a[VALUES_TEXT], plain_b[VALUES_TEXT];
  size_t index_a = 0, index_b = 0;

  for (;;) {
    const struct conf_line *in_a = next_line (a, key, &index_a);
    const struct conf_line *in_b = next_line (b, key, &index_b);

    if (in_a == NULL || in_b == NULL)
      return in_a == in_b;
    if (strcmp (conf_plain_value (in_a, plain_a),
                conf_plain_value (in_b, plain_b)) != 0)
      return false;
  }
}

bool
inherit_is_of_pair (const struct volume_conf *conf, const char *text,
                    const struct volume_conf *pair)
{
  int shared = 0;

  if (conf->key != 0)
    return true;
  for (int i = 0; i < conf->node_count; i++)
    for (int j = 0; j < pair->node_count; j++)
      shared += strcasecmp (conf->nodes[i].name, pair->nodes[j].name) == 0;
  /* A host may have been replaced by one with another name. */
  return conf->node_count == CONF_NODES &&
    (shared == CONF_NODES || conf->pair != NULL ||
     (shared == 1 && begins_with (text, create_comment[0])));
}

/* Does PAIR replace the lines with KEY in the complete file CONF? */
static bool
is_replaced (const struct volume_conf *conf, const struct volume_conf *pair,
             const char *key)
{
  static const char *const shared[] = { "node", "tls-", "nbd-tls-", "arbiter",
                                        "etcd" };

  if (!inherit_is_inherited (key) || conf_find (pair, key) == NULL)
    return false;
  for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++)
    if (begins_with (key, shared[i]))
      return true;
  return inherit_is_same (conf, pair, key);
}

char *
inherit_convert (const struct volume_conf *conf, const char *text,
                 const struct volume_conf *pair)
{
  const struct conf_line *line = conf->lines, *end = line + conf->count;
  char *converted = NULL;
  size_t size;
  FILE *out = open_memstream (&converted, &size);

  if (out == NULL)
    return NULL;
  fputs (INHERIT_COMMENT, out);
  for (unsigned number = 1; *text != '\0'; number++) {
    int length = (int) strcspn (text, "\n");
    bool dropped = number <= 2 &&
      begins_with (text, create_comment[number - 1]);

    if (line < end && line->line == number)
      dropped = is_replaced (conf, pair, (line++)->key);
    if (!dropped)
      fprintf (out, "%.*s\n", length, text);
    text += length + (text[length] == '\n');
  }
  if (conf_find (conf, "link-port") == NULL)
    fprintf (out, "link-port=%u\n", conf->link_port);
  if (fclose (out) == 0)
    return converted;
  free (converted);
  return NULL;
}
