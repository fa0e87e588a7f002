/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * admin.h: what the administrator asks for.
 */
#ifndef DUET_CORE_ADMIN_H
#define DUET_CORE_ADMIN_H

#include "core.h"

/* The administrator's command under way. */
struct admin {
  bool busy;
  uint32_t slot;
  struct core_command command;
  bool to_me;         /* SWITCH: this node shall be primary */
  bool asked;         /* the peer was asked, or offered the role */
  enum reason denied; /* its answer, when it was no */
  uint64_t attempt;   /* FORCE: to reach the peer, must fail; 0: none yet */
  uint64_t read;      /* PAUSE, RESYNC: of etcd's key; 0: not asked for */
  bool marked;        /* RESYNC: all of the peer's copy is marked */
  uint64_t deadline_ms;
};

void on_admin (struct core *core, const struct core_event *event);
void on_switch_offer (struct core *core, uint64_t how);
enum reason admin_out_of_sync (const struct core *core);
bool admin_changes (const struct core *core);
uint64_t admin_why_denied (const struct core *core);
void admin_denied (struct core *core, uint64_t why);
bool admin_pauses (const struct core *core);
void admin_backup_resigned (struct core *core);
void admin_advance (struct core *core);
uint64_t admin_deadline (const struct core *core);

#endif /* DUET_CORE_ADMIN_H */
