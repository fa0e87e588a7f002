/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin-reply.h: the reply that the administrator waits for.
 */
#ifndef DUET_CORE_ADMIN_REPLY_H
#define DUET_CORE_ADMIN_REPLY_H

#include "core.h"

struct admin_reply {
  bool due; /* a command is in progress */
  uint32_t slot;
};

bool admin_reply_expect (struct core *core, uint32_t slot);
void admin_reply (struct core *core, int error, enum reason reason);
void admin_reply_result (struct core *core, enum reason why_not);

#endif /* DUET_CORE_ADMIN_REPLY_H */
