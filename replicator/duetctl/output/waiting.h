/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * waiting.h: shows the step that a long command is in.  So the command never
 * waits in silence, wherever that step blocks.
 */
#ifndef DUET_DUETCTL_WAITING_H
#define DUET_DUETCTL_WAITING_H

/* While ON is true, a line on stderr names the present step at intervals. */
void waiting_show (bool on);
/* Names the present step, for example "reading the record". */
void waiting_set_step (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));

/* Lets each question to the user call PREPARE first, which may be NULL.  This
 * is in terminal.c.
 */
void terminal_before_question (void (*prepare) (void *), void *argument);

#endif /* DUET_DUETCTL_WAITING_H */
