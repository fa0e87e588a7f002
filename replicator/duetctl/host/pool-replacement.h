/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-replacement.h: the stored progress of "duetctl pool replace".
 */
#ifndef DUET_DUETCTL_POOL_REPLACEMENT_H
#define DUET_DUETCTL_POOL_REPLACEMENT_H

#include "base/lists.h"

struct pool_replacement {
  bool has_begun; /* an earlier command has stored it */
  bool refills;   /* the new file system was found */
  /* The ids in the metadata on the old disk, as far as it can be read. */
  struct strings old_nodes;
  /* By volume: the generation of its node, before the command stopped it. */
  struct pairs generations;
  /* By volume: the bytes that neither copy could read. */
  struct counts unreadable;
  /* The volumes whose loss the administrator has confirmed. */
  struct strings lose;
};

SCHEMA_DECLARE (pool_replacement);

bool pool_replacement_has_begun (const char *pool);
/* The caller clears the result. */
struct pool_replacement pool_replacement_load (const char *pool);
/* These two return false after printing an error. */
bool pool_replacement_save (const char *pool,
                            const struct pool_replacement *replacement);
bool pool_replacement_end (const char *pool);

#endif /* DUET_DUETCTL_POOL_REPLACEMENT_H */
