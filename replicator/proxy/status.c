/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.c: collects the status of a proxy, and formats it as JSON.
 */
#include <stdio.h>
#include <string.h>

#include "internal.h"
#include "status.h"
#include "base/json-values.h"
#include "base/clock.h"

const char *
proxy_kind_name (enum upstream_kind kind)
{
  static const char *const names[] = {
    [UPSTREAM_PREAD] = "read",      [UPSTREAM_PWRITE] = "write",
    [UPSTREAM_FLUSH] = "flush",     [UPSTREAM_TRIM] = "trim",
    [UPSTREAM_ZERO] = "zero",       [UPSTREAM_CACHE] = "cache",
    [UPSTREAM_EXTENTS] = "extents",
  };

  return names[kind];
}

static void
fill_requests (struct proxy *proxy, struct proxy_status *status)
{
  for (unsigned i = 0; i < UPSTREAM_KINDS; i++) {
    latency_read (&proxy->stats[i].latency, &status->requests[i].latency);
    status->requests[i].bytes = atomic_load (&proxy->stats[i].bytes);
    status->requests[i].errors = atomic_load (&proxy->stats[i].errors);
  }
}

/* The problem stays, because the limit also hides a repair of the path. */
static void
describe_mtu (const struct proxy *proxy, char text[EXPORTNAME_WHY_MAX])
{
  text[0] = '\0';
  for (uint32_t i = 0; i < proxy->config.nodes; i++)
    if (proxy->nodes[i].max_segment != 0)
      snprintf (text, EXPORTNAME_WHY_MAX,
                "large packets vanish on the way from the proxy to %s, so "
                "requests have stalled; the proxy now sends at most %d bytes "
                "in a packet: give all interfaces and switch ports of that "
                "path the same MTU, then reload the proxy",
                proxy->nodes[i].small_path, proxy->nodes[i].max_segment);
}

/* The node of a snapshot's reader need not be the one that serves the volume.
 */
static void
describe_reader (const struct proxy_snapshot *reader, const char *what,
                 char text[EXPORTNAME_WHY_MAX])
{
  const char *uri = reader->proxy->nodes[reader->route.node].uri;

  if (reader->conn == NULL)
    snprintf (text, EXPORTNAME_WHY_MAX,
              "%s at the proxy, and no node with %.80s answers: see the "
              "proxy's log, and duetctl status on both hosts",
              what, reader->name);
  else
    snprintf (text, EXPORTNAME_WHY_MAX,
              "%s at the proxy, because %.*s is late with %.80s: check that "
              "host and its disk",
              what, (int) strcspn (uri, "?"), uri, reader->name);
}

void
proxy_stall_problem (const struct proxy *proxy, char text[EXPORTNAME_WHY_MAX])
{
  const struct proxy_snapshot *reader = snapshots_oldest (proxy);
  uint64_t now_ms = clock_ms ();
  char what[STALLS_TEXT];

  if (reader != NULL &&
      stalls_describe (&(struct stalls){ .slow_ms = proxy->stalls.slow_ms },
                       TAILQ_FIRST (&reader->requests)->began_us / 1000, now_ms,
                       what))
    describe_reader (reader, what, text);
  else if (!stalls_describe (&proxy->stalls, requests_oldest_ms (proxy, now_ms),
                             now_ms, what))
    describe_mtu (proxy, text);
  else if (proxy->state_error != 0 || !TAILQ_EMPTY (&proxy->unsaved))
    snprintf (text, EXPORTNAME_WHY_MAX,
              "%s at the proxy, which has to write its state file: check the "
              "disk of that file, and its free space",
              what);
  else if (!proxy->live)
    snprintf (text, EXPORTNAME_WHY_MAX,
              "%s at the proxy, and no node serves it: see the proxy's log, "
              "and duetctl status on both hosts",
              what);
  else
    snprintf (text, EXPORTNAME_WHY_MAX,
              "%s at the proxy: see duetctl status on both hosts, and check "
              "the network and its MTU on the way to %.*s",
              what, (int) strcspn (proxy->nodes[proxy->session.node].uri, "?"),
              proxy->nodes[proxy->session.node].uri);
}

void
proxy_describe_load (const struct proxy *proxy, char text[EXPORTNAME_WHY_MAX])
{
  static const enum upstream_kind kinds[] = { UPSTREAM_PREAD, UPSTREAM_PWRITE,
                                              UPSTREAM_FLUSH };
  struct latency_counts counts;
  char *at = text;

  for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
    latency_read (&proxy->stats[kinds[i]].latency, &counts);
    at += sprintf (at, "%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",", counts.count,
                   atomic_load (&proxy->stats[kinds[i]].bytes), counts.sum_us);
  }
  sprintf (at, "%" PRIu64,
           inflight_count (proxy->table) > 0 ? clock_us () - proxy->quiet_us
                                             : 0);
}

void
proxy_status (struct proxy *proxy, struct proxy_status *status)
{
  uint32_t i;

  memset (status, 0, sizeof *status);
  proxy_lock (proxy);
  status->node_count = proxy->config.nodes;
  for (i = 0; i < proxy->config.nodes; i++) {
    status->nodes[i].uri = proxy->nodes[i].uri;
    memcpy (status->nodes[i].problem, proxy->nodes[i].logged,
            sizeof status->nodes[i].problem);
  }
  status->state_error = proxy->state_error;
  /* While the proxy replaces its session on purpose, the status still shows a
   * live session, for at most timeout_ms.
   */
  status->live = proxy->live ||
    (proxy->renewed_ms != 0 &&
     clock_ms () < proxy->renewed_ms + proxy->config.timeout_ms);
  status->node = proxy->session.node;
  status->session = proxy->session.number;
  status->connections = proxy->live ? proxy->conn_count : 0;
  status->missing = session_missing_locked (proxy);
  status->client = proxy->state.client;
  status->generation = proxy->last_served.generation;
  status->size_bytes = proxy->info_known ? proxy->info.size_bytes : 0;
  status->turn = proxy->turns.turn;
  status->holder = proxy->holder;
  for (i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_known (&proxy->turns.programs[i]) &&
        proxy->turns.programs[i].fenced)
      status->fenced[status->fenced_count++] = program_is_local (
                                                 proxy->turns.programs[i].id)
        ? (uint32_t) proxy->turns.programs[i].id.pid
        : 0;
  status->reconnects = proxy->sessions > 0 ? proxy->sessions - 1 : 0;
  status->replays = proxy->replays;
  status->write_back = proxy->live && proxy->write_back.file.ring != NULL &&
    proxy->write_back.backlog.mode == EXPORT_WRITE_BACK_GRANTED;
  status->backlog_bytes = proxy->write_back.backlog.bytes;
  status->inflight = inflight_count (proxy->table);
  if (status->inflight > 0)
    status->pause_us = clock_us () - proxy->quiet_us;
  status->longest_pause_us = proxy->longest_pause_us > status->pause_us
    ? proxy->longest_pause_us
    : status->pause_us;
  status->stalls = proxy->stalls.count;
  proxy_stall_problem (proxy, status->stall_problem);
  proxy_unstored_problem (proxy, status->unstored_problem);
  proxy_unlock (proxy);
  status->healthy = status->live && status->stall_problem[0] == '\0' &&
    status->unstored_problem[0] == '\0' && status->state_error == 0 &&
    status->pause_us < proxy->config.timeout_ms * 1000;
  fill_requests (proxy, status);
}

/* ----------------------------------------------------------------- JSON */

static json_t *
nodes_json (const struct proxy_status *status)
{
  json_t *list = json_array ();
  uint32_t i;

  for (i = 0; i < status->node_count; i++)
    json_array_append_new (
      list,
      json_pack ("{s:o, s:b, s:o}", "uri",
                 text_or_null_json (status->nodes[i].uri), "current",
                 (int) (status->live && status->node == i), "problem",
                 text_or_null_json (status->nodes[i].problem)));
  return list;
}

static json_t *
holder_json (const struct proxy_holder *holder)
{
  if (holder->host[0] == '\0')
    return json_null ();
  return json_pack ("{s:s, s:o, s:o}", "host", holder->host, "since",
                    number_json (holder->since), "turn",
                    number_json (holder->turn));
}

static json_t *
fenced_json (const struct proxy_status *status)
{
  json_t *list = json_array ();
  uint32_t i;

  for (i = 0; i < status->fenced_count; i++)
    json_array_append_new (list, number_json (status->fenced[i]));
  return list;
}

static json_t *
requests_json (const struct proxy_status *status)
{
  json_t *requests = json_object ();

  for (unsigned i = 0; i < UPSTREAM_KINDS; i++) {
    const struct latency_counts *counts = &status->requests[i].latency;

    json_object_set_new (
      requests, proxy_kind_name ((enum upstream_kind) i),
      json_pack ("{s:o, s:o, s:o, s:o, s:o, s:o}", "count",
                 number_json (counts->count), "bytes",
                 number_json (status->requests[i].bytes), "errors",
                 number_json (status->requests[i].errors), "p50_us",
                 number_json (latency_counts_quantile (counts, 500)), "p99_us",
                 number_json (latency_counts_quantile (counts, 990)), "max_us",
                 number_json (counts->max_us)));
  }
  return requests;
}

json_t *
proxy_status_json (const struct proxy_status *status)
{
  return json_pack (
    "{s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:{s:o, s:o}, s:o, s:o, s:o,"
    " s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:o, s:o}",
    "healthy", (int) status->healthy, "live", (int) status->live, "nodes",
    nodes_json (status), "state_problem",
    text_or_null_json (status->state_error != 0 ? strerror (status->state_error)
                                                : ""),
    "client", id_json (status->client), "session",
    number_json (status->session), "connections",
    number_json (status->connections), "connections_missing",
    number_json (status->missing), "generation", "epoch",
    number_json (status->generation.epoch), "id",
    id_json (status->generation.id), "size_bytes",
    number_json (status->size_bytes), "turn", number_json (status->turn),
    "holder", holder_json (&status->holder), "fenced", fenced_json (status),
    "reconnects", number_json (status->reconnects), "replays",
    number_json (status->replays), "unanswered", number_json (status->inflight),
    "pause_us", number_json (status->pause_us), "longest_pause_us",
    number_json (status->longest_pause_us), "stall_problem",
    text_or_null_json (status->stall_problem), "requests",
    requests_json (status), "write_back", (int) status->write_back,
    "backlog_bytes", number_json (status->backlog_bytes), "unstored_problem",
    text_or_null_json (status->unstored_problem));
}
