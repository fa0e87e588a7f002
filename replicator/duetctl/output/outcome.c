/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * outcome.c: see outcome.h.
 */
#include "outcome.h"

#include <fcntl.h>

#include "output.h"

static int saved_output = -1;
static bool is_noted, is_changed;
static char *answer;

void
outcome_note (bool has_changed)
{
  is_noted = true;
  is_changed |= has_changed;
}

void
outcome_begin (void)
{
  fflush (stdout);
  saved_output = fcntl (STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  dup2 (STDERR_FILENO, STDOUT_FILENO);
}

bool
outcome_cancel (void)
{
  if (saved_output == -1)
    return false;
  fflush (stdout);
  dup2 (saved_output, STDOUT_FILENO);
  close (saved_output);
  saved_output = -1;
  return true;
}

bool
outcome_keep (const char *text)
{
  if (saved_output == -1)
    return false;
  free (answer);
  answer = format_text ("%s", text);
  return true;
}

void
outcome_end (int status)
{
  if (!outcome_cancel () || (status != EXIT_OK && answer == NULL))
    return;
  bool has_keys = answer != NULL && strncmp (answer, "{\n", 2) == 0;

  printf ("{\n  \"changed\": %s%s\n%s\n",
          is_changed || !is_noted ? "true" : "false", has_keys ? "," : "",
          has_keys ? answer + 2 : "}");
}
