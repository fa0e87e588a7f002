/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tables.c: the formats of volumes.h.
 */
#include "volumes.h"

#define SELF volume_request
SCHEMA_STRUCT (volume_request, OBJECT, FIELD (name, "name", .is_needed = true),
               FIELD (size, "size"), FIELD (new_name, "new_name"),
               FIELD (pool, "pool", .keeps_null = true),
               FIELD (number, "number"), FIELD (ids, "ids", .keeps_null = true),
               FIELD (if_unused, "if_unused"), FIELD (unused, "unused"),
               FIELD (attempt, "attempt"), FIELD (keep, "keep"),
               FIELD (data, "data"), FIELD_OF (pairs, settings, "settings"));
#undef SELF

#define SELF pool_change
SCHEMA_STRUCT (pool_change, OBJECT, FIELD (name, "name", .is_needed = true),
               FIELD_CONTENT (folders, "folders", .keeps_null = true));
#undef SELF
