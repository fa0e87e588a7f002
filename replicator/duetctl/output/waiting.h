/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * waiting.h: after five seconds of silence, a line on stderr names the step
 * that the command is in, wherever that step blocks.
 */
#ifndef DUET_DUETCTL_WAITING_H
#define DUET_DUETCTL_WAITING_H

/* The lines appear from now on.  duetctl.c decides for which commands. */
void waiting_begin (void);
/* Names the present step, for example "reading the record". */
void waiting_set_step (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));
/* Adds what a poll has just found to the step.  It expires unless repeated. */
void waiting_set_detail (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));
/* The user has just seen other output. */
void waiting_note_output (void);
/* No line appears during a question, or while another program shows a bar. */
void waiting_hush (bool on);

/* Lets each question to the user call PREPARE first, which may be NULL.  This
 * is in terminal.c.
 */
void terminal_before_question (void (*prepare) (void *), void *argument);

#endif /* DUET_DUETCTL_WAITING_H */
