/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-hosts.c: the checks before a change of a cluster's pool, which may exist
 * on some hosts only.
 */
#include "pool-hosts.h"
#include "duetctl/host/files.h"
#include "duetctl/host/pool.h"

enum { QUERY_MS = 30000 };

/* Returns the word of each host in FOLDERS.  The key of a plain folder is "".
 */
static struct pairs
words_by_host (const char *folders)
{
  struct pairs words = {};
  char *rest = strdupa (folders), *word;

  while ((word = strsep (&rest, " \t")) != NULL) {
    int length = word[0] == '/' ? 0 : (int) strcspn (word, ":");

    if (word[0] != '\0')
      lists_set (&words, files_text ("%.*s", length, word), word);
  }
  return words;
}

char *
pool_hosts_merge (const char *folders, const char *added)
{
  AUTO (pairs, words) = words_by_host (folders);
  AUTO (pairs, more) = words_by_host (added);
  const char *old = lists_get (words, ""), *new = lists_get (more, "");
  char *text = NULL;

  if (new != NULL && (old == NULL || strcmp (old, new) != 0))
    return NULL;
  vector_foreach (word, more)
    lists_set (&words, word->key, word->value);
  vector_foreach (word, words)
    format_append (&text, text != NULL ? " %s" : "%s", word->value);
  return text;
}

bool
pool_hosts_check_up (const struct volume_conf *pair, const char *via)
{
  volume_foreach_other (node, pair) {
    struct remote_target target = { .via = via, .node = node };
    CLEANUP_FREE char *output = remote_script (&target, "echo \"$1\"",
                                               WORDS ("up"), QUERY_MS);

    if (output == NULL || output[0] == '\0')
      return fail_with (false,
                        "%s cannot be reached, so nothing was changed.  Run "
                        "the command again when all hosts are up.",
                        node->name);
  }
  return true;
}

static bool
is_mounted_on (const struct volume_conf *pair, const struct conf_node *node,
               const char *pool)
{
  struct remote_target target = { .via = volume_via (pair), .node = node };
  char path[POOL_PATH], host[CONF_HOST];

  if (!pools_mount_point_on (pair, pool, node->name, path))
    return false;
  if (node - pair->nodes == conf_this_node (pair, host))
    return pools_is_mount_point (path);
  CLEANUP_FREE char *output = remote_script (
    &target, "[ -L \"$1\" ] || ! mountpoint -q \"$1\" || echo mounted",
    WORDS (path), QUERY_MS);

  return output != NULL && output[0] != '\0';
}

/* WORD is HOST:FOLDER.  The line of a pool needs the whole name of a host. */
static bool
check_named_host (const struct volume_conf *pair, const char *pool,
                  const char *host, const char *word)
{
  const struct conf_node *node = volume_find_node (pair, host);

  if (node == NULL || strcasecmp (node->name, host) != 0 ||
      strchr (word, ':') == NULL)
    return fail_with (false,
                      "%s: give a mount point, or HOST:FOLDER with a name "
                      "from duetctl host.",
                      word);
  if (is_mounted_on (pair, node, pool))
    return true;
  return fail_with (
    false, "pool %s: no file system is mounted at %s on %s.  Mount it.", pool,
    strchr (word, ':') + 1, host);
}

bool
pool_hosts_check_mounted (const struct volume_conf *pair, const char *pool,
                          const char *added)
{
  AUTO (pairs, words) = words_by_host (added);
  const char *found = NULL;

  vector_foreach (word, words)
    if (word->key[0] != '\0' &&
        !check_named_host (pair, pool, word->key, word->value))
      return false;
  for (int i = 0; i < pair->node_count; i++) {
    if (!is_mounted_on (pair, &pair->nodes[i], pool))
      continue;
    if (found != NULL)
      return true;
    found = pair->nodes[i].name;
  }
  return fail_with (false,
                    "pool %s: it is mounted on %s%s, so it could not store two "
                    "copies of a volume.  Mount it on at least two hosts.",
                    pool, found != NULL ? "only " : "no host",
                    found != NULL ? found : "");
}

/* The pool may not be mounted, so its files alone are no proof. */
static bool
has_copy_in (const char *pool)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return true;
  for (size_t i = 0; i < volumes.count; i++)
    if (!conf_is_elsewhere (volumes.list[i].conf) &&
        strcmp (pools_of_volume (volumes.list[i].conf), pool) == 0)
      return true;
  return false;
}

bool
pool_hosts_check_unused (const struct volume_conf *pair,
                         const struct volume_conf *next, const char *pool)
{
  char old[POOL_PATH], new[POOL_PATH] = "", host[CONF_HOST];

  if (!pools_mount_point (pair, pool, old) ||
      (pools_mount_point (next, pool, new) && strcmp (old, new) == 0))
    return true;
  AUTO (strings, files) = files_glob (
    files_text ("%s/*", pools_data_folder (pair, pool, new)));

  if (files.count == 0 && !has_copy_in (pool))
    return true;
  conf_this_node (pair, host);
  return fail_with (false,
                    "pool %s: its folder on %s cannot change, because %s has "
                    "copies.  Move or delete them first.",
                    pool, host, old);
}
