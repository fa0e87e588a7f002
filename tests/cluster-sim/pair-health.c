/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-health.c: the state that a pair must reach once all faults have ended.
 * If it has become a cluster, the same holds for all hosts.
 */
#include "pair.h"

#define CONF_FOLDER "/etc/duet/"

struct node *
pair_health_find_node (const char *name)
{
  host_foreach (host)
    if (node_find (host, name) != NULL)
      return node_find (host, name);
  return NULL;
}

static char *
check_node (struct node *node)
{
  const struct model_etcd *etcd = quorum_find (
    disk_text (node->host->disk, PAIR_FILE));

  if (node->state != NODE_IN_SYNC || !is_word (node->name, node->peer->name))
    return format_text ("%s does not have two copies in sync", node->name);
  if ((node->etcd != NULL ? node->etcd->instance : NULL) != etcd ||
      !node_is_confirmed (node))
    return format_text ("%s could not fail over", node->name);
  if (!systemctl_is_enabled (node->host, NODE_UNIT (node->name)) ||
      disk_find (node->host->disk,
                 files_text (CONF_FOLDER "%s.conf", node->name)) == NULL)
    return format_text ("%s would not start %s after a boot", node->host->name,
                        node->name);
  if (pools_index (node->file) != pools_index (node->peer->file))
    return format_text ("%s is in two pools", node->name);
  for (unsigned block = 0; block < BLOCKS; block++)
    require (node->volume->writes[block] == 0 ||
               node->volume->writes[block] ==
                 disk_read_block (node->data, block),
             "data: %s serves old data", node->name);
  return NULL;
}

/* PATH is a VOLUME.conf of HOST. */
static char *
check_volume (const struct host *host, const char *path)
{
  const char *file = path + strlen (CONF_FOLDER);
  const char *name = files_text ("%.*s", (int) (strrchr (file, '.') - file),
                                 file);

  if (pair_health_find_node (name) == NULL)
    return format_text ("%s has no node", name);
  if (!systemctl_is_enabled (host, SOCKET_UNIT (name)))
    return format_text ("%s has wrong units for %s", host->name, name);
  host_foreach (other)
    if (is_recorded_host (other) && disk_find (other->disk, path) == NULL)
      return format_text ("%s lacks %s", other->name, name);
  return NULL;
}

/* The name of each task file ends like that. */
static char *
check_file (const struct host *host, const char *path)
{
  if (!starts_with (path, CONF_FOLDER))
    return NULL;
  if (ends_with (path, "ing"))
    return format_text ("%s keeps %s", host->name, path);
  return ends_with (path, ".conf") && !is_word (path, PAIR_FILE)
    ? check_volume (host, path)
    : NULL;
}

static bool
has_lines_of (const char *text, const char *other)
{
  for (size_t length; *other != '\0'; other += length) {
    length = strcspn (other, "\n");
    length += other[length] == '\n';
    if (memmem (text, strlen (text), other, length) == NULL)
      return false;
  }
  return true;
}

/* The undoing of a "pool remove" changes the order of the lines. */
static bool
has_same_lines (const char *one, const char *other)
{
  return has_lines_of (one, other) && has_lines_of (other, one);
}

static char *
check_host (struct host *host)
{
  static const char *const shared[] = { PAIR_FILE, LINK_KEY_FILE,
                                        NBD_KEY_FILE };
  char *problem = NULL;

  if (!host->is_on)
    return format_text ("%s is off", host->name);
  for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++)
    if (!has_same_lines (disk_text (host->disk, shared[i]),
                         disk_text (world.hosts->disk, shared[i])))
      return format_text ("%s has another %s", host->name, shared[i]);
  for (int pool = 0; pool < POOLS; pool++)
    if (pools_is_broken (host, pool))
      return format_text ("a pool of %s is down", host->name);
  disk_foreach (file, host->disk)
    if (problem == NULL)
      problem = check_file (host, file->path);
  for (int i = 0; i < NODES_MAX; i++)
    if (problem == NULL && host->nodes[i] != NULL)
      problem = check_node (host->nodes[i]);
  if (problem == NULL && world_is_cluster () &&
      health_find_phase (host) != PHASE_STABLE)
    problem = format_text ("%s is not in the phase stable", host->name);
  return problem;
}

char *
pair_health_find_problem (void)
{
  char *problem = world_is_cluster () ? health_check_etcd () : NULL;

  host_foreach (host)
    if (problem == NULL && is_recorded_host (host))
      problem = check_host (host);
  return problem;
}
