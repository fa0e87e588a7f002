/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * typed.c: parses the record and the reports.
 */
#include "typed.h"

#include "base/json-lists.h"

struct typed_report
typed_report (const json_t *report)
{
  const json_t *shutdown = json_object_get (report, "shutdown");

  return (struct typed_report){
    .host = text_at (report, "host"),
    .stamp = number_at (report, "stamp"),
    .time_s = number_at (report, "time_s"),
    .revision = number_at (report, "revision"),
    .checked = number_at (report,
                          has_key (report, "checked") ? "checked" : "revision"),
    .guests = json_object_get (report, "guests"),
    .pools = json_object_get (report, "pools"),
    .copies = json_object_get (report, "copies"),
    .volumes = json_object_get (report, "volumes"),
    .spares = json_object_get (report, "spares"),
    .arrived = json_object_get (report, "arrived"),
    .other_data = json_object_get (report, "other_data"),
    .problems = json_object_get (report, "problems"),
    .sends_mails = has_key (report, "monitor") && !is_true (report, "no_mails"),
    .monitor = json_object_get (report, "monitor"),
    .version = text_at (report, "version"),
    .is_too_old = report != NULL && !has_key (report, "version"),
    .has_full_system_disk = is_true (report, "system_disk_full"),
    .is_shutting_down = shutdown != NULL,
    .has_stopped_guests = is_true (shutdown, "guests_stopped"),
  };
}

struct typed_copy
typed_copy (const json_t *copy)
{
  return (struct typed_copy){
    .serial = number_at (copy, "serial"),
    .bytes = number_at (copy, "bytes"),
    .size_bytes = number_at (copy, "size_bytes"),
    .alone_ms = number_at (copy, "alone_ms"),
    .reported_s = number_at (copy, "reported_s"),
    .is_in_sync = is_true (copy, "in_sync"),
    .is_in_use = is_true (copy, "in_use"),
    .alone_since_ms = number_at (copy, "since_ms"),
    .answer = json_object_get (copy, "answer"),
  };
}

struct typed_resync
typed_resync (const json_t *resync)
{
  return (struct typed_resync){
    .done_bytes = number_at (resync, "done_bytes"),
    .total_bytes = number_at (resync, "total_bytes"),
    .bytes_per_second = number_at (resync, "bytes_per_second"),
    .waits = is_true (resync, "waiting"),
  };
}

struct typed_answer
typed_answer (const json_t *answer)
{
  return (struct typed_answer){
    .node = id_at (answer, "node"),
    .forced = id_at (answer, "forced"),
    .counter = (uint32_t) number_at (answer, "counter"),
    .is_unconfirmed = is_true (answer, "unconfirmed"),
    .comparison = text_at (answer, "comparison"),
    .history = json_object_get (answer, "history"),
    .unreadable = json_object_get (answer, "unreadable"),
  };
}

enum typed_fate
typed_fate (const json_t *answer, const char *snapshot_id)
{
  const char *fate = string_at (json_object_get (answer, "snapshots"),
                                snapshot_id);

  if (fate == NULL)
    return FATE_UNKNOWN;
  return strcmp (fate, "missing") == 0 ? FATE_MISSING : FATE_KNOWN;
}

struct typed_spare
typed_spare (const json_t *spare)
{
  return (struct typed_spare){
    .key = text_at (spare, "key"),
    .name = text_at (spare, "name"),
    .host = text_at (spare, "host"),
    .file = text_at (spare, "file"),
    .reason = text_at (spare, "reason"),
    .advice = text_at (spare, "advice"),
    .bytes = number_at (spare, "bytes"),
    .size_bytes = number_at (spare, "size_bytes"),
    .written_s = number_at (spare, "written"),
    .snapshots = json_object_get (spare, "snapshots"),
    .waits = is_true (spare, "waits"),
    .is_whole = is_true (spare, "whole"),
    .is_redundant = is_true (spare, "redundant"),
  };
}
