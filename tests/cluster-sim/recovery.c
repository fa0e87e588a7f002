/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * recovery.c: the faults end, and the administrator does what duet advises.
 * The administrator knows which hosts are lost, and nothing else.
 */
#include "pair.h"

enum {
  POLL_MS = 2 * SECOND,
  ROUND_MS = 24 * SECOND, /* between two looks at the list */
  ROUNDS = 16,
  REFUSALS = 8, /* in a round; each one may name only one more lost host */
};

static const struct job *last_refusal;

static void
undo_edits (struct host *host)
{
  disk_foreach (file, host->disk) {
    uint8_t *line = ends_with (file->path, ".conf")
      ? memmem (file->inode->bytes, file->inode->size, BAD_SETTING,
                strlen (BAD_SETTING))
      : NULL;

    if (line != NULL)
      *line = '#';
  }
}

void
recovery_end_faults (void)
{
  trace ("THE FAULTS END");
  world.fault_odds = 0;
  world.etcd_down_until_ms = world.rooms_cut_until_ms = 0;
  for (size_t i = 0; i < world.etcd_count; i++)
    world.etcds[i].full_until_ms = 0;
  host_foreach (host) {
    memset (host->trouble_ends_ms, 0, sizeof host->trouble_ends_ms);
    undo_edits (host);
    pools_end_faults (host);
  }
  command_await_all ();
}

/* Returns true if the command has asked for the new disk.  The administrator
 * confirms a loss only if the old disk is dead.
 */
static bool
call_replace (struct host *host, int pool, const char *option)
{
  if (!host->is_on)
    return false;
  struct process *process = command (host, "pool replace %s --timeout=100 %s",
                                     pools_name (pool), option);
  bool is_done = command_await (process) == EXIT_OK;
  CLEANUP_FREE char *output = pipe_take (process->output);
  const char *errors = process->job->output.bytes;
  const char *lose = errors != NULL ? strstr (errors, "--lose=") : NULL;

  if (lose != NULL && option[0] == '\0' && pools_is_broken (host, pool) &&
      host->pools[pool].fault == DISK_DEAD)
    return call_replace (host, pool,
                         files_text ("%.*s", (int) strcspn (lose, "\n"), lose));
  return is_done && strstr (output, "Unmount") != NULL;
}

bool
recovery_replace_disk (struct host *host, int pool)
{
  if (!call_replace (host, pool, "") || !pools_exchange_disk (host, pool))
    return false;
  call_replace (host, pool, "");
  return true;
}

/* The administrator has saved these files, or does not need them. */
void
recovery_delete_by_hand (struct host *host, const char *start)
{
  trace ("ADVICE on %s: rm -r %s*", host->name, start);
  rules_check_unused (host, start);
  disk_remove_all (host->disk, start);
  rules_note_damage ();
}

/* ------------------------------------------------------------------- advice */

/* NAMES are separated by blanks. */
static bool
names_host (const char *names, const struct host *host)
{
  return strstr (files_text (" %s ", names), files_text (" %s ", host->name)) !=
    NULL;
}

/* Is the condition in the text of STEP true? */
static bool
applies (const json_t *step)
{
  int lost = 0, wanted = 0;

  host_foreach (host)
    if (names_host (text_at (step, "about"), host)) {
      lost += host->is_lost;
      /* The command says to treat a half-added host as lost. */
      wanted += !host->is_lost && !host->is_unwanted &&
        is_recorded_host (host) && host->followed != 0;
    }
  if (text_is (step, "id", "remove-lost"))
    return lost > 0;
  if (text_is (step, "id", "give-up"))
    return wanted == 0;
  return !text_is (step, "id", "continue-addition") || lost == 0;
}

char *
recovery_list_lost (const struct host *host)
{
  char *names = NULL;

  host_foreach (one)
    if (one->is_lost &&
        strstr (disk_text (host->disk, PAIR_FILE),
                files_text ("node=%s ", one->name)) != NULL)
      format_append (&names, names != NULL ? " %s" : "%s", one->name);
  return names;
}

/* Returns the command that removes the lost hosts of HOST, or NULL. */
static char *
format_removal (const struct host *host)
{
  CLEANUP_FREE char *names = recovery_list_lost (host);

  return names != NULL ? format_text ("duetctl host remove %s --yes", names)
                       : NULL;
}

/* Returns the command line for a STEP that HOST has printed, or NULL. */
static char *
format_command (const struct host *host, const json_t *step)
{
  const char *line = text_at (step, "command");

  if (!starts_with (line, "duetctl ") || text_is (step, "id", "verify") ||
      starts_with (line, "duetctl pool ") || !applies (step))
    return NULL;
  if (text_is (step, "id", "repair-elsewhere") &&
      text_is (step, "about", host->name))
    return NULL;
  if (starts_with (line, "duetctl apply") &&
      !text_is (step, "about", host->name))
    return NULL;
  if (text_is (step, "id", "remove-any-lost"))
    return format_removal (host);
  if (text_is (step, "id", "add-host"))
    return format_text ("duetctl host add root@%s --yes",
                        admin_spare_host ()->name);
  return format_text (starts_with (line, "duetctl move") ||
                          starts_with (line, "duetctl jobs")
                        ? "%s"
                        : "%s --yes",
                      line);
}

/* Returns any command of ADVICE that is not among those that were TRIED. */
static char *
choose_command (const struct host *host, const json_t *advice,
                const json_t *tried)
{
  size_t count = json_array_size (advice), first = count > 0 ? pick (count) : 0;

  for (size_t i = 0; i < count; i++) {
    char *line = format_command (host,
                                 json_array_get (advice, (first + i) % count));

    if (line != NULL && !list_has_text (tried, line))
      return line;
    free (line);
  }
  return NULL;
}

/* The administrator can do such a STEP only if JOB has named its host. */
static void
move_named_files (const struct job *job, const json_t *step)
{
  const char *host = text_at (step, "host"), *file = text_at (step, "about");

  if (text_is (step, "id", "move-files") &&
      strstr (job->output.bytes, files_text ("on %s: %s", host, file)) != NULL)
    recovery_delete_by_hand (world_find_host (host), file);
}

void
recovery_run_advised (struct host *host, json_t *advice)
{
  json_auto_t *tried = json_array (), *offered = json_array ();

  for (int i = 0; i <= REFUSALS; i++) {
    CLEANUP_FREE char *line = choose_command (host, advice, tried);

    if (line == NULL)
      line = choose_command (host, offered, tried);
    if (line == NULL)
      return;
    struct process *process = command_start (host, line);
    const struct job *job = process->job;

    if (command_await (process) == EXIT_OK)
      return;
    last_refusal = job;
    /* A new machine stands for one that "duetctl teardown" has cleared. */
    if (strstr (job->output.bytes, "run there: duetctl teardown") != NULL)
      admin_spare_host ()->is_unwanted = true;
    json_array_append_new (tried, json_string (line));
    json_array_clear (advice);
    list_foreach (step, job->advice)
      if (strstr (job->output.bytes, text_at (step, "text")) != NULL) {
        move_named_files (job, step);
        json_array_append (advice, step);
        json_array_append (offered, step);
      }
  }
}

/* Does the STEP for a PROBLEM, if it needs no command of duet. */
static void
act_by_hand (const json_t *problem, const json_t *step)
{
  const char *subject = text_at (problem, "subject");
  struct host *host = world_find_host (
    files_text ("%.*s", (int) strcspn (subject, ":"), subject));

  if (host == NULL || !host->is_on)
    return;
  if (text_is (step, "id", "delete-files") ||
      text_is (step, "id", "move-files"))
    recovery_delete_by_hand (host, text_at (step, "about"));
  if (text_is (step, "id", "edit-addresses"))
    drills_edit_addresses (host);
  if (text_is (step, "id", "open-ports"))
    host->trouble_ends_ms[PORTS_CLOSED] = 0;
}

/* The subject of PROBLEM is "pool NAME on HOST".  If the old disk works, the
 * administrator keeps it.
 */
static void
follow_pool_advice (const json_t *problem, const json_t *step)
{
  struct host *host = world_find_host (
    strrchr (text_at (problem, "subject"), ' ') + 1);
  int pool = text_is (step, "about", NAMED_POOL);

  if (pools_is_broken (host, pool))
    recovery_replace_disk (host, pool);
  else if (text_is (step, "id", "continue-replacement"))
    call_replace (host, pool, "--stop");
}

/* PLACE is HOST:FILE.  The advice applies only if no volume uses that file. */
static void
move_leftover (const char *place)
{
  const char *file = strchr (place, ':') + 1;
  struct host *host = world_find_host (
    files_text ("%.*s", (int) (file - 1 - place), place));

  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] != NULL && is_word (host->nodes[i]->file, file))
      return;
  if (host->is_on && host->followed == number_at (world.record, "revision"))
    recovery_delete_by_hand (host, file);
}

/* In a cluster, these are the problems that "duetctl list" shows. */
static json_t *
list_problems (struct host *host)
{
  if (world.is_pair)
    return pair_advice_list_problems (host);
  json_auto_t *view = world_load_view (host);

  return json_incref (json_object_get (view, "problems"));
}

static void
follow_problems (struct host *host)
{
  json_auto_t *problems = list_problems (host);
  json_auto_t *advice = json_array ();

  list_foreach (problem, problems) {
    trace ("PROBLEM on %s: %s: %s", host->name, text_at (problem, "subject"),
           text_at (problem, "text"));
    /* rooms_await_end checks that these end without a command. */
    if (text_is (problem, "kind", PROBLEM_ROOM))
      continue;
    if (world.is_pair && !has_key (problem, "advice"))
      pair_advice_follow (host, text_at (problem, "text"));
    list_foreach (step, json_object_get (problem, "advice")) {
      act_by_hand (problem, step);
      if (starts_with (text_at (step, "command"), "duetctl pool "))
        follow_pool_advice (problem, step);
      if (text_is (step, "id", "move-leftover"))
        move_leftover (text_at (step, "about"));
      json_array_append (advice, step);
    }
  }
  recovery_run_advised (host, advice);
}

/* The status of such a node advises this command if the other copy is lost. */
static void
recover_keys (struct host *host)
{
  for (int i = 0; i < NODES_MAX && host->is_on; i++) {
    struct node *node = host->nodes[i];

    if (node != NULL && node_needs_recovery (node) &&
        (world.is_pair || health_has_current_copy (node->volume)))
      command_await (command (host, "witness recover %s --yes", node->name));
  }
}

static int
restart_node (struct process *process)
{
  return systemctl (
    WORDS ("systemctl", "restart", NODE_UNIT (process->words[1])));
}

/* The problem of a node whose disk has failed says to restart it. */
static void
restart_failed_nodes (struct host *host)
{
  if (!host->is_on)
    return;
  struct process *list = process_start (host, program_duetctl,
                                        WORDS ("duetctl", "list", "--json"));

  process_join (list);
  CLEANUP_FREE char *text = pipe_take (list->output);
  json_auto_t *volumes = json_loads (text, 0, NULL);

  list_foreach (volume, volumes)
    if (host->is_on && text_is (volume, "state", "failed") &&
        strstr (text_at (volume, "problem"), "restart this node") != NULL)
      process_join (process_start (
        host, restart_node, WORDS ("restart", text_at (volume, "volume"))));
}

char *
recovery_wait (char *(*find_problem) (void), uint64_t ms)
{
  for (uint64_t until_ms = world.now_ms + ms;; process_sleep (POLL_MS)) {
    char *problem = find_problem ();

    if (problem == NULL || world.now_ms >= until_ms)
      return problem;
    free (problem);
  }
}

void
recovery_follow_advice (void)
{
  struct host *host = any_running_host ();

  for (int round = 0;; round++) {
    CLEANUP_FREE char *problem = recovery_wait (
      world.is_pair ? pair_health_find_problem : health_find_problem, ROUND_MS);

    if (problem == NULL)
      return;
    require (round < ROUNDS, "recovery: %s; the last refusal: %s", problem,
             last_refusal != NULL ? last_refusal->output.bytes : "none");
    do
      host = &world.hosts[(host - world.hosts + 1) % world.host_count];
    while (!host->is_on || !is_recorded_host (host));
    admin_ask_health ();
    restart_failed_nodes (host);
    recover_keys (host);
    follow_problems (host);
    if (world.is_pair)
      pair_advice_repeat (host);
  }
}
