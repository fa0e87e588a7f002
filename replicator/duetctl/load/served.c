/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * served.c: see served.h.  The totals of the last call are in a file.
 */
#include "served.h"

#include "base/clock.h"
#include "duetctl/host/files.h"

#define TOTALS_FILE "/run/duet-served.json"

enum {
  INTERVAL_MIN_MS = 3000,
  /* Slower volumes would only make each report longer. */
  BUSY_BYTES = 16 << 10,
};

static const char *const totals[] = { "read_bytes", "write_bytes" };
static const char *const rates[] = { "read_bytes_per_second",
                                     "write_bytes_per_second" };

/* A total falls if its node restarts. */
static void
add_volume (json_t *load, const json_t *volume, const json_t *before,
            uint64_t passed_ms)
{
  json_auto_t *own = json_object ();

  for (size_t i = 0; i < 2; i++) {
    uint64_t now = number_at (volume, totals[i]);
    uint64_t old = number_at (before, totals[i]);
    uint64_t rate = before != NULL && now > old ? (now - old) * 1000 / passed_ms
                                                : 0;

    set_number (own, rates[i], rate);
    set_number (load, rates[i], number_at (load, rates[i]) + rate);
  }
  if (number_at (own, rates[0]) + number_at (own, rates[1]) >= BUSY_BYTES)
    json_object_set (json_object_get (load, "volumes"),
                     text_at (volume, "volume"), own);
}

json_t *
served_measure (const json_t *list)
{
  json_auto_t *last = files_load (TOTALS_FILE);
  json_auto_t *next = json_pack ("{s:o, s:{}}", "clock_ms",
                                 number_json (clock_ms ()), "totals");
  uint64_t passed_ms = clock_ms () - number_at (last, "clock_ms");

  if (last != NULL && passed_ms < INTERVAL_MIN_MS)
    return json_incref (json_object_get (last, "load"));
  json_t *load = json_pack ("{s:i, s:i, s:{}}", rates[0], 0, rates[1], 0,
                            "volumes");

  list_foreach (volume, list) {
    const char *name = text_at (volume, "volume");

    add_volume (load, volume,
                json_object_get (json_object_get (last, "totals"), name),
                passed_ms);
    json_object_set_new (
      json_object_get (next, "totals"), name,
      json_pack ("{s:o, s:o}", totals[0],
                 number_json (number_at (volume, totals[0])), totals[1],
                 number_json (number_at (volume, totals[1]))));
  }
  json_object_set (next, "load", load);
  files_save (TOTALS_FILE, next);
  return load;
}
