/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tables.c: the formats of history.h.
 */
#include "history.h"

#define SELF journal_event
static SCHEMA_STRUCT (journal_event, OBJECT,
                      FIELD (time_us, "time_us", .always = true),
                      FIELD (host, "host", .always = true),
                      FIELD (kind, "kind", .always = true),
                      FIELD (volume, "volume", .keeps_null = true),
                      FIELD (subject, "subject", .keeps_null = true),
                      FIELD (text, "text", .always = true));
#undef SELF
SCHEMA_VECTOR (history_events, LIST, journal_event);

#define SELF history_message
SCHEMA_STRUCT (history_message, OBJECT,
               FIELD_OF (history_events, events, "events",
                         KNOWN_IF (has_events)),
               FIELD (since_s, "since_s"),
               FIELD_OF (strings, missing_hosts, "missing_hosts",
                         KNOWN_IF (has_missing_hosts)));
#undef SELF
