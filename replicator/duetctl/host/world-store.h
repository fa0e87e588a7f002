/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-store.h: changes one part of the world's file.  These functions print
 * an error if they fail.
 */
#ifndef DUET_DUETCTL_WORLD_STORE_H
#define DUET_DUETCTL_WORLD_STORE_H

#include "health/world-file.h"

/* A VALUE of NULL removes PART. */
void world_store (enum world_part part, json_t *value);
/* Stores the new reference that EDIT returns.  BEFORE may be NULL. */
void world_store_edit (enum world_part part,
                       json_t *(*edit) (json_t *before, json_t *argument),
                       json_t *argument);

#endif /* DUET_DUETCTL_WORLD_STORE_H */
