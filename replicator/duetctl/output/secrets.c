/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * secrets.c: see secrets.h.
 */
#include "secrets.h"

#include <regex.h>

#include "output.h"

/* In each pattern, the last group is the secret. */
static const char *const patterns[] = {
  "(://[^][:space:]/:@\"]*:)([^[:space:]/\"]*)@",
  ("(passw[a-z]*|passphrase|secret|token)[a-z_-]*\"?[ \t]*[=:][ \t]*\"?"
   "([^\"\n]+)"),
  "(sshpass +-p *)([^[:space:]\"]+)",
};

static char *
hide_matches (const char *text, const char *pattern)
{
  char *result = NULL;
  size_t size = 0;
  FILE *out = open_memstream (&result, &size);
  regmatch_t groups[3];
  regex_t compiled;

  if (out == NULL ||
      regcomp (&compiled, pattern, REG_EXTENDED | REG_ICASE) != 0)
    abort ();
  /* regexec measures its whole input in each call, so it gets one line. */
  CLEANUP_FREE char *copy = format_text ("%s", text);

  for (char *rest = copy, *line; (line = strsep (&rest, "\n")) != NULL;) {
    for (; regexec (&compiled, line, 3, groups, 0) == 0;
         line += groups[2].rm_eo)
      fprintf (out, "%.*s(hidden)", (int) groups[2].rm_so, line);
    fprintf (out, "%s%s", line, rest != NULL ? "\n" : "");
  }
  regfree (&compiled);
  if (fclose (out) != 0)
    abort ();
  return result;
}

char *
secrets_hide (const char *text)
{
  char *result = format_text ("%s", text);

  for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
    char *next = hide_matches (result, patterns[i]);

    free (result);
    result = next;
  }
  return result;
}
