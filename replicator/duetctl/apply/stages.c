/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * stages.c: the work of a change (change.h) that ends with a new pair.conf:
 *
 *   write the task file (task.h)
 *   if the volumes move to another etcd, reserve their keys there
 *   copy pair.conf and the keys to the other host
 *   make one volume after the other match
 *   with --new-keys, repeat the last two steps for each stage of the keys
 *   for "duetctl witness", remove the previous witness
 *   delete the task file
 *
 * Between two steps, a volume can be without a running node.  So
 * duet-finish.service waits for the lock from the start, and continues the
 * command if this process is killed.
 */
#include "apply.h"
#include "duetctl/output/waiting.h"

/* Returns those of ALL that need work, or else the others. */
static struct strings
choose_volumes (const struct apply *apply, struct pairs all, bool need_work)
{
  struct strings names = {};

  vector_foreach (one, all)
    if (match_is_needed (apply, one->key) == need_work)
      lists_add_text (&names, "%s", one->key);
  return names;
}

/* Visits only those of ALL that need work, because each costs a survey.
 * Sets *HAS_WORKED if there are any.  Returns false after printing an error.
 */
static bool
match_volumes (struct apply *apply, struct pairs all, bool *has_worked)
{
  AUTO (strings, names) = choose_volumes (apply, all, true);
  AUTO (strings, others) = choose_volumes (apply, all, false);
  size_t count = names.count, number = 0, done = 0;

  *has_worked = count > 0;
  /* An interrupted command may have left their keys reserved. */
  new_etcd_release_each (apply, others);
  vector_foreach (name, names) {
    bool stops_job;

    printf ("[%zu/%zu] %s\n", ++number, count, *name);
    fflush (stdout);
    waiting_set_step ("restarting the nodes of %s, or waiting for their sync",
                      *name);
    done += match_volume (apply, *name, &stops_job);
    if (stops_job)
      break;
  }
  if (done < count)
    complain (
      "%zu of %zu volumes are done.  Fix the cause, and run the command "
      "again.",
      done, count);
  return done == count;
}

/* Stores the shared files, and makes the volumes in NAMES match.  Other
 * commands may create or rename volumes meanwhile.  These follow, and are added
 * to NAMES.  The gate is closed before the call.  While the keys change, it is
 * closed after a successful call too.  Returns false after printing an error.
 */
static bool
match_all (struct apply *apply, struct pairs *names)
{
  const struct step_request store = {
    .step = REQ_STORE_FILES,
    .files = apply->files,
    .keeps_edits = apply->change->request.kind == REQUEST_RESUME,
  };
  AUTO (pairs, next) = {};

  /* This host is first, because a repeated command starts from its files. */
  if (!step_run_all (apply, store))
    return false;
  apply->has_stored_files = true;
  pairs_set (&next, names);
  do {
    bool has_worked;

    change_allow_volume_commands (apply->change);
    if (!match_volumes (apply, next, &has_worked))
      return false;
    /* All volumes match, and each later one gets the stored files. */
    if (!has_worked && apply->key_name == NULL && !apply->changes_witness)
      return true;

    int status = change_block_volume_commands (apply->change);

    apply->peer_is_lost |= status == EXIT_UNREACHABLE;
    if (status != EXIT_OK || !step_survey (apply, NULL))
      return false;
    AUTO (pairs, present) = preview_volumes (apply);

    pairs_clear (&next);
    vector_foreach (one, present) {
      const char *id = lists_get (*names, one->key);

      if (id == NULL || strcmp (id, one->value) != 0)
        lists_set (&next, one->key, one->value);
      lists_set (names, one->key, one->value);
    }
  } while (next.count > 0);
  return true;
}

static bool
leave_previous_etcd (struct apply *apply, struct pairs names)
{
  if (!new_etcd_wait_for_keys (apply, names))
    return false;
  waiting_set_step ("removing the previous etcd");
  return instance_remove_unused (apply, false);
}

/* Carries out the task for the surveyed volumes.  Returns the exit status. */
static int
carry_out (struct apply *apply)
{
  AUTO (pairs, names) = preview_volumes (apply);
  bool done = new_etcd_reserve (apply, names) && match_all (apply, &names);
  const char *stage;

  while (done && apply->key_name != NULL &&
         (stage = shared_files_advance_keys (apply)) != NULL) {
    printf ("new keys, stage %s\n", stage);
    done = match_all (apply, &names);
  }
  change_allow_volume_commands (apply->change);
  if (done && apply->changes_witness)
    done = leave_previous_etcd (apply, names);
  AUTO (pairs, present) = preview_volumes (apply);
  if (done && apply->volume != NULL)
    printf ("%s has the new setting.\n", apply->volume);
  else if (done)
    printf (conf_is_cluster (apply->pair)
              ? "All hosts match %s.  Volumes: %zu.\n"
              : "Both hosts match %s.  Volumes in sync: %zu.\n",
            apply->pair->path, present.count);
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
  CLEANUP_FREE char *problem = NULL;

  if (!apply->change->plan.needs_keys || apply->has_fresh_keys)
    return;
  problem = survey_etcd_problem (apply->pair);
  if (problem == NULL)
    shared_files_replace_keys (apply);
}

/* A task on another host may have begun to replace the keys. */
static void
adopt_key_name (struct apply *apply)
{
  apply_foreach (host, apply)
    if (apply->key_name == NULL && host->survey.key_name != NULL)
      apply->key_name = apply->new_key_name = format_text (
        "%s", host->survey.key_name);
}

int
apply_check (struct apply *apply)
{
  waiting_set_step ("comparing the hosts with pair.conf, and testing etcd");
  replace_retired_keys (apply);
  if (step_survey (apply, NULL)) {
    adopt_key_name (apply);
    if (preview_check (apply))
      return EXIT_OK;
  }
  return apply->peer_is_lost ? EXIT_UNREACHABLE : EXIT_REFUSED;
}

int
apply_check_no_edits (struct apply *apply)
{
  struct pair *file = vector_find (apply->files, key, apply->pair->path);
  const char *next = file->value;

  if (apply->old_pair != NULL)
    file->value = apply->old_pair;
  bool is_surveyed = step_survey (apply, NULL);

  file->value = next;
  if (!is_surveyed)
    return apply->peer_is_lost ? EXIT_UNREACHABLE : EXIT_REFUSED;
  return preview_check_same_files (apply) ? EXIT_OK : EXIT_REFUSED;
}

static bool
write_task (const struct apply *apply)
{
  const struct apply_task task = {
    .exists = true,
    .is_apply = true,
    .peer_via = apply->peer_via,
    .pair = lists_get (apply->files, apply->pair->path),
    .old_pair = apply->old_pair,
    .key_name = apply->key_name,
    .volume = apply->volume,
    .setting = apply->setting,
    .confirmed = apply->confirmed,
    .changes_witness = apply->changes_witness,
  };

  return task_write (PAIR_NAME, TASK_APPLY, AS (apply_task, &task));
}

int
apply_execute (struct apply *apply)
{
  int status = apply_check (apply);

  return status == EXIT_OK ? apply_execute_checked (apply) : status;
}

int
apply_execute_checked (struct apply *apply)
{
  /* A host that was restored meanwhile lacks the earlier steps. */
  if (apply->change->request.is_cluster &&
      !lock_check (&apply->change->pair_lock))
    return EXIT_REFUSED;
  if (!shared_files_commit (apply->files) || !write_task (apply))
    return EXIT_REFUSED;
  task_finish_later ();
  if (!step_replace_tasks (apply))
    return EXIT_REFUSED;
  return carry_out (apply);
}
