/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * monitor.c: duetctl monitor checks this host once, and sends a mail if one is
 * due.  Its state is a JSON object with the keys "alerts", "mail_ms" and
 * "judged_ms".  These are the times of the last attempt to send a mail, and of
 * the last verdict.
 *
 * Each run saves the state below /run, which works even if the disks are full.
 * After each attempt, the state is also saved on disk, for the next boot.
 */
#include <sys/file.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "duetctl/commands.h"
#include "duetctl/history/history.h"
#include "duetctl/host/pool.h"
#include "duetctl/maintenance/service.h"
#include "duetctl/monitor/pair-view.h"
#include "health/cluster-view.h"
#include "duetctl/migrate/migrate.h"

#define STATE_FILE "/state.json"

/* The content of STATE_FILE.  A time is 0 if there was no such event. */
struct saved {
  json_t *alerts;
  int64_t mail_ms;   /* the last attempt to send a mail */
  int64_t judged_ms; /* the last verdict about all hosts */
};

static struct saved
parse_state (const json_t *state)
{
  return (struct saved){
    .alerts = json_object_get (state, "alerts"),
    .mail_ms = json_integer_value (json_object_get (state, "mail_ms")),
    .judged_ms = json_integer_value (json_object_get (state, "judged_ms")),
  };
}

/* Returns NULL if the file is missing or damaged. */
static json_t *
read_state (const char *path)
{
  json_t *state = json_load_file (path, 0, NULL);

  if (json_is_object (parse_state (state).alerts))
    return state;
  json_decref (state);
  return NULL;
}

static json_t *
load_state (int64_t now_ms)
{
  json_t *state = read_state (MONITOR_RUNTIME_FOLDER STATE_FILE);

  if (state != NULL)
    return state;
  state = read_state (MONITOR_FOLDER STATE_FILE);
  if (state == NULL)
    return json_pack ("{s:{}}", "alerts");
  json_object_del (state, "mail_ms");
  json_object_del (state, "judged_ms");
  alerts_reset_times (parse_state (state).alerts, now_ms);
  return state;
}

/* Returns false after printing an error. */
static bool
save_state (const json_t *state, const char *folder)
{
  const char *path = files_text ("%s" STATE_FILE, folder);
  CLEANUP_FREE char *text = json_dumps (state, JSON_INDENT (1));

  mkdir (folder, 0700);
  if (text != NULL && fileio_replace (path, text, 0600, FILEIO_OWN_GROUP) == 0)
    return true;
  complain ("%s: %s.  A mail may be sent twice.", path, strerror (errno));
  return false;
}

/* Sends a mail if one is due.  Two attempts are at least delay= apart.  Returns
 * the exit status.
 */
static int
report (const struct settings *settings, json_t *state, int64_t now_ms,
        const json_t *cluster)
{
  json_t *alerts = parse_state (state).alerts;
  int64_t mail_ms = parse_state (state).mail_ms;
  bool sent;

  if (!alerts_need_mail (alerts, now_ms, settings->delay_ms) ||
      (mail_ms != 0 && now_ms - mail_ms < settings->delay_ms))
    return EXIT_OK;
  json_object_set_new (state, "mail_ms", json_integer (now_ms));
  /* Each host of a cluster keeps all alerts, so any can send the next mail.
   */
  sent = !settings->mails || cluster_view_of (cluster).mails_elsewhere ||
    mail_send_alerts (settings, alerts);
  alerts_record_mail (alerts, sent);
  save_state (state, MONITOR_FOLDER);
  return sent ? EXIT_OK : EXIT_UNREACHABLE;
}

static json_t *
find_problems (const struct settings *settings, json_t *alerts,
               struct volumes *volumes, json_t **list)
{
  json_auto_t *previous = alerts_problems (alerts);
  char error[CONF_ERROR];

  /* Nothing can be checked, so no problem is resolved. */
  if (!volumes_read (volumes, error)) {
    problems_add (previous, PROBLEM_CONF, conf_folder (), "%s", error);
    return json_incref (previous);
  }
  return problems_of_host (settings, volumes, list, previous);
}

/* The verdict connects to the other hosts, which log that.  While all is well,
 * it could only find clocks that differ.
 */
static bool
is_verdict_due (json_t *state, const json_t *problems, int64_t now_ms)
{
  enum { INTERVAL_MS = 3600 * 1000 };
  struct saved saved = parse_state (state);
  json_auto_t *previous = alerts_problems (saved.alerts);

  return json_array_size (problems) + json_array_size (previous) > 0 ||
    saved.judged_ms == 0 || now_ms - saved.judged_ms >= INTERVAL_MS;
}

static void
show_problems (const json_t *problems)
{
  list_foreach (problem, problems)
    printf ("%s: %s: %s\n", format_get_text (problem, "kind"),
            format_get_text (problem, "subject"),
            format_get_text (problem, "text"));
  if (json_array_size (problems) == 0)
    printf ("This host has no problems.\n");
}

static void
restore_folders (const json_t *problems)
{
  list_foreach (problem, problems)
    if (listed_problem_is (problem, PROBLEM_FILES))
      pool_restore_folder (format_get_text (problem, "subject"));
}

static int
check_host (const struct settings *settings)
{
  int64_t now_ms = (int64_t) clock_ms ();
  json_auto_t *state = load_state (now_ms);
  json_t *alerts = parse_state (state).alerts;
  json_auto_t *list = NULL;
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  json_auto_t *problems = find_problems (settings, alerts, &volumes, &list);
  json_auto_t *result = json_pack ("{s:O, s:I, s:b}", "problems", problems,
                                   "clock_ms", (json_int_t) now_ms, "is_silent",
                                   !settings->mails);
  json_auto_t *cluster = cluster_view_load ();
  int status;

  restore_folders (problems);
  show_problems (problems);
  expected_remove (problems, list, alerts);
  files_publish (PROBLEMS_FILE, result);
  json_auto_t *all = json_deep_copy (problems), *causes = NULL;
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  cluster_view_merge (all, cluster_view_of (cluster).monitor, NULL);
  if (pair_view_is_outdated (pair) || is_verdict_due (state, all, now_ms)) {
    set_number (state, "judged_ms", (uint64_t) now_ms);
    cluster_view_complete (list, &volumes, NULL);
    causes = causes_find (problems, list, all, alerts);
  }
  pair_view_publish (
    &(struct findings){ .pair = pair, .problems = problems, .volumes = list },
    &volumes);
  json_auto_t *before = alerts_problems (alerts);

  alerts_update (alerts, causes, now_ms, settings->delay_ms);
  json_auto_t *after = alerts_problems (alerts);

  history_note_problems (before, after);
  status = report (settings, state, now_ms, cluster);
  if (!save_state (state, MONITOR_RUNTIME_FOLDER))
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
