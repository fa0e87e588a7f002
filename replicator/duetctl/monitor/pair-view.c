/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-view.c: see pair-view.h.
 */
#include "pair-view.h"

#include <time.h>

#include "duetctl/host/maintenance.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/world-store.h"
#include "duetctl/load/guest-load.h"
#include "duetctl/run/request.h"
#include "health/cluster-view.h"
#include "version.h"

#define NEWS_FILE MONITOR_RUNTIME_FOLDER "/news"

/* The result borrows from the SOURCES and from POOLS, which it fills. */
static struct pair_answer
describe_this_host (const struct world_sources *sources, struct pool_map *pools)
{
  AUTO (strings, names) = pool_list (sources->pair);

  vector_foreach (name, names)
    vector_add (pools,
                pool_measure (sources->pair, *name, "",
                              pool_state_find (sources->probes, *name).state));
  return (struct pair_answer){ .exists = true,
                               .has_time = true,
                               .time_s = (uint64_t) time (NULL),
                               .version = duet_version,
                               .pools = *pools,
                               .findings = sources->findings,
                               .volumes = sources->volumes };
}

void
pair_view_answer (const struct world_sources *sources)
{
  AUTO (pool_map, pools) = {};
  const struct pair_answer answer = describe_this_host (sources, &pools);

  terminal_show_json (AS (pair_answer, &answer));
}

const char *
pair_view_login (const struct volume_conf *pair)
{
  const char *via = conf_value (pair, "peer-via");

  return via != NULL && strcmp (via, "none") != 0 ? via : NULL;
}

/* Adds the ANSWER of HOST to VIEW, as if it were a report in a cluster. */
static void
add_host (struct saved_view *view, const char *host,
          const struct pair_answer *answer,
          const struct maintenance *maintenance)
{
  struct world_host item = {
    .name = lists_copy_text (host),
    .state = lists_copy_text (answer->exists ? "up" : "unknown"),
    .maintenance = maintenance_has_host (maintenance, host)
      ? schema_dump (AS (maintenance, maintenance))
      : NULL,
    .seen_ms = answer->saved_ms,
    .has_age = answer->saved_ms != 0,
  };

  if (answer->exists)
    cluster_view_add_report (&item, answer->version, &answer->pools,
                             &answer->load, answer->time_s);
  vector_add (&view->hosts, item);
  rows_foreach (row, &answer->volumes)
    cluster_view_add_node (view, row->name, host, &row->facts, 0);
}

/* OWN and OTHER are the answers of the two hosts.  If OTHER IS_DUE and missing,
 * that is a finding.
 */
static struct saved_view
build_view (const struct volume_conf *pair, const struct pair_answer *own,
            const struct pair_answer *other, bool is_due)
{
  const struct conf_node *peer = volume_other_node (pair);
  AUTO (maintenance, maintenance) = maintenance_load ();
  struct saved_view view = { .exists = true };

  for (int i = 0; pair != NULL && i < pair->node_count; i++)
    add_host (&view, pair->nodes[i].name, &pair->nodes[i] == peer ? other : own,
              &maintenance);
  if (peer == NULL)
    return view;
  findings_add_all_of_host (&view.monitor, &other->findings, peer->name);
  if (!other->exists && is_due)
    findings_note (&view.findings, FINDING_PEER_NOT_ASKED, peer->name);
  return view;
}

/* If this host's node is stopped or has no link, only the other host's ANSWER
 * can name the node that serves.
 */
static void
add_servers (struct volume_rows *rows, const char *peer,
             const struct pair_answer *answer)
{
  rows_foreach (row, rows) {
    const struct volume_row *there = vector_find (answer->volumes, name,
                                                  row->name);

    if (row->facts.served_by == NULL && !row->facts.is_healthy &&
        there != NULL && there->status.state.is_ready)
      lists_set_text (&row->facts.served_by, peer);
  }
}

void
pair_view_ask (struct world_sources *sources, const char *via)
{
  const struct volume_conf *pair = sources->pair;
  const struct conf_node *peer = volume_other_node (pair);
  AUTO (pool_map, pools) = {};
  struct pair_answer own = {};
  bool asks = peer != NULL && via != NULL &&
    !silent_hosts_have (&sources->silent, peer->name);

  pair_answer_clear (&sources->answer);
  sources->answer.saved_ms = 0;
  if (asks) {
    complain_silence (true);
    request_ask (via, peer, REQ_HEALTH, NO_STRUCT,
                 AS (pair_answer, &sources->answer));
    complain_silence (false);
    add_servers (&sources->volumes, peer->name, &sources->answer);
  }
  if (pair != NULL)
    own = describe_this_host (sources, &pools);
  saved_view_clear (&sources->view);
  sources->view = build_view (pair, &own, &sources->answer, asks);
}

/* ------------------------------------------------------------- for the page */

static bool
has_page (const struct world_sources *sources)
{
  if (sources->pair == NULL || conf_is_cluster (sources->pair))
    return false;
  rows_foreach (row, &sources->volumes)
    if (row->http != NULL)
      return true;
  return overview_page (sources->pair).address[0] != '\0';
}

void
pair_view_keep_answer (const struct world_sources *sources)
{
  if (has_page (sources))
    world_store (WORLD_ANSWER, AS (pair_answer, &sources->answer));
}

void
pair_view_note_news (void)
{
  if (files_exists (MONITOR_RUNTIME_FOLDER))
    files_save_text (NEWS_FILE, "", 0600);
}

bool
pair_view_is_outdated (const struct world_sources *sources)
{
  return has_page (sources) && pair_view_login (sources->pair) != NULL &&
    (unlink (NEWS_FILE) == 0 || !sources->answer.exists ||
     sources->answer.findings.first != NULL);
}

void
pair_view_publish (const struct world_sources *sources,
                   const struct volumes *volumes)
{
  const struct volume_conf *pair = sources->pair;

  if (!has_page (sources) || sources->volumes.at == NULL)
    return;
  AUTO (pool_map, pools) = {};
  struct pair_answer own = describe_this_host (sources, &pools);
  bool is_due = !sources->answer.exists && pair_view_login (pair) != NULL &&
    silent_hosts_find (pair).count == 0;
  AUTO (guest_load, load) = guest_load_measure (pair, volumes,
                                                &sources->volumes);

  own.load = load;
  AUTO (saved_view, view) = build_view (pair, &own, &sources->answer, is_due);

  world_store (WORLD_PAIR, AS (saved_view, &view));
}
