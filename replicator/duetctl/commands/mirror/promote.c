/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * promote.c: turns copies into ordinary volumes, and back.  life.c decides the
 * order of the steps, and this file runs them.
 */
#include "duetctl/migrate/migrate.h"
#include "duetctl/mirror/catalog.h"
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "duetctl/mirror/source.h"

#define RECOVERED "recovered"

bool
promote_save (const struct mirror *mirror)
{
  const struct pairs task = {};
  bool has_step = false;

  catalog_foreach (mirror, entry)
    has_step |= life_allows (entry, LIFE_STEP);
  if ((has_step &&
       !task_write (mirror->name, TASK_PROMOTE, AS (pairs, &task))) ||
      !catalog_save (mirror) || !disk_save_role (mirror))
    return false;
  if (!has_step)
    task_end (mirror->name, TASK_PROMOTE);
  return true;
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
save_guest (const struct mirror *mirror, const struct entry *entry,
            uint64_t time)
{
  AUTO (message_guest, guest) = {};

  disk_read (mirror, entry, time, DISK_GUEST, AS (message_guest, &guest));
  const char *file = files_text (RECOVERED "/%s/%" PRIu64 ".conf",
                                 guest.is_container ? "lxc" : "qemu-server",
                                 guest.number);

  if (!guest.exists && disk_has (mirror, entry, time, DISK_GUEST))
    complain (
      "%s: the configuration of its guest cannot be read.  Take that of "
      "another restore point from " DATA_FOLDER "/%s" DISK_END "/guests.",
      entry->volume, mirror->name);
  return !guest.exists ||
    files_save_text (mirror_path (mirror->name, file), guest.text, 0600);
}

/* If a return was interrupted here, a guest may have started again, and the
 * pair lacks its writes.  Only the list of the return's changes shows that.
 */
static bool
note_late_writes (const struct mirror *mirror, struct entry *entry,
                  const char *name)
{
  char sent[OWN_NAME];

  if (own_newest (mirror, name, sent) == 0 || mirror_is_unchanged (name, sent))
    return true;
  entry->is_late = true;
  return promote_save (mirror);
}

/* A rollback that has begun already creates no snapshot of the present content.
 * That is only the rest of a round, and its snapshot would need room.
 */
static bool
run_step (const struct mirror *mirror, struct entry *entry)
{
  const char *copy = entry->copy;
  const char *name = entry->promoted;
  uint64_t time = entry->step_state;
  const char *state = UTC_OF (time);

  switch (life_phase (entry)) {
  case LIFE_ROLLBACK:
    return save_guest (mirror, entry, time) && copy_start (copy, 0) &&
      mirror_set_rollback (copy, state, 0) &&
      mirror_duetctl ("snapshot", "rollback", state, copy);
  case LIFE_UNDO_ROLLBACK:
    return copy_start (copy, 0) && mirror_set_rollback (copy, "", 0);
  case LIFE_RENAME:
  case LIFE_UNDO_RENAME: return rename_to (copy, name);
  case LIFE_ORDINARY:
    if (!copy_configure (name, 0, false))
      return false;
    mirror_restore_template (name);
    return true;
  case LIFE_COPY:
  case LIFE_UNDO_COPY:
    if (!copy_take_back (name) ||
        (life_phase (entry) == LIFE_COPY &&
         !note_late_writes (mirror, entry, name)))
      return false;
    own_tidy (mirror, name, OWN_NONE, 0);
    return true;
  case LIFE_RENAME_BACK:
  case LIFE_UNDO_RENAME_BACK: return rename_to (name, copy);
  default: return false;
  }
}

/* Stops at LIFE_SAVE, which is a step of the whole group. */
static bool
run_steps (const struct mirror *mirror, struct entry *entry)
{
  bool done = promote_save (mirror);

  while (done && life_allows (entry, LIFE_STEP) &&
         life_phase (entry) != LIFE_SAVE)
    done = run_step (mirror, entry) && life_apply (entry, LIFE_STEP) &&
      promote_save (mirror);
  if (!done)
    complain (
      "%s is not %s yet.  Fix the error, and run the same command again.",
      entry->volume,
      life_goes_back (entry) ? "a part of the mirror" : "promoted");
  else if (life_phase (entry) == LIFE_PROMOTED)
    printf ("%s: promoted, with the restore point %s\n", entry->promoted,
            UTC_OF (entry->step_state));
  return done;
}

/* Gives the returned volumes of FIRST's group one state.  It has the guest's
 * configuration of the state that was promoted.  A state with writes that the
 * pair lacks is held.
 */
static bool
save_group (const struct mirror *mirror, const struct entry *first)
{
  entry_list_auto_t group = { .count = 0 };
  AUTO (message_snapshots, taken) = {};
  bool is_late = false;

  catalog_foreach (mirror, entry) {
    if (strcmp (entry->group, first->group) != 0 ||
        life_phase (entry) < LIFE_COPY || life_phase (entry) > LIFE_SAVE)
      continue;
    if (life_phase (entry) != LIFE_SAVE || !copy_start (entry->copy, 0))
      return false;
    struct message_taken one = { .id = lists_copy_text (entry->id) };

    disk_read (mirror, entry, entry->step_state, DISK_GUEST,
               AS (message_guest, &one.snapshot.guest));
    vector_add (&taken, one);
    vector_add (&group, entry);
    is_late |= entry->is_late;
  }
  disk_make_room (mirror, true);
  uint64_t state = catalog_name_state (mirror, &group, 0);
  bool is_marked = true;

  entry_foreach (entry, &group)
    is_marked &= (!is_late ||
                  disk_write (mirror, entry, state, DISK_HELD, disk_mark)) &&
      (!entry->is_doubtful ||
       disk_write (mirror, entry, state, DISK_DAMAGED, disk_mark));
  if (!is_marked || !catalog_add_state (mirror, &group, state, taken))
    return fail_with (
      false,
      "%s: its returned content is not a restore point yet.  Fix the error, "
      "and run: duetctl finish %s",
      first->volume, mirror->name);
  entry_foreach (entry, &group) {
    entry->made = (uint64_t) time (NULL);
    life_apply (entry, LIFE_STEP);
    entry->is_doubtful = entry->is_late = false;
    if (is_late)
      entry->late_state = state;
  }
  if (is_late)
    complain (
      "%s: its guest may have written here after the return.  Only the held "
      "restore point %s has these writes.",
      first->volume, UTC_OF (state));
  return promote_save (mirror) && !is_late;
}

bool
promote_finish (const struct mirror *mirror, bool all)
{
  bool done = true;

  catalog_foreach (mirror, entry)
    old_return_rescue (entry);
  catalog_foreach (mirror, entry)
    if (life_allows (entry, LIFE_STEP) && (all || life_goes_back (entry)))
      done &= run_steps (mirror, entry);
  catalog_foreach (mirror, entry)
    if (life_phase (entry) == LIFE_SAVE)
      done &= save_group (mirror, entry);
  return done;
}

/* ------------------------------------------------------------- the choice */

/* Returns the latest state of ENTRY up to UNTIL, or 0.  The newest state is the
 * last one, because an earlier one may have a wrong date.
 */
static uint64_t
state_until (const struct entry *entry, uint64_t until)
{
  uint64_t found = 0;

  vector_foreach (state, entry->states) {
    uint64_t time = *state;

    found = time <= until && time > found ? time : found;
  }
  return until == UINT64_MAX ? catalog_newest (entry) : found;
}

/* Did the pair have the volume of ENTRY at the time UNTIL? */
static bool
has_existed (const struct entry *entry, uint64_t until)
{
  return state_until (entry, until) != 0 &&
    (entry->deleted == 0 || entry->deleted > until);
}

/* Returns the state whose hold "hold --undo" ends, or 0. */
static uint64_t
held_state (const struct mirror *mirror, const struct entry *entry,
            uint64_t until)
{
  uint64_t found = 0;

  vector_foreach (state, entry->states) {
    uint64_t time = *state;

    if (disk_has (mirror, entry, time, DISK_HELD) &&
        (until == UINT64_MAX || time == state_until (entry, until)))
      found = time;
  }
  return found;
}

/* Finds the volume NAME, or the copy NAME.  A name that several volumes have
 * had selects none of them.
 */
static struct entry *
find_named (const struct mirror *mirror, const char *name, uint64_t until)
{
  entry_list_auto_t found = { .count = 0 };

  catalog_foreach (mirror, entry)
    if ((strcmp (entry->volume, name) == 0 || strcmp (entry->copy, name) == 0 ||
         strcmp (entry->promoted, name) == 0) &&
        state_until (entry, until) != 0)
      vector_add (&found, entry);
  if (found.count == 1)
    return found.at[0];
  if (found.count == 0)
    return fail_with (
      NULL,
      "%s: the mirror has no such restore point of this volume.  See: duetctl "
      "mirror states %s",
      name, mirror->name);
  complain ("%s: several volumes have had this name.  Select one:", name);
  entry_foreach (entry, &found)
    complain ("--volumes=%s: %s, with the newest restore point %s", entry->copy,
              entry_is_promoted (entry) ? "promoted"
                : entry->deleted != 0   ? "deleted"
                                        : "at the source",
              UTC_OF (catalog_newest (entry)));
  return NULL;
}

/* Adds the entries that the command line selects to CHOSEN. */
static bool
choose_entries (const struct mirror *mirror, const char *volumes,
                uint64_t until, struct entry_list *chosen)
{
  AUTO (strings, names) = volumes != NULL ? lists_split (volumes)
                                          : (struct strings){};
  bool found = true;

  vector_foreach (name, names) {
    struct entry *entry = find_named (mirror, *name, until);

    found &= entry != NULL;
    if (entry != NULL)
      vector_add (chosen, entry);
  }
  catalog_foreach (mirror, one)
    if (volumes == NULL && has_existed (one, until))
      vector_add (chosen, one);
    else if (volumes == NULL && state_until (one, until) != 0)
      printf ("%s: left out: deleted; use --volumes=%s\n", one->volume,
              one->copy);
    else if (volumes == NULL)
      printf ("%s: left out: it has no such restore point\n", one->volume);
  if (found && chosen->count == 0)
    return fail_with (
      false,
      "%s: the mirror has no such restore point.  See: duetctl mirror states "
      "%s",
      mirror->name, mirror->name);
  return found;
}

static bool
check_phase (const struct mirror *mirror, const struct entry *entry,
             enum life_command command)
{
  return life_allows (entry, command) ||
    fail_with (false,
               "%s is still on its way back into the mirror.  Fix the error, "
               "and run: duetctl finish %s",
               entry->volume, mirror->name);
}

/* Checks that the name of ENTRY is free, and that its state is whole. */
static bool
check_promotion (const struct mirror *mirror, const struct command_line *line,
                 const struct entry_list *chosen, const struct entry *entry,
                 uint64_t until)
{
  const char *name = entry->volume;
  const struct entry *first = entry_find (chosen, group, entry->group);
  uint64_t time = state_until (entry, until);
  bool is_taken = is_volume (name) ||
    entry_find (chosen, volume, name) != entry;
  bool is_damaged = disk_has (mirror, entry, time, DISK_DAMAGED);
  AUTO (byte_ranges, ranges) = damage_ranges (mirror, entry, time, NULL);
  CLEANUP_FREE char *warning = catalog_warning (mirror, entry);
  const char *state = UTC_OF (time);

  if (first != NULL && state_until (first, until) != time)
    complain (
      "%s: its restore point is from another time than that of %s.  To get one "
      "time, select the earlier restore point with --state.",
      name, first->volume);
  if (is_given (line, OPTION_DRY_RUN))
    printf ("%s: would get the restore point %s\n", name, state);
  if (is_taken)
    complain ("%s: there is another volume of this name.  Rename it, or "
              "select other volumes with --volumes.",
              name);
  if (is_damaged)
    complain ("%s: the restore point %s is damaged%s.%s", name, state,
              damage_text (ranges, SIZE_MAX),
              is_given (line, OPTION_FORCE)
                ? ""
                : "  Select another with --state, or use --force.");
  else if (warning != NULL)
    complain ("%s: %s.", name, warning);
  return !is_taken && (!is_damaged || is_given (line, OPTION_FORCE));
}

/* Records the promotions.  From then on, rounds leave these copies alone. */
static bool
begin_promotions (const struct mirror *mirror, const struct entry_list *chosen,
                  uint64_t until)
{
  bool is_full = disk_make_room (mirror, true);

  /* The rest of a first round is no state, so it gives way. */
  catalog_foreach (mirror, entry)
    if (catalog_newest (entry) == 0 && entry->is_writing && is_full &&
        adopt_states (mirror, entry) && catalog_newest (entry) == 0)
      copy_delete (entry->copy);
  entry_foreach (entry, chosen)
    if (life_apply (entry, LIFE_PROMOTE)) {
      entry->step_state = state_until (entry, until);
      entry->segments.count = 0;
    }
    else if (!is_volume (entry->promoted))
      life_apply (entry, LIFE_REINSTALL);
  return copy_prepare_pair () && promote_save (mirror);
}

static bool
promote_chosen (struct mirror *mirror, const struct command_line *line,
                const struct entry_list *chosen, uint64_t until)
{
  const char *path = mirror_path (mirror->name, RECOVERED);
  bool done = true;

  entry_foreach (entry, chosen)
    if (!check_phase (mirror, entry, LIFE_PROMOTE))
      done = false;
    else if (life_changes (entry, LIFE_PROMOTE))
      done &= check_promotion (mirror, line, chosen, entry, until);
    else if (life_phase (entry) == LIFE_PROMOTED)
      printf (
        "%s: promoted already.  For another restore point, first use --undo.\n",
        entry->promoted);
  if (!done || is_given (line, OPTION_DRY_RUN))
    return done;
  if (!begin_promotions (mirror, chosen, until))
    return false;
  catalog_foreach (mirror, entry)
    if (life_allows (entry, LIFE_STEP) && !life_goes_back (entry))
      done &= run_steps (mirror, entry);
  if (done && files_exists (path))
    printf ("The configurations of the guests are in %s.\n", path);
  return done;
}

static bool
hold_chosen (struct mirror *mirror, const struct command_line *line,
             const struct entry_list *chosen, uint64_t until)
{
  bool holds = !is_given (line, OPTION_UNDO);

  entry_foreach (entry, chosen) {
    uint64_t time = holds ? state_until (entry, until)
                          : held_state (mirror, entry, until);

    if (time == 0) {
      printf ("%s: no such restore point is held\n", entry->volume);
      continue;
    }
    if (!disk_write (mirror, entry, time, DISK_HELD,
                     holds ? disk_mark : NO_STRUCT))
      return false;
    entry->expires_run_s = 0;
    printf ("%s: the restore point %s %s\n", entry->volume, UTC_OF (time),
            holds ? "is held" : "can expire again");
  }
  return catalog_save (mirror);
}

/* Checks that the undo is possible, and adds the line that reports it. */
static bool
check_undo (const struct entry *entry, struct strings *lines)
{
  const char *name = entry->promoted;
  const char *state = UTC_OF (entry->step_state);

  if (is_volume (name) &&
      (!mirror_check_idle (name, mirror_via ()) || !copy_check_peer (name)))
    return false;
  if (entry->is_returning)
    complain (
      "%s: its return is unfinished.  After the undo, duetctl list at the "
      "source shows how to go back to the old content.",
      name);
  uint64_t bytes = mirror_changed_bytes (catalog_local_name (entry), state,
                                         UINT64_MAX);

  lists_add_text (
    lines,
    "%s: a part of the mirror again; %s that were written after the restore "
    "point %s are discarded",
    name,
    bytes != UINT64_MAX ? files_text ("up to %s", SIZE_OF (bytes))
                        : "all bytes",
    state);
  return true;
}

/* The next round compares all data, and overwrites what was written here.  If
 * one volume is refused, all stay promoted.
 */
static bool
undo_chosen (const struct mirror *mirror, const struct entry_list *chosen)
{
  AUTO (strings, lines) = {};
  bool done = true;

  entry_foreach (entry, chosen)
    done &= check_phase (mirror, entry, LIFE_UNDO) &&
      (!life_changes (entry, LIFE_UNDO) || check_undo (entry, &lines));
  if (!done)
    return false;
  disk_make_room (mirror, true);
  entry_foreach (entry, chosen)
    life_apply (entry, LIFE_UNDO);
  if (!promote_finish (mirror, false))
    return false;
  vector_foreach (text, lines)
    puts (*text);
  return true;
}

/* Reads the name of a state, or a local time such as "2026-03-01 12:00".
 * Returns 0 after printing an error.
 */
static uint64_t
read_time (const char *text)
{
  struct tm local = { .tm_sec = 59, .tm_isdst = -1 };
  const char *end = strptime (text, "%Y-%m-%d %H:%M", &local);

  if (format_read_utc (text) != 0)
    return format_read_utc (text);
  if (end != NULL && *end == '\0' && mktime (&local) > 0)
    return (uint64_t) mktime (&local);
  return fail_with (
    0,
    "--state=%s: give the name of a restore point, or a local time such as "
    "'2026-03-01 12:00'.",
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
  entry_list_auto_t chosen = { .count = 0 };

  if (until == 0)
    return EXIT_USAGE;
  if (!mirror_open_catalog (&mirror, line->words[0]) ||
      !(is_given (line, OPTION_DRY_RUN) ? adopt_for_reading (&mirror, false)
                                        : adopt_lock (&mirror, true)))
    return EXIT_REFUSED;
  /* A volume whose steps fail is refused below.  The others can continue. */
  if (mirror.lock != NULL)
    promote_finish (&mirror, false);
  if (undoes && volumes == NULL)
    return undo_chosen (&mirror, catalog_entries (&mirror)) ? EXIT_OK
                                                            : EXIT_REFUSED;
  return choose_entries (&mirror, volumes, until, &chosen) &&
      (undoes    ? undo_chosen (&mirror, &chosen)
         : holds ? hold_chosen (&mirror, line, &chosen, until)
                 : promote_chosen (&mirror, line, &chosen, until))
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

int
mirror_finish_promote (const char *name)
{
  mirror_auto_t mirror = { .name = NULL };
  bool done = mirror_open_catalog (&mirror, name) &&
    adopt_lock (&mirror, true) && promote_finish (&mirror, true) &&
    promote_save (&mirror);

  return done ? EXIT_OK : EXIT_REFUSED;
}
