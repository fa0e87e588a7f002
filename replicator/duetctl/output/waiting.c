/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * waiting.c: a thread that prints the present step of a command.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/textfile.h"
#include "waiting.h"

enum { SILENCE_MS = 5000, DETAIL_MS = 3000, STEP_TEXT = 200 };

struct note {
  char text[STEP_TEXT];
  uint64_t since_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct note step, detail;
/* A child process changes these too, and may have inherited a held lock. */
static _Atomic uint64_t output_ms;
static _Atomic bool is_hushed;

/* ssh asks for passwords at the terminal.  While it waits there, Linux refuses
 * each other read that must not block, even one of no bytes.
 */
static bool
is_terminal_read (void)
{
  int terminal = open ("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

  if (terminal == -1)
    return false;
  bool is_read = read (terminal, (char[1]){}, 0) == -1 && errno == EAGAIN;

  close (terminal);
  return is_read;
}

/* Does not use stdio's streams, because the main thread may fork. */
static bool
print_step (void)
{
  char line[3 * STEP_TEXT];

  pthread_mutex_lock (&lock);
  uint64_t now_ms = clock_ms ();
  bool has_detail = detail.text[0] != '\0' &&
    now_ms - detail.since_ms < DETAIL_MS;
  int length = snprintf (line, sizeof line, "%s  still %s%s%s (%u s)\n",
                         isatty (STDERR_FILENO) != 0 ? "\r\033[K" : "",
                         step.text, has_detail ? ": " : "",
                         has_detail ? detail.text : "",
                         (unsigned) ((now_ms - step.since_ms) / 1000));

  pthread_mutex_unlock (&lock);
  return write (STDERR_FILENO, line, (size_t) length) != -1;
}

/* A sleep can end early, so the times come from the clock. */
static void *
watch_step (void *unused)
{
  for (;;) {
    uint64_t due_ms = output_ms + SILENCE_MS, now_ms = clock_ms ();

    if (now_ms < due_ms)
      poll (NULL, 0, (int) (due_ms - now_ms));
    else if (is_hushed || is_terminal_read () || print_step ())
      output_ms = now_ms;
    else
      return unused;
  }
}

/* The main thread keeps getting all signals. */
void
waiting_begin (void)
{
  sigset_t all, before;
  pthread_t thread;

  waiting_set_step ("working");
  waiting_note_output ();
  sigfillset (&all);
  pthread_sigmask (SIG_SETMASK, &all, &before);
  if (pthread_create (&thread, NULL, watch_step, NULL) == 0)
    pthread_detach (thread);
  pthread_sigmask (SIG_SETMASK, &before, NULL);
}

static void __attribute__ ((format (printf, 2, 0)))
write_note (struct note *note, const char *format, va_list arguments)
{
  pthread_mutex_lock (&lock);
  detail.text[0] = '\0';
  vsnprintf (note->text, sizeof note->text, format, arguments);
  textfile_make_printable (note->text);
  note->since_ms = clock_ms ();
  pthread_mutex_unlock (&lock);
}

void
waiting_set_step (const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  write_note (&step, format, arguments);
  va_end (arguments);
}

void
waiting_set_detail (const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  write_note (&detail, format, arguments);
  va_end (arguments);
}

void
waiting_note_output (void)
{
  output_ms = clock_ms ();
}

void
waiting_hush (bool on)
{
  waiting_note_output ();
  is_hushed = on;
}
