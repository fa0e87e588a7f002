/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-record.c: parses and formats the queue.  docs/disk-format.md has its
 * keys.
 */
#include "queue-record.h"

#include "base/json-lists.h"
#include "duetctl/host/files.h"
#include "duetctl/record/typed.h"

/* -------------------------------------------------------------- the reports */

struct typed_guest
queue_record_guest_of (const json_t *guest)
{
  return (struct typed_guest){
    .clock_ms = number_at (guest, "clock_ms"),
    .remote_ms = number_at (guest, "remote_ms"),
    .read_bytes = number_at (guest, "read_bytes"),
  };
}

json_t *
queue_record_guest (const struct typed_guest *guest)
{
  if (guest->clock_ms == 0)
    return json_object ();
  return json_pack ("{s:o, s:o, s:o}", "clock_ms",
                    number_json (guest->clock_ms), "remote_ms",
                    number_json (guest->remote_ms), "read_bytes",
                    number_json (guest->read_bytes));
}

uint64_t
queue_record_arrived_bytes (const json_t *report, const char *key,
                            uint64_t serial)
{
  return number_at (typed_report (report).arrived,
                    files_text ("%s-%" PRIu64 "." COPY_NEW, key, serial));
}

uint64_t
queue_record_read_rate (const json_t *report, const char *name)
{
  const json_t *volumes = json_object_get (json_object_get (report, "load"),
                                           "volumes");

  return number_at (json_object_get (volumes, name), "read_bytes_per_second");
}
