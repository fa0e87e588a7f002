/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync.c: duetctl mirror sync and verify.  Either side can open the connection.
 * In both cases, the mirror sends the requests, and the pair answers them.
 */
#include <errno.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include "access.h"
#include "base/clock.h"
#include "catalog.h"
#include "promote.h"
#include "source.h"
#include "sync.h"

enum {
  PROTOCOL = 1,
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

bool
sync_send_hello (struct line *line, enum round_mode mode)
{
  return line_send (
    line, json_pack ("{s:i, s:i}", "duet-mirror", PROTOCOL, "mode", (int) mode),
    NULL);
}

enum round_mode
sync_receive_hello (struct line *line)
{
  json_t *hello = line_receive (line, NULL);
  uint64_t mode = format_get_number (hello, "mode");
  bool is_known = format_get_number (hello, "duet-mirror") == PROTOCOL &&
    mode < ROUND_MODES;

  if (hello != NULL && !is_known)
    line_refuse (line, "an unknown handshake");
  json_decref (hello);
  return is_known ? (enum round_mode) mode : ROUND_MODES;
}

/* Prints the RESULT of a round, and frees it.  Returns the exit status. */
static int
show_result (const struct mirror *mirror, enum round_mode mode, json_t *result)
{
  uint64_t different = format_get_number (result, "different_bytes");
  const json_t *error, *errors = json_object_get (result, "errors");
  int status = result == NULL      ? EXIT_UNREACHABLE
    : json_array_size (errors) > 0 ? EXIT_REFUSED
    : different > 0                ? EXIT_DIFFERENT
                                   : EXIT_OK;
  char size[SIZE_TEXT];
  size_t i;

  progress_clear_line ();
  json_array_foreach (errors, i, error) {
    json_t *text = text_json (json_is_string (error) ? json_string_value (error)
                                                     : "");

    complain ("%s: %s", mirror->name, json_string_value (text));
    json_decref (text);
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
  json_t *volume, *report = mirror_load (mirror->name, MIRRORS_REPORT);
  bool due = round_is_due (mirror, format_get_number (report, "time"));
  size_t i;

  json_array_foreach (json_object_get (report, "volumes"), i, volume) {
    due |= !is_true (volume, "deleted") && !is_true (volume, "promoted") &&
      round_is_due (mirror, format_get_number (volume, "state"));
  }
  json_decref (report);
  return due;
}

/* --------------------------------------------------------------- the pair */

/* Returns the result of the round, or NULL if the line is lost. */
static json_t *
serve_mirror (struct mirror *mirror, struct line *line, enum round_mode mode)
{
  struct source source = { mirror, line, source_list_pair, NULL, NULL };
  json_t *result;

  line_set_rate (line, format_get_number (mirror->settings, "rate"));
  sync_send_hello (line, mode);
  result = source_serve (&source);
  source_end (&source);
  line_close (line);
  return result;
}

/* Lets the status show that the mirror cannot be reached. */
static void
report_no_connection (const struct mirror *mirror)
{
  json_t *report = mirror_load (mirror->name, MIRRORS_REPORT);

  if (json_object_set_new (report, "error",
                           json_sprintf ("no connection to the mirror: "
                                         "journalctl -u duet-mirror@%s shows "
                                         "why",
                                         mirror->name)) == 0)
    mirror_save (mirror->name, MIRRORS_REPORT, report);
  json_decref (report);
}

/* ------------------------------------------------------------- the mirror */

/* Sends the last request to the host at LINE, and closes LINE. */
static void
end_line (struct line *line, json_t *result)
{
  line_send (line, result, NULL);
  line_close (line);
}

/* Runs the round with host number I. */
static void
fetch_from (struct round *round, size_t i)
{
  struct line *line = access_connect (round->mirror, i);
  enum round_mode mode;
  json_t *error;

  complain_collect (true);
  mode = sync_receive_hello (line);
  error = complain_take ();
  complain_collect (false);
  if (mode != ROUND_MODES)
    round_run (round, line);
  else {
    json_object_set (round->mirror->catalog, "error", error);
    catalog_save (round->mirror);
  }
  json_decref (error);
  end_line (line, round_result (round));
}

/* Returns the request "end" with only the report. */
static json_t *
report_only (const struct mirror *mirror)
{
  return json_pack ("{s:s, s:o}", "do", "end", "report",
                    catalog_report (mirror));
}

/* A round in which the mirror connects to the hosts. */
struct fetch {
  const struct mirror *mirror;
  size_t host;        /* the one that runs the round */
  uint64_t report_ms; /* when the others get the next report */
};

/* Sends the report to the hosts before END, except fetch->host.  Otherwise they
 * would show old states, and send mails about them.
 */
static void
report_to_others (struct fetch *fetch, size_t end)
{
  bool is_away = false;

  complain_silence (true);
  for (size_t i = 0; i < end; i++)
    if (i != fetch->host) {
      struct line *line = access_connect (fetch->mirror, i);

      is_away |= sync_receive_hello (line) == ROUND_MODES;
      end_line (line, report_only (fetch->mirror));
    }
  complain_silence (false);
  fetch->report_ms = clock_ms () + (is_away ? REPORT_AWAY_MS : REPORT_MS);
}

static void
report_if_due (void *opaque)
{
  struct fetch *fetch = opaque;

  if (clock_ms () >= fetch->report_ms)
    report_to_others (fetch, count_hosts (fetch->mirror));
}

/* Asks each host in turn.  Usually the first one has all volumes, and the other
 * only gets the report.
 */
static json_t *
fetch_all (struct round round)
{
  struct fetch fetch = { .mirror = round.mirror };
  size_t newest = 0, count;

  round.on_checkpoint = report_if_due;
  round.opaque = &fetch;
  for (; fetch.host < count_hosts (round.mirror); fetch.host++) {
    count = json_array_size (round.done);
    fetch_from (&round, fetch.host);
    if (json_array_size (round.done) > count)
      newest = fetch.host;
  }
  report_to_others (&fetch, newest);
  return round_result (&round);
}

/* Runs a round at the mirror, and returns its result.  LINE is that of a host
 * that has connected.  If it is NULL, the mirror connects to the hosts.
 */
static json_t *
run_round (struct mirror *mirror, enum round_mode mode, struct line *line)
{
  int lock = mirror_lock (mirror, mode != ROUND_SCHEDULED);
  struct round round = { .mirror = mirror, .mode = mode };
  json_t *entry, *result;
  size_t i;

  if (lock == -1 && errno == EWOULDBLOCK)
    return report_only (mirror);
  if (lock == -1)
    return json_pack ("{s:s, s:[s]}", "do", "end", "errors",
                      "the files of the mirror cannot be opened.");
  /* A round that was killed has left its progress. */
  catalog_foreach (mirror, i, entry) {
    json_object_del (entry, "left_bytes");
  }
  promote_finish_returns (mirror);
  round.done = json_array ();
  if (line != NULL)
    round_run (&round, line);
  result = line != NULL ? round_result (&round) : fetch_all (round);
  json_decref (round.done);
  close (lock);
  return result;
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
    report_no_connection (mirror);
  return show_result (mirror, mode, result);
}

/* Answers the side that has connected. */
static int
accept_round (struct mirror *mirror)
{
  struct line *line = line_accept ();
  enum round_mode mode;

  if (mirror->catalog == NULL)
    json_decref (serve_mirror (mirror, line, ROUND_SCHEDULED));
  else if ((mode = sync_receive_hello (line)) != ROUND_MODES)
    end_line (line, run_round (mirror, mode, line));
  else
    line_close (line);
  return EXIT_OK;
}

static int
sync_opened (struct mirror *mirror, const struct command_line *line,
             enum round_mode mode)
{
  if (mirror->settings == NULL) {
    complain ("%s: this mirror was removed.  See: duetctl mirror add --help",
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

/* With SCHED_BATCH, a process that wakes up does not preempt another one. */
static void
lower_priority (void)
{
  if (getpriority (PRIO_PROCESS, 0) < NICENESS)
    setpriority (PRIO_PROCESS, 0, NICENESS);
  if (sched_getscheduler (0) == SCHED_OTHER)
    sched_setscheduler (0, SCHED_BATCH, &(struct sched_param){ 0 });
}

static int
sync_named (const struct command_line *line, enum round_mode mode)
{
  struct mirror mirror;
  int status;

  if (!mirror_open (&mirror, line->words[0]))
    return EXIT_REFUSED;
  lower_priority ();
  status = sync_opened (&mirror, line, mode);
  mirror_close (&mirror);
  return status;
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
