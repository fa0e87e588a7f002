/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * terminal.c: questions, JSON and progress bars on standard output.
 */
#include <string.h>
#include <unistd.h>

#include "outcome.h"
#include "output.h"
#include "waiting.h"

enum { ANSWER_TEXT = 16 };

static void (*question_hook) (void *);
static void *question_argument;

void
terminal_show_json (struct schema_ref answer)
{
  CLEANUP_FREE char *text = schema_dump_lines (answer, 2);

  if (text == NULL || !outcome_keep (text))
    printf ("%s\n", text != NULL ? text : "");
}

void
terminal_before_question (void (*prepare) (void *), void *argument)
{
  question_hook = prepare;
  question_argument = argument;
}

/* At the end of the input, ANSWER is empty. */
static void
ask (const char *question, const char *answers, char answer[ANSWER_TEXT])
{
  if (question_hook != NULL)
    question_hook (question_argument);
  waiting_hush (true);
  printf ("%s  %s ", question, answers);
  fflush (stdout);
  if (fgets (answer, ANSWER_TEXT, stdin) == NULL)
    answer[0] = '\0';
  waiting_hush (false);
}

bool
terminal_confirm (const char *question)
{
  char line[ANSWER_TEXT];

  ask (question, "Type yes:", line);
  return strcmp (line, "yes\n") == 0;
}

bool
terminal_agree (const char *question)
{
  char line[ANSWER_TEXT];

  ask (question, "[y/N]", line);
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
    waiting_note_output ();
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
    fputc (i < (int) (part * (double) WIDTH) ? '#' : '.', out);
  fprintf (out, "] %d %%, ", (int) (part * 100));
}
