/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * notice.h: lines for the log of a node and of duetproxy.  Any thread may
 * call these functions.
 *
 * A line that is repeated very often is left out (limiter.h), so that clients
 * and the peer cannot fill the disk with the log.
 */
#ifndef DUET_NOTICE_H
#define DUET_NOTICE_H

/* Call this before the process can go into the background. */
void notice_before_fork (void);

/* Reports a status change that is not an error.  The line begins with WHO. */
void notice (const char *who, const char *line);

void notice_error (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));

/* Writes the line only if the user wants more output (-v). */
void notice_debug (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));
/* Enables notice_debug in the program duetproxy.  In a node, nbdkit's option
 * -v does that.
 */
void notice_set_verbose (void);

#endif /* DUET_NOTICE_H */
