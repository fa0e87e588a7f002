/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-marks-model.c: random use of the marks, against a model that has
 * one bool per block, chunk and region, and a disk whose write under way
 * may have happened or not: what marks call durable must stand on it in
 * either case (I5).  Now and then a crash leaves only the disk.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "core/structures/bitmaps.h"
#include "check-suite.h"

enum {
  KIB = 1024,
  MIB = 1024 * KIB,
  MAX_BLOCKS = 1024, /* of the random test's volumes */
  MAX_CHUNKS = MAX_BLOCKS / 64,
  STEPS = 10000, /* for each of them */
  SEED = 19991231,
};

static bool
get_bit (const uint8_t *map, uint64_t i)
{
  return map[i / 8] >> (i % 8) & 1;
}

struct model {
  uint64_t size, region_size, blocks, chunks, regions;
  bool block[MAX_BLOCKS];
  bool compare[MAX_CHUNKS];
  bool set[MAX_CHUNKS];             /* by region */
  unsigned users[MAX_CHUNKS];       /* by region */
  uint64_t last_use_ms[MAX_CHUNKS]; /* by region */
  bool disk[MAX_CHUNKS];            /* the region map on disk */
  bool copied;                      /* the write under way has begun */
  bool writing[MAX_CHUNKS];         /* and will leave this */
  uint64_t now_ms;
  /* Writes under way, to be ended. */
  unsigned uses;
  struct {
    uint64_t offset, length;
  } use[8];
};

static bool
touches (uint64_t offset, uint64_t length, uint64_t i, uint64_t unit)
{
  return offset < (i + 1) * unit && i * unit < offset + length;
}

static bool
model_marked (const struct model *model, uint64_t offset, uint64_t length)
{
  uint64_t i;

  for (i = 0; i < model->blocks; ++i)
    if (touches (offset, length, i, BITMAPS_BLOCK) &&
        (model->block[i] || model->compare[i / 64]))
      return true;
  return false;
}

static bool
model_may_clear (const struct model *model, uint64_t region)
{
  uint64_t offset = region * model->region_size, length = model->region_size;

  if (length > model->size - offset)
    length = model->size - offset;
  return model->set[region] && model->users[region] == 0 &&
    !model_marked (model, offset, length);
}

static void
model_dirty (struct model *model, uint64_t offset, uint64_t length)
{
  uint64_t i;

  for (i = 0; i < model->blocks; ++i)
    if (touches (offset, length, i, BITMAPS_BLOCK)) {
      model->block[i] = true;
      model->set[i * BITMAPS_BLOCK / model->region_size] = true;
    }
}

static bool
model_within (const struct model *model, uint64_t offset, uint64_t length,
              uint64_t i, uint64_t unit)
{
  uint64_t end = (i + 1) * unit < model->size ? (i + 1) * unit : model->size;

  return offset <= i * unit && end <= offset + length;
}

static void
model_clean (struct model *model, uint64_t offset, uint64_t length)
{
  uint64_t i;

  for (i = 0; i < model->blocks; ++i)
    if (model_within (model, offset, length, i, BITMAPS_BLOCK))
      model->block[i] = false;
  for (i = 0; i < model->chunks; ++i)
    if (model_within (model, offset, length, i, BITMAPS_CHUNK))
      model->compare[i] = false;
}

static uint64_t
model_dirty_bytes (const struct model *model)
{
  uint64_t i, bytes = 0;

  for (i = 0; i < model->chunks; ++i)
    bytes += model->compare[i] ? BITMAPS_CHUNK : 0;
  for (i = 0; i < model->blocks; ++i)
    bytes += model->block[i] && !model->compare[i / 64] ? BITMAPS_BLOCK : 0;
  return bytes < model->size ? bytes : model->size;
}

/* A region that marks call durable is on disk, whether a write under
 * way has reached the disk or not.
 */
static bool
disk_keeps (const struct model *model, const struct bitmaps *bitmaps,
            uint64_t region)
{
  if (!bitmaps_durable (bitmaps, region * model->region_size, 1))
    return true;
  return model->set[region] && model->disk[region] &&
    (!model->copied || model->writing[region]);
}

static void
compare (const struct model *model, struct bitmaps *bitmaps)
{
  const uint8_t *map = bitmaps_map (bitmaps);
  bool same = true;
  uint64_t i;

  bitmaps_check (bitmaps);
  for (i = 0; i < model->blocks; ++i)
    same = same &&
      model->block[i] ==
        (bitmaps_chunk_blocks (bitmaps, i / 64) >> (i % 64) & 1);
  ck_assert_msg (same, "blocks");
  for (i = 0; i < model->chunks; ++i)
    same = same && model->compare[i] == bitmaps_chunk_to_compare (bitmaps, i);
  ck_assert_msg (same, "chunks");
  for (i = 0; i < model->regions; ++i)
    same = same && model->set[i] == get_bit (map, i);
  ck_assert_msg (same, "regions");
  for (i = 0; i < model->regions; ++i)
    same = same && disk_keeps (model, bitmaps, i);
  ck_assert_msg (same, "durable regions");
  ck_assert_uint_eq (bitmaps_dirty_bytes (bitmaps), model_dirty_bytes (model));
}

static uint64_t
below (uint64_t n)
{
  return (uint64_t) random () % n;
}

/* Any range, often small, often aligned, often up to the end. */
static void
pick_range (const struct model *model, uint64_t *offset, uint64_t *length)
{
  uint64_t unit = below (2) ? 1 : below (2) ? BITMAPS_BLOCK : BITMAPS_CHUNK;

  *offset = below (model->size + 1) / unit * unit;
  *length = below (model->size - *offset + 1);
  if (below (2))
    *length %= 5 * BITMAPS_BLOCK;
  if (below (2))
    *length = *length / unit * unit;
  if (below (8) == 0)
    *length = model->size - *offset;
}

static void
step_use (struct model *model, struct bitmaps *bitmaps)
{
  uint64_t offset, length, i;
  bool begin = model->uses < 8 && below (2);

  if (!begin && model->uses == 0)
    return;
  if (begin) {
    pick_range (model, &offset, &length);
    model->use[model->uses].offset = offset;
    model->use[model->uses++].length = length;
    bitmaps_use (bitmaps, offset, length, model->now_ms);
  }
  else {
    i = below (model->uses);
    offset = model->use[i].offset;
    length = model->use[i].length;
    model->use[i] = model->use[--model->uses];
    bitmaps_unuse (bitmaps, offset, length, model->now_ms);
  }
  for (i = 0; i < model->regions; ++i)
    if (length > 0 && touches (offset, length, i, model->region_size)) {
      model->users[i] += begin ? 1U : -1U;
      model->last_use_ms[i] = model->now_ms;
    }
}

static void
step_set (struct model *model, struct bitmaps *bitmaps)
{
  uint64_t offset, length, i;
  bool durable;

  pick_range (model, &offset, &length);
  durable = bitmaps_durable (bitmaps, offset, length);
  ck_assert (bitmaps_set_regions (bitmaps, offset, length) == durable);
  for (i = 0; i < model->regions; ++i)
    if (length > 0 && touches (offset, length, i, model->region_size))
      model->set[i] = true;
  ck_assert (durable || bitmaps_pages_urgent (bitmaps) ||
             bitmaps_pages_taken (bitmaps));
}

static void
model_clear (struct model *model, uint64_t region)
{
  model->set[region] = false;
  model->last_use_ms[region] = 0;
}

static void
step_clear (struct model *model, struct bitmaps *bitmaps)
{
  uint64_t regions[MAX_CHUNKS], before_ms, i;
  uint32_t count, cleared, able = 0;

  if (below (2)) {
    i = below (model->regions);
    bitmaps_clear_region (bitmaps, i);
    if (model_may_clear (model, i))
      model_clear (model, i);
    return;
  }
  count = (uint32_t) below (MAX_CHUNKS);
  before_ms = model->now_ms < 50 ? 0 : model->now_ms - below (50);
  for (i = 0; i < model->regions; ++i)
    able += model_may_clear (model, i) && model->last_use_ms[i] < before_ms;
  cleared = bitmaps_clear_idle (bitmaps, before_ms, regions, count);
  ck_assert_uint_eq (cleared, able < count ? able : count);
  for (i = 0; i < cleared; ++i) {
    ck_assert (model_may_clear (model, regions[i]));
    ck_assert (model->last_use_ms[regions[i]] < before_ms);
    model_clear (model, regions[i]);
  }
}

/* The disk is slow: take, copy the map, finish are three steps. */
static void
step_disk (struct model *model, struct bitmaps *bitmaps)
{
  uint32_t first, last;
  uint64_t i;

  if (!bitmaps_pages_taken (bitmaps)) {
    if (bitmaps_take_pages (bitmaps, &first, &last)) {
      ck_assert_uint_eq (first, 0);
      ck_assert_uint_eq (last, 0);
      ck_assert (!bitmaps_pages_urgent (bitmaps));
    }
  }
  else if (!model->copied) {
    model->copied = true;
    for (i = 0; i < model->regions; ++i)
      model->writing[i] = get_bit (bitmaps_map (bitmaps), i);
  }
  else {
    model->copied = false;
    memcpy (model->disk, model->writing, sizeof model->disk);
    bitmaps_pages_durable (bitmaps);
  }
}

static void
mark_for_compare (struct model *model, uint64_t region)
{
  uint64_t i;

  model->set[region] = true;
  for (i = 0; i < model->chunks; ++i)
    if (i * BITMAPS_CHUNK / model->region_size == region)
      model->compare[i] = true;
}

static void
step_bulk (struct model *model, struct bitmaps *bitmaps)
{
  uint8_t bits[BITMAPS_PAGE_BYTES] = { 0 };
  uint64_t i;

  switch (below (3)) {
  case 0:
    bits[0] = (uint8_t) (below (256) & below (256));
    bits[sizeof bits - 1] = 0xff;
    bitmaps_merge_page (bitmaps, 0, bits);
    for (i = 0; i < model->regions; ++i)
      if (get_bit (bits, i))
        mark_for_compare (model, i);
    break;
  case 1:
    bitmaps_compare_all (bitmaps);
    for (i = 0; i < model->regions; ++i)
      mark_for_compare (model, i);
    break;
  case 2:
    bitmaps_forget (bitmaps);
    memset (model->block, 0, sizeof model->block);
    memset (model->compare, 0, sizeof model->compare);
    break;
  }
}

/* A crash: the disk's map, as old or as new as it may be, is all there is. */
static void
step_restart (struct model *model, struct bitmaps **bitmaps)
{
  uint8_t *map;
  uint64_t i;

  if (model->copied && below (2))
    memcpy (model->disk, model->writing, sizeof model->disk);
  model->copied = false;
  model->uses = 0;
  memset (model->block, 0, sizeof model->block);
  memset (model->compare, 0, sizeof model->compare);
  memset (model->set, 0, sizeof model->set);
  memset (model->users, 0, sizeof model->users);
  memset (model->last_use_ms, 0, sizeof model->last_use_ms);

  bitmaps_free (*bitmaps);
  *bitmaps = bitmaps_new (model->size, (uint32_t) model->region_size);
  map = bitmaps_map (*bitmaps);
  for (i = 0; i < model->regions; ++i)
    if (model->disk[i]) {
      map[i / 8] |= (uint8_t) (1 << (i % 8));
      mark_for_compare (model, i);
    }
  bitmaps_loaded (*bitmaps);
  ck_assert (!bitmaps_pages_wanted (*bitmaps));
  for (i = 0; i < model->regions; ++i)
    ck_assert (bitmaps_durable (*bitmaps, i * model->region_size, 1) ==
               model->disk[i]);
}

/* By a little, most often; the smallest volume's last chunk is one of many. */
static void
step_grow (struct model *model, struct bitmaps *bitmaps)
{
  uint64_t room = (uint64_t) MAX_BLOCKS * BITMAPS_BLOCK - model->size;
  uint64_t more = below (below (2) ? 3 * BITMAPS_BLOCK : BITMAPS_CHUNK);

  model->size += more < room ? more : room;
  model->blocks = (model->size + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK;
  model->chunks = (model->size + BITMAPS_CHUNK - 1) / BITMAPS_CHUNK;
  model->regions = (model->size + model->region_size - 1) / model->region_size;
  bitmaps_grow (bitmaps,
                bitmaps_new (model->size, (uint32_t) model->region_size));
}

static void
step_look (const struct model *model, const struct bitmaps *bitmaps)
{
  uint64_t offset, length, chunk, found, i;

  pick_range (model, &offset, &length);
  ck_assert (bitmaps_overlap (bitmaps, offset, length) ==
             (length > 0 && model_marked (model, offset, length)));

  chunk = below (model->chunks + 1);
  if (!bitmaps_next_chunk (bitmaps, chunk, &found)) {
    ck_assert (!model_marked (model, 0, model->size));
    return;
  }
  for (i = chunk % model->chunks; i != found; i = (i + 1) % model->chunks)
    ck_assert (!model_marked (model, i * BITMAPS_CHUNK, 1) &&
               bitmaps_chunk_blocks (bitmaps, i) == 0);
  ck_assert (bitmaps_chunk_blocks (bitmaps, found) != 0 ||
             bitmaps_chunk_to_compare (bitmaps, found));
}

static void
step_compared (struct model *model, struct bitmaps *bitmaps)
{
  uint64_t chunk = below (model->chunks), blocks, i;

  blocks = below (4) ? below (1 << 20) & below (1 << 20) : 0;
  bitmaps_chunk_compared (bitmaps, chunk, blocks);
  model->compare[chunk] = false;
  for (i = 0; i < 64 && chunk * 64 + i < model->blocks; ++i) {
    model->block[chunk * 64 + i] = blocks >> i & 1;
    if (blocks >> i & 1)
      model->set[chunk * BITMAPS_CHUNK / model->region_size] = true;
  }
}

/* One random step, weighted. */
static void
random_step (struct model *model, struct bitmaps **bitmaps)
{
  uint64_t n = below (64), offset, length;

  if (n == 63 && below (16) == 0)
    step_grow (model, *bitmaps);
  else if (n < 1)
    step_bulk (model, *bitmaps);
  else if (n < 2)
    step_restart (model, bitmaps);
  else if (n < 12)
    step_use (model, *bitmaps);
  else if (n < 20)
    step_set (model, *bitmaps);
  else if (n < 32)
    step_clear (model, *bitmaps);
  else if (n < 44)
    step_disk (model, *bitmaps);
  else if (n < 48)
    step_compared (model, *bitmaps);
  else if (n < 52)
    step_look (model, *bitmaps);
  else {
    pick_range (model, &offset, &length);
    if (n < 56) {
      bitmaps_dirty (*bitmaps, offset, length);
      if (length > 0)
        model_dirty (model, offset, length);
    }
    else {
      bitmaps_clean (*bitmaps, offset, length);
      model_clean (model, offset, length);
    }
  }
}

static void
random_steps (uint64_t size, uint64_t region_size)
{
  struct bitmaps *bitmaps = bitmaps_new (size, (uint32_t) region_size);
  struct model model = { .size = size, .region_size = region_size };
  unsigned step;

  ck_assert_ptr_nonnull (bitmaps);
  model.blocks = (size + BITMAPS_BLOCK - 1) / BITMAPS_BLOCK;
  model.chunks = (size + BITMAPS_CHUNK - 1) / BITMAPS_CHUNK;
  model.regions = (size + region_size - 1) / region_size;
  ck_assert_uint_le (model.blocks, MAX_BLOCKS);
  srandom (SEED);
  for (step = 0; step < STEPS; ++step) {
    model.now_ms += below (4);
    random_step (&model, &bitmaps);
    compare (&model, bitmaps);
  }
  bitmaps_free (bitmaps);
}

START_TEST (random_whole)
{
  random_steps (4 * MIB, BITMAPS_CHUNK);
}
END_TEST

START_TEST (random_in_part)
{
  random_steps (3 * MIB + 8192 + 17, BITMAPS_CHUNK);
}
END_TEST

START_TEST (random_large_regions)
{
  random_steps (3 * MIB + 300 * KIB + 1, MIB);
}
END_TEST

START_TEST (random_tiny)
{
  random_steps (5000, BITMAPS_CHUNK);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("marks-model");
  TCase *tcase = tcase_create ("marks-model");

  tcase_add_test (tcase, random_whole);
  tcase_add_test (tcase, random_in_part);
  tcase_add_test (tcase, random_large_regions);
  tcase_add_test (tcase, random_tiny);
  tcase_set_timeout (tcase, 60);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
