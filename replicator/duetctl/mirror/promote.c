/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * promote.c: turns copies into ordinary volumes, and back.  The key "step" of a
 * catalog entry names the next step, so that each can be repeated:
 *
 *   to promote:  rollback (to "step_state"), rename, ordinary
 *   to go back:  copy, rename-back
 */
#include <time.h>
#include <unistd.h>

#include "catalog.h"
#include "copy.h"
#include "node.h"
#include "promote.h"

#define RECOVERED "recovered"

static bool
is_at_step (const json_t *entry, const char *step)
{
  return strcmp (format_get_text (entry, "step"), step) == 0;
}

/* STEP is NULL after the last step. */
static bool
set_step (const struct mirror *mirror, json_t *entry, const char *step)
{
  if (step != NULL)
    json_object_set_new (entry, "step", json_string (step));
  else
    json_object_del (entry, "step");
  return catalog_save (mirror);
}

static bool
rename_to (const char *old, const char *new)
{
  return mirror_duetctl ((const char *[]){ "rename", old, new, NULL });
}

/* Writes the guest's configuration as /etc/pve has it.  It is not installed,
 * because it comes from the pair, and can make Proxmox VE run programs.
 */
static bool
save_guest (const struct mirror *mirror, const json_t *entry, uint64_t time)
{
  json_t *guest = catalog_guest (mirror, entry, time);
  char file[PATH_MAX];
  bool saved;

  snprintf (file, sizeof file, RECOVERED "/%s/%" PRIu64 ".conf",
            is_true (guest, "container") ? "lxc" : "qemu-server",
            format_get_number (guest, "number"));
  saved = guest == NULL ||
    mirror_save_text (mirror->name, file, format_get_text (guest, "text"),
                      0600);
  json_decref (guest);
  return saved;
}

/* A rollback also creates a snapshot of the unfinished round, which is useless.
 */
static bool
roll_back (const char *copy, const char *state)
{
  static const char safety[] = "before-rollback-";
  json_t *snapshot, *snapshots;
  size_t i;

  if ((is_volume (copy) && !copy_start (copy, 0)) ||
      !mirror_duetctl (
        (const char *[]){ "snapshot", "rollback", state, copy, NULL }))
    return false;
  snapshots = mirror_snapshots (copy);
  json_array_foreach (snapshots, i, snapshot)
    if (strncmp (format_get_text (snapshot, "name"), safety, strlen (safety)) ==
        0)
      mirror_snapshot (copy, "delete", format_get_text (snapshot, "id"));
  json_decref (snapshots);
  return true;
}

static bool
run_steps (const struct mirror *mirror, json_t *entry)
{
  const char *copy = format_get_text (entry, "copy");
  const char *name = format_get_text (entry, "promoted");
  uint64_t time = format_get_number (entry, "step_state");
  char state[MIRROR_TIME];

  mirror_time_text (time, state);
  if ((is_at_step (entry, "rollback") &&
       !(save_guest (mirror, entry, time) && roll_back (copy, state) &&
         set_step (mirror, entry, "rename"))) ||
      (is_at_step (entry, "rename") &&
       !(rename_to (copy, name) && set_step (mirror, entry, "ordinary"))) ||
      !copy_make_ordinary (name)) {
    complain (
      "%s is not promoted yet.  Fix the error, and run the same command "
      "again.",
      name);
    return false;
  }
  mirror_restore_template (name);
  printf ("%s: promoted, with the state %s\n", name, state);
  return set_step (mirror, entry, NULL);
}

/* ------------------------------------------------------------- the choice */

/* Returns the newest state of ENTRY up to UNTIL, or 0. */
static uint64_t
state_until (const json_t *entry, uint64_t until)
{
  const json_t *state;
  uint64_t found = 0;
  size_t i;

  json_array_foreach (json_object_get (entry, "states"), i, state)
    if ((uint64_t) json_integer_value (state) <= until)
      found = (uint64_t) json_integer_value (state);
  return found;
}

/* Did the pair have the volume of ENTRY at the time UNTIL? */
static bool
has_existed (const json_t *entry, uint64_t until)
{
  uint64_t deleted = format_get_number (entry, "deleted");

  return state_until (entry, until) != 0 && (deleted == 0 || deleted > until);
}

/* Finds the volume NAME, or the copy NAME.  Of several volumes that have had
 * this name, returns the one with the newest state up to UNTIL.
 */
static json_t *
find_named (const struct mirror *mirror, const char *name, uint64_t until)
{
  json_t *entry, *found = NULL;
  size_t i;

  catalog_foreach (mirror, i, entry)
    if ((strcmp (format_get_text (entry, "volume"), name) == 0 ||
         strcmp (format_get_text (entry, "copy"), name) == 0) &&
        state_until (entry, until) > state_until (found, until))
      found = entry;
  if (found == NULL)
    complain ("%s: the mirror has no such state of this volume.  See: duetctl "
              "mirror states %s",
              name, mirror->name);
  return found;
}

/* Returns an array with the entries that the command line selects. */
static json_t *
choose_entries (const struct mirror *mirror, const char *volumes,
                uint64_t until)
{
  json_t *one, *chosen = json_array ();
  json_t *names = volumes != NULL ? mirror_split (volumes) : NULL;
  bool found = true;
  size_t i;

  json_array_foreach (names, i, one) {
    found &= json_array_append (
               chosen, find_named (mirror, json_string_value (one), until)) ==
      0;
  }
  catalog_foreach (mirror, i, one)
    if (names == NULL && has_existed (one, until))
      json_array_append (chosen, one);
  json_decref (names);
  if (found && json_array_size (chosen) == 0)
    complain (
      "%s: the mirror has no such state.  See: duetctl mirror states %s",
      mirror->name, mirror->name);
  else if (found)
    return chosen;
  json_decref (chosen);
  return NULL;
}

/* Records the promotions, unless a name is taken.  From then on, rounds leave
 * these copies alone.
 */
static bool
begin_promotions (const struct mirror *mirror, json_t *chosen, uint64_t until)
{
  json_t *entry, *names = json_array ();
  bool is_free = true;
  size_t i;

  json_array_foreach (chosen, i, entry) {
    const char *name = format_get_text (entry, "volume");

    if (json_object_get (entry, "promoted") != NULL)
      continue;
    if (is_volume (name) || mirror_has_text (names, name)) {
      complain ("%s: there is another volume of this name.  Rename it, or "
                "select other volumes with --volumes.",
                name);
      is_free = false;
    }
    json_array_append_new (names, json_string (name));
    json_object_set_new (entry, "promoted", json_string (name));
    json_object_set_new (entry, "step", json_string ("rollback"));
    mirror_set_number (entry, "step_state", state_until (entry, until));
    json_array_clear (json_object_get (entry, "segments"));
  }
  json_decref (names);
  return is_free && copy_prepare_pair () && catalog_save (mirror);
}

static bool
promote_locked (struct mirror *mirror, const char *volumes, uint64_t until)
{
  json_t *entry,
    *chosen = promote_finish_returns (mirror)
    ? choose_entries (mirror, volumes, until)
    : NULL;
  bool has_begun = chosen != NULL && begin_promotions (mirror, chosen, until);
  bool done = has_begun;
  char path[PATH_MAX];
  size_t i;

  json_array_foreach (has_begun ? chosen : NULL, i, entry)
    if (json_object_get (entry, "step") != NULL)
      done &= run_steps (mirror, entry);
    else
      printf ("%s: promoted already.  For another state: duetctl snapshot "
              "rollback\n",
              format_get_text (entry, "promoted"));
  if (done && access (mirror_path (mirror->name, RECOVERED, path), F_OK) == 0)
    printf ("The configurations of the guests are in %s.\n", path);
  json_decref (chosen);
  return done;
}

/* Reads the name of a state, or a local time such as "2026-03-01 12:00".
 * Returns 0 after printing an error.
 */
static uint64_t
read_time (const char *text)
{
  struct tm local = { .tm_sec = 59, .tm_isdst = -1 };
  const char *end = strptime (text, "%Y-%m-%d %H:%M", &local);

  if (mirror_time_of (text) != 0)
    return mirror_time_of (text);
  if (end != NULL && *end == '\0' && mktime (&local) > 0)
    return (uint64_t) mktime (&local);
  complain ("--state=%s: give the name of a state, or a local time such as "
            "'2026-03-01 12:00'.",
            text);
  return 0;
}

int
run_mirror_promote (const struct command_line *line)
{
  uint64_t until = is_given (line, OPTION_STATE)
    ? read_time (line->options[OPTION_STATE])
    : UINT64_MAX;
  struct mirror mirror;
  bool done;
  int lock;

  if (until == 0)
    return EXIT_USAGE;
  if (!mirror_open_catalog (&mirror, line->words[0]))
    return EXIT_REFUSED;
  lock = mirror_lock (&mirror, true);
  done = lock != -1 &&
    promote_locked (&mirror, line->options[OPTION_VOLUMES], until);
  if (lock != -1)
    close (lock);
  mirror_close (&mirror);
  return done ? EXIT_OK : EXIT_REFUSED;
}

/* ----------------------------------------------------------- the way back */

void
promote_note_return (json_t *entry, const char *id)
{
  json_object_set_new (entry, "id", json_string (id));
  json_object_set (entry, "volume", json_object_get (entry, "promoted"));
  json_object_set_new (entry, "step", json_string ("copy"));
  json_object_del (entry, "deleted");
}

static bool
finish_return (const struct mirror *mirror, json_t *entry)
{
  const char *name = format_get_text (entry, "promoted");

  if ((is_at_step (entry, "copy") &&
       !(copy_make_copy (name) && set_step (mirror, entry, "rename-back"))) ||
      !rename_to (name, format_get_text (entry, "copy")))
    return false;
  json_object_del (entry, "promoted");
  json_object_del (entry, "step_state");
  json_object_del (entry, "took_s");
  return set_step (mirror, entry, NULL);
}

bool
promote_finish_returns (struct mirror *mirror)
{
  bool done = true;
  json_t *entry;
  size_t i;

  catalog_foreach (mirror, i, entry)
    if (is_at_step (entry, "copy") || is_at_step (entry, "rename-back"))
      done &= finish_return (mirror, entry);
  return done;
}
