/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * return.c: duetctl mirror return sends promoted volumes to a pair.  Here the
 * mirror is the source, and the pair sends the requests.  The command needs the
 * administrator's ssh login, because the mirror's key cannot write to a pair.
 *
 * The pair compares hashes, so it gets only the pieces that differ.  It writes
 * them as a rollback to a snapshot of its old content.  So clients never see a
 * part of the result, and that snapshot undoes the command.
 */
#include "catalog.h"
#include "duetctl/commands.h"
#include "source.h"
#include "transfer.h"

/* ------------------------------------------------------------- the mirror */

static json_t *
list_promoted (struct mirror *mirror)
{
  json_auto_t *list = json_array ();

  catalog_foreach (mirror, entry)
    if (has_key (entry, "promoted") &&
        is_volume (text_at (entry, "promoted")) && !has_key (entry, "step")) {
      json_t *volume = source_volume (text_at (entry, "promoted"), "all");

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

/* RETURNED has the id that each volume has on the pair. */
static void
note_return (struct mirror *mirror, const struct sending *sending,
             const json_t *returned)
{
  const char *id = string_at (returned, sending->id);
  const char *name = sending->volume;
  json_t *entry = catalog_find (mirror, "promoted", name);

  if (id == NULL)
    return;
  complain_silence (true);
  bool is_final = mirror_check_idle (name, NULL) &&
    mirror_is_unchanged (name, sending->snapshot);

  complain_silence (false);
  if (!is_final)
    printf ("%s: still in use at the mirror.  Stop its guest, and run the same "
            "command again.\n",
            name);
  /* A volume that has got a peer at this site stays an ordinary volume. */
  else if (!mirror_has_peer (name))
    promote_note_return (entry, id);
}

static bool
send_volumes (struct mirror *mirror, struct line *line)
{
  struct source source = { mirror, line, list_promoted, .volumes = NULL };
  json_auto_t *result = source_serve (&source, ROUND_NOW);
  bool done;

  terminal_clear_line ();
  for (struct sending *one = source.sendings; one != NULL; one = one->next)
    note_return (mirror, one, json_object_get (result, "returned"));
  source_end (&source);
  catalog_foreach (mirror, entry)
    if (has_key (entry, "promoted") && is_volume (text_at (entry, "promoted")))
      own_tidy (mirror, text_at (entry, "promoted"), OWN_NONE, 0);
  done = promote_finish (mirror, false) && is_true (result, "complete");
  fflush (stdout);
  line_send (line, json_pack ("{s:b}", "complete", done), NULL);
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

/* Returns the id of the volume on this pair, if it has the new content. */
static json_t *
receive_volume (struct transfer *transfer, json_t *settings, const char *via)
{
  const char *name = transfer->volume;
  bool is_new = !is_volume (name), resumes = false;
  enum transfer_result result = TRANSFER_FAILED;
  char old[OWN_NAME];
  json_auto_t *status = NULL;

  transfer->rollback = old;
  if ((!is_new || settings_create (name, transfer->size, settings, via)) &&
      take_over (name, via) && save_old (name, transfer->time, old, &resumes))
    while ((result = transfer_step (transfer)) == TRANSFER_CONTINUES)
      ;
  terminal_clear_line ();
  if (result != TRANSFER_DONE)
    return fail_with (
      NULL,
      "%s was not returned.  Fix the error, and run the same command again.",
      name);
  printf ("%s: returned; %s were written\n", name,
          SIZE_OF (transfer->written_bytes));
  settings_show_missing (name, settings);
  if (is_new ||
      (transfer->written_bytes == 0 && !transfer->shrinks && !resumes))
    mirror_snapshot (name, "delete", old);
  else
    printf ("%s: the snapshot %s has its old content\n", name, old);
  fflush (stdout);
  mirror_restore_template (name);
  status = mirror_status (name);
  return json_incref (json_object_get (status, "volume"));
}

/* Creates one snapshot of all VOLUMES at the source. */
static json_t *
take_snapshots (struct line *line, const json_t *volumes, uint64_t now)
{
  json_t *keep = json_object ();

  list_foreach (volume, volumes)
    json_object_set_new (keep, text_at (volume, "id"), json_array ());
  return line_call (line,
                    json_pack ("{s:s, s:o, s:o}", "do", "snapshot", "time",
                               number_json (now), "keep", keep));
}

static bool
receive_volumes (struct line *line, const char *via)
{
  uint64_t now = (uint64_t) time (NULL);
  json_auto_t *survey = line_receive_handshake (line) != ROUND_MODES
    ? line_call (line, json_pack ("{s:s}", "do", "survey"))
    : NULL;
  json_t *volumes = json_object_get (survey, "volumes");
  json_auto_t *answer = NULL;
  json_auto_t *taken = survey != NULL ? take_snapshots (line, volumes, now)
                                      : NULL;
  json_t *returned = json_object ();
  bool done = taken != NULL;

  list_foreach (volume, taken != NULL ? volumes : NULL) {
    const char *id = text_at (volume, "id");
    json_t *settings = json_object_get (volume, "settings");
    struct transfer transfer = {
      .line = line,
      .id = id,
      .volume = text_at (volume, "volume"),
      .time = now,
      .size = number_at (json_object_get (taken, id), "size"),
    };

    done &= !line_is_lost (line) && names_check_new (transfer.volume) &&
      json_object_set_new (returned, id,
                           receive_volume (&transfer, settings, via)) == 0;
    transfer_end (&transfer);
  }
  answer = line_call (line,
                      json_pack ("{s:s, s:o, s:b}", "do", "end", "returned",
                                 returned, "complete", done));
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
  mirror_auto_t mirror = { .name = NULL };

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
               : receive_volumes (other, via != NULL ? via : "ssh");
  return done ? EXIT_OK : EXIT_REFUSED;
}
