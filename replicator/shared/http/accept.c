/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * accept.c: reads the weights in an Accept header.
 */
#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "accept.h"

enum { FULL = 1000 };

/* Returns the length of TEXT up to the first END character outside quotes. */
static size_t
length_to (const char *text, char end)
{
  bool quoted = false;
  size_t i;

  for (i = 0; text[i] != '\0' && (quoted || text[i] != end); i++) {
    if (quoted && text[i] == '\\' && text[i + 1] != '\0')
      i++;
    else if (text[i] == '"')
      quoted = !quoted;
  }
  return i;
}

/* Rates how specifically the media range RANGE matches TYPE, from 0 (no match)
 * to 3 (exact match).
 */
static unsigned
closeness (const char *range, size_t length, const char *type)
{
  size_t major = strcspn (type, "/") + 1;

  if (length == strlen (type) && strncasecmp (range, type, length) == 0)
    return 3;
  if (length == major + 1 && range[major] == '*' &&
      strncasecmp (range, type, major) == 0)
    return 2;
  return length == 3 && strncmp (range, "*/*", length) == 0;
}

/* Converts "0", "1" or "0.25" to thousandths. */
static unsigned
read_weight (const char *text)
{
  unsigned weight = 0, digit = FULL / 10;

  if (text[0] == '1')
    return FULL;
  if (text[0] != '0' || text[1] != '.')
    return 0;
  for (text += 2; *text >= '0' && *text <= '9' && digit > 0; text++) {
    weight += (unsigned) (*text - '0') * digit;
    digit /= 10;
  }
  return weight;
}

/* Returns the weight of one item of the header, for example 500 for
 * "text/html;q=0.5".
 */
static unsigned
weight_of (const char *item, size_t length)
{
  const char *end = item + length;

  for (item += length_to (item, ';'); item < end;
       item += length_to (item, ';')) {
    item++;
    item += strspn (item, " \t");
    if (strncasecmp (item, "q=", 2) == 0)
      return read_weight (item + 2);
  }
  return FULL;
}

unsigned
accept_weight (const char *accept, const char *type)
{
  unsigned best = 0, weight = accept[0] == '\0' ? FULL : 0;

  while (*accept != '\0') {
    accept += strspn (accept, " \t,");

    size_t length = length_to (accept, ',');
    unsigned close = closeness (accept, strcspn (accept, " \t;,"), type);

    if (close > best) {
      best = close;
      weight = weight_of (accept, length);
    }
    accept += length;
  }
  return weight;
}
