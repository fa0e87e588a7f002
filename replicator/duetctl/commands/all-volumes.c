/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * all-volumes.c: take, switchover, discard and verify with --all.  Each command
 * handles the volumes of this machine in the order of their names.  It prints a
 * result for each volume, and continues after a failure.
 */
#include <time.h>

#include "duetctl/commands.h"
#include "duetctl/host/gate-facts.h"
#include "duetctl/host/location.h"
#include "duetctl/mirror/mirror.h"
#include "duetctl/monitor/monitor.h"

/* The volume that a step works on. */
struct target {
  const struct command_line *line;
  const struct volume *volume;
  char host[CONF_HOST]; /* the name of this machine */
  char *socket;         /* NULL: this machine is not a node of the volume */
  /* For discard: the volumes whose loss was shown to the user. */
  struct strings *shown;
  bool *is_skipped; /* the result of the step */
};

static int
skip (const struct target *target, const char *why)
{
  printf ("%s: skipped: %s\n", target->volume->name, why);
  *target->is_skipped = true;
  return EXIT_OK;
}

/* Returns the status of the volume's node.  Otherwise reports why there is
 * none, and sets *STATUS to the result of the step.
 */
static struct node_status
need_node (const struct target *target, int *status)
{
  if (target->socket != NULL)
    return ask_for_status (target->socket, status);
  *status = skip (target, "this host has no node of it");
  return node_status_none ();
}

/* Calls STEP for each volume.  Returns the exit status of the first step that
 * has failed, or EXIT_OK.
 */
static int
for_each_volume (struct target *target, int (*step) (const struct target *))
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  int first = EXIT_OK;
  size_t failed = 0;

  if (!volumes_list (&volumes))
    return EXIT_REFUSED;
  outcome_note (false);
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *volume = &volumes.list[i];
    int status = EXIT_REFUSED;
    bool is_skipped = false;

    target->volume = volume;
    target->is_skipped = &is_skipped;
    complain_about (volume->name);
    if (volume->conf == NULL)
      complain ("%s", volume->error);
    else {
      target->socket = conf_this_node (volume->conf, target->host) != -1
        ? volume_control (volume->name, volume->conf)
        : NULL;
      status = step (target);
      free (target->socket);
    }
    complain_about (NULL);
    fflush (stdout);
    target->is_skipped = NULL;
    outcome_note (!is_skipped);
    failed += status != EXIT_OK;
    first = first != EXIT_OK ? first : status;
  }
  if (failed > 0)
    complain ("%s has failed for %zu of %zu volumes.",
              target->line->command->name, failed, volumes.count);
  else if (volumes.count == 0)
    printf ("There is no volume here.\n");
  return first;
}

/* -------------------------------------------------------------------- take */

static bool
needs_no_take (const struct volume_conf *conf, const struct node_status *node)
{
  return (node->state.is_ready || node->state.peer_is_in_charge) &&
    take_is_held_here (conf, node);
}

static int
take_one (const struct target *target)
{
  struct command_line line = *target->line;
  const struct volume_conf *conf = target->volume->conf;
  CLEANUP_LOCATION struct location location = location_find (
    target->volume->name);
  AUTO (node_status, node) = {};
  CLEANUP_FREE char *socket = location_choose (&location, &node);
  int status = EXIT_OK;

  if (!take_is_exclusive (conf, &node))
    return skip (target, "it does not have clients=one");
  if (needs_no_take (conf, &node))
    present_confirm (socket, &node, &status);
  if (status != EXIT_OK)
    return status;
  if (needs_no_take (conf, &node))
    return skip (target, "this host is the holder already");
  complain_about (NULL); /* run_take names the volume itself */
  line.words[0] = target->volume->name;
  return run_take (&line);
}

int
run_take_all (const struct command_line *line)
{
  return for_each_volume (&(struct target){ .line = line }, take_one);
}

/* -------------------------------------------------------------- switchover */

/* Is the node that TO names the only one that serves? */
static bool
serves_already (const struct node_status *node, const char *to)
{
  bool here = node->state.is_ready;

  return here != node->state.peer_is_in_charge &&
    strcmp (to, here ? "this" : "peer") == 0;
}

static int
skip_server (const struct target *target, const char *to)
{
  return skip (target,
               strcmp (to, "this") == 0 ? "this node serves already"
                                        : "the peer serves already");
}

/* NODE is the status from before the command. */
static int
switch_to (const struct target *target, const char *to,
           const struct node_status *node)
{
  AUTO (node_done, done) = {};
  struct node_result result = switchover_ask (
    target->socket, to, is_given (target->line, OPTION_END_PLAIN), &done);

  if (result.reason == REASON_NO_PRIMARY)
    return skip (target, "no node is primary yet");
  int status = ask_check_answer (result);

  if (status == EXIT_OK && serves_already (node, to))
    return skip_server (target, to);
  if (status == EXIT_OK)
    printf ("%s: this node is %s now\n", target->volume->name,
            format_or_dash (done.status.state_name));
  return status;
}

static int
switch_one (const struct target *target)
{
  const char *to = target->line->options[OPTION_TO];
  int status;
  AUTO (node_status, node) = need_node (target, &status);

  if (!node.exists)
    return status;
  /* With the default of a single volume, "other", this host would become
   * primary for the volumes that the other host serves.
   */
  to = switchover_target (to != NULL ? to : "peer", &node);
  if (to == NULL)
    return EXIT_USAGE;
  /* Nodes in sync always get the command, because their roles may be about to
   * change.  Other nodes would refuse it.
   */
  if (!serves_already (&node, to) || node.state.is_in_sync)
    return switch_to (target, to, &node);
  present_confirm (target->socket, &node, &status);
  if (!node.exists)
    return status;
  return serves_already (&node, to) ? skip_server (target, to)
                                    : switch_to (target, to, &node);
}

int
run_switchover_all (const struct command_line *line)
{
  return for_each_volume (&(struct target){ .line = line }, switch_one);
}

/* ----------------------------------------------------------------- discard */

/* Returns why the diverged copy of the node with STATUS must stay, or NULL.
 * After a split brain, each host may have the newer copy of some volumes.
 */
static const char *
discard_refusal (const struct node_status *status)
{
  switch (gate_facts_ask_discard (&status->state)) {
  case GATE_OPEN: return NULL;
  case GATE_IN_USE:
    return "clients use this copy.  Stop them, or discard the peer's copy";
  default:
    return "the peer is not connected.  Start the peer, or repair the link";
  }
}

/* Shows what the volume would lose.  discard_one reports any error. */
static int
show_one (const struct target *target)
{
  AUTO (node_status, node) = volume_ask_status (target->volume->name,
                                                target->volume->conf);
  uint64_t since = node.diverged.since_s;
  char when[SIZE_TEXT];

  if (discard_refusal (&node) == NULL) {
    printf ("%s: would lose at most %s, written since %s\n",
            target->volume->name, SIZE_OF (node.diverged.dirty_bytes),
            since != 0 ? format_date (since, when) : "an unknown time");
    lists_add_text (target->shown, "%s", target->volume->name);
  }
  return EXIT_OK;
}

static int
discard_one (const struct target *target)
{
  int status;
  AUTO (node_status, node) = need_node (target, &status);
  const char *name = target->volume->name, *why = discard_refusal (&node);

  if (!node.exists)
    return status;
  if (node.state.state != STATE_DIVERGED && !node.state.has_diverged)
    return skip (target, "it has not diverged");
  if (why == NULL && target->shown != NULL &&
      !lists_has_text (*target->shown, name))
    why = "its state has changed meanwhile.  Run the command again";
  if (why != NULL)
    return fail_with (EXIT_REFUSED, "not discarded: %s.", why);
  status = ask_to (target->socket, REQUEST ("discard"));
  if (status == EXIT_OK)
    printf ("%s: discarded, with at most %s of writes; the peer resyncs it\n",
            name, SIZE_OF (node.diverged.dirty_bytes));
  return status;
}

int
run_discard_all (const struct command_line *line)
{
  AUTO (strings, shown) = {};
  struct target target = { .line = line,
                           .shown = is_given (line, OPTION_YES) ? NULL
                                                                : &shown };

  if (target.shown != NULL)
    for_each_volume (&target, show_one);
  if (shown.count > 0 &&
      !terminal_confirm ("Discard these copies of this host?"))
    return fail_with (EXIT_REFUSED, "nothing was changed.");
  return for_each_volume (&target, discard_one);
}

/* ------------------------------------------------------------------ verify */

enum { RECENT_S = 14 * 24 * 3600 };

static bool
is_recent (uint64_t time_s)
{
  uint64_t now_s = (uint64_t) time (NULL);

  return time_s <= now_s && now_s - time_s < RECENT_S;
}

/* Returns why this host need not compare the volume of NODE, or NULL. */
static const char *
verify_skip_reason (const struct target *target, const struct node_status *node)
{
  if (node->state.peer_is_in_charge || node->state.state == STATE_BACKUP)
    return "this node is not primary";
  if (is_given (target->line, OPTION_SCHEDULED) &&
      is_recent (host_check_compared_s (target->volume, node->compared.time_s)))
    return "it was compared or created in the last 14 days";
  return NULL;
}

static int
verify_target (const struct target *target, const char *doing)
{
  struct command_line line = *target->line;

  printf ("%s: %s\n", target->volume->name, doing);
  fflush (stdout);
  line.socket = target->socket;
  int status = run_verify (&line);

  /* duetctl monitor finds differences and bad blocks in the node's status. */
  return is_given (&line, OPTION_SCHEDULED) &&
      (status == EXIT_DIFFERENT || run_was_interrupted ())
    ? EXIT_OK
    : status;
}

/* A volume with two nodes also needs a comparison, so the monthly verify fails
 * and is repeated.  But it reads the only copy just once.
 */
static int
check_one_copy (const struct target *target)
{
  const struct volume *volume = target->volume;
  bool is_scheduled = is_given (target->line, OPTION_SCHEDULED);
  int status;

  if (is_scheduled && is_recent (host_check_one_copy_s (volume)))
    status = skip (target, "its only copy was checked in the last 14 days");
  else {
    status = verify_target (target, "checking the only copy");
    if (is_scheduled && status == EXIT_OK && !run_was_interrupted ())
      host_check_record_one_copy (volume);
  }
  if (status != EXIT_OK || volume->conf->node_count == 1 ||
      run_was_interrupted ())
    return status;
  return fail_with (
    EXIT_REFUSED,
    "%s: the copies were not compared, because they are not in sync.  "
    "See: duetctl status %s",
    volume->name, volume->name);
}

static int
verify_one (const struct target *target)
{
  const char *why;
  AUTO (node_status, node) = {};
  int status;

  if (run_was_interrupted ())
    return skip (target, "the command was interrupted");
  if (target->socket == NULL)
    return skip (target, "this host has no node of it");
  if (host_check_is_disabled (target->volume))
    return skip (target, "its node is disabled");
  node = ask_for_status (target->socket, &status);
  if (!node.exists)
    return status;
  why = verify_skip_reason (target, &node);
  if (why != NULL)
    status = skip (target, why);
  else if (verify_has_one_copy (&node.state))
    status = check_one_copy (target);
  else
    status = verify_target (target, "comparing");
  if (why != NULL || is_given (target->line, OPTION_SCHEDULED))
    host_check_record_verify (target->volume, status != EXIT_OK);
  return status;
}

int
run_verify_all (const struct command_line *line)
{
  int status, of_mirrors;

  run_catch_signals ();
  status = for_each_volume (&(struct target){ .line = line }, verify_one);
  of_mirrors = mirror_verify_all (is_given (line, OPTION_SCHEDULED));
  /* duetctl monitor finds damaged states in the mirror's report. */
  if (of_mirrors == EXIT_DIFFERENT && is_given (line, OPTION_SCHEDULED))
    of_mirrors = EXIT_OK;
  return status != EXIT_OK ? status : of_mirrors;
}
