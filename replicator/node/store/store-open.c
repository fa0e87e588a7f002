/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store-open.c: opens the data and the metadata of a volume.  store-create.c
 * creates them if they are missing.
 *
 * No file is changed before it is certain that it belongs to the volume and
 * that no other process uses it.  Each error has a message that says what to
 * do.
 *
 * Two locks keep a second process away: the lock of the metadata file, and a
 * lock for the data, in case that another metadata file is used.  For a data
 * file, this is the lock of one byte far behind its end; for a device, O_EXCL.
 *
 * After a failed fdatasync, the page cache may differ from the disk, see
 * forget_doubtful.
 *
 * A disk that is not the volume's is refused (disk-identity.c), unless the user
 * allows it.  If another program has changed the volume's disk
 * (change-detector.c), the volume is opened and compared with the peer's copy.
 *
 * If the start is refused, the new files are deleted (store_undo).
 *
 * If the volume was being enlarged at a crash, this is undone (cut_back):
 * nothing was written behind the end that the superblock has.
 */
#include "store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "format/zeros.h"
#include "diskname.h"
#include "base/fileio.h"
#include "change-detector.h"
#include "filesystem.h"
#include "disk-identity.h"
#include "store-internal.h"

enum {
  /* How much of each end of a device is searched for data. */
  PROBE = 1024 * 1024,
  DEVICE_ALIGN = 4096, /* smallest alignment for zeros on a device */
};

int
store_refuse (const struct store_message *message, int error,
              const char *format, ...)
{
  va_list args;

  va_start (args, format);
  vsnprintf (message->text, message->size, format, args);
  va_end (args);
  errno = error;
  return -1;
}

/* Explains why a file could not be opened. */
static int
refuse_access (const struct store_message *message, const char *path)
{
  if (errno == EACCES || errno == EPERM || errno == EROFS)
    return store_refuse (message, errno,
                         "%s: %m: the node needs read and write access to it",
                         path);
  return store_refuse (message, errno, "%s: %m", path);
}

static int
probe_device (struct store *store, const struct store_message *message)
{
  int sector;

  if (ioctl (store->fd, BLKGETSIZE64, &store->file_size) == -1 ||
      ioctl (store->fd, BLKSSZGET, &sector) == -1)
    return store_refuse (message, errno,
                         "%s: cannot ask the device for its size: %m",
                         store->path);
  store->is_device = true;
  store->align = sector > DEVICE_ALIGN ? (uint64_t) sector : DEVICE_ALIGN;
  return 0;
}

/* Opens the data.  FD stays -1 if it does not exist. */
static int
open_data (struct store *store, const struct store_message *message)
{
  struct stat st;

  if (stat (store->path, &st) == -1) {
    if (errno == ENOENT)
      return 0;
    return refuse_access (message, store->path);
  }
  if (!S_ISREG (st.st_mode) && !S_ISBLK (st.st_mode))
    return store_refuse (message, EINVAL,
                         "%s: file= must be a regular file or a block device",
                         store->path);

  /* Without O_CREAT, O_EXCL refuses a device that is mounted or that another
   * program has opened with O_EXCL.
   */
  int flags = S_ISBLK (st.st_mode) ? O_RDWR | O_EXCL : O_RDWR;
  store->fd = open (store->path, flags | O_CLOEXEC | O_NOCTTY);
  if (store->fd == -1 && errno == EBUSY)
    return store_refuse (message, EBUSY,
                         "%s is in use by another process, or mounted",
                         store->path);
  if (store->fd == -1 || fstat (store->fd, &st) == -1)
    return refuse_access (message, store->path);
  if (S_ISBLK (st.st_mode))
    return probe_device (store, message);
  store->file_size = store->old_size = (uint64_t) st.st_size;
  return 0;
}

int
store_lock_data (struct store *store, const struct store_message *message)
{
  if (store->is_device || fileio_lock (store->fd, STORE_LOCK_BYTE, 1) == 0)
    return 0;
  if (errno == EBUSY)
    return store_refuse (message, EBUSY,
                         "%s is in use by another process: is a node running "
                         "on it already, with other metadata?",
                         store->path);
  return store_refuse (message, errno, "%s: cannot lock the file: %m",
                       store->path);
}

/* Do the data, the metadata and the options of an existing volume fit together?
 */
static int
check_known (const struct store *store, const struct store_config *config,
             const struct gen_record *record,
             const struct store_message *message)
{
  if (store->fd == -1)
    return store_refuse (message, ENOENT,
                         "%s does not exist, but its metadata does: restore "
                         "it, or, if the peer is solo, remove the metadata to "
                         "resync this node",
                         store->path);
  if (config->size > record->size)
    return store_refuse (message, EINVAL,
                         "size=%" PRIu64 ", but %s has size %" PRIu64
                         "; leave out size=; to make the volume larger, run "
                         "duetctl resize SIZE VOLUME",
                         config->size, store->path, record->size);
  if (config->size != 0 && config->size != record->size &&
      (record->made_size == 0 || config->size < record->made_size))
    return store_refuse (message, EINVAL,
                         "size=%" PRIu64 ", but %s was made with size %" PRIu64
                         "; leave out size=",
                         config->size, store->path,
                         record->made_size != 0 ? record->made_size
                                                : record->size);
  if (config->region_size != 0 && config->region_size != record->region_size)
    return store_refuse (message, EINVAL,
                         "region=%" PRIu32
                         ", but %s was made with region %" PRIu32
                         "; leave out region=",
                         config->region_size, store->path, record->region_size);
  if (store->file_size < record->size ||
      (!store->is_device && store->file_size > record->size &&
       store->file_size > record->grow_to))
    return store_refuse (message, EINVAL,
                         "%s has %" PRIu64
                         " bytes, but its metadata says %" PRIu64
                         ": another program has changed its size; restore "
                         "it, or, if the peer is solo, remove both the data "
                         "and the metadata to resync this node",
                         store->path, store->file_size, record->size);
  if (metafile_pages (record->size, record->region_size) == 0)
    return store_refuse (message, EFBIG,
                         "%s: the metadata describes too large a region map",
                         store->path);
  return 0;
}

int
store_has_data (const struct store *store, uint64_t size)
{
  if (store->created)
    return 0;
  if (!store->is_device) {
    off_t data = lseek (store->fd, 0, SEEK_DATA);
    if (data == -1 && errno == ENXIO)
      return 0;
    return data == -1 || (uint64_t) data < size;
  }

  uint64_t length = size < PROBE ? size : PROBE;
  uint8_t *buffer = malloc (length);
  if (buffer == NULL)
    return -1;
  int r = -1;
  if (fileio_read (store->fd, buffer, length, 0) == 0)
    r = !is_zeros (buffer, length);
  if (r == 0) {
    r = -1;
    if (fileio_read (store->fd, buffer, length, size - length) == 0)
      r = !is_zeros (buffer, length);
  }
  free (buffer);
  return r;
}

int
store_load_map (struct store *store, const struct store_message *message)
{
  if (metafile_load_map (store->meta, &store->map, &store->map_bytes,
                         &store->bad_pages) == -1)
    return store_refuse (message, errno, "%s: %m", store->path);
  store->pages = (uint32_t) (store->map_bytes / BITMAPS_PAGE_BYTES);
  return 0;
}

/* Restores the old size of the data file after a crash while the volume was
 * being enlarged.
 */
static int
cut_back (struct store *store, struct gen_record *record,
          const struct store_message *message)
{
  record->grow_to = 0;
  if (store->is_device || store->file_size == record->size)
    return 0;
  if (ftruncate (store->fd, (off_t) record->size) == -1 ||
      fsync (store->fd) == -1)
    return store_refuse (
      message, errno, "%s: cannot undo an unfinished resize: %m", store->path);
  store->file_size = record->size;
  return 0;
}

/* Marks the whole volume for comparison with the peer's copy, because the data
 * may have changed anywhere.  This node forgets its counts, so that those of
 * the peer are used.  Unless the EVIDENCE is weak, the copy may also lack
 * acknowledged writes, and is not served while the peer may have a complete
 * copy.
 */
static int
distrust (struct store *store, struct gen_record *record,
          enum gen_evidence evidence, bool keep_samples,
          const struct store_message *message)
{
  uint64_t regions = (record->size - 1) / record->region_size + 1;

  memset (store->map, 0xff, regions / 8);
  if (regions % 8 != 0)
    store->map[regions / 8] = (uint8_t) ((1U << regions % 8) - 1);
  identity_adopt (store, keep_samples);
  gen_distrust (record, evidence);
  metafile_forget_count (store->meta);
  if (metafile_save_pages (store->meta, 0, store->pages, store->map,
                           metafile_count (store->meta)) == -1 ||
      metafile_save_record (store->meta, record) == -1)
    return store_refuse (message, errno, "%s: cannot write the metadata: %m",
                         store->meta_path);
  return 0;
}

static int
refuse_data (const struct store *store, enum identity_result found,
             const char *text, const struct store_message *message)
{
  return store_refuse (
    message, EINVAL,
    "%s %s (%s). If file= is wrong, correct it, preferably with a name from "
    "/dev/disk/by-id; if it is a new and empty disk, delete the metadata, "
    "%s, and the peer fills it; if the data was moved, restored or changed, "
    "set moved=yes for one start: then all data is compared with the peer's "
    "copy",
    store->path,
    found == IDENTITY_OTHER_DISK
      ? "is not the disk that has this node's data"
      : "does not have the data that this node last stored",
    text, store->meta_path);
}

/* Would the data pass the check for a current copy?  A failed copy may be
 * opened with some changes, but then it is not intact.
 */
static bool
is_unchanged (struct store *store, const struct gen_record *record)
{
  struct gen_record current = *record;
  char text[256];

  current.data = DATA_CURRENT;
  return identity_check (store, &current, text, sizeof text) ==
    IDENTITY_MATCHES;
}

/* Checks that the data belongs to the metadata, or that the user allows it.
 * Also checks whether another program has changed it.
 */
static int
check_identity (struct store *store, const struct store_config *config,
                struct gen_record *record, const struct store_message *message)
{
  char text[2 * META_DISK_NAME + 128], why[256];
  enum identity_result found = identity_check (store, record, text,
                                               sizeof text);
  enum detector_result change = DETECTED_NOTHING;

  if (found >= IDENTITY_OTHER_DISK && !config->moved)
    return refuse_data (store, found, text, message);
  if (record->data != DATA_BLANK)
    change = detector_check (store, record->size, why, sizeof why);
  if (change == DETECTED_POSSIBLE_CHANGE &&
      sums_prove_change (store, record->size)) {
    change = DETECTED_CHANGE;
    snprintf (why, sizeof why, "a recent write fails its checksum");
  }
  if (change != DETECTED_NOTHING || found == IDENTITY_EDITED)
    snprintf (store->changed_why, sizeof store->changed_why,
              "another program %s %s while this node was stopped (%s)",
              change == DETECTED_POSSIBLE_CHANGE && found == IDENTITY_MATCHES
                ? "may have changed"
                : "has changed",
              store->path, found == IDENTITY_EDITED ? text : why);
  if (gen_is_intact (record) &&
      (change == DETECTED_CHANGE || !is_unchanged (store, record))) {
    record->has_data = false;
    change = DETECTED_CHANGE;
  }
  if (found == IDENTITY_MATCHES && change == DETECTED_NOTHING) {
    identity_adopt (store, true);
    return 0;
  }
  store->is_distrusted = true;
  if (config->before_distrust != NULL)
    config->before_distrust (config);
  bool samples_match = found == IDENTITY_MATCHES ||
    found == IDENTITY_OTHER_DISK;
  enum gen_evidence evidence = !samples_match || change == DETECTED_CHANGE
    ? GEN_EVIDENCE_CONTENT
    : found == IDENTITY_OTHER_DISK ? GEN_EVIDENCE_OTHER_DISK
                                   : GEN_EVIDENCE_WEAK;

  return distrust (store, record, evidence, samples_match, message);
}

/* Opens an existing volume. */
static int
load_volume (struct store *store, const struct store_config *config,
             struct gen_record *record, const struct store_message *message)
{
  *record = *metafile_record (store->meta);
  if (check_known (store, config, record, message) == -1 ||
      store_lock_data (store, message) == -1 ||
      store_load_map (store, message) == -1)
    return -1;
  sums_load (store, config, record->size);
  if (check_identity (store, config, record, message) == -1 ||
      cut_back (store, record, message) == -1)
    return -1;

  /* Before the volume is created, the user may fill or empty the file. */
  if (record->data == DATA_BLANK && !record->outdated) {
    int found = store_has_data (store, record->size);
    if (found == -1)
      return store_refuse (message, errno, "%s: %m", store->path);
    record->has_data = found == 1;
  }
  return 0;
}

/* Drops cached data that may not be on disk.  After a failed fdatasync, the
 * page cache can differ from the disk, and a comparison with the peer could
 * find equal copies although they differ (I4).  The last run has dropped this
 * data if it saw the error (commit-fdatasync.c).  An error that nobody has seen
 * is reported to the first fdatasync after the next open, which is here.  Only
 * regions whose bit is set can be affected (I5): the data of the others was
 * durable before the bit was cleared.  So only their cached data is dropped.
 */
static void
forget_doubtful (const struct store *store, const struct gen_record *record)
{
  uint64_t regions = store->map_bytes * 8, i = 0, first, end;

  if (fileio_sync (store->fd) == 0 && record->data != DATA_FAILED)
    return;
  while (i < regions) {
    if (store->map[i / 8] >> (i % 8) == 0) {
      i += 8 - i % 8;
      continue;
    }
    while (!(store->map[i / 8] >> (i % 8) & 1))
      i++;
    first = i * record->region_size;
    while (i < regions && store->map[i / 8] >> (i % 8) & 1)
      i++;
    end = i * record->region_size;
    if (first >= store->size)
      return;
    fileio_drop_cache (store->fd, first,
                       (end < store->size ? end : store->size) - first);
  }
}

/* Deletes the files that this start has created.  This process has their locks.
 * Without a superblock, the next start creates the volume again anyway.
 */
void
store_undo (struct store *store)
{
  int saved = errno, r = 0;

  if (store->meta_created) {
    unlink (store->sums.path);
    unlink (store->meta_path);
  }
  if (store->created)
    unlink (store->path);
  else if (store->meta_created && !store->is_device &&
           store->file_size > store->old_size)
    r = ftruncate (store->fd, (off_t) store->old_size);
  (void) r; /* if this fails, the file is longer by zeros */
  errno = saved;
}

/* Tests how zeros can be written, with an unnamed file next to the data.
 * Without this test, the first client that requests only fast zeros might have
 * to wait for slow ones.  What cannot be tested is found out when it is used.
 */
static void
probe_zeros (struct store *store)
{
  static const int modes[] = {
    [WAY_PUNCH] = FALLOC_FL_PUNCH_HOLE, [WAY_RANGE] = FALLOC_FL_ZERO_RANGE
  };

  if (store->is_device) {
    store->unsupported[WAY_PUNCH] = !diskname_has_write_zeroes (store->fd);
    return;
  }
  int fd = fileio_open_folder (store->path, O_TMPFILE | O_RDWR);
  if (fd == -1)
    return;
  for (unsigned i = 0; i < sizeof modes / sizeof modes[0]; i++)
    if (fallocate (fd, modes[i] | FALLOC_FL_KEEP_SIZE, 0, DEVICE_ALIGN) == -1)
      store->unsupported[i] = errno == EOPNOTSUPP || errno == ENOSYS;
  close (fd);
}

static void
open_uncached (struct store *store)
{
  if (store->in_memory == store->path)
    store->cached_why = "the file is in memory";
  else if (store->is_nfs)
    store->cached_why = "the file is on NFS";
  else if (store->allocation != NULL)
    store->cached_why = "ZFS has a cache of its own";
  else
    store->uncached = uncached_new (store->fd, &store->cached_why);
}

static int
open_volume (struct store *store, const struct store_config *config,
             struct gen_record *record, const struct store_message *message)
{
  const char *meta_path = store->meta_path;

  if (open_data (store, message) == -1)
    return -1;
  if (store->is_device && config->meta == NULL)
    return store_refuse (
      message, EINVAL,
      "%s is a block device: set meta= to a file on persistent storage for "
      "its metadata",
      store->path);

  store->meta = metafile_open (meta_path, false, message->text, message->size);
  if (store->meta == NULL && errno != ENOENT)
    return -1;
  if (strcmp (meta_path, store->path) == 0 ||
      (store->meta != NULL && metafile_is (store->meta, store->fd)))
    return store_refuse (message, EINVAL,
                         "%s: file= and meta= must not be the same file",
                         store->path);
  int r = store->meta == NULL || metafile_is_new (store->meta)
    ? store_create_volume (store, config, meta_path, record, message)
    : load_volume (store, config, record, message);
  if (r == -1)
    return -1;

  store->real_path = realpath (store->path, NULL);
  if (store->real_path == NULL)
    return refuse_access (message, store->path);
  probe_zeros (store);
  store->is_nfs = !store->is_device && filesystem_is_nfs (store->fd);
  store->margin = store_choose_margin (store);
  if (!store->is_device && filesystem_is_memory (store->fd))
    store->in_memory = store->path;
  else if (metafile_is_memory (store->meta))
    store->in_memory = store->meta_path;
  store->size = record->size;
  struct stat st;

  if (!store->is_device && fstat (store->fd, &st) == 0) {
    store->block_size = (uint64_t) st.st_blksize;
    store->file_system = st.st_dev;
  }
  if (!store->is_device && allocation_seek_is_slow (store->fd)) {
    store->allocation = allocation_new ();
    if (store->allocation == NULL)
      return store_refuse (message, ENOMEM, "out of memory");
    allocation_scan (store->allocation, store->fd, 0, store->size);
  }
  unreadable_load (store);
  forget_doubtful (store, record);
  sampler_start (store);
  store->commit = commit_new (store->fd);
  if (store->commit == NULL || commit_watch (store->commit, store->path) == -1)
    return store_refuse (message, errno, "%s: %m", store->path);
  store->progress = sync_progress_new (store->fd);
  if (store->progress == NULL)
    return store_refuse (message, ENOMEM, "out of memory");
  device_progress_start (&store->devices, store->fd,
                         metafile_descriptor (store->meta));
  if (config->cache == STORE_CACHE_NONE)
    open_uncached (store);
  store_fill_reserve (store, store_space (store));
  sums_start (store, config, record);
  store->detector = detector_new (
    store->fd, store->is_device, store->size, store->meta,
    store->checksums != NULL ? checksums_id (store->checksums) : 0);
  return store->detector != NULL
    ? 0
    : store_refuse (message, errno, "%s: cannot write the metadata: %m",
                    store->meta_path);
}

/* By default, a steady stream of writes would keep the copying thread out. */
static void
init_gate (struct store *store)
{
  pthread_rwlockattr_t kind;

  pthread_rwlockattr_init (&kind);
  pthread_rwlockattr_setkind_np (&kind,
                                 PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
  pthread_rwlock_init (&store->gate, &kind);
  pthread_rwlockattr_destroy (&kind);
}

struct store *
store_open (const struct store_config *config, struct gen_record *record,
            char *error, size_t error_size)
{
  const struct store_message message = { error, error_size };
  struct store *store = calloc (1, sizeof *store);
  int r = -1;

  if (error_size > 0)
    error[0] = '\0';
  if (store == NULL) {
    store_refuse (&message, ENOMEM, "out of memory");
    return NULL;
  }
  store->fd = store->sums.fd = -1;
  pthread_mutex_init (&store->sums.lock, NULL);
  init_gate (store);
  pthread_mutex_init (&store->known.lock, NULL);
  pthread_mutex_init (&store->sampler.saving, NULL);
  pthread_mutex_init (&store->sampler.lock, NULL);
  pthread_mutex_init (&store->unreadable.lock, NULL);
  store->data_run = data_run_new ();
  store->path = strdup (config->file);
  if (asprintf (&store->meta_path, "%s%s",
                config->meta != NULL ? config->meta : config->file,
                config->meta != NULL ? "" : ".duet") == -1)
    store->meta_path = NULL;
  else if (asprintf (&store->sums.path, "%s.sums", store->meta_path) == -1)
    store->sums.path = NULL;
  if (store->path == NULL || store->sums.path == NULL ||
      store->data_run == NULL)
    store_refuse (&message, ENOMEM, "out of memory");
  else
    r = open_volume (store, config, record, &message);
  if (r == 0)
    return store;

  int saved = errno;
  store_undo (store);
  store_close (store);
  errno = saved;
  return NULL;
}
