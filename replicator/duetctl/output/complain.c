/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * complain.c: prints error messages for the user.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/json-values.h"
#include "output.h"

enum { COMPLAIN_TEXT = 600, ADVISED_TEXT = 2000 };

static bool silent;
static const char *subject;
static bool collects;
static char collected[COMPLAIN_TEXT];
static json_t *collected_advice;

void
complain_about (const char *volume)
{
  subject = volume;
}

bool
complain_silence (bool on)
{
  bool before = silent;

  silent = on;
  return before;
}

void
complain_collect (bool on)
{
  collects = on;
  json_decrefp (&collected_advice);
  collected[0] = '\0';
}

json_t *
complain_take (void)
{
  json_t *text;

  for (char *at = collected; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  text = text_json (textfile_trim (collected));
  collected[0] = '\0';
  json_decrefp (&collected_advice);
  return text;
}

json_t *
complain_take_problem (void)
{
  json_t *advice = json_incref (collected_advice);

  return json_pack ("{s:o, s:o*}", "text", complain_take (), "advice", advice);
}

void
complain (const char *format, ...)
{
  size_t length = strlen (collected);
  va_list arguments;

  if (silent)
    return;
  if (collects) {
    if (length > 0 && length + 2 < sizeof collected) {
      if (collected[length - 1] != '.')
        collected[length++] = '.';
      collected[length++] = ' ';
    }
    va_start (arguments, format);
    vsnprintf (collected + length, sizeof collected - length, format,
               arguments);
    va_end (arguments);
    return;
  }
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
complain_advise (json_t *advice, const char *format, ...)
{
  json_auto_t *steps = advice;
  char text[ADVISED_TEXT];
  va_list arguments;

  if (silent)
    return;
  va_start (arguments, format);
  vsnprintf (text, sizeof text, format, arguments);
  va_end (arguments);
  if (!collects) {
    advice_append (text, sizeof text, steps);
    complain ("%s", text);
    return;
  }
  complain ("%s", text);
  if (collected_advice == NULL)
    collected_advice = json_array ();
  list_foreach (step, steps)
    if (list_find (collected_advice, "text", text_at (step, "text")) == NULL)
      json_array_append (collected_advice, step);
  advice_append (collected, sizeof collected, collected_advice);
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
