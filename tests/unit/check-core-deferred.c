/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-deferred.c: tests deferred writes during a resync that compares
 * chunks.  The simulator's volume has too few chunks to reach these cases.
 */
#include <check.h>
#include <stdlib.h>

#include "check-suite.h"
#include "core/resync/resync-source.h"
#include "core/resync/resync-writes.h"
#define OWNED
#include "core/internal.h"

enum { CHUNKS = 4, OURS = 2, SEQ = 7 };

static struct core *core;

/* All chunks must be compared, and a client's write to chunk OURS is in flight.
 */
static void
setup (void)
{
  core = calloc (1, sizeof *core);
  ck_assert_ptr_nonnull (core);
  record_load (
    core, &(struct gen_record){ .size = (uint64_t) CHUNKS * BITMAPS_CHUNK });
  core->bitmaps = bitmaps_new (core->record.size, BITMAPS_CHUNK);
  ck_assert_ptr_nonnull (core->bitmaps);
  bitmaps_set_regions (core->bitmaps, 0, core->record.size);
  bitmaps_compare_active (core->bitmaps);
  link_enter (core, LINK_DRAINING);
  link_enter (core, LINK_HELLO);
  link_enter (core, LINK_DECIDED);
  peering_decided (core, REL_SOURCE);
  resync_progress_begin (core);
  resync_progress_copy (core);
  resync_speed_begin (core);
  core->requests.lists[R_RECONCILE].head = NO_SLOT;
  core->config.resync_rate = 1024 * BITMAPS_CHUNK;
  core->now_ms = 100;
  core->speed.link.chunks = CHUNKS;
  core->stream.tx_seq = SEQ;
  core->unacked.frames[0] = (struct sent){ .seq = SEQ,
                                           .offset = OURS * BITMAPS_CHUNK,
                                           .length = BITMAPS_BLOCK,
                                           .request = NO_SLOT,
                                           .chunk = NO_SLOT };
  core->unacked.count = 1;
}

static void
teardown (void)
{
  bitmaps_free (core->bitmaps);
  free (core);
}

/* Advances the resync.  Returns a bit for each chunk whose hashes it requests.
 */
static unsigned
compared (void)
{
  unsigned chunks = 0, i;

  core->out.count = 0;
  resync_source_advance (core);
  for (i = 0; i < core->out.count; i++) {
    const struct core_action *action = &core->out.list[i];

    if (action->type == ACT_SEND && action->frame.type == WIRE_HASH_REQUEST)
      chunks |= 1U << action->frame.offset / BITMAPS_CHUNK;
  }
  return chunks;
}

static void
acknowledge (void)
{
  core->stream.acked_seq = SEQ;
  core->unacked.count = 0;
}

START_TEST (a_current_write_in_flight_delays_no_comparison)
{
  ck_assert_uint_eq (compared (), (1U << CHUNKS) - 1);
}
END_TEST

/* The client has restored the old content with a deferred write.  If the chunk
 * were compared now, the target could report it as equal, and then overwrite it
 * with the in-flight write.
 */
START_TEST (no_chunk_is_compared_before_an_outdated_write)
{
  resync_writes_defer (core, OURS * BITMAPS_CHUNK, BITMAPS_BLOCK);
  ck_assert_uint_eq (compared () & 1U << OURS, 0);
  acknowledge ();
  ck_assert_uint_ne (compared () & 1U << OURS, 0);
}
END_TEST

START_TEST (an_outdated_write_cleans_nothing)
{
  const struct sent sent = core->unacked.frames[0];

  bitmaps_forget (core->bitmaps);
  resync_writes_defer (core, sent.offset, sent.length);
  resync_writes_clear_acked (core, &sent);
  ck_assert (bitmaps_overlap (core->bitmaps, sent.offset, sent.length));
}
END_TEST

/* A client writes a block while the resync is busy with its chunk. */
START_TEST (an_outdated_chunk_cleans_only_unchanged_blocks)
{
  const struct sent sent = {
    .seq = SEQ + 1, .length = 2 * BITMAPS_BLOCK, .request = NO_SLOT, .chunk = 0
  };

  bitmaps_forget (core->bitmaps);
  bitmaps_dirty (core->bitmaps, 0, sent.length);
  chunk_begin (core, 0, 0, false);
  chunk_enter (core, 0, CHUNK_LOCKING);
  resync_writes_defer (core, BITMAPS_BLOCK, BITMAPS_BLOCK);
  resync_writes_clear_acked (core, &sent);
  ck_assert (!bitmaps_overlap (core->bitmaps, 0, BITMAPS_BLOCK));
  ck_assert (bitmaps_overlap (core->bitmaps, BITMAPS_BLOCK, BITMAPS_BLOCK));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-deferred");
  TCase *tcase = tcase_create ("core-deferred");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_add_test (tcase, a_current_write_in_flight_delays_no_comparison);
  tcase_add_test (tcase, no_chunk_is_compared_before_an_outdated_write);
  tcase_add_test (tcase, an_outdated_write_cleans_nothing);
  tcase_add_test (tcase, an_outdated_chunk_cleans_only_unchanged_blocks);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
