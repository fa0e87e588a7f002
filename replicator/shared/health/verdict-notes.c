/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-notes.c: finds what an administrator should know, although it is no
 * problem: a maintenance, the progress of all rebuilds, and hosts with
 * different releases.
 */
#include "verdict.h"

#include <string.h>

#include "base/values.h"

static bool
awaits_rebuild (const struct health_view *view,
                const struct health_volume *volume)
{
  size_t copies = 0;

  for (size_t i = 0; i < volume->copy_count; i++)
    copies += view->hosts[volume->copies[i].host].is_up != FACT_NO;
  return copies == 1;
}

/* Only a few rebuilds run at a time, so their own progress says little. */
static void
sum_up_rebuilds (const struct health_view *view, json_t *notes)
{
  size_t running = 0, waiting = 0;
  uint64_t left_bytes = 0, rate = 0;
  char size[VALUES_TEXT], time[64] = "";

  for (size_t i = 0; i < view->volume_count; i++) {
    const struct health_volume *volume = &view->volumes[i];

    if (volume->is_rebuilding)
      running++;
    else if (awaits_rebuild (view, volume))
      waiting++;
    else
      continue;
    if (volume->bytes > volume->rebuilt_bytes)
      left_bytes += volume->bytes - volume->rebuilt_bytes;
    rate += volume->rebuild_bytes_per_second;
  }
  if (running == 0)
    return;
  if (rate > 0)
    snprintf (time, sizeof time, ", or about %ju min at the present rate",
              (uintmax_t) (left_bytes / rate / 60 + 1));
  json_array_append_new (
    notes,
    json_sprintf ("rebuilds: %zu running, %zu waiting; %s left%s", running,
                  waiting, values_human_size (left_bytes, false, size), time));
}

static void
compare_versions (const struct health_view *view, json_t *notes)
{
  const struct health_host *first = NULL;

  for (size_t i = 0; i < view->host_count; i++) {
    const struct health_host *host = &view->hosts[i];

    if (host->version == NULL || host->version[0] == '\0')
      continue;
    if (first == NULL)
      first = host;
    else if (strcmp (host->version, first->version) != 0)
      json_array_append_new (notes,
                             json_sprintf ("%s has duet %s, and %s has %s",
                                           first->name, first->version,
                                           host->name, host->version));
  }
}

json_t *
verdict_list_notes (const struct health_view *view)
{
  json_t *notes = json_array ();

  verdict_note_shortages (view, notes);
  for (size_t i = 0; i < view->host_count; i++)
    if (view->hosts[i].is_in_maintenance)
      json_array_append_new (
        notes,
        json_sprintf ("%s is in maintenance%s", view->hosts[i].name,
                      view->hosts[i].is_up == FACT_NO
                        ? ", and down: its volumes have one copy"
                        : ""));
  sum_up_rebuilds (view, notes);
  compare_versions (view, notes);
  return notes;
}
