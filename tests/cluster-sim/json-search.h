/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * json-search.h: reads JSON without duetctl's tables.
 */
#ifndef DUET_CLUSTER_SIM_JSON_SEARCH_H
#define DUET_CLUSTER_SIM_JSON_SEARCH_H

#include "base/json-lists.h"

/* The reverse of id_json.  Returns 0 if the value at KEY is missing. */
static inline uint64_t
id_at (const json_t *object, const char *key)
{
  return strtoull (text_at (object, key), NULL, 16);
}

static inline bool
list_has_text (const json_t *list, const char *text)
{
  list_foreach (one, list)
    if (json_is_string (one) && strcmp (json_string_value (one), text) == 0)
      return true;
  return false;
}

/* Finds the object in LIST that has TEXT at KEY.  "" matches nothing. */
static inline json_t *
list_find (const json_t *list, const char *key, const char *text)
{
  list_foreach (object, list)
    if (text[0] != '\0' && strcmp (text_at (object, key), text) == 0)
      return object;
  return NULL;
}

#endif /* DUET_CLUSTER_SIM_JSON_SEARCH_H */
