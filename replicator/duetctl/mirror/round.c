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

/* Pause between reports during a long round.  An attempt to reach a host that
 * is away stops the round for some seconds, so it is repeated less often.
 */
enum { REPORT_MS = 60 * 1000, REPORT_AWAY_MS = 10 * REPORT_MS };

bool
round_is_due (const struct mirror *mirror, uint64_t newest)
{
  uint64_t interval_s = number_at (mirror->settings, "interval_s");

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

bool
round_take_snapshots (struct round *round, struct job *job)
{
  job->made = (uint64_t) time (NULL);
  job->began_ms = clock_ms ();
  job->taken = line_call (round->line, request_for (job, "snapshot"));
  return job->taken != NULL;
}

/* The source may have lost writes that an interrupted round has copied, for
 * example by a forced promotion.  Then it has lost that round's snapshot too.
 */
static bool
check_segments (struct round *round, const json_t *entry, json_t *segments)
{
  if (json_array_size (segments) < 2)
    return true;
  json_auto_t *plan = line_call (
    round->line,
    json_pack ("{s:s, s:s, s:O}", "do", "plan", "id", text_at (entry, "id"),
               "since", json_array_get (json_array_get (segments, 0), 1)));

  if (is_true (plan, "compare"))
    json_array_clear (segments);
  return plan != NULL;
}

static bool
begin_copy (struct round *round, struct job *job, json_t *entry)
{
  uint64_t size = number_at (job_taken (job, entry), "size");
  json_t *segments = json_object_get (entry, "segments");

  if (!copy_start (text_at (entry, "copy"), size) ||
      !adopt_states (round->mirror, entry) ||
      !check_segments (round, entry, segments))
    return false;
  if (json_array_size (segments) == 0 || job->verifies)
    life_forget_content (entry);
  else
    transfer_set_segment (segments, 0, job->time);
  json_object_set_new (entry, "writing", json_true ());
  return save (round);
}

static enum transfer_result
step_volume (struct round *round, struct job *job)
{
  json_t *entry = json_array_get (job->entries, job->index);
  struct transfer *transfer = &job->transfer;

  if (transfer->line == NULL) {
    if (!round->receiver->begin (round, job, entry))
      return TRANSFER_FAILED;
    *transfer = (struct transfer){
      .line = round->line,
      .id = text_at (entry, "id"),
      .volume = text_at (entry, "copy"),
      .rollback = string_at (entry, "rollback"),
      .time = job->time,
      .size = number_at (job_taken (job, entry), "size"),
      .segments = job->verifies ? NULL : json_object_get (entry, "segments"),
    };
  }
  enum transfer_result result = transfer_step (transfer);

  set_number (entry, "left_bytes", transfer->progress.left_bytes);
  set_number (entry, "left_s", progress_left_s (&transfer->progress));
  if (result != TRANSFER_DONE)
    return result;
  set_number (job_taken (job, entry), "written_bytes", transfer->written_bytes);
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
  if (!catalog_add_state (round->mirror, job->entries, job->time, job->taken))
    return false;
  list_foreach (entry, job->entries) {
    /* The first transfer and a comparison say nothing about the interval. */
    bool counts = has_key (entry, "took_s") && round->mode != ROUND_VERIFY;

    set_number (entry, "made", job->made);
    set_number (entry, "took_s",
                counts ? (clock_ms () - job->began_ms) / 1000 : 0);
    if (!list_has_text (round->done, text_at (entry, "copy")))
      json_array_append (round->done, json_object_get (entry, "copy"));
  }
  return true;
}

static enum transfer_result
step_job (struct round *round, struct job *job)
{
  enum transfer_result result = TRANSFER_DONE;

  /* A return has taken all its snapshots before. */
  if (job->taken == NULL) {
    job->time = catalog_name_state (round->mirror, job->entries,
                                    round->pair_time);
    if (!disk_reserve (round->mirror) || !round_take_snapshots (round, job))
      return TRANSFER_FAILED;
  }
  while (result == TRANSFER_DONE && job->index < json_array_size (job->entries))
    result = step_volume (round, job);
  return result;
}

/* The writes of a job may have met a bad sector. */
static void
note_damage (const struct round *round, json_t *entry)
{
  json_auto_t *snapshots = catalog_newest (entry) != 0
    ? mirror_snapshots (text_at (entry, "copy"))
    : NULL;

  if (damage_adopt (round->mirror, entry, snapshots))
    adopt_states (round->mirror, entry);
}

/* Rounds that fail also do this, because a full disk needs the room. */
static void
thin_out (struct round *round, const json_t *group)
{
  list_foreach (entry, group) {
    if (catalog_newest (entry) != 0 && !mirror_is_wanted (round->mirror))
      sums_step (round->mirror, entry);
    note_damage (round, entry);
  }
  expire_states (round->mirror, group);
  if (save (round))
    list_foreach (entry, group)
      expire_delete_dropped (round->mirror, entry);
}

/* Records the result of JOB in the catalog. */
static void
end_copies (struct round *round, struct job *job, bool is_complete)
{
  bool has_state = is_complete && commit (round, job);
  json_auto_t *error = complain_take ();

  list_foreach (entry, job->entries) {
    json_object_del (entry, "left_bytes");
    if (has_state)
      json_object_del (entry, "error");
    else if (json_string_length (error) > 0)
      json_object_set (entry, "error", error);
  }
  /* The source may drop a snapshot only if the saved catalog does not need it.
   */
  if (save (round)) {
    json_decref (line_call (round->line, request_for (job, "tidy")));
    thin_out (round, job->entries);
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
  json_decref (job->name);
  json_decref (job->entries);
  json_decref (job->taken);
  free (job);
}

/* --------------------------------------------------------------- all jobs */

static bool
has_job (const struct round *round, const json_t *entry)
{
  for (const struct job *job = round->jobs; job != NULL; job = job->next)
    list_foreach (one, job->entries)
      if (one == entry ||
          json_equal (job->name, json_object_get (entry, "group")))
        return true;
  return false;
}

static bool
is_elsewhere (const struct round *round, const json_t *entry)
{
  return catalog_is_only_on (entry, round->peer);
}

/* A volume that only the other host has must not hold up its group. */
static bool
is_available (const struct round *round, const json_t *entry)
{
  return catalog_is_mirrored (entry) && !has_job (round, entry) &&
    !is_elsewhere (round, entry);
}

static bool
is_due (const struct round *round, const json_t *entry)
{
  const char *group = text_at (entry, "group");
  uint64_t tried = number_at (round->tried, group);

  if (!is_available (round, entry))
    return false;
  if (tried != 0)
    return round_is_due (round->mirror, tried);
  return round->mode == ROUND_SCHEDULED
    ? round_is_due (round->mirror, catalog_made (entry))
    : !list_has_text (round->done, text_at (entry, "copy"));
}

static void
add_job (struct round *round, json_t *name)
{
  struct job *job = calloc (1, sizeof *job), **last = &round->jobs;

  if (job == NULL)
    abort ();
  job->name = json_incref (name);
  job->entries = json_array ();
  job->is_first = !has_key (round->tried, json_string_value (name));
  catalog_foreach (round->mirror, entry)
    if (is_available (round, entry) &&
        json_equal (json_object_get (entry, "group"), name))
      json_array_append (job->entries, entry);
  set_number (round->tried, json_string_value (name), (uint64_t) time (NULL));
  while (*last != NULL)
    last = &(*last)->next;
  *last = job;
}

/* Returns the request WHAT, with the report. */
static json_t *
with_report (const struct round *round, const char *what)
{
  return json_pack ("{s:s, s:o}", "do", what, "report",
                    catalog_report (round->mirror));
}

static bool
survey (struct round *round)
{
  json_auto_t *answer = line_call (round->line, with_report (round, "survey"));
  json_t *volumes = json_object_get (answer, "volumes");
  json_t *catalog = round->mirror->catalog;

  if (answer == NULL ||
      (is_true (catalog, "unconfirmed") &&
       !catalog_check_pair (round->mirror, volumes)))
    return false;
  json_auto_t *record = json_deep_copy (json_object_get (catalog, "record"));

  round->is_retired = !sender_admit (catalog,
                                     json_object_get (answer, "sender"));
  round->has_id = has_key (answer, "sender");
  if (round->is_retired)
    return false;
  if (has_key (catalog, "record") &&
      !json_equal (record, json_object_get (catalog, "record")))
    disk_save_role (round->mirror);
  json_object_del (catalog, "unconfirmed");
  json_object_del (catalog, "error");
  snprintf (round->peer, sizeof round->peer, "%s", text_at (answer, "peer"));
  catalog_update (round->mirror, volumes, round->peer);
  /* If a node is stopped, only the other host knows the id. */
  list_foreach (one, volumes)
    if (conf_is_volume (text_at (one, "volume")) &&
        json_object_size (round->listed) < 2 * MIRROR_VOLUMES_MAX &&
        (string_at (one, "id") != NULL ||
         !has_key (round->listed, text_at (one, "volume"))))
      json_object_set_new (round->listed, text_at (one, "volume"),
                           json_string (text_at (one, "id")));
  round->pair_time = number_at (answer, "time");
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
      add_job (round, json_object_get (entry, "group"));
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
      line_send (line, with_report (round, "end"), NULL);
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
  uint64_t interval_s = number_at (round->mirror->settings, "interval_s");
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
    json_object_set_new (round->mirror->catalog, "error", complain_take ());
  round_end_jobs (round);
  /* Missing checksums get at most one interval of each round. */
  uint64_t until_ms = clock_ms () + 1000 * interval_s;

  catalog_foreach (round->mirror, entry)
    while (is_listed && round->mode != ROUND_SURVEY &&
           !has_key (entry, "promoted") && can_continue (round) &&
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
  const json_t *entry = catalog_find (mirror, "id", id);

  catalog_foreach (mirror, one)
    if (id[0] == '\0' && text_is (one, "volume", name) &&
        catalog_is_mirrored (one))
      entry = one;
  /* A volume may have been deleted during the round. */
  if (entry != NULL && !has_key (entry, "promoted"))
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
                      text_at (entry, "volume"), round->peer));
  return count == 0 && json_array_size (errors) > 0;
}

static json_t *
result_of (const struct round *round)
{
  const struct mirror *mirror = round->mirror;
  json_t *errors = json_array ();
  json_t *general = json_object_get (mirror->catalog, "error");

  catalog_foreach (mirror, entry) {
    json_t *error = json_object_get (entry, "error");

    if (round->mode == ROUND_SURVEY || !catalog_is_mirrored (entry) ||
        (!round->connects && is_elsewhere (round, entry)) ||
        list_has_text (round->done, text_at (entry, "copy")) ||
        (round->mode == ROUND_SCHEDULED &&
         !round_is_due (mirror, catalog_made (entry))))
      continue;
    json_array_append_new (
      errors,
      json_sprintf ("%s: no new state: %s", text_at (entry, "volume"),
                    error != NULL       ? json_string_value (error)
                      : general != NULL ? json_string_value (general)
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

  return json_pack ("{s:s, s:o, s:o, s:b, s:o, s:b}", "do", "end", "report",
                    catalog_report (mirror), "errors", errors, "busy", is_left,
                    "different_bytes", number_json (round->different_bytes),
                    "idle", json_array_size (round->done) == 0);
}

static json_t *
result_for_sender (const struct round *round)
{
  if (!round->is_retired)
    return result_of (round);
  return json_pack (
    "{s:s, s:b, s:[s]}", "do", "end", "retired", round->has_id, "errors",
    round->has_id ? RECORD_RETIRED
                  : "this host has sent no id, and may be retired.  If it "
                    "is a member, run duetctl mirror add again.");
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
    json_object_del (entry, "left_bytes");
  if (line == NULL)
    fetch_all (&round);
  else
    run_line (&round, line);
  return line == NULL ? result_of (&round) : result_for_sender (&round);
}
