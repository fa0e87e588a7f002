/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-history-story.c: which events share a line of the history.
 */
#include "check-suite.h"
#include "duetctl/history/history.h"

#define WAITED(time) "the client's requests have waited for " time " s"

static void
add (struct history_events *events, int time_s, const char *host,
     const char *volume, const char *kind, const char *text)
{
  history_add (events,
               (struct journal_event){ .time_us = (uint64_t) time_s * 1000000,
                                       .host = host,
                                       .volume = volume,
                                       .kind = kind,
                                       .text = text });
}

static void
expect (struct history_events events, const char *wanted)
{
  AUTO (history_events, lines) = history_tell (events);
  CLEANUP_FREE char *text = NULL;

  vector_foreach (line, lines)
    format_append (&text, "%d %s %s: %s\n", (int) (line->time_us / 1000000),
                   line->host, line->volume != NULL ? line->volume : "",
                   line->text);
  ck_assert_str_eq (text, wanted);
}

START_TEST (a_power_cut_is_a_few_lines)
{
  AUTO (history_events, events) = {};

  add (&events, 1, "alpha", "vm1", KIND_TAKEOVER, "serves");
  add (&events, 2, "alpha", "vm1", KIND_PAUSE, WAITED ("9.50"));
  add (&events, 2, "alpha", "vm2", KIND_TAKEOVER, "serves");
  add (&events, 3, "gamma", "vm3", KIND_TAKEOVER, "serves");
  add (&events, 4, "alpha", "vm2", KIND_PAUSE, WAITED ("10.25"));
  add (&events, 5, "alpha", "vm4", KIND_PAUSE, WAITED ("1.00"));
  add (&events, 70, "alpha", "vm1", KIND_RESYNC, "ended");
  add (&events, 80, "beta", NULL, KIND_HOST, "started");
  add (&events, 90, "alpha", "vm2", KIND_RESYNC, "ended");
  expect (events,
          "1 alpha 2 volumes: serves.  Volumes: vm1, vm2\n"
          "2 alpha 3 volumes: " WAITED (
            "10.25") " at most.  Volumes: vm1, vm2, vm4\n"
                     "3 gamma vm3: serves\n"
                     "80 beta : started\n"
                     "90 alpha 2 volumes: ended.  Volumes: vm1, vm2\n");
}
END_TEST

START_TEST (another_incident_has_its_own_line)
{
  AUTO (history_events, events) = {};

  add (&events, 1, "alpha", "vm1", KIND_FAILURE, "alone");
  add (&events, 2, "alpha", "vm1", KIND_FAILURE, "alone");
  add (&events, 3, "alpha", "vm2", KIND_FAILURE, "failed");
  add (&events, 123, "alpha", "vm2", KIND_FAILURE, "alone");
  expect (events,
          "1 alpha vm1: alone\n2 alpha vm1: alone\n"
          "3 alpha vm2: failed\n123 alpha vm2: alone\n");
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("history-story");
  TCase *tcase = tcase_create ("lines");

  tcase_add_test (tcase, a_power_cut_is_a_few_lines);
  tcase_add_test (tcase, another_incident_has_its_own_line);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
