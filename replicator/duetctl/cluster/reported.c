/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reported.c: the tables of a report, and its lookups.
 */
#include "reported.h"

#include "duetctl/host/files.h"

#define ALWAYS .always = true

#define SELF reported_answer
SCHEMA_STRUCT (reported_answer, OBJECT, FIELD_EXISTS (exists),
               FIELD_ID (node, "node", ALWAYS),
               FIELD (counter, "counter", ALWAYS),
               FIELD (is_unconfirmed, "unconfirmed"),
               FIELD_OF (strings, history, "history", ALWAYS),
               FIELD_OF (pairs, fates, "snapshots", ALWAYS),
               FIELD_ID (forced, "forced"),
               FIELD_OF (byte_ranges, unreadable, "unreadable", ALWAYS),
               FIELD (comparison, "comparison", .or_null = true));
#undef SELF

#define SELF reported_copy
SCHEMA_STRUCT (
  reported_copy, OBJECT, FIELD_KEY (key), FIELD_EXISTS (exists),
  FIELD (serial, "serial", ALWAYS), FIELD (bytes, "bytes", ALWAYS),
  FIELD (is_in_sync, "in_sync", ALWAYS), FIELD (is_in_use, "in_use", ALWAYS),
  FIELD (is_paused, "paused", ALWAYS), FIELD_INLINE (copy_facts, facts),
  FIELD (reported_s, "reported_s"),
  FIELD (direct_connections, "direct_connections", KNOWN_IF (has_direct)),
  FIELD_OF (node_resync, resync, "resync"),
  FIELD (alone_since_ms, "since_ms", KNOWN_IF (is_alone)),
  FIELD (alone_ms, "alone_ms", KNOWN_IF (is_alone)),
  FIELD_OF (reported_answer, answer, "answer"));
#undef SELF

#define SELF reported_spare
SCHEMA_STRUCT (reported_spare, OBJECT, FIELD (file, "file", ALWAYS),
               FIELD (bytes, "bytes", ALWAYS),
               FIELD (size_bytes, "size_bytes", ALWAYS),
               FIELD (written_s, "written", ALWAYS), FIELD (key, "key", ALWAYS),
               FIELD (name, "name", .or_null = true),
               FIELD (is_whole, "whole", KNOWN_IF (is_judged)),
               FIELD_OF (strings, snapshots, "snapshots", KNOWN_IF (is_judged)),
               FIELD (is_redundant, "redundant", KNOWN_IF (is_judged)),
               FIELD (waits, "waits", KNOWN_IF (is_judged)),
               FIELD (reason, "reason", ALWAYS), FIELD (advice, "advice"),
               FIELD (host, "host"));
#undef SELF

#define SELF reported_guest
static SCHEMA_STRUCT (reported_guest, OBJECT, FIELD_KEY (key),
                      FIELD (clock_ms, "clock_ms", KNOWN_IF (is_remote)),
                      FIELD (remote_ms, "remote_ms", KNOWN_IF (is_remote)),
                      FIELD (read_bytes, "read_bytes", KNOWN_IF (is_remote)));
#undef SELF

#define SELF reported_shutdown
SCHEMA_STRUCT (reported_shutdown, OBJECT, FIELD_EXISTS (exists),
               FIELD (has_stopped_guests, "guests_stopped", ALWAYS));
#undef SELF

static SCHEMA_VECTOR (reported_copies, MAP, reported_copy);
static SCHEMA_VECTOR (reported_guests, MAP, reported_guest);
SCHEMA_VECTOR (reported_spares, LIST, reported_spare);

/* Release 0.8 takes a host without "guests" for one that has no queue. */
#define SELF report
SCHEMA_STRUCT (
  report, OBJECT, FIELD_EXISTS (exists), FIELD (host, "host", ALWAYS),
  FIELD (revision, "revision", ALWAYS),
  FIELD_OF (pool_map, pools, "pools", ALWAYS),
  FIELD_OF (reported_copies, copies, "copies", ALWAYS),
  FIELD_OF (flags, other_data, "other_data", ALWAYS),
  FIELD_OF (findings, findings, "problems", KNOWN_IF (has_findings)),
  FIELD_OF (findings, monitor, "monitor", KNOWN_IF (has_monitor)),
  FIELD (checked, "checked", KNOWN_IF (has_checked)),
  FIELD_OF (guest_load, load, "load"),
  FIELD (knows_maintenance, "knows_maintenance"),
  FIELD_OF (reported_guests, guests, "guests", ALWAYS),
  FIELD (version, "version", KNOWN_IF (has_version)), FIELD (time_s, "time_s"),
  FIELD_OF (reported_shutdown, shutdown, "shutdown"),
  FIELD (sends_no_mails, "no_mails"),
  FIELD (has_full_system_disk, "system_disk_full"),
  FIELD_OF (counts, arrived, "arrived"),
  FIELD_OF (reported_spares, spares, "spares", ALWAYS),
  FIELD (knows_jobs, "knows_jobs"), FIELD (unpacks, "unpacks"));
#undef SELF

SCHEMA_VECTOR (reports, LIST, report);

const struct report *
reported_by (struct reports reports, const char *host)
{
  static const struct report none = { .host = "", .version = "" };
  const struct report *report = vector_find (reports, host, host);

  return report != NULL ? report : &none;
}

const struct reported_copy *
reported_copy (const struct report *report, const char *key)
{
  static const struct reported_copy none = { .key = "" };
  const struct reported_copy *copy = vector_find (report->copies, key, key);

  return copy != NULL ? copy : &none;
}

struct node_state
reported_state (const struct reported_copy *copy)
{
  struct node_state node = items_state (&copy->facts);

  node.is_paused = node.answers && copy->is_paused;
  node.direct_connections = node.answers ? copy->direct_connections : 0;
  return node;
}

uint64_t
reported_arrival (const struct report *report, const char *key, uint64_t serial)
{
  return lists_get_count (report->arrived,
                          files_text ("%s-%" PRIu64 "." COPY_NEW, key, serial));
}

void
reported_add_spares (struct reported_spares *spares,
                     struct reported_spares more, const char *name)
{
  vector_foreach (one, more) {
    struct reported_spare spare = {};

    reported_spare_set (&spare, one);
    lists_set_text (&spare.host, name);
    vector_add (spares, spare);
  }
}
