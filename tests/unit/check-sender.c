/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-sender.c: a mirror refuses the hosts that the newest record retires.
 */
#include "check-suite.h"

#include "base/json-values.h"
#include "duetctl/mirror/sender.h"

enum { ALPHA = 1, BETA, DELTA, PAIR, OTHER_PAIR };

#define ID(id) id_text (id, (char[ID_TEXT]){ "" })

static bool
admits (struct sender *known, uint64_t pair, uint64_t revision, uint64_t host,
        uint64_t retired)
{
  const char *hosts[] = { ID (ALPHA), ID (retired != 0 ? DELTA : BETA) };
  const struct sender sender = {
    true,         ID (host),
    ID (pair),    revision,
    { hosts, 2 }, .retired = { (const char *[]){ ID (retired) }, retired != 0 }
  };

  return sender_admit (known, &sender);
}

START_TEST (the_newest_record_decides)
{
  AUTO (sender, known) = {};

  ck_assert (admits (&known, PAIR, 1, BETA, 0));
  ck_assert (admits (&known, PAIR, 2, DELTA, BETA));
  ck_assert (!admits (&known, PAIR, 1, BETA, 0));
  /* A member that lags does not undo that. */
  ck_assert (admits (&known, PAIR, 1, ALPHA, 0));
  ck_assert (!admits (&known, PAIR, 2, BETA, 0));
  /* After the loss of the site, a new pair gets the volumes. */
  ck_assert (admits (&known, OTHER_PAIR, 1, BETA, 0));
}
END_TEST

START_TEST (a_sender_without_an_id_may_be_the_retired_host)
{
  AUTO (sender, known) = {};

  ck_assert (admits (&known, PAIR, 1, ALPHA, 0));
  ck_assert (admits (&known, PAIR, 1, BETA, 0));
  ck_assert (
    sender_admit (&known, &(struct sender){})); /* no host is retired */
  ck_assert (admits (&known, PAIR, 2, ALPHA, BETA));
  ck_assert (!sender_admit (&known, &(struct sender){}));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("sender");
  TCase *tests = tcase_create ("records");

  tcase_add_test (tests, the_newest_record_decides);
  tcase_add_test (tests, a_sender_without_an_id_may_be_the_retired_host);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
