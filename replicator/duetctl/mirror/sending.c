/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sending.c: sends a snapshot.  If the nodes know what was written since the
 * receiver's snapshot, only these ranges are sent.  Otherwise the receiver
 * lists the hashes of its pieces, and the pieces that differ are sent.
 */
#include <xxhash.h>

#include "duetctl/host/location.h"
#include "format/little-endian.h"
#include "format/zeros.h"
#include "source.h"

void
sending_hash (uint8_t entry[PIECE_HASH], uint64_t offset, const uint8_t *bytes,
              size_t length)
{
  XXH128_hash_t hash = XXH3_128bits (bytes, length);

  put_u64 (entry, offset);
  put_u64 (entry + 8, hash.low64);
  put_u64 (entry + 16, hash.high64);
}

struct sending *
sending_open (const char *volume, const char *snapshot,
              const struct node_status *status)
{
  WATCHDOG (volume);
  struct sending *sending = calloc (1, sizeof *sending);
  CLEANUP_LOCATION struct location location = location_find (volume);
  const struct volume_conf *conf = location.conf;
  int copy = location_copy_of (&location, status);
  int asked = copy != -1 ? location_index (&location, copy) : -1;

  if (sending == NULL)
    abort ();
  snprintf (sending->pool, POOL_NAME, "%s", pools_of_volume (conf));
  pools_data_folder (conf, sending->pool, sending->folder);
  sending->is_elsewhere = conf_is_elsewhere (conf);
  snprintf (sending->id, ID_TEXT, "%s", status->volume_id);
  snprintf (sending->volume, CONF_VOLUME, "%s", volume);
  snprintf (sending->snapshot, OWN_NAME, "%s", snapshot);
  nbd_reader_find_nodes (&sending->nodes, NULL, volume);
  /* Each attempt to reach a host without power would take seconds. */
  if (!status->state.is_connected && asked != -1 &&
      sending->nodes.from_count == CONF_NODES)
    sending->nodes.from[1 - asked] = sending->nodes.from[asked];
  sending->source.nodes = &sending->nodes;
  snapshot_source_name (&sending->source, snapshot, NULL);
  if (snapshot_source_open (&sending->source)) {
    sending->size = (uint64_t) nbd_get_size (sending->source.nbd);
    return sending;
  }
  complain ("%s: no node serves the snapshot %s: see duetctl status %s.",
            volume, snapshot, volume);
  sending_close (&sending);
  return NULL;
}

void
sending_close (struct sending **at)
{
  struct sending *sending = *at;

  if (sending == NULL)
    return;
  *at = sending->next;
  snapshot_source_close (&sending->source);
  nbd_reader_free_nodes (&sending->nodes);
  free (sending->plan.list);
  free (sending);
}

bool
sending_plan (struct sending *sending, const struct message_request *request,
              const char *since, struct message_plan *plan)
{
  WATCHDOG (sending->volume);
  struct snapshot_source changes = { .nodes = &sending->nodes };
  uint64_t end = least (request->end, sending->size), bytes = 0;
  bool known, planned;

  snapshot_source_name (&changes, sending->snapshot, since);
  known = since != NULL && snapshot_source_open (&changes);
  AUTO (byte_ranges, ranges) = known
    ? mirror_changes (sending->volume, since, sending->snapshot,
                      request->offset, end)
    : (struct byte_ranges){};

  /* The connection is old, and its node may have been restarted. */
  planned = (known ||
             snapshot_source_read (&sending->source, (char[1]){ 0 }, 1, 0)) &&
    mirror_plan (&sending->plan, known ? changes.nbd : sending->source.nbd,
                 known ? &ranges : NULL, request->offset, end);
  snapshot_source_close (&changes);
  if (!planned)
    return false;
  for (size_t i = 0; i < sending->plan.count; i++)
    bytes += sending->plan.list[i].zero ? 0 : sending->plan.list[i].length;
  sending->progress = (struct progress){ bytes, bytes, clock_ms (), 0, 0 };
  *plan = (struct message_plan){ !known, bytes };
  return true;
}

/* ------------------------------------------------------------ one answer */

/* With short messages, the line sets the pace for each piece.  The pair then
 * works in short bursts, so a guest's request waits little for the processor.
 */
enum { MESSAGE_DATA = PIECE };

struct stream {
  struct sending *sending;
  struct line *line;
  struct line_payload hashes; /* those that are not used yet */
  uint64_t at, end;
  bool compares;
  /* The message that is being filled. */
  struct extent ranges[RANGES_MAX];
  size_t count, length;
  uint8_t payload[MESSAGE_DATA];
};

static bool
send_ranges (struct stream *stream)
{
  const struct line_payload payload = { stream->payload, stream->length };
  char sum[ID_TEXT];

  if (stream->count == 0)
    return true;
  id_text (XXH3_64bits (payload.bytes, payload.length), sum);
  const struct message_data data = { true,
                                     { stream->ranges, stream->count },
                                     .sum = sum };

  stream->count = stream->length = 0;
  return line_send (stream->line, AS (message_data, &data), &payload);
}

/* BYTES is NULL for zeros. */
static bool
add_range (struct stream *stream, uint64_t offset, uint64_t length,
           const uint8_t *bytes)
{
  if ((stream->count == RANGES_MAX ||
       (bytes != NULL && stream->length + length > MESSAGE_DATA)) &&
      !send_ranges (stream))
    return false;
  stream->ranges[stream->count++] = (struct extent){ offset, length,
                                                     bytes == NULL };
  if (bytes != NULL) {
    memcpy (stream->payload + stream->length, bytes, length);
    stream->length += length;
  }
  return true;
}

/* Returns the next hash of the receiver, if its piece begins before END. */
static const uint8_t *
take_hash (struct stream *stream, uint64_t end)
{
  const uint8_t *entry = stream->hashes.bytes;

  if (stream->hashes.length < PIECE_HASH || get_u64 (entry) >= end)
    return NULL;
  stream->hashes.bytes += PIECE_HASH;
  stream->hashes.length -= PIECE_HASH;
  return entry;
}

/* Skips a range that is not in the plan.  In a comparison, this is a hole, so
 * the receiver's pieces there are zeroed.
 */
static bool
skip_to (struct stream *stream, uint64_t end)
{
  const uint8_t *entry;

  while ((entry = take_hash (stream, end)) != NULL)
    if (!add_range (stream, get_u64 (entry),
                    least (PIECE, end - get_u64 (entry)), NULL))
      return false;
  stream->at = end;
  return true;
}

static bool
add_piece (struct stream *stream, const uint8_t *bytes, uint64_t length)
{
  const uint8_t *theirs = take_hash (stream, stream->at + length);
  uint8_t ours[PIECE_HASH];
  uint64_t offset = stream->at;

  stream->at += length;
  if (is_zeros (bytes, length))
    return (stream->compares && theirs == NULL) ||
      add_range (stream, offset, length, NULL);
  if (theirs == NULL)
    return add_range (stream, offset, length, bytes);
  sending_hash (ours, offset, bytes, length);
  return memcmp (ours, theirs, PIECE_HASH) == 0 ||
    add_range (stream, offset, length, bytes);
}

/* Sends the next part of the plan.  Data is sent in whole pieces. */
static bool
advance (struct stream *stream, uint64_t until_ms)
{
  static uint8_t data[LINE_PAYLOAD];
  struct sending *sending = stream->sending;
  struct extent next = mirror_next_extent (&sending->plan, stream->at);
  uint64_t first = next.zero ? next.offset : next.offset / PIECE * PIECE;
  uint64_t begin = stream->at, end = next.offset + next.length;
  bool added;

  if (begin < first)
    return skip_to (stream, least (first, stream->end));
  if (next.zero) {
    stream->at = least (least (end, stream->end), begin + ZEROS_MAX);
    return add_range (stream, begin, stream->at - begin, NULL);
  }
  end = least (least ((end + PIECE - 1) / PIECE * PIECE, stream->end),
               begin / PIECE * PIECE + sizeof data);
  added = snapshot_source_read (&sending->source, data, end - begin, begin);
  /* A slow line must not delay the checkpoint, but each answer must advance. */
  while (added && stream->at < end &&
         (stream->at == begin || clock_ms () < until_ms))
    added = add_piece (stream, data + (stream->at - begin),
                       least (PIECE - stream->at % PIECE, end - stream->at));
  sending->progress.left_bytes -= least (sending->progress.left_bytes,
                                         stream->at - begin);
  return added;
}

bool
sending_read (struct sending *sending, struct line *line,
              const struct message_request *request, struct line_payload hashes)
{
  WATCHDOG (sending->volume);
  struct stream stream = { sending,
                           line,
                           hashes,
                           request->offset,
                           least (request->end, sending->plan.size),
                           .compares = request->compares };
  uint64_t until_ms = clock_ms () + MIRROR_STEP_MS;
  bool sent = true;

  while (sent && stream.at < stream.end && clock_ms () < until_ms)
    sent = advance (&stream, until_ms);
  sent = sent && send_ranges (&stream);
  progress_show (&sending->progress, files_text ("%.20s ", sending->volume));
  const struct message_data last = {
    .next = stream.at, .left_bytes = sending->progress.left_bytes
  };

  return sent && line_send (line, AS (message_data, &last), NULL);
}
