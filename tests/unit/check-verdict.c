/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-verdict.c: tables of views, and the verdict on each.
 */
#include "check-suite.h"

#include "base/json-lists.h"
#include "health/problems.h"
#include "health/verdict.h"

#define COUNT(array) ((int) (sizeof (array) / sizeof (array)[0]))

enum { ALPHA, BETA, GAMMA, PROBLEMS_MAX = 6 };

/* vm1 is on alpha and beta, and vm2 is on alpha and gamma.  In HOSTS and
 * COPIES, each letter is a fact: y, n or ?.  A copy with u has blocks that
 * cannot be read.  One with s serves alone, and one with r gets a resync.  A
 * host with M is in maintenance, and one with m is also down.  With B and b,
 * the maintenance has just ended.
 */
static struct health_view
make_view (const char *hosts, const char *copies,
           struct health_volume volumes[2])
{
  static const char *const names[] = { "alpha", "beta", "gamma" };
  static const enum fact facts[128] = {
    ['y'] = FACT_YES, ['s'] = FACT_YES, ['r'] = FACT_YES,
    ['M'] = FACT_YES, ['B'] = FACT_YES, ['b'] = FACT_NO,
    ['n'] = FACT_NO,  ['u'] = FACT_NO,  ['m'] = FACT_NO,
  };
  struct health_view view = {
    .is_cluster = true, .host_count = 3, .volumes = volumes, .volume_count = 2
  };

  for (size_t i = 0; i < view.host_count; i++)
    view.hosts[i] = (struct health_host){
      .name = names[i],
      .is_up = facts[(size_t) hosts[i]],
      .is_this = i == view.me,
      .is_in_maintenance = hosts[i] == 'm' || hosts[i] == 'M',
      .is_returning = hosts[i] == 'b' || hosts[i] == 'B',
      .has_clock = true,
      .pools = { { "default", "/var/lib/duet", 500, 1000, false, 0 } },
      .pool_count = 1,
    };
  for (size_t i = 0; i < view.volume_count; i++) {
    volumes[i] = (struct health_volume){
      .name = i == 0 ? "vm1" : "vm2",
      .pool = "default",
      .copy_count = 2,
    };
    for (size_t j = 0; j < 2; j++) {
      char letter = copies[2 * i + j];

      volumes[i].copies[j] = (struct health_copy){
        .host = j == 0 ? ALPHA : BETA + i,
        .is_available = facts[(size_t) letter],
        .has_unreadable_blocks = letter == 'u',
        .is_current = letter == 'y' || letter == 's',
        .is_alone = letter == 's',
      };
    }
  }
  return view;
}

/* Expects "KIND SUBJECT+AFFECTED...;" for each cause. */
static void
expect (const struct health_view *view, json_t *problems, const char *wanted)
{
  char *text = NULL;
  size_t length;
  FILE *out = open_memstream (&text, &length);

  verdict_judge (view, problems);
  json_decref (verdict_excuse (view, problems));
  json_auto_t *causes = verdict_list_causes (problems);

  list_foreach (cause, causes) {
    fprintf (out, "%s %s", text_at (cause, "kind"), text_at (cause, "subject"));
    list_foreach (name, json_object_get (cause, "affects"))
      fprintf (out, "+%s", json_string_value (name));
    fputc (';', out);
  }
  fclose (out);
  ck_assert_str_eq (text, wanted);
  free (text);
}

static const struct {
  const char *hosts, *copies;
  const char *problems[PROBLEMS_MAX][2];
  const char *causes;
  enum severity status;
} views[] = {
  { "yyy", "yyyy", { { NULL } }, "", SEVERITY_OK },
  /* A dead host is one problem.  Its last report does not count. */
  { "nyy",
    "yyyy",
    { { PROBLEM_DEGRADED, "vm1" },
      { PROBLEM_DOWN, "vm2" },
      { PROBLEM_ETCD, "alpha" },
      { PROBLEM_DOWN, "alpha" } },
    "node down alpha+vm1+vm2;",
    SEVERITY_WARNING },
  { "ynn",
    "yyny",
    { { PROBLEM_DOWN, "beta" },
      { PROBLEM_DOWN, "gamma" },
      { PROBLEM_ETCD, "cluster" },
      { PROBLEM_ETCD, "vm1" },
      { PROBLEM_DEGRADED, "vm1" },
      { PROBLEM_DEGRADED, "vm2" } },
    "stopped vm2;node down beta+vm1;node down gamma;etcd down cluster+vm1;",
    SEVERITY_CRITICAL },
  { "???",
    "??y?",
    { { PROBLEM_ETCD, "cluster" },
      { PROBLEM_DOWN, "vm1" },
      { PROBLEM_DEGRADED, "vm2" } },
    "etcd down cluster+vm1;degraded vm2;",
    SEVERITY_WARNING },
  /* The other node may serve. */
  { "y?y",
    "n?yy",
    { { PROBLEM_DEGRADED, "vm1" } },
    "degraded vm1;",
    SEVERITY_WARNING },
  /* A command has stopped both nodes, so the volume has no problem. */
  { "yyy", "nnyy", { { NULL } }, "", SEVERITY_OK },
  { "yyy",
    "nnyy",
    { { PROBLEM_DOWN, "vm1" } },
    "stopped vm1;",
    SEVERITY_CRITICAL },
  { "yyy",
    "ynyy",
    { { PROBLEM_DEGRADED, "vm1" }, { PROBLEM_DOWN, "vm1" } },
    "node down vm1;",
    SEVERITY_WARNING },
  /* A pool explains only its own volumes, and no damage of the other copy. */
  { "yyy",
    "ynyy",
    { { PROBLEM_POOL, "pool default on beta" },
      { PROBLEM_DEGRADED, "vm1" },
      { PROBLEM_UNREADABLE, "vm1" },
      { PROBLEM_DEGRADED, "vm2" } },
    "unreadable vm1;pool failed pool default on beta+vm1;degraded vm2;",
    SEVERITY_CRITICAL },
  /* A dead disk is one warning, on its own host and on the others. */
  { "yyy",
    "yuyy",
    { { PROBLEM_POOL, "pool default on beta" },
      { PROBLEM_UNREADABLE, "beta:/var/lib/duet" },
      { PROBLEM_UNREADABLE, "vm1" } },
    "pool failed pool default on beta+beta:/var/lib/duet+vm1;",
    SEVERITY_WARNING },
  { "yyy",
    "nyny",
    { { PROBLEM_POOL, "pool default on alpha" },
      { PROBLEM_UNREADABLE, "/var/lib/duet" },
      { PROBLEM_UNREADABLE, "beta:/var/lib/duet" } },
    "pool failed pool default on alpha+/var/lib/duet;unreadable "
    "beta:/var/lib/duet;",
    SEVERITY_WARNING },
  /* So is a disk that is missing after a boot. */
  { "yyy",
    "ynyn",
    { { PROBLEM_DOWN, "vm1" },
      { PROBLEM_UNREADABLE, "beta:/var/lib/duet" },
      { PROBLEM_DEGRADED, "vm1" } },
    "unreadable beta:/var/lib/duet+vm1;",
    SEVERITY_WARNING },
  { "yyy",
    "yyyy",
    { { PROBLEM_PATH, "vm1" }, { PROBLEM_PATH, "vm2" } },
    "path down vm1+vm2;",
    SEVERITY_WARNING },
  { "y?y",
    "y?yy",
    { { PROBLEM_UNKNOWN, "beta" } },
    "unknown beta;",
    SEVERITY_UNKNOWN },
  { "y?y",
    "y?yy",
    { { PROBLEM_UNKNOWN, "beta" }, { PROBLEM_FULL, "/srv" } },
    "nearly full /srv;unknown beta;",
    SEVERITY_WARNING },
  /* A maintenance explains that its host is away, and nothing else. */
  { "ymy",
    "snyy",
    { { PROBLEM_DOWN, "beta" },
      { PROBLEM_ETCD, "beta" },
      { PROBLEM_DEGRADED, "vm1" } },
    "",
    SEVERITY_OK },
  { "yMy", "sryy", { { PROBLEM_DEGRADED, "vm1" } }, "", SEVERITY_OK },
  { "yMy",
    "rsyy",
    { { PROBLEM_DEGRADED, "vm1" } },
    "degraded vm1;",
    SEVERITY_WARNING },
  { "yMy",
    "ysyy",
    { { PROBLEM_DEGRADED, "vm1" } },
    "degraded vm1;",
    SEVERITY_WARNING },
  { "ymy",
    "snsn",
    { { PROBLEM_DOWN, "beta" },
      { PROBLEM_DEGRADED, "vm1" },
      { PROBLEM_DEGRADED, "vm2" } },
    "degraded vm2;",
    SEVERITY_WARNING },
  { "ymy",
    "nnyy",
    { { PROBLEM_DOWN, "beta" }, { PROBLEM_DOWN, "vm1" } },
    "stopped vm1;",
    SEVERITY_CRITICAL },
  { "ymy",
    "?nyy",
    { { PROBLEM_DOWN, "beta" }, { PROBLEM_DEGRADED, "vm1" } },
    "degraded vm1;",
    SEVERITY_WARNING },
  { "yMy",
    "snyy",
    { { PROBLEM_POOL, "pool default on beta" }, { PROBLEM_DEGRADED, "vm1" } },
    "pool failed pool default on beta+vm1;",
    SEVERITY_WARNING },
  { "yBy",
    "syyy",
    { { PROBLEM_ETCD, "beta" }, { PROBLEM_DEGRADED, "vm1" } },
    "",
    SEVERITY_OK },
  { "yby",
    "snyy",
    { { PROBLEM_DOWN, "beta" }, { PROBLEM_DEGRADED, "vm1" } },
    "node down beta+vm1;",
    SEVERITY_WARNING },
  /* So does a move of vm1, marked by +, unless a fault has taken the copy. */
  {
    "yyy",
    "snsn+",
    { { PROBLEM_DOWN, "vm1" },
      { PROBLEM_DEGRADED, "vm1" },
      { PROBLEM_ONE_COPY, "vm1" },
      { PROBLEM_DEGRADED, "vm2" } },
    "degraded vm2;",
    SEVERITY_WARNING,
  },
  {
    "yny",
    "snyy+",
    { { PROBLEM_DOWN, "beta" }, { PROBLEM_DEGRADED, "vm1" } },
    "node down beta+vm1;",
    SEVERITY_WARNING,
  },
  {
    "yyy",
    "nnyy+",
    { { PROBLEM_DOWN, "vm1" } },
    "stopped vm1;",
    SEVERITY_CRITICAL,
  },
  {
    "yyy",
    "yyyy+",
    { { PROBLEM_DIFFERENT, "vm1" } },
    "copies differ vm1;",
    SEVERITY_CRITICAL,
  },
};

START_TEST (each_cause_is_named_once)
{
  struct health_volume volumes[2];
  struct health_view view = make_view (views[_i].hosts, views[_i].copies,
                                       volumes);
  json_auto_t *problems = json_array ();

  volumes[0].change = views[_i].copies[4] == '+' ? "move" : NULL;
  for (int i = 0; i < PROBLEMS_MAX && views[_i].problems[i][0] != NULL; i++) {
    const char *subject = views[_i].problems[i][1];

    problems_add (problems, views[_i].problems[i][0], subject, "text");
    for (size_t j = 0; j < view.volume_count; j++)
      if (strcmp (volumes[j].name, subject) == 0)
        volumes[j].problem = "text";
  }
  expect (&view, problems, views[_i].causes);
  ck_assert_int_eq (verdict_status (problems), views[_i].status);
}
END_TEST

START_TEST (a_stop_is_not_explained_by_an_old_report)
{
  struct health_volume volumes[2];
  struct health_view view = make_view ("nny", "yyyy", volumes);
  json_auto_t *problems = json_array ();

  volumes[0].problem = "serving alone";
  verdict_judge (&view, problems);
  ck_assert_ptr_nonnull (
    strstr (text_at (problems_find (problems, PROBLEM_STOPPED, "vm1"), "text"),
            "(none of its hosts answers)"));
}
END_TEST

static const struct {
  const char *hosts;
  int64_t offsets_s[3];
  const char *causes;
} clocks[] = {
  { "yyy", { 0, -45, VERDICT_SKEW_S }, "" },
  /* The same clocks, from alpha and from beta. */
  { "yyy", { 0, 7200, -10 }, "clocks differ beta;" },
  { "yyy", { -7200, 0, -7210 }, "clocks differ beta;" },
  { "yyy", { 0, -7200, -10 }, "clocks differ beta;" },
  { "yyn", { 0, 7200, -7200 }, "clocks differ beta;" },
  { "yyn", { -7200, 0, -7200 }, "clocks differ beta;" },
};

START_TEST (each_host_names_the_same_wrong_clock)
{
  struct health_volume volumes[2];
  struct health_view view = make_view (clocks[_i].hosts, "yyyy", volumes);
  json_auto_t *problems = json_array ();

  for (size_t i = 0; i < view.host_count; i++)
    view.hosts[i].clock_offset_s = clocks[_i].offsets_s[i];
  expect (&view, problems, clocks[_i].causes);
}
END_TEST

START_TEST (a_host_without_a_version_is_too_old)
{
  struct health_volume volumes[2];
  struct health_view view = make_view ("yyy", "yyyy", volumes);
  json_auto_t *problems = json_array ();

  view.hosts[BETA].version = "";
  expect (&view, problems, "configuration error beta;");
}
END_TEST

static uint64_t
room_of (const struct health_view *view)
{
  json_auto_t *pools = verdict_list_pools (view);

  ck_assert_uint_eq (json_array_size (pools), 1);
  return number_at (json_array_get (pools, 0), "room_bytes");
}

START_TEST (each_byte_needs_room_on_two_hosts)
{
  struct health_volume volumes[2];
  struct health_view view = make_view ("yyy", "yyyy", volumes);

  ck_assert_uint_eq (room_of (&view), 750);
  view.hosts[BETA].pools[0].free_bytes = 20;
  view.hosts[GAMMA].pools[0].free_bytes = 30;
  ck_assert_uint_eq (room_of (&view), 50);
  view.hosts[GAMMA].is_up = FACT_NO;
  ck_assert_uint_eq (room_of (&view), 20);
}
END_TEST

static void
expect_note (const struct health_view *view, const char *wanted)
{
  json_auto_t *notes = verdict_list_notes (view);

  ck_assert_uint_eq (json_array_size (notes), wanted != NULL);
  ck_assert_pstr_eq (json_string_value (json_array_get (notes, 0)), wanted);
}

START_TEST (a_shortage_names_its_pool_and_the_worst_host)
{
  struct health_volume volumes[2];
  struct health_view view = make_view ("yyy", "yyyy", volumes);

  for (size_t i = 0; i < view.host_count; i++)
    view.hosts[i].pools[0].has_margin = true;
  expect_note (&view, NULL);
  view.hosts[ALPHA].pools[0].margin_bytes = -1024;
  view.hosts[BETA].pools[0].margin_bytes = -2048;
  expect_note (
    &view, "if beta is lost, the pool default lacks 2 KiB for the rebuilds");
  ck_assert_int_eq (verdict_can_rebuild (&view, ALPHA), FACT_NO);
  ck_assert_int_eq (verdict_can_rebuild (&view, GAMMA), FACT_YES);
  view.hosts[GAMMA].pool_count = 0;
  expect_note (
    &view,
    "no third host has the pool default, so its copies cannot be rebuilt");
  view.hosts[GAMMA].is_up = FACT_NO;
  expect_note (&view, NULL);
  ck_assert_int_eq (verdict_can_rebuild (&view, ALPHA), FACT_UNKNOWN);
}
END_TEST

/* beta is lost, and vm2 has had a copy there too. */
START_TEST (the_rebuilds_of_a_lost_host_are_one_problem_and_one_note)
{
  struct health_volume volumes[2];
  struct health_view view = make_view ("yny", "yyyy", volumes);
  json_auto_t *problems = json_array ();
  json_auto_t *before = verdict_list_notes (&view);

  volumes[0].bytes = volumes[1].bytes = UINT64_C (8) << 30;
  volumes[1].is_rebuilding = true;
  volumes[1].rebuilt_bytes = UINT64_C (6) << 30;
  volumes[1].rebuild_bytes_per_second = 100 << 20;
  problems_add (problems, PROBLEM_DOWN, "beta", "text");
  problems_add (problems, PROBLEM_DEGRADED, "vm1", "text");
  problems_add (problems, PROBLEM_DEGRADED, "vm2", "text");
  expect (&view, problems, "node down beta+vm1+vm2;");
  json_auto_t *notes = verdict_list_notes (&view);

  ck_assert_uint_eq (json_array_size (before), 0);
  ck_assert_str_eq (json_string_value (json_array_get (notes, 0)),
                    "rebuilds: 1 running, 1 waiting; 10 GiB left, or about 2 "
                    "min at the present rate");
}
END_TEST

START_TEST (another_release_is_a_note)
{
  struct health_volume volumes[2];
  struct health_view view = make_view ("yyy", "yyyy", volumes);

  view.hosts[ALPHA].version = view.hosts[BETA].version = "1";
  json_auto_t *none = verdict_list_notes (&view);

  view.hosts[GAMMA].version = "2";
  json_auto_t *one = verdict_list_notes (&view);

  ck_assert_uint_eq (json_array_size (none), 0);
  ck_assert_uint_eq (json_array_size (one), 1);
}
END_TEST

static const struct {
  const char *hosts, *copies, *kinds[2], *state, *severity;
} states[] = {
  { "yyy", "yyyy", { NULL }, "healthy", "ok" },
  { "yny", "syyy", { PROBLEM_DOWN }, "degraded", "warning" },
  { "yny", "syyy", { PROBLEM_DEGRADED, PROBLEM_ETCD }, "degraded", "warning" },
  { "ymy", "syyy", { PROBLEM_DEGRADED }, "maintenance", "ok" },
  { "yyy",
    "syyy",
    { PROBLEM_DOWN, PROBLEM_STALLED },
    PROBLEM_STALLED,
    "critical" },
  { "yyy", "nnyy", { PROBLEM_DIVERGED }, "stopped", "critical" },
};

START_TEST (a_stopped_volume_explains_its_waiting_requests)
{
  struct health_volume volumes[2];
  struct health_view view = make_view ("yyy", "nnyy", volumes);
  json_auto_t *problems = json_array ();

  volumes[0].problem = "text";
  problems_add (problems, PROBLEM_STALLED, "vm1", "text");
  problems_add (problems, PROBLEM_STALLED, "vm2", "text");
  expect (&view, problems, PROBLEM_STALLED " vm2;stopped vm1;");
}
END_TEST

START_TEST (the_state_of_a_volume_is_that_of_its_worst_problem)
{
  struct health_volume volumes[2];
  size_t row = (size_t) _i / 2;
  struct health_view view = make_view (states[row].hosts, states[row].copies,
                                       volumes);
  json_auto_t *problems = json_array ();

  volumes[0].problem = "text";
  /* Each row runs with both orders. */
  for (int i = _i; i < _i + 2; i++)
    if (states[row].kinds[i % 2] != NULL)
      problems_add (problems, states[row].kinds[i % 2], "vm1", "text");
  verdict_judge (&view, problems);
  json_auto_t *excuses = verdict_excuse (&view, problems);
  json_auto_t *all = verdict_list_states (&view, problems, excuses);

  ck_assert_str_eq (text_at (json_object_get (all, "vm1"), "state"),
                    states[row].state);
  ck_assert_str_eq (text_at (json_object_get (all, "vm1"), "severity"),
                    states[row].severity);
  ck_assert_str_eq (text_at (json_object_get (all, "vm2"), "state"), "healthy");
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("verdict");
  TCase *tests = tcase_create ("views");

  tcase_add_loop_test (tests, each_cause_is_named_once, 0, COUNT (views));
  tcase_add_loop_test (tests, each_host_names_the_same_wrong_clock, 0,
                       COUNT (clocks));
  tcase_add_loop_test (tests,
                       the_state_of_a_volume_is_that_of_its_worst_problem, 0,
                       2 * COUNT (states));
  tcase_add_test (tests, a_stopped_volume_explains_its_waiting_requests);
  tcase_add_test (tests, a_stop_is_not_explained_by_an_old_report);
  tcase_add_test (tests, a_host_without_a_version_is_too_old);
  tcase_add_test (tests, each_byte_needs_room_on_two_hosts);
  tcase_add_test (tests, a_shortage_names_its_pool_and_the_worst_host);
  tcase_add_test (tests,
                  the_rebuilds_of_a_lost_host_are_one_problem_and_one_note);
  tcase_add_test (tests, another_release_is_a_note);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
