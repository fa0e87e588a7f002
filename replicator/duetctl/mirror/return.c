/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * return.c: duetctl mirror return sends promoted volumes to a pair.  Here the
 * mirror is the source, and the pair sends the requests.  The command needs the
 * administrator's ssh login, because the mirror's key cannot write to a pair.
 *
 * As in a round, each side keeps a list of the changes since the last run.  If
 * the pair's list is missing or not empty, the sides compare hashes.  The pair
 * writes the data as a rollback to a snapshot of its old content.  So clients
 * never see a part of the result, and that snapshot undoes the command.  The
 * volumes of a group begin their rollbacks together, and become copies
 * together.
 */
#include "catalog.h"
#include "duetctl/commands.h"
#include "source.h"
#include "transfer.h"

/* ------------------------------------------------------------- the mirror */

#define is_sent(entry) \
  (life_changes (entry, LIFE_RETURN) && is_volume (text_at (entry, "promoted")))

static json_t *
list_promoted (struct mirror *mirror)
{
  json_auto_t *list = json_array ();

  catalog_foreach (mirror, entry)
    if (!life_allows (entry, LIFE_RETURN))
      return fail_with (NULL,
                        "%s is not promoted yet.  First run at the mirror: "
                        "duetctl finish %s",
                        text_at (entry, "promoted"), mirror->name);
    else if (is_sent (entry)) {
      json_t *volume = source_volume (text_at (entry, "promoted"),
                                      text_at (entry, "group"));

      json_object_set (volume, "settings",
                       child_at (entry, "settings", json_null ()));
      json_array_append_new (list, volume);
    }
  if (json_array_size (list) > 0)
    return json_incref (list);
  return fail_with (NULL,
                    "%s has no promoted volume.  First run at the mirror: "
                    "duetctl mirror promote %s",
                    mirror->name, mirror->name);
}

/* Returns the id of the volume NAME on the pair, if it can stop serving here.
 * RETURNED has the id that each volume has on the pair.
 */
static const char *
final_id (const struct source *source, const char *name, const json_t *returned)
{
  const struct sending *sending = source->sendings;

  while (sending != NULL && strcmp (sending->volume, name) != 0)
    sending = sending->next;
  if (sending == NULL || string_at (returned, sending->id) == NULL)
    return NULL;
  complain_silence (true);
  bool is_final = mirror_check_idle (name, NULL) &&
    mirror_is_unchanged (name, sending->snapshot);

  complain_silence (false);
  if (!is_final)
    printf ("%s: still in use at the mirror.  Stop its guest, and run the same "
            "command again.\n",
            name);
  /* A volume that has got a peer at this site stays an ordinary volume. */
  return is_final && !mirror_has_peer (name) ? string_at (returned, sending->id)
                                             : NULL;
}

/* From now on, the volume ID feeds the copy of ENTRY, and no other copy. */
static void
note_return (const struct mirror *mirror, json_t *entry, const char *id)
{
  catalog_foreach (mirror, other)
    if (other != entry && text_is (other, "id", id)) {
      json_object_set_new (other, "id", json_string ("replaced"));
      if (life_apply (other, LIFE_UNLISTED))
        set_number (other, "deleted", (uint64_t) time (NULL));
    }
  json_object_set_new (entry, "id", json_string (id));
  json_object_set (entry, "volume", json_object_get (entry, "promoted"));
  life_apply (entry, LIFE_RETURN);
}

/* If one volume of a group stays promoted, all of them stay. */
static void
note_returns (const struct source *source, const json_t *returned)
{
  json_auto_t *ids = json_object (), *staying = json_array ();

  catalog_foreach (source->mirror, entry) {
    const char *name = text_at (entry, "promoted");
    const char *id = is_sent (entry) ? final_id (source, name, returned) : NULL;

    if (id != NULL)
      json_object_set_new (ids, name, json_string (id));
    else if (is_sent (entry))
      json_array_append_new (staying, json_string (text_at (entry, "group")));
    else if (life_changes (entry, LIFE_RETURN))
      printf ("%s: left out: the mirror has no volume of this name any more\n",
              name);
  }
  object_foreach (name, id, ids) {
    json_t *entry = catalog_find (source->mirror, "promoted", name);

    if (list_has_text (staying, text_at (entry, "group")))
      printf ("%s: stays promoted, with the rest of its group\n", name);
    else
      note_return (source->mirror, entry, json_string_value (id));
  }
}

static bool
send_volumes (struct mirror *mirror, struct line *line)
{
  struct source source = { mirror, line, list_promoted, .volumes = NULL };
  json_auto_t *result = source_serve (&source, ROUND_NOW);
  json_t *staying = json_array ();
  bool done;

  terminal_clear_line ();
  note_returns (&source, json_object_get (result, "returned"));
  source_end (&source);
  done = promote_finish (mirror, false) && is_true (result, "complete");
  catalog_foreach (mirror, entry)
    if (is_sent (entry))
      json_array_append (staying, json_object_get (entry, "promoted"));
  fflush (stdout);
  line_send (
    line, json_pack ("{s:b, s:o}", "complete", done, "staying", staying), NULL);
  return done;
}

/* --------------------------------------------------------------- the pair */

/* Lets the node of this host serve, and checks that the volume has no client.
 */
static bool
take_over (const char *name, const char *via)
{
  WATCHDOG (name);
  json_auto_t *status = mirror_status (name);

  return status != NULL && mirror_check_idle (name, via) &&
    (is_true (status, "serving") ||
     mirror_duetctl ("switchover", name, "--to=this"));
}

/* Creates the snapshot of the old content.  An interrupted command has one, and
 * then *RESUMES is set.
 */
static bool
save_old (const char *volume, uint64_t time, char name[OWN_NAME], bool *resumes)
{
  static const char start[] = "before-return.";
  json_auto_t *status = mirror_status (volume);
  const char *running = text_at (json_object_get (status, "snapshots"),
                                 "rollback");

  *resumes = strncmp (running, start, strlen (start)) == 0;
  snprintf (name, OWN_NAME, "%s%s", *resumes ? "" : start,
            *resumes ? running : mirror_time_text (time));
  return *resumes || mirror_snapshot (volume, "create", name);
}

/* One volume that the pair receives. */
struct arrival {
  struct transfer transfer;
  const char *group; /* NULL after its turn */
  json_t *settings;
  char old[OWN_NAME];
  char last[OWN_NAME],
    result[OWN_NAME]; /* of the last return, and of this one */
  bool is_new, resumes;
};

/* Changes nothing. */
static bool
check_arrival (const struct arrival *arrival, const char *via)
{
  const char *name = arrival->transfer.volume;
  WATCHDOG (name);

  if (!names_check_new (name))
    return false;
  if (!is_volume (name))
    return settings_check_pool (name, arrival->transfer.size,
                                arrival->settings);
  json_auto_t *status = mirror_status (name);

  return status != NULL && mirror_check_idle (name, via);
}

/* Afterwards, the volume refuses clients until it has the new content. */
static bool
begin_arrival (struct arrival *arrival, const char *via)
{
  struct transfer *transfer = &arrival->transfer;
  const char *name = transfer->volume;

  arrival->is_new = !is_volume (name);
  transfer->rollback = arrival->old;
  return (!arrival->is_new ||
          settings_create (name, transfer->size, arrival->settings, via)) &&
    take_over (name, via) &&
    save_old (name, transfer->time, arrival->old, &arrival->resumes) &&
    transfer_begin (transfer);
}

/* Returns the id of the volume on this pair, if it has the new content. */
static json_t *
receive_volume (struct arrival *arrival)
{
  struct transfer *transfer = &arrival->transfer;
  const char *name = transfer->volume;
  enum transfer_result result;
  json_auto_t *status = NULL;

  transfer->result = arrival->result;
  complain_silence (true);
  if (json_array_size (transfer->segments) > 0 &&
      !mirror_is_unchanged (name, arrival->last))
    json_array_clear (transfer->segments);
  complain_silence (false);
  while ((result = transfer_step (transfer)) == TRANSFER_CONTINUES)
    ;
  terminal_clear_line ();
  if (result != TRANSFER_DONE)
    return NULL;
  printf ("%s: returned; %s were written\n", name,
          SIZE_OF (transfer->written_bytes));
  settings_show_missing (name, arrival->settings);
  if (arrival->is_new ||
      (transfer->written_bytes == 0 && !transfer->shrinks && !arrival->resumes))
    mirror_snapshot (name, "delete", arrival->old);
  else
    printf ("%s: the snapshot %s has its old content\n", name, arrival->old);
  fflush (stdout);
  mirror_restore_template (name);
  status = mirror_status (name);
  return json_incref (json_object_get (status, "volume"));
}

/* Receives the volumes before END that are in the group of FIRST.  If all have
 * arrived, adds their ids to RETURNED.
 */
static bool
receive_group (struct arrival *first, const struct arrival *end,
               json_t *returned, const char *via)
{
  const char *group = first->group;
  json_auto_t *ids = json_object ();
  bool done = !line_is_lost (first->transfer.line);

  for (struct arrival *one = first; one < end && done; one++)
    done = one->group == NULL || strcmp (one->group, group) != 0 ||
      begin_arrival (one, via);
  for (struct arrival *one = first; one < end; one++)
    if (one->group != NULL && strcmp (one->group, group) == 0) {
      done = done &&
        json_object_set_new (ids, one->transfer.id, receive_volume (one)) == 0;
      if (!done)
        complain ("%s was not returned.  Fix the error, and run the same "
                  "command again.",
                  one->transfer.volume);
      transfer_end (&one->transfer);
      one->group = NULL;
    }
  return done && json_object_update (returned, ids) == 0;
}

/* Returns an array for each of the VOLUMES, with the time of its last return if
 * there was one.  Makes *NOW later than these times.
 */
static json_t *
last_returns (const struct mirror *mirror, const json_t *volumes, uint64_t *now)
{
  json_t *keep = json_object ();

  list_foreach (volume, volumes) {
    const char *name = text_at (volume, "volume"), *id = text_at (volume, "id");
    uint64_t last = conf_is_volume (name) && is_volume (name)
      ? own_last_return (mirror, name, id)
      : 0;

    json_object_set_new (
      keep, id, json_pack ("[o*]", last != 0 ? number_json (last) : NULL));
    *now = last >= *now ? last + 1 : *now;
  }
  return keep;
}

static bool
receive_volumes (const struct mirror *mirror, struct line *line,
                 const char *via)
{
  uint64_t now = (uint64_t) time (NULL);
  json_auto_t *survey = line_receive_handshake (line) != ROUND_MODES
    ? line_call (line, json_pack ("{s:s}", "do", "survey"))
    : NULL;
  json_t *volumes = json_object_get (survey, "volumes");
  json_auto_t *answer = NULL;
  json_auto_t *keep = last_returns (mirror, volumes, &now);
  json_auto_t *segments = json_object (),
              *kept = json_pack ("[o]", number_json (now));
  json_auto_t *taken = survey != NULL
    ? line_call (line,
                 json_pack ("{s:s, s:o, s:O}", "do", "snapshot", "time",
                            number_json (now), "keep", keep))
    : NULL;
  json_t *returned = json_object ();
  size_t count = taken != NULL ? json_array_size (volumes) : 0;
  CLEANUP_FREE struct arrival *all = calloc (count + 1, sizeof *all);
  bool is_possible = taken != NULL, done;

  if (all == NULL)
    abort ();
  list_foreach (volume, taken != NULL ? volumes : NULL) {
    const char *id = text_at (volume, "id");
    uint64_t last = list_number_at (json_object_get (keep, id), 0);

    all[volume_i] = (struct arrival){
      { line, id, text_at (volume, "volume"), .time = now,
        .size = number_at (json_object_get (taken, id), "size") },
      text_at (volume, "group"),
      .settings = json_object_get (volume, "settings"),
    };
    if (last != 0)
      all[volume_i].transfer.segments = child_at (
        segments, id,
        json_pack ("[[o, o]]", number_json (INT64_MAX), number_json (last)));
    snprintf (all[volume_i].last, OWN_NAME, "%s",
              own_return_name (mirror, id, last));
    snprintf (all[volume_i].result, OWN_NAME, "%s",
              own_return_name (mirror, id, now));
    is_possible &= check_arrival (&all[volume_i], via);
  }
  if (!(done = is_possible) && taken != NULL)
    complain ("no volume was returned.  Fix the error, and run the same "
              "command again.");
  for (size_t i = 0; i < count && is_possible; i++)
    if (all[i].group != NULL)
      done &= receive_group (&all[i], all + count, returned, via);
  answer = line_call (line,
                      json_pack ("{s:s, s:o, s:b}", "do", "end", "returned",
                                 returned, "complete", done));
  /* A list costs time for each write, so it stays only for the next return. */
  list_foreach (volume, done && answer != NULL ? volumes : NULL) {
    const char *name = text_at (volume, "volume");

    own_tidy (mirror, name,
              list_has_text (json_object_get (answer, "staying"), name)
                ? kept
                : OWN_NONE,
              0);
  }
  return is_true (answer, "complete");
}

/* ------------------------------------------------------------ the command */

int
run_mirror_return (const struct command_line *line)
{
  bool sends = is_given (line, OPTION_TO), done;
  bool is_second = is_given (line, OPTION_SECOND);
  const char *host = line->options[sends ? OPTION_TO : OPTION_FROM];
  const char *via = line->peer_via;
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
