/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-node-findings.c: which statuses have which findings.  The node adds
 * the key "problems" with the same rules.
 */
#include "base/json-values.h"
#include "base/json-lists.h"
#include "check-suite.h"
#include "health/findings-json.h"
#include "format/reasons.h"

static const struct {
  enum reason reason;
  const char *status; /* differences from a healthy node; ' stands for " */
  const char *kind;   /* of the only problem; NULL: there is none */
} cases[] = {
  { REASON_SYNC_PRIMARY, "{}", NULL },
  { REASON_SYNC_SWITCHING, "{'healthy': false}", NULL },
  { REASON_CREATING, "{'healthy': false}", NULL },
  { REASON_SOLO_NO_PEER, "{'state': 'solo'}", NULL },
  { REASON_SOLO_PEER_AWAY, "{'state': 'solo'}", PROBLEM_DEGRADED },
  { REASON_DISK_LATE_HERE, "{'healthy': false}", PROBLEM_DEGRADED },
  { REASON_SYNC_BACKUP, "{'snapshots': {'rollback': 'a'}}", PROBLEM_DEGRADED },
  { REASON_DIVERGED_SERVES_BOTH, "{'healthy': false, 'diverged': {}}",
    PROBLEM_DIVERGED },
  { REASON_SYNC_DIFFERENT,
    "{'healthy': false, 'compared': {'different_bytes': 1}}",
    PROBLEM_DIFFERENT },
  { REASON_SYNC_BACKUP, "{'healthy': false, 'unreadable': {'bytes': 1}}",
    PROBLEM_UNREADABLE },
  { REASON_SYNC_BACKUP, "{'snapshots': {'lost': 1}}", PROBLEM_LOST },
  { REASON_SYNC_BACKUP, "{'snapshots': {'damaged': 1}}", PROBLEM_LOST },
  { REASON_SYNC_BACKUP, "{'snapshots': {'one_copy': 1}}", PROBLEM_ONE_COPY },
  { REASON_SYNC_BACKUP, "{'problems': [{'kind': 'path down'}]}", PROBLEM_PATH },
  { REASON_NO_PEER_YET, "{'healthy': false}", PROBLEM_DEGRADED },
  { REASON_SYNC_BACKUP, "{'arbiter': {'writable': false}}", NULL },
  { REASON_SYNC_BACKUP, "{'arbiter': {'reached': true, 'writable': false}}",
    PROBLEM_ETCD },
  { REASON_SYNC_BACKUP, "{'arbiter': {'reason': 'x'}}", PROBLEM_ETCD },
  { REASON_SYNC_BACKUP, "{'mirrors': [{}, {'late': true}]}", PROBLEM_LATE },
  { REASON_SYNC_BACKUP, "{'mirrors': [{'warning': true}]}", PROBLEM_AT_RISK },
};

static json_t *
status_of (enum reason reason, const char *differences)
{
  json_t *status = json_pack ("{s:s, s:b, s:s, s:s}", "state", "backup",
                              "healthy", 1, "reason", reason_text (reason),
                              "reason_id", reason_name (reason));
  char *text = strdup (differences);

  for (char *at = text; (at = strchr (at, '\'')) != NULL;)
    *at = '"';
  ck_assert_int_eq (json_object_update_new (status, json_loads (text, 0, NULL)),
                    0);
  free (text);
  return status;
}

START_TEST (a_status_has_its_problem_once)
{
  json_auto_t *status = status_of (cases[_i].reason, cases[_i].status);
  json_auto_t *problems = findings_json_of_node (status), *again = NULL;

  ck_assert_uint_eq (json_array_size (problems), cases[_i].kind != NULL);
  if (cases[_i].kind != NULL)
    ck_assert_str_eq (text_at (json_array_get (problems, 0), "kind"),
                      cases[_i].kind);
  json_object_set (status, "problems", problems);
  again = findings_json_of_node (status);
  ck_assert (json_equal (problems, again));
}
END_TEST

START_TEST (a_reason_with_other_advice_is_recognized)
{
  ck_assert_int_eq (
    reason_of_text (
      "the peer is blank, and this node does not know whether its "
      "copy is current: ask"),
    REASON_BLANK_THERE_NOT_CHOSEN);
  ck_assert_int_eq (reason_of_text ("unknown"), REASON_NONE);
  for (enum reason reason = REASON_NONE + 1; reason < REASON_COUNT; reason++)
    ck_assert_str_eq (reason_text (reason_of_text (reason_text (reason))),
                      reason_text (reason));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("node-findings");
  TCase *tests = tcase_create ("status");

  tcase_add_loop_test (tests, a_status_has_its_problem_once, 0,
                       sizeof cases / sizeof cases[0]);
  tcase_add_test (tests, a_reason_with_other_advice_is_recognized);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
