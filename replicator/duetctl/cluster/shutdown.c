/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * shutdown.c: orders the end of this host's nodes and etcd with the other
 * hosts.  decide/downtime.h chooses between two ways:
 *
 * If another host continues, the nodes stop first.  etcd stays until their
 * peers serve alone, because this may be the last moment with a quorum.
 *
 * If all hosts shut down, etcd stops first, after the last guest.  No node can
 * then begin to serve alone.  So both copies stay current, and either one is
 * enough for the next boot.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/run/reach.h"
#include "net/probe.h"
#include "net/time-limits.h"
#include "shutdown.h"
#include "duetctl/host/world-store.h"

enum {
  HOSTS_POLL_MS = 1000,
  PEERS_POLL_MS = 100,
  REPORT_MS = 10000,
  SYSTEMCTL_MS = 30000,
  OTHERS_MS = 20000, /* for a step of other hosts that is due at once */
};

/* --------------------------------------------------------- before the nodes */

/* systemd stops each proxy after the guests. */
static bool
have_guests_stopped (void)
{
  CLEANUP_FREE char *jobs = run_capture (
    WORDS ("systemctl", "list-jobs", "--full", "duetproxy@*.service"), "",
    false, SYSTEMCTL_MS);

  return jobs != NULL && strstr (jobs, "duetproxy@") == NULL;
}

static bool
report_shutdown (struct cluster *cluster, bool guests_stopped)
{
  struct reported_shutdown state = { true, guests_stopped };
  CLEANUP_CLOSE int lock = sync_lock ();

  if (lock == -1)
    return false;
  if (!world_store (WORLD_SHUTDOWN, AS (reported_shutdown, &state)))
    return false;
  return report_send (cluster);
}

/* Returns false if etcd has stopped.  That is expected, so it prints no error.
 * One failed read can also mean that the leader has left.
 */
static bool
read_again (struct cluster *cluster)
{
  bool good = false;

  complain_silence (true);
  for (int i = 0; i < 2 && !good; i++) {
    run_sleep_ms (HOSTS_POLL_MS);
    good = cluster_read (cluster);
  }
  complain_silence (false);
  return good;
}

/* sshd stops early in a shutdown, so a closed port counts too. */
static bool
is_on (const struct conf_node *node)
{
  if (node == NULL)
    return false;
  struct probe ssh = { .address = reach_address (node),
                       .port = reach_ssh_port (record_find_name (node->name)) };

  probe_all (&ssh, 1, LIMIT_PROBE_SSH_MS);
  return ssh.answer != PROBE_SILENT;
}

/* A host without a report can still have guests, if its duet is older, or if it
 * has stopped waiting.
 */
static struct downtime_hosts
count_hosts (const struct cluster *cluster)
{
  struct downtime_hosts hosts = { .running = 0 };

  vector_foreach (host, cluster->record.hosts) {
    const struct report *report = cluster_report_of (cluster, host->id);

    if (report->shutdown.exists)
      hosts.stopping_guests += !report->shutdown.has_stopped_guests;
    else if (report->exists || is_on (calls_node (cluster, host->id)))
      hosts.running++;
  }
  return hosts;
}

static int
stop_etcd_first (struct cluster *cluster)
{
  printf ("All hosts shut down, and their guests have stopped.  etcd stops "
          "first, so that all copies stay current.\n");
  /* A host that misses the last report needs longer to notice etcd's end. */
  run_sleep_ms (2 * HOSTS_POLL_MS);
  /* The unit's own stop job waits for the nodes, and prevents a restart. */
  if (run_limited (WORDS ("systemctl", "kill", "--kill-who=main",
                          "duet-witness-*.service"),
                   RUN_ERRORS, SYSTEMCTL_MS) != 0)
    complain ("warning: the etcd of this host was not stopped.");
  uint64_t until_ms = clock_ms () + OTHERS_MS;

  while (read_again (cluster))
    if (clock_ms () >= until_ms)
      return fail_with (EXIT_TIMEOUT,
                        "etcd still runs on other hosts, so the copies of this "
                        "host may become outdated.  At the next boot, start "
                        "all hosts.");
  return EXIT_OK;
}

int
shutdown_await_hosts (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  uint64_t began_ms = clock_ms (), report_ms = 0;
  bool guests_stopped = false;

  setlinebuf (stdout);
  if (!cluster_exists ())
    return EXIT_OK;
  if (!cluster_open (&cluster))
    return EXIT_UNREACHABLE;
  bool is_planned = maintenance_has_host (
    &cluster.record.maintenance, cluster_host_name (&cluster, cluster.me));

  printf ("Waiting for the guests of all hosts that shut down.\n");
  do {
    if (!guests_stopped && have_guests_stopped ()) {
      guests_stopped = true;
      report_ms = 0;
    }
    if (clock_ms () >= report_ms) {
      if (!report_shutdown (&cluster, guests_stopped))
        return EXIT_UNREACHABLE;
      report_ms = clock_ms () + REPORT_MS;
    }
    switch (downtime_next_step (count_hosts (&cluster), is_planned,
                                clock_ms () - began_ms)) {
    case DOWNTIME_WAIT: break;
    case DOWNTIME_NODES_FIRST: return EXIT_OK;
    case DOWNTIME_ETCD_FIRST: return stop_etcd_first (&cluster);
    }
  } while (read_again (&cluster));
  return EXIT_OK;
}

/* -------------------------------------------------------------- before etcd */

static bool
is_leaving (const struct cluster *cluster, const char *host)
{
  return strcmp (host, cluster->me) == 0 ||
    cluster_report_of (cluster, host)->shutdown.has_stopped_guests;
}

/* Does a node of the volume ENTRY lose its peer, and still need etcd? */
static bool
is_peer_waiting (struct cluster *cluster, const struct cluster_entry *entry)
{
  struct place_generation key = { .members = 0 };
  const struct conf_node *peer = NULL;
  int leaving = 0;

  vector_foreach (host, entry->hosts) {
    if (is_leaving (cluster, host->key))
      leaving++;
    else
      peer = calls_node (cluster, host->key);
  }
  if (leaving == 0 || peer == NULL)
    return false;
  cluster_read_generation (cluster, entry->id, &key);
  if (key.members != CONF_NODES)
    return false;

  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (entry->name);
  return conf != NULL && reach_is_open (reach_address (peer), conf->nbd_port);
}

int
shutdown_await_peers (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  uint64_t until_ms = clock_ms () + OTHERS_MS;

  if (!cluster_exists ())
    return EXIT_OK;
  if (!cluster_open (&cluster))
    return EXIT_UNREACHABLE;
  vector_foreach (entry, cluster.record.volumes) {
    while (clock_ms () < until_ms && is_peer_waiting (&cluster, entry))
      run_sleep_ms (PEERS_POLL_MS);
    if (clock_ms () >= until_ms)
      return fail_with (EXIT_TIMEOUT,
                        "%s: its other host does not serve alone after %d s.  "
                        "etcd stops nevertheless.",
                        entry->name, OTHERS_MS / 1000);
  }
  return EXIT_OK;
}
