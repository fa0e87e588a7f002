/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-freshness.c: which copy is kept if one of them was restored or changed.
 * In each test, A is the doubtful copy.
 */
#include <check.h>

#include "check-generation.h"
#include "check-suite.h"
#include "format/freshness.h"
#include "format/meta.h"

enum { REMEMBERED = 50, LOWER = 49 };

/* Returns the result for A, and checks that the result for B mirrors it. */
static enum freshness
decide (const struct gen_record *a, uint32_t counter,
        const struct gen_record *b)
{
  static const enum freshness mirrored[] = {
    [FRESHNESS_BY_HISTORY] = FRESHNESS_BY_HISTORY,
    [FRESHNESS_KEEP_MINE] = FRESHNESS_KEEP_PEERS,
    [FRESHNESS_KEEP_PEERS] = FRESHNESS_KEEP_MINE,
    [FRESHNESS_KEEP_BOTH] = FRESHNESS_KEEP_BOTH,
  };
  const struct freshness_copy of_a = { a, counter, 1, false };
  const struct freshness_copy of_b = { b, 1, REMEMBERED, false };
  enum freshness result = freshness_decide (&of_a, &of_b);

  ck_assert_int_eq (freshness_decide (&of_b, &of_a), mirrored[result]);
  return result;
}

static struct gen_record
started_alone (void)
{
  struct gen_record record = member (NODE_A);

  advance (&record, GEN_SOLO, 0, 0);
  record.doubt.unwritten = 1;
  return record;
}

START_TEST (a_lower_counter_shows_a_restore)
{
  struct gen_record a = started_alone (), b = member (NODE_B);

  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_BY_HISTORY);
  ck_assert_int_eq (decide (&a, META_UNKNOWN, &b), FRESHNESS_BY_HISTORY);
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_KEEP_PEERS);
  a.doubt.unwritten = 0;
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_KEEP_BOTH);
  b.peer = 0;
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_BY_HISTORY);
}
END_TEST

/* The history of B is full, and has nothing in common with that of A. */
START_TEST (a_very_old_copy_is_given_up)
{
  struct gen_record a = started_alone (), b = member (NODE_B);

  for (int i = 0; i < 2 * GEN_HISTORY; i++)
    advance (&b, GEN_SWITCH, 0, 0);
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_KEEP_PEERS);
  a.doubt = (struct gen_doubt){ .written = true };
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_KEEP_BOTH);
}
END_TEST

START_TEST (only_a_complete_copy_is_protected)
{
  struct gen_record a = started_alone (), b = member (NODE_B);

  b.data = DATA_SYNCING;
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_BY_HISTORY);
  b.data = DATA_FAILED;
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_BY_HISTORY);
  b.has_data = true;
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_KEEP_PEERS);
}
END_TEST

START_TEST (a_command_decides)
{
  struct gen_record a = member (NODE_A), b = member (NODE_B);

  advance (&a, GEN_FORCE, 0, 0);
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_BY_HISTORY);
  a = started_alone ();
  b.outdated = b.doubt.given_up = true;
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_BY_HISTORY);
  ck_assert_int_eq (gen_decide (&a, &b), GEN_SOURCE);
}
END_TEST

START_TEST (an_ended_solo_generation_shows_a_restore)
{
  struct gen_record a = started_alone (), b = member (NODE_B), joined = a;

  advance (&joined, GEN_JOIN, 0, 0);
  gen_adopt (&b, &joined);
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_BY_HISTORY);
  a.doubt = (struct gen_doubt){ .written = true };
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_BY_HISTORY);
  a.history[0].session++;
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_KEEP_BOTH);
}
END_TEST

START_TEST (a_forgotten_generation_of_a_resigned_peer_shows_a_restore)
{
  struct gen_record a = member (NODE_A), b = member (NODE_B);

  a.possibly_outdated = b.outdated = true;
  ck_assert_int_eq (decide (&a, 0, &b), FRESHNESS_BY_HISTORY);
  advance (&b, GEN_SWITCH, 0, 0);
  ck_assert_int_eq (decide (&a, 0, &b), FRESHNESS_KEEP_PEERS);
  b.doubt.given_up = true;
  ck_assert_int_eq (decide (&a, 0, &b), FRESHNESS_BY_HISTORY);
}
END_TEST

START_TEST (a_changed_copy_loses_whatever_its_counter)
{
  struct gen_record a = member (NODE_A), b = member (NODE_B);

  gen_distrust (&a, GEN_EVIDENCE_WEAK);
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_KEEP_PEERS);
  advance (&a, GEN_SOLO, 0, 0);
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_KEEP_BOTH);
  gen_distrust (&b, GEN_EVIDENCE_WEAK);
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_BY_HISTORY);
}
END_TEST

START_TEST (a_changed_copy_is_not_given_up_for_a_restored_one)
{
  struct gen_record a = member (NODE_A), b = member (NODE_B);

  gen_distrust (&b, GEN_EVIDENCE_WEAK);
  ck_assert_int_eq (decide (&a, LOWER, &b), FRESHNESS_KEEP_BOTH);
}
END_TEST

START_TEST (two_changed_copies_are_kept_if_the_content_proves_a_change)
{
  struct gen_record a = member (NODE_A), b = member (NODE_B);
  const struct freshness_copy of_a = { &a, 0, 0, false };
  const struct freshness_copy of_old_b = { &b, 0, 0, true };

  gen_distrust (&a, GEN_EVIDENCE_OTHER_DISK);
  gen_distrust (&b, GEN_EVIDENCE_OTHER_DISK);
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_BY_HISTORY);
  gen_distrust (&a, GEN_EVIDENCE_CONTENT);
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_KEEP_BOTH);
  ck_assert_int_eq (freshness_decide (&of_a, &of_old_b), FRESHNESS_BY_HISTORY);
  a.possibly_outdated = true; /* so B is the source */
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_BY_HISTORY);
  gen_distrust (&b, GEN_EVIDENCE_CONTENT);
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_KEEP_BOTH);
  gen_distrust (&b, GEN_EVIDENCE_WEAK); /* a later start keeps the proof */
  ck_assert_int_eq (decide (&a, REMEMBERED, &b), FRESHNESS_KEEP_BOTH);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("freshness");
  TCase *tcase = tcase_create ("freshness");

  tcase_add_test (tcase, a_lower_counter_shows_a_restore);
  tcase_add_test (tcase, a_very_old_copy_is_given_up);
  tcase_add_test (tcase, only_a_complete_copy_is_protected);
  tcase_add_test (tcase, a_command_decides);
  tcase_add_test (tcase, an_ended_solo_generation_shows_a_restore);
  tcase_add_test (tcase,
                  a_forgotten_generation_of_a_resigned_peer_shows_a_restore);
  tcase_add_test (tcase, a_changed_copy_loses_whatever_its_counter);
  tcase_add_test (tcase, a_changed_copy_is_not_given_up_for_a_restored_one);
  tcase_add_test (tcase,
                  two_changed_copies_are_kept_if_the_content_proves_a_change);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
