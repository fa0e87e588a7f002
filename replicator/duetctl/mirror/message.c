/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * message.c: the formats of the messages of protocol 1.
 */
#include "message.h"

#define SELF message_hello
SCHEMA_STRUCT (message_hello, OBJECT, FIELD (protocol, "duet-mirror"),
               FIELD (mode, "mode", .always = true));
#undef SELF

#define SELF message_error
SCHEMA_STRUCT (message_error, OBJECT,
               FIELD (text, "error", .keeps_null = true));
#undef SELF

#define SELF message_keep
static SCHEMA_STRUCT (message_keep, TUPLE, FIELD (id, NULL),
                      FIELD_OF (numbers, times, NULL));
#undef SELF

static SCHEMA_VECTOR (message_keeps, MAP, message_keep);

static const struct schema kind_schema = {
  .kind = SCHEMA_CHOICE,
  .size = sizeof (enum message_kind),
  .names = (const char *const[]){ "survey", "tidy", "snapshot", "begin", "plan",
                                  "read", "end", NULL },
};

#define SELF message_request
SCHEMA_STRUCT (message_request, OBJECT,
               { "do", offsetof (struct SELF, kind), .type = &kind_schema },
               FIELD (id, "id"), FIELD (offset, "offset"), FIELD (end, "end"),
               FIELD (compares, "compare"), FIELD (since, "since"),
               FIELD (time, "time"), FIELD_OF (message_keeps, keep, "keep"),
               FIELD_OF (mirror_report, report, "report"),
               FIELD_OF (sender, sender, "sender"),
               FIELD_OF (strings, errors, "errors"),
               FIELD (different_bytes, "different_bytes"),
               FIELD (is_idle, "idle"), FIELD (is_retired, "retired"),
               FIELD (is_busy, "busy"), FIELD (is_damaged, "damaged"),
               FIELD (is_complete, "complete"),
               FIELD_OF (pairs, returned, "returned", KNOWN_IF (is_return)));
#undef SELF

#define SELF message_returned
SCHEMA_STRUCT (message_returned, OBJECT, FIELD (is_complete, "complete"),
               FIELD_OF (strings, staying, "staying", .always = true));
#undef SELF

#define SELF message_volume
SCHEMA_STRUCT (message_volume, OBJECT, FIELD (name, "volume"),
               FIELD (only_on, "only_on"),
               FIELD_OF (pairs, settings, "settings", KNOWN_IF (has_settings),
                         .or_null = true),
               FIELD (id, "id", .or_null = true),
               FIELD (group, "group", .always = true),
               FIELD (is_written, "written"), FIELD (origin, "origin"),
               FIELD (changed_bytes, "changed_bytes"));
#undef SELF

SCHEMA_VECTOR (message_volumes, LIST, message_volume);

#define SELF message_survey
SCHEMA_STRUCT (message_survey, OBJECT,
               FIELD_OF (pairs, root_keys, "root_keys", .always = true),
               FIELD_OF (message_volumes, volumes, "volumes", .always = true),
               FIELD (peer, "peer"), FIELD (time, "time"),
               FIELD_OF (sender, sender, "sender"));
#undef SELF

#define SELF message_guest
SCHEMA_STRUCT (message_guest, OBJECT, FIELD_EXISTS (exists),
               FIELD (number, "number", .always = true),
               FIELD (is_container, "container", .always = true),
               FIELD (text, "text", .always = true));
#undef SELF

/* The reason replaces the configuration. */
#define SELF message_snapshot
static SCHEMA_STRUCT (message_snapshot, OBJECT,
                      FIELD (size, "size", .always = true),
                      FIELD_OF (message_guest, guest, "guest", .or_null = true),
                      FIELD (why_no_guest, "guest", .keeps_null = true));
#undef SELF

#define SELF message_taken
static SCHEMA_STRUCT (message_taken, TUPLE, FIELD (id, NULL),
                      FIELD_OF (message_snapshot, snapshot, NULL));
#undef SELF

SCHEMA_VECTOR (message_snapshots, MAP, message_taken);

#define SELF message_plan
SCHEMA_STRUCT (message_plan, OBJECT,
               FIELD (compares, "compare", .always = true),
               FIELD (bytes, "bytes", .always = true));
#undef SELF

#define SELF extent
static SCHEMA_STRUCT (extent, TUPLE, FIELD (offset, NULL), FIELD (length, NULL),
                      FIELD (zero, NULL));
#undef SELF

static SCHEMA_VECTOR (extents, LIST, extent);

#define SELF message_data
SCHEMA_STRUCT (message_data, OBJECT,
               FIELD_OF (extents, ranges, "ranges", KNOWN_IF (has_ranges)),
               FIELD (sum, "sum"), FIELD (next, "next"),
               FIELD (left_bytes, "left"));
#undef SELF

struct message_volume *
message_find_id (struct message_volumes volumes, const char *id)
{
  return id[0] != '\0' ? vector_find (volumes, id, id) : NULL;
}

struct message_snapshot
message_snapshot_of (struct message_snapshots taken, const char *id)
{
  const struct message_taken *found = vector_find (taken, id, id);

  return found != NULL ? found->snapshot : (struct message_snapshot){};
}
