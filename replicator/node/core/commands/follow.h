/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * follow.h: with primary=holder, the primary follows the holder.
 */
#ifndef DUET_CORE_FOLLOW_H
#define DUET_CORE_FOLLOW_H

#include "core.h"

struct follow {
  /* The holder and the primary of the previous step. */
  uint64_t client, primary;
  uint64_t since_ms; /* in sync with this holder since then; 0: not in sync */
  uint64_t next_ms;  /* backup: earliest time of its next request */
  uint64_t read;     /* backup: etcd read to wait for; 0: none */
  uint64_t chosen;   /* the node that the operator has made primary; 0: none */
  /* Primary: the length and the end of the last back-off. */
  uint64_t backoff_ms, backoff_end_ms;
  /* The last switchover, or request for an automatic one: */
  bool running;
  bool granted;       /* it is automatic, and this node has agreed to it */
  uint64_t cancel_ms; /* if the requests still run then, the primary stays */
  uint64_t recent_ms; /* commands that begin before this time coincide */
};

void follow_advance (struct core *core);
uint64_t follow_deadline (const struct core *core);
void follow_on_request (struct core *core);
void follow_operator_chose (struct core *core, bool this_node);
bool follow_coincides (const struct core *core, uint64_t began_ms);

#endif /* DUET_CORE_FOLLOW_H */
