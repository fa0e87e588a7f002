/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-disk-identity.c: which disks and files a node accepts as its data.  It
 * refuses a swapped disk, a disk that already holds other data, and a misspelt
 * device name.
 */
#include <linux/loop.h>
#include <sys/ioctl.h>

#include "check-store.h"
#include "check-suite.h"
#include "core/structures/bitmaps.h"

enum { SIZE = 64 * MIB, REGION = 4 * MIB };

static const struct meta_count no_counts = { 0, 0 };
static struct store_config config = { .file = file };

/* Creates a volume with current, pseudo-random data, and samples its blocks. */
static void
make_volume (void)
{
  static uint8_t bytes[MIB];

  for (size_t i = 0; i < sizeof bytes; i++)
    bytes[i] = (uint8_t) (i * 2654435761U >> 13);
  store = store_open (&config, &record, message, sizeof message);
  ck_assert_msg (store != NULL, "%s", message);
  for (uint64_t at = 0; at < SIZE; at += MIB)
    ck_assert_int_eq (store_write (store, bytes, at, MIB), 0);
  ck_assert_int_eq (store_sync (store), 0);
  record.data = DATA_CURRENT;
  record.history_count = 1;
  record.history[0].gen.epoch = 1;
  ck_assert_int_eq (store_save_record (store, &record), 0);
  store_poll (store, 1);
}

static void
close_store (void)
{
  store_close (store);
  store = NULL;
}

static void
assert_opens (void)
{
  close_store ();
  store = store_open (&config, &record, message, sizeof message);
  ck_assert_msg (store != NULL, "%s", message);
}

static void
assert_refused (const char *word, const char *other_word)
{
  close_store ();
  ck_assert_ptr_null (store_open (&config, &record, message, sizeof message));
  ck_assert_msg (strstr (message, word) != NULL, "%s", message);
  ck_assert_msg (strstr (message, other_word) != NULL, "%s", message);
}

/* Sets the dirty bits of the regions FIRST to LAST, and clears all others. */
static void
set_dirty (unsigned first, unsigned last)
{
  uint8_t bits[BITMAPS_PAGE_BYTES] = { 0 };

  for (unsigned i = first; i <= last; i++)
    bits[i / 8] |= (uint8_t) (1 << i % 8);
  ck_assert_int_eq (store_save_pages (store, 0, 1, bits, no_counts), 0);
}

static void
clear_dirty (void)
{
  ck_assert_int_eq (store_save_pages (store, 0, 1,
                                      (const uint8_t[BITMAPS_PAGE_BYTES]){ 0 },
                                      no_counts),
                    0);
}

START_TEST (own_writes_are_not_reported)
{
  uint64_t now_ms = 1;

  config.size = SIZE;
  make_volume ();
  assert_opens ();
  for (unsigned round = 0; round < 20; round++) {
    unsigned region = round % 16;

    /* Vary whether the store is polled while the region is dirty, and at which
     * point the store is reopened.
     */
    set_dirty (region, region);
    fill ((uint64_t) region * REGION, REGION, (uint8_t) (round + 1));
    ck_assert_int_eq (store_sync (store), 0);
    if (round % 3 == 0)
      assert_opens ();
    if (round % 2 == 0)
      store_poll (store, now_ms += 70000);
    clear_dirty ();
    if (round % 5 < 3)
      store_poll (store, now_ms += 70000);
    assert_opens ();
  }
}
END_TEST

/* The data file is restored in place from a backup, but the metadata is not.
 * After the backup, the node made WRITES small writes to various regions.  The
 * first HOT regions are still dirty.
 */
START_TEST (restored_data_is_noticed)
{
  static const struct {
    unsigned writes, hot;
  } cases[] = { { 1, 0 }, { 3, 2 }, { 9, 1 }, { 16, 7 }, { 40, 15 } };
  const unsigned writes = cases[_i].writes, hot = cases[_i].hot;
  static uint8_t backup[SIZE];
  uint64_t now_ms = 1;

  config.size = SIZE;
  make_volume ();
  ck_assert_int_eq (store_read (store, backup, 0, SIZE), 0);
  for (unsigned i = 0; i < writes; i++) {
    unsigned region = i * 7 % 16;

    set_dirty (region, region);
    fill (region * (uint64_t) REGION + i * 100001, 1000, (uint8_t) (i + 1));
    ck_assert_int_eq (store_sync (store), 0);
    store_poll (store, now_ms += 1000);
  }
  clear_dirty ();
  store_poll (store, now_ms += 10000);
  if (hot > 0)
    set_dirty (0, hot - 1);
  store_poll (store, now_ms += 10000);
  assert_opens (); /* before the restore, no change is detected */
  ck_assert_str_eq (store_changed_why (store), "");
  close_store ();
  write_file (file, 0, backup, SIZE);
  store = store_open (&config, &record, message, sizeof message);
  if (store != NULL) { /* same file, and enough samples still match */
    uint64_t bytes;

    ck_assert (record.cached);
    ck_assert (all (store_map (store, &bytes), 2, 0xff));
    ck_assert_ptr_nonnull (strstr (store_changed_why (store), "has changed"));
  }
  else
    assert_refused ("sampled blocks have changed", file);
}
END_TEST

/* As above, but the old data is in a new file.  That file could belong to
 * another volume that was created from the same image.
 */
START_TEST (another_file_is_refused)
{
  static uint8_t backup[SIZE];
  uint64_t now_ms = 1;

  config.size = SIZE;
  make_volume ();
  ck_assert_int_eq (store_read (store, backup, 0, SIZE), 0);
  set_dirty (3, 3);
  fill (3 * REGION, 1000, 9);
  ck_assert_int_eq (store_sync (store), 0);
  store_poll (store, now_ms += 1000);
  clear_dirty ();
  store_poll (store, now_ms += 10000);
  close_store ();
  unlink (file);
  write_file (file, 0, backup, SIZE);
  assert_refused ("sampled blocks have changed", file);
}
END_TEST

START_TEST (other_data_is_refused)
{
  uint64_t bytes;

  config.size = SIZE;
  make_volume ();
  /* Overwrite regions whose dirty bits are clear, as another program would. */
  fill (0, SIZE, 0);
  assert_refused ("sampled blocks have changed", file);

  /* With moved=yes, the data is accepted and all regions become dirty.  Dirty
   * regions may have any content.
   */
  ck_assert (!record.cached);
  config.moved = true;
  assert_opens ();
  config.moved = false;
  ck_assert (record.cached); /* acknowledged writes may be missing */
  ck_assert (all (store_map (store, &bytes), 2, 0xff));
  ck_assert (all (store_map (store, &bytes) + 2, BITMAPS_PAGE_BYTES - 2, 0));
  assert_opens ();
  ck_assert (record.cached);
  ck_assert (all (store_map (store, &bytes), 2, 0xff));
  fill (0, SIZE, 9);
  assert_opens ();
}
END_TEST

START_TEST (a_file_may_be_moved)
{
  char other[PATH_BYTES];

  config.size = SIZE;
  make_volume ();
  close_store ();
  snprintf (other, sizeof other, "%s/other", folder);
  ck_assert_int_eq (rename (file, other), 0);
  config.file = other;
  config.meta = meta;
  assert_opens ();
  config.file = file;
  config.meta = NULL;
}
END_TEST

/* Opens a loop device over PATH that is detached at its last close.  Returns -1
 * if loop devices are not available.
 */
static int
make_loop (const char *path, char device[PATH_BYTES])
{
  int control = open ("/dev/loop-control", O_RDWR | O_CLOEXEC);
  int number = control == -1 ? -1 : ioctl (control, LOOP_CTL_GET_FREE);
  int backing = open (path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  struct loop_config loop_config = {
    .fd = (uint32_t) backing,
    .info.lo_flags = LO_FLAGS_AUTOCLEAR,
  };

  if (control != -1)
    close (control);
  snprintf (device, PATH_BYTES, "/dev/loop%d", number);
  ck_assert_int_eq (ftruncate (backing, SIZE), 0);
  int loop = number == -1 ? -1 : open (device, O_RDWR | O_CLOEXEC);
  if (loop != -1 && ioctl (loop, LOOP_CONFIGURE, &loop_config) == -1) {
    close (loop);
    loop = -1;
  }
  close (backing);
  return loop;
}

/* Two disks of the same size have swapped their device names. */
START_TEST (another_disk_is_refused)
{
  char device[PATH_BYTES], other_device[PATH_BYTES], other[PATH_BYTES];
  int loop = make_loop (file, device), other_loop;

  if (loop == -1)
    SKIP_TEST ("needs root and loop devices");
  snprintf (other, sizeof other, "%s/other", folder);
  other_loop = make_loop (other, other_device);
  ck_assert_int_ne (other_loop, -1);
  config = (struct store_config){ .file = device, .meta = meta };
  store = store_open (&config, &record, message, sizeof message);
  ck_assert_msg (store != NULL, "%s", message);
  config.file = other_device;
  assert_refused ("is not the disk that", "disk.img");
  ck_assert_ptr_nonnull (strstr (message, "moved=yes"));
  config.moved = true;
  assert_opens ();
  config.moved = false;
  config.file = device;
  assert_refused ("is not the disk that", other);
  config.moved = true;
  assert_opens ();
  config.moved = false;
  config.file = device;
  assert_opens ();

  /* If the samples match, the data is accepted on any disk. */
  clear_dirty ();
  close_store ();
  make_volume ();
  close_store ();
  static uint8_t bytes[SIZE];
  ck_assert_int_eq (pread (loop, bytes, SIZE, 0), SIZE);
  ck_assert_int_eq (pwrite (other_loop, bytes, SIZE, 0), SIZE);
  config.file = other_device;
  assert_opens ();
  close_store ();
  config = (struct store_config){ .file = file };
  close (loop);
  close (other_loop);
}
END_TEST

START_TEST (images_are_not_raw_data)
{
  static const struct {
    const char *magic, *word;
    size_t offset;
  } images[] = {
    { "QFI\xfb", "qcow2", 0 },        { "KDMV", "VMDK", 0 },
    { "vhdxfile", "VHDX", 0 },        { "\x7f\x10\xda\xbe", "VDI", 64 },
    { "conectix", "VHD", MIB - 512 }, { "\x1f\x8b\x08", "gzip", 0 },
  };

  for (size_t i = 0; i < sizeof images / sizeof images[0]; i++) {
    write_file (file, MIB - 1, "", 1);
    write_file (file, images[i].offset, images[i].magic,
                strlen (images[i].magic));
    assert_refused (images[i].word, "qemu-img convert");
    ck_assert (!exists (meta));
    config.existing = true;
    assert_opens ();
    ck_assert (record.has_data);
    close_store ();
    config.existing = false;
    unlink (meta);
    unlink (file);
  }
}
END_TEST

START_TEST (a_disk_with_a_file_system_is_refused)
{
  char device[PATH_BYTES], command[2 * PATH_BYTES];
  int loop = make_loop (file, device);

  if (loop == -1)
    SKIP_TEST ("needs root and loop devices");
  snprintf (command, sizeof command, "/sbin/mke2fs -q -t ext4 %s", device);
  ck_assert_int_eq (system (command), 0);
  config = (struct store_config){ .file = device, .meta = meta };
  assert_refused ("a file system (ext4)", "existing=yes");
  ck_assert (!exists (meta));
  config.existing = true;
  assert_opens ();
  ck_assert (record.has_data);
  config.existing = false;
  assert_opens ();
  close_store ();
  unlink (meta);
  close (loop);

  /* A regular file with a file system is accepted, to import an image. */
  config = (struct store_config){ .file = file };
  assert_opens ();
  ck_assert (record.has_data);
}
END_TEST

START_TEST (a_misspelt_device_is_not_created_as_a_file)
{
  static const char *const paths[] = {
    "/dev/sdzz", "/dev/shm/../sdzz", "/proc/sdzz", "/sys/sdzz", "/run/sdzz",
  };

  config.meta = meta;
  for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
    config.file = paths[i];
    assert_refused (paths[i], "check the name");
    ck_assert (!exists (paths[i]));
    ck_assert (!exists (meta));
  }
  config.file = file;
  config.meta = "/dev/sdzz.duet";
  assert_refused ("meta=/dev/sdzz.duet", "check the name");
  ck_assert (!exists (file));
}
END_TEST

static void
reset (void)
{
  config = (struct store_config){ .file = file };
  setup ();
}

int
main (void)
{
  Suite *suite = suite_create ("disk-identity");
  TCase *tcase = tcase_create ("disk-identity");

  tcase_add_checked_fixture (tcase, reset, teardown);
  tcase_add_test (tcase, own_writes_are_not_reported);
  tcase_add_loop_test (tcase, restored_data_is_noticed, 0, 5);
  tcase_add_test (tcase, another_file_is_refused);
  tcase_add_test (tcase, other_data_is_refused);
  tcase_add_test (tcase, a_file_may_be_moved);
  tcase_add_test (tcase, another_disk_is_refused);
  tcase_add_test (tcase, images_are_not_raw_data);
  tcase_add_test (tcase, a_disk_with_a_file_system_is_refused);
  tcase_add_test (tcase, a_misspelt_device_is_not_created_as_a_file);
  tcase_set_timeout (tcase, 30);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
