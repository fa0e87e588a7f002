/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * outcome.h: the JSON of a command that changes something.  It has the key
 * "changed", which is true unless the command knows better.
 */
#ifndef DUET_DUETCTL_OUTCOME_H
#define DUET_DUETCTL_OUTCOME_H

/* A command, or one part of it, says whether it has changed anything.  One part
 * with a change is enough.
 */
void outcome_note (bool has_changed);

/* From now on, all text goes to the standard error.  outcome_end prints the
 * JSON if the command has an answer, or has succeeded.
 */
void outcome_begin (void);
void outcome_end (int status);
/* Undoes outcome_begin, because another host prints the JSON.  Returns false if
 * there is nothing to undo.
 */
bool outcome_cancel (void);
/* Keeps the TEXT of an answer for outcome_end, or else returns false. */
bool outcome_keep (const char *text);

#endif /* DUET_DUETCTL_OUTCOME_H */
