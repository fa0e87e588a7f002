/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirror-files.c: the formats of the files in a mirror's folder.
 */
#include "mirror-files.h"

#define SELF mirror_settings
SCHEMA_STRUCT (mirror_settings, OBJECT, FIELD_EXISTS (exists),
               FIELD (interval_s, "interval_s", KNOWN_IF (has_interval)),
               FIELD (rate, "rate", KNOWN_IF (has_rate)),
               FIELD_OF (retain_rules, retain, "retain"),
               FIELD_AS (SCHEMA_NULL, takes_all, "volumes"),
               FIELD_OF (strings, volumes, "volumes", KNOWN_IF (selects)),
               FIELD_OF (strings, ids, "ids", KNOWN_IF (has_ids)),
               FIELD_OF (strings, hosts, "hosts"),
               FIELD (key_after, "key_after", .keeps_null = true),
               FIELD_UNKNOWN (unknown));
#undef SELF

#define SELF mirror_volume
static SCHEMA_STRUCT (
  mirror_volume, OBJECT, FIELD (made, "state", .always = true),
  FIELD (warning, "warning"), FIELD (is_deleted, "deleted", .always = true),
  FIELD (is_promoted, "promoted", .always = true),
  FIELD (newest, "newest", .always = true), FIELD (id, "id", .always = true),
  FIELD (name, "volume", .always = true), FIELD (copy, "copy", .always = true),
  FIELD (added, "added", .always = true), FIELD (error, "error"),
  FIELD (took_s, "took_s"), FIELD (left_s, "left_s"),
  FIELD (left_bytes, "left_bytes"));
#undef SELF

static SCHEMA_VECTOR (mirror_volumes, LIST, mirror_volume);

#define SELF mirror_report
SCHEMA_STRUCT (mirror_report, OBJECT, FIELD_EXISTS (exists),
               FIELD_OF (strings, logins, "logins", .always = true),
               FIELD (time, "time", .always = true),
               FIELD_OF (strings, retired, "retired", KNOWN_IF (has_retired)),
               FIELD (interval_s, "interval_s", .or_null = true),
               FIELD (error, "error", .or_null = true),
               FIELD_OF (mirror_volumes, volumes, "volumes",
                         KNOWN_IF (has_volumes)),
               FIELD (received, "received"),
               FIELD (warning, "warning", .keeps_null = true),
               FIELD_UNKNOWN (unknown));
#undef SELF

#define SELF mirror_verified
SCHEMA_STRUCT (mirror_verified, OBJECT, FIELD (time, "time"),
               FIELD (problem, "problem", .keeps_null = true));
#undef SELF
