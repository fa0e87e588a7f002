/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * monitor.c: duetctl monitor checks this host once, saves the result for the
 * pages and the other hosts, and sends a mail if one is due.
 */
#include <sys/file.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/host-names.h"
#include "duetctl/commands.h"
#include "duetctl/history/history.h"
#include "duetctl/host/pool.h"
#include "duetctl/maintenance/service.h"
#include "duetctl/migrate/migrate.h"
#include "duetctl/monitor/pair-view.h"

struct run {
  const struct settings *settings;
  int64_t now_ms;
  struct alerts *alerts;
  struct overview *overview;
};

/* The report of the cluster's sender outlasts its host. */
static bool
mails_elsewhere (const struct overview *overview)
{
  const char *sender = overview->sources.view.sender;

  for (size_t i = 0; sender != NULL && i < overview->world.host_count; i++)
    if (names_is_host (overview->world.hosts[i].name, sender))
      return overview->world.hosts[i].is_up != FACT_NO;
  return sender != NULL && sender[0] != '\0';
}

/* Sends a mail if one is due.  Two attempts are at least delay= apart.  Returns
 * the exit status.
 */
static int
report (const struct run *run)
{
  struct alerts *alerts = run->alerts;
  int64_t delay_ms = run->settings->delay_ms;

  if (!alerts_need_mail (alerts, run->now_ms, delay_ms) ||
      (alerts->mail_ms != 0 && run->now_ms - alerts->mail_ms < delay_ms))
    return EXIT_OK;
  alerts->mail_ms = run->now_ms;
  /* Each host of a cluster keeps all alerts, so any can send the next mail. */
  enum mail_result result = MAIL_OMITTED;

  if (run->settings->mails &&
      (!mails_elsewhere (run->overview) || alerts_owe_mail (alerts)))
    result = mail_send_alerts (run->settings, alerts) ? MAIL_SENT : MAIL_FAILED;
  alerts_record_mail (alerts, result);
  alerts_save (alerts, MONITOR_FOLDER);
  return result != MAIL_FAILED ? EXIT_OK : EXIT_UNREACHABLE;
}

static void
check (const struct run *run, struct volumes *volumes)
{
  struct world_sources *sources = &run->overview->sources;
  char error[CONF_ERROR];

  sources->pair = volume_read_conf (PAIR_NAME);
  world_parse_load (sources);
  sources->is_checked_now = true;
  if (volumes_read (volumes, error)) {
    host_check (sources, run->settings, volumes, &sources->monitor.findings);
    return;
  }
  *volumes = (struct volumes){ .count = 0 };
  findings_note (&sources->findings, FINDING_BAD_SETTINGS, conf_folder (),
                 error);
}

/* The verdict connects to the other hosts, which log that.  While all is well,
 * it could only find clocks that differ.
 */
static bool
is_verdict_due (const struct run *run, const struct findings *before)
{
  enum { INTERVAL_MS = 3600 * 1000 };
  const struct world_sources *sources = &run->overview->sources;
  int64_t judged_ms = run->alerts->judged_ms;

  return pair_view_is_outdated (sources) || sources->findings.first != NULL ||
    (conf_is_cluster (sources->pair) &&
     (!sources->view.exists || sources->view.findings.first != NULL)) ||
    before->first != NULL || sources->view.monitor.first != NULL ||
    judged_ms == 0 || run->now_ms - judged_ms >= INTERVAL_MS;
}

static bool
is_seen_here (const struct overview *overview, const struct problem *problem)
{
  findings_foreach (one, &overview->sources.findings)
    if (verdict_find_own (&overview->verdict, &overview->world, one) == problem)
      return true;
  return problem->source == SOURCE_HERE;
}

static void
show_problems (const struct overview *overview)
{
  bool is_well = true;

  verdict_foreach (problem, &overview->verdict) {
    const struct finding *one = problem->finding;

    if (problem->excuse != NULL || !is_seen_here (overview, problem))
      continue;
    printf ("%s: %s: %s\n", one->kind, one->subject, one->text);
    is_well = false;
  }
  if (is_well)
    printf ("This host has no problems.\n");
}

static void
restore_folders (const struct findings *findings)
{
  findings_foreach (one, findings)
    if (strcmp (one->kind, PROBLEM_FILES) == 0)
      pool_restore_folder (one->subject);
}

/* Leaves out what a job, a maintenance or a failed pool explains.  A host of
 * 0.8 would mail it.
 */
static struct findings
list_unexplained (const struct run *run, const struct findings *findings)
{
  const struct overview *overview = run->overview;
  struct findings kept = { NULL };

  findings_foreach (one, findings) {
    const struct problem *problem = verdict_find_own (&overview->verdict,
                                                      &overview->world, one);

    if (problem == NULL ||
        (problem->excuse == NULL &&
         (problem->cause == NULL ||
          strcmp (problem->cause->finding->kind, PROBLEM_POOL) != 0)))
      findings_add (&kept, one, "");
  }
  return kept;
}

static void
publish (const struct run *run)
{
  const struct overview *overview = run->overview;
  CLEANUP_FINDINGS struct findings own = list_unexplained (
    run, &overview->sources.findings);
  size_t causes = 0;

  for (size_t i = 0; i < overview->verdict.cause_count; i++)
    causes += overview->verdict.causes[i]->source != SOURCE_EXPECTED;
  monitor_save_findings (&own, causes, !run->settings->mails);
}

static void
update_alerts (const struct run *run, const struct findings *before)
{
  alerts_update (run->alerts, &run->overview->verdict, &run->overview->world,
                 run->now_ms, run->settings->delay_ms);
  CLEANUP_FINDINGS struct findings after = alerts_list_found (run->alerts);

  history_note_problems (before, &after);
}

static int
check_host (const struct settings *settings)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  int64_t now_ms = (int64_t) overview.sources.began_ms;
  AUTO (alerts, alerts) = alerts_load (now_ms);
  CLEANUP_FINDINGS struct findings before = alerts_list_found (&alerts);
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  struct run run = { settings, now_ms, &alerts, &overview };

  check (&run, &volumes);
  restore_folders (&overview.sources.findings);
  if (is_verdict_due (&run, &before)) {
    alerts.judged_ms = now_ms;
    all_hosts_test (&overview.sources);
    all_hosts_judge (&overview, &volumes,
                     pair_view_login (overview.sources.pair));
    pair_view_keep_answer (&overview.sources);
  }
  show_problems (&overview);
  publish (&run);
  pair_view_publish (&overview.sources, &volumes);
  update_alerts (&run, &before);
  int status = report (&run);

  if (!alerts_save (&alerts, MONITOR_RUNTIME_FOLDER))
    status = EXIT_REFUSED;
  complain_silence (true);
  history_share (MONITOR_FOLDER "/history.json");
  complain_silence (false);
  return status;
}

static int
send_test (const struct settings *settings)
{
  if (settings->error[0] != '\0')
    return fail_with (EXIT_REFUSED, "%s.", settings->error);
  return mail_send_test (settings) ? EXIT_OK : EXIT_UNREACHABLE;
}

int
run_monitor (const struct command_line *line)
{
  struct settings settings;
  CLEANUP_CLOSE int lock = -1;

  settings_read (&settings);
  if (is_given (line, OPTION_TEST))
    return send_test (&settings);
  /* Wait for other runs. */
  if (mkdir (MONITOR_RUNTIME_FOLDER, 0700) == 0 || errno == EEXIST)
    lock = open (MONITOR_RUNTIME_FOLDER, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (lock != -1 && flock (lock, LOCK_EX) == 0) {
    migrate_after_boot ();
    /* The administrator can mount a file system there at any time. */
    pool_guard_default_if_mounted ();
    complain_silence (true);
    service_review ();
    complain_silence (false);
    return check_host (&settings);
  }
  complain (MONITOR_RUNTIME_FOLDER ": %s.  Run the command as root.",
            strerror (errno));
  return EXIT_REFUSED;
}
