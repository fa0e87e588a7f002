/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verify.c: starts a verify, and shows its progress and result.  The node
 * continues even if this command is interrupted.
 *
 * If two blocks differ and neither fails a checksum, only the user can know
 * which is right.  --repair sends those of the primary.  It follows a snapshot,
 * in which each node keeps its own old content.
 */
#include "duetctl/backup/snapshot.h"
#include "duetctl/commands.h"
#include "duetctl/host/compare.h"
#include "version.h"

#define BEFORE_REPAIR "before-repair."

enum { PROGRESS_MS = 200 };

/* Shows the progress in one line, which is overwritten each time. */
static void
show_comparison (const struct node_verify *verify, bool active)
{
  uint64_t checked = verify->checked_bytes;
  uint64_t total = verify->total_bytes;
  uint64_t speed = verify->bytes_per_second;
  char rest[SIZE_TEXT];

  terminal_clear_line ();
  if (!active || !terminal_is_used ())
    return;
  terminal_show_bar (stdout, "verify", checked, total);
  printf ("of %s, %s/s", SIZE_OF (total), SIZE_OF (speed));
  if (verify->waits)
    printf (", other volumes go first");
  else if (speed > 0 && total > checked)
    printf (", %s left", format_clock ((total - checked) / speed, rest));
  if (!verify->is_of_one_copy)
    printf (", %" PRIu64 " differ", verify->different_blocks);
  fflush (stdout);
}

static void
show_ranges (struct byte_ranges ranges, const char *what)
{
  vector_foreach (range, ranges)
    printf ("%s: %" PRIu64 " bytes at %" PRIu64 "\n", what, range->length,
            range->offset);
}

static void
show_bad_blocks (const struct node_verify *verify)
{
  uint64_t repaired = verify->repaired_blocks;
  uint64_t accepted = verify->accepted_blocks;
  uint64_t lost = verify->lost_blocks;

  if (repaired > 0)
    printf ("%" PRIu64 " damaged %s repaired from the other copy\n", repaired,
            repaired == 1 ? "block was" : "blocks were");
  if (accepted > 0)
    printf ("%" PRIu64 " damaged %s; check the guest's files\n", accepted,
            accepted == 1 ? "block was accepted as it is"
                          : "blocks were accepted as they are");
  if (lost == 0)
    return;
  fflush (stdout);
  complain (
    "%" PRIu64 " %s no good copy, and reads there fail.  %s the data from a "
    "backup, or keep the damaged bytes with: duetctl verify --accept %s",
    lost, lost == 1 ? "block has" : "blocks have",
    verify->is_of_one_copy
      ? "If the volume has a second node, start it and verify again.  "
        "Otherwise restore"
      : "Restore",
    complain_volume ());
}

static void
show_result (const struct node_verify *verify)
{
  uint64_t blocks = verify->different_blocks;
  const char *ended = verify->why_ended;
  bool one_copy = verify->is_of_one_copy;

  show_ranges (verify->differences, "differs");
  show_ranges (verify->lost, "no good copy");
  printf ("%s %s: ", SIZE_OF (verify->checked_bytes),
          one_copy ? "checked" : "compared");
  if (one_copy)
    printf ("this is the only current copy, so nothing was compared\n");
  else if (blocks == 0)
    printf (verify->lost_blocks == 0 ? "both copies are the same\n"
                                     : "the readable blocks are the same\n");
  else if (verify->repairs)
    printf ("%" PRIu64 " %s sent again\n", blocks,
            blocks == 1 ? "block differed and was"
                        : "blocks differed and were");
  else
    printf ("%" PRIu64 " %s; --repair --from=HOST copies those of HOST\n",
            blocks, blocks == 1 ? "block differs" : "blocks differ");
  show_bad_blocks (verify);
  if (ended != NULL)
    complain ("the %s was not completed: %s.",
              one_copy ? "check" : "comparison", ended);
}

bool
verify_has_one_copy (const struct node_state *node)
{
  return node->is_in_charge && node->state != STATE_PRIMARY &&
    !node->is_resyncing;
}

/* Asks the node on PATH to begin.  Returns the exit status. */
static int
begin (const struct command_line *line, const char *path)
{
  int status;
  AUTO (node_status, node) = ask_for_status (path, &status);
  bool accept = is_given (line, OPTION_ACCEPT);
  bool repair = is_given (line, OPTION_REPAIR);

  if (!node.exists)
    return status;
  const struct node_request *request = REQUEST (
    "verify", .repair = repair, .rate = line->rate, .accept = accept,
    .one_copy = !repair && verify_has_one_copy (&node.state));

  if ((accept || request->one_copy) &&
      version_number (node.version) < version_number ("0.9.0"))
    return fail_with (
      EXIT_REFUSED,
      "the node runs an older release, which cannot %s.  Run duetctl "
      "upgrade%s.",
      accept ? "accept damaged blocks" : "verify one copy",
      accept ? "" : ", or wait until both nodes are in sync");
  return ask_to (path, request);
}

/* Compares at the primary on PATH.  Sets *RESULT to the node's report, if
 * there is one.  Returns the exit status.
 */
static int
compare (const struct command_line *line, const char *path,
         struct node_verify *result)
{
  int status;
  bool active = true, json = is_given (line, OPTION_JSON);
  AUTO (node_status, node) = {};

  if ((status = begin (line, path)) != EXIT_OK)
    return status;
  if (!is_given (line, OPTION_ALL))
    progress_watch_interrupt ();
  while (active) {
    node_status_clear (&node);
    run_sleep_ms (PROGRESS_MS);
    if (run_was_interrupted ()) /* only verify --all catches signals */
      ask_quietly (path, REQUEST ("verify", .stop = true), NO_STRUCT);
    node = ask_progress (path, &status);
    if (!node.exists)
      return status;
    if (!node.verify.exists)
      return fail_with (EXIT_REFUSED,
                        "the node was restarted during the comparison.  "
                        "Run the command again.");
    active = node.verify.is_active || node.resync.exists;
    if (!json)
      show_comparison (&node.verify, active);
    progress_check_interrupt (
      ADVICE_FOR ("the nodes continue to compare: duetctl status VOLUME shows "
                  "what they find, duetctl verify --stop VOLUME ends it.",
                  complain_volume ()));
  }

  node_verify_set (result, &node.verify);
  if (result->why_ended != NULL)
    return EXIT_REFUSED;
  return result->different_blocks == 0 && result->lost_blocks == 0
    ? EXIT_OK
    : EXIT_DIFFERENT;
}

/* What --json prints.  The caller owns both members. */
struct outcome {
  struct node_verify verify;
  const char *snapshot; /* NULL, or the one that has the old content */
};

#define SELF outcome
static SCHEMA_STRUCT (outcome, OBJECT, FIELD_INLINE (node_verify, verify),
                      FIELD (snapshot, "snapshot"));
#undef SELF

static void
show_outcome (const struct command_line *line, struct outcome outcome)
{
  if (commands_needs_text (line, outcome.verify.exists, AS (outcome, &outcome)))
    show_result (&outcome.verify);
}

int
run_verify (const struct command_line *line)
{
  AUTO (node_verify, result) = {};
  int status = compare (line, line->socket, &result);

  show_outcome (line, (struct outcome){ result, NULL });
  return status;
}

/* ------------------------------------------------------------------ repair */

static int
create_snapshot (const char *path, char name[CONF_VOLUME])
{
  struct timespec now;
  struct tm utc;

  clock_gettime (CLOCK_REALTIME, &now);
  size_t length = strftime (name, CONF_VOLUME, BEFORE_REPAIR "%Y%m%d-%H%M%S",
                            gmtime_r (&now.tv_sec, &utc));

  snprintf (name + length, CONF_VOLUME - length, ".%03ld",
            now.tv_nsec / 1000000);
  int status = ask_to (path, snapshot_request ("create", name));
  AUTO (snapshot_list, found) = {};

  if (status == EXIT_OK)
    found = snapshot_list (path, name, &status);
  if (found.items.count > 0 &&
      strcmp (found.items.at[0].peer_state, "kept") == 0)
    return EXIT_OK;
  if (found.exists)
    ask_to (path, snapshot_request ("delete", name));
  return fail_with (
    status != EXIT_OK ? status : EXIT_REFUSED,
    "nothing was repaired, because no snapshot can keep the blocks that would "
    "be overwritten.  Check that the copies are in sync, and that both hosts "
    "have space.");
}

static void
show_snapshot (const struct command_line *line, const char *name)
{
  if (!is_given (line, OPTION_JSON))
    printf ("On the other host, the snapshot %s has the old content.  Delete "
            "it when you have checked the guest's data.\n",
            name);
}

int
verify_prepare_resync (const struct command_line *line)
{
  const char *path = line->socket;
  AUTO (node_status, node) = ask_status_quietly (path);
  char snapshot[CONF_VOLUME];

  if (!node.state.is_in_sync || !node.state.is_in_charge)
    return EXIT_OK;
  if (!is_given (line, OPTION_JSON))
    printf (
      "First, both copies are read, and their bad sectors are repaired.\n");
  fflush (stdout);
  const char *name = node.volume_name;
  struct comparison result = compare_copies (
    name[0] != '\0' ? name : "the volume", path, path);

  if (!result.is_complete)
    return fail_with (
      EXIT_REFUSED,
      "nothing was resynced, because the copies were not read to their "
      "end.  Run the command again.");
  if (result.different_blocks == 0)
    return EXIT_OK;
  int status = create_snapshot (path, snapshot);

  if (status == EXIT_OK)
    show_snapshot (line, snapshot);
  return status;
}

/* The node on PATH is the primary, and has the right copy. */
static int
repair_at_primary (const struct command_line *line, const char *path)
{
  char snapshot[CONF_VOLUME];
  AUTO (node_verify, result) = {};
  int status = create_snapshot (path, snapshot);

  if (status != EXIT_OK)
    return status;
  status = compare (line, path, &result);
  bool is_needed = !result.exists || result.different_blocks > 0;

  if (!is_needed)
    ask_to (path, snapshot_request ("delete", snapshot));
  show_outcome (line, (struct outcome){ result, is_needed ? snapshot : NULL });
  if (is_needed)
    show_snapshot (line, snapshot);
  return status;
}

/* The node on PATH has the right copy.  It is the primary during the repair. */
static int
repair_from (const struct command_line *line, const char *path)
{
  int status;
  AUTO (node_status, node) = ask_for_status (path, &status);
  struct node_state state = node.state;

  if (!node.exists)
    return status;
  if (!state.is_in_sync || state.is_verifying)
    return fail_with (
      EXIT_REFUSED,
      state.is_verifying
        ? "nothing was repaired, because a comparison runs.  Wait for its end, "
          "or run: duetctl verify --stop %s"
        : "nothing was repaired, because the copies are not in sync.  Wait for "
          "that: duetctl wait insync %s",
      complain_volume ());
  if (!state.is_in_charge &&
      (status = switchover_here (path, &state)) != EXIT_OK)
    return status;
  status = repair_at_primary (line, path);
  if (state.peer_is_in_charge)
    switchover_ask (path, "peer", false, NULL);
  return status;
}

static int
repair_from_peer (const struct command_line *line, const char *host)
{
  CLEANUP_CONF struct volume_conf *conf = line->peer_via != NULL
    ? volume_read_conf (line->volume)
    : NULL;
  const struct conf_node *node = conf != NULL ? volume_find_node (conf, host)
                                              : NULL;

  if (node == NULL)
    return fail_with (
      EXIT_REFUSED,
      "the node on %s cannot be reached from here.  Run the command there.",
      host);
  CLEANUP_FREE char *path = find_node_on (line->volume, conf, node);

  return path != NULL ? repair_from (line, path) : EXIT_UNREACHABLE;
}

int
run_verify_repair (const struct command_line *line)
{
  const char *from = line->options[OPTION_FROM];
  int status;
  AUTO (node_status, node) = ask_for_status (line->socket, &status);
  const char *here = node.name;
  const char *there = node.peer.name;

  if (!node.exists)
    return status;
  /* Nodes that were started by hand on one machine can have the same name. */
  bool is_here = from != NULL && names_is_host (from, here);
  bool is_there = from != NULL && names_is_host (from, there);

  if (from != NULL && (strcmp (from, "this") == 0 || (is_here && !is_there)))
    return repair_from (line, line->socket);
  if (is_there && !is_here)
    return repair_from_peer (line, there);
  return fail_with (
    EXIT_USAGE,
    "--repair overwrites blocks of one copy, and duet cannot know "
    "which copy is right.  Name the host with the right one: --from=%s "
    "or --from=%s, or --from=this on that host.  See \"Repair a "
    "difference\" in docs/problems.md.",
    here[0] != '\0' ? here : "HOST", there[0] != '\0' ? there : "PEER");
}
