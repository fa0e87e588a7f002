/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lists.c: searches and changes the vectors of lists.h.
 */
#include "lists.h"

#include <stdarg.h>

#include "textfile.h"

static const struct schema number_schema = { .kind = SCHEMA_NUMBER,
                                             .size = sizeof (uint64_t) };
static const struct schema text_schema = { .kind = SCHEMA_TEXT,
                                           .size = sizeof (char *) };

#define SELF raw
SCHEMA_STRUCT (raw, EITHER, FIELD_RAW (text, NULL));
#undef SELF
#define SELF pair
static SCHEMA_STRUCT (pair, TUPLE, FIELD (key, NULL), FIELD (value, NULL));
#undef SELF
#define SELF count
static SCHEMA_STRUCT (count, TUPLE, FIELD (key, NULL), FIELD (value, NULL));
#undef SELF
#define SELF byte_range
static SCHEMA_STRUCT (byte_range, TUPLE, FIELD (offset, NULL),
                      FIELD (length, NULL));
#undef SELF

SCHEMA_VECTOR (numbers, LIST, number);
SCHEMA_VECTOR (strings, LIST, text);
SCHEMA_VECTOR (pairs, MAP, pair);
SCHEMA_VECTOR (counts, MAP, count);
SCHEMA_VECTOR (byte_ranges, LIST, byte_range);

static char *
duplicate (const char *text)
{
  char *copy = strdup (text);

  if (copy == NULL)
    abort ();
  return copy;
}

char *
lists_copy_text (const char *text)
{
  char *copy = text != NULL ? duplicate (text) : NULL;

  if (copy != NULL)
    textfile_make_printable (copy);
  return copy;
}

void
lists_set_text (const char **field, const char *text)
{
  char *copy = lists_copy_text (text);

  free ((char *) *field);
  *field = copy;
}

bool
lists_has_number (struct numbers list, uint64_t number)
{
  vector_foreach (one, list)
    if (*one == number)
      return true;
  return false;
}

bool
lists_has_text (struct strings list, const char *text)
{
  return vector_find_at (list.at, list.count, sizeof *list.at, list.at, text) !=
    NULL;
}

void
lists_add_text (struct strings *list, const char *format, ...)
{
  va_list arguments;
  char *text;

  va_start (arguments, format);
  if (vasprintf (&text, format, arguments) == -1)
    abort ();
  va_end (arguments);
  vector_add (list, text);
}

struct strings
lists_split (const char *text)
{
  struct strings words = {};
  char *copy = duplicate (text), *rest = copy;

  while (rest != NULL) {
    char *word = lists_copy_text (textfile_trim (strsep (&rest, ",")));

    vector_add (&words, word);
  }
  free (copy);
  return words;
}

char *
lists_join (struct strings list, const char *separator)
{
  size_t size = 1;

  vector_foreach (text, list)
    size += strlen (separator) + strlen (*text);
  char *all = calloc (1, size), *end = all;

  if (all == NULL)
    abort ();
  vector_foreach (text, list)
    end = stpcpy (stpcpy (end, text != list.at ? separator : ""), *text);
  return all;
}

const char *
lists_get (struct pairs list, const char *key)
{
  const struct pair *found = vector_find (list, key, key);

  return found != NULL ? found->value : NULL;
}

void
lists_set (struct pairs *list, const char *key, const char *value)
{
  struct pair *found = vector_find (*list, key, key);
  char *copy = value != NULL ? duplicate (value) : NULL;

  if (found != NULL) {
    free ((char *) found->value);
    found->value = copy;
  }
  if (found == NULL && copy != NULL)
    vector_add (list, (struct pair){ duplicate (key), copy });
  else if (found != NULL && copy == NULL) {
    free ((char *) found->key);
    vector_remove (list, (size_t) (found - list->at));
  }
}

uint64_t
lists_get_count (struct counts list, const char *key)
{
  const struct count *found = vector_find (list, key, key);

  return found != NULL ? found->value : 0;
}

uint64_t *
lists_count (struct counts *list, const char *key, uint64_t fresh)
{
  struct count *found = vector_find (*list, key, key);

  if (found != NULL)
    return &found->value;
  vector_add (list, (struct count){ duplicate (key), fresh });
  return &list->at[list->count - 1].value;
}

void
lists_remove_count (struct counts *list, const char *key)
{
  struct count *found = vector_find (*list, key, key);

  if (found == NULL)
    return;
  free ((char *) found->key);
  vector_remove (list, (size_t) (found - list->at));
}
