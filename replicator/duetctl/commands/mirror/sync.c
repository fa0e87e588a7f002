/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync.c: duetctl mirror sync and verify.  Either side can open the connection.
 * In both cases, the mirror sends the requests, and the pair answers them.
 */
#include <sched.h>
#include <sys/file.h>
#include <sys/resource.h>

#include "duetctl/commands.h"
#include "duetctl/record/record.h"
#include "duetctl/mirror/round.h"
#include "duetctl/mirror/sender.h"
#include "duetctl/mirror/source.h"
#include "duetctl/commands/answers.h"

enum { NICENESS = 10 }; /* of a round and its ssh: guests go first */
enum { RECENT_S = 14 * 24 * 3600 }; /* as for the monthly verify of a volume */

bool
sync_set_timer (const char *name, bool on)
{
  const char *unit = files_text ("duet-mirror@%s.timer", name);

  return units_set_enabled (WORDS (unit), on) &&
    (on ? units_start_if_inactive (unit) : units_stop_if_active (unit));
}

/* Prints the RESULT of a round, and frees it.  Returns the exit status. */
static int
show_result (const struct mirror *mirror, enum round_mode mode,
             struct message_request result)
{
  AUTO (message_request, end) = result;
  uint64_t different = end.different_bytes;
  int status = end.kind != DO_END     ? EXIT_UNREACHABLE
    : end.is_damaged || different > 0 ? EXIT_DIFFERENT
    : end.is_busy                     ? EXIT_TAKEN
    : end.errors.count > 0            ? EXIT_REFUSED
                                      : EXIT_OK;

  terminal_clear_line ();
  vector_foreach (error, end.errors) {
    CLEANUP_FREE char *text = lists_copy_text (*error);

    complain ("%s: %s", mirror->name, text);
  }
  if (different > 0)
    complain (
      "%s: %s differed from the source.  The new restore point is repaired, "
      "but older restore points may be damaged.  Check the disks of the "
      "mirror.",
      mirror->name, SIZE_OF (different));
  if (status == EXIT_OK && mode >= ROUND_NOW && end.is_idle)
    printf ("%s: the source has no volume for this mirror\n", mirror->name);
  else if (status == EXIT_OK && mode >= ROUND_NOW)
    printf ("%s: the mirror has a new restore point%s\n", mirror->name,
            mode == ROUND_VERIFY ? ", and all its data equals the source's"
                                 : "");
  return status;
}

/* Does the report of this machine list a volume that needs a new state?  The
 * mirror must also learn of a retired host soon.
 */
static bool
is_any_due (const struct mirror *mirror)
{
  AUTO (mirror_report, report) = mirror_read_report (mirror);
  bool due = round_is_due (mirror, report.time) ||
    (mirror->catalog == NULL && sender_must_report (&report));

  vector_foreach (volume, report.volumes)
    due |= !volume->is_deleted && !volume->is_promoted &&
      round_is_due (mirror, volume->made);
  return due;
}

/* Sets the ERROR or the WARNING of the last report, because no round can write
 * a new one.  The other one is NULL.
 */
static void
amend_report (const struct mirror *mirror, const char *error,
              const char *warning)
{
  AUTO (mirror_report, report) = mirror_read_report (mirror);

  if (!files_exists (mirror_path (mirror->name, MIRRORS_REPORT)))
    report.exists = report.has_volumes = true;
  if (error != NULL)
    lists_set_text (&report.error, error);
  else
    lists_set_text (&report.warning, warning);
  if (report.exists)
    mirror_save_report (mirror, &report);
}

/* Like round_run.  If another process has the lock, skips a scheduled round. */
static struct message_request
lock_and_run (struct mirror *mirror, enum round_mode mode, struct line *line)
{
  complain_collect (true);
  bool is_locked = adopt_lock (mirror, mode != ROUND_SCHEDULED);
  CLEANUP_FREE char *error = mirror_take_error ();

  complain_collect (false);
  if (is_locked) {
    promote_finish (mirror, false);
    return round_run (mirror, mode, line);
  }
  struct message_request end = { .kind = DO_END };

  if (error[0] == '\0')
    end.report = catalog_report (mirror);
  else {
    lists_add_text (&end.errors, "%s", error);
    amend_report (mirror, NULL, error);
  }
  return end;
}

/* A mirror that lies can stop only its own rounds, and the monitor reports
 * that.
 */
static void
stop_as_retired (const struct mirror *mirror)
{
  sync_set_timer (mirror->name, false);
  amend_report (mirror, NULL, RECORD_RETIRED);
}

/* Returns like source_serve. */
static struct message_request
serve_mirror (struct mirror *mirror, struct line *line, enum round_mode mode)
{
  struct source source = { mirror, line, .list = source_list_pair };

  line_set_rate (line, mirror->settings.rate);
  struct message_request result = source_serve (&source, mode);

  source_end (&source);
  if (result.is_retired)
    stop_as_retired (mirror);
  return result;
}

int
sync_mirror (struct mirror *mirror, enum round_mode mode)
{
  if (mirror->catalog != NULL)
    return show_result (mirror, mode, lock_and_run (mirror, mode, NULL));
  line_auto_t *line = access_connect (mirror, 0);
  struct message_request result = serve_mirror (mirror, line, mode);
  const char *error = files_text (
    "no connection to the mirror: journalctl -u duet-mirror@%s shows why",
    mirror->name);

  if (result.kind != DO_END)
    amend_report (mirror, error, NULL);
  return show_result (mirror, mode, result);
}

/* Runs the round for a pair that has connected. */
static void
serve_pair (struct mirror *mirror, struct line *line)
{
  enum round_mode mode = line_receive_handshake (line);

  if (mode == ROUND_MODES)
    return;
  /* Both hosts start the monthly verify.  The lock ends with this process. */
  if (mode == ROUND_VERIFY &&
      files_lock (mirror_path (mirror->name, "verify"), LOCK_EX | LOCK_NB) ==
        NULL) {
    const char *why = "another verify runs.  Wait for its result.";
    const struct message_request end = { DO_END, .errors = { &why, 1 },
                                         .is_busy = true };

    line_send (line, AS (message_request, &end), NULL);
    return;
  }
  complain_collect (true);
  int status = mode == ROUND_VERIFY ? sums_verify (mirror, line) : EXIT_OK;
  CLEANUP_FREE char *error = mirror_take_error ();

  complain_collect (false);
  AUTO (message_request, end) = lock_and_run (mirror, mode, line);

  if (status != EXIT_OK) {
    lists_add_text (&end.errors, "%s", error);
    end.is_busy = false;
  }
  end.is_damaged = status == EXIT_DIFFERENT;
  line_send (line, AS (message_request, &end), NULL);
}

static int
sync_opened (struct mirror *mirror, bool is_second, enum round_mode mode)
{
  if (!mirror->settings.exists)
    return fail_with (EXIT_REFUSED,
                      "%s is not set up here.  See: duetctl mirror add --help",
                      mirror->name);
  if (mirror->catalog == NULL && record_retires_this_host ()) {
    stop_as_retired (mirror);
    return fail_with (EXIT_REFUSED, RECORD_RETIRED);
  }
  if (is_second) {
    line_auto_t *other = line_accept ();
    AUTO (message_request, result) = {};

    if (mirror->catalog != NULL)
      serve_pair (mirror, other);
    else
      result = serve_mirror (mirror, other, ROUND_SCHEDULED);
    return EXIT_OK;
  }
  /* Cleans up after a killed round.  The snapshots of a running one stay. */
  complain_silence (true);
  if (mode == ROUND_SCHEDULED && mirror->catalog == NULL)
    own_tidy_all (mirror, NULL, (uint64_t) time (NULL));
  complain_silence (false);
  if (mode == ROUND_SCHEDULED &&
      (access_count_hosts (mirror) == 0 || !is_any_due (mirror)))
    return EXIT_OK;
  if (access_count_hosts (mirror) > 0)
    return sync_mirror (mirror, mode);
  return fail_with (
    EXIT_REFUSED,
    "%s: the other site opens the connection.  Run the command there.",
    mirror->name);
}

static bool
open_with_low_priority (struct mirror *mirror, const char *name)
{
  if (getpriority (PRIO_PROCESS, 0) < NICENESS)
    setpriority (PRIO_PROCESS, 0, NICENESS);
  /* With SCHED_BATCH, a process that wakes up does not preempt another one. */
  if (sched_getscheduler (0) == SCHED_OTHER)
    sched_setscheduler (0, SCHED_BATCH, &(struct sched_param){ 0 });
  return mirror_open (mirror, name);
}

int
answer_mirror_round (struct request_subject *subject)
{
  mirror_auto_t mirror = { .name = NULL };

  return open_with_low_priority (&mirror, subject->name)
    ? sync_opened (&mirror, true, ROUND_NOW)
    : EXIT_REFUSED;
}

int
run_mirror_sync (const struct command_line *line)
{
  mirror_auto_t mirror = { .name = NULL };

  return open_with_low_priority (&mirror, line->words[0])
    ? sync_opened (&mirror, false,
                   is_given (line, OPTION_SCHEDULED) ? ROUND_SCHEDULED
                                                     : ROUND_NOW)
    : EXIT_REFUSED;
}

/* Compares all data with the pair.  health/mirrors.c reports the problem of a
 * scheduled run, until a later run succeeds.
 */
static int
compare (struct mirror *mirror, bool is_scheduled)
{
  const char *path = mirror_path (mirror->name, MIRRORS_VERIFIED);
  AUTO (mirror_verified, last) = files_read (mirror_verified, path);
  struct mirror_verified verified = { .time = 0 };
  uint64_t now = (uint64_t) time (NULL);

  if (is_scheduled && now - last.time < RECENT_S)
    return EXIT_OK;
  int status = sync_opened (mirror, false, ROUND_VERIFY);

  if (status == EXIT_TAKEN)
    status = is_scheduled ? EXIT_OK : EXIT_REFUSED;
  if (status == EXIT_OK || status == EXIT_DIFFERENT)
    verified.time = now;
  if (status != EXIT_OK)
    verified.problem = status == EXIT_DIFFERENT
      ? "has found a difference or a damage"
      : "could not compare with the source";
  if (status == EXIT_OK || (is_scheduled && !run_was_interrupted ()))
    files_publish (path, AS (mirror_verified, &verified));
  return status;
}

/* With ALL, it is no error if the other site opens the connections. */
static int
verify (const char *name, bool all, bool is_scheduled)
{
  mirror_auto_t mirror = { .name = NULL };

  if (!open_with_low_priority (&mirror, name))
    return EXIT_REFUSED;
  int checked = mirror.catalog != NULL ? sums_verify (&mirror, NULL) : EXIT_OK;
  int compared = access_count_hosts (&mirror) > 0 ||
      (!all && mirror.catalog == NULL)
    ? compare (&mirror, is_scheduled)
    : EXIT_OK;

  return checked != EXIT_OK ? checked : compared;
}

int
run_mirror_verify (const struct command_line *line)
{
  return verify (line->words[0], false, false);
}

int
mirror_verify_all (bool is_scheduled)
{
  AUTO (strings, names) = {};
  AUTO (strings, paths) = files_glob ("{" DATA_FOLDER "/*" DISK_END
                                      "," MIRRORS_FOLDER "/*}");
  int status = EXIT_OK;

  vector_foreach (path, paths) {
    char *name = files_text ("%s", basename (*path));

    name[strcspn (name, ".")] = '\0';
    if (lists_has_text (names, name))
      continue;
    lists_add_text (&names, "%s", name);
    int one = run_was_interrupted () || !conf_is_volume (name)
      ? EXIT_OK
      : verify (name, true, is_scheduled);

    status = status != EXIT_OK ? status : one;
  }
  return status;
}
