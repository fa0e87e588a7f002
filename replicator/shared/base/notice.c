/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * notice.c: writes lines to the log.  The functions block only as long as
 * writing a line takes.
 *
 * In a node, nbdkit writes errors and debug messages.  nbdkit has no log
 * level between these two, so notices are written here.  The program duetproxy
 * has no nbdkit.  There, nbdkit's symbols are NULL, because they are weak, and
 * all lines are written here.
 */
#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <syslog.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "clock.h"
#include "limiter.h"
#include "notice.h"

#pragma weak nbdkit_error
#pragma weak nbdkit_vdebug

enum { LINE = 2048, MORE = 64 };

static pid_t before_fork;
static bool is_verbose;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct limiter limiter; /* protected by LOCK */

/* Applies the rate limit.  Returns false if LINE must be left out.  Otherwise
 * sets MORE to a suffix with the number of lines that were left out, or to "".
 */
static bool
apply_rate_limit (const char *line, char more[MORE])
{
  uint32_t left_out;
  bool allowed;

  pthread_mutex_lock (&lock);
  allowed = limiter_admit (&limiter, line, clock_ms (), &left_out);
  pthread_mutex_unlock (&lock);
  more[0] = '\0';
  if (left_out > 0)
    snprintf (more, MORE, " (and %u more like this one)", left_out);
  return allowed;
}

/* Is standard error useful?  In the background it is /dev/null, unless the
 * process is verbose.
 */
static bool
has_stderr (void)
{
  struct stat st;

  if (getpid () == before_fork)
    return true;
  return fstat (STDERR_FILENO, &st) == 0 &&
    !(S_ISCHR (st.st_mode) && major (st.st_rdev) == 1 &&
      minor (st.st_rdev) == 3);
}

static void
write_line (int priority, const char *who, const char *line, const char *more)
{
  if (has_stderr ())
    fprintf (stderr, "%s: %s%s\n", who, line, more);
  else
    syslog (LOG_DAEMON | priority, "%s: %s%s", who, line, more);
}

void
notice_before_fork (void)
{
  before_fork = getpid ();
}

void
notice_set_verbose (void)
{
  is_verbose = true;
}

void
notice (const char *who, const char *line)
{
  char more[MORE];

  notice_debug ("%s", line);
  if (apply_rate_limit (line, more))
    write_line (LOG_NOTICE, who, line, more);
}

void
notice_error (const char *format, ...)
{
  char line[LINE], more[MORE];
  int saved = errno;
  va_list arguments;

  va_start (arguments, format);
  vsnprintf (line, sizeof line, format, arguments);
  va_end (arguments);
  if (!apply_rate_limit (line, more))
    ;
  else if (nbdkit_error != NULL)
    nbdkit_error ("%s%s", line, more);
  else
    write_line (LOG_ERR, "duetproxy: error", line, more);
  errno = saved;
}

void
notice_debug (const char *format, ...)
{
  char line[LINE];
  va_list arguments;

  va_start (arguments, format);
  if (nbdkit_vdebug != NULL)
    nbdkit_vdebug (format, arguments);
  else if (is_verbose) {
    vsnprintf (line, sizeof line, format, arguments);
    write_line (LOG_DEBUG, "duetproxy: debug", line, "");
  }
  va_end (arguments);
}
