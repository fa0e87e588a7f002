/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * round.c: the work of the mirror on one connection.  A job gives one group a
 * new state:
 *
 *   the source creates a snapshot of all volumes of the group
 *   each copy is made equal to its snapshot, with checkpoints
 *   each copy gets a snapshot, and the catalog lists the state
 *   the source releases its snapshot, and deletes the older ones
 *   the state gets its checksum, and older states expire
 *
 * The jobs take turns, and other groups start again when they are due.  So the
 * first transfer of a large volume does not delay all others for days.
 */
#include <time.h>

#include "base/clock.h"
#include "catalog.h"
#include "round.h"
#include "transfer.h"

struct job {
  struct job *next;
  json_t *name;                  /* of the group */
  json_t *entries;               /* its volumes in the catalog */
  json_t *taken;                 /* the answer to "snapshot" */
  uint64_t time, made, began_ms; /* "made" is what the clock showed */
  bool is_first; /* the first job of this group on this connection */
  size_t index;  /* of the volume that is being transferred */
  bool verifies;
  struct transfer transfer;
};

struct work {
  struct round *round;
  struct mirror *mirror;
  struct line *line;
  struct job *jobs;
  json_t *tried;      /* for each group, the time of its last job */
  uint64_t pair_time; /* from the last survey */
  bool has_failed;    /* the catalog cannot be saved */
};

enum round_mode
round_receive_hello (struct line *line)
{
  json_auto_t *hello = line_receive (line, NULL);
  uint64_t mode = number_at (hello, "mode");
  bool is_known = number_at (hello, "duet-mirror") == ROUND_PROTOCOL &&
    mode < ROUND_MODES;

  if (hello != NULL && !is_known)
    line_refuse (line, "an unknown handshake");
  return is_known ? (enum round_mode) mode : ROUND_MODES;
}

bool
round_is_due (const struct mirror *mirror, uint64_t newest)
{
  uint64_t interval_s = number_at (mirror->settings, "interval_s");

  return interval_s == 0 ||
    newest / interval_s != (uint64_t) time (NULL) / interval_s;
}

static bool
save (struct work *work)
{
  work->has_failed |= !catalog_save (work->mirror);
  return !work->has_failed;
}

/* ---------------------------------------------------------------- one job */

/* Returns a request that names the snapshots which the source must keep. */
static json_t *
request_for (const struct job *job, const char *what)
{
  json_t *keep = json_object ();

  list_foreach (entry, job->entries) {
    json_t *times = json_array ();

    list_foreach (segment, json_object_get (entry, "segments"))
      json_array_append (times, json_array_get (segment, 1));
    json_object_set_new (keep, text_at (entry, "id"), times);
  }
  return json_pack ("{s:s, s:o, s:o}", "do", what, "time",
                    number_json (job->time), "keep", keep);
}

static bool
take_snapshots (struct work *work, struct job *job)
{
  if (!disk_reserve (work->mirror))
    return false;
  job->time = catalog_name_state (work->mirror, job->entries, work->pair_time);
  job->made = (uint64_t) time (NULL);
  job->began_ms = clock_ms ();
  job->taken = line_call (work->line, request_for (job, "snapshot"));
  return job->taken != NULL;
}

static void
end_transfer (struct job *job)
{
  transfer_end (&job->transfer);
  json_decref (job->transfer.segments);
  job->transfer = (struct transfer){ .line = NULL };
}

static bool
begin_transfer (struct work *work, struct job *job, json_t *entry)
{
  const char *id = text_at (entry, "id");
  uint64_t size = number_at (json_object_get (job->taken, id), "size");

  if (!copy_start (text_at (entry, "copy"), size) ||
      !adopt_states (work->mirror, entry))
    return false;
  if (json_array_size (json_object_get (entry, "segments")) == 0 ||
      job->verifies)
    json_object_set_new (entry, "compares", json_true ());
  json_object_set_new (entry, "writing", json_true ());
  job->transfer = (struct transfer){
    .line = work->line,
    .id = id,
    .volume = text_at (entry, "copy"),
    .time = job->time,
    .size = size,
    .segments = job->verifies
      ? json_array ()
      : json_incref (json_object_get (entry, "segments")),
  };
  return save (work);
}

static enum transfer_result
step_volume (struct work *work, struct job *job)
{
  json_t *entry = json_array_get (job->entries, job->index);
  struct transfer *transfer = &job->transfer;
  enum transfer_result result = transfer->line != NULL ||
      begin_transfer (work, job, entry)
    ? transfer_step (transfer)
    : TRANSFER_FAILED;

  set_number (entry, "left_bytes", transfer->progress.left_bytes);
  set_number (entry, "left_s", progress_left_s (&transfer->progress));
  if (result != TRANSFER_DONE)
    return result;
  if (job->verifies)
    work->round->different_bytes += transfer->written_bytes;
  end_transfer (job);
  job->verifies = !job->verifies && work->round->mode == ROUND_VERIFY;
  job->index += !job->verifies;
  return result;
}

static bool
commit (struct work *work, struct job *job)
{
  if (!catalog_add_state (work->mirror, job->entries, job->time, job->taken))
    return false;
  list_foreach (entry, job->entries) {
    /* The first transfer and a comparison say nothing about the interval. */
    bool counts = has_key (entry, "took_s") &&
      work->round->mode != ROUND_VERIFY;

    set_number (entry, "made", job->made);
    set_number (entry, "took_s",
                counts ? (clock_ms () - job->began_ms) / 1000 : 0);
  }
  if (!list_has_text (work->round->done, json_string_value (job->name)))
    json_array_append (work->round->done, job->name);
  return true;
}

/* Returns false when the job has ended, with or without a new state. */
static bool
step_job (struct work *work, struct job *job, bool *has_state)
{
  enum transfer_result result = job->taken != NULL || take_snapshots (work, job)
    ? TRANSFER_DONE
    : TRANSFER_FAILED;

  while (result == TRANSFER_DONE && job->index < json_array_size (job->entries))
    result = step_volume (work, job);
  *has_state = result == TRANSFER_DONE && commit (work, job);
  return result == TRANSFER_CONTINUES;
}

/* Rounds that fail also do this, because a full disk needs the room. */
static void
thin_out (struct work *work, const json_t *group)
{
  list_foreach (entry, group)
    if (catalog_newest (entry) != 0 && !mirror_is_wanted (work->mirror))
      sums_step (work->mirror, entry);
  expire_states (work->mirror, group);
  if (save (work))
    list_foreach (entry, group)
      expire_delete_dropped (work->mirror, entry);
}

/* Records the result of the job at *AT, and frees the job. */
static void
end_job (struct work *work, struct job **at, bool has_state)
{
  json_auto_t *error = complain_take ();
  struct job *job = *at;

  end_transfer (job);
  list_foreach (entry, job->entries) {
    json_object_del (entry, "left_bytes");
    if (has_state)
      json_object_del (entry, "error");
    else if (json_string_length (error) > 0)
      json_object_set (entry, "error", error);
  }
  /* The source may drop a snapshot only if the saved catalog does not need it.
   */
  if (save (work)) {
    json_decref (line_call (work->line, request_for (job, "tidy")));
    thin_out (work, job->entries);
  }
  /* The next job repeats a "tidy" that has failed. */
  if (!work->has_failed && (has_state || !line_is_lost (work->line)))
    json_decref (complain_take ());
  *at = job->next;
  json_decref (job->name);
  json_decref (job->entries);
  json_decref (job->taken);
  free (job);
}

/* --------------------------------------------------------------- all jobs */

static bool
has_job (const struct work *work, const json_t *entry)
{
  for (const struct job *job = work->jobs; job != NULL; job = job->next)
    list_foreach (one, job->entries)
      if (one == entry ||
          json_equal (job->name, json_object_get (entry, "group")))
        return true;
  return false;
}

static bool
is_due (const struct work *work, const json_t *entry)
{
  const char *group = text_at (entry, "group");
  uint64_t tried = number_at (work->tried, group);

  if (!catalog_is_mirrored (entry) || has_job (work, entry))
    return false;
  if (tried != 0)
    return round_is_due (work->mirror, tried);
  return work->round->mode == ROUND_SCHEDULED
    ? round_is_due (work->mirror, catalog_made (entry))
    : !list_has_text (work->round->done, group);
}

static void
add_job (struct work *work, json_t *name)
{
  struct job *job = calloc (1, sizeof *job), **last = &work->jobs;

  if (job == NULL)
    abort ();
  job->name = json_incref (name);
  job->entries = json_array ();
  job->is_first = !has_key (work->tried, json_string_value (name));
  catalog_foreach (work->mirror, entry)
    if (catalog_is_mirrored (entry) && !has_job (work, entry) &&
        json_equal (json_object_get (entry, "group"), name))
      json_array_append (job->entries, entry);
  set_number (work->tried, json_string_value (name), (uint64_t) time (NULL));
  while (*last != NULL)
    last = &(*last)->next;
  *last = job;
}

static bool
survey (struct work *work)
{
  json_auto_t *answer = line_call (work->line,
                                   json_pack ("{s:s, s:o}", "do", "survey",
                                              "report",
                                              catalog_report (work->mirror)));
  json_t *volumes = json_object_get (answer, "volumes");
  json_t *catalog = work->mirror->catalog;
  bool is_ours = answer != NULL &&
    (!is_true (catalog, "unconfirmed") ||
     catalog_check_pair (work->mirror, volumes));

  if (is_ours) {
    json_object_del (catalog, "unconfirmed");
    json_object_del (catalog, "error");
    catalog_update (work->mirror, volumes);
    work->pair_time = number_at (answer, "time");
  }
  return is_ours && save (work);
}

static bool
can_continue (const struct work *work)
{
  return !work->has_failed && !line_is_lost (work->line) &&
    !mirror_is_wanted (work->mirror);
}

static void
add_due_jobs (struct work *work)
{
  catalog_foreach (work->mirror, entry)
    if (work->round->mode != ROUND_SURVEY && is_due (work, entry))
      add_job (work, json_object_get (entry, "group"));
}

/* Saves and reports the progress, and starts the groups that have become due.
 */
static bool
checkpoint (struct work *work)
{
  bool has_first_job = false;

  if (!save (work) || !survey (work))
    return false;
  if (work->round->report_to_others != NULL &&
      clock_ms () >= work->round->report_ms)
    work->round->report_to_others (work->round, SIZE_MAX);
  for (const struct job *job = work->jobs; job != NULL; job = job->next)
    has_first_job |= job->is_first;
  if (has_first_job)
    add_due_jobs (work);
  return true;
}

/* Lets the jobs take turns.  Returns false if a survey has failed. */
static bool
run_jobs (struct work *work)
{
  struct job **at = &work->jobs;
  bool has_state;

  while (work->jobs != NULL && can_continue (work)) {
    if (*at == NULL)
      at = &work->jobs;
    if (!step_job (work, *at, &has_state))
      end_job (work, at, has_state);
    else if (checkpoint (work))
      at = &(*at)->next;
    else
      return false;
  }
  return true;
}

void
round_run (struct round *round, struct line *line, bool is_new)
{
  struct work work = { round, round->mirror, line, .tried = json_object () };
  uint64_t interval_s = number_at (round->mirror->settings, "interval_s");
  bool is_listed;

  complain_collect (true);
  is_listed = (!is_new || round_receive_hello (line) != ROUND_MODES) &&
    survey (&work);
  if (is_listed) {
    add_due_jobs (&work);
    is_listed = run_jobs (&work);
  }
  if (!is_listed || work.has_failed || line_is_lost (line))
    json_object_set_new (work.mirror->catalog, "error", complain_take ());
  while (work.jobs != NULL)
    end_job (&work, &work.jobs, false);
  /* Missing checksums get at most one interval of each round. */
  uint64_t until_ms = clock_ms () + 1000 * interval_s;

  catalog_foreach (work.mirror, entry)
    while (is_listed && round->mode != ROUND_SURVEY &&
           !has_key (entry, "promoted") && can_continue (&work) &&
           clock_ms () < until_ms && sums_step (work.mirror, entry))
      is_listed = checkpoint (&work);
  complain_collect (false);
  if (is_listed)
    expire_deleted (work.mirror);
  json_decref (work.tried);
  save (&work);
}

json_t *
round_result (const struct round *round)
{
  const struct mirror *mirror = round->mirror;
  json_t *errors = json_array ();
  json_t *general = json_object_get (mirror->catalog, "error");

  catalog_foreach (mirror, entry) {
    json_t *error = json_object_get (entry, "error");

    if (round->mode == ROUND_SURVEY || !catalog_is_mirrored (entry) ||
        list_has_text (round->done, text_at (entry, "group")) ||
        (round->mode == ROUND_SCHEDULED &&
         !round_is_due (mirror, catalog_made (entry))))
      continue;
    json_array_append_new (
      errors,
      json_sprintf ("%s: no new state: %s", text_at (entry, "volume"),
                    error != NULL       ? json_string_value (error)
                      : general != NULL ? json_string_value (general)
                                        : "another command has stopped the "
                                          "round."));
  }
  if (json_array_size (errors) == 0 && json_array_size (round->done) == 0)
    json_array_append (errors, general);
  return json_pack ("{s:s, s:o, s:o, s:o}", "do", "end", "report",
                    catalog_report (mirror), "errors", errors,
                    "different_bytes", number_json (round->different_bytes));
}
