/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * difference.c: the difference between two snapshots, as requests and answers
 * that any connection can carry.  The answering side keeps no state, so a
 * transfer can continue at any piece, and from either node.
 *
 * A difference lists the pieces that were written between two snapshots.  With
 * the content of the older snapshot, it lets a copy that has the newer one
 * build the older one (receive.c).  With the content of the newer snapshot, it
 * brings a copy that has the older one up to date.
 *
 * All numbers are u64, little endian.  A request:
 *
 *     0  from     id of the older snapshot
 *     8  to       id of the newer snapshot; 0: the volume
 *    16  newest   with "to" 0: id of the newest snapshot, as the asking side
 *                 knows it
 *    24  content  "from", "to", or 0: whose content is sent
 *    32  first    first piece
 *    40  end      first piece that is not wanted
 *
 * An answer:
 *
 *     0  result   enum result; after an error, the rest is unused
 *     8  next     first piece that is not covered; 2^64 - 1: all are covered
 *    16  size     bytes that the file of "from" covers
 *    24  disk     bytes of that file on disk
 *    32  state    enum snapshot_state of "from"
 *    40  inexact  id of the answering node if its list is inexact, else 0
 *    48  for each changed piece, in ascending order: twice its number, plus 1
 *        if 64 KiB of content follow.  Zeros are not sent.  A piece that
 *        cannot be read has the highest bit set, which releases before 0.8
 *        refuse.
 */
#include "difference.h"

#include <assert.h>
#include <errno.h>

#include "format/little-endian.h"
#include "format/zeros.h"

enum {
  HEAD = 48,
  RECORD = 8,
  RECORDS_MAX = 4096, /* limits the time for one answer */
  /* With more read errors in one answer, the disk has more than bad sectors. */
  ERRORS_MAX = 16,
};

#define DAMAGED (UINT64_C (1) << 63)

enum result { RESULT_OK, RESULT_STALE, RESULT_NO_CONTENT, RESULT_ERROR };

static_assert (HEAD + RECORD + SNAPSHOT_PIECE <= SNAPSHOT_ANSWER_MIN,
               "a piece fits");

/* ------------------------------------------------------------ answering */

struct writer {
  struct snapshots *snapshots;
  uint64_t content;
  uint8_t *at, *end;
  uint32_t records, errors;
  uint64_t next; /* NO_PIECE until the answer is full */
};

static int
write_run (void *opaque, struct piece_range run)
{
  struct writer *writer = opaque;
  size_t room = writer->content != 0 ? RECORD + SNAPSHOT_PIECE : RECORD;

  for (uint64_t piece = run.first; piece < run.end; piece++) {
    if ((size_t) (writer->end - writer->at) < room ||
        writer->records++ == RECORDS_MAX) {
      writer->next = piece;
      return -1;
    }
    uint8_t *content = writer->at + RECORD;
    bool is_damaged = writer->content != 0 &&
      read_piece (writer->snapshots, writer->content, READ_RELEASED, piece,
                  content) == -1;

    /* read_piece reports missing content with ENODATA. */
    if (is_damaged &&
        (errno == ENODATA || !damage_is_local (writer->snapshots, errno) ||
         (errno != PIECE_FILE_DAMAGED && ++writer->errors > ERRORS_MAX)))
      return -1;
    bool has_data = writer->content != 0 && !is_damaged &&
      !is_zeros (content, SNAPSHOT_PIECE);

    put_u64 (writer->at, 2 * piece + has_data + (is_damaged ? DAMAGED : 0));
    writer->at += has_data ? room : RECORD;
  }
  return 0;
}

/* Describes the snapshot "from".  A snapshot that is about to be deleted or
 * released is refused, so that the peer cannot receive it afterwards.
 */
static int
write_head (struct snapshots *snapshots, const uint8_t *request, uint8_t *head)
{
  const struct chain *chain = &snapshots->chain;
  uint64_t from = get_u64 (request);
  struct snapshot_info info;
  int error = 0;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find_listed (chain, from);

  if (i == chain->count || chain->entries[i].snapshot->blocked > 0 ||
      chain->entries[i].error != 0)
    error = ESTALE;
  else if (get_u64 (request + 24) == from && !chain_has_content (chain, i))
    error = ENODATA;
  else {
    list_describe (chain, i, &info);
    put_u64 (head + 16, chain->entries[i].snapshot->size);
    put_u64 (head + 24, info.disk_bytes);
    put_u64 (head + 32, info.state);
    put_u64 (head + 40,
             chain->entries[i].snapshot->is_inexact ? snapshots->node : 0);
  }
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (error);
}

static enum result
result_for (int error)
{
  switch (error) {
  case ENOENT:
  case EINVAL:
  case ESTALE: return RESULT_STALE;
  case ENODATA: return RESULT_NO_CONTENT;
  default: return RESULT_ERROR;
  }
}

size_t
snapshots_answer (struct snapshots *snapshots, const uint8_t *request,
                  uint8_t *answer, size_t room)
{
  struct writer writer = { snapshots, get_u64 (request + 24), answer + HEAD,
                           answer + room, .next = NO_PIECE };
  const struct changes changes = {
    .interval = { get_u64 (request), get_u64 (request + 8) },
    .newest = get_u64 (request + 16),
    .pieces = { get_u64 (request + 32), get_u64 (request + 40) },
    .run = write_run,
    .opaque = &writer,
  };

  assert (room >= SNAPSHOT_ANSWER_MIN);
  if (write_head (snapshots, request, answer) == -1 ||
      (changes_visit (snapshots, &changes) == -1 && writer.next == NO_PIECE)) {
    put_u64 (answer, result_for (errno));
    return RECORD;
  }
  put_u64 (answer, RESULT_OK);
  put_u64 (answer + 8, writer.next);
  return (size_t) (writer.at - answer);
}

/* --------------------------------------------------------------- asking */

static int
read_head (const struct difference_request *request, const uint8_t *bytes,
           size_t length, struct difference *answer)
{
  if (length >= RECORD && get_u64 (bytes) != RESULT_OK)
    return get_u64 (bytes) == RESULT_STALE   ? ESTALE
      : get_u64 (bytes) == RESULT_NO_CONTENT ? ENODATA
                                             : EREMOTEIO;
  if (length < HEAD || get_u64 (bytes + 32) > SNAPSHOT_RELEASED)
    return EPROTO;
  *answer = (struct difference){
    .next = get_u64 (bytes + 8),
    .size = get_u64 (bytes + 16),
    .disk_bytes = get_u64 (bytes + 24),
    .state = (enum snapshot_state) get_u64 (bytes + 32),
    .inexact_node = get_u64 (bytes + 40),
    .at = bytes + HEAD,
    .end = bytes + length,
    .allowed = request->pieces,
  };
  answer->allowed.end = least (answer->allowed.end, answer->next);
  return answer->next == NO_PIECE ||
      (answer->next > request->pieces.first &&
       answer->next < request->pieces.end)
    ? 0
    : EPROTO;
}

int
difference_ask (const struct snapshot_peer *peer,
                const struct difference_request *request,
                struct difference *answer)
{
  uint8_t bytes[SNAPSHOT_REQUEST];
  const uint8_t *reply;
  size_t length;

  put_u64 (bytes, request->interval.from);
  put_u64 (bytes + 8, request->interval.to);
  put_u64 (bytes + 16, request->newest);
  put_u64 (bytes + 24, request->content);
  put_u64 (bytes + 32, request->pieces.first);
  put_u64 (bytes + 40, request->pieces.end);
  if (peer->ask (peer->opaque, bytes, &reply, &length) == -1)
    return -1;
  return result_of (read_head (request, reply, length, answer));
}

int
difference_next (struct difference *answer, uint64_t *piece,
                 const uint8_t **content)
{
  size_t left = (size_t) (answer->end - answer->at);

  if (left == 0)
    return 0;
  if (left < RECORD)
    return result_of (EPROTO);
  uint64_t record = get_u64 (answer->at);
  bool has_data = record % 2 == 1;

  *piece = (record & ~DAMAGED) / 2;
  *content = (record & DAMAGED) != 0 ? NULL
    : has_data                       ? answer->at + RECORD
                                     : piece_file_zeros;
  if (*piece < answer->allowed.first || *piece >= answer->allowed.end ||
      (has_data && left < RECORD + SNAPSHOT_PIECE))
    return result_of (EPROTO);
  answer->allowed.first = *piece + 1;
  answer->at += has_data ? RECORD + SNAPSHOT_PIECE : RECORD;
  return 1;
}
