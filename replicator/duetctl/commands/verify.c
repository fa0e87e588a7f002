/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verify.c: starts a comparison of both copies, and shows its progress and
 * result.  The node continues even if this command is interrupted.
 */
#include "duetctl/commands.h"

enum { PROGRESS_MS = 200 };

/* Shows the progress in one line, which is overwritten each time. */
static void
show_comparison (const json_t *verify, bool active)
{
  uint64_t checked = number_at (verify, "checked_bytes");
  uint64_t total = number_at (verify, "total_bytes");
  uint64_t speed = number_at (verify, "bytes_per_second");
  char rest[SIZE_TEXT];

  terminal_clear_line ();
  if (!active || !terminal_is_used ())
    return;
  terminal_show_bar (stdout, "verify", checked, total);
  printf ("of %s, %s/s", SIZE_OF (total), SIZE_OF (speed));
  if (is_true (verify, "waiting"))
    printf (", other volumes go first");
  else if (speed > 0 && total > checked)
    printf (", %s left", format_clock ((total - checked) / speed, rest));
  printf (", %" PRIu64 " differ", number_at (verify, "different_blocks"));
  fflush (stdout);
}

static void
show_result (const json_t *verify)
{
  const json_t *list = json_object_get (verify, "differences");
  uint64_t blocks = number_at (verify, "different_blocks");
  const char *ended = string_at (verify, "ended");

  list_foreach (range, list)
    printf ("differs: %" PRIu64 " bytes at %" PRIu64 "\n",
            list_number_at (range, 1), list_number_at (range, 0));
  printf ("%s compared: ", SIZE_AT (verify, "checked_bytes"));
  if (blocks == 0)
    printf ("both copies are the same\n");
  else if (is_true (verify, "repair"))
    printf ("%" PRIu64 " %s sent again\n", blocks,
            blocks == 1 ? "block differed and was"
                        : "blocks differed and were");
  else
    printf ("%" PRIu64 " %s; --repair sends the primary's data\n", blocks,
            blocks == 1 ? "block differs" : "blocks differ");
  if (ended != NULL)
    complain ("the comparison was not completed: %s.", ended);
}

int
run_verify (const struct command_line *line)
{
  const char *path = line->socket;
  int status;
  bool active = true, json = is_given (line, OPTION_JSON);
  json_t *request = json_pack ("{s:s, s:b, s:I}", "command", "verify", "repair",
                               is_given (line, OPTION_REPAIR), "rate",
                               (json_int_t) line->rate);
  json_auto_t *answer = ask_and_check (path, request, &status);

  if (answer == NULL)
    return status;
  if (!is_given (line, OPTION_ALL))
    progress_watch_interrupt ();
  while (active) {
    json_decref (answer);
    run_sleep_ms (PROGRESS_MS);
    if (run_was_interrupted ()) /* only verify --all catches signals */
      json_decref (ask_quietly (
        path, json_pack ("{s:s, s:b}", "command", "verify", "stop", 1)));
    answer = ask_progress (path, &status);
    if (answer == NULL)
      return status;

    const json_t *verify = json_object_get (answer, "verify");
    if (!node_details_comparison (answer).exists)
      return fail_with (EXIT_REFUSED,
                        "the node was restarted during the comparison.  "
                        "Run the command again.");
    active = node_details_comparison (answer).is_active ||
      node_details_of (answer).has_resync;
    if (!json)
      show_comparison (verify, active);
    progress_check_interrupt (
      "the nodes continue to compare: duetctl status shows what they find, "
      "duetctl verify --stop ends it.");
  }

  json_t *verify = json_object_get (answer, "verify");
  if (commands_needs_text (line, verify))
    show_result (verify);
  if (node_details_comparison (answer).is_cancelled)
    return EXIT_REFUSED;
  return node_details_comparison (answer).different_blocks == 0
    ? EXIT_OK
    : EXIT_DIFFERENT;
}
