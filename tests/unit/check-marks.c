/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-marks.c: region map, coarse map and block map, by named cases.
 * check-marks-model.c has the random ones.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/structures/bitmaps.h"
#include "check-suite.h"

enum {
  KIB = 1024,
  MIB = 1024 * KIB,
};

/* Sanitizers keep memory of their own: no use to measure it. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SANITIZED
#endif
#endif

static const uint64_t GIB = 1024 * MIB;

static bool
get_bit (const uint8_t *map, uint64_t i)
{
  return map[i / 8] >> (i % 8) & 1;
}

/* --- named cases ------------------------------------------------------ */

START_TEST (busy_group_is_set_ahead)
{
  const struct bitmaps_group group = { .regions = 8, .busy = 2 };
  struct bitmaps *bitmaps = bitmaps_new (24 * MIB, MIB);
  const uint8_t *map = bitmaps_map (bitmaps);
  uint32_t first, last;
  uint64_t cleared[24];

  for (uint64_t region = 7; region <= 9; region++) {
    ck_assert_uint_le (map[1], 1);
    bitmaps_note_write (bitmaps, region * MIB, 1, 100);
    ck_assert (!bitmaps_set_regions (bitmaps, region * MIB, 1));
    bitmaps_set_ahead (bitmaps, &group, region * MIB, 50);
  }
  ck_assert_mem_eq (map, "\x80\xff\x00", 3);
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  bitmaps_pages_durable (bitmaps);

  /* A write need not wait, and its bit then stays like any other. */
  bitmaps_note_write (bitmaps, 15 * MIB, 1, 100);
  ck_assert (bitmaps_set_regions (bitmaps, 15 * MIB, 1));
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 50, cleared, 24), 0);
  bitmaps_clear_ahead (bitmaps, &group, 50);
  ck_assert_uint_eq (map[1], 0xff);
  bitmaps_compare_active (bitmaps);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 4 * MIB);
  bitmaps_clear_ahead (bitmaps, &group, 200);
  ck_assert_mem_eq (map, "\x80\x83\x00", 3);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

/* The regions are written in a scattered order. */
START_TEST (working_set_has_the_newest_regions)
{
  enum { REGIONS = 1000, STEP = 377, COUNT = BITMAPS_WORKING_SET_MAX };
  const struct bitmaps_group no_groups = { 0 };
  struct bitmaps *bitmaps = bitmaps_new (REGIONS * MIB, MIB);
  uint64_t cleared[REGIONS];

  for (uint64_t ms = 1; ms <= REGIONS; ms++) {
    bitmaps_note_write (bitmaps, ms * STEP % REGIONS * MIB, 1, ms);
    bitmaps_set_regions (bitmaps, ms * STEP % REGIONS * MIB, 1);
  }
  bitmaps_choose_working_set (bitmaps, COUNT, 0);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, UINT64_MAX, cleared, REGIONS),
                     REGIONS);
  for (int count = COUNT; count >= 0; count -= COUNT / 2) {
    bitmaps_choose_working_set (bitmaps, (uint32_t) count, 0);
    bitmaps_clear_ahead (bitmaps, &no_groups, 0);
    for (uint64_t ms = 1; ms <= REGIONS; ms++)
      ck_assert_int_eq (get_bit (bitmaps_map (bitmaps), ms * STEP % REGIONS),
                        (int) ms > REGIONS - count);
    bitmaps_compare_active (bitmaps);
    ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 0);
    bitmaps_check (bitmaps);
  }
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (sizes)
{
  struct bitmaps *bitmaps = bitmaps_new (256 * GIB, 4 * MIB);

  ck_assert_uint_eq (bitmaps_regions (bitmaps), 65536);
  ck_assert_uint_eq (bitmaps_chunks (bitmaps), 1 << 20);
  ck_assert_uint_eq (bitmaps_pages (bitmaps), 3);
  ck_assert_uint_eq (bitmaps_map_bytes (bitmaps), 3 * BITMAPS_PAGE_BYTES);
  bitmaps_free (bitmaps);

  bitmaps = bitmaps_new (1, BITMAPS_CHUNK);
  ck_assert_uint_eq (bitmaps_regions (bitmaps), 1);
  ck_assert_uint_eq (bitmaps_chunks (bitmaps), 1);
  ck_assert_uint_eq (bitmaps_pages (bitmaps), 1);
  bitmaps_compare_all (bitmaps);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 1);
  bitmaps_clean (bitmaps, 0, 1);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 0);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
  bitmaps_free (NULL);
}
END_TEST

#ifndef SANITIZED
static long
resident_pages (void)
{
  FILE *file = fopen ("/proc/self/statm", "r");
  long total, resident;

  ck_assert_ptr_nonnull (file);
  ck_assert_int_eq (fscanf (file, "%ld %ld", &total, &resident), 2);
  fclose (file);
  return resident;
}

/* 256 GiB cost next to nothing until they are marked. */
START_TEST (memory_is_lazy)
{
  long before = resident_pages (), page = sysconf (_SC_PAGESIZE);
  struct bitmaps *bitmaps = bitmaps_new (256 * GIB, 4 * MIB);
  uint64_t chunk;

  ck_assert_ptr_nonnull (bitmaps);
  bitmaps_loaded (bitmaps);
  ck_assert (!bitmaps_overlap (bitmaps, 0, 256 * GIB));
  ck_assert (!bitmaps_next_chunk (bitmaps, 0, &chunk));
  bitmaps_clean (bitmaps, 0, 256 * GIB);
  bitmaps_forget (bitmaps);
  ck_assert_int_lt ((resident_pages () - before) * page, MIB);

  /* All coarse costs its bits, not the block map. */
  bitmaps_compare_all (bitmaps);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 256 * GIB);
  ck_assert_int_lt ((resident_pages () - before) * page, 2 * MIB);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST
#endif

START_TEST (set_once_then_durable)
{
  struct bitmaps *bitmaps = bitmaps_new (64 * MIB, 4 * MIB);
  uint32_t first, last;

  ck_assert (!bitmaps_take_pages (bitmaps, &first, &last));
  ck_assert (!bitmaps_set_regions (bitmaps, 4 * MIB - 1, 2));
  ck_assert (get_bit (bitmaps_map (bitmaps), 0));
  ck_assert (get_bit (bitmaps_map (bitmaps), 1));
  ck_assert (!get_bit (bitmaps_map (bitmaps), 2));
  ck_assert (bitmaps_pages_wanted (bitmaps));
  ck_assert (bitmaps_pages_urgent (bitmaps));
  ck_assert (!bitmaps_durable (bitmaps, 0, 1));

  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  ck_assert_uint_eq (first, 0);
  ck_assert_uint_eq (last, 0);
  ck_assert (bitmaps_pages_taken (bitmaps));
  ck_assert (!bitmaps_pages_wanted (bitmaps));
  ck_assert (!bitmaps_pages_urgent (bitmaps));
  ck_assert (!bitmaps_set_regions (bitmaps, 0, 1));
  ck_assert (!bitmaps_pages_wanted (bitmaps)); /* it is under way */

  /* Another one meanwhile has to wait for the next write. */
  ck_assert (!bitmaps_set_regions (bitmaps, 8 * MIB, 1));
  ck_assert (bitmaps_pages_urgent (bitmaps));
  ck_assert (!bitmaps_take_pages (bitmaps, &first, &last));
  bitmaps_pages_durable (bitmaps);
  ck_assert (!bitmaps_pages_taken (bitmaps));
  ck_assert (bitmaps_durable (bitmaps, 0, 8 * MIB));
  ck_assert (!bitmaps_durable (bitmaps, 0, 8 * MIB + 1));
  ck_assert (bitmaps_set_regions (bitmaps, 0, 8 * MIB));
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  bitmaps_pages_durable (bitmaps);
  ck_assert (bitmaps_durable (bitmaps, 8 * MIB, 1));
  ck_assert (bitmaps_set_regions (bitmaps, 0, 12 * MIB));
  ck_assert (!bitmaps_pages_wanted (bitmaps));

  /* An empty range asks for nothing. */
  ck_assert (bitmaps_set_regions (bitmaps, 20 * MIB, 0));
  ck_assert (bitmaps_durable (bitmaps, 64 * MIB, 0));
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

/* The clear may be on disk or not: the bit must be written again. */
START_TEST (cleared_and_set_again)
{
  struct bitmaps *bitmaps = bitmaps_new (64 * MIB, 4 * MIB);
  uint32_t first, last;

  bitmaps_set_regions (bitmaps, 0, 1);
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  bitmaps_pages_durable (bitmaps);
  bitmaps_clear_region (bitmaps, 0);
  ck_assert (bitmaps_pages_wanted (bitmaps));
  ck_assert (!bitmaps_pages_urgent (bitmaps));
  ck_assert (!bitmaps_durable (bitmaps, 0, 1));
  ck_assert (!bitmaps_set_regions (bitmaps, 0, 1));
  ck_assert (bitmaps_pages_urgent (bitmaps));
  bitmaps_check (bitmaps);

  /* The same while the page is under way: the write may have seen the
   * clear, so its end does not make the bit durable.
   */
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  bitmaps_clear_region (bitmaps, 0);
  ck_assert (!bitmaps_set_regions (bitmaps, 0, 1));
  bitmaps_check (bitmaps);
  bitmaps_pages_durable (bitmaps);
  ck_assert (!bitmaps_durable (bitmaps, 0, 1));
  ck_assert (bitmaps_pages_urgent (bitmaps));
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  bitmaps_pages_durable (bitmaps);
  ck_assert (bitmaps_durable (bitmaps, 0, 1));

  /* Set and cleared before anything was written. */
  bitmaps_set_regions (bitmaps, 8 * MIB, 1);
  bitmaps_clear_region (bitmaps, 2);
  ck_assert (!bitmaps_pages_urgent (bitmaps));
  ck_assert (bitmaps_pages_wanted (bitmaps));
  bitmaps_clear_region (bitmaps, 2);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (several_map_pages)
{
  uint64_t per_page = BITMAPS_PAGE_BYTES * 8;
  uint64_t size = (3 * per_page + 1) * BITMAPS_CHUNK;
  struct bitmaps *bitmaps = bitmaps_new (size, BITMAPS_CHUNK);
  uint8_t bits[BITMAPS_PAGE_BYTES];
  uint32_t first, last;
  uint64_t chunk;

  ck_assert_uint_eq (bitmaps_pages (bitmaps), 4);
  bitmaps_set_regions (bitmaps, per_page * BITMAPS_CHUNK - 1, 2);
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  ck_assert_uint_eq (first, 0);
  ck_assert_uint_eq (last, 1);
  bitmaps_set_regions (bitmaps, 2 * per_page * BITMAPS_CHUNK, 1);
  bitmaps_pages_durable (bitmaps);
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  ck_assert_uint_eq (first, 2);
  ck_assert_uint_eq (last, 2);
  bitmaps_pages_durable (bitmaps);

  /* The peer's last page: what lies past the end is not believed. */
  memset (bits, 0xff, sizeof bits);
  bitmaps_merge_page (bitmaps, 3, bits);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), BITMAPS_CHUNK);
  ck_assert (bitmaps_next_chunk (bitmaps, 0, &chunk));
  ck_assert_uint_eq (chunk, 3 * per_page);
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  ck_assert_uint_eq (first, 3);
  ck_assert_uint_eq (last, 3);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (loaded_map_is_durable_and_coarse)
{
  struct bitmaps *bitmaps = bitmaps_new (10 * MIB + 1, MIB);
  uint64_t chunk;

  memset (bitmaps_map (bitmaps), 0xff, bitmaps_map_bytes (bitmaps));
  bitmaps_loaded (bitmaps);
  bitmaps_check (bitmaps);
  ck_assert_uint_eq (bitmaps_map (bitmaps)[0], 0xff);
  ck_assert_uint_eq (bitmaps_map (bitmaps)[1], 0x07);
  ck_assert_uint_eq (bitmaps_map (bitmaps)[2], 0x00);
  ck_assert (bitmaps_durable (bitmaps, 0, 10 * MIB + 1));
  ck_assert (!bitmaps_pages_wanted (bitmaps));
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 10 * MIB + 1);

  memset (bitmaps_map (bitmaps), 0, bitmaps_map_bytes (bitmaps));
  bitmaps_forget (bitmaps);
  bitmaps_map (bitmaps)[0] = 0x10;
  bitmaps_loaded (bitmaps);
  bitmaps_check (bitmaps);
  ck_assert (bitmaps_next_chunk (bitmaps, 0, &chunk));
  ck_assert_uint_eq (chunk, 16);
  ck_assert (bitmaps_chunk_to_compare (bitmaps, chunk));
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), MIB);
  ck_assert (bitmaps_overlap (bitmaps, 4 * MIB, 1));
  ck_assert (!bitmaps_overlap (bitmaps, 5 * MIB, 1));
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (clear_only_what_is_idle_and_clean)
{
  struct bitmaps *bitmaps = bitmaps_new (40 * MIB, 4 * MIB);
  uint64_t regions[10];

  bitmaps_use (bitmaps, 0, 20 * MIB, 100);
  bitmaps_set_regions (bitmaps, 0, 20 * MIB);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 1000, regions, 10), 0);
  bitmaps_clear_region (bitmaps, 0);
  ck_assert (get_bit (bitmaps_map (bitmaps), 0)); /* in use */
  bitmaps_unuse (bitmaps, 0, 20 * MIB, 200);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 200, regions, 10), 0);
  bitmaps_use (bitmaps, 4 * MIB, 1, 200);
  bitmaps_dirty (bitmaps, 12 * MIB - 1, 1); /* region 2 */
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 201, regions, 2), 2);
  ck_assert_uint_eq (regions[0], 0);
  ck_assert_uint_eq (regions[1], 3);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 201, regions, 2), 1);
  ck_assert_uint_eq (regions[0], 4);
  bitmaps_clear_region (bitmaps, 2);
  ck_assert (get_bit (bitmaps_map (bitmaps), 2)); /* marked */
  bitmaps_unuse (bitmaps, 4 * MIB, 1, 300);
  bitmaps_clear_region (bitmaps, 1); /* at any age */
  ck_assert (!get_bit (bitmaps_map (bitmaps), 1));
  bitmaps_clean (bitmaps, 8 * MIB, 4 * MIB);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 201, regions, 0), 0);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 201, regions, 2), 1);
  ck_assert_uint_eq (regions[0], 2);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 201, regions, 2), 0);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

/* Where one call ended the next begins: none is passed over for ever. */
START_TEST (clear_goes_round)
{
  struct bitmaps *bitmaps = bitmaps_new (10 * MIB, MIB);
  uint64_t region, i;

  for (i = 0; i < 10; ++i) {
    bitmaps_set_regions (bitmaps, 0, 10 * MIB);
    ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 1, &region, 1), 1);
    ck_assert_uint_eq (region, i);
  }
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (dirty_outward_clean_inward)
{
  struct bitmaps *bitmaps = bitmaps_new (MIB, BITMAPS_CHUNK);

  bitmaps_dirty (bitmaps, 4095, 2);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 0), 3);
  ck_assert (get_bit (bitmaps_map (bitmaps), 0));
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 8192);
  bitmaps_clean (bitmaps, 1, 8191);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 0), 1);
  bitmaps_clean (bitmaps, 0, 4095);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 0), 1);
  ck_assert (bitmaps_overlap (bitmaps, 4095, 1));
  ck_assert (!bitmaps_overlap (bitmaps, 4096, MIB - 4096));
  ck_assert (!bitmaps_overlap (bitmaps, 4095, 0));
  bitmaps_clean (bitmaps, 0, 4096);
  ck_assert (!bitmaps_overlap (bitmaps, 0, MIB));

  /* Across a chunk's border. */
  bitmaps_dirty (bitmaps, BITMAPS_CHUNK - 1, 2);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 0), UINT64_C (1) << 63);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 1), 1);
  bitmaps_clean (bitmaps, 0, MIB);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 0);
  bitmaps_dirty (bitmaps, 0, 0);
  bitmaps_clean (bitmaps, 0, 0);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 0);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (last_block_in_part)
{
  uint64_t size = BITMAPS_CHUNK + 5000;
  struct bitmaps *bitmaps = bitmaps_new (size, BITMAPS_CHUNK);

  bitmaps_dirty (bitmaps, size - 1, 1);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 1), 2);
  bitmaps_clean (bitmaps, BITMAPS_CHUNK + 4096, 903);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 1), 2);
  bitmaps_clean (bitmaps, BITMAPS_CHUNK + 4097, 903);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 1), 2);
  bitmaps_clean (bitmaps, BITMAPS_CHUNK + 4096, 904);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 1), 0);

  /* A coarse chunk in part is clean when all of it is. */
  bitmaps_compare_all (bitmaps);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), size);
  bitmaps_clean (bitmaps, BITMAPS_CHUNK, 4999);
  ck_assert (bitmaps_chunk_to_compare (bitmaps, 1));
  bitmaps_clean (bitmaps, BITMAPS_CHUNK, 5000);
  ck_assert (!bitmaps_chunk_to_compare (bitmaps, 1));
  ck_assert (bitmaps_chunk_to_compare (bitmaps, 0));

  /* Blocks past the end are never marked. */
  bitmaps_chunk_compared (bitmaps, 1, UINT64_MAX);
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 1), 3);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (coarse_until_compared)
{
  struct bitmaps *bitmaps = bitmaps_new (4 * MIB, MIB);
  uint8_t bits[BITMAPS_PAGE_BYTES] = { 0x02 };
  uint64_t chunk;

  bitmaps_merge_page (bitmaps, 0, bits);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), MIB);
  ck_assert (bitmaps_pages_urgent (bitmaps));
  bitmaps_dirty (bitmaps, MIB, 4096);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), MIB);
  bitmaps_clean (bitmaps, MIB, 128 * KIB);
  bitmaps_clean (bitmaps, MIB + 128 * KIB, 128 * KIB);
  ck_assert (bitmaps_chunk_to_compare (bitmaps, 4)); /* nobody saw it whole */
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 4), 0);
  bitmaps_chunk_compared (bitmaps, 4, 0x8001);
  ck_assert (!bitmaps_chunk_to_compare (bitmaps, 4));
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 3 * BITMAPS_CHUNK + 8192);
  bitmaps_chunk_compared (bitmaps, 5, 0);
  ck_assert (bitmaps_next_chunk (bitmaps, 5, &chunk));
  ck_assert_uint_eq (chunk, 6);
  bitmaps_clean (bitmaps, MIB, MIB);
  ck_assert (!bitmaps_next_chunk (bitmaps, 5, &chunk));
  ck_assert (get_bit (bitmaps_map (bitmaps), 1));
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

/* Where all blocks are sent anyway a comparison tells nothing. */
START_TEST (doubt_does_not_matter_where_all_is_marked)
{
  struct bitmaps *bitmaps = bitmaps_new (4 * BITMAPS_CHUNK, 4 * BITMAPS_CHUNK);

  bitmaps_dirty (bitmaps, 0, BITMAPS_CHUNK);
  bitmaps_dirty (bitmaps, BITMAPS_CHUNK, BITMAPS_CHUNK - BITMAPS_BLOCK);
  bitmaps_compare_range (bitmaps, 0, 3 * BITMAPS_CHUNK);
  ck_assert (!bitmaps_chunk_to_compare (bitmaps, 0));
  ck_assert_uint_eq (bitmaps_chunk_blocks (bitmaps, 0), UINT64_MAX);
  ck_assert (bitmaps_chunk_to_compare (bitmaps, 1));
  ck_assert (bitmaps_chunk_to_compare (bitmaps, 2));
  ck_assert (!bitmaps_chunk_to_compare (bitmaps, 3));
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (next_chunk_wraps)
{
  struct bitmaps *bitmaps = bitmaps_new (GIB, MIB);
  uint64_t chunk;

  bitmaps_dirty (bitmaps, 70 * (uint64_t) BITMAPS_CHUNK, 1);
  bitmaps_dirty (bitmaps, 4000 * (uint64_t) BITMAPS_CHUNK, 1);
  ck_assert (bitmaps_next_chunk (bitmaps, 0, &chunk));
  ck_assert_uint_eq (chunk, 70);
  ck_assert (bitmaps_next_chunk (bitmaps, 70, &chunk));
  ck_assert_uint_eq (chunk, 70);
  ck_assert (bitmaps_next_chunk (bitmaps, 71, &chunk));
  ck_assert_uint_eq (chunk, 4000);
  ck_assert (bitmaps_next_chunk (bitmaps, 4001, &chunk));
  ck_assert_uint_eq (chunk, 70);
  ck_assert (bitmaps_next_chunk (bitmaps, 4096, &chunk));
  ck_assert_uint_eq (chunk, 70);
  bitmaps_forget (bitmaps);
  ck_assert (!bitmaps_next_chunk (bitmaps, 0, &chunk));
  ck_assert (get_bit (bitmaps_map (bitmaps), 17));
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

/* What was known stays, what was under way ends, what is added is clear. */
START_TEST (grown_marks_keep_what_they_know)
{
  const uint64_t size = 10 * MIB + 100, more = 200 * GIB + 7;
  struct bitmaps *bitmaps = bitmaps_new (size, 4 * MIB);
  uint64_t regions[4], chunk;
  uint32_t first, last;

  bitmaps_use (bitmaps, 8 * MIB, 2 * MIB, 50);
  bitmaps_set_regions (bitmaps, 8 * MIB, 2 * MIB);
  ck_assert (bitmaps_take_pages (bitmaps, &first, &last));
  bitmaps_set_regions (bitmaps, 0, 1);
  bitmaps_dirty (bitmaps, size - 1, 1);
  bitmaps_grow (bitmaps, bitmaps_new (more, 4 * MIB));
  bitmaps_check (bitmaps);
  ck_assert_uint_eq (bitmaps_size (bitmaps), more);
  ck_assert_uint_eq (bitmaps_regions (bitmaps), 50 * KIB + 1);
  ck_assert_uint_eq (bitmaps_pages (bitmaps), 2);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), BITMAPS_BLOCK);
  ck_assert (!bitmaps_overlap (bitmaps, 11 * MIB, more - 11 * MIB));
  ck_assert (!bitmaps_durable (bitmaps, 8 * MIB, 1));
  bitmaps_pages_durable (bitmaps);
  ck_assert (bitmaps_durable (bitmaps, 8 * MIB, 1));
  ck_assert (!bitmaps_durable (bitmaps, 0, 1));
  ck_assert (bitmaps_pages_urgent (bitmaps));

  /* A write in the last block of old, and one in the last byte of all. */
  bitmaps_clean (bitmaps, 10 * MIB, 4096);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 0);
  bitmaps_dirty (bitmaps, more - 1, 1);
  ck_assert (bitmaps_next_chunk (bitmaps, 0, &chunk));
  ck_assert_uint_eq (chunk, bitmaps_chunks (bitmaps) - 1);
  ck_assert (get_bit (bitmaps_map (bitmaps), 50 * KIB));
  bitmaps_clean (bitmaps, more - 7, 7);

  /* The region that is in use is not cleared, nor the one used last. */
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 100, regions, 4), 2);
  bitmaps_unuse (bitmaps, 8 * MIB, 2 * MIB, 120);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 100, regions, 4), 0);
  ck_assert_uint_eq (bitmaps_clear_idle (bitmaps, 121, regions, 4), 1);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

START_TEST (four_gib_at_once)
{
  struct bitmaps *bitmaps = bitmaps_new (16 * GIB, 4 * MIB);

  bitmaps_use (bitmaps, GIB - 1, 4 * GIB, 5);
  bitmaps_set_regions (bitmaps, GIB - 1, 4 * GIB);
  bitmaps_dirty (bitmaps, GIB - 1, 4 * GIB);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 4 * GIB + 4096);
  bitmaps_clean (bitmaps, GIB - 1, 4 * GIB);
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 8192);
  bitmaps_unuse (bitmaps, GIB - 1, 4 * GIB, 6);
  bitmaps_check (bitmaps);
  bitmaps_free (bitmaps);
}
END_TEST

/* All three regions were holes on both nodes when the search began.  One was
 * written since, and a write to another one is in flight.
 */
START_TEST (a_write_during_the_search_keeps_a_hole_marked)
{
  struct bitmaps *bitmaps = bitmaps_new (3 * MIB, MIB);

  bitmaps_compare_all (bitmaps);
  bitmaps_note_write (bitmaps, 0, 1, 99);
  bitmaps_note_write (bitmaps, MIB, 1, 100);
  bitmaps_use (bitmaps, 2 * MIB, 1, 99);
  bitmaps_common_hole (bitmaps, 0, bitmaps_chunks (bitmaps), 100);
  ck_assert (!bitmaps_overlap (bitmaps, 0, MIB));
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), 2 * MIB);
  bitmaps_free (bitmaps);
}
END_TEST

/* Near ranges share a search.  Single dirty blocks get none. */
START_TEST (a_search_for_holes_covers_only_much_work)
{
  enum { PER_GIB = (1 << 30) / BITMAPS_CHUNK, COUNT = 2 * PER_GIB };
  struct bitmaps *bitmaps = bitmaps_new (16 * GIB, MIB);
  uint64_t first = 0, end;

  for (uint64_t at = 0; at < 16 * GIB; at += 8 * MIB)
    bitmaps_dirty (bitmaps, at, 1);
  bitmaps_compare_range (bitmaps, GIB, 16 * MIB);
  bitmaps_compare_range (bitmaps, GIB + 48 * MIB, 16 * MIB);
  bitmaps_dirty (bitmaps, 2 * GIB, 3 * GIB);
  ck_assert (bitmaps_next_to_search (bitmaps, COUNT, &first, &end));
  ck_assert_uint_eq (first, PER_GIB);
  ck_assert_uint_eq (end, PER_GIB + PER_GIB / 16);
  first = end;
  ck_assert (bitmaps_next_to_search (bitmaps, COUNT, &first, &end));
  ck_assert_uint_eq (first, 2 * PER_GIB);
  ck_assert_uint_eq (end, first + COUNT);
  first = 5 * PER_GIB;
  ck_assert (!bitmaps_next_to_search (bitmaps, COUNT, &first, &end));
  bitmaps_free (bitmaps);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("marks");
  TCase *tcase = tcase_create ("marks");

  tcase_add_test (tcase, sizes);
#ifndef SANITIZED
  tcase_add_test (tcase, memory_is_lazy);
#endif
  tcase_add_test (tcase, set_once_then_durable);
  tcase_add_test (tcase, cleared_and_set_again);
  tcase_add_test (tcase, several_map_pages);
  tcase_add_test (tcase, loaded_map_is_durable_and_coarse);
  tcase_add_test (tcase, clear_only_what_is_idle_and_clean);
  tcase_add_test (tcase, busy_group_is_set_ahead);
  tcase_add_test (tcase, working_set_has_the_newest_regions);
  tcase_add_test (tcase, clear_goes_round);
  tcase_add_test (tcase, dirty_outward_clean_inward);
  tcase_add_test (tcase, last_block_in_part);
  tcase_add_test (tcase, coarse_until_compared);
  tcase_add_test (tcase, doubt_does_not_matter_where_all_is_marked);
  tcase_add_test (tcase, next_chunk_wraps);
  tcase_add_test (tcase, grown_marks_keep_what_they_know);
  tcase_add_test (tcase, four_gib_at_once);
  tcase_add_test (tcase, a_search_for_holes_covers_only_much_work);
  tcase_add_test (tcase, a_write_during_the_search_keeps_a_hole_marked);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
