/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.c: passes a command of the administrator to the core, and waits for the
 * result.  The core runs one command at a time, so commands wait here for their
 * turn, in the order of their arrival.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "internal.h"

void
engine_begin_turn (struct engine *engine)
{
  uint64_t ticket;

  pthread_mutex_lock (&engine->lock);
  ticket = engine->command.tickets++;
  while (engine->command.turn != ticket)
    pthread_cond_wait (&engine->command.wake, &engine->lock);
  pthread_mutex_unlock (&engine->lock);
}

void
engine_end_turn (struct engine *engine)
{
  int saved = errno;

  pthread_mutex_lock (&engine->lock);
  engine->command.turn++;
  pthread_cond_broadcast (&engine->command.wake);
  pthread_mutex_unlock (&engine->lock);
  errno = saved;
}

int
engine_run_command (struct engine *engine, const struct core_command *command,
                    char *error, size_t error_size)
{
  struct core_event event = { .type = EV_ADMIN, .command = *command };
  int failed;

  pthread_mutex_lock (&engine->lock);
  engine->command.done = false;
  engine_step_locked (engine, &event);
  engine_unlock_and_send (engine);
  pthread_mutex_lock (&engine->lock);
  while (!engine->command.done)
    pthread_cond_wait (&engine->command.wake, &engine->lock);
  failed = engine->command.error;
  if (failed != 0)
    snprintf (error, error_size, "%s", reason_text (engine->command.reason));
  engine_unlock_and_send (engine);
  errno = failed;
  return failed == 0 ? 0 : -1;
}

int
engine_admin (struct engine *engine, const struct core_command *command,
              char *error, size_t error_size)
{
  int r;

  engine_begin_turn (engine);
  r = engine_run_command (engine, command, error, error_size);
  /* A full resync repairs the peer's copy, but does not report differences. */
  if (r == 0 && command->kind == ADMIN_RESYNC)
    engine_void_changes (engine, "a full resync has begun");
  engine_end_turn (engine);
  return r;
}

static void
find_doubt_locked (const struct engine *engine, struct engine_doubt *doubt)
{
  const struct gen_record *record = core_record (engine->core);
  uint64_t step = record->region_size, end = 0;

  doubt->count = 0;
  for (uint64_t offset = 0; offset < record->size; offset += step) {
    if (!core_is_in_doubt (engine->core, offset / step))
      continue;
    if (doubt->count == 0 ||
        (offset > end && doubt->count < ENGINE_DOUBT_RANGES))
      doubt->ranges[doubt->count++].offset = offset;
    end = record->size - offset < step ? record->size : offset + step;
    doubt->ranges[doubt->count - 1].length = end -
      doubt->ranges[doubt->count - 1].offset;
  }
}

int
engine_promote (struct engine *engine, bool any_copy,
                struct engine_doubt *doubt, char *error, size_t error_size)
{
  const struct core_command command = { .kind = ADMIN_FORCE,
                                        .any_copy = any_copy };
  int r, saved;

  engine_begin_turn (engine);
  pthread_mutex_lock (&engine->lock);
  find_doubt_locked (engine, doubt);
  pthread_mutex_unlock (&engine->lock);
  r = engine_run_command (engine, &command, error, error_size);
  saved = errno;
  for (uint32_t i = 0; r == 0 && i < doubt->count; i++)
    engine_log (engine,
                "%" PRIu64 " bytes at %" PRIu64 " are in doubt after promote "
                "--force: they may have old data",
                doubt->ranges[i].length, doubt->ranges[i].offset);
  engine_end_turn (engine);
  errno = saved;
  return r;
}
