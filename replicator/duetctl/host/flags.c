/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flags.c: searches and changes the vector of flags.h.
 */
#include "flags.h"

#include "duetctl/output/output.h"

#define SELF flag
static SCHEMA_STRUCT (flag, TUPLE, FIELD (key, NULL), FIELD (value, NULL));
#undef SELF
SCHEMA_VECTOR (flags, MAP, flag);

bool
flags_is_set (struct flags list, const char *key)
{
  const struct flag *found = vector_find (list, key, key);

  return found != NULL && found->value;
}

void
flags_put (struct flags *list, const char *key, bool value)
{
  struct flag *found = vector_find (*list, key, key);

  if (found != NULL)
    found->value = value;
  else
    vector_add (list, (struct flag){ format_text ("%s", key), value });
}

bool
flags_remove (struct flags *list, const char *key)
{
  struct flag *found = vector_find (*list, key, key);

  if (found == NULL)
    return false;
  free ((char *) found->key);
  vector_remove (list, (size_t) (found - list->at));
  return true;
}
