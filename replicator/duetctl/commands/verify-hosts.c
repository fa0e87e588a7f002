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
#include "health/cluster-view.h"

struct tally {
  json_t *equal, *different, *failed; /* lists of names */
  uint64_t began_ms, done_bytes, total_bytes;
};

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
  json_auto_t *status = run_for_json (
    WORDS (files_text ("/proc/%d/exe", getpid ()), "status", name, "--json"));
  enum core_state state = node_state_of (status).state;

  return node_state_of (status).is_connected &&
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
show_names (const json_t *names, const char *what)
{
  if (json_array_size (names) == 0)
    return;
  printf ("%s: ", what);
  format_names (stdout, names);
  putchar ('\n');
}

static int
conclude (const struct command_line *line, const struct tally *tally)
{
  json_auto_t *result = json_pack ("{s:O, s:O, s:O}", "equal", tally->equal,
                                   "different", tally->different,
                                   "not_compared", tally->failed);
  size_t equal = json_array_size (tally->equal);
  size_t count = equal + json_array_size (tally->different) +
    json_array_size (tally->failed);

  if (commands_needs_text (line, result)) {
    printf ("%zu of %zu volumes have equal copies.\n", equal, count);
    show_names (tally->different, "The copies differ");
    show_names (tally->failed, "Not compared");
  }
  if (json_array_size (tally->different) > 0)
    return EXIT_DIFFERENT;
  return equal == count ? EXIT_OK : EXIT_REFUSED;
}

int
run_verify_hosts (const struct command_line *line)
{
  char error[CONF_ERROR];
  CLEANUP_ROWS struct volume_rows rows = cluster_view_list (-1, error);
  json_auto_t *volumes = rows_json (&rows);
  json_auto_t *equal = json_array (), *different = json_array ();
  json_auto_t *failed = json_array ();
  struct tally tally = { equal, different, failed, .began_ms = clock_ms () };

  if (volumes == NULL)
    return fail_with (EXIT_REFUSED, "%s.", error);
  list_foreach (volume, volumes)
    tally.total_bytes += listed_volume (volume).used_bytes;
  list_foreach (volume, volumes) {
    const char *name = listed_volume (volume).name;

    if (!is_given (line, OPTION_JSON))
      show_progress (&tally, name, volume_i + 1, json_array_size (volumes));
    int status = compare (line, name);

    if (status == EXIT_OK && !has_two_copies (name))
      status = EXIT_REFUSED;
    json_array_append_new (status == EXIT_OK            ? equal
                             : status == EXIT_DIFFERENT ? different
                                                        : failed,
                           text_json (name));
    tally.done_bytes += listed_volume (volume).used_bytes;
  }
  return conclude (line, &tally);
}
