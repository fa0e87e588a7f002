/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-gate.c: which copy or member may go, for each step.
 */
#include "base/json-lists.h"
#include "base/schema-json.h"
#include "check-suite.h"
#include "duetctl/host/gate-facts.h"

#define COUNT(array) ((int) (sizeof (array) / sizeof (array)[0]))
#define IN_SYNC      .own = GATE_CURRENT, .other = GATE_CURRENT
#define BEHIND       .own = GATE_OUTDATED, .other = GATE_CURRENT

enum { STEPS = GATE_CLEAR + 1 };

static const char letters[GATE_ANSWERS + 1] = ".uc?wsbnmaeqr";

/* Each row has one letter for each step: restart, maintenance, release, move,
 * retire, replace, discard and clear.  The letters are in the order of the
 * answers.
 */
static const struct {
  const char *answers;
  struct gate_question facts;
} rows[] = {
  { "........", { IN_SYNC } },
  { "n.n.....", { BEHIND } },
  { "........", { .own = GATE_NO_COPY, .other = GATE_UNKNOWN } },
  { "cccccccc", { .own = GATE_CURRENT, .other = GATE_OUTDATED } },
  { "cccccccc", { .own = GATE_CURRENT, .other = GATE_NO_COPY } },
  { "????????", { .own = GATE_UNKNOWN, .other = GATE_UNKNOWN } },
  { "........", { .own = GATE_CURRENT, .other = GATE_CANDIDATE } },
  /* What only this copy has. */
  { ".w.w.w..", { IN_SYNC, .has_own_writes = true } },
  { ".sss.s..", { IN_SYNC, .has_own_snapshots = true } },
  { "nsss.s..", { BEHIND, .has_own_snapshots = true } },
  { ".b.b.b..", { IN_SYNC, .has_own_blocks = true } },
  /* A broken copy may be away for a while, but is given up only on evidence. */
  { "........", { BEHIND, .is_broken = true, .has_own_blocks = true } },
  { "...s.s..", { IN_SYNC, .is_broken = true, .has_own_snapshots = true } },
  { "...?????",
    { .own = GATE_UNKNOWN, .other = GATE_UNKNOWN, .is_broken = true } },
  { "...ccccc",
    { .own = GATE_UNKNOWN, .other = GATE_OUTDATED, .is_broken = true } },
  { "cccccccc",
    { .own = GATE_CURRENT, .other = GATE_OUTDATED, .is_broken = true } },
  { "...w.w..",
    { .own = GATE_UNKNOWN, .other = GATE_CANDIDATE, .is_broken = true } },
  { "...w.w..",
    { .own = GATE_NO_COPY, .other = GATE_CANDIDATE, .is_broken = true } },
  { "........",
    { .own = GATE_UNKNOWN,
      .other = GATE_CANDIDATE,
      .is_broken = true,
      .is_known_to_other = true } },
  /* What goes on meanwhile.  None of it blocks a repair. */
  { "....u.uu", { IN_SYNC, .is_in_use = true } },
  { "mm.m....", { IN_SYNC, .is_moving = true } },
  { "mm.m....", { .own = GATE_NO_COPY, .is_moving = true } },
  { "........", { BEHIND, .is_broken = true, .is_moving = true } },
  { "aa.a.a..", { IN_SYNC, .other_is_in_maintenance = true } },
  { "n.n.....", { BEHIND, .other_is_in_maintenance = true } },
  { "........",
    { IN_SYNC, .is_broken = true, .other_is_in_maintenance = true } },
  { "ee......", { IN_SYNC, .lacks_etcd = true } },
  { "n.n.....", { BEHIND, .lacks_etcd = true } },
  { ".......r", { .is_recorded = true } },
};

START_TEST (each_step_has_its_obstacles)
{
  struct gate_question question = rows[_i].facts;
  char answers[STEPS + 1] = "";

  for (int step = 0; step < STEPS; step++) {
    question.step = (enum gate_step) step;
    answers[step] = letters[gate_ask (&question)];
  }
  ck_assert_str_eq (answers, rows[_i].answers);
}
END_TEST

START_TEST (each_refusal_names_a_way_to_go_on)
{
  ck_assert_ptr_nonnull (strstr (gate_explain ((enum gate_answer) _i), ".  "));
}
END_TEST

START_TEST (the_members_that_stay_must_reach_each_other)
{
  struct gate_members members = {
    .count = 3,
    .stays = { false, true, true },
    .reaches = { { true, true, true },
                 { true, true, true },
                 { true, true, true } },
  };
  const struct gate_question question = { GATE_MAINTENANCE,
                                          .members = &members };

  ck_assert_int_eq (gate_ask (&question), GATE_OPEN);
  members.reaches[1][2] = false;
  ck_assert_int_eq (gate_ask (&question), GATE_NO_QUORUM);
  /* The host that goes is no member. */
  members.stays[0] = true;
  ck_assert_int_eq (gate_ask (&question), GATE_OPEN);
  members.stays[1] = members.stays[2] = false;
  ck_assert_int_eq (gate_ask (&question), GATE_NO_QUORUM);
}
END_TEST

/* The state of the node and of its peer, or NULL if that is not connected. */
static const struct {
  const char *state, *peer;
  enum gate_answer answer;
} nodes[] = {
  { "primary", "backup", GATE_OPEN },
  { "backup", "primary", GATE_OPEN },
  { "backup", "backup", GATE_OPEN },
  { "syncing", "solo", GATE_OPEN },
  { "solo", "syncing", GATE_LAST_COPY },
  { "solo", NULL, GATE_LAST_COPY },
  { "candidate", NULL, GATE_MAYBE_LAST_COPY },
  { "waiting", NULL, GATE_MAYBE_LAST_COPY },
  { NULL, NULL, GATE_MAYBE_LAST_COPY },
};

/* No node serves while it saves its metadata. */
START_TEST (the_role_counts_also_while_requests_wait)
{
  json_auto_t *status = json_pack (
    "{s:s?, s:b, s:{s:b, s:s?}}", "state", nodes[_i].state, "serving", false,
    "peer", "connected", nodes[_i].peer != NULL, "state", nodes[_i].peer);
  AUTO (node_status, parsed) = {};

  schema_parse (AS (node_status, &parsed), status);
  struct node_state node = parsed.state;
  struct gate_question question = gate_facts_of_node (GATE_MAINTENANCE, &node);

  ck_assert_int_eq (gate_ask (&question), nodes[_i].answer);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("gate");
  TCase *tests = tcase_create ("gate");

  tcase_add_loop_test (tests, each_step_has_its_obstacles, 0, COUNT (rows));
  tcase_add_loop_test (tests, each_refusal_names_a_way_to_go_on, GATE_OPEN + 1,
                       GATE_ANSWERS);
  tcase_add_test (tests, the_members_that_stay_must_reach_each_other);
  tcase_add_loop_test (tests, the_role_counts_also_while_requests_wait, 0,
                       COUNT (nodes));
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
