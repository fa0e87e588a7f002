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
  uint64_t interval_s = mirror_file_settings (mirror->settings).interval_s;

  return interval_s == 0 ||
    newest / interval_s != (uint64_t) time (NULL) / interval_s;
}

static bool
save (struct round *round)
{
  round->has_failed |= !catalog_save (round->mirror);
  return !round->has_failed;
}

/* ---------------------------------------------------------------- one job */

/* Sends a request that names the snapshots which the source must keep. */
static json_t *
ask_to_keep (struct line *line, const struct job *job, enum message_kind kind)
{
  json_auto_t *keep = json_object ();

  entry_foreach (entry, &job->entries) {
    json_t *times = json_array ();

    list_foreach (segment, entry->segments)
      json_array_append (times, json_array_get (segment, 1));
    json_object_set_new (keep, entry->id, times);
  }
  return line_ask (line, kind, .time = job->time, .keep = keep);
}

bool
round_take_snapshots (struct round *round, struct job *job)
{
  job->made = (uint64_t) time (NULL);
  job->began_ms = clock_ms ();
  job->taken = ask_to_keep (round->line, job, DO_SNAPSHOT);
  return job->taken != NULL;
}

/* The source may have lost writes that an interrupted round has copied, for
 * example by a forced promotion.  Then it has lost that round's snapshot too.
 */
static bool
check_segments (struct round *round, const struct entry *entry,
                json_t *segments)
{
  if (json_array_size (segments) < 2)
    return true;
  json_auto_t *plan = line_ask (
    round->line, DO_PLAN, entry->id,
    .since = list_number_at (json_array_get (segments, 0), 1));

  if (message_plan_of (plan).compares)
    json_array_clear (segments);
  return plan != NULL;
}

static bool
begin_copy (struct round *round, struct job *job, struct entry *entry)
{
  uint64_t size = job_size (job, entry);
  json_t *segments = entry->segments;

  if (!copy_start (entry->copy, size) || !adopt_states (round->mirror, entry) ||
      !check_segments (round, entry, segments))
    return false;
  if (json_array_size (segments) == 0 || job->verifies)
    life_forget_content (entry);
  else
    transfer_set_segment (segments, 0, job->time);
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
      .segments = job->verifies ? NULL : entry->segments,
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
    if (!list_has_text (round->done, entry->copy))
      json_array_append_new (round->done, json_string (entry->copy));
  }
  return true;
}

static enum transfer_result
step_job (struct round *round, struct job *job)
{
  enum transfer_result result = TRANSFER_DONE;

  /* A return has taken all its snapshots before. */
  if (job->taken == NULL) {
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
  json_auto_t *snapshots = catalog_newest (entry) != 0
    ? mirror_snapshots (entry->copy)
    : NULL;

  if (damage_adopt (round->mirror, entry, snapshots))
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
  json_auto_t *error = complain_take ();

  entry_foreach (entry, &job->entries) {
    entry->left_bytes = 0;
    if (has_state)
      entry_set_value (&entry->error, NULL);
    else if (json_string_length (error) > 0)
      entry_set_value (&entry->error, json_incref (error));
  }
  /* The source may drop a snapshot only if the saved catalog does not need it.
   */
  if (save (round)) {
    json_decref (ask_to_keep (round->line, job, DO_TIDY));
    thin_out (round, &job->entries);
  }
  /* The next job repeats a "tidy" that has failed. */
  if (!round->has_failed && (has_state || !line_is_lost (round->line)))
    json_decref (complain_take ());
}

static void
end_job (struct round *round, struct job **at, bool is_complete)
{
  struct job *job = *at;

  transfer_end (&job->transfer);
  round->receiver->end (round, job, is_complete);
  *at = job->next;
  entry_list_clear (&job->entries);
  json_decref (job->taken);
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
  uint64_t tried = number_at (round->tried, entry->group);

  if (!is_available (round, entry))
    return false;
  if (tried != 0)
    return round_is_due (round->mirror, tried);
  return round->mode == ROUND_SCHEDULED
    ? round_is_due (round->mirror, catalog_made (entry))
    : !list_has_text (round->done, entry->copy);
}

static void
add_job (struct round *round, const char *group)
{
  struct job *job = calloc (1, sizeof *job), **last = &round->jobs;

  if (job == NULL)
    abort ();
  entry_set_text (job->group, group);
  job->is_first = !has_key (round->tried, group);
  catalog_foreach (round->mirror, entry)
    if (is_available (round, entry) && strcmp (entry->group, group) == 0)
      entry_list_add (&job->entries, entry);
  set_number (round->tried, group, (uint64_t) time (NULL));
  while (*last != NULL)
    last = &(*last)->next;
  *last = job;
}

/* Returns a request with the report. */
static json_t *
with_report (const struct round *round, enum message_kind kind)
{
  json_auto_t *report = catalog_report (round->mirror);

  return message_request ((struct message_request){ kind, .report = report });
}

/* If a node is stopped, only the other host knows the id. */
static void
note_listed (struct round *round, struct message_volume volume)
{
  if (conf_is_volume (volume.name) &&
      json_object_size (round->listed) < 2 * MIRROR_VOLUMES_MAX &&
      (volume.id[0] != '\0' || !has_key (round->listed, volume.name)))
    json_object_set_new (round->listed, volume.name, json_string (volume.id));
}

static bool
survey (struct round *round)
{
  json_auto_t *message = line_call (round->line,
                                    with_report (round, DO_SURVEY));
  struct message_survey answer = message_survey_of (message);
  struct catalog *catalog = round->mirror->catalog;

  if (message == NULL ||
      (catalog->is_unconfirmed &&
       !catalog_check_pair (round->mirror, answer.volumes)))
    return false;
  json_auto_t *record = json_deep_copy (catalog->record);

  source_login_note (round->mirror->name, answer.root_keys);
  round->is_retired = !sender_admit (&catalog->record, answer.sender);
  round->has_id = answer.sender != NULL;
  if (round->is_retired)
    return false;
  if (catalog->record != NULL && !json_equal (record, catalog->record))
    disk_save_role (round->mirror);
  catalog->is_unconfirmed = false;
  entry_set_value (&catalog->error, NULL);
  snprintf (round->peer, sizeof round->peer, "%s", answer.peer);
  catalog_update (round->mirror, answer.volumes, round->peer);
  list_foreach (one, answer.volumes)
    note_listed (round, message_volume_of (one));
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
      line_send (line, with_report (round, DO_END), NULL);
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

/* Does what the host at LINE can do.  The catalog records all errors. */
static void
run_line (struct round *round, struct line *line)
{
  json_auto_t *tried = json_object ();
  struct mirror_settings settings = mirror_file_settings (
    round->mirror->settings);
  bool is_listed;

  round->line = line;
  round->tried = tried;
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
      (!is_listed || round->has_failed || line_is_lost (line)))
    entry_set_value (&round->mirror->catalog->error, complain_take ());
  round_end_jobs (round);
  /* Missing checksums get at most one interval of each round. */
  uint64_t until_ms = clock_ms () + 1000 * settings.interval_s;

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
add_elsewhere (const struct round *round, json_t *errors)
{
  size_t count = json_array_size (errors);

  catalog_foreach (round->mirror, entry)
    if (!round->connects && round->mode >= ROUND_NOW &&
        catalog_is_mirrored (entry) && is_elsewhere (round, entry))
      json_array_append_new (
        errors,
        json_sprintf ("%s: no new state: only %s has it.  Run the command "
                      "there too.",
                      entry->volume, round->peer));
  return count == 0 && json_array_size (errors) > 0;
}

static json_t *
result_of (const struct round *round)
{
  const struct mirror *mirror = round->mirror;
  json_auto_t *errors = json_array (), *report = catalog_report (mirror);
  json_t *general = mirror->catalog->error;

  catalog_foreach (mirror, entry) {
    if (round->mode == ROUND_SURVEY || !catalog_is_mirrored (entry) ||
        (!round->connects && is_elsewhere (round, entry)) ||
        list_has_text (round->done, entry->copy) ||
        (round->mode == ROUND_SCHEDULED &&
         !round_is_due (mirror, catalog_made (entry))))
      continue;
    json_array_append_new (
      errors,
      json_sprintf ("%s: no new state: %s", entry->volume,
                    entry->error != NULL ? json_string_value (entry->error)
                      : general != NULL  ? json_string_value (general)
                      : mirror_is_wanted (mirror)
                      ? "another command has stopped the round."
                      : "the pair did not have it when the round began."));
  }
  object_foreach (name, id, round->mode >= ROUND_NOW ? round->listed : NULL) {
    const char *why = why_left_out (mirror, name, json_string_value (id));

    if (why != NULL)
      json_array_append_new (errors,
                             json_sprintf ("%s: no new state: %s", name, why));
  }
  if (round->has_failed)
    json_array_append_new (
      errors,
      json_string ("the mirror cannot save its catalog, so new states may be "
                   "lost.  Check its disks."));
  if (json_array_size (errors) == 0 && json_array_size (round->done) == 0)
    json_array_append (errors, general);
  bool is_left = add_elsewhere (round, errors) && round->mode == ROUND_VERIFY;

  return message_end ((struct message_end){
    .report = report,
    .errors = errors,
    .different_bytes = round->different_bytes,
    .is_idle = json_array_size (round->done) == 0,
    .is_busy = is_left,
  });
}

static json_t *
result_for_sender (const struct round *round)
{
  if (!round->is_retired)
    return result_of (round);
  json_auto_t *errors = json_pack (
    "[s]",
    round->has_id ? RECORD_RETIRED
                  : "this host has sent no id, and may be retired.  If it "
                    "is a member, install duet 0.8 or "
                    "later, and run: duetctl apply");

  return message_end (
    (struct message_end){ .errors = errors, .is_retired = round->has_id });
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
    size_t count = json_array_size (round->done);
    line_auto_t *line = access_connect (mirror, round->host);

    run_line (round, line);
    line_send (line, result_for_sender (round), NULL);
    if (json_array_size (round->done) > count)
      newest = round->host;
  }
  report_to_others (round, newest);
}

json_t *
round_run (struct mirror *mirror, enum round_mode mode, struct line *line)
{
  static const struct receiver copies = { begin_copy, end_copies, checkpoint };
  json_auto_t *done = json_array (), *listed = json_object ();
  struct round round = { mirror,       mode,
                         &copies,      .connects = line == NULL,
                         .done = done, .listed = listed };

  /* A round that was killed has left its progress. */
  catalog_foreach (mirror, entry)
    entry->left_bytes = 0;
  if (line == NULL)
    fetch_all (&round);
  else
    run_line (&round, line);
  return line == NULL ? result_of (&round) : result_for_sender (&round);
}
