/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-reads.c: reads the copy of the node on this machine, while that node
 * permits it (format/read-permit.h).
 *
 *   local_reads_begin --> queued --> page cache or io_uring --> answer
 *                                            |
 *                                            '--> in any doubt: to the node
 *
 * A read that fails or takes too long is sent to the node.  So the node meets
 * the same fault, and repairs the block or fails over.  The kernel may fill a
 * buffer much later, so each read has its own buffer, and can outlive its
 * request.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/uio.h>

#include <liburing.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "internal.h"

enum {
  READS_MAX = 256,   /* further reads go to the node */
  SUBMITTED_MAX = 8, /* reads in one system call */
  LATE_PART = 10,    /* a read is late after this part of timeout= */
  /* After a late read, the node does all reads for this long.  Otherwise an
   * overloaded disk would get each read twice.
   */
  PAUSE_US = 5000000,
  /* The kernel's threads for reads that must block, as all do on ZFS. */
  WORKERS_MAX = 32,
  IN_RING = -EINPROGRESS,
};

struct local_read {
  TAILQ_ENTRY (local_read) all;
  struct sending *sending; /* NULL: abandoned; the request goes on without it */
  struct local_copy *copy;
  struct chunk *chunk;
  struct iovec buffer;
  uint64_t offset;
  uint64_t period; /* of the permit */
  uint64_t began_us;
  ssize_t result; /* bytes, a negative errno, or IN_RING */
};

struct local_reads {
  struct proxy_source source;
  TAILQ_HEAD (, local_read) all; /* oldest first */
  uint32_t count;
  uint32_t abandoned;
  /* While proxy->is_submitting, only that thread uses the following fields. */
  struct local_read *queued[READS_MAX];
  uint32_t queued_count;
  struct io_uring ring;
  bool has_ring;
  int ring_error; /* after an error, the ring's entries are never submitted */
};

/* -------------------------------------------------------------- life cycle */

/* The loop calls local_reads_collect after each wait. */
static void
on_ring (struct proxy_source *source, uint32_t events)
{
  (void) source;
  (void) events;
}

static void
log_ring_error (struct proxy *proxy)
{
  proxy_log_locked (proxy, PROXY_NOTICE,
                    "io_uring cannot be used (%s), so reads from the disk go "
                    "through the node and are slower: allow io_uring, and "
                    "reload this proxy",
                    strerror (proxy->reads->ring_error));
}

/* A proxy that never reads needs neither the ring nor its locked memory. */
static bool
create_reads (struct proxy *proxy)
{
  struct io_uring_params params = { .flags = IORING_SETUP_CQSIZE,
                                    .cq_entries = READS_MAX };
  struct local_reads *reads = proxy->reads = calloc (1, sizeof *reads);

  if (reads == NULL)
    return false;
  TAILQ_INIT (&reads->all);
  reads->source.ready = on_ring;
  reads->ring_error = -io_uring_queue_init_params (SUBMITTED_MAX, &reads->ring,
                                                   &params);
  reads->has_ring = reads->ring_error == 0;
  if (reads->has_ring &&
      proxy_watch (proxy, reads->ring.ring_fd, EPOLLIN | EPOLLET,
                   &reads->source, false) == -1)
    reads->ring_error = errno;
  if (reads->ring_error != 0)
    log_ring_error (proxy);
  else
    io_uring_register_iowq_max_workers (&reads->ring,
                                        (unsigned[]){ WORKERS_MAX, 0 });
  return true;
}

static void
free_read (struct proxy *proxy, struct local_read *read)
{
  TAILQ_REMOVE (&proxy->reads->all, read, all);
  proxy->reads->count--;
  proxy->reads->abandoned -= read->sending == NULL;
  buffer_chunk_unref (read->chunk);
  local_copy_unref (read->copy, proxy->search_jobs);
  free (read);
}

void
local_reads_end (struct proxy *proxy)
{
  struct __kernel_timespec limit = { .tv_sec = 1 };
  struct local_reads *reads = proxy->reads;
  struct io_uring_cqe *ended;

  if (reads == NULL)
    return;
  while (reads->queued_count > 0)
    free_read (proxy, reads->queued[--reads->queued_count]);
  /* If the disk hangs, the buffers must stay allocated. */
  while (reads->count > 0 &&
         io_uring_wait_cqe_timeout (&reads->ring, &ended, &limit) == 0)
    local_reads_collect (proxy);
  if (reads->has_ring)
    io_uring_queue_exit (&reads->ring);
  free (reads);
  proxy->reads = NULL;
}

/* ------------------------------------------------------------------- begin */

static struct read_view
view_of (const struct proxy *proxy)
{
  return (struct read_view){
    .client = proxy->session.ask.client,
    .session = proxy->session.number,
    .now = { clock_read_us (CLOCK_BOOTTIME) / 1000,
             clock_read_us (CLOCK_REALTIME) / 1000 },
    .is_node_alive = read_page_is_alive (proxy->session.copy->page),
  };
}

/* While an abandoned read is at the disk, more reads would only pile up. */
static bool
can_read (struct proxy *proxy, const struct upstream_call *call)
{
  const struct local_copy *copy = proxy->session.copy;

  if (call->kind != UPSTREAM_PREAD || copy == NULL || copy->has_failed ||
      proxy->now_us < copy->resume_us || proxy->is_submitting ||
      (proxy->reads == NULL && !create_reads (proxy)))
    return false;
  if (copy->is_direct &&
      (proxy->reads->ring_error != 0 ||
       (call->offset | call->length) % BUFFER_ALIGN != 0))
    return false;
  return proxy->reads->count < READS_MAX && proxy->reads->abandoned == 0;
}

bool
local_reads_begin (struct proxy *proxy, struct sending *sending,
                   uint64_t cookie)
{
  const struct upstream_call *call = &sending->call;
  struct local_copy *copy = proxy->session.copy;
  struct local_read *read;
  struct read_view seen;
  uint64_t period;

  if (!can_read (proxy, call))
    return false;
  seen = view_of (proxy);
  period = read_permit_begin (&copy->page->permit, &seen,
                              call->offset + call->length);
  if (period == 0 || (read = malloc (sizeof *read)) == NULL)
    return false;
  *read = (struct local_read){ .sending = sending,
                               .copy = copy,
                               .buffer.iov_len = call->length,
                               .offset = call->offset,
                               .period = period,
                               .began_us = proxy->now_us };
  read->buffer.iov_base = buffer_slice (&proxy->pool, call->length,
                                        &read->chunk);
  if (read->buffer.iov_base == NULL) {
    free (read);
    return false;
  }
  sending->cookie = cookie;
  copy->refs++;
  TAILQ_INSERT_TAIL (&proxy->reads->all, read, all);
  proxy->reads->count++;
  proxy->reads->queued[proxy->reads->queued_count++] = read;
  return true;
}

/* --------------------------------------------------------------------- end */

/* A local session has one connection. */
static void
send_to_node (struct proxy *proxy, struct sending *sending)
{
  conn_send (proxy->conns[0], sending, sending->cookie);
}

static void
answer (struct proxy *proxy, const struct local_read *read)
{
  struct sending *sending = read->sending;

  latency_add_request (&read->copy->page->reads, read->buffer.iov_len,
                       proxy->now_us - read->began_us);
  sending->chunk = NULL;
  if (sending->call.in != NULL)
    memcpy (sending->call.in, read->buffer.iov_base, read->buffer.iov_len);
  else {
    sending->chunk = buffer_chunk_ref (read->chunk);
    sending->data = read->buffer.iov_base;
  }
  sending->answered (sending, 0);
}

/* Ends the COUNT reads in LIST, which have their results. */
static void
finish (struct proxy *proxy, struct local_read **list, uint32_t count)
{
  struct local_copy *copy = proxy->session.copy;
  struct read_view seen = { .is_node_alive = false };

  if (count > 0 && copy != NULL) {
    /* After a failed writeback, the file can show old data or holes. */
    copy->has_failed |= !copy->is_in_memory &&
      fileio_take_writeback_error (copy->fd) != 0;
    seen = view_of (proxy);
  }
  for (uint32_t i = 0; i < count; i++) {
    struct local_read *read = list[i];

    if (read->sending != NULL && !read->copy->has_failed &&
        read->result == (ssize_t) read->buffer.iov_len &&
        read_permit_holds (&read->copy->page->permit, &seen, read->period))
      answer (proxy, read);
    else if (read->sending != NULL)
      send_to_node (proxy, read->sending);
    free_read (proxy, read);
  }
}

/* Stores the reads that the ring has completed in LIST.  Returns their number.
 */
static uint32_t
take_completed (struct local_reads *reads, struct local_read **list)
{
  struct io_uring_cqe *ended;
  uint32_t count = 0;

  while (reads->has_ring && io_uring_peek_cqe (&reads->ring, &ended) == 0) {
    list[count] = io_uring_cqe_get_data (ended);
    list[count++]->result = ended->res;
    io_uring_cqe_seen (&reads->ring, ended);
  }
  return count;
}

void
local_reads_collect (struct proxy *proxy)
{
  struct local_read *list[READS_MAX];

  if (proxy->reads == NULL || proxy->is_submitting)
    return;
  uint32_t count = take_completed (proxy->reads, list);

  finish (proxy, list, count);
}

/* Gives up the reads that began at least AGE_US ago. */
static void
abandon (struct proxy *proxy, uint64_t age_us)
{
  struct local_read *read;

  if (proxy->reads == NULL)
    return;
  TAILQ_FOREACH (read, &proxy->reads->all, all)
    if (read->sending != NULL && proxy->now_us - read->began_us >= age_us) {
      if (proxy->live)
        send_to_node (proxy, read->sending);
      read->sending = NULL;
      read->copy->resume_us = proxy->now_us + PAUSE_US;
      proxy->reads->abandoned++;
    }
}

void
local_reads_tick (struct proxy *proxy)
{
  abandon (proxy, proxy->config.timeout_ms * 1000 / LATE_PART);
}

void
local_reads_lost (struct proxy *proxy)
{
  abandon (proxy, 0);
  local_copy_unref (proxy->session.copy, proxy->search_jobs);
  proxy->session.copy = NULL;
}

bool
proxy_reads_disk (const struct proxy *proxy)
{
  return proxy->reads != NULL && proxy->reads->count > 0;
}

/* ---------------------------------------------------------------- the disk */

/* Returns the result of READ, or IN_RING if it has to wait for the disk. */
static ssize_t
read_cached (const struct local_read *read)
{
  const struct local_copy *copy = read->copy;
  ssize_t count;

  if (copy->is_direct)
    return IN_RING;
  /* tmpfs refuses RWF_NOWAIT, but has no disk to wait for. */
  count = preadv2 (copy->fd, &read->buffer, 1, (off_t) read->offset,
                   copy->is_in_memory ? 0 : RWF_NOWAIT);
  if (count == -1 && errno != EAGAIN && errno != EOPNOTSUPP)
    return -EIO;
  return count == (ssize_t) read->buffer.iov_len ? count : IN_RING;
}

static void
submit_to_ring (struct local_reads *reads, struct local_read **list,
                uint32_t count)
{
  uint32_t prepared = 0, started = 0;
  struct io_uring_sqe *entry;

  while (started < count && reads->ring_error == 0) {
    while (prepared < count &&
           (entry = io_uring_get_sqe (&reads->ring)) != NULL) {
      struct local_read *read = list[prepared++];

      io_uring_prep_read (entry, read->copy->fd, read->buffer.iov_base,
                          (unsigned) read->buffer.iov_len, read->offset);
      io_uring_sqe_set_data (entry, read);
    }
    int submitted = io_uring_submit (&reads->ring);

    if (submitted > 0)
      started += (uint32_t) submitted;
    else
      reads->ring_error = submitted < 0 ? -submitted : EAGAIN;
  }
  while (started < count)
    list[started++]->result = -EIO;
}

/* Runs without the mutex, and may block. */
static void
start_queued (struct local_reads *reads)
{
  struct local_read *uncached[READS_MAX];
  uint32_t count = 0;

  for (uint32_t i = 0; i < reads->queued_count; i++) {
    reads->queued[i]->result = read_cached (reads->queued[i]);
    if (reads->queued[i]->result == IN_RING)
      uncached[count++] = reads->queued[i];
  }
  submit_to_ring (reads, uncached, count);
}

bool
local_reads_are_queued (const struct proxy *proxy)
{
  return proxy->reads != NULL && !proxy->is_submitting &&
    proxy->reads->queued_count > 0;
}

bool
local_reads_submit (struct proxy *proxy)
{
  struct local_reads *reads = proxy->reads;
  struct local_read *list[READS_MAX];
  int earlier_error = reads->ring_error;
  uint32_t count = 0;

  loop_before_disk (proxy);
  start_queued (reads);
  loop_after_disk (proxy);
  if (reads->ring_error != earlier_error)
    log_ring_error (proxy);
  for (uint32_t i = 0; i < reads->queued_count; i++)
    if (reads->queued[i]->result != IN_RING)
      list[count++] = reads->queued[i];
  reads->queued_count = 0;
  count += take_completed (reads, list + count);
  finish (proxy, list, count);
  return count > 0;
}
