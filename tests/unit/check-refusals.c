/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-refusals.c: what the users of two nodes that refuse each other are
 * told.
 */
#include <check.h>
#include <stdlib.h>

#include "format/generation.h"
#include "check-suite.h"

/* Each refusal names a node at fault, and the two sides do not say the
 * same where only one of them can act.
 */
START_TEST (refusals_say_which_side)
{
  struct gen_record full = { .node = 1, .data = DATA_BLANK, .has_data = true };
  struct gen_record empty = { .node = 2, .data = DATA_BLANK };
  struct gen_record both = { .node = 3, .data = DATA_CURRENT, .both = true };
  struct gen_record broken = { .node = 4, .data = DATA_FAILED };
  struct gen_record half = { .node = 5, .data = DATA_SYNCING };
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
    { GEN_REFUSE_STALE, &broken, &both, REASON_NO_WHOLE_FAILED_HERE },
    { GEN_REFUSE_STALE, &both, &broken, REASON_NO_WHOLE_FAILED_THERE },
    { GEN_REFUSE_STALE, &broken, &broken, REASON_NO_WHOLE_FAILED_BOTH },
    { GEN_REFUSE_STALE, &half, &half, REASON_NO_WHOLE_SYNCING_BOTH },
    { GEN_REFUSE_STALE, &half, &empty, REASON_NO_WHOLE_SYNCING_HERE },
    { GEN_REFUSE_STALE, &empty, &half, REASON_NO_WHOLE_SYNCING_THERE },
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

int
main (void)
{
  Suite *suite = suite_create ("refusals");
  TCase *texts = tcase_create ("texts");

  tcase_add_test (texts, refusals_say_which_side);
  suite_add_tcase (suite, texts);
  return run_suite (suite);
}
