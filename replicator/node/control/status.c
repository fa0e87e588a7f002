/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.c: the status of the engine as JSON.  duet-api(7) lists the keys.
 *
 * If json_pack gets a NULL value, it frees the other values and returns NULL.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "health/mirrors.h"
#include "health/findings-json.h"
#include "engine.h"
#include "core/structures/bitmaps.h"
#include "status.h"
#include "base/json-values.h"
#include "version.h"

static json_t *
generation_json (const struct gen_record *record)
{
  struct gen_id gen = gen_current (record);

  return json_pack ("{s:o, s:o}", "epoch", number_json (gen.epoch), "id",
                    id_json (gen.id));
}

static json_t *
members_json (const struct gen_record *record)
{
  if (record->history_count == 0)
    return json_array ();
  if (!record->both)
    return json_pack ("[o]", id_json (record->node));
  return json_pack ("[o, o]", id_json (record->node), id_json (record->peer));
}

static json_t *
paths_json (const struct engine_status *status)
{
  json_t *list = json_array ();

  for (size_t i = 0; i < status->path_count; i++) {
    const struct engine_path *path = &status->paths[i];

    json_array_append_new (
      list,
      json_pack (
        "{s:o, s:o, s:b}", "address", text_or_null_json (path->address), "up",
        path->state == PATHS_UNKNOWN ? json_null ()
                                     : json_boolean (path->state == PATHS_UP),
        "current", (int) path->current));
  }
  return list;
}

static json_t *
peer_json (const struct engine_status *status)
{
  const struct core_view *view = &status->view;
  bool known = view->peer_state != STATE_WAITING;
  char version[VERSION_TEXT];
  bool has_version = version_text (view->peer_version, version)[0] != '\0';

  return json_pack (
    "{s:s?, s:o, s:s?, s:o, s:o, s:b, s:s?, s:o}", "version",
    has_version ? version : NULL, "serving",
    known ? json_boolean (view->peer_serving) : json_null (), "name",
    status->names.peer, "node", id_or_null_json (view->record.peer), "address",
    text_or_null_json (status->peer_address), "connected", (int) view->linked,
    "state", known ? core_state_name (view->peer_state) : NULL, "paths",
    paths_json (status));
}

/* Returns who has paused the link, as far as is known. */
static const char *
paused_by (const struct core_view *view)
{
  if (view->paused)
    return view->peer_paused ? "both" : "this";
  return view->peer_paused ? "peer" : NULL;
}

/* Returns the progress of a resync.  The finished part is what does not differ
 * any more.  It can become smaller while clients write.
 */
static json_t *
resync_json (const struct engine_status *status)
{
  const struct core_view *view = &status->view;
  uint64_t total = view->resync_total_bytes;
  uint64_t left = view->dirty_bytes < total ? view->dirty_bytes : total;

  if (!view->resyncing)
    return json_null ();
  return json_pack ("{s:b, s:o, s:o, s:o, s:o, s:b}", "active", 1, "done_bytes",
                    number_json (total - left), "total_bytes",
                    number_json (total), "bytes_per_second",
                    number_json (status->resync_bytes_per_second), "position",
                    status->resync_position != 0
                      ? number_json (status->resync_position)
                      : json_null (),
                    "waiting", (int) status->resync_waits);
}

/* Returns what only this copy has, if the copies have diverged.  It is lost if
 * this copy is discarded.
 */
static json_t *
diverged_json (const struct engine_status *status)
{
  const struct core_view *view = &status->view;
  const struct gen_record *record = &view->record;
  uint32_t made_s = 0;

  if (!view->diverged)
    return json_null ();
  if (view->fork > 0)
    made_s = record->history[view->fork - 1].made_s;
  return json_pack (
    "{s:o, s:o, s:o, s:o}", "generations", number_json (view->fork), "since",
    made_s != 0 ? number_json (made_s) : json_null (), "dirty_bytes",
    number_json (view->dirty_bytes), "dirty_blocks",
    number_json (view->dirty_bytes / BITMAPS_BLOCK));
}

static json_t *
differences_json (const struct core_difference *ranges, uint32_t count)
{
  json_t *list = json_array ();
  uint32_t i;

  for (i = 0; i < count; i++)
    json_array_append_new (list,
                           json_pack ("[o, o]", number_json (ranges[i].offset),
                                      number_json (ranges[i].length)));
  return list;
}

/* Returns the comparison in progress, or the last one since the start. */
static json_t *
verify_json (const struct engine_status *status)
{
  const struct core_verify *verify = &status->view.verify;

  if (verify->started_ms == 0)
    return json_null ();
  return json_pack (
    "{s:b, s:b, s:b, s:s?, s:o, s:o, s:o, s:o, s:o, s:o, "
    "s:b, s:b, s:o, s:o, s:o, s:o}",
    "active", (int) verify->active, "waiting", (int) status->verify_waits,
    "repair", (int) verify->repair, "ended", reason_text (verify->ended),
    "checked_bytes", number_json (verify->checked_bytes), "total_bytes",
    number_json (status->view.record.size), "bytes_per_second",
    number_json (status->verify_bytes_per_second), "different_blocks",
    number_json (verify->different_blocks), "different_bytes",
    number_json (verify->different_bytes), "differences",
    differences_json (verify->list, verify->count), "accept",
    (int) verify->accept, "one_copy", (int) verify->one_copy, "repaired_blocks",
    number_json (verify->repaired_blocks), "accepted_blocks",
    number_json (verify->accepted_blocks), "lost_blocks",
    number_json (verify->lost_blocks), "lost",
    differences_json (verify->lost, verify->lost_count));
}

/* Returns when the whole volume was compared for the last time, and which
 * differences remain.
 */
static json_t *
compared_json (const struct engine_status *status)
{
  const struct gen_compared *compared = &status->view.record.compared;

  return json_pack (
    "{s:o, s:o, s:o, s:o}", "time",
    compared->whole_s != 0 ? number_json (compared->whole_s) : json_null (),
    "different_blocks", number_json (compared->different_blocks),
    "different_bytes", number_json (compared->different_bytes), "found",
    compared->different_blocks != 0 ? number_json (compared->found_s)
                                    : json_null ());
}

static json_t *
unreadable_json (const struct engine_status *status)
{
  const struct store_unreadable *unreadable = &status->unreadable;
  json_t *ranges = json_array ();

  for (uint32_t i = 0; i < unreadable->list.count; i++)
    json_array_append_new (
      ranges,
      json_pack ("[o, o]", number_json (unreadable->list.ranges[i].offset),
                 number_json (unreadable->list.ranges[i].length)));
  return json_pack ("{s:o, s:o, s:o}", "bytes", number_json (unreadable->bytes),
                    "ranges", ranges, "rewritten_blocks",
                    number_json (unreadable->rewritten_blocks));
}

static json_t *
checksums_json (const struct engine_status *status)
{
  const struct store_checksums *checksums = &status->checksums;

  return json_pack ("{s:b, s:s?, s:o, s:o, s:o}", "on",
                    checksums->off_why == NULL, "reason", checksums->off_why,
                    "uncovered_bytes", number_json (checksums->uncovered_bytes),
                    "repaired_blocks", number_json (checksums->repaired_blocks),
                    "wrong_pieces", number_json (status->wrong_pieces));
}

static json_t *
space_json (const struct engine_status *status)
{
  if (status->disk_bytes == 0)
    return json_null ();
  return json_pack ("{s:o, s:o, s:o}", "used_bytes",
                    number_json (status->used_bytes), "free_bytes",
                    number_json (status->free_bytes), "total_bytes",
                    number_json (status->disk_bytes));
}

/* Returns the enlargement in progress, or the last one that this node was asked
 * for.
 */
static json_t *
resize_json (const struct engine_status *status)
{
  const struct core_resize *resize = &status->view.resize;
  bool ended = status->resize_ended[0] != '\0';

  if (resize->started_ms == 0)
    return json_null ();
  return json_pack ("{s:b, s:o, s:o, s:s?}", "active", (int) resize->active,
                    "from_bytes", number_json (resize->from_bytes), "to_bytes",
                    number_json (resize->to_bytes), "ended",
                    ended ? status->resize_ended : NULL);
}

static json_t *
figures_json (const struct engine_stats *figures)
{
  return json_pack (
    "{s:o, s:o, s:o, s:o, s:o, s:o}", "count", number_json (figures->count),
    "bytes", number_json (figures->bytes), "errors",
    number_json (figures->errors), "p50_us", number_json (figures->p50_us),
    "p99_us", number_json (figures->p99_us), "max_us",
    number_json (figures->max_us));
}

static json_t *
requests_json (const struct engine_status *status)
{
  json_t *requests = json_object ();

  for (enum engine_kind kind = 0; requests != NULL && kind < ENGINE_KINDS;
       kind++)
    if (json_object_set_new (requests, engine_kind_name (kind),
                             figures_json (&status->requests[kind])) == -1) {
      json_decref (requests);
      requests = NULL;
    }
  return requests;
}

static json_t *
link_json (const struct engine_status *status)
{
  return json_pack (
    "{s:s?, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "tls", status->tls,
    "rtt_us", status->rtt_us > 0 ? number_json (status->rtt_us) : json_null (),
    "queue_ms", number_json (status->view.queue_ms), "bytes_sent",
    number_json (status->bytes_sent), "bytes_received",
    number_json (status->bytes_received), "frames_sent",
    number_json (status->frames_sent), "frames_received",
    number_json (status->frames_received), "sends",
    number_json (status->link_sends), "receives",
    number_json (status->link_receives));
}

static json_t *
fdatasync_json (const struct engine_status *status)
{
  const struct engine_stats *sync = &status->sync;
  const struct engine_stats *group = &status->sync_group;

  return json_pack (
    "{s:o, s:o, s:o, s:o, s:o, s:o}", "p50_us", number_json (sync->p50_us),
    "p99_us", number_json (sync->p99_us), "max_us", number_json (sync->max_us),
    "group_p50", number_json (group->p50_us), "group_p99",
    number_json (group->p99_us), "group_max", number_json (group->max_us));
}

/* Returns the memory that this process uses. */
static json_t *
rss_json (void)
{
  FILE *statm = fopen ("/proc/self/statm", "re");
  uint64_t pages;

  if (statm == NULL)
    return json_null ();
  int found = fscanf (statm, "%*u %" SCNu64, &pages);
  fclose (statm);
  if (found != 1)
    return json_null ();
  return number_json (pages * (uint64_t) sysconf (_SC_PAGESIZE));
}

/* Returns the state of etcd.  etcd is asked only now and then, so "reached" is
 * the result of the last time.
 */
static json_t *
arbiter_json (const struct engine_status *status)
{
  const struct core_view *view = &status->view;
  bool asks = view->attempt != GEN_NONE;

  if (status->arbiter != ARBITER_ETCD)
    return json_pack ("{s:s}", "kind", "client");
  return json_pack ("{s:s, s:b, s:b, s:o, s:s?, s:o, s:o}", "kind", "etcd",
                    "reached", (int) view->arbiter_reached, "writable",
                    (int) status->arbiter_writable, "reason",
                    text_or_null_json (status->arbiter_reason), "attempt",
                    asks ? gen_kind_name (view->attempt) : NULL,
                    "lease_left_ms", number_json (view->lease_left_ms),
                    "grace_left_ms", number_json (view->grace_left_ms));
}

static json_t *
warnings_json (const struct engine_status *status)
{
  const char *exposure = status->names.exposure;
  json_t *list = json_array ();

  for (uint32_t i = 0; i < status->warning_count; i++)
    json_array_append_new (list, text_json (status->warnings[i]));
  if (exposure != NULL && exposure[0] != '\0')
    json_array_append_new (list, text_json (exposure));
  return list;
}

/* Converts lines of text to an array. */
static json_t *
uris_json (const char *lines)
{
  json_t *list = json_array ();
  size_t length;

  for (; lines != NULL && lines[0] != '\0'; lines += length + 1) {
    length = strcspn (lines, "\n");
    json_array_append_new (list, json_stringn (lines, length));
  }
  return list;
}

static json_t *
clients_json (const struct engine_status *status, bool idle_too)
{
  json_t *list = json_array ();

  for (uint32_t i = 0; i < status->client_count; i++)
    if (idle_too || !status->clients_idle[i])
      json_array_append_new (list, text_json (status->clients[i]));
  return list;
}

/* Returns which client may write, with clients=one. */
static json_t *
holder_json (const struct engine_status *status)
{
  const struct gen_holder *holder = &status->view.record.holder;

  if (holder->host[0] == '\0')
    return json_null ();
  return json_pack ("{s:s, s:o, s:o, s:o}", "host", holder->host, "since",
                    number_json (holder->since_s), "turn",
                    number_json (holder->turn), "fenced",
                    text_or_null_json (holder->fenced));
}

static json_t *
snapshots_json (const struct engine_status *status)
{
  return json_pack ("{s:o, s:o, s:o, s:o, s:o, s:b, s:o, s:o, s:o, s:s?}",
                    "count", number_json (status->snapshots), "damaged",
                    number_json (status->snapshots_damaged), "lost",
                    number_json (status->snapshots_lost), "one_copy",
                    number_json (status->snapshots_single), "one_copy_names",
                    text_json (status->snapshots_single_names), "awaits_peer",
                    (int) status->snapshots_await_peer, "receiving",
                    text_or_null_json (status->snapshot_receiving),
                    "disk_bytes", number_json (status->snapshot_bytes),
                    "gave_way", number_json (status->snapshots_gave_way_s),
                    "rollback",
                    status->view.rollback != 0 ? status->rollback : NULL);
}

static json_t *
values_json (const struct engine_status *status)
{
  const struct core_view *view = &status->view;
  const struct gen_record *record = &view->record;
  AUTO (mirror_rows, mirrors) = mirrors_of_volume (record->volume,
                                                   status->names.volume);

  return json_pack (
    "{s:s, s:b,"
    " s:o, s:o, s:s, s:o, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o,"
    " s:o, s:o, s:o, s:o, s:b, s:o, s:o, s:o, s:o, s:s?, s:s, s:o, s:o, s:o,"
    " s:o, s:s?, s:s?, s:o, s:o, s:o, s:o, s:o,"
    " s:o, s:o, s:b, s:o, s:o, s:o, s:b, s:b, s:b,"
    " s:o, s:o, s:b, s:b}",
    "version", duet_version, "replaced", (int) version_is_replaced (), "volume",
    id_or_null_json (record->volume), "node", id_json (record->node), "state",
    core_state_name (view->state), "reason", text_json (status->reason),
    "serving", (int) view->serving, "generation", generation_json (record),
    "members", members_json (record), "peer", peer_json (status), "dirty_bytes",
    number_json (view->dirty_bytes), "resync", resync_json (status), "diverged",
    diverged_json (status), "verify", verify_json (status), "requests",
    requests_json (status), "size_bytes", number_json (record->size),
    "rss_bytes", rss_json (), "fdatasyncs", number_json (status->fdatasyncs),
    "sync_callers", number_json (status->sync_callers), "fdatasync",
    fdatasync_json (status), "healthy", (int) status->healthy, "connections",
    number_json (view->conns), "in_flight", number_json (view->requests),
    "link", link_json (status), "arbiter", arbiter_json (status), "paused",
    paused_by (view), "durability",
    status->durability == DURABILITY_FLUSH ? "flush" : "write",
    "unflushed_bytes", number_json (view->unflushed_bytes), "resize",
    resize_json (status), "growing_to_bytes",
    view->growing_to != 0 ? number_json (view->growing_to) : json_null (),
    "warnings", warnings_json (status), "volume_name", status->names.volume,
    "node_name", status->names.node, "nbd", uris_json (status->names.uris),
    "compared", compared_json (status), "filling_done_bytes",
    number_json (view->linked ? view->missing_max_bytes - view->missing_bytes
                              : 0),
    "filling_total_bytes",
    number_json (view->linked ? view->missing_max_bytes : 0), "space",
    space_json (status), "unreadable", unreadable_json (status), "clients",
    clients_json (status, true), "exclusive", (int) view->exclusive, "holder",
    holder_json (status), "active_clients", clients_json (status, false),
    "idle_connections", number_json (status->idle_connections), "written_alone",
    (int) gen_written_alone (record), "overrules", (int) record->overrules,
    "unconfirmed", (int) gen_is_unconfirmed (record), "snapshots",
    snapshots_json (status), "mirrors",
    schema_render (AS (mirror_rows, &mirrors)), "write_back",
    (int) status->write_back, "write_back_active", (int) status->is_granted);
}

json_t *
status_json (const struct engine_status *status)
{
  json_t *json = values_json (status);
  CLEANUP_FINDINGS struct findings known = { NULL };

  for (uint32_t i = 0; i < status->warning_count; i++)
    if (status->warning_kinds[i] != NULL)
      findings_add (&known,
                    &(struct finding){ .kind = status->warning_kinds[i],
                                       .subject = "",
                                       .text = status->warnings[i] },
                    "");
  /* findings_json_of_node adds those that follow from the other keys. */
  json_object_set_new (json, "problems", findings_json (&known));
  json_object_set_new (json, "missing_file",
                       status->missing_file != NULL
                         ? text_json (status->missing_file)
                         : json_null ());
  json_object_set_new (json, "direct_connections",
                       number_json (status->direct_connections));
  json_object_set_new (json, "checksums", checksums_json (status));
  json_object_set_new (json, "ready", json_boolean (status->view.ready));
  json_object_set_new (json, "reason_id",
                       json_pack ("s?", reason_name (status->view.reason)));
  json_object_set_new (json, "problems", findings_json_of_node (json));
  return json;
}
