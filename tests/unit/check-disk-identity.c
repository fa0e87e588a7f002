/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-disk-identity.c: what a node takes for its data: not another disk, nor
 * one that holds something, nor a file that was to be a device.
 */
#include <linux/loop.h>
#include <sys/ioctl.h>

#include "check-store.h"
#include "check-suite.h"
#include "core/bitmaps.h"

enum { SIZE = 64 * MIB, REGION = 4 * MIB };

static const struct meta_count no_counts = { 0, 0 };
static struct store_config config = { .file = file };

/* A volume that is in use, of random bytes, and was looked at. */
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
end (void)
{
  store_close (store);
  store = NULL;
}

static void
opens (void)
{
  end ();
  store = store_open (&config, &record, message, sizeof message);
  ck_assert_msg (store != NULL, "%s", message);
}

static void
refuses (const char *word, const char *other_word)
{
  end ();
  ck_assert_ptr_null (store_open (&config, &record, message, sizeof message));
  ck_assert_msg (strstr (message, word) != NULL, "%s", message);
  ck_assert_msg (strstr (message, other_word) != NULL, "%s", message);
}

/* The bits of the regions FIRST to LAST are set, all others are not. */
static void
mark (unsigned first, unsigned last)
{
  uint8_t bits[BITMAPS_PAGE_BYTES] = { 0 };

  for (unsigned i = first; i <= last; i++)
    bits[i / 8] |= (uint8_t) (1 << i % 8);
  ck_assert_int_eq (store_save_pages (store, 0, 1, bits, no_counts), 0);
}

static void
mark_none (void)
{
  ck_assert_int_eq (store_save_pages (store, 0, 1,
                                      (const uint8_t[BITMAPS_PAGE_BYTES]){ 0 },
                                      no_counts),
                    0);
}

START_TEST (own_writes_are_no_change)
{
  uint64_t now_ms = 1;

  config.size = SIZE;
  make_volume ();
  opens ();
  for (unsigned round = 0; round < 20; round++) {
    unsigned region = round % 16;

    /* With and without a look while it is marked, ended at any point. */
    mark (region, region);
    fill ((uint64_t) region * REGION, REGION, (uint8_t) (round + 1));
    ck_assert_int_eq (store_sync (store), 0);
    if (round % 3 == 0)
      opens ();
    if (round % 2 == 0)
      store_poll (store, now_ms += 70000);
    mark_none ();
    if (round % 5 < 3)
      store_poll (store, now_ms += 70000);
    opens ();
  }
}
END_TEST

/* The data alone is restored from a backup, in place.  What the node has
 * written since are a few bytes in WRITES regions, and it goes on in the last
 * HOT of them.
 */
START_TEST (restored_data_is_noticed)
{
  static const struct {
    unsigned writes, hot;
  } lives[] = { { 1, 0 }, { 3, 2 }, { 9, 1 }, { 16, 7 }, { 40, 15 } };
  const unsigned writes = lives[_i].writes, hot = lives[_i].hot;
  static uint8_t kept[SIZE];
  uint64_t now_ms = 1;

  config.size = SIZE;
  make_volume ();
  ck_assert_int_eq (store_read (store, kept, 0, SIZE), 0);
  for (unsigned i = 0; i < writes; i++) {
    unsigned region = i * 7 % 16;

    mark (region, region);
    fill (region * (uint64_t) REGION + i * 100001, 1000, (uint8_t) (i + 1));
    ck_assert_int_eq (store_sync (store), 0);
    store_poll (store, now_ms += 1000);
  }
  mark_none ();
  store_poll (store, now_ms += 10000);
  if (hot > 0)
    mark (0, hot - 1);
  store_poll (store, now_ms += 10000);
  opens (); /* as it is, all is well */
  ck_assert_str_eq (store_changed_why (store), "");
  end ();
  write_file (file, 0, kept, SIZE);
  store = store_open (&config, &record, message, sizeof message);
  if (store != NULL) { /* the same file, and enough in it is the same */
    uint64_t bytes;

    ck_assert (record.cached);
    ck_assert (all (store_map (store, &bytes), 2, 0xff));
    ck_assert_ptr_nonnull (strstr (store_changed_why (store), "has changed"));
  }
  else
    refuses ("sampled blocks have changed", file);
}
END_TEST

/* The same, but the old data is another file: it could be of another volume
 * that was made from the same image.
 */
START_TEST (another_file_is_refused)
{
  static uint8_t kept[SIZE];
  uint64_t now_ms = 1;

  config.size = SIZE;
  make_volume ();
  ck_assert_int_eq (store_read (store, kept, 0, SIZE), 0);
  mark (3, 3);
  fill (3 * REGION, 1000, 9);
  ck_assert_int_eq (store_sync (store), 0);
  store_poll (store, now_ms += 1000);
  mark_none ();
  store_poll (store, now_ms += 10000);
  end ();
  unlink (file);
  write_file (file, 0, kept, SIZE);
  refuses ("sampled blocks have changed", file);
}
END_TEST

START_TEST (other_data_is_refused)
{
  uint64_t bytes;

  config.size = SIZE;
  make_volume ();
  /* Somebody writes where this node has not. */
  fill (0, SIZE, 0);
  refuses ("sampled blocks have changed", file);

  /* Where it has written itself, and nowhere else, anything may be. */
  ck_assert (!record.cached);
  config.moved = true;
  opens ();
  config.moved = false;
  ck_assert (record.cached); /* it may lack what was answered */
  ck_assert (all (store_map (store, &bytes), 2, 0xff));
  ck_assert (all (store_map (store, &bytes) + 2, BITMAPS_PAGE_BYTES - 2, 0));
  opens ();
  ck_assert (record.cached);
  ck_assert (all (store_map (store, &bytes), 2, 0xff));
  fill (0, SIZE, 9);
  opens ();
}
END_TEST

START_TEST (a_file_may_be_moved)
{
  char other[PATH_BYTES];

  config.size = SIZE;
  make_volume ();
  end ();
  snprintf (other, sizeof other, "%s/other", folder);
  ck_assert_int_eq (rename (file, other), 0);
  config.file = other;
  config.meta = meta;
  opens ();
  config.file = file;
  config.meta = NULL;
}
END_TEST

/* A loop device over PATH that ends with its last user; -1: not here. */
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

/* Two disks of one size have got each other's names. */
START_TEST (another_disk_is_refused)
{
  char device[PATH_BYTES], other_device[PATH_BYTES], other[PATH_BYTES];
  int loop = make_loop (file, device), other_loop;

  if (loop == -1) /* no loop devices, or not root */
    return;
  snprintf (other, sizeof other, "%s/other", folder);
  other_loop = make_loop (other, other_device);
  ck_assert_int_ne (other_loop, -1);
  config = (struct store_config){ .file = device, .meta = meta };
  store = store_open (&config, &record, message, sizeof message);
  ck_assert_msg (store != NULL, "%s", message);
  config.file = other_device;
  refuses ("is not the disk that", "disk.img");
  ck_assert_ptr_nonnull (strstr (message, "moved=yes"));
  config.moved = true;
  opens ();
  config.moved = false;
  config.file = device;
  refuses ("is not the disk that", other);
  config.moved = true;
  opens ();
  config.moved = false;
  config.file = device;
  opens ();

  /* Data that is known again may be on any disk. */
  mark_none ();
  end ();
  make_volume ();
  end ();
  static uint8_t bytes[SIZE];
  ck_assert_int_eq (pread (loop, bytes, SIZE, 0), SIZE);
  ck_assert_int_eq (pwrite (other_loop, bytes, SIZE, 0), SIZE);
  config.file = other_device;
  opens ();
  end ();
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
    refuses (images[i].word, "qemu-img convert");
    ck_assert (!exists (meta));
    config.existing = true;
    opens ();
    ck_assert (record.has_data);
    end ();
    config.existing = false;
    unlink (meta);
    unlink (file);
  }
}
END_TEST

START_TEST (a_disk_in_use_is_not_taken)
{
  char device[PATH_BYTES], command[2 * PATH_BYTES];
  int loop = make_loop (file, device);

  if (loop == -1 || access ("/sbin/mke2fs", X_OK) == -1)
    return;
  snprintf (command, sizeof command, "/sbin/mke2fs -q -t ext4 %s", device);
  ck_assert_int_eq (system (command), 0);
  config = (struct store_config){ .file = device, .meta = meta };
  refuses ("a file system (ext4)", "existing=yes");
  ck_assert (!exists (meta));
  config.existing = true;
  opens ();
  ck_assert (record.has_data);
  config.existing = false;
  opens ();
  end ();
  unlink (meta);
  close (loop);

  /* The same in a file is how an image comes into a volume. */
  config = (struct store_config){ .file = file };
  opens ();
  ck_assert (record.has_data);
}
END_TEST

START_TEST (a_misspelt_device_is_no_file)
{
  static const char *const paths[] = {
    "/dev/sdzz", "/dev/shm/../sdzz", "/proc/sdzz", "/sys/sdzz", "/run/sdzz",
  };

  config.meta = meta;
  for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
    config.file = paths[i];
    refuses (paths[i], "check the name");
    ck_assert (!exists (paths[i]));
    ck_assert (!exists (meta));
  }
  config.file = file;
  config.meta = "/dev/sdzz.duet";
  refuses ("meta=/dev/sdzz.duet", "check the name");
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
  Suite *suite = suite_create ("recognise");
  TCase *tcase = tcase_create ("recognise");

  tcase_add_checked_fixture (tcase, reset, teardown);
  tcase_add_test (tcase, own_writes_are_no_change);
  tcase_add_loop_test (tcase, restored_data_is_noticed, 0, 5);
  tcase_add_test (tcase, another_file_is_refused);
  tcase_add_test (tcase, other_data_is_refused);
  tcase_add_test (tcase, a_file_may_be_moved);
  tcase_add_test (tcase, another_disk_is_refused);
  tcase_add_test (tcase, images_are_not_raw_data);
  tcase_add_test (tcase, a_disk_in_use_is_not_taken);
  tcase_add_test (tcase, a_misspelt_device_is_no_file);
  tcase_set_timeout (tcase, 30);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
