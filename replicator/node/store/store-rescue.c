/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store-rescue.c: saves the data and the metadata if their files were deleted
 * or replaced under the node.
 *
 * Clients keep writing while the data is copied.  Each change of the data holds
 * the gate as a reader, and is repeated in the new file.  The copying thread
 * holds the gate as the writer, for one step at a time.  So the new file equals
 * the old one when the last step has ended, and takes over its descriptors.
 * Flushes need no gate: the new file is durable before the switch.
 *
 * The data is saved first.  If the node dies with both files missing, it starts
 * blank and gets a resync.  With only its metadata, it would refuse to start.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fileio.h"
#include "change-detector.h"
#include "store-internal.h"

static bool
is_data_missing (const struct store *store)
{
  return !store->is_device && rescue_is_missing (store->fd, store->real_path);
}

const char *
store_missing_file (const struct store *store)
{
  if (is_data_missing (store))
    return store->path;
  return metafile_is_missing (store->meta) ? store->meta_path : NULL;
}

bool
store_is_mounted_over (const struct store *store)
{
  struct stat named;

  return !store->is_device && stat (store->real_path, &named) == 0 &&
    named.st_dev != store->file_system;
}

uint64_t
store_file_number (const struct store *store)
{
  return store->file_number;
}

/* ------------------------------------------------------ changes of the data */

void
store_begin_change (struct store *store)
{
  pthread_rwlock_rdlock (&store->gate);
}

static int
repeat_change (int fd, const void *buffer, uint64_t offset, uint64_t length)
{
  if (buffer != NULL)
    return fileio_write (fd, buffer, length, offset);
  return fallocate (fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    (off_t) offset, (off_t) length) == 0
    ? 0
    : fileio_write_zeros (fd, length, offset);
}

/* A change that has failed may be partly done, so it cannot be repeated. */
void
store_end_change (struct store *store, int result, const void *buffer,
                  uint64_t offset, uint64_t length)
{
  int saved = errno;

  if (store->rescue != NULL && length > 0 &&
      (result == 0
         ? repeat_change (store->rescue->to, buffer, offset, length) == -1
         : errno != EOPNOTSUPP))
    store->rescue_error = errno;
  pthread_rwlock_unlock (&store->gate);
  errno = saved;
}

/* ------------------------------------------------------------- saving it */

static void
set_rescue (struct store *store, struct rescue *rescue)
{
  pthread_rwlock_wrlock (&store->gate);
  store->rescue = rescue;
  store->rescue_error = 0;
  pthread_rwlock_unlock (&store->gate);
}

static int
check_repeated (const struct store *store)
{
  int error = store->rescue_error;

  if (error != 0)
    errno = error;
  return error == 0 ? 0 : -1;
}

static int
copy_data (struct store *store, struct rescue *rescue)
{
  uint64_t size = rescue->size < store->size ? rescue->size : store->size;
  uint64_t offset = 0;

  while (offset < size && (offset = store_next_data (store, offset)) < size) {
    uint64_t length = size - offset < RESCUE_STEP ? size - offset : RESCUE_STEP;

    /* Writes need not wait while this read fills the page cache. */
    fileio_read (store->fd, rescue->buffer, length, offset);
    pthread_rwlock_wrlock (&store->gate);
    int r = rescue_copy (rescue, offset, length);

    pthread_rwlock_unlock (&store->gate);
    uncached_note_use (store->uncached, length, false);
    if (r == -1 || check_repeated (store) == -1 || rescue_pace (rescue) == -1)
      return -1;
    offset += length;
  }
  return fileio_sync (rescue->to);
}

/* The fingerprint names the new file before that gets its name.  Otherwise, a
 * start after a crash would take it for the file of another program.
 */
static int
switch_data_locked (struct store *store, struct rescue *rescue)
{
  struct stat st;

  if (check_repeated (store) == -1 || fstat (store->fd, &st) == -1)
    return -1;
  if ((uint64_t) st.st_size != rescue->size) {
    errno = EAGAIN; /* a resize */
    return -1;
  }
  /* The copy has what a failed writeback has left, so the error must stay. */
  commit_check (store->commit);
  /* The other descriptors go first, because that step can fail. */
  if (commit_switch_watch (store->commit, rescue->to) == -1 ||
      uncached_switch (store->uncached, rescue->to) == -1 ||
      rescue_switch (rescue) == -1) {
    int saved = errno;

    commit_switch_watch (store->commit, store->fd);
    uncached_switch (store->uncached, store->fd);
    errno = saved;
    return -1;
  }
  store->file_number++;
  detector_note_times (store->detector);
  /* The data is worth saving even if the metadata cannot be written. */
  if (detector_save (store->detector) == 0)
    metafile_sync (store->meta);
  return rescue_rename (rescue);
}

static int
rescue_data (struct store *store)
{
  struct rescue rescue;
  int r = rescue_begin (&rescue, store->fd, store->real_path);

  if (r == 0)
    r = fileio_lock (rescue.to, STORE_LOCK_BYTE, 1);
  if (r == 0) {
    /* The last close of a large deleted file is slow.  Writes must not wait. */
    int old = fcntl (store->fd, F_DUPFD_CLOEXEC, 0), saved;

    set_rescue (store, &rescue);
    r = copy_data (store, &rescue);
    pthread_rwlock_wrlock (&store->gate);
    if (r == 0)
      r = switch_data_locked (store, &rescue);
    saved = errno;
    store->rescue = NULL;
    pthread_rwlock_unlock (&store->gate);
    if (old != -1)
      close (old);
    errno = saved;
  }
  rescue_end (&rescue);
  return r;
}

int
store_rescue (struct store *store)
{
  if (is_data_missing (store) && rescue_data (store) == -1)
    return -1;
  return metafile_is_missing (store->meta) ? metafile_rescue (store->meta) : 0;
}
