/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-reads.c: reads the copy of the node on this machine, while that node
 * permits it (format/read-permit.h).
 *
 *   local_reads_begin --> queued --> page cache or io_uring --> answer
 *                                            |
 *                                            '--> in any doubt: to the node
 *
 * A read that fails, has a wrong checksum or takes too long is sent to the
 * node.  So the node meets the same fault, and repairs the block or fails over.
 * The kernel may fill a buffer much later, so each read has its own buffer, and
 * can outlive its request.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "internal.h"
#include "local-disk.h"

enum {
  LATE_PART = 10, /* a read is late after this part of timeout= */
  /* After a late read, the node does all reads for this long.  Otherwise an
   * overloaded disk would get each read twice.
   */
  PAUSE_US = 5000000,
  RETRY_US = 1000000, /* after an error of io_uring */
  HANG_US = 500000,   /* see proxy_disk_hangs */
  DRAIN_US = 1000,    /* at the end, how often the last reads are checked */
};

struct local_read {
  struct disk_read disk; /* must be first */
  TAILQ_ENTRY (local_read) all;
  struct sending *sending; /* NULL: abandoned; the request goes on without it */
  struct chunk *chunk;
  uint64_t period; /* of the permit */
  uint64_t began_us;
  struct checksum_chunk chunks[];
};

struct local_reads {
  struct proxy_source source;
  TAILQ_HEAD (, local_read) all; /* oldest first */
  uint32_t count;
  uint32_t abandoned;
  uint64_t retry_us; /* io_uring has failed, and is tried again at this time */
  uint32_t failures; /* of io_uring, in a row */
  int logged_error;
  /* While proxy->is_at_disk, only the disk thread uses the following fields. */
  struct disk_reads queued;
  struct local_disk disk;
};

/* -------------------------------------------------------------- life cycle */

/* The loop calls local_reads_are_due after each wait. */
static void
on_result (struct proxy_source *source, uint32_t events)
{
  (void) source;
  (void) events;
}

static bool
create_reads (struct proxy *proxy)
{
  struct local_reads *reads = calloc (1, sizeof *reads);

  if (reads == NULL)
    return false;
  TAILQ_INIT (&reads->all);
  reads->source.ready = on_result;
  reads->disk.eventfd = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (reads->disk.eventfd == -1) {
    free (reads);
    return false;
  }
  if (proxy_watch (proxy, reads->disk.eventfd, EPOLLIN | EPOLLET,
                   &reads->source, false) == -1) {
    local_disk_end (&reads->disk);
    free (reads);
    return false;
  }
  proxy->reads = reads;
  return true;
}

void
local_reads_unref_copy (struct proxy *proxy, struct local_copy *copy)
{
  if (copy == NULL || --copy->refs > 0)
    return;
  SLIST_INSERT_HEAD (&proxy->unused_copies, copy, unused);
  proxy_kick (proxy->kick);
}

static void
free_read (struct proxy *proxy, struct local_read *read)
{
  TAILQ_REMOVE (&proxy->reads->all, read, all);
  proxy->reads->count--;
  proxy->reads->abandoned -= read->sending == NULL;
  buffer_chunk_unref (read->chunk);
  local_reads_unref_copy (proxy, read->disk.copy);
  free (read);
}

void
local_reads_end (struct proxy *proxy)
{
  while (proxy_uses_disk (proxy)) {
    local_reads_run (proxy);
    loop_before_disk (proxy);
    usleep (DRAIN_US);
    loop_after_disk (proxy);
  }
  if (proxy->reads != NULL)
    local_disk_end (&proxy->reads->disk);
  free (proxy->reads);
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

  if (call->kind != UPSTREAM_PREAD || copy == NULL || copy->page == NULL ||
      copy->has_failed || proxy->now_us < copy->resume_us ||
      proxy->is_at_disk || (proxy->reads == NULL && !create_reads (proxy)))
    return false;
  if (copy->is_direct &&
      (proxy->now_us < proxy->reads->retry_us ||
       (call->offset | call->length) % BUFFER_ALIGN != 0))
    return false;
  return proxy->reads->count < LOCAL_DISK_READS_MAX &&
    proxy->reads->abandoned == 0;
}

bool
local_reads_begin (struct proxy *proxy, struct sending *sending,
                   uint64_t cookie)
{
  const struct upstream_call *call = &sending->call;
  struct local_copy *copy = proxy->session.copy;
  struct local_read *read;
  struct read_view seen;
  uint64_t period, offset = call->offset, end = offset + call->length;
  size_t chunks = 0;

  if (!can_read (proxy, call))
    return false;
  /* A checksum covers a whole block. */
  if (copy->sums_fd != -1) {
    offset -= offset % CHECKSUM_BLOCK;
    end += -end % CHECKSUM_BLOCK;
    chunks = (end - 1) / CHECKSUM_CHUNK_SPAN - offset / CHECKSUM_CHUNK_SPAN + 1;
  }
  seen = view_of (proxy);
  period = read_permit_begin (&copy->page->permit, &seen, end);
  if (period == 0 ||
      (read = malloc (sizeof *read + chunks * sizeof read->chunks[0])) == NULL)
    return false;
  *read = (struct local_read){ .sending = sending,
                               .disk.copy = copy,
                               .disk.buffer.iov_len = end - offset,
                               .disk.offset = offset,
                               .disk.chunks = read->chunks,
                               .period = period,
                               .began_us = proxy->now_us };
  read->disk.buffer.iov_base = buffer_slice (&proxy->pool, end - offset,
                                             &read->chunk);
  if (read->disk.buffer.iov_base == NULL) {
    free (read);
    return false;
  }
  sending->cookie = cookie;
  copy->refs++;
  TAILQ_INSERT_TAIL (&proxy->reads->all, read, all);
  proxy->reads->count++;
  proxy->reads->queued.reads[proxy->reads->queued.count++] = &read->disk;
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
  uint8_t *data = (uint8_t *) read->disk.buffer.iov_base +
    (sending->call.offset - read->disk.offset);

  latency_add_request (&read->disk.copy->page->reads, sending->call.length,
                       proxy->now_us - read->began_us);
  sending->chunk = NULL;
  if (sending->call.in != NULL)
    memcpy (sending->call.in, data, sending->call.length);
  else {
    sending->chunk = buffer_chunk_ref (read->chunk);
    sending->data = data;
  }
  sending->answered (sending, 0);
}

static void
finish (struct proxy *proxy, const struct disk_reads *ended)
{
  const struct local_copy *live = proxy->session.copy;
  struct read_view seen = { .is_node_alive = false };

  if (ended->count > 0 && live != NULL && live->page != NULL)
    seen = view_of (proxy);
  for (uint32_t i = 0; i < ended->count; i++) {
    struct local_read *read = (struct local_read *) ended->reads[i];
    const struct local_copy *copy = read->disk.copy;

    if (read->sending != NULL && read->disk.is_good && !copy->has_failed &&
        read_permit_holds (&copy->page->permit, &seen, read->period))
      answer (proxy, read);
    else if (read->sending != NULL)
      send_to_node (proxy, read->sending);
    free_read (proxy, read);
  }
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
      read->disk.copy->resume_us = proxy->now_us + PAUSE_US;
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
  local_reads_unref_copy (proxy, proxy->session.copy);
  proxy->session.copy = NULL;
}

bool
proxy_uses_disk (const struct proxy *proxy)
{
  return proxy->is_at_disk || !SLIST_EMPTY (&proxy->unused_copies) ||
    (proxy->reads != NULL && proxy->reads->count > 0);
}

bool
proxy_disk_hangs (const struct proxy *proxy)
{
  if (proxy->is_at_disk && proxy->now_us - proxy->disk_since_us >= HANG_US)
    return true;
  return proxy->reads != NULL && proxy->reads->count > 0 &&
    proxy->now_us - TAILQ_FIRST (&proxy->reads->all)->began_us >= HANG_US;
}

/* --------------------------------------------------------- the disk thread */

static void
note_ring_error (struct proxy *proxy, int error)
{
  bool is_refused = error == EPERM || error == ENOSYS || error == EINVAL;

  proxy->reads->retry_us = proxy->now_us + RETRY_US;
  if (error == proxy->reads->logged_error)
    return;
  proxy->reads->logged_error = error;
  if (is_refused)
    proxy_log_locked (proxy, PROXY_NOTICE,
                      "io_uring cannot be used (%s), so reads from the disk go "
                      "through the node and are slower: use Linux 6.1 or "
                      "later, and allow io_uring",
                      strerror (error));
  else
    proxy_log_locked (proxy, PROXY_NOTICE,
                      "io_uring has failed (%s): reads from the disk go "
                      "through the node until it works again",
                      strerror (error));
}

static void
close_unused_copies (struct proxy *proxy)
{
  struct local_copy *copy;

  while ((copy = SLIST_FIRST (&proxy->unused_copies)) != NULL) {
    SLIST_REMOVE_HEAD (&proxy->unused_copies, unused);
    loop_before_disk (proxy);
    local_copy_free (copy);
    loop_after_disk (proxy);
  }
}

static bool
has_work (const struct proxy *proxy)
{
  const struct local_reads *reads = proxy->reads;

  if (reads == NULL)
    return false;
  /* If io_uring keeps failing, its results must not make the loop spin. */
  bool may_collect = reads->failures <= 1 || proxy->now_us >= reads->retry_us;

  return reads->queued.count > 0 ||
    (may_collect && local_disk_has_results (&reads->disk));
}

bool
local_reads_are_due (const struct proxy *proxy)
{
  return !proxy->is_at_disk &&
    (has_work (proxy) || !SLIST_EMPTY (&proxy->unused_copies));
}

bool
local_reads_run (struct proxy *proxy)
{
  struct local_reads *reads = proxy->reads;
  struct disk_reads ended;

  close_unused_copies (proxy);
  if (!has_work (proxy))
    return false;
  ended.count = 0;
  loop_before_disk (proxy);
  int error = local_disk_run (&reads->disk, &reads->queued, &ended);

  loop_after_disk (proxy);
  reads->queued.count = 0;
  reads->failures = error != 0 ? reads->failures + 1 : 0;
  if (error != 0)
    note_ring_error (proxy, error);
  finish (proxy, &ended);
  return ended.count > 0;
}
