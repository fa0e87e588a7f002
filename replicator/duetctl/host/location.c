/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * location.c: looks up the copies of a volume, and reaches their hosts.
 */
#include <fcntl.h>

#include "base/free-space.h"
#include "duetctl/record/cluster-record.h"
#include "duetctl/run/tunnel.h"
#include "duetctl/run/request.h"
#include "files.h"
#include "location.h"
#include "thin-status.h"

struct location
location_find (const char *volume)
{
  struct location location = { volume, volume_read_conf (volume), .count = 0 };
  const struct volume_conf *conf = location.conf;

  /* The pair.conf of a cluster has more nodes, and is no volume. */
  if (conf == NULL || conf->node_count > CONF_NODES)
    return location;
  int me = conf_this_node (conf, (char[CONF_HOST]){ "" });

  location.count = conf->node_count;
  location.is_here = me != -1;
  location.is_in_cluster = conf->key != 0;
  for (int i = 0; i < location.count; i++)
    location.hosts[i] = &conf->nodes[me == 1 ? 1 - i : i];
  return location;
}

void
location_free (struct location *location)
{
  conf_free (location->conf);
}

int
location_copy_on (const struct location *location, const char *name)
{
  for (int i = 0; i < location->count; i++)
    if (names_is_host (location->hosts[i]->name, name))
      return i;
  return -1;
}

int
location_copy_of (const struct location *location,
                  const struct node_status *status)
{
  if (location->is_in_cluster)
    return location_copy_on (location, status->name);
  return location->is_here ? 0 : -1;
}

/* -------------------------------------------------------------------- nodes */

char *
location_reach (const char *volume, const struct volume_conf *conf,
                const struct conf_node *node)
{
  CLEANUP_FREE char *path = volume_control (volume, conf);
  char host[CONF_HOST];

  conf_this_node (conf, host);
  return names_is_host (host, node->name)
    ? format_text ("%s", path)
    : tunnel_open (volume_via (conf), node, path);
}

char *
location_choose (const struct location *location, struct node_status *status)
{
  char *best = NULL;

  node_status_clear (status);
  if (!location->is_in_cluster) {
    *status = volume_ask_status (location->volume, location->conf);
    return status->exists ? volume_control (location->volume, location->conf)
                          : NULL;
  }
  *status = node_status_none ();
  for (int i = 0; i < location->count; i++) {
    CLEANUP_FREE char *path = location_reach (location->volume, location->conf,
                                              location->hosts[i]);
    AUTO (node_status, answer) = path != NULL ? ask_status_quietly (path)
                                              : node_status_none ();

    if (answer.exists && (best == NULL || answer.state.is_in_charge)) {
      free (best);
      best = format_text ("%s", path);
      node_status_set (status, &answer);
    }
    if (answer.state.is_in_charge ||
        (location_is_local (location, i) && answer.state.is_in_sync))
      break;
  }
  return best;
}

/* A volume keeps its id.  So the record is read again only for a new key. */
static const char *
recorded_id (uint64_t number)
{
  static struct cluster_record record;
  char key[ID_TEXT];

  if (!cluster_record_entry (&record, id_text (number, key))->has_id) {
    cluster_record_clear (&record);
    record = cluster_record_load ();
  }
  return cluster_record_entry (&record, key)->id;
}

bool
location_read_id (const struct location *location, char id[ID_TEXT])
{
  AUTO (node_status, status) = {};
  const char *found;

  if (!location->is_in_cluster)
    return false;
  /* The record gets the id shortly after the creation. */
  if ((found = recorded_id (location->conf->key))[0] == '\0') {
    free (location_choose (location, &status));
    found = status.volume_id;
  }
  return found[0] != '\0' && snprintf (id, ID_TEXT, "%s", found) > 0;
}

/* -------------------------------------------------------------------- disks */

bool
location_read_room (const struct location *location, int copy, const char *via,
                    uint64_t *free_bytes)
{
  if (location_is_local (location, copy)) {
    CLEANUP_FREE char *file = volume_file (location->volume, location->conf);
    struct free_space here;

    thin_status_renew ();
    if (!free_space_of_path (file, &here))
      return false;
    *free_bytes = here.free_bytes;
    return true;
  }
  AUTO (node_status, status) = {};

  if (via != NULL)
    remote_ask_quietly (via, location->hosts[copy],
                        WORDS ("status", location->volume, "--json"),
                        AS (node_status, &status));
  *free_bytes = status.space.free_bytes;
  return status.space.exists;
}

bool
location_is_empty (const struct location *location, int copy)
{
  if (location_is_local (location, copy)) {
    CLEANUP_FREE char *file = volume_file (location->volume, location->conf);
    CLEANUP_CLOSE int fd = open (file, O_RDONLY | O_CLOEXEC);

    return fd != -1 && lseek (fd, 0, SEEK_DATA) == -1 && errno == ENXIO;
  }
  return copy != -1 &&
    request_run (volume_via (location->conf), location->hosts[copy],
                 REQ_IS_EMPTY, SUBJECT (location->volume)) == EXIT_OK;
}
