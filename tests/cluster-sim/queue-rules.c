/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-rules.c: checks each transaction that concerns a job.
 */
#include "queue.h"

#include "duetctl/cluster/queue.h"
#include "duetctl/host/maintenance.h"
#include "pool-moves.h"

static struct {
  bool is_planned; /* a rebalance has queued it */
  bool must_stay;
} states[VOLUMES_MAX];

#define state_of(volume)   states[(volume) -model_volumes.list]
#define volume_of(key)     rules_volume (strtoull (key, NULL, 16))
#define is_kind(job, kind) text_is (job, "kind", kind)
#define is_open(job) \
  (count_of (job, "moves") > 0 || count_of (job, "leaving") > 0)

static bool
is_plan (const json_t *job)
{
  return is_kind (job, "rebalance") || is_kind (job, "separation");
}

json_t *
queue_find_job (const json_t *record, uint64_t id)
{
  list_foreach (job, jobs_of (record))
    if (number_at (job, "id") == id)
      return job;
  return NULL;
}

json_t *
queue_last_job (const json_t *record, const char *kind)
{
  json_t *last = NULL;

  list_foreach (job, jobs_of (record))
    if (is_kind (job, kind))
      last = job;
  return last;
}

bool
queue_is_leaving (const struct host *host)
{
  list_foreach (job, jobs_of (world.record))
    if (list_has_text (json_object_get (job, "leaving"), host->id))
      return true;
  return false;
}

void
queue_hold_volume (const struct model_volume *volume, bool must_stay)
{
  state_of (volume).must_stay = must_stay && !state_of (volume).is_planned;
}

static bool
was_claimed (const json_t *old, const json_t *move)
{
  list_foreach (one, moves_of (old))
    if (number_at (one, "number") == number_at (move, "number"))
      return number_at (one, "attempts") == number_at (move, "attempts");
  return false;
}

/* OLD and NEW are the same job, before and after the transaction. */
static void
check_claims (const json_t *old, const json_t *new)
{
  AUTO (maintenance, maintenance) = {};

  schema_parse (AS (maintenance, &maintenance),
                json_object_get (world.record, "maintenance"));
  list_foreach (move, moves_of (new)) {
    const struct model_volume *volume = volume_of (text_at (move, "key"));
    unsigned attempts = (unsigned) number_at (move, "attempts");

    state_of (volume).is_planned |= is_plan (new);
    if (number_at (move, "began_s") == 0 || was_claimed (old, move))
      continue;
    trace ("CLAIM of %s for job %" PRIu64 ", attempt %u", volume->name,
           number_at (new, "id"), attempts);
    require (!is_true (new, "paused") && !is_true (new, "cancelled"),
             "queue: a move begins after a pause or a cancellation");
    require (!is_plan (new) || !maintenance_is_active (&maintenance),
             "queue: a move begins during a maintenance");
    require (attempts <= QUEUE_ATTEMPTS || is_kind (new, "separation"),
             "queue: a move is tried too often");
  }
}

static uint64_t
count_all (const json_t *job)
{
  return number_at (job, "done") + number_at (job, "skipped") +
    count_of (job, "failed") + count_of (job, "moves");
}

static void
check_done (const json_t *old, const json_t *new)
{
  /* A move can end after its cancellation; cancel_job_of_move checks that. */
  uint64_t arrived = is_true (old, "cancelled") &&
    number_at (new, "skipped") + 1 == number_at (old, "skipped");

  list_foreach (move, moves_of (old)) {
    const json_t *entry = entry_of (volume_of (text_at (move, "key")));
    const json_t *hosts = entry_hosts (entry);
    const char *from = text_at (move, "from");

    arrived += json_object_size (hosts) == 2 &&
      (text_is (move, "to", "") || has_key (hosts, text_at (move, "to"))) &&
      (!has_key (hosts, from) ||
       text_is (move, "pool", pool_moves_pool_on (entry, from)));
  }
  require (number_at (new, "done") <= number_at (old, "done") + arrived,
           "queue: a move counts as done without its copy");
  /* A repeated removal forgets its failures. */
  require (count_all (old) <= count_all (new) +
               (is_kind (old, "removal") ? count_of (old, "failed") : 0),
           "queue: a move disappears");
}

static void
check_new_job (const struct job *command, const json_t *job)
{
  /* Each command for hosts first finishes an interrupted removal. */
  require (is_kind (job, "rebuild") || is_kind (job, "separation") ||
             (command != NULL &&
              (is_kind (job, "removal") ? command->changes_hosts
                                        : is_kind (job, command->verb))),
           "queue: a %s is queued without its command", text_at (job, "kind"));
}

/* Returns the move of the volume KEY that HOST has claimed, or NULL. */
static const json_t *
find_claim (const char *key, const char *host, const json_t **owner)
{
  list_foreach (job, jobs_of (world.record))
    list_foreach (move, moves_of (job))
      if (text_is (move, "key", key) && text_is (move, "runner", host) &&
          number_at (move, "began_s") != 0) {
        *owner = job;
        return move;
      }
  return NULL;
}

/* A move, unlike a rebuild, is owned by the host that it leaves. */
static void
check_reservations (const json_t *after)
{
  object_foreach (key, entry, json_object_get (after, "volumes")) {
    const json_t *next = entry_next (entry), *job = NULL;
    const struct model_volume *volume = volume_of (key);
    bool is_move = is_word (text_at (next, "owner"), text_at (next, "from"));

    if (number_at (next, "serial") != number_at (after, "revision"))
      continue;
    const json_t *move = find_claim (key, text_at (next, "owner"), &job);

    require (move != NULL, "queue: %s moves without a claim", volume->name);
    require (!is_move || !is_kind (job, "rebuild"),
             "queue: %s moves without a command", volume->name);
    require (!is_plan (job) || !state_of (volume).must_stay,
             "queue: the move of %s disconnects a client", volume->name);
    require (is_move || (is_true (move, "gives_up") && !is_plan (job)),
             "queue: the move of %s gives up an outdated copy", volume->name);
  }
}

/* Notes which job the command "move" has added, or continues. */
static void
note_job (struct job *command, const json_t *job)
{
  list_foreach (move, moves_of (job))
    if (is_word (command->verb, "move") && is_kind (job, "move") &&
        command->recorded_job == 0 &&
        (number_at (job, "id") == number_at (world.record, "revision") ||
         is_word (volume_of (text_at (move, "key"))->name, command->name)))
      command->recorded_job = number_at (job, "id");
}

void
queue_check_transaction (struct job *job, const json_t *before,
                         const json_t *after)
{
  list_foreach (old, jobs_of (before))
    require (!is_open (old) ||
               queue_find_job (after, number_at (old, "id")) != NULL,
             "queue: an open job disappears");
  list_foreach (new, jobs_of (after)) {
    const json_t *old = queue_find_job (before, number_at (new, "id"));

    if (old == NULL)
      check_new_job (job, new);
    if (old == NULL && is_kind (new, "move"))
      job->added++;
    if (job != NULL)
      note_job (job, new);
    check_claims (old, new);
    check_done (old, new);
  }
  check_reservations (after);
}
