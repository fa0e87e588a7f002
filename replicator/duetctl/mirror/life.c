/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * life.c: the transitions between the phases of a mirrored volume.  The catalog
 * stores a phase in the keys "deleted", "promoted" and "step".  If a volume
 * with the key "deleted" is promoted, it keeps that key.  So an undo takes it
 * back to LIFE_DELETED.
 */
#include "life.h"

enum { SAME = LIFE_PHASES };

#define ANY       [LIFE_LISTED] = SAME, [LIFE_UNLISTED] = SAME
#define PROMOTING ANY, [LIFE_PROMOTE] = SAME, [LIFE_REINSTALL] = SAME
#define RETURNING ANY, [LIFE_RETURN] = SAME
#define UNDOING   RETURNING, [LIFE_UNDO] = SAME
#define IS_COPY                                                                \
  [LIFE_PROMOTE] = LIFE_ROLLBACK, [LIFE_REINSTALL] = SAME, [LIFE_UNDO] = SAME, \
  [LIFE_RETURN] = SAME, [LIFE_RESCUE] = LIFE_SAVE

/* A phase refuses each command that its row does not name. */
/* clang-format off */
static const struct {
  const char *step;
  unsigned char next[LIFE_COMMANDS];
} table[LIFE_PHASES] = {
  [LIFE_MIRRORED] = { NULL, { IS_COPY, [LIFE_ROUND] = SAME,
    [LIFE_LISTED] = SAME, [LIFE_UNLISTED] = LIFE_DELETED } },
  [LIFE_DELETED] = { NULL, { IS_COPY, [LIFE_EXPIRE] = SAME,
    [LIFE_LISTED] = LIFE_MIRRORED, [LIFE_UNLISTED] = SAME } },
  [LIFE_PROMOTED] = { NULL, { ANY, [LIFE_PROMOTE] = SAME,
    [LIFE_REINSTALL] = LIFE_ORDINARY, [LIFE_UNDO] = LIFE_UNDO_COPY,
    [LIFE_RETURN] = LIFE_COPY } },

  [LIFE_ROLLBACK] = { "rollback", { PROMOTING,
    [LIFE_STEP] = LIFE_RENAME, [LIFE_UNDO] = LIFE_UNDO_ROLLBACK } },
  [LIFE_RENAME] = { "rename", { PROMOTING,
    [LIFE_STEP] = LIFE_ORDINARY, [LIFE_UNDO] = LIFE_UNDO_RENAME } },
  [LIFE_ORDINARY] = { "ordinary", { PROMOTING,
    [LIFE_STEP] = LIFE_PROMOTED, [LIFE_UNDO] = LIFE_UNDO_COPY } },

  [LIFE_COPY] = { "copy", { RETURNING, [LIFE_STEP] = LIFE_RENAME_BACK } },
  [LIFE_RENAME_BACK] = { "rename-back", { RETURNING,
    [LIFE_STEP] = LIFE_SAVE } },
  [LIFE_SAVE] = { "save", { RETURNING, [LIFE_STEP] = LIFE_MIRRORED } },

  [LIFE_UNDO_ROLLBACK] = { "abort", { UNDOING, [LIFE_STEP] = LIFE_MIRRORED } },
  [LIFE_UNDO_RENAME] = { "abort-rename", { UNDOING,
    [LIFE_STEP] = LIFE_UNDO_COPY } },
  [LIFE_UNDO_COPY] = { "undo", { UNDOING,
    [LIFE_STEP] = LIFE_UNDO_RENAME_BACK } },
  [LIFE_UNDO_RENAME_BACK] = { "undo-rename", { UNDOING,
    [LIFE_STEP] = LIFE_MIRRORED } },
};
/* clang-format on */

enum life_phase
life_phase (const json_t *entry)
{
  if (!has_key (entry, "promoted"))
    return has_key (entry, "deleted") ? LIFE_DELETED : LIFE_MIRRORED;
  for (enum life_phase phase = LIFE_ROLLBACK; phase < LIFE_PHASES; phase++)
    if (text_is (entry, "step", table[phase].step))
      return phase;
  return LIFE_PROMOTED;
}

enum life_phase
life_next (enum life_phase phase, enum life_command command)
{
  return table[phase].next[command] == SAME
    ? phase
    : (enum life_phase) table[phase].next[command];
}

void
life_forget_content (json_t *entry)
{
  json_object_set_new (entry, "writing", json_true ());
  json_object_set_new (entry, "compares", json_true ());
  json_object_set_new (entry, "saves_returns", json_true ());
}

/* Each return deletes "took_s" and the segments.  An earlier release never sets
 * "saves_returns", but it can leave the other keys of life_forget_content.
 */
bool
life_needs_rescue (const json_t *entry)
{
  return life_allows (entry, LIFE_RESCUE) && !has_key (entry, "took_s") &&
    json_array_size (json_object_get (entry, "states")) > 0 &&
    json_array_size (json_object_get (entry, "segments")) == 0 &&
    !is_true (entry, "saves_returns");
}

bool
life_apply (json_t *entry, enum life_command command)
{
  enum life_phase next = life_next (life_phase (entry), command);
  bool changes = life_changes (entry, command);

  if (command == LIFE_LISTED || (changes && command == LIFE_RETURN)) {
    json_object_del (entry, "deleted");
    json_object_del (entry, "deleted_run_s");
    json_object_del (entry, "expires_run_s");
  }
  if (!changes)
    return false;
  json_object_del (entry, "step");
  json_object_del (entry, "written");
  json_object_del (entry, "returning");
  if (table[next].step != NULL)
    json_object_set_new (entry, "step", json_string (table[next].step));
  if (next == LIFE_DELETED)
    json_object_set_new (entry, "deleted", json_integer (1));
  else if (next == LIFE_ROLLBACK || command == LIFE_RESCUE)
    json_object_set (entry, "promoted", json_object_get (entry, "volume"));
  else if (next == LIFE_MIRRORED && json_object_del (entry, "promoted") == 0) {
    json_object_del (entry, "step_state");
    json_object_del (entry, "took_s");
    life_forget_content (entry);
  }
  return true;
}
