/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * vector.h: typed arrays that grow.  A vector that is all zeros is empty.  It
 * needs no GLib, because the node does not link that.
 */
#ifndef DUET_VECTOR_H
#define DUET_VECTOR_H

#include <stddef.h>
#include <stdlib.h>

/* Defines struct NAME. */
#define VECTOR(name, type) \
  struct name {            \
    type *at;              \
    size_t count;          \
  }

/* Declares ITEM, which points to each item in turn.  LIST must not grow. */
#define vector_foreach(item, list)                                             \
  for (auto item = (list).at; item != NULL && item < (list).at + (list).count; \
       item++)

/* Appends a value.  Pointers to the other items become invalid. */
#define vector_add(list, ...)                                                \
  ((list)->at = vector_grow ((list)->at, (list)->count, sizeof *(list)->at), \
   (list)->at[(list)->count] = (__VA_ARGS__), (void) (list)->count++)

/* Removes item I, without freeing what it owns. */
#define vector_remove(list, i) \
  vector_close_gap ((list)->at, &(list)->count, sizeof *(list)->at, i)

/* Returns the first item whose FIELD, a "const char *", equals TEXT, or NULL.
 * A text that is NULL equals nothing.
 */
#define vector_find(list, field, text)                        \
  vector_find_at ((list).at, (list).count, sizeof *(list).at, \
                  (list).count > 0 ? &(list).at->field : NULL, text)

/* COMPARE is for qsort. */
#define vector_sort(list, compare)                                 \
  ((list).count > 1                                                \
     ? qsort ((list).at, (list).count, sizeof *(list).at, compare) \
     : (void) 0)

/* For a vector whose items own nothing. */
#define CLEANUP_VECTOR __attribute__ ((cleanup (vector_free)))

void vector_free (void *list);
void *vector_grow (void *at, size_t count, size_t size);
void vector_close_gap (void *at, size_t *count, size_t size, size_t i);
void *vector_find_at (void *at, size_t count, size_t size,
                      const char *const *first, const char *text);

#endif /* DUET_VECTOR_H */
