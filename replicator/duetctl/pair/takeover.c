/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * takeover.c: "duetctl take --other-host".  A cluster manager reports what it
 * knows of the other host.  The command decides whether this host can use the
 * current data of a volume, and takes the volume over if that is necessary.
 *
 * Nodes without a connection cannot tell each other which copy is newer.  So
 * the cluster manager stores a record for each host that has written alone:
 *
 *   NAME [VOLUME-ID GENERATION-ID]
 *
 * A record without ids is stored before a takeover, when the new generation is
 * not known yet.
 */
#include <stdarg.h>

#include "base/json-values.h"
#include "duetctl/commands.h"
#include "duetctl/volume/create.h"

enum { MESSAGE = 1024 };

enum other_host { OTHER_ONLINE, OTHER_OFFLINE, OTHER_FENCED, OTHER_STATES };
static const char *const other_names[] = { "online", "offline", "fenced" };

enum action { ACTION_NONE, ACTION_TAKE, ACTION_FENCE, ACTION_REFUSE };
static const char *const action_names[] = { "none", "take", "fence", "refuse" };

struct takeover {
  const struct command_line *line;
  const char *name;
  const char *other_name;
  enum other_host other;
  json_t *status; /* of the node on this host */
  bool is_free, is_held_here, is_held_there;
  bool is_outdated; /* according to the other host's record */
  /* Set by refuse: */
  const char *cause;
  char message[MESSAGE];
};

/* ---------------------------------------------------------------- records */

/* False also if the metadata cannot be read. */
static bool
has_generation (const char *name, const struct volume_conf *conf,
                const char *generation)
{
  char *file = volume_file (name, conf), id[ID_TEXT];
  struct gen_record record;
  bool has = false;

  if (file != NULL && existing_read_metadata (conf, file, &record))
    for (uint32_t i = 0; i < record.history_count; i++)
      has |= strcmp (id_text (record.history[i].gen.id, id), generation) == 0;
  free (file);
  return has;
}

/* A host that fails cannot remove its records.  So a record does not count if
 * this copy was resynced after the record's generation, or if the record
 * belongs to a deleted volume of the same name.
 */
static bool
is_outdated (const struct takeover *takeover, const struct volume_conf *conf)
{
  const char *record = takeover->line->options[OPTION_OTHER_RECORD];
  const char *own_id = text_at (takeover->status, "volume");
  char id[ID_TEXT], generation[ID_TEXT];

  if (record == NULL)
    return false;
  if (sscanf (record, "%*s %16s %16s", id, generation) != 2)
    return true;
  if (own_id[0] != '\0' && strcmp (id, own_id) != 0)
    return false;
  return !has_generation (takeover->name, conf, generation);
}

static bool
is_state (const struct takeover *takeover, const char *state)
{
  return node_commands_status_is (takeover->status, state);
}

/* Returns the record that this host needs now, or NULL for none. */
static json_t *
own_record (const struct takeover *takeover)
{
  const char *old = takeover->line->options[OPTION_OWN_RECORD];
  const json_t *status = takeover->status;
  /* Older nodes do not report "written_alone". */
  bool is_newer = is_given (takeover->line, OPTION_WRITING) ||
    !json_is_false (json_object_get (status, "written_alone")) ||
    (old != NULL && takeover->is_held_here);

  if (json_array_size (json_object_get (status, "members")) != 1 ||
      is_state (takeover, "syncing"))
    return NULL;
  if (!is_state (takeover, "solo") && !is_true (status, "overrules"))
    return old != NULL ? text_json (old) : NULL;
  if (!is_newer)
    return NULL;
  return json_sprintf ("%s %s %s", takeover->name, text_at (status, "volume"),
                       text_at (json_object_get (status, "generation"), "id"));
}

/* --------------------------------------------------------------- decision */

static enum action __attribute__ ((format (printf, 3, 4)))
refuse (struct takeover *takeover, const char *cause, const char *format, ...)
{
  va_list arguments;

  takeover->cause = cause;
  va_start (arguments, format);
  vsnprintf (takeover->message, MESSAGE, format, arguments);
  va_end (arguments);
  return ACTION_REFUSE;
}

static bool
is_connected (const struct takeover *takeover)
{
  return is_true (json_object_get (takeover->status, "peer"), "connected");
}

/* Returns what this host has to do before it uses its own, current copy. */
static enum action
use_own_copy (const struct takeover *takeover)
{
  bool serves = is_state (takeover, "serving");

  if (takeover->other == OTHER_FENCED && !is_connected (takeover) &&
      (!serves || takeover->is_held_there))
    return ACTION_FENCE;
  return serves ? ACTION_NONE : ACTION_TAKE;
}

static enum action
decide_diverged (struct takeover *takeover)
{
  if (takeover->is_outdated)
    return refuse (takeover, "diverged",
                   "the copies have diverged, and the copy of this host is "
                   "outdated.  Run the guest on %s, or give up this copy: "
                   "duetctl discard %s",
                   takeover->other_name, takeover->name);
  if (is_state (takeover, "serving") &&
      (is_true (takeover->status, "overrules") ||
       is_given (takeover->line, OPTION_OWN_RECORD)))
    return use_own_copy (takeover);
  return refuse (takeover, "diverged",
                 "the copies have diverged, and the cluster does not know "
                 "which one is current.  Run \"duetctl discard %s\" on the "
                 "host whose copy you give up.",
                 takeover->name);
}

/* May this host take the volume without a link, although the other host runs?
 * The application belongs to this host, so the other host does not start it.
 * If the other host has written alone before, it is the holder or has a record.
 * The node and the witness still check the request, because it has no --fence.
 */
static bool
may_take_without_link (const struct takeover *takeover)
{
  return is_given (takeover->line, OPTION_WRITING) &&
    is_true (takeover->status, "exclusive") &&
    (takeover->is_held_here || takeover->is_free);
}

static enum action
decide_disconnected (struct takeover *takeover)
{
  const char *other = takeover->other_name;
  bool serves = is_state (takeover, "serving");
  bool is_online = takeover->other == OTHER_ONLINE;

  if (!serves && is_online && !may_take_without_link (takeover))
    return refuse (takeover, "link",
                   "the replication link to %s is interrupted, and %s may use "
                   "the volume.  Repair the link.",
                   other, other);
  if (!serves && takeover->other == OTHER_OFFLINE)
    return refuse (takeover, "not-fenced",
                   "%s is offline, and may still use the volume.  Make sure "
                   "that %s is off.",
                   other, other);
  if (takeover->is_outdated)
    return refuse (takeover, "outdated",
                   "%s has served this volume alone, so that the copy of this "
                   "host is outdated.  %s %s.",
                   other, is_online ? "Repair the" : "Start",
                   is_online ? "replication link" : other);
  return use_own_copy (takeover);
}

static enum action
decide (struct takeover *takeover)
{
  const char *other = takeover->other_name;
  bool has_failed = is_state (takeover, "failed");
  bool has_diverged = is_state (takeover, "diverged");

  /* Connected nodes know which copy is current.  If this copy is being resynced
   * or has failed, the proxy uses the other host's node.
   */
  if ((is_connected (takeover) && !has_diverged) ||
      (has_failed && takeover->other == OTHER_ONLINE))
    return ACTION_NONE;
  if (has_failed || is_state (takeover, "syncing"))
    return refuse (takeover, "unusable",
                   "the copy of this host is unusable (%s), and there is no "
                   "connection to %s.  Start %s, or repair the replication "
                   "link.",
                   text_at (takeover->status, "reason"), other, other);
  if (is_given (takeover->line, OPTION_NO_QUORUM))
    return refuse (takeover, "no-quorum",
                   "there is no connection to %s or the copies have diverged, "
                   "and this host has no quorum.  Restore the quorum.",
                   other);
  return has_diverged ? decide_diverged (takeover)
                      : decide_disconnected (takeover);
}

/* ---------------------------------------------------------------- command */

static int
show_decision (const struct takeover *takeover, enum action action)
{
  json_t *decision = json_pack (
    "{s:s, s:s?, s:o, s:b, s:o?, s:O}", "action", action_names[action], "cause",
    takeover->cause, "message", text_or_null_json (takeover->message),
    "outdated", (int) takeover->is_outdated, "record", own_record (takeover),
    "status", takeover->status);

  duetctl_show_json (decision);
  json_decref (decision);
  return EXIT_OK;
}

static int
carry_out (const struct takeover *takeover, enum action action,
           const char *socket)
{
  int status = EXIT_OK;

  if (action == ACTION_REFUSE) {
    complain ("%s: %s", takeover->name, takeover->message);
    return EXIT_REFUSED;
  }
  if (action == ACTION_NONE)
    return EXIT_OK;
  if (is_true (takeover->status, "exclusive"))
    return take_volume (takeover->name, action == ACTION_FENCE);
  json_decref (ask_and_check (
    socket, json_pack ("{s:s, s:b}", "command", "promote", "force", 1),
    &status));
  return status;
}

static int
run_at_node (struct takeover *takeover, const struct volume_conf *conf)
{
  char host[CONF_HOST], *socket = volume_control (takeover->name, conf);
  const char *holder;
  enum action action;
  int status;

  if (socket == NULL)
    abort ();
  takeover->status = ask_and_check (
    socket, json_pack ("{s:s}", "command", "status"), &status);
  if (takeover->status != NULL) {
    conf_this_node (conf, host);
    holder = text_at (json_object_get (takeover->status, "holder"), "host");
    takeover->is_free = holder[0] == '\0';
    takeover->is_held_here = names_is_holder (host, holder);
    takeover->is_held_there = names_is_holder (takeover->other_name, holder);
    takeover->is_outdated = is_outdated (takeover, conf);
    action = decide (takeover);
    status = is_given (takeover->line, OPTION_DRY_RUN)
      ? show_decision (takeover, action)
      : carry_out (takeover, action, socket);
  }
  json_decref (takeover->status);
  free (socket);
  return status;
}

int
run_takeover (const struct command_line *line)
{
  struct takeover takeover = { .line = line, .name = line->words[0] };
  const char *state = line->options[OPTION_OTHER_HOST];
  const struct conf_node *other;
  struct volume_conf *conf;
  int status = EXIT_REFUSED;

  while (strcmp (state, other_names[takeover.other]) != 0)
    if (++takeover.other == OTHER_STATES) {
      complain ("--other-host=%s: give online, offline or fenced.", state);
      return EXIT_USAGE;
    }
  if (!is_volume (takeover.name)) {
    volume_report_missing (takeover.name);
    return EXIT_NO_VOLUME;
  }
  conf = volume_read_conf (takeover.name);
  other = volume_other_node (conf);
  if (other != NULL) {
    takeover.other_name = other->name;
    status = run_at_node (&takeover, conf);
  }
  else
    complain ("%s: this host is not one of two nodes of the volume.  See: "
              "duetctl check %s",
              takeover.name, takeover.name);
  conf_free (conf);
  return status;
}
