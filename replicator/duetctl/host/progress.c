/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * progress.c: shows the progress of the nodes in one line of a terminal, while
 * a command waits for them.  Ctrl-C ends the command, and the nodes continue.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "duetctl/output/waiting.h"
#include "host.h"

enum {
  FOLLOW_MS = 300,
  SPEED_MS = 5000, /* interval over which the speed is measured */
  /* Stop showing the progress when the link has been down for this long. */
  TIMEOUT_MS = 5000
};

static volatile sig_atomic_t interrupted;

static void
on_interrupt (int signal)
{
  (void) signal;
  interrupted = 1;
}

void
progress_watch_interrupt (void)
{
  struct sigaction action = { .sa_handler = on_interrupt };

  if (terminal_is_used ())
    sigaction (SIGINT, &action, NULL);
}

void
progress_check_interrupt (const char *message)
{
  if (!interrupted)
    return;
  terminal_clear_line ();
  complain ("%s", message);
  signal (SIGINT, SIG_DFL);
  raise (SIGINT);
}

uint64_t
progress_left_s (const struct progress *progress)
{
  return progress->speed > 0 ? progress->left_bytes / progress->speed : 0;
}

static void
note_share (const char *name, uint64_t done, uint64_t total)
{
  waiting_set_detail ("%s, %s of %s", name, SIZE_OF (done), SIZE_OF (total));
}

void
progress_note_waiting (const struct node_status *status)
{
  uint64_t done, total;

  if (node_status_resync (status, &done, &total))
    note_share ("resync", done, total);
  else
    waiting_set_detail ("the node %s%s", status->exists ? "is " : "",
                        status->exists ? format_or_dash (status->state_name)
                                       : "does not answer");
}

void
progress_show (struct progress *progress, const char *name)
{
  uint64_t total = progress->total_bytes, left = progress->left_bytes;
  uint64_t done = total > left ? total - left : 0, now_ms = clock_ms ();
  char rest[SIZE_TEXT], size[SIZE_TEXT];

  if (progress->since_ms == 0 || done < progress->from_bytes)
    *progress = (struct progress){ total, left, now_ms, done, 0 };
  if (now_ms >= progress->since_ms + SPEED_MS) {
    progress->speed = (done - progress->from_bytes) * 1000 /
      (now_ms - progress->since_ms);
    progress->since_ms = now_ms;
    progress->from_bytes = done;
  }
  note_share (name, done, total);
  terminal_clear_line ();
  if (!terminal_is_used ())
    return;
  terminal_show_bar (stdout, name, done, total);
  printf ("of %s", format_size (total, size));
  if (progress->speed > 0)
    printf (", %s left", format_clock (progress_left_s (progress), rest));
  fflush (stdout);
}

void
progress_show_waiting (struct progress *progress,
                       const struct node_status *status)
{
  uint64_t done;

  if (node_status_resync (status, &done, &progress->total_bytes)) {
    progress->left_bytes = progress->total_bytes - done;
    progress_show (progress, "resync");
    return;
  }
  *progress = (struct progress){ .since_ms = 0 };
  progress_note_waiting (status);
  terminal_clear_line ();
  if (terminal_is_used () && status->exists)
    printf ("%s: %.60s", format_or_dash (status->state_name),
            format_or_dash (status->reason_text));
  fflush (stdout);
}

void
progress_follow_resync (const char *path)
{
  struct progress progress = { .since_ms = 0 };
  uint64_t linked_ms = clock_ms ();
  bool over = !terminal_is_used ();

  progress_watch_interrupt ();
  while (!over) {
    AUTO (node_status, status) = ask_status_quietly (path);

    progress_show_waiting (&progress, &status);
    if (status.state.is_connected)
      linked_ms = clock_ms ();
    over = status.state.is_in_sync || clock_ms () > linked_ms + TIMEOUT_MS;
    if (over) {
      terminal_clear_line ();
      printf ("%s\n",
              status.state.is_in_sync
                ? "both copies are the same"
                : ADVICE_FOR (
                    "the resync waits for the peer: see duetctl status VOLUME",
                    complain_volume ()));
    }
    progress_check_interrupt (
      ADVICE_FOR ("the nodes continue in the background: duetctl status VOLUME "
                  "shows the progress.",
                  complain_volume ()));
    if (!over)
      run_sleep_ms (FOLLOW_MS);
  }
}
