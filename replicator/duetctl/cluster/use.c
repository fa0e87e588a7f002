/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * use.c: "duetctl take --other-host" in a cluster.  The nodes ask etcd which
 * copy is current, so the command only waits until one of them serves.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/status/clients.h"
#include "duetctl/volume/take.h"
#include "exportname.h"
#include "health/node-findings.h"

enum { SERVE_MS = 20000, PROBLEM_MS = 2000, POLL_MS = 100 };

/* A guest can start before this host has followed the record.  Without a
 * quorum, the nodes may still serve.
 */
static void
catch_up (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  AUTO (cluster_record, stored) = cluster_record_load ();
  /* The caller's standard output is for its result. */
  CLEANUP_CLOSE int output = dup (STDOUT_FILENO);

  dup2 (STDERR_FILENO, STDOUT_FILENO);
  if (!cluster_open (&cluster))
    calls_confirm_names (&cluster);
  else if (!schema_equal (AS (cluster_record, &stored),
                          AS (cluster_record, &cluster.record)))
    sync_host (&cluster);
  else
    known_names_save (&cluster.record);
  fflush (stdout);
  dup2 (output, STDOUT_FILENO);
}

/* Just after a host was fenced, its peer still reports that it is in sync. */
static struct node_status
read_status (const char *name, bool doubts_peer)
{
  struct node_status status = find_node_status (name);

  if (!doubts_peer || !status.state.is_in_sync)
    return status;
  node_status_clear (&status);
  CLEANUP_FREE char *path = find_node_current (name, (char[CONF_VOLUME]){ "" });

  return path != NULL ? present_status (path, &(int){ 0 })
                      : node_status_none ();
}

static bool
await_server (const char *name, bool doubts_peer, struct node_status *status)
{
  for (uint64_t began_ms = clock_ms ();; run_sleep_ms (POLL_MS)) {
    node_status_clear (status);
    *status = read_status (name, doubts_peer);
    uint64_t waited_ms = clock_ms () - began_ms;

    if (status->state.is_in_sync ||
        (status->state.is_ready && waited_ms > PROBLEM_MS))
      return true;
    if (waited_ms > SERVE_MS)
      return fail_with (
        false, "%s: no host serves this volume: %s.  See: duetctl list", name,
        status->exists ? REASON_OF (status) : "its nodes do not answer");
  }
}

static int
prepare (const struct takeover_request *request, const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  struct client_query clients = { name, conf, NULL, volume_via (conf),
                                  request->other == OTHER_FENCED };
  struct export_description holder;

  if (request->snapshot != NULL) {
    CLEANUP_FREE char *socket = find_node_current (name,
                                                   (char[CONF_VOLUME]){ "" });

    return socket != NULL
      ? snapshot_check_readable (socket, name, request->snapshot)
      : EXIT_UNREACHABLE;
  }
  if (request->dry_run)
    return EXIT_OK;
  if (request->if_unused && !clients_check_none (&clients))
    return EXIT_REFUSED;
  return request->if_needed && take_is_needed (name)
    ? take_ask (name, EXPORTNAME_TRY, &holder)
    : EXIT_OK;
}

int
use_confirm_name (const char *name)
{
  catch_up ();
  if (!volume_check_exists (name))
    return EXIT_NO_VOLUME;
  return known_names_await (name, clock_ms () + SERVE_MS) ? EXIT_OK
                                                          : EXIT_REFUSED;
}

int
use_confirm_names (struct strings names)
{
  /* Only root can read the keys for etcd. */
  bool must_read = geteuid () == 0;

  vector_foreach (one, names) {
    const char *name = *one;
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

    if (conf == NULL || conf->key == 0)
      continue;
    if (must_read)
      catch_up ();
    must_read = false;
    if (!known_names_await (name, clock_ms ()))
      return EXIT_REFUSED;
  }
  return EXIT_OK;
}

int
use_volume (const struct takeover_request *request, const char *name,
            struct takeover_result *result)
{
  int status = use_confirm_name (name);

  if (status != EXIT_OK)
    return status;
  AUTO (node_status, node) = {};

  status = await_server (name, request->other != OTHER_ONLINE, &node)
    ? prepare (request, name)
    : EXIT_REFUSED;
  if (status == EXIT_OK && !request->dry_run &&
      !files_exists (files_text (PROXY_SOCKET, name)) &&
      !units_start_proxy (name))
    status = EXIT_REFUSED;
  if (status != EXIT_OK || result == NULL)
    return status;
  CLEANUP_FINDINGS struct findings findings = node_findings_list (&node);

  takeover_result_set (
    result,
    &(struct takeover_result){
      .exists = true, .action = "none", .status = node, .problems = findings });
  return EXIT_OK;
}
