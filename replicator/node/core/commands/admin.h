/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.h: commands of the administrator.
 */
#ifndef DUET_CORE_ADMIN_H
#define DUET_CORE_ADMIN_H

#include "core.h"

/* The command in progress, while core->reply.due is true. */
struct admin {
  struct core_command command;
  bool to_me; /* SWITCH: this node is to become primary */
  bool asked; /* the command has begun, here or by a request to the peer */
  enum reason denied; /* why the peer has denied the switchover */
  /* FORCE: serial number of an attempt to connect to the peer.  The promotion
   * waits until that connection attempt has failed.  0: none was requested yet.
   */
  uint64_t attempt;
  uint64_t read;     /* PAUSE, RESYNC: etcd read to wait for; 0: none */
  bool marked;       /* RESYNC: all regions are marked for comparison */
  uint64_t retry_ms; /* no switchover is requested before this time */
  uint64_t began_ms, deadline_ms;
};

void admin_postpone_switch (struct core *core);
void admin_denied (struct core *core, uint64_t why);

bool admin_pauses (const struct core *core);
void admin_backup_resigned (struct core *core);

void admin_on_command (struct core *core, const struct core_event *event);
void admin_advance (struct core *core);
uint64_t admin_deadline (const struct core *core);

#endif /* DUET_CORE_ADMIN_H */
