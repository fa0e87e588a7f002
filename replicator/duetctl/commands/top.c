/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * top.c: "duetctl top" shows the load until the user ends it.  Without a
 * terminal, it prints one sample.
 */
#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>

#include "base/clock.h"
#include "duetctl/commands.h"
#include "duetctl/load/load.h"
#include "duetctl/commands/answers.h"
#include "health/world-file.h"

enum { GUESTS_MS = 30000 }; /* Proxmox VE's files are slow to read */

struct top {
  struct load_hosts hosts;
  struct guest_disks users;
  struct pairs names; /* of the guests */
  uint64_t guests_ms;
};

static void
add_guests (struct top *top, struct load_volumes volumes)
{
  if (top->guests_ms == 0 || clock_ms () >= top->guests_ms + GUESTS_MS) {
    guest_disks_clear (&top->users);
    pairs_clear (&top->names);
    top->users = guests_read ();
    top->names = guests_read_names ();
    top->guests_ms = clock_ms ();
  }
  vector_foreach (volume, volumes) {
    unsigned id = guests_user_of (top->users, volume->name);
    const char *name = lists_get (top->names, files_text ("%u", id));

    volume->guest = (struct load_user){ name != NULL, id, name };
  }
}

static bool
has_arrivals (const struct load_samples *samples)
{
  for (size_t i = 0; i < samples->count; i++)
    vector_foreach (arrival, samples->list[i].arrivals)
      if (arrival->rate != 0)
        return true;
  return false;
}

/* The result is valid until the next call. */
static struct load
measure (struct top *top)
{
  const struct load_samples *samples = load_hosts_sample (&top->hosts);
  AUTO (saved_view, view) = {};

  if (has_arrivals (samples))
    world_file_load (WORLD_CLUSTER, AS (saved_view, &view));
  struct load load = load_combine (samples, view.jobs);

  add_guests (top, load.volumes);
  return load;
}

/* Waits for the next sample.  Returns false if the user ends the command. */
static bool
await_next (bool has_keyboard)
{
  uint64_t until_ms = clock_ms () + LOAD_INTERVAL_MS, now_ms;
  char key;

  while (!run_was_interrupted () && (now_ms = clock_ms ()) < until_ms) {
    struct pollfd keyboard = { .fd = has_keyboard ? STDIN_FILENO : -1,
                               .events = POLLIN };

    if (poll (&keyboard, 1, (int) (until_ms - now_ms)) == 1 &&
        (read (STDIN_FILENO, &key, 1) != 1 || key == 'q'))
      return false;
  }
  return !run_was_interrupted ();
}

static void
refresh_until_end (struct top *top)
{
  struct termios before, keys;
  bool has_keyboard = tcgetattr (STDIN_FILENO, &before) == 0;

  run_catch_signals ();
  if (has_keyboard) {
    keys = before;
    keys.c_lflag &= ~(tcflag_t) (ICANON | ECHO);
    keys.c_cc[VMIN] = 1;
    tcsetattr (STDIN_FILENO, TCSANOW, &keys);
  }
  while (await_next (has_keyboard)) {
    CLEANUP_LOAD struct load load = measure (top);
    struct winsize size = { .ws_row = 0 };

    ioctl (STDOUT_FILENO, TIOCGWINSZ, &size);
    printf ("\033[H\033[J");
    load_show (&load, size.ws_row, size.ws_col);
    fflush (stdout);
  }
  if (has_keyboard)
    tcsetattr (STDIN_FILENO, TCSANOW, &before);
}

int
answer_load (struct request *)
{
  struct load_sampler sampler = { .last_us = 0 };

  while (getchar () == '\n' && !ferror (stdout)) {
    CLEANUP_FREE char *line = schema_dump (
      AS (load_sample, load_sample (&sampler)));

    puts (line);
    fflush (stdout);
  }
  load_sample_clear (&sampler.last);
  return EXIT_OK;
}

int
run_top (const struct command_line *line)
{
  struct top top = {};

  if (!load_hosts_open (&top.hosts, line->peer_via))
    return EXIT_REFUSED;
  load_hosts_sample (&top.hosts);
  if (terminal_is_used () && !is_given (line, OPTION_JSON))
    refresh_until_end (&top);
  else {
    await_next (false);
    CLEANUP_LOAD struct load load = measure (&top);

    if (is_given (line, OPTION_JSON))
      terminal_show_json (AS (load, &load));
    else
      load_show (&load, 0, 0);
  }
  load_hosts_close (&top.hosts);
  guest_disks_clear (&top.users);
  pairs_clear (&top.names);
  return EXIT_OK;
}
