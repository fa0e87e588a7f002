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
#include <time.h>
#include <unistd.h>

#include "access.h"
#include "catalog.h"
#include "duetctl/status/clients.h"
#include "node.h"
#include "promote.h"
#include "source.h"
#include "sync.h"
#include "transfer.h"

enum { ARGUMENT = 1024 };

/* ------------------------------------------------------------- the mirror */

static bool
is_promoted (const json_t *entry)
{
  return json_object_get (entry, "promoted") != NULL &&
    json_object_get (entry, "step") == NULL &&
    is_volume (format_get_text (entry, "promoted"));
}

static json_t *
list_promoted (struct mirror *mirror)
{
  json_t *entry, *list = json_array ();
  size_t i;

  catalog_foreach (mirror, i, entry)
    if (is_promoted (entry))
      json_array_append_new (
        list, source_volume (format_get_text (entry, "promoted"), "all"));
  if (json_array_size (list) > 0)
    return list;
  complain ("%s has no promoted volume.  First run at the mirror: duetctl "
            "mirror promote %s",
            mirror->name, mirror->name);
  json_decref (list);
  return NULL;
}

/* Has the pair received the last write to this volume? */
static bool
is_final (const struct sending *sending)
{
  struct volume_conf *conf = volume_read_conf (sending->volume);
  const struct client_query clients = { sending->volume, conf, NULL, NULL };
  json_t *changes = NULL;
  bool is_same;

  complain_silence (true);
  if (clients_check_none (&clients))
    changes = mirror_ask (sending->volume,
                          json_pack ("{s:s, s:s}", "command", "changes", "from",
                                     sending->snapshot));
  complain_silence (false);
  is_same = changes != NULL &&
    json_array_size (json_object_get (changes, "ranges")) == 0;
  json_decref (changes);
  conf_free (conf);
  return is_same;
}

/* A volume that has got a peer at this site stays an ordinary volume. */
static bool
has_peer (const char *volume)
{
  struct volume_conf *conf = volume_read_conf (volume);
  bool has = volume_other_node (conf) != NULL;

  conf_free (conf);
  return has;
}

/* RETURNED has the id that each volume has on the pair. */
static void
note_return (struct mirror *mirror, const struct sending *sending,
             const json_t *returned)
{
  const char *id = json_string_value (json_object_get (returned, sending->id));
  json_t *entry;
  size_t i;

  if (id == NULL)
    return;
  if (!is_final (sending)) {
    printf ("%s: still in use at the mirror.  Stop its guest, and run the same "
            "command again.\n",
            sending->volume);
    return;
  }
  catalog_foreach (mirror, i, entry)
    if (is_promoted (entry) && !has_peer (sending->volume) &&
        strcmp (format_get_text (entry, "promoted"), sending->volume) == 0)
      promote_note_return (entry, id);
}

static bool
send_locked (struct mirror *mirror, struct line *line)
{
  struct source source = { mirror, line, list_promoted, NULL, NULL };
  json_t *result, *entry, *none = json_array ();
  bool done;
  size_t i;

  sync_send_hello (line, ROUND_NOW);
  result = source_serve (&source);
  progress_clear_line ();
  for (struct sending *one = source.sendings; one != NULL; one = one->next)
    note_return (mirror, one, json_object_get (result, "returned"));
  source_end (&source);
  catalog_foreach (mirror, i, entry)
    if (json_object_get (entry, "promoted") != NULL &&
        is_volume (format_get_text (entry, "promoted")))
      own_tidy (mirror, format_get_text (entry, "promoted"), none);
  done = catalog_save (mirror) && promote_finish_returns (mirror) &&
    is_true (result, "complete");
  fflush (stdout);
  line_send (line, json_pack ("{s:b}", "complete", done), NULL);
  json_decref (none);
  json_decref (result);
  return done;
}

static bool
send_volumes (const char *name, struct line *line)
{
  struct mirror mirror;
  bool done;
  int lock;

  if (!mirror_open_catalog (&mirror, name))
    return false;
  lock = mirror_lock (&mirror, true);
  done = lock != -1 && send_locked (&mirror, line);
  if (lock != -1)
    close (lock);
  mirror_close (&mirror);
  return done;
}

/* --------------------------------------------------------------- the pair */

static bool
create_volume_of (const char *name, uint64_t size, const char *via)
{
  char bytes[VALUES_TEXT], option[ARGUMENT];

  snprintf (option, sizeof option, "--peer-via=%s", via);
  return mirror_duetctl ((const char *[]){
    "create", name, values_size_text (size, bytes), option, NULL });
}

/* Lets the node of this host serve, and checks that the volume has no client.
 */
static bool
take_over (const char *name, const char *via)
{
  struct volume_conf *conf = volume_read_conf (name);
  const struct client_query clients = { name, conf, volume_other_node (conf),
                                        via };
  json_t *status = mirror_status (name);
  bool is_ready = status != NULL && clients_check_none (&clients) &&
    (is_true (status, "serving") ||
     mirror_duetctl (
       (const char *[]){ "switchover", name, "--to=this", NULL }));

  json_decref (status);
  conf_free (conf);
  return is_ready;
}

/* Creates the snapshot of the old content.  An interrupted command has one, and
 * then *RESUMES is set.
 */
static bool
save_old (const char *volume, uint64_t time, char name[OWN_NAME], bool *resumes)
{
  static const char start[] = "before-return.";
  json_t *status = mirror_status (volume);
  const char *running = format_get_text (json_object_get (status, "snapshots"),
                                         "rollback");
  char text[MIRROR_TIME];

  *resumes = strncmp (running, start, strlen (start)) == 0;
  snprintf (name, OWN_NAME, "%s%s", *resumes ? "" : start,
            *resumes ? running : mirror_time_text (time, text));
  json_decref (status);
  return *resumes || mirror_snapshot (volume, "create", name);
}

/* Returns the id of the volume on this pair, if it has the new content. */
static json_t *
receive_volume (struct transfer *transfer, const char *via)
{
  const char *name = transfer->volume;
  bool is_new = !is_volume (name), resumes = false;
  enum transfer_result result = TRANSFER_FAILED;
  char old[OWN_NAME], size[SIZE_TEXT];
  json_t *status, *id;

  transfer->rollback = old;
  if ((!is_new || create_volume_of (name, transfer->size, via)) &&
      take_over (name, via) && save_old (name, transfer->time, old, &resumes))
    while ((result = transfer_step (transfer)) == TRANSFER_CONTINUES)
      ;
  transfer_end (transfer);
  progress_clear_line ();
  if (result != TRANSFER_DONE) {
    complain ("%s was not returned.  Fix the error, and run the same command "
              "again.",
              name);
    return NULL;
  }
  printf ("%s: returned; %s were written\n", name,
          format_size (transfer->written_bytes, size));
  if (is_new ||
      (transfer->written_bytes == 0 && !transfer->shrinks && !resumes))
    mirror_snapshot (name, "delete", old);
  else
    printf ("%s: the snapshot %s has its old content\n", name, old);
  fflush (stdout);
  mirror_restore_template (name);
  status = mirror_status (name);
  id = json_incref (json_object_get (status, "volume"));
  json_decref (status);
  return id;
}

/* Creates one snapshot of all VOLUMES at the source. */
static json_t *
take_snapshots (struct line *line, const json_t *volumes, uint64_t now)
{
  json_t *volume, *keep = json_object ();
  size_t i;

  json_array_foreach (volumes, i, volume) {
    json_object_set_new (keep, format_get_text (volume, "id"), json_array ());
  }
  return line_call (line,
                    json_pack ("{s:s, s:o, s:o}", "do", "snapshot", "time",
                               number_json (now), "keep", keep));
}

static bool
receive_volumes (struct line *line, const char *via)
{
  uint64_t now = (uint64_t) time (NULL);
  json_t *survey = sync_receive_hello (line) != ROUND_MODES
    ? line_call (line, json_pack ("{s:s}", "do", "survey"))
    : NULL;
  json_t *volumes = json_object_get (survey, "volumes"), *volume, *answer;
  json_t *taken = survey != NULL ? take_snapshots (line, volumes, now) : NULL;
  json_t *returned = json_object ();
  bool done = taken != NULL;
  size_t i;

  json_array_foreach (taken != NULL ? volumes : NULL, i, volume) {
    const char *id = format_get_text (volume, "id");
    struct transfer transfer = {
      .line = line,
      .id = id,
      .volume = format_get_text (volume, "volume"),
      .time = now,
      .size = format_get_number (json_object_get (taken, id), "size"),
      .segments = json_array (),
    };

    done &= !line_is_lost (line) && names_check_new (transfer.volume) &&
      json_object_set_new (returned, id, receive_volume (&transfer, via)) == 0;
    json_decref (transfer.segments);
  }
  answer = line_call (line,
                      json_pack ("{s:s, s:o, s:b}", "do", "end", "returned",
                                 returned, "complete", done));
  done = is_true (answer, "complete");
  json_decref (answer);
  json_decref (taken);
  json_decref (survey);
  return done;
}

/* ------------------------------------------------------------ the command */

/* Runs the same command with the opposite direction on the other side. */
static struct line *
connect_to (const struct command_line *line, const char *host, bool sends)
{
  const char *words[] = { "ssh",
                          "-T",
                          host,
                          "duetctl mirror return --second",
                          sends ? "--from=-" : "--to=-",
                          line->words[0],
                          NULL };

  return line_connect (host, words, false);
}

int
run_mirror_return (const struct command_line *line)
{
  bool sends = is_given (line, OPTION_TO), done;
  bool is_second = is_given (line, OPTION_SECOND);
  const char *host = line->options[sends ? OPTION_TO : OPTION_FROM];
  const char *via = line->options[OPTION_PEER_VIA];
  struct line *other;

  if (sends == is_given (line, OPTION_FROM) || (sends && via != NULL)) {
    complain ("give --to=HOST at the mirror, or --from=MIRROR on a host of the "
              "pair.  --peer-via needs --from.");
    return EXIT_USAGE;
  }
  if (!mirror_check_name (line->words[0]) ||
      (!is_second && !access_check_host (host)))
    return EXIT_USAGE;
  if (!is_second && !is_given (line, OPTION_YES) &&
      !duetctl_confirm (
        "The promoted volumes replace the pair's volumes of the "
        "same names."))
    return EXIT_REFUSED;
  other = is_second ? line_accept () : connect_to (line, host, sends);
  done = sends ? send_volumes (line->words[0], other)
               : receive_volumes (other, via != NULL ? via : "ssh");
  line_close (other);
  return done ? EXIT_OK : EXIT_REFUSED;
}
