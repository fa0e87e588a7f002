/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-overview.c: which moves and rebuilds the page of a cluster shows, and
 * which problems.  In the texts of JSON, ' stands for ".
 */
#include "base/clock.h"
#include "base/json-lists.h"
#include "base/schema-json.h"
#include "check-suite.h"
#include "duetctl/cluster/cluster.h"
#include "health/cluster-view.h"
#include "health/overview.h"

static json_t *
parse (const char *text)
{
  CLEANUP_FREE char *copy = format_text ("%s", text);

  for (char *at = copy; (at = strchr (at, '\'')) != NULL;)
    *at = '"';
  json_t *json = json_loads (copy, 0, NULL);

  ck_assert_msg (json != NULL, "%s", copy);
  return json;
}

static void
expect (const json_t *found, const char *text)
{
  json_auto_t *wanted = parse (text);

  ck_assert_msg (json_equal (found, wanted), "%s", json_dumps (found, 0));
}

#define SOURCE "'serial': 1, 'state': 'solo', 'serving': true, 'used_bytes': 80"
#define RATE   "'done_bytes': 10, 'total_bytes': 40, 'bytes_per_second': 3"
#define RESYNC ", 'resync': {" RATE
#define JOB    "[{'volume': 'vm', 'from': 'beta', "

#define MOVE "[{'volume': 'vm', 'from': 'gamma', 'to': 'alpha', 'kind': 'move'"

#define MOVED(serial) "'moved': {'from': 'c', 'serial': " #serial "}"

static const struct {
  const char *entry; /* further keys in the record */
  const char *copy;  /* what beta reports */
  const char *jobs;
} jobs[] = {
  { "", SOURCE, "[]" },
  { "", SOURCE RESYNC "}", JOB "'kind': 'resync', 'to': 'alpha', " RATE "}]" },
  { ", 'filling': true", SOURCE RESYNC "}",
    JOB "'kind': 'rebuild', 'to': 'alpha', " RATE "}]" },
  { ", 'filling': true", SOURCE RESYNC ", 'waiting': true}",
    JOB "'kind': 'rebuild', 'to': 'alpha'}]" },
  /* The new node has not connected yet.  A new volume has no id. */
  { ", 'filling': true, 'id': 'i'", SOURCE,
    JOB "'kind': 'rebuild', 'to': 'alpha'}]" },
  { ", 'filling': true, 'id': 'i'", "'serial': 1, 'state': 'primary'", "[]" },
  { ", 'filling': true, 'id': 'i'", "'serial': 1, 'state': 'waiting'",
    JOB "'kind': 'rebuild', 'to': 'alpha'}]" },
  { ", 'filling': true", SOURCE, "[]" },
  /* The report is about the hosts before the rebuild. */
  { ", 'filling': true, 'id': 'i'", "'serial': 0",
    JOB "'kind': 'rebuild', 'to': 'alpha'}]" },
  /* A move keeps its name until the new copy is complete. */
  { ", 'filling': true, " MOVED (1), SOURCE RESYNC "}", MOVE ", " RATE "}]" },
  { ", 'filling': true, " MOVED (0), SOURCE RESYNC "}",
    JOB "'kind': 'rebuild', 'to': 'alpha', " RATE "}]" },
  /* The report has the revision 5, and may be older than that end. */
  { ", 'filled': 6, " MOVED (1), SOURCE, MOVE "}]" },
  { ", 'filled': 5, " MOVED (1), SOURCE, "[]" },
  { ", 'filled': 6, " MOVED (1),
    "'serial': 1, 'state': 'primary', 'in_sync': true", "[]" },
  { ", 'filling': true, 'first_size': 8", SOURCE,
    JOB "'kind': 'create', 'to': 'alpha'}]" },
  { ", 'next': {'owner': 'b', 'from': 'a', 'to': 'c', 'serial': 7}", SOURCE,
    JOB "'kind': 'rebuild', 'to': 'gamma'}]" },
  { ", 'next': {'owner': 'b', 'from': 'b', 'to': 'c', 'serial': 7}", SOURCE,
    JOB
    "'kind': 'move', 'to': 'gamma', 'done_bytes': 30, 'total_bytes': 80}]" },
};

START_TEST (the_record_and_the_reports_give_the_jobs)
{
  json_auto_t *record = parse (files_text (
    "{'hosts': {'a': {'name': 'alpha'}, 'b': {'name': 'beta'}, 'c': "
    "{'name': 'gamma'}}, 'volumes': {'k': {'name': 'vm', 'serial': 1, "
    "'hosts': {'a': 1, 'b': 0}%s}}}",
    jobs[_i].entry));
  AUTO (cluster_record, recorded) = {};
  schema_parse (AS (cluster_record, &recorded), record);
  AUTO (reports, reports) = {};
  schema_take (
    AS (reports, &reports),
    parse (files_text (
      "[{'host': 'b', 'revision': 5, 'copies': {'k': {%s}}}, "
      "{'host': 'c', 'arrived': {'k-6.incoming': 70, 'k-7.incoming': 30}}]",
      jobs[_i].copy)));
  AUTO (view_jobs, list) = job_list_build (
    &(struct cluster){ .record = recorded, .reports = reports });
  json_auto_t *found = schema_render (AS (view_jobs, &list));

  expect (found, jobs[_i].jobs);
}
END_TEST

/* Makes the view that follows *VIEW at NOW_S.  Is its job stuck? */
static bool
is_stuck_at (struct saved_view *view, uint64_t now_s, int done_bytes)
{
  AUTO (saved_view, before) = *view;

  *view = (struct saved_view){};
  schema_take (
    AS (saved_view, view),
    parse (files_text ("{'jobs': " MOVE ", 'done_bytes': %d}]}", done_bytes)));
  job_list_mark_stuck (view, &before, now_s * 1000);
  return view->jobs.at[0].is_stuck;
}

START_TEST (a_job_is_stuck_after_a_minute_without_progress)
{
  AUTO (saved_view, view) = {};

  ck_assert (!is_stuck_at (&view, 100, 1));
  ck_assert (!is_stuck_at (&view, 150, 2));
  ck_assert (!is_stuck_at (&view, 209, 2));
  ck_assert (is_stuck_at (&view, 210, 2));
  ck_assert (!is_stuck_at (&view, 220, 3));
}
END_TEST

static struct overview
overview_with (const char *view, const char *rows)
{
  static const char text[] = "node=alpha 192.0.2.1\nnode=beta 192.0.2.2\n"
                             "etcd-prefix=" CLUSTER_PREFIX "\n";
  struct overview overview = overview_begin ();

  setenv ("DUET_NODE", "alpha", 1);
  overview.sources.pair = conf_parse ("pair.conf", text, strlen (text),
                                      (char[CONF_ERROR]){ "" });
  schema_take (AS (saved_view, &overview.sources.view), parse (view));
  schema_take (AS (volume_rows, &overview.sources.volumes), parse (rows));
  return overview;
}

/* A monitor may still have a problem that is resolved. */
START_TEST (only_lasting_problems_come_from_the_monitors)
{
  CLEANUP_OVERVIEW struct overview overview = overview_with (
    "{'monitor': [{'kind': 'nearly full', 'subject': 'beta:/', 'text': "
    "'a'}, {'kind': 'degraded', 'subject': 'vm', 'text': 'b'}, {'kind': 'not "
    "finished', 'subject': 'beta', 'text': 'f', 'from_view': true}]}",
    "[{'volume': 'new', 'state': 'solo', 'problem': 'e'}]");
  json_auto_t *monitor = parse (
    "[{'kind': 'node down', 'subject': 'beta', 'text': 'c'}, {'kind': "
    "'not verified', 'subject': 'vm', 'text': 'd'}]");

  schema_parse (AS (findings, &overview.sources.monitor.findings), monitor);
  world_parse (&overview.world, &overview.sources);
  overview.verdict = verdict_of (&overview.world);
  json_auto_t *json = schema_render (
    (struct schema_ref){ &overview_whole_schema, &overview });

  list_foreach (problem, json_object_get (json, "problems"))
    json_object_del (problem, "severity");
  expect (json_object_get (json, "problems"),
          "[{'kind': 'degraded', 'subject': 'new', 'text': 'e'}, {'kind': 'not "
          "verified', 'subject': 'vm', 'text': 'd'}, {'kind': 'nearly full', "
          "'subject': 'beta:/', 'text': 'a'}]");
}
END_TEST

/* The clock of beta is decades behind. */
START_TEST (a_report_ages_by_the_clock_of_this_host)
{
  CLEANUP_OVERVIEW struct overview overview = overview_with (
    "{'hosts': [{'host': 'beta'}]}", "[]");
  struct world_host *beta = overview.sources.view.hosts.at;
  AUTO (saved_view, before) = {};

  schema_take (
    AS (saved_view, &before),
    parse (files_text (
      "{'hosts': [{'host': 'beta', 'stamp': 7, 'seen_ms': %" PRIu64 "}]}",
      clock_ms () - 10000)));
  cluster_view_add_report (beta, "", &(struct pool_map){},
                           &(struct guest_load){}, 5);
  cluster_view_stamp (beta, &before, _i == 0 ? 7 : 8);
  world_parse (&overview.world, &overview.sources);
  ck_assert_int_eq (overview.world.hosts[1].report_age_s >= 10, _i == 0);
  ck_assert_uint_lt (overview.world.hosts[1].report_age_s, 1000);
}
END_TEST

START_TEST (an_old_report_leaves_its_copies_unknown)
{
  CLEANUP_OVERVIEW struct overview overview = overview_with (
    files_text ("{'hosts': [{'host': 'beta', 'seen_ms': %" PRIu64 "}], "
                "'nodes': {'vm': {'beta': {'available': true}}}}",
                clock_ms () - (WORLD_AGE_S + (uint64_t) _i) * 1000),
    "[{'volume': 'vm', 'placement': ['beta']}]");

  world_parse (&overview.world, &overview.sources);
  ck_assert_int_eq (overview.world.volumes[0].copies[0].is_available,
                    _i == 0 ? FACT_YES : FACT_UNKNOWN);
}
END_TEST

/* The proxy here can stall, although the copies are elsewhere. */
START_TEST (a_report_adds_to_the_findings_of_this_host)
{
  AUTO (volume_row, row) = {};
  AUTO (copy_facts, report) = {};

  schema_take (AS (volume_row, &row),
               parse ("{'problems': [{'kind': 'stalled', 'text': 'a'}]}"));
  schema_take (AS (copy_facts, &report),
               parse ("{'problems': [{'kind': 'degraded', 'text': 'b'}]}"));
  row.is_elsewhere = true;
  rows_add_report (&row, NULL, &report, NULL);
  ck_assert_ptr_nonnull (findings_find (&row.facts.findings, "stalled", ""));
  ck_assert_ptr_nonnull (findings_find (&row.facts.findings, "degraded", ""));
}
END_TEST

/* The times are milliseconds after the run began to ask. */
static const struct {
  int until_ms, ended_ms;
  size_t jobs;
  bool has_ended;
} notices[] = {
  { 60000, 0, 1, false },
  { 60000, 1, 1, false },
  { 60000, -1, 1, true },
  { 0, 0, 0, false },
};

START_TEST (a_notice_counts_until_the_run_after_its_end)
{
  CLEANUP_OVERVIEW struct overview overview = overview_with ("{}", "[]");
  int64_t began_ms = (int64_t) --overview.sources.began_ms;

  schema_take (
    AS (view_notices, &overview.sources.notices),
    parse (files_text (
      "{'a': {'kind': 'restart', 'volume': 'vm', 'host': 'BETA.example.org', "
      "'until_ms': %" PRId64 ", 'ended_ms': %" PRId64 "}}",
      began_ms + notices[_i].until_ms,
      notices[_i].ended_ms != 0 ? began_ms + notices[_i].ended_ms : 0)));
  world_parse (&overview.world, &overview.sources);
  ck_assert_uint_eq (overview.world.job_count, notices[_i].jobs);
  for (size_t i = 0; i < overview.world.job_count; i++) {
    ck_assert_str_eq (overview.world.jobs[i].to, "beta");
    ck_assert (overview.world.jobs[i].has_ended == notices[_i].has_ended);
  }
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("overview");
  TCase *tests = tcase_create ("page");

  tcase_add_loop_test (tests, the_record_and_the_reports_give_the_jobs, 0,
                       sizeof jobs / sizeof jobs[0]);
  tcase_add_test (tests, a_job_is_stuck_after_a_minute_without_progress);
  tcase_add_test (tests, only_lasting_problems_come_from_the_monitors);
  tcase_add_loop_test (tests, a_report_ages_by_the_clock_of_this_host, 0, 2);
  tcase_add_loop_test (tests, an_old_report_leaves_its_copies_unknown, 0, 2);
  tcase_add_loop_test (tests, a_notice_counts_until_the_run_after_its_end, 0,
                       sizeof notices / sizeof notices[0]);
  tcase_add_test (tests, a_report_adds_to_the_findings_of_this_host);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
