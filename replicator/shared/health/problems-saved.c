/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * problems-saved.c: reads the result of the monitor's last run.
 */
#include "base/clock.h"
#include "base/json-lists.h"
#include "problems.h"

/* The monitor runs each minute, for at most five minutes, unless it is off. */
enum { MONITOR_AGE_MS = 10 * 60 * 1000 };

json_t *
problems_of_monitor (void)
{
  json_auto_t *saved = json_load_file (PROBLEMS_FILE, 0, NULL);

  if (clock_ms () - number_at (saved, "clock_ms") > MONITOR_AGE_MS)
    return NULL;
  return json_incref (json_object_get (saved, "problems"));
}

bool
problems_monitor_is_silent (void)
{
  json_auto_t *saved = json_load_file (PROBLEMS_FILE, 0, NULL);

  return is_true (saved, "is_silent");
}
