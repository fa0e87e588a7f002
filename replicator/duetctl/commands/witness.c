/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * witness.c: the commands that show, add, replace and remove the witness.  They
 * prepare a new pair.conf.  apply.c stores that file, moves the volumes, and
 * then removes the instance that is no longer used.
 */
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "duetctl/witness/health.h"
#include "duetctl/apply/apply.h"
#include "duetctl/witness/witness.h"

static const char risk[] = "If a host loses its network, it continues to "
                           "write, and a takeover loses these writes.";

/* --------------------------------------------------------------- commands */

struct move {
  struct apply apply;
  const char *destination; /* NULL: the witness is removed */
  bool only_adds, needs_instance;
};

static bool
read_current (const struct volume_conf *pair, struct instance *instance)
{
  return instance_read (conf_value (pair, "etcd-ca"), instance);
}

static int
load (struct change *change)
{
  struct move *move = change->context;

  if (!apply_load (&move->apply, move->apply.line->peer_via))
    return EXIT_REFUSED;
  if (change->request.is_cluster)
    return fail_with (
      EXIT_REFUSED,
      "a cluster runs etcd on its own hosts, and needs no "
      "witness.  To repair that etcd, run: duetctl host repair");
  apply_add_hosts (&move->apply);
  return EXIT_OK;
}

static int
preview (struct change *change)
{
  struct move *move = change->context;
  struct apply *apply = &move->apply;
  const char *url = conf_value (apply->pair, "etcd");
  struct instance current;
  /* Then the command was interrupted, or the witness has lost its data. */
  bool is_same = move->destination != NULL &&
    read_current (apply->pair, &current) &&
    strcmp (current.destination, move->destination) == 0;
  bool runs = false;

  if (move->only_adds && url != NULL && !is_same)
    return fail_with (EXIT_REFUSED,
                      "the pair already uses the etcd at %s.  To change that, "
                      "run: duetctl witness replace %s",
                      url, move->destination);
  if (is_same && !instance_start (&current, &runs))
    return EXIT_UNREACHABLE;
  /* A new instance is safe whatever has happened to the current one. */
  move->needs_instance = move->destination != NULL &&
    (!runs || change->plan.needs_witness || !health_check_pair (apply));
  if (!move->needs_instance)
    return instance_use (apply, is_same ? &current : NULL)
      ? apply_preview (apply, apply->line)
      : EXIT_REFUSED;
  if (!step_survey (apply, NULL) || !preview_check_connected (apply))
    return apply->peer_is_lost ? EXIT_UNREACHABLE : EXIT_REFUSED;
  printf (
    "%s becomes the witness.  Clients wait while the nodes of each volume "
    "restart.\n",
    move->destination);
  return is_given (apply->line, OPTION_YES) || terminal_agree ("Continue?")
    ? EXIT_OK
    : EXIT_REFUSED;
}

/* The user has agreed to the witness, but not to an edit of pair.conf that is
 * not applied yet, or to the loss of a copy.
 */
static int
preview_rest (struct apply *apply)
{
  const struct facts *facts = &apply->change->facts;
  struct command_line agreed = { .options[OPTION_YES] = "" };
  int status = apply_check (apply);
  AUTO (flags, single) = {};

  preview_add_single_copies (apply, &single);
  bool asks = single.count > 0;

  for (size_t i = 1; i < facts->count; i++)
    asks |= facts->machines[i].conf != facts->machines[0].conf;
  return status == EXIT_OK ? apply_preview (apply, asks ? apply->line : &agreed)
                           : status;
}

static int
work (struct change *change, size_t machine)
{
  struct move *move = change->context;
  struct apply *apply = &move->apply;
  struct instance instance = { .path = "" };
  int status = EXIT_REFUSED;

  (void) machine;
  if (!move->needs_instance)
    return apply_execute (apply);
  /* The monitor reports the retired host until the witness has a new key. */
  if (facts_revoke_at_witness (change, move->destination) &&
      instance_remove_unused (apply, true) &&
      instance_install (apply, move->destination, &instance) &&
      instance_use (apply, &instance))
    status = preview_rest (apply);
  if (status == EXIT_OK)
    status = apply_execute (apply);
  if (instance.path[0] != '\0' && !instance_undo (apply, instance.id))
    task_finish_later ();
  return status;
}

static int
move_witness (const struct command_line *line, const char *destination,
              bool only_adds)
{
  static const struct change_hooks hooks = { load,
                                             preview,
                                             { [STEP_WORK] = work } };
  struct change change = { .request.kind = REQUEST_WITNESS, .hooks = &hooks };
  struct move move = { { .change = &change }, destination, only_adds, false };
  int status;

  change.context = &move;
  status = apply_change (&move.apply, line);
  if (status == EXIT_OK && destination != NULL)
    printf ("The witness is %s.\n", destination);
  else if (status == EXIT_OK)
    printf ("The pair has no witness.  %s\n", risk);
  return status;
}

int
run_witness_add (const struct command_line *line)
{
  return move_witness (line, line->words[0], true);
}

int
run_witness_replace (const struct command_line *line)
{
  return move_witness (line, line->words[0], false);
}

int
run_witness_remove (const struct command_line *line)
{
  return move_witness (line, NULL, false);
}

int
witness_renew (const char *peer_via)
{
  struct command_line line = { .peer_via = peer_via,
                               .options[OPTION_YES] = "" };
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  struct instance current;

  if (!read_current (pair, &current) ||
      move_witness (&line, current.destination, false) == EXIT_OK)
    return EXIT_OK;
  return fail_with (EXIT_REFUSED,
                    "the retired host still has the key of the witness.  Run: "
                    "duetctl witness replace %s",
                    current.destination);
}

static int
show_cluster (const struct volume_conf *pair)
{
  CLEANUP_FREE char *urls = instance_get_urls (pair);
  struct instance current;

  printf ("A cluster needs no witness.  Its etcd runs on");
  for (int i = 0; i < pair->node_count; i++) {
    CLEANUP_FREE char *own = instance_select_urls (urls, &pair->nodes[i]);

    if (own != NULL)
      printf (" %s", pair->nodes[i].name);
  }
  if (read_current (pair, &current))
    printf (", as duet-witness-%s.service", current.id);
  printf (".\n");
  if (!health_check_host (pair))
    return fail_with (EXIT_UNREACHABLE,
                      "start the hosts that are down.  If all hosts run, "
                      "repair etcd: duetctl host repair");
  printf ("etcd answers at %s.\n", urls);
  return EXIT_OK;
}

int
run_witness_show (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  struct instance current;
  int status = EXIT_OK;

  (void) line;
  if (pair == NULL)
    return EXIT_REFUSED;
  if (conf_is_cluster (pair))
    return show_cluster (pair);
  if (read_current (pair, &current))
    printf ("The witness is duet-witness-%s.service on %s.\n", current.id,
            current.destination);
  if (conf_find (pair, "etcd") == NULL)
    printf ("The pair has no witness.  %s\nTo add one, run: duetctl witness "
            "add root@HOST\n",
            risk);
  else if (health_check_host (pair))
    printf ("etcd answers at %s.\n", conf_value (pair, "etcd"));
  else
    status = EXIT_UNREACHABLE;
  if (status != EXIT_OK && read_current (pair, &current))
    complain ("to repair the witness, run: duetctl witness replace %s",
              current.destination);
  return status;
}
