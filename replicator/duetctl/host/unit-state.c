/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unit-state.c: asks /proc and systemd about a unit.
 */
#include "unit-state.h"

#include "files.h"

struct strings
unit_state_command (long pid)
{
  struct strings words = {};
  FILE *file = fopen (files_text ("/proc/%ld/cmdline", pid), "re");
  CLEANUP_FREE char *word = NULL;
  size_t size = 0;

  if (file == NULL)
    return words;
  while (getdelim (&word, &size, '\0', file) != -1)
    lists_add_text (&words, "%s", word);
  fclose (file);
  return words;
}

bool
unit_state_is_masked (const char *unit)
{
  enum { SHOW_MS = 10000 };
  CLEANUP_FREE char *state = run_capture (
    WORDS ("systemctl", "show", "-P", "LoadState", unit), "", true, SHOW_MS);

  return state != NULL && strstr (state, "masked") != NULL;
}
