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
#include "health/world-file.h"
#include "duetctl/load/load.h"

enum { GUESTS_MS = 30000 }; /* Proxmox VE's files are slow to read */

struct top {
  struct load_hosts hosts;
  json_t *users, *names; /* from guests_read and guests_read_names */
  uint64_t guests_ms;
};

static void
add_guests (struct top *top, const json_t *volumes)
{
  if (top->users == NULL || clock_ms () >= top->guests_ms + GUESTS_MS) {
    json_decref (top->users);
    json_decref (top->names);
    top->users = guests_read ();
    top->names = guests_read_names ();
    top->guests_ms = clock_ms ();
  }
  list_foreach (volume, volumes) {
    unsigned id = guests_user_of (top->users, text_at (volume, "volume"));
    json_t *name = json_object_get (top->names, files_text ("%u", id));

    json_object_set_new (
      volume, "guest",
      name != NULL ? json_pack ("{s:i, s:O}", "id", (int) id, "name", name)
                   : json_null ());
  }
}

static bool
has_arrivals (json_t *samples)
{
  object_foreach (host, sample, samples)
    if (json_object_size (json_object_get (sample, "arriving")) > 0)
      return true;
  return false;
}

static json_t *
measure (struct top *top)
{
  json_auto_t *samples = load_hosts_sample (&top->hosts);
  json_auto_t *view = has_arrivals (samples) ? world_file_load (WORLD_CLUSTER)
                                             : NULL;
  json_t *load = load_combine (samples, json_object_get (view, "jobs"));

  add_guests (top, json_object_get (load, "volumes"));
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
    json_auto_t *load = measure (top);
    struct winsize size = { .ws_row = 0 };

    ioctl (STDOUT_FILENO, TIOCGWINSZ, &size);
    printf ("\033[H\033[J");
    load_show (load, size.ws_row, size.ws_col);
    fflush (stdout);
  }
  if (has_keyboard)
    tcsetattr (STDIN_FILENO, TCSANOW, &before);
}

static int
answer_other_host (void)
{
  struct load_sampler sampler = { .volumes = NULL };

  while (getchar () == '\n' && !ferror (stdout)) {
    json_auto_t *sample = load_sample (&sampler);

    json_dumpf (sample, stdout, JSON_COMPACT);
    putchar ('\n');
    fflush (stdout);
  }
  load_sampler_free (&sampler);
  return EXIT_OK;
}

int
run_top (const struct command_line *line)
{
  struct top top = { .users = NULL };

  if (is_given (line, OPTION_SECOND))
    return answer_other_host ();
  if (!load_hosts_open (&top.hosts, line->peer_via))
    return EXIT_REFUSED;
  json_decref (load_hosts_sample (&top.hosts));
  if (terminal_is_used () && !is_given (line, OPTION_JSON))
    refresh_until_end (&top);
  else {
    await_next (false);
    json_auto_t *load = measure (&top);

    if (commands_needs_text (line, load))
      load_show (load, 0, 0);
  }
  load_hosts_close (&top.hosts);
  json_decref (top.users);
  json_decref (top.names);
  return EXIT_OK;
}
