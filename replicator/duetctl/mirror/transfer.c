/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * transfer.c: requests the data of a snapshot, and writes it over NBD.  Each
 * message is compared with the checksum that the source has computed.  Several
 * messages are written as one batch, and are read back from the volume.
 */
#include <errno.h>
#include <xxhash.h>

#include "exportname.h"
#include "format/zeros.h"
#include "source.h"
#include "transfer.h"

enum { HASHES_MAX = 1024 }; /* in one request */

static bool
complain_of_volume (const struct transfer *transfer, int error)
{
  return fail_with (false, "%s: %s: see duetctl status %s.", transfer->volume,
                    error != 0 ? strerror (error) : nbd_reader_connect_error (),
                    transfer->volume);
}

/* ------------------------------------------------------------- the volume */

/* The part that a volume loses must read as zeros if it is added again. */
static bool
zero_rest (struct transfer *transfer, uint64_t old_size)
{
  struct extent next;

  if (!mirror_plan (&transfer->data, transfer->nbd, NULL, transfer->size,
                    old_size))
    return false;
  for (uint64_t at = 0;
       (next = mirror_next_extent (&transfer->data, at)).length > 0;) {
    at = next.offset + least (ZEROS_MAX, next.length);
    watchdog_restart ();
    if (nbd_zero (transfer->nbd, at - next.offset, next.offset, 0) == -1)
      return complain_of_volume (transfer, nbd_get_errno ());
  }
  return true;
}

static bool
open_volume (struct transfer *transfer)
{
  AUTO (node_status, status) = mirror_status (transfer->volume);
  uint64_t size = status.size_bytes;
  const char *export = transfer->rollback != NULL
    ? files_text (EXPORTNAME_ROLLBACK "%s", transfer->rollback)
    : "";

  transfer->shrinks = size > transfer->size;
  return status.exists &&
    mirror_enlarge (transfer->volume, size, transfer->size) &&
    ((transfer->nbd = mirror_connect (transfer->volume, export)) != NULL ||
     complain_of_volume (transfer, ENOTCONN)) &&
    (!transfer->shrinks || zero_rest (transfer, size));
}

void
transfer_end (struct transfer *transfer)
{
  WATCHDOG (transfer->volume);
  mirror_disconnect (transfer->nbd);
  free (transfer->data.list);
  *transfer = (struct transfer){ .line = NULL };
}

/* -------------------------------------------------------------- one batch */

struct batch {
  struct extents ranges;
  uint64_t at; /* the end of the last range that has arrived */
  size_t length;
  uint8_t data[LINE_PAYLOAD];
};

/* Checks that the ranges are within the request, and fit the payload.  Each
 * message must advance *AT, so that every answer has an end.
 */
static bool
is_valid (const struct transfer *transfer, struct extents ranges, size_t length,
          uint64_t *at)
{
  uint64_t data = 0;

  vector_foreach (range, ranges) {
    uint64_t offset = range->offset, bytes = range->length;

    if (offset < *at || offset >= transfer->end || bytes == 0 ||
        bytes > least (ZEROS_MAX, transfer->end - offset))
      return false;
    *at = offset + bytes;
    data += range->zero ? 0 : bytes;
  }
  return data == length && ranges.count > 0 && ranges.count <= RANGES_MAX;
}

static int
note_error (void *first_error, int *error)
{
  if (*(int *) first_error == 0)
    *(int *) first_error = *error;
  return 1;
}

/* Writes all ranges at once, so that they share the syncs of the node.  Unless
 * WRITES is true, reads the data ranges into DATA instead.
 */
static bool
run_ranges (struct transfer *transfer, struct extents ranges, uint8_t *data,
            bool writes)
{
  static int error; /* libnbd may call note_error until nbd_close */
  nbd_completion_callback done = { .callback = note_error,
                                   .user_data = &error };
  struct nbd_handle *nbd = transfer->nbd;
  int64_t r = 0;

  error = 0;
  vector_foreach (range, ranges) {
    uint64_t offset = range->offset, length = range->length;
    bool zero = range->zero;

    if (r == -1 || (zero && !writes))
      continue;
    r = zero   ? nbd_aio_zero (nbd, length, offset, done, 0)
      : writes ? nbd_aio_pwrite (nbd, data, length, offset, done, 0)
               : nbd_aio_pread (nbd, data, length, offset, done, 0);
    data += zero ? 0 : length;
    transfer->written_bytes += writes ? length : 0;
  }
  while (r != -1 && nbd_aio_in_flight (nbd) > 0)
    r = nbd_poll (nbd, -1);
  return (r != -1 && error == 0) || complain_of_volume (transfer, error);
}

static bool
complain_of_memory (const struct transfer *transfer, struct extents ranges)
{
  return fail_with (false,
                    "%s: the data at offset %" PRIu64
                    " has a wrong checksum.  If this "
                    "repeats, test the memory of both machines.",
                    transfer->volume, ranges.at[0].offset);
}

/* Writes the batch, verifies it, and empties it. */
static bool
write_batch (struct transfer *transfer, struct batch *batch)
{
  static uint8_t stored[LINE_PAYLOAD];
  bool written = run_ranges (transfer, batch->ranges, batch->data, true) &&
    run_ranges (transfer, batch->ranges, stored, false) &&
    (memcmp (stored, batch->data, batch->length) == 0 ||
     complain_of_memory (transfer, batch->ranges));

  batch->ranges.count = 0;
  batch->length = 0;
  return written;
}

static bool
add_message (struct transfer *transfer, struct batch *batch,
             struct message_data data, struct line_payload payload)
{
  struct extents ranges = data.ranges;
  char sum[ID_TEXT];

  if (!is_valid (transfer, ranges, payload.length, &batch->at))
    return line_refuse (transfer->line, "data that was not requested");
  if (strcmp (id_text (XXH3_64bits (payload.bytes, payload.length), sum),
              data.sum) != 0)
    return complain_of_memory (transfer, ranges);
  if ((batch->ranges.count >= RANGES_MAX ||
       batch->length + payload.length > sizeof batch->data) &&
      !write_batch (transfer, batch))
    return false;
  vector_foreach (range, ranges)
    vector_add (&batch->ranges, *range);
  memcpy (batch->data + batch->length, payload.bytes, payload.length);
  batch->length += payload.length;
  return true;
}

/* ------------------------------------------------------------ one request */

/* Lists the hashes of the next pieces that have data.  Lowers *END to the end
 * of the range that the list covers.  A piece that cannot be read gets the hash
 * of no bytes, so the source sends it again.
 */
static bool
list_hashes (struct transfer *transfer, struct line_payload *hashes,
             uint64_t *end)
{
  static uint8_t list[HASHES_MAX * PIECE_HASH], piece[PIECE];
  uint64_t at = transfer->offset, length;

  *hashes = (struct line_payload){ list, 0 };
  for (size_t count = 0; count < HASHES_MAX; count++, at += length) {
    struct extent next = mirror_next_extent (&transfer->data, at);

    if (next.length == 0)
      return true;
    at = next.offset / PIECE * PIECE;
    length = least (PIECE, *end - at);
    bool is_read = nbd_pread (transfer->nbd, piece, length, at, 0) == 0;

    if (!is_read && nbd_get_errno () != EIO)
      return complain_of_volume (transfer, nbd_get_errno ());
    if (!is_read || !is_zeros (piece, length)) {
      sending_hash (list + hashes->length, at, piece, is_read ? length : 0);
      hashes->length += PIECE_HASH;
    }
  }
  *end = at;
  return true;
}

static struct message_request
request_for (const struct transfer *transfer, enum message_kind kind,
             uint64_t end, uint64_t since)
{
  return (struct message_request){
    kind, transfer->id,   transfer->offset,
    end,  .since = since, .compares = transfer->compares
  };
}

/* After an error, the rest of the answer is dropped, so that the line stays
 * usable for other volumes.
 */
static bool
read_next (struct transfer *transfer)
{
  static struct batch batch;
  struct line_payload payload = { NULL, 0 };
  uint64_t end = transfer->end;
  AUTO (message_data, data) = {};
  bool applied = true, is_received;

  if (transfer->compares && !list_hashes (transfer, &payload, &end))
    return false;
  const struct message_request request = request_for (transfer, DO_READ, end,
                                                      0);

  if (!line_send (transfer->line, AS (message_request, &request), &payload))
    return false;
  batch.at = transfer->offset;
  batch.ranges.count = batch.length = 0;
  while ((is_received = line_receive (transfer->line, AS (message_data, &data),
                                      &payload)) &&
         data.has_ranges)
    applied = applied && add_message (transfer, &batch, data, payload);
  applied = applied && write_batch (transfer, &batch);
  transfer->progress.left_bytes = data.left_bytes;
  if (!is_received || !applied)
    return false;
  if (data.next <= transfer->offset || data.next > end)
    return line_refuse (transfer->line, "a wrong offset");
  transfer->offset = data.next;
  return true;
}

/* --------------------------------------------------------------- segments */

/* Lets the source plan the segment that begins at transfer->offset. */
static bool
begin_segment (struct transfer *transfer)
{
  struct segment segment = { .end = transfer->size };
  struct message_plan plan = {};

  for (size_t i = transfer->segments != NULL ? transfer->segments->count : 0;
       i-- > 0;)
    if (transfer->segments->at[i].end > transfer->offset)
      segment = transfer->segments->at[i];
  transfer->end = least (segment.end, transfer->size);
  const struct message_request request = request_for (
    transfer, DO_PLAN, transfer->end, segment.time);
  bool is_planned = line_call (transfer->line, &request,
                               AS (message_plan, &plan));

  transfer->compares = plan.compares;
  transfer->progress = (struct progress){ plan.bytes, plan.bytes, clock_ms (),
                                          0, 0 };
  return is_planned &&
    (!transfer->compares ||
     mirror_plan (&transfer->data, transfer->nbd, NULL, transfer->offset,
                  transfer->end));
}

void
transfer_set_segment (struct segments *segments, uint64_t end, uint64_t time)
{
  if (segments == NULL)
    return;
  while (segments->count > 0 && segments->at[0].end <= end)
    vector_remove (segments, 0);
  /* The next segment has an older snapshot, so it can take over the range. */
  if (segments->count == MIRROR_SEGMENTS)
    vector_remove (segments, 0);
  vector_add (segments, (struct segment){});
  for (size_t i = segments->count - 1; i > 0; i--)
    segments->at[i] = segments->at[i - 1];
  segments->at[0] = (struct segment){ end, time };
}

static bool
finish (struct transfer *transfer)
{
  mirror_disconnect (transfer->nbd);
  transfer->nbd = NULL;
  if (transfer->shrinks && transfer->rollback == NULL &&
      !mirror_set_rollback (transfer->volume, "", transfer->size))
    return false;
  transfer_set_segment (transfer->segments, INT64_MAX, transfer->time);
  transfer->progress.left_bytes = 0;
  return true;
}

enum transfer_result
transfer_step (struct transfer *transfer)
{
  WATCHDOG (transfer->volume);
  uint64_t until_ms = clock_ms () + MIRROR_STEP_MS;

  if (transfer->nbd == NULL && !open_volume (transfer))
    return TRANSFER_FAILED;
  while (transfer->offset < transfer->size && clock_ms () < until_ms)
    if ((transfer->offset == transfer->end && !begin_segment (transfer)) ||
        !read_next (transfer))
      return TRANSFER_FAILED;
  if (nbd_flush (transfer->nbd, 0) == -1) {
    complain_of_volume (transfer, nbd_get_errno ());
    return TRANSFER_FAILED;
  }
  progress_show (&transfer->progress, files_text ("%.20s ", transfer->volume));
  if (transfer->offset == transfer->size)
    return finish (transfer) ? TRANSFER_DONE : TRANSFER_FAILED;
  if (transfer->offset >= PIECE)
    transfer_set_segment (transfer->segments, transfer->offset / PIECE * PIECE,
                          transfer->time);
  return TRANSFER_CONTINUES;
}
