/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-alerts.c: which problems of a verdict a mail lists.  test-mail checks
 * when it is sent.
 */
#include <glib.h>

#include "check-suite.h"
#include "duetctl/monitor/alerts.h"

static struct world_volume volume;
static struct world world;
static struct alerts alerts;

/* This is alpha.  Its node of vm serves alone. */
static void
set_up (void)
{
  volume = (struct world_volume){
    .name = "vm",
    .pool = "default",
    .is_checked = true,
    .copies = { { .host = 0, .is_available = FACT_YES, .is_current = true },
                { .host = 1 } },
    .copy_count = 2,
  };
  world = (struct world){
    .has_view = true,
    .hosts = { { .name = "alpha", .is_up = FACT_YES, .is_this = true },
               { .name = "beta", .is_up = FACT_YES } },
    .host_count = 2,
    .knows_volumes = true,
    .volumes = &volume,
    .volume_count = 1,
  };
  alerts = (struct alerts){};
}

static void
clean_up (void)
{
  findings_free (&volume.findings);
  findings_free (&world.of_other_hosts);
  alerts_clear (&alerts);
}

/* Runs the monitor without a delay.  Expects "KIND SUBJECT;" for each open
 * alert.
 */
static void
expect_mail (const char *wanted)
{
  struct verdict verdict = verdict_of (&world);
  g_autoptr (GString) text = g_string_new ("");

  alerts_update (&alerts, &verdict, &world, 1, 0);
  verdict_free (&verdict);
  alerts_foreach (alert, &alerts)
    if (alert_is_open (alert))
      g_string_append_printf (text, "%s %s;", alert->kind, alert->subject);
  ck_assert_str_eq (text->str, wanted);
  alerts_record_mail (&alerts, MAIL_SENT);
}

START_TEST (a_maintenance_causes_no_mail_and_resolves_nothing)
{
  findings_note (&volume.findings, FINDING_DEGRADED, "text");
  world.hosts[1].is_in_maintenance = true;
  expect_mail ("");
  world.hosts[1].is_in_maintenance = false;
  expect_mail ("degraded vm;");
  world.hosts[1].is_in_maintenance = true;
  expect_mail ("degraded vm;");
  findings_free (&volume.findings);
  expect_mail ("");
}
END_TEST

START_TEST (the_other_host_of_a_pair_mails_what_concerns_only_itself)
{
  findings_note (&world.of_other_hosts, FINDING_POOL_FAILED, "default", "beta",
                 "text");
  expect_mail ("");
  findings_note (&volume.findings, FINDING_DEGRADED, "text");
  expect_mail ("pool failed pool default on beta;");
}
END_TEST

START_TEST (a_problem_that_cannot_be_checked_is_not_resolved)
{
  findings_note (&volume.findings, FINDING_DIFFERENT, "1 B");
  expect_mail ("copies differ vm;");
  findings_free (&volume.findings);
  world.knows_volumes = false;
  expect_mail ("copies differ vm;");
  world.knows_volumes = true;
  volume.is_checked = false;
  findings_note (&volume.findings, FINDING_NODE_STOPPED, "vm");
  expect_mail ("copies differ vm;node down vm;");
}
END_TEST

/* The sender may have been the host that was down. */
START_TEST (a_host_mails_the_end_of_what_it_has_mailed)
{
  struct verdict verdict;

  findings_note (&volume.findings, FINDING_DEGRADED, "text");
  for (int run = 0; run < 2; run++) {
    verdict = verdict_of (&world);
    alerts_update (&alerts, &verdict, &world, 1, 0);
    verdict_free (&verdict);
    ck_assert (alerts_need_mail (&alerts, 1, 0));
    ck_assert_int_eq (alerts_owe_mail (&alerts), run == 1 && _i == MAIL_SENT);
    alerts_record_mail (&alerts, (enum mail_result) _i);
    findings_free (&volume.findings);
  }
  ck_assert (!alerts_owe_mail (&alerts));
}
END_TEST

START_TEST (a_disabled_node_ends_its_problem)
{
  volume.is_checked = false;
  findings_note (&volume.findings, FINDING_NODE_STOPPED, "vm");
  expect_mail ("node down vm;");
  volume.is_disabled = true;
  expect_mail ("");
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("alerts");
  TCase *tests = tcase_create ("mails");

  tcase_add_checked_fixture (tests, set_up, clean_up);
  tcase_add_test (tests, a_maintenance_causes_no_mail_and_resolves_nothing);
  tcase_add_test (tests,
                  the_other_host_of_a_pair_mails_what_concerns_only_itself);
  tcase_add_test (tests, a_problem_that_cannot_be_checked_is_not_resolved);
  tcase_add_loop_test (tests, a_host_mails_the_end_of_what_it_has_mailed,
                       MAIL_SENT, MAIL_OMITTED + 1);
  tcase_add_test (tests, a_disabled_node_ends_its_problem);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
