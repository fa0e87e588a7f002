/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world-store.h: changes one part of the world's file.  These functions return
 * false after printing an error.
 */
#ifndef DUET_DUETCTL_WORLD_STORE_H
#define DUET_DUETCTL_WORLD_STORE_H

#include "health/world-file.h"

/* A VALUE that does not exist removes PART. */
bool world_store (enum world_part part, struct schema_ref value);
/* Reads PART into VALUE, calls EDIT, and stores VALUE, all under the lock. */
bool world_store_edit (enum world_part part, struct schema_ref value,
                       void (*edit) (void *value, const void *argument),
                       const void *argument);

#endif /* DUET_DUETCTL_WORLD_STORE_H */
