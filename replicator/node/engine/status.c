/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.c: a node's statistics, its export description, and the reason for its
 * state.  The engine adds details such as sizes and addresses to the core's
 * reason.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "internal.h"
#include "exportname.h"
#include "base/clock.h"
#include "base/problem-kinds.h"
#include "base/thread.h"
#include "base/values.h"

enum { RECENT_MS = 60000 }; /* how long the status reports a refusal */

/* -------------------------------------------------------------- reason */

static bool
is_paused (const struct core_view *view)
{
  return view->paused || view->peer_paused;
}

/* A node takes over by itself, unless etcd is down or blocks its copy. */
static const char *
how_to_serve_with_etcd (const struct core_view *view, bool is_cluster)
{
  switch (view->reason) {
  case REASON_ETCD_PEER_AHEAD:
  case REASON_ETCD_FORGOT:
  case REASON_ETCD_BOTH_BEHIND:
  case REASON_ETCD_UNKNOWN_GENERATION:
    return is_paused (view) ? "" : reason_text (REASON_SERVE_RECOVER);
  case REASON_REPLACED:
  case REASON_UNFLUSHED_LOST:
    return reason_text (is_cluster ? REASON_SERVE_CLUSTER_GIVE_UP
                                   : REASON_SERVE_REMOVE_WITNESS);
  case REASON_ETCD_ALONE_UNREACHED:
    return reason_text (is_cluster ? REASON_SERVE_CLUSTER_NO_QUORUM
                                   : REASON_SERVE_NO_WITNESS);
  default: return "";
  }
}

/* Returns a hint that says what would make this node serve without its peer, or
 * "" if no hint applies.
 */
static const char *
how_to_serve (const struct engine *engine, const struct core_view *view)
{
  const struct gen_record *record = &view->record;
  bool alone = view->state == STATE_CANDIDATE || view->state == STATE_WAITING;

  if (view->reason == REASON_RESYNC_WAITS ||
      view->reason == REASON_FAILED_EARLIER)
    return record->history_count > 0 ? reason_text (REASON_SERVE_FORCE) : "";
  if (engine->arbiter != NULL)
    return how_to_serve_with_etcd (view, engine->config.core.shares_etcd);
  if (view->reason == REASON_DISCARDED_WAITS)
    return reason_text (REASON_SERVE_FORCE);
  if (!alone || view->linked || view->refused || view->peer_paused ||
      !record->both || record->data != DATA_CURRENT || view->needs_peer ||
      view->reason == REASON_REBOOTED)
    return "";
  if (engine->config.core.takeover == TAKEOVER_MANUAL &&
      record->primary != record->node)
    return reason_text (REASON_SERVE_MANUAL);
  if (record->holder.host[0] != '\0')
    return reason_text (REASON_SERVE_HOLDER);
  if (engine->config.core.takeover == TAKEOVER_ANY)
    return reason_text (REASON_SERVE_ANY);
  return reason_text (REASON_SERVE_PROXY);
}

/* A cluster has no witness, and its etcd is repaired in another way. */
static const char *
describe_damage (const struct engine *engine)
{
  if (!engine->config.core.shares_etcd)
    return reason_text (engine->arbiter_damage);
  return reason_text (engine->arbiter_damage == REASON_ETCD_LOST_DATA
                        ? REASON_ETCD_CLUSTER_LOST_DATA
                        : REASON_ETCD_CLUSTER_KEY_MOVES);
}

/* Returns the core's reason, unless its advice would not help here. */
static enum reason
choose_reason (const struct engine *engine, const struct core_view *view)
{
  if (view->reason == REASON_NO_WHOLE_HERE && engine->arbiter != NULL &&
      view->record.data == DATA_CURRENT && !view->record.doubt.given_up)
    return REASON_NO_WHOLE_OUTDATED;
  /* The peer continues alone because of the pause, and is not lost. */
  if (view->reason == REASON_ETCD_PEER_AHEAD && is_paused (view))
    return view->paused ? REASON_PAUSED_HERE : REASON_PAUSED_THERE;
  if (view->reason == REASON_ETCD_FOREIGN_KEY &&
      engine->config.core.shares_etcd)
    return REASON_ETCD_CLUSTER_KEY_MOVES;
  return view->reason;
}

void
engine_reason_locked (const struct engine *engine, const struct core_view *view,
                      char text[ENGINE_REASON])
{
  const char *reason = reason_text (choose_reason (engine, view));
  const struct snapshot_label *snapshot = engine_snapshot_by_id_locked (
    engine, engine->snapshots.rollback);
  char here[VALUES_TEXT], there[VALUES_TEXT];
  bool refused = !view->linked && engine->refused[0] != '\0';

  if (view->refused && view->peer_size_bytes != view->record.size)
    snprintf (text, ENGINE_REASON, "%s (%s here, %s there)", reason,
              values_human_size (view->record.size, true, here),
              values_human_size (view->peer_size_bytes, true, there));
  else if (view->reason == REASON_ROLLBACK_INTERRUPTED &&
           engine_is_returning_locked (engine))
    snprintf (text, ENGINE_REASON, "%s",
              reason_text (REASON_RETURN_INTERRUPTED));
  else if (view->rolling_back && snapshot != NULL)
    snprintf (text, ENGINE_REASON, "%s (to %s)", reason, snapshot->name);
  else if (view->queue_ms >= ENGINE_SLOW_MS)
    snprintf (text, ENGINE_REASON,
              "%s; writes wait for the peer, the oldest for %llu ms: a slow "
              "link, or its disk",
              reason, (unsigned long long) view->queue_ms);
  else
    snprintf (text, ENGINE_REASON, "%s%s%s%s", reason, refused ? "; " : "",
              refused ? engine->refused : "", how_to_serve (engine, view));
}

/* ------------------------------------------------------ speed of a resync */

void
engine_sample_locked (struct engine *engine, uint64_t now_ms)
{
  struct engine_samples *samples = &engine->samples;
  uint32_t last = samples->count - 1;
  struct core_view view;

  if (samples->count > 0 && now_ms < samples->list[last].ms + ENGINE_SAMPLE_MS)
    return;
  core_view (engine->core, &view);
  if (!view.resyncing || view.resync_total_bytes == 0 ||
      view.resync_started_ms != samples->started_ms)
    samples->count = 0;
  if (!view.resyncing || view.resync_total_bytes == 0)
    return;
  samples->started_ms = view.resync_started_ms;
  if (samples->count == ENGINE_SAMPLES)
    memmove (&samples->list[0], &samples->list[1],
             (size_t) --samples->count * sizeof samples->list[0]);
  samples->list[samples->count].ms = now_ms;
  samples->list[samples->count++].left_bytes = view.dirty_bytes;
}

/* The speed since the oldest sample, or since the start of the resync. */
static uint64_t
speed_locked (const struct engine *engine, const struct core_view *view)
{
  const struct engine_samples *samples = &engine->samples;
  uint64_t from_ms = view->resync_started_ms;
  uint64_t from_bytes = view->resync_total_bytes;
  uint64_t now_ms = engine_now_ms ();

  if (!view->resyncing)
    return 0;
  if (samples->started_ms == view->resync_started_ms &&
      samples->count == ENGINE_SAMPLES) {
    from_ms = samples->list[0].ms;
    from_bytes = samples->list[0].left_bytes;
  }
  if (now_ms <= from_ms || view->dirty_bytes >= from_bytes)
    return 0;
  return (from_bytes - view->dirty_bytes) * 1000 / (now_ms - from_ms);
}

static uint64_t
verify_speed (const struct core_verify *verify)
{
  uint64_t now_ms = engine_now_ms ();

  if (!verify->active || now_ms <= verify->started_ms)
    return 0;
  return verify->checked_bytes * 1000 / (now_ms - verify->started_ms);
}

/* -------------------------------------------------------------- status */

const char *
engine_kind_name (enum engine_kind kind)
{
  static const char *const names[] = {
    "read", "write", "trim", "zero", "flush", "extents", "cache",
  };

  return kind < ENGINE_KINDS ? names[kind] : "?";
}

static struct engine_stats
stats_of (const struct latency_counts *counts)
{
  return (struct engine_stats){
    .count = counts->count,
    .p50_us = latency_counts_quantile (counts, 500),
    .p99_us = latency_counts_quantile (counts, 990),
    .max_us = counts->max_us,
  };
}

static void
fill_syncs (struct engine *engine, struct engine_status *status)
{
  struct latency_counts duration, group;

  store_sync_counts (engine->store, &status->fdatasyncs, &status->sync_callers);
  store_sync_histograms (engine->store, &duration, &group);
  status->sync = stats_of (&duration);
  status->sync_group = stats_of (&group);
}

static void
fill_stats (struct engine *engine, struct engine_status *status)
{
  struct link_counts counts;
  unsigned i;

  for (i = 0; i < ENGINE_KINDS; i++) {
    struct engine_stats *f = &status->requests[i];

    f->count = atomic_load (&engine_totals (engine, i)->count);
    f->errors = atomic_load (&engine->errors[i]);
    f->bytes = atomic_load (&engine_totals (engine, i)->bytes);
    f->p50_us = latency_quantile (&engine_totals (engine, i)->latency, 500);
    f->p99_us = latency_quantile (&engine_totals (engine, i)->latency, 990);
    f->max_us = atomic_load (&engine_totals (engine, i)->latency.max_us);
  }
  fill_syncs (engine, status);
  status->tls = engine->config.tls.psk != NULL ? "psk"
    : engine->config.tls.ca != NULL            ? "x509"
                                               : NULL;
  link_counts (engine->link, &counts);
  status->bytes_sent = counts.bytes_sent;
  status->bytes_received = counts.bytes_received;
  status->frames_sent = counts.frames_sent;
  status->frames_received = counts.frames_received;
  status->link_sends = counts.sends;
  status->link_receives = counts.receives;
}

/* A node that serves without its peer counts as healthy: the peer is the node
 * that needs attention.
 */
static bool
is_healthy (const struct core_view *view)
{
  if (view->rollback != 0)
    return false;
  switch (view->state) {
  case STATE_PRIMARY:
    return view->ready && view->disk_late_ms == 0 &&
      view->record.compared.different_blocks == 0;
  case STATE_SOLO: return view->ready && view->disk_late_ms == 0;
  case STATE_BACKUP: return view->linked && view->disk_late_ms == 0;
  default: return false;
  }
}

static void
fill_resize (struct engine_status *status)
{
  const struct core_resize *resize = &status->view.resize;
  char size[VALUES_TEXT];

  if (resize->ended == REASON_NONE)
    return;
  if (resize->disk_bytes == 0)
    snprintf (status->resize_ended, ENGINE_REASON, "%s",
              reason_text (resize->ended));
  else
    snprintf (status->resize_ended, ENGINE_REASON, "%s (it has %s)",
              reason_text (resize->ended),
              values_human_size (resize->disk_bytes, true, size));
}

/* KIND is NULL for a warning that must not cause a mail. */
static void __attribute__ ((format (printf, 3, 4)))
warn (struct engine_status *status, const char *kind, const char *format, ...)
{
  va_list arguments;

  status->warning_kinds[status->warning_count] = kind;
  va_start (arguments, format);
  vsnprintf (status->warnings[status->warning_count++], ENGINE_REASON, format,
             arguments);
  va_end (arguments);
}

static bool
was_recent (uint64_t ms)
{
  return ms != 0 && engine_now_ms () < ms + RECENT_MS;
}

/* Warns of a refused connection to the link's port.  The warning is needed only
 * while the link is up; otherwise status->reason reports the refusal.
 */
static void
warn_of_refused_locked (const struct engine *engine,
                        struct engine_status *status)
{
  if (status->view.linked && engine->refused[0] != '\0' &&
      was_recent (engine->refused_ms))
    warn (status, NULL, "%s", engine->refused);
}

static void
warn_of_changes_locked (const struct engine *engine,
                        struct engine_status *status)
{
  if (engine->changed)
    warn (status, PROBLEM_CHANGED, "%s: " ENGINE_CHANGED,
          store_changed_why (engine->store));
}

static void
warn_of_missing_locked (const struct engine *engine,
                        struct engine_status *status)
{
  char text[ENGINE_REASON];

  status->missing_file = engine->missing.path;
  if (engine_describe_missing_locked (engine, text))
    warn (status, PROBLEM_FILES, "%s", text);
}

/* The reason gets a note too, because it explains why a node is not healthy. */
static void
warn_of_stalls_locked (const struct engine *engine,
                       struct engine_status *status)
{
  size_t length = strlen (status->reason);
  uint64_t now_ms = clock_ms ();
  char text[STALLS_TEXT];

  status->stalls = engine->stalls.count;
  status->stalled = stalls_describe (
    &engine->stalls, engine_oldest_request_locked (engine, now_ms), now_ms,
    text);
  if (!status->stalled)
    return;
  warn (status, PROBLEM_STALLED,
        "%s at this node: check the disks, the load and the kernel's log of "
        "both hosts, and the network between them",
        text);
  snprintf (status->reason + length, ENGINE_REASON - length,
            "; " PROBLEM_STALLED);
}

static void
warn_of_clients (const struct engine *engine, struct engine_status *status)
{
  if (was_recent (atomic_load (&engine->fd_limit_ms)))
    warn (status, PROBLEM_CLIENTS, "%s", reason_text (REASON_CLIENTS_NO_FILES));
  if (was_recent (atomic_load (&engine->conn_limit_ms)))
    warn (status, PROBLEM_CLIENTS, "%s", reason_text (REASON_CLIENTS_AT_LIMIT));
}

/* The warning names only the first unreadable range.  status->unreadable lists
 * all of them.
 */
static void
warn_of_unreadable (struct engine_status *status)
{
  const struct store_unreadable *unreadable = &status->unreadable;
  const char *volume = status->names.volume;
  char size[VALUES_TEXT];

  if (unreadable->bytes > 0)
    warn (
      status, PROBLEM_UNREADABLE,
      "%s of this copy cannot be read, the first %llu bytes at %llu: duetctl "
      "verify repairs what the other copy has; restore the rest from a backup, "
      "or run duetctl verify %s --accept, which keeps the damaged bytes and "
      "gives up the right content",
      values_human_size (unreadable->bytes, true, size),
      (unsigned long long) unreadable->list.ranges[0].length,
      (unsigned long long) unreadable->list.ranges[0].offset,
      volume != NULL ? volume : "VOLUME");
}

static void
warn_of_arbiter_locked (const struct engine *engine,
                        struct engine_status *status)
{
  status->arbiter_writable = status->view.arbiter_reached &&
    engine->arbiter_refusal[0] == '\0';
  if (engine->arbiter_damage != REASON_NONE)
    warn (status, PROBLEM_ETCD, "%s", describe_damage (engine));
  if (engine->arbiter_refusal[0] != '\0')
    warn (status, PROBLEM_ETCD, ENGINE_READ_ONLY_ETCD, engine->arbiter_refusal);
}

static void
warn_of_client_mtu_locked (const struct engine *engine,
                           struct engine_status *status)
{
  if (engine->client_segment != 0)
    warn (status, PROBLEM_MTU,
          "large packets vanish on the way to the client %s, so reads have "
          "stalled; clients now get at most %d bytes in a packet: give all "
          "interfaces and switch ports of that path the same MTU, then run "
          "duetctl restart",
          engine->client_with_mtu, engine->client_segment);
}

/* Without a link, status->reason reports the problem instead of a warning. */
static void
fill_paths (struct engine *engine, struct engine_status *status)
{
  struct link_paths paths;

  link_paths (engine->link, &paths);
  status->path_count = paths.count;
  for (size_t i = 0; i < paths.count; i++) {
    struct engine_path *path = &status->paths[i];

    memcpy (path->address, engine->peer_addresses.items[i], PATHS_TEXT);
    path->state = paths.states[i];
    path->current = paths.current == (int) i;
    if (status->view.linked && path->state == PATHS_DOWN)
      warn (status, PROBLEM_PATH,
            "the path to %s is down: check its cable, switch and firewall, "
            "and that the peer has this address",
            engine->peer_addresses.items[i]);
  }
}

static void
fill_warnings (const struct engine *engine, struct engine_status *status)
{
  const char *path = store_in_memory (engine->store);

  warn_of_clients (engine, status);
  warn_of_unreadable (status);
  /* The control socket starts a thread for each client.  So a status request
   * also finds the limit on an idle node, before a failover needs that node.
   */
  if (thread_was_refused (RECENT_MS))
    warn (status, PROBLEM_THREADS, ENGINE_NO_THREADS);
  if (link_max_segment (engine->link) != 0)
    warn (status, PROBLEM_MTU,
          "large packets vanish on the way to the peer, so writes have "
          "stalled; the link now sends at most %d bytes in a packet: give all "
          "interfaces and switch ports of each path the same MTU, then run "
          "duetctl restart",
          link_max_segment (engine->link));
  if (path != NULL)
    warn (
      status, NULL,
      "%s is in memory, and lost when this machine is restarted: put file= and "
      "meta= on a disk",
      path);
  if (status->view.cloned)
    warn (status, PROBLEM_CLIENTS, "%s", reason_text (REASON_CLIENT_CLONED));
  if (engine->config.core.clients == CLIENTS_ONE && !status->view.exclusive)
    warn (status, NULL, "%s", reason_text (REASON_CLIENTS_NOT_ONE));
}

/* Has CONN's client missed that the node ended the connection?  A proxy with
 * clients notices that at its next heartbeat.  But if the network was down when
 * the proxy closed the connection, it stays open here until TCP gives up.
 */
static bool
is_stale (const struct engine_conn *conn)
{
  enum { NOTICE_MS = 2500 };

  return conn->ended_ms != 0 && engine_now_ms () >= conn->ended_ms + NOTICE_MS;
}

/* Lists the connected clients in STATUS.  A client with several connections is
 * listed once.
 */
static void
name_clients_locked (const struct engine *engine, struct engine_status *status)
{
  for (uint32_t i = 0; i < CORE_CONNS_MAX; i++) {
    const struct engine_conn *conn = &engine->conns[i];
    uint32_t known = 0;

    /* Also count a connection that the node has ended: an idle proxy may not
     * have noticed that yet.
     */
    status->idle_connections += conn->idle || is_stale (conn);
    status->direct_connections += atomic_load (&conn->open) && !conn->is_proxy;
    status->is_granted |= atomic_load (&conn->open) && conn->is_granted;
    if (!atomic_load (&conn->open) || conn->client[0] == '\0')
      continue;
    while (known < status->client_count &&
           strcmp (status->clients[known], conn->client) != 0)
      known++;
    if (known < status->client_count)
      status->clients_idle[known] &= conn->idle;
    else if (known < ENGINE_CLIENTS) {
      memcpy (status->clients[known], conn->client, ENGINE_CLIENT);
      status->clients_idle[known] = conn->idle;
      status->client_count++;
    }
  }
}

void
engine_test_peer (struct engine *engine)
{
  engine_step (engine, &(struct core_event){ .type = EV_STATUS });
}

void
engine_status (struct engine *engine, struct engine_status *status)
{
  memset (status, 0, sizeof *status);
  pthread_mutex_lock (&engine->lock);
  core_view (engine->core, &status->view);
  engine_reason_locked (engine, &status->view, status->reason);
  status->verify_bytes_per_second = verify_speed (&status->view.verify);
  memcpy (status->arbiter_reason, engine->arbiter_reason,
          sizeof status->arbiter_reason);
  status->resync_bytes_per_second = speed_locked (engine, &status->view);
  status->resync_position = status->view.resyncing ? engine->queue.position : 0;
  status->resync_waits = status->view.resyncing && engine->queue.waits;
  status->verify_waits = status->view.verify.active && engine->queue.waits;
  status->rtt_us = engine->rtt_us;
  status->events = engine->events.count;
  warn_of_refused_locked (engine, status);
  warn_of_arbiter_locked (engine, status);
  warn_of_client_mtu_locked (engine, status);
  warn_of_changes_locked (engine, status);
  warn_of_missing_locked (engine, status);
  warn_of_stalls_locked (engine, status);
  status->used_bytes = engine->space.used_bytes;
  status->free_bytes = engine->space.free_bytes;
  status->disk_bytes = engine->space.size_bytes;
  engine_snapshot_status_locked (engine, status);
  name_clients_locked (engine, status);
  pthread_mutex_unlock (&engine->lock);
  store_unreadable (engine->store, &status->unreadable);
  status->checksums = store_checksums (engine->store);
  status->wrong_pieces = snapshots_wrong_pieces (engine->snapshots.store);
  fill_resize (status);
  status->names = engine->config.names;
  fill_warnings (engine, status);
  fill_paths (engine, status);
  status->healthy = is_healthy (&status->view) &&
    status->unreadable.bytes == 0 && !status->stalled;
  status->arbiter = engine->config.core.arbiter;
  status->durability = engine->config.core.durability;
  status->write_back = engine->config.core.write_back;
  snprintf (status->peer_address, sizeof status->peer_address, "%.255s",
            engine->peer_addresses.items[0]);
  fill_stats (engine, status);
}

void
engine_histograms (struct engine *engine, struct engine_histograms *histograms)
{
  for (unsigned i = 0; i < ENGINE_KINDS; i++)
    latency_read (&engine_totals (engine, i)->latency,
                  &histograms->requests[i]);
  latency_read (&engine->rtt, &histograms->rtt);
  store_sync_histograms (engine->store, &histograms->sync,
                         &histograms->sync_group);
}

void
engine_describe (struct engine *engine, char *text)
{
  engine_describe_to (engine, &(struct engine_open_result){ .why = NULL },
                      text);
}

void
engine_describe_to (struct engine *engine,
                    const struct engine_open_result *result, char *text)
{
  struct export_description description = { .size_bytes = engine->size,
                                            .newest = result->newest,
                                            .turn = result->turn,
                                            .fenced = result->fenced,
                                            .rival = result->rival,
                                            .fate = result->fate,
                                            .pending = result->pending };
  struct core_view view;
  const char *address = "";

  pthread_mutex_lock (&engine->lock);
  core_view (engine->core, &view);
  if (engine->config.core.durability == DURABILITY_FLUSH) {
    description.cached = true;
    description.boot = core_write_verifier (engine->core);
    description.flushed = core_flushed_verifier (engine->core);
  }
  pthread_mutex_unlock (&engine->lock);
  if (view.record.primary == view.record.node)
    address = engine->own_addresses.items[0];
  else if (view.record.primary != 0)
    address = engine->peer_addresses.items[0];
  snprintf (description.state, sizeof description.state, "%s",
            core_state_name (view.state));
  snprintf (description.primary, sizeof description.primary, "%.*s",
            (int) sizeof description.primary - 1, address);
  description.generation = result->gen.epoch != 0 ? result->gen
                                                  : gen_current (&view.record);
  description.node = view.record.node;
  description.volume = view.record.volume;
  description.parallel = engine->config.parallel;
  description.knows_writer = true;
  if (engine->config.core.write_back)
    description.write_back = result->is_granted ? EXPORT_WRITE_BACK_GRANTED
                                                : EXPORT_WRITE_BACK_OFFERED;
  description.held = view.record.holder.turn;
  description.since = view.record.holder.since_s;
  snprintf (description.holder, sizeof description.holder, "%s",
            view.record.holder.host);
  snprintf (description.why, sizeof description.why, "%s",
            result->why != NULL ? result->why : "");
  exportname_describe (&description, text);
}
