/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync.c: duetctl mirror sync and verify.  Either side can open the connection.
 * In both cases, the mirror sends the requests, and the pair answers them.
 */
#include <sched.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "catalog.h"
#include "duetctl/commands.h"
#include "source.h"

enum {
  NICENESS = 10, /* of a round and its ssh: the requests of guests go first */
  /* Pause between reports during a long round.  An attempt to reach a host that
   * is away stops the round for some seconds, so it is repeated less often.
   */
  REPORT_MS = 60 * 1000,
  REPORT_AWAY_MS = 10 * REPORT_MS,
};

static size_t
count_hosts (const struct mirror *mirror)
{
  return json_array_size (json_object_get (mirror->settings, "hosts"));
}

/* Prints the RESULT of a round, and frees it.  Returns the exit status. */
static int
show_result (const struct mirror *mirror, enum round_mode mode, json_t *result)
{
  uint64_t different = number_at (result, "different_bytes");
  const json_t *errors = json_object_get (result, "errors");
  int status = result == NULL      ? EXIT_UNREACHABLE
    : is_true (result, "damaged")  ? EXIT_DIFFERENT
    : json_array_size (errors) > 0 ? EXIT_REFUSED
    : different > 0                ? EXIT_DIFFERENT
                                   : EXIT_OK;
  char size[SIZE_TEXT];

  terminal_clear_line ();
  list_foreach (error, errors) {
    json_auto_t *text = text_json (
      json_is_string (error) ? json_string_value (error) : "");

    complain ("%s: %s", mirror->name, json_string_value (text));
  }
  if (different > 0)
    complain ("%s: %s differed from the pair.  The new state is repaired, but "
              "older states may be damaged.  Check the disks of the mirror.",
              mirror->name, format_size (different, size));
  if (status == EXIT_OK && mode >= ROUND_NOW)
    printf ("%s: the mirror has a new state%s\n", mirror->name,
            mode == ROUND_VERIFY ? ", and all its data equals the pair's" : "");
  json_decref (result);
  return status;
}

/* Does the report of this machine list a volume that needs a new state? */
static bool
is_any_due (const struct mirror *mirror)
{
  json_auto_t *report = files_load (mirror_path (mirror->name, MIRRORS_REPORT));
  bool due = round_is_due (mirror, number_at (report, "time"));

  list_foreach (volume, json_object_get (report, "volumes"))
    due |= !is_true (volume, "deleted") && !is_true (volume, "promoted") &&
      round_is_due (mirror, number_at (volume, "state"));
  return due;
}

/* Adds TEXT to the last report, because no round can write a new one. */
static void
amend_report (const struct mirror *mirror, const char *key, const char *text)
{
  const char *path = mirror_path (mirror->name, MIRRORS_REPORT);
  json_auto_t *report = files_exists (path) ? files_load (path)
                                            : json_pack ("{s:[]}", "volumes");

  if (json_object_set_new (report, key, text_json (text)) == 0)
    mirror_save_report (mirror, report);
}

/* --------------------------------------------------------------- the pair */

/* Returns the result of the round, or NULL if the line is lost. */
static json_t *
serve_mirror (struct mirror *mirror, struct line *line, enum round_mode mode)
{
  struct source source = { mirror, line, source_list_pair, NULL, NULL };
  json_t *result;

  line_set_rate (line, number_at (mirror->settings, "rate"));
  result = source_serve (&source, mode);
  source_end (&source);
  line_close (line);
  return result;
}

/* ------------------------------------------------------------- the mirror */

/* A round stops at its next checkpoint if another command waits for the lock.
 * A pair that delays the checkpoint loses the line.
 */
static bool
delays_command (void *mirror)
{
  static uint64_t since_ms;

  if (!mirror_is_wanted (mirror))
    since_ms = 0;
  else if (since_ms == 0)
    since_ms = clock_ms ();
  if (since_ms == 0 || clock_ms () < since_ms + MIRROR_STEP_MS)
    return false;
  complain ("another command has stopped the round.");
  return true;
}

/* Sends the last request to the host at LINE, and closes LINE. */
static void
end_line (struct line *line, json_t *result)
{
  line_send (line, result, NULL);
  line_close (line);
}

/* Returns the request "end" with only the report. */
static json_t *
report_only (const struct mirror *mirror)
{
  return json_pack ("{s:s, s:o}", "do", "end", "report",
                    catalog_report (mirror));
}

/* Sends the report to the hosts before END, except round->host.  Otherwise they
 * would show old states, and send mails about them.
 */
static void
report_to_others (struct round *round, size_t end)
{
  bool is_away = false;

  complain_silence (true);
  for (size_t i = 0; i < least (end, count_hosts (round->mirror)); i++)
    if (i != round->host && !mirror_is_wanted (round->mirror)) {
      struct line *line = access_connect (round->mirror, i);

      line_set_guard (line, delays_command, round->mirror);
      is_away |= round_receive_hello (line) == ROUND_MODES;
      end_line (line, report_only (round->mirror));
    }
  complain_silence (false);
  round->report_ms = clock_ms () + (is_away ? REPORT_AWAY_MS : REPORT_MS);
}

/* Asks each host in turn.  Usually the first one has all volumes, and the other
 * only gets the report.
 */
static json_t *
fetch_all (struct round round)
{
  size_t newest = 0, count;

  round.report_to_others = report_to_others;
  for (; round.host < count_hosts (round.mirror) &&
       !mirror_is_wanted (round.mirror);
       round.host++) {
    count = json_array_size (round.done);
    struct line *line = access_connect (round.mirror, round.host);

    line_set_guard (line, delays_command, round.mirror);
    round_run (&round, line, true);
    end_line (line, round_result (&round));
    if (json_array_size (round.done) > count)
      newest = round.host;
  }
  report_to_others (&round, newest);
  return round_result (&round);
}

/* Runs a round at the mirror, and returns its result.  LINE is that of a host
 * that has connected.  If it is NULL, the mirror connects to the hosts.
 */
static json_t *
run_round (struct mirror *mirror, enum round_mode mode, struct line *line)
{
  json_auto_t *done = json_array (), *error = NULL;
  struct round round = { .mirror = mirror, .mode = mode, .done = done };
  bool is_locked;

  complain_collect (true);
  is_locked = adopt_lock (mirror, mode != ROUND_SCHEDULED);
  error = complain_take ();
  complain_collect (false);
  if (!is_locked && json_string_length (error) == 0)
    return report_only (mirror);
  if (!is_locked) {
    amend_report (mirror, "warning", json_string_value (error));
    return json_pack ("{s:s, s:[O]}", "do", "end", "errors", error);
  }
  /* A round that was killed has left its progress. */
  catalog_foreach (mirror, entry)
    json_object_del (entry, "left_bytes");
  promote_finish (mirror, false);
  if (line == NULL)
    return fetch_all (round);
  line_set_guard (line, delays_command, mirror);
  round_run (&round, line, false);
  return round_result (&round);
}

/* --------------------------------------------------------------- commands */

int
sync_mirror (struct mirror *mirror, enum round_mode mode)
{
  json_t *result;

  if (mirror->catalog != NULL)
    return show_result (mirror, mode, run_round (mirror, mode, NULL));
  result = serve_mirror (mirror, access_connect (mirror, 0), mode);
  if (result == NULL)
    amend_report (mirror, "error",
                  files_text ("no connection to the mirror: journalctl -u "
                              "duet-mirror@%s shows why",
                              mirror->name));
  return show_result (mirror, mode, result);
}

/* Runs the round for a pair that has connected, and returns its result. */
static json_t *
serve_pair (struct mirror *mirror, enum round_mode mode, struct line *line)
{
  json_t *result;
  json_auto_t *error = NULL;
  int status;

  complain_collect (true);
  status = mode == ROUND_VERIFY ? sums_verify (mirror, line) : EXIT_OK;
  error = complain_take ();
  result = run_round (mirror, mode, line);
  if (status != EXIT_OK)
    json_array_append (json_object_get (result, "errors"), error);
  json_object_set_new (result, "damaged",
                       json_boolean (status == EXIT_DIFFERENT));
  return result;
}

/* Answers the side that has connected. */
static int
accept_round (struct mirror *mirror)
{
  struct line *line = line_accept ();
  enum round_mode mode;

  if (mirror->catalog == NULL)
    json_decref (serve_mirror (mirror, line, ROUND_SCHEDULED));
  else if ((mode = round_receive_hello (line)) != ROUND_MODES)
    end_line (line, serve_pair (mirror, mode, line));
  else
    line_close (line);
  return EXIT_OK;
}

static int
sync_opened (struct mirror *mirror, const struct command_line *line,
             enum round_mode mode)
{
  if (mirror->settings == NULL) {
    complain ("%s is not set up here.  See: duetctl mirror add --help",
              mirror->name);
    return EXIT_REFUSED;
  }
  if (is_given (line, OPTION_SECOND))
    return accept_round (mirror);
  if (mode == ROUND_SCHEDULED && mirror->catalog == NULL)
    own_release_abandoned (mirror);
  if (mode == ROUND_SCHEDULED &&
      (count_hosts (mirror) == 0 || !is_any_due (mirror)))
    return EXIT_OK;
  if (count_hosts (mirror) > 0)
    return sync_mirror (mirror, mode);
  complain ("%s: the other site opens the connection.  Run the command there.",
            mirror->name);
  return EXIT_REFUSED;
}

static int
sync_named (const struct command_line *line, enum round_mode mode)
{
  mirror_auto_t mirror = { .name = NULL };

  if (!mirror_open (&mirror, line->words[0]))
    return EXIT_REFUSED;
  if (getpriority (PRIO_PROCESS, 0) < NICENESS)
    setpriority (PRIO_PROCESS, 0, NICENESS);
  /* With SCHED_BATCH, a process that wakes up does not preempt another one. */
  if (sched_getscheduler (0) == SCHED_OTHER)
    sched_setscheduler (0, SCHED_BATCH, &(struct sched_param){ 0 });
  if (mode != ROUND_VERIFY || mirror.catalog == NULL)
    return sync_opened (&mirror, line, mode);
  int checked = sums_verify (&mirror, NULL);
  int compared = count_hosts (&mirror) > 0 ? sync_mirror (&mirror, mode)
                                           : EXIT_OK;

  return checked != EXIT_OK ? checked : compared;
}

int
run_mirror_sync (const struct command_line *line)
{
  return sync_named (
    line, is_given (line, OPTION_SCHEDULED) ? ROUND_SCHEDULED : ROUND_NOW);
}

int
run_mirror_verify (const struct command_line *line)
{
  return sync_named (line, ROUND_VERIFY);
}

int
mirror_verify_all (void)
{
  json_auto_t *paths = files_glob (DATA_FOLDER "/*" DISK_END);
  int status = EXIT_OK;

  list_foreach (path, paths) {
    char *name = files_text ("%s", basename (json_string_value (path)));
    mirror_auto_t mirror = { .name = NULL };

    *strrchr (name, '.') = '\0';
    int one = mirror_open_catalog (&mirror, name) ? sums_verify (&mirror, NULL)
                                                  : EXIT_REFUSED;

    status = status != EXIT_OK ? status : one;
  }
  return status;
}
