/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * change.c: surveys, plans, executes and checks a change of the pair.
 */
#include "change.h"
#include "duetctl/host/task.h"
#include "duetctl/output/waiting.h"
#include "duetctl/run/reach.h"
#include "duetctl/volume/delete.h"

/* The ends of the range from which etcd/instance.sh takes free ports. */
#define ETCD_PORTS "2390 2419"

void
change_add (struct change *change, enum role role, struct remote_target target)
{
  size_t i = change->facts.count++;

  change->facts.machines[i] = (struct machine){ .role = role };
  change->is_lost[i] = false;
  change->targets[i] = target;
}

void
change_add_hosts (struct change *change, const struct volume_conf *pair,
                  const char *via)
{
  volume_foreach_other (node, pair)
    change_add (change, ROLE_HOST,
                (struct remote_target){
                  .via = via, .node = node, .destination = node->name });
}

static void
clear (struct change *change)
{
  lock_release (&change->gate);
  lock_release (&change->pair_lock);
  decide_free (&change->plan);
  facts_free (change);
  change->facts.count = 0;
  remote_accept_any_id (false);
}

/* Takes the local LOCK, and finds the machines.  Returns the exit status. */
static int
begin (struct change *change, struct change_lock *lock)
{
  int status = lock_here (change, lock, lock == &change->gate);
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  change->request.is_cluster |= conf_is_cluster (pair);
  record_forget ();
  change_add (change, ROLE_HOST, (struct remote_target){ .via = NULL });
  arc4random_buf (change->facts.fresh, sizeof change->facts.fresh);
  remote_accept_any_id (request_changes_hosts (&change->request));
  waiting_set_step ("looking at the hosts");
  return status == EXIT_OK ? change->hooks->load (change) : status;
}

/* The decision to retire a host needs the state of each node. */
static bool
has_former (const struct change *change)
{
  for (size_t i = 0; i < change->facts.count; i++)
    if (change->facts.machines[i].role == ROLE_FORMER)
      return true;
  return false;
}

static int
survey_and_plan (struct change *change)
{
  decide_free (&change->plan);
  if (!facts_survey (change, change->is_brief && !has_former (change)))
    return EXIT_REFUSED;
  decide (&change->facts, &change->request, &change->plan);
  return change->plan.refusal == REFUSAL_NONE ? EXIT_OK
                                              : refusal_report (change);
}

/* Returns the addresses that the record and pair.conf have for HOST. */
static struct strings
addresses_of (const struct record_host *host)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const struct conf_node *peer = volume_other_node (pair);
  struct strings list = {};

  if (host->ssh_address[0] != '\0')
    lists_add_text (&list, "%s", host->ssh_address);
  for (size_t i = 0; i < HOST_ADDRESSES && host->addresses[i] != NULL; i++)
    if (!lists_has_text (list, host->addresses[i]))
      lists_add_text (&list, "%s", host->addresses[i]);
  if (peer != NULL && names_is_host (peer->name, host->name)) {
    AUTO (strings, listed) = lists_split (peer->address);

    vector_foreach (one, listed)
      if (!lists_has_text (list, *one))
        lists_add_text (&list, "%s", *one);
  }
  return list;
}

/* Sets ADDRESS to one at which the ssh port of HOST is open. */
static bool
find_open_address (const struct record_host *host, char address[CONF_HOST])
{
  AUTO (strings, addresses) = addresses_of (host);

  vector_foreach (one, addresses)
    if (reach_is_open (*one, reach_ssh_port (host))) {
      snprintf (address, CONF_HOST, "%s", *one);
      return true;
    }
  return false;
}

/* Adds a host that the plan retires to the survey, if it may still run. */
static void
add_former (struct change *change, const struct record_host *host)
{
  char *address = change->addresses[change->facts.count];

  if (!find_open_address (host, address))
    return;
  /* The command's own --peer-via may lead only to the successor. */
  const char *via = remote_default_via ();

  change_add (
    change, ROLE_FORMER,
    (struct remote_target){ .via = via != NULL ? via : change->targets[1].via,
                            .destination = address,
                            .port = host->ssh_port,
                            .is_quiet = true });
}

bool
change_reaches_retiring (const struct change *change, const char *name)
{
  for (size_t i = 0; i < change->plan.retiring; i++) {
    const struct record_host *host = &change->plan.record.retired[i];

    if (names_is_host (host->name, name))
      return find_open_address (host, (char[CONF_HOST]){ "" });
  }
  return false;
}

/* An interrupted removal may have retired the host I while that was off. */
static bool
is_still_leaving (const struct change *change, size_t i)
{
  const struct record_host *retired = change->plan.record.retired;

  for (size_t later = 0; later < i; later++)
    if (strcmp (retired[later].name, retired[i].name) == 0)
      return false;
  return standing_has_text (&change->request.leaving, retired[i].name) &&
    standing_has_text (&change->facts.machines[0].node_names, retired[i].name);
}

static int
survey_retiring (struct change *change)
{
  size_t count = change->facts.count;

  for (size_t i = 0; i < change->plan.record.retired_count; i++)
    if (i < change->plan.retiring || is_still_leaving (change, i))
      add_former (change, &change->plan.record.retired[i]);
  return change->facts.count > count ? survey_and_plan (change) : EXIT_OK;
}

/* -------------------------------------------------------------------- steps */

static int
run_script (const struct change *change, size_t i, const char *const *words,
            const char *input)
{
  CLEANUP_FREE char *output = facts_run_script (change, i, words, input);

  if (output != NULL)
    return EXIT_OK;
  return fail_with (EXIT_REFUSED, "%s: the step \"%s\" has failed.",
                    change->facts.machines[i].name, words[0]);
}

static int
identify (struct change *change, size_t i)
{
  char id[ID_TEXT];

  return run_script (
    change, i, WORDS ("identify", id_text (change->plan.ids[i], id)), NULL);
}

static bool
is_retiring (const struct decision *plan, const struct task_peer *peer)
{
  for (size_t i = 0; i < plan->retiring; i++)
    if (names_is_host (peer->node.name, plan->record.retired[i].name))
      return true;
  return false;
}

/* If TASK waits for a retired host, makes it one for this host alone, and
 * carries it out.  PEER is a part of TASK.
 */
static int
end_task (const struct change *change, const char *name, enum task_kind kind,
          struct schema_ref task, struct task_peer *peer)
{
  if (!task_read (name, kind, task) || !is_retiring (&change->plan, peer))
    return EXIT_OK;
  lists_set_text (&peer->via, NULL);
  if (!task_write (name, kind, task))
    return EXIT_REFUSED;
  return kind == TASK_DELETE ? delete_finish (name) : rename_finish (name);
}

static int
end_tasks (struct change *change, size_t machine)
{
  AUTO (task_rename, rename) = {};
  AUTO (task_deletion, deletion) = {};
  int status = EXIT_OK;

  (void) machine;
  task_end (PAIR_NAME, TASK_POOL);
  AUTO (strings, renamed) = task_list (TASK_RENAME);

  vector_foreach (name, renamed)
    if (status == EXIT_OK)
      status = end_task (change, *name, TASK_RENAME, AS (task_rename, &rename),
                         &rename.peer);
  AUTO (strings, deleted) = task_list (TASK_DELETE);

  vector_foreach (name, deleted)
    if (status == EXIT_OK)
      status = end_task (change, *name, TASK_DELETE,
                         AS (task_deletion, &deletion), &deletion.peer);
  return status;
}

static int
store_file (const struct change *change, size_t i,
            const struct record_file *file)
{
  CLEANUP_FREE char *text = schema_dump_lines (AS (record_file, file), 1);

  return run_script (change, i, WORDS ("store_record", facts_stamp (change, i)),
                     text);
}

static int
store_record (struct change *change, size_t i)
{
  AUTO (record_file, file) = record_to_file (&change->plan.record);

  return store_file (change, i, &file);
}

/* If the retired host fails here, the new keys still keep it out. */
static int
stop_retired (struct change *change, size_t i)
{
  const struct machine *machine = &change->facts.machines[i];
  CLEANUP_FREE char *names = NULL;

  printf ("Stopping the nodes on %s\n", machine->name);
  for (size_t j = 0; j < machine->copy_count; j++)
    format_append (&names, "%s\n", machine->copies[j].name);
  if (store_record (change, i) == EXIT_OK)
    run_script (change, i, WORDS ("stop"), names);
  return EXIT_OK;
}

/* Runs FUNCTION with the keys of those logins of machine I that IS_MEANT. */
static int
remove_logins (struct change *change, size_t i, const char *function,
               bool (*is_meant) (const struct facts *, const struct decision *,
                                 size_t, const struct login *))
{
  const struct machine *machine = &change->facts.machines[i];
  CLEANUP_FREE char *keys = NULL;

  for (size_t j = 0; j < machine->login_count; j++)
    if (is_meant (&change->facts, &change->plan, i, &machine->logins[j]))
      format_append (&keys, "%s\n", facts_login_key (change, i, j));
  return run_script (change, i, WORDS (function), keys);
}

static int
revoke_logins (struct change *change, size_t i)
{
  return remove_logins (change, i, "revoke", decide_revokes);
}

static int
forget (struct change *change, size_t i)
{
  return remove_logins (change, i, "forget", decide_forgets);
}

static int
execute (struct change *change)
{
  static int (*const shared[STEP_KINDS]) (struct change *, size_t) = {
    [STEP_IDENTIFY] = identify,    [STEP_END_TASKS] = end_tasks,
    [STEP_RECORD] = store_record,  [STEP_STOP] = stop_retired,
    [STEP_REVOKE] = revoke_logins, [STEP_FORGET] = forget,
  };
  int status = EXIT_OK;

  for (size_t i = 0; i < change->plan.step_count && status == EXIT_OK; i++) {
    const struct change_step *step = &change->plan.steps[i];

    if (!lock_check (&change->pair_lock))
      return EXIT_REFUSED;
    change->has_begun = true;
    waiting_set_step ("working on %s",
                      change->facts.machines[step->machine].name);
    if (shared[step->kind] != NULL)
      status = shared[step->kind](change, step->machine);
    else if (change->hooks->steps[step->kind] != NULL)
      status = change->hooks->steps[step->kind](change, step->machine);
  }
  return status;
}

/* Surveys again, and returns EXIT_OK only if the request is fulfilled. */
static int
check (struct change *change, uint64_t volume)
{
  run_set_timeout (0);
  waiting_set_step ("checking the result on each host");
  decide_free (&change->plan);
  if (!facts_survey (change, true))
    return EXIT_REFUSED;
  decide_check (&change->facts, &change->request, volume, &change->plan);
  if (change->plan.refusal != REFUSAL_NONE)
    return refusal_report (change);
  change->needs_witness = change->plan.needs_witness;
  /* If another command has stored the record meanwhile, that one counts. */
  for (size_t i = 0; i < change->facts.count; i++)
    change->targets[i].is_quiet = true;
  complain_silence (true);
  execute (change);
  complain_silence (false);
  return EXIT_OK;
}

/* -------------------------------------------------------------------- hosts */

/* Each command that includes this host holds its lock.  So the survey needs no
 * other lock, and it shows whether the other machines may be locked at all.
 */
static int
lock_and_plan (struct change *change)
{
  int status;

  do {
    clear (change);
    status = begin (change, &change->pair_lock);
    if (status == EXIT_OK)
      status = survey_and_plan (change);
    if (status == EXIT_OK)
      status = survey_retiring (change);
    if (status == EXIT_OK)
      status = lock_others (change, &change->pair_lock);
  } while (status == LOCK_BUSY && !change->is_optional);
  return status;
}

/* Returns what the user's consent depends on.  The caller frees it. */
static char *
summarize (const struct change *change)
{
  char *text = format_text ("%zu", change->plan.retiring);

  for (size_t i = 0; i < change->facts.count; i++)
    if (change->facts.machines[i].role == ROLE_HOST)
      format_append (&text, " %" PRIx64 " %" PRIx64 " %d",
                     change->facts.machines[i].token,
                     change->facts.machines[i].conf, change->plan.standings[i]);
  /* The command has read the keys, and would store them on all hosts. */
  for (size_t i = 0; i < SECRETS && change->request.is_cluster; i++)
    format_append (&text, " %" PRIx64, change->facts.machines[0].secrets[i]);
  return text;
}

static int
lock_all (struct change *change, struct change_lock *lock)
{
  int status;

  waiting_set_step ("waiting for the other commands on the hosts");
  do {
    status = lock_here (change, lock, false);
    if (status == EXIT_OK)
      status = lock_others (change, lock);
  } while (status == LOCK_BUSY && !change->is_optional);
  return status;
}

int
change_block_volume_commands (struct change *change)
{
  return lock_all (change, &change->gate);
}

/* The answer may never come. */
static void
unlock_for_question (void *change)
{
  lock_release (&((struct change *) change)->pair_lock);
}

static int
preview (struct change *change)
{
  int status;

  waiting_set_step ("checking the plan");
  if (change->request.is_cluster)
    terminal_before_question (unlock_for_question, change);
  status = change->hooks->preview (change);
  terminal_before_question (NULL, NULL);
  if (status != EXIT_OK || change->only_checks || change->pair_lock.count > 0)
    return status;
  return lock_all (change, &change->pair_lock);
}

/* Commands for volumes may have run while the user read the plan. */
static int
plan_again (struct change *change)
{
  CLEANUP_FREE char *before = summarize (change), *after = NULL;
  int status = change_block_volume_commands (change);

  if (status == EXIT_OK)
    status = survey_and_plan (change);
  after = summarize (change);
  if (status != EXIT_OK || strcmp (before, after) == 0)
    return status;
  return fail_with (
    EXIT_REFUSED,
    "another command has changed the hosts meanwhile.  Run this one again.");
}

void
change_allow_volume_commands (struct change *change)
{
  lock_release (&change->gate);
}

int
change_hosts (struct change *change)
{
  int status = lock_and_plan (change);

  if (status == EXIT_OK && change->hooks->preview != NULL)
    status = preview (change);
  if (status == EXIT_OK && !change->only_checks)
    status = plan_again (change);
  if (status == EXIT_OK && !change->only_checks)
    status = execute (change);
  /* After a teardown, no login is left for a survey. */
  if (status == EXIT_OK && change->has_begun &&
      change->request.kind != REQUEST_TEARDOWN)
    status = check (change, 0);
  clear (change);
  record_forget ();
  return status;
}

static const struct conf_node *
find_node_of (const struct volume_conf *pair, const struct machine *machine)
{
  for (int i = 1; i < pair->node_count; i++)
    if (names_is_host (pair->nodes[i].name, machine->name))
      return &pair->nodes[i];
  return &pair->nodes[0];
}

bool
change_check_ports (struct change *change, const struct volume_conf *pair,
                    unsigned seconds)
{
  const char *ports = files_text ("%u %u%s", pair->link_port, pair->nbd_port,
                                  conf_is_cluster (pair) ? " " ETCD_PORTS : "");
  const struct facts *facts = &change->facts;
  bool good = true;

  for (size_t i = facts->count; good && i-- > 0;) {
    const struct conf_node *node = find_node_of (pair, &facts->machines[i]);
    CLEANUP_FREE char *listener = NULL, *ended = NULL;

    if (facts->machines[i].role != ROLE_HOST)
      continue;
    listener = facts_run_script (change, i,
                                 WORDS ("listen", node->address, ports), NULL);
    if (listener == NULL)
      return false;
    for (size_t j = 0; good && j < facts->count; j++)
      if (j != i && facts->machines[j].role == ROLE_HOST) {
        CLEANUP_FREE char *output = facts_run_script (
          change, j,
          WORDS ("check_ports", node->name, node->address, ports,
                 files_text ("%u", seconds)),
          NULL);

        good = output != NULL;
      }
    ended = facts_run_script (change, i, WORDS ("kill", listener), NULL);
  }
  return good;
}

/* ----------------------------------------------- the record of another host */

/* A present host may have the key of a removed one, and also its name. */
static void
mark_missed_logins (const struct record *known, struct record *record)
{
  for (size_t i = 0; i < record->retired_count; i++) {
    struct record_host *host = &record->retired[i];
    int index = standing_index (known->retired, known->retired_count, host->id);

    host->may_log_in = index == -1 || known->retired[index].may_log_in;
    for (size_t j = 0; j < record->host_count; j++)
      if (host->login != 0 && record->hosts[j].login == host->login) {
        host->login = 0;
        host->may_log_in &= strcmp (record->hosts[j].name, host->name) != 0;
      }
  }
}

static int
adopt_record (struct change *change, const struct record_file *file)
{
  const struct machine *self = &change->facts.machines[0];
  int status;

  if (!facts_survey (change, false))
    return EXIT_REFUSED;
  if (!record_parse (file, &change->plan.record))
    return fail_with (EXIT_REFUSED,
                      "another host has an invalid " RECORD_FILE ".");
  if (change->plan.record.revision < self->record.revision)
    return EXIT_OK;
  mark_missed_logins (&self->record, &change->plan.record);
  status = self->login_count > 0 ? revoke_logins (change, 0) : EXIT_OK;
  return status == EXIT_OK ? store_file (change, 0, file) : status;
}

bool
change_adopt_record (const struct record_file *record)
{
  struct change change = { .is_optional = true };
  int status;

  change_add (&change, ROLE_HOST, (struct remote_target){ .via = NULL });
  status = adopt_record (&change, record);
  clear (&change);
  record_forget ();
  return status == EXIT_OK;
}

/* ------------------------------------------------------------------ volumes */

struct job {
  const struct change_work *work;
  struct volume_conf *pair;
};

static int
load_job (struct change *change)
{
  const struct job *job = change->context;

  /* The command may have waited for "duetctl host add". */
  if (change->request.is_cluster && !conf_is_cluster (job->pair))
    return fail_with (EXIT_REFUSED,
                      "the pair has become a cluster.  Run the command again.");
  if (job->work->via != NULL)
    change_add_hosts (change, job->pair, job->work->via);
  return EXIT_OK;
}

static int
run_job (struct change *change, size_t machine)
{
  const struct job *job = change->context;

  (void) machine;
  return job->work->run (job->work->argument);
}

/* A pair without a host list gets its ids here.  If that fails, the next
 * command tries again.
 */
static void
give_ids (struct job *job)
{
  static const struct change_hooks hooks = { .load = load_job };
  struct change change = { .request.kind = REQUEST_RESUME,
                           .hooks = &hooks,
                           .context = job,
                           .is_optional = true };

  complain_silence (true);
  change_hosts (&change);
  complain_silence (false);
}

/* A volume with other nodes is no business of the pair. */
static bool
is_for_pair (const struct change_work *work, const struct volume_conf *pair)
{
  CLEANUP_CONF struct volume_conf *conf = work->name != NULL
    ? volume_read_conf (work->name)
    : NULL;

  return pair != NULL && facts_is_of_pair (conf, pair);
}

static int
change_job (struct change *change, const struct change_work *work)
{
  const struct volume_copy *copy = NULL;
  int status = begin (change, &change->gate);

  if (status == EXIT_OK)
    status = survey_and_plan (change);
  if (status != EXIT_OK && run_timed_out ())
    status = EXIT_TIMEOUT;
  if (status != EXIT_OK)
    return fail_with (status, "nothing was changed.");
  if (work->kind == REQUEST_DELETE || work->kind == REQUEST_RENAME)
    copy = decide_find_copy (&change->facts.machines[0], 0, work->name);
  status = execute (change);
  if (status != EXIT_OK)
    return status;
  /* The command has said that it waits for a host, which is not asked again. */
  if (work->name != NULL &&
      (task_exists (work->name, TASK_CREATE) ||
       task_exists (work->name, TASK_DELETE))) {
    change->request.volume = NULL;
    for (size_t i = 1; i < change->facts.count; i++)
      change->is_lost[i] = true;
  }
  return check (change, copy != NULL ? copy->id : 0);
}

int
change_volumes (const struct change_work *work)
{
  static const struct change_hooks hooks = { .load = load_job,
                                             .steps[STEP_WORK] = run_job };
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  struct job job = { work, pair };
  struct change change = {
    .request = { .kind = work->kind,
                 .volume = work->new_name != NULL ? work->new_name : work->name,
                 .is_local = work->via == NULL },
    .hooks = &hooks,
    .context = &job,
    .is_brief = true,
  };
  bool needs_ids;
  int status;

  if (!is_for_pair (work, pair))
    return work->run (work->argument);
  status = change_job (&change, work);
  needs_ids = status == EXIT_OK && change.plan.needs_ids;
  clear (&change);
  if (needs_ids)
    give_ids (&job);
  return status;
}
