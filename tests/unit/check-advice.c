/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-advice.c: a message has the commands of its advice, and keeps them on
 * its way from a refusal to the list of another host.
 */
#include "base/json-lists.h"
#include "check-suite.h"
#include "health/findings-json.h"
#include "duetctl/output/output.h"

#define LOST_BETA \
  ADVISE ({ ADVICE_START_HOST, "beta" }, { ADVICE_REMOVE_LOST, "beta" })
#define LOST_TEXT ".  Start beta.  If it is lost, run: duetctl host remove beta"

START_TEST (each_step_shows_its_command)
{
  CLEANUP_ADVICE struct advice *given = ADVISE (
    { (enum advice_id) _i, "beta" });
  json_auto_t *advice = findings_json_advice (given);
  const json_t *step = json_array_get (advice, 0);

  ck_assert_str_ne (text_at (step, "id"), "");
  ck_assert_ptr_null (strchr (text_at (step, "text"), '$'));
  ck_assert_ptr_nonnull (
    strstr (text_at (step, "text"), text_at (step, "command")));
}
END_TEST

static const struct {
  const char *row;
  int words;
} rows[FINDING_COUNT] = {
#define FINDING(name, count, ...) [name] = { #__VA_ARGS__, count },
#include "health/finding-table.h"
#undef FINDING
};

/* The compiler checks that a caller gives as many words as the row says. */
START_TEST (each_finding_uses_exactly_its_words)
{
  for (int word = 0; word <= 9; word++)
    ck_assert_msg (
      (strstr (rows[_i].row, (char[]){ '$', (char) ('0' + word), '\0' }) !=
       NULL) == (word >= 1 && word <= rows[_i].words),
      "%s", rows[_i].row);
}
END_TEST

START_TEST (a_word_stays_text)
{
  CLEANUP_FINDINGS struct findings found = { NULL };

  findings_note (&found, FINDING_BAD_SETTINGS, "/a\n$2", "%s \033$1");
  ck_assert_str_eq (found.first->subject, "/a $2");
  ck_assert_ptr_null (strchr (found.first->text, '\033'));
  ck_assert_mem_eq (found.first->text, "%s ", 3);
  ck_assert_ptr_nonnull (strstr (found.first->text, "$1"));
}
END_TEST

START_TEST (a_refusal_becomes_the_problem_of_another_host)
{
  CLEANUP_FINDINGS struct findings own = { NULL }, other = { NULL };
  CLEANUP_ADVICE struct advice *given = LOST_BETA, *taken = NULL, *next = NULL;

  complain_collect (true);
  complain_advise (LOST_BETA, "%s is away.", "beta");
  CLEANUP_FREE char *why = complain_take_advised (&taken);

  free (complain_take_advised (&next));
  complain_collect (false);
  findings_advise (&own, FINDING_NO_ETCD, taken, why);
  AUTO (findings, report) = {};

  findings_set (&report, &own);
  findings_add_all_of_host (&other, &report, "alpha");
  json_auto_t *sent = findings_json_advice (given);
  json_auto_t *received = findings_json_advice (other.first->advice);

  ck_assert_str_eq (other.first->text, "alpha reports: beta is away" LOST_TEXT);
  ck_assert (json_equal (received, sent));
  ck_assert_ptr_null (next);
}
END_TEST

START_TEST (a_long_cause_never_cuts_a_command)
{
  CLEANUP_ADVICE struct advice *advice = LOST_BETA;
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
  CLEANUP_ADVICE struct advice *of_inner = NULL, *of_outer = NULL;

  complain_collect (true);
  complain ("first");
  complain_silence (true);
  complain_silence (true);
  complain_silence (false);
  complain ("dropped");
  complain_collect (true);
  complain_advise (ADVISE ({ ADVICE_REPAIR, "" }), "inner.");
  CLEANUP_FREE char *inner = complain_take_advised (&of_inner);

  complain_collect (false);
  complain ("dropped too");
  complain_silence (false);
  complain ("second");
  CLEANUP_FREE char *outer = complain_take_advised (&of_outer);

  complain_collect (false);
  ck_assert_mem_eq (inner, "inner.", strlen ("inner."));
  ck_assert (of_inner != NULL && of_outer == NULL);
  ck_assert_str_eq (outer, "first. second");
}
END_TEST

#define GIVES_UP                                                              \
  ".  That gives up the writes that only the other copy has, so first check " \
  "that "

/* A reason, its complete form, and what follows the hosts. */
static const char *const reasons[][3] = {
  { "both copies are in sync", "both copies are in sync", "" },
  { "run duetctl resume there", "run duetctl resume vm there", "" },
  { "(or run duetctl take VOLUME --fence)", "(or run duetctl take vm --fence)",
    GIVES_UP "the other host is off" },
  { "duetctl discard, or duetctl promote --force",
    "duetctl discard vm, or duetctl promote --force vm",
    ".  The writes that only the discarded copy has are lost, so first save "
    "what you need of them" GIVES_UP "the other node does not serve" },
  { "duetctl verify helps, or duetctl verify vm --accept",
    "duetctl verify vm helps, or duetctl verify vm --accept", "" },
  { "run duetctl host repair", "run duetctl host repair", "" },
};

START_TEST (the_commands_of_a_reason_name_volume_and_hosts)
{
  const char *const *reason = reasons[_i];
  char text[ADVICE_TEXT], expected[ADVICE_TEXT];

  ck_assert_str_eq (ADVICE_FOR (reason[0], ""), reason[0]);
  snprintf (expected, sizeof expected, "%s%s", reason[1], reason[2]);
  ck_assert_str_eq (advice_complete (reason[0], "vm", "a", NULL, text),
                    expected);
  snprintf (expected, sizeof expected, "%s%s%s", reason[1],
            _i > 0 ? " (this node is on a, and its peer on b)" : "", reason[2]);
  ck_assert_str_eq (advice_complete (reason[0], "vm", "a", "b", text),
                    expected);
  ck_assert_ptr_nonnull (strstr (
    advice_complete ("duetctl host remove HOST --force", "vm", "a", "b", text),
    "remove b --force"));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("advice");
  TCase *tcase = tcase_create ("advice");

  tcase_add_loop_test (tcase, each_step_shows_its_command, 0, ADVICE_COUNT);
  tcase_add_loop_test (tcase, each_finding_uses_exactly_its_words, 0,
                       FINDING_COUNT);
  tcase_add_test (tcase, a_word_stays_text);
  tcase_add_test (tcase, a_refusal_becomes_the_problem_of_another_host);
  tcase_add_loop_test (tcase, a_long_cause_never_cuts_a_command, 0, 2);
  tcase_add_test (tcase, collected_errors_nest);
  tcase_add_loop_test (tcase, the_commands_of_a_reason_name_volume_and_hosts, 0,
                       sizeof reasons / sizeof reasons[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
