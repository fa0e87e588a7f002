/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-refusals.c: what the users of two nodes that refuse each other are
 * told.
 */
#include <check.h>
#include <stdlib.h>

#include "format/generation.h"
#include "check-generation.h"
#include "check-suite.h"

/* Each refusal names a node at fault, and the two sides do not say the
 * same where only one of them can act.
 */
START_TEST (refusals_say_which_side)
{
  struct gen_record full = { .node = 1, .data = DATA_BLANK, .has_data = true };
  struct gen_record empty = { .node = 2, .data = DATA_BLANK };
  struct gen_record both = { .node = 3, .data = DATA_CURRENT, .both = true };
  struct gen_record old = { .node = 7, .data = DATA_CURRENT };
  struct gen_record given_up = { .node = 8, .data = DATA_CURRENT };
  struct gen_record paired = { .node = 6, .data = DATA_CURRENT, .peer = 9 };
  const struct {
    enum gen_verdict verdict;
    const struct gen_record *me, *peer;
    enum reason reason;
  } cases[] = {
    { GEN_REFUSE_DATA, &full, &both, REASON_BLANK_HERE_HAS_DATA },
    { GEN_REFUSE_DATA, &both, &full, REASON_BLANK_THERE_HAS_DATA },
    { GEN_REFUSE_DATA, &full, &full, REASON_BLANK_BOTH_HAVE_DATA },
    { GEN_REFUSE_BLANK, &empty, &both, REASON_BLANK_HERE_NOT_CHOSEN },
    { GEN_REFUSE_BLANK, &both, &empty, REASON_BLANK_THERE_NOT_CHOSEN },
    { GEN_REFUSE_STALE, &given_up, &old, REASON_DISCARDED_FOR_OLDER },
    { GEN_REFUSE_STALE, &old, &given_up, REASON_OLDER_THAN_DISCARDED },
    { GEN_REFUSE_NODE, &paired, &both, REASON_OTHER_PEER_HERE },
    { GEN_REFUSE_NODE, &both, &paired, REASON_OTHER_PEER_THERE },
    { GEN_REFUSE_SIZE, &both, &full, REASON_OTHER_SIZE },
    { GEN_REFUSE_REGION, &both, &full, REASON_OTHER_REGION },
    { GEN_REFUSE_VOLUME, &both, &paired, REASON_OTHER_VOLUME },
    { GEN_REFUSE_SELF, &both, &both, REASON_OWN_ID },
    { GEN_REFUSE_ARBITER, &both, &paired, REASON_OTHER_ARBITER },
    { GEN_REFUSE_DURABILITY, &both, &both, REASON_OTHER_DURABILITY },
  };

  gen_advance (&old, GEN_CREATE, 1, 0, 0);
  given_up.history[0] = old.history[0];
  given_up.history_count = 1;
  gen_advance (&given_up, GEN_SOLO, 2, 0, 0);
  given_up.outdated = true;
  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
    ck_assert_msg (gen_refusal (cases[i].verdict, cases[i].me, cases[i].peer) ==
                     cases[i].reason,
                   "%zu", i);
}
END_TEST

static struct gen_record
in_state (struct gen_record record, enum data_state data, bool intact)
{
  record.data = data;
  record.has_data = intact;
  return record;
}

static struct gen_record
solo (uint64_t node)
{
  struct gen_record record = member (node);

  advance (&record, GEN_SOLO, 0, 0);
  return record;
}

/* Without a whole copy, both nodes name the same copy as the better one. */
START_TEST (the_better_copy_is_named)
{
  const struct gen_record damaged = in_state (solo (NODE_A), DATA_FAILED,
                                              false);
  const struct gen_record pairs[][2] = {
    { damaged, member (NODE_B) },
    { damaged, blank (NODE_B) },
    { damaged, in_state (member (NODE_B), DATA_FAILED, true) },
    { damaged, in_state (member (NODE_B), DATA_SYNCING, false) },
    { in_state (member (NODE_A), DATA_SYNCING, false), blank (NODE_B) },
    { in_state (member (NODE_A), DATA_FAILED, false),
      in_state (solo (NODE_B), DATA_SYNCING, false) },
  };

  for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
    const struct gen_record *a = &pairs[i][0], *b = &pairs[i][1];

    ck_assert_int_eq (gen_decide (a, b), GEN_REFUSE_STALE);
    ck_assert (!gen_can_recover (a, b) && !gen_can_recover (b, a));
    ck_assert_int_eq (gen_refusal (GEN_REFUSE_STALE, a, b),
                      REASON_NO_WHOLE_HERE);
    ck_assert_int_eq (gen_refusal (GEN_REFUSE_STALE, b, a),
                      REASON_NO_WHOLE_THERE);
  }
}
END_TEST

/* B has the only writes since the fork, and is damaged.  The generations of A
 * were made for another client, or for the one that moved on to B.  A's epoch
 * is as high as B's, or higher.
 */
START_TEST (the_written_branch_of_a_fork_is_the_better_copy)
{
  struct gen_record a = member (NODE_A), b = member (NODE_B);
  uint64_t client = _i & 1 ? CLIENT : OTHER_CLIENT;

  advance (&a, GEN_SOLO, client, 2);
  if (_i & 2)
    advance (&a, GEN_SOLO, client, 3);
  a.idle = gen_fork (&a, &b);
  a = in_state (a, _i & 4 ? DATA_FAILED : DATA_CURRENT, _i & 4);
  advance (&b, GEN_TAKEOVER, CLIENT, 4);
  b = in_state (b, DATA_FAILED, false);

  ck_assert (gen_loses_fork (&a, &b) && !gen_loses_fork (&b, &a));
  ck_assert (!gen_can_recover (&a, &b) && !gen_can_recover (&b, &a));
  ck_assert_int_eq (gen_refusal (gen_decide (&a, &b), &a, &b),
                    REASON_NO_WHOLE_THERE);
  ck_assert_int_eq (gen_refusal (gen_decide (&b, &a), &b, &a),
                    REASON_NO_WHOLE_HERE);

  /* Without a write on B, A has all data.  It recovers, and replaces B. */
  b.idle = 1;
  ck_assert (!gen_loses_fork (&a, &b));
  ck_assert (gen_can_recover (&a, &b) == gen_is_intact (&a));
  a = in_state (a, DATA_CURRENT, false);
  ck_assert_int_eq (gen_decide (&a, &b), GEN_DIVERGED);
  ck_assert_int_eq (gen_decide (&b, &a), GEN_DIVERGED);
  ck_assert (gen_can_discard (&b, &a) && !gen_can_discard (&a, &b));
}
END_TEST

START_TEST (equal_copies_may_both_be_chosen)
{
  struct gen_record a = in_state (member (NODE_A), DATA_FAILED, false);
  struct gen_record b = in_state (member (NODE_B), DATA_FAILED, false);

  ck_assert (!gen_can_recover (&a, &b) && !gen_can_recover (&b, &a));
  ck_assert_int_eq (gen_refusal (gen_decide (&a, &b), &a, &b),
                    REASON_NO_WHOLE_HERE);
  ck_assert_int_eq (gen_refusal (gen_decide (&b, &a), &b, &a),
                    REASON_NO_WHOLE_HERE);
}
END_TEST

START_TEST (an_intact_copy_recovers_unless_the_peer_is_better)
{
  const struct gen_record a = in_state (member (NODE_A), DATA_FAILED, true);
  const struct {
    struct gen_record peer;
    bool recovers;
  } cases[] = {
    { in_state (member (NODE_B), DATA_FAILED, true), true },
    { in_state (member (NODE_B), DATA_FAILED, false), true },
    { in_state (member (NODE_B), DATA_SYNCING, false), true },
    { member (NODE_B), false },
    { solo (NODE_B), false },
    { in_state (solo (NODE_B), DATA_FAILED, true), false },
    { in_state (solo (NODE_B), DATA_FAILED, false), false },
  };

  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
    ck_assert_msg (gen_can_recover (&a, &cases[i].peer) == cases[i].recovers,
                   "%zu", i);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("refusals");
  TCase *texts = tcase_create ("texts");

  tcase_add_test (texts, refusals_say_which_side);
  tcase_add_test (texts, the_better_copy_is_named);
  tcase_add_loop_test (texts, the_written_branch_of_a_fork_is_the_better_copy,
                       0, 8);
  tcase_add_test (texts, equal_copies_may_both_be_chosen);
  tcase_add_test (texts, an_intact_copy_recovers_unless_the_peer_is_better);
  suite_add_tcase (suite, texts);
  return run_suite (suite);
}
