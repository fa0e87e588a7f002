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
#include "duetctl/volume/volumes.h"
#include "duetctl/commands/answers.h"

/* ------------------------------------------------------------- the mirror */

/* Adds to VOLUME what the pair needs. */
static void
describe_promoted (const struct mirror *mirror, struct message_volume *volume)
{
  lists_set_text (&volume->origin, "none");
  catalog_foreach (mirror, entry)
    if (strcmp (entry->promoted, volume->name) == 0 &&
        life_changes (entry, LIFE_RETURN)) {
      lists_set_text (&volume->origin, entry->id);
      pairs_set (&volume->settings, &entry->settings);
      volume->has_settings = entry->has_settings;
      volume->changed_bytes = mirror_changed_bytes (
        volume->name, UTC_OF (entry->step_state), UINT64_MAX);
    }
}

/* Lists the promoted volumes, and the disks that their guests have got here. */
static bool
list_promoted (struct mirror *mirror, struct message_volumes *list)
{
  AUTO (message_volumes, all) = {};
  AUTO (pairs, groups) = {};

  source_list_pair (&(struct mirror){ .name = mirror->name }, &all);
  catalog_foreach (mirror, entry) {
    const char *name = entry->promoted;
    const struct message_volume *found = vector_find (all, name, name);

    if (!life_allows (entry, LIFE_RETURN))
      return fail_with (false,
                        "%s is not promoted yet.  First run at the mirror: "
                        "duetctl finish %s",
                        name, mirror->name);
    if (life_changes (entry, LIFE_RETURN) && found == NULL)
      printf ("%s: left out: it is no volume of the mirror's machine\n", name);
    else if (life_changes (entry, LIFE_RETURN))
      lists_set (&groups, found->group,
                 strcmp (entry->group, "all") == 0 ? "all" : found->group);
  }
  vector_foreach (volume, all) {
    lists_set_text (&volume->group, lists_get (groups, volume->group));
    if (volume->group == NULL)
      printf ("%s: left out: it does not come from this mirror\n",
              volume->name);
    else if (message_is_stopped (volume))
      return fail_with (false, "%s: its node does not answer.  Start it.",
                        volume->name);
    else {
      describe_promoted (mirror, volume);
      vector_add (list, *volume);
      *volume = (struct message_volume){};
    }
  }
  return list->count > 0 ||
    fail_with (false, "%s has no promoted volume.  See: duetctl mirror list",
               mirror->name);
}

/* The pair reads VOLUME.  With BEGINS, it announces that it will overwrite its
 * own volume.
 */
static bool
begin_return (struct source *source, const char *volume, bool begins)
{
  struct entry *entry = catalog_find (source->mirror, promoted, volume);

  if (entry == NULL || entry->is_returning)
    return true;
  if (!begins)
    return fail_with (
      false,
      "%s: the other site has not announced the return.  Install duet 0.8 or "
      "later there, and run the same command again.",
      volume);
  entry->is_returning = true;
  return promote_save (source->mirror);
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

/* Returns the entry of the volume NAME.  A disk that was added here gets a new
 * one, or NULL if its data is not on the mirror's disk.
 */
static struct entry *
entry_of (const struct mirror *mirror, const char *name, bool adds)
{
  struct entry *entry = catalog_find (mirror, promoted, name);

  if (entry != NULL || !adds)
    return entry;
  if (files_exists (copy_image (name)))
    entry = catalog_add_volume (mirror, name);
  if (entry != NULL)
    entry_set_text (entry->promoted, name);
  else
    printf ("%s: its volume at the mirror is left over.  Delete it.\n", name);
  return entry;
}

/* From now on, the pair's volume ID belongs to ENTRY, and to no other one. */
static void
note_return (const struct mirror *mirror, struct entry *entry,
             struct message_volume volume, const char *id)
{
  catalog_foreach (mirror, other)
    if (other != entry && strcmp (other->id, id) == 0) {
      entry_set_text (other->id, "replaced");
      if (life_apply (other, LIFE_UNLISTED))
        other->deleted = (uint64_t) time (NULL);
    }
  entry_set_text (entry->id, id);
  entry_set_text (entry->volume, volume.name);
  entry_set_text (entry->group, volume.group);
  entry->is_written = entry->is_returning = false;
}

/* RETURNED has the id that each volume has on the pair.  If one volume of a
 * group stays promoted, all of them stay.  Adds their names to STAYING.
 */
static bool
note_returns (const struct source *source, struct pairs returned,
              struct strings *staying)
{
  AUTO (strings, groups) = {}; /* that stay */
  bool done = true;

  vector_foreach (one, source->volumes) {
    struct message_volume volume = *one;
    const struct sending *sending = source->sendings;

    while (sending != NULL && strcmp (sending->id, volume.id) != 0)
      sending = sending->next;
    if (sending != NULL && lists_get (returned, volume.id) != NULL &&
        is_final (sending)) {
      if (copy_check_peer (sending->volume))
        continue;
      done = false;
    }
    lists_add_text (&groups, "%s", volume.group);
  }
  vector_foreach (one, source->volumes) {
    struct message_volume volume = *one;
    const char *id = lists_get (returned, volume.id);
    bool stays = lists_has_text (groups, volume.group);
    struct entry *entry = entry_of (source->mirror, volume.name, !stays);

    if (entry != NULL && id != NULL)
      note_return (source->mirror, entry, volume, id);
    if (stays) {
      printf ("%s: stays promoted, as all of its group\n", volume.name);
      lists_add_text (staying, "%s", volume.name);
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
  AUTO (message_returned, answer) = {};

  disk_make_room (mirror, true);
  AUTO (message_request, result) = source_serve (&source, ROUND_NOW);

  disk_make_room (mirror, true);
  terminal_clear_line ();
  bool done = note_returns (&source, result.returned, &answer.staying);

  source_end (&source);
  if (result.kind != DO_END)
    complain (
      "the return is unfinished.  Run the same command again.  If the host of "
      "the source is lost, use another one.");
  done &= promote_finish (mirror, false) && result.is_complete;
  fflush (stdout);
  answer.is_complete = done;
  line_send (line, AS (message_returned, &answer), NULL);
  return done;
}

/* ------------------------------------------------------ the pair: checks */

/* Checks that a node can serve the volume, and that it has no client.  During
 * an unfinished return, the nodes refuse all other clients.  So a holder that
 * is down does not matter then.
 */
static bool
check_idle (const char *name, const struct node_status *node, const char *via)
{
  if (!node->state.is_in_charge && !node->state.is_connected)
    return fail_with (
      false,
      "%s: its node waits for the other host.  Start that host.  "
      "If it stays off, first run on the remaining one: %s",
      name,
      ADVICE_FOR (node->is_exclusive ? "duetctl take VOLUME --fence"
                                     : "duetctl promote --force VOLUME",
                  name));
  return snapshot_is_of_return (node->snapshots.rollback) ||
    mirror_check_idle (name, via);
}

/* Describes FOUND, the pair's volume for ENTRY.  Returns false unless it is
 * idle.  Sets *NOW to a time after its last return.
 */
static bool
describe_found (const struct mirror *mirror, struct entry *entry,
                const char *found, uint64_t *now)
{
  WATCHDOG (found);
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (found);
  AUTO (node_status, node) = mirror_status (found);
  struct arrival *arrival = &entry->arrival;
  char last[OWN_NAME];

  if (!node.exists || !check_idle (found, &node, mirror->catalog->via))
    return false;
  uint64_t time = own_newest (mirror, found, last);

  entry_set_text (arrival->found, found);
  entry_set_text (arrival->pool,
                  conf_find (conf, "file") == NULL ? pools_of_volume (conf)
                                                   : "");
  arrival->old_size = node.size_bytes;
  arrival->used_bytes = node.space.used_bytes;
  arrival->resumes = snapshot_is_of_return (node.snapshots.rollback);
  if (arrival->resumes)
    entry_set_text (arrival->rollback, node.snapshots.rollback);
  if (strcmp (last, own_return_name (mirror, entry->id, time)) != 0)
    return true;
  *now = MAX (*now, time + 1);
  entry_set_text (arrival->last, last);
  transfer_set_segment (&entry->segments, INT64_MAX, time);
  return true;
}

/* A copy that is being rebuilt may be empty although the volume has data. */
static bool
is_empty (const char *name)
{
  CLEANUP_LOCATION struct location location = location_find (name);
  AUTO (node_status, status) = find_node_status (name);

  return location_is_empty (&location, location_copy_of (&location, &status));
}

/* Adds an entry for VOLUME, which the mirror has listed.  The pair's volume is
 * found by its id.  Another volume of that name is taken only if it is empty,
 * or if a return has written it.  An adopted copy may have no id.
 */
static bool
add_arrival (const struct mirror *mirror, struct message_volume volume,
             uint64_t *now)
{
  const char *name = volume.name, *id = volume.origin;
  char found[CONF_VOLUME];

  if (!names_check_new (name))
    return false;
  snprintf (found, sizeof found, "%s", name);
  bool is_origin = mirror_find_volume (id, found);
  bool is_ambiguous = catalog_find (mirror, arrival.found, found) != NULL ||
    (strcmp (found, name) != 0 && is_volume (name));
  struct entry *entry = catalog_add_entry (mirror, name);

  entry_set_text (entry->id, volume.id);
  entry_set_text (entry->group, volume.group);
  pairs_set (&entry->settings, &volume.settings);
  entry->has_settings = volume.has_settings;
  entry_set_text (entry->arrival.pool, settings_pool (volume.settings));
  entry->arrival.changed_bytes = volume.changed_bytes;
  if (!is_volume (found))
    return true;
  if (!describe_found (mirror, entry, found, now))
    return false;
  if (!is_ambiguous &&
      (is_origin || id[0] == '\0' || entry->arrival.last[0] != '\0' ||
       entry->arrival.resumes || is_empty (found)))
    return true;
  return fail_with (
    false,
    "%s: at the source, another volume has this name.  Rename or delete that "
    "volume.",
    name);
}

/* Returns the bytes that ENTRY needs on each host.  The result of a comparison
 * is unknown, so the changes at the mirror stand for it.
 */
static uint64_t
needed_bytes (struct line *line, const struct entry *entry)
{
  struct message_plan plan = {};

  line_ask (
    line, AS (message_plan, &plan), DO_PLAN, entry->id, .end = INT64_MAX,
    .since = entry->segments.count > 0 ? entry->segments.at[0].time : 0);
  uint64_t bytes = plan.bytes;
  uint64_t changed = entry->arrival.resumes ? 0 : entry->arrival.changed_bytes;

  return plan.compares ? MAX (bytes - least (bytes, entry->arrival.used_bytes),
                              least (bytes, changed))
                       : bytes;
}

static bool
check_room (const struct mirror *mirror, struct line *line)
{
  catalog_foreach (mirror, entry)
    entry->arrival.needed_bytes = needed_bytes (line, entry);
  return !line_is_lost (line) &&
    room_check (catalog_entries (mirror), mirror->catalog->via);
}

/* -------------------------------------------------------- the pair: jobs */

/* Gives the pair a volume with the name of ENTRY. */
static bool
provide_volume (struct entry *entry, uint64_t size, const char *via)
{
  struct arrival *arrival = &entry->arrival;
  const char *name = entry->copy, *found = arrival->found;

  if (found[0] == '\0') {
    arrival->old_size = size;
    return settings_create (name, size, entry->settings,
                            arrival->hosts[0] != '\0' ? arrival->hosts : NULL,
                            via);
  }
  if (strcmp (found, name) == 0)
    return true;
  printf ("%s: its name at the source was %s\n", name, found);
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
  AUTO (node_status, status) = mirror_status (name);
  struct node_state node = status.state;
  const char *host = status.name;

  if (!status.exists || !check_idle (name, &status, via))
    return false;
  /* After an interrupted creation, the nodes wait for their first client. */
  if (node.state == STATE_BACKUP && node.peer_state == STATE_BACKUP)
    create_use_once (name);
  return node.is_ready ||
    mirror_duetctl ("switchover", name,
                    files_text ("--to=%s", host[0] != '\0' ? host : "this"));
}

/* Afterwards, the volume refuses clients until it has the new content.  A
 * volume cannot grow during a rollback, so an interrupted one is undone first.
 */
static bool
begin_arrival (const struct mirror *mirror, const struct job *job,
               struct entry *entry)
{
  const char *via = mirror->catalog->via;
  const char *name = entry->copy;
  const char *old = entry->arrival.rollback;
  bool resumes = entry->arrival.resumes;
  uint64_t size = job_size (job, entry);

  if (!resumes)
    entry_set_text (
      entry->arrival.rollback,
      files_text (RETURN_SNAPSHOT "%s.%s", UTC_OF (job->time), mirror->name));
  if (!provide_volume (entry, size, via) || !take_over (name, via))
    return false;
  uint64_t old_size = entry->arrival.old_size;
  bool has_old = !resumes ? mirror_snapshot (name, "create", old)
                          : old_size >= size ||
      mirror_duetctl ("snapshot", "rollback", old, name, "--no-undo");

  if (!has_old || !mirror_enlarge (name, old_size, size) ||
      !mirror_set_rollback (name, old, MAX (old_size, size)))
    return false;
  if (mirror_changed_bytes (name, entry->arrival.last, old_size) != 0)
    entry->segments.count = 0;
  return true;
}

static bool
begin_group (struct round *round, struct job *job, struct entry *next)
{
  if (next != job->entries.at[0])
    return true;
  entry_foreach (entry, &job->entries)
    if (!line_ask (round->line, NO_STRUCT, DO_BEGIN, .id = entry->id))
      return fail_with (
        false,
        "%s: the mirror has not begun the return.  It needs duet 0.8 or later.",
        entry->copy);
  entry_foreach (entry, &job->entries)
    if (!begin_arrival (round->mirror, job, entry))
      return false;
  return true;
}

/* Starts the list of changes for the next return, and admits clients. */
static bool
end_arrival (const struct mirror *mirror, const struct job *job,
             struct entry *entry)
{
  const char *name = entry->copy, *old = entry->arrival.rollback;
  uint64_t size = job_size (job, entry);
  const struct numbers keep = { (uint64_t[]){ job->time }, 1 };

  mirror_snapshot (name, "create",
                   own_return_name (mirror, entry->id, job->time));
  if (!mirror_set_rollback (name, "", size))
    return false;
  own_tidy (mirror, name, &keep, 0);
  printf ("%s: returned; %s were written\n", name,
          SIZE_OF (entry->written_bytes));
  settings_show_missing (name, entry);
  if (entry->arrival.found[0] != '\0' &&
      (entry->written_bytes > 0 || entry->arrival.resumes ||
       entry->arrival.old_size > size))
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
  entry_foreach (entry, &job->entries)
    is_complete = is_complete && end_arrival (round->mirror, job, entry);
  entry_foreach (entry, &job->entries)
    if (is_complete)
      lists_set (&round->done, entry->id, mirror_id_of (entry->copy));
    else if (entry->arrival.rollback[0] != '\0')
      complain ("%s may refuse clients until its return is finished.",
                entry->copy);
}

/* Checks all volumes, and takes their snapshots.  Changes nothing here. */
static bool
prepare_jobs (struct round *round)
{
  uint64_t now = (uint64_t) time (NULL);
  AUTO (sender, sender) = sender_describe ();
  AUTO (message_survey, survey) = {};
  bool is_possible = line_receive_handshake (round->line) != ROUND_MODES &&
    line_ask (round->line, AS (message_survey, &survey), DO_SURVEY,
              .sender = sender) &&
    room_refresh ();

  vector_foreach (volume, survey.volumes)
    is_possible &= add_arrival (round->mirror, *volume, &now);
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
  round_auto_t round = { mirror, ROUND_NOW, &pair, .line = line };
  AUTO (message_returned, answer) = {};
  /* An earlier return may not have noticed yet that its line is lost. */
  CLEANUP_CLOSE int lock = task_lock (files_text ("%s.return", mirror->name),
                                      true);

  mirror->catalog = disk_new_catalog ();
  mirror->catalog->via = via;
  bool done = lock != -1 && prepare_jobs (&round) && round_run_jobs (&round) &&
    round.done.count == catalog_entries (mirror)->count;

  round_end_jobs (&round);
  if (!done)
    complain ("%s returned.  Fix the error, and run the same command again.",
              round.done.count == 0 ? "no volume was" : "not all volumes were");
  if (!line_ask (line, AS (message_returned, &answer), DO_END,
                 .is_complete = done, .is_return = true,
                 .returned = round.done))
    return false;
  /* A list costs time for each write, so it stays only for the next return. */
  catalog_foreach (mirror, entry)
    if (lists_get (round.done, entry->id) != NULL &&
        !lists_has_text (answer.staying, entry->copy))
      own_tidy (mirror, entry->copy, OWN_NONE, 0);
  return answer.is_complete;
}

/* ------------------------------------------------------------ the command */

/* One site sends, and the other one receives. */
static int
carry_out (const char *name, bool sends, struct line *other, const char *via)
{
  mirror_auto_t mirror = { .name = name };
  bool done = sends
    ? mirror_open_catalog (&mirror, name) && adopt_lock (&mirror, true) &&
      send_volumes (&mirror, other)
    : receive_volumes (&mirror, other, via != NULL ? via : "ssh");

  return done ? EXIT_OK : EXIT_REFUSED;
}

static int
answer_return (const char *name, bool sends)
{
  if (!mirror_check_name (name))
    return EXIT_REFUSED;
  line_auto_t *other = line_accept ();

  return carry_out (name, sends, other, mirror_via ());
}

int
answer_send_return (struct request_subject *mirror)
{
  return answer_return (mirror->name, true);
}

int
answer_receive_return (struct request_subject *mirror)
{
  return answer_return (mirror->name, false);
}

int
run_mirror_return (const struct command_line *line)
{
  bool sends = is_given (line, OPTION_TO);
  const char *name = line->words[0];
  const char *host = line->options[sends ? OPTION_TO : OPTION_FROM];

  if (sends == is_given (line, OPTION_FROM) ||
      (sends && is_given (line, OPTION_PEER_VIA)))
    return fail_with (
      EXIT_USAGE,
      "give --to=HOST at the mirror, or --from=MIRROR on a host of the "
      "source.  --peer-via needs --from.");
  if (!mirror_check_name (name) || !access_check_host (host))
    return EXIT_USAGE;
  if (!is_given (line, OPTION_YES) &&
      !terminal_confirm (
        "The promoted volumes replace the source's volumes of the same names."))
    return EXIT_REFUSED;
  line_auto_t *other = line_connect (
    NULL, host, sends ? REQ_RECEIVE_RETURN : REQ_SEND_RETURN, name);
  int status = carry_out (name, sends, other, line->peer_via);

  if (line_is_lost (other) && !line_has_begun (other))
    complain (
      "a return needs root's login at %s, because the key of the rounds "
      "cannot write.  Run the command on a terminal and type the "
      "password, or forward your agent with ssh -A.  Or run it at the "
      "other site, with %s=HOST.  If %s has duet 0.8, upgrade it first.",
      host, sends ? "--from" : "--to", host);
  return status;
}
