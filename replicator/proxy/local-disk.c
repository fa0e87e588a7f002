/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-disk.c: reads from the page cache, or with io_uring.
 *
 * By default, the kernel continues a read of io_uring at the end of any system
 * call of the thread that has started it, and can wait for the disk there.
 * With IORING_SETUP_DEFER_TASKRUN (Linux 6.1), it does so only in
 * io_uring_enter.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/fileio.h"
#include "local-disk.h"

enum {
  SUBMITTED_MAX = 8, /* reads in one system call */
  /* The kernel's threads for reads that must block, as all do on ZFS. */
  WORKERS_MAX = 32,
};

static void
add (struct disk_reads *list, struct disk_read *read)
{
  list->reads[list->count++] = read;
}

static bool
read_sums (const struct local_copy *copy, void *buffer, uint64_t offset,
           uint64_t length, int flags)
{
  const struct iovec vector = { buffer, length };
  ssize_t count = preadv2 (copy->sums_fd, &vector, 1, (off_t) offset, flags);

  if (count != -1)
    memset ((uint8_t *) buffer + count, 0, length - (size_t) count);
  return count != -1;
}

/* If the page is not cached, the disk reads it together with the data. */
static bool
read_cached_sums (void *copy, void *buffer, uint64_t offset, uint64_t length)
{
  if (read_sums (copy, buffer, offset, length, RWF_NOWAIT))
    return true;
  posix_fadvise (((struct local_copy *) copy)->sums_fd, (off_t) offset,
                 (off_t) length, POSIX_FADV_WILLNEED);
  return false;
}

static bool
await_sums (void *copy, void *buffer, uint64_t offset, uint64_t length)
{
  return read_sums (copy, buffer, offset, length, 0);
}

/* Replaces RUN, which begins as zeros, with the next one of READ. */
static bool
next_run (const struct disk_read *read, struct checksum_run *run)
{
  const uint64_t end = (read->offset + read->buffer.iov_len) / CHECKSUM_BLOCK;

  *run = checksum_run_of (run->count == 0 ? read->offset / CHECKSUM_BLOCK
                                          : run->first + run->count,
                          end);
  return read->copy->sums_fd != -1 && run->count > 0;
}

static bool
get_checksums (struct disk_read *read, checksum_reader *reader)
{
  struct checksum_chunk *chunk = read->chunks;

  for (struct checksum_run run = { 0 }; next_run (read, &run);)
    if (!checksum_peek (&read->copy->page->checksums, reader, read->copy, run,
                        chunk++))
      return false;
  return true;
}

static bool
passes_checksums (const struct disk_read *read)
{
  const struct checksum_chunk *chunk = read->chunks;
  const uint8_t *data = read->buffer.iov_base;

  for (struct checksum_run run = { 0 }; next_run (read, &run);)
    if (checksum_failures (
          chunk++, run, data + (run.first * CHECKSUM_BLOCK - read->offset)) !=
        0)
      return false;
  return true;
}

static void
end_read (struct disk_reads *ended, struct disk_read *read, ssize_t result)
{
  read->is_good = result == (ssize_t) read->buffer.iov_len &&
    (read->has_chunks || get_checksums (read, await_sums)) &&
    passes_checksums (read);
  add (ended, read);
}

/* Returns false if READ needs the disk. */
static bool
read_cached (struct disk_read *read, struct disk_reads *ended)
{
  const struct local_copy *copy = read->copy;

  if (copy->is_direct)
    return false;
  /* tmpfs refuses RWF_NOWAIT, but has no disk to wait for. */
  ssize_t count = preadv2 (copy->fd, &read->buffer, 1, (off_t) read->offset,
                           copy->is_in_memory ? 0 : RWF_NOWAIT);
  bool has_failed = count == -1 && errno != EAGAIN && errno != EOPNOTSUPP;

  if (!has_failed && count != (ssize_t) read->buffer.iov_len)
    return false;
  end_read (ended, read, count);
  return true;
}

/* Returns 0, or an errno. */
static int
create_ring (struct local_disk *disk)
{
  struct io_uring_params params = {
    .flags = IORING_SETUP_CQSIZE | IORING_SETUP_SINGLE_ISSUER |
      IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_TASKRUN_FLAG,
    .cq_entries = LOCAL_DISK_READS_MAX,
  };
  int error = -io_uring_queue_init_params (SUBMITTED_MAX, &disk->ring, &params);

  if (error != 0)
    return error;
  error = -io_uring_register_eventfd (&disk->ring, disk->eventfd);
  if (error != 0) {
    io_uring_queue_exit (&disk->ring);
    return error;
  }
  io_uring_register_iowq_max_workers (&disk->ring,
                                      (unsigned[]){ WORKERS_MAX, 0 });
  disk->has_ring = true;
  return 0;
}

/* Submits the prepared entries, and lets the kernel finish earlier reads.
 * Returns 0, or an errno.
 */
static int
enter (struct io_uring *ring)
{
  do {
    unsigned waiting = io_uring_sq_ready (ring);
    int result = io_uring_submit_and_get_events (ring);

    if (result < 0)
      return -result;
    if (result == 0 && waiting > 0)
      return EAGAIN;
  } while (io_uring_sq_ready (ring) > 0);
  return 0;
}

/* Starts some of the COUNT reads in LIST, and adds their number to *STARTED.
 * Returns 0, or an errno.
 */
static int
start_some (struct io_uring *ring, struct disk_read *const *list,
            uint32_t count, uint32_t *started)
{
  struct io_uring_sqe *entries[SUBMITTED_MAX], *entry;
  uint32_t prepared = 0;

  while (prepared < count && (entry = io_uring_get_sqe (ring)) != NULL) {
    struct disk_read *read = list[prepared];

    io_uring_prep_read (entry, read->copy->fd, read->buffer.iov_base,
                        (unsigned) read->buffer.iov_len, read->offset);
    io_uring_sqe_set_data (entry, read);
    entries[prepared++] = entry;
  }
  int error = enter (ring);

  /* A refused entry stays in the ring, but its buffer will be freed. */
  for (unsigned left = io_uring_sq_ready (ring); left > 0 && prepared > 0;
       left--) {
    io_uring_prep_nop (entries[--prepared]);
    io_uring_sqe_set_data (entries[prepared], NULL);
  }
  *started += prepared;
  return error;
}

static void
take_results (struct io_uring *ring, struct disk_reads *ended)
{
  struct io_uring_cqe *result;
  unsigned head, count = 0;

  io_uring_for_each_cqe (ring, head, result)
  {
    struct disk_read *read = io_uring_cqe_get_data (result);

    if (read != NULL)
      end_read (ended, read, result->res);
    count++;
  }
  io_uring_cq_advance (ring, count);
}

/* Returns 0, or an errno.  *STARTED counts the reads that the ring has taken.
 */
static int
use_ring (struct local_disk *disk, const struct disk_reads *list,
          uint32_t *started, struct disk_reads *ended)
{
  int error = disk->has_ring ? 0 : create_ring (disk);

  if (error != 0)
    return error;
  /* The results of this call need no wake-up. */
  io_uring_cq_eventfd_toggle (&disk->ring, false);
  do
    error = start_some (&disk->ring, list->reads + *started,
                        list->count - *started, started);
  while (error == 0 && *started < list->count);
  /* local_disk_has_results must see a read that has ended without a signal. */
  __atomic_fetch_and (disk->ring.cq.kflags, ~IORING_CQ_EVENTFD_DISABLED,
                      __ATOMIC_SEQ_CST);
  take_results (&disk->ring, ended);
  return error;
}

/* After a failed writeback, the file can show old data or holes. */
static void
check_writeback (const struct disk_reads *ended)
{
  struct local_copy *copy = NULL;

  for (uint32_t i = 0; i < ended->count; i++) {
    if (ended->reads[i]->copy == copy)
      continue;
    copy = ended->reads[i]->copy;
    if (!copy->is_in_memory && fileio_take_writeback_error (copy->fd) != 0)
      copy->has_failed = true;
  }
}

int
local_disk_run (struct local_disk *disk, const struct disk_reads *queued,
                struct disk_reads *ended)
{
  struct disk_reads uncached;
  uint32_t started = 0;
  int error = 0;

  uncached.count = 0;
  for (uint32_t i = 0; i < queued->count; i++) {
    struct disk_read *read = queued->reads[i];

    read->has_chunks = get_checksums (read, read_cached_sums);
    if (!read_cached (read, ended))
      add (&uncached, read);
  }
  if (uncached.count > 0 || local_disk_has_results (disk))
    error = use_ring (disk, &uncached, &started, ended);
  while (started < uncached.count)
    end_read (ended, uncached.reads[started++], -1);
  check_writeback (ended);
  return error;
}

bool
local_disk_has_results (const struct local_disk *disk)
{
  return disk->has_ring &&
    ((__atomic_load_n (disk->ring.sq.kflags, __ATOMIC_SEQ_CST) &
      (IORING_SQ_TASKRUN | IORING_SQ_CQ_OVERFLOW)) != 0 ||
     io_uring_cq_ready (&disk->ring) > 0);
}

void
local_disk_end (struct local_disk *disk)
{
  if (disk->has_ring)
    io_uring_queue_exit (&disk->ring);
  close (disk->eventfd);
}
