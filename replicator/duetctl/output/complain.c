/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * complain.c: prints error messages for the user.
 */
#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/textfile.h"
#include "output.h"
#include "waiting.h"

enum { COMPLAIN_TEXT = 600, ADVISED_TEXT = 2000 };

/* One for each open complain_collect, and the first one for stderr. */
struct level {
  struct level *outer;
  unsigned silences;
  char text[COMPLAIN_TEXT];
  struct advice *advice;
};

static struct level printing, *collecting;
static const char *subject;
static char chosen[sizeof "-s " + sizeof (struct sockaddr_un)] = "VOLUME";

static struct level *
present_level (void)
{
  return collecting != NULL ? collecting : &printing;
}

void
complain_about (const char *volume)
{
  subject = volume;
}

void
complain_choose_volume (const char *volume, const char *socket)
{
  if (volume != NULL)
    snprintf (chosen, sizeof chosen, "%s", volume);
  else if (socket != NULL)
    snprintf (chosen, sizeof chosen, "-s %s", socket);
}

const char *
complain_volume (void)
{
  return subject != NULL ? subject : chosen;
}

const char *
complain_volume_name (void)
{
  return complain_volume ()[0] != '-' ? complain_volume () : "";
}

void
complain_silence (bool on)
{
  struct level *level = present_level ();

  assert (on || level->silences > 0);
  level->silences = on ? level->silences + 1 : level->silences - 1;
}

void
complain_collect (bool on)
{
  struct level *level = on ? calloc (1, sizeof *level) : collecting;

  if (level == NULL)
    abort ();
  if (on) {
    level->outer = collecting;
    collecting = level;
    return;
  }
  collecting = level->outer;
  advice_free (&level->advice);
  free (level);
}

void
complain_stop_collecting (void)
{
  collecting = NULL;
}

char *
complain_take_advised (struct advice **advice)
{
  advice_extend (advice, present_level ()->advice);
  return complain_take ();
}

char *
complain_take (void)
{
  struct level *level = present_level ();
  char *text;

  for (char *at = level->text; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  text = lists_copy_text (textfile_trim (level->text));
  level->text[0] = '\0';
  advice_free (&level->advice);
  return text;
}

void
complain (const char *format, ...)
{
  struct level *level = present_level ();
  size_t length = strlen (level->text);
  va_list arguments;

  if (level->silences > 0)
    return;
  if (level != &printing) {
    if (length > 0 && length + 2 < sizeof level->text) {
      if (level->text[length - 1] != '.')
        level->text[length++] = '.';
      level->text[length++] = ' ';
    }
    va_start (arguments, format);
    vsnprintf (level->text + length, sizeof level->text - length, format,
               arguments);
    va_end (arguments);
    return;
  }
  waiting_note_output ();
  fflush (stdout);
  fprintf (stderr, "duetctl: ");
  if (subject != NULL)
    fprintf (stderr, "%s: ", subject);
  va_start (arguments, format);
  vfprintf (stderr, format, arguments);
  va_end (arguments);
  fprintf (stderr, "\n");
}

void
complain_advise (struct advice *advice, const char *format, ...)
{
  struct level *level = present_level ();
  CLEANUP_ADVICE struct advice *steps = advice;
  char text[ADVISED_TEXT];
  va_list arguments;

  if (level->silences > 0)
    return;
  va_start (arguments, format);
  vsnprintf (text, sizeof text, format, arguments);
  va_end (arguments);
  if (level == &printing) {
    advice_append (text, sizeof text, steps);
    complain ("%s", text);
    return;
  }
  complain ("%s", text);
  advice_extend (&level->advice, steps);
  advice_append (level->text, sizeof level->text, level->advice);
}

/* If PATH exists but is not a socket, prints an error and returns true. */
static bool
complain_file (const char *path)
{
  struct stat st;

  if (stat (path, &st) == -1 || S_ISSOCK (st.st_mode))
    return false;
  return fail_with (
    true,
    "%s: this is a %s, not a socket.\n"
    "%s",
    path,
    S_ISDIR (st.st_mode)     ? "directory"
      : S_ISBLK (st.st_mode) ? "block device"
                             : "file",
    S_ISDIR (st.st_mode)
      ? "Give the control socket in it."
      : "Use the socket that the node was started with: control=SOCKET.");
}

void
complain_connect (const char *path, int failed)
{
  if (complain_file (path))
    return;
  switch (failed) {
  case ENOENT:
    complain ("%s: there is no such socket.\n"
              "Is the node running, and was it started with control=%s?",
              path, path);
    break;
  case ECONNREFUSED:
    complain ("%s: no process listens on this socket.\n"
              "The node that created it has died: start it again.",
              path);
    break;
  case EACCES:
  case EPERM:
    complain ("%s: permission denied.\n"
              "Run duetctl as the user that runs the node, or as root.",
              path);
    break;
  case EAGAIN:
    complain ("%s: the node accepts no more connections.\n"
              "Is it stopped, or busy with other commands?",
              path);
    break;
  case ENAMETOOLONG:
    complain ("%s: the path of a socket has at most %zu bytes.", path,
              sizeof ((struct sockaddr_un *) NULL)->sun_path - 1);
    break;
  default: complain ("%s: %s", path, strerror (failed));
  }
}
