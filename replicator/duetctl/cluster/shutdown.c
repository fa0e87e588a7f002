/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * shutdown.c: delays the end of this host's etcd until the peers of its nodes
 * serve alone.  This may be the last moment with a quorum, and a peer that has
 * missed it cannot answer the last writes of its guests.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/run/reach.h"
#include "shutdown.h"

enum { PEERS_MS = 20000, POLL_MS = 100 };

/* Does the peer of this host's stopped node still run, and need etcd? */
static bool
is_peer_waiting (struct cluster *cluster, const json_t *entry)
{
  struct place_generation key = { .members = 0 };

  if (!has_key (entry_hosts (entry), cluster->me))
    return false;
  cluster_read_generation (cluster, text_at (entry, "id"), &key);
  if (key.members != CONF_NODES)
    return false;

  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (
    text_at (entry, "name"));
  const struct conf_node *peer = volume_other_node (conf);
  return peer != NULL && reach_is_open (reach_address (peer), conf->nbd_port);
}

int
shutdown_await_peers (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  uint64_t until_ms = clock_ms () + PEERS_MS;

  if (!cluster_exists ())
    return EXIT_OK;
  if (!cluster_open (&cluster))
    return EXIT_UNREACHABLE;
  object_foreach (key, entry, cluster_volumes (&cluster)) {
    while (clock_ms () < until_ms && is_peer_waiting (&cluster, entry))
      run_sleep_ms (POLL_MS);
    if (clock_ms () >= until_ms)
      return fail_with (EXIT_TIMEOUT,
                        "%s: its other host does not serve alone after %d s.  "
                        "etcd stops nevertheless.",
                        text_at (entry, "name"), PEERS_MS / 1000);
  }
  return EXIT_OK;
}
