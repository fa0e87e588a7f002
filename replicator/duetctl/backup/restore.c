/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * restore.c: copies ranges of a snapshot back into its volume, over NBD.
 *
 * The block status of both sides decides what happens to each part of a range:
 *
 *   snapshot  volume
 *   hole      hole    nothing
 *   hole      data    the volume is zeroed
 *   data      hole    the snapshot is read and written
 *   data      data    both are read, and the volume is written if it differs
 *
 * Each write waits for several fdatasyncs, which concurrent writes share.  So
 * the parts are collected in a batch, and all writes of a batch are in flight
 * at once.  A node runs only a few requests per connection, so a large batch
 * uses several connections.
 *
 * If either side cannot read a part, the part is restored in steps of 64 KiB.
 */
#include <errno.h>
#include <poll.h>
#include <sys/param.h>

#include "duetctl/run/watch.h"
#include "exportname.h"
#include "format/zeros.h"
#include "restore.h"

enum {
  GRAIN = 64 * 1024,             /* smaller holes count as data */
  PART_BYTES = 1024 * 1024,      /* longest request */
  BATCH_BYTES = 32 * PART_BYTES, /* data that a batch reads from each side */
  CONNECTIONS = 16,              /* to the volume */
  PER_CONNECTION = 16,           /* nbdkit's threads for each connection */
  BATCH_PARTS = CONNECTIONS * PER_CONNECTION,
};

/* A read or write in flight. */
struct request {
  struct nbd_handle *nbd;
  int64_t cookie;
  bool *is_unreadable; /* is set if a read ends with EIO; NULL for a write */
};

struct part {
  uint64_t offset, length;
  uint8_t *old, *now; /* buffers for the snapshot and the volume; NULL: hole */
  bool is_unreadable;
};

struct restore {
  struct restore_job *job;
  struct nbd_handle *volume[CONNECTIONS]; /* the first is the caller's */
  unsigned connections;
  bool may_connect; /* more connections can be opened */
  struct part parts[BATCH_PARTS];
  unsigned part_count;
  uint64_t buffered; /* bytes in use in each of the two buffers */
  struct request requests[2 * BATCH_PARTS];
  unsigned request_count;
  uint8_t old[BATCH_BYTES], now[BATCH_BYTES];
};

static bool
complain_of_nbd (void)
{
  return fail_with (false, "%s", nbd_reader_connect_error ());
}

/* ----------------------------------------------------- in-flight requests */

static bool
add_request (struct restore *restore, struct request request)
{
  restore->requests[restore->request_count++] = request;
  return request.cookie != -1 || complain_of_nbd ();
}

static struct pollfd
poll_entry (struct nbd_handle *nbd)
{
  unsigned direction = nbd_aio_get_direction (nbd);

  return (struct pollfd){
    .fd = nbd_aio_in_flight (nbd) > 0 ? nbd_aio_get_fd (nbd) : -1,
    .events = (short) ((direction & LIBNBD_AIO_DIRECTION_READ ? POLLIN : 0) |
                       (direction & LIBNBD_AIO_DIRECTION_WRITE ? POLLOUT : 0)),
  };
}

/* Waits until a connection can continue, and lets it send or receive. */
static bool
serve_connections (struct restore *restore)
{
  struct nbd_handle *all[CONNECTIONS + 1] = { restore->job->snapshot };
  struct pollfd polled[CONNECTIONS + 1];
  unsigned count = restore->connections + 1;

  for (unsigned i = 1; i < count; i++)
    all[i] = restore->volume[i - 1];
  for (unsigned i = 0; i < count; i++)
    polled[i] = poll_entry (all[i]);
  if (watch_poll (polled, count) == -1 && errno != EINTR)
    return fail_with (false, "cannot wait for the nodes: %s", strerror (errno));
  for (unsigned i = 0; i < count; i++)
    if (polled[i].revents != 0 && nbd_poll (all[i], 0) == -1)
      return complain_of_nbd ();
  return true;
}

static bool
await_requests (struct restore *restore)
{
  for (unsigned i = 0; i < restore->request_count; i++) {
    const struct request *request = &restore->requests[i];
    int done;

    while ((done = nbd_aio_command_completed (request->nbd,
                                              (uint64_t) request->cookie)) == 0)
      if (!serve_connections (restore))
        return false;
    if (done == -1 &&
        (request->is_unreadable == NULL || nbd_get_errno () != EIO))
      return complain_of_nbd ();
    if (done == -1)
      *request->is_unreadable = true;
  }
  restore->request_count = 0;
  return true;
}

/* ---------------------------------------------------------------- a batch */

/* If a connection is refused, the others do the work more slowly. */
static void
connect_for_batch (struct restore *restore)
{
  while (restore->may_connect &&
         restore->connections * PER_CONNECTION < restore->part_count) {
    struct nbd_handle *nbd = snapshot_open_at (
      restore->job->uri, EXPORTNAME_ROLLBACK, restore->job->name);

    if (nbd != NULL)
      restore->volume[restore->connections++] = nbd;
    else
      restore->may_connect = false;
  }
}

static bool
start_read (struct restore *restore, struct nbd_handle *nbd, struct part *part,
            uint8_t *buffer)
{
  if (buffer == NULL)
    return true;
  int64_t cookie = nbd_aio_pread (nbd, buffer, part->length, part->offset,
                                  NBD_NULL_COMPLETION, 0);

  return add_request (restore,
                      (struct request){ nbd, cookie, &part->is_unreadable });
}

static bool
start_write (struct restore *restore, struct nbd_handle *nbd,
             const struct part *part)
{
  bool zero = part->old == NULL || is_zeros (part->old, part->length);

  if (part->is_unreadable ||
      (part->old != NULL &&
       (part->now != NULL ? memcmp (part->old, part->now, part->length) == 0
                          : zero)))
    return true;
  restore->job->written += part->length;
  int64_t cookie = zero
    ? nbd_aio_zero (nbd, part->length, part->offset, NBD_NULL_COMPLETION, 0)
    : nbd_aio_pwrite (nbd, part->old, part->length, part->offset,
                      NBD_NULL_COMPLETION, 0);

  return add_request (restore, (struct request){ nbd, cookie, NULL });
}

/* The volume is read first, because its node may then repair a block that it
 * shares with the snapshot.
 */
static bool
restore_grain (struct restore_job *job, uint64_t offset, uint64_t length)
{
  static uint8_t old[GRAIN], now[GRAIN];
  bool has_now = nbd_pread (job->volume, now, length, offset, 0) == 0;
  int has_old = nbd_pread (job->snapshot, old, length, offset, 0) == 0;

  if (!has_old && nbd_get_errno () != EIO)
    return complain_of_nbd ();
  if (!has_old &&
      (has_old = job->replace (job->opaque, old, length, offset)) != 1)
    return has_old == 0;
  if (has_now && memcmp (old, now, length) == 0)
    return true;
  job->written += length;
  return nbd_pwrite (job->volume, old, length, offset, 0) == 0 ||
    complain_of_nbd ();
}

static bool
restore_unreadable (struct restore_job *job, const struct part *part)
{
  uint64_t end = part->offset + part->length;

  for (uint64_t at = part->offset; part->is_unreadable && at < end; at += GRAIN)
    if (!restore_grain (job, at, least (GRAIN, end - at)))
      return false;
  return true;
}

static bool
run_batch (struct restore *restore)
{
  bool ok = true;

  connect_for_batch (restore);
  for (unsigned i = 0; ok && i < restore->part_count; i++) {
    struct part *part = &restore->parts[i];

    ok = start_read (restore, restore->job->snapshot, part, part->old) &&
      start_read (restore, restore->volume[i % restore->connections], part,
                  part->now);
  }
  ok = ok && await_requests (restore);
  for (unsigned i = 0; ok && i < restore->part_count; i++)
    ok = restore_unreadable (restore->job, &restore->parts[i]);
  for (unsigned i = 0; ok && i < restore->part_count; i++)
    ok = start_write (restore, restore->volume[i % restore->connections],
                      &restore->parts[i]);
  restore->part_count = 0;
  restore->buffered = 0;
  return ok && await_requests (restore);
}

/* IN_SNAPSHOT and IN_VOLUME tell which side has data there. */
static bool
add_part (struct restore *restore, uint64_t offset, uint64_t length,
          bool in_snapshot, bool in_volume)
{
  struct part part = { .offset = offset, .length = length };

  if ((restore->part_count == BATCH_PARTS ||
       (in_snapshot && restore->buffered + length > BATCH_BYTES)) &&
      !run_batch (restore))
    return false;
  if (in_snapshot) {
    part.old = restore->old + restore->buffered;
    part.now = in_volume ? restore->now + restore->buffered : NULL;
    restore->buffered += length;
  }
  restore->parts[restore->part_count++] = part;
  return true;
}

/* --------------------------------------------------------- data and holes */

/* A position in the data extents of one side. */
struct cursor {
  struct read_plan plan;
  size_t next; /* the first extent that ends after the position */
};

/* Moves to OFFSET, and returns true if there is data.  Lowers *END to where
 * that may change.
 */
static bool
has_data (struct cursor *cursor, uint64_t offset, uint64_t *end)
{
  for (; cursor->next < cursor->plan.count; cursor->next++) {
    const struct extent *extent = &cursor->plan.list[cursor->next];
    uint64_t from = extent->offset - extent->offset % GRAIN;
    uint64_t to = least (howmany (extent->offset + extent->length, GRAIN) *
                           GRAIN,
                         cursor->plan.size);

    if (offset < to) {
      *end = least (*end, offset < from ? from : to);
      return offset >= from;
    }
  }
  return false;
}

static bool
find_data (struct cursor *cursor, struct nbd_handle *nbd, uint64_t offset,
           uint64_t end)
{
  cursor->plan.begin = offset;
  cursor->plan.size = least (end, (uint64_t) nbd_get_size (nbd));
  return nbd_reader_make_plan (&cursor->plan, nbd, PLAN_DATA);
}

/* Adds a range, which may be empty.  Runs each batch that is full. */
static bool
add_range (struct restore *restore, uint64_t offset, uint64_t end)
{
  uint64_t part_end;
  struct cursor old = { .next = 0 }, now = { .next = 0 };
  bool ok = find_data (&old, restore->job->snapshot, offset, end) &&
    find_data (&now, restore->volume[0], offset, end);

  for (; ok && offset < end; offset = part_end) {
    part_end = end;

    bool in_snapshot = has_data (&old, offset, &part_end);
    bool in_volume = has_data (&now, offset, &part_end);

    if (!in_snapshot && !in_volume)
      continue;
    part_end = least (part_end, offset + PART_BYTES);
    ok = add_part (restore, offset, part_end - offset, in_snapshot, in_volume);
  }
  free (old.plan.list);
  free (now.plan.list);
  return ok;
}

static bool
add_ranges (struct restore *restore, const struct byte_ranges *ranges)
{
  uint64_t old_size = (uint64_t) nbd_get_size (restore->job->snapshot);
  uint64_t size = (uint64_t) nbd_get_size (restore->job->volume);
  bool ok = ranges != NULL || add_range (restore, 0, old_size);

  for (size_t i = 0; ok && ranges != NULL && i < ranges->count; i++) {
    struct byte_range range = ranges->at[i];

    ok = add_range (restore, range.offset,
                    least (range.offset + range.length, old_size));
  }
  return ok && add_range (restore, old_size, size);
}

bool
restore_run (struct restore_job *job, const struct byte_ranges *ranges)
{
  CLEANUP_FREE struct restore *restore = calloc (1, sizeof *restore);
  bool ok;

  if (restore == NULL)
    abort ();
  restore->job = job;
  restore->volume[restore->connections++] = job->volume;
  restore->may_connect = nbd_can_multi_conn (job->volume) == 1;
  /* The node allows several connections, so a flush on one covers all. */
  ok = add_ranges (restore, ranges) && run_batch (restore) &&
    (nbd_flush (job->volume, 0) == 0 || complain_of_nbd ());
  for (unsigned i = 1; i < restore->connections; i++) {
    if (restore->request_count == 0)
      nbd_shutdown (restore->volume[i], 0);
    nbd_close (restore->volume[i]);
  }
  return ok;
}
