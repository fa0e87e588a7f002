/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * life.h: the life of a mirrored volume, as one table of phases and commands.
 * These functions read no clock and no file.  ENTRY is a part of the catalog.
 */
#ifndef DUET_DUETCTL_LIFE_H
#define DUET_DUETCTL_LIFE_H

struct entry;

/* Each phase after LIFE_PROMOTED names a step that promote.c must run next.  A
 * step can be repeated, so the catalog records it first.
 */
enum life_phase {
  LIFE_REFUSED, /* only a result: the command is not possible in this phase */
  LIFE_MIRRORED,
  LIFE_DELETED,
  LIFE_PROMOTED,
  /* A promotion. */
  LIFE_ROLLBACK, /* to the state "step_state" */
  LIFE_RENAME,
  LIFE_ORDINARY, /* configure it for clients */
  /* A return. */
  LIFE_COPY, /* configure it as a copy, which ends all writes */
  LIFE_RENAME_BACK,
  LIFE_SAVE, /* its content becomes a state */
  /* promote --undo, which is the only way back without LIFE_SAVE. */
  LIFE_UNDO_ROLLBACK, /* abort the rollback */
  LIFE_UNDO_RENAME,   /* finish the rename */
  LIFE_UNDO_COPY,
  LIFE_UNDO_RENAME_BACK,
  LIFE_PHASES
};

/* "hold", "states" and the checksums work in all phases, and change none. */
enum life_command {
  LIFE_ROUND,    /* a round overwrites the copy */
  LIFE_EXPIRE,   /* retention deletes the copy */
  LIFE_LISTED,   /* the pair has the volume */
  LIFE_UNLISTED, /* the pair does not have it */
  LIFE_PROMOTE,
  LIFE_REINSTALL, /* promote, on a machine that lacks its configuration */
  LIFE_UNDO,
  LIFE_RETURN, /* the pair has received its final content */
  LIFE_STEP,   /* the step of this phase has succeeded */
  LIFE_COMMANDS
};

enum life_phase life_phase (const struct entry *entry);
/* Returns the phase after COMMAND, or LIFE_REFUSED. */
enum life_phase life_next (enum life_phase phase, enum life_command command);
/* Records the next phase in ENTRY.  Returns true if it is another phase.  After
 * LIFE_UNLISTED, the caller sets "deleted" to the time.
 */
bool life_apply (struct entry *entry, enum life_command command);

/* Records that only the states count, and not the copy's present content. */
void life_forget_content (struct entry *entry);

#define life_allows(entry, command) \
  (life_next (life_phase (entry), command) != LIFE_REFUSED)
#define life_changes(entry, command) \
  (life_allows (entry, command) &&   \
   life_next (life_phase (entry), command) != life_phase (entry))
#define life_goes_back(entry) (life_phase (entry) >= LIFE_COPY)

#endif /* DUET_DUETCTL_LIFE_H */
