/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * log.c: the node's log.  A dedicated thread writes the lines, so that logging
 * works while the data disk hangs.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "internal.h"

static void
run_log (void *opaque, void *line)
{
  const struct engine *engine = opaque;

  engine->config.log (line);
}

void
engine_log (struct engine *engine, const char *format, ...)
{
  char *line = job_new (ENGINE_LINE);
  va_list args;

  va_start (args, format);
  vsnprintf (line, ENGINE_LINE, format, args);
  va_end (args);
  jobs_add (engine->log_jobs, run_log, line);
}

void
engine_log_once_locked (struct engine *engine, const char *format, ...)
{
  char line[ENGINE_LINE];
  va_list args;
  uint32_t i;

  va_start (args, format);
  vsnprintf (line, sizeof line, format, args);
  va_end (args);
  for (i = 0; i < engine->logged_count && i < ENGINE_LOGGED; i++)
    if (strcmp (engine->logged[i], line) == 0)
      return;
  memcpy (engine->logged[engine->logged_count++ % ENGINE_LOGGED], line,
          sizeof line);
  engine_log (engine, "%s", line);
}

void
engine_log_state_locked (struct engine *engine)
{
  char reason[ENGINE_REASON];
  struct core_view view;
  struct gen_id gen;
  char late[64] = "";

  core_view (engine->core, &view);
  engine_reason_locked (engine, &view, reason);
  if (view.disk_late_ms > 0)
    snprintf (late, sizeof late, ": %llu.%llu s by now",
              (unsigned long long) view.disk_late_ms / 1000,
              (unsigned long long) view.disk_late_ms / 100 % 10);
  gen = gen_current (&view.record);
  if (view.linked || view.state != engine->logged_state)
    engine->logged_count = 0;
  engine->logged_state = view.state;
  engine_log_once_locked (
    engine, "%s: %s%s (generation %llu.%016llx)", core_state_name (view.state),
    reason, late, (unsigned long long) gen.epoch, (unsigned long long) gen.id);
}
