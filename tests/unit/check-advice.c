/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-advice.c: a message has the commands of its advice, and keeps them on
 * its way from a refusal to the list of another host.
 */
#include "check-suite.h"
#include "duetctl/output/output.h"
#include "health/cluster-view.h"
#include "health/problems.h"

#define LOST_BETA \
  ADVISE ({ ADVICE_START_HOST, "beta" }, { ADVICE_REMOVE_LOST, "beta" })
#define LOST_TEXT ".  Start beta.  If it is lost, run: duetctl host remove beta"

START_TEST (each_step_shows_its_command)
{
  json_auto_t *advice = ADVISE ({ (enum advice_id) _i, "beta" });
  const json_t *step = json_array_get (advice, 0);

  ck_assert_str_ne (text_at (step, "id"), "");
  ck_assert_ptr_null (strchr (text_at (step, "text"), '$'));
  ck_assert_ptr_nonnull (
    strstr (text_at (step, "text"), text_at (step, "command")));
}
END_TEST

START_TEST (a_refusal_becomes_the_problem_of_another_host)
{
  json_auto_t *own = json_array (), *other = json_array (), *given = LOST_BETA;

  complain_collect (true);
  complain_advise (json_incref (given), "%s is away.", "beta");
  json_auto_t *why = complain_take_problem ();
  json_auto_t *next = complain_take_problem ();

  problems_advise (own, PROBLEM_DOWN, "vm", problems_get_advice (why),
                   "it waits, because %s", text_at (why, "text"));
  cluster_view_merge (other, own, "alpha");
  const json_t *problem = json_array_get (other, 0);

  ck_assert_str_eq (text_at (problem, "text"),
                    "alpha reports: it waits, because beta is away" LOST_TEXT);
  ck_assert (json_equal (json_object_get (problem, "advice"), given));
  ck_assert (!has_key (next, "advice"));
}
END_TEST

START_TEST (a_long_cause_never_cuts_a_command)
{
  json_auto_t *advice = LOST_BETA;
  char text[100];

  for (int length = 1; length < 120; length++) {
    json_auto_t *whole = json_sprintf ("%0*d%s", length, 0,
                                       _i ? LOST_TEXT : "");

    snprintf (text, sizeof text, "%s", json_string_value (whole));
    advice_append (text, sizeof text, advice);
    ck_assert_str_eq (text + strspn (text, "0"), LOST_TEXT);
  }
}
END_TEST

/* An inner step must not end the collection or the silence of its caller. */
START_TEST (collected_errors_nest)
{
  complain_collect (true);
  complain ("first");
  complain_silence (true);
  complain_silence (true);
  complain_silence (false);
  complain ("dropped");
  complain_collect (true);
  complain_advise (ADVISE ({ ADVICE_REPAIR, "" }), "inner.");
  json_auto_t *inner = complain_take_problem ();

  complain_collect (false);
  complain ("dropped too");
  complain_silence (false);
  complain ("second");
  json_auto_t *outer = complain_take_problem ();

  complain_collect (false);
  ck_assert_mem_eq (text_at (inner, "text"), "inner.", strlen ("inner."));
  ck_assert (has_key (inner, "advice") && !has_key (outer, "advice"));
  ck_assert_str_eq (text_at (outer, "text"), "first. second");
}
END_TEST

static const char *const reasons[][2] = {
  { "both copies are in sync", "both copies are in sync" },
  { "run duetctl resume there", "run duetctl resume vm there" },
  { "(or run duetctl take VOLUME --fence)",
    "(or run duetctl take vm --fence)" },
  { "duetctl discard, or duetctl promote --force",
    "duetctl discard vm, or duetctl promote --force vm" },
  { "run duetctl host repair", "run duetctl host repair" },
};

START_TEST (the_commands_of_a_reason_name_volume_and_hosts)
{
  json_auto_t *alone = advice_complete (reasons[_i][0], "vm", "a", NULL);
  json_auto_t *text = advice_complete (reasons[_i][0], "vm", "a", "b");

  ck_assert_str_eq (json_string_value (alone), reasons[_i][1]);
  ck_assert_str_eq (json_string_value (text) + strlen (reasons[_i][1]),
                    _i > 0 ? " (this node is on a, and its peer on b)" : "");
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("advice");
  TCase *tcase = tcase_create ("advice");

  tcase_add_loop_test (tcase, each_step_shows_its_command, 0, ADVICE_COUNT);
  tcase_add_test (tcase, a_refusal_becomes_the_problem_of_another_host);
  tcase_add_loop_test (tcase, a_long_cause_never_cuts_a_command, 0, 2);
  tcase_add_test (tcase, collected_errors_nest);
  tcase_add_loop_test (tcase, the_commands_of_a_reason_name_volume_and_hosts, 0,
                       sizeof reasons / sizeof reasons[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
