/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * json-lists.h: walks JSON arrays and objects.  A value that is NULL, or has
 * another type, counts as empty.
 */
#ifndef DUET_JSON_LISTS_H
#define DUET_JSON_LISTS_H

#include "json-values.h"

/* Like json_array_foreach, but declares ITEM and its index ITEM_i. */
#define list_foreach(item, list)                                              \
  for (size_t item##_i = 0, item##_n = 0;                                     \
       item##_i == item##_n++ && item##_i < json_array_size (list);)          \
    for (json_t *item = json_array_get (list, item##_i); item##_i < item##_n; \
         item##_i++)

/* Like json_object_foreach, but declares KEY and VALUE. */
#define object_foreach(key, value, object)                                    \
  for (const char *key = json_object_iter_key (json_object_iter (object)),    \
                  *key##_at = NULL;                                           \
       key != NULL && key != key##_at;)                                       \
    for (__attribute__ ((unused))                                             \
         json_t *value = json_object_get (object, key##_at = key);            \
         key == key##_at; key = json_object_iter_key (json_object_iter_next ( \
                            object, json_object_key_to_iter (key))))

#define text_is(object, key, text) (strcmp (text_at (object, key), text) == 0)
#define has_key(object, key)       (json_object_get (object, key) != NULL)
#define set_number(object, key, value) \
  json_object_set_new (object, key, number_json (value))

#endif /* DUET_JSON_LISTS_H */
