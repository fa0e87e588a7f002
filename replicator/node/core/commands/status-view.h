/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status-view.h: what users see of the core.
 */
#ifndef DUET_CORE_STATUS_VIEW_H
#define DUET_CORE_STATUS_VIEW_H

#include "core.h"

/* What users were shown last. */
struct reported {
  enum core_state state;
  enum reason reason;
  bool linked, resyncing;
  struct gen_id gen;
  uint64_t size;
  /* A counter that grows when the right to write passes to another client or is
   * released (core->holder.binding).
   */
  uint64_t holder;
  uint64_t changes; /* how often the fields above have changed */
};

enum reason status_view_outdated_reason (const struct core *core);
enum core_state status_view_state (const struct core *core,
                                   enum reason *reason);

void status_view_advance (struct core *core);

#endif /* DUET_CORE_STATUS_VIEW_H */
