/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-rules.c: which volumes a pair must have in the end.
 *
 * Some order of the commands must lead to exactly these volumes.  A successful
 * command takes effect between its start and its exit.  A command that has
 * failed or was killed may take effect at any time after its start, unless it
 * has said that nothing was changed.
 */
#include "pair.h"

enum { CALLS_MAX = 8, NAMES_MAX = 8 };

/* A command that creates, renames or deletes a volume. */
static struct call {
  const struct job *job;
  unsigned began, ended; /* numbers of events; 0: it has not succeeded */
  bool is_refused;
} calls[CALLS_MAX];
static unsigned call_count, event_count;

static const char *names[NAMES_MAX];
/* For each model volume, a bit for each name that it has had. */
static unsigned had_names[VOLUMES_MAX];

/* What each name stands for.  NULL: nothing. */
struct state {
  const struct model_volume *live[NAMES_MAX], *kept[NAMES_MAX];
};

static struct state first_state;
/* Stands for each volume that is not in first_state. */
static const struct model_volume new_volume;

static unsigned
index_of (const char *name)
{
  unsigned i = 0;

  while (names[i] != NULL && !is_word (names[i], name))
    require (++i < NAMES_MAX, "there are too many names");
  if (names[i] == NULL)
    names[i] = strdup (name);
  return i;
}

static bool
has_had_name (const struct model_volume *volume, const char *name)
{
  return (had_names[volume - model_volumes.list] >> index_of (name) & 1) != 0;
}

void
pair_rules_note_name (struct model_volume *volume, const char *name)
{
  snprintf (volume->name, sizeof volume->name, "%s", name);
  had_names[volume - model_volumes.list] |= 1u << index_of (name);
}

/* ----------------------------------------------------------------- commands */

#define is_verb(job, word) is_word ((job)->verb, word)

static bool
adds_volume (const struct job *job)
{
  return is_verb (job, "create") || is_verb (job, "undelete");
}

/* The administrator stops the guest of a volume before deleting it. */
void
pair_rules_note_start (const struct job *job)
{
  if (!adds_volume (job) && !is_verb (job, "delete") &&
      !is_verb (job, "purge") && !is_verb (job, "rename"))
    return;
  require (call_count < CALLS_MAX, "there are too many commands for volumes");
  calls[call_count++] = (struct call){ .job = job, .began = ++event_count };
  model_volume_foreach (volume)
    if (is_verb (job, "delete") && has_had_name (volume, job->name))
      volume->is_recorded = false;
}

static void
start_guest (const char *name)
{
  const struct node *node = pair_health_find_node (name);

  if (node == NULL || node->volume->key == 0)
    return;
  node->volume->is_recorded = node->volume->is_created = true;
  node->volume->in_sync_ms = node->volume->complete_ms = world.now_ms;
}

void
pair_rules_note_exit (const struct job *job, int status)
{
  const char *errors = job->output.size > 0 ? job->output.bytes : "";

  for (struct call *call = calls; call < calls + call_count; call++)
    if (call->job == job && status == EXIT_OK)
      call->ended = ++event_count;
    else if (call->job == job)
      call->is_refused = strstr (errors, "othing was changed.") != NULL;
  if (status == EXIT_OK && adds_volume (job))
    start_guest (job->name);
}

bool
pair_rules_may_erase (const struct model_volume *volume)
{
  for (const struct call *call = calls; call < calls + call_count; call++)
    if ((call->job->erases || is_verb (call->job, "purge")) &&
        !call->is_refused && has_had_name (volume, call->job->name))
      return true;
  return false;
}

/* ------------------------------------------------------------------ outcome */

static bool
move (const struct model_volume **from, const struct model_volume **to)
{
  if (*from == NULL || *to != NULL)
    return false;
  *to = *from;
  *from = NULL;
  return true;
}

/* Returns false if JOB must fail in this STATE. */
static bool
apply (const struct job *job, struct state *state)
{
  unsigned name = index_of (job->name);
  const struct model_volume **live = &state->live[name];
  const struct model_volume **kept = &state->kept[name];
  const struct model_volume *created = &new_volume, *erased = NULL;

  if (is_verb (job, "create"))
    return move (&created, live);
  if (is_verb (job, "undelete"))
    return move (kept, live);
  if (is_verb (job, "purge"))
    return move (kept, &erased);
  if (is_verb (job, "rename"))
    return move (live, &state->live[index_of (job->words[3])]);
  return move (live, job->erases ? &erased : kept);
}

/* A repeated command succeeds while the first one's task waits for a host. */
static bool
repeats (const struct call *call, const struct call *last)
{
  return last != NULL && is_verb (call->job, last->job->verb) &&
    is_word (call->job->name, last->job->name);
}

/* DONE has a bit for each call that has taken effect. */
static bool
awaits_success (unsigned done, unsigned before_event)
{
  for (unsigned i = 0; i < call_count; i++)
    if ((done >> i & 1) == 0 && calls[i].ended != 0 &&
        calls[i].ended < before_event)
      return true;
  return false;
}

static bool
can_reach (const struct state *goal, const struct state *state, unsigned done,
           const struct call *last)
{
  if (!awaits_success (done, UINT_MAX) &&
      memcmp (goal->live, state->live, sizeof goal->live) == 0)
    return true;
  for (unsigned i = 0; i < call_count; i++) {
    struct state next = *state;

    if ((done >> i & 1) == 0 && !calls[i].is_refused &&
        !awaits_success (done, calls[i].began) &&
        (apply (calls[i].job, &next) || repeats (&calls[i], last)) &&
        can_reach (goal, &next, done | 1u << i, &calls[i]))
      return true;
  }
  return false;
}

static struct state
observe (void)
{
  struct state state = {};

  host_foreach (host)
    for (int i = 0; i < NODES_MAX; i++)
      if (host->nodes[i] != NULL)
        state.live[index_of (host->nodes[i]->name)] = host->nodes[i]->volume;
  return state;
}

void
pair_rules_begin (void)
{
  first_state = observe ();
  call_count = 0;
}

/* Returns the name that VOLUME had in first_state, or NULL. */
static const char *
find_first_name (const struct model_volume *volume)
{
  for (unsigned i = 0; i < NAMES_MAX; i++)
    if (first_state.live[i] == volume)
      return names[i];
  return NULL;
}

void
pair_rules_check_outcome (void)
{
  struct state goal = observe ();
  CLEANUP_FREE char *text = strdup ("");

  for (unsigned i = 0; i < NAMES_MAX; i++) {
    if (goal.live[i] == NULL)
      continue;
    const char *first = find_first_name (goal.live[i]);

    format_append (&text, " %s (%s%s)", names[i], first != NULL ? "was " : "",
                   first != NULL ? first : "new");
    if (first == NULL)
      goal.live[i] = &new_volume;
  }
  require (can_reach (&goal, &first_state, 0, NULL),
           "outcome: no order of the commands leads to the volumes%s", text);
}
