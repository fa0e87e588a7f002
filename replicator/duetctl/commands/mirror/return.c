/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * return.c: duetctl mirror return sends promoted volumes to a pair.  Here the
 * mirror is the source, and the pair sends the requests.  The command needs the
 * administrator's ssh login, because the mirror's key cannot write to a pair.
 *
 * The pair runs the jobs of round.c, with a catalog that exists only in memory.
 * Each side keeps a list of the changes since the last return.  If the pair's
 * list is missing or not empty, the sides compare hashes.  The pair writes the
 * data as a rollback to a snapshot of its old content.  So clients never see a
 * part of the result, and that snapshot undoes the command.  The volumes of a
 * group begin and end their rollbacks together, and become copies together.
 *
 * Both sites store an unfinished return: the mirror in its catalog, and the
 * pair's nodes as that rollback.  So any host of the pair can finish it.
 */
#include <sys/param.h>

#include "base/temporary-snapshots.h"
#include "duetctl/commands.h"
#include "duetctl/host/location.h"
#include "duetctl/host/task.h"
#include "duetctl/mirror/room.h"
#include "duetctl/mirror/round.h"
#include "duetctl/mirror/sender.h"
#include "duetctl/mirror/source.h"

/* ------------------------------------------------------------- the mirror */

/* Adds to VOLUME what the pair needs.  "origin" is its id on the pair. */
static void
describe_promoted (json_t *volume, json_t *entry)
{
  const char *state = mirror_time_text (number_at (entry, "step_state"));

  json_object_set (volume, "origin", json_object_get (entry, "id"));
  json_object_set (volume, "settings",
                   child_at (entry, "settings", json_null ()));
  set_number (
    volume, "changed_bytes",
    mirror_changed_bytes (text_at (volume, "volume"), state, UINT64_MAX));
}

/* Lists the promoted volumes, and the disks that their guests have got here. */
static json_t *
list_promoted (struct mirror *mirror)
{
  json_auto_t *all = source_list_pair (
    &(struct mirror){ .name = mirror->name });
  json_auto_t *list = json_array (), *groups = json_object ();

  catalog_foreach (mirror, entry) {
    const char *name = text_at (entry, "promoted");
    json_t *volume = list_find (all, "volume", name);

    if (!life_allows (entry, LIFE_RETURN))
      return fail_with (NULL,
                        "%s is not promoted yet.  First run at the mirror: "
                        "duetctl finish %s",
                        name, mirror->name);
    if (life_changes (entry, LIFE_RETURN) && volume == NULL)
      printf ("%s: left out: it is no volume of the mirror's machine\n", name);
    else if (life_changes (entry, LIFE_RETURN)) {
      describe_promoted (volume, entry);
      json_object_set (
        groups, text_at (volume, "group"),
        json_object_get (text_is (entry, "group", "all") ? entry : volume,
                         "group"));
    }
  }
  list_foreach (volume, all)
    if (json_object_set (volume, "group",
                         json_object_get (groups, text_at (volume, "group"))) ==
        -1)
      printf ("%s: left out: it does not come from this mirror\n",
              text_at (volume, "volume"));
    else if (string_at (volume, "id") == NULL)
      return fail_with (NULL, "%s: its node does not answer.  Start it.",
                        text_at (volume, "volume"));
    else {
      child_at (volume, "origin", json_string ("none"));
      json_array_append (list, volume);
    }
  if (json_array_size (list) > 0)
    return json_incref (list);
  return fail_with (
    NULL, "%s has no promoted volume.  See: duetctl mirror list", mirror->name);
}

/* The pair is about to overwrite VOLUME.  An earlier release sends no "begin",
 * so its first "read" counts.
 */
static bool
begin_return (struct source *source, const char *volume)
{
  json_t *entry = catalog_find (source->mirror, "promoted", volume);

  return entry == NULL || is_true (entry, "returning") ||
    (json_object_set_new (entry, "returning", json_true ()) == 0 &&
     promote_save (source->mirror));
}

/* Has the pair got the last write of the volume that SENDING has sent? */
static bool
is_final (const struct sending *sending)
{
  complain_silence (true);
  bool is_idle = mirror_check_idle (sending->volume, mirror_via ());

  complain_silence (false);
  if (is_idle && mirror_is_unchanged (sending->volume, sending->snapshot))
    return true;
  printf ("%s: still in use at the mirror.  Stop its guest, and run the same "
          "command again.\n",
          sending->volume);
  return false;
}

/* Returns the entry of VOLUME.  A disk that was added here gets a new one, or
 * NULL if its data is not on the mirror's disk.
 */
static json_t *
entry_of (const struct mirror *mirror, const json_t *volume, bool adds)
{
  const char *name = text_at (volume, "volume");
  json_t *entry = catalog_find (mirror, "promoted", name);

  if (entry != NULL || !adds)
    return entry;
  if (files_exists (copy_image (name)))
    entry = catalog_add_volume (mirror, volume);
  if (json_object_set_new (entry, "promoted", json_string (name)) == -1)
    printf ("%s: its volume at the mirror is left over.  Delete it.\n", name);
  return entry;
}

/* From now on, the pair's volume ID belongs to ENTRY, and to no other one. */
static void
note_return (const struct mirror *mirror, json_t *entry, const json_t *volume,
             const char *id)
{
  catalog_foreach (mirror, other)
    if (other != entry && text_is (other, "id", id)) {
      json_object_set_new (other, "id", json_string ("replaced"));
      if (life_apply (other, LIFE_UNLISTED))
        set_number (other, "deleted", (uint64_t) time (NULL));
    }
  json_object_set_new (entry, "id", json_string (id));
  json_object_set (entry, "volume", json_object_get (volume, "volume"));
  json_object_set (entry, "group", json_object_get (volume, "group"));
  json_object_del (entry, "written");
  json_object_del (entry, "returning");
}

/* RETURNED has the id that each volume has on the pair.  If one volume of a
 * group stays promoted, all of them stay.  Adds their names to STAYING.
 */
static bool
note_returns (const struct source *source, const json_t *returned,
              json_t *staying)
{
  json_auto_t *groups = json_object (); /* that stay */
  bool done = true;

  list_foreach (volume, source->volumes) {
    const char *id = text_at (volume, "id");
    const struct sending *sending = source->sendings;

    while (sending != NULL && strcmp (sending->id, id) != 0)
      sending = sending->next;
    if (sending != NULL && string_at (returned, id) != NULL &&
        is_final (sending)) {
      if (copy_check_peer (sending->volume))
        continue;
      done = false;
    }
    json_object_set (groups, text_at (volume, "group"), json_true ());
  }
  list_foreach (volume, source->volumes) {
    const char *id = string_at (returned, text_at (volume, "id"));
    bool stays = has_key (groups, text_at (volume, "group"));
    json_t *entry = entry_of (source->mirror, volume, !stays);

    if (entry != NULL && id != NULL)
      note_return (source->mirror, entry, volume, id);
    if (stays) {
      printf ("%s: stays promoted, as all of its group\n",
              text_at (volume, "volume"));
      json_array_append (staying, json_object_get (volume, "volume"));
    }
    else if (entry != NULL)
      life_apply (entry, LIFE_RETURN);
  }
  return promote_save (source->mirror) && done;
}

static bool
send_volumes (struct mirror *mirror, struct line *line)
{
  struct source source = { mirror, line, list_promoted,
                           .begin_return = begin_return };
  json_t *staying = json_array ();

  disk_make_room (mirror, true);
  json_auto_t *result = source_serve (&source, ROUND_NOW);

  disk_make_room (mirror, true);
  terminal_clear_line ();
  bool done = note_returns (&source, json_object_get (result, "returned"),
                            staying);

  source_end (&source);
  if (result == NULL)
    complain ("the return is unfinished.  Run the same command again.  If the "
              "host of the pair is lost, use another one.");
  done &= promote_finish (mirror, false) && is_true (result, "complete");
  fflush (stdout);
  line_send (
    line, json_pack ("{s:b, s:o}", "complete", done, "staying", staying), NULL);
  return done;
}

/* ------------------------------------------------------ the pair: checks */

/* Besides those of catalog.h, the entries on the pair have these keys:
 *
 *   found, old_size  the volume that gets the data, if it exists, and its size
 *   last             its list of the changes since the last return
 *   rollback         the snapshot of its old content
 *   resumes          an interrupted command has created that snapshot
 *   used_bytes, changed_bytes   for the estimate of needed_bytes
 *   pool, needed_bytes, hosts   see room.h
 */
#define via_of(mirror) text_at ((mirror)->catalog, "via")

/* Checks that a node can serve the volume, and that it has no client.  During
 * an unfinished return, the nodes refuse all other clients.  So a holder that
 * is down does not matter then.
 */
static bool
check_idle (const char *name, const json_t *status, const char *via)
{
  struct node_state node = node_state_of (status);

  if (!node.is_in_charge && !node.is_connected)
    return fail_with (
      false,
      "%s: its node waits for the other host.  Start that host.  "
      "If it stays off, first run on the remaining one: duetctl "
      "%s %s %s",
      name, node_details_of (status).is_exclusive ? "take" : "promote", name,
      node_details_of (status).is_exclusive ? "--fence" : "--force");
  return snapshot_is_of_return (node_details_of (status).rollback) ||
    mirror_check_idle (name, via);
}

/* Describes FOUND, the pair's volume for ENTRY.  Returns false unless it is
 * idle.  Sets *NOW to a time after its last return.
 */
static bool
describe_found (const struct mirror *mirror, json_t *entry, const char *found,
                uint64_t *now)
{
  WATCHDOG (found);
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (found);
  json_auto_t *status = mirror_status (found);
  const char *running = node_details_of (status).rollback;
  char last[OWN_NAME];

  if (status == NULL || !check_idle (found, status, via_of (mirror)))
    return false;
  uint64_t time = own_newest (mirror, found, last);

  json_object_update_new (
    entry,
    json_pack (
      "{s:s, s:s, s:O*, s:O*}", "found", found, "pool",
      conf_find (conf, "file") == NULL ? pools_of_volume (conf) : "",
      "old_size", json_object_get (status, "size_bytes"), "used_bytes",
      json_object_get (json_object_get (status, "space"), "used_bytes")));
  if (snapshot_is_of_return (running))
    json_object_update_new (
      entry, json_pack ("{s:s, s:b}", "rollback", running, "resumes", true));
  if (strcmp (last, own_return_name (mirror, text_at (entry, "id"), time)) != 0)
    return true;
  *now = MAX (*now, time + 1);
  return json_object_update_new (entry,
                                 json_pack ("{s:s, s:[[o, o]]}", "last", last,
                                            "segments", number_json (INT64_MAX),
                                            number_json (time))) == 0;
}

/* A copy that is being rebuilt may be empty although the volume has data. */
static bool
is_empty (const char *name)
{
  CLEANUP_LOCATION struct location location = location_find (name);
  json_auto_t *status = find_node_status (name);

  return location_is_empty (&location, location_copy_of (&location, status));
}

/* Adds an entry for VOLUME, which the mirror has listed.  The pair's volume is
 * found by its id.  Another volume of that name is taken only if it is empty,
 * or if a return has written it.  An earlier release sends no id.
 */
static bool
add_arrival (const struct mirror *mirror, const json_t *volume, uint64_t *now)
{
  const char *name = text_at (volume, "volume"),
             *id = text_at (volume, "origin");
  char found[CONF_VOLUME];

  if (!names_check_new (name))
    return false;
  snprintf (found, sizeof found, "%s", name);
  bool is_origin = mirror_find_volume (id, found);
  bool is_ambiguous = catalog_find (mirror, "found", found) != NULL ||
    (strcmp (found, name) != 0 && is_volume (name));
  json_t *settings = json_object_get (volume, "settings");
  json_t *entry = json_pack (
    "{s:s, s:s, s:s, s:O?, s:s, s:o, s:[]}", "id", text_at (volume, "id"),
    "copy", name, "group", text_at (volume, "group"), "settings", settings,
    "pool", settings_pool (settings), "changed_bytes",
    number_json (number_at (volume, "changed_bytes")), "segments");

  json_array_append_new (catalog_entries (mirror), entry);
  if (!is_volume (found))
    return true;
  if (!describe_found (mirror, entry, found, now))
    return false;
  if (!is_ambiguous &&
      (is_origin || id[0] == '\0' || has_key (entry, "last") ||
       is_true (entry, "resumes") || is_empty (found)))
    return true;
  return fail_with (false,
                    "%s: on the pair, another volume has this name.  Rename "
                    "or delete that volume.",
                    name);
}

/* Returns the bytes that ENTRY needs on each host.  The result of a comparison
 * is unknown, so the changes at the mirror stand for it.
 */
static uint64_t
needed_bytes (struct line *line, const json_t *entry)
{
  const json_t *segment = json_array_get (json_object_get (entry, "segments"),
                                          0);
  json_auto_t *plan = line_call (
    line,
    json_pack ("{s:s, s:s, s:o, s:o}", "do", "plan", "id",
               text_at (entry, "id"), "end", number_json (INT64_MAX), "since",
               number_json (list_number_at (segment, 1))));
  uint64_t bytes = number_at (plan, "bytes");
  uint64_t changed = is_true (entry, "resumes")
    ? 0
    : number_at (entry, "changed_bytes");

  return is_true (plan, "compare")
    ? MAX (bytes - least (bytes, number_at (entry, "used_bytes")),
           least (bytes, changed))
    : bytes;
}

static bool
check_room (const struct mirror *mirror, struct line *line)
{
  catalog_foreach (mirror, entry)
    set_number (entry, "needed_bytes", needed_bytes (line, entry));
  return !line_is_lost (line) &&
    room_check (catalog_entries (mirror), via_of (mirror));
}

/* -------------------------------------------------------- the pair: jobs */

/* Gives the pair a volume with the name of ENTRY. */
static bool
provide_volume (json_t *entry, uint64_t size, const char *via)
{
  const char *name = text_at (entry, "copy"),
             *found = string_at (entry, "found");

  if (found == NULL)
    return set_number (entry, "old_size", size) == 0 &&
      settings_create (name, size, json_object_get (entry, "settings"),
                       string_at (entry, "hosts"), via);
  if (strcmp (found, name) == 0)
    return true;
  printf ("%s: its name on the pair was %s\n", name, found);
  return mirror_duetctl ("rename", found, name,
                         files_text ("--peer-via=%s", via));
}

/* Checks that the volume has no client, and lets the node of this host serve.
 * In a cluster, the node of another host serves instead if this host has no
 * current copy.
 */
static bool
take_over (const char *name, const char *via)
{
  WATCHDOG (name);
  json_auto_t *status = mirror_status (name);

  return status != NULL && check_idle (name, status, via) &&
    (node_state_of (status).is_ready ||
     mirror_duetctl ("switchover", name, "--to=this"));
}

/* Afterwards, the volume refuses clients until it has the new content.  A
 * volume cannot grow during a rollback, so an interrupted one is undone first.
 */
static bool
begin_arrival (const struct mirror *mirror, const struct job *job,
               json_t *entry)
{
  const char *via = via_of (mirror);
  const char *name = text_at (entry, "copy");
  const char *old = json_string_value (
    child_at (entry, "rollback",
              json_sprintf (RETURN_SNAPSHOT "%s.%s",
                            mirror_time_text (job->time), mirror->name)));
  uint64_t size = number_at (job_taken (job, entry), "size");

  if (!provide_volume (entry, size, via) || !take_over (name, via))
    return false;
  uint64_t old_size = number_at (entry, "old_size");
  bool has_old = !is_true (entry, "resumes")
    ? mirror_snapshot (name, "create", old)
    : old_size >= size ||
      mirror_duetctl ("snapshot", "rollback", old, name, "--no-undo");

  if (!has_old || !mirror_enlarge (name, old_size, size) ||
      !mirror_set_rollback (name, old, MAX (old_size, size)))
    return false;
  if (mirror_changed_bytes (name, text_at (entry, "last"), old_size) != 0)
    json_array_clear (json_object_get (entry, "segments"));
  return true;
}

static bool
begin_group (struct round *round, struct job *job, json_t *next)
{
  if (next != json_array_get (job->entries, 0))
    return true;
  /* An earlier release refuses this request. */
  complain_silence (true);
  list_foreach (entry, job->entries)
    json_decref (line_call (
      round->line,
      json_pack ("{s:s, s:s}", "do", "begin", "id", text_at (entry, "id"))));
  complain_silence (false);
  list_foreach (entry, job->entries)
    if (line_is_lost (round->line) ||
        !begin_arrival (round->mirror, job, entry))
      return false;
  return true;
}

/* Starts the list of changes for the next return, and admits clients. */
static bool
end_arrival (const struct mirror *mirror, const struct job *job, json_t *entry)
{
  const char *name = text_at (entry, "copy"),
             *old = text_at (entry, "rollback");
  const json_t *taken = job_taken (job, entry);
  json_auto_t *keep = json_pack ("[o]", number_json (job->time));

  mirror_snapshot (name, "create",
                   own_return_name (mirror, text_at (entry, "id"), job->time));
  if (!mirror_set_rollback (name, "", number_at (taken, "size")))
    return false;
  own_tidy (mirror, name, keep, 0);
  printf ("%s: returned; %s were written\n", name,
          SIZE_AT (taken, "written_bytes"));
  settings_show_missing (name, json_object_get (entry, "settings"));
  if (has_key (entry, "found") &&
      (number_at (taken, "written_bytes") > 0 || is_true (entry, "resumes") ||
       number_at (entry, "old_size") > number_at (taken, "size")))
    printf ("%s: the snapshot %s has its old content\n", name, old);
  else
    mirror_snapshot (name, "delete", old);
  fflush (stdout);
  mirror_restore_template (name);
  return true;
}

static void
end_group (struct round *round, struct job *job, bool is_complete)
{
  terminal_clear_line ();
  list_foreach (entry, job->entries)
    is_complete = is_complete && end_arrival (round->mirror, job, entry);
  list_foreach (entry, job->entries)
    if (is_complete)
      json_object_set_new (
        round->done, text_at (entry, "id"),
        json_string (mirror_id_of (text_at (entry, "copy"))));
    else if (has_key (entry, "rollback"))
      complain ("%s may refuse clients until its return is finished.",
                text_at (entry, "copy"));
}

/* Checks all volumes, and takes their snapshots.  Changes nothing here. */
static bool
prepare_jobs (struct round *round)
{
  uint64_t now = (uint64_t) time (NULL);
  json_auto_t *survey = line_receive_handshake (round->line) != ROUND_MODES
    ? line_call (
        round->line,
        json_pack ("{s:s, s:o*}", "do", "survey", "sender", sender_describe ()))
    : NULL;
  bool is_possible = survey != NULL && room_refresh ();

  list_foreach (volume, json_object_get (survey, "volumes"))
    is_possible &= add_arrival (round->mirror, volume, &now);
  round_add_jobs (round);
  for (struct job *job = round->jobs; job != NULL; job = job->next) {
    job->time = now;
    is_possible = is_possible && round_take_snapshots (round, job);
  }
  return is_possible && check_room (round->mirror, round->line);
}

static bool
receive_volumes (struct mirror *mirror, struct line *line, const char *via)
{
  static const struct receiver pair = { begin_group, end_group, NULL };
  json_auto_t *ids = json_object ();
  struct round round = { mirror, ROUND_NOW, &pair, .line = line, .done = ids };
  /* An earlier return may not have noticed yet that its line is lost. */
  CLEANUP_CLOSE int lock = task_lock (files_text ("%s.return", mirror->name),
                                      true);

  mirror->catalog = json_pack ("{s:[], s:s}", "volumes", "via", via);
  bool done = lock != -1 && prepare_jobs (&round) && round_run_jobs (&round) &&
    json_object_size (ids) == json_array_size (catalog_entries (mirror));

  round_end_jobs (&round);
  if (!done)
    complain ("%s returned.  Fix the error, and run the same command again.",
              json_object_size (ids) == 0 ? "no volume was"
                                          : "not all volumes were");
  json_auto_t *answer = line_call (line,
                                   json_pack ("{s:s, s:O, s:b}", "do", "end",
                                              "returned", ids, "complete",
                                              done));

  /* A list costs time for each write, so it stays only for the next return. */
  catalog_foreach (mirror, entry)
    if (answer != NULL && has_key (ids, text_at (entry, "id")) &&
        !list_has_text (json_object_get (answer, "staying"),
                        text_at (entry, "copy")))
      own_tidy (mirror, text_at (entry, "copy"), OWN_NONE, 0);
  return is_true (answer, "complete");
}

/* ------------------------------------------------------------ the command */

int
run_mirror_return (const struct command_line *line)
{
  bool sends = is_given (line, OPTION_TO), done;
  bool is_second = is_given (line, OPTION_SECOND);
  const char *host = line->options[sends ? OPTION_TO : OPTION_FROM];
  const char *via = is_second ? mirror_via () : line->peer_via;
  /* The other side runs the same command with the opposite direction. */
  const char *const *words = WORDS ("mirror", "return", "--second",
                                    sends ? "--from=-" : "--to=-",
                                    line->words[0]);
  mirror_auto_t mirror = { .name = line->words[0] };

  if (sends == is_given (line, OPTION_FROM) ||
      (sends && is_given (line, OPTION_PEER_VIA)))
    return fail_with (EXIT_USAGE,
                      "give --to=HOST at the mirror, or --from=MIRROR on a "
                      "host of the pair.  --peer-via needs --from.");
  if (!mirror_check_name (line->words[0]) ||
      (!is_second && !access_check_host (host)))
    return EXIT_USAGE;
  if (!is_second && !is_given (line, OPTION_YES) &&
      !terminal_confirm (
        "The promoted volumes replace the pair's volumes of the "
        "same names."))
    return EXIT_REFUSED;
  line_auto_t *other = is_second ? line_accept ()
                                 : line_connect (NULL, host, words);

  done = sends ? mirror_open_catalog (&mirror, line->words[0]) &&
      adopt_lock (&mirror, true) && send_volumes (&mirror, other)
               : receive_volumes (&mirror, other, via != NULL ? via : "ssh");
  return done ? EXIT_OK : EXIT_REFUSED;
}
