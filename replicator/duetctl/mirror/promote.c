/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * promote.c: turns copies into ordinary volumes, and back.  The key "step" of a
 * catalog entry names the next step, so that each can be repeated:
 *
 *   to promote:  rollback (to "step_state"), rename, ordinary
 *   to go back:  copy, rename-back
 */
#include "catalog.h"
#include "duetctl/commands.h"
#include "duetctl/host/task.h"

#define RECOVERED "recovered"

/* As long as a step is left, a task lets the next boot continue. */
static bool
save_steps (const struct mirror *mirror)
{
  json_auto_t *task = json_object ();
  bool has_step = false;

  catalog_foreach (mirror, entry)
    has_step |= has_key (entry, "step");
  if ((has_step && !task_write (mirror->name, TASK_PROMOTE, task)) ||
      !catalog_save (mirror) || !disk_save_role (mirror))
    return false;
  if (!has_step)
    task_end (mirror->name, TASK_PROMOTE);
  return true;
}

/* STEP is NULL after the last step. */
static bool
set_step (const struct mirror *mirror, json_t *entry, const char *step)
{
  json_object_del (entry, "step");
  if (step != NULL)
    json_object_set_new (entry, "step", json_string (step));
  return save_steps (mirror);
}

static bool
rename_to (const char *old, const char *new)
{
  return (!is_volume (old) && is_volume (new) &&
          !task_exists (old, TASK_RENAME)) ||
    mirror_duetctl ("rename", old, new);
}

/* Writes the guest's configuration as /etc/pve has it.  It is not installed,
 * because it comes from the pair, and can make Proxmox VE run programs.
 */
static bool
save_guest (const struct mirror *mirror, const json_t *entry, uint64_t time)
{
  json_auto_t *guest = disk_read (mirror, entry, time, DISK_GUEST);
  const char *file = files_text (RECOVERED "/%s/%" PRIu64 ".conf",
                                 is_true (guest, "container") ? "lxc"
                                                              : "qemu-server",
                                 number_at (guest, "number"));

  return guest == NULL ||
    files_save_text (mirror_path (mirror->name, file), text_at (guest, "text"),
                     0600);
}

/* A rollback that has begun already creates no snapshot of the present content.
 * That is only the rest of a round, and its snapshot would need room.
 */
static bool
run_steps (const struct mirror *mirror, json_t *entry)
{
  const char *copy = text_at (entry, "copy");
  const char *name = text_at (entry, "promoted");
  uint64_t time = number_at (entry, "step_state");
  const char *state = mirror_time_text (time);

  if ((text_is (entry, "step", "rollback") &&
       !(save_guest (mirror, entry, time) && copy_start (copy, 0) &&
         mirror_set_rollback (copy, state, 0) &&
         mirror_duetctl ("snapshot", "rollback", state, copy) &&
         set_step (mirror, entry, "rename"))) ||
      (text_is (entry, "step", "rename") &&
       !(rename_to (copy, name) && set_step (mirror, entry, "ordinary"))) ||
      !copy_configure (name, 0, false))
    return fail_with (
      false,
      "%s is not promoted yet.  Fix the error, and run the same command again.",
      name);
  mirror_restore_template (name);
  if (!set_step (mirror, entry, NULL))
    return false;
  printf ("%s: promoted, with the state %s\n", name, state);
  return true;
}

static bool
end_promotion (const struct mirror *mirror, json_t *entry)
{
  json_object_del (entry, "promoted");
  json_object_del (entry, "step_state");
  json_object_del (entry, "took_s");
  return set_step (mirror, entry, NULL);
}

static bool
finish_return (const struct mirror *mirror, json_t *entry)
{
  const char *name = text_at (entry, "promoted");

  return (!text_is (entry, "step", "copy") ||
          (save_steps (mirror) && copy_configure (name, 0, true) &&
           set_step (mirror, entry, "rename-back"))) &&
    rename_to (name, text_at (entry, "copy")) && end_promotion (mirror, entry);
}

/* ------------------------------------------------------------- the choice */

/* Returns the latest state of ENTRY up to UNTIL, or 0.  The newest state is the
 * last one, because an earlier one may have a wrong date.
 */
static uint64_t
state_until (const json_t *entry, uint64_t until)
{
  uint64_t found = 0;

  list_foreach (state, json_object_get (entry, "states")) {
    uint64_t time = (uint64_t) json_integer_value (state);

    found = time <= until && time > found ? time : found;
  }
  return until == UINT64_MAX ? catalog_newest (entry) : found;
}

/* Did the pair have the volume of ENTRY at the time UNTIL? */
static bool
has_existed (const json_t *entry, uint64_t until)
{
  uint64_t deleted = number_at (entry, "deleted");

  return state_until (entry, until) != 0 && (deleted == 0 || deleted > until);
}

/* Finds the volume NAME, or the copy NAME.  Of several volumes that have had
 * this name, prefers the one that existed at UNTIL, and then the newest.
 */
static json_t *
find_named (const struct mirror *mirror, const char *name, uint64_t until)
{
  json_t *found = NULL;

  catalog_foreach (mirror, entry)
    if ((text_is (entry, "volume", name) || text_is (entry, "copy", name)) &&
        state_until (entry, until) != 0 &&
        (has_existed (entry, until) != has_existed (found, until)
           ? has_existed (entry, until)
           : state_until (entry, until) > state_until (found, until)))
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
  json_auto_t *chosen = json_array ();
  json_auto_t *names = volumes != NULL ? list_split (volumes) : NULL;
  bool found = true;

  list_foreach (one, names)
    found &= !json_array_append (
      chosen, find_named (mirror, json_string_value (one), until));
  catalog_foreach (mirror, one)
    if (names == NULL && has_existed (one, until))
      json_array_append (chosen, one);
    else if (names == NULL)
      printf ("%s: left out: %s\n", text_at (one, "volume"),
              state_until (one, until) != 0 ? "deleted; use --volumes"
                                            : "it has no such state");
  if (found && json_array_size (chosen) == 0)
    return fail_with (
      NULL, "%s: the mirror has no such state.  See: duetctl mirror states %s",
      mirror->name, mirror->name);
  return found ? json_incref (chosen) : NULL;
}

/* Checks that the name of ENTRY is free, and that its state TIME is whole.
 * NAMES is an array with the names of the entries before it.
 */
static bool
check_promotion (const struct mirror *mirror, const struct command_line *line,
                 const json_t *entry, uint64_t time, json_t *names)
{
  const char *name = text_at (entry, "volume");
  bool is_taken = is_volume (name) || list_has_text (names, name);
  bool is_damaged = disk_has (mirror, entry, time, DISK_DAMAGED);
  json_auto_t *warning = catalog_warning (mirror, entry);
  const char *state = mirror_time_text (time);

  json_array_append_new (names, json_string (name));
  if (is_given (line, OPTION_DRY_RUN))
    printf ("%s: would get the state %s\n", name, state);
  if (is_taken)
    complain ("%s: there is another volume of this name.  Rename it, or "
              "select other volumes with --volumes.",
              name);
  if (is_damaged)
    complain ("%s: the state %s is damaged.%s", name, state,
              is_given (line, OPTION_FORCE)
                ? ""
                : "  Select another with --state, or use --force.");
  else if (warning != NULL)
    complain ("%s: %s.", name, json_string_value (warning));
  return !is_taken && (!is_damaged || is_given (line, OPTION_FORCE));
}

/* Records the promotions.  From then on, rounds leave these copies alone. */
static bool
begin_promotions (const struct mirror *mirror, json_t *chosen, uint64_t until)
{
  bool is_full = disk_make_room (mirror, true);

  /* The rest of a first round is no state, so it gives way. */
  catalog_foreach (mirror, entry)
    if (catalog_newest (entry) == 0 && is_true (entry, "writing") && is_full &&
        adopt_states (mirror, entry) && catalog_newest (entry) == 0)
      copy_delete (text_at (entry, "copy"));
  list_foreach (entry, chosen)
    if (!has_key (entry, "promoted")) {
      json_object_set (entry, "promoted", json_object_get (entry, "volume"));
      json_object_set_new (entry, "step", json_string ("rollback"));
      set_number (entry, "step_state", state_until (entry, until));
      json_array_clear (json_object_get (entry, "segments"));
    }
    /* On a new machine, a promoted volume has no configuration yet. */
    else if (!is_volume (text_at (entry, "promoted")))
      child_at (entry, "step", json_string ("ordinary"));
  return copy_prepare_pair () && save_steps (mirror);
}

static bool
promote_chosen (struct mirror *mirror, const struct command_line *line,
                json_t *chosen, uint64_t until)
{
  json_auto_t *names = json_array ();
  const char *path = mirror_path (mirror->name, RECOVERED);
  bool done = true;

  list_foreach (entry, chosen)
    if (!has_key (entry, "promoted"))
      done &= check_promotion (mirror, line, entry, state_until (entry, until),
                               names);
    else if (!has_key (entry, "step"))
      printf ("%s: promoted already.  For another state, first use --undo.\n",
              text_at (entry, "promoted"));
  if (!done || is_given (line, OPTION_DRY_RUN))
    return done;
  done = begin_promotions (mirror, chosen, until) &&
    promote_finish (mirror, true);
  if (done && files_exists (path))
    printf ("The configurations of the guests are in %s.\n", path);
  return done;
}

static bool
hold_chosen (struct mirror *mirror, const struct command_line *line,
             json_t *chosen, uint64_t until)
{
  bool holds = !is_given (line, OPTION_UNDO);

  list_foreach (entry, chosen) {
    uint64_t time = state_until (entry, until);

    if (!disk_write (mirror, entry, time, DISK_HELD,
                     holds ? json_true () : NULL))
      return false;
    json_object_del (entry, "expires_run_s");
    printf ("%s: the state %s %s\n", text_at (entry, "volume"),
            mirror_time_text (time), holds ? "is held" : "can expire again");
  }
  return catalog_save (mirror);
}

/* The next round compares all data, and overwrites what was written here. */
static bool
begin_undo (const struct mirror *mirror, json_t *entry)
{
  const char *name = text_at (entry, "promoted");
  const char *copy = text_at (entry, "copy");

  if (text_is (entry, "step", "rollback"))
    return mirror_set_rollback (copy, "", 0) && end_promotion (mirror, entry);
  if (mirror_has_peer (name))
    return fail_with (false, "%s has a second node now, so it stays promoted.",
                      name);
  return (!is_volume (name) || mirror_check_idle (name, NULL)) &&
    (!text_is (entry, "step", "rename") || rename_to (copy, name)) &&
    json_object_set_new (entry, "step", json_string ("copy")) == 0;
}

static bool
undo_chosen (const struct mirror *mirror, const json_t *chosen)
{
  json_auto_t *undone = json_array ();
  bool done = true;

  disk_make_room (mirror, true);
  list_foreach (entry, chosen)
    if (has_key (entry, "promoted"))
      done &= begin_undo (mirror, entry) &&
        json_array_append (undone, entry) == 0;
  if (!promote_finish (mirror, false))
    return false;
  list_foreach (entry, undone)
    printf ("%s: a part of the mirror again\n", text_at (entry, "volume"));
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
  return fail_with (0,
                    "--state=%s: give the name of a state, or a local time "
                    "such as '2026-03-01 12:00'.",
                    text);
}

static int
promote_or_hold (const struct command_line *line, bool holds)
{
  const char *state = line->options[OPTION_STATE];
  const char *volumes = line->options[OPTION_VOLUMES];
  uint64_t until = state != NULL ? read_time (state) : UINT64_MAX;
  bool undoes = !holds && is_given (line, OPTION_UNDO);
  mirror_auto_t mirror = { .name = NULL };
  json_auto_t *chosen = NULL;

  if (until == 0)
    return EXIT_USAGE;
  if (!mirror_open_catalog (&mirror, line->words[0]) ||
      !(is_given (line, OPTION_DRY_RUN)
          ? adopt_for_reading (&mirror, false)
          : adopt_lock (&mirror, true) && promote_finish (&mirror, false)))
    return EXIT_REFUSED;
  chosen = undoes && volumes == NULL ? json_incref (catalog_entries (&mirror))
                                     : choose_entries (&mirror, volumes, until);
  return chosen != NULL &&
      (undoes    ? undo_chosen (&mirror, chosen)
         : holds ? hold_chosen (&mirror, line, chosen, until)
                 : promote_chosen (&mirror, line, chosen, until))
    ? EXIT_OK
    : EXIT_REFUSED;
}

int
run_mirror_promote (const struct command_line *line)
{
  if (is_given (line, OPTION_UNDO) && is_given (line, OPTION_DRY_RUN))
    return fail_with (EXIT_USAGE, "give either --undo or --dry-run.");
  if (is_given (line, OPTION_UNDO) && !is_given (line, OPTION_YES) &&
      !terminal_confirm ("All writes to the promoted volumes are discarded."))
    return EXIT_REFUSED;
  return promote_or_hold (line, false);
}

int
run_mirror_hold (const struct command_line *line)
{
  return promote_or_hold (line, true);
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

bool
promote_finish (const struct mirror *mirror, bool all)
{
  bool done = true;

  catalog_foreach (mirror, entry)
    if (text_is (entry, "step", "copy") ||
        text_is (entry, "step", "rename-back"))
      done &= finish_return (mirror, entry);
    else if (all && has_key (entry, "step"))
      done &= run_steps (mirror, entry);
  return done;
}

int
mirror_finish_promote (const char *name)
{
  mirror_auto_t mirror = { .name = NULL };
  bool done = mirror_open_catalog (&mirror, name) &&
    adopt_lock (&mirror, true) && promote_finish (&mirror, true) &&
    save_steps (&mirror);

  return done ? EXIT_OK : EXIT_REFUSED;
}
