/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * vector.c: a vector has room for the next power of two from its count on.
 */
#include "vector.h"

#include <string.h>

void
vector_free (void *list)
{
  void *at;

  memcpy (&at, list, sizeof at);
  free (at);
}

void *
vector_grow (void *at, size_t count, size_t size)
{
  if ((count & (count - 1)) != 0)
    return at;
  void *grown = reallocarray (at, count > 0 ? 2 * count : 1, size);

  if (grown == NULL)
    abort ();
  return grown;
}

void
vector_close_gap (void *at, size_t *count, size_t size, size_t i)
{
  char *gap = (char *) at + i * size;

  memmove (gap, gap + size, (--*count - i) * size);
}

void *
vector_find_at (void *at, size_t count, size_t size, const char *const *first,
                const char *text)
{
  for (size_t i = 0; i < count && text != NULL; i++) {
    const char *key = *(const char *const *) ((const char *) first + i * size);

    if (key != NULL && strcmp (key, text) == 0)
      return (char *) at + i * size;
  }
  return NULL;
}
