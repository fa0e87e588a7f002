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
  json_t *shown;
};

static int
skip (const struct target *target, const char *why)
{
  printf ("%s: skipped: %s\n", target->volume->name, why);
  return EXIT_OK;
}

/* Returns the status of the volume's node.  Otherwise reports why there is
 * none, and sets *STATUS to the result of the step.
 */
static json_t *
need_node (const struct target *target, int *status)
{
  if (target->socket != NULL)
    return ask_for_status (target->socket, status);
  *status = skip (target, "this host has no node of it");
  return NULL;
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
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *volume = &volumes.list[i];
    int status = EXIT_REFUSED;

    target->volume = volume;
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
needs_no_take (const struct volume_conf *conf, const json_t *node)
{
  AUTO (node_status, status) = node_status_take (json_incref ((json_t *) node));

  return (node_state_of (node).is_ready ||
          node_state_of (node).peer_is_in_charge) &&
    take_is_held_here (conf, &status);
}

static int
take_one (const struct target *target)
{
  struct command_line line = *target->line;
  const struct volume_conf *conf = target->volume->conf;
  CLEANUP_LOCATION struct location location = location_find (
    target->volume->name);
  json_auto_t *node = NULL;
  CLEANUP_FREE char *socket = location_choose (&location, &node);
  AUTO (node_status, first) = node_status_take (json_incref (node));
  int status = EXIT_OK;

  if (!take_is_exclusive (conf, &first))
    return skip (target, "it does not have clients=one");
  if (needs_no_take (conf, node))
    node = present_confirm (socket, node, &status);
  if (status != EXIT_OK)
    return status;
  if (needs_no_take (conf, node))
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
serves_already (const json_t *node, const char *to)
{
  bool here = node_state_of (node).is_ready;

  return here != node_state_of (node).peer_is_in_charge &&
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
switch_to (const struct target *target, const char *to, const json_t *node)
{
  int status;
  json_auto_t *answer = switchover_ask (
    target->socket, to, is_given (target->line, OPTION_END_PLAIN));

  if (format_has_reason (answer, REASON_NO_PRIMARY))
    return skip (target, "no node is primary yet");
  answer = ask_check_answer (answer, &status);
  if (answer != NULL && serves_already (node, to))
    return skip_server (target, to);
  if (answer != NULL)
    printf ("%s: this node is %s now\n", target->volume->name,
            format_get_text (json_object_get (answer, "status"), "state"));
  return status;
}

static int
switch_one (const struct target *target)
{
  const char *to = target->line->options[OPTION_TO];
  int status;
  json_auto_t *node = need_node (target, &status);

  if (node == NULL)
    return status;
  /* With the default of a single volume, "other", this host would become
   * primary for the volumes that the other host serves.
   */
  to = switchover_target (to != NULL ? to : "peer", node);
  if (to == NULL)
    return EXIT_USAGE;
  /* Nodes in sync always get the command, because their roles may be about to
   * change.  Other nodes would refuse it.
   */
  if (!serves_already (node, to) || node_state_of (node).is_in_sync)
    return switch_to (target, to, node);
  node = present_confirm (target->socket, node, &status);
  if (node == NULL)
    return status;
  return serves_already (node, to) ? skip_server (target, to)
                                   : switch_to (target, to, node);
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
discard_refusal (const json_t *status)
{
  struct node_state node = node_state_of (status);

  switch (gate_facts_ask_discard (&node)) {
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
  json_auto_t *node = volume_ask_status (target->volume->name,
                                         target->volume->conf);
  const json_t *diverged = json_object_get (node, "diverged");
  uint64_t since = number_at (diverged, "since");
  char when[SIZE_TEXT];

  if (discard_refusal (node) == NULL) {
    printf ("%s: would lose at most %s, written since %s\n",
            target->volume->name, SIZE_AT (diverged, "dirty_bytes"),
            since != 0 ? format_date (since, when) : "an unknown time");
    json_object_set_new (target->shown, target->volume->name, json_true ());
  }
  return EXIT_OK;
}

static int
discard_one (const struct target *target)
{
  int status;
  json_auto_t *node = need_node (target, &status);
  const json_t *diverged = json_object_get (node, "diverged");
  const char *name = target->volume->name, *why = discard_refusal (node);

  if (node == NULL)
    return status;
  if (node_state_of (node).state != STATE_DIVERGED &&
      !node_state_of (node).has_diverged)
    return skip (target, "it has not diverged");
  if (why == NULL && target->shown != NULL && !is_true (target->shown, name))
    why = "its state has changed meanwhile.  Run the command again";
  if (why != NULL)
    return fail_with (EXIT_REFUSED, "not discarded: %s.", why);
  status = ask_to (target->socket, json_pack ("{s:s}", "command", "discard"));
  if (status == EXIT_OK)
    printf ("%s: discarded, with at most %s of writes; the peer resyncs it\n",
            name, SIZE_AT (diverged, "dirty_bytes"));
  return status;
}

int
run_discard_all (const struct command_line *line)
{
  json_auto_t *shown = is_given (line, OPTION_YES) ? NULL : json_object ();
  struct target target = { .line = line, .shown = shown };

  if (shown != NULL)
    for_each_volume (&target, show_one);
  if (json_object_size (shown) > 0 &&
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
verify_skip_reason (const struct target *target, const json_t *node)
{
  if (node_state_of (node).peer_is_in_charge ||
      node_state_of (node).state == STATE_BACKUP)
    return "this node is not primary";
  if (is_given (target->line, OPTION_SCHEDULED) &&
      is_recent (host_check_compared_s (target->volume,
                                        node_details_comparison (node).time_s)))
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
  json_auto_t *node = NULL;
  int status;

  if (run_was_interrupted ())
    return skip (target, "the command was interrupted");
  if (target->socket == NULL)
    return skip (target, "this host has no node of it");
  if (host_check_is_disabled (target->volume))
    return skip (target, "its node is disabled");
  node = ask_for_status (target->socket, &status);
  if (node == NULL)
    return status;
  why = verify_skip_reason (target, node);
  if (why != NULL)
    status = skip (target, why);
  else if (verify_has_one_copy (
             &(struct node_state[]){ node_state_of (node) }[0]))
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
