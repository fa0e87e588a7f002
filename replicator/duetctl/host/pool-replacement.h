/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-replacement.h: the stored progress of "duetctl pool replace".
 */
#ifndef DUET_DUETCTL_POOL_REPLACEMENT_H
#define DUET_DUETCTL_POOL_REPLACEMENT_H

#include <jansson.h>

struct pool_replacement {
  bool has_begun; /* an earlier command has stored it */
  bool refills;   /* the new file system was found */
  /* The ids in the metadata on the old disk, as far as it can be read. */
  json_t *old_nodes;
  /* By volume: the generation of its node, before the command stopped it. */
  json_t *generations;
  /* By volume: the bytes that neither copy could read. */
  json_t *unreadable;
  /* The volumes whose loss the administrator has confirmed. */
  json_t *lose;
};

bool pool_replacement_has_begun (const char *pool);
/* The lists of the result are never NULL.  The caller frees it. */
struct pool_replacement pool_replacement_load (const char *pool);
void pool_replacement_free (struct pool_replacement *replacement);
/* These two return false after printing an error. */
bool pool_replacement_save (const char *pool,
                            const struct pool_replacement *replacement);
bool pool_replacement_end (const char *pool);

#endif /* DUET_DUETCTL_POOL_REPLACEMENT_H */
