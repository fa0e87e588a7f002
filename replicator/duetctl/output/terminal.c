/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * terminal.c: questions, JSON and progress bars on standard output.
 */
#include <string.h>
#include <unistd.h>

#include "output.h"

void
terminal_show_json (const json_t *answer)
{
  json_dumpf (answer, stdout,
              JSON_INDENT (2) | JSON_ENCODE_ANY | JSON_PRESERVE_ORDER);
  printf ("\n");
}

bool
terminal_confirm (const char *question)
{
  char line[16];

  printf ("%s  Type yes: ", question);
  fflush (stdout);
  return fgets (line, sizeof line, stdin) != NULL &&
    strcmp (line, "yes\n") == 0;
}

bool
terminal_agree (const char *question)
{
  char line[16];

  printf ("%s  [y/N] ", question);
  fflush (stdout);
  if (fgets (line, sizeof line, stdin) == NULL)
    return false;
  line[strcspn (line, "\r\n")] = '\0';
  return strcasecmp (line, "y") == 0 || strcasecmp (line, "yes") == 0;
}

bool
terminal_is_used (void)
{
  return isatty (STDOUT_FILENO) != 0;
}

void
terminal_clear_line (void)
{
  if (terminal_is_used ()) {
    printf ("\r\033[K");
    fflush (stdout);
  }
}

void
terminal_show_bar (FILE *out, const char *name, uint64_t done, uint64_t total)
{
  enum { WIDTH = 20 };
  double part = total > 0 ? (double) done / (double) total : 1;
  int i;

  fprintf (out, "%-11s [", name);
  for (i = 0; i < WIDTH; i++)
    fputc (i < (int) (part * WIDTH) ? '#' : '.', out);
  fprintf (out, "] %d %%, ", (int) (part * 100));
}
