/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-http.c: the web page, metrics, status and health of a node.  The names
 * of the metrics must not change; docs/metrics.md lists them.  Each answer is
 * created from the present state of the engine.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "conf/parameters.h"
#include "control/commands.h"
#include "engine.h"
#include "history.h"
#include "http/http.h"
#include "http/metrics.h"
#include "node-http.h"
#include "page.h"
#include "control/status.h"
#include "version.h"
#include "base/schema-json.h"
#include "health/list-metrics.h"
#include "health/overview.h"
#include "base/json-lists.h"
#include "base/json-values.h"

struct node_http {
  struct engine *engine;
  struct http *http;
  struct history *history; /* only the server's thread uses it */
};

/* -------------------------------------------------------------- metrics */

/* Writes 1 for STATE and 0 for each other state, or 0 for all if it is not
 * KNOWN.
 */
static void
put_state (struct metrics *m, const char *name, const char *help, bool known,
           enum core_state state)
{
  metrics_family (m, METRICS_GAUGE, name, help);
  for (enum core_state s = 0; s < CORE_STATE_COUNT; s++)
    metrics_number (m, known && s == state, "state", core_state_name (s), NULL);
}

/* Formats an id.  The id 0 means that there is none. */
static const char *
id_or_nothing (uint64_t id, char text[ID_TEXT])
{
  return id != 0 ? id_text (id, text) : "";
}

static unsigned
members_of (const struct gen_record *record)
{
  return record->history_count == 0 ? 0 : record->both ? 2 : 1;
}

static void
put_node (struct metrics *m, const struct engine_status *status)
{
  const struct core_view *view = &status->view;
  const struct gen_record *record = &view->record;
  char volume[20], node[20], peer[20];

  metrics_family (m, METRICS_INFO, "duet_build_info", "The version of duet.");
  metrics_number (m, 1, "version", duet_version, NULL);
  metrics_family (m, METRICS_INFO, "duet_node_info",
                  "Ids and settings of this node, as labels.");
  metrics_number (m, 1, "volume", id_or_nothing (record->volume, volume),
                  "node", id_or_nothing (record->node, node), "peer",
                  id_or_nothing (record->peer, peer), "peer_address",
                  status->peer_address, "arbiter",
                  status->arbiter == ARBITER_ETCD ? "etcd" : "client", "tls",
                  status->tls != NULL ? status->tls : "none", NULL);
  put_state (m, "duet_state", "1 for the state of this node.", true,
             view->state);
  put_state (m, "duet_peer_state", "1 for the state of the peer, if known.",
             view->peer_state != STATE_WAITING, view->peer_state);
  metrics_gauge (m, "duet_healthy", "1 when this node needs no attention.",
                 status->healthy);
  metrics_gauge (m, "duet_serving",
                 "1 while clients' requests are carried out.", view->serving);
  metrics_gauge (m, "duet_link_up", "1 while the peer is connected.",
                 view->linked);
  metrics_gauge (m, "duet_members",
                 "Nodes that must hold every acknowledged write.",
                 members_of (record));
  metrics_gauge (m, "duet_generation_epoch", "Epoch of the generation.",
                 gen_current (record).epoch);
  metrics_gauge (m, "duet_size_bytes", "Size of the volume.", record->size);
}

static void
put_paths (struct metrics *m, const struct engine_status *status)
{
  const struct engine_path *paths = status->paths;

  if (status->path_count == 0)
    return;
  metrics_family (m, METRICS_GAUGE, "duet_path_up",
                  "0 if the peer cannot be reached at this address.");
  for (size_t i = 0; i < status->path_count; i++)
    metrics_number (m, paths[i].state != PATHS_DOWN, "address",
                    paths[i].address, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_path_current",
                  "1 while the link uses this address of the peer.");
  for (size_t i = 0; i < status->path_count; i++)
    metrics_number (m, paths[i].current, "address", paths[i].address, NULL);
}

/* The client that holds the volume, with clients=one. */
static void
put_holder (struct metrics *m, const struct gen_holder *holder)
{
  if (holder->host[0] == '\0')
    return;
  metrics_family (m, METRICS_GAUGE, "duet_holder_timestamp_seconds",
                  "When this host took the volume over.");
  metrics_number (m, holder->since_s, "host", holder->host, "fenced",
                  holder->fenced, NULL);
}

static void
put_copies (struct metrics *m, const struct engine_status *status)
{
  const struct core_view *view = &status->view;
  uint64_t total = view->resyncing ? view->resync_total_bytes : 0;
  uint64_t left = view->dirty_bytes < total ? view->dirty_bytes : total;

  metrics_gauge (m, "duet_dirty_bytes",
                 "Bytes that may differ between the two copies.",
                 view->dirty_bytes);
  metrics_gauge (m, "duet_resync_active",
                 "1 while the peer is brought up to date.", view->resyncing);
  metrics_gauge (m, "duet_resync_waiting",
                 "1 while the resync waits for other resyncs of this host.",
                 status->resync_waits);
  metrics_gauge (m, "duet_resync_done_bytes",
                 "Bytes that the running resync has finished.", total - left);
  metrics_gauge (m, "duet_resync_total_bytes",
                 "Bytes that the running resync had to process at its start.",
                 total);
  metrics_gauge (m, "duet_snapshots", "Snapshots at this node.",
                 status->snapshots);
  metrics_gauge (m, "duet_snapshots_lost",
                 "Snapshots of this node that are lost.",
                 status->snapshots_lost);
  metrics_gauge (m, "duet_snapshots_one_copy",
                 "Snapshots that only one of the two nodes has.",
                 status->snapshots_single);
  metrics_gauge (m, "duet_snapshot_bytes",
                 "Disk space used by this node's snapshots.",
                 status->snapshot_bytes);
  metrics_gauge (m, "duet_diverged",
                 "1 when the copies have diverged (split "
                 "brain).",
                 view->diverged);
  metrics_gauge (m, "duet_verify_active", "1 while both copies are compared.",
                 view->verify.active);
  metrics_gauge (m, "duet_verify_checked_bytes",
                 "Bytes compared by the running or last verify.",
                 view->verify.checked_bytes);
  metrics_gauge (m, "duet_verify_different_bytes",
                 "Bytes found to differ by the running or "
                 "last verify.",
                 view->verify.different_bytes);
  metrics_gauge (m, "duet_unrepaired_bytes",
                 "Bytes found to differ by a verify and not repaired since.",
                 view->record.compared.different_bytes);
  metrics_gauge (m, "duet_unreadable_bytes",
                 "Bytes of this node's copy that cannot be read.",
                 status->unreadable.bytes);
  metrics_counter (m, "duet_unreadable_rewritten_total",
                   "Blocks that could not be read and were rewritten.",
                   status->unreadable.rewritten_blocks);
  metrics_gauge (m, "duet_checksums_on", "1 if this copy has checksums.",
                 status->checksums.off_why == NULL);
  metrics_gauge (m, "duet_checksums_uncovered_bytes",
                 "Data that waits for its checksums, at most.",
                 status->checksums.uncovered_bytes);
  metrics_counter (
    m, "duet_checksum_errors_total",
    "Repaired blocks and pieces of snapshots that failed their checksum.",
    status->checksums.repaired_blocks + status->wrong_pieces);
  if (view->record.compared.whole_s != 0)
    metrics_gauge (m, "duet_compared_timestamp_seconds",
                   "When both copies were last compared as a whole.",
                   view->record.compared.whole_s);
  if (status->disk_bytes == 0)
    return;
  metrics_gauge (m, "duet_data_used_bytes", "Disk space used by the data file.",
                 status->used_bytes);
  metrics_gauge (m, "duet_data_free_bytes",
                 "Free space in the data file's file system.",
                 status->free_bytes);
  metrics_gauge (m, "duet_data_disk_bytes",
                 "Size of the data file's file system.", status->disk_bytes);
}

/* Writes the value at KEY of each mirror. */
static void
put_mirror_values (struct metrics *m, const json_t *mirrors, const char *key,
                   const char *name, const char *help)
{
  const json_t *mirror;
  size_t i;

  if (json_array_size (mirrors) > 0)
    metrics_family (m, METRICS_GAUGE, name, help);
  json_array_foreach (mirrors, i, mirror) {
    const json_t *value = json_object_get (mirror, key);

    metrics_number (
      m, json_is_true (value) ? 1 : (uint64_t) json_integer_value (value),
      "mirror", json_string_value (json_object_get (mirror, "mirror")), NULL);
  }
}

static void
put_problems (struct metrics *m, const struct engine_status *status)
{
  AUTO (saved_monitor, monitor) = {};
  json_t *json = status_json (status);
  const json_t *mirrors = json_object_get (json, "mirrors");

  metrics_gauge (m, "duet_problems", "Problems that duetctl status lists.",
                 json_array_size (json_object_get (json, "problems")));
  world_file_load (WORLD_MONITOR, AS (saved_monitor, &monitor));
  if (monitor.exists)
    metrics_gauge (m, "duet_host_problems",
                   "Problems of this host at the last duetctl monitor.",
                   monitor.causes);
  put_mirror_values (m, mirrors, "age_s", "duet_mirror_age_seconds",
                     "Age of the newest restore point at the mirror.");
  put_mirror_values (m, mirrors, "late", "duet_mirror_late",
                     "1 when the mirror is older than its interval allows.");
  put_mirror_values (m, mirrors, "left_bytes", "duet_mirror_left_bytes",
                     "Bytes that the running round still has to process.");
  json_decref (json);
}

static void
put_requests (struct metrics *m, const struct engine_status *status,
              const struct engine_histograms *histograms)
{
  enum engine_kind kind;

  metrics_family (m, METRICS_HISTOGRAM, "duet_request_duration_seconds",
                  "Time from a request's arrival to its answer.");
  for (kind = 0; kind < ENGINE_KINDS; kind++)
    metrics_durations (m, &histograms->requests[kind], "kind",
                       engine_kind_name (kind), NULL);
  metrics_family (m, METRICS_COUNTER, "duet_request_bytes_total",
                  "Bytes of requests answered without an error.");
  for (kind = 0; kind < ENGINE_KINDS; kind++)
    metrics_number (m, status->requests[kind].bytes, "kind",
                    engine_kind_name (kind), NULL);
  metrics_family (m, METRICS_COUNTER, "duet_request_errors_total",
                  "Requests answered with an error.");
  for (kind = 0; kind < ENGINE_KINDS; kind++)
    metrics_number (m, status->requests[kind].errors, "kind",
                    engine_kind_name (kind), NULL);
  metrics_gauge (m, "duet_requests_in_flight", "Client requests in progress.",
                 status->view.requests);
  metrics_gauge (m, "duet_stalled", "1 while requests wait too long.",
                 status->stalled);
  metrics_counter (m, "duet_stalls_total",
                   "Periods in which a request waited for seconds.",
                   status->stalls);
  metrics_gauge (m, "duet_connections", "Open NBD connections of clients.",
                 status->view.conns);
}

static void
put_pair (struct metrics *m, const char *name, const char *help, uint64_t sent,
          uint64_t received)
{
  metrics_family (m, METRICS_COUNTER, name, help);
  metrics_number (m, sent, "direction", "sent", NULL);
  metrics_number (m, received, "direction", "received", NULL);
}

static void
put_disk_and_link (struct metrics *m, const struct engine_status *status,
                   const struct engine_histograms *histograms)
{
  const struct core_view *view = &status->view;

  metrics_counter (m, "duet_fdatasyncs_total",
                   "fdatasync calls on the data file.", status->fdatasyncs);
  metrics_family (m, METRICS_HISTOGRAM, "duet_fdatasync_duration_seconds",
                  "How long an fdatasync took.");
  metrics_durations (m, &histograms->sync, NULL);
  metrics_family (m, METRICS_HISTOGRAM, "duet_fdatasync_group_size",
                  "Requests and frames that an fdatasync made durable.");
  metrics_numbers (m, &histograms->sync_group, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_disk_late_seconds",
                  "Age of a disk operation that exceeds dead=, else 0.");
  metrics_seconds (m, view->disk_late_ms * 1000, NULL);
  metrics_family (m, METRICS_GAUGE, "duet_link_queue_seconds",
                  "How long the oldest write that clients wait for has been "
                  "on its way to the peer.");
  metrics_seconds (m, view->queue_ms * 1000, NULL);
  metrics_family (m, METRICS_HISTOGRAM, "duet_link_rtt_seconds",
                  "Round trip time of pings to the peer.");
  metrics_durations (m, &histograms->rtt, NULL);
  put_pair (m, "duet_link_bytes_total",
            "Bytes over the link, without TLS overhead.", status->bytes_sent,
            status->bytes_received);
  put_pair (m, "duet_link_frames_total", "Frames over the link.",
            status->frames_sent, status->frames_received);
  put_pair (m, "duet_link_system_calls_total",
            "System calls that sent or received on the "
            "link.",
            status->link_sends, status->link_receives);
  if (status->arbiter != ARBITER_ETCD)
    return;
  metrics_gauge (m, "duet_arbiter_reached",
                 "1 when etcd answered the last time.", view->arbiter_reached);
  metrics_gauge (m, "duet_arbiter_writable",
                 "1 when etcd would accept a write: a node could take over.",
                 status->arbiter_writable);
  metrics_family (m, METRICS_GAUGE, "duet_lease_left_seconds",
                  "Time until the primary's lease expires.");
  metrics_seconds (m, view->lease_left_ms * 1000, NULL);
}

static void
on_metrics (struct node_http *node, const struct http_request *request,
            struct http_answer *answer)
{
  struct engine_histograms *histograms = malloc (sizeof *histograms);
  struct metrics *m = metrics_new (request->openmetrics);
  struct engine_status status;
  size_t length = 0;
  char *text = NULL;

  if (histograms != NULL && m != NULL) {
    engine_status (node->engine, &status);
    engine_histograms (node->engine, histograms);
    put_node (m, &status);
    put_paths (m, &status);
    put_holder (m, &status.view.record.holder);
    put_copies (m, &status);
    put_problems (m, &status);
    put_requests (m, &status, histograms);
    put_disk_and_link (m, &status, histograms);
    metrics_counter (m, "duet_events_total",
                     "Events since the start, as shown by duetctl events.",
                     status.events);
    metrics_process (m);
  }
  if (m != NULL)
    text = metrics_end (m, &length);
  if (histograms == NULL) {
    free (text);
    text = NULL;
  }
  free (histograms);
  http_say (answer, metrics_content_type (request->openmetrics), text, length);
}

/* ----------------------------------------------------------------- JSON */

/* Answers REQUEST as the control socket does, and frees REQUEST. */
static void
say_command (struct node_http *node, json_t *request,
             struct http_answer *answer)
{
  http_json (answer, commands_answer (node->engine, request));
  json_decref (request);
}

/* These run in their own threads, because other nodes may be slow. */
static void
say_judged (struct http_answer *answer, int stop, struct overview *overview,
            struct schema_ref part)
{
  char error[CONF_ERROR] = "out of memory";

  http_json (answer,
             overview_read (overview, stop, error)
               ? schema_render (part)
               : json_pack ("{s:s}", "error", error));
}

static void
say_volumes (struct http_answer *answer, int stop)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();

  say_judged (answer, stop, &overview, AS (volume_rows, &overview.list));
}

static void
say_causes (struct http_answer *answer, int stop)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();

  say_judged (answer, stop, &overview,
              (struct schema_ref){ &overview_causes_schema, &overview });
}

/* These metrics have their own path, so that not every node repeats them. */
static void
say_volume_metrics (struct http_answer *answer, int stop)
{
  char error[CONF_ERROR] = "out of memory", *text = NULL;
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  size_t length = 0;

  if (!overview_read (&overview, stop, error)) {
    http_line (answer, 503, "%s", error);
    return;
  }
  struct metrics *m = metrics_new (false);

  if (m != NULL) {
    list_metrics_of_volumes (m, &overview.list);
    text = metrics_end (m, &length);
  }
  http_say (answer, metrics_content_type (false), text, length);
}

/* --------------------------------------------------------------- others */

static void
on_health (struct node_http *node, struct http_answer *answer)
{
  struct engine_status status;

  engine_status (node->engine, &status);
  http_line (answer, status.healthy ? 200 : 503, "%s: %s",
             core_state_name (status.view.state), status.reason);
}

static void
on_request (void *opaque, const struct http_request *request,
            struct http_answer *answer)
{
  struct node_http *node = opaque;
  const char *path = request->path;

  if (strcmp (path, "/") == 0)
    *answer = (struct http_answer){
      .status = 200,
      .type = "text/html; charset=utf-8",
      .policy = page_policy,
      .constant = (const char *) page_html,
      .length = page_length,
    };
  else if (strcmp (path, "/metrics") == 0)
    on_metrics (node, request, answer);
  else if (strcmp (path, "/healthz") == 0)
    on_health (node, answer);
  else if (strcmp (path, "/status.json") == 0)
    say_command (node, json_pack ("{s:s}", "command", "status"), answer);
  else if (strcmp (path, "/events.json") == 0)
    say_command (node,
                 json_pack ("{s:s, s:I}", "command", "events", "after",
                            (json_int_t) request->after),
                 answer);
  else if (strcmp (path, "/volumes.json") == 0)
    answer->later = say_volumes;
  else if (strcmp (path, "/volumes/metrics") == 0)
    answer->later = say_volume_metrics;
  else if (strcmp (path, "/host.json") == 0)
    answer->later = say_causes;
  else if (strcmp (path, "/history.json") == 0)
    http_json (answer, history_json (node->history, request->after));
}

static void
on_tick (void *opaque)
{
  struct node_http *node = opaque;

  history_look (node->history, node->engine);
}

struct node_http *
node_http_new (const char *address, bool expose, char *error, size_t error_size)
{
  struct node_http *node = calloc (1, sizeof *node);
  struct http_config config = {
    .address = address,
    .expose = expose,
    .password_file = parameters_password_file (),
    .answer = on_request,
    .tick = on_tick,
    .opaque = node,
  };

  snprintf (error, error_size, "http=%s: out of memory", address);
  if (node == NULL)
    return NULL;
  node->history = history_new ();
  if (node->history != NULL)
    node->http = http_new (&config, error, error_size);
  if (node->http != NULL)
    return node;
  node_http_free (node);
  return NULL;
}

int
node_http_start (struct node_http *node, struct engine *engine)
{
  node->engine = engine;
  /* The history begins with the start of the node. */
  history_look (node->history, engine);
  return http_start (node->http);
}

void
node_http_stop (struct node_http *node)
{
  http_stop (node->http);
}

void
node_http_free (struct node_http *node)
{
  if (node == NULL)
    return;
  http_free (node->http);
  history_free (node->history);
  free (node);
}
