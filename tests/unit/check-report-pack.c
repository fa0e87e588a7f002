/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-report-pack.c: when a host compresses its report, and that the others
 * get it back.
 */
#include "base/json-lists.h"
#include "base/schema-json.h"
#include "check-suite.h"
#include "duetctl/cluster/report-pack.h"
#include "duetctl/host/files.h"

/* A letter for each host: its report is from 0.8 (o), plain (p), compressed
 * (c) or missing (-).  The first host sends the next one.
 */
static const struct {
  const char *hosts;
  bool is_packed;
} clusters[] = {
  { "ppp", true },  { "pcp", true },  { "cc-", true },  { "-c-", true },
  { "ppo", false }, { "cco", false }, { "pp-", false }, { "---", false },
};

static struct report
new_report (const char *host)
{
  struct report report = {};

  schema_take (AS (report, &report),
               json_pack ("{s:s, s:{s:{s:s}}}", "host", host, "copies", "k",
                          "state", "primary"));
  return report;
}

/* Returns the report of HOST as the others read it. */
static struct report
stored_report (const char *host, char kind)
{
  AUTO (report, report) = new_report (host);
  struct cluster_hosts away = { &(struct cluster_host){ .id = "away" },
                                kind == 'c' ? 0 : 1 };
  CLEANUP_FREE char *value = kind == 'o'
    ? schema_dump (AS (report, &report))
    : report_pack_encode (&report, away, (struct reports){});
  struct report stored = {};

  ck_assert (report_pack_decode (value, &stored));
  return stored;
}

START_TEST (a_report_is_packed_only_if_all_hosts_can_read_it)
{
  AUTO (cluster_hosts, hosts) = {};
  AUTO (reports, reports) = {};
  AUTO (report, back) = {};
  AUTO (report, report) = new_report ("a");

  for (int i = 0; clusters[_i].hosts[i] != '\0'; i++) {
    const char id[] = { (char) ('a' + i), '\0' };

    vector_add (&hosts, (struct cluster_host){ .id = strdup (id) });
    if (clusters[_i].hosts[i] != '-')
      vector_add (&reports, stored_report (id, clusters[_i].hosts[i]));
  }
  CLEANUP_FREE char *text = report_pack_encode (&report, hosts, reports);
  json_auto_t *value = json_loads (text, 0, NULL);

  ck_assert (report_pack_decode (text, &back));
  ck_assert_int_eq (!has_key (value, "copies"), clusters[_i].is_packed);
  ck_assert_int_eq (back.was_packed, clusters[_i].is_packed);
  ck_assert (schema_equal (AS (report, &back), AS (report, &report)));
}
END_TEST

START_TEST (a_cut_report_is_no_report)
{
  AUTO (report, report) = new_report ("a");
  CLEANUP_FREE char *whole = report_pack_encode (
    &report, (struct cluster_hosts){}, (struct reports){});
  json_auto_t *value = json_loads (whole, 0, NULL);
  const char *text = text_at (value, "zstd");

  ck_assert_uint_gt (strlen (text), 0);
  for (size_t length = 0; length < strlen (text); length++) {
    const char *cut = files_text ("{\"host\": \"a\", \"zstd\": \"%.*s\"}",
                                  (int) length, text);

    ck_assert (!report_pack_decode (cut, &report));
  }
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("report-pack");
  TCase *tests = tcase_create ("reports");

  tcase_add_loop_test (tests, a_report_is_packed_only_if_all_hosts_can_read_it,
                       0, sizeof clusters / sizeof clusters[0]);
  tcase_add_test (tests, a_cut_report_is_no_report);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
