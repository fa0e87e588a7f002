/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.c: passes a command of the administrator to the core, and waits for the
 * result.
 */
#include <errno.h>
#include <stdio.h>

#include "internal.h"

int
engine_admin (struct engine *engine, const struct core_command *command,
              char *error, size_t error_size)
{
  struct core_event event = { .type = EV_ADMIN, .command = *command };
  int failed = EBUSY;

  snprintf (error, error_size, "%s", reason_text (REASON_ADMIN_BUSY));
  pthread_mutex_lock (&engine->lock);
  if (!engine->command.busy) {
    engine->command.busy = true;
    engine->command.done = false;
    engine_step_locked (engine, &event);
    engine_unlock_and_send (engine);
    pthread_mutex_lock (&engine->lock);
    while (!engine->command.done)
      pthread_cond_wait (&engine->command.wake, &engine->lock);
    engine->command.busy = false;
    failed = engine->command.error;
    if (failed != 0)
      snprintf (error, error_size, "%s", reason_text (engine->command.reason));
  }
  engine_unlock_and_send (engine);
  errno = failed;
  return failed == 0 ? 0 : -1;
}
