/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-spare.c: when a host of a cluster may delete a copy.
 */
#include "check-suite.h"
#include "duetctl/decide/spare.h"

#define COUNT(table) ((int) (sizeof table / sizeof table[0]))

#define OLD      .kind = SPARE_SUPERSEDED, .has_metadata = true
#define ANSWERED OLD, .is_in_record = true, .is_answered = true
#define IN_SYNC  ANSWERED, .has_two_copies = true
#define COMPARED IN_SYNC, .comparison = SPARE_EQUAL
#define EVICTED  ANSWERED, .is_in_the_way = true
#define SENT     .kind = SPARE_INCOMING, .has_metadata = true

static const struct {
  struct spare_facts facts;
  enum spare_verdict verdict;
} verdicts[] = {
  { { COMPARED }, SPARE_DELETE },
  { { IN_SYNC }, SPARE_AWAITS_COMPARISON },
  { { IN_SYNC, .is_in_the_way = true }, SPARE_AWAITS_COMPARISON },
  { { IN_SYNC, .comparison = SPARE_DIFFERENT }, SPARE_COPIES_DIFFER },
  { { ANSWERED }, SPARE_AWAITS_COPIES },
  { { ANSWERED, .comparison = SPARE_EQUAL }, SPARE_AWAITS_COPIES },
  { { OLD, .is_in_record = true, .has_two_copies = true,
      .comparison = SPARE_EQUAL },
    SPARE_AWAITS_ANSWER },
  { { COMPARED, .has_own_writes = true }, SPARE_OWN_WRITES },
  { { COMPARED, .has_own_snapshots = true }, SPARE_OWN_SNAPSHOTS },
  { { COMPARED, .has_own_blocks = true }, SPARE_OWN_BLOCKS },
  { { IN_SYNC, .has_own_blocks = true }, SPARE_AWAITS_COMPARISON },
  { { EVICTED }, SPARE_DELETE },
  { { EVICTED, .has_own_writes = true }, SPARE_OWN_WRITES },
  { { EVICTED, .has_own_snapshots = true }, SPARE_OWN_SNAPSHOTS },
  { { EVICTED, .has_own_blocks = true }, SPARE_OWN_BLOCKS },
  { { .kind = SPARE_SUPERSEDED, .is_in_record = true }, SPARE_DAMAGED },
  { { .kind = SPARE_SUPERSEDED, .is_in_record = true, .is_empty = true },
    SPARE_DELETE },
  { { OLD, .is_in_record = true, .is_empty = true, .is_returning = true },
    SPARE_AWAITS_NAME },
  { { COMPARED, .is_returning = true }, SPARE_AWAITS_NAME },
  { { OLD }, SPARE_VOLUME_GONE },
  { { OLD, .is_erased = true, .has_own_writes = true }, SPARE_DELETE },
  { { .kind = SPARE_INCOMING }, SPARE_VOLUME_GONE },
  { { .kind = SPARE_INCOMING, .is_import = true }, SPARE_DELETE },
  { { .kind = SPARE_INCOMING, .is_in_record = true, .lacks_source = true },
    SPARE_AWAITS_COPIES },
  { { .kind = SPARE_INCOMING, .is_in_record = true }, SPARE_DELETE },
  { { .kind = SPARE_INCOMING, .is_expected = true }, SPARE_IN_USE },
  { { SENT }, SPARE_VOLUME_GONE },
  { { SENT, .is_in_record = true }, SPARE_AWAITS_COPIES },
  { { SENT, .is_in_record = true, .has_two_copies = true }, SPARE_DELETE },
  { { SENT, .is_in_record = true, .has_two_copies = true,
      .has_own_writes = true },
    SPARE_OWN_WRITES },
  { { .kind = SPARE_NAMED }, SPARE_VOLUME_GONE },
  { { .kind = SPARE_NAMED, .is_erased = true }, SPARE_DELETE },
  { { .kind = SPARE_NAMED, .is_in_record = true, .is_empty = true },
    SPARE_IN_USE },
};

START_TEST (the_table_holds)
{
  ck_assert_int_eq (spare_decide (&verdicts[_i].facts), verdicts[_i].verdict);
}
END_TEST

START_TEST (nothing_unique_is_deleted_without_a_command)
{
  unsigned deletions = 0;

  for (unsigned bits = 0; bits < 3 << 9; bits++) {
    struct spare_facts facts = {
      .kind = SPARE_SUPERSEDED,
      .is_expected = bits & 1,
      .has_metadata = bits >> 1 & 1,
      .is_in_record = bits >> 2 & 1,
      .is_in_the_way = bits >> 3 & 1,
      .has_two_copies = bits >> 4 & 1,
      .is_answered = bits >> 5 & 1,
      .has_own_writes = bits >> 6 & 1,
      .has_own_snapshots = bits >> 7 & 1,
      .has_own_blocks = bits >> 8 & 1,
      .comparison = bits >> 9,
    };

    if (spare_decide (&facts) != SPARE_DELETE)
      continue;
    deletions++;
    ck_assert (facts.has_metadata && facts.is_in_record && facts.is_answered);
    ck_assert (!facts.has_own_writes && !facts.has_own_snapshots &&
               !facts.has_own_blocks);
    ck_assert (facts.has_two_copies ? facts.comparison == SPARE_EQUAL
                                    : facts.is_in_the_way);
  }
  ck_assert_uint_gt (deletions, 0);
}
END_TEST

/* The node 2 was its peer, and has reported the write counter 10. */
static struct spare_metadata
backup_copy (void)
{
  struct spare_metadata spare = {
    .record = { .node = 1, .peer = 2, .size = 100, .data = DATA_CURRENT },
    .count = { 7, 10 },
  };

  gen_advance (&spare.record, GEN_CREATE, 11, 0, 0);
  gen_advance (&spare.record, GEN_JOIN, 12, 0, 0);
  return spare;
}

static const struct {
  struct spare_keeper keeper;
  bool is_dirty, is_ahead;
} keepers[] = {
  { { 2, 10, false }, true, false },
  { { 2, 11, false }, true, false },
  { { 2, 9, false }, false, true },  /* restored */
  { { 2, 0, false }, false, true },  /* changed by another program */
  { { 3, 1, false }, false, false }, /* another node has its own counter */
  { { 2, 10, true }, false, false },
  { { 2, 10, true }, true, true }, /* the last writes may not be counted */
  { { 2, META_UNKNOWN, true }, false, true },
  { { 2, META_UNKNOWN, false }, false, false },
};

START_TEST (a_restored_keeper_is_noticed)
{
  struct spare_metadata spare = backup_copy ();

  spare.has_dirty_regions = keepers[_i].is_dirty;
  ck_assert_int_eq (spare_is_ahead (&spare, &keepers[_i].keeper),
                    keepers[_i].is_ahead);
  spare.record.data = DATA_SYNCING;
  ck_assert (!spare_is_ahead (&spare, &keepers[_i].keeper));
}
END_TEST

START_TEST (an_unknown_generation_counts_as_written)
{
  static const uint64_t history[] = { 20, 12, 11 };
  struct gen_record spare = backup_copy ().record, solo = spare;

  ck_assert (!spare_has_forked (&spare, history, 3));
  /* The history of the current copies no longer reaches back to it. */
  ck_assert (spare_has_forked (&spare, history, 1));
  gen_advance (&solo, GEN_SOLO, 13, 0, 0);
  ck_assert (spare_has_forked (&solo, history, 3));
  gen_advance (&spare, GEN_SWITCH, 13, 0, 0);
  ck_assert (!spare_has_forked (&spare, history, 3));
  spare.answered = true;
  ck_assert (spare_has_forked (&spare, history, 3));
  ck_assert (!spare_has_forked (&(struct gen_record){ 0 }, history, 3));
}
END_TEST

START_TEST (only_a_later_promotion_is_missed)
{
  struct gen_record spare = backup_copy ().record;

  ck_assert (!spare_misses_promotion (&spare, 0));
  ck_assert (spare_misses_promotion (&spare, 13));
  ck_assert (!spare_misses_promotion (&(struct gen_record){ 0 }, 13));
  gen_advance (&spare, GEN_FORCE, 13, 0, 0);
  gen_advance (&spare, GEN_JOIN, 14, 0, 0);
  ck_assert (!spare_misses_promotion (&spare, 13));
}
END_TEST

START_TEST (a_spare_lacks_its_own_bad_blocks)
{
  struct spare_metadata spare = backup_copy ();

  spare.unreadable = (struct meta_unreadable){
    2, { { 10, 10, true }, { 20, 10, false } }
  };
  ck_assert (!spare_may_read (&spare, 10, 20));
  ck_assert (spare_may_read (&spare, 9, 2));
  ck_assert (spare_may_read (&spare, 15, 16));
  ck_assert (!spare_may_read (&spare, 100, 10));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("spare");
  TCase *tcase = tcase_create ("spare");

  tcase_add_loop_test (tcase, the_table_holds, 0, COUNT (verdicts));
  tcase_add_test (tcase, nothing_unique_is_deleted_without_a_command);
  tcase_add_loop_test (tcase, a_restored_keeper_is_noticed, 0, COUNT (keepers));
  tcase_add_test (tcase, an_unknown_generation_counts_as_written);
  tcase_add_test (tcase, only_a_later_promotion_is_missed);
  tcase_add_test (tcase, a_spare_lacks_its_own_bad_blocks);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
