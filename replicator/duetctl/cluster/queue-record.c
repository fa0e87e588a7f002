/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-record.c: parses and formats the queue.  docs/disk-format.md has its
 * keys.
 */
#include "queue-record.h"

#include "base/json-lists.h"
#include "duetctl/host/files.h"
#include "duetctl/record/typed.h"

static const char *const reasons[REBALANCE_REASONS] = {
  [REBALANCE_EMPTY] = "empty", [REBALANCE_REBUILD] = "rebuild",
  [REBALANCE_GUEST] = "guest", [REBALANCE_TOGETHER] = "together",
  [REBALANCE_ROOM] = "room",   [REBALANCE_FILL] = "fill",
};

const char *
queue_record_reason (enum rebalance_reason reason)
{
  return reasons[reason];
}

struct typed_queue
queue_record_of (const json_t *record)
{
  const json_t *queue = json_object_get (record, "queue");

  return (struct typed_queue){
    .id = number_at (queue, "id"),
    .moves = json_object_get (queue, "moves"),
    .failed = json_object_get (queue, "failed"),
    .done = number_at (queue, "done"),
    .skipped = number_at (queue, "skipped"),
    .done_bytes = number_at (queue, "done_bytes"),
    .timed_bytes = number_at (queue, "timed_bytes"),
    .timed_ms = number_at (queue, "timed_ms"),
    .is_paused = is_true (queue, "paused"),
    .is_cancelled = is_true (queue, "cancelled"),
  };
}

void
queue_record_store (json_t *record, const struct typed_queue *queue)
{
  json_object_set_new (
    record, "queue",
    json_pack ("{s:o, s:O, s:O, s:o, s:o, s:o, s:o, s:o, s:b, s:b}", "id",
               number_json (queue->id), "moves", queue->moves, "failed",
               queue->failed, "done", number_json (queue->done), "skipped",
               number_json (queue->skipped), "done_bytes",
               number_json (queue->done_bytes), "timed_bytes",
               number_json (queue->timed_bytes), "timed_ms",
               number_json (queue->timed_ms), "paused", queue->is_paused,
               "cancelled", queue->is_cancelled));
}

struct typed_move
queue_record_move_of (const json_t *move)
{
  struct typed_move typed = {
    .number = number_at (move, "number"),
    .key = text_at (move, "key"),
    .from = text_at (move, "from"),
    .to = text_at (move, "to"),
    .bytes = number_at (move, "bytes"),
    .reason = REBALANCE_FILL,
    .attempts = (unsigned) number_at (move, "attempts"),
    .error = text_at (move, "error"),
    .began_s = number_at (move, "began_s"),
  };

  for (int i = 0; i < REBALANCE_REASONS; i++)
    if (text_is (move, "reason", reasons[i]))
      typed.reason = (enum rebalance_reason) i;
  return typed;
}

json_t *
queue_record_move (const struct typed_move *move)
{
  json_t *json = json_pack (
    "{s:o, s:s, s:s, s:s, s:o, s:s}", "number", number_json (move->number),
    "key", move->key, "from", move->from, "to", move->to, "bytes",
    number_json (move->bytes), "reason", reasons[move->reason]);

  if (move->attempts > 0)
    json_object_update_new (json,
                            json_pack ("{s:o, s:o, s:o}", "attempts",
                                       number_json (move->attempts), "error",
                                       text_json (move->error), "began_s",
                                       number_json (move->began_s)));
  return json;
}

/* -------------------------------------------------------------- the reports */

struct typed_guest
queue_record_guest_of (const json_t *guest)
{
  return (struct typed_guest){
    .clock_ms = number_at (guest, "clock_ms"),
    .remote_ms = number_at (guest, "remote_ms"),
    .read_bytes = number_at (guest, "read_bytes"),
  };
}

json_t *
queue_record_guest (const struct typed_guest *guest)
{
  if (guest->clock_ms == 0)
    return json_object ();
  return json_pack ("{s:o, s:o, s:o}", "clock_ms",
                    number_json (guest->clock_ms), "remote_ms",
                    number_json (guest->remote_ms), "read_bytes",
                    number_json (guest->read_bytes));
}

uint64_t
queue_record_arrived_bytes (const json_t *report, const char *key,
                            uint64_t serial)
{
  return number_at (typed_report (report).arrived,
                    files_text ("%s-%" PRIu64 "." COPY_NEW, key, serial));
}

uint64_t
queue_record_read_rate (const json_t *report, const char *name)
{
  const json_t *volumes = json_object_get (json_object_get (report, "load"),
                                           "volumes");

  return number_at (json_object_get (volumes, name), "read_bytes_per_second");
}
