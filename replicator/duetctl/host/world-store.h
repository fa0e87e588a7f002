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
void world_store_typed (enum world_part part, struct schema_ref value);
/* Reads PART into VALUE, calls EDIT, and stores VALUE, all under the lock. */
void world_store_edit (enum world_part part, struct schema_ref value,
                       void (*edit) (void *value, const void *argument),
                       const void *argument);

#endif /* DUET_DUETCTL_WORLD_STORE_H */
