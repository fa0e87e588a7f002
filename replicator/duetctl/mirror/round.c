/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * round.c: runs the jobs.  At the mirror, a job gives one group a new state:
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
#include "duetctl/record/record.h"
#include "round.h"
#include "sender.h"
#include "source-login.h"

/* Pause between reports during a long round.  An attempt to reach a host that
 * is away stops the round for some seconds, so it is repeated less often.
 */
enum { REPORT_MS = 60 * 1000, REPORT_AWAY_MS = 10 * REPORT_MS };

bool
round_is_due (const struct mirror *mirror, uint64_t newest)
{
  uint64_t interval_s = mirror->settings.interval_s;

  return interval_s == 0 ||
    newest / interval_s != (uint64_t) time (NULL) / interval_s;
}

static bool
is_done (const struct round *round, const struct entry *entry)
{
  return lists_get (round->done, entry->copy) != NULL;
}

static bool
save (struct round *round)
{
  round->has_failed |= !catalog_save (round->mirror);
  return !round->has_failed;
}

/* ---------------------------------------------------------------- one job */

/* Sends a request that names the snapshots which the source must keep. */
static bool
ask_to_keep (struct line *line, const struct job *job, enum message_kind kind,
             struct schema_ref answer)
{
  AUTO (message_request, request) = { kind, .time = job->time };

  entry_foreach (entry, &job->entries) {
    struct message_keep keep = { .id = lists_copy_text (entry->id) };

    vector_foreach (segment, entry->segments)
      vector_add (&keep.times, segment->time);
    vector_add (&request.keep, keep);
  }
  return line_call (line, &request, answer);
}

bool
round_take_snapshots (struct round *round, struct job *job)
{
  job->made = (uint64_t) time (NULL);
  job->began_ms = clock_ms ();
  job->has_snapshots = ask_to_keep (round->line, job, DO_SNAPSHOT,
                                    AS (message_snapshots, &job->taken));
  return job->has_snapshots;
}

/* The source may have lost writes that an interrupted round has copied, for
 * example by a forced promotion.  Then it has lost that round's snapshot too.
 */
static bool
check_segments (struct round *round, struct entry *entry)
{
  struct message_plan plan = {};

  if (entry->segments.count < 2)
    return true;
  if (!line_ask (round->line, AS (message_plan, &plan), DO_PLAN, entry->id,
                 .since = entry->segments.at[0].time))
    return false;
  if (plan.compares)
    entry->segments.count = 0;
  return true;
}

static bool
begin_copy (struct round *round, struct job *job, struct entry *entry)
{
  uint64_t size = job_size (job, entry);

  if (!copy_start (entry->copy, size) || !adopt_states (round->mirror, entry) ||
      !check_segments (round, entry))
    return false;
  if (entry->segments.count == 0 || job->verifies)
    life_forget_content (entry);
  else
    transfer_set_segment (&entry->segments, 0, job->time);
  entry->is_writing = true;
  return save (round);
}

static enum transfer_result
step_volume (struct round *round, struct job *job)
{
  struct entry *entry = job->entries.at[job->index];
  struct transfer *transfer = &job->transfer;

  if (transfer->line == NULL) {
    if (!round->receiver->begin (round, job, entry))
      return TRANSFER_FAILED;
    *transfer = (struct transfer){
      .line = round->line,
      .id = entry->id,
      .volume = entry->copy,
      .rollback = entry->arrival.rollback[0] != '\0' ? entry->arrival.rollback
                                                     : NULL,
      .time = job->time,
      .size = job_size (job, entry),
      .segments = job->verifies ? NULL : &entry->segments,
    };
  }
  enum transfer_result result = transfer_step (transfer);

  entry->left_bytes = transfer->progress.left_bytes;
  entry->left_s = progress_left_s (&transfer->progress);
  if (result != TRANSFER_DONE)
    return result;
  entry->written_bytes = transfer->written_bytes;
  if (job->verifies)
    round->different_bytes += transfer->written_bytes;
  transfer_end (&job->transfer);
  job->verifies = !job->verifies && round->mode == ROUND_VERIFY;
  job->index += !job->verifies;
  return result;
}

static bool
commit (struct round *round, struct job *job)
{
  if (!catalog_add_state (round->mirror, &job->entries, job->time, job->taken))
    return false;
  entry_foreach (entry, &job->entries) {
    /* The first transfer and a comparison say nothing about the interval. */
    bool counts = entry->has_duration && round->mode != ROUND_VERIFY;

    entry->made = job->made;
    entry->took_s = counts ? (clock_ms () - job->began_ms) / 1000 : 0;
    entry->has_duration = true;
    lists_set (&round->done, entry->copy, "");
  }
  return true;
}

static enum transfer_result
step_job (struct round *round, struct job *job)
{
  enum transfer_result result = TRANSFER_DONE;

  /* A return has taken all its snapshots before. */
  if (!job->has_snapshots) {
    job->time = catalog_name_state (round->mirror, &job->entries,
                                    round->pair_time);
    if (!disk_reserve (round->mirror) || !round_take_snapshots (round, job))
      return TRANSFER_FAILED;
  }
  while (result == TRANSFER_DONE && job->index < job->entries.count)
    result = step_volume (round, job);
  return result;
}

/* The writes of a job may have met a bad sector. */
static void
note_damage (const struct round *round, struct entry *entry)
{
  AUTO (snapshot_list, snapshots) = catalog_newest (entry) != 0
    ? mirror_snapshots (entry->copy)
    : (struct snapshot_list){};

  if (damage_adopt (round->mirror, entry, snapshots.items))
    adopt_states (round->mirror, entry);
}

/* Rounds that fail also do this, because a full disk needs the room. */
static void
thin_out (struct round *round, const struct entry_list *group)
{
  entry_foreach (entry, group) {
    if (catalog_newest (entry) != 0 && !mirror_is_wanted (round->mirror))
      sums_step (round->mirror, entry);
    note_damage (round, entry);
  }
  expire_states (round->mirror, group);
  if (save (round))
    entry_foreach (entry, group)
      expire_delete_dropped (round->mirror, entry);
}

/* Records the result of JOB in the catalog. */
static void
end_copies (struct round *round, struct job *job, bool is_complete)
{
  bool has_state = is_complete && commit (round, job);
  CLEANUP_FREE char *error = mirror_take_error ();

  entry_foreach (entry, &job->entries) {
    entry->left_bytes = 0;
    if (has_state)
      lists_set_text (&entry->error, NULL);
    else if (error[0] != '\0')
      lists_set_text (&entry->error, error);
  }
  /* The source may drop a snapshot only if the saved catalog does not need it.
   */
  if (save (round)) {
    ask_to_keep (round->line, job, DO_TIDY, NO_STRUCT);
    thin_out (round, &job->entries);
  }
  /* The next job repeats a "tidy" that has failed. */
  if (!round->has_failed && (has_state || !line_is_lost (round->line)))
    free (mirror_take_error ());
}

static void
end_job (struct round *round, struct job **at, bool is_complete)
{
  struct job *job = *at;

  transfer_end (&job->transfer);
  round->receiver->end (round, job, is_complete);
  *at = job->next;
  entry_list_clear (&job->entries);
  message_snapshots_clear (&job->taken);
  free (job);
}

/* --------------------------------------------------------------- all jobs */

static bool
has_job (const struct round *round, const struct entry *entry)
{
  for (const struct job *job = round->jobs; job != NULL; job = job->next)
    entry_foreach (one, &job->entries)
      if (one == entry || strcmp (job->group, entry->group) == 0)
        return true;
  return false;
}

static bool
is_elsewhere (const struct round *round, const struct entry *entry)
{
  return catalog_is_only_on (entry, round->peer);
}

/* A volume that only the other host has must not hold up its group. */
static bool
is_available (const struct round *round, const struct entry *entry)
{
  return catalog_is_mirrored (entry) && !has_job (round, entry) &&
    !is_elsewhere (round, entry);
}

static bool
is_due (const struct round *round, const struct entry *entry)
{
  const struct count *tried = vector_find (round->tried, key, entry->group);

  if (!is_available (round, entry))
    return false;
  if (tried != NULL)
    return round_is_due (round->mirror, tried->value);
  return round->mode == ROUND_SCHEDULED
    ? round_is_due (round->mirror, catalog_made (entry))
    : !is_done (round, entry);
}

static void
add_job (struct round *round, const char *group)
{
  struct job *job = calloc (1, sizeof *job), **last = &round->jobs;

  if (job == NULL)
    abort ();
  entry_set_text (job->group, group);
  job->is_first = vector_find (round->tried, key, group) == NULL;
  catalog_foreach (round->mirror, entry)
    if (is_available (round, entry) && strcmp (entry->group, group) == 0)
      vector_add (&job->entries, entry);
  *lists_count (&round->tried, group, 0) = (uint64_t) time (NULL);
  while (*last != NULL)
    last = &(*last)->next;
  *last = job;
}

/* If a node is stopped, only the other host knows the id. */
static void
note_listed (struct round *round, struct message_volume volume)
{
  if (conf_is_volume (volume.name) &&
      round->listed.count < 2 * MIRROR_VOLUMES_MAX &&
      (volume.id[0] != '\0' || lists_get (round->listed, volume.name) == NULL))
    lists_set (&round->listed, volume.name, volume.id);
}

static bool
survey (struct round *round)
{
  AUTO (message_request,
        request) = { DO_SURVEY, .report = catalog_report (round->mirror) };
  AUTO (message_survey, answer) = {};
  AUTO (sender, record) = {};
  struct catalog *catalog = round->mirror->catalog;

  if (!line_call (round->line, &request, AS (message_survey, &answer)) ||
      (catalog->is_unconfirmed &&
       !catalog_check_pair (round->mirror, answer.volumes)))
    return false;
  sender_set (&record, &catalog->record);
  source_login_note (round->mirror->name, answer.root_keys);
  round->is_retired = !sender_admit (&catalog->record, &answer.sender);
  round->has_id = answer.sender.exists;
  if (round->is_retired)
    return false;
  if (!schema_equal (AS (sender, &record), AS (sender, &catalog->record)))
    disk_save_role (round->mirror);
  catalog->is_unconfirmed = false;
  lists_set_text (&catalog->error, NULL);
  snprintf (round->peer, sizeof round->peer, "%s", answer.peer);
  catalog_update (round->mirror, answer.volumes, round->peer);
  vector_foreach (one, answer.volumes)
    note_listed (round, *one);
  round->pair_time = answer.time;
  return save (round);
}

static bool
can_continue (const struct round *round)
{
  return !round->has_failed && !line_is_lost (round->line) &&
    !mirror_is_wanted (round->mirror);
}

void
round_add_jobs (struct round *round)
{
  catalog_foreach (round->mirror, entry)
    if (round->mode != ROUND_SURVEY && is_due (round, entry))
      add_job (round, entry->group);
}

/* A round stops at its next checkpoint if another command waits for the lock.
 * A pair that delays the checkpoint loses the line.
 */
static bool
delays_command (void *mirror)
{
  static uint64_t since_ms;

  if (!mirror_is_wanted (mirror))
    since_ms = 0;
  else if (since_ms == 0)
    since_ms = clock_ms ();
  if (since_ms == 0 || clock_ms () < since_ms + MIRROR_STEP_MS)
    return false;
  return fail_with (true, "another command has stopped the round.");
}

/* Sends the report to the hosts before END, except round->host.  Otherwise they
 * would show old states, and send mails about them.
 */
static void
report_to_others (struct round *round, size_t end)
{
  bool is_away = false;

  complain_silence (true);
  for (size_t i = 0; i < least (end, access_count_hosts (round->mirror)); i++)
    if (i != round->host && !mirror_is_wanted (round->mirror)) {
      line_auto_t *line = access_connect (round->mirror, i);

      line_set_guard (line, delays_command, round->mirror);
      is_away |= line_receive_handshake (line) == ROUND_MODES;
      AUTO (message_request,
            last) = { DO_END, .report = catalog_report (round->mirror) };

      line_send (line, AS (message_request, &last), NULL);
    }
  complain_silence (false);
  round->report_ms = clock_ms () + (is_away ? REPORT_AWAY_MS : REPORT_MS);
}

/* Saves and reports the progress, and starts the groups that have become due.
 */
static bool
checkpoint (struct round *round)
{
  bool has_first_job = false;

  if (!save (round) || !survey (round))
    return false;
  if (round->connects && clock_ms () >= round->report_ms)
    report_to_others (round, SIZE_MAX);
  for (const struct job *job = round->jobs; job != NULL; job = job->next)
    has_first_job |= job->is_first;
  if (has_first_job)
    round_add_jobs (round);
  return true;
}

bool
round_run_jobs (struct round *round)
{
  struct job **at = &round->jobs;
  enum transfer_result result;

  while (round->jobs != NULL && can_continue (round)) {
    if (*at == NULL)
      at = &round->jobs;
    if ((result = step_job (round, *at)) != TRANSFER_CONTINUES)
      end_job (round, at, result == TRANSFER_DONE);
    else if (round->receiver->checkpoint == NULL ||
             round->receiver->checkpoint (round))
      at = &(*at)->next;
    else
      return false;
  }
  return true;
}

void
round_end_jobs (struct round *round)
{
  while (round->jobs != NULL)
    end_job (round, &round->jobs, false);
}

void
round_clear (struct round *round)
{
  pairs_clear (&round->done);
  pairs_clear (&round->listed);
  counts_clear (&round->tried);
}

/* Does what the host at LINE can do.  The catalog records all errors. */
static void
run_line (struct round *round, struct line *line)
{
  bool is_listed;

  round->line = line;
  counts_clear (&round->tried);
  round->has_failed = round->is_retired = false;
  line_set_guard (line, delays_command, round->mirror);
  complain_collect (true);
  is_listed = (!round->connects ||
               line_receive_handshake (line) != ROUND_MODES) &&
    survey (round);
  if (is_listed)
    round_add_jobs (round);
  is_listed = is_listed && round_run_jobs (round);
  if (!round->is_retired &&
      (!is_listed || round->has_failed || line_is_lost (line))) {
    CLEANUP_FREE char *error = mirror_take_error ();

    lists_set_text (&round->mirror->catalog->error, error);
  }
  round_end_jobs (round);
  /* Missing checksums get at most one interval of each round. */
  uint64_t until_ms = clock_ms () + 1000 * round->mirror->settings.interval_s;

  catalog_foreach (round->mirror, entry)
    while (is_listed && round->mode != ROUND_SURVEY &&
           !entry_is_promoted (entry) && can_continue (round) &&
           clock_ms () < until_ms && sums_step (round->mirror, entry))
      is_listed = checkpoint (round);
  complain_collect (false);
  if (is_listed)
    expire_deleted (round->mirror);
  save (round);
}

/* Returns why no round can give a state to the pair's volume NAME, or NULL. */
static const char *
why_left_out (const struct mirror *mirror, const char *name, const char *id)
{
  const struct entry *entry = catalog_find (mirror, id, id);

  catalog_foreach (mirror, one)
    if (id[0] == '\0' && strcmp (one->volume, name) == 0 &&
        catalog_is_mirrored (one))
      entry = one;
  /* A volume may have been deleted during the round. */
  if (entry != NULL && !entry_is_promoted (entry))
    return NULL;
  if (entry != NULL)
    return "it is promoted at the mirror.  See \"Return\" in docs/mirror.md.";
  return id[0] == '\0' ? "its node does not answer.  Start it."
                       : "the mirror has too many volumes.  Use --volumes.";
}

/* If a host connects, the volumes of its peer are left to that one.  Returns
 * true if ERRORS has only these afterwards.
 */
static bool
add_elsewhere (const struct round *round, struct strings *errors)
{
  size_t count = errors->count;

  catalog_foreach (round->mirror, entry)
    if (!round->connects && round->mode >= ROUND_NOW &&
        catalog_is_mirrored (entry) && is_elsewhere (round, entry))
      lists_add_text (
        errors,
        "%s: no new restore point: only %s has it.  Run the command there too.",
        entry->volume, round->peer);
  return count == 0 && errors->count > 0;
}

static struct message_request
result_of (const struct round *round)
{
  const struct mirror *mirror = round->mirror;
  const char *general = mirror->catalog->error;
  struct strings errors = {};

  catalog_foreach (mirror, entry) {
    if (round->mode == ROUND_SURVEY || !catalog_is_mirrored (entry) ||
        (!round->connects && is_elsewhere (round, entry)) ||
        is_done (round, entry) ||
        (round->mode == ROUND_SCHEDULED &&
         !round_is_due (mirror, catalog_made (entry))))
      continue;
    lists_add_text (&errors, "%s: no new restore point: %s", entry->volume,
                    entry->error != NULL ? entry->error
                      : general != NULL  ? general
                      : mirror_is_wanted (mirror)
                      ? "another command has stopped the round."
                      : "the source did not have it when the round began.");
  }
  vector_foreach (one, round->listed) {
    const char *why = why_left_out (mirror, one->key, one->value);

    if (why != NULL && round->mode >= ROUND_NOW)
      lists_add_text (&errors, "%s: no new restore point: %s", one->key, why);
  }
  if (round->has_failed)
    lists_add_text (
      &errors,
      "the mirror cannot save its catalog, so new restore points may be lost.  "
      "Check its disks.");
  if (errors.count == 0 && round->done.count == 0 && general != NULL)
    lists_add_text (&errors, "%s", general);
  bool is_left = add_elsewhere (round, &errors) && round->mode == ROUND_VERIFY;

  return (struct message_request){
    .kind = DO_END,
    .report = catalog_report (mirror),
    .errors = errors,
    .different_bytes = round->different_bytes,
    .is_idle = round->done.count == 0,
    .is_busy = is_left,
  };
}

static struct message_request
result_for_sender (const struct round *round)
{
  struct message_request end = { DO_END, .is_retired = round->has_id };

  if (!round->is_retired)
    return result_of (round);
  lists_add_text (&end.errors, "%s",
                  round->has_id
                    ? RECORD_RETIRED
                    : "this host has sent no id, and may be retired.  If it "
                      "is a member, install duet 0.8 or "
                      "later, and run: duetctl apply");
  return end;
}

/* Asks each host in turn.  Usually the first one has all volumes, and the other
 * only gets the report.
 */
static void
fetch_all (struct round *round)
{
  struct mirror *mirror = round->mirror;
  size_t newest = 0;

  for (;
       round->host < access_count_hosts (mirror) && !mirror_is_wanted (mirror);
       round->host++) {
    size_t count = round->done.count;
    line_auto_t *line = access_connect (mirror, round->host);

    run_line (round, line);
    AUTO (message_request, end) = result_for_sender (round);

    line_send (line, AS (message_request, &end), NULL);
    if (round->done.count > count)
      newest = round->host;
  }
  report_to_others (round, newest);
}

struct message_request
round_run (struct mirror *mirror, enum round_mode mode, struct line *line)
{
  static const struct receiver copies = { begin_copy, end_copies, checkpoint };
  round_auto_t round = { mirror, mode, &copies, .connects = line == NULL };

  /* A round that was killed has left its progress. */
  catalog_foreach (mirror, entry)
    entry->left_bytes = 0;
  if (line == NULL)
    fetch_all (&round);
  else
    run_line (&round, line);
  return line == NULL ? result_of (&round) : result_for_sender (&round);
}
