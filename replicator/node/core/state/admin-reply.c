/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin-reply.c: sends exactly one reply to each command of the administrator.
 * Only this file changes core->reply.
 */
#include <errno.h>

#include "core/internal.h"
#include "action.h"
#include "admin-reply.h"

static struct admin_reply *
own (struct core *core)
{
  return (struct admin_reply *) &core->reply;
}

static void
emit (struct core *core, uint32_t slot, int error, enum reason reason)
{
  struct core_action *action = action_emit (core, ACT_ADMIN_DONE);

  action->slot = slot;
  action->error = error;
  action->reason = reason;
}

/* Called when a command arrives in SLOT.  If another command is in progress,
 * refuses the new one and returns false.
 */
bool
admin_reply_expect (struct core *core, uint32_t slot)
{
  if (core->reply.due) {
    emit (core, slot, EBUSY, REASON_ADMIN_BUSY);
    return false;
  }
  *own (core) = (struct admin_reply){ .due = true, .slot = slot };
  return true;
}

/* Ends the command with the errno ERROR, or with 0. */
void
admin_reply (struct core *core, int error, enum reason reason)
{
  emit (core, core->reply.slot, error, reason);
  own (core)->due = false;
}

/* Ends the command.  It has succeeded if WHY_NOT is NONE. */
void
admin_reply_result (struct core *core, enum reason why_not)
{
  admin_reply (core, why_not != REASON_NONE ? EPERM : 0, why_not);
}
