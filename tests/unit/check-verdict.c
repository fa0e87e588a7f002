/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-verdict.c: tables of worlds, and the verdict on each.
 */
#include "check-suite.h"

#include <stdio.h>

#include "health/verdict.h"

#define COUNT(array) ((int) (sizeof (array) / sizeof (array)[0]))

enum { ALPHA, BETA, GAMMA, PROBLEMS_MAX = 6 };

static struct world_volume volumes[2];
static struct world_job jobs[2];
static struct world world;
static struct pool_facts pools[CONF_HOSTS];
static struct verdict verdict;

static void
clean_up (void)
{
  verdict_free (&verdict);
  findings_free (&world.of_cluster);
  findings_free (&world.of_this_host);
  for (size_t i = 0; i < world.volume_count; i++)
    findings_free (&volumes[i].findings);
  verdict = (struct verdict){ .status = SEVERITY_OK };
}

/* vm1 is on alpha and beta, and vm2 is on alpha and gamma.  In HOSTS and
 * COPIES, each letter is a fact: y, n or ?.  A copy with u has blocks that
 * cannot be read.  One with s serves alone, and one with r gets a resync.  A
 * host with M is in maintenance, and one with m is also down.  With B and b,
 * the maintenance has just ended.  One with K has just come back.
 */
static void
make_world (const char *hosts, const char *copies)
{
  static const char *const names[] = { "alpha", "beta", "gamma" };
  static const enum fact facts[128] = {
    ['y'] = FACT_YES, ['s'] = FACT_YES, ['r'] = FACT_YES, ['M'] = FACT_YES,
    ['B'] = FACT_YES, ['b'] = FACT_NO,  ['n'] = FACT_NO,  ['u'] = FACT_NO,
    ['m'] = FACT_NO,  ['K'] = FACT_YES,
  };

  world = (struct world){ .is_cluster = true,
                          .has_view = true,
                          .host_count = 3,
                          .volumes = volumes,
                          .volume_count = 2,
                          .jobs = jobs };
  for (size_t i = 0; i < world.host_count; i++)
    world.hosts[i] = (struct world_host){
      .name = names[i],
      .is_up = facts[(size_t) hosts[i]],
      .is_this = i == ALPHA,
      .is_in_maintenance = hosts[i] == 'm' || hosts[i] == 'M',
      .is_returning = hosts[i] == 'b' || hosts[i] == 'B',
      .is_back = hosts[i] == 'K',
      .has_clock = true,
      .pools = { &pools[i], 1 },
    };
  for (size_t i = 0; i < world.host_count; i++)
    pools[i] = (struct pool_facts){ .name = "default",
                                    .folder = "/var/lib/duet",
                                    .free_bytes = 500,
                                    .total_bytes = 1000 };
  for (size_t i = 0; i < world.volume_count; i++) {
    volumes[i] = (struct world_volume){
      .name = i == 0 ? "vm1" : "vm2",
      .pool = "default",
      .copy_count = 2,
    };
    for (size_t j = 0; j < 2; j++) {
      char letter = copies[2 * i + j];

      volumes[i].copies[j] = (struct world_copy){
        .host = j == 0 ? ALPHA : BETA + i,
        .is_available = facts[(size_t) letter],
        .is_damaged = letter == 'u',
        .is_current = letter == 'y' || letter == 's',
        .is_alone = letter == 's',
      };
    }
  }
}

static void
add_finding (const char *kind, const char *subject)
{
  struct finding finding = { .kind = kind, .subject = subject, .text = "text" };

  findings_add (&world.of_cluster, &finding, "");
  for (size_t i = 0; i < world.volume_count; i++)
    if (strcmp (volumes[i].name, subject) == 0)
      findings_add (&volumes[i].findings, &finding, "");
}

static struct world_job *
add_job (enum job_kind kind, const char *volume, const char *host)
{
  jobs[world.job_count] = (struct world_job){
    .kind = kind, .volume = volume, .from = host, .to = host
  };
  return &jobs[world.job_count++];
}

static const struct verdict *
judge (void)
{
  verdict_free (&verdict);
  verdict = verdict_of (&world);
  return &verdict;
}

/* Expects "KIND SUBJECT+AFFECTED...;" for each cause. */
static void
expect (const char *wanted)
{
  char *text = NULL;
  size_t length;
  FILE *out = open_memstream (&text, &length);

  judge ();
  for (size_t i = 0; i < verdict.cause_count; i++) {
    const struct problem *cause = verdict.causes[i];

    fprintf (out, "%s %s", cause->finding->kind, cause->finding->subject);
    for (size_t j = 0; j < cause->affect_count; j++)
      fprintf (out, "+%s", cause->affects[j]);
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
      { PROBLEM_UNREADABLE, "vm1" },
      { PROBLEM_LOST, "vm1" } },
    "pool failed pool default on beta+beta:/var/lib/duet+vm1;",
    SEVERITY_WARNING },
  { "yyy",
    "nyny",
    { { PROBLEM_POOL, "pool default on alpha" },
      { PROBLEM_UNREADABLE, "alpha:/var/lib/duet" },
      { PROBLEM_UNREADABLE, "beta:/var/lib/duet" } },
    "pool failed pool default on alpha+alpha:/var/lib/duet;unreadable "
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
  /* A host that is back stays the cause only of what it has left. */
  { "yKy", "yyyy", { { NULL } }, "", SEVERITY_OK },
  { "yKy",
    "sysn",
    { { PROBLEM_ETCD, "beta" },
      { PROBLEM_DEGRADED, "vm1" },
      { PROBLEM_DEGRADED, "vm2" } },
    "degraded vm2;node down beta+vm1;",
    SEVERITY_WARNING },
  { "yKy",
    "snyy",
    { { PROBLEM_POOL, "pool default on beta" }, { PROBLEM_DEGRADED, "vm1" } },
    "pool failed pool default on beta+vm1;",
    SEVERITY_WARNING },
  /* R is a restart of vm1 on beta. */
  { "yyy",
    "snsnR",
    { { PROBLEM_DOWN, "vm1" },
      { PROBLEM_DEGRADED, "vm1" },
      { PROBLEM_DEGRADED, "vm2" } },
    "degraded vm2;",
    SEVERITY_WARNING },
  { "yyy",
    "ryyyR",
    { { PROBLEM_DEGRADED, "vm1" } },
    "degraded vm1;",
    SEVERITY_WARNING },
  { "yyy",
    "nnyyR",
    { { PROBLEM_DOWN, "vm1" } },
    "stopped vm1;",
    SEVERITY_CRITICAL },
  { "yny",
    "snyyR",
    { { PROBLEM_DOWN, "beta" }, { PROBLEM_DEGRADED, "vm1" } },
    "node down beta+vm1;",
    SEVERITY_WARNING },
  /* D is its deletion. */
  { "yyy",
    "nnnnD",
    { { PROBLEM_DOWN, "vm1" },
      { PROBLEM_UNFINISHED, "vm1" },
      { PROBLEM_DOWN, "vm2" } },
    "stopped vm2;",
    SEVERITY_CRITICAL },
};

START_TEST (each_cause_is_named_once)
{
  char job = views[_i].copies[4];

  make_world (views[_i].hosts, views[_i].copies);
  if (job != '\0')
    add_job (job == '+'     ? JOB_MOVE
               : job == 'R' ? JOB_RESTART
                            : JOB_DELETE,
             "vm1", "beta");
  for (int i = 0; i < PROBLEMS_MAX && views[_i].problems[i][0] != NULL; i++)
    add_finding (views[_i].problems[i][0], views[_i].problems[i][1]);
  expect (views[_i].causes);
  ck_assert_int_eq (verdict.status, views[_i].status);
}
END_TEST

START_TEST (a_link_is_the_cause_if_both_nodes_run_without_it)
{
  make_world ("yyy", "snyy");
  add_finding (PROBLEM_DEGRADED, "vm1");
  volumes[0].copies[0].lacks_link = true;
  expect ("degraded vm1;");
  volumes[0].copies[1].lacks_link = true;
  add_finding (PROBLEM_ETCD, "beta");
  expect ("link down alpha and beta+vm1+beta;");
  /* Another volume of these hosts has its link. */
  volumes[1].copies[1].host = BETA;
  volumes[1].is_healthy = true;
  expect ("degraded vm1;etcd down beta;");
}
END_TEST

START_TEST (nodes_that_have_just_started_need_no_link)
{
  make_world ("yyy", "snyy");
  volumes[0].copies[0].lacks_link = volumes[0].copies[1].lacks_link = true;
  add_finding (PROBLEM_DEGRADED, "vm1");
  add_job (JOB_RESTART, "vm1", "beta");
  expect ("");
}
END_TEST

START_TEST (a_disabled_node_hides_no_stop)
{
  make_world ("yyy", "nnyy");
  volumes[0].is_disabled = true;
  add_finding (PROBLEM_DOWN, "vm1");
  expect ("stopped vm1;");
  ck_assert_int_eq (verdict.causes[0]->source, SOURCE_EXPECTED);
}
END_TEST

/* The reports do not have the failure yet, or no longer. */
START_TEST (only_a_fresh_check_of_a_pool_is_newer_than_the_reports)
{
  struct finding finding = { .kind = PROBLEM_POOL,
                             .subject = "pool default on alpha",
                             .text = "text" };

  make_world ("yyy", "nyyy");
  add_finding (PROBLEM_DEGRADED, "vm1");
  findings_add (&world.of_this_host, &finding, "");
  expect ("degraded vm1;");
  world.is_checked_now = true;
  expect ("pool failed pool default on alpha+vm1;");
}
END_TEST

START_TEST (a_stop_is_not_explained_by_an_old_report)
{
  make_world ("nny", "yyyy");
  add_finding (PROBLEM_DEGRADED, "vm1");
  ck_assert_ptr_nonnull (
    strstr (verdict_find (judge (), PROBLEM_STOPPED, "vm1")->finding->text,
            "(none of its hosts answers)"));
}
END_TEST

/* This is gamma.  The other two have reported the restarts of their nodes. */
START_TEST (a_report_from_before_the_end_of_a_restart_raises_nothing)
{
  make_world ("yyy", "nnyy");
  world.hosts[ALPHA].is_this = false;
  volumes[0].is_elsewhere = true;
  volumes[0].copies[1].why_down = "text";
  findings_note (&volumes[0].findings, FINDING_DEGRADED, "text");
  struct world_job *job = add_job (JOB_RESTART, "vm1", "beta");

  job->has_ended = true;
  expect ("");
  job->ended_s = 30;
  expect ("stopped vm1;");
  world.hosts[BETA].report_age_s = 25;
  expect ("");
  findings_note (&volumes[0].findings, FINDING_NODE_STOPPED, "vm1");
  expect ("");
  findings_free (&volumes[0].findings);
  findings_note (&volumes[0].findings, FINDING_NODE_SILENT, "beta");
  volumes[0].has_silent_node = true;
  expect ("node down vm1;");
}
END_TEST

START_TEST (a_failed_node_is_down_unless_the_other_copy_serves)
{
  make_world ("yyy", "nsyy");
  volumes[0].has_failed = true;
  volumes[0].why_ill = "text";
  add_finding (PROBLEM_DEGRADED, "vm1");
  expect ("degraded vm1;");
  volumes[0].copies[1].is_available = FACT_UNKNOWN;
  expect ("node down vm1;");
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
  make_world (clocks[_i].hosts, "yyyy");
  for (size_t i = 0; i < world.host_count; i++)
    world.hosts[i].clock_offset_s = clocks[_i].offsets_s[i];
  expect (clocks[_i].causes);
}
END_TEST

START_TEST (a_host_without_a_version_is_too_old)
{
  make_world ("yyy", "yyyy");
  world.hosts[BETA].version = "";
  expect ("configuration error beta;");
}
END_TEST

static uint64_t
room (void)
{
  ck_assert_uint_eq (judge ()->pool_count, 1);
  return verdict.pools[0].room_bytes;
}

START_TEST (each_byte_needs_room_on_two_hosts)
{
  make_world ("yyy", "yyyy");
  ck_assert_uint_eq (room (), 750);
  pools[BETA].free_bytes = 20;
  pools[GAMMA].free_bytes = 30;
  ck_assert_uint_eq (room (), 50);
  world.hosts[GAMMA].pools.count = 0;
  ck_assert_uint_eq (room (), 20);
}
END_TEST

static void
expect_note (const char *wanted)
{
  ck_assert_uint_eq (judge ()->note_count, wanted != NULL);
  if (wanted != NULL)
    ck_assert_str_eq (verdict.notes[0], wanted);
}

START_TEST (a_shortage_names_its_pool_and_the_worst_host)
{
  make_world ("yyy", "yyyy");
  for (size_t i = 0; i < world.host_count; i++)
    pools[i].has_margin = true;
  expect_note (NULL);
  pools[ALPHA].margin_bytes = -1024;
  pools[BETA].margin_bytes = -2048;
  expect_note (
    "if beta is lost, the pool default lacks 2 KiB for the rebuilds");
  ck_assert_int_eq (verdict.rebuild_fits[ALPHA], FACT_NO);
  ck_assert_int_eq (verdict.rebuild_fits[GAMMA], FACT_YES);
  world.hosts[GAMMA].pools.count = 0;
  expect_note (
    "no third host has the pool default, so its copies cannot be rebuilt");
  world.hosts[GAMMA].is_up = FACT_NO;
  expect_note (NULL);
  ck_assert_int_eq (verdict.rebuild_fits[ALPHA], FACT_UNKNOWN);
}
END_TEST

/* beta is lost, and vm2 has had a copy there too. */
START_TEST (the_rebuilds_of_a_lost_host_are_one_problem_and_one_note)
{
  make_world ("yny", "yyyy");
  expect_note (NULL);
  struct world_job *job = add_job (JOB_REBUILD, "vm2", "gamma");

  volumes[0].bytes = volumes[1].bytes = UINT64_C (8) << 30;
  job->done_bytes = UINT64_C (6) << 30;
  job->bytes_per_second = 100 << 20;
  add_finding (PROBLEM_DOWN, "beta");
  add_finding (PROBLEM_DEGRADED, "vm1");
  add_finding (PROBLEM_DEGRADED, "vm2");
  expect ("node down beta+vm1+vm2;");
  expect_note ("rebuilds: 1 running, 1 waiting; 10 GiB left, or about 2 "
               "min at the present rate");
}
END_TEST

START_TEST (another_release_is_a_note)
{
  make_world ("yyy", "yyyy");
  world.hosts[ALPHA].version = world.hosts[BETA].version = "1";
  expect_note (NULL);
  world.hosts[GAMMA].version = "2";
  expect_note ("alpha has duet 1, and gamma has 2");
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
  make_world ("yyy", "nnyy");
  add_finding (PROBLEM_STALLED, "vm1");
  add_finding (PROBLEM_STALLED, "vm2");
  expect (PROBLEM_STALLED " vm2;stopped vm1;");
}
END_TEST

START_TEST (the_state_of_a_volume_is_that_of_its_worst_problem)
{
  size_t row = (size_t) _i / 2;

  make_world (states[row].hosts, states[row].copies);
  /* Each row runs with both orders. */
  for (int i = _i; i < _i + 2; i++)
    if (states[row].kinds[i % 2] != NULL)
      add_finding (states[row].kinds[i % 2], "vm1");
  ck_assert_str_eq (judge ()->states[0].name, states[row].state);
  ck_assert_str_eq (verdict_severity_name (verdict.states[0].severity),
                    states[row].severity);
  ck_assert_str_eq (verdict.states[1].name, "healthy");
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("verdict");
  TCase *tests = tcase_create ("views");

  tcase_add_checked_fixture (tests, NULL, clean_up);
  tcase_add_loop_test (tests, each_cause_is_named_once, 0, COUNT (views));
  tcase_add_loop_test (tests, each_host_names_the_same_wrong_clock, 0,
                       COUNT (clocks));
  tcase_add_loop_test (tests,
                       the_state_of_a_volume_is_that_of_its_worst_problem, 0,
                       2 * COUNT (states));
  tcase_add_test (tests, a_stopped_volume_explains_its_waiting_requests);
  tcase_add_test (tests,
                  only_a_fresh_check_of_a_pool_is_newer_than_the_reports);
  tcase_add_test (tests, a_stop_is_not_explained_by_an_old_report);
  tcase_add_test (tests,
                  a_report_from_before_the_end_of_a_restart_raises_nothing);
  tcase_add_test (tests, a_failed_node_is_down_unless_the_other_copy_serves);
  tcase_add_test (tests, a_host_without_a_version_is_too_old);
  tcase_add_test (tests, each_byte_needs_room_on_two_hosts);
  tcase_add_test (tests, a_shortage_names_its_pool_and_the_worst_host);
  tcase_add_test (tests,
                  the_rebuilds_of_a_lost_host_are_one_problem_and_one_note);
  tcase_add_test (tests, another_release_is_a_note);
  tcase_add_test (tests, a_link_is_the_cause_if_both_nodes_run_without_it);
  tcase_add_test (tests, nodes_that_have_just_started_need_no_link);
  tcase_add_test (tests, a_disabled_node_hides_no_stop);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
