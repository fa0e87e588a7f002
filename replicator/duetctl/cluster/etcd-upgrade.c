/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-upgrade.c: a member restarts only while the others keep the quorum.  The
 * claim keeps other hosts from restarting or replacing theirs meanwhile.
 */
#include "etcd-upgrade.h"

#include "base/clock.h"
#include "cluster.h"
#include "duetctl/etcd/instance.h"
#include "duetctl/host/claim.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/output/outcome.h"
#include "duetctl/output/waiting.h"

enum { START_MS = 60000, POLL_MS = 200 };

/* Returns false after printing an error. */
static bool
check_others (const struct cluster *cluster)
{
  int working = 0;

  vector_foreach (host, cluster->record.hosts)
    working += strcmp (host->id, cluster->me) != 0 &&
      etcd_hosts_is_member (cluster, host->id) &&
      !maintenance_has_host (&cluster->record.maintenance, host->name) &&
      etcd_hosts_is_working (cluster, host->id);
  return working >= INSTANCE_MEMBERS - 1 ||
    fail_with (false,
               "etcd is not restarted, because another member is down or in "
               "maintenance.  When duetctl health shows no problem, run this "
               "command again.");
}

static int
restart_member (const struct cluster *cluster, const char *unit)
{
  uint64_t until_ms = clock_ms () + START_MS;

  outcome_note (true);
  waiting_set_step ("restarting etcd");
  if (run_program (WORDS ("systemctl", "restart", unit)) == 0)
    for (; clock_ms () < until_ms; run_sleep_ms (POLL_MS))
      if (etcd_hosts_is_back (cluster)) {
        printf ("etcd runs the installed version\n");
        return EXIT_OK;
      }
  return fail_with (EXIT_TIMEOUT,
                    "etcd does not answer after its restart: journalctl -u %s "
                    "shows why.  Upgrade no other host until it does.",
                    unit);
}

/* Returns the unit of this host's member, if it runs a replaced program. */
static char *
find_outdated_unit (char unit[PATH_MAX])
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  struct instance instance;

  if (!conf_is_cluster (pair) ||
      !instance_read (conf_value (pair, "etcd-ca"), &instance))
    return NULL;
  files_format (unit, "duet-witness-%s.service", instance.id);
  return unit_state_is_replaced (unit) ? unit : NULL;
}

bool
etcd_upgrade_is_due (void)
{
  return find_outdated_unit ((char[PATH_MAX]){ "" }) != NULL;
}

int
etcd_upgrade_member (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  char unit[PATH_MAX];

  if (find_outdated_unit (unit) == NULL)
    return EXIT_OK;
  if (!cluster_connect (&cluster, conf_files_read_pair (), NULL))
    return EXIT_REFUSED;
  CLEANUP_CLOSE int lock = claim_take (
    &(struct claim){ PAIR_NAME, cluster.pair, volume_via (cluster.pair) });

  return lock != -1 && cluster_read (&cluster) && check_others (&cluster)
    ? restart_member (&cluster, unit)
    : EXIT_REFUSED;
}

/* A node that serves alone needs the witness, and so does one whose peer is
 * about to shut down.
 */
static bool
can_spare_witness (const struct volume_conf *pair)
{
  CLEANUP_VOLUMES struct volumes volumes = {};
  AUTO (maintenance, maintenance) = maintenance_load ();
  bool can = volumes_list (&volumes);

  for (int i = 0; i < pair->node_count; i++)
    can &= !maintenance_has_host (&maintenance, pair->nodes[i].name);
  for (size_t i = 0; i < volumes.count && can; i++) {
    const struct volume *volume = &volumes.list[i];
    AUTO (node_status, node) = volume_ask_status (volume->name, volume->conf);

    can = node.state.is_in_sync || !node.arbiter.is_etcd;
  }
  return can;
}

int
etcd_upgrade_witness (const struct volume_conf *pair)
{
  struct instance witness;
  bool was_outdated;

  if (conf_is_cluster (pair) ||
      !instance_read (conf_value (pair, "etcd-ca"), &witness))
    return EXIT_OK;
  bool may_restart = can_spare_witness (pair);

  waiting_set_step ("upgrading the witness");
  /* Only the host that has installed it needs a login there. */
  if (!instance_upgrade (&witness, may_restart, &was_outdated))
    return fail_with (EXIT_OK,
                      "the witness on %s may still run an older etcd.  Check "
                      "that it works: duetctl witness",
                      witness.destination);
  if (!was_outdated)
    return EXIT_OK;
  if (!may_restart)
    return fail_with (EXIT_REFUSED,
                      "the witness is not restarted, because a volume is not "
                      "in sync, or a host is in maintenance.");
  outcome_note (true);
  printf ("The witness runs the installed etcd.\n");
  return EXIT_OK;
}
