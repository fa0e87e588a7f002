/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-checksums.c: the checksums in a real store, with real threads.
 * check-checksum-sim.c has the crashes.
 */
#include <pthread.h>

#include "check-store.h"
#include "check-suite.h"
#include "splitmix.h"
#include "store/store-internal.h"
#include "wire.h"

enum { BLOCK = STORE_BLOCK, SETTLE_MS = 15000, WRITERS = 4, ROUNDS = 3000 };

/* These pages of checksums share a slot. */
#define FAR ((uint64_t) CHECKSUM_SLOTS * CHECKSUM_PAGE_SPAN)

static struct checksum_cache cache;
static uint64_t now_ms;

static void
open_checked (uint64_t size)
{
  const struct store_config config = { .file = file,
                                       .size = size,
                                       .checksums = STORE_CHECKSUMS_YES,
                                       .checksum_cache = &cache };

  store_close (store);
  store = store_open (&config, &record, message, sizeof message);
  ck_assert_msg (store != NULL, "%s", message);
  ck_assert_ptr_null (store_checksums (store).off_why);
}

static void
settle (void)
{
  store_poll_checksums (store, now_ms += SETTLE_MS);
}

static void
remove_all (void)
{
  unlink (store->sums.path);
  teardown ();
}

static void
put (uint64_t offset, uint64_t length, uint8_t value)
{
  uint8_t data[3 * BLOCK];

  memset (data, value, length);
  ck_assert_int_eq (store_write (store, data, offset, length), 0);
}

static bool
is_readable (uint64_t offset, uint64_t length)
{
  uint8_t data[3 * BLOCK];

  return store_read (store, data, offset, length) == 0;
}

START_TEST (checksums_of_blocks_combine)
{
  uint8_t data[3 * BLOCK] = { 0 };
  uint32_t crc;

  ck_assert_uint_eq (checksum_of (data), CHECKSUM_OF_ZEROS);
  open_checked (16 * MIB);
  memset (data + 10, 7, 2 * BLOCK - 10);
  put (CHECKSUM_PAGE_SPAN - BLOCK + 10, 2 * BLOCK - 10, 7);
  ck_assert (
    store_checksum_of (store, CHECKSUM_PAGE_SPAN - BLOCK, sizeof data, &crc));
  ck_assert_uint_eq (crc, wire_crc32c (data, sizeof data));
}
END_TEST

START_TEST (the_last_partial_block_is_checked_and_can_grow)
{
  uint64_t device_bytes;

  open_checked (MIB + 1000);
  put (MIB, 1000, 1);
  ck_assert_int_eq (store_grow (store, 2 * MIB, &device_bytes), 0);
  ck_assert (is_readable (MIB, BLOCK));
  ck_assert_int_eq (store_grow (store, MIB + 1000, &device_bytes), 0);
  ck_assert (is_readable (MIB, 1000));
  write_file (file, MIB + 999, "x", 1);
  ck_assert (!is_readable (MIB, 1));
  ck_assert_int_eq (errno, EIO);
}
END_TEST

static int
add_data_bytes (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  (void) offset;
  *(uint64_t *) opaque += hole ? 0 : length;
  return 0;
}

START_TEST (a_lost_extent_is_no_hole)
{
  const uint64_t at = 2 * CHECKSUM_PAGE_SPAN - BLOCK;
  uint64_t data_bytes = 0;

  open_checked (16 * MIB);
  put (BLOCK, BLOCK, 1);
  put (at, 3 * BLOCK, 1);
  ck_assert_int_eq (store_zero (store, 0, 4 * MIB, true, false), 0);
  ck_assert_int_eq (fallocate (store->fd,
                               FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                               (off_t) at, 2 * BLOCK),
                    0);
  data_run_forget (store->data_run);
  ck_assert_uint_eq (store_next_data (store, 0), at);
  ck_assert_uint_eq (store_next_hole (store, at), at + 3 * BLOCK);
  ck_assert_uint_eq (store_hole_blocks (store, at - BLOCK, 5 * BLOCK), 0x11);
  store_extents (store, 0, 16 * MIB, add_data_bytes, &data_bytes);
  ck_assert_uint_eq (data_bytes, 3 * BLOCK);
  ck_assert (!is_readable (at, 1));

  /* A page that was found empty can get data again. */
  put (BLOCK, BLOCK, 1);
  ck_assert_uint_eq (checksums_next_data (store->checksums, 0, at), BLOCK);
}
END_TEST

static uint64_t
marks_saves (void)
{
  uint8_t page[CHECKSUM_PAGE];
  struct checksum_label label = { .kind = CHECKSUM_MARKS,
                                  .id = checksums_id (store->checksums) };

  ck_assert_int_eq (metafile_read_marks (store->meta, store->pages, page, 0),
                    0);
  ck_assert (checksum_get_label (page, &label));
  return label.saves;
}

START_TEST (a_write_to_a_dirty_region_saves_no_mark)
{
  const uint8_t bits[BITMAPS_PAGE_BYTES] = { 2 };

  open_checked (64 * MIB);
  store->sums.has_peer = true;
  ck_assert_int_eq (store_save_pages (store, 0, 1, bits, store_count (store)),
                    0);
  const uint64_t saves = marks_saves ();

  for (unsigned i = 0; i < 4; i++) {
    put (4 * MIB, BLOCK, 1);
    put (8 * MIB - BLOCK, BLOCK, 1);
    settle ();
    settle ();
  }
  ck_assert_int_eq (store_zero (store, 16 * MIB, 48 * MIB, true, false), 0);
  ck_assert_uint_eq (marks_saves (), saves);
}
END_TEST

START_TEST (scattered_writes_share_their_saves)
{
  open_checked (100ULL << 30);
  const uint64_t saves = marks_saves ();

  for (uint64_t i = 0; i < 1000; i++)
    put (splitmix_hash (i) % (100 << 18) * BLOCK, BLOCK, 1);
  ck_assert_uint_lt (marks_saves () - saves, 20);
}
END_TEST

static atomic_uint running;

/* Each writer owns a part of the same blocks, as the core's locks allow. */
static void *
write_parts (void *opaque)
{
  const uint64_t part = (uintptr_t) opaque, length = BLOCK / WRITERS;
  uint64_t random = part;
  uint8_t data[BLOCK], found[BLOCK];
  bool is_good = true;

  for (unsigned i = 0; i < ROUNDS && is_good; i++) {
    uint64_t dice = splitmix_next (&random);
    uint64_t at = dice % 2 * FAR + dice / 2 % 2 * BLOCK + part * length;

    memset (data, dice % 5 == 0 ? 0 : (int) i, length);
    is_good = (dice % 5 == 0 ? store_zero (store, at, length, true, false)
                             : store_write (store, data, at, length)) == 0 &&
      store_read (store, found, at, length) == 0 &&
      memcmp (found, data, length) == 0;
  }
  running--;
  return is_good ? NULL : &running;
}

START_TEST (concurrent_changes_of_one_block_raise_no_alarm)
{
  pthread_t threads[WRITERS];
  void *failure;

  open_checked (FAR + MIB);
  running = WRITERS;
  for (uintptr_t i = 0; i < WRITERS; i++)
    pthread_create (&threads[i], NULL, write_parts, (void *) i);
  for (unsigned i = 0; running > 0; i++) {
    ck_assert (is_readable (i % 2 * FAR, 2 * BLOCK));
    if (i % 64 == 0)
      settle ();
    if (i % 128 == 0)
      checksums_doubt_recent (store->checksums);
    store_fill_checksums (store);
  }
  for (unsigned i = 0; i < WRITERS; i++) {
    pthread_join (threads[i], &failure);
    ck_assert_ptr_null (failure);
  }
  while (store_may_fill_checksums (store))
    store_fill_checksums (store);
  ck_assert (is_readable (0, 2 * BLOCK) && is_readable (FAR, 2 * BLOCK));
  write_file (file, FAR + 1, "damage", 6);
  ck_assert (!is_readable (FAR, 1));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("checksums");
  TCase *tcase = tcase_create ("checksums");

  tcase_add_checked_fixture (tcase, setup, remove_all);
  tcase_set_timeout (tcase, 60);
  tcase_add_test (tcase, checksums_of_blocks_combine);
  tcase_add_test (tcase, the_last_partial_block_is_checked_and_can_grow);
  tcase_add_test (tcase, a_lost_extent_is_no_hole);
  tcase_add_test (tcase, a_write_to_a_dirty_region_saves_no_mark);
  tcase_add_test (tcase, scattered_writes_share_their_saves);
  tcase_add_test (tcase, concurrent_changes_of_one_block_raise_no_alarm);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
