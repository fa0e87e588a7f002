/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verify-hosts.c: "duetctl verify --all --hosts" compares the copies of each
 * volume of the pair or cluster, and gives one result.  It runs "duetctl verify
 * VOLUME", which finds the primary on any host.  One volume is compared at a
 * time, because each comparison loads two disks.
 */
#include "base/clock.h"
#include "duetctl/commands.h"
#include "duetctl/host/files.h"
#include "health/overview.h"

struct tally {
  struct strings equal, different, failed;
  uint64_t began_ms, done_bytes, total_bytes;
};

#define SELF tally
SCHEMA_DECLARE (tally);
SCHEMA_STRUCT (tally, OBJECT,
               FIELD_OF (strings, equal, "equal", .always = true),
               FIELD_OF (strings, different, "different", .always = true),
               FIELD_OF (strings, failed, "not_compared", .always = true));
#undef SELF

static void
show_progress (const struct tally *tally, const char *name, size_t number,
               size_t count)
{
  char left[SIZE_TEXT];

  printf ("%s: comparing (%zu of %zu", name, number, count);
  if (tally->done_bytes > 0)
    printf (", about %s left",
            format_time_left (clock_ms () - tally->began_ms, tally->done_bytes,
                              tally->total_bytes - tally->done_bytes, left));
  printf (")\n");
}

/* A verify also succeeds with one copy, which is no comparison. */
static bool
has_two_copies (const char *name)
{
  AUTO (node_status, status) = {};

  run_for_struct (
    WORDS (files_text ("/proc/%d/exe", getpid ()), "status", name, "--json"), 0,
    AS (node_status, &status));
  enum core_state state = status.state.state;

  return status.state.is_connected &&
    (state == STATE_PRIMARY || state == STATE_BACKUP);
}

static int
compare (const struct command_line *line, const char *name)
{
  const char *words[6] = { files_text ("/proc/%d/exe", getpid ()), "verify",
                           name };
  const char *rate = files_text ("--rate=%" PRIu64, line->rate);
  const char *via = files_text ("--peer-via=%s", line->peer_via);
  size_t count = 3;

  if (line->rate != 0)
    words[count++] = rate;
  if (is_given (line, OPTION_PEER_VIA) && line->peer_via != NULL)
    words[count++] = via;
  return run_limited (words,
                      is_given (line, OPTION_JSON) ? RUN_ERRORS : RUN_ALL, 0);
}

static void
show_names (struct strings names, const char *what)
{
  CLEANUP_FREE char *all = lists_join (names, ", ");

  if (names.count > 0)
    printf ("%s: %s\n", what, all);
}

static int
conclude (const struct command_line *line, const struct tally *tally,
          size_t count)
{
  if (commands_needs_text (line, true, AS (tally, tally))) {
    printf ("%zu of %zu volumes have equal copies.\n", tally->equal.count,
            count);
    show_names (tally->different, "The copies differ");
    show_names (tally->failed, "Not compared");
  }
  if (tally->different.count > 0)
    return EXIT_DIFFERENT;
  return tally->equal.count == count ? EXIT_OK : EXIT_REFUSED;
}

int
run_verify_hosts (const struct command_line *line)
{
  char error[CONF_ERROR];
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  AUTO (tally, tally) = { .began_ms = clock_ms () };

  if (!overview_read (&overview, -1, error))
    return fail_with (EXIT_REFUSED, "%s.", error);
  const struct volume_rows rows = overview.list;

  rows_foreach (row, &rows)
    tally.total_bytes += row->facts.used_bytes;
  rows_foreach (row, &rows) {
    if (!is_given (line, OPTION_JSON))
      show_progress (&tally, row->name, (size_t) (row - rows.at) + 1,
                     rows.count);
    int status = compare (line, row->name);

    if (status == EXIT_OK && !has_two_copies (row->name))
      status = EXIT_REFUSED;
    lists_add_text (status == EXIT_OK            ? &tally.equal
                      : status == EXIT_DIFFERENT ? &tally.different
                                                 : &tally.failed,
                    "%s", row->name);
    tally.done_bytes += row->facts.used_bytes;
  }
  return conclude (line, &tally, rows.count);
}
