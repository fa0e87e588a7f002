/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-report-pack.c: when a host compresses its report, and that the others
 * get it back.
 */
#include "base/json-lists.h"
#include "check-suite.h"
#include "duetctl/cluster/report-pack.h"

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

static json_t *
new_report (const char *host)
{
  return json_pack ("{s:s, s:{s:{s:s}}}", "host", host, "copies", "k", "state",
                    "primary");
}

/* Returns the report of HOST as the others read it. */
static json_t *
stored_report (const char *host, char kind)
{
  json_auto_t *report = new_report (host), *none = json_object ();
  struct cluster_hosts away = { &(struct cluster_host){ .id = "away" },
                                kind == 'c' ? 0 : 1 };
  json_auto_t *value = kind == 'o' ? json_incref (report)
                                   : report_pack_encode (report, away, none);

  return kind != '-' ? report_pack_decode (value) : NULL;
}

START_TEST (a_report_is_packed_only_if_all_hosts_can_read_it)
{
  AUTO (cluster_hosts, hosts) = {};
  json_auto_t *reports = json_object ();
  json_auto_t *report = new_report ("a");

  for (int i = 0; clusters[_i].hosts[i] != '\0'; i++) {
    const char id[] = { (char) ('a' + i), '\0' };

    vector_add (&hosts, (struct cluster_host){ .id = strdup (id) });
    json_object_set_new (reports, id,
                         stored_report (id, clusters[_i].hosts[i]));
  }
  json_auto_t *value = report_pack_encode (report, hosts, reports);
  json_auto_t *back = report_pack_decode (value);

  ck_assert_int_eq (!has_key (value, "copies"), clusters[_i].is_packed);
  ck_assert (json_equal (back, report));
}
END_TEST

START_TEST (a_cut_report_is_no_report)
{
  json_auto_t *report = new_report ("a"), *none = json_object ();
  json_auto_t *value = report_pack_encode (report, (struct cluster_hosts){},
                                           none);
  const char *text = text_at (value, "zstd");

  ck_assert_uint_gt (strlen (text), 0);
  for (size_t length = 0; length < strlen (text); length++) {
    json_auto_t *cut = json_pack ("{s:s, s:s%}", "host", "a", "zstd", text,
                                  length);

    ck_assert_ptr_null (report_pack_decode (cut));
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
