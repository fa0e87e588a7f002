/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * apply.c: the command "duetctl apply", and its continuation by duet-finish.
 */
#include "duetctl/apply/apply.h"
#include "duetctl/cluster/etcd-move.h"
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "duetctl/witness/witness.h"

enum { PORTS_S = 5 };

static bool
has_new_addresses (const struct apply *apply)
{
  vector_foreach (volume, apply->hosts[0].survey.volumes)
    if (survey_changes (volume, "peer=") || survey_changes (volume, "listen="))
      return true;
  return false;
}

int
apply_preview (struct apply *apply, const struct command_line *line)
{
  int status = apply_check (apply);
  bool any;

  if (status != EXIT_OK)
    return status;
  if (has_new_addresses (apply) &&
      !change_check_ports (apply->change, apply->pair, PORTS_S))
    return EXIT_REFUSED;
  any = preview_show_retired (apply->change);
  any |= preview_show (apply);
  apply->has_empty_plan = !any && apply->hosts[0].survey.files.count == 0;
  if (any && !is_given (line, OPTION_YES) &&
      !terminal_agree ("Apply this plan?"))
    return EXIT_REFUSED;
  preview_add_single_copies (apply, &apply->confirmed);
  return EXIT_OK;
}

/* ---------------------------------------------------------- the task file */

static int
execute (struct change *change, size_t machine)
{
  struct apply *apply = change->context;

  (void) machine;
  /* Nobody was asked, so the survey is fresh.  A volume that was created since
   * has got the right settings, because all hosts have them.
   */
  return apply->has_empty_plan ? apply_execute_checked (apply)
                               : apply_execute (apply);
}

/* Is TEXT, which may be NULL, the present pair.conf? */
static bool
has_pair (const struct apply *apply, const char *text)
{
  return text != NULL &&
    strcmp (lists_get (apply->files, apply->pair->path), text) == 0;
}

/* Loads the command that has written the task of KIND.  Returns EXIT_NO_VOLUME
 * if that command has ended meanwhile.
 */
static int
load_task (struct apply *apply, enum task_kind kind)
{
  AUTO (apply_task, task) = apply_read_task (kind);

  if (!task.exists)
    return EXIT_NO_VOLUME;
  if (!apply_load (apply, NULL))
    return EXIT_REFUSED;
  apply_task_clear (&apply->task);
  apply->task = task;
  task = (struct apply_task){};
  apply->key_name = apply->task.key_name;
  apply->peer_via = apply->task.peer_via;
  apply->volume = apply->task.volume;
  apply->setting = apply->task.setting;
  /* The command may have been killed before it stored its new pair.conf. */
  if (has_pair (apply, apply->task.old_pair) &&
      !apply_use_pair (apply, apply->task.pair))
    return EXIT_REFUSED;
  if (kind == TASK_APPLY && !has_pair (apply, apply->task.pair))
    return fail_with (
      EXIT_REFUSED,
      "%s has changed since its plan was confirmed.  Run duetctl apply.",
      apply->pair->path);
  apply_add_hosts (apply);
  return EXIT_OK;
}

static bool
has_volume (const struct apply *apply)
{
  apply_foreach (host, apply)
    if (survey_volume (&host->survey, apply->volume)->exists)
      return true;
  return false;
}

/* The task of "duetctl set" ends with the name of its volume. */
static int
continue_task (struct change *change, size_t machine)
{
  struct apply *apply = change->context;

  if (apply->volume == NULL)
    return execute (change, machine);
  if (!step_survey (apply, NULL))
    return apply->peer_is_lost ? EXIT_UNREACHABLE : EXIT_REFUSED;
  if (has_volume (apply))
    return execute (change, machine);
  printf ("%s was deleted or renamed before it had got %s.  After a rename, "
          "set that again.\n",
          apply->volume, apply->setting);
  task_end (PAIR_NAME, TASK_APPLY);
  return EXIT_OK;
}

static int
load_apply_task (struct change *change)
{
  return load_task (change->context, TASK_APPLY);
}

static int
load_witness_task (struct change *change)
{
  return load_task (change->context, TASK_WITNESS);
}

/* Removes the witness of the task, unless the pair has begun to use it. */
static int
undo_witness (struct change *change, size_t machine)
{
  struct apply *apply = change->context;

  (void) machine;
  return instance_undo (apply, apply->task.witness) ? EXIT_OK : EXIT_REFUSED;
}

static int
resume (const struct change_hooks *hooks)
{
  struct change change = { .request.kind = REQUEST_RESUME, .hooks = hooks };
  struct apply apply = { .change = &change, .leave_etcd = etcd_move_key };
  int status;

  change.context = &apply;
  status = change_hosts (&change);
  apply_clear (&apply);
  return status == EXIT_NO_VOLUME ? EXIT_OK : status;
}

int
apply_finish (const char *name)
{
  (void) name;
  return resume (&(struct change_hooks){ .load = load_apply_task,
                                         .steps[STEP_WORK] = continue_task });
}

int
apply_finish_witness (const char *name)
{
  (void) name;
  return resume (&(struct change_hooks){ .load = load_witness_task,
                                         .steps[STEP_WORK] = undo_witness });
}

/* ------------------------------------------------------------ the command */

int
apply_change (struct apply *apply, const struct command_line *line)
{
  struct change *change = apply->change;
  int status;

  if (is_given (line, OPTION_PEER_VIA) && line->peer_via == NULL)
    return fail_with (EXIT_USAGE,
                      "--peer-via=none: this command needs both hosts.");
  if (task_exists (PAIR_NAME, TASK_APPLY) && !change->only_checks) {
    printf ("An earlier command is not complete.  If it runs, it goes first: "
            "journalctl -fu duet-finish\n");
    fflush (stdout);
  }
  bool had_task = task_exists (PAIR_NAME, TASK_APPLY);

  apply->line = line;
  status = change_hosts (change);
  outcome_note (had_task || change->is_second || !apply->has_empty_plan);
  if (status != EXIT_OK && !change->has_begun)
    complain ("nothing %swas changed.%s", change->is_second ? "else " : "",
              change->request.kind != REQUEST_APPLY ||
                  apply->old_pair != NULL || apply->volume != NULL
                ? ""
                : "  A node reads pair.conf when it starts, so undo any edit "
                  "that you do not apply.");
  apply_clear (apply);
  return status;
}

/* With --from, pair.conf changes only after the task is written.  So no node
 * starts with settings that its peer will not get.
 */
static int
load_command (struct change *change)
{
  struct apply *apply = change->context;
  const struct command_line *line = apply->line;
  const char *path = line->options[OPTION_FROM];
  CLEANUP_FREE char *text = path != NULL ? shared_files_text (path) : NULL;

  if (path != NULL && text == NULL)
    return fail_with (EXIT_REFUSED,
                      "--from=%s: this file cannot be read as text.", path);
  if (!apply_load (apply, line->peer_via) ||
      (text != NULL && !apply_use_pair (apply, text)))
    return EXIT_REFUSED;
  if (is_given (line, OPTION_NEW_KEYS) && apply->key_name == NULL)
    apply->key_name = apply->new_key_name = shared_files_new_key_name ();
  if (apply->key_name != NULL && conf_find (apply->pair, "tls-psk") == NULL &&
      conf_find (apply->pair, "nbd-tls-psk") == NULL)
    return fail_with (EXIT_REFUSED,
                      "--new-keys: %s has neither tls-psk= nor nbd-tls-psk=.",
                      apply->pair->path);
  apply_add_hosts (apply);
  return EXIT_OK;
}

static int
preview (struct change *change)
{
  struct apply *apply = change->context;

  return apply_preview (apply, apply->line);
}

int
run_apply (const struct command_line *line)
{
  static const struct change_hooks hooks = { load_command,
                                             preview,
                                             { [STEP_WORK] = execute } };
  struct change change = { .request.kind = REQUEST_APPLY,
                           .hooks = &hooks,
                           .is_brief = true };
  struct apply apply = { .change = &change, .leave_etcd = etcd_move_key };
  int status;

  change.context = &apply;
  status = apply_change (&apply, line);
  if (status == EXIT_OK && change.needs_witness)
    status = witness_renew (line->peer_via);
  return status;
}
