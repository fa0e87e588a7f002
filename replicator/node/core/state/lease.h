/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lease.h: with arbiter=etcd, a lease limits how long a primary may serve.
 */
#ifndef DUET_CORE_LEASE_H
#define DUET_CORE_LEASE_H

#include "core.h"

struct lease {
  uint64_t ends_ms;    /* end of this primary's lease */
  bool closing;        /* the link is closing: pongs extend no lease */
  uint64_t first_ping; /* number of the first ping on this link */
  /* Times at which recent pings were sent.  The index is the ping's number
   * modulo CORE_PINGS.
   */
  uint64_t pinged_ms[CORE_PINGS];
  uint64_t granted_ms; /* when this node last answered a ping, or started */
  bool peer_resigned;  /* the peer has given up its lease since granted_ms */
};

void lease_reset (struct core *core);
void lease_pinged (struct core *core);
void lease_answered (struct core *core, uint64_t token);
void lease_on_link_closing (struct core *core, const struct core_event *event);

void lease_grant (struct core *core);
void lease_resigned (struct core *core);
uint64_t lease_free_ms (const struct core *core);

bool lease_holds (const struct core *core);
bool lease_is_available (const struct core *core);
uint64_t lease_left_ms (const struct core *core);
uint64_t lease_wait_ms (const struct core *core);
uint64_t lease_change_ms (const struct core *core);
uint64_t lease_deadline (const struct core *core);
void lease_check (const struct core *core);

#endif /* DUET_CORE_LEASE_H */
