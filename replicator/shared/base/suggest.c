/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * suggest.c: compares words by the number of letters that are missing, added,
 * changed or swapped with the next one (Damerau-Levenshtein distance).  Upper
 * and lower case are equal.
 */
#include <ctype.h>
#include <string.h>

#include "suggest.h"

enum { WORD_MAX = 32 };

static unsigned
least (unsigned a, unsigned b)
{
  return a < b ? a : b;
}

static int
same (char a, char b)
{
  if (a == '_')
    a = '-';
  return tolower ((unsigned char) a) == tolower ((unsigned char) b);
}

static unsigned
distance (const char *from, const char *to)
{
  unsigned rows[WORD_MAX + 1][WORD_MAX + 1];
  size_t height = strlen (from), width = strlen (to);

  if (height > WORD_MAX || width > WORD_MAX)
    return WORD_MAX;
  for (size_t i = 0; i <= height; i++)
    for (size_t j = 0; j <= width; j++) {
      if (i == 0 || j == 0) {
        rows[i][j] = (unsigned) (i + j);
        continue;
      }
      rows[i][j] = least (least (rows[i - 1][j], rows[i][j - 1]) + 1,
                          rows[i - 1][j - 1] + !same (from[i - 1], to[j - 1]));
      if (i > 1 && j > 1 && same (from[i - 1], to[j - 2]) &&
          same (from[i - 2], to[j - 1]))
        rows[i][j] = least (rows[i][j], rows[i - 2][j - 2] + 1);
    }
  return rows[height][width];
}

const char *
suggest (const char *word, const char *const *words, size_t count)
{
  /* Up to a third of the letters may be wrong.  One mistake is always allowed,
   * however short the word is.
   */
  unsigned nearest = (unsigned) strlen (word) / 3 + 1;
  const char *found = NULL;

  for (size_t i = 0; i < count; i++) {
    unsigned away = distance (word, words[i]);

    if (away < nearest || (away == nearest && found == NULL && away == 1)) {
      nearest = away;
      found = words[i];
    }
  }
  return found;
}
