/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * life.c: the transitions between the phases of a mirrored volume.  An entry
 * has its phase in the fields "deleted", "promoted" and "step".  If a deleted
 * volume is promoted, it keeps the time of its deletion.  So an undo takes it
 * back to LIFE_DELETED.
 */
#include "entry.h"

enum { SAME = LIFE_PHASES };

#define ANY       [LIFE_LISTED] = SAME, [LIFE_UNLISTED] = SAME
#define PROMOTING ANY, [LIFE_PROMOTE] = SAME, [LIFE_REINSTALL] = SAME
#define RETURNING ANY, [LIFE_RETURN] = SAME
#define UNDOING   RETURNING, [LIFE_UNDO] = SAME
#define IS_COPY                                                                \
  [LIFE_PROMOTE] = LIFE_ROLLBACK, [LIFE_REINSTALL] = SAME, [LIFE_UNDO] = SAME, \
  [LIFE_RETURN] = SAME

/* A phase refuses each command that its row does not name. */
/* clang-format off */
static const unsigned char table[LIFE_PHASES][LIFE_COMMANDS] = {
  [LIFE_MIRRORED] = { IS_COPY, [LIFE_ROUND] = SAME,
    [LIFE_LISTED] = SAME, [LIFE_UNLISTED] = LIFE_DELETED },
  [LIFE_DELETED] = { IS_COPY, [LIFE_EXPIRE] = SAME,
    [LIFE_LISTED] = LIFE_MIRRORED, [LIFE_UNLISTED] = SAME },
  [LIFE_PROMOTED] = { ANY, [LIFE_PROMOTE] = SAME,
    [LIFE_REINSTALL] = LIFE_ORDINARY, [LIFE_UNDO] = LIFE_UNDO_COPY,
    [LIFE_RETURN] = LIFE_COPY },

  [LIFE_ROLLBACK] = { PROMOTING,
    [LIFE_STEP] = LIFE_RENAME, [LIFE_UNDO] = LIFE_UNDO_ROLLBACK },
  [LIFE_RENAME] = { PROMOTING,
    [LIFE_STEP] = LIFE_ORDINARY, [LIFE_UNDO] = LIFE_UNDO_RENAME },
  [LIFE_ORDINARY] = { PROMOTING,
    [LIFE_STEP] = LIFE_PROMOTED, [LIFE_UNDO] = LIFE_UNDO_COPY },

  [LIFE_COPY] = { RETURNING, [LIFE_STEP] = LIFE_RENAME_BACK },
  [LIFE_RENAME_BACK] = { RETURNING, [LIFE_STEP] = LIFE_SAVE },
  [LIFE_SAVE] = { RETURNING, [LIFE_STEP] = LIFE_MIRRORED },

  [LIFE_UNDO_ROLLBACK] = { UNDOING, [LIFE_STEP] = LIFE_MIRRORED },
  [LIFE_UNDO_RENAME] = { UNDOING, [LIFE_STEP] = LIFE_UNDO_COPY },
  [LIFE_UNDO_COPY] = { UNDOING, [LIFE_STEP] = LIFE_UNDO_RENAME_BACK },
  [LIFE_UNDO_RENAME_BACK] = { UNDOING, [LIFE_STEP] = LIFE_MIRRORED },
};
/* clang-format on */

/* The catalog stores these names.  Another phase has no step. */
static const char step_names[LIFE_PHASES][16] = {
  [LIFE_ROLLBACK] = "rollback",       [LIFE_RENAME] = "rename",
  [LIFE_ORDINARY] = "ordinary",       [LIFE_COPY] = "copy",
  [LIFE_RENAME_BACK] = "rename-back", [LIFE_SAVE] = "save",
  [LIFE_UNDO_ROLLBACK] = "abort",     [LIFE_UNDO_RENAME] = "abort-rename",
  [LIFE_UNDO_COPY] = "undo",          [LIFE_UNDO_RENAME_BACK] = "undo-rename",
};

enum life_phase
life_phase (const struct entry *entry)
{
  if (!entry_is_promoted (entry))
    return entry->deleted != 0 ? LIFE_DELETED : LIFE_MIRRORED;
  for (enum life_phase step = LIFE_ROLLBACK; step < LIFE_PHASES; step++)
    if (strcmp (entry->step, step_names[step]) == 0)
      return step;
  return LIFE_PROMOTED;
}

enum life_phase
life_next (enum life_phase phase, enum life_command command)
{
  return table[phase][command] == SAME
    ? phase
    : (enum life_phase) table[phase][command];
}

void
life_forget_content (struct entry *entry)
{
  entry->is_writing = entry->compares = entry->saves_returns = true;
}

bool
life_apply (struct entry *entry, enum life_command command)
{
  enum life_phase next = life_next (life_phase (entry), command);
  bool changes = life_changes (entry, command);

  if (command == LIFE_LISTED || (changes && command == LIFE_RETURN))
    entry->deleted = entry->deleted_run_s = entry->expires_run_s = 0;
  if (!changes)
    return false;
  memcpy (entry->step, step_names[next], sizeof step_names[next]);
  entry->is_written = entry->is_returning = false;
  if (next == LIFE_DELETED)
    entry->deleted = 1;
  else if (next == LIFE_ROLLBACK)
    memcpy (entry->promoted, entry->volume, sizeof entry->promoted);
  else if (next == LIFE_MIRRORED && entry_is_promoted (entry)) {
    entry->promoted[0] = '\0';
    entry->step_state = entry->took_s = 0;
    entry->has_duration = false;
    life_forget_content (entry);
  }
  return true;
}
