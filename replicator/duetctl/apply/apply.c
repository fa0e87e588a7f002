/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * apply.c: the command "duetctl apply".  The work of its change (change.h) is:
 *
 *   write the task file (task.h)
 *   if the volumes move to another etcd, reserve their keys there
 *   copy pair.conf and the keys to the other host
 *   converge one volume after the other
 *   with --new-keys, repeat the last two steps for each stage of the keys
 *   for "duetctl witness", remove the previous witness
 *   delete the task file
 *
 * Between two steps, a volume can be without a running node.  So
 * duet-finish.service waits for the lock from the start, and continues the
 * command if this process is killed.
 */
#include "apply.h"
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "duetctl/witness/instance.h"

enum { PORTS_S = 5 };

/* Takes PAIR, which may be NULL, and reads its keys.  Returns false after
 * printing an error.
 */
static bool
load_pair (struct apply *apply, struct volume_conf *pair)
{
  char host[CONF_HOST], why[CONF_ERROR];
  int me;

  conf_free (apply->pair);
  apply->pair = pair;
  if (pair == NULL || !conf_files_check_pair (pair))
    return false;
  me = conf_this_node (pair, host);
  if (me == -1)
    return fail_with (false, "%s", nodes_explain_unlisted (pair, why));
  if (pair->node_count != CONF_NODES && !conf_is_cluster (pair))
    return fail_with (false, "%s must have two node= lines.", pair->path);
  apply->host_count = (size_t) pair->node_count;
  for (int i = 0; i < pair->node_count; i++)
    apply->hosts[i].node = &pair->nodes[i == 0 ? me : i - (i <= me)];
  /* The survey reaches the hosts at the addresses of this file. */
  for (size_t i = 1; i < apply->host_count; i++)
    if (apply->change->targets[i].node != NULL)
      apply->change->targets[i].node = apply->hosts[i].node;
  json_decref (apply->files);
  apply->files = shared_files_read (pair);
  apply->has_fresh_keys = false;
  return apply->files != NULL;
}

bool
apply_use_pair (struct apply *apply, const char *text)
{
  struct volume_conf *pair = edit_parse (text);

  if (pair == NULL)
    return false;
  if (apply->old_pair == NULL)
    apply->old_pair = json_incref (json_object_get (apply->files, pair->path));
  return load_pair (apply, pair) &&
    json_object_set_new (apply->files, pair->path, json_string (text)) == 0;
}

void
apply_clear (struct apply *apply)
{
  conf_free (apply->pair);
  json_decref (apply->files);
  json_decref (apply->confirmed);
  json_decref (apply->old_pair);
  json_decref (apply->task);
  free (apply->new_key_name);
  apply_foreach (host, apply)
    json_decref (host->survey);
  *apply = (struct apply){ .change = apply->change, .line = apply->line };
}

bool
apply_load (struct apply *apply, const char *peer_via)
{
  apply_clear (apply);
  apply->task = task_read (PAIR_NAME, TASK_APPLY);
  apply->peer_via = peer_via != NULL ? peer_via : "ssh";
  apply->confirmed = json_object ();
  apply->key_name = string_at (apply->task, "key_name");
  apply->changes_witness = is_true (apply->task, "changes_witness");
  json_object_update (apply->confirmed,
                      json_object_get (apply->task, "confirmed"));
  return load_pair (apply, conf_files_read_pair ());
}

void
apply_add_hosts (struct apply *apply)
{
  change_add_hosts (apply->change, apply->pair, apply->peer_via);
}

/* --------------------------------------------------------------- the work */

/* Returns false after printing an error. */
static bool
converge_volumes (struct apply *apply, json_t *names)
{
  size_t count = json_object_size (names), number = 0, done = 0;

  object_foreach (name, value, names) {
    enum converge_result result;

    printf ("[%zu/%zu] %s\n", ++number, count, name);
    fflush (stdout);
    result = converge_volume (apply, name);
    done += result == CONVERGE_DONE;
    if (result == CONVERGE_FAILED)
      break;
  }
  if (done < count)
    complain (
      "%zu of %zu volumes are done.  Fix the cause, and run the command "
      "again.",
      done, count);
  return done == count;
}

/* Stores the shared files, and converges the volumes in NAMES.  Other commands
 * may create or rename volumes meanwhile.  These are converged too, and added
 * to NAMES.  The gate is closed before and after a successful call.  Returns
 * false after printing an error.
 */
static bool
converge_all (struct apply *apply, json_t *names)
{
  json_auto_t *next = json_copy (names);

  /* This host is first, because a repeated command starts from its files. */
  if (!step_run_all (
        apply,
        json_pack ("{s:s, s:O}", "step", "files", "files", apply->files)))
    return false;
  do {
    change_open_gate (apply->change);
    if (!converge_volumes (apply, next))
      return false;

    int status = change_close_gate (apply->change);

    apply->peer_is_lost |= status == EXIT_UNREACHABLE;
    if (status != EXIT_OK || !step_survey (apply, NULL))
      return false;
    json_decref (next);
    next = plan_volumes (apply);
    object_foreach (name, id, names)
      if (json_equal (id, json_object_get (next, name)))
        json_object_del (next, name);
    json_object_update (names, next);
  } while (json_object_size (next) > 0);
  return true;
}

/* Carries out the task for the surveyed volumes.  Returns the exit status. */
static int
carry_out (struct apply *apply)
{
  json_auto_t *names = plan_volumes (apply);
  bool done = new_etcd_reserve (apply, names) && converge_all (apply, names);
  const char *stage;

  while (done && apply->key_name != NULL &&
         (stage = shared_files_advance_keys (apply)) != NULL) {
    printf ("new keys, stage %s\n", stage);
    done = converge_all (apply, names);
  }
  change_open_gate (apply->change);
  if (done && apply->changes_witness)
    done = new_etcd_wait_for_keys (apply, names) &&
      instance_remove_unused (apply, false);
  json_auto_t *present = plan_volumes (apply);
  if (done)
    printf (conf_is_cluster (apply->pair)
              ? "All hosts match %s.  Volumes: %zu.\n"
              : "Both hosts match %s.  Volumes in sync: %zu.\n",
            apply->pair->path, json_object_size (present));
  if (apply->peer_is_lost)
    return fail_with (
      EXIT_UNREACHABLE, "the command continues when %s is back.",
      apply->host_count == CONF_NODES ? apply->hosts[1].node->name
                                      : "each host");
  /* After other errors, automatic retries would restart nodes again and again.
   */
  task_end (PAIR_NAME, TASK_APPLY);
  return done ? EXIT_OK : EXIT_REFUSED;
}

/* New keys restart the nodes, which may then need the witness to serve. */
static void
replace_retired_keys (struct apply *apply)
{
  json_auto_t *problem = NULL;

  if (!apply->change->plan.needs_keys || apply->has_fresh_keys)
    return;
  problem = survey_etcd_problem (apply->pair);
  if (problem == NULL)
    shared_files_replace_keys (apply);
}

int
apply_check (struct apply *apply)
{
  replace_retired_keys (apply);
  if (step_survey (apply, NULL) && plan_check (apply))
    return EXIT_OK;
  return apply->peer_is_lost ? EXIT_UNREACHABLE : EXIT_REFUSED;
}

static bool
has_new_addresses (const struct apply *apply)
{
  object_foreach (name, volume,
                  json_object_get (apply->hosts[0].survey, "volumes"))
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
  any = plan_show_retired (apply->change);
  if ((plan_show (apply) || any) && !is_given (line, OPTION_YES) &&
      !terminal_agree ("Apply this plan?"))
    return EXIT_REFUSED;
  json_object_update_new (apply->confirmed, plan_single_copies (apply));
  return EXIT_OK;
}

/* ---------------------------------------------------------- the task file */

static bool
write_task (const struct apply *apply)
{
  json_auto_t *task = json_pack (
    "{s:s, s:O, s:O, s:s*, s:O*, s:b}", "peer_via", apply->peer_via, "pair",
    json_object_get (apply->files, apply->pair->path), "confirmed",
    apply->confirmed, "key_name", apply->key_name, "old_pair", apply->old_pair,
    "changes_witness", apply->changes_witness);

  return task != NULL && task_write (PAIR_NAME, TASK_APPLY, task);
}

int
apply_execute (struct apply *apply)
{
  int status = apply_check (apply);

  if (status != EXIT_OK)
    return status;
  if (!shared_files_commit (apply->files) || !write_task (apply))
    return EXIT_REFUSED;
  task_finish_later ();
  return carry_out (apply);
}

static int
execute (struct change *change, size_t machine)
{
  (void) machine;
  return apply_execute (change->context);
}

/* Is the text at KEY in the task the present pair.conf? */
static bool
has_pair (const struct apply *apply, const char *key)
{
  return json_equal (json_object_get (apply->task, key),
                     json_object_get (apply->files, apply->pair->path));
}

/* Loads the command that has written the task of KIND.  Returns EXIT_NO_VOLUME
 * if that command has ended meanwhile.
 */
static int
load_task (struct apply *apply, enum task_kind kind)
{
  json_auto_t *task = task_read (PAIR_NAME, kind);

  if (task == NULL)
    return EXIT_NO_VOLUME;
  if (!apply_load (apply, NULL))
    return EXIT_REFUSED;
  json_decref (apply->task);
  apply->task = json_incref (task);
  apply->key_name = string_at (task, "key_name");
  apply->peer_via = format_get_text (task, "peer_via");
  /* The command may have been killed before it stored its new pair.conf. */
  if (has_pair (apply, "old_pair") &&
      !apply_use_pair (apply, text_at (task, "pair")))
    return EXIT_REFUSED;
  if (kind == TASK_APPLY && !has_pair (apply, "pair"))
    return fail_with (
      EXIT_REFUSED,
      "%s has changed since its plan was confirmed.  Run duetctl apply.",
      apply->pair->path);
  apply_add_hosts (apply);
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
  return instance_undo (apply, format_get_text (apply->task, "witness"))
    ? EXIT_OK
    : EXIT_REFUSED;
}

static int
resume (const struct change_hooks *hooks)
{
  struct change change = { .request.kind = REQUEST_RESUME, .hooks = hooks };
  struct apply apply = { .change = &change };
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
                                         .steps[STEP_WORK] = execute });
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
  apply->line = line;
  status = change_hosts (change);
  if (status != EXIT_OK && !change->has_begun)
    complain ("nothing was changed.%s",
              change->request.kind != REQUEST_APPLY || apply->old_pair != NULL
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
  json_auto_t *text = path != NULL ? conf_files_text (path) : NULL;

  if (path != NULL && text == NULL)
    return fail_with (EXIT_REFUSED,
                      "--from=%s: this file cannot be read as text.", path);
  if (!apply_load (apply, line->peer_via) ||
      (text != NULL && !apply_use_pair (apply, json_string_value (text))))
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
  struct change change = { .request.kind = REQUEST_APPLY, .hooks = &hooks };
  struct apply apply = { .change = &change };
  int status;

  if (is_given (line, OPTION_SECOND))
    return step_answer ();
  change.context = &apply;
  status = apply_change (&apply, line);
  if (status == EXIT_OK && change.needs_witness)
    status = witness_renew (line->peer_via);
  return status;
}
