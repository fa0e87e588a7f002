/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flags.h: names with a flag each, which are stored as one object.
 */
#ifndef DUET_DUETCTL_FLAGS_H
#define DUET_DUETCTL_FLAGS_H

#include "base/lists.h"

struct flag {
  const char *key;
  bool value;
};

VECTOR (flags, struct flag); /* each key occurs once */
SCHEMA_DECLARE (flags);

/* Does LIST have KEY, with the value true? */
bool flags_is_set (struct flags list, const char *key);
void flags_put (struct flags *list, const char *key, bool value);
/* Returns false if LIST lacks KEY. */
bool flags_remove (struct flags *list, const char *key);

#endif /* DUET_DUETCTL_FLAGS_H */
