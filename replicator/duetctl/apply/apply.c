/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * apply.c: the command "duetctl apply".  Its steps are:
 *
 *   survey both hosts, show the plan, and ask for confirmation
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
  if (pair->node_count != CONF_NODES)
    return fail_with (false, "%s must have two node= lines.", pair->path);
  apply->nodes[HERE] = &pair->nodes[me];
  apply->nodes[THERE] = &pair->nodes[1 - me];
  json_decref (apply->files);
  apply->files = shared_files_read (pair);
  return apply->files != NULL;
}

bool
apply_use_pair (struct apply *apply, const char *text)
{
  struct volume_conf *pair = edit_parse (text);

  if (pair == NULL)
    return false;
  apply->old_pair = json_incref (json_object_get (apply->files, pair->path));
  return load_pair (apply, pair) &&
    json_object_set_new (apply->files, pair->path, json_string (text)) == 0;
}

/* Reads pair.conf and the keys, and checks that the other host answers.  EDIT
 * may be NULL.  It runs first, because it may replace that host.  Returns the
 * exit status.
 */
static int
prepare (struct apply *apply, apply_editor *edit, const void *context)
{
  enum peer_answer peer;

  if (!load_pair (apply, conf_files_read_pair ()))
    return EXIT_REFUSED;
  if (edit != NULL) {
    CLEANUP_FREE char *text = edit (
      apply->pair, format_get_text (apply->files, apply->pair->path), context);

    if (!apply_use_pair (apply, text))
      return EXIT_REFUSED;
  }
  if (apply->key_name != NULL && conf_find (apply->pair, "tls-psk") == NULL &&
      conf_find (apply->pair, "nbd-tls-psk") == NULL)
    return fail_with (EXIT_REFUSED,
                      "--new-keys: %s has neither tls-psk= nor nbd-tls-psk=.",
                      apply->pair->path);
  peer = remote_reach (apply->peer_via, apply->nodes[THERE]);
  if (peer == PEER_AWAY)
    complain ("%s cannot be reached at %s.  This command needs both hosts.",
              apply->nodes[THERE]->name, apply->nodes[THERE]->address);
  return peer == PEER_READY ? EXIT_OK : EXIT_UNREACHABLE;
}

static void
clear (struct apply *apply)
{
  conf_free (apply->pair);
  json_decref (apply->files);
  json_decref (apply->confirmed);
  json_decref (apply->old_pair);
  json_decref (apply->surveys[HERE]);
  json_decref (apply->surveys[THERE]);
}

#define CLEANUP_APPLY __attribute__ ((cleanup (clear)))

/* --------------------------------------------------------------- the work */

/* Stores the shared files, and converges the volumes in NAMES.  Returns false
 * after printing an error.
 */
static bool
converge_all (struct apply *apply, json_t *names)
{
  size_t count = json_object_size (names), number = 0, done = 0;

  /* This host is first, because a repeated command starts from its files. */
  if (!step_run_both (
        apply,
        json_pack ("{s:s, s:O}", "step", "files", "files", apply->files)))
    return false;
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
  if (done && apply->changes_witness)
    done = new_etcd_wait_for_keys (apply, names) &&
      instance_remove_unused (apply, false);
  if (done)
    printf ("Both hosts match %s.  Volumes in sync: %zu.\n", apply->pair->path,
            json_object_size (names));
  if (apply->peer_is_lost)
    return fail_with (EXIT_UNREACHABLE,
                      "the command continues when %s is back.",
                      apply->nodes[THERE]->name);
  /* After other errors, automatic retries would restart nodes again and again.
   */
  task_end (PAIR_NAME, TASK_APPLY);
  return done ? EXIT_OK : EXIT_REFUSED;
}

/* Surveys both hosts, and checks the plan.  Returns the exit status. */
static int
survey (struct apply *apply)
{
  if (step_survey (apply, NULL, apply->surveys) && plan_check (apply))
    return EXIT_OK;
  return apply->peer_is_lost ? EXIT_UNREACHABLE : EXIT_REFUSED;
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

/* Returns the command that TASK describes.  TASK may be NULL. */
static struct apply
apply_of_task (const json_t *task)
{
  struct apply apply = {
    .peer_via = format_get_text (task, "peer_via"),
    .confirmed = json_object (),
    .key_name = string_at (task, "key_name"),
    .changes_witness = is_true (task, "changes_witness"),
  };

  json_object_update (apply.confirmed, json_object_get (task, "confirmed"));
  return apply;
}

/* Is the text at KEY in TASK the present pair.conf? */
static bool
has_pair (const struct apply *apply, const json_t *task, const char *key)
{
  return json_equal (json_object_get (task, key),
                     json_object_get (apply->files, apply->pair->path));
}

static int
resume (struct apply *apply, const json_t *task)
{
  int status;

  /* The command may have been killed before it stored its new pair.conf. */
  if (has_pair (apply, task, "old_pair") &&
      !apply_use_pair (apply, text_at (task, "pair")))
    return EXIT_REFUSED;
  if (!has_pair (apply, task, "pair")) {
    complain (
      "%s has changed since its plan was confirmed.  Run duetctl apply.",
      apply->pair->path);
    return EXIT_REFUSED;
  }
  status = survey (apply);
  return status == EXIT_OK ? carry_out (apply) : status;
}

/* Removes the witness of TASK, unless the pair has begun to use it. */
static int
undo_witness (struct apply *apply, const json_t *task)
{
  return instance_undo (apply, format_get_text (task, "witness"))
    ? EXIT_OK
    : EXIT_REFUSED;
}

static int
resume_locked (enum task_kind kind,
               int (*work) (struct apply *, const json_t *task))
{
  CLEANUP_CLOSE int lock = task_lock (PAIR_NAME, true);
  json_auto_t *task = lock != -1 ? task_read (PAIR_NAME, kind) : NULL;
  CLEANUP_APPLY struct apply apply = apply_of_task (task);
  int status;

  if (task == NULL)
    return lock != -1 ? EXIT_OK : EXIT_REFUSED;
  status = prepare (&apply, NULL, NULL);
  return status == EXIT_OK ? work (&apply, task) : status;
}

int
apply_finish (const char *name)
{
  (void) name;
  return resume_locked (TASK_APPLY, resume);
}

int
apply_finish_witness (const char *name)
{
  (void) name;
  return resume_locked (TASK_WITNESS, undo_witness);
}

/* ------------------------------------------------------------ the command */

/* Returns STATUS. */
static int
report_unchanged (const struct apply *apply, int status)
{
  complain ("nothing was changed.%s",
            apply->old_pair != NULL
              ? ""
              : "  A node reads pair.conf when it starts, so undo any edit "
                "that you do not apply.");
  return status;
}

int
apply_carry_out (struct apply *apply, const struct command_line *line)
{
  int status = survey (apply);

  if (status != EXIT_OK)
    return report_unchanged (apply, status);
  if (plan_show (apply) && !is_given (line, OPTION_YES) &&
      !terminal_confirm ("Apply this plan?"))
    return report_unchanged (apply, EXIT_REFUSED);
  if (!shared_files_commit (apply->files) || !write_task (apply))
    return report_unchanged (apply, EXIT_REFUSED);
  task_finish_later ();
  return carry_out (apply);
}

static int
run_locked (const struct command_line *line, apply_editor *edit,
            const void *context,
            int (*work) (struct apply *, const struct command_line *))
{
  CLEANUP_FREE char *key_name = shared_files_new_key_name ();
  CLEANUP_APPLY struct apply apply = { .pair = NULL };
  json_auto_t *task = NULL;
  CLEANUP_CLOSE int lock = -1;
  int status;

  if (is_given (line, OPTION_PEER_VIA) && line->peer_via == NULL)
    return fail_with (EXIT_USAGE,
                      "--peer-via=none: this command needs both hosts.");
  if (task_exists (PAIR_NAME, TASK_APPLY)) {
    printf ("An earlier command is not complete.  If it runs, it goes first: "
            "journalctl -fu duet-finish\n");
    fflush (stdout);
  }
  lock = task_lock (PAIR_NAME, true);
  if (lock == -1)
    return EXIT_REFUSED;
  task = task_read (PAIR_NAME, TASK_APPLY);
  apply = apply_of_task (task);
  apply.peer_via = line->peer_via != NULL ? line->peer_via : "ssh";
  if (is_given (line, OPTION_NEW_KEYS) && apply.key_name == NULL)
    apply.key_name = key_name;
  status = prepare (&apply, edit, context);
  return status == EXIT_OK ? work (&apply, line)
                           : report_unchanged (&apply, status);
}

int
apply_run (const struct command_line *line,
           int (*work) (struct apply *, const struct command_line *))
{
  return run_locked (line, NULL, NULL, work);
}

int
apply_edit (const struct command_line *line, apply_editor *edit,
            const void *context)
{
  return run_locked (line, edit, context, apply_carry_out);
}

/* With --from, pair.conf changes only after the task is written.  So no node
 * starts with settings that its peer will not get.
 */
static int
apply_file (struct apply *apply, const struct command_line *line)
{
  const char *path = line->options[OPTION_FROM];
  json_auto_t *text = path != NULL ? conf_files_text (path) : NULL;

  if (path != NULL && text == NULL)
    return fail_with (EXIT_REFUSED,
                      "--from=%s: this file cannot be read as text.", path);
  if (text != NULL && !apply_use_pair (apply, json_string_value (text)))
    return EXIT_REFUSED;
  return apply_carry_out (apply, line);
}

int
run_apply (const struct command_line *line)
{
  return is_given (line, OPTION_SECOND) ? step_answer ()
                                        : apply_run (line, apply_file);
}
