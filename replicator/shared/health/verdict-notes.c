/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-notes.c: finds what an administrator should know, although it is no
 * problem: a maintenance, the progress of all rebuilds, and hosts with
 * different releases.
 */
#include <stdarg.h>
#include <stdio.h>

#include "base/values.h"
#include "verdict-internal.h"

void
verdict_add_note (struct verdict *verdict, const char *format, ...)
{
  va_list arguments;

  verdict->notes = grow (verdict->notes, verdict->note_count,
                         sizeof *verdict->notes);
  va_start (arguments, format);
  if (vasprintf (&verdict->notes[verdict->note_count++], format, arguments) < 0)
    abort ();
  va_end (arguments);
}

static bool
awaits_rebuild (const struct world *world, const struct world_volume *volume)
{
  size_t copies = 0;

  for (size_t i = 0; i < volume->copy_count; i++)
    copies += world->hosts[volume->copies[i].host].is_up != FACT_NO;
  return copies == 1;
}

/* Only a few rebuilds run at a time, so their own progress says little. */
static void
sum_up_rebuilds (struct verdict *verdict, const struct world *world)
{
  size_t running = 0, waiting = 0;
  uint64_t left_bytes = 0, rate = 0;
  char size[VALUES_TEXT], time[64] = "";

  for (size_t i = 0; i < world->volume_count; i++) {
    const struct world_volume *volume = &world->volumes[i];
    const struct world_job *job = find_job (world, JOB_REBUILD, volume->name);
    uint64_t done_bytes = job != NULL ? job->done_bytes : 0;

    if (job != NULL) {
      running++;
      rate += job->bytes_per_second;
    }
    else if (awaits_rebuild (world, volume))
      waiting++;
    else
      continue;
    if (volume->bytes > done_bytes)
      left_bytes += volume->bytes - done_bytes;
  }
  if (running == 0)
    return;
  if (rate > 0)
    snprintf (time, sizeof time, ", or about %ju min at the present rate",
              (uintmax_t) (left_bytes / rate / 60 + 1));
  verdict_add_note (verdict, "rebuilds: %zu running, %zu waiting; %s left%s",
                    running, waiting,
                    values_human_size (left_bytes, false, size), time);
}

static void
compare_versions (struct verdict *verdict, const struct world *world)
{
  const struct world_host *first = NULL;

  for (size_t i = 0; i < world->host_count; i++) {
    const struct world_host *host = &world->hosts[i];

    if (host->version == NULL || host->version[0] == '\0')
      continue;
    if (first == NULL)
      first = host;
    else if (strcmp (host->version, first->version) != 0)
      verdict_add_note (verdict, "%s has duet %s, and %s has %s", first->name,
                        first->version, host->name, host->version);
  }
}

void
verdict_write_notes (struct verdict *verdict, const struct world *world)
{
  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].is_in_maintenance)
      verdict_add_note (verdict, "%s is in maintenance%s", world->hosts[i].name,
                        world->hosts[i].is_up == FACT_NO
                          ? ", and down: its volumes have one copy"
                          : "");
  sum_up_rebuilds (verdict, world);
  compare_versions (verdict, world);
}
