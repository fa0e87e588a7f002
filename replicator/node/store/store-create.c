/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store-create.c: creates a volume at its first start.
 *
 * The volume exists when its first superblock is durable.  The superblock is
 * written last, so after a crash, the creation starts again.  A disk that
 * contains something is refused, unless the user allows it.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/random.h>
#include <unistd.h>

#include "contents.h"
#include "base/fileio.h"
#include "filesystem.h"
#include "disk-identity.h"
#include "store-internal.h"
#include "store.h"

#define DEFAULT_SIZE        (UINT64_C (256) << 30)
#define DEFAULT_REGION_SIZE (UINT32_C (4) << 20)

/* Chooses the size of a new volume. */
static int
choose_size (const struct store *store, const struct store_config *config,
             uint64_t *size, const struct store_message *message)
{
  *size = config->size != 0 ? config->size
    : store->file_size != 0 ? store->file_size
                            : DEFAULT_SIZE;

  if (store->is_device && *size > store->file_size)
    return store_refuse (message, EINVAL,
                         "size=%" PRIu64 ", but the device %s has only %" PRIu64
                         " bytes",
                         *size, store->path, store->file_size);
  if (!store->is_device && *size < store->file_size)
    return store_refuse (message, EINVAL,
                         "size=%" PRIu64 ", but %s has %" PRIu64
                         " bytes already; leave out size=, or make the file "
                         "smaller yourself",
                         *size, store->path, store->file_size);
  if (*size > INT64_MAX)
    return store_refuse (message, EFBIG, "size=%" PRIu64 " is too large",
                         *size);
  return 0;
}

/* Creates or extends the data file, with holes.  It is durable when this
 * returns 0.
 */
static int
make_data (struct store *store, uint64_t size,
           const struct store_message *message)
{
  bool missing = store->fd == -1;

  if (missing) {
    store->fd = open (store->path,
                      O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOCTTY, 0600);
    if (store->fd == -1)
      return store_refuse (message, errno, "%s: cannot create the file: %s",
                           store->path, fileio_error (errno, store->path));
  }
  if (store_lock_data (store, message) == -1)
    return -1;
  store->created = missing;
  if (store->is_device || size == store->file_size)
    return 0;
  if (ftruncate (store->fd, (off_t) size) == -1)
    return store_refuse (message, errno,
                         "%s: cannot make a file of %" PRIu64 " bytes: %m",
                         store->path, size);
  store->file_size = size;
  if (fsync (store->fd) == -1 || fileio_sync_folder (store->path) == -1)
    return store_refuse (message, errno, "%s: %m", store->path);
  return 0;
}

static int
new_node_id (uint64_t *id)
{
  do
    if (getrandom (id, sizeof *id, 0) != (ssize_t) sizeof *id && errno != EINTR)
      return -1;
  while (*id == 0);
  return 0;
}

/* Refuses to create a file in a system folder such as /dev, because the user
 * has probably mistyped the name of a device.
 */
static int
check_folder (const char *path, const char *parameter,
              const struct store_message *message)
{
  const char *root = filesystem_system_folder (path);

  if (root == NULL)
    return 0;
  return store_refuse (
    message, ENOENT,
    "%s=%s does not exist, and duet creates no file below %s, because it "
    "would not survive a reboot: check the name",
    parameter, path, root);
}

/* Refuses a disk or file with content, unless the user allows it. */
static int
check_contents (const struct store *store, const struct store_config *config,
                const struct store_message *message)
{
  struct contents contents;

  if (store->fd == -1 || store->file_size == 0 || config->existing)
    return 0;
  if (contents_probe (store->fd, store->file_size, &contents) == -1)
    return store_refuse (message, errno, "%s: cannot probe its contents: %m",
                         store->path);
  if (contents.wrapped)
    return store_refuse (
      message, EINVAL,
      "%s holds %s, but a volume needs a raw image: convert the file "
      "(qemu-img convert -f FORMAT -O raw), or set existing=yes to serve its "
      "bytes unchanged",
      store->path, contents.what);
  if (store->is_device && contents.what[0] != '\0')
    return store_refuse (
      message, EEXIST,
      "%s holds %s: is it the right disk? To keep this data in the volume, "
      "set existing=yes; to discard the data, erase the disk (wipefs --all)",
      store->path, contents.what);
  return 0;
}

int
store_create_volume (struct store *store, const struct store_config *config,
                     const char *meta_path, struct gen_record *record,
                     const struct store_message *message)
{
  uint64_t size;

  *record = (struct gen_record){
    .region_size = config->region_size != 0 ? config->region_size
                                            : DEFAULT_REGION_SIZE,
    .data = DATA_BLANK,
  };
  if (!meta_is_region_size (record->region_size))
    return store_refuse (message, EINVAL,
                         "region=%" PRIu32
                         " is not a power of two from 256K to 1G",
                         record->region_size);
  if (choose_size (store, config, &size, message) == -1)
    return -1;
  record->size = size;
  if (metafile_pages (size, record->region_size) == 0)
    return store_refuse (
      message, EFBIG,
      "size=%" PRIu64 " needs too large a region map; choose a larger region=",
      size);
  if ((store->fd == -1 && check_folder (store->path, "file", message) == -1) ||
      (store->meta == NULL &&
       check_folder (meta_path, "meta", message) == -1) ||
      check_contents (store, config, message) == -1)
    return -1;

  if (store->meta == NULL) {
    store->meta = metafile_open (meta_path, true, message->text, message->size);
    if (store->meta == NULL)
      return -1;
    if (!metafile_is_new (store->meta))
      return store_refuse (
        message, EBUSY, "%s: another process has just created it", meta_path);
    store->meta_created = true;
  }
  if (!metafile_may_format (store->meta, size, record->region_size))
    return store_refuse (
      message, EINVAL,
      "%s has no superblock, but is too large for metadata that "
      "was never finished: choose another file with meta=, or "
      "remove this one",
      meta_path);
  if (make_data (store, size, message) == -1)
    return -1;

  int found = store_has_data (store, size);
  if (found == -1)
    return store_refuse (message, errno, "%s: %m", store->path);
  record->has_data = found == 1;
  if (new_node_id (&record->node) == -1)
    return store_refuse (message, errno, "cannot get random numbers: %m");
  identity_adopt (store, false);
  if (metafile_format (store->meta, record) == -1)
    return store_refuse (message, errno, "%s: cannot create the metadata: %m",
                         meta_path);
  return store_load_map (store, message);
}
