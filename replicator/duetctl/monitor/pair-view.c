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
#include "duetctl/record/typed.h"
#include "health/cluster-view.h"
#include "version.h"

#define NEWS_FILE MONITOR_RUNTIME_FOLDER "/news"

static json_t *
describe_this_host (const struct world_sources *sources)
{
  json_auto_t *names = pool_list (sources->pair);
  json_t *pools = json_object ();

  list_foreach (name, names)
    json_object_set_new (
      pools, json_string_value (name),
      pool_measure (sources->pair, json_string_value (name), ""));
  return json_pack ("{s:I, s:s, s:o, s:o, s:o}", "time_s",
                    (json_int_t) time (NULL), "version", duet_version, "pools",
                    pools, "problems", findings_json (&sources->findings),
                    "volumes", rows_json (&sources->volumes));
}

void
pair_view_answer (const struct world_sources *sources)
{
  json_auto_t *answer = describe_this_host (sources);

  terminal_show_json (answer);
}

static bool
has_login (const struct volume_conf *pair)
{
  const char *via = conf_value (pair, "peer-via");

  return via != NULL && strcmp (via, "none") != 0;
}

/* Adds the ANSWER of HOST to VIEW, as if it were a report in a cluster. */
static void
add_host (json_t *view, const char *host, const json_t *answer,
          const struct maintenance *maintenance)
{
  json_array_append_new (
    child_at (view, "hosts", json_array ()),
    json_pack ("{s:s, s:s, s:o*}", "host", host, "state",
               answer != NULL ? "up" : "unknown", "maintenance",
               maintenance_has_host_typed (maintenance, host)
                 ? schema_render (AS (maintenance, maintenance))
                 : NULL));
  json_object_set (child_at (view, "pools", json_object ()), host,
                   typed_report (answer).pools);
  cluster_view_add_system (view, host, answer);
  list_foreach (entry, typed_report (answer).volumes)
    cluster_view_add_node (view, listed_volume (entry).name, host, entry);
}

/* OWN and OTHER are the answers of the two hosts.  OTHER may be NULL. */
static json_t *
build_view (const struct volume_conf *pair, const json_t *own,
            const json_t *other, const struct silent_hosts *silent)
{
  const struct conf_node *peer = volume_other_node (pair);
  AUTO (maintenance, maintenance) = maintenance_load_typed ();
  CLEANUP_FINDINGS struct findings of_pair = { NULL }, of_peer = { NULL };
  json_t *view = json_object ();

  for (int i = 0; pair != NULL && i < pair->node_count; i++)
    add_host (view, pair->nodes[i].name, &pair->nodes[i] == peer ? other : own,
              &maintenance);
  if (peer == NULL)
    return view;
  findings_json_merge (&of_peer, typed_report (other).problems, peer->name);
  if (other == NULL && has_login (pair) &&
      !silent_hosts_have (silent, peer->name))
    findings_note (&of_pair, FINDING_PEER_NOT_ASKED, peer->name);
  json_object_set_new (view, "problems", findings_json (&of_pair));
  json_object_set_new (view, "monitor", findings_json (&of_peer));
  return view;
}

/* If this host's node is stopped or has no link, only the other host's ANSWER
 * can name the node that serves.
 */
static void
add_servers (struct volume_rows *rows, const char *peer, const json_t *answer)
{
  rows_foreach (row, rows)
    if (row->facts.served_by == NULL && !row->facts.is_healthy &&
        node_state_of (
          listed_find_volume (typed_report (answer).volumes, row->name))
          .is_ready)
      row->facts.served_by = rows_keep (row, peer);
}

void
pair_view_ask (struct world_sources *sources)
{
  const struct silent_hosts *silent = &sources->silent;
  const struct volume_conf *pair = sources->pair;
  const struct conf_node *peer = volume_other_node (pair);

  if (peer != NULL && has_login (pair) &&
      !silent_hosts_have (silent, peer->name)) {
    complain_silence (true);
    sources->answer = remote_ask_quietly (conf_value (pair, "peer-via"), peer,
                                          WORDS ("health", "--second"));
    complain_silence (false);
    add_servers (&sources->volumes, peer->name, sources->answer);
  }
  json_auto_t *own = pair != NULL ? describe_this_host (sources) : NULL;

  sources->view = build_view (pair, own, sources->answer, silent);
}

/* ------------------------------------------------------------- for the page */

static bool
has_page (const struct volume_conf *pair)
{
  return pair != NULL && !conf_is_cluster (pair) &&
    overview_page (pair).address[0] != '\0';
}

void
pair_view_keep_answer (const struct world_sources *sources)
{
  if (has_page (sources->pair))
    world_store (WORLD_ANSWER, sources->answer);
}

/* Returns NULL if there is none.  Its clock has gone on since it came. */
static json_t *
load_answer (void)
{
  json_auto_t *file = world_file_read ();
  json_t *answer = json_incref (world_file_part (file, WORLD_ANSWER));

  set_number (answer, "time_s",
              typed_report (answer).time_s +
                world_file_age_ms (file, WORLD_ANSWER) / 1000);
  return answer;
}

void
pair_view_note_news (void)
{
  if (files_exists (MONITOR_RUNTIME_FOLDER))
    files_save_text (NEWS_FILE, "", 0600);
}

bool
pair_view_is_outdated (const struct volume_conf *pair)
{
  if (!has_page (pair) || !has_login (pair))
    return false;
  json_auto_t *answer = load_answer ();

  return unlink (NEWS_FILE) == 0 || answer == NULL ||
    json_array_size (typed_report (answer).problems) > 0;
}

void
pair_view_publish (const struct world_sources *sources,
                   const struct volumes *volumes)
{
  const struct volume_conf *pair = sources->pair;

  if (!has_page (pair) || sources->volumes.list == NULL)
    return;
  json_auto_t *own = describe_this_host (sources);
  json_auto_t *other = load_answer ();
  struct silent_hosts silent = silent_hosts_find (
    other == NULL && has_login (pair) ? pair : NULL);

  json_object_set_new (own, "load",
                       guest_load_measure (pair, volumes, &sources->volumes));
  json_auto_t *view = build_view (pair, own, other, &silent);

  world_store (WORLD_PAIR, view);
}
