/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.c: passes a command of the administrator to the core, and waits for the
 * result.  The core runs one command at a time, so commands wait here for their
 * turn, in the order of their arrival.
 */
#include <errno.h>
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
  engine_end_turn (engine);
  return r;
}
